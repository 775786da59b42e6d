/* Keeps a linearizable key that has expired from coming back under a leader with a slower clock.
 *
 * The intent list has a time, and a leader never judges expiry by an earlier one. An answer that relies on a later
 * expiry raises that time, and so waits for an ACCEPT. The time is raised no further than to that expiry, so a clock
 * that was briefly fast does little harm. */
#ifndef GRAMME_CORE_CONSENSUS_EXPIRY_TIME_H
#define GRAMME_CORE_CONSENSUS_EXPIRY_TIME_H

#include "base/arena.h"
#include "consensus/leader_state.h"
#include "version/object.h"

/* The latest time in (after, until] by which something in the object expires, or 0. For a large hash this may be a time
 * at which nothing does. */
struct wall_time expiry_time_between(const struct object *object, struct wall_time after, struct wall_time until,
                                     struct arena *arena);

/* Takes the clock that a voter has sent. */
void expiry_time_hear(struct shard *shard, struct member_index member, struct wall_time clock);
/* The time by which the leader judges expiry now. */
struct wall_time expiry_time_now(const struct shard *shard, const struct leader *leader);
/* Returns false and does nothing if the time is far ahead of the other replicas' clocks. */
bool expiry_time_raise(struct shard *shard, struct leader *leader, struct wall_time time);
/* An answer is about to rely on what has expired in the object by `until`, or is marked there as expired. */
void expiry_time_rely_on(struct shard *shard, struct leader *leader, const struct object *object,
                         struct wall_time until);

#endif
