#include "coordinator/admission.h"

#include "base/mutant.h"
#include "coordinator/commit_waits.h"
#include "coordinator/lifecycle.h"
#include "coordinator/write_leases.h"
#include "failover/receipts.h"
#include "handover/claims.h"
#include "handover/router_choice.h"
#include "links/detection.h"
#include "links/lane.h"

/* Most transactions commit sooner, and restarting them would gain nothing. */
enum { REVOKE_AFTER_MS = 50 };

/* A delegated write has been admitted by the node that sent it, and upkeep changes no value. */
bool admission_needs_claim(const struct shard *shard, const struct operation *operation) {
    return operation_writes_key(operation) && !operation_is_linearizable(operation) &&
           (operation->flags & OPERATION_DELEGATED) == 0 && operation->kind != OPERATION_UPKEEP &&
           router_needs_first_replica(shard, operation);
}

bool admission_awaits_orphan(const struct shard *shard, const struct operation *operation, struct partition partition) {
    return operation_reads_first(operation) && receipts_have_orphan(shard, partition) &&
           admission_needs_claim(shard, operation);
}

void admission_queue_behind_orphan(struct shard *shard, struct request *request) {
    request->awaits_handover = true;
    list_push_back(&shard->coordinator->behind_orphans, &request->waiting);
}

static bool read_needs_coordinator(const struct shard *shard, const struct operation *operation) {
    const uint32_t quorum = operation->read_quorum != 0
                                ? operation->read_quorum
                                : keyspace_of_key(shard->options.keyspaces, operation->key)->read_quorum;
    return operation_is_read(operation) && !operation_is_linearizable(operation) &&
           (operation->flags & OPERATION_DELEGATED) == 0 && commit_waits_are_on(shard) && quorum > 1;
}

static bool may_begin(const struct shard *shard, const struct claim *claim, const struct operation *operation) {
    const bool has_partition = operation_is_read(operation) ? shard_now(shard).ns >= claim->disputed_until.ns
                                                            : claim_state_serves(claim->state);
    return !claim->is_held || (has_partition && claim_find_writer(claim, operation->key) == NULL);
}

bool admission_holds_back(struct shard *shard, const struct operation *operation, const struct origin *origin,
                          struct partition partition) {
    struct claim *claim = claim_of(shard, partition);
    const bool writes = admission_needs_claim(shard, operation);
    if ((!writes && !read_needs_coordinator(shard, operation)) || (operation->flags & OPERATION_TIMED_OUT) != 0 ||
        MUTANT(NO_HANDOVER)) {
        return false;
    }
    handovers_note_pause(shard);
    handover_request(shard, claim, writes);
    if (may_begin(shard, claim, operation) && (!writes || list_empty(&claim->queue))) {
        return false;
    }
    struct request *request = request_new(shard, operation, origin, partition);
    request->awaits_handover = true;
    list_push_back(&claim->queue, &request->waiting);
    write_leases_on_queued(shard, request);
    handover_request(shard, claim, writes);
    return true;
}

static bool has_waited_enough(const struct shard *shard, const struct claim *claim, const struct request *request) {
    if (operation_is_read(&request->operation)) {
        return shard_has_elapsed(shard, request->begun, commit_wait_ms(shard));
    }
    const struct rival *writer = claim_find_writer(claim, request->operation.key);
    const bool awaits_failure = writer != NULL
                                    ? peer_is_impaired(shard, writer->member) || detection_misses(shard, writer->member)
                                    : claim->state == CLAIM_ASKING;
    return operation_is_repeatable_write(&request->operation) && awaits_failure &&
           (shard_has_elapsed(shard, request->begun, write_lease_ms(shard, 0)) ||
            shard_has_elapsed(shard, request->begun, shard->options.deadline_ms / 2));
}

static bool risks_deadlock(const struct claim *claim, const struct operation *operation) {
    return operation->kind == OPERATION_LOCK && !operation->lock.may_wait &&
           claim_find_writer(claim, operation->key) != NULL;
}

/* A request that begins may end others or submit new ones, which must queue behind the rest. This therefore leaves the
 * requests in the queue, and goes by their ids. */
void admission_continue(struct shard *shard, struct claim *claim) {
    const struct request *request = ITEM_OF(list_first(&claim->queue), struct request, waiting);
    uint64_t *ids = NULL;
    size_t count = 0;
    for (; request != NULL; request = ITEM_OF(list_next(&claim->queue, &request->waiting), struct request, waiting)) {
        if (claim->state == CLAIM_NONE && !operation_is_read(&request->operation)) {
            handover_request(shard, claim, true);
        }
        ids = arena_grow(&shard->scratch, ids, count, sizeof(*ids));
        ids[count++] = request->id;
    }
    for (size_t i = 0; i < count; i++) {
        struct request *queued = request_find(shard, ids[i]);
        if (queued == NULL) {
            continue;
        }
        ENSURE(queued->awaits_handover && queued->state == REQUEST_QUEUED);
        if (admission_awaits_orphan(shard, &queued->operation, queued->partition)) {
            list_remove(&queued->waiting);
            admission_queue_behind_orphan(shard, queued);
        } else if (may_begin(shard, claim, &queued->operation) || has_waited_enough(shard, claim, queued)) {
            list_remove(&queued->waiting);
            queued->awaits_handover = false;
            request_queue_again(shard, queued);
        } else if (risks_deadlock(claim, &queued->operation)) {
            request_finish_with(shard, queued, OUTCOME_UNCHANGED, "");
        }
    }
}

static void survey_list(struct shard *shard, const struct list *requests) {
    LIST_FOR_EACH (const struct request, request, active, requests) {
        if (!request->awaits_handover && admission_needs_claim(shard, &request->operation)) {
            handover_note_busy(shard, request->partition, request->operation.key);
        }
    }
}

void admission_survey(struct shard *shard) {
    survey_list(shard, &shard->coordinator->active);
    survey_list(shard, &shard->coordinator->locked);
}

struct revocation {
    struct source source;
    struct message_revoke message;
};

static bool has_transaction(const struct revocation *revocations, size_t count, const struct request *lock) {
    for (size_t i = 0; i < count; i++) {
        if (revocations[i].message.age == (uint64_t)lock->operation.lock.age) {
            return true;
        }
    }
    return false;
}

/* A transaction of this shard unlocks its keys at once, so the revocations are collected first. */
void admission_revoke_locks(struct shard *shard) {
    struct revocation *revocations = NULL;
    size_t count = 0;
    LIST_FOR_EACH (const struct request, lock, active, &shard->coordinator->locked) {
        if (handover_is_final(shard, lock->partition) && shard_has_elapsed(shard, lock->lock.since, REVOKE_AFTER_MS) &&
            admission_needs_claim(shard, &lock->operation) && !has_transaction(revocations, count, lock)) {
            revocations = arena_grow(&shard->scratch, revocations, count, sizeof(*revocations));
            revocations[count++] = (struct revocation){
                lock->origin.source,
                {lock->partition, ring_member(shard->ring, shard->self)->id, (uint64_t)lock->operation.lock.age}};
        }
    }
    for (size_t i = 0; i < count; i++) {
        const struct source *source = &revocations[i].source;
        struct buffer *output = source->lane != NULL ? source_output(shard, source, 0) : NULL;
        if (output != NULL) {
            message_encode_revoke(output, &revocations[i].message);
        } else if (source->lane == NULL) {
            shard->up.revoke(shard, &revocations[i].message);
        }
    }
}
