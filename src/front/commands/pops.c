/* Pops from the first of several keys that holds something: LMPOP, ZMPOP, and those that wait for it, BLPOP, BRPOP,
 * BLMPOP, BZPOPMIN, BZPOPMAX, BZMPOP. Each key is asked by itself (types/queue.c); the first answer that is something
 * is the reply.
 *
 * Workers live on BLPOP and BRPOP, and a worker that is told "in doubt" has lost a job, and often its head. So these
 * take an item in two steps, each of which may be done twice:
 *
 *      OFFER   the item at the end of the list; nobody else is given it for a while (queues/item_leases.h)
 *      TAKE    it from the list. Where the answer is lost it is given to the client all the same
 *
 * A node that dies between them costs no item: it may be given out once more. A linearizable key must never give an
 * item out twice, so it is popped in one step. */
#include "front/commands/blocking.h"
#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "ring/database.h"
#include "types/type_call.h"

enum pop_state { POP_ASK, POP_TAKE, POP_LEAVE, POP_OVER };

/* In `extra`, behind it, for each key: the key, the key as its client names it, and the command on it, all sized. The
 * pieces are the reply, and of an offer the item's position and digest. */
struct pops {
    struct blocking blocking;
    uint32_t count;       /* of keys */
    uint32_t next;        /* that is tried */
    uint32_t cursor;      /* the key that key_at() found last */
    size_t cursor_offset; /* where that key is stored, counted from the end of this struct */
    enum pop_state state;
    uint8_t take_event; /* TAKE names an item, and not the end that it came from */
    bool offers;        /* in two steps */
    bool was_repeated;  /* the step that is under way */
    bool may_be_taken;  /* an answer to TAKE was lost */
};

struct pop_key {
    struct view key;
    struct view shown;
    struct view command;
};

static struct pops *pops_of(struct pending *pending) {
    return (struct pops *)(void *)pending->extra.data;
}

/* Keys are tried in order, so resuming at the last one keeps a pass over all of them linear. */
static struct pop_key key_at(struct answer *answer, uint32_t index) {
    struct pops *pops = pops_of(answer->pending);
    struct reader reader = reader_of(blob_view(&answer->pending->extra));
    if (index < pops->cursor) {
        pops->cursor = 0;
        pops->cursor_offset = 0;
    }
    reader.position = sizeof(*pops) + pops->cursor_offset;
    for (;; pops->cursor++) {
        struct pop_key key;
        pops->cursor_offset = reader.position - sizeof(*pops);
        key.key = read_sized(&reader);
        key.shown = read_sized(&reader);
        key.command = read_sized(&reader);
        if (pops->cursor == index) {
            return key;
        }
    }
}

/* ---- what was answered ---- */

static void take_offer(struct answer *answer, struct pops *pops) {
    struct view reply = answer->result->object;
    struct view position;
    struct view bytes;
    if (offer_read(answer, &position, &bytes)) {
        struct buffer told = {0};
        resp_write_array(&told, 2);
        resp_write_bulk(&told, key_at(answer, pops->next - 1).shown);
        resp_write_bulk(&told, bytes);
        pending_add_piece(answer->front, answer->pending, buffer_view(&told));
        pending_add_piece(answer->front, answer->pending, position);
        pending_add_piece(answer->front, answer->pending, queue_item_digest(bytes, answer->arena));
        buffer_release(&told);
        pops->state = POP_TAKE;
    } else if (reply.size > 0 && reply.data[0] == '-' && !blocking_skips_reply(answer)) {
        pending_add_piece(answer->front, answer->pending, reply);
        pops->state = POP_OVER;
    }
}

/* An offer takes nothing, so it leaves no doubt. */
static void take_failure(struct answer *answer, struct pops *pops) {
    enum outcome outcome = answer->result->outcome;
    bool is_given = pops->state == POP_TAKE && pops->may_be_taken;
    if (!is_given && pops->state != POP_LEAVE) {
        answer_count_failure(answer, outcome == OUTCOME_INDOUBT ? OUTCOME_NOQUORUM : outcome, answer->result->detail);
    }
    pops->state = pops->state == POP_TAKE && !is_given ? POP_LEAVE : POP_OVER;
}

static void gather_step(struct answer *answer, struct pops *pops) {
    enum outcome outcome = answer->result->outcome;
    bool has_failed = outcome != OUTCOME_DONE && outcome != OUTCOME_UNCHANGED;
    pops->may_be_taken = pops->state == POP_TAKE && (pops->may_be_taken || outcome == OUTCOME_INDOUBT);
    if (has_failed && !pops->was_repeated) {
        pops->was_repeated = true;
        pops->next -= pops->state == POP_ASK ? 1 : 0;
        return;
    }
    pops->was_repeated = false;
    if (has_failed) {
        take_failure(answer, pops);
    } else if (pops->state == POP_ASK) {
        take_offer(answer, pops);
    } else if (pops->state == POP_TAKE && !pops->may_be_taken && view_equal(answer->result->object, VIEW(":0\r\n"))) {
        answer->pending->pieces_bytes = 0; /* somebody has removed it meanwhile */
        pops->state = POP_ASK;
        pops->next--;
    } else {
        pops->state = POP_OVER;
    }
}

