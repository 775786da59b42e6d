/* The records of a shard that are on their way to or from the storage engine. They take precedence over both the engine
 * and the record cache (record_cache.h).
 *
 *      READING --- answered ---> FOUND, ABSENT, DAMAGED or ERROR --- end of turn ---> gone
 *         |                          |           ^
 *         +--- written or removed ---+--> dirty -+ the engine has taken its latest batch
 *
 * An entry stays for as long as a read of it is in flight, because the completion looks for it, and while it is pinned.
 */
#ifndef GRAMME_STORE_OBJECT_BUFFER_H
#define GRAMME_STORE_OBJECT_BUFFER_H

#include "base/blobs.h"
#include "base/identity.h"
#include "base/list.h"
#include "base/map.h"
#include "store/record_cache.h"

enum { PLACE_BYTES = LEAF_PLACE_BYTES };

enum object_state { OBJECT_READING, OBJECT_FOUND, OBJECT_ABSENT, OBJECT_DAMAGED, OBJECT_ERROR };

struct object_entry {
    struct map_node node; /* hash: of the key, its place within the partition */
    struct list_node link;
    struct blob record;
    uint64_t batch;      /* dirty: the latest batch that carries it */
    uint32_t leaf_bytes; /* of leaf_key */
    uint32_t pins;
    uint8_t state;  /* enum object_state */
    uint8_t family; /* enum leaf_family */
    bool dirty;
    bool reading; /* a completion will come */
    uint8_t leaf_key[];
};

struct object_buffer {
    struct map map;
    struct blobs blobs;
    struct list dirty; /* ordered by batch */
    struct list held;  /* answers that hold for the turn alone */
    size_t dirty_count;
    size_t dirty_bytes; /* of their records */
};

void object_buffer_init(struct object_buffer *buffer);
void object_buffer_release(struct object_buffer *buffer);

struct object_entry *object_buffer_find(const struct object_buffer *buffer, const struct record_name *name);
/* A new entry, in READING; the key must not be there. */
struct object_entry *object_buffer_add(struct object_buffer *buffer, const struct record_name *name);
/* READING -> FOUND. Copies the record. */
void object_buffer_fill(struct object_buffer *buffer, struct object_entry *entry, struct view record);
/* READING -> ABSENT or ERROR. */
void object_buffer_hold(struct object_buffer *buffer, struct object_entry *entry, enum object_state state);
/* Any -> FOUND, dirty until `batch` is settled. Batches only grow. Copies the record, which may be the entry's own. */
void object_buffer_write(struct object_buffer *buffer, struct object_entry *entry, struct view record, uint64_t batch);
/* Any -> ERROR, dirty until `batch` is settled. It spares the copy of a record that nobody reads before then. */
void object_buffer_write_unkept(struct object_buffer *buffer, struct object_entry *entry, uint64_t batch);
/* Any -> ABSENT, dirty until `batch` is settled: what the leaf still has does not count. */
void object_buffer_remove(struct object_buffer *buffer, struct object_entry *entry, uint64_t batch);
/* The completion that `reading` announced has come. */
void object_buffer_read_over(struct object_buffer *buffer, struct object_entry *entry);
/* All batches up to this one rest in the leaf. */
void object_buffer_settle(struct object_buffer *buffer, uint64_t batch);
/* Takes back one of the entry's `pins`. */
void object_buffer_unpin(struct object_buffer *buffer, struct object_entry *entry);
/* Drops a FOUND entry unless it is dirty, pinned or being read. */
void object_buffer_evict(struct object_buffer *buffer, struct object_entry *entry);
void object_buffer_end_turn(struct object_buffer *buffer);

static inline struct view object_entry_leaf_key(const struct object_entry *entry) {
    return view_of(entry->leaf_key, entry->leaf_bytes);
}

static inline struct view object_entry_key(const struct object_entry *entry) {
    return view_of(entry->leaf_key + PLACE_BYTES, entry->leaf_bytes - PLACE_BYTES);
}

/* The place as it stands before the key in the leaf. */
void object_place_write(uint8_t to[PLACE_BYTES], struct partition partition, uint64_t hash);
struct leaf_range object_range(struct partition partition, uint64_t first_hash, uint64_t last_hash);
/* False when the bytes are too short to be a leaf key. */
bool object_place_read(struct view leaf_key, struct partition *ret_partition, uint64_t *ret_hash, struct view *ret_key);

#endif
