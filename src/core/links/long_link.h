/* When to ping a connection to another region, and when to give up on it.
 *
 * Traffic between regions is paid for, and two regions have hundreds of connections. Only the one between two first
 * shards is always watched closely, because the failure detector depends on it. The others are watched while they are
 * in use or their peer is suspected. A quiet connection is therefore normal, and only an unanswered ping counts as
 * silence. */
#ifndef GRAMME_CORE_LINKS_LONG_LINK_H
#define GRAMME_CORE_LINKS_LONG_LINK_H

#include "links/lane.h"

bool long_link_needs_ping(const struct shard *shard, const struct link *link);
/* For how long the peer has owed a sign of life, beyond the usual round trip. */
uint64_t long_link_silence_ns(const struct shard *shard, const struct link *link);

#endif
