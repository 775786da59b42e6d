#include "transactions/commit/commit_steps.h"

#include "base/mutant.h"
#include "base/sort.h"
#include "consensus/log.h"
#include "coordinator/regions/region_choice.h"
#include "links/progress.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "transactions/commit/commit_ids.h"
#include "transactions/commit/transaction_receipts.h"
#include "transactions/lock_leases.h"

/* A leader asks for the outcome after this long, and so aborts a transaction whose other steps are late. */
enum { PATIENCE_MS = 300, PATIENCE_DOUBLINGS_MAX = 5, PATIENCE_KEYS_PER_MS = 10, PUBLISHING_MS = 500 };
enum { USUAL_STEP_BYTES = 4096 };

/* ---- partitions ---- */

struct transaction_key *commit_steps_next_partition(const struct transaction *transaction,
                                                    const struct transaction_key *previous) {
    const struct list *keys = &transaction->keys;
    for (const struct list_node *node = previous == NULL ? list_first(keys) : list_next(keys, &previous->link);
         node != NULL; node = list_next(keys, node)) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        if (key->first_in_partition == key) {
            return key;
        }
    }
    return NULL;
}

size_t commit_steps_written_bytes(const struct transaction_key *first) {
    size_t bytes = 0;
    for (const struct transaction_key *key = first; key != NULL; key = key->next_in_partition) {
        bytes += buffer_size(&key->changes) > 0 ? key->name.size + buffer_size(&key->changes) : 0;
    }
    return bytes;
}

static int compare_holders(const struct transaction_key *a, const struct transaction_key *b) {
    const int order = node_id_compare(a->holder, b->holder);
    return order != 0 ? order : a->commit.holder_shard - b->commit.holder_shard;
}

static int compare_partitions(const void *left, const void *right) {
    const struct transaction_key *a = *(struct transaction_key *const *)left;
    const struct transaction_key *b = *(struct transaction_key *const *)right;
    const int order = compare_holders(a, b);
    return order != 0 ? order : a->partition.value - b->partition.value;
}

/* Partitions with the same holder stand together, in ascending order. */
struct partitions {
    struct transaction_key **firsts;
    size_t count;
};

static struct partitions sort_partitions(struct shard *shard, const struct transaction *transaction) {
    struct partitions all = {0};
    for (struct transaction_key *first = NULL; (first = commit_steps_next_partition(transaction, first)) != NULL;) {
        all.firsts = arena_grow(&shard->scratch, all.firsts, all.count, sizeof(struct transaction_key *));
        all.firsts[all.count++] = first;
    }
    ENSURE(all.count > 0);
    all.firsts = (struct transaction_key **)sort_stable((void *)all.firsts, all.count, sizeof(struct transaction_key *),
                                                        compare_partitions, &shard->scratch);
    return all;
}

/* ---- one step ---- */

/* The patience doubles with each failure, so that slow disks cannot abort a transaction for ever. */
static uint32_t patience_ms(const struct shard *shard, const struct transaction *transaction) {
    const struct transaction_key *first = transaction->commit.first;
    const uint32_t doublings = (uint32_t)min_u64(transaction->failed_attempts, PATIENCE_DOUBLINGS_MAX);
    const struct region home = region_serving(region_choose_for_lock(shard, blob_view(&first->name)));
    return ((uint32_t)PATIENCE_MS << doublings) + transaction->key_count / PATIENCE_KEYS_PER_MS +
           2 * (uint32_t)progress_pace_ms(transaction->commit.written_bytes) +
           2 * region_round_trip_ms(shard, home, first->partition) +
           (transaction->published.size > 0 ? PUBLISHING_MS : 0);
}

static bool has_locks(enum commit_step_kind kind) {
    return kind != STEP_COMMIT && kind != STEP_ABORT;
}

/* Only the step for the first partition names the others, and has the receipts. A transaction that has used this
 * node's copies will probably run again, and needs further round trips if they are behind. */
