/* LMOVE, RPOPLPUSH, SMOVE, and those that wait for something to move, BLMOVE and BRPOPLPUSH. The keys may lie at
 * different nodes, so nothing spans them; what holds is that an element is in the new place before it leaves the old
 * one:
 *
 *      OFFER   the item at the end of the old list; nobody else is given it for a while (queues/item_leases.h)
 *      PUSH    to the new one
 *      TAKE    from the old one
 *
 * A step that may be done twice is tried again when its answer is lost: only a push is not. If a fault comes between
 * nevertheless, the item is in both, and is moved again: at least once, whatever fails. Of SMOVE the offer is a
 * question, and where the member is no member the new place is LOOKED at: it may hold another type. */
#include "front/commands/blocking.h"
#include "front/commands/commands.h"
#include "types/type_call.h"
#include "wire/resp_reader.h"

enum move_state { MOVE_OFFER, MOVE_NOTHING, MOVE_LOOK, MOVE_PUSH, MOVE_TAKE, MOVE_LEAVE, MOVE_OVER };

/* In `extra`, behind it the old key, the new one, and of SMOVE the member, each sized. The pieces are the reply, and
 * the name and the bytes of what moves. */
struct move {
    struct blocking blocking;
    enum move_state state;
    bool is_of_set;
    bool from_right;
    bool to_right;
    bool was_repeated; /* the step that is under way */
};

struct move_names {
    struct view from;
    struct view to;
    struct view member;
    struct view reply;
    struct view position;
    struct view bytes;
};

static struct move *move_of(struct pending *pending) {
    return (struct move *)(void *)pending->extra.data;
}

static struct move_names names_of(const struct answer *answer) {
    struct reader kept = reader_of(blob_view(&answer->pending->extra));
    struct reader pieces = pending_pieces(answer->pending);
    kept.position = sizeof(struct move);
    return (struct move_names){
        .from = read_sized(&kept),
        .to = read_sized(&kept),
        .member = read_sized(&kept),
        .reply = read_sized(&pieces),
        .position = read_sized(&pieces),
        .bytes = read_sized(&pieces),
    };
}

/* ---- what was answered ---- */

static void keep(struct answer *answer, struct view reply, struct view position, struct view bytes) {
    pending_add_piece(answer->front, answer->pending, reply);
    pending_add_piece(answer->front, answer->pending, position);
    pending_add_piece(answer->front, answer->pending, bytes);
}

/* From a set to itself it moves no further. */
static void take_member(struct answer *answer, struct move *move) {
    struct view reply = answer->result->object;
    struct move_names names = names_of(answer);
    bool is_error = reply.size > 0 && reply.data[0] == '-';
    bool is_member = view_equal(reply, VIEW(":1\r\n"));
    bool is_missing = view_equal(reply, VIEW(":0\r\n"));
    if (is_error || view_equal(names.from, names.to)) {
        move->state = MOVE_OVER;
    } else {
        move->state = is_member ? MOVE_PUSH : is_missing ? MOVE_LOOK : MOVE_OVER;
    }
    keep(answer, is_error || is_member ? reply : VIEW(":0\r\n"), (struct view){0}, (struct view){0});
}

bool offer_read(struct answer *answer, struct view *ret_position, struct view *ret_bytes) {
    struct resp_reader reader = {0};
    const struct resp_reply *offer;
    size_t consumed;
    bool is_read = resp_read(&reader, answer->result->object, answer->arena, &consumed, &offer) == RESP_REPLY_READY &&
                   offer->kind == RESP_REPLY_ARRAY && offer->count == 2;
    if (is_read) {
        *ret_position = offer->items[0].text;
        *ret_bytes = offer->items[1].text;
    }
    return is_read;
}

static void take_offer(struct answer *answer, struct move *move) {
    struct view reply = answer->result->object;
    struct view position;
    struct view bytes;
    (void)blocking_note_new_items(answer);
    if (move->is_of_set) {
        take_member(answer, move);
    } else if (offer_read(answer, &position, &bytes)) {
        struct buffer bulk;
        buffer_init(&bulk);
        resp_write_bulk(&bulk, bytes);
        keep(answer, buffer_view(&bulk), position, bytes);
        buffer_release(&bulk);
        move->state = MOVE_PUSH;
    } else if (reply.size > 0 && reply.data[0] == '-' && !blocking_skips_reply(answer)) {
        keep(answer, reply, (struct view){0}, (struct view){0});
        move->state = MOVE_OVER;
    } else {
        move->state = MOVE_NOTHING;
    }
}

