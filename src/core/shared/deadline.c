#include "shared/deadline.h"

#include "base/numbers.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

/* ---- retries ---- */

static const enum retry retries[REASON_COUNT] = {
    [REASON_NOT_LEADER] = RETRY_REDIRECTED,     [REASON_NO_MAJORITY] = RETRY_REDIRECTED,
    [REASON_NO_VOTE] = RETRY_REDIRECTED,        [REASON_STALE_ATTEMPT] = RETRY_REDIRECTED,
    [REASON_NO_RECEIPT] = RETRY_REDIRECTED,

    [REASON_LONG_QUEUE] = RETRY_AT_SENDER,

    [REASON_QUEUE_MOVES] = RETRY_IN_QUEUE,      [REASON_LONG_WRITE] = RETRY_BEHIND_WORK,

    [REASON_DISK_FULL] = RETRY_WITHOUT_NODE,    [REASON_MEMORY_FULL] = RETRY_WITHOUT_NODE,
    [REASON_STORE_FAILED] = RETRY_WITHOUT_NODE,

    [REASON_LOAD] = RETRY_AFTER_LOAD,           [REASON_LOCK_TIMEOUT] = RETRY_IF_DISTURBED,
};

/* A failure that has nothing more to say has run out of time or of replicas. */
enum retry retry_of(const struct result *result) {
    if (outcome_is_good(result->outcome) || result->outcome == OUTCOME_INDOUBT) {
        return RETRY_NEVER;
    }
    const bool lacks_replicas = result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_NOQUORUM;
    return lacks_replicas && result->reason == REASON_NONE && result->detail.size == 0 ? RETRY_IF_DISTURBED
                                                                                       : retries[result->reason];
}

/* ---- times ---- */

static uint32_t whole_deadline_ms(const struct shard *shard, const struct operation *operation) {
    return (uint32_t)max_u64(operation->deadline_ms, shard->options.deadline_ms);
}

/* All that the end leaves after the first deadline. */
static uint64_t reserve_ms(const struct shard *shard) {
    return (DEADLINES_MAX - 1) * (uint64_t)shard->options.deadline_ms;
}

/* The deadline of a commit or of a table's write is several usual ones already, so it is not multiplied. A pipeline's
 * transaction has such a deadline too, but its commands must end like single ones. */
static uint64_t limit_ms(const struct shard *shard, const struct operation *operation) {
    if (operation->limit_ms != 0) {
        return operation->limit_ms;
    }
    const uint32_t first_ms = operation_transaction(operation).is_impatient ? shard->options.deadline_ms
                                                                            : whole_deadline_ms(shard, operation);
    return first_ms + reserve_ms(shard) + progress_pace_ms(operation->value.size);
}

struct instant deadline_end(const struct shard *shard, const struct operation *operation, struct instant began) {
    return instant_after_ms(operation_first_try(operation, began), limit_ms(shard, operation));
}

void deadline_add_work(const struct shard *shard, struct operation *operation, struct instant began, uint64_t work_ms) {
    operation->limit_ms = (uint32_t)min_u64(limit_ms(shard, operation) + work_ms, UINT32_MAX);
    operation->first_try = operation_first_try(operation, began);
}

void deadline_keep_end(const struct shard *shard, struct operation *operation, struct instant began) {
    deadline_add_work(shard, operation, began, 0);
}

struct instant deadline_add_distance(const struct shard *shard, struct operation *operation, struct instant began,
                                     struct instant wanted) {
    const struct instant end = deadline_end(shard, operation, began);
    const struct instant latest =
        instant_after_ms(operation_first_try(operation, began), whole_deadline_ms(shard, operation) + DISTANCE_MS_MIN);
    const struct instant granted = {min_u64(wanted.ns, max_u64(end.ns, latest.ns))};
    if (granted.ns > end.ns) {
        deadline_add_work(shard, operation, began, (granted.ns - end.ns) / NS_PER_MS);
    }
    return granted;
}

/* The last deadline before the end is kept for what follows a try: its answer from another region, the receipts of
 * all regions, or asking for a transaction's outcome. */
static uint64_t room_ms(const struct shard *shard, const struct operation *operation, struct instant began,
                        uint32_t pause_ms, uint32_t distance_ms) {
    const uint64_t end_ns = deadline_end(shard, operation, began).ns;
    const uint64_t needed_ns =
        instant_after_ms(shard_now(shard), pause_ms + max_u64(distance_ms, shard->options.deadline_ms)).ns;
    return end_ns > needed_ns ? (end_ns - needed_ns) / NS_PER_MS : 0;
}

bool deadline_has_room(const struct shard *shard, const struct operation *operation, struct instant began,
                       uint32_t pause_ms, uint32_t distance_ms) {
    return room_ms(shard, operation, began, pause_ms, distance_ms) >= shard->options.deadline_ms;
}

bool deadline_renew(const struct shard *shard, struct operation *operation, struct instant began, uint32_t pause_ms,
                    uint32_t distance_ms) {
    if (!deadline_has_room(shard, operation, began, pause_ms, distance_ms)) {
        return false;
    }
    deadline_keep_end(shard, operation, began);
    operation->deadline_ms =
        (uint32_t)min_u64(whole_deadline_ms(shard, operation), room_ms(shard, operation, began, pause_ms, distance_ms));
    return true;
}

uint32_t deadline_distance_ms(const struct shard *shard, uint64_t round_trips_ms) {
    return (uint32_t)min_u64(round_trips_ms, max_u64(reserve_ms(shard), DISTANCE_MS_MIN));
}

uint64_t deadline_usual_end_ms(const struct shard *shard) {
    return DEADLINES_MAX * (uint64_t)shard->options.deadline_ms;
}

uint64_t deadline_mail_age_ms(const struct operation *operation) {
    return DEADLINES_MAX * (uint64_t)operation->deadline_ms;
}

uint64_t deadline_mail_ms(const struct operation *operation) {
    return 3 * deadline_mail_age_ms(operation) + 2 * progress_pace_ms(operation->value.size);
}
