#include "failover/attempts.h"

#include "consensus/acceptor.h"
#include "handover/router_choice.h"
#include "links/lane.h"
#include "members/flush.h"
#include "replica/label.h"
#include "shared/shard_state.h"
#include "wire/two_phase_message.h"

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
    case OPERATION_COMMIT_STEP:
        return operation->value.size > 0 && operation->value.data[0] == TWO_PHASE_COMMIT;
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

/* A wrong guess is safe. One that is too low costs a refusal, and one that is too high costs an inquiry an election. */
static uint64_t expected_term(const struct shard *shard, const struct ring *ring, struct partition partition) {
    const uint64_t *reported = shard->attempts->terms[ring_home(ring).value];
    const struct acceptor *acceptor =
        ring_home(ring).value == ring_home(shard->ring).value ? acceptor_of(shard, partition) : NULL;
    const uint64_t known =
        max_u64(reported != NULL ? reported[partition.value] : 0, acceptor != NULL ? acceptor->promise.counter : 0);
    return known != 0 ? known : term_counter_floor(shard->options.keyspaces->version) + 1;
}

void attempts_learn_term(struct shard *shard, const struct ring *ring, struct partition partition, uint64_t term) {
    uint64_t **reported = &shard->attempts->terms[ring_home(ring).value];
    if (*reported == NULL) {
        *reported = ARENA_ZEROED(&shard->permanent, uint64_t, ring_partition_count(ring));
    }
    (*reported)[partition.value] = term;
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

/* A transaction on several slots is forwarded only to its home region, or away from an impaired node. If it is
 * linearizable, it need not write the partition whose term it would name. */
static struct attempt plan(const struct shard *shard, const struct operation *operation, const struct ring *ring,
                           struct partition partition, struct member_index coordinator) {
    const struct transaction_options transaction = operation_transaction(operation);
    struct attempt attempt = {0};
    if (operation_is_linearizable(operation) || operation->kind == OPERATION_COMMIT_STEP) {
        return (struct attempt){.term = expected_term(shard, ring, partition)};
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    if (keyspace_is_linearizable(keyspace)) {
        attempt.term = transaction.in_steps || transaction.may_fall_back ? 0 : expected_term(shard, ring, partition);
    } else if (ring_replica_count(ring) > 1 && operation->value.size < RECEIPT_BYTES_MAX &&
               (operation->write_quorum != 0 ? operation->write_quorum : keyspace->write_quorum) > 1) {
        choose_witnesses(shard, ring, partition, coordinator, &attempt);
    }
    return attempt;
}

struct open_attempt *attempt_open(struct shard *shard, const struct operation *operation, const struct ring *ring,
                                  struct partition partition, struct member_index coordinator) {
    struct attempts *attempts = shard->attempts;
    if (!needs_attempt(operation) || attempt_exists(&operation->attempt)) {
        return NULL;
    }
    struct attempt attempt = plan(shard, operation, ring, partition, coordinator);
    if (attempt.term == 0 && attempt.witnesses[0] == 0) {
        return NULL;
    }
    attempt.id = (struct attempt_id){attempts->process, attempts->next_number};
    attempts->next_number += LIMIT_SHARDS;
    struct open_attempt *open = pool_take(&attempts->pool);
    open->attempt = attempt;
    open->partition = partition;
    open->began = shard_now(shard);
    open->epoch = shard->label->now;
    open->flush_words = shard->flush->words;
    open->placement_mark = ring_placement_mark(ring, partition);
    list_push_back(&attempts->open, &open->link);
    return open;
}

void attempt_close(struct shard *shard, struct open_attempt *open) {
    list_remove(&open->link);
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
