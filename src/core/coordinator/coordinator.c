#include "coordinator/coordinator.h"

#include "consensus/availability.h"
#include "consensus/leadership_report.h"
#include "consensus/logs.h"
#include "consensus/open_logs.h"
#include "coordinator/log/agreement.h"
#include "coordinator/writes/batch.h"
#include "coordinator/quorums/commit.h"
#include "coordinator/consistency.h"
#include "coordinator/log/repeats.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/deadlines/key_queues.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks/locks.h"
#include "coordinator/writes/merge_write.h"
#include "coordinator/locks/node_reads.h"
#include "coordinator/locks/write_turns.h"
#include "coordinator/reads/read.h"
#include "coordinator/router_choice.h"
#include "coordinator/deadlines/timeouts.h"
#include "coordinator/writes/versioning.h"
#include "links/lane.h"
#include "links/progress.h"
#include "queues/waits.h"
#include "queues/woken_clients.h"
#include "replica/label.h"

/* A write is slow once it has taken this fraction of its deadline. */
enum { SLOW_DEADLINE_DIVISOR = 4 };

static alarm_handler on_next_step;

void coordinator_init(struct shard *shard) {
    static const struct leader_host host = {agreement_merge, agreement_ship, agreement_begin_term, agreement_end_term};
    struct coordinator *coordinator = shard->coordinator;
    map_init(&coordinator->requests, 1024);
    map_init(&coordinator->key_locks, 64);
    write_turns_init(shard);
    map_init(&coordinator->retired_actors, 16);
    pool_init(&coordinator->request_pool, sizeof(struct request), 64);
    pool_init(&coordinator->key_lock_pool, sizeof(struct key_lock), 32);
    pool_init(&coordinator->retired_actor_pool, sizeof(struct retired_actor), 32);
    list_init(&coordinator->active);
    list_init(&coordinator->locked);
    list_init(&coordinator->by_age);
    list_init(&coordinator->deferred);
    list_init(&coordinator->throttled);
    list_init(&shard->awaiting_versions);
    list_init(&coordinator->contended);
    coordinator->by_partition = ARENA_ARRAY(&shard->permanent, struct list, ring_partition_count(shard->ring));
    for (size_t partition = 0; partition < ring_partition_count(shard->ring); partition++) {
        list_init(&coordinator->by_partition[partition]);
    }
    coordinator->next_step.ring = on_next_step;
    coordinator->hedge_credit = HEDGE_CREDIT_MAX;
    fetches_init(&coordinator->large_fetches);
    woken_clients_init(shard->woken_clients);
    logs_init(shard, &host);
}

void coordinator_release(struct shard *shard) {
    struct coordinator *coordinator = shard->coordinator;
    LIST_FOR_EACH (const struct request, request, by_age, &coordinator->by_age) {
        ring_free(request->ring);
    }
    map_release(&coordinator->requests);
    map_release(&coordinator->key_locks);
    write_turns_release(shard);
    map_release(&coordinator->retired_actors);
    pool_release(&coordinator->request_pool);
    pool_release(&coordinator->key_lock_pool);
    pool_release(&coordinator->retired_actor_pool);
    woken_clients_release(shard->woken_clients);
}

bool coordinator_key_is_held(const struct shard *shard, struct view key) {
    return key_lock_is_of_transaction(shard, key);
}

/* ---- operations ---- */

/* Returns true if the operation has been answered, or waits for an election. */
static bool awaits_leader(struct shard *shard, const struct operation *operation, const struct origin *origin,
                          struct partition partition) {
    if (router_leaves_write_to_others(shard, operation, partition)) {
        leader_step_aside(shard, partition); /* its next tick would, but this write would have failed by then */
    }
    if (!load_fits_disk(shard, operation) && leader_may_serve(shard, partition) &&
        !repeats_may_be_answered(shard, partition, &operation->attempt)) {
        origin_answer_because(shard, origin, OUTCOME_REFUSED, REASON_DISK_FULL, DISK_FULL_DETAIL);
        return true;
    }
    if (leader_serves(shard, partition)) {
        return false;
    }
    if (leader_may_serve(shard, partition)) {
        agreement_await_term(shard, request_new(shard, operation, origin, partition));
    } else {
        origin_answer_because(shard, origin, OUTCOME_NOREPLICAS, availability_reason(shard, partition), "");
    }
    return true;
}

