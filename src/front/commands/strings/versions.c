/* GRAMME.GET, GRAMME.PUT, GRAMME.DEL: siblings, causal contexts and quorums of one's own (Dynamo, sections 4.4, 5). A
 * read tells a context and every live value; a write names the context that it follows, replaces what that context has
 * seen and leaves the rest, and is answered with the context to write with next. GRAMME.HGET and GRAMME.HSET do the
 * same for a field of a hash, whose contexts are of that field alone. */
#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "front/pending/answer.h"
#include "types/collection.h"
#include "types/type_call.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "version/token.h"

/* ---- reading ---- */

/* Of a field: with its name behind it, so that no other field's context is good for it. */
static struct view token_key(struct view key, struct view field, struct arena *arena) {
    size_t most = VARINT_BYTES_MOST + key.size + field.size;
    struct buffer joined = {.data = arena_take(arena, most), .capacity = most};
    write_sized(&joined, key);
    write_bytes(&joined, field);
    return buffer_view(&joined);
}

/* False, with the error written, when the key is a collection: a context of all of it would say too much. */
static bool is_string(struct answer *answer, const struct object *object) {
    const struct value *shown = object_shown(object, answer->wall, answer->arena);
    if (shown == NULL || !value_is_element(shown)) {
        return true;
    }
    answer_error(answer, value_kind(shown) == VALUE_FIELD
                             ? VIEW("WRONGTYPE the key holds a hash; use GRAMME.HGET to read the siblings of a field")
                             : VIEW("WRONGTYPE the key holds a collection; use GRAMME.EXPLAIN to inspect it"));
    return false;
}

static bool siblings_fit(struct answer *answer, const struct object *siblings) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < siblings->value_count; i++) {
        bytes += siblings->values[i].bytes.size;
    }
    if (bytes > LIMIT_OUTPUT_BYTES) {
        answer_limit_error(answer, VIEW("ERR the values together are longer than 64 MiB, the limit for one reply"));
        return false;
    }
    return true;
}

static struct view token_of(struct answer *answer, const struct context *context) {
    return token_encode(&answer->front->options.secrets, blob_view(&answer->pending->key), context, answer->arena);
}

static void finish_get(struct answer *answer) {
    struct object object;
    if (!answer_is_good(answer) || !answer_object(answer, &object) || !is_string(answer, &object)) {
        return;
    }
    struct object siblings = object_siblings(&object, answer->wall, answer->arena);
    struct context past = object_past(&object, answer->arena);
    if (!siblings_fit(answer, &siblings)) {
        return;
    }
    answer->front->statistics.keyspace_hits += siblings.value_count > 0 ? 1 : 0;
    answer->front->statistics.keyspace_misses += siblings.value_count > 0 ? 0 : 1;
    if (object_is_absent(&object)) {
        resp_write_null_array(answer->reply, answer->pending->protocol);
        return;
    }
    resp_write_array(answer->reply, 1 + (size_t)siblings.value_count);
    resp_write_bulk(answer->reply, token_of(answer, &past));
    for (uint32_t i = 0; i < siblings.value_count; i++) {
        resp_write_bulk(answer->reply, siblings.values[i].bytes);
    }
}

static const struct pending_kind get_kind = {.finish = finish_get};

/* The coordinator has read the field from a collection part (apply/field_read.h). */
static bool decode_siblings(struct answer *answer, struct siblings *siblings) {
    struct reader context = reader_of(answer->result->context);
    struct reader values = reader_of(answer->result->object);
    while (reader_left(&values) > 0 && !values.failed) {
        siblings->values = arena_grow(answer->arena, siblings->values, siblings->count, sizeof(*siblings->values));
        siblings->values[siblings->count++] = read_sized(&values);
    }
    if (values.failed || !context_decode(&context, answer->arena, &siblings->context)) {
        answer_error(answer, VIEW("IOERR the data stored under this key cannot be read"));
        return false;
    }
    return true;
}

