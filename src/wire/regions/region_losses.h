/* When each region last lost a majority of some partition's replicas, and which regions have had regional keys
 * (members/gossip/data_loss.h).
 *
 *      region losses = u8 regions with keys, losses
 *
 * The times are a list as in table_losses.h, with a 16-bit hash of the region's name in place of the partition. A name
 * outlasts its region's index. Two names with the same hash share their losses, which is safe.
 *
 * Invariants: a region's time never falls, and the order of additions and merges does not affect the result. */
#ifndef GRAMME_WIRE_REGIONS_REGION_LOSSES_H
#define GRAMME_WIRE_REGIONS_REGION_LOSSES_H

#include "wire/repair/table_losses.h"

/* All zeros means no loss and no regional keys. */
struct region_losses {
    struct table_losses times;
    uint8_t with_keys; /* a bit for the index of each region */
};

uint64_t region_losses_in(const struct region_losses *losses, struct view region);
bool region_losses_is_empty(const struct region_losses *losses);

/* These two return whether anything has changed. */
bool region_losses_add(struct region_losses *losses, struct view region, uint64_t lost_ms);
bool region_losses_merge(struct region_losses *losses, const struct region_losses *other);

void region_losses_encode(struct buffer *buffer, const struct region_losses *losses);
/* Bytes that are empty or malformed mean nothing at all. */
struct region_losses region_losses_decode(struct view bytes);

#endif
