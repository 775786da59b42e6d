/* OBJECT and MEMORY USAGE: how a value is kept, told in Redis' words where these say something true here. */
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "types/type_call.h"
#include "version/object_codec.h"

/* The first step reads the key's object. A second one is needed if that has only the header of a collection part. */
static bool next_encoding(struct answer *answer, struct operation *ret_operation) {
    struct buffer *encoded = &answer->front->encoding;
    struct view key = arena_copy(answer->arena, blob_view(&answer->pending->key));
    if (answer->pending->answered > 1 || answer->result->outcome != OUTCOME_DONE ||
        !object_bytes_have_collection(answer->result->object)) {
        return false;
    }
    buffer_clear(encoded);
    type_arguments_encode(encoded, (struct view[]){VIEW("gramme.encoding"), key}, 2, answer->pending->protocol);
    *ret_operation = (struct operation){.kind = OPERATION_QUERY, .key = key, .value = buffer_view(encoded)};
    return true;
}

static void finish_encoding(struct answer *answer) {
    struct object object;
    if (!answer_is_good(answer)) {
        return;
    }
    if (answer->pending->answered > 1) {
        answer_relay(answer, answer->result->object);
    } else if (answer_object(answer, &object)) {
        type_encoding(&(struct type_call){.object = &object,
                                          .now = answer->wall,
                                          .arena = answer->arena,
                                          .reply = answer->reply,
                                          .protocol = answer->pending->protocol});
    }
}

static void write_number(struct answer *answer, const struct value *value, int64_t number) {
    if (value == NULL) {
        resp_write_null(answer->reply, answer->pending->protocol);
    } else {
        resp_write_integer(answer->reply, number);
    }
}

static void finish_refcount(struct answer *answer) {
    const struct value *value;
    if (answer_is_good(answer) && answer_shown(answer, &value)) {
        write_number(answer, value, 1);
    }
}

/* A read reaches only some replicas, and they remember it only in memory and for eviction. Any number would make a busy
 * key look unused, and a clean-up job would delete it. */
static void finish_use(struct answer *answer) {
    const struct value *value;
    if (!answer_is_good(answer) || !answer_shown(answer, &value)) {
        return;
    }
    if (value == NULL) {
        resp_write_null(answer->reply, answer->pending->protocol);
    } else {
        answer_error(answer, VIEW("ERR OBJECT IDLETIME and FREQ are not supported: no node sees all reads of a key; to "
                                  "remove unused keys, use a TTL with GETEX, or a maxmemory-policy"));
    }
}

static const struct pending_kind use_kind = {.finish = finish_use};
static const struct pending_kind encoding_kind = {.next = next_encoding, .finish = finish_encoding, .is_alone = true};
static const struct pending_kind refcount_kind = {.finish = finish_refcount};
static const struct pending_kind usage_kind = {.finish = finish_with_reply};

static void read_key(struct call *call, const struct pending_kind *kind) {
    call_submit(call, kind, 0, &(struct operation){.kind = OPERATION_READ, .key = call->arguments[2]});
}

void run_object_encoding(struct call *call) {
    struct view key = call->arguments[2];
    if (call_key_fits(call, key) && !call_must_wait_alone(call)) {
        struct pending *pending = pending_begin(call->front, call->session, &encoding_kind, 1);
        pending->key = blob_copy(&call->front->blobs, key);
        pending_submit(call->front, pending, 0, &(struct operation){.kind = OPERATION_READ, .key = key});
    }
}

void run_object_refcount(struct call *call) {
    read_key(call, &refcount_kind);
}

/* OBJECT IDLETIME and OBJECT FREQ */
void run_object_use(struct call *call) {
    read_key(call, &use_kind);
}

/* MEMORY USAGE key [SAMPLES count]: the count is ignored. */
void run_memory_usage(struct call *call) {
    int64_t samples;
    if (call->count == 3) {
        read_whole_value(call, &usage_kind, call->arguments[2], VIEW("gramme.usage"));
    } else if (call->count != 5 || !call_is(call, 3, VIEW("samples"))) {
        call_syntax_error(call);
    } else if (call_integer(call, 4, &samples)) {
        if (samples < 0) {
            call_syntax_error(call);
        } else {
            read_whole_value(call, &usage_kind, call->arguments[2], VIEW("gramme.usage"));
        }
    }
}
