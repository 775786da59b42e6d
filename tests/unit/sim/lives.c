#include "lives.h"

#include <stdio.h>

struct run_result live(const struct run_options *options) {
    struct run_result result;
    run_seed(options, &result);
    if (!result.passed) {
        fprintf(stderr, "seed %llu: %s\n", (unsigned long long)options->seed, result.violation);
    }
    return result;
}

struct run_result run_with(uint64_t seed, uint64_t time_ns, bool is_quiet, enum run_hashes hashes,
                           enum run_transactions transactions, enum run_queues queues) {
    return live(&(struct run_options){.seed = seed,
                                      .client_count = 8,
                                      .operations_per_s = 100,
                                      .time_ns = time_ns,
                                      .is_quiet_network = is_quiet,
                                      .hashes = hashes,
                                      .transactions = transactions,
                                      .queues = queues,
                                      .is_basic = true});
}
