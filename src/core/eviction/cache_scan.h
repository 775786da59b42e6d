/* Fills the cache index (cache_index.h) from the store, after a start and after a keyspace gets a budget. It reads each
 * partition's keys and then its tree nodes. A scan shows the records as they are when it answers, so it needs no
 * coordination with writes. */
#ifndef GRAMME_CORE_EVICTION_CACHE_SCAN_H
#define GRAMME_CORE_EVICTION_CACHE_SCAN_H

struct shard;

void cache_scan_continue(struct shard *shard);

#endif
