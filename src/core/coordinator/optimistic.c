#include "coordinator/optimistic.h"

#include "coordinator/commit.h"
#include "coordinator/lifecycle.h"
#include "coordinator/participants.h"
#include "coordinator/read.h"
#include "replica/collections.h"
#include "types/type_call.h"

enum { HEDGE_DELAY_MS = 20 };

/* A request that was queued reads instead, because that read can serve a whole batch. R must be 2: with more, some
 * replicas could store a proposal that then fails. */
bool optimistic_suits_request(const struct shard *shard, const struct request *request) {
    const struct operation *operation = &request->operation;
    const struct quorum *quorum = &request->quorum;
    if (operation->kind != OPERATION_UPDATE || operation->context.size > 0 || request->was_queued ||
        request->large_bytes > 0) {
        return false;
    }
    if (quorum->read_quorum != 2 || quorum->placements[PLACEMENT_OTHER].replica_count > 0 ||
        !ring_is_owner(request->ring, request->partition, shard->self) || !request_replica_is_in_sync(shard, request)) {
        return false;
    }
    const struct type_command *command = type_command_find(type_arguments_name(operation->value));
    if (command == NULL || command->use == TYPE_SETS) {
        return command != NULL;
    }
    bool is_on_sequence = command->info.group == GROUP_LIST || command->info.group == GROUP_STREAM;
    return is_on_sequence && quorum->primary_read_quorum <= 1;
}

/* A blind command, such as HSET, writes the same whatever the key holds. Any other proposal is right only after a
 * read quorum, so a replica that stores it must complete one, even if it is catching up. That needs a copy without
 * gaps, and a PR of at most 1. */
static bool is_blind(const struct request *request) {
    return type_command_find(type_arguments_name(request->operation.value))->use == TYPE_SETS;
}

/* No element may be swept as expired on the evidence of this node's copy alone. */
bool optimistic_suits_copy(struct shard *shard, const struct request *request, const struct copy *copy) {
    return copy->object.collection != NULL &&
           (is_blind(request) || !collections_have_gaps(shard, copy->record.object_bytes)) &&
           !collections_need_preparing(shard, request->operation.key, &copy->object);
}

bool optimistic_suits_effect(const struct result *result, const struct effect *effect) {
    return !effect->is_conditional && (effect->kind != EFFECT_NONE || result->outcome == OUTCOME_REFUSED);
}

/* A replica that was not sent the proposal cannot have stored it. */
static void send_proposal(struct shard *shard, struct request *request, bool is_for_all) {
    struct quorum *quorum = &request->quorum;
    struct view proposal = blob_view(&request->write.proposal);
    bool was_idle[PARTICIPANTS_MAX] = {false};
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        was_idle[i] = quorum->participants[i].state == PARTICIPANT_IDLE;
    }
    request->read.is_overdue = is_for_all;
    if (is_for_all) {
        commit_send_to_replicas(shard, request, proposal, &request->read.own_digest);
    } else {
        commit_send_to_fastest(shard, request, proposal, &request->read.own_digest);
        timers_schedule(&shard->timers, &request->hedge.timer, instant_after_ms(shard_now(shard), HEDGE_DELAY_MS));
    }
    for (uint32_t i = 0; i < quorum->replica_count; i++) {
        if (was_idle[i]) {
            quorum->participants[i].has_rejected = quorum->participants[i].state != PARTICIPANT_ASKED;
        }
    }
}

void optimistic_propose(struct shard *shard, struct request *request, const struct copy *copy,
                        const struct draft *draft, const struct element_write *elements) {
    struct quorum *quorum = &request->quorum;
    request->read.own_digest = replica_digest(shard, copy->record.object_bytes);
    struct object delta;
    bool has_delta = part_delta(&draft->object, draft->trees, &shard->scratch, &delta);
    ENSURE(has_delta); /* a single write carries its delta */
    buffer_clear(&shard->encoded);
    object_encode(&shard->encoded, &delta);
    request_keep(shard, &request->write.proposal, buffer_view(&shard->encoded));
    request_trace(shard, request,
                  (struct trace_record){.kind = TRACE_STAMPED,
                                        .dot = request->write.dot,
                                        .object = &draft->object,
                                        .elements = elements,
                                        .is_proposed = true});
    request->state = REQUEST_PROPOSED;
    request->write.round = 1;
    participants_begin_write(shard, request);
    quorum_count_copy(quorum, quorum_self(quorum), true);
    send_proposal(shard, request, false);
    optimistic_advance(shard, request);
}

