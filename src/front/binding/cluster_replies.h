/* Describes the cluster to Redis clients. `port_offset` is added to the client ports that the members announce. */
#ifndef GRAMME_FRONT_BINDING_CLUSTER_REPLIES_H
#define GRAMME_FRONT_BINDING_CLUSTER_REPLIES_H

#include "core/api.h"
#include "front/explained.h"

/* CLUSTER SLOTS, SHARDS, NODES, INFO, MYID and KEYSLOT. Returns false and writes nothing for other subcommands. */
bool cluster_reply(struct shard *shard, const struct view *arguments, size_t count, uint32_t port_offset, int protocol,
                   struct buffer *reply);
/* Appends "slot host:port" and returns true if this node is no replica of the key, and another is reachable. */
bool cluster_find_redirect(const struct shard *shard, struct view key, uint32_t port_offset, struct buffer *text);
/* Returns the number of the key's replicas. */
size_t cluster_find_placement(const struct shard *shard, struct view key, struct placement *ret_placement);
/* GRAMME.KEYSPACES. */
/* With `names_defaults`, a quorum that follows N is the word "majority" instead of a number. */
void cluster_reply_keyspaces(const struct shard *shard, bool names_defaults, int protocol, struct buffer *reply);

#endif
