/* A replica that forwards a plain SET can answer its client after one round trip instead of two, if its own copy and
 * the coordinator's make a quorum:
 *
 *     sender                                   coordinator
 *        | ---- OPERATION, with a lease ---------> |
 *        | <--- PUT, which names the operation --- |   NONE -> OFFERED
 *        | <--- LEASE_RETURNED ------------------- |   OFFERED -> ALLOWED: the write is durable here
 *     replies                                      |
 *        | ---- "counted", a moment later -------> |   ALLOWED -> DONE: the request ends without a RESULT
 *
 * The sender counts its copy if that is durable, is in sync and has no sibling (routing/relay_leases.h). Otherwise it
 * answers like any replica, and waits for the RESULT. The coordinator goes on counting all answers in either case.
 *
 * Invariants:
 * - The sender replies only if its own answer would make the coordinator succeed.
 * - There is no second round while the reply is ALLOWED, because it could overwrite the client's next write. The state
 *   returns to NONE when the sender has given an answer that is not enough, or has renewed the lease (write_leases.h).
 */
#ifndef GRAMME_CORE_COORDINATOR_EARLY_REPLY_H
#define GRAMME_CORE_COORDINATOR_EARLY_REPLY_H

#include "coordinator/request.h"

enum { EARLY_REPLY_MS_MAX = 30 }; /* an older request keeps its lease */

/* The participant that has forwarded the write, if that may be offered to reply. Otherwise NULL. */
struct participant *early_reply_candidate(struct shard *shard, struct request *request, size_t object_bytes);
/* Returns the lease of an OFFERED request, if it lacks only the sender's answer. */
void early_reply_allow(struct shard *shard, struct request *request);
void early_reply_take_answer(struct shard *shard, struct request *request, const struct peer *from,
                             const struct message_put_answer *answer);

#endif
