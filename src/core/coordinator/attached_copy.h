/* A replica that forwards a command, or asks for a lock, attaches the digest of its own copy. If the coordinator has
 * the same copy, the forwarding hop has been its quorum read, which saves a round trip. The copy was read after the
 * command had arrived, and a quorum read promises no more than that.
 *
 * The copy gets older while its request travels or waits, and could then hide a write of another coordinator. So it
 * counts only for a request that has come quickly and starts at once, at the first replica of a partition that is not
 * changing hands. It never counts for a linearizable key, whose new leader could miss the old one's last commits. */
#ifndef GRAMME_CORE_COORDINATOR_ATTACHED_COPY_H
#define GRAMME_CORE_COORDINATOR_ATTACHED_COPY_H

#include "coordinator/request.h"

/* At the forwarding node. Sets the message's copy, if this replica has one that could count. */
void attached_copy_add(struct shard *shard, struct partition partition, struct message_operation *message);
/* At the coordinator. Returns the digest that has come with the request in this step, or NULL if none may count. */
const struct digest *attached_copy_of(const struct shard *shard, const struct request *request);

#endif