void coordinator_begin(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct partition partition) {
    if (operation_transaction(operation).on_keys || operation->kind == OPERATION_ASK_LEADER ||
        operation->kind == OPERATION_CALL) {
        shard->up.serve(shard, operation, origin);
        return;
    }
    const struct operation classified = consistency_classify(shard, operation);
    const struct result refusal = consistency_refusal(shard, &classified);
    operation = &classified;
    if (refusal.outcome != OUTCOME_DONE) {
        origin_answer(shard, origin, &refusal);
        return;
    }
    if (operation_needs_leader(operation) && awaits_leader(shard, operation, origin, partition)) {
        return;
    }
    if (woken_clients_take_report(shard, operation)) {
        origin_answer_outcome(shard, origin, OUTCOME_DONE, "");
        return;
    }
    if (operation->kind == OPERATION_MERGE) {
        merge_write_begin(shard, request_new(shard, operation, origin, partition));
        return;
    }
    struct key_lock *lock = key_lock_blocking(shard, operation);
    if (operation->kind == OPERATION_LOCK && lock != NULL && !key_lock_admits_transaction(shard, lock, operation)) {
        origin_answer_outcome(shard, origin, OUTCOME_UNCHANGED, "");
        return;
    }
    request_queue_or_enter(shard, request_new(shard, operation, origin, partition), lock);
}

/* Storing its result queues the next step, so one that waits behind the key's lock is enough. */
void coordinator_write_upkeep(struct shard *shard, struct partition partition, struct view key,
                              struct wall_time reclaims_until) {
    const struct key_lock *lock = key_lock_find(shard, key);
    const struct request *queued = NULL;
    while (lock != NULL && (queued = key_lock_next_queued(lock, queued)) != NULL) {
        if (queued->operation.kind == OPERATION_UPKEEP) {
            return;
        }
    }
    const uint8_t read_quorum = reclaims_until.ms != 0 ? (uint8_t)ring_replica_count(shard->ring) : 0;
    /* Only this replica's own header knows which writes it owes. They change no value, so they need no leader. */
    const struct operation operation = {.kind = OPERATION_UPKEEP,
                                        .flags = OPERATION_WITHOUT_MAJORITY,
                                        .read_quorum = read_quorum,
                                        .primary_read_quorum = read_quorum,
                                        .upkeep.reclaims_until_ms = reclaims_until.ms,
                                        .key = key,
                                        .deadline_ms = shard->options.deadline_ms};
    const struct origin nobody = {.kind = ORIGIN_NOBODY};
    if (keyspace_is_linearizable(keyspace_of_key(shard->options.keyspaces, key))) {
        if (reclaims_until.ms != 0) { /* it needs no other upkeep (orset_drop_owed_writes()) */
            shard->up.route(shard, &operation, &nobody);
        }
    } else if (ring_is_owner(shard->ring, partition, shard->self) && router_may_stamp(shard)) {
        coordinator_begin(shard, &operation, &nobody, partition);
    }
}

void coordinator_inspect(struct shard *shard, const struct operation *operation, const struct origin *origin,
                         struct partition partition) {
    struct copy copy;
    struct result result = {.outcome = OUTCOME_DONE};
    switch (replica_load(shard, partition, operation->key, &copy)) {
    case STORAGE_FOUND:
        result.object = copy.record.object_bytes;
        break;
    case STORAGE_ABSENT:
        break;
    case STORAGE_PENDING:
        result.outcome = OUTCOME_BUSY; /* an inspection does not wait for the disk; the client asks again */
        break;
    case STORAGE_DAMAGED:
    case STORAGE_ERROR:
        result.outcome = OUTCOME_REFUSED;
        result.detail = VIEW("IOERR this node cannot read its copy of the key");
        break;
    }
    origin_answer(shard, origin, &result);
}

