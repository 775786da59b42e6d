/* Serves the replicas of another region that has lost a partition (repair/region_refill.h).
 *
 *      none --REFILL--> waiting --a refill sync starts--> syncing --it succeeds: REFILLED--> none
 *                          ^--------------it fails-----------+
 *
 * One sync serves all requests that arrived before it began. A request may be dropped, because its sender repeats it.
 *
 * Invariant: REFILLED means that all replicas of that region have what this shard stored when the request arrived. */
#ifndef GRAMME_CORE_REGIONS_REFILL_SOURCE_H
#define GRAMME_CORE_REGIONS_REFILL_SOURCE_H

#include "base/limits.h"
#include "wire/repair/recovery_message.h"

struct destination;
struct shard;

/* For one partition and one region. The masks have a bit for each replica there. */
struct refill_requests {
    uint64_t ids[LIMIT_REPLICAS];
    uint8_t waiting;
    uint8_t syncing;
    bool is_lost;      /* this shard's own replica was lost when the latest request arrived */
    bool should_yield; /* the previous sync was a refill, which must not starve the other kinds */
};

void refill_source_request(struct shard *shard, struct member_index from, const struct message_refill *request,
                           bool is_lost);
void refill_source_sync_began(struct refill_requests *requests);
void refill_source_sync_ended(struct shard *shard, struct destination *to, struct partition partition,
                              bool has_succeeded);
/* This shard has lost some of the partition, or the region's replicas may have changed. */
void refill_source_forget(struct destination *to, struct partition partition);

#endif
