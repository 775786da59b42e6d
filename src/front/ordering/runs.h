/* A *run* is a series of pipelined commands that executes as one transaction. The commands keep their order, and share
 * one read and one write of each key.
 *
 *     in the input --run_begin()--> in flight --committed--------> each command gets its reply by run_replay()
 *                                       +------in doubt----------> repeatable commands run again, the others fail
 *                                       +------nothing written---> the commands run one by one
 *
 * The commands stay in the session's input until the result has come, so a run that fails needs no undoing.
 *
 * Invariant: a command gets the reply or the error that it could have had alone. Only doubt is shared. */
#ifndef GRAMME_FRONT_ORDERING_RUNS_H
#define GRAMME_FRONT_ORDERING_RUNS_H

#include "front/transactions/survey.h"

/* A run holds its locks until it has committed, so other clients wait for all of it. */
enum { RUN_COMMANDS_MAX = 1024, RUN_BYTES_MAX = 256 * 1024 };

/* Begins a run with the call and the commands behind it, and returns true; or finds that they are faster without one.
 * It also returns true if the run must first wait for memory. The session has nothing in flight. */
bool run_begin(struct call *call);

static inline bool run_has_reply(const struct session *session) {
    return session->order.position < session->order.run.end;
}

/* For a command that run_has_reply(). Returns false if the command must run again. */
bool run_replay(struct front *front, struct session *session, const struct view *arguments, size_t count,
                const struct turn *turn);

/* Submits the surveyed commands as the only part of the pending command. Their transaction fails if it exceeds a limit.
 * `first_try` is when the commands began, if they have run before, because a request has one time limit. Otherwise it
 * is 0. */
void run_submit(struct front *front, struct pending *pending, const struct survey *survey, const struct turn *turn,
                struct instant first_try);

#endif
