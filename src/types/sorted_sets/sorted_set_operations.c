/* Unions, intersections and differences of sorted sets. A source may be a plain set, whose members have score 1. */
#include "types/commands.h"
#include "types/set.h"
#include "types/sorted_sets/sorted_set.h"
#include "base/numbers.h"
#include "base/sort.h"

enum operation { OPERATION_UNION, OPERATION_INTERSECTION, OPERATION_DIFFERENCE };
enum aggregate { AGGREGATE_SUM, AGGREGATE_MIN, AGGREGATE_MAX, AGGREGATE_COUNT };
enum outcome { OUTCOME_RETURNED, OUTCOME_STORED, OUTCOME_COUNTED };

struct source {
    const struct collection *members;
    double weight;
    bool ignores_scores; /* every member counts as 1 */
};

struct combination {
    enum operation operation;
    enum outcome outcome;
    enum aggregate aggregate;
    bool with_scores;
    int64_t limit; /* 0: none */
    struct source *sources;
    size_t count;
};

/* ---- arguments ---- */

/* The argument that gives the number of sources. The sources follow it. */
static size_t counted_by(const struct combination *combination) {
    return combination->outcome == OUTCOME_STORED ? 2 : 1;
}

/* The error has the command's name in lower case, however the client typed it. */
static void keys_error(struct type_call *call) {
    struct buffer text = {.data = arena_take(call->arena, 128), .capacity = 128};
    buffer_append_view(&text, VIEW("ERR at least 1 input key is needed for '"));
    for (size_t i = 0; i < call->arguments[0].size; i++) {
        buffer_append_byte(&text, call->arguments[0].data[i] | 0x20);
    }
    buffer_append_view(&text, VIEW("' command"));
    type_error(call, buffer_view(&text));
}

static bool open_sources(struct type_call *call, struct combination *combination) {
    size_t place = counted_by(combination);
    int64_t count;
    if (!type_integer(call, place, &count)) {
        return false;
    }
    if (count < 1) {
        keys_error(call);
        return false;
    }
    if (call->count <= place || (uint64_t)count > call->count - place - 1 || (uint64_t)count != call->source_count) {
        type_syntax_error(call);
        return false;
    }
    combination->count = call->source_count;
    combination->sources = ARENA_ARRAY(call->arena, struct source, combination->count);
    for (size_t i = 0; i < combination->count; i++) {
        bool is_plain = type_source_kind(call, i) == VALUE_MEMBER;
        combination->sources[i] = (struct source){
            .members = type_open_source(call, i, is_plain ? VALUE_MEMBER : VALUE_SCORE),
            .weight = 1,
            .ignores_scores = is_plain,
        };
        if (call->has_failed) {
            return false;
        }
    }
    return true;
}

static bool read_weights(struct type_call *call, size_t first, struct combination *combination) {
    for (size_t i = 0; i < combination->count; i++) {
        if (!double_read(call->arguments[first + i], &combination->sources[i].weight)) {
            type_error(call, VIEW("ERR weight value is not a float"));
            return false;
        }
    }
    return true;
}

static bool read_aggregate(struct type_call *call, size_t argument, enum aggregate *ret) {
    if (type_is(call, argument, VIEW("sum"))) {
        *ret = AGGREGATE_SUM;
    } else if (type_is(call, argument, VIEW("min"))) {
        *ret = AGGREGATE_MIN;
    } else if (type_is(call, argument, VIEW("max"))) {
        *ret = AGGREGATE_MAX;
    } else if (type_is(call, argument, VIEW("count"))) {
        *ret = AGGREGATE_COUNT;
    } else {
        type_syntax_error(call);
    }
    return !call->has_failed;
}

/* Returns how many arguments the option takes. Writes the error and returns 0 if it is not a valid option. */
static size_t read_option(struct type_call *call, size_t argument, struct combination *combination) {
    size_t behind = call->count - argument - 1;
    bool is_counted = combination->outcome == OUTCOME_COUNTED;
    bool has_scores = !is_counted && combination->operation != OPERATION_DIFFERENCE;
    if (has_scores && behind >= combination->count && type_is(call, argument, VIEW("weights"))) {
        return read_weights(call, argument + 1, combination) ? 1 + combination->count : 0;
    }
    if (has_scores && behind >= 1 && type_is(call, argument, VIEW("aggregate"))) {
        return read_aggregate(call, argument + 1, &combination->aggregate) ? 2 : 0;
    }
    if (combination->outcome == OUTCOME_RETURNED && type_is(call, argument, VIEW("withscores"))) {
        combination->with_scores = true;
        return 1;
    }
    if (is_counted && behind >= 1 && type_is(call, argument, VIEW("limit"))) {
        return type_unsigned_count(call, argument + 1, VIEW("ERR LIMIT can't be negative"), &combination->limit) ? 2
                                                                                                                 : 0;
    }
    type_syntax_error(call);
    return 0;
}

