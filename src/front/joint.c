#include "front/joint.h"

#include "ring/database.h"
#include "ring/slot.h"
#include "wire/script_message.h"

static void finish_joint(struct answer *answer) {
    if (answer_is_good(answer)) {
        answer_relay(answer, answer->result->object);
    }
}

/* The command has met a large collection, and has written nothing. `extra` is its message. */
static bool next_in_steps(struct answer *answer, struct operation *ret_operation) {
    struct script_message message;
    if (answer->result->reason != REASON_NEEDS_STEPS) {
        return false;
    }
    struct view encoded = arena_copy(answer->arena, blob_view(&answer->pending->extra));
    if (!script_message_decode(encoded, answer->arena, &message)) {
        return false;
    }
    *ret_operation = (struct operation){
        .kind = OPERATION_PUT,
        .flags = OPERATION_SCRIPT | OPERATION_ON_KEYS | OPERATION_IN_STEPS,
        .key = database_stored(message.database, message.keys[0], answer->arena),
        .value = encoded,
    };
    return true;
}

static const struct pending_kind joint_kind = {.next = next_in_steps, .finish = finish_joint, .is_alone = true};

/* To another database, in which its key has another name. */
static bool goes_elsewhere(const struct call *call) {
    return view_equal(view_of_string(call->command->name), VIEW("move")) ||
           view_equal(view_of_string(call->command->name), VIEW("copy"));
}

/* False: it has one key alone. A list that is turned round is named twice, and held once. */
static bool find_keys(const struct call *call, struct view *keys, size_t *ret_count) {
    bool differ = false;
    size_t count = 0;
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        keys[count] = call->arguments[key];
        differ = differ || !view_equal(keys[count], keys[0]);
        count++;
    }
    *ret_count = differ ? count : 1;
    return count > 1 || goes_elsewhere(call);
}

bool joint_runs_here(const struct view *keys, size_t count) {
    for (size_t i = 1; i < count; i++) {
        if (slot_of_key(keys[i]).value != slot_of_key(keys[0]).value) {
            return true;
        }
    }
    return false;
}

/* `message` has the keys. The result is in the front's encoding buffer. */
static struct view encode_command(struct call *call, const struct view *arguments, struct script_message message) {
    struct buffer entry = {0};
    batch_add_command(&entry, arguments, call->count);
    message.kind = SCRIPT_COMMAND;
    message.protocol = (uint8_t)call->session->protocol;
    message.database = call->session->database;
    message.text = buffer_view(&entry);
    buffer_clear(&call->front->encoding);
    script_message_encode(&call->front->encoding, &message);
    buffer_release(&entry);
    return buffer_view(&call->front->encoding);
}

void joint_run_on_key(struct call *call) {
    static const struct pending_kind kind = {.finish = finish_joint};
    struct view *typed = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    memcpy(typed, call->arguments, call->count * sizeof(*typed));
    typed[1] = database_strip(typed[1]);
    const struct view encoded = encode_command(call, typed, (struct script_message){.keys = &typed[1], .key_count = 1});
    if (encoded.size > LIMIT_VALUE_BYTES) {
        call_error(call,
                   VIEW("ERR the arguments together are longer than 16 MiB; compare a digest instead of a long value"));
        return;
    }
    call_submit(call, &kind, 0,
                &(struct operation){
                    .kind = OPERATION_PUT, .flags = OPERATION_SCRIPT, .key = call->arguments[1], .value = encoded});
}

bool joint_run(struct call *call) {
    struct session *session = call->session;
    if ((call->command->flags & COMMAND_JOINT) == 0 || session->is_on_copies) {
        return false;
    }
    struct view *keys = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    struct script_message message = {.keys = keys};
    if (!find_keys(call, keys, &message.key_count)) {
        return false;
    }
    if (call_must_wait_alone(call)) {
        return true;
    }
    const uint32_t on_keys = message.key_count > 1 || goes_elsewhere(call) ? OPERATION_ON_KEYS : 0;
    const uint32_t in_steps = joint_runs_here(keys, message.key_count) ? OPERATION_IN_STEPS : 0;
    const struct view encoded = encode_command(call, call->arguments, message);
    call_submit_with(call, &joint_kind, call->command->group != GROUP_STRING ? encoded : (struct view){0},
                     &(struct operation){
                         .kind = OPERATION_PUT,
                         .flags = OPERATION_SCRIPT | on_keys | in_steps,
                         .key = database_stored(session->database, keys[0], call->turn->arena),
                         .value = encoded,
                     });
    return true;
}
