#include "front/transactions/joint.h"

#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "front/pending/answer.h"
#include "front/scripts/scripted.h"
#include "ring/database.h"
#include "wire/transactions/script_message.h"

/* A forwarded command that meets a large collection writes nothing. It runs again in the client's shard, where it can
 * become a transfer. The pending command's `extra` has its message. */
static bool retry_locally(struct answer *answer, struct operation *ret_operation) {
    struct script_message message;
    if (answer->result->reason != REASON_NEEDS_STEPS) {
        return false;
    }
    const struct view payload = arena_copy(answer->arena, blob_view(&answer->pending->extra));
    if (!script_message_decode(payload, answer->arena, &message)) {
        return false;
    }
    const struct transaction_request request = {
        .key = database_stored(message.database, message.keys[0], answer->arena),
        .payload = payload,
        .must_run_locally = true,
    };
    *ret_operation = transaction_plan(&request).operation;
    return true;
}

/* The result is in the front's encoding buffer. */
static struct view encode_command(struct call *call, const struct view *arguments, const struct view *keys,
                                  size_t key_count) {
    struct buffer entry = {0};
    batch_add_command(&entry, arguments, call->count);
    buffer_clear(&call->front->encoding);
    script_message_encode(&call->front->encoding, &(struct script_message){.kind = SCRIPT_COMMAND,
                                                                           .text = buffer_view(&entry),
                                                                           .keys = keys,
                                                                           .key_count = key_count,
                                                                           .protocol = (uint8_t)call_protocol(call),
                                                                           .database = call->session->database});
    buffer_release(&entry);
    return buffer_view(&call->front->encoding);
}

void joint_run_on_key(struct call *call) {
    static const struct pending_kind kind = {.finish = finish_with_reply};
    ENSURE(!call->session->is_on_copies);
    struct view *typed = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    memcpy(typed, call->arguments, call->count * sizeof(*typed));
    typed[1] = database_strip(typed[1]);
    const struct transaction_request request = {.key = call->arguments[1],
                                                .payload = encode_command(call, typed, &typed[1], 1)};
    if (request.payload.size > LIMIT_VALUE_BYTES) {
        call_error(call,
                   VIEW("ERR the arguments together are longer than 16 MiB; compare a digest instead of a long value"));
        return;
    }
    const struct transaction_plan plan = transaction_plan(&request);
    call_submit(call, &kind, 0, &plan.operation);
}

/* In another database, the same name is another key. */
static bool finds_other_keys(const struct call *call) {
    const struct command *command = call->command;
    return command->run == run_move || command->run == run_copy ||
           (command_sorts(command) && command_next_pattern(call->arguments, call->count, 0) != 0 &&
            call_has_linearizable_key(call));
}

struct transaction_request joint_request(struct call *call) {
    const struct command *command = call->command;
    struct view *typed = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    struct view *keys = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    size_t count = 0;
    bool keys_differ = false;
    memcpy(typed, call->arguments, call->count * sizeof(*typed));
    for (size_t key = command_next_key(command, typed, call->count, 0); key != 0;
         key = command_next_key(command, typed, call->count, key)) {
        typed[key] = call->has_stored_keys ? database_strip(typed[key]) : typed[key];
        keys[count++] = typed[key];
        keys_differ = keys_differ || !view_equal(typed[key], keys[0]);
    }
    return (struct transaction_request){
        .key = database_stored(call->session->database, keys[0], call->turn->arena),
        .payload = encode_command(call, typed, keys, keys_differ ? count : 1),
        .uses_other_keys = keys_differ || finds_other_keys(call),
        .spans_slots = keys_span_slots(keys, count),
        /* A read that is forwarded could end in doubt. */
        .must_run_locally = (command->flags & COMMAND_READONLY) != 0,
    };
}

/* MSET and DEL are transactions of their own (atomic_writes.h), and so is each attempt of a blocking command. */
static bool needs_isolation(const struct call *call) {
    const struct command *command = call->command;
    const bool is_read = (command->flags & COMMAND_READONLY) != 0;
    if (call_key_mix(call) != KEYS_LINEARIZABLE || (is_read && call->session->reads_stale)) {
        return false;
    }
    return command_runs_on_copies(command) && (command->flags & COMMAND_BLOCKING) == 0 && command->run != run_mset &&
           command->run != run_del;
}

static bool has_several_keys(const struct call *call) {
    const size_t first = command_next_key(call->command, call->arguments, call->count, 0);
    return first != 0 &&
           (command_next_key(call->command, call->arguments, call->count, first) != 0 || finds_other_keys(call));
}

bool joint_run(struct call *call) {
    static const struct pending_kind kind = {.next = retry_locally, .finish = finish_with_reply, .is_alone = true};
    const struct command *command = call->command;
    if (call->session->is_on_copies || ((command->flags & COMMAND_JOINT) == 0 && !needs_isolation(call)) ||
        !has_several_keys(call)) {
        return false;
    }
    if (call_must_wait_alone(call)) {
        return true;
    }
    call->session->order.read = READ_UNORDERED; /* it need not be read again (rereads.h) */
    const struct transaction_request request = joint_request(call);
    const struct transaction_plan plan = transaction_plan(&request);
    /* A command on strings never becomes a transfer, so its values need not be kept for a retry. */
    call_submit_with(call, &kind, command->group != GROUP_STRING ? request.payload : (struct view){0}, &plan.operation);
    return true;
}
