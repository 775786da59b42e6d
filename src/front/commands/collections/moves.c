/* Moves of one element between two keys: LMOVE, RPOPLPUSH, BLMOVE, BRPOPLPUSH and SMOVE. Each move is a transaction
 * (front/transactions/joint.h). A blocking move cannot lock its keys while it waits, so it tries such a transaction
 * whenever its source may have an item. */
#include "front/commands/collections/blocking.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/transactions/call_apply.h"
#include "types/type_call.h"
#include "wire/resp/resp_reader.h"

#define SOURCE_REMAINS "INDOUBT the element was added to the destination, but may still be in the source"

enum move_state { MOVE_TRIES, MOVE_EMPTY, MOVE_OVER };

/* A blocked move outwaits a source of another type, but fails on such a destination. A transaction reports both
 * alike, so the source's length is read, and only an attempt that follows a length above 0 may fail. */
enum source_check { SOURCE_UNCHECKED, SOURCE_IS_ASKED, SOURCE_HAD_ITEMS };

/* The start of the pending command's `extra`, followed by the source. Its only piece is the reply. */
struct move {
    struct blocking blocking;
    enum move_state state;
    enum source_check source_check;
    bool from_right;
    bool to_right;
};

/* ---- inside a transaction ---- */

static struct result apply_to_list(struct call *call, enum operation_kind kind, const char *command, size_t key,
                                   const struct view *argument) {
    const struct view arguments[] = {view_of_string(command), call->arguments[key],
                                     argument != NULL ? *argument : VIEW("")};
    return call_apply_command(call, kind, arguments, argument != NULL ? 3 : 2);
}

/* The push comes first, so that a list which is rotated keeps its TTL. */
static void move_item(struct call *call, const struct move *move) {
    const struct view index = move->from_right ? VIEW("-1") : VIEW("0");
    const struct result found = apply_to_list(call, OPERATION_QUERY, "lindex", 1, &index);
    const struct resp_reply *item;
    size_t consumed;
    if (!call_check_reply(call, &found)) {
        return;
    }
    const struct view reply = arena_copy(call->turn->arena, found.object);
    const bool is_valid =
        resp_read(&(struct resp_reader){0}, reply, call->turn->arena, &consumed, &item) == RESP_REPLY_READY;
    ENSURE(is_valid);
    if (item->kind != RESP_REPLY_NULL) {
        const struct result pushed =
            apply_to_list(call, OPERATION_UPDATE, move->to_right ? "rpush" : "lpush", 2, &item->text);
        if (call_check_reply(call, &pushed) &&
            !outcome_is_good(
                apply_to_list(call, OPERATION_UPDATE, move->from_right ? "rpop" : "lpop", 1, NULL).outcome)) {
            call_fail(call, VIEW(SOURCE_REMAINS));
        }
    }
    if (!call->has_failed) {
        resp_write_raw(call->reply, reply);
    }
}

/* ---- blocking moves ---- */

static struct move *move_of(struct pending *pending) {
    return (struct move *)(void *)pending->extra.data;
}

static struct view source_of(const struct answer *answer) {
    const struct view extra = blob_view(&answer->pending->extra);
    return arena_copy(answer->arena, view_slice(extra, sizeof(struct move), extra.size - sizeof(struct move)));
}

static void gather_move(struct answer *answer) {
    struct move *move = move_of(answer->pending);
    const struct view reply = answer->result->object;
    const enum source_check check = move->source_check;
    if (blocking_note_new_items(answer)) {
        return;
    }
    answer_count(answer);
    move->source_check = SOURCE_UNCHECKED;
    if (answer->pending->tally.failed > 0) {
        move->state = MOVE_OVER;
    } else if (check == SOURCE_IS_ASKED) {
        const bool has_items = view_starts_with(reply, VIEW(":")) && !view_equal(reply, VIEW(":0\r\n"));
        move->source_check = has_items ? SOURCE_HAD_ITEMS : SOURCE_UNCHECKED;
        move->state = has_items ? MOVE_TRIES : MOVE_EMPTY;
    } else if (check == SOURCE_UNCHECKED && blocking_met_other_type(answer)) {
        move->source_check = SOURCE_IS_ASKED;
    } else if (blocking_found_nothing(answer)) {
        move->state = MOVE_EMPTY;
    } else {
        move->state = MOVE_OVER;
        pending_add_piece(answer->front, answer->pending, reply);
    }
}

static struct operation length_of(struct answer *answer, struct view key) {
    struct buffer *encoded = &answer->front->encoding;
    buffer_clear(encoded);
    type_arguments_encode(encoded, (struct view[]){VIEW("llen"), key}, 2, answer->pending->protocol);
    return (struct operation){
        .kind = OPERATION_QUERY, .key = key, .value = arena_copy(answer->arena, buffer_view(encoded))};
}

