/* The internal commands from which the front builds BLPOP, LMPOP, ZMPOP and SMOVE. Each works on one key, and
 * clients cannot send them.
 *
 *      gramme.ready kind             1 if the key has an element of that kind, otherwise 0
 *      gramme.pop shown end count    the reply of LMPOP or ZMPOP, or without a count that of BLPOP or BZPOPMIN.
 *                                    `shown` is the client's name for the key. A null array if the key is empty
 *      gramme.has member             1 if the set has the member, otherwise 0. A null array if there is no set */
#include "types/commands.h"

static void write_nothing(struct type_call *call) {
    resp_write_null_array(call->reply, call->protocol);
}

static void type_ready(struct type_call *call) {
    uint64_t kind;
    if (call->count != 3 || !view_to_uint64(call->arguments[2], &kind) || kind < VALUE_FIELD || kind > VALUE_ENTRY) {
        type_syntax_error(call);
        return;
    }
    /* As in Redis, a blocked client keeps waiting while the key holds another type. */
    bool has_any = type_key_kind(call) == (enum value_type)kind && type_open(call, (enum value_type)kind)->count > 0;
    resp_write_integer(call->reply, has_any ? 1 : 0);
}

/* ---- popping ---- */

struct queue_end {
    enum value_type kind;
    bool is_last;
    enum key_event event;
};

static bool read_end(struct type_call *call, size_t argument, struct queue_end *ret) {
    static const struct {
        struct view name;
        struct queue_end end;
    } ends[] = {
        {{(const uint8_t *)"left", 4}, {VALUE_ITEM, false, KEY_EVENT_LPOP}},
        {{(const uint8_t *)"right", 5}, {VALUE_ITEM, true, KEY_EVENT_RPOP}},
        {{(const uint8_t *)"min", 3}, {VALUE_SCORE, false, KEY_EVENT_ZPOPMIN}},
        {{(const uint8_t *)"max", 3}, {VALUE_SCORE, true, KEY_EVENT_ZPOPMAX}},
    };
    for (size_t i = 0; argument < call->count && i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (type_is(call, argument, ends[i].name)) {
            *ret = ends[i].end;
            return true;
        }
    }
    type_syntax_error(call);
    return false;
}

static void write_scored(struct type_call *call, const struct item *item, bool as_pair) {
    if (as_pair) {
        resp_write_array(call->reply, 2);
    }
    resp_write_bulk(call->reply, item->name);
    type_write_score(call, score_read(item->bytes));
}

static void type_pop(struct type_call *call) {
    struct queue_end end;
    uint64_t wanted = 1;
    if (call->count < 4 || !read_end(call, 3, &end)) {
        type_syntax_error(call);
        return;
    }
    bool is_single = call->count == 4;
    if (!is_single && !view_to_uint64(call->arguments[4], &wanted)) {
        type_syntax_error(call);
        return;
    }
    struct collection *queue = type_open(call, end.kind);
    if (queue == NULL) {
        return;
    }
    if (queue->count == 0) {
        write_nothing(call);
        return;
    }
    struct span span = collection_end_span(queue, wanted, end.is_last);
    struct collection_cursor cursor = collection_cursor(queue, end.kind == VALUE_SCORE ? ORDER_BY_SCORE : ORDER_BY_NAME,
                                                        span, end.is_last ? BACKWARDS : FORWARDS);
    type_notify(call, end.event);
    if (is_single) {
        resp_write_array(call->reply, end.kind == VALUE_SCORE ? 3 : 2);
        resp_write_bulk(call->reply, call->arguments[2]);
    } else {
        resp_write_array(call->reply, 2);
        resp_write_bulk(call->reply, call->arguments[2]);
        resp_write_array(call->reply, span_count(span));
    }
    for (const struct item *item; (item = type_next_for_reply(call, &cursor)) != NULL;) {
        if (end.kind == VALUE_ITEM) {
            resp_write_bulk(call->reply, item->bytes);
        } else {
            write_scored(call, item, !is_single);
        }
        collection_remove(queue, item);
    }
}

/* ---- moving ---- */

static void type_has(struct type_call *call) {
    const struct collection *set = type_open(call, VALUE_MEMBER);
    if (set != NULL && set->count == 0) {
        write_nothing(call);
    } else if (set != NULL) {
        resp_write_integer(call->reply, collection_contains(set, call->arguments[call->count - 1]) ? 1 : 0);
    }
}

/* ---- the table ---- */

static const struct type_command rows[] = {
    INTERNAL("gramme.has", type_has, TYPE_READS),
    INTERNAL("gramme.pop", type_pop, TYPE_WRITES),
    INTERNAL("gramme.ready", type_ready, TYPE_READS),
};

const struct type_table queue_commands = TYPE_TABLE(rows);
