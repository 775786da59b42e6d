/* Ranges of sorted sets: by rank, by score, or by member if all scores are equal. */
#include "base/text/decimal.h"
#include "types/commands.h"
#include "types/sorted_sets/range_removal.h"
#include "types/sorted_sets/sorted_set.h"

enum range_kind { RANGE_ANY, RANGE_OF_RANKS, RANGE_OF_SCORES, RANGE_OF_NAMES };

/* One end of a range of scores or names. */
struct bound {
    double score;
    struct view name;
    int beyond; /* names only: -1 is before all members, and 1 is after all */
    bool is_exclusive;
};

struct range {
    enum range_kind kind;
    bool is_reversed;
    bool with_scores;
    int64_t first; /* ranks; a negative one counts from the end */
    int64_t last;
    struct bound min;
    struct bound max;
    int64_t offset;
    int64_t limit; /* negative: none */
};

/* ---- reading a range ---- */

static bool read_score_bound(struct view text, struct bound *ret) {
    bool is_exclusive = text.size > 0 && text.data[0] == '(';
    *ret = (struct bound){.is_exclusive = is_exclusive};
    return double_read_freely(is_exclusive ? view_slice(text, 1, text.size - 1) : text, &ret->score);
}

static bool read_name_bound(struct view text, struct bound *ret) {
    uint8_t mark = text.size == 0 ? 0 : text.data[0];
    *ret = (struct bound){.is_exclusive = mark == '('};
    if (mark == '(' || mark == '[') {
        ret->name = view_slice(text, 1, text.size - 1);
        return true;
    }
    ret->beyond = mark == '+' ? 1 : -1;
    return text.size == 1 && (mark == '+' || mark == '-');
}

/* Reads the two ends, starting at that argument. A reversed range has the greater end first. */
static bool read_ends(struct type_call *call, size_t argument, struct range *range) {
    bool swaps = range->is_reversed;
    struct view min = call->arguments[swaps ? argument + 1 : argument];
    struct view max = call->arguments[swaps ? argument : argument + 1];
    if (range->kind == RANGE_OF_RANKS) {
        return type_integer(call, argument, &range->first) && type_integer(call, argument + 1, &range->last);
    }
    if (range->kind == RANGE_OF_SCORES) {
        if (!read_score_bound(min, &range->min) || !read_score_bound(max, &range->max)) {
            type_error(call, VIEW("ERR min or max is not a float"));
        }
    } else if (!read_name_bound(min, &range->min) || !read_name_bound(max, &range->max)) {
        type_error(call, VIEW("ERR min or max not valid string range item"));
    }
    return !call->has_failed;
}

/* REV, BYSCORE and BYLEX are allowed only if the command's name does not already decide them. */
static bool read_option(struct type_call *call, size_t *argument, bool is_stored, bool may_reverse,
                        struct range *range) {
    if (!is_stored && type_is(call, *argument, VIEW("withscores"))) {
        range->with_scores = true;
    } else if (*argument + 2 < call->count && type_is(call, *argument, VIEW("limit"))) {
        *argument += 2;
        return type_integer(call, *argument - 1, &range->offset) && type_integer(call, *argument, &range->limit);
    } else if (may_reverse && !range->is_reversed && type_is(call, *argument, VIEW("rev"))) {
        range->is_reversed = true;
    } else if (range->kind == RANGE_ANY && type_is(call, *argument, VIEW("byscore"))) {
        range->kind = RANGE_OF_SCORES;
    } else if (range->kind == RANGE_ANY && type_is(call, *argument, VIEW("bylex"))) {
        range->kind = RANGE_OF_NAMES;
    } else {
        type_syntax_error(call);
        return false;
    }
    return true;
}