static bool next_move(struct answer *answer, struct operation *ret_operation) {
    struct move *move = move_of(answer->pending);
    const struct view source = source_of(answer);
    if (move->state != MOVE_OVER && blocking_check_abandoned(answer->front, answer->pending)) {
        move->state = MOVE_OVER;
    }
    if (move->state == MOVE_EMPTY) {
        move->state = MOVE_TRIES;
        if (blocking_begin(answer, &source, 1)) {
            return false;
        }
    }
    if (move->state == MOVE_OVER || move->blocking.is_over) {
        blocking_report_done(answer, source);
        return false;
    }
    *ret_operation = move->source_check == SOURCE_IS_ASKED ? length_of(answer, source) : blocking_joint_attempt(answer);
    return true;
}

static void finish_move(struct answer *answer) {
    struct reader pieces = pending_pieces(answer->pending);
    if (!answer_all_good(answer)) {
        return;
    }
    if (reader_left(&pieces) > 0 && !blocking_of(answer->pending)->is_abandoned) {
        answer_relay(answer, read_sized(&pieces));
    } else if (blocking_was_refused(answer)) {
        return;
    } else if (move_of(answer->pending)->blocking.may_wait) {
        resp_write_null_array(answer->reply, answer->pending->protocol);
    } else {
        resp_write_null(answer->reply, answer->pending->protocol);
    }
}

static const struct pending_kind move_kind = {
    .gather = gather_move,
    .next = next_move,
    .finish = finish_move,
    .is_alone = true,
    .outlives_session = true,
};

static void begin_move(struct call *call, const struct move *move) {
    struct buffer *kept = &call->front->encoding;
    if (!call_key_fits(call, call->arguments[1]) || !call_key_fits(call, call->arguments[2])) {
        return;
    }
    if (call->session->is_on_copies) {
        move_item(call, move);
        return;
    }
    if (call_must_wait_alone(call)) {
        return;
    }
    buffer_clear(kept);
    write_bytes(kept, view_of(move, sizeof(*move)));
    write_bytes(kept, call->arguments[1]);
    struct pending *pending = pending_begin(call->front, call->session, &move_kind, 0);
    pending->extra = blob_copy(&call->front->blobs, buffer_view(kept));
    blocking_of(pending)->is_move = true;
    blocking_make_joint(call, pending);
    pending_begin_chain(call->front, pending, call->turn);
}

/* ---- the commands ---- */

static bool read_side(struct call *call, size_t argument, bool *ret_is_right) {
    *ret_is_right = call_is(call, argument, VIEW("right"));
    if (!*ret_is_right && !call_is(call, argument, VIEW("left"))) {
        call_syntax_error(call);
        return false;
    }
    return true;
}

void run_lmove(struct call *call) {
    struct move move = {.blocking = {.kind = VALUE_ITEM}};
    if (read_side(call, 3, &move.from_right) && read_side(call, 4, &move.to_right)) {
        begin_move(call, &move);
    }
}

void run_blmove(struct call *call) {
    struct move move = {0};
    if (read_side(call, 3, &move.from_right) && read_side(call, 4, &move.to_right) &&
        blocking_read(call, 5, VALUE_ITEM, &move.blocking)) {
        begin_move(call, &move);
    }
}

void run_rpoplpush(struct call *call) {
    struct move move = {.blocking = {.kind = VALUE_ITEM}, .from_right = true};
    begin_move(call, &move);
}

void run_brpoplpush(struct call *call) {
    struct move move = {.from_right = true};
    if (blocking_read(call, 3, VALUE_ITEM, &move.blocking)) {
        begin_move(call, &move);
    }
}

/* ---- SMOVE, which always runs in a transaction ---- */

static struct result apply_to_member(struct call *call, enum operation_kind kind, struct view command, size_t key) {
    return call_apply_command(call, kind, (struct view[]){command, call->arguments[key], call->arguments[3]}, 3);
}

void run_smove(struct call *call) {
    if (!call_key_fits(call, call->arguments[1]) || !call_key_fits(call, call->arguments[2])) {
        return;
    }
    /* The reply is 1 or 0, or neither if the source does not exist. */
    const struct result found = apply_to_member(call, OPERATION_QUERY, VIEW("gramme.has"), 1);
    const bool keys_differ = !view_equal(call->arguments[1], call->arguments[2]);
    if (!call_check_reply(call, &found)) {
        return;
    }
    const bool is_member = view_equal(found.object, VIEW(":1\r\n"));
    if (keys_differ && is_member) {
        const struct result added = apply_to_member(call, OPERATION_UPDATE, VIEW("sadd"), 2);
        if (call_check_reply(call, &added) &&
            !outcome_is_good(apply_to_member(call, OPERATION_UPDATE, VIEW("srem"), 1).outcome)) {
            call_fail(call, VIEW(SOURCE_REMAINS));
        }
    } else if (keys_differ && view_equal(found.object, VIEW(":0\r\n"))) {
        /* As in Redis, a destination of another type is an error even if nothing moves. */
        const struct result counted =
            call_apply_command(call, OPERATION_QUERY, (struct view[]){VIEW("scard"), call->arguments[2]}, 2);
        (void)call_check_reply(call, &counted);
    }
    if (!call->has_failed) {
        resp_write_integer(call->reply, is_member ? 1 : 0);
    }
}
