/* Frees the bytes of expired values while purging is blocked, so that an absent member does not fill the other disks.
 * What stays is as small as a tombstone, and waits for the purge (repair/purge/reaper.h).
 *
 * The first reachable replica of a partition finds the keys, and asks all reachable members about a batch of them:
 *
 *      ASKING_OTHERS ---> ASKING_REPLICAS ---> EXPIRED_FREE to all, for the keys that have passed
 *
 * A state ends when all its members have answered, or after a timeout. No key passes if a member objects, or unless a
 * majority of the region, and at least two members, find by their own clocks that it expired two minutes ago.
 *
 * A string needs no more than that. It becomes a tombstone with the same dot and TTL, and a copy with a later TTL wins
 * over that tombstone (version/freed.h). Every renewal carries the value, so it brings the bytes back.
 *
 * The renewal of a collection carries no elements, so a collection needs a *proof* that no renewal was acknowledged. A
 * member *vouches* if it has no copy with a longer or newer TTL, and no pending write of the key. The proof holds if
 * all members vouch; in a move, a former replica's copy is like a hint. If the ring is at rest, one member of each
 * region may fail to vouch, provided that W is at least 2 and the collection was first written after every voter's last
 * incident:
 *
 * - A renewal is later than that write, so it is still on two members (shared/incidents.h). No command that takes a W
 *   of its own can renew a collection.
 * - Those two are or stand in for different replicas. A hint moves only to its replica, and the replicas are asked
 *   last, so a hint cannot slip between the two states.
 * - A renewal that is still running will not be acknowledged (shared/renewals.h).
 *
 * For a linearizable key, a majority of its replicas must vouch, with logs of one term whose time has passed
 * the expiry. No later leader can then find the key alive (consensus/expiry_time.h).
 *
 * Invariant: freeing loses no acknowledged renewal. It merges like a write, so a lost EXPIRED_FREE or a crash only
 * costs time. models/free.pml checks the proof. */
#ifndef GRAMME_CORE_REPAIR_PURGE_EXPIRED_VALUES_H
#define GRAMME_CORE_REPAIR_PURGE_EXPIRED_VALUES_H

#include "base/figure.h"
#include "base/list.h"
#include "base/pool.h"
#include "repair/purge/candidates.h"
#include "repair/purge/expired_copy.h"
#include "shared/origin.h"
#include "version/object.h"

/* Why expired values keep their bytes. The values are those of gramme_expired_kept_reason. */
enum expired_obstacle {
    OBSTACLE_NONE,
    OBSTACLE_COUNTERS,
    OBSTACLE_FIELD_TTLS,
    OBSTACLE_COPIES_DIFFER,
    OBSTACLE_INCIDENT,
    OBSTACLE_MEMBERSHIP_CHANGE,
    OBSTACLE_CATCHING_UP,
    OBSTACLE_WRITE_QUORUM_ABSENT = 8, /* 7 is retired */
    OBSTACLE_REGION_ABSENT,
    OBSTACLE_NO_MAJORITY,
    EXPIRED_OBSTACLES,
};

struct expired_values {
    struct list batches;
    struct pool pool;
    uint32_t batch_count;
    struct buffer found; /* the keys of the next batch */
    struct expired_history histories[CANDIDATES_TOGETHER];
    uint32_t found_count;
    bool found_is_regional;      /* all of those keys are regional; otherwise none is */
    bool awaits_leader;          /* one of those keys does */
    struct instant starts_at;    /* freeing begins then, if purging is still blocked */
    struct instant *replaced_at; /* by member: the next replica takes over then, if it is still unreachable */
    struct instant steady_since; /* `reachable` has not changed since */
    size_t reachable;
    bool may_be_first_store; /* the store began empty, and that has not counted as an incident */
    bool keeps_counters;     /* a pass has met an expired one since purging last worked */
    struct instant reported_until[EXPIRED_OBSTACLES];
    uint64_t freed;
};

void expired_values_init(struct shard *shard);
void expired_values_release(struct shard *shard);
void expired_values_tick(struct shard *shard, bool is_purging_blocked);

/* A pass offers each object that it reads. */
void expired_values_offer(struct shard *shard, struct partition partition, struct view key,
                          const struct object *object);
/* Asks about the keys that have been offered. */
void expired_values_ask(struct shard *shard, struct partition partition);
/* Whether the pass should pause. */
bool expired_values_is_busy(const struct shard *shard);

void expired_values_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
void expired_values_figures(const struct shard *shard, const struct figure_list *list);

#endif
