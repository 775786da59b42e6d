/* The order of large collections, in memory: of each that somebody asks for a place or a count the names of all its
 * elements, with their scores. It says which elements a command is about; what they hold is read from their pages.
 *
 *      nothing --somebody asks--> being built: a walk over all pages, at R --> ready
 *
 * Each write of a page that this node stores is put in at once, also while the walk is under way: the walk adds what a
 * page has at the moment when it is looked at, and from then on, as before, only what changes is told. An index that
 * may lack something (records were lost, a forebear was changed by somebody who knows nothing of pages) is dropped, and
 * the next who asks has it built anew. So are the ones that nobody has asked for, when they take too much memory. */
#ifndef GRAMME_CORE_PAGES_ORDER_H
#define GRAMME_CORE_PAGES_ORDER_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"
#include "base/ranked.h"
#include "types/list_position.h"
#include "version/object.h"

struct shard;

enum { ORDERS_BYTES = 512 * 1024 * 1024 };

struct order {
    struct map_node node;
    struct list_node link;
    struct blob self;
    struct list waiting; /* struct spread_job: until it is ready */
    struct ranked ranked;
    struct position_series positions; /* of a list */
    struct partition partition;
    enum value_type kind;
    struct hybrid_time floor; /* of the last flush when it was begun */
    size_t element_bytes_max; /* of all elements that it has ever had */
    bool is_ready;
    bool is_awaited; /* somebody waits for its first element */
    uint32_t looks;  /* at a collection that may be empty, and could not be read */
    bool is_bare;    /* of a key that has no element since its floor was set; of no kind yet */
    bool is_void;    /* it may lack something: once ready, it is of no use */
    uint32_t key_bytes;
    uint8_t key[];
};

struct orders {
    struct map map;
    struct list used;    /* the latest last */
    struct list dropped; /* long ones, whose memory goes bit by bit */
    struct blobs blobs;
};

void orders_init(struct shard *shard);
void orders_release(struct shard *shard);
void orders_beat(struct shard *shard);

/* NULL: there is none. */
struct order *order_find(struct shard *shard, struct view root);
struct order *order_new(struct shard *shard, struct view root, struct partition partition, enum value_type kind);
/* All that lies here of the key is being deleted by a floor. */
void order_new_bare(struct shard *shard, struct view root, struct partition partition);
/* Nobody may wait for it. */
void order_drop(struct shard *shard, struct order *order);

/* It may lack something. */
void order_make_void(struct shard *shard, struct order *order);
/* Of all that are ready. */
uint64_t orders_elements(const struct shard *shard);
/* What lies in a page, as it is now, is there; adding it twice does no harm. */
void order_add_page(struct shard *shard, struct order *order, const struct object *object);
/* This node's record of the key, a root or a page, is about to become something else. */
void orders_changed(struct shard *shard, struct view key, const struct object *before, const struct object *after);
/* A write of the key, be it a root, a page or neither, was not stored here. */
void orders_missed(struct shard *shard, struct view key);
/* Others were out of reach, or this node was for them: it may not have heard of all that was written. */
void orders_doubt(struct shard *shard);
void orders_partition_lost(struct shard *shard, struct partition partition);

#endif
