/* Balances purging against the clients. Purging normally yields to them, but then a lasting load could fill the disk
 * with tombstones. So the further it lags, the less it pauses. Once its pauses cannot get shorter, the writes that
 * leave garbage count as more and more expensive in the run queue, which slows their connections on a busy shard. */
#ifndef GRAMME_CORE_REPAIR_PURGE_PURGE_PACE_H
#define GRAMME_CORE_REPAIR_PURGE_PURGE_PACE_H

#include "base/load/run_queue.h"

enum { PURGE_LAG_STEP_MS = 5000, PURGE_HALVINGS_MAX = 6, PURGE_SURCHARGE_STEP_NS = 20000 };

/* It starts as zero. */
struct purge_pace {
    uint64_t overdue_ms;   /* of the partition that was chosen last; 0 if none was due */
    uint64_t unblocked_ms; /* a backlog from before that is not the present writers' fault */
};

static inline uint64_t purge_lag_ms(struct purge_pace pace) {
    return min_u64(pace.overdue_ms, pace.unblocked_ms);
}

static inline uint64_t purge_pause_ms(struct purge_pace pace, uint64_t usual_ms) {
    return max_u64(usual_ms >> min_u64(purge_lag_ms(pace) / PURGE_LAG_STEP_MS, PURGE_HALVINGS_MAX), 1);
}

static inline uint64_t purge_surcharge_ns(struct purge_pace pace) {
    const uint64_t steps = max_u64(purge_lag_ms(pace) / PURGE_LAG_STEP_MS, PURGE_HALVINGS_MAX) - PURGE_HALVINGS_MAX;
    return min_u64(steps * PURGE_SURCHARGE_STEP_NS, RUN_SLICE_NS);
}

#endif
