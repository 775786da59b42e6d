/* Lists: items whose names are their positions (list_position.h). What two sides push at once is all there, in one
 * order; what one of them pops while another sets it anew (LSET) stays. */
#include "types/commands.h"
#include "types/large.h"
#include "types/list_position.h"

enum end { HEAD, TAIL };

static struct collection *open_list(struct type_call *call) {
    return type_open(call, VALUE_ITEM);
}

static struct item **in_order(const struct collection *list) {
    return collection_sorted(list, item_compare_names);
}

/* The first item or the last, NULL in an empty list: looked for without putting the others in order. */
static struct item *item_at_end(const struct collection *list, enum end end) {
    struct item *found = NULL;
    for (uint32_t i = 0; i < list->item_count; i++) {
        struct item *item = list->items[i];
        int order = found == NULL || !item->is_there ? 0 : item_compare_names(item, found);
        bool is_nearer = end == HEAD ? order < 0 : order > 0;
        found = item->is_there && (found == NULL || is_nearer) ? item : found;
    }
    return found;
}

/* ---- pushing ---- */

/* Beyond all items that are there, and beyond what was pushed elsewhere until now. */
static int64_t next_number(const struct type_call *call, const struct collection *list, enum end end) {
    const struct item *last = item_at_end(list, end);
    /* An item that is leased to a blocked client is hidden, but it returns to its place if the lease ends. */
    for (uint32_t i = 0; call->reserved_count > 0 && i < list->item_count; i++) {
        const struct item *item = list->items[i];
        if (!item->is_there && item->was_there &&
            (last == NULL || (item_compare_names(item, last) < 0) == (end == HEAD))) {
            last = item;
        }
    }
    return position_beyond(last == NULL ? NULL : &last->name, end == HEAD, call->now);
}

static void push(struct type_call *call, enum end end, bool only_if_there) {
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    if (list->count > 0 || !only_if_there) {
        int64_t number = next_number(call, list, end);
        for (size_t i = 2; i < call->count; i++) {
            struct view position = position_pushed(number, call->rng, call->arena);
            (void)collection_set(list, position, call->arguments[i]);
            number += end == HEAD ? -1 : 1;
        }
    }
    resp_write_integer(call->reply, list->count);
}

void type_lpush(struct type_call *call) {
    push(call, HEAD, false);
}

void type_rpush(struct type_call *call) {
    push(call, TAIL, false);
}

void type_lpushx(struct type_call *call) {
    push(call, HEAD, true);
}

void type_rpushx(struct type_call *call) {
    push(call, TAIL, true);
}

static struct view insert_beside(struct type_call *call, struct item **items, uint32_t count, uint32_t pivot,
                                 bool is_before) {
    uint32_t next = is_before ? pivot : pivot + 1;
    struct view before = next == 0 ? (struct view){0} : items[next - 1]->name;
    struct view after = next == count ? (struct view){0} : items[next]->name;
    return position_between(before, after, call->rng, call->arena);
}