static void gather_pop(struct answer *answer) {
    struct pops *pops = pops_of(answer->pending);
    struct view reply = answer->result->object;
    if (blocking_note_new_items(answer) && !pops->offers) {
        pops->next--;
        return;
    }
    if (pops->offers) {
        gather_step(answer, pops);
        return;
    }
    if (pops->blocking.is_joint && blocking_met_other_type(answer)) {
        pops->blocking.is_joint = false; /* a key of another type now counts as empty, so each is tried by itself */
        pops->next = 0;
        return;
    }
    answer_count(answer);
    if (answer->pending->tally.failed > 0 || blocking_found_nothing(answer) || blocking_skips_reply(answer)) {
        return;
    }
    pops->state = POP_OVER;
    pending_add_piece(answer->front, answer->pending, reply);
}

/* ---- what comes next ---- */

static struct operation operation_on(struct answer *answer, struct view key, struct view command) {
    return (struct operation){
        .kind = OPERATION_UPDATE,
        .key = arena_copy(answer->arena, key),
        .value = arena_copy(answer->arena, command),
    };
}

static struct operation step_with_item(struct answer *answer, const struct pops *pops) {
    struct view key = key_at(answer, pops->next - 1).key;
    struct reader pieces = pending_pieces(answer->pending);
    (void)read_sized(&pieces);
    struct view position = read_sized(&pieces);
    return offer_settle(answer, key, position, read_sized(&pieces), pops->state == POP_TAKE);
}

static bool next_pop(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    struct pops *pops = pops_of(pending);
    /* An item that may have been removed already must go to a client that may still read. */
    bool may_give_up =
        pops->state == POP_ASK || (pops->state == POP_TAKE && (!pops->may_be_taken || pending->session == NULL));
    if (may_give_up && blocking_check_abandoned(answer->front, pending)) {
        pops->state = pops->state == POP_TAKE ? POP_LEAVE : POP_OVER;
    }
    if (pops->state == POP_TAKE || pops->state == POP_LEAVE) {
        *ret_operation = step_with_item(answer, pops);
        ret_operation->event = pops->take_event;
        ret_operation->flags |= blocking_step_flags(answer, true);
        return true;
    }
    while (pops->state == POP_ASK && !pops->blocking.is_over && pending->tally.failed == 0) {
        if (pops->next < pops->count && !pops->blocking.is_renewing && pops->blocking.is_joint) {
            pops->next = pops->count;
            *ret_operation = blocking_joint_attempt(answer);
            return true;
        }
        if (pops->next < pops->count && !pops->blocking.is_renewing) {
            struct pop_key key = key_at(answer, pops->next++);
            *ret_operation = operation_on(answer, key.key, key.command);
            blocking_set_arrival(answer, ret_operation);
            ret_operation->flags |= blocking_step_flags(answer, false);
            return true;
        }
        struct view *names = ARENA_ARRAY(answer->arena, struct view, pops->count);
        for (uint32_t i = 0; i < pops->count; i++) {
            names[i] = key_at(answer, i).key;
        }
        pops->next = 0;
        if (blocking_begin(answer, names, pops->count)) {
            return false;
        }
    }
    for (uint32_t i = 0; blocking_owes_report(&pops->blocking) && i < pops->count; i++) {
        blocking_report_done(answer, arena_copy(answer->arena, key_at(answer, i).key));
    }
    return false;
}

static void finish_pop(struct answer *answer) {
    struct reader pieces = pending_pieces(answer->pending);
    if (!answer_all_good(answer)) {
        return;
    }
    if (reader_left(&pieces) > 0 && !blocking_of(answer->pending)->is_abandoned) {
        answer_relay(answer, read_sized(&pieces));
    } else if (!blocking_was_refused(answer)) {
        resp_write_null_array(answer->reply, answer->pending->protocol);
    }
}

static const struct pending_kind pop_kind = {
    .gather = gather_pop,
    .next = next_pop,
    .finish = finish_pop,
    .is_alone = true,
    .only_removes = true,
    .outlives_session = true,
};

