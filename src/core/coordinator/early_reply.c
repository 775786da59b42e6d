#include "coordinator/early_reply.h"

#include "handover/router_choice.h"
#include "links/lane.h"
#include "replica/unsynced_batches.h"
#include "wire/lease_message.h"

/* Whether the result would be a bare success, and nothing else has to happen before the client gets it. */
static bool has_bare_result(const struct shard *shard, const struct request *request) {
    return request->operation.kind == OPERATION_PUT && operation_is_repeatable_write(&request->operation) &&
           !request_has(request, OPERATION_DELEGATED) && request->operation.client == 0 &&
           request->events.records.size == 0 && request->write.arrivals == 0 &&
           !write_scope_is_all_regions(shard, &request->operation);
}

static bool needs_one_answer(const struct quorum *quorum) {
    return quorum->placements[PLACEMENT_OTHER].replica_count == 0 && quorum->sibling_reports == 1 &&
           quorum_answers_awaited(quorum) == 1;
}

/* The PUT must leave at once by the connection that brought the operation, whose id is valid only there. */
struct participant *early_reply_candidate(struct shard *shard, struct request *request, size_t object_bytes) {
    const struct source *sender = &request->origin.source;
    const bool is_suitable = sender->lane != NULL && request->write.round == 1 && source_is_heard(sender) &&
                             object_bytes < BULK_BYTES && !unsynced_batches_have(shard, request->operation.key) &&
                             has_bare_result(shard, request) && needs_one_answer(&request->quorum);
    return is_suitable ? quorum_find(&request->quorum, sender->lane->peer->member) : NULL;
}

/* A slow write gets a RESULT, which tells SLOWLOG where the time went. */
void early_reply_allow(struct shard *shard, struct request *request) {
    const uint64_t age_us = (shard_now(shard).ns - request->begun.ns) / NS_PER_US + request->queued_us;
    const bool is_durable = quorum_self(&request->quorum)->state == PARTICIPANT_ANSWERED;
    if (!is_durable || request->write.siblings.size > 0 || request->write.round != 1 ||
        age_us >= EARLY_REPLY_MS_MAX * NS_PER_MS / NS_PER_US || age_us >= shard->slow_us) {
        return;
    }
    struct buffer *output = source_output(shard, &request->origin.source, 0);
    if (output != NULL) {
        message_encode_lease(output, MESSAGE_LEASE_RETURNED,
                             &(struct message_lease){.operation = request->origin.token});
        request->write.early_reply = EARLY_REPLY_ALLOWED;
    }
}

/* Once the sender's answer is enough, a sibling that another replica has reported is left alone, as it would be if that
 * report had come later. */
void early_reply_take_answer(struct shard *shard, struct request *request, const struct peer *from,
                             const struct message_put_answer *answer) {
    struct request_write *write = &request->write;
    if (write->early_reply == EARLY_REPLY_NONE || from != request->origin.source.lane->peer) {
        return;
    }
    const bool is_enough = write->early_reply == EARLY_REPLY_ALLOWED && answer->informed && answer->kept.size == 0;
    if (is_enough) {
        blob_give(&shard->blobs, &write->siblings);
    }
    write->early_reply = is_enough && answer->status == ANSWER_COUNTED ? EARLY_REPLY_DONE : EARLY_REPLY_NONE;
}
