/* The Merkle trees of a shard, one for each partition that it holds.
 *
 *      IN DOUBT --- scanned to its end ---> BUILT <--- scanned and found equal, or taken on trust --- KEPT
 *          ^                                  |                                                        |
 *          +------------ a scan finds other data than the tree describes ------------------------------+
 *
 * Each write updates a BUILT or KEPT tree, and only those take part in anti-entropy. A KEPT tree is from the previous
 * incarnation (shared/summary.h), and is exact unless the disk has changed by itself. A start checks a sample of these
 * trees, and those with unfinished cleanup (shared/cleanup.h). It leaves the rest to the scrub, but checks them all as
 * soon as anything finds damage.
 *
 * The shard scans one partition at a time into a new tree, a few records in each tick. A write behind the scan's cursor
 * also updates the new tree, so that tree is exact. If it differs from the live tree, or if a record is damaged, the
 * replica is catching up (replica.h) until anti-entropy has repaired it.
 *
 * A tree describes what is stored, so it counts flushed keys until the sweep has deleted them. If a flush removes all
 * of a partition's keys of a database, the shard notes their number, and lowers it as they are deleted or overwritten.
 * If the partition was written during the flush, or the process has restarted since, only a scan can count it.
 *
 * Invariant: until the sweep ends, a known number of flushed keys is that of the stored keys that flushes removed. */
#ifndef GRAMME_CORE_REPLICA_SYNC_TREES_H
#define GRAMME_CORE_REPLICA_SYNC_TREES_H

#include "base/figure.h"
#include "shared/hash_tree.h"

struct shard;

enum {
    TREE_SCAN_BYTES = 4 * 1024 * 1024,
    TREE_SCANS_A_BEAT = 64, /* while there are partitions that were not read since the start, or are in doubt ... */
    TREE_SCANS_IDLE = 512,  /* ... and no client asks for anything */
};

enum tree_state { TREE_IN_DOUBT, TREE_KEPT, TREE_BUILT, TREE_STATES };

/* A listing reads the roots or counts of all partitions. Each tree is on a memory page of its own, and reading them
 * there would cost a TLB miss for each partition, so known trees have copies in arrays. */
struct key_totals {
    uint32_t keys;     /* as in the tree */
    uint32_t expiring; /* likewise */
    uint32_t flushed;  /* UINT32_MAX: unknown */
};

struct trees {
    struct hash_tree **of;                     /* by partition; NULL: this shard holds nothing of it */
    struct hash_tree **room;                   /* by partition: for when it does; NULL: not needed yet */
    enum tree_state *states;                   /* by partition */
    struct instant *changed;                   /* by partition: when it was last written */
    struct instant *shared_changed;            /* the same, leaving out regional keys */
    struct hybrid_time *newest;                /* by partition: the greatest timestamp that this process has stored */
    uint64_t *roots;                           /* by partition: the low half of a known tree's root */
    struct key_totals *totals[DATABASE_COUNT]; /* by partition */
    uint32_t *suspensions;                     /* by partition: see trees_suspend_summary() */
    uint32_t owned;                            /* trees that there are */
    uint32_t count[TREE_STATES];               /* of those owned */
    uint32_t turns;                            /* how often one became known, or unknown */
    uint32_t kept;                             /* taken from the previous incarnation */
    uint64_t sampled_bytes;                    /* of records that were checked against KEPT trees */
    bool has_trusted;                          /* some KEPT trees became BUILT without a scan */
    bool has_regional_keys;                    /* this process has written one */
    struct hash_tree next;                     /* the tree that is being built */
    bool is_building;                          /* of `building`, up to `cursor` */
    bool is_scanning;                          /* storage owes an answer */
    uint32_t building;                         /* partition */
    uint32_t scrubbing;                        /* the partition that the scrub has reached */
    uint64_t cursor;                           /* places below it are in `next` */
    uint32_t scans_left;                       /* in this heartbeat */
    struct instant scrub_due;                  /* of the next partition */
    uint64_t built, scrubbed, divergences;
};

void trees_init(struct shard *shard);

uint64_t trees_place(const struct shard *shard, struct view key);
/* What stands for the key's object in a tree; zero for none (empty bytes). */
struct digest trees_entry(const struct shard *shard, struct view key, struct view object_bytes);
/* The key is about to be written: its place in the tree may come from far memory meanwhile. */
void trees_expect(const struct shard *shard, struct partition partition, struct view key);
/* The replica has written one over the other. */
void trees_changed(struct shard *shard, struct partition partition, struct view key, const struct tree_change *change);
/* The replica is storing an object with that greatest timestamp. */
void trees_stored(struct shard *shard, struct partition partition, struct hybrid_time time);
/* Whether a flush has removed all that the partition has of that database, though the sweep may not have got there. */
bool trees_is_flushed(const struct shard *shard, struct partition partition, uint8_t database);
/* The flush timestamps of these databases have risen. `was_swept`: the store had nothing below the earlier ones. */
void trees_note_flush(struct shard *shard, uint16_t databases, bool was_swept);
/* The partition may have flushed keys that the shard has not counted. */
void trees_forget_flushed_keys(struct shard *shard, struct partition partition);
/* NULL: in doubt, or not this shard's. */
const struct hash_tree *trees_known(const struct shard *shard, struct partition partition);
/* The low half of the root; 0 for an empty partition. The tree must be known. */
static inline uint64_t trees_root(const struct trees *trees, struct partition partition) {
    return trees->roots[partition.value];
}
/* The stored keys of that database that are known to have expired (replica/due.h). The tree must be known. */
struct key_count trees_expired_keys(const struct shard *shard, struct partition partition, uint8_t database);
/* How many keys of that database the partition stores, including flushed ones; false: no tree tells. */
bool trees_count_keys(const struct shard *shard, struct partition partition, uint8_t database, uint64_t *ret_keys);

struct unflushed_keys {
    uint32_t keys;
    uint32_t expired; /* so many of them are known to have expired */
};

/* False if only a scan can count them. */
bool trees_count_unflushed(const struct shard *shard, struct partition partition, uint8_t database,
                           struct unflushed_keys *ret_count);
/* How many segments cost about as much to read as it costs to start a scan. The tree must be known. */
uint32_t trees_segments_per_scan(const struct shard *shard, struct partition partition);

/* This node is to hold it from now on: its tree is built from what lies there. */
void trees_hold(struct shard *shard, struct partition partition);
/* It holds nothing of it any more. */
void trees_let_go(struct shard *shard, struct partition partition);

/* Data of the partition was lost: its tree is built anew, before the others. */
void trees_doubt(struct shard *shard, struct partition partition);

uint64_t trees_all_keys(const struct hash_tree *tree);

/* Between these two calls the disk may have records that the tree lacks, so the next start would rebuild the tree. */
void trees_suspend_summary(struct shard *shard, struct partition partition);
void trees_resume_summary(struct shard *shard, struct partition partition);

void trees_beat(struct shard *shard);

/* For people and for monitoring. */
void trees_figures(const struct shard *shard, const struct figure_list *list);

#endif
