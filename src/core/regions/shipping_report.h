/* Reports to WAIT how far this shard has shipped, and with how few copies a write was confirmed.
 *
 * A write that was confirmed while a remote replica was down would limit its connection's count for good. WAIT can
 * therefore ask for a *recount*: the shard syncs all its partitions to all replicas of that region, and then leaves
 * the earlier confirmations out of its reports. */
#ifndef GRAMME_CORE_REGIONS_SHIPPING_REPORT_H
#define GRAMME_CORE_REGIONS_SHIPPING_REPORT_H

#include "regions/shipping.h"

/* Appends a `struct shipping_report`, or nothing if this shard knows of no other region. */
void shipping_report_write(struct shard *shard, bool wants_recount, struct buffer *answer);

#endif
