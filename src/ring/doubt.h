/* A doubt says which acknowledged writes a store may lack. Each shard stores one until it has caught up.
 *
 *      doubt = u8 0                                        only writes that were not synced
 *            | u8 1                                        anything
 *            | u8 1, u8 format (2), u8 unsynced, bitmap    anything in these partitions, lowest bit first
 *            | u8 1, u8 format (3), u8 unsynced, sized bitmap of the damaged partitions, bitmap of the unverified ones
 *
 * Format 2 is only read. */
#ifndef GRAMME_RING_DOUBT_H
#define GRAMME_RING_DOUBT_H

#include "base/buffer.h"
#include "base/identity.h"
#include "base/limits.h"

/* All zeros is the empty set. */
struct partition_set {
    uint32_t count;
    uint8_t bits[PARTITION_COUNT_MOST / 8];
};

bool partition_set_has(const struct partition_set *set, struct partition partition);
/* These two return whether the set has changed. */
bool partition_set_add(struct partition_set *set, struct partition partition);
bool partition_set_remove(struct partition_set *set, struct partition partition);

struct doubt {
    bool is_total;
    bool has_unsynced; /* ring/unsynced_keys.h says of which keys */
    struct partition_set damaged;
    /* A move has ended, and this process did not see it fill them. They must catch up, but no loss is known. */
    struct partition_set unverified;
};

bool doubt_is_empty(const struct doubt *doubt);
/* The doubt must not be empty. */
void doubt_encode(struct buffer *buffer, const struct doubt *doubt);
/* Widens the doubt by an encoded one. A record that cannot be decoded makes it total. */
void doubt_merge(struct doubt *doubt, struct view record);

#endif
