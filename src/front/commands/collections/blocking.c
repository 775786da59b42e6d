#include "front/commands/collections/blocking.h"

#include "base/text/float_text.h"
#include "base/mutant.h"
#include "front/pending/answer.h"
#include "front/transactions/joint.h"
#include "ring/database.h"
#include "types/type_call.h"
#include "wire/transactions/script_message.h"

struct blocking blocking_for(const struct call *call, uint64_t time_ns, enum value_type kind) {
    const struct batch *batch = call->session->batch;
    bool is_for_ever = time_ns == 0 || time_ns > UINT64_MAX - call->turn->now.ns;
    return (struct blocking){
        /* Nobody waits inside EXEC. */
        .may_wait = !call->session->is_on_copies && (batch == NULL || !batch->is_running),
        .kind = kind,
        .own_keys = call->session->filled_keys,
        .until = {is_for_ever ? 0 : call->turn->now.ns + time_ns},
    };
}

bool blocking_read(struct call *call, size_t argument, enum value_type kind, struct blocking *ret_blocking) {
    long double seconds;
    if (!float_read(call->arguments[argument], &seconds)) {
        call_error(call, VIEW("ERR timeout is not a float or out of range"));
        return false;
    }
    long double time_ms = seconds * 1000;
    if (time_ms < 0) {
        call_error(call, VIEW("ERR timeout is negative"));
        return false;
    }
    if (time_ms > (long double)INT64_MAX - (long double)call->turn->wall.ms) {
        call_error(call, VIEW("ERR timeout is out of range"));
        return false;
    }
    const long double most_s = (long double)(INT64_MAX / 2 / (int64_t)NS_PER_S); /* 146 years */
    uint64_t time_ns = (uint64_t)((seconds < most_s ? seconds : most_s) * (long double)NS_PER_S);
    *ret_blocking = blocking_for(call, time_ns == 0 && seconds > 0 ? 1 : time_ns, kind);
    return true;
}

static bool is_late(const struct front *front, const struct blocking *blocking) {
    return blocking->until.ns != 0 && front->now.ns >= blocking->until.ns;
}

bool blocking_skips_reply(struct answer *answer) {
    return blocking_of(answer->pending)->turn > 0 && answer->result->reason == REASON_WRONG_TYPE;
}

uint32_t blocking_step_flags(const struct answer *answer) {
    const struct blocking *blocking = blocking_of(answer->pending);
    return blocking->must_report || blocking->woken_by != 0 ? OPERATION_FOR_MOVE : 0;
}

/* ---- joint commands ---- */

/* The pending command keeps the encoded operation in `rest`. */
void blocking_make_joint(struct call *call, struct pending *pending) {
    const struct transaction_request request = joint_request(call);
    const struct operation operation = transaction_plan(&request).operation;
    struct buffer encoded = {0};
    operation_encode(&encoded, &operation);
    blob_give(&call->front->blobs, &pending->rest);
    pending->rest = blob_copy(&call->front->blobs, buffer_view(&encoded));
    buffer_release(&encoded);
    blocking_of(pending)->is_joint = true;
}

/* An addition in the same millisecond counts as new, unless that could drop the commands behind this one. Returns 0 if
 * nothing on that key counts as new. */
static uint64_t arrival_ms(const struct answer *answer, struct view key) {
    const struct blocking *blocking = blocking_of(answer->pending);
    const struct session *session = answer->pending->session;
    const bool is_first_try = blocking->may_wait && blocking->turn == 0 && !blocking->has_met_new_items;
    return is_first_try && session != NULL && (blocking->own_keys & key_bit(key)) == 0
               ? session->last_input_wall.ms + (session->has_more ? 1 : 0)
               : 0;
}

/* A move takes only from its first key. */
static struct view with_arrivals(const struct answer *answer, struct view payload) {
    struct script_message message;
    const bool is_valid = script_message_decode(payload, answer->arena, &message);
    ENSURE(is_valid);
    struct view *arrivals = ARENA_ARRAY(answer->arena, struct view, message.key_count);
    message.arguments = arrivals;
    message.argument_count = blocking_of(answer->pending)->is_move ? 1 : message.key_count;
    for (size_t i = 0; i < message.argument_count; i++) {
        const uint64_t ms =
            htole64(arrival_ms(answer, database_stored(message.database, message.keys[i], answer->arena)));
        arrivals[i] = arena_copy(answer->arena, view_of(&ms, sizeof(ms)));
    }
    buffer_clear(&answer->front->encoding);
    script_message_encode(&answer->front->encoding, &message);
    return arena_copy(answer->arena, buffer_view(&answer->front->encoding));
}