/* The pending command's key is that of token_key(). */
static bool find_siblings(struct answer *answer, struct siblings *siblings) {
    struct object object;
    struct reader kept = reader_of(blob_view(&answer->pending->key));
    (void)read_sized(&kept);
    if (!answer_object(answer, &object)) {
        return false;
    }
    const struct value *shown = object_shown(&object, answer->wall, answer->arena);
    if (shown != NULL && value_kind(shown) != VALUE_FIELD) {
        answer_error(answer, VIEW(TYPE_WRONG));
        return false;
    }
    *siblings = siblings_of_field(&object, read_bytes(&kept, reader_left(&kept)), answer->wall, answer->arena);
    return true;
}

static void finish_hget(struct answer *answer) {
    struct siblings siblings = {0};
    bool is_from_part = answer->result->context.size > 0;
    if (!answer_is_good(answer) || !(is_from_part ? decode_siblings : find_siblings)(answer, &siblings)) {
        return;
    }
    answer_count_hit(answer, siblings.count > 0);
    if (siblings.count == 0) {
        resp_write_null_array(answer->reply, answer->pending->protocol);
        return;
    }
    resp_write_array(answer->reply, 1 + (size_t)siblings.count);
    resp_write_bulk(answer->reply, token_of(answer, &siblings.context));
    for (uint32_t i = 0; i < siblings.count; i++) {
        resp_write_bulk(answer->reply, siblings.values[i]);
    }
}

static const struct pending_kind hget_kind = {.finish = finish_hget};

/* A leader compares and repairs R copies only for a read that names R. */
static bool read_read_options(struct call *call, size_t first, struct operation *operation) {
    operation->read_quorum = key_leader_read_quorum(call->front, operation->key);
    for (size_t i = first; i < call->count; i += 2) {
        bool is_primary = call_is(call, i, VIEW("pr"));
        if (i + 1 == call->count || (!is_primary && !call_is(call, i, VIEW("r")))) {
            call_syntax_error(call);
            return false;
        }
        if (!call_quorum(call, i, is_primary ? &operation->primary_read_quorum : &operation->read_quorum)) {
            return false;
        }
    }
    return true;
}

void run_gramme_get(struct call *call) {
    struct operation operation = {.kind = OPERATION_READ, .key = call->arguments[1]};
    if (read_read_options(call, 2, &operation)) {
        call_submit_keeping(call, &get_kind, operation.key, &operation);
    }
}

void run_gramme_hget(struct call *call) {
    struct operation operation = {.kind = OPERATION_READ, .key = call->arguments[1]};
    if (read_read_options(call, 3, &operation)) {
        struct view key = token_key(operation.key, call->arguments[2], call->turn->arena);
        operation.value = key;
        call_submit_keeping(call, &hget_kind, key, &operation);
    }
}

/* ---- writing ---- */

static void finish_put(struct answer *answer) {
    struct context context;
    struct reader reader = reader_of(answer->result->context);
    if (!answer_is_good(answer)) {
        return;
    }
    if (!context_decode(&reader, answer->arena, &context) || !reader_finished(&reader)) {
        answer_error(
            answer,
            VIEW("ERR the write succeeded, but its context could not be decoded; read the key to get a context"));
        return;
    }
    resp_write_bulk(answer->reply, token_of(answer, &context));
}

static const struct pending_kind put_kind = {.finish = finish_put};

/* The owner of the key answers with a reply: the error, if it is one. */
static void finish_hset(struct answer *answer) {
    struct view told = answer->result->object;
    if (answer->result->outcome == OUTCOME_DONE && told.size > 0 && told.data[0] == '-') {
        answer_relay(answer, told);
    } else {
        finish_put(answer);
    }
}

static const struct pending_kind hset_kind = {.finish = finish_hset};

