/* Estimates how long this shard's bootstrap (repair/filling.h) will still take: the bytes left, at the recent rate.
 *
 *      target                                              source
 *      MEASURE: a range                              --->  reads the first few records
 *                                                    <---  RANGE_SIZE: about so many bytes
 *
 * Partitions can differ widely in size, and no node counts their bytes. But a range is sorted by hash, so the position
 * of its first few records shows how many there are in all. A bootstrap that ends quickly measures nothing. */
#ifndef GRAMME_CORE_REPAIR_COPY_ESTIMATE_H
#define GRAMME_CORE_REPAIR_COPY_ESTIMATE_H

#include "base/view.h"
#include "ring/ring.h"

struct shard;
struct source;

enum { RANGE_OF_NODES, RANGE_OF_KEYS, RANGES_PER_PARTITION };

struct copy_estimate {
    uint32_t ms_left; /* 0: nothing is being copied, or there is no estimate yet */
    bool is_running;
    uint64_t ring_version;
    uint64_t (*range_bytes)[RANGES_PER_PARTITION]; /* by partition; UINT64_MAX: not measured */
    uint32_t next_partition;                       /* to be measured */
    struct instant next_pass;                      /* over the partitions that are still not measured */
    /* The rate is the quotient of these sums, in which older samples fade. */
    uint64_t window_bytes, window_ms;
    uint64_t sampled_bytes; /* the bootstrap's total at the last sample */
    struct instant sampled_at;
    uint32_t open_scans; /* for other nodes */
};

void copy_estimate_init(struct shard *shard);
void copy_estimate_tick(struct shard *shard);

void copy_estimate_on_measure(struct shard *shard, const struct source *source, struct view body);
void copy_estimate_on_size(struct shard *shard, const struct source *source, struct view body);

#endif
