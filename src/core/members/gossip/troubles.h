/* What troubles the members, for those who operate them. Each tells all others in its record
 * (members/gossip/member_records.h), so that any of them can be asked about all, one that takes no more clients
 * included. The node knows its disk, memory and clients and says so to its first shard; the clock and the store that
 * others remember are looked at here. */
#ifndef GRAMME_CORE_MEMBERS_GOSSIP_TROUBLES_H
#define GRAMME_CORE_MEMBERS_GOSSIP_TROUBLES_H

#include "ring/ring.h"
#include "wire/health/troubles.h"

struct shard;

/* First shard: what the node has found of itself. */
void troubles_tell(struct shard *shard, uint64_t found);
/* First shard: how many hints all shards of the node hold. */
void troubles_tell_hints(struct shard *shard, uint64_t hints);
/* First shard: whether any shard of the node is catching up. */
void troubles_set_behind(struct shard *shard, bool is_behind);
/* First shard: all of a member, this one included; 0 of one that does not tell. */
uint64_t troubles_of(const struct shard *shard, struct member_index member);
/* First shard: the troubles in the member's latest record, even if this node cannot reach the member. */
uint64_t troubles_reported(const struct shard *shard, struct member_index member);
/* First shard: of this node. */
uint64_t troubles_own(const struct shard *shard);

#endif
