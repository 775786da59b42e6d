/* Reports to WAIT how far this shard has shipped, and with how few copies a write was confirmed.
 *
 * A write that was confirmed while a remote replica was down would limit its connection's count for good. WAIT can
 * therefore ask for a *full recount*: the shard syncs all its partitions to all replicas of that region, and then
 * leaves the earlier confirmations out of its reports.
 *
 * What a no-op has found may have come from another region, so that this one has no confirmation of it at all. WAIT
 * then asks for a recount of those keys only. */
#ifndef GRAMME_CORE_REGIONS_SHIPPING_REPORT_H
#define GRAMME_CORE_REGIONS_SHIPPING_REPORT_H

#include "regions/shipping.h"

/* Answers a `struct shipping_poll` with a `struct shipping_report`, or with nothing if this shard knows of no other
 * region. */
void shipping_report_write(struct shard *shard, struct view question, struct buffer *answer);

#endif
