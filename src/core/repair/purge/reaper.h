/* The reaper: gives back what deleted keys still take, and prunes the vectors of living ones. A tombstone must outlive
 * everything that it covers, wherever that hides (Riak and Cassandra reap by a timer, and the deleted comes back), so
 * no timer takes part:
 *
 *      the first owner finds a bare tombstone     --> PROVE to the other owners: do you hold exactly this?
 *      each that does, once it is fsynced there   --> PROVEN, with the greatest fence that it has heard of, p
 *      all have: nothing in their stores is older, and what is elsewhere is labelled p + 1 at most
 * (repair/purge/fence.h) fence p + 2 has passed                     --> CONFIRM, to itself and the others: is it still
 * so? each that is in the same run, has lost nothing since it proved, and holds it still, or nothing, refuses whatever
 * is older from now on                                                                 --> CONFIRMED all have --> REAP:
 * each lets the key go if its object is the proven one
 *
 * Records of a partition that are found together go together (repair/purge/candidates.h), one message to each owner for
 * all. The owners are those of all regions, except that a regional key (ring/regional_key.h) has only those of its own.
 *
 * What has expired goes the same way, some time after: every owner holds the same value with the same expiry, and each
 * finds by its own clock that it has expired, longer ago than clocks may differ. No replica discards bytes on its own
 * clock alone, and an EXPIRE that was on its way would have been of before the fence. While purging is blocked,
 * repair/purge/expired_values.h frees the bytes of expired values.
 *
 * An entry of a living key's vector whose actor has ended (its process runs no more) goes by the same steps. What each
 * owner proves of it stays true whatever is written meanwhile, unless the owner loses its copy: that it covers all of
 * the entry, that no value bears any of it, and that the actor isn't its own; so after the fence a value of that actor
 * is nowhere, and nothing needs to cover one. Exchange with an owner that hasn't pruned yet brings the entry back, and
 * a client's old context may: it is proved and pruned again, after a pause. An entry with detached dots of its actor
 * beside it stays: what lies between them is covered by nobody, so no proof of it would last. (Such a pair takes a
 * client that goes on with an old context of its own over a restart of its coordinator.)
 *
 * The counters of ended processes are folded by the same steps (version/fold.h). Each replica proves that it has just
 * those counters, so after the epoch every write that is still to come has seen all of them or none.
 *
 * A word that is lost costs time: an owner that was not told still holds the tombstone, exchange brings it back to the
 * others, and all begins anew. What holds: no owner reaps before all of them held the same durably, a fence that began
 * after that has passed, and then none holds anything else, nor will take it. (The second look: an owner lost its copy
 * after it had proved it, and took an old hint in its place; found by a seed. It compares runs and losses too: that
 * owner may have sent the old on, under a present label, before the proven one came back to it.) Source: Dynamo leaves
 * deletion open; the proof from all replicas is Riak's `keep` without its timer (riak_kv#1094). */
#ifndef GRAMME_CORE_REPAIR_PURGE_REAPER_H
#define GRAMME_CORE_REPAIR_PURGE_REAPER_H

#include "base/figure.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "repair/purge/candidates.h"
#include "repair/purge/expired_values.h"
#include "repair/purge/purge_pace.h"
#include "shared/alarm.h"

struct source;

enum {
    REAPER_KEYS_MOST = 65536, /* of a shard: on their way out */
    REAPER_PROOF_MS = 3000,   /* what is not proved or confirmed by then begins anew */
    REAPER_SILENCE_MS = 500,  /* an owner that has not proved a key of several so long after others, does not */
    REAPER_REST_MS = 2,       /* between two steps ... */
    REAPER_IDLE_REST_MS = 6,  /* ... or after one that found nothing */
    REAPER_SCAN_BYTES = 1024 * 1024,
};

/* By the scan that is being looked through: what to ask the owners about. */
struct found {
    struct buffer keys;
    uint32_t count;
    struct hybrid_time time; /* REAPS: the greatest */
};

struct reaper {
    struct map by_attempt; /* struct candidates */
    struct list waiting;   /* the same, oldest first, but for ... */
    struct list passed;    /* ... those whose fence has passed, and that are to be confirmed */
    struct pool pool;
    uint32_t *under_way; /* candidates, by partition */
    uint32_t keys;       /* of all candidates */
    struct found found[PROOF_AIMS];
    struct found found_regional[PROOF_AIMS];
    struct alarm rest;
    struct purge_pace pace;
    uint64_t next_hash;
    uint64_t last_hash;           /* of the range that is being scanned */
    bool is_midway;               /* of the partition of the reaper's pass (replica/due.h) */
    bool has_range;               /* that pass has not scanned all its segments yet */
    uint32_t reads;               /* of listed keys, that storage has not answered */
    uint64_t ground;              /* of this replica before it read the keys in `found` */
    bool is_scanning;             /* storage owes an answer */
    struct instant failing_until; /* purging counts as blocked until then, because purges keep failing */
    uint64_t proofs, reaped, pruned, changed;
    struct expired_values expired_values;
};

void reaper_init(struct shard *shard);
void reaper_release(struct shard *shard);
void reaper_beat(struct shard *shard);

/* For people and for monitoring. */
void reaper_figures(const struct shard *shard, const struct figure_list *list);

#endif
