/* Retries a write that may be repeated: a plain SET or a restored record. It needs no inquiry, and so no particular
 * node to be up. Each try at another node has a lease instead (coordinator/write_leases.h).
 *
 * After a refusal, the next try goes to the next replica. After a timeout, a node that is a replica coordinates the
 * write itself. A try at this node is always the last.
 *
 * Invariants:
 * - A write is retried or answered only when none of its tries can be assigned a version any more. A try that waited
 *   in a paused process would otherwise overwrite the client's next write.
 * - A write fails with "nothing was written" only if every one of its tries was refused. */
#ifndef GRAMME_CORE_ROUTING_RELAY_LEASES_H
#define GRAMME_CORE_ROUTING_RELAY_LEASES_H

#include "shared/origin.h"

struct message_lease;
struct relay;
struct waiting_write;

/* Before the relay's first try. */
void relay_use_leases(struct shard *shard, struct relay *relay);
/* Gives `sent` the lease of a new try. */
void relay_grant_lease(struct shard *shard, struct relay *relay, struct operation *sent);

/* These four can free the relay. */
void relay_make_last_try(struct shard *shard, struct relay *relay);
void relay_take_leased_result(struct shard *shard, struct relay *relay, struct member_index from,
                              const struct result *result);
void relay_lose_leased_try(struct shard *shard, struct relay *relay, struct member_index member);
/* Waits, retries or answers, as the state of the tries allows. */
void relay_advance_leased(struct shard *shard, struct relay *relay);

void relay_renew_lease(struct shard *shard, const struct source *source, const struct message_lease *lease);
/* A write also succeeds after both of these events, in either order (coordinator/early_reply.h). The second returns
 * false if the copy does not count, and otherwise answers the PUT itself. */
void relay_on_lease_returned(struct shard *shard, const struct source *source, struct view body);
bool relay_count_own_copy(struct shard *shard, const struct waiting_write *stored);

#endif
