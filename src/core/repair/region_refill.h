/* Gets a partition back from the other regions, for a replica whose own region may no longer have all of it
 * (recovery.h). The replica asks each remote replica for a sync (regions/refill_source.h), and counts the answers.
 *
 * A region has answered when all its reachable replicas have, and either none is unreachable or too few are
 * unreachable or lost to hide a write. No timeout replaces a region's answer: it may have the only copy. */
#ifndef GRAMME_CORE_REPAIR_REGION_REFILL_H
#define GRAMME_CORE_REPAIR_REGION_REFILL_H

#include "base/limits.h"
#include "wire/repair/recovery_message.h"

struct lane;
struct shard;

/* The masks have a bit for each of a region's replicas. */
struct region_refill {
    uint64_t id; /* 0: there is no refill */
    struct instant ask_at;
    uint32_t pause_ms;
    uint8_t answered[LIMIT_REGIONS];
    uint8_t intact[LIMIT_REGIONS]; /* those that answered and had not lost the partition themselves */
};

enum refill_outcome { REFILL_PENDING, REFILL_FOUND_COPY, REFILL_FOUND_NO_COPY };

/* How many of a region's replicas must be missing before the rest cannot be relied on for every write. */
uint32_t region_loss_threshold(const struct shard *shard, uint32_t replicas);

/* Earlier answers no longer count. */
void region_refill_begin(struct shard *shard, struct region_refill *refill);
/* Sends the requests that are due. */
enum refill_outcome region_refill_continue(struct shard *shard, struct region_refill *refill,
                                           struct partition partition);
void region_refill_on_answer(const struct shard *shard, struct region_refill *refill, struct member_index from,
                             const struct message_refill *answer);
/* A member of another region has connected. */
void region_refill_on_link_up(struct region_refill *refill);

/* Tells a member of another region that this shard may have lost writes that it had confirmed. That member marks their
 * common partitions as unshipped, so its lag is unknown until it has synced them. Nothing here waits for that. */
void region_refill_revoke_receipts(struct shard *shard, struct lane *lane);

#endif
