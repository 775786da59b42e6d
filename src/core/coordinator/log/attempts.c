#include "coordinator/log/attempts.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "replica/label.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

void attempts_init(struct shard *shard) {
    struct attempts *attempts = ARENA_ZEROED(&shard->permanent, struct attempts, 1);
    attempts->process = process_tag(ring_member(shard->ring, shard->self)->id, shard->options.run);
    attempts->next_number = LIMIT_SHARDS + shard->options.shard_index;
    list_init(&attempts->open);
    pool_init(&attempts->pool, sizeof(struct open_attempt), 64);
    shard->attempts = attempts;
}

void attempts_release(struct shard *shard) {
    pool_release(&shard->attempts->pool);
    buffer_release(&shard->attempts->receipts);
    buffer_release(&shard->attempts->field);
}

void attempts_tick(struct shard *shard) {
    buffer_clear(&shard->attempts->receipts);
    buffer_shrink(&shard->attempts->receipts, BULK_BYTES);
    buffer_clear(&shard->attempts->field);
    buffer_shrink(&shard->attempts->field, BULK_BYTES);
}

/* ---- beginning an attempt ---- */

/* Any other write has no client. */
static bool needs_attempt(const struct operation *operation) {
    switch (operation->kind) {
    case OPERATION_RESTORE:
    case OPERATION_PUT:
    case OPERATION_SPLICE:
    case OPERATION_INCREMENT:
    case OPERATION_EDIT:
    case OPERATION_UPDATE:
    case OPERATION_PROGRAM:
    case OPERATION_EXPIRE:
        return !operation_evicts(operation);
    default:
        return false;
    }
}

void attempts_pass_horizon(struct shard *shard, uint64_t horizon) {
    const uint64_t next = min_u64(horizon, ATTEMPT_NUMBER_MAX / 2) / LIMIT_SHARDS + 1;
    shard->attempts->next_number =
        max_u64(shard->attempts->next_number, next * LIMIT_SHARDS + shard->options.shard_index);
}

/* Numbers follow the clock, so that those of a new process are seldom below the floor of a log. Nothing else depends
 * on that. */
uint64_t attempts_take_number(struct shard *shard) {
    enum { NUMBERS_PER_MS_BITS = 16 };
    attempts_pass_horizon(shard, min_u64(shard_wall(shard).ms, UINT64_MAX >> NUMBERS_PER_MS_BITS)
                                     << NUMBERS_PER_MS_BITS);
    shard->attempts->next_number += LIMIT_SHARDS;
    return shard->attempts->next_number - LIMIT_SHARDS;
}

static struct list *open_in(struct shard *shard, struct partition partition) {
    struct attempts *attempts = shard->attempts;
    if (attempts->by_partition == NULL) {
        attempts->by_partition = ARENA_ARRAY(&shard->permanent, struct list, ring_partition_count(shard->ring));
        for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
            list_init(&attempts->by_partition[i]);
        }
    }
    return &attempts->by_partition[partition.value];
}

struct open_attempt *attempt_open(struct shard *shard, const struct operation *operation, struct partition partition) {
    struct attempts *attempts = shard->attempts;
    if (!needs_attempt(operation) || operation_is_sloppy(operation) || attempt_exists(&operation->attempt)) {
        return NULL;
    }
    struct list *in_partition = open_in(shard, partition);
    struct open_attempt *open = pool_take(&attempts->pool);
    open->attempt.id = (struct attempt_id){attempts->process, attempts_take_number(shard)};
    open->partition = partition;
    open->began = shard_now(shard);
    open->epoch = shard->label->now;
    list_push_back(&attempts->open, &open->link);
    list_push_back(in_partition, &open->in_partition);
    open->attempt.lowest_open =
        CONTAINER_OF(list_first(in_partition), struct open_attempt, in_partition)->attempt.id.number;
    return open;
}

void attempt_close(struct shard *shard, struct open_attempt *open) {
    list_remove(&open->link);
    list_remove(&open->in_partition);
    pool_give(&shard->attempts->pool, open);
}

/* ---- questions ---- */

uint64_t attempts_oldest_epoch(const struct shard *shard) {
    const struct open_attempt *oldest = ITEM_OF(list_first(&shard->attempts->open), struct open_attempt, link);
    return oldest != NULL ? oldest->epoch : UINT64_MAX;
}