/* Reads the two ends and the options after them. The caller has set what the command's name implies in `ret`. */
static bool read_range(struct type_call *call, size_t argument, bool is_stored, struct range *ret) {
    bool may_reverse = ret->kind == RANGE_ANY;
    ret->limit = -1;
    for (size_t i = argument + 2; i < call->count; i++) {
        if (!read_option(call, &i, is_stored, may_reverse, ret)) {
            return false;
        }
    }
    ret->kind = ret->kind == RANGE_ANY ? RANGE_OF_RANKS : ret->kind;
    if (ret->limit != -1 && ret->kind == RANGE_OF_RANKS) {
        type_error(call, VIEW("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"));
        return false;
    }
    if (ret->with_scores && ret->kind == RANGE_OF_NAMES) {
        type_error(call, VIEW("ERR syntax error, WITHSCORES not supported in combination with BYLEX"));
        return false;
    }
    return read_ends(call, argument, ret);
}

/* ---- finding a range ---- */

/* Redis leaves a range of names unspecified if the scores differ. Gramme then searches as if the names were in order.
 */
static uint32_t search_name(const struct collection *set, struct view name, bool with_equal) {
    uint32_t low = 0;
    for (uint32_t high = set->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        int order = view_compare(collection_at(set, ORDER_BY_SCORE, middle).name, name);
        if (order < 0 || (order == 0 && with_equal)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static uint32_t rank_of_name(const struct collection *set, const struct bound *bound, bool with_equal) {
    if (bound->beyond != 0 || set->count == 0) {
        return bound->beyond > 0 ? set->count : 0;
    }
    double score = score_read(collection_at(set, ORDER_BY_SCORE, 0).bytes);
    if (score != score_read(collection_at(set, ORDER_BY_SCORE, set->count - 1).bytes)) {
        return search_name(set, bound->name, with_equal);
    }
    return collection_rank(
        set, ORDER_BY_SCORE,
        (struct element_bound){with_equal ? BOUND_AFTER_NAME : BOUND_BEFORE_NAME, score, bound->name});
}

/* Counts the members before the bound, and with `with_equal` also those that equal it. */
static uint32_t find_bound(const struct collection *set, const struct range *range, const struct bound *bound,
                           bool with_equal) {
    if (range->kind == RANGE_OF_NAMES) {
        return rank_of_name(set, bound, with_equal);
    }
    return collection_rank(
        set, ORDER_BY_SCORE,
        (struct element_bound){.side = with_equal ? BOUND_AFTER_SCORE : BOUND_BEFORE_SCORE, .score = bound->score});
}

/* Resolves a negative rank, and clamps the result to between 0 and `count`. */
static uint32_t rank_within(int64_t rank, uint32_t count) {
    rank = rank < 0 ? rank + count : rank;
    return rank < 0 ? 0 : rank > count ? count : (uint32_t)rank;
}

static void find_ranks(const struct range *range, uint32_t count, struct span *span) {
    bool is_empty = range->last < -(int64_t)count;
    uint32_t first = rank_within(range->first, count);
    uint32_t behind = is_empty ? 0 : rank_within(range->last, count);
    behind += !is_empty && behind < count ? 1 : 0;
    span->from = range->is_reversed ? count - behind : first;
    span->to = range->is_reversed ? count - first : behind;
}

static void cut_to_limit(const struct range *range, struct span *span) {
    uint32_t left = span->to - span->from;
    uint32_t skipped = range->offset < 0 || range->offset > left ? left : (uint32_t)range->offset;
    left -= skipped;
    left = range->limit >= 0 && range->limit < left ? (uint32_t)range->limit : left;
    span->from = range->is_reversed ? span->to - skipped - left : span->from + skipped;
    span->to = span->from + left;
}

static struct span find_range(const struct collection *set, const struct range *range) {
    struct span span = {0};
    if (range->kind == RANGE_OF_RANKS) {
        find_ranks(range, set->count, &span);
    } else {
        span.from = find_bound(set, range, &range->min, range->min.is_exclusive);
        span.to = find_bound(set, range, &range->max, !range->max.is_exclusive);
    }
    span.to = span.to < span.from ? span.from : span.to;
    if (range->kind != RANGE_OF_RANKS) { /* a range of ranks accepts LIMIT 5 -1, and ignores it */
        cut_to_limit(range, &span);
    }
    return span;
}

/* ---- returning a range ---- */

static void reply_range(struct type_call *call, enum range_kind kind, bool is_reversed) {
    struct range range = {.kind = kind, .is_reversed = is_reversed};
    const struct collection *set = read_range(call, 2, false, &range) ? type_open(call, VALUE_SCORE) : NULL;
    if (set == NULL) {
        return;
    }
    struct span span = find_range(set, &range);
    struct collection_cursor cursor =
        collection_cursor(set, ORDER_BY_SCORE, span, range.is_reversed ? BACKWARDS : FORWARDS);
    scored_write_header(call, span_count(span), range.with_scores);
    for (const struct item *item; (item = type_next_for_reply(call, &cursor)) != NULL;) {
        scored_write_member(call, item, range.with_scores);
    }
}

static void type_zrange(struct type_call *call) {
    reply_range(call, RANGE_ANY, false);
}

static void type_zrevrange(struct type_call *call) {
    reply_range(call, RANGE_OF_RANKS, true);
}

static void type_zrangebyscore(struct type_call *call) {
    reply_range(call, RANGE_OF_SCORES, false);
}

static void type_zrevrangebyscore(struct type_call *call) {
    reply_range(call, RANGE_OF_SCORES, true);
}

static void type_zrangebylex(struct type_call *call) {
    reply_range(call, RANGE_OF_NAMES, false);
}

static void type_zrevrangebylex(struct type_call *call) {
    reply_range(call, RANGE_OF_NAMES, true);
}

struct span zrangestore_span(struct type_call *call, const struct collection *source) {
    struct range range = {0};
    return read_range(call, 3, true, &range) ? find_range(source, &range) : (struct span){0};
}

static void type_zrangestore(struct type_call *call) {
    struct range range = {0};
    const struct collection *source = read_range(call, 3, true, &range) ? type_open_source(call, 0, VALUE_SCORE) : NULL;
    if (source == NULL) {
        return;
    }
    struct collection_cursor cursor = collection_cursor(source, ORDER_BY_SCORE, find_range(source, &range), FORWARDS);
    struct collection *stored = type_replace(call, VALUE_SCORE);
    for (const struct item *item; (item = collection_next(&cursor)) != NULL;) {
        (void)collection_set(stored, item->name, item->bytes);
    }
    resp_write_integer(call->reply, stored->count);
}

/* ---- counting and removing ---- */

/* For commands that take the two ends and no options. */
static struct collection *open_range(struct type_call *call, enum range_kind kind, struct range *ret_range) {
    *ret_range = (struct range){.kind = kind, .limit = -1};
    return read_ends(call, 2, ret_range) ? type_open(call, VALUE_SCORE) : NULL;
}

static void count_range(struct type_call *call, enum range_kind kind) {
    struct range range;
    const struct collection *set = open_range(call, kind, &range);
    if (set != NULL) {
        resp_write_integer(call->reply, span_count(find_range(set, &range)));
    }
}

static void type_zcount(struct type_call *call) {
    count_range(call, RANGE_OF_SCORES);
}

static void type_zlexcount(struct type_call *call) {
    count_range(call, RANGE_OF_NAMES);
}

/* A rank stays relative to the end that the client counted from, because others may write before the rest is removed.
 */
static void reply_partial_removal(struct type_call *call, const struct range *range, struct span rest,
                                  uint32_t count_before, uint32_t removed) {
    struct view arguments[5];
    memcpy(arguments, call->arguments, sizeof(arguments));
    if (range->kind == RANGE_OF_RANKS) {
        bool first_is_from_end = range->first < 0 && -(range->first + 1) < count_before;
        arguments[2] = decimal_text((int64_t)rest.from - (first_is_from_end ? count_before : removed), call->arena);
        arguments[3] = decimal_text((int64_t)rest.to - 1 - (range->last < 0 ? count_before : removed), call->arena);
    }
    write_u8(call->reply, 0);
    write_varint(call->reply, removed);
    type_arguments_encode(call->reply, arguments, sizeof(arguments) / sizeof(arguments[0]), call->protocol);
}

/* A larger sorted set that loses all its members is cleared instead, which does not read them. */
enum { REMOVED_BY_NAME_MAX = 4096 };

static void remove_range(struct type_call *call, enum range_kind kind, enum key_event event) {
    struct range range;
    struct collection *set = open_range(call, kind, &range);
    if (set == NULL) {
        return;
    }
    uint64_t members_max = UINT64_MAX;
    bool has_limit = call->count == 5 && view_to_uint64(call->arguments[4], &members_max) && members_max > 0;
    uint32_t count_before = set->count;
    struct span span = find_range(set, &range);
    type_notify_if(call, span_count(span) > 0, event);
    if (span_count(span) == count_before && set->source->removes_ranges &&
        (count_before > REMOVED_BY_NAME_MAX || (has_limit && count_before > members_max))) {
        collection_clear(set);
        resp_write_integer(call->reply, count_before);
        return;
    }
    struct span taken = {span.from,
                         has_limit && members_max < span_count(span) ? span.from + (uint32_t)members_max : span.to};
    if (call->short_changes_max != 0 && span_count(taken) > call->short_changes_max) {
        call->is_long = true;
        resp_write_integer(call->reply, 0);
        return;
    }
    struct collection_cursor cursor = collection_cursor(set, ORDER_BY_SCORE, taken, FORWARDS);
    uint32_t removed = 0;
    size_t bytes = 0;
    for (const struct item *item;
         (!has_limit || bytes < RANGE_REMOVAL_BYTES_MAX) && (item = collection_next(&cursor)) != NULL;) {
        bytes += item->name.size;
        removed++;
        collection_remove(set, item);
    }
    if (has_limit && removed > 0 && removed < span_count(span)) {
        reply_partial_removal(call, &range, (struct span){span.from + removed, span.to}, count_before, removed);
    } else {
        resp_write_integer(call->reply, removed);
    }
}

static void type_zremrangebyrank(struct type_call *call) {
    remove_range(call, RANGE_OF_RANKS, KEY_EVENT_ZREMRANGEBYRANK);
}

static void type_zremrangebyscore(struct type_call *call) {
    remove_range(call, RANGE_OF_SCORES, KEY_EVENT_ZREMRANGEBYSCORE);
}

static void type_zremrangebylex(struct type_call *call) {
    remove_range(call, RANGE_OF_NAMES, KEY_EVENT_ZREMRANGEBYLEX);
}

/* ---- ranks ---- */

static void reply_rank(struct type_call *call, bool from_end) {
    const bool with_score = call->count > 3;
    if (call->count > 4) {
        type_arity_error(call);
        return;
    }
    if (with_score && !type_is(call, 3, VIEW("withscore"))) {
        type_syntax_error(call);
        return;
    }
    const struct collection *set = type_open(call, VALUE_SCORE);
    if (set == NULL) {
        return;
    }
    const struct item *member = collection_find(set, call->arguments[2]);
    if (member == NULL) {
        (with_score ? resp_write_null_array : resp_write_null)(call->reply, call->protocol);
        return;
    }
    if (with_score) {
        resp_write_array(call->reply, 2);
    }
    int64_t rank = collection_rank(set, ORDER_BY_SCORE,
                                   (struct element_bound){BOUND_BEFORE_NAME, score_read(member->bytes), member->name});
    resp_write_integer(call->reply, from_end ? set->count - 1 - rank : rank);
    if (with_score) {
        type_write_score(call, score_read(member->bytes));
    }
}

static void type_zrank(struct type_call *call) {
    reply_rank(call, false);
}

static void type_zrevrank(struct type_call *call) {
    reply_rank(call, true);
}

/* ---- the table ---- */

static const struct type_command rows[] = {
    ON_KEY("zrange", type_zrange, TYPE_READS, -4, COMMAND_READONLY, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS),
           NULL, "1.2.0", "Returns a range of members by rank, score or name", COST_RANGE, NOTE_NONE),
    ON_KEY("zrevrange", type_zrevrange, TYPE_READS, -4, COMMAND_READONLY, GROUP_SORTED_SET,
           ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "1.2.0", "Returns a range of members by rank, highest first", COST_RANGE,
           NOTE_NONE),
    ON_KEY("zrangebyscore", type_zrangebyscore, TYPE_READS, -4, COMMAND_READONLY, GROUP_SORTED_SET,
           ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "1.0.5", "Returns a range of members by score", COST_RANGE, NOTE_NONE),
    ON_KEY("zrevrangebyscore", type_zrevrangebyscore, TYPE_READS, -4, COMMAND_READONLY, GROUP_SORTED_SET,
           ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.2.0", "Returns a range of members by score, highest first",
           COST_RANGE, NOTE_NONE),
    ON_KEY("zrangebylex", type_zrangebylex, TYPE_READS, -4, COMMAND_READONLY, GROUP_SORTED_SET,
           ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.8.9", "Returns a range of members by name, when all scores are equal",
           COST_RANGE, NOTE_NONE),
    ON_KEY("zrevrangebylex", type_zrevrangebylex, TYPE_READS, -4, COMMAND_READONLY, GROUP_SORTED_SET,
           ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.8.9",
           "Returns a range of members by name in reverse, when all scores are equal", COST_RANGE, NOTE_NONE),
    ON_KEY("zcount", type_zcount, TYPE_READS, 4, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "2.0.0", "Counts the members in a range of scores", COST_LOOKUP, NOTE_NONE),
    ON_KEY("zlexcount", type_zlexcount, TYPE_READS, 4, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "2.8.9", "Counts the members in a range of names, when all scores are equal", COST_LOOKUP, NOTE_NONE),
    ON_KEY("zrank", type_zrank, TYPE_READS, -3, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "2.0.0", "Returns a member's rank, counted from the lowest score", COST_LOOKUP, NOTE_NONE),
    ON_KEY("zrevrank", type_zrevrank, TYPE_READS, -3, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "2.0.0", "Returns a member's rank, counted from the highest score", COST_LOOKUP, NOTE_NONE),
    REMOVAL("zremrangebyrank", type_zremrangebyrank, 4, COMMAND_WRITE, GROUP_SORTED_SET, ONE_KEY(KEY_RW | KEY_DELETE),
            NULL, "2.0.0", "Removes a range of members by rank", COST_PER_ELEMENT, NOTE_REMOVES_SEEN),
    REMOVAL("zremrangebyscore", type_zremrangebyscore, 4, COMMAND_WRITE, GROUP_SORTED_SET, ONE_KEY(KEY_RW | KEY_DELETE),
            NULL, "1.2.0", "Removes a range of members by score", COST_PER_ELEMENT, NOTE_REMOVES_SEEN),
    REMOVAL("zremrangebylex", type_zremrangebylex, 4, COMMAND_WRITE, GROUP_SORTED_SET, ONE_KEY(KEY_RW | KEY_DELETE),
            NULL, "2.8.9", "Removes a range of members by name, when all scores are equal", COST_PER_ELEMENT,
            NOTE_REMOVES_SEEN),
    ON_KEYS("zrangestore", type_zrangestore, TYPE_WRITES, ROUTE_KEYS, -5,
            COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_SORTED_SET, TWO_KEYS(KEY_OW | KEY_UPDATE),
            SECOND_KEY(KEY_RO | KEY_ACCESS), NULL, "6.2.0", "Stores a range of members in another key",
            COST_PER_ELEMENT, NOTE_ATOMIC),
};

const struct type_table sorted_set_range_commands = TYPE_TABLE(rows);
