#include "types/sort.h"

#include "base/limits.h"
#include "types/commands.h"
#include "types/list_position.h"

/* ---- options ---- */

/* Returns how many arguments the option at `place` takes, or 0 if there is no option. */
static size_t read_option(struct type_call *call, size_t place, bool may_store, struct sorting *sorting) {
    size_t behind = call->count - place - 1;
    if (type_is(call, place, VIEW("asc")) || type_is(call, place, VIEW("desc"))) {
        sorting->is_descending = type_is(call, place, VIEW("desc"));
        return 1;
    }
    if (type_is(call, place, VIEW("alpha"))) {
        sorting->is_alphabetic = true;
        return 1;
    }
    if (behind >= 2 && type_is(call, place, VIEW("limit"))) {
        (void)(type_integer(call, place + 1, &sorting->start) && type_integer(call, place + 2, &sorting->count));
        return 3;
    }
    if (behind >= 1 && type_is(call, place, VIEW("by"))) {
        sorting->by = call->arguments[place + 1];
        sorting->keeps_order = sorting->keeps_order || !sort_is_pattern(sorting->by);
        return 2;
    }
    if (behind >= 1 && type_is(call, place, VIEW("get"))) {
        sorting->gets[sorting->get_count++] = call->arguments[place + 1];
        sorting->get_pattern_count += sort_is_pattern(call->arguments[place + 1]) ? 1 : 0;
        return 2;
    }
    return behind >= 1 && may_store && type_is(call, place, VIEW("store")) ? 2 : 0;
}

bool sorting_read(struct type_call *call, size_t first, bool may_store, struct sorting *ret) {
    *ret = (struct sorting){.count = -1, .gets = ARENA_ARRAY(call->arena, struct view, call->count + 1)};
    for (size_t place = first; place < call->count;) {
        size_t used = read_option(call, place, may_store, ret);
        if (used == 0) {
            type_syntax_error(call);
        }
        if (call->has_failed) {
            return false;
        }
        place += used;
    }
    if (ret->get_count == 0) {
        ret->gets[ret->get_count++] = VIEW("#");
    }
    ret->by = ret->keeps_order ? (struct view){0} : ret->by;
    return true;
}

/* The client's node resolves patterns, because they name other keys. */
static bool read_sorting(struct type_call *call, bool stores, struct sorting *ret) {
    if (sorting_read(call, stores ? 3 : 2, stores, ret) && (ret->by.size > 0 || ret->get_pattern_count > 0)) {
        type_error(call, VIEW("ERR internal error: BY and GET patterns cannot run at the coordinator"));
    }
    return !call->has_failed;
}

/* ---- sorting ---- */

/* The elements that the command returns, in order. */
struct texts {
    struct view *views;
    uint32_t count;
};

static struct view text_of(const struct collection *source, const struct item *item) {
    return source->kind == VALUE_ITEM ? item->bytes : item->name;
}

struct span sorting_span(const struct sorting *sorting, uint32_t total) {
    int64_t start = sorting->start < 0 ? 0 : sorting->start;
    uint32_t left = start < total ? total - (uint32_t)start : 0;
    uint32_t count = sorting->count < 0 || sorting->count > left ? left : (uint32_t)sorting->count;
    uint32_t from = sorting->is_descending ? left - count : total - left;
    return (struct span){from, from + count};
}

/* A list or a sorted set that keeps its own order is read only where LIMIT says. */
static struct texts read_unsorted(struct type_call *call, const struct collection *source,
                                  const struct sorting *sorting) {
    struct span span = sorting_span(sorting, source->count);
    struct collection_cursor cursor =
        collection_cursor(source, source->kind == VALUE_ITEM ? ORDER_BY_NAME : ORDER_BY_SCORE, span,
                          sorting->is_descending ? BACKWARDS : FORWARDS);
    struct texts texts = {ARENA_ARRAY(call->arena, struct view, span_count(span)), 0};
    for (const struct item *item; (item = collection_next(&cursor)) != NULL;) {
        texts.views[texts.count++] = text_of(source, item);
    }
    return texts;
}

/* Makes a sorted-set member of each element: its text is the name, and for a numeric sort its number is the score. An
 * empty text counts as 0. */
static bool read_sort_keys(struct type_call *call, const struct collection *source, bool is_numeric,
                           struct item_list *ret) {
    struct item *keys = ARENA_ARRAY(call->arena, struct item, source->count);
    struct collection_cursor cursor = collection_walk(source);
    *ret = (struct item_list){ARENA_ARRAY(call->arena, const struct item *, source->count), 0};
    for (const struct item *item; (item = collection_next(&cursor)) != NULL; keys++) {
        double number = 0;
        *keys = (struct item){.name = text_of(source, item)};
        if (is_numeric && !double_read_freely(keys->name, &number)) {
            type_error(call, VIEW(SORT_ERROR_NOT_A_NUMBER));
            return false;
        }
        keys->bytes = is_numeric ? score_bytes(number, call->arena) : keys->bytes;
        ret->items[ret->count++] = keys;
    }
    return true;
}

