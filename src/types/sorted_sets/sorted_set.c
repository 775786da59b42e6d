/* Sorted sets. Each member is an element of its own, so concurrent writes to different members are all kept, and
 * concurrent increments of one score add up. */
#include "types/sorted_sets/sorted_set.h"

#include "base/mutant.h"
#include "types/commands.h"
#include "types/random.h"
#include "types/scan.h"

static struct collection *open_sorted_set(struct type_call *call) {
    return type_open(call, VALUE_SCORE);
}

static void write_scored(struct type_call *call, const struct item *item, bool with_score) {
    resp_write_bulk(call->reply, item->name);
    if (with_score) {
        type_write_score(call, score_read(item->bytes));
    }
}

void scored_write_header(struct type_call *call, uint32_t count, bool with_scores) {
    resp_write_array(call->reply, with_scores && call->protocol < 3 ? 2 * (size_t)count : count);
}

void scored_write_member(struct type_call *call, const struct item *item, bool with_scores) {
    if (with_scores && call->protocol >= 3) {
        resp_write_array(call->reply, 2);
    }
    write_scored(call, item, with_scores);
}

/* ---- writing ---- */

struct additions {
    size_t first; /* the argument where the pairs of score and member begin */
    size_t count;
    double *scores;
    bool only_new;
    bool only_present;
    bool only_greater;
    bool only_less;
    bool counts_changed;
    bool adds;
};

static bool *find_option(struct type_call *call, size_t argument, struct additions *additions) {
    const struct {
        struct view word;
        bool *option;
    } options[] = {
        {VIEW("nx"), &additions->only_new},       {VIEW("xx"), &additions->only_present},
        {VIEW("gt"), &additions->only_greater},   {VIEW("lt"), &additions->only_less},
        {VIEW("ch"), &additions->counts_changed}, {VIEW("incr"), &additions->adds},
    };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (type_is(call, argument, options[i].word)) {
            return options[i].option;
        }
    }
    return NULL;
}

static bool options_agree(struct type_call *call, const struct additions *additions) {
    int conditions = additions->only_new + additions->only_greater + additions->only_less;
    if (additions->only_new && additions->only_present) {
        type_error(call, VIEW("ERR XX and NX options at the same time are not compatible"));
    } else if (conditions > 1) {
        type_error(call, VIEW("ERR GT, LT, and/or NX options at the same time are not compatible"));
    } else if (additions->adds && additions->count > 1) {
        type_error(call, VIEW("ERR INCR option supports a single increment-element pair"));
    }
    return !call->has_failed;
}

static bool read_score(struct type_call *call, size_t argument, double *ret) {
    if (double_read(call->arguments[argument], ret)) {
        *ret = *ret == 0 ? 0 : *ret; /* turns -0 into 0 */
        return true;
    }
    type_error(call, VIEW("ERR value is not a valid float"));
    return false;
}

static bool read_additions(struct type_call *call, struct additions *ret) {
    bool *option;
    *ret = (struct additions){.first = 2};
    while (ret->first < call->count && (option = find_option(call, ret->first, ret)) != NULL) {
        *option = true;
        ret->first++;
    }
    size_t left = call->count - ret->first;
    if (left == 0 || left % 2 == 1) {
        type_syntax_error(call);
        return false;
    }
    ret->count = left / 2;
    ret->scores = ARENA_ARRAY(call->arena, double, ret->count);
    bool is_good = options_agree(call, ret);
    for (size_t i = 0; is_good && i < ret->count; i++) {
        is_good = read_score(call, ret->first + 2 * i, &ret->scores[i]);
    }
    return is_good;
}

/* Whether NX and XX allow a write. `present` is NULL for a new member. */
static bool may_touch(const struct additions *additions, const struct item *present) {
    return present == NULL ? !additions->only_present : !additions->only_new;
}

static bool may_set(const struct additions *additions, const struct item *present, double score) {
    double before = present == NULL ? 0 : score_read(present->bytes);
    return may_touch(additions, present) && (present == NULL || ((!additions->only_greater || score > before) &&
                                                                 (!additions->only_less || score < before)));
}

/* Only scores below this are incremented, so that the sum of concurrent increments fits in 64 bits. */
#define COUNTED_BELOW 0x1p61

/* Finds the increment that takes the member to `score`. The increment is the difference between the two doubles, so
 * results match Redis, where 0.1 plus 0.2 is 0.30000000000000004. It also corrects the rounding of earlier increments,
 * which have only 17 decimal places. Returns false if that precision is too low.
 *
 * `score` becomes the value that later reads return, which for a small score can differ in the last digit. */
