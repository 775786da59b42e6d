/* Makes the commands of a connection take effect in their order. The rule is that a command waits until those before it
 * have ended. Pipelines would be slow with that alone, so there are three ways to go faster:
 *
 *     reads      overlap, and are repeated if a write has come in between (rereads.h)
 *     messages   overlap, because they all take the same path
 *     writes     run as one transaction, with any reads and messages between them (runs.h)
 *
 * docs/internals/testing.md lists the cases in which commands on different keys overlap although that can be seen. */
#ifndef GRAMME_FRONT_ORDERING_ORDERING_H
#define GRAMME_FRONT_ORDERING_ORDERING_H

#include "front/call.h"

/* Returns false if the command must be dispatched again later. It may then be the first of a run. */
bool ordering_admits(struct call *call);
/* With which others the command may be in flight. */
enum overlap ordering_overlap_of(const struct call *call);
/* Takes the outcome of each of the session's operations. */
static inline void ordering_note_outcome(struct session *session, enum outcome outcome) {
    /* The commands that have arrived may each take a deadline to fail too, so they must not do that one by one. */
    if (outcome == OUTCOME_NOREPLICAS || outcome == OUTCOME_INDOUBT || outcome == OUTCOME_NOQUORUM) {
        session->order.unordered_until = session->received_bytes;
    }
}

#endif