void type_linsert(struct type_call *call) {
    bool is_before = type_is(call, 2, VIEW("before"));
    if (!is_before && !type_is(call, 2, VIEW("after"))) {
        type_syntax_error(call);
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct item **items = in_order(list);
    uint32_t count = list->count;
    uint32_t pivot = 0;
    while (pivot < count && !view_equal(items[pivot]->bytes, call->arguments[3])) {
        pivot++;
    }
    if (pivot < count) {
        (void)collection_set(list, insert_beside(call, items, count, pivot, is_before), call->arguments[4]);
    }
    resp_write_integer(call->reply, pivot < count || count == 0 ? (int64_t)list->count : -1);
}

/* ---- popping ---- */

/* False, with the error written, when it is no number from 0 on. */
static bool read_pop_count(struct type_call *call, int64_t *ret) {
    if (call->count > 3) {
        type_arity_error(call);
        return false;
    }
    if (!view_to_int64(call->arguments[2], ret) || *ret < 0) {
        type_error(call, VIEW("ERR value is out of range, must be positive"));
        return false;
    }
    return true;
}

static void pop_several(struct type_call *call, struct collection *list, enum end end, uint64_t wanted) {
    struct item **items = in_order(list);
    uint32_t before = list->count;
    uint32_t count = wanted < before ? (uint32_t)wanted : before;
    resp_write_array(call->reply, count);
    for (uint32_t i = 0; i < count; i++) {
        struct item *item = items[end == HEAD ? i : before - 1 - i];
        resp_write_bulk(call->reply, item->bytes);
        collection_remove(list, item);
    }
}

static void pop(struct type_call *call, enum end end) {
    int64_t wanted = 0;
    bool has_count = call->count > 2;
    if (has_count && !read_pop_count(call, &wanted)) {
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    if (has_count && (list->count > 0 || call->elsewhere > 0)) {
        pop_several(call, list, end, (uint64_t)wanted);
    } else if (has_count) {
        resp_write_null_array(call->reply, call->protocol);
    } else if (list->count == 0) {
        resp_write_null(call->reply, call->protocol);
    } else {
        struct item *item = item_at_end(list, end);
        resp_write_bulk(call->reply, item->bytes);
        collection_remove(list, item);
    }
}

void type_lpop(struct type_call *call) {
    pop(call, HEAD);
}

void type_rpop(struct type_call *call) {
    pop(call, TAIL);
}

/* ---- by index ---- */

/* Of a list of `count` items, -1 being the last. False: there is none. */
static bool find_index(int64_t index, uint32_t count, uint32_t *ret) {
    int64_t place = index < 0 ? index + count : index;
    *ret = (uint32_t)place;
    return place >= 0 && place < count;
}

/* What lies from `first` to `last`, both included: none when the second is below the first. */
struct span {
    uint32_t begin;
    uint32_t end; /* one past */
};

static struct span find_span(int64_t first, int64_t last, uint32_t count) {
    first = first < 0 ? first + count : first;
    last = last < 0 ? last + count : last;
    first = first < 0 ? 0 : first;
    last = last >= count ? (int64_t)count - 1 : last;
    return first > last ? (struct span){0, 0} : (struct span){(uint32_t)first, (uint32_t)last + 1};
}

void type_llen(struct type_call *call) {
    const struct collection *list = open_list(call);
    if (list != NULL) {
        resp_write_integer(call->reply, list->count);
    }
}

void type_lindex(struct type_call *call) {
    const struct collection *list = open_list(call);
    int64_t index = 0;
    uint32_t place;
    /* Redis looks at the index only where there is a list. */
    if (list == NULL || (list->count > 0 && !type_integer(call, 2, &index))) {
        return;
    }
    if (find_index(call->is_window ? 0 : index, list->count, &place)) {
        resp_write_bulk(call->reply, in_order(list)[place]->bytes);
    } else {
        resp_write_null(call->reply, call->protocol);
    }
}

void type_lset(struct type_call *call) {
    struct collection *list = open_list(call);
    int64_t index;
    uint32_t place;
    if (list == NULL) {
        return;
    }
    if (list->count == 0 && !call->is_window) {
        type_error(call, VIEW("ERR no such key"));
        return;
    }
    if (!type_integer(call, 2, &index)) {
        return;
    }
    if (!find_index(call->is_window ? 0 : index, list->count, &place)) {
        type_error(call, VIEW("ERR index out of range"));
        return;
    }
    (void)collection_set(list, in_order(list)[place]->name, call->arguments[3]);
    resp_write_raw(call->reply, VIEW("+OK\r\n"));
}

void type_lrange(struct type_call *call) {
    int64_t first;
    int64_t last;
    if (!type_integer(call, 2, &first) || !type_integer(call, 3, &last)) {
        return;
    }
    const struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct item **items = in_order(list);
    struct span span = call->is_window ? (struct span){0, list->count} : find_span(first, last, list->count);
    resp_write_array(call->reply, span.end - span.begin);
    for (uint32_t i = span.begin; i < span.end; i++) {
        resp_write_bulk(call->reply, items[i]->bytes);
    }
}

void type_ltrim(struct type_call *call) {
    int64_t first;
    int64_t last;
    if (!type_integer(call, 2, &first) || !type_integer(call, 3, &last)) {
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct item **items = in_order(list);
    uint32_t count = list->count;
    struct span kept = call->is_window ? (struct span){0, 0} : find_span(first, last, count);
    for (uint32_t i = 0; i < count; i++) {
        if (i < kept.begin || i >= kept.end) {
            collection_remove(list, items[i]);
        }
    }
    resp_write_raw(call->reply, VIEW("+OK\r\n"));
}

/* ---- of a large list ---- */

bool window_lindex(struct type_call *call, const struct ranked *order, struct large_window *ret) {
    int64_t index;
    uint32_t place;
    if (!type_integer(call, 2, &index)) {
        return false;
    }
    bool is_there = find_index(index, (uint32_t)order->count, &place);
    ret->from = is_there ? place : 0;
    ret->to = ret->from + (is_there ? 1 : 0);
    return true;
}

static bool read_span(struct type_call *call, const struct ranked *order, struct span *ret) {
    int64_t first;
    int64_t last;
    if (!type_integer(call, 2, &first) || !type_integer(call, 3, &last)) {
        return false;
    }
    *ret = find_span(first, last, (uint32_t)order->count);
    return true;
}

bool window_lrange(struct type_call *call, const struct ranked *order, struct large_window *ret) {
    struct span span;
    bool is_good = read_span(call, order, &span);
    if (is_good) {
        *ret = (struct large_window){.from = span.begin, .to = span.end};
    }
    return is_good;
}

/* What is to go. */
bool window_ltrim(struct type_call *call, const struct ranked *order, struct large_window *ret) {
    struct span span;
    bool is_good = read_span(call, order, &span);
    if (is_good) {
        *ret = (struct large_window){.from = 0, .to = span.begin, .more_from = span.end, .more_to = order->count};
    }
    return is_good;
}

/* Of ZPOPMIN and ZPOPMAX, too. */
static bool window_at_end(struct type_call *call, const struct ranked *order, enum end end, struct large_window *ret) {
    int64_t wanted = 1;
    bool is_of_list = type_is(call, 0, VIEW("lpop")) || type_is(call, 0, VIEW("rpop"));
    if ((call->count > 3 && !is_of_list) || (call->count > 2 && !read_pop_count(call, &wanted))) {
        return false; /* ZPOPMIN has its own words for it */
    }
    uint64_t count = (uint64_t)wanted < order->count ? (uint64_t)wanted : order->count;
    ret->from = end == HEAD ? 0 : order->count - count;
    ret->to = ret->from + count;
    return true;
}

bool window_pop_first(struct type_call *call, const struct ranked *order, struct large_window *ret) {
    return window_at_end(call, order, HEAD, ret);
}

bool window_pop_last(struct type_call *call, const struct ranked *order, struct large_window *ret) {
    return window_at_end(call, order, TAIL, ret);
}

/* ---- by value ---- */

/* Of a count whose sign tells from where: so many, 0 for all. */
static uint64_t wanted_of(int64_t count) {
    uint64_t wanted = count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
    return wanted == 0 ? UINT64_MAX : wanted;
}

void type_lrem(struct type_call *call) {
    int64_t count;
    if (!type_integer(call, 2, &count)) {
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct item **items = in_order(list);
    uint32_t before = list->count;
    uint64_t wanted = wanted_of(count);
    for (uint32_t i = 0; i < before && before - list->count < wanted; i++) {
        struct item *item = items[count < 0 ? before - 1 - i : i];
        if (view_equal(item->bytes, call->arguments[3])) {
            collection_remove(list, item);
        }
    }
    resp_write_integer(call->reply, before - list->count);
}

struct search {
    int64_t rank;  /* which match is the first that counts; below 0 from the tail */
    int64_t count; /* 0: all; -1: one, and not told as an array */
    int64_t most;  /* that are looked at, 0: all */
};

static bool read_search_number(struct type_call *call, size_t argument, struct view error, int64_t *ret) {
    if (!view_to_int64(call->arguments[argument], ret) || *ret < 0) {
        type_error(call, error);
        return false;
    }
    return true;
}

static bool read_rank(struct type_call *call, size_t argument, int64_t *ret) {
    if (!type_integer(call, argument, ret)) {
        return false;
    }
    if (*ret == 0) {
        type_error(call, VIEW("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
                              "use negative to start from the end of the list"));
        return false;
    }
    return true;
}

static bool read_search(struct type_call *call, struct search *ret) {
    *ret = (struct search){.rank = 1, .count = -1};
    for (size_t i = 3; i < call->count; i += 2) {
        bool has_value = i + 1 < call->count;
        bool is_good = false;
        if (has_value && type_is(call, i, VIEW("rank"))) {
            is_good = read_rank(call, i + 1, &ret->rank);
        } else if (has_value && type_is(call, i, VIEW("count"))) {
            is_good = read_search_number(call, i + 1, VIEW("ERR COUNT can't be negative"), &ret->count);
        } else if (has_value && type_is(call, i, VIEW("maxlen"))) {
            is_good = read_search_number(call, i + 1, VIEW("ERR MAXLEN can't be negative"), &ret->most);
        } else {
            type_syntax_error(call);
        }
        if (!is_good) {
            return false;
        }
    }
    return true;
}

/* The places of what was looked for, as they are found. */
static uint32_t find_all(struct type_call *call, const struct collection *list, const struct search *search,
                         uint32_t *places) {
    struct item **items = in_order(list);
    uint32_t found = 0;
    uint64_t matches = 0;
    uint64_t rank = wanted_of(search->rank);
    uint64_t wanted = search->count < 0 ? 1 : wanted_of(search->count);
    uint64_t most = wanted_of(search->most);
    for (uint32_t i = 0; i < list->count && i < most && found < wanted; i++) {
        uint32_t place = search->rank < 0 ? list->count - 1 - i : i;
        bool is_match = view_equal(items[place]->bytes, call->arguments[2]);
        matches += is_match ? 1 : 0;
        if (is_match && matches >= rank) {
            places[found++] = place;
        }
    }
    return found;
}

void type_lpos(struct type_call *call) {
    struct search search;
    if (!read_search(call, &search)) {
        return;
    }
    const struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    uint32_t *places = ARENA_ARRAY(call->arena, uint32_t, list->count);
    uint32_t found = find_all(call, list, &search, places);
    if (search.count >= 0) {
        resp_write_array(call->reply, found);
    } else if (found == 0) {
        resp_write_null(call->reply, call->protocol);
    }
    for (uint32_t i = 0; i < found; i++) {
        resp_write_integer(call->reply, places[i]);
    }
}
