/* A count of keys that needs no other node, so the status page has one during an outage. */
#ifndef GRAMME_CORE_KEY_COUNTS_H
#define GRAMME_CORE_KEY_COUNTS_H

#include <stdint.h>

struct shard;

struct held_keys {
    uint64_t keys; /* of all databases; the items of tables do not count */
    uint64_t partitions;
};

/* Counts in the shard's replicas that are in sync, whichever node coordinates them. */
struct held_keys held_keys_count(const struct shard *shard);

#endif
