#include "coordinator/writes/large_writes.h"

#include "shared/shard_state.h"
#include "wire/operation.h"

bool large_writes_may_postpone(const struct shard *shard, const struct operation *operation,
                               const struct origin *origin) {
    const bool reads_key = operation->kind != OPERATION_RESTORE && operation_reads_first(operation);
    if (!reads_key || shard->load.budget.shared == NULL) {
        return false;
    }
    if (origin->kind != ORIGIN_CLIENT) {
        return origin->may_postpone;
    }
    const struct core_client *client = origin->client;
    return client->memory != NULL && client->memory->lacks_reservation(client->self, origin->token);
}

bool large_writes_is_large(const struct shard *shard, size_t bytes) {
    enum { SMALL_WRITES = 512 }; /* fit into the clients' share without a reservation */
    const struct memory_budget *budget = shard->load.budget.shared;
    return budget != NULL && bytes > budget->tight_bytes / SMALL_WRITES;
}

bool large_writes_must_wait(struct shard *shard, const struct operation *operation, const struct origin *origin,
                            size_t bytes) {
    return large_writes_is_large(shard, bytes) && large_writes_may_postpone(shard, operation, origin) &&
           (origin->kind != ORIGIN_CLIENT ||
            !origin->client->memory->reserve_write(origin->client->self, origin->token, bytes));
}
