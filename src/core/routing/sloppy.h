/* Decides when a request on an eventual key stops looking for a leader, and uses Dynamo's sloppy quorum instead. No
 * mode is stored, because one side of a network partition can have a leader while the other has none.
 *
 *     looks for the leader --+--> a leader takes it
 *          ^        |        +--> this node finds no majority, and another node agrees: sloppy
 *          +--------+ after a pause
 *
 * A replica gives its opinion when it refuses the request. If no other replica is reachable, another node is asked.
 * Without that second opinion, a node that has just woken would write past a healthy leader.
 *
 * Invariants:
 * - One failed node or link makes no request sloppy, unless its quorum is 1 or N is below 3.
 * - A request on a linearizable key never becomes sloppy.
 * - Nor does a write that may have reached a leader, except a plain SET, whose second copy only adds a sibling. */
#ifndef GRAMME_CORE_ROUTING_SLOPPY_H
#define GRAMME_CORE_ROUTING_SLOPPY_H

#include "routing/relay_state.h"

/* Takes the result of the try with that bit. */
void sloppy_note_result(struct relay *relay, uint64_t bit, const struct result *result);
/* Makes the relay's operation sloppy if that is due. All replicas may then be tried again. */
void sloppy_decide(struct shard *shard, struct relay *relay);
/* For a relay that no replica has taken. Returns true if it now waits for a second opinion, and will start over. */
bool sloppy_awaits_opinion(struct shard *shard, struct relay *relay);
/* For a repeated attempt whose time is up. Returns true if it is a SET that now looks for a second opinion. */
bool sloppy_repeats_set(struct shard *shard, struct relay *relay);
/* Lets this node coordinate such a SET. Any failure leaves it in doubt. */
void sloppy_repeat_here(struct shard *shard, struct relay *relay);

#endif