/* `source` is NULL if opening it failed. Returns false after an error. */
static bool sort(struct type_call *call, const struct collection *source, const struct sorting *sorting,
                 struct texts *ret) {
    if (source == NULL) {
        return false;
    }
    if (sorting->keeps_order && source->kind != VALUE_MEMBER) {
        *ret = read_unsorted(call, source, sorting);
        return true;
    }
    /* A set has no order of its own, but scripts and stored results need one that is the same on every node. */
    bool is_numeric = !sorting->is_alphabetic && !sorting->keeps_order;
    struct item_list keys;
    if (!type_fits_step(call, source->count) || !read_sort_keys(call, source, is_numeric, &keys)) {
        return false;
    }
    keys = item_list_sorted(keys, is_numeric ? item_compare_scores : item_compare_names, call->arena);
    struct span span = sorting_span(sorting, keys.count);
    *ret = (struct texts){ARENA_ARRAY(call->arena, struct view, span_count(span)), span_count(span)};
    for (uint32_t i = 0; i < ret->count; i++) {
        ret->views[i] = item_list_at(keys, sorting->is_descending ? span.to - 1 - i : span.from + i, call->arena)->name;
    }
    return true;
}

/* The kind to open a key as. A key that cannot be sorted is opened as a list, which reports the wrong type. */
static enum value_type sortable_kind(enum value_type held) {
    return held == VALUE_MEMBER || held == VALUE_SCORE ? held : VALUE_ITEM;
}

/* ---- commands ---- */

static void type_sort_ro(struct type_call *call) {
    struct sorting sorting;
    struct texts texts;
    if (!read_sorting(call, false, &sorting) ||
        !sort(call, type_open(call, sortable_kind(type_key_kind(call))), &sorting, &texts)) {
        return;
    }
    resp_write_array(call->reply, texts.count * sorting.get_count);
    for (uint32_t i = 0; i < texts.count && resp_fits(call->reply, 0); i++) {
        for (size_t get = 0; get < sorting.get_count; get++) {
            pace(call->arena, PACE_ELEMENT + texts.views[i].size / PACE_BYTES_PER_UNIT);
            if (view_equal(sorting.gets[get], VIEW("#"))) {
                resp_write_bulk(call->reply, texts.views[i]);
            } else {
                resp_write_null(call->reply, call->protocol);
            }
        }
    }
}

/* Each GET stores every element once more. The repeats may add as much as one command could push. */
static bool repeats_fit(const struct sorting *sorting, const struct texts *texts) {
    uint64_t repeats = sorting->get_count - 1;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < texts->count; i++) {
        bytes += texts->views[i].size;
    }
    return repeats * texts->count <= LIMIT_ARGUMENTS && repeats * bytes <= LIMIT_COMMAND_BYTES;
}

/* SORT with STORE. The front has rewritten the arguments as: destination, source, the options. */
static void type_sort(struct type_call *call) {
    struct sorting sorting;
    struct texts texts;
    if (!read_sorting(call, true, &sorting)) {
        return;
    }
    if (!sort(call, type_open_source(call, 0, sortable_kind(type_source_kind(call, 0))), &sorting, &texts)) {
        return;
    }
    if (!repeats_fit(&sorting, &texts)) {
        type_limit_error(call,
                         VIEW("ERR the collection would be larger than SORT allows: repeated GET options may add at "
                              "most 1048576 elements or 64 MiB; use fewer GET options"));
        return;
    }
    struct collection *list = type_replace(call, VALUE_ITEM);
    int64_t number = position_number_at(call->now);
    for (uint32_t i = 0; i < texts.count; i++) {
        for (size_t get = 0; get < sorting.get_count; get++) {
            struct view text = view_equal(sorting.gets[get], VIEW("#")) ? texts.views[i] : (struct view){0};
            (void)collection_set(list, position_pushed(number++, call->rng, call->arena), text);
        }
    }
    resp_write_integer(call->reply, list->count);
}

/* ---- the table ---- */

#define PATTERNS                                                                                                       \
    "The keys that `BY` and `GET` patterns name can be on any node. They are read separately, as in `MGET`, except "   \
    "with `STORE`, which makes `SORT` a transaction of one command. `ALPHA` compares bytes."

static const struct type_command rows[] = {
    ON_KEYS("sort", type_sort, TYPE_WRITES, ROUTE_STORE_OPTION, -2,
            COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_MOVABLE_KEYS | COMMAND_DANGEROUS |
                COMMAND_ACL_SORTABLE,
            GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), STORE_OPTION(2), NULL, "1.0.0",
            "Sorts a list, set or sorted set, and returns or stores the result", COST_WHOLE_SORTED, PATTERNS),
    ON_KEYS("sort_ro", type_sort_ro, TYPE_READS, ROUTE_STORE_OPTION, -2,
            COMMAND_READONLY | COMMAND_MOVABLE_KEYS | COMMAND_DANGEROUS | COMMAND_ACL_SORTABLE, GROUP_GENERIC,
            ONE_KEY(KEY_RO | KEY_ACCESS), NO_KEYS, NULL, "7.0.0", "The read-only form of SORT", COST_WHOLE_SORTED,
            PATTERNS),
};

const struct type_table sort_commands = TYPE_TABLE(rows);
