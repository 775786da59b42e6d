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

void budget_set_transaction_bytes(struct budget *budget, size_t bytes) {
    budget->transaction_bytes = bytes;
    budget->locked_bytes = bytes + bytes / 8 + LIMIT_RESTORED_BYTES;
}

struct budget budget_for(uint64_t memory_limit, uint32_t shard_count) {
    uint64_t limit = memory_limit == 0 ? UINT64_MAX : memory_limit;
    struct budget budget = {
        .reply_bytes = clamp(limit / REPLY_DIVISOR, REPLY_BYTES_MIN, LIMIT_OUTPUT_BYTES),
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
