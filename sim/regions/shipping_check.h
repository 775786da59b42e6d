/* Compares what the nodes say about replication between regions with what the disks hold.
 *
 *   - A write that is older than its region's reported lag is durable in the other region.
 *   - A new region has every write from before its fill when it begins to serve.
 *   - The writes of a transaction to one slot reach each remote replica together.
 *   - WAIT counts only durable copies, and a write with `write-scope all-regions` is durable in every region. */
#ifndef GRAMME_SIM_REGIONS_SHIPPING_CHECK_H
#define GRAMME_SIM_REGIONS_SHIPPING_CHECK_H

#include "sim/clients/client.h"

struct region_run;

struct shipping_check {
    struct buffer writes; /* in the order of their acknowledgements */
    size_t first_open;    /* the earlier writes have reached all regions that serve */
    size_t next_batch;    /* the first write that was not yet checked for atomicity */
    uint32_t serving;
    struct instant fill_began;
    /* Some other region has every write that this one acknowledged before then, by the lag that it reported. */
    struct instant safe_until[SIM_REGIONS_MAX];
};

void shipping_check_release(struct shipping_check *check);
void shipping_check_tick(struct region_run *run);
void shipping_check_on_answer(struct region_run *run, struct client *client, const struct resp_reply *reply);
/* The region's acknowledged writes are in doubt from now on, unless another region has them or the cluster has said so.
 * The other checkers go on demanding the rest. */
void shipping_check_region_lost(struct region_run *run, uint32_t region);
/* No running node reports an unshipped write from before `until`, or so many nodes are down that a partition may have
 * no majority left. The second case counts as an excuse. */
bool shipping_check_has_shipped(const struct region_run *run, struct instant until);
void shipping_check_trace(const struct region_run *run);

#endif
