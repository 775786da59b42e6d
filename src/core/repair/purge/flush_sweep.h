/* Gives back the space of what a flush made go (members/settings/flush.h): a pass over all that this shard holds, which
 * drops the records that have nothing above the floor and writes the others without what is below it. What comes up
 * from the store is looked at each time all the same: memory may have what a damaged disk doesn't show to a scan. */
#ifndef GRAMME_CORE_REPAIR_PURGE_FLUSH_SWEEP_H
#define GRAMME_CORE_REPAIR_PURGE_FLUSH_SWEEP_H

#include "shared/storage.h"

struct shard;

enum {
    FLUSH_SCANS_A_BEAT = 32,
    FLUSH_SCAN_BYTES = 1024 * 1024,
};

struct flush_sweep {
    uint32_t rises;    /* of the floor, when this pass began */
    uint32_t sweeping; /* partition */
    uint64_t next_hash;
    bool is_scanning; /* storage owes an answer */
    uint32_t scans_left;
};

void flush_sweep_beat(struct shard *shard);

#endif