static bool find_rise(const struct item *present, double *score, struct fixed *ret) {
    static const struct item nothing;
    const struct item *item = present == NULL ? &nothing : present;
    double before = present == NULL ? 0 : score_read(present->bytes);
    long double rise = (long double)*score - before;
    long double whole_rise = (long double)*score - item->set_score - fixed_number(item->added_score);
    long double tolerance = __builtin_fabsl(rise) * 1e-9L;
    struct fixed sum;
    if (__builtin_fabs(before) >= COUNTED_BELOW || __builtin_fabs(*score) >= COUNTED_BELOW ||
        !fixed_of_number(__builtin_fabsl(whole_rise - rise) <= tolerance ? whole_rise : rise, ret) ||
        __builtin_fabsl(fixed_number(*ret) - rise) > tolerance || !fixed_add(item->added_score, *ret, &sum)) {
        return false;
    }
    /* If the increments have nearly cancelled the score that was set, their sum is much coarser than the result. */
    const double counted = score_sum(item->set_score, sum);
    if (__builtin_fabs(counted - *score) > tolerance + __builtin_fabs(*score) * 1e-9L) {
        return false;
    }
    *score = counted;
    return true;
}

static void add_one(struct type_call *call, struct collection *set, struct view member, double addend,
                    const struct additions *conditions) {
    const struct item *present = collection_find(set, member);
    double before = present == NULL ? 0 : score_read(present->bytes);
    double score = before + addend;
    struct fixed rise;
    if (may_touch(conditions, present) && __builtin_isnan(score)) {
        type_error(call, VIEW("ERR resulting score is not a number (NaN)"));
        return;
    }
    if (!may_set(conditions, present, score)) {
        resp_write_null(call->reply, call->protocol);
        return;
    }
    type_notify_if(call, present == NULL || score != before, KEY_EVENT_ZINCR);
    /* With NX only the first increment counts, so concurrent ones must not add up. */
    if (!conditions->only_new && !MUTANT(SCORE_IS_SET) && find_rise(present, &score, &rise)) {
        collection_add(set, member, rise, score_bytes(score, call->arena));
    } else {
        (void)collection_set(set, member, score_bytes(score, call->arena));
    }
    type_write_score(call, score);
}

void type_zadd(struct type_call *call) {
    struct additions additions;
    int64_t added = 0;
    int64_t changed = 0;
    struct collection *set = read_additions(call, &additions) ? open_sorted_set(call) : NULL;
    if (set == NULL) {
        return;
    }
    call->is_conditional = additions.first > 2; /* ZADD has options */
    if (additions.adds) {
        add_one(call, set, call->arguments[additions.first + 1], additions.scores[0], &additions);
        return;
    }
    const enum merge_rule rule = merge_rule_of(additions.only_greater, additions.only_less);
    for (size_t i = 0; i < additions.count; i++) {
        struct view member = call->arguments[additions.first + 2 * i + 1];
        const struct item *present = collection_find(set, member);
        if (may_set(&additions, present, additions.scores[i])) {
            changed += present != NULL && score_read(present->bytes) != additions.scores[i] ? 1 : 0;
            added += collection_set_score(set, member, score_bytes(additions.scores[i], call->arena), rule) ? 1 : 0;
        }
    }
    type_notify_if(call, added + changed > 0, KEY_EVENT_ZADD);
    resp_write_integer(call->reply, additions.counts_changed ? added + changed : added);
}

static void type_zincrby(struct type_call *call) {
    static const struct additions unconditional;
    double addend;
    struct collection *set = read_score(call, 2, &addend) ? open_sorted_set(call) : NULL;
    if (set != NULL) {
        add_one(call, set, call->arguments[3], addend, &unconditional);
    }
}

static void type_zrem(struct type_call *call) {
    type_remove_named(call, VALUE_SCORE, KEY_EVENT_ZREM);
}

/* Without a count, the reply is a flat member and score even in RESP3. */
static void pop(struct type_call *call, enum direction direction) {
    uint64_t wanted = 1;
    bool has_count = call->count == 3;
    if (call->count > 3) {
        type_syntax_error(call);
        return;
    }
    struct collection *set = !has_count || type_pop_count(call, &wanted) ? open_sorted_set(call) : NULL;
    if (set == NULL) {
        return;
    }
    struct span span = collection_end_span(set, wanted, direction == BACKWARDS);
    struct collection_cursor cursor = collection_cursor(set, ORDER_BY_SCORE, span, direction);
    type_notify_if(call, span_count(span) > 0, direction == FORWARDS ? KEY_EVENT_ZPOPMIN : KEY_EVENT_ZPOPMAX);
    if (has_count) {
        scored_write_header(call, span_count(span), true);
    } else {
        resp_write_array(call->reply, 2 * (size_t)span_count(span));
    }
    for (const struct item *item; (item = type_next_for_reply(call, &cursor)) != NULL;) {
        (has_count ? scored_write_member : write_scored)(call, item, true);
        collection_remove(set, item);
    }
}

