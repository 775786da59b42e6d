/* Sends a write again, with the same id, when the result from its leader is missing or in doubt. A leader whose log
 * has the id answers from that receipt, and any other applies the write (coordinator/log/repeats.h).
 *
 *     one copy --it is lost, late or in doubt--> repeated --+--> a result that is in the log: answered
 *                                                  ^   |    +--> behind the horizon, or out of time: INDOUBT
 *                                                  +---+ any other result
 *
 * Invariants:
 * - A repeated attempt stays so, and goes only to the region of its first copy.
 * - No result of it is passed on unless it is in the log, because a refusal speaks only for one copy. */
#ifndef GRAMME_CORE_ROUTING_RESENDING_H
#define GRAMME_CORE_ROUTING_RESENDING_H

#include "routing/relay_state.h"

/* Gives `sent` the relay's attempt, which is opened first if the operation needs one. */
void resending_open_attempt(struct shard *shard, struct relay *relay, struct operation *sent);
/* Does nothing if the relay has no attempt. */
void resending_close_attempt(struct shard *shard, struct relay *relay);
/* Takes over a write that is in doubt at this leader. The relay closes the attempt. */
void resending_take_over(struct shard *shard, const struct operation *operation, const struct origin *origin,
                         struct open_attempt *attempt);

/* Each of these can free the relay. */

/* The relay's latest try may or may not have been applied. */
void resending_begin(struct shard *shard, struct relay *relay);
/* This node is the relay's target. */
void resending_try_here(struct shard *shard, struct relay *relay);
/* Returns false if the result is to be handled like that of a try without an attempt. */
bool resending_takes_result(struct shard *shard, struct relay *relay, const struct result *result);
/* Tries all replicas again after that pause, if there is time. */
void resending_wait(struct shard *shard, struct relay *relay, uint32_t pause_ms);

#endif
