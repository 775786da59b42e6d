/* ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX. Members are removed by name, so the memory and the delta of one
 * write grow with their number. A client's command therefore names the most that one write may remove. If there are
 * more, the coordinator replies with the command for the rest (types/sorted_sets/range_removal.h), and this node sends
 * that next.
 */
#include "base/text/decimal.h"
#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "front/pending/answer.h"
#include "types/element_cost.h"
#include "types/sorted_sets/range_removal.h"

static bool next_removal(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    struct range_removal removal;
    if (answer->result->outcome != OUTCOME_DONE || !range_removal_decode(answer->result->object, &removal)) {
        return false;
    }
    pending->option += removal.removed;
    *ret_operation = (struct operation){
        .kind = OPERATION_UPDATE, .key = blob_view(&pending->key), .value = arena_copy(answer->arena, removal.rest)};
    return true;
}

static void finish_removal(struct answer *answer) {
    struct view reply = answer->result->object;
    uint32_t removed_before = answer->pending->option;
    int64_t removed;
    if (removed_before == 0) {
        if (answer_is_good(answer)) {
            answer_relay(answer, reply);
        }
    } else if (answer->result->outcome == OUTCOME_DONE && reply.size > 3 && reply.data[0] == ':' &&
               view_to_int64(view_slice(reply, 1, reply.size - 3), &removed)) {
        resp_write_integer(answer->reply, removed_before + removed);
    } else {
        answer_error(answer, VIEW("INDOUBT only a part of the range is known to have been removed"));
    }
}

static const struct pending_kind removal_kind = {
    .next = next_removal, .finish = finish_removal, .outlives_session = true};

static uint64_t members_per_write(const struct front *front) {
    uint64_t fit = front->options.command_bytes / element_cost(ELEMENTS_WRITTEN, 2, 0);
    return fit < 1 ? 1 : fit < RANGE_REMOVAL_MEMBERS_MAX ? fit : RANGE_REMOVAL_MEMBERS_MAX;
}

/* A script, a transaction, and a command on a linearizable key are one write in any case. */
void run_range_removal(struct call *call) {
    struct front *front = call->front;
    if (call->session->is_on_copies || call_has_linearizable_key(call)) {
        run_on_type(call);
        return;
    }
    uint8_t limit[DECIMAL_BYTES_MOST];
    const struct view arguments[] = {view_of_string(call->command->name), call->arguments[1], call->arguments[2],
                                     call->arguments[3],
                                     view_of(limit, (size_t)(decimal_store(limit, members_per_write(front)) - limit))};
    buffer_clear(&front->encoding);
    type_arguments_encode(&front->encoding, arguments, sizeof(arguments) / sizeof(arguments[0]), call_protocol(call));
    call_submit_keeping(call, &removal_kind, call->arguments[1],
                        &(struct operation){.kind = OPERATION_UPDATE,
                                            .key = call->arguments[1],
                                            .value = buffer_view(&front->encoding)});
}
