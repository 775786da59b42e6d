/* Pops from the first of several keys that holds something: LMPOP, ZMPOP, and those that wait for it, BLPOP, BRPOP,
 * BLMPOP, BZPOPMIN, BZPOPMAX, BZMPOP. The keys are asked in order (types/queue.c), in one transaction if there are
 * several. The first answer that is something is the reply. */
#include "front/commands/collections/blocking.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "ring/database.h"
#include "types/type_call.h"

/* In `extra`, behind it, for each key: the key and the command on it, both sized. The only piece is the reply. */
struct pops {
    struct blocking blocking;
    uint32_t count;       /* of keys */
    uint32_t next;        /* that is tried */
    uint32_t cursor;      /* the key that key_at() found last */
    size_t cursor_offset; /* where that key is stored, counted from the end of this struct */
    bool has_reply;
};

struct pop_key {
    struct view key;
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
        key.command = read_sized(&reader);
        if (pops->cursor == index) {
            return key;
        }
    }
}

/* ---- what was answered ---- */

static void gather_pop(struct answer *answer) {
    struct pops *pops = pops_of(answer->pending);
    struct view reply = answer->result->object;
    if (blocking_note_new_items(answer)) {
        pops->next = pops->blocking.is_joint ? 0 : pops->next - 1;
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
    pops->has_reply = true;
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

static bool next_pop(struct answer *answer, struct operation *ret_operation) {
    struct pending *pending = answer->pending;
    struct pops *pops = pops_of(pending);
    if (!pops->has_reply) {
        (void)blocking_check_abandoned(answer->front, pending);
    }
    while (!pops->has_reply && !pops->blocking.is_over && pending->tally.failed == 0) {
        if (pops->next < pops->count && !pops->blocking.is_renewing && pops->blocking.is_joint) {
            pops->next = pops->count;
            *ret_operation = blocking_joint_attempt(answer);
            return true;
        }
        if (pops->next < pops->count && !pops->blocking.is_renewing) {
            struct pop_key key = key_at(answer, pops->next++);
            *ret_operation = operation_on(answer, key.key, key.command);
            blocking_set_arrival(answer, ret_operation);
            ret_operation->flags |= blocking_step_flags(answer);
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
    struct pops pops = {.blocking = *blocking};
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
        type_arguments_encode(&command, (struct view[]){VIEW("gramme.pop"), stored, shown, end, count},
                              count.size > 0 ? 5 : 4, call_protocol(call));
        write_sized(kept, stored);
        write_sized(kept, buffer_view(&command));
    }
    buffer_release(&command);
    struct pending *pending = pending_begin(call->front, call->session, &pop_kind, 0);
    pending->extra = blob_copy(&call->front->blobs, buffer_view(kept));
    if (!call->session->is_on_copies && pops.count > 1) {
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
