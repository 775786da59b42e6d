#include "front/transactions/call_apply.h"

#include "front/pending/answer.h"
#include "types/type_call.h"
#include "version/object_codec.h"
#include "version/shown.h"

/* The pending command's `extra` holds the address for the result. */
static void keep_result(struct answer *answer) {
    struct result *result;
    memcpy((void *)&result, answer->pending->extra.data, sizeof(struct result *));
    *result = *answer->result;
}

struct result call_apply(struct call *call, const struct operation *operation) {
    static const struct pending_kind kind = {.gather = keep_result, .outlives_session = true};
    struct front *front = call->front;
    struct result result = {0};
    const struct result *address = &result;
    ENSURE(call->session->is_on_copies);
    const size_t pending_count = front->pending_pool.in_use;
    struct pending *pending = pending_begin_apart(front, &kind);
    pending->command = call->session->last_command; /* labels the keyspace events */
    pending->extra = blob_copy(&front->blobs, view_of((const void *)&address, sizeof(struct result *)));
    pending_submit(front, pending, 0, operation);
    ENSURE(front->pending_pool.in_use == pending_count); /* the port has answered */
    return result;
}

struct result call_apply_command(struct call *call, enum operation_kind kind, const struct view *arguments,
                                 size_t count) {
    struct buffer *encoded = &call->front->encoding;
    buffer_clear(encoded);
    type_arguments_encode(encoded, arguments, count, call_protocol(call));
    return call_apply(call, &(struct operation){.kind = kind, .key = arguments[1], .value = buffer_view(encoded)});
}

void call_fail(struct call *call, struct view error) {
    if (!call->has_failed) {
        call_error(call, error);
    }
    call->has_failed = true;
}

void call_fail_limit(struct call *call, struct view error) {
    call->front->has_met_limit = true;
    call_fail(call, error);
}

bool call_check(struct call *call, const struct result *result) {
    if (!outcome_is_good(result->outcome)) {
        call_fail(call, outcome_text(result->outcome, result->detail));
    }
    return outcome_is_good(result->outcome);
}

bool call_check_reply(struct call *call, const struct result *result) {
    if (!call_check(call, result)) {
        return false;
    }
    const bool is_error = view_starts_with(result->object, VIEW("-"));
    if (is_error) {
        call_fail(call, view_slice(result->object, 1, view_find(result->object, '\r') - 1));
    }
    return !is_error;
}

bool key_write(struct call *call, const struct operation *operation) {
    const struct result result = call_apply(call, operation);
    return call_check(call, &result);
}

const struct value *key_read(struct call *call, struct view key, struct object *ret_object) {
    const struct result result = call_apply(call, &(struct operation){.kind = OPERATION_READ, .key = key});
    struct object object = object_empty();
    if (!call_check(call, &result)) {
        return NULL;
    }
    if (result.object.size > 0 && !object_decode(result.object, call->turn->arena, &object)) {
        call_fail(call, VIEW(ERROR_UNREADABLE_KEY));
        return NULL;
    }
    if (ret_object != NULL) {
        *ret_object = object;
    }
    return object_shown(&object, call->turn->wall, call->turn->arena);
}
