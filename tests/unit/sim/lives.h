/* One life of the simulator for a test: what it broke is printed. */
#ifndef GRAMME_LIVES_H
#define GRAMME_LIVES_H

#include "sim/run.h"

#define TEN_SECONDS_NS UINT64_C(10000000000)

struct run_result live(const struct run_options *options);
/* A basic run of eight clients and a hundred operations a second. */
struct run_result run_with(uint64_t seed, uint64_t time_ns, bool is_quiet, enum run_hashes hashes,
                           enum run_transactions transactions, enum run_queues queues);

#endif