struct operation blocking_joint_attempt(const struct answer *answer) {
    const struct blocking *blocking = blocking_of(answer->pending);
    struct reader reader = reader_of(arena_copy(answer->arena, blob_view(&answer->pending->rest)));
    struct operation operation;
    const bool is_valid = operation_decode(&reader, &operation);
    ENSURE(is_valid);
    operation.flags |= blocking_step_flags(answer);
    if (blocking->may_wait && blocking->turn == 0 && !blocking->has_met_new_items && blocking->kind != VALUE_ENTRY) {
        operation.value = with_arrivals(answer, operation.value);
    }
    return operation;
}

bool blocking_found_nothing(const struct answer *answer) {
    const struct view reply = answer->result->object;
    return view_equal(reply, VIEW("*-1\r\n")) || view_equal(reply, VIEW("$-1\r\n")) || view_equal(reply, VIEW("_\r\n"));
}

bool blocking_met_other_type(const struct answer *answer) {
    return blocking_of(answer->pending)->turn > 0 && view_starts_with(answer->result->object, VIEW("-WRONGTYPE"));
}

/* ---- clients that have left ---- */

enum client_presence blocking_client_presence(const struct front *front, const struct pending *pending) {
    const struct front_port *port = &front->port;
    return port->driver.session_presence != NULL ? port->driver.session_presence(port->driver.self, pending->session)
                                                 : CLIENT_CONNECTED;
}

static bool has_lost_client(const struct front *front, struct pending *pending) {
    const struct blocking *blocking = blocking_of(pending);
    if (pending->session == NULL) {
        return true;
    }
    if (!blocking->may_wait || MUTANT(ABSENT_WORKER_TAKES)) {
        return false;
    }
    const enum client_presence presence = blocking_client_presence(front, pending);
    const bool has_left = presence == CLIENT_GONE || pending->session->has_timed_out;
    return blocking->turn > 0 || blocking->has_met_new_items ? presence != CLIENT_CONNECTED
                                                             : has_left && !pending->session->has_more;
}

bool blocking_check_abandoned(const struct front *front, struct pending *pending) {
    struct blocking *blocking = blocking_of(pending);
    blocking->is_abandoned = blocking->is_abandoned || has_lost_client(front, pending);
    blocking->is_over = blocking->is_over || blocking->is_abandoned;
    return blocking->is_abandoned;
}

void blocking_set_arrival(const struct answer *answer, struct operation *operation) {
    ENSURE(operation->kind == OPERATION_UPDATE);
    operation->update.arrival_ms = arrival_ms(answer, operation->key);
}

bool blocking_note_new_items(const struct answer *answer) {
    const bool has_met =
        answer->result->reason == REASON_NEW_ITEMS ||
        (blocking_of(answer->pending)->is_joint && view_equal(answer->result->object, VIEW(NEW_ITEMS_REPLY)));
    blocking_of(answer->pending)->has_met_new_items |= has_met;
    return has_met;
}

/* ---- being told ---- */

static struct pending *find_blocked(const struct front *front, uint64_t session_id) {
    MAP_FOR_EACH_MATCH (struct pending, pending, blocked, &front->blocked, session_id) {
        if (pending->session_id == session_id) {
            return pending;
        }
    }
    return NULL;
}

static void go_on(struct front *front, struct pending *pending, const struct answer *told) {
    struct session *session = pending->session;
    bool had_output = buffer_size(&session->output) > 0;
    const struct result nothing = {.outcome = OUTCOME_DONE};
    struct answer answer = {.front = front, .result = &nothing, .wall = told->wall, .arena = told->arena};
    pending_wake(front, pending, &answer);
    session_told(front, session, had_output);
}

static bool is_reply(const struct result *result, enum wait_reply reply) {
    const uint8_t text[] = {':', (uint8_t)('0' + reply), '\r', '\n'};
    return view_equal(result->object, view_of(text, sizeof(text)));
}

/* Of a question that belongs to no session: whose it is stands in its `session_id`, the turn in `option`. Once it is
 * answered, `option` is 1 if somebody else should hear the answer. */
