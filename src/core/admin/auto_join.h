/* Admits the nodes that wait to join, without an operator, if `auto-join` is on.
 *
 * A member proposes the same log entry that an operator's commit would. It does so only while the cluster is at rest,
 * every member is reachable and nothing is staged. A node that waits while a member is down is probably meant to
 * replace that member, which an operator must decide. */
#ifndef GRAMME_CORE_ADMIN_AUTO_JOIN_H
#define GRAMME_CORE_ADMIN_AUTO_JOIN_H

struct shard;

void auto_join_tick(struct shard *shard);

#endif
