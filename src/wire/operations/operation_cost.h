/* Estimates of the CPU time that an operation takes in all shards together, for the run queue (base/load/run_queue.h).
 * Measuring each step of a GET would cost more than the estimate's error. Only ratios matter, because the window
 * adapts. The part that sizes cannot predict, such as a script's, is measured and arrives in the result's `work_us`. */
#ifndef GRAMME_WIRE_OPERATIONS_OPERATION_COST_H
#define GRAMME_WIRE_OPERATIONS_OPERATION_COST_H

#include "base/numbers.h"
#include "wire/operation.h"

enum {
    COST_READ_NS = 3000,
    COST_WRITE_NS = 8000,
    COST_COMMAND_NS = 12000, /* on a collection, or a write that reads first */
    COST_TRANSACTION_NS = 30000,
    COST_LOCK_NS = 30000, /* for each key of a transaction, with its part of the commit */
    COST_BYTE_NS = 4,
    COST_WORK_MIN_US = 50, /* a result reports nothing shorter */
};

/* It is 0 for operations that wait for an event, and for those on no key. */
static inline uint64_t operation_cost_ns(const struct operation *operation) {
    if (operation_place(operation) != PLACE_COORDINATOR || operation_is(operation, TRAIT_SLEEPS)) {
        return 0;
    }
    return COST_BYTE_NS * operation->value.size + (operation_is_read(operation) ? COST_READ_NS : COST_WRITE_NS) +
           (operation_is(operation, TRAIT_TRANSACTION)                   ? COST_TRANSACTION_NS
            : operation_is(operation, TRAIT_COMMAND | TRAIT_READS_FIRST) ? COST_COMMAND_NS
                                                                         : 0);
}

/* Whether its key will have to be purged, unless another write comes first. */
static inline bool operation_leaves_garbage(const struct operation *operation) {
    return (operation->flags & OPERATION_TOMBSTONE) != 0 || operation->expires_at_ms != 0;
}

static inline uint64_t result_cost_ns(const struct result *result) {
    return COST_BYTE_NS * result->object.size + result->work_us * NS_PER_US;
}

static inline uint32_t reported_work_us(uint64_t work_ns) {
    return work_ns < COST_WORK_MIN_US * NS_PER_US ? 0 : (uint32_t)min_u64(work_ns / NS_PER_US, UINT32_MAX);
}

#endif