/* The new list is none, say: its error is the reply, and the item stays where it is. */
static void take_push(struct answer *answer, struct move *move) {
    struct view reply = answer->result->object;
    if (reply.size == 0 || reply.data[0] != '-') {
        move->state = move->state == MOVE_LOOK ? MOVE_OVER : MOVE_TAKE;
        return;
    }
    struct move_names names = names_of(answer);
    struct view position = arena_copy(answer->arena, names.position);
    answer->pending->pieces_bytes = 0;
    keep(answer, reply, position, (struct view){0});
    move->state = move->is_of_set ? MOVE_OVER : MOVE_LEAVE;
}

/* An item that was not pushed is given back, or others would have to wait for it. */
static void take_failure(struct answer *answer, struct move *move) {
    if (move->state == MOVE_TAKE) {
        answer_count_failure(answer, OUTCOME_REFUSED,
                             VIEW("INDOUBT the element was added to the destination, but may still be in the source"));
    } else if (move->state != MOVE_LEAVE) {
        answer_count(answer);
    }
    bool is_left = move->state == MOVE_PUSH && answer->result->outcome != OUTCOME_INDOUBT && !move->is_of_set;
    move->state = is_left ? MOVE_LEAVE : MOVE_OVER;
}

static void gather_move(struct answer *answer) {
    struct move *move = move_of(answer->pending);
    enum outcome outcome = answer->result->outcome;
    bool has_failed = outcome != OUTCOME_DONE && outcome != OUTCOME_UNCHANGED;
    if (has_failed && !move->was_repeated && (move->state != MOVE_PUSH || move->is_of_set)) {
        move->was_repeated = true;
        return;
    }
    move->was_repeated = false;
    if (has_failed) {
        take_failure(answer, move);
    } else if (move->state == MOVE_OFFER) {
        take_offer(answer, move);
    } else if (move->state == MOVE_PUSH || move->state == MOVE_LOOK) {
        take_push(answer, move);
    } else {
        move->state = MOVE_OVER;
    }
}

/* ---- what comes next ---- */

static struct operation command_on(struct answer *answer, struct view key, const struct view *arguments, size_t count,
                                   enum operation_kind kind) {
    struct buffer *encoded = &answer->front->encoding;
    buffer_clear(encoded);
    type_arguments_encode(encoded, arguments, count, answer->pending->protocol);
    return (struct operation){
        .kind = kind,
        .flags = OPERATION_ON_TYPE,
        .key = arena_copy(answer->arena, key),
        .value = arena_copy(answer->arena, buffer_view(encoded)),
    };
}

static struct operation step_of_set(struct answer *answer, enum move_state state) {
    struct move_names names = names_of(answer);
    if (state == MOVE_OFFER) {
        return command_on(answer, names.from, (struct view[]){VIEW("gramme.has"), names.from, names.member}, 3,
                          OPERATION_READ);
    }
    if (state == MOVE_LOOK) {
        return command_on(answer, names.to, (struct view[]){VIEW("scard"), names.to}, 2, OPERATION_READ);
    }
    if (state == MOVE_PUSH) {
        return command_on(answer, names.to, (struct view[]){VIEW("sadd"), names.to, names.member}, 3, OPERATION_PUT);
    }
    return command_on(answer, names.from, (struct view[]){VIEW("srem"), names.from, names.member}, 3, OPERATION_PUT);
}

struct operation offer_settle(struct answer *answer, struct view key, struct view position, struct view digest,
                              bool takes) {
    if (takes) {
        return command_on(answer, key, (struct view[]){VIEW("gramme.take"), key, digest, position}, 4, OPERATION_PUT);
    }
    return command_on(answer, key, (struct view[]){VIEW("gramme.leave"), key, position}, 3, OPERATION_PUT);
}

