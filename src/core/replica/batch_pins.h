/* An atomic batch needs all its keys in one step, and starts again after each wait for the disk. The record cache may
 * be too small to keep the keys that it has loaded until then, so the batch pins them. */
#ifndef GRAMME_CORE_REPLICA_BATCH_PINS_H
#define GRAMME_CORE_REPLICA_BATCH_PINS_H

#include "base/identity.h"
#include "base/view.h"

struct shard;

/* The batch has loaded `key` in this step, and has just parked on `awaited` (parking.h). The key and the tree nodes
 * that the batch has waited for stay in memory until it is resumed. */
void batch_pin_key(struct shard *shard, struct view awaited, struct partition partition, struct view key);

#endif
