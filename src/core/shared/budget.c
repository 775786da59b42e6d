#include "shared/budget.h"

#include "base/limits.h"

enum {
    REPLY_DIVISOR = 4,
    REPLY_BYTES_MIN = LIMIT_RESTORED_BYTES,
    TRANSACTION_DIVISOR = 5,
    /* To rename the largest value over another, a transaction reads both, and holds the new copy and its write. */
    TRANSACTION_BYTES_MIN = 4 * (LIMIT_VALUE_BYTES + 1024 * 1024),
    TRANSACTION_BYTES_MAX = 1024 * 1024 * 1024,
    COMMAND_BYTES_MIN = 2 * (LIMIT_VALUE_BYTES + 1024 * 1024),
    COMMAND_DIVISOR = 2,
    STEP_BYTES = 8 * 1024 * 1024,
    EXPIRY_QUEUE_DIVISOR = 32,
    EXPIRY_QUEUE_BYTES_MIN = 1024 * 1024,
    EXPIRY_QUEUE_BYTES_MAX = 256 * 1024 * 1024,
    OUTBOX_DIVISOR = 64,
    OUTBOX_BYTES_MIN = 1024 * 1024,
    OUTBOX_BYTES_MAX = 32 * 1024 * 1024,
    RECEIPT_DIVISOR = 32,
    RECEIPT_BUDGET_MIN = 1024 * 1024,
    RECEIPT_BUDGET_MAX = 256 * 1024 * 1024,
    TRACKING_DIVISOR = 16,
    TRACKING_BYTES_MAX = 1024 * 1024 * 1024,
    UNWRITTEN_DIVISOR = 64,
    UNWRITTEN_BYTES_MIN = 1024 * 1024,
    UNWRITTEN_BYTES_MAX = 16 * 1024 * 1024,
};

/* Even without a memory limit, one command should not keep its shard busy for long. */
#define COMMAND_BYTES_MAX ((size_t)8 << 30)

static size_t clamp(uint64_t bytes, size_t min, size_t max) {
    return bytes < min ? min : bytes > max ? max : (size_t)bytes;
}

size_t budget_default_transaction_bytes(uint64_t memory_limit) {
    uint64_t limit = memory_limit == 0 ? UINT64_MAX : memory_limit;
    return clamp(limit / TRANSACTION_DIVISOR, TRANSACTION_BYTES_MIN, TRANSACTION_BYTES_MAX);
}

size_t budget_record_bytes(uint64_t memory_limit) {
    enum { PROCESS_BYTES = 128 * 1024 * 1024 };
    uint64_t spare = memory_limit > PROCESS_BYTES ? memory_limit - PROCESS_BYTES : 0;
    return clamp(spare / 3 * 2, (size_t)(memory_limit / 3), SIZE_MAX);
}

void budget_init_shared(struct memory_budget *shared, uint64_t memory_limit) {
    enum { TRANSIT_BYTES_MIN = 1024 * 1024, TRANSIT_BYTES_MAX = 256 * 1024 * 1024 };
    enum { REQUEST_SLACK_BYTES = 2 * LIMIT_KEY_BYTES, REQUEST_BYTES_MIN = 4 * 1024 * 1024 };
    /* A write has about twelve copies at its leader, beside what a node with a few shards needs in any case. */
    enum { REQUEST_COPIES = 12, FIXED_BYTES = 80 * 1024 * 1024 };
    const uint64_t request_bytes = (memory_limit > FIXED_BYTES ? memory_limit - FIXED_BYTES : 0) / REQUEST_COPIES;
    *shared = (struct memory_budget){
        .tight_bytes = (size_t)(memory_limit / 8),
        .full_bytes = clamp(memory_limit / 8 * 3, REPLY_BYTES_MIN, SIZE_MAX),
        .write_bytes = (size_t)(memory_limit / 4),
        .transit_bytes = clamp(memory_limit / 32, TRANSIT_BYTES_MIN, TRANSIT_BYTES_MAX),
        .request_bytes = clamp(request_bytes + REQUEST_SLACK_BYTES, REQUEST_BYTES_MIN, LIMIT_COMMAND_BYTES),
    };
}

bool budget_is_exceeded(const struct budget *budget, enum memory_use use, size_t least_bytes) {
    return budget->shared != NULL &&
           memory_budget_used(budget->shared, use) > clamp(budget->shared->full_bytes, least_bytes, SIZE_MAX);
}

void budget_set_transaction_bytes(struct budget *budget, size_t bytes) {
    budget->transaction_bytes = bytes;
    budget->locked_bytes = bytes + bytes / 8 + LIMIT_RESTORED_BYTES;
}

enum { LOG_RECORD_DIVISOR = 128, LOG_RECORD_BYTES_MIN = 1024 * 1024, LOG_RECORD_BYTES_MAX = 16 * 1024 * 1024 };

struct budget budget_for(uint64_t memory_limit, uint32_t shard_count) {
    uint64_t limit = memory_limit == 0 ? UINT64_MAX : memory_limit;
    struct budget budget = {
        .reply_bytes = clamp(limit / REPLY_DIVISOR, REPLY_BYTES_MIN, LIMIT_OUTPUT_BYTES),
        .receipt_bytes = clamp(limit / RECEIPT_DIVISOR / shard_count, RECEIPT_BUDGET_MIN, RECEIPT_BUDGET_MAX),
        .log_record_bytes = clamp(limit / LOG_RECORD_DIVISOR / shard_count, LOG_RECORD_BYTES_MIN, LOG_RECORD_BYTES_MAX),
        .command_bytes = clamp(limit / COMMAND_DIVISOR, COMMAND_BYTES_MIN, COMMAND_BYTES_MAX),
        .step_bytes = STEP_BYTES,
        .expiry_queue_bytes =
            clamp(limit / EXPIRY_QUEUE_DIVISOR / shard_count, EXPIRY_QUEUE_BYTES_MIN, EXPIRY_QUEUE_BYTES_MAX),
        .outbox_bytes = clamp(limit / OUTBOX_DIVISOR / shard_count, OUTBOX_BYTES_MIN, OUTBOX_BYTES_MAX),
        .tracking_bytes = clamp(limit / TRACKING_DIVISOR / shard_count, 0, TRACKING_BYTES_MAX),
        .unwritten_bytes = clamp(limit / UNWRITTEN_DIVISOR / shard_count, UNWRITTEN_BYTES_MIN, UNWRITTEN_BYTES_MAX),
    };
    budget_set_transaction_bytes(&budget, budget_default_transaction_bytes(memory_limit));
    return budget;
}
