/* Lists. An item's name is its position (list_position.h). Concurrent pushes are all kept, in the same order on every
 * replica. An item that is popped while LSET changes it elsewhere is kept. */
#include "types/commands.h"
#include "types/list_position.h"

enum end { HEAD, TAIL };

static struct collection *open_list(struct type_call *call) {
    return type_open(call, VALUE_ITEM);
}

static struct collection_cursor cursor_from(const struct collection *list, enum end end, uint64_t wanted) {
    return collection_cursor(list, ORDER_BY_NAME, collection_end_span(list, wanted, end == TAIL),
                             end == TAIL ? BACKWARDS : FORWARDS);
}

/* ---- pushing ---- */

/* A position beyond all of the list's items, and beyond those that other coordinators have pushed until now. */
static int64_t next_number(const struct type_call *call, const struct collection *list, enum end end) {
    struct view last;
    bool has_last = collection_end_position(list, end == TAIL, &last);
    return position_beyond(has_last ? &last : NULL, end == HEAD, call->now);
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
        type_notify(call, end == HEAD ? KEY_EVENT_LPUSH : KEY_EVENT_RPUSH);
    }
    resp_write_integer(call->reply, list->count);
}

static void type_lpush(struct type_call *call) {
    push(call, HEAD, false);
}

static void type_rpush(struct type_call *call) {
    push(call, TAIL, false);
}

static void type_lpushx(struct type_call *call) {
    push(call, HEAD, true);
}

static void type_rpushx(struct type_call *call) {
    push(call, TAIL, true);
}

/* Returns false if no item holds the pivot. */
static bool find_insert_position(struct type_call *call, const struct collection *list, struct view pivot,
                                 bool is_before, struct view *ret_position) {
    struct collection_cursor cursor = cursor_from(list, HEAD, UINT64_MAX);
    struct view before = {0};
    const struct item *item;
    while ((item = collection_next(&cursor)) != NULL && !view_equal(item->bytes, pivot)) {
        before = item->name;
    }
    if (item == NULL) {
        return false;
    }
    if (!is_before) {
        before = item->name;
        item = collection_next(&cursor);
    }
    *ret_position = position_between(before, item == NULL ? (struct view){0} : item->name, call->rng, call->arena);
    return true;
}