void coordinator_begin_inspection(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    if (operation->inspect.wants_leadership) {
        leadership_report(shard, ring_partition_of_key(shard->ring, operation->key), origin);
    } else if (operation->inspect.asks_majority) {
        const enum reason reason = availability_reason(shard, ring_partition_of_key(shard->ring, operation->key));
        origin_answer_outcome(shard, origin, reason != REASON_NOT_LEADER ? OUTCOME_DONE : OUTCOME_UNCHANGED, "");
    } else if (operation->inspect.cell_bytes > 0) {
        node_reads_answer(shard, operation, origin);
    } else {
        request_inspect(shard,
                        request_new(shard, operation, origin, ring_partition_of_key(shard->ring, operation->key)));
    }
}

/* ---- events ---- */

void coordinator_on_put_answer(struct shard *shard, const struct source *source,
                               const struct message_put_answer *answer) {
    if (source->lane != NULL) {
        commit_on_answer(shard, source->lane->peer, answer);
    }
}

void coordinator_on_read_answer(struct shard *shard, const struct source *source, struct view body) {
    read_on_answer(shard, source, body);
}

/* The disk has read the key, or a version can be assigned now. */
static void request_continue(struct shard *shard, struct request *request) {
    enum request_wait wait = request->wait;
    ENSURE(wait != WAIT_NONE);
    request->wait = WAIT_NONE;
    if (request->state == REQUEST_READING) {
        read_continue(shard, request);
    } else if (request->state == REQUEST_LOCKING) {
        read_begin(shard, request);
    } else if (request->write.length == WRITE_LONG_IN_TASK) {
        batch_continue_long(shard, request);
    } else if (wait == WAIT_DISK_FOR_HINTS) {
        commit_replace_missing(shard, request);
    } else if (request->operation.kind == OPERATION_INSPECT) {
        request_inspect(shard, request);
    } else if (request->operation.kind == OPERATION_MERGE) {
        merge_write_begin(shard, request);
    } else if (origin_has(&request->origin, REQUESTER_COMMITS_LOCKS)) {
        request->origin.requester->resume(shard, request->origin.token, false);
    } else {
        batch_begin(shard, request);
    }
}

void coordinator_on_loaded(struct shard *shard, const struct parked *parked) {
    struct request *request = request_find(shard, parked->id);
    if (request != NULL) {
        request_continue(shard, request);
    }
}

void coordinator_on_stored(struct shard *shard, uint64_t id, bool is_durable) {
    struct request *request = request_find(shard, id);
    if (request != NULL && request->state == REQUEST_COMMITTING) {
        commit_on_stored(shard, request, is_durable);
    }
}

void coordinator_on_version(struct shard *shard, struct waiter *waiter, bool has_happened) {
    (void)has_happened;
    request_continue(shard, CONTAINER_OF(waiter, struct request, waiter));
}

static struct participant *find_asked(struct request *request, struct member_index member) {
    struct participant *participant = request == NULL ? NULL : quorum_find(&request->quorum, member);
    return participant != NULL && participant->state == PARTICIPANT_ASKED ? participant : NULL;
}