static void encode_header(struct shard *shard, const struct transaction *transaction, enum commit_step_kind kind,
                          const struct partitions *others, struct buffer *encoded) {
    const struct transaction_commit *commit = &transaction->commit;
    struct buffer *partitions = &shard->transactions->encoded;
    buffer_clear(partitions);
    write_u16(partitions, commit->first->partition.value);
    for (size_t i = 0; others != NULL && i < others->count; i++) {
        if (others->firsts[i] != commit->first) {
            write_u16(partitions, others->firsts[i]->partition.value);
        }
    }
    commit_step_write(encoded, &(struct commit_step){
                                   .kind = kind,
                                   .id = commit->id->id,
                                   .lowest_open = commit->id->lowest_open,
                                   .latest = commit->latest,
                                   .patience_ms = kind == STEP_PREPARE ? patience_ms(shard, transaction) : 0,
                                   .is_unsynced = commit->written_bytes > 0 && !commit->needs_sync,
                                   .names_read_keys = commit->names_read_keys,
                                   .keeps_read_locks = commit->publishes,
                                   .is_urgent = commit->profits_from_copies,
                                   .partitions = buffer_view(partitions),
                                   .receipts = others != NULL ? transaction_receipts(shard, transaction) : VIEW("")});
}

static void encode_part(struct shard *shard, const struct transaction_key *first, enum commit_step_kind kind,
                        struct buffer *encoded) {
    struct commit_part part = {.partition = first->partition};
    struct buffer *locks = &shard->encoded;
    buffer_clear(locks);
    for (const struct transaction_key *key = first; key != NULL && has_locks(kind); key = key->next_in_partition) {
        part.time.ms = max_u64(part.time.ms, key->commit.relied_on.ms);
        commit_lock_add(locks, &(struct commit_lock){key->hold, key->commit.locked_at, buffer_view(&key->changes)});
    }
    part.locks = buffer_view(locks);
    commit_part_add(encoded, &part);
}

static void route_step(struct shard *shard, const struct transaction_key *first, enum commit_step_kind kind,
                       struct view encoded) {
    struct transaction *transaction = first->transaction;
    const struct instant until = lock_leases_commit_deadline(transaction);
    const uint32_t left_ms = (uint32_t)((max_u64(until.ns, shard_now(shard).ns) - shard_now(shard).ns) / NS_PER_MS);
    const uint32_t pace_ms = 2 * (uint32_t)progress_pace_ms(encoded.size);
    const struct operation operation = {.kind = OPERATION_COMMIT_STEP,
                                        .key = blob_view(&first->name),
                                        .value = encoded,
                                        .target = first->holder,
                                        .deadline_ms =
                                            (has_locks(kind) ? left_ms + 1 : shard->options.deadline_ms) + pace_ms};
    const struct origin origin = has_locks(kind)       ? origin_of(shard->transactions->of_keys, first->id)
                                 : kind == STEP_COMMIT ? commit_id_expect(transaction->commit.id)
                                                       : (struct origin){.kind = ORIGIN_NOBODY};
    transaction->awaited += has_locks(kind) ? 1 : 0;
    if (pace_ms > 0) {
        progress_report(shard, &transaction->origin, PROGRESS_WORK, pace_ms);
    }
    router_route(shard, &operation, &origin);
}

/* ---- all steps ---- */

/* Returns the end of the run of partitions that share a step. Very large parts do not, because of the message's size.
 */
static size_t end_of_step(const struct partitions *all, size_t begin, enum commit_step_kind kind) {
    size_t bytes = 0;
    size_t end = begin;
    for (; end < all->count && compare_holders(all->firsts[begin], all->firsts[end]) == 0; end++) {
        bytes += has_locks(kind) ? commit_steps_written_bytes(all->firsts[end]) : 0;
        if (end > begin && bytes > LOG_CHANGE_BYTES_MAX) {
            break;
        }
    }
    return end;
}

void commit_steps_send(struct shard *shard, struct transaction *transaction, enum commit_step_kind kind) {
    const struct partitions all = sort_partitions(shard, transaction);
    struct buffer encoded = {0};
    ENSURE(kind != STEP_WRITE || all.count == 1);
    (void)buffer_reserve(&encoded, USUAL_STEP_BYTES);
    for (size_t begin = 0, end; begin < all.count; begin = end) {
        bool has_first = false;
        end = end_of_step(&all, begin, kind);
        for (size_t i = begin; i < end; i++) {
            has_first = has_first || all.firsts[i] == transaction->commit.first;
        }
        buffer_clear(&encoded);
        encode_header(shard, transaction, kind, has_first && (kind == STEP_WRITE || kind == STEP_PREPARE) ? &all : NULL,
                      &encoded);
        for (size_t i = begin; i < end; i++) {
            encode_part(shard, all.firsts[i], kind, &encoded);
        }
        route_step(shard, all.firsts[begin], kind, buffer_view(&encoded));
    }
    buffer_release(&encoded);
}