static void type_linsert(struct type_call *call) {
    bool is_before = type_is(call, 2, VIEW("before"));
    if (!is_before && !type_is(call, 2, VIEW("after"))) {
        type_syntax_error(call);
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct view position;
    if (find_insert_position(call, list, call->arguments[3], is_before, &position)) {
        type_notify(call, KEY_EVENT_LINSERT);
        (void)collection_set(list, position, call->arguments[4]);
        resp_write_integer(call->reply, list->count);
    } else {
        resp_write_integer(call->reply, list->count == 0 ? 0 : -1);
    }
}

/* ---- popping ---- */

static void pop_several(struct type_call *call, struct collection *list, enum end end, uint64_t wanted) {
    struct collection_cursor cursor = cursor_from(list, end, wanted);
    resp_write_array(call->reply, span_count(cursor.unread));
    for (const struct item *item; (item = type_next_for_reply(call, &cursor)) != NULL;) {
        resp_write_bulk(call->reply, item->bytes);
        collection_remove(list, item);
    }
}

static void pop(struct type_call *call, enum end end) {
    uint64_t wanted = 0;
    bool has_count = call->count > 2;
    if (call->count > 3) {
        type_arity_error(call);
        return;
    }
    if (has_count && !type_pop_count(call, &wanted)) {
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    type_notify_if(call, list->count > 0 && (!has_count || wanted > 0), end == HEAD ? KEY_EVENT_LPOP : KEY_EVENT_RPOP);
    if (has_count && list->count > 0) {
        pop_several(call, list, end, wanted);
    } else if (has_count) {
        resp_write_null_array(call->reply, call->protocol);
    } else if (list->count == 0) {
        resp_write_null(call->reply, call->protocol);
    } else {
        struct item item = collection_at(list, ORDER_BY_NAME, end == HEAD ? 0 : list->count - 1);
        resp_write_bulk(call->reply, item.bytes);
        collection_remove(list, &item);
    }
}

static void type_lpop(struct type_call *call) {
    pop(call, HEAD);
}

static void type_rpop(struct type_call *call) {
    pop(call, TAIL);
}

/* ---- by index ---- */

/* A negative index counts from the end. Returns false if the list has no such item. */
static bool find_index(int64_t index, uint32_t count, uint32_t *ret) {
    int64_t place = index < 0 ? index + count : index;
    *ret = (uint32_t)place;
    return place >= 0 && place < count;
}

/* The ranks from index `first` to index `last`, both included. */
static struct span find_span(int64_t first, int64_t last, uint32_t count) {
    first = first < 0 ? first + count : first;
    last = last < 0 ? last + count : last;
    first = first < 0 ? 0 : first;
    last = last >= count ? (int64_t)count - 1 : last;
    return first > last ? (struct span){0, 0} : (struct span){(uint32_t)first, (uint32_t)last + 1};
}

static void type_llen(struct type_call *call) {
    const struct collection *list = open_list(call);
    if (list != NULL) {
        resp_write_integer(call->reply, list->count);
    }
}

static void type_lindex(struct type_call *call) {
    const struct collection *list = open_list(call);
    int64_t index = 0;
    uint32_t place;
    /* Redis checks the index only if the list exists. */
    if (list == NULL || (list->count > 0 && !type_integer(call, 2, &index))) {
        return;
    }
    if (find_index(index, list->count, &place)) {
        resp_write_bulk(call->reply, collection_at(list, ORDER_BY_NAME, place).bytes);
    } else {
        resp_write_null(call->reply, call->protocol);
    }
}

static void type_lset(struct type_call *call) {
    struct collection *list = open_list(call);
    int64_t index;
    uint32_t place;
    if (list == NULL) {
        return;
    }
    if (list->count == 0) {
        type_error(call, VIEW("ERR no such key"));
        return;
    }
    if (!type_integer(call, 2, &index)) {
        return;
    }
    if (!find_index(index, list->count, &place)) {
        type_error(call, VIEW("ERR index out of range"));
        return;
    }
    type_notify(call, KEY_EVENT_LSET);
    (void)collection_set(list, collection_at(list, ORDER_BY_NAME, place).name, call->arguments[3]);
    resp_write_raw(call->reply, VIEW("+OK\r\n"));
}

static void type_lrange(struct type_call *call) {
    int64_t first;
    int64_t last;
    if (!type_integer(call, 2, &first) || !type_integer(call, 3, &last)) {
        return;
    }
    const struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct span span = find_span(first, last, list->count);
    struct collection_cursor cursor = collection_cursor(list, ORDER_BY_NAME, span, FORWARDS);
    resp_write_array(call->reply, span_count(span));
    for (const struct item *item; (item = type_next_for_reply(call, &cursor)) != NULL;) {
        resp_write_bulk(call->reply, item->bytes);
    }
}

static void type_ltrim(struct type_call *call) {
    int64_t first;
    int64_t last;
    if (!type_integer(call, 2, &first) || !type_integer(call, 3, &last)) {
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct span kept = find_span(first, last, list->count);
    const struct span removed[] = {{0, kept.from}, {kept.to, list->count}};
    type_notify_if(call, list->count > 0, KEY_EVENT_LTRIM);
    collection_remove_spans(list, removed, 2);
    resp_write_raw(call->reply, VIEW("+OK\r\n"));
}

/* ---- by value ---- */

/* The size of a count whose sign gives a direction. A count of 0 means no limit. */
static uint64_t wanted_of(int64_t count) {
    uint64_t wanted = count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
    return wanted == 0 ? UINT64_MAX : wanted;
}

static void type_lrem(struct type_call *call) {
    int64_t count;
    if (!type_signed_count(call, 2, &count)) {
        return;
    }
    struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct collection_cursor cursor = cursor_from(list, count < 0 ? TAIL : HEAD, UINT64_MAX);
    uint32_t removed = 0;
    for (const struct item *item; removed < wanted_of(count) && (item = collection_next(&cursor)) != NULL;) {
        if (view_equal(item->bytes, call->arguments[3])) {
            collection_remove(list, item);
            removed++;
        }
    }
    type_notify_if(call, removed > 0, KEY_EVENT_LREM);
    resp_write_integer(call->reply, removed);
}

/* The options of LPOS. */
struct search {
    int64_t rank;       /* the first match to return; a negative rank searches from the tail */
    int64_t count;      /* 0: all matches; -1: one match, which is not returned in an array */
    int64_t max_length; /* the number of items to compare; 0: all */
};

static bool read_rank(struct type_call *call, size_t argument, int64_t *ret) {
    if (!type_signed_count(call, argument, ret)) {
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
            is_good = type_unsigned_count(call, i + 1, VIEW("ERR COUNT can't be negative"), &ret->count);
        } else if (has_value && type_is(call, i, VIEW("maxlen"))) {
            is_good = type_unsigned_count(call, i + 1, VIEW("ERR MAXLEN can't be negative"), &ret->max_length);
        } else {
            type_syntax_error(call);
        }
        if (!is_good) {
            return false;
        }
    }
    return true;
}

/* Writes the index of each match to `indexes`, in RESP, and returns how many there are. */
static uint32_t find_matches(struct type_call *call, const struct collection *list, const struct search *search,
                             struct buffer *indexes) {
    struct collection_cursor cursor = cursor_from(list, search->rank < 0 ? TAIL : HEAD, wanted_of(search->max_length));
    uint64_t wanted = search->count < 0 ? 1 : wanted_of(search->count);
    uint64_t matches = 0;
    uint32_t found = 0;
    const struct item *item;
    for (uint32_t i = 0; found < wanted && (item = collection_next(&cursor)) != NULL; i++) {
        if (view_equal(item->bytes, call->arguments[2]) && ++matches >= wanted_of(search->rank)) {
            resp_write_integer(indexes, search->rank < 0 ? list->count - 1 - i : i);
            found++;
        }
    }
    return found;
}

static void type_lpos(struct type_call *call) {
    struct search search;
    if (!read_search(call, &search)) {
        return;
    }
    const struct collection *list = open_list(call);
    if (list == NULL) {
        return;
    }
    struct buffer indexes = {0};
    uint32_t found = find_matches(call, list, &search, &indexes);
    if (search.count >= 0) {
        resp_write_array(call->reply, found);
    } else if (found == 0) {
        resp_write_null(call->reply, call->protocol);
    }
    resp_write_raw(call->reply, buffer_view(&indexes));
    buffer_release(&indexes);
}

/* ---- the table ---- */

#define PUSHES                                                                                                         \
    "Items pushed on both sides of a network partition are all kept. Every replica orders them by the time of the "    \
    "push, and one client's pushes keep their order."

static const struct type_command rows[] = {
    ON_KEY("lpush", type_lpush, TYPE_ADDS, -3, ADD_FLAGS, GROUP_LIST, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "1.0.0",
           "Prepends items and returns the new length", COST_PER_ELEMENT, PUSHES),
    ON_KEY("rpush", type_rpush, TYPE_ADDS, -3, ADD_FLAGS, GROUP_LIST, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "1.0.0",
           "Appends items and returns the new length", COST_PER_ELEMENT, PUSHES),
    ON_KEY("lpushx", type_lpushx, TYPE_WRITES, -3, ADD_FLAGS, GROUP_LIST, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.2.0",
           "Prepends items only if the list exists", COST_PER_ELEMENT, PUSHES),
    ON_KEY("rpushx", type_rpushx, TYPE_WRITES, -3, ADD_FLAGS, GROUP_LIST, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.2.0",
           "Appends items only if the list exists", COST_PER_ELEMENT, PUSHES),
    ON_KEY("lpop", type_lpop, TYPE_WRITES, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_LIST,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "1.0.0", "Removes and returns the first items",
           COST_PER_ELEMENT, NOTE_POPS),
    ON_KEY("rpop", type_rpop, TYPE_WRITES, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_LIST,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "1.0.0", "Removes and returns the last items",
           COST_PER_ELEMENT, NOTE_POPS),
    ON_KEY("llen", type_llen, TYPE_READS, 2, READ_FLAGS, GROUP_LIST, ONE_KEY(KEY_RO), NULL, "1.0.0", "Counts the items",
           COST_CONSTANT, NOTE_NONE),
    ON_KEY("lindex", type_lindex, TYPE_READS, 3, COMMAND_READONLY, GROUP_LIST, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "1.0.0", "Returns the item at an index", COST_LOOKUP, NOTE_NONE),
    ON_KEY("lrange", type_lrange, TYPE_READS, 4, COMMAND_READONLY, GROUP_LIST, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "1.0.0", "Returns the items between two indexes", COST_RANGE, NOTE_NONE),
    ON_KEY("linsert", type_linsert, TYPE_WRITES, 5, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_LIST,
           ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.2.0", "Inserts an item before or after another", COST_WHOLE,
           "The new item keeps its place relative to the pivot when other items are pushed or inserted concurrently."),
    ON_KEY("lset", type_lset, TYPE_WRITES, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_LIST, ONE_KEY(KEY_RW | KEY_UPDATE),
           NULL, "1.0.0", "Replaces the item at an index", COST_LOOKUP,
           "If one item is set concurrently in two places, the later value wins. An item that is set here and "
           "concurrently removed elsewhere survives."),
    ON_KEY("lrem", type_lrem, TYPE_WRITES, 4, COMMAND_WRITE, GROUP_LIST, ONE_KEY(KEY_RW | KEY_DELETE), NULL, "1.0.0",
           "Removes items that equal a value, and returns how many", COST_WHOLE, NOTE_REMOVES_SEEN),
    ON_KEY("ltrim", type_ltrim, TYPE_WRITES, 4, COMMAND_WRITE, GROUP_LIST, ONE_KEY(KEY_RW | KEY_DELETE), NULL, "1.0.0",
           "Keeps only the items between two indexes", COST_RANGE, NOTE_REMOVES_SEEN),
    ON_KEY("lpos", type_lpos, TYPE_READS, -3, COMMAND_READONLY, GROUP_LIST, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "6.0.6",
           "Finds the index of an item", COST_WHOLE, NOTE_NONE),
};

const struct type_table list_commands = TYPE_TABLE(rows);