/* A request that ends may start or end others, so this collects their ids first. */
void coordinator_peer_lost(struct shard *shard, struct member_index member) {
    locks_peer_lost(shard, member);
    struct list *active = &shard->coordinator->active;
    uint64_t *ids = ARENA_ARRAY(&shard->scratch, uint64_t, shard->coordinator->requests.size);
    size_t count = 0;
    LIST_FOR_EACH (struct request, request, active, active) {
        if (find_asked(request, member) != NULL && !peer_still_answers(shard, member, request->partition)) {
            ids[count++] = request->id;
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, ids[i]);
        struct participant *participant = find_asked(request, member);
        if (participant == NULL) {
            continue;
        }
        participant->is_late = peer_is_silent(shard, member, request->partition);
        participant->state = participant->is_late ? PARTICIPANT_ASKED : PARTICIPANT_FAILED;
        if (request->state == REQUEST_READING) {
            read_replace_missing(shard, request);
        } else if (request->state == REQUEST_COMMITTING) {
            commit_replace_missing(shard, request);
        }
    }
}

/* ---- time ---- */

void coordinator_tick(struct shard *shard) {
    key_queues_tick(shard);
}

void coordinator_on_hedge(struct shard *shard, struct alarm *alarm) {
    struct request *request = CONTAINER_OF(alarm, struct request, hedge);
    if (request->state == REQUEST_READING) {
        read_on_hedge(shard, request);
    } else if (request->state == REQUEST_COMMITTING) {
        request->quorum.is_overdue = true;
        commit_advance(shard, request);
    } else if (request->state == REQUEST_QUEUED) {
        request_end_commit_wait(shard, request);
    }
}

static void on_next_step(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    request_start_deferred(shard);
}

/* ---- questions ---- */

/* A request keeps the ring and the epoch with which it began, and both only advance. A request whose entry is in the
 * log no longer uses its ring, and a prepared transaction may keep it waiting for long. */
uint64_t coordinator_oldest_version(struct shard *shard) {
    LIST_FOR_EACH (const struct request, request, by_age, &shard->coordinator->by_age) {
        if (request->state != REQUEST_AGREEING || request->ring == shard->ring) {
            return ring_version(request->ring);
        }
    }
    return ring_version(shard->ring);
}

uint64_t coordinator_oldest_label(struct shard *shard) {
    const struct request *oldest = ITEM_OF(list_first(&shard->coordinator->by_age), struct request, by_age);
    return oldest != NULL ? oldest->epoch : UINT64_MAX;
}

/* The time that a large value takes by itself does not count as slowness. */
bool coordinator_is_behind(const struct shard *shard) {
    const struct list_node *first = list_first(&shard->coordinator->active);
    const struct request *oldest = first != NULL ? CONTAINER_OF(first, struct request, active) : NULL;
    if (!list_empty(&shard->coordinator->deferred)) {
        return true;
    }
    if (oldest == NULL || !request_is_writing(oldest)) {
        return false;
    }
    uint64_t usual_ms = oldest->operation.deadline_ms / SLOW_DEADLINE_DIVISOR + progress_pace_ms(oldest->bytes.size);
    return shard_now(shard).ns > instant_after_ms(oldest->begun, usual_ms).ns;
}

void coordinator_figures(const struct shard *shard, const struct figure_list *list) {
    const struct coordinator *coordinator = shard->coordinator;
    figure_count(list, VIEW("gramme_coordinated_reads"), coordinator->reads);
    figure_count(list, VIEW("gramme_batched_reads"), coordinator->read_batches.answered);
    figure_count(list, VIEW("gramme_coordinated_writes"), coordinator->puts);
    figure_count(list, VIEW("gramme_shared_quorums"), coordinator->followers);
    figure_count(list, VIEW("gramme_read_repairs"), coordinator->repairs);
    figure_count(list, VIEW("gramme_hedged_reads"), coordinator->hedges);
    figure_count(list, VIEW("gramme_read_outlines"), coordinator->outlines);
    figure_count(list, VIEW("gramme_read_fetches"), coordinator->fetches);
    figure_count(list, VIEW("gramme_error_noreplicas"), coordinator->no_replicas);
    figure_count(list, VIEW("gramme_error_noquorum"), coordinator->no_quorum);
}
