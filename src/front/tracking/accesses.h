/* Follows the operations of a tracking connection, and learns from their results what it has read and written. This
 * works below the command handlers, so a new command is tracked without further code. */
#ifndef GRAMME_FRONT_TRACKING_ACCESSES_H
#define GRAMME_FRONT_TRACKING_ACCESSES_H

#include "front/call.h"

/* For a session that has a `cache`. */
enum pending_tracking accesses_wanted(const struct session *session);
void accesses_end_command(struct session *session, const struct command *command);

/* For a pending command that is tracked. This marks the operation before it is submitted. */
void accesses_prepare(struct front *front, uint64_t token, struct operation *operation);
/* Replaces the answer's result by one without accesses. */
void accesses_take_result(struct flight *flight, struct answer *answer);

/* Holds back the session's replies and further commands until the port's `sync` has ended. The hold ends with the
 * reply OK if `confirms`. */
void accesses_sync(struct front *front, struct session *session, bool confirms);
/* Runs the command again after such a hold. Returns false if this is the second run. */
bool call_must_sync(struct call *call);

#endif
