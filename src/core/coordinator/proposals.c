#include "coordinator/proposals.h"

#include "base/ensure.h"
#include "coordinator/commit.h"
#include "coordinator/lifecycle.h"
#include "coordinator/merge_write.h"
#include "coordinator/participants.h"
#include "coordinator/proposal_state.h"
#include "coordinator/read.h"
#include "coordinator/second_round.h"
#include "coordinator/versioning.h"
#include "failover/attempts.h"
#include "failover/witnessing.h"
#include "replica/unsynced_batches.h"
#include "version/object_codec.h"

/* An origin that finishes a write makes no second round. That is enough only if the read has seen all writes. */
static bool relies_on_second_round(const struct request *request) {
    const struct placement_quorum *placement = &request->quorum.placements[PLACEMENT_READ];
    return second_round_check(request) != SIBLINGS_IGNORED &&
           (request->write.mode == WRITE_UNREAD || !request_reads_before_writing(request) ||
            max_u64(request->quorum.read_quorum, request->read.primary_copies) + placement->write_quorum <=
                placement->replica_count);
}

/* ---- proposing ---- */

bool proposal_admit(struct shard *shard, struct request *request, const struct attempt *attempt) {
    if (!request_writes_hint(shard, request) && witnessing_is_possible(shard, attempt, request->partition)) {
        return true;
    }
    if (request->write.round > 0) {
        request_fail(shard, request);
    } else {
        request_finish(shard, request, &(struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_NO_RECEIPT});
    }
    return false;
}

/* A witness that is no replica only keeps the delta. */
static bool send(struct shard *shard, void *owner, struct member_index witness, struct proposal *proposal,
                 bool is_conditional) {
    struct request *request = owner;
    struct participant *replica = quorum_find(&request->quorum, witness);
    const struct redo_entry entry = {.key = request->operation.key, .delta = blob_view(&request->write.whole)};
    proposal->renewal_deadline = request->write.renewal_deadline;
    if (replica != NULL) {
        return commit_send_proposal(shard, request, replica, proposal,
                                    is_conditional ? &request->read.own_digest : NULL);
    }
    buffer_clear(&shard->attempts->field);
    if (entry.delta.size <= RECEIPT_BYTES_MAX) {
        redo_entry_add(&shard->attempts->field, &entry);
    }
    proposal->entries = buffer_view(&shard->attempts->field);
    struct buffer *output =
        is_conditional ? NULL : key_lane_output(shard, entry.key, witness, request->partition, proposal->entries.size);
    if (output != NULL) {
        message_encode_proposal(output, proposal);
    }
    return output != NULL;
}

static void on_verdict(struct shard *shard, void *owner, enum witness_verdict verdict) {
    struct request *request = owner;
    request->write.witnessing = NULL;
    if (verdict == WITNESS_ACCEPTED) {
        request->write.is_witnessed = true;
        proposal_confirm(shard, request);
    } else if (verdict == WITNESS_IN_DOUBT || request->write.round > 1) {
        request_fail(shard, request);
    } else if (verdict == WITNESS_DIFFERS) {
        proposal_withdraw(shard, request);
        read_begin(shard, request);
    } else {
        proposal_withdraw(shard, request);
        versioning_retire_actor(shard, request);
        request_finish(shard, request,
                       &(struct result){.outcome = OUTCOME_NOREPLICAS, .reason = witness_verdict_reason(verdict)});
    }
}

/* The origin's connection has traffic anyway, so it is the cheapest witness. With many replicas, the next coordinator's
 * reads could miss it, so that node itself is asked first. */
void proposal_send_to_witness(struct shard *shard, struct request *request, const struct attempt *attempt) {
    static const struct witnessing_host host = {send, on_verdict};
    const struct witnessing_job job = {
        .host = &host,
        .owner = request,
        .attempt = *attempt,
        .partition = request->partition,
        .receipts = proposal_receipts(shard, request, !relies_on_second_round(request)),
        .until = {UINT64_MAX}, /* the request has a deadline of its own */
        .preferred = request->quorum.read_quorum + 1U >= request->quorum.replica_count ? attempt->id.process : 0,
        .is_conditional = request->write.mode == WRITE_OPTIMISTIC};
    request->write.witnessing = witnessing_begin(shard, &job);
}

/* ---- confirming ---- */

/* Repair or eviction may have changed the record since the proposal. If it has lost its actor, that stays so. */
static void store_merged(struct shard *shard, struct request *request, struct copy *copy, const struct object *merged) {
    const struct view key = request->operation.key;
    if (local_actor_equal(&copy->record.local, &request->write.version.before)) {
        copy->record.local = request->write.version.after;
    }
    copy->writer = request_sole_client(request);
    replica_trace_stored(shard, key, merged, false);
    const enum storage_status status =
        replica_write(shard, request->partition, key, copy, merged, request->id, request->write.round);
    if (status == STORAGE_ERROR) {
        request_fail(shard, request);
        return;
    }
    versioning_forget_retired(shard, key, copy->record.local.actor);
    commit_after_proposal(shard, request, status);
}

void proposal_confirm(struct shard *shard, struct request *request) {
    struct object sent;
    struct object delta;
    struct copy copy;
    struct object merged;
    const bool is_valid = object_decode(blob_view(&request->write.whole), &shard->scratch, &sent);
    ENSURE(is_valid && request->write.witnessing == NULL);
    if (!floor_leaves(shard, request->operation.key, &sent, &delta)) {
        request_succeed(shard, request); /* it counts as written, and as removed by the flush */
        return;
    }
    const enum storage_status status = request_lost_data(shard, request) || request_writes_hint(shard, request)
                                           ? STORAGE_ERROR
                                           : merge_write_own_delta(shard, request, &delta, &copy, &merged);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else if (status == STORAGE_FOUND) {
        store_merged(shard, request, &copy, &merged);
    } else {
        request_fail(shard, request);
    }
}