static struct operation step_of_list(struct answer *answer, const struct move *move) {
    struct move_names names = names_of(answer);
    if (move->state == MOVE_OFFER) {
        struct view end = move->from_right ? VIEW("right") : VIEW("left");
        return command_on(answer, names.from, (struct view[]){VIEW("gramme.offer"), names.from, end}, 3, OPERATION_PUT);
    }
    if (move->state == MOVE_PUSH) {
        struct view push = move->to_right ? VIEW("rpush") : VIEW("lpush");
        return command_on(answer, names.to, (struct view[]){push, names.to, names.bytes}, 3, OPERATION_PUT);
    }
    return offer_settle(answer, names.from, names.position, queue_item_digest(names.bytes, answer->arena),
                        move->state != MOVE_LEAVE);
}

static bool next_move(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    struct move *move = move_of(pending);
    /* Once an element has been pushed, the move is completed even without a client. */
    bool may_give_up = move->state == MOVE_OFFER || move->state == MOVE_NOTHING || move->state == MOVE_PUSH;
    if (may_give_up && blocking_check_abandoned(answer->front, pending)) {
        move->state = move->state == MOVE_PUSH && !move->is_of_set ? MOVE_LEAVE : MOVE_OVER;
    }
    if (move->state == MOVE_NOTHING) {
        struct view from = arena_copy(answer->arena, names_of(answer).from);
        move->state = MOVE_OFFER;
        if (blocking_begin(answer, &from, 1)) {
            return false;
        }
    }
    if (move->state == MOVE_OVER || (move->state == MOVE_OFFER && move->blocking.is_over)) {
        if (!move->is_of_set) {
            blocking_report_done(answer, arena_copy(answer->arena, names_of(answer).from));
        }
        return false;
    }
    *ret_operation = move->is_of_set ? step_of_set(answer, move->state) : step_of_list(answer, move);
    ret_operation->flags |= blocking_step_flags(&move->blocking);
    if (move->state == MOVE_OFFER) {
        blocking_set_arrival(answer, ret_operation);
    }
    if (!move->is_of_set && move->state == MOVE_TAKE) {
        ret_operation->event = move->from_right ? KEY_EVENT_RPOP : KEY_EVENT_LPOP;
    }
    return true;
}

static void finish_move(struct answer *answer) {
    if (!answer_all_good(answer)) {
        return;
    }
    if (answer->pending->pieces_bytes > 0 && !blocking_of(answer->pending)->is_abandoned) {
        answer_relay(answer, names_of(answer).reply);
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

static void begin_move(struct call *call, const struct move *move, struct view member) {
    struct buffer *kept = &call->front->encoding;
    if (!call_key_fits(call, call->arguments[1]) || !call_key_fits(call, call->arguments[2]) ||
        call_must_wait_alone(call)) {
        return;
    }
    buffer_clear(kept);
    write_bytes(kept, view_of(move, sizeof(*move)));
    write_sized(kept, call->arguments[1]);
    write_sized(kept, call->arguments[2]);
    write_sized(kept, member);
    struct pending *pending = pending_begin(call->front, call->session, &move_kind, 0);
    pending->extra = blob_copy(&call->front->blobs, buffer_view(kept));
    blocking_of(pending)->is_move = true;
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
        begin_move(call, &move, (struct view){0});
    }
}

void run_blmove(struct call *call) {
    struct move move = {0};
    if (read_side(call, 3, &move.from_right) && read_side(call, 4, &move.to_right) &&
        blocking_read(call, 5, VALUE_ITEM, &move.blocking)) {
        begin_move(call, &move, (struct view){0});
    }
}

void run_rpoplpush(struct call *call) {
    struct move move = {.blocking = {.kind = VALUE_ITEM}, .from_right = true};
    begin_move(call, &move, (struct view){0});
}

void run_brpoplpush(struct call *call) {
    struct move move = {.from_right = true};
    if (blocking_read(call, 3, VALUE_ITEM, &move.blocking)) {
        begin_move(call, &move, (struct view){0});
    }
}

void run_smove(struct call *call) {
    struct move move = {.is_of_set = true};
    begin_move(call, &move, call->arguments[3]);
}