static void type_zpopmin(struct type_call *call) {
    pop(call, FORWARDS);
}

static void type_zpopmax(struct type_call *call) {
    pop(call, BACKWARDS);
}

/* ---- reading ---- */

static void type_zcard(struct type_call *call) {
    const struct collection *set = open_sorted_set(call);
    if (set != NULL) {
        resp_write_integer(call->reply, set->count);
    }
}

static void write_score_of(struct type_call *call, const struct collection *set, struct view member) {
    const struct item *item = collection_find(set, member);
    if (item == NULL) {
        resp_write_null(call->reply, call->protocol);
    } else {
        type_write_score(call, score_read(item->bytes));
    }
}

static void type_zscore(struct type_call *call) {
    const struct collection *set = open_sorted_set(call);
    if (set != NULL) {
        write_score_of(call, set, call->arguments[2]);
    }
}

static void type_zmscore(struct type_call *call) {
    const struct collection *set = open_sorted_set(call);
    if (set == NULL) {
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count; i++) {
        write_score_of(call, set, call->arguments[i]);
    }
}

/* ZSCAN returns scores as bulk strings in both protocols. */
static void write_scanned(struct type_call *call, const struct item *item) {
    uint8_t text[SCORE_TEXT_BYTES_MOST];
    resp_write_bulk(call->reply, item->name);
    resp_write_bulk(call->reply, score_text(score_read(item->bytes), text));
}

static void type_zscan(struct type_call *call) {
    scan_reply(call, VALUE_SCORE, 2, write_scanned);
}

static void type_zrandmember(struct type_call *call) {
    random_reply(call, VALUE_SCORE, VIEW("withscores"), write_scored);
}

/* ---- the table ---- */

static const struct type_command rows[] = {
    ON_KEY("zadd", type_zadd, TYPE_SETS, -4, ADD_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "1.2.0",
           "Sets the scores of members, or increments one score", COST_PER_ELEMENT,
           "Members merge separately. If one member is set concurrently in two places, the later score wins. With "
           "`GT` the greater one wins, and with `LT` the lesser. With `INCR` and without `NX`, concurrent increments "
           "add up."),
    ON_KEY("zincrby", type_zincrby, TYPE_ADDS, 4, ADD_FLAGS, GROUP_SORTED_SET,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.2.0", "Adds to a member's score", COST_LOOKUP,
           "Concurrent increments add up, including those made on both sides of a network partition. A score of 2^61 "
           "or more, or one with more than 17 decimal places, is written as a plain value, and the later one wins."),
    ON_KEY("zrem", type_zrem, TYPE_WRITES, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_SORTED_SET,
           ONE_KEY(KEY_RW | KEY_DELETE), NULL, "1.2.0", "Removes members and returns how many existed",
           COST_PER_ELEMENT, NOTE_REMOVES_SEEN),
    ON_KEY("zcard", type_zcard, TYPE_READS, 2, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO), NULL, "1.2.0",
           "Counts the members", COST_CONSTANT, NOTE_NONE),
    ON_KEY("zscore", type_zscore, TYPE_READS, 3, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "1.2.0", "Returns a member's score", COST_LOOKUP, NOTE_NONE),
    ON_KEY("zmscore", type_zmscore, TYPE_READS, -3, READ_FLAGS, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "6.2.0", "Returns the scores of several members", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("zpopmin", type_zpopmin, TYPE_WRITES, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_SORTED_SET,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "5.0.0",
           "Removes and returns the members with the lowest scores", COST_PER_ELEMENT, NOTE_POPS),
    ON_KEY("zpopmax", type_zpopmax, TYPE_WRITES, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_SORTED_SET,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "5.0.0",
           "Removes and returns the members with the highest scores", COST_PER_ELEMENT, NOTE_POPS),
    ON_KEY("zrandmember", type_zrandmember, TYPE_READS, -2, COMMAND_READONLY, GROUP_SORTED_SET,
           ONE_KEY(KEY_RO | KEY_ACCESS), TIP_RANDOM_OUTPUT, "6.2.0", "Returns random members", COST_PER_ELEMENT,
           NOTE_NONE),
    ON_KEY("zscan", type_zscan, TYPE_READS, -3, COMMAND_READONLY, GROUP_SORTED_SET, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_OUTPUT, "2.8.0", "Returns a batch of members and scores, and a cursor", COST_RANGE, NOTE_SCAN),
};

const struct type_table sorted_set_commands = TYPE_TABLE(rows);
