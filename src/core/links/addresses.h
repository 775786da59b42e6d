/* Where the members are. An id is a member's for good, its addresses are not. What it told last is where it is dialed
 * and what is shown of it; before it told anything, what the log says. It is kept beside the log, so that a restart
 * finds it. For itself a node goes by its configuration. What the configuration says of another is tried when dialing
 * that one fails. The first shard hears of changes from the members' records (members/gossip/member_records.h), and
 * tells the others. */
#ifndef GRAMME_CORE_LINKS_ADDRESSES_H
#define GRAMME_CORE_LINKS_ADDRESSES_H

#include "base/pool.h"
#include "ring/ring.h"
#include "wire/members/member_record.h"

struct shard;

/* By member: NULL where it is what the log says. */
struct addresses {
    struct pool pool;
    struct member_addresses **told;       /* by the member itself, last */
    struct member_addresses **configured; /* here */
    uint64_t changes;                     /* since the start: for whoever keeps them */
};

void addresses_init(struct shard *shard);
void addresses_release(struct shard *shard);
/* It is no member any more. */
void addresses_drop(struct shard *shard, struct member_index member);

/* Returns whether they are new. */
bool addresses_learn(struct shard *shard, struct member_index member, const struct member_addresses *addresses);

struct member_addresses addresses_of(const struct shard *shard, struct member_index member);
/* Valid until the shard is told anything. */
const char *addresses_client(const struct shard *shard, struct member_index member);
const char *addresses_peer(const struct shard *shard, struct member_index member);
/* Where to dial the member at the n-th time in a row. */
const char *addresses_dial(const struct shard *shard, struct member_index member, uint32_t dials);
/* The list of those that are not the log's, for the next start's `addresses`. */
void addresses_write(const struct shard *shard, struct buffer *list);

#endif
