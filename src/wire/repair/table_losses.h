/* When the internal keys, which hold the DynamoDB tables, last lost a majority of their replicas in each partition
 * (members/gossip/data_loss.h). The latest few partitions have their own times, and one earlier time stands for all
 * others.
 *
 *      losses = varint ms of all partitions, (u16 partition, varint ms after that)*
 *
 * Invariants: a partition's time never falls, and the order of additions and merges does not affect the result. */
#ifndef GRAMME_WIRE_REPAIR_TABLE_LOSSES_H
#define GRAMME_WIRE_REPAIR_TABLE_LOSSES_H

#include "base/codec.h"
#include "base/identity.h"

/* By default, a table has a bucket in every sixteenth partition, so a wider loss would spare few tables. */
enum { TABLE_LOSSES_MAX = 16 };

/* All zeros means no loss. */
struct table_losses {
    uint64_t everywhere_ms;
    size_t count;
    struct partition partitions[TABLE_LOSSES_MAX];
    uint64_t lost_ms[TABLE_LOSSES_MAX]; /* each is after `everywhere_ms` */
};

uint64_t table_losses_in(const struct table_losses *losses, struct partition partition);
uint64_t table_losses_latest(const struct table_losses *losses);

/* These three return whether the time of any partition has risen. */
bool table_losses_add(struct table_losses *losses, struct partition partition, uint64_t lost_ms);
bool table_losses_add_everywhere(struct table_losses *losses, uint64_t lost_ms);
bool table_losses_merge(struct table_losses *losses, const struct table_losses *other);

void table_losses_encode(struct buffer *buffer, const struct table_losses *losses);
/* Bytes that are empty or malformed, or have a time after `latest_ms`, mean a loss of all partitions at that time. */
struct table_losses table_losses_decode(struct view bytes, uint64_t latest_ms);

#endif