/* `count` empty: one element, in the reply's short form. */
static void begin_pops(struct call *call, const struct blocking *blocking, struct view end, struct view count) {
    struct buffer *kept = &call->front->encoding;
    struct buffer command = {0};
    const enum key_mix mix = call_key_mix(call);
    struct pops pops = {.blocking = *blocking,
                        .offers = blocking->kind == VALUE_ITEM && count.size == 0 && (mix & KEYS_LINEARIZABLE) == 0};
    pops.take_event = view_equal(end, VIEW("left")) ? KEY_EVENT_LPOP : KEY_EVENT_RPOP;
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        if (!call_key_fits(call, call->arguments[key])) {
            return;
        }
        pops.count++;
    }
    if (call_must_wait_alone(call)) {
        return;
    }
    buffer_clear(kept);
    write_bytes(kept, view_of(&pops, sizeof(pops)));
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        struct view stored = call->arguments[key];
        struct view shown = call->session->database == 0 ? stored : database_strip(stored);
        buffer_clear(&command);
        if (pops.offers) {
            type_arguments_encode(&command, (struct view[]){VIEW("gramme.offer"), stored, end}, 3, call_protocol(call));
        } else {
            type_arguments_encode(&command, (struct view[]){VIEW("gramme.pop"), stored, shown, end, count},
                                  count.size > 0 ? 5 : 4, call_protocol(call));
        }
        write_sized(kept, stored);
        write_sized(kept, shown);
        write_sized(kept, buffer_view(&command));
    }
    buffer_release(&command);
    struct pending *pending = pending_begin(call->front, call->session, &pop_kind, 0);
    pending->extra = blob_copy(&call->front->blobs, buffer_view(kept));
    if (mix == KEYS_LINEARIZABLE && pops.count > 1) {
        blocking_make_joint(call, pending);
    }
    pending_begin_chain(call->front, pending, call->turn);
}

/* ---- BLPOP, BRPOP, BZPOPMIN, BZPOPMAX: key [key ...] timeout ---- */

static void run_single(struct call *call, enum value_type kind, struct view end) {
    struct blocking blocking;
    if (blocking_read(call, call->count - 1, kind, &blocking)) {
        begin_pops(call, &blocking, end, (struct view){0});
    }
}

void run_blpop(struct call *call) {
    run_single(call, VALUE_ITEM, VIEW("left"));
}

void run_brpop(struct call *call) {
    run_single(call, VALUE_ITEM, VIEW("right"));
}

void run_bzpopmin(struct call *call) {
    run_single(call, VALUE_SCORE, VIEW("min"));
}

void run_bzpopmax(struct call *call) {
    run_single(call, VALUE_SCORE, VIEW("max"));
}

/* ---- LMPOP, BLMPOP, ZMPOP, BZMPOP: [timeout] numkeys key [key ...] end [COUNT count] ---- */

static bool read_several(struct call *call, size_t argument, struct view *ret_end, struct view *ret_count,
                         enum value_type kind) {
    int64_t keys;
    int64_t wanted = 1;
    if (!view_to_int64(call->arguments[argument], &keys) || keys <= 0) {
        call_error(call, VIEW("ERR numkeys should be greater than 0"));
        return false;
    }
    size_t end = argument + 1 + (size_t)keys;
    bool is_list = kind == VALUE_ITEM;
    if ((uint64_t)keys > call->count || end >= call->count ||
        (!call_is(call, end, is_list ? VIEW("left") : VIEW("min")) &&
         !call_is(call, end, is_list ? VIEW("right") : VIEW("max")))) {
        call_syntax_error(call);
        return false;
    }
    *ret_end = call->arguments[end];
    *ret_count = VIEW("1");
    if (call->count == end + 1) {
        return true;
    }
    if (call->count < end + 3 || !call_is(call, end + 1, VIEW("count"))) {
        call_syntax_error(call);
        return false;
    }
    if (!view_to_int64(call->arguments[end + 2], &wanted) || wanted <= 0) {
        call_error(call, VIEW("ERR count should be greater than 0"));
        return false;
    }
    if (call->count > end + 3) {
        call_syntax_error(call);
        return false;
    }
    *ret_count = call->arguments[end + 2];
    return true;
}

static void run_several(struct call *call, enum value_type kind, bool blocks) {
    struct blocking blocking = {.kind = kind};
    struct view end;
    struct view count;
    if (read_several(call, blocks ? 2 : 1, &end, &count, kind) &&
        (!blocks || blocking_read(call, 1, kind, &blocking))) {
        begin_pops(call, &blocking, end, count);
    }
}

void run_lmpop(struct call *call) {
    run_several(call, VALUE_ITEM, false);
}

void run_blmpop(struct call *call) {
    run_several(call, VALUE_ITEM, true);
}

void run_zmpop(struct call *call) {
    run_several(call, VALUE_SCORE, false);
}

void run_bzmpop(struct call *call) {
    run_several(call, VALUE_SCORE, true);
}
