#include "failover/attempts.h"

#include "base/numbers.h"
#include "handover/router_choice.h"
#include "links/lane.h"
#include "members/flush.h"
#include "replica/label.h"
#include "shared/shard_state.h"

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

/* ---- processes ---- */

uint64_t process_of_member(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) ? shard->attempts->process : shard->peers[member.value].process;
}

bool process_find_member(const struct shard *shard, uint64_t process, struct member_index *ret_member) {
    for (struct member_index member = {0}; process != 0 && member.value < ring_member_count(shard->ring);
         member.value++) {
        if (process_of_member(shard, member) == process) {
            *ret_member = member;
            return true;
        }
    }
    return false;
}

/* ---- beginning an attempt ---- */

/* Any other write can be repeated, or has no client. */
static bool needs_attempt(const struct operation *operation) {
    switch (operation->kind) {
    case OPERATION_RESTORE:
        return operation_is_linearizable(operation);
    case OPERATION_PUT:
    case OPERATION_SPLICE:
    case OPERATION_INCREMENT:
    case OPERATION_EDIT:
    case OPERATION_UPDATE:
    case OPERATION_PROGRAM:
    case OPERATION_EXPIRE:
        return !operation_is_repeatable_write(operation) && !operation_evicts(operation) &&
               (operation->flags & OPERATION_DELEGATED) == 0;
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

/* All origins that reach the same nodes choose alike, so their attempts can share a batch. */
static void choose_witnesses(const struct shard *shard, const struct ring *ring, struct partition partition,
                             struct member_index coordinator, struct attempt *attempt) {
    const struct member_index *preference = ring_preference(ring, partition);
    uint32_t count = 0;
    for (size_t i = 0; i < ring_preference_length(ring) && count < WITNESSES_MAX; i++) {
        if (!member_index_equal(preference[i], coordinator) && peer_is_reachable(shard, preference[i], partition)) {
            attempt->witnesses[count++] = process_of_member(shard, preference[i]);
        }
    }
}

static struct list *logged_in(struct shard *shard, struct partition partition) {
    struct attempts *attempts = shard->attempts;
    if (attempts->logged == NULL) {
        attempts->logged = ARENA_ARRAY(&shard->permanent, struct list, ring_partition_count(shard->ring));
        for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
            list_init(&attempts->logged[i]);
        }
    }
    return &attempts->logged[partition.value];
}

/* A transaction on several keys has no flag that says whether it is linearizable (coordinator/consistency.h). */
struct open_attempt *attempt_open(struct shard *shard, const struct operation *operation, const struct ring *ring,
                                  struct partition partition, struct member_index coordinator) {
    struct attempts *attempts = shard->attempts;
    struct attempt attempt = {0};
    if (!needs_attempt(operation) || attempt_exists(&operation->attempt)) {
        return NULL;
    }
    const struct keyspace *keyspace =
        operation_is_linearizable(operation) ? NULL : keyspace_of_key(shard->options.keyspaces, operation->key);
    const bool is_logged = keyspace == NULL || keyspace_is_linearizable(keyspace);
    if (!is_logged && ring_replica_count(ring) > 1 && operation->value.size < RECEIPT_BYTES_MAX &&
        (operation->write_quorum != 0 ? operation->write_quorum : keyspace->write_quorum) > 1) {
        choose_witnesses(shard, ring, partition, coordinator, &attempt);
    }
    if (!is_logged && attempt.witnesses[0] == 0) {
        return NULL;
    }
    attempt.id = (struct attempt_id){attempts->process, attempts_take_number(shard)};
    struct open_attempt *open = pool_take(&attempts->pool);
    open->attempt = attempt;
    open->partition = partition;
    open->began = shard_now(shard);
    open->epoch = shard->label->now;
    open->flush_words = shard->flush->words;
    list_push_back(&attempts->open, &open->link);
    if (is_logged) {
        struct list *logged = logged_in(shard, partition);
        list_push_back(logged, &open->in_partition);
        open->attempt.lowest_open =
            CONTAINER_OF(list_first(logged), struct open_attempt, in_partition)->attempt.id.number;
    }
    return open;
}

void attempt_close(struct shard *shard, struct open_attempt *open) {
    list_remove(&open->link);
    list_remove_if_linked(&open->in_partition);
    pool_give(&shard->attempts->pool, open);
}

/* ---- questions ---- */

struct open_attempts attempts_list(struct shard *shard) {
    struct open_attempts list = {.next = {shard->attempts->process, shard->attempts->next_number}};
    LIST_FOR_EACH (const struct open_attempt, open, link, &shard->attempts->open) {
        list.numbers = arena_grow(&shard->scratch, list.numbers, list.count, sizeof(*list.numbers));
        list.numbers[list.count++] = open->attempt.id.number;
    }
    return list;
}

void attempts_on_list_request(struct shard *shard, const struct source *source, struct view body) {
    struct buffer *output = source_output(shard, source, 0);
    (void)body;
    if (output != NULL) {
        const struct open_attempts list = attempts_list(shard);
        message_encode_open_attempts(output, &list);
    }
}

uint64_t attempts_oldest_epoch(const struct shard *shard) {
    const struct open_attempt *oldest = ITEM_OF(list_first(&shard->attempts->open), struct open_attempt, link);
    return oldest != NULL ? oldest->epoch : UINT64_MAX;
}