static bool read_combination(struct type_call *call, struct combination *combination) {
    if (!open_sources(call, combination)) {
        return false;
    }
    size_t i = counted_by(combination) + 1 + combination->count;
    while (i < call->count) {
        size_t taken = read_option(call, i, combination);
        if (taken == 0) {
            return false;
        }
        i += taken;
    }
    for (i = 0; combination->aggregate == AGGREGATE_COUNT && i < combination->count; i++) {
        combination->sources[i].ignores_scores = true;
    }
    return true;
}

/* ---- combining ---- */

/* As in Redis, infinity times 0 and infinity minus infinity give 0. */
static double number_or_zero(double number) {
    return __builtin_isnan(number) ? 0 : number;
}

static double weighted_score(const struct source *source, const struct item *item) {
    return source->weight * (source->ignores_scores ? 1 : score_read(item->bytes));
}

/* `b` may be NaN. A sum is then 0, and the minimum and the maximum are `a`. */
static double join_scores(enum aggregate aggregate, double a, double b) {
    switch (aggregate) {
    case AGGREGATE_MIN:
        return b < a ? b : a;
    case AGGREGATE_MAX:
        return b > a ? b : a;
    case AGGREGATE_SUM:
    case AGGREGATE_COUNT:
        break;
    }
    return number_or_zero(a + b);
}

/* Puts the smallest source first, because an intersection walks only that one. Redis also adds scores in this order,
 * which can affect the last digit of a sum. */
static int compare_sizes(const void *a, const void *b) {
    return compare_u64(((const struct source *)a)->members->count, ((const struct source *)b)->members->count);
}

static void unite(const struct combination *combination, struct collection *result) {
    for (size_t i = 0; i < combination->count; i++) {
        const struct source *source = &combination->sources[i];
        struct item_list members = collection_list(source->members);
        for (uint32_t member = 0; member < members.count; member++) {
            const struct item *item = members.items[member];
            const struct item *present = collection_find(result, item->name);
            double score = number_or_zero(weighted_score(source, item));
            if (present != NULL) {
                score = join_scores(combination->aggregate, score_read(present->bytes), score);
            }
            (void)collection_set(result, item->name, score_bytes(score, result->arena));
        }
    }
}

/* Returns false if a source lacks this member of the first source. */
static bool find_in_all(const struct combination *combination, const struct item *item, double *ret_score) {
    double score = number_or_zero(weighted_score(&combination->sources[0], item));
    for (size_t i = 1; i < combination->count; i++) {
        const struct item *other = collection_find(combination->sources[i].members, item->name);
        if (other == NULL) {
            return false;
        }
        score = join_scores(combination->aggregate, score, weighted_score(&combination->sources[i], other));
    }
    *ret_score = score;
    return true;
}

static void intersect(const struct combination *combination, struct collection *result) {
    struct item_list members = collection_list(combination->sources[0].members);
    for (uint32_t i = 0; i < members.count; i++) {
        double score;
        if (find_in_all(combination, item_list_at(members, i, result->arena), &score)) {
            (void)collection_set(result, members.items[i]->name, score_bytes(score, result->arena));
        }
    }
}

static uint32_t count_intersection(const struct combination *combination) {
    struct collection_cursor cursor = collection_walk(combination->sources[0].members);
    int64_t limit = combination->limit > 0 ? combination->limit : INT64_MAX;
    uint32_t count = 0;
    for (const struct item *item; count < limit && (item = collection_next(&cursor)) != NULL;) {
        double score;
        count += find_in_all(combination, item, &score) ? 1 : 0;
    }
    return count;
}

static void subtract(const struct combination *combination, struct collection *result) {
    const struct source *first = &combination->sources[0];
    struct item_list members = collection_list(first->members);
    for (uint32_t i = 0; i < members.count; i++) {
        const struct item *item = members.items[i];
        (void)collection_set(result, item->name, score_bytes(weighted_score(first, item), result->arena));
    }
    for (size_t other = 1; other < combination->count; other++) {
        set_subtract(result, members, combination->sources[other].members);
    }
}

static void reply_members(struct type_call *call, const struct collection *result, bool with_scores) {
    struct item_list members = item_list_sorted(collection_list(result), item_compare_scores, call->arena);
    scored_write_header(call, members.count, with_scores);
    for (uint32_t i = 0; i < members.count; i++) {
        scored_write_member(call, item_list_at(members, i, call->arena), with_scores);
    }
}

static void combine(struct type_call *call, enum operation operation, enum outcome outcome) {
    struct combination combination = {.operation = operation, .outcome = outcome};
    if (!read_combination(call, &combination)) {
        return;
    }
    if (operation != OPERATION_DIFFERENCE) {
        combination.sources =
            sort_stable(combination.sources, combination.count, sizeof(struct source), compare_sizes, call->arena);
    }
    if (outcome == OUTCOME_COUNTED) {
        resp_write_integer(call->reply, count_intersection(&combination));
        return;
    }
    struct collection *result = type_replace(call, VALUE_SCORE);
    if (operation == OPERATION_DIFFERENCE) {
        subtract(&combination, result);
    } else if (operation == OPERATION_UNION) {
        unite(&combination, result);
    } else {
        intersect(&combination, result);
    }
    if (outcome == OUTCOME_RETURNED) {
        reply_members(call, result, combination.with_scores);
    } else {
        resp_write_integer(call->reply, result->count);
    }
}