static void gather_told(struct answer *answer) {
    struct front *front = answer->front;
    struct pending *pending = find_blocked(front, answer->pending->session_id);
    struct blocking *blocking = pending == NULL ? NULL : blocking_of(pending);
    const bool has_place = is_reply(answer->result, WAIT_OVER_IN_PLACE);
    bool is_there = !is_reply(answer->result, WAIT_OVER) && !has_place;
    bool went_on = blocking == NULL || blocking->turn != answer->pending->option;
    bool is_unwanted = went_on || blocking_check_abandoned(front, pending);
    answer->pending->option = is_unwanted && (is_there || has_place) && answer->result->outcome == OUTCOME_DONE ? 1 : 0;
    if (went_on) {
        return;
    }
    blocking->left--;
    blocking->must_report = blocking->must_report || is_reply(answer->result, WAIT_WOKEN_FOR_MOVE);
    blocking->has_place = blocking->has_place || has_place;
    blocking->woken_by |= is_reply(answer->result, WAIT_WOKEN_FIRST) ? key_bit(blob_view(&answer->pending->key)) : 0;
    blocking->has_failed = blocking->has_failed || answer->result->outcome != OUTCOME_DONE;
    if (blocking->is_asking) {
        blocking->was_woken = blocking->was_woken || is_there || blocking->left == 0;
    } else if (is_there || blocking->left == 0) {
        blocking->turn++;
        blocking->is_renewing = !is_there && blocking->has_place && !blocking->has_failed;
        blocking->is_over = blocking->is_over || blocking->is_abandoned || (!is_there && is_late(front, blocking));
        go_on(front, pending, answer);
    }
}

/* Its client has something else, or is gone: another may have waited behind it. */
static bool pass_on(struct answer *answer, struct operation *ret_operation) {
    struct pending *told = answer->pending;
    if (told->option == 0 || told->answered > 1) {
        return false;
    }
    *ret_operation = (struct operation){
        .kind = OPERATION_WAIT_FOR_ITEM,
        .key = arena_copy(answer->arena, blob_view(&told->key)),
        .value = arena_copy(answer->arena, blob_view(&told->extra)),
        .wait_for_item.waiter = (int64_t)told->session_id,
    };
    return true;
}

static void finish_told(struct answer *answer) {
    (void)answer; /* it has no client */
}

static const struct pending_kind told_kind = {
    .gather = gather_told,
    .next = pass_on,
    .finish = finish_told,
    .outlives_session = true,
};

/* ---- asking ---- */

static uint32_t turn_ms(const struct front *front, const struct blocking *blocking) {
    uint64_t most_ms = front->options.deadline_ms / 2;
    most_ms = most_ms < BLOCKING_TURN_MS ? most_ms : BLOCKING_TURN_MS;
    most_ms = blocking->sleep_ms_max != 0 && blocking->sleep_ms_max < most_ms ? blocking->sleep_ms_max : most_ms;
    if (blocking->until.ns != 0) {
        uint64_t left_ms = (blocking->until.ns - front->now.ns + NS_PER_MS - 1) / NS_PER_MS;
        most_ms = left_ms < most_ms ? left_ms : most_ms;
    }
    return (uint32_t)most_ms;
}

static struct view question(struct answer *answer, const struct blocking *blocking) {
    uint8_t kind[DECIMAL_BYTES_MOST];
    struct buffer *encoded = &answer->front->encoding;
    struct view arguments[] = {
        VIEW("gramme.ready"), {0}, view_of(kind, (size_t)(decimal_store(kind, blocking->kind) - kind))};
    buffer_clear(encoded);
    type_arguments_encode(encoded, arguments, 3, 2);
    return arena_copy(answer->arena, buffer_view(encoded));
}

static const struct pending_kind report_kind = {.finish = finish_told, .outlives_session = true};

void blocking_report_done(struct answer *answer, struct view key) {
    const struct blocking *blocking = blocking_of(answer->pending);
    const bool passes_turn_on = blocking->must_report || blocking->is_abandoned || blocking->has_place;
    if (!passes_turn_on && (blocking->woken_by & key_bit(key)) == 0) {
        return;
    }
    const struct operation report = {
        .kind = OPERATION_WAIT_FOR_ITEM,
        .key = key,
        .value = passes_turn_on ? question(answer, blocking) : (struct view){0},
        .wait_for_item.waiter = (int64_t)answer->pending->session_id,
    };
    pending_submit(answer->front, pending_begin_apart(answer->front, &report_kind), 0, &report);
}

