/* SET, DEL and EXPIRE must affect every value of a key, but their coordinator may have missed some. In the first round
 * the replicas therefore report the siblings that the write did not replace. If there are any:
 *
 * - SET and DEL are written again, with a version that also replaces the reported siblings and the first round's value.
 * - EXPIRE reads from all reachable replicas, and is applied again to the merged object.
 *
 * One client's SETs thus leave one value, the last, whichever nodes coordinate them and whatever their clocks say. That
 * holds while quorums are strict and no earlier SET is in doubt. */
#ifndef GRAMME_CORE_COORDINATOR_SECOND_ROUND_H
#define GRAMME_CORE_COORDINATOR_SECOND_ROUND_H

#include "coordinator/request.h"

/* The reply of a SET NX or GETSET says what it has replaced. If its read has overlapped every earlier write, a reported
 * sibling is a concurrent write, such as a GRAMME.PUT, and must stay. A report of an eviction still needs the round. */
static inline bool second_round_contradicts_reply(const struct request *request) {
    const struct quorum *quorum = &request->quorum;
    const struct placement_quorum *placement = &quorum->placements[PLACEMENT_READ];
    return operation_is(&request->operation, TRAIT_WRITES_VALUE) &&
           request_has(request, OPERATION_IF_ABSENT | OPERATION_RETURN_OLD) &&
           quorum->read_quorum + placement->write_quorum > placement->replica_count &&
           quorum->count == quorum->replica_count && request->lifetime.horizon.value == 0 &&
           !request->lifetime.must_pin;
}

static inline bool second_round_is_possible(const struct request *request) {
    return request->operation.kind == OPERATION_EXPIRE || request_has(request, OPERATION_PLAIN);
}

/* Whether the present round asks for siblings, and whether any were reported. */
static inline enum sibling_check second_round_check(const struct request *request) {
    if (request->write.round != 1 || request->write.mode == WRITE_SHARED || !second_round_is_possible(request) ||
        request->reply.outcome == OUTCOME_UNCHANGED) {
        return SIBLINGS_IGNORED;
    }
    return request->write.siblings.size > 0 && !second_round_contradicts_reply(request) ? SIBLINGS_REPORTED
                                                                                        : SIBLINGS_NONE_REPORTED;
}

/* Takes the `kept` bytes of a replica's answer: a context, then the dots of a collection part if it has one, and then
 * the key's lifetime if the coordinator does not know it. */
void second_round_take_report(struct shard *shard, struct request *request, struct view kept);
/* Adds to what the second round will replace. */
void second_round_add_siblings(struct shard *shard, struct request *request, const struct context *siblings);
/* The context of the object, without the values that the coordinator has added since the first round. */
struct context second_round_seen(struct shard *shard, const struct request *request, const struct object *object);
/* Whether a later write has replaced the first round's value. A second round would then bring that value back. */
bool second_round_is_obsolete(const struct shard *shard, const struct request *request, const struct copy *copy);
/* Turns the effect of a SET or DEL into that of its second round. */
void second_round_adjust(struct shard *shard, const struct request *request, const struct object *object,
                         struct effect *effect);

#endif