/* Leaves the context encoded in the front's buffer. */
static bool read_context(struct call *call, size_t argument, struct view key, struct operation *operation) {
    struct context context;
    struct buffer *encoding = &call->front->encoding;
    if (!token_decode(&call->front->options.secrets, key, call->arguments[argument], call->turn->arena, &context)) {
        call_error(call, VIEW("ERR invalid context: it was not issued by this cluster for this key; read the key to "
                              "get a valid one"));
        return false;
    }
    buffer_clear(encoding);
    context_encode(encoding, &context);
    operation->context = buffer_view(encoding);
    return true;
}

/* A request can widen its keyspace's scope, but not narrow it. */
static bool read_scope(struct call *call, size_t argument, struct operation *operation) {
    if (!call_is(call, argument, view_of_string(write_scope_names[WRITE_SCOPE_ALL_REGIONS]))) {
        call_error(call, VIEW("ERR SCOPE must be all-regions"));
        return false;
    }
    operation->awaits_all_regions = front_has_other_regions(call->front);
    return true;
}

/* `key`: as its contexts name it. */
static bool read_write_options(struct call *call, size_t first, struct view key, struct operation *operation) {
    bool may_expire = operation->kind == OPERATION_PUT && (operation->flags & OPERATION_TOMBSTONE) == 0;
    for (size_t i = first; i < call->count; i += 2) {
        bool is_good = false;
        if (i + 1 == call->count) {
            call_syntax_error(call);
        } else if (call_is(call, i, VIEW("context"))) {
            is_good = read_context(call, i + 1, key, operation);
        } else if (call_is(call, i, VIEW("w"))) {
            is_good = call_quorum(call, i, &operation->write_quorum);
        } else if (call_is(call, i, VIEW("pw"))) {
            is_good = call_quorum(call, i, &operation->primary_write_quorum);
        } else if (call_is(call, i, VIEW("scope"))) {
            is_good = read_scope(call, i + 1, operation);
        } else if (may_expire && call_is(call, i, VIEW("ex"))) {
            is_good = call_expiry(call, i + 1, TIME_SECONDS, &operation->expires_at_ms);
        } else if (may_expire && call_is(call, i, VIEW("px"))) {
            is_good = call_expiry(call, i + 1, 0, &operation->expires_at_ms);
        } else {
            call_syntax_error(call);
        }
        if (!is_good) {
            return false;
        }
    }
    uint8_t *least = &call->session->least_quorum; /* for WAIT */
    bool asks = operation->write_quorum != 0 && (*least == 0 || operation->write_quorum < *least);
    *least = asks ? operation->write_quorum : *least;
    return true;
}

void run_gramme_put(struct call *call) {
    struct operation operation = {
        .kind = OPERATION_PUT,
        .key = call->arguments[1],
        .value = call->arguments[2],
    };
    if (read_write_options(call, 3, operation.key, &operation)) {
        call_submit_keeping(call, &put_kind, operation.key, &operation);
    }
}

void run_gramme_hset(struct call *call) {
    struct operation operation = {.kind = OPERATION_UPDATE, .key = call->arguments[1]};
    struct view key = token_key(operation.key, call->arguments[2], call->turn->arena);
    struct buffer command = {0};
    if (!read_write_options(call, 4, key, &operation)) {
        return;
    }
    type_arguments_encode(&command,
                          (struct view[]){VIEW("gramme.hset"), operation.key, call->arguments[2], call->arguments[3]},
                          4, call_protocol(call));
    operation.value = arena_adopt(call->turn->arena, &command);
    call_submit_keeping(call, &hset_kind, key, &operation);
}

void run_gramme_del(struct call *call) {
    struct operation operation = {
        .kind = OPERATION_PUT,
        .flags = OPERATION_TOMBSTONE,
        .key = call->arguments[1],
    };
    if (read_write_options(call, 2, operation.key, &operation)) {
        call_submit_keeping(call, &put_kind, operation.key, &operation);
    }
}
