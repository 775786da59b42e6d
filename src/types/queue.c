/* What BLPOP, LMPOP, ZMPOP, LMOVE and their like are made of: parts of them that are each on one key. No client can
 * type their names.
 *
 *      gramme.ready kind             1 if there is anything to take
 *      gramme.pop shown end count    the reply of LMPOP or ZMPOP with the key as its client names it, or, without a
 *                                    count, of BLPOP or BZPOPMIN; a null array when there is nothing
 *      gramme.offer end              the position and the value of an item, which nobody else is given for a while; a
 *                                    null array when there is none
 *      gramme.take digest position   removes that item, unless it holds something else by now; 0 if it does not.
 *                                    Older nodes send no digest, and look at the last argument alone
 *      gramme.leave position         gives it to others again
 *      gramme.has member             1 if the set has it, 0 if not; a null array when there is no set */
#include "types/commands.h"
#include "types/large.h"
#include "version/shown.h"

static void write_nothing(struct type_call *call) {
    resp_write_null_array(call->reply, call->protocol);
}

void type_ready(struct type_call *call) {
    uint64_t kind;
    if (call->count != 3 || !view_to_uint64(call->arguments[2], &kind) || kind < VALUE_FIELD || kind > VALUE_ENTRY) {
        type_syntax_error(call);
        return;
    }
    /* As in Redis, a blocked client keeps waiting while the key holds another type. */
    const struct value *shown = object_shown(call->object, call->now, call->arena);
    bool is_other = shown != NULL && value_kind(shown) != (enum value_type)kind;
    bool has_any = !is_other && type_open(call, (enum value_type)kind)->count > 0;
    resp_write_integer(call->reply, has_any ? 1 : 0);
}

/* ---- popping ---- */

struct queue_end {
    enum value_type kind;
    bool is_last;
};

static bool read_end(struct type_call *call, size_t argument, struct queue_end *ret) {
    static const struct {
        struct view name;
        struct queue_end end;
    } ends[] = {
        {{(const uint8_t *)"left", 4}, {VALUE_ITEM, false}},
        {{(const uint8_t *)"right", 5}, {VALUE_ITEM, true}},
        {{(const uint8_t *)"min", 3}, {VALUE_SCORE, false}},
        {{(const uint8_t *)"max", 3}, {VALUE_SCORE, true}},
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

static int compare_scores(const struct item *a, const struct item *b) {
    double first = score_read(a->bytes);
    double second = score_read(b->bytes);
    return first != second ? (first > second ? 1 : -1) : view_compare(a->name, b->name);
}

static struct item **in_order(const struct collection *collection) {
    return collection_sorted(collection, collection->kind == VALUE_SCORE ? compare_scores : item_compare_names);
}

static void write_scored(struct type_call *call, const struct item *item) {
    resp_write_bulk(call->reply, item->name);
    type_write_score(call, score_read(item->bytes));
}

/* [key, value], or [key, member, score]. */
static void write_single(struct type_call *call, const struct item *item, enum value_type kind) {
    resp_write_array(call->reply, kind == VALUE_SCORE ? 3 : 2);
    resp_write_bulk(call->reply, call->arguments[2]);
    if (kind == VALUE_SCORE) {
        write_scored(call, item);
    } else {
        resp_write_bulk(call->reply, item->bytes);
    }
}

void type_pop(struct type_call *call) {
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
    struct item **items = in_order(queue);
    uint32_t all = queue->count;
    uint32_t count = wanted < all ? (uint32_t)wanted : all;
    if (!is_single) {
        resp_write_array(call->reply, 2);
        resp_write_bulk(call->reply, call->arguments[2]);
        resp_write_array(call->reply, count);
    }
    for (uint32_t i = 0; i < count; i++) {
        struct item *item = items[end.is_last ? all - 1 - i : i];
        if (is_single) {
            write_single(call, item, end.kind);
        } else if (end.kind == VALUE_SCORE) {
            resp_write_array(call->reply, 2);
            write_scored(call, item);
        } else {
            resp_write_bulk(call->reply, item->bytes);
        }
        collection_remove(queue, item);
    }
}

bool window_pop(struct type_call *call, const struct ranked *order, struct large_window *ret) {
    struct queue_end end;
    uint64_t wanted = 1;
    if (!read_end(call, 3, &end)) {
        return false;
    }
    if (call->count > 4 && !view_to_uint64(call->arguments[4], &wanted)) {
        type_syntax_error(call);
        return false;
    }
    uint64_t count = wanted < order->count ? wanted : order->count;
    ret->from = end.is_last ? order->count - count : 0;
    ret->to = ret->from + count;
    return true;
}

/* ---- moving ---- */

void type_offer(struct type_call *call) {
    struct queue_end end;
    if (!read_end(call, 2, &end) || end.kind != VALUE_ITEM) {
        type_syntax_error(call);
        return;
    }
    const struct collection *queue = type_open(call, VALUE_ITEM);
    if (queue == NULL) {
        return;
    }
    if (queue->count == 0) {
        write_nothing(call);
        return;
    }
    const struct item *item = in_order(queue)[end.is_last ? queue->count - 1 : 0];
    call->reserves = item->name;
    resp_write_array(call->reply, 2);
    resp_write_bulk(call->reply, item->name);
    resp_write_bulk(call->reply, item->bytes);
}

void type_take(struct type_call *call) {
    call->reserved_count = 0; /* its own among them */
    call->releases = call->arguments[call->count - 1];
    struct collection *queue = type_open(call, VALUE_ITEM);
    struct item *item = queue == NULL ? NULL : collection_find(queue, call->arguments[call->count - 1]);
    bool is_taken = item != NULL && (call->count < 4 || large_has_digest(item->bytes, call->arguments[2]));
    if (is_taken) {
        collection_remove(queue, item);
    }
    if (queue != NULL) {
        resp_write_integer(call->reply, is_taken ? 1 : 0);
    }
}

void type_has(struct type_call *call) {
    const struct collection *set = type_open(call, VALUE_MEMBER);
    if (set != NULL && set->count == 0 && call->elsewhere == 0) {
        write_nothing(call);
    } else if (set != NULL) {
        resp_write_integer(call->reply, collection_find(set, call->arguments[call->count - 1]) != NULL ? 1 : 0);
    }
}

void type_leave(struct type_call *call) {
    call->releases = call->arguments[call->count - 1];
    resp_write_integer(call->reply, 1);
}
