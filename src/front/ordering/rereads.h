/* Keeps reads in order that run at the same time, and makes a read of several keys atomic, without locking anything in
 * the usual case.
 *
 * A result says how long its key had been unchanged. If that reaches back to the start of its command, the command can
 * be taken to have run at that moment, and commands start in their order. Otherwise the result is *recent*: other reads
 * may have missed a write that came before it. The reads behind that command are then repeated in one transaction, and
 * so is the command itself if it reads several keys. Their replies are held back meanwhile, and then replaced.
 *
 * If the transaction would exceed a limit or the memory budget, the first replies stand. If it meets a fault, the reads
 * get an error. */
#ifndef GRAMME_FRONT_ORDERING_REREADS_H
#define GRAMME_FRONT_ORDERING_REREADS_H

#include "front/pending/pending.h"

/* The pending command is that of the call which is being dispatched. */
void rereads_keep(struct front *front, struct pending *pending, enum read_place place);

/* A long read of a collection can outlast its deadline without any failure. */
bool rereads_may_take_long(const struct pending *pending, const struct result *result);

static inline void rereads_note_result(const struct front *front, struct pending *pending,
                                       const struct result *result) {
    const uint64_t taken_ns = front->now.ns - pending->begun.ns;
    if (!front->port.has_leaders && taken_ns > front->options.deadline_ms * NS_PER_MS &&
        !rereads_may_take_long(pending, result)) {
        pending->is_recent = false;
    } else if (result->unchanged_us != 0 && result->unchanged_us * NS_PER_US <= taken_ns + NS_PER_US) {
        pending->is_recent = pending->read != READ_UNORDERED;
    }
}

/* Whether the finished command's reply must not leave before rereads_begin(). */
static inline bool rereads_are_due(const struct pending *pending) {
    /* Once a failure has let writes overlap with the reads, a second reading could see a later write. */
    return pending->is_recent && (pending->read == READ_OF_SEVERAL_KEYS || pending->next != NULL) &&
           pending->session->order.overlap != OVERLAP_ANY;
}

/* For a session whose first reply is such a one. Replies may have left when this returns. */
void rereads_begin(struct front *front, struct session *session, const struct turn *turn);

#endif
