#include "sim/checkers/ceilings.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

enum { PER_OPERATIONS = 1000, EXPOSED_PERCENT_MAX = 85, FAULT_S_MAX = 60 };

static const double share_above = 0.1;
static const double false_alarm_chance = 1e-6;

/* Grants per 1,000 operations: five to fifteen times the mean of the workload that needs the excuse most. The ceiling
 * of an excuse without a row is 0, so only one run in ten may need it at all. */
static const uint16_t ceilings[EXCUSE_KINDS] = {
    [EXCUSE_IN_DOUBT] = 5,       [EXCUSE_SLOPPY_QUORUM] = 15,  [EXCUSE_STALE_REPLICA] = 6,
    [EXCUSE_FLUSH] = 25,         [EXCUSE_UNREAD] = 3,          [EXCUSE_LOST_DATA] = 1,
    [EXCUSE_OTHER_REGION] = 150, [EXCUSE_PAUSED_NODE] = 3,     [EXCUSE_KEY_BY_KEY] = 1,
    [EXCUSE_PURGE_WAITS] = 1,    [EXCUSE_STALE_USERS] = 20,    [EXCUSE_LAG_UNKNOWN] = 75,
    [EXCUSE_REGION_LOST] = 30,   [EXCUSE_SILENT_NODE] = 20,    [EXCUSE_EXPIRY_FAILOVER] = 1,
    [EXCUSE_MISSED_RENEWAL] = 1, [EXCUSE_EVICTING_DELETE] = 1, [EXCUSE_CLOCKS_JUMPED] = 8,
    [EXCUSE_RUN_QUEUE] = 1,
};

static bool has_usual_faults(const struct run_options *options) {
    return options->faults == 0 && options->region_faults == 0 && !options->has_frequent_faults &&
           !options->has_frequent_flushes && options->time_ns <= FAULT_S_MAX * NS_PER_S;
}

void ceilings_add(struct ceiling_tally *tally, const struct run_options *options, const struct run_result *result) {
    if (!has_usual_faults(options)) {
        return;
    }
    /* Some excuses are as frequent when the clients send little. */
    const uint64_t operations = result->operations > PER_OPERATIONS ? result->operations : PER_OPERATIONS;
    tally->runs++;
    for (int kind = 0; kind < EXCUSE_KINDS; kind++) {
        tally->runs_above[kind] += result->excuses.granted[kind] * PER_OPERATIONS > ceilings[kind] * operations ? 1 : 0;
    }
    tally->runs_exposed += result->excuses.exposed_operations * 100 > EXPOSED_PERCENT_MAX * operations ? 1 : 0;
}

/* Sums the upper tail of the binomial distribution. */
static bool is_beyond_chance(uint64_t above, uint64_t runs) {
    double log_term = (double)runs * log(share_above);
    double chance = exp(log_term);
    for (uint64_t count = runs; count > above; count--) {
        log_term += log((double)count / (double)(runs - count + 1) * (1 - share_above) / share_above);
        chance += exp(log_term);
    }
    return chance < false_alarm_chance;
}

uint32_t ceilings_report(const struct ceiling_tally *tally) {
    uint32_t exceeded = 0;
    for (int kind = 0; kind < EXCUSE_KINDS; kind++) {
        if (is_beyond_chance(tally->runs_above[kind], tally->runs)) {
            printf("ceiling exceeded: %" PRIu64 " of %" PRIu64 " runs needed %s more than %d times in %d operations\n",
                   tally->runs_above[kind], tally->runs, excuse_name((enum excuse)kind), ceilings[kind],
                   PER_OPERATIONS);
            exceeded++;
        }
    }
    if (is_beyond_chance(tally->runs_exposed, tally->runs)) {
        printf("ceiling exceeded: %" PRIu64 " of %" PRIu64 " runs had an excuse for over %d %% of their operations\n",
               tally->runs_exposed, tally->runs, EXPOSED_PERCENT_MAX);
        exceeded++;
    }
    return exceeded;
}