static void withdraw(struct shard *shard, struct request *request) {
    request_trace(shard, request, (struct trace_record){.kind = TRACE_UNSTAMPED, .dot = request->write.dot});
    timers_cancel(&shard->timers, &request->hedge.timer);
    request->write.round = 0;
    request->write.dot = (struct dot){0, 0};
    request->write.arrivals = 0;
    blob_give(&shard->blobs, &request->write.proposal);
    read_begin(shard, request);
}

/* Other writes may have changed the copy since the proposal. If one of them has replaced the key's local actor, the
 * new actor stays. Returns ERROR if a flush has deleted the proposal, or the result is too large. */
static enum storage_status merge_proposal(struct shard *shard, const struct request *request, struct copy *copy,
                                          struct object *ret_merged) {
    const struct request_version *version = &request->write.version;
    struct view key = request->operation.key;
    struct object delta;
    struct object unflushed;
    struct collection_merge merge = {0};
    bool is_valid = object_decode(blob_view(&request->write.proposal), &shard->scratch, &delta);
    ENSURE(is_valid);
    if (!floor_leaves(shard, key, &delta, &unflushed)) {
        return STORAGE_ERROR;
    }
    enum storage_status status = collections_merge(shard, request->partition, key, copy, &unflushed, &merge);
    if (status != STORAGE_FOUND) {
        return status;
    }
    if (copy->record.local.actor == version->before.actor && copy->record.local.n == version->before.n) {
        copy->record.local = version->after;
    }
    *ret_merged = merge.object;
    return merge.progress == MERGE_COMPLETE && context_fits(&merge.object.context) ? STORAGE_FOUND : STORAGE_ERROR;
}

void optimistic_confirm(struct shard *shard, struct request *request) {
    struct view key = request->operation.key;
    struct copy copy;
    struct object merged;
    enum storage_status status =
        request_lost_data(shard, request) ? STORAGE_ERROR : replica_load(shard, request->partition, key, &copy);
    status = status == STORAGE_FOUND ? merge_proposal(shard, request, &copy, &merged) : status;
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
        return;
    }
    copy.writer = request_sole_client(request);
    status = status == STORAGE_FOUND
                 ? replica_write(shard, request->partition, key, &copy, &merged, request->id, request->write.round)
                 : STORAGE_ERROR;
    if (status == STORAGE_ERROR) {
        request_fail(shard, request);
        return;
    }
    replica_trace_stored(shard, key, &merged, false);
    request->write.whole = request->write.proposal; /* any replica or fallback can merge the delta of a part */
    request->write.proposal = (struct blob){0};
    commit_after_proposal(shard, request, status);
}

void optimistic_on_hedge(struct shard *shard, struct request *request) {
    if (!request->read.is_overdue && request->wait == WAIT_NONE) {
        send_proposal(shard, request, true);
    }
}

void optimistic_advance(struct shard *shard, struct request *request) {
    if (quorum_judge_proposal(&request->quorum) == QUORUM_IN_DOUBT) {
        optimistic_on_hedge(shard, request);
    }
    switch (quorum_judge_proposal(&request->quorum)) {
    case QUORUM_PENDING:
        break;
    case QUORUM_SUCCEEDED:
        optimistic_confirm(shard, request);
        break;
    case QUORUM_IN_DOUBT:
        request_fail(shard, request);
        break;
    case QUORUM_RETRY:
        withdraw(shard, request);
        break;
    }
}
