/* The source's part of a sync that does not depend on its purpose: finding the objects that the target lacks. Syncs
 * between regions (regions/sync.h) and between the replicas of one region (repair/sync_source.h) both use it.
 *
 *      the target's segments --> LIST <--> SCAN --no differing segment is left--> DONE
 *
 * The walk takes the segments that differ in ranges. For each range the target lists the entries of its objects
 * (sync_answers.h), and the source then scans its own. The caller sends the messages and the objects.
 *
 * Invariant: at DONE, each key of the wanted segments has been in one of three states at some time since the walk's
 * sync began: the source lacked it, the target had the source's object, or the visitor was given that object. */
#ifndef GRAMME_CORE_REPLICA_SYNC_SYNC_WALK_H
#define GRAMME_CORE_REPLICA_SYNC_SYNC_WALK_H

#include "base/blobs.h"
#include "ring/regional_key.h"
#include "shared/completions.h"
#include "shared/hash_tree.h"
#include "wire/regions/region_message.h"

enum {
    SYNC_SCAN_BYTES = 1024 * 1024,
    SYNC_SCANS_MAX = 4, /* at a time, because a scan spends most of its time waiting for another thread */
};

struct sync_walk {
    struct partition partition;
    enum tree_scope scope;
    struct segment_set differing;
    struct segment_set occupied; /* where the target has anything */
    uint64_t place;              /* everything below it has been handled */
    uint64_t last_place;         /* of the current range */
    struct blob entries;         /* the target's in that range, sorted */
    struct blob evictable;       /* the target's in that range (missed_evictions.h) */
    struct reader next_evictable;
};

/* What the caller must do next: ask for the list of the current range, scan that range, or nothing. */
enum sync_step { SYNC_STEP_LIST, SYNC_STEP_SCAN, SYNC_STEP_DONE };

/* The functions must not end the walk. */
struct sync_visitor {
    void *self;
    /* The target has not listed this object. */
    void (*unlisted)(struct shard *shard, void *self, struct view key, struct view object, uint64_t entry);
    /* The target has listed this key as evictable, and the source lacks it. */
    void (*lacking)(struct shard *shard, void *self, const struct evictable_key *listed);
};

/* Until sync_walk_begin(), the current range is the whole partition. */
void sync_walk_init(struct sync_walk *walk, struct partition partition, enum tree_scope scope);
void sync_walk_release(struct shard *shard, struct sync_walk *walk);

/* `hashes` are the target's segments, and `wanted` is NULL for all. Segments that are empty here matter only if the
 * source `has_evicted`. The partition's tree must be known, as for sync_walk_advance(). */
enum sync_step sync_walk_begin(struct shard *shard, struct sync_walk *walk, struct view hashes,
                               const struct segment_set *wanted, bool has_evicted);
/* Returns false if the answer is not a list of the current range. Otherwise the next step is a scan. */
bool sync_walk_take_list(struct shard *shard, struct sync_walk *walk, const struct message_sync_answer *answer);
struct scan_range sync_walk_range(const struct shard *shard, const struct sync_walk *walk, enum storage_family family);
/* Compares a page of objects with the list. A damaged record puts the tree in doubt, and the sync must then fail. */
void sync_walk_compare(struct shard *shard, struct sync_walk *walk, const struct scan_page *page,
                       const struct sync_visitor *visitor);
enum sync_step sync_walk_advance(struct shard *shard, struct sync_walk *walk, const struct scan_page *page);

/* Whether a sync with that scope covers the key. */
static inline bool sync_covers(enum tree_scope scope, struct view key) {
    return scope == TREE_ALL_KEYS || !key_is_regional(key);
}

/* Lists of entries, which are the 8-byte hashes of objects. */
void sync_entries_sort(struct shard *shard, uint8_t *entries, size_t bytes);
bool sync_entries_have(struct view sorted, uint64_t entry);

#endif
