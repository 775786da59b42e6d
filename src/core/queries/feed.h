/* A *feed* is the numbered series of one node's publications (publish.h). The numbers let every receiver deliver them
 * once and in order, and notice a loss, whichever path they have taken (deliveries.h). This file is the sending side.
 *
 *     added --> sent --> released --every node of the region has it, or it is too old, or there is no room--> settled
 *
 * A released publication is kept, and sent again to a node whose receipt is overdue, so a short failure loses nothing.
 * A node that lacks a settled one learns that from the next publication or from a probe.
 *
 * Another region has numbers of its own, and is sent each publication once, because its link may be narrow. It gets a
 * probe after anything that may have lost a publication. */
#ifndef GRAMME_CORE_QUERIES_FEED_H
#define GRAMME_CORE_QUERIES_FEED_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/pool.h"
#include "ring/regions.h"
#include "wire/events/publish_message.h"

struct shard;

enum {
    FEED_PATIENCE_MS = 250,
    FEED_KEPT_MS = 10000,
    FEED_KEPT_BYTES_MAX = 4 * 1024 * 1024,
    FEED_UNSENT_BYTES_MAX = 32 * 1024 * 1024, /* a connection with more output is skipped */
};

struct feed_entry {
    struct list_node link;
    uint64_t number;
    struct instant added_at;
    enum publication_kind kind;
    uint32_t channels;
    struct feed_position remote;
    struct blob contents;
};

struct feed_member {
    uint64_t received;
    struct instant patient_until; /* nothing is sent again before then */
};

struct feed_region {
    uint64_t number;
    struct instant published_at;
    bool needs_probe;
};

struct feed {
    enum feed_kind kind;
    struct list entries; /* those that are not settled, by number */
    struct pool pool;
    uint64_t added, sent, released, settled; /* the last number in each state */
    struct instant settled_added_at;
    size_t kept_bytes;           /* of the released entries */
    struct feed_member *members; /* NULL until the first entry */
    struct feed_region regions[LIMIT_REGIONS];
    uint64_t skipped; /* publications, once for each node or region that they could not be sent to at once */
};

void feed_init(struct feed *feed, enum feed_kind kind);
void feed_release(struct feed *feed);

/* Copies the publication, and gives it the next number. */
struct feed_entry *feed_add(struct shard *shard, struct feed *feed, const struct message_publication *publication);
/* Returns the message for the entry, which counts as sent from now on. The message borrows the entry's contents. */
struct message_publication feed_send(const struct shard *shard, struct feed *feed, const struct feed_entry *entry);
/* The caller is done with the entry, which must be the oldest that it has. This node must have delivered it. */
void feed_let_go(struct shard *shard, struct feed *feed, const struct feed_entry *entry);

static inline size_t feed_entry_bytes(const struct feed_entry *entry) {
    return sizeof(*entry) + entry->contents.size;
}

/* Whether the member is another node of this region. */
bool feed_is_neighbour(const struct shard *shard, struct member_index member);
/* The connection for the feed's publications, or NULL if the member is unreachable or far behind. */
struct buffer *feed_output(struct shard *shard, const struct feed *feed, struct member_index member);
/* Sends a publication of any origin to the other nodes of this region. */
void feed_broadcast(struct shard *shard, struct feed *feed, const struct message_publication *publication);
void feed_send_to_region(struct shard *shard, struct feed *feed, struct region region,
                         const struct message_publication *publication);

/* The member needs no publication up to that number. It may report less than before if it has restarted. */
void feed_take_receipt(struct shard *shard, struct feed *feed, struct member_index member, uint64_t number);
void feed_peer_lost(const struct shard *shard, struct feed *feed, struct member_index member);
void feed_tick(struct shard *shard, struct feed *feed);

#endif
