/* Overload as one more fault (--peaks). The CPUs are slow, and heavy clients overload them at random times, while the
 * run's own clients and checkers work as usual. Overload gives those checkers no excuse. */
#ifndef GRAMME_SIM_OVERLOAD_PEAKS_H
#define GRAMME_SIM_OVERLOAD_PEAKS_H

#include "sim/overload/crowd.h"

enum { PEAKS_SLOWDOWN = 20 };

struct peaks {
    struct rng rng;
    struct crowd requests, pipelines;
    struct world_event change;
    bool is_high;
};

/* Most checkers must know every stored key, so the heavy clients only read unless `may_write` is set. Writes need the
 * keyspace OVERLOAD_LINEARIZABLE. */
void peaks_start(struct peaks *peaks, struct cluster *cluster, uint64_t seed, bool may_write);
void peaks_stop(struct peaks *peaks);
/* Also accepts zeroed peaks. */
void peaks_release(struct peaks *peaks);

#endif
