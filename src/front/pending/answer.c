#include "front/pending/answer.h"

#include "front/monitoring/latency.h"
#include "types/type_call.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/resp/resp_writer.h"

/* Whether the client has sent anything behind the command. */
static bool is_followed(const struct pending *pending) {
    const struct session *session = pending != NULL ? pending->session : NULL;
    return session != NULL && !session->is_on_copies &&
           (pending->next != NULL || session->received_bytes > session->order.begun_until);
}

/* In Redis, NOREPLICAS holds for all writes alike, so go-redis sends a whole pipeline again if its first reply has that
 * code. Here the writes behind it may succeed, and would then be repeated. No library acts on NOQUORUM. */
static struct view with_safe_code(const struct answer *answer, struct view text) {
    const struct view unsafe = VIEW("NOREPLICAS ");
    const struct view safe = VIEW("NOQUORUM ");
    if (!view_starts_with(text, unsafe) || !is_followed(answer->pending)) {
        return text;
    }
    const struct view reason = view_from(text, unsafe.size);
    uint8_t *changed = arena_take(answer->arena, safe.size + reason.size);
    view_store(view_store(changed, safe), reason);
    return view_of(changed, safe.size + reason.size);
}

void answer_error(struct answer *answer, struct view text) {
    text = with_safe_code(answer, text);
    latency_error(answer->front, text);
    resp_write_error(answer->reply, text);
}

void answer_limit_error(struct answer *answer, struct view text) {
    answer->front->has_met_limit = true;
    answer_error(answer, text);
}

void answer_count_limit(struct answer *answer, struct view text) {
    answer->front->has_met_limit = true;
    answer_count_failure(answer, OUTCOME_REFUSED, text);
}

void answer_relay(struct answer *answer, struct view reply) {
    if (reply.size > 0 && reply.data[0] == '-') {
        latency_error(answer->front, view_slice(reply, 1, view_find(reply, '\r') - 1));
    }
    resp_write_raw(answer->reply, reply);
}

struct view outcome_text(enum outcome outcome, struct view detail) {
    if (detail.size > 0 && !outcome_is_good(outcome)) {
        return detail;
    }
    switch (outcome) {
    case OUTCOME_NOREPLICAS:
        return VIEW("NOREPLICAS too few of the key's replicas are reachable; nothing was done");
    case OUTCOME_INDOUBT:
        return VIEW(
            "INDOUBT the write may or may not have been applied: too few of the key's replicas confirmed it in time");
    case OUTCOME_NOQUORUM:
        return VIEW("NOQUORUM too few of the key's replicas answered in time");
    case OUTCOME_BUSY:
        return VIEW("BUSY the node is overloaded or at its memory-limit; nothing was done. Retry shortly");
    case OUTCOME_REFUSED:
        return VIEW("ERR the request was refused without a reason");
    case OUTCOME_DONE:
    case OUTCOME_UNCHANGED:
        break;
    }
    return VIEW("ERR internal error: the operation ended with an unknown outcome");
}

bool answer_is_good(struct answer *answer) {
    if (outcome_is_good(answer->result->outcome)) {
        return true;
    }
    answer_error(answer, outcome_text(answer->result->outcome, answer->result->detail));
    return false;
}

/* How bad: an uncertain write before everything, then what is most particular. */
static int outcome_rank(enum outcome outcome) {
    switch (outcome) {
    case OUTCOME_INDOUBT:
        return 5;
    case OUTCOME_REFUSED:
        return 4;
    case OUTCOME_NOREPLICAS:
        return 3;
    case OUTCOME_NOQUORUM:
        return 2;
    case OUTCOME_BUSY:
        return 1;
    case OUTCOME_DONE:
    case OUTCOME_UNCHANGED:
        break;
    }
    return 0;
}

void answer_count(struct answer *answer) {
    struct pending *pending = answer->pending;
    enum outcome outcome = answer->result->outcome;
    pending->tally.done += outcome == OUTCOME_DONE ? 1 : 0;
    if (!outcome_is_good(outcome)) {
        answer_count_failure(answer, outcome, answer->result->detail);
    }
}

void answer_count_failure(struct answer *answer, enum outcome outcome, struct view detail) {
    struct pending *pending = answer->pending;
    pending->tally.failed++;
    if (outcome_rank(outcome) > outcome_rank(pending->tally.worst)) {
        pending->tally.worst = outcome;
        blob_give(&answer->front->blobs, &pending->detail);
        pending->detail = blob_copy(&answer->front->blobs, detail);
    }
}

bool answer_all_good(struct answer *answer) {
    struct pending *pending = answer->pending;
    if (pending->tally.failed == 0) {
        return true;
    }
    bool is_write = operation_writes_key(&pending->kind->operation);
    if (is_write && pending->tally.done > 0 && pending->tally.worst != OUTCOME_INDOUBT) {
        answer_error(answer, VIEW("INDOUBT some of the keys were written and others were not"));
    } else {
        answer_error(answer, outcome_text(pending->tally.worst, blob_view(&pending->detail)));
    }
    return false;
}

static bool decode_object(struct view bytes, struct arena *arena, struct object *ret_object) {
    if (bytes.size == 0) {
        *ret_object = object_empty();
        return true;
    }
    return object_decode(bytes, arena, ret_object);
}

bool answer_object(struct answer *answer, struct object *ret_object) {
    if (decode_object(answer->result->object, answer->arena, ret_object)) {
        return true;
    }
    answer_error(answer, VIEW(ERROR_UNREADABLE_KEY));
    return false;
}

bool answer_shown(struct answer *answer, const struct value **ret_value) {
    struct object object;
    if (!answer_object(answer, &object)) {
        return false;
    }
    *ret_value = object_shown(&object, answer->wall, answer->arena);
    return true;
}

bool answer_string(struct answer *answer, const struct value **ret_value) {
    if (!answer_shown(answer, ret_value)) {
        return false;
    }
    if (*ret_value != NULL && value_is_element(*ret_value)) {
        answer_error(answer, VIEW(TYPE_WRONG));
        return false;
    }
    return true;
}

const struct value *answer_count_shown(struct answer *answer) {
    struct object object;
    answer_count(answer);
    if (!outcome_is_good(answer->result->outcome)) {
        return NULL;
    }
    if (!decode_object(answer->result->object, answer->arena, &object)) {
        answer_count_failure(answer, OUTCOME_REFUSED, VIEW(ERROR_UNREADABLE_KEY));
        return NULL;
    }
    return object_shown(&object, answer->wall, answer->arena);
}

void finish_with_ok(struct answer *answer) {
    if (answer_is_good(answer)) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    }
}

void finish_with_done(struct answer *answer) {
    if (answer_is_good(answer)) {
        resp_write_integer(answer->reply, answer->result->outcome == OUTCOME_DONE ? 1 : 0);
    }
}

void finish_with_bulk(struct answer *answer) {
    if (answer_is_good(answer)) {
        resp_write_bulk(answer->reply, answer->result->object);
    }
}

void finish_with_integer(struct answer *answer) {
    if (!answer_is_good(answer)) {
        return;
    }
    const struct view reply = answer->result->object;
    int64_t number = 0;
    if (reply.size > 3 && reply.data[0] == ':' && view_to_int64(view_slice(reply, 1, reply.size - 3), &number)) {
        resp_write_integer(answer->reply, number);
    } else {
        answer_error(answer, VIEW(ERROR_UNREADABLE_KEY));
    }
}

void finish_with_reply(struct answer *answer) {
    if (answer_is_good(answer)) {
        answer_relay(answer, answer->result->object);
    }
}
