#include "coordinator/reads/large_reads.h"

#include "coordinator/writes/large_writes.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

bool large_reads_may_postpone(const struct shard *shard, const struct operation *operation,
                              const struct origin *origin) {
    if (!operation_is_read(operation) || operation_is(operation, TRAIT_SLEEPS) || shard->load.budget.shared == NULL) {
        return false;
    }
    if (origin->kind != ORIGIN_CLIENT) {
        return origin->may_postpone;
    }
    const struct core_client *client = origin->client;
    return client->memory != NULL && client->memory->lacks_reservation(client->self, origin->token);
}

struct result large_reads_postponement(struct shard *shard, size_t bytes) {
    uint8_t *size = arena_take(&shard->scratch, VARINT_BYTES_MOST);
    return (struct result){.outcome = OUTCOME_BUSY,
                           .context = view_of(size, (size_t)(varint_store(size, bytes) - size)),
                           .detail = VIEW(CLIENT_MEMORY_FULL_ERROR)};
}

size_t large_reads_postponed_bytes(const struct result *result) {
    if (result->outcome != OUTCOME_BUSY || result->context.size == 0) {
        return 0;
    }
    struct reader reader = reader_of(result->context);
    const uint64_t reported = read_varint(&reader);
    return reported < LIMIT_MESSAGE_BYTES ? (size_t)reported : LIMIT_MESSAGE_BYTES;
}

/* ---- results ---- */

static bool is_large(const struct result *result) {
    return result->object.size >= MEMORY_LARGE_BYTES;
}

bool large_reads_fit_in_transit(const struct shard *shard, size_t queued_bytes, size_t bytes) {
    const size_t share = shard->load.budget.shared->transit_bytes;
    return bytes <= share && queued_bytes < share / shard->options.shard_count;
}

static bool is_congested(struct shard *shard, const struct source *source, size_t bytes) {
    if (source->lane == NULL) {
        const size_t of_all = atomic_load_explicit(&shard->load.budget.shared->mail_bytes, memory_order_relaxed);
        return !large_reads_fit_in_transit(shard, of_all / shard->options.shard_count, bytes);
    }
    const struct buffer *output = source_output(shard, source, bytes);
    return output != NULL && !large_reads_fit_in_transit(shard, buffer_size(output), bytes);
}

static bool intercept_for_client(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                 const struct result *result) {
    const struct memory_budget *budget = shard->load.budget.shared;
    const struct core_client *client = origin->client;
    if (result->outcome != OUTCOME_DONE ||
        (!is_large(result) && memory_budget_used(budget, MEMORY_FOR_CLIENTS) <= budget->tight_bytes) ||
        client->memory->reserve_read(client->self, origin->token, result->object.size)) {
        return false;
    }
    return client->memory->postpone(client->self, origin->token, operation, result->object.size);
}

bool large_reads_intercept(struct shard *shard, const struct operation *operation, const struct origin *origin,
                           const struct result *result) {
    const size_t postponed_bytes = large_reads_postponed_bytes(result);
    if (postponed_bytes > 0 && origin->kind == ORIGIN_CLIENT) {
        return (large_reads_may_postpone(shard, operation, origin) ||
                large_writes_may_postpone(shard, operation, origin)) &&
               origin->client->memory->postpone(origin->client->self, origin->token, operation, postponed_bytes);
    }
    if (!large_reads_may_postpone(shard, operation, origin)) {
        return false;
    }
    if (origin->kind == ORIGIN_CLIENT) {
        return intercept_for_client(shard, operation, origin, result);
    }
    if (!is_large(result) || !is_congested(shard, &origin->source, result->object.size)) {
        return false;
    }
    const struct result postponed = large_reads_postponement(shard, result->object.size);
    origin_answer(shard, origin, &postponed);
    return true;
}

void large_reads_mail_sent(const struct shard *shard, const struct result *result) {
    if (is_large(result) && shard->load.budget.shared != NULL) {
        atomic_fetch_add_explicit(&shard->load.budget.shared->mail_bytes, result->object.size, memory_order_relaxed);
    }
}

void large_reads_mail_received(const struct shard *shard, const struct result *result) {
    if (is_large(result) && shard->load.budget.shared != NULL) {
        atomic_fetch_sub_explicit(&shard->load.budget.shared->mail_bytes, result->object.size, memory_order_relaxed);
    }
}