bool blocking_begin(struct answer *answer, const struct view *keys, uint32_t count) {
    struct view *questions = ARENA_ARRAY(answer->arena, struct view, count);
    struct view same = question(answer, blocking_of(answer->pending));
    for (uint32_t i = 0; i < count; i++) {
        questions[i] = same;
    }
    return blocking_begin_with(answer, keys, questions, count);
}

/* After a question that fails the keys are tried again. Where R is 1 both may end within the step, and then no time
 * passes in which anything could get better: the shard would do nothing else for ever. */
static bool asks_in_vain(const struct front *front, struct blocking *blocking) {
    enum { VAIN_TURNS_MOST = 3 };
    bool was_vain = blocking->has_failed && blocking->asked.ns == front->now.ns;
    blocking->vain_turns = was_vain ? blocking->vain_turns + 1 : 0;
    blocking->has_failed = false;
    blocking->asked = front->now;
    return blocking->vain_turns == VAIN_TURNS_MOST;
}

bool blocking_begin_with(struct answer *answer, const struct view *keys, const struct view *questions, uint32_t count) {
    struct front *front = answer->front;
    struct pending *pending = answer->pending;
    struct blocking *blocking = blocking_of(pending);
    blocking->is_over = blocking->is_over || !blocking->may_wait || is_late(front, blocking);
    if (!blocking->is_over && asks_in_vain(front, blocking)) {
        answer_count_failure(answer, OUTCOME_BUSY, (struct view){0});
        blocking->is_over = true;
    }
    if (blocking->is_over) {
        return false;
    }
    uint32_t time_ms = turn_ms(front, blocking);
    uint32_t for_move = blocking->is_move ? OPERATION_FOR_MOVE : 0;
    blocking->since = blocking->turn == 0 ? front->now : blocking->since;
    const uint64_t waited_ms = (front->now.ns - blocking->since.ns) / NS_PER_MS + 1;
    blocking->woken_by = 0;
    blocking->has_place = false;
    blocking->is_renewing = false;
    blocking->turn++;
    blocking->must_report = blocking->must_report || for_move != 0;
    blocking->left = count;
    blocking->is_asking = true;
    blocking->was_woken = false;
    pending_sleep(front, pending);
    for (uint32_t i = 0; i < count; i++) {
        struct pending *told = pending_begin_apart(front, &told_kind);
        told->session_id = pending->session_id;
        told->option = blocking->turn;
        told->key = blob_copy(&front->blobs, keys[i]);
        told->extra = blob_copy(&front->blobs, questions[i]);
        pending_submit(front, told, 0,
                       &(struct operation){
                           .kind = OPERATION_WAIT_FOR_ITEM,
                           .flags = for_move,
                           .key = keys[i],
                           .value = questions[i],
                           .wait_for_item = {.timeout_ms = time_ms,
                                             .waited_ms = waited_ms < UINT32_MAX ? (uint32_t)waited_ms : UINT32_MAX,
                                             .waiter = (int64_t)pending->session_id},
                       });
    }
    blocking->is_asking = false;
    if (blocking->was_woken) {
        blocking->turn++;
        pending->is_asleep = false;
    } else {
        front->port.driver.session_wake(front->port.driver.self, pending->session); /* maybe it is to end */
    }
    return !blocking->was_woken;
}

/* ---- CLIENT UNBLOCK ---- */

bool blocking_end(struct front *front, uint64_t session_id, bool with_error, const struct turn *turn) {
    struct pending *pending = find_blocked(front, session_id);
    struct blocking *blocking = pending == NULL ? NULL : blocking_of(pending);
    if (blocking == NULL || blocking->is_over) {
        return false;
    }
    blocking->is_over = true;
    blocking->is_refused = with_error;
    if (pending->is_asleep) {
        blocking->turn++;
        go_on(front, pending, &(struct answer){.wall = turn->wall, .arena = turn->arena});
    }
    return true;
}

bool blocking_was_refused(struct answer *answer) {
    if (blocking_of(answer->pending)->is_abandoned) {
        answer->pending->session->is_closing = true;
        return true;
    }
    if (blocking_of(answer->pending)->is_refused) {
        answer_error(answer, VIEW("UNBLOCKED client unblocked via CLIENT UNBLOCK"));
    }
    return blocking_of(answer->pending)->is_refused;
}
