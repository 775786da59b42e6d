/* Keeps a linearizable key that has expired from coming back under a leader with a slower clock.
 *
 * The log has a time, and a leader never judges expiry by an earlier one. An answer that relies on a later
 * expiry raises that time, and so waits until that change is committed. The time is raised no further than to that
 * expiry.
 *
 * If the clocks have been set back, the log's time would stand still until they catch up. A new term therefore
 * *rewinds* it, and records the old time with a timestamp that separates the earlier writes from the later ones. Before
 * a request uses a key from before the rewind, an upkeep write stores in that key what had expired by the old time.
 *
 * Invariant: an expiry that an answer has relied on is due by the log's time, or is stored in its key, or is due by
 * the time of a rewind that is later than the key's greatest timestamp. */
#ifndef GRAMME_CORE_CONSENSUS_EXPIRY_TIME_H
#define GRAMME_CORE_CONSENSUS_EXPIRY_TIME_H

#include "base/arena.h"
#include "consensus/terms.h"
#include "version/object.h"

/* The latest time in (after, until] by which something in the object expires, or 0. For a large hash this may be a time
 * at which nothing does. */
struct wall_time expiry_time_between(const struct object *object, struct wall_time after, struct wall_time until,
                                     struct arena *arena);

/* The shard's clock, but never far ahead of all peers' clocks. */
struct wall_time expiry_time_plausible_clock(const struct shard *shard);
/* The time by which the leader judges expiry now. */
struct wall_time expiry_time_now(const struct shard *shard, const struct leader *leader);
/* Returns false and does nothing if the time is far ahead of the other replicas' clocks. */
bool expiry_time_raise(struct shard *shard, struct leader *leader, struct wall_time time);
/* An answer is about to rely on what has expired in the object by `until`, or is marked there as expired. */
void expiry_time_rely_on(struct shard *shard, struct leader *leader, const struct object *object,
                         struct wall_time until);

/* ---- rewinds ---- */

/* Whether the log's time is well ahead of the clock, and a new term could rewind it. */
bool expiry_time_needs_rewind(const struct shard *shard, const struct log_head *head);
/* Only for the head that opens a term, because no request may span a rewind. */
void expiry_time_rewind(struct shard *shard, struct log_head *head);
/* Calls `wake_leader` each second for the partitions that need a rewind. */
void expiry_time_tick(struct shard *shard, void (*wake_leader)(struct shard *shard, struct partition partition));
/* The time of the first rewind after a write with that timestamp, or 0. */
struct wall_time expiry_time_rewound_from(const struct log_head *head, struct hybrid_time written);
/* Whether the log's time has reached the expiry, now or before a rewind that came after the write of that TTL. */
bool expiry_time_has_passed(const struct log_head *head, struct wall_time expiry, struct hybrid_time written);
/* Every new write must have a later timestamp than this. */
struct hybrid_time expiry_time_floor(const struct log_head *head);

#endif