static void type_zunion(struct type_call *call) {
    combine(call, OPERATION_UNION, OUTCOME_RETURNED);
}

static void type_zinter(struct type_call *call) {
    combine(call, OPERATION_INTERSECTION, OUTCOME_RETURNED);
}

static void type_zdiff(struct type_call *call) {
    combine(call, OPERATION_DIFFERENCE, OUTCOME_RETURNED);
}

static void type_zintercard(struct type_call *call) {
    combine(call, OPERATION_INTERSECTION, OUTCOME_COUNTED);
}

static void type_zunionstore(struct type_call *call) {
    combine(call, OPERATION_UNION, OUTCOME_STORED);
}

static void type_zinterstore(struct type_call *call) {
    combine(call, OPERATION_INTERSECTION, OUTCOME_STORED);
}

static void type_zdiffstore(struct type_call *call) {
    combine(call, OPERATION_DIFFERENCE, OUTCOME_STORED);
}

/* ---- the table ---- */

#define COST_ALL_SETS "O(N log N) for all the sorted sets together"
#define COST_SMALLEST "O(log N) in each set for each member of the smallest"

static const struct type_command rows[] = {
    ON_KEYS("zunion", type_zunion, TYPE_READS, ROUTE_KEYS, -3, COMMAND_READONLY | COMMAND_MOVABLE_KEYS,
            GROUP_SORTED_SET, COUNTED_KEYS(1, KEY_RO | KEY_ACCESS), NO_KEYS, NULL, "6.2.0",
            "Returns the union of sorted sets", COST_ALL_SETS, NOTE_READS_TOGETHER),
    ON_KEYS("zinter", type_zinter, TYPE_READS, ROUTE_KEYS, -3, COMMAND_READONLY | COMMAND_MOVABLE_KEYS,
            GROUP_SORTED_SET, COUNTED_KEYS(1, KEY_RO | KEY_ACCESS), NO_KEYS, NULL, "6.2.0",
            "Returns the intersection of sorted sets", COST_SMALLEST, NOTE_READS_TOGETHER),
    ON_KEYS("zdiff", type_zdiff, TYPE_READS, ROUTE_KEYS, -3, COMMAND_READONLY | COMMAND_MOVABLE_KEYS, GROUP_SORTED_SET,
            COUNTED_KEYS(1, KEY_RO | KEY_ACCESS), NO_KEYS, NULL, "6.2.0",
            "Returns the members of the first sorted set that are in no other", COST_ALL_SETS, NOTE_READS_TOGETHER),
    ON_KEYS("zintercard", type_zintercard, TYPE_READS, ROUTE_KEYS, -3, COMMAND_READONLY | COMMAND_MOVABLE_KEYS,
            GROUP_SORTED_SET, COUNTED_KEYS(1, KEY_RO | KEY_ACCESS), NO_KEYS, NULL, "7.0.0",
            "Counts the members in the intersection of sorted sets", COST_SMALLEST, NOTE_READS_TOGETHER),
    ON_KEYS("zunionstore", type_zunionstore, TYPE_WRITES, ROUTE_KEYS, -4,
            COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_MOVABLE_KEYS, GROUP_SORTED_SET,
            ONE_KEY(KEY_OW | KEY_UPDATE), COUNTED_KEYS(2, KEY_RO | KEY_ACCESS), NULL, "2.0.0",
            "Stores the union of sorted sets", COST_ALL_SETS, NOTE_ATOMIC),
    ON_KEYS("zinterstore", type_zinterstore, TYPE_WRITES, ROUTE_KEYS, -4,
            COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_MOVABLE_KEYS, GROUP_SORTED_SET,
            ONE_KEY(KEY_OW | KEY_UPDATE), COUNTED_KEYS(2, KEY_RO | KEY_ACCESS), NULL, "2.0.0",
            "Stores the intersection of sorted sets", COST_SMALLEST, NOTE_ATOMIC),
    ON_KEYS("zdiffstore", type_zdiffstore, TYPE_WRITES, ROUTE_KEYS, -4,
            COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_MOVABLE_KEYS, GROUP_SORTED_SET,
            ONE_KEY(KEY_OW | KEY_UPDATE), COUNTED_KEYS(2, KEY_RO | KEY_ACCESS), NULL, "6.2.0",
            "Stores the members of the first sorted set that are in no other", COST_ALL_SETS, NOTE_ATOMIC),
};

const struct type_table sorted_set_operation_commands = TYPE_TABLE(rows);
