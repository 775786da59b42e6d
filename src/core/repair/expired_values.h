/* Frees the bytes of expired values while purging is blocked, so that an absent member does not fill the other disks.
 * What stays is as small as a tombstone, and waits for the purge (repair/reaper.h).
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
 * The renewal of a collection carries no elements, and release 0.5.0 lets the tombstone of a string always win. These
 * cases need a *proof* that no renewal was acknowledged. A member *vouches* if it has lost nothing, and has the same
 * TTL or no copy. It objects if it has another TTL, or a pending write of the key. The proof holds if the
 * ring is at rest, and fewer than W members of each region have failed to vouch:
 *
 * - An acknowledged renewal is on W members, each of which is or stands in for a different replica.
 * - A hint moves only to its replica, and the replicas are asked last, so a hint cannot slip between the two states.
 * - A renewal that began before the expiry has ended by now, because a request lasts eight deadlines at most.
 *
 * For a linearizable key, a majority of its replicas must vouch, with intent lists of one term whose time has passed
 * the expiry. No later leader can then find the key alive (consensus/expiry_time.h).
 *
 * Invariant: freeing loses no renewal that W members have stored. The proof knows only the present W, and trusts a node
 * that has lost hints once that node has caught up. Freeing merges like a write, so a lost EXPIRED_FREE or a crash only
 * costs time. models/free.pml checks the proof. */
#ifndef GRAMME_CORE_REPAIR_EXPIRED_VALUES_H
#define GRAMME_CORE_REPAIR_EXPIRED_VALUES_H

#include "base/figure.h"
#include "base/list.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "version/object.h"

/* Why expired values keep their bytes. The values are those of gramme_expired_kept_reason. */
enum expired_obstacle {
    OBSTACLE_NONE,
    OBSTACLE_FIELD_TTLS,
    OBSTACLE_MEMBERSHIP_CHANGE,
    OBSTACLE_CATCHING_UP,
    OBSTACLE_OLD_RELEASE,
    OBSTACLE_WRITE_QUORUM_ABSENT,
    OBSTACLE_REGION_ABSENT,
    OBSTACLE_NO_MAJORITY,
    EXPIRED_OBSTACLES,
};

struct expired_values {
    struct list batches;
    struct pool pool;
    uint32_t batch_count;
    struct buffer found; /* the keys of the next batch */
    uint32_t found_count;
    bool awaits_leader;          /* one of those keys does */
    struct instant starts_at;    /* freeing begins then, if purging is still blocked */
    struct instant *replaced_at; /* by member: the next replica takes over then, if it is still unreachable */
    struct instant steady_since; /* `reachable` has not changed since */
    size_t reachable;
    int64_t clock_offset_ms; /* of the wall clock from the monotonic one */
    uint64_t hints_lost;     /* when purging last worked */
    struct instant reported_until[EXPIRED_OBSTACLES];
    uint64_t freed;
};

void expired_values_init(struct shard *shard);
void expired_values_release(struct shard *shard);
void expired_values_tick(struct shard *shard, bool is_purging_blocked);

/* A pass offers each object that it reads. Returns whether the object has something to free. */
bool expired_values_offer(struct shard *shard, struct partition partition, struct view key,
                          const struct object *object);
/* Asks about the keys that have been offered. */
void expired_values_ask(struct shard *shard, struct partition partition);
/* Whether the pass should pause. */
bool expired_values_is_busy(const struct shard *shard);

void expired_values_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
void expired_values_figures(const struct shard *shard, const struct figure_list *list);

#endif
