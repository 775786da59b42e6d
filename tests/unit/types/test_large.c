/* Commands on large collections, done on the elements that they need: the reply and the changes must be those of the
 * same command on the whole collection. */
#include "types/large.h"

#include "ring/page.h"
#include "type_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { ELEMENTS_MOST = 64, ARGUMENTS_MOST = 24, CASES = 20000 };

static const uint64_t SEED = UINT64_C(0x6772616d6d650011);

/* A collection without its history. */
struct shelf {
    enum value_type kind;
    struct large_element elements[ELEMENTS_MOST];
    size_t count;
};

struct trial {
    struct arena arena;
    struct rng rng;
    struct shelf shelf;
    struct view arguments[ARGUMENTS_MOST];
    size_t argument_count;
    int protocol;
    char line[512]; /* the command as text, for people */
};

struct outcome_of_run {
    struct view reply;
    bool writes;
    struct element_write write;
};

static void trial_begin(struct trial *trial, uint64_t seed) {
    memset(trial, 0, sizeof(*trial));
    arena_init(&trial->arena);
    rng_init(&trial->rng, seed);
    trial->protocol = rng_chance(&trial->rng, 500000) ? 2 : 3;
}

static void trial_end(struct trial *trial) {
    arena_release(&trial->arena);
}

/* ---- collections ---- */

static struct large_element *shelf_find(struct shelf *shelf, struct view name) {
    for (size_t i = 0; i < shelf->count; i++) {
        if (view_equal(shelf->elements[i].name, name)) {
            return &shelf->elements[i];
        }
    }
    return NULL;
}

static struct view made(struct trial *trial, const char *format, unsigned number) {
    char text[32];
    int size = snprintf(text, sizeof(text), format, number);
    return arena_copy(&trial->arena, view_of(text, (size_t)size));
}

/* Some are the beginning of others; one is empty, one has a NUL byte. */
static struct view any_name(struct trial *trial) {
    static const char *const formats[] = {"%u", "m%u", "m%03u", "m%u~"};
    uint64_t chance = rng_below(&trial->rng, 20);
    struct view odd = chance == 0 ? VIEW("m1\0") : (struct view){0};
    return chance < 2 ? odd : made(trial, formats[chance % 4], (unsigned)rng_below(&trial->rng, 40));
}

static struct view any_content(struct trial *trial, enum value_type kind, bool has_one_score) {
    static const double scores[] = {0, 1, 1, 2, 2.5, -3, 1e300, -__builtin_inf(), __builtin_inf()};
    if (kind == VALUE_SCORE) {
        size_t chosen = has_one_score ? 1 : (size_t)rng_below(&trial->rng, sizeof(scores) / sizeof(scores[0]));
        return score_bytes(scores[chosen], &trial->arena);
    }
    return kind == VALUE_MEMBER ? (struct view){0} : made(trial, "v%u", (unsigned)rng_below(&trial->rng, 9));
}

static void fill(struct trial *trial, enum value_type kind, bool has_one_score) {
    struct shelf *shelf = &trial->shelf;
    *shelf = (struct shelf){.kind = kind};
    for (uint64_t left = rng_between(&trial->rng, 1, ELEMENTS_MOST / 2); left > 0; left--) {
        struct view name = any_name(trial);
        if (shelf_find(shelf, name) == NULL) {
            shelf->elements[shelf->count++] =
                (struct large_element){name, any_content(trial, kind, has_one_score), {rng_between(&trial->rng, 1, 9)}};
        }
    }
}

/* ---- commands ---- */

static void add_argument(struct trial *trial, struct view argument) {
    assert_true(trial->argument_count < ARGUMENTS_MOST);
    trial->arguments[trial->argument_count++] = argument;
    size_t used = strlen(trial->line);
    (void)snprintf(trial->line + used, sizeof(trial->line) - used, "%.*s ", (int)argument.size,
                   argument.size == 0 ? "" : (const char *)argument.data);
}

static void add_one_of(struct trial *trial, const char *const *words, size_t count) {
    add_argument(trial, view_of_string(words[rng_below(&trial->rng, count)]));
}

/* A word in capitals stands for something that is made up. */
static void add_word(struct trial *trial, struct view word) {
    static const char *const indexes[] = {"9223372036854775807", "-9223372036854775808", "-1", "0", "x"};
    static const char *const scores[] = {"-inf", "+inf", "0", "1", "(1", "2", "(2.5", "-3", "(inf", "1e300", "x"};
    static const char *const names[] = {"-", "+", "-", "+", "[", "(", "x"};
    uint32_t number = (uint32_t)rng_below(&trial->rng, 2 * ELEMENTS_MOST);
    bool is_odd = rng_chance(&trial->rng, 100000);
    if (view_equal(word, VIEW("INDEX")) && !is_odd) {
        add_argument(trial, made(trial, rng_chance(&trial->rng, 500000) ? "%u" : "-%u", number % 40));
    } else if (view_equal(word, VIEW("INDEX"))) {
        add_one_of(trial, indexes, sizeof(indexes) / sizeof(indexes[0]));
    } else if (view_equal(word, VIEW("COUNT"))) {
        add_argument(trial, is_odd ? VIEW("-1") : made(trial, "%u", number % 40));
    } else if (view_equal(word, VIEW("SOME"))) {
        add_argument(trial, made(trial, "%u", 1 + number % 40));
    } else if (view_equal(word, VIEW("SCORE"))) {
        add_one_of(trial, scores, sizeof(scores) / sizeof(scores[0]) - (is_odd ? 0 : 1));
    } else if (view_equal(word, VIEW("BOUND")) && number % 3 == 0) {
        add_one_of(trial, names, sizeof(names) / sizeof(names[0]) - (is_odd ? 0 : 1));
    } else if (view_equal(word, VIEW("BOUND"))) {
        struct view name = any_name(trial);
        uint8_t *bound = arena_take(&trial->arena, name.size + 1);
        bound[0] = number % 2 == 0 ? '(' : '[';
        memcpy(bound + 1, name.size == 0 ? bound : name.data, name.size);
        add_argument(trial, view_of(bound, name.size + 1));
    } else if (view_equal(word, VIEW("NAME"))) {
        add_argument(trial, any_name(trial));
    } else if (view_equal(word, VIEW("VALUE"))) {
        add_argument(trial, made(trial, "v%u", number % 9));
    } else if (view_equal(word, VIEW("NUMBER"))) {
        add_argument(trial, made(trial, rng_chance(&trial->rng, 500000) ? "%u" : "-%u.5", 1 + number % 5));
    } else if (view_equal(word, VIEW("LIMIT"))) {
        add_argument(trial, VIEW("limit"));
        add_argument(trial, made(trial, is_odd ? "-%u" : "%u", number % 9));
        add_argument(trial, made(trial, rng_chance(&trial->rng, 250000) ? "-%u" : "%u", number % 11));
    } else {
        add_argument(trial, word);
    }
}

/* What follows a question mark is there or not. */
static void add_words(struct trial *trial, const char *pattern) {
    for (struct view rest = view_of_string(pattern); rest.size > 0;) {
        size_t size = view_find(rest, ' ');
        struct view word = view_slice(rest, 0, size);
        bool is_optional = word.data[0] == '?';
        if (!is_optional || rng_chance(&trial->rng, 500000)) {
            add_word(trial, is_optional ? view_slice(word, 1, word.size - 1) : word);
        }
        size_t taken = size == rest.size ? size : size + 1;
        rest = view_slice(rest, taken, rest.size - taken);
    }
}

/* The command as it comes to whoever runs it. */
static struct type_call call_of(struct trial *trial, struct view encoded, struct rng *rng, struct buffer *reply) {
    static const struct object nothing;
    struct type_call call = {.object = &nothing, .now = {1000}, .rng = rng, .arena = &trial->arena, .reply = reply};
    assert_true(type_arguments_decode(encoded, VIEW("k"), &trial->arena, &call));
    return call;
}

static struct view encoded_command(struct trial *trial) {
    struct buffer bytes;
    buffer_init(&bytes);
    type_arguments_encode(&bytes, trial->arguments, trial->argument_count, trial->protocol);
    struct view encoded = arena_copy(&trial->arena, buffer_view(&bytes));
    buffer_release(&bytes);
    return encoded;
}

/* As spread_run() in core/pages/spread.c. */
static struct outcome_of_run run_on(struct trial *trial, struct view encoded, const struct large_element *elements,
                                    size_t count, bool is_window, uint64_t elsewhere) {
    struct outcome_of_run run = {0};
    struct rng rng;
    struct buffer reply;
    rng_init(&rng, 1);
    buffer_init(&reply);
    struct type_call call = call_of(trial, encoded, &rng, &reply);
    struct object object = large_object(trial->shelf.kind, elements, count, &trial->arena);
    call.object = count > 0 ? &object : call.object;
    call.is_window = is_window;
    call.elsewhere = elsewhere;
    const struct type_command *command = type_command_find(call.arguments[0]);
    assert_non_null(command);
    run.writes = type_run(&call, command, &run.write);
    run.reply = arena_copy(&trial->arena, buffer_view(&reply));
    buffer_release(&reply);
    return run;
}

static struct outcome_of_run run_on_all(struct trial *trial) {
    const struct shelf *shelf = &trial->shelf;
    return run_on(trial, encoded_command(trial), shelf->elements, shelf->count, false, 0);
}

static int compare_changes(const void *a, const void *b) {
    return view_compare(((const struct element_change *)a)->name, ((const struct element_change *)b)->name);
}

static bool changes_are_equal(struct element_write *a, struct element_write *b) {
    bool is_equal = a->kind == b->kind && a->count == b->count && a->replaces_all == b->replaces_all;
    qsort(a->changes, a->count, sizeof(*a->changes), compare_changes);
    qsort(b->changes, b->count, sizeof(*b->changes), compare_changes);
    for (uint32_t i = 0; is_equal && i < a->count; i++) {
        is_equal = a->changes[i].verb == b->changes[i].verb && view_equal(a->changes[i].name, b->changes[i].name) &&
                   view_equal(a->changes[i].bytes, b->changes[i].bytes);
    }
    return is_equal;
}

static void assert_same(const struct trial *trial, struct outcome_of_run *whole, struct outcome_of_run *part) {
    bool is_same = view_equal(whole->reply, part->reply) && whole->writes == part->writes &&
                   (!whole->writes || changes_are_equal(&whole->write, &part->write));
    if (!is_same) {
        fail_msg("%s\non %zu elements:\n%.*s\non those that it needs:\n%.*s", trial->line, trial->shelf.count,
                 (int)whole->reply.size, (const char *)whole->reply.data, (int)part->reply.size,
                 (const char *)part->reply.data);
    }
}

/* ---- windows ---- */

static const struct {
    const char *pattern;
    enum value_type kind;
} windows[] = {
    {"lindex k INDEX", VALUE_ITEM},
    {"lrange k INDEX INDEX", VALUE_ITEM},
    {"lset k INDEX VALUE", VALUE_ITEM},
    {"ltrim k INDEX INDEX", VALUE_ITEM},
    {"lpop k ?COUNT", VALUE_ITEM},
    {"rpop k ?COUNT", VALUE_ITEM},
    {"gramme.pop k told left ?SOME", VALUE_ITEM},
    {"gramme.pop k told right ?SOME", VALUE_ITEM},
    {"gramme.pop k told min ?SOME", VALUE_SCORE},
    {"gramme.pop k told max ?SOME", VALUE_SCORE},
    {"zpopmin k ?COUNT", VALUE_SCORE},
    {"zpopmax k ?COUNT", VALUE_SCORE},
    {"zcount k SCORE SCORE", VALUE_SCORE},
    {"zlexcount k BOUND BOUND", VALUE_SCORE},
    {"zrange k INDEX INDEX ?rev ?withscores", VALUE_SCORE},
    {"zrange k SCORE SCORE byscore ?rev ?withscores ?LIMIT", VALUE_SCORE},
    {"zrange k BOUND BOUND ?rev bylex ?LIMIT", VALUE_SCORE},
    {"zrangebyscore k SCORE SCORE ?LIMIT ?withscores", VALUE_SCORE},
    {"zrangebylex k BOUND BOUND ?LIMIT", VALUE_SCORE},
    {"zrevrange k INDEX INDEX ?withscores", VALUE_SCORE},
    {"zrevrangebyscore k SCORE SCORE ?withscores ?LIMIT", VALUE_SCORE},
    {"zrevrangebylex k BOUND BOUND ?LIMIT", VALUE_SCORE},
    {"zremrangebyrank k INDEX INDEX", VALUE_SCORE},
    {"zremrangebyscore k SCORE SCORE", VALUE_SCORE},
    {"zremrangebylex k BOUND BOUND", VALUE_SCORE},
};

static void put_in_order(const struct shelf *shelf, struct ranked *ranked) {
    for (size_t i = 0; i < shelf->count; i++) {
        const struct item item = {.name = shelf->elements[i].name, .bytes = shelf->elements[i].bytes};
        assert_true(ranked_add(ranked, large_score(shelf->kind, &item), item.name));
    }
}

static size_t take_span(struct trial *trial, const struct ranked *ranked, uint64_t from, uint64_t to,
                        struct large_element *ret) {
    struct ranked_entry entry;
    size_t count = 0;
    assert_true(from >= to || to <= ranked->count);
    for (uint64_t rank = from; rank < to && ranked_at(ranked, rank, &entry); rank++) {
        const struct large_element *element = shelf_find(&trial->shelf, entry.name);
        assert_non_null(element);
        ret[count++] = *element;
    }
    return count;
}

/* The command on what its window says. False: there is none, since the arguments make no sense, as its error says. */
static bool run_on_window(struct trial *trial, const struct ranked *ranked, struct outcome_of_run *ret) {
    struct rng rng = {{1}};
    struct buffer reply;
    struct large_window window = {0};
    struct large_element elements[ELEMENTS_MOST];
    struct view encoded = encoded_command(trial);
    const struct large_command *command = large_command_find(trial->arguments[0]);
    assert_true(command != NULL && command->window != NULL);
    buffer_init(&reply);
    struct type_call call = call_of(trial, encoded, &rng, &reply);
    bool is_good = command->window(&call, ranked, &window);
    assert_true(is_good == (buffer_size(&reply) == 0));
    *ret = (struct outcome_of_run){.reply = arena_copy(&trial->arena, buffer_view(&reply))};
    buffer_release(&reply);
    size_t count = take_span(trial, ranked, window.from, window.to, elements);
    count += take_span(trial, ranked, window.more_from, window.more_to, elements + count);
    if (is_good && command->form == LARGE_SPAN) {
        ret->reply = made(trial, ":%u\r\n", (unsigned)count);
    } else if (is_good) {
        uint64_t left = command->form == LARGE_POPS ? ranked->count - count : ranked->count;
        *ret = run_on(trial, encoded, elements, count, command->form == LARGE_WINDOW, left > 0 ? 1 : 0);
    }
    return is_good;
}

static void a_window_is_as_good_as_the_whole(void **state) {
    (void)state;
    enum { KINDS = sizeof(windows) / sizeof(windows[0]) };
    uint32_t written[KINDS] = {0};
    uint32_t refused = 0;
    printf("seed 0x%" PRIx64 ", %d cases\n", SEED, CASES);
    for (uint64_t i = 0; i < CASES; i++) {
        struct trial trial;
        struct blobs blobs;
        struct ranked ranked;
        size_t chosen = i % KINDS;
        struct outcome_of_run part;
        trial_begin(&trial, SEED + i);
        blobs_init(&blobs);
        ranked_init(&ranked, &blobs);
        fill(&trial, windows[chosen].kind, strstr(windows[chosen].pattern, "BOUND") != NULL);
        put_in_order(&trial.shelf, &ranked);
        add_words(&trial, windows[chosen].pattern);
        struct outcome_of_run whole = run_on_all(&trial);
        refused += run_on_window(&trial, &ranked, &part) ? 0 : 1;
        assert_same(&trial, &whole, &part);
        written[chosen] += whole.writes ? 1 : 0;
        ranked_release(&ranked);
        blobs_release(&blobs);
        trial_end(&trial);
    }
    for (size_t i = 0; i < KINDS; i++) {
        const struct type_command *command =
            type_command_find(view_of(windows[i].pattern, strcspn(windows[i].pattern, " ")));
        assert_true(command->use == TYPE_READS || written[i] > CASES / KINDS / 10);
    }
    assert_true(refused > CASES / 100);
}

/* ---- elements that the command names ---- */

static void take_changes(struct shelf *shelf, const struct element_write *write) {
    for (uint32_t i = 0; i < write->count; i++) {
        const struct element_change *change = &write->changes[i];
        struct large_element *element = shelf_find(shelf, change->name);
        if (change->verb == ELEMENT_REMOVE) {
            assert_non_null(element);
            *element = shelf->elements[--shelf->count];
            continue;
        }
        if (element == NULL) {
            assert_true(shelf->count < ELEMENTS_MOST);
            element = &shelf->elements[shelf->count++];
        }
        *element = (struct large_element){change->name, change->bytes, {1}};
    }
}

static bool shelves_are_equal(struct shelf *a, struct shelf *b) {
    bool is_equal = a->count == b->count;
    for (size_t i = 0; is_equal && i < a->count; i++) {
        const struct large_element *other = shelf_find(b, a->elements[i].name);
        is_equal = other != NULL && view_equal(other->bytes, a->elements[i].bytes);
    }
    return is_equal;
}

/* Of a shelf what lies in one page with that element. */
static size_t page_of(const struct shelf *shelf, struct view name, struct large_element *ret) {
    struct page_place place = page_place_at(page_hash(name), 1);
    size_t count = 0;
    for (size_t i = 0; i < shelf->count; i++) {
        if (page_place_contains(place, page_hash(shelf->elements[i].name))) {
            ret[count++] = shelf->elements[i];
        }
    }
    return count;
}

/* A part for each element, one after the other. Numbers are added up; of other replies the last one is the answer. */
static struct outcome_of_run run_parts(struct trial *trial, size_t expected) {
    struct outcome_of_run part = {0};
    struct large_element elements[ELEMENTS_MOST];
    struct rng rng = {{1}};
    const struct type_call call = call_of(trial, encoded_command(trial), &rng, NULL);
    const struct large_command *command = large_command_find(call.arguments[0]);
    int64_t sum = 0;
    size_t first;
    assert_true(command != NULL && command->form == LARGE_EACH);
    assert_int_equal(large_elements(&call, command, &first), expected);
    for (size_t i = 0; i < expected; i++) {
        struct buffer encoded;
        int64_t number;
        size_t at = first + i * command->step;
        buffer_init(&encoded);
        large_element_encode(&encoded, &call, command, first, at);
        size_t count = page_of(&trial->shelf, large_element_name(&call, command, at), elements);
        part = run_on(trial, arena_copy(&trial->arena, buffer_view(&encoded)), elements, count, false, 0);
        buffer_release(&encoded);
        if (part.writes) {
            take_changes(&trial->shelf, &part.write);
        }
        if (part.reply.data[0] == ':') {
            assert_true(view_to_int64(view_slice(part.reply, 1, part.reply.size - 3), &number));
            sum += number;
            part.reply = made(trial, ":%u\r\n", (unsigned)sum);
        }
    }
    return part;
}

static const struct {
    const char *pattern;
    const char *element; /* once, or several times */
    enum value_type kind;
} commands[] = {
    {"hset k", "NAME VALUE", VALUE_FIELD},
    {"hmset k", "NAME VALUE", VALUE_FIELD},
    {"hdel k", "NAME", VALUE_FIELD},
    {"sadd k", "NAME", VALUE_MEMBER},
    {"srem k", "NAME", VALUE_MEMBER},
    {"zadd k ?ch", "NUMBER NAME", VALUE_SCORE},
    {"zadd k nx ?CH", "NUMBER NAME", VALUE_SCORE},
    {"zadd k ?ch xx ?gt", "NUMBER NAME", VALUE_SCORE},
    {"zadd k lt ?ch", "NUMBER NAME", VALUE_SCORE},
    {"zrem k", "NAME", VALUE_SCORE},
    {"geoadd k ?ch ?nx", "NUMBER NUMBER NAME", VALUE_SCORE},
    {"geoadd k xx ?ch", "NUMBER NUMBER NAME", VALUE_SCORE},
};

static void parts_say_together_what_the_whole_did(void **state) {
    (void)state;
    enum { KINDS = sizeof(commands) / sizeof(commands[0]) };
    printf("seed 0x%" PRIx64 ", %d cases\n", SEED, CASES);
    for (uint64_t i = 0; i < CASES; i++) {
        struct trial trial;
        size_t chosen = i % KINDS;
        trial_begin(&trial, SEED + i);
        fill(&trial, commands[chosen].kind, false);
        add_words(&trial, commands[chosen].pattern);
        size_t count = (size_t)rng_between(&trial.rng, 1, 5);
        for (size_t j = 0; j < count; j++) {
            add_words(&trial, commands[chosen].element);
        }
        struct shelf after = trial.shelf;
        struct outcome_of_run whole = run_on_all(&trial);
        if (whole.writes) {
            take_changes(&after, &whole.write);
        }
        struct outcome_of_run parts = run_parts(&trial, count);
        if (!view_equal(whole.reply, parts.reply) || !shelves_are_equal(&after, &trial.shelf)) {
            fail_msg("%s\nat once: %.*sin parts: %.*s", trial.line, (int)whole.reply.size,
                     (const char *)whole.reply.data, (int)parts.reply.size, (const char *)parts.reply.data);
        }
        trial_end(&trial);
    }
}

static void what_makes_no_sense_has_no_elements(void **state) {
    (void)state;
    static const char *const lines[] = {"hset k f",     "hset k f v g", "zadd k nx ch",    "zadd k 1",
                                        "zadd k 1 a 2", "geoadd k 1 2", "geoadd k ch 1 2", "zadd k 1 ch nx"};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct trial trial;
        struct rng rng = {{1}};
        size_t first;
        trial_begin(&trial, SEED);
        add_words(&trial, lines[i]);
        const struct type_call call = call_of(&trial, encoded_command(&trial), &rng, NULL);
        assert_int_equal(large_elements(&call, large_command_find(call.arguments[0]), &first), 0);
        trial_end(&trial);
    }
}

static const struct {
    const char *pattern;
    enum value_type kind;
} looks[] = {
    {"hmget k NAME ?NAME ?NAME", VALUE_FIELD},  {"smismember k NAME ?NAME ?NAME", VALUE_MEMBER},
    {"gramme.has k NAME", VALUE_MEMBER},        {"zmscore k NAME ?NAME ?NAME", VALUE_SCORE},
    {"geopos k NAME ?NAME ?NAME", VALUE_SCORE}, {"geohash k NAME ?NAME ?NAME", VALUE_SCORE},
    {"geodist k NAME NAME ?km", VALUE_SCORE},
};

static void who_names_elements_needs_no_others(void **state) {
    (void)state;
    printf("seed 0x%" PRIx64 ", %d cases\n", SEED, CASES);
    for (uint64_t i = 0; i < CASES; i++) {
        struct trial trial;
        struct large_element named[ARGUMENTS_MOST];
        size_t count = 0;
        size_t chosen = i % (sizeof(looks) / sizeof(looks[0]));
        trial_begin(&trial, SEED + i);
        fill(&trial, looks[chosen].kind, true);
        add_words(&trial, looks[chosen].pattern);
        const struct large_command *command = large_command_find(trial.arguments[0]);
        assert_int_equal(command->form, LARGE_LOOKS);
        for (size_t at = command->first; at < trial.argument_count; at += command->step) {
            const struct large_element *element = shelf_find(&trial.shelf, trial.arguments[at]);
            if (element != NULL) {
                named[count++] = *element;
            }
        }
        struct outcome_of_run whole = run_on_all(&trial);
        struct outcome_of_run part = run_on(&trial, encoded_command(&trial), named, count, false, 1);
        assert_same(&trial, &whole, &part);
        trial_end(&trial);
    }
}

/* ---- elements without their history ---- */

/* What two replicas have added and removed, and an object of what that comes to. */
static void an_object_of_elements_shows_what_was_written(void **state) {
    (void)state;
    static const char *const lines[][5] = {
        {"ZADD k 1 a 2 b 3 c", "ZINCRBY k 0.5 a", "ZINCRBY k 2 a", "ZREM k b", "ZRANGE k 0 -1 WITHSCORES"},
        {"HSET k n 5 f old g v", "HINCRBY k n 3", "HINCRBY k n -1", "HDEL k g", "HMGET k n f g"},
        {"RPUSH k a b c", "LPUSH k z", "LSET k 0 y", "RPOP k", "LRANGE k 0 -1"},
    };
    static const enum value_type kinds[] = {VALUE_SCORE, VALUE_FIELD, VALUE_ITEM};
    static const uint32_t counts[] = {2, 2, 3};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct type_rig rig;
        struct type_rig other;
        char shown[256];
        size_t count;
        rig_begin(&rig, 1);
        (void)rig_say(&rig, lines[i][0]);
        rig_split(&rig, &other, 2);
        (void)rig_say(&rig, lines[i][1]);
        (void)rig_say(&other, lines[i][2]);
        (void)rig_say(&other, lines[i][3]);
        rig_merge(&rig, &other);
        (void)snprintf(shown, sizeof(shown), "%s", rig_say(&rig, lines[i][4]));
        const struct large_element *elements = large_elements_of(&rig.object, kinds[i], rig.now, &rig.arena, &count);
        assert_int_equal(count, counts[i]);
        rig.object = large_object(kinds[i], elements, count, &rig.arena);
        assert_true(object_is_valid(&rig.object));
        RIG_EXPECT(&rig, lines[i][4], shown);
        rig_end(&other);
        rig_end(&rig);
    }
}

static void what_pages_are_asked(void **state) {
    (void)state;
    struct type_rig rig;
    rig_begin(&rig, 1);
    RIG_EXPECT(&rig, "gramme.peek k 3 f", "null");
    RIG_EXPECT(&rig, "gramme.put k 3 f v g w", "2");
    RIG_EXPECT(&rig, "gramme.put k 3 f x h y", "1");
    RIG_EXPECT(&rig, "gramme.peek k 3 f", "\"x\"");
    RIG_EXPECT(&rig, "gramme.pull k 3 f", "\"x\"");
    RIG_EXPECT(&rig, "gramme.pull k 3 f", "null");
    RIG_EXPECT(&rig, "HMGET k f g h", "[null, \"w\", \"y\"]");
    RIG_EXPECT(&rig, "gramme.put k 4 m \"\"", "(error) " TYPE_WRONG);
    rig_end(&rig);
    rig_begin(&rig, 2);
    RIG_EXPECT(&rig, "gramme.put k 3 f", "(error) ERR syntax error");
    RIG_EXPECT(&rig, "gramme.put k 2 f v", "(error) ERR syntax error");
    RIG_EXPECT(&rig, "gramme.put k 8 f v", "(error) ERR syntax error");
    RIG_EXPECT(&rig, "gramme.put k 5 m short", "(error) ERR syntax error");
    RIG_EXPECT(&rig, "gramme.put k 5 m \"\\x00\\x00\\x00\\x00\\x00\\x00\\xf0?\"", "1");
    RIG_EXPECT(&rig, "ZSCORE k m", "\"1\"");
    rig_end(&rig);
}

/* Whoever decided that a collection is empty had not seen it. */
static void what_came_later_is_not_cleared(void **state) {
    (void)state;
    struct type_rig rig;
    char clear[64];
    rig_begin(&rig, 1);
    RIG_EXPECT(&rig, "HSET k f v g w", "2");
    (void)snprintf(clear, sizeof(clear), "gramme.clear k 3 %" PRIu64, object_greatest_time(&rig.object).value);
    RIG_EXPECT(&rig, "HSET k h x", "1");
    RIG_EXPECT(&rig, clear, "1");
    RIG_EXPECT(&rig, "HMGET k f g h", "[null, null, \"x\"]");
    RIG_EXPECT(&rig, "gramme.clear k 4 1", "(error) " TYPE_WRONG);
    rig_end(&rig);
}

/* Whoever found an element in a page had not seen that deletion, which may have taken it along. */
static void a_root_that_was_deleted_since_is_not_kept(void **state) {
    (void)state;
    struct type_rig rig;
    char keep[64];
    rig_begin(&rig, 1);
    RIG_EXPECT(&rig, "HSET k f v", "1");
    (void)snprintf(keep, sizeof(keep), "gramme.keep k 3 %" PRIu64, object_greatest_time(&rig.object).value);
    RIG_EXPECT(&rig, "HDEL k f", "1");
    RIG_EXPECT(&rig, keep, "0");
    assert_false(object_is_key(&rig.object));
    (void)snprintf(keep, sizeof(keep), "gramme.keep k 3 %" PRIu64, object_greatest_time(&rig.object).value);
    RIG_EXPECT(&rig, keep, "1");
    assert_true(object_is_key(&rig.object));
    rig_end(&rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_window_is_as_good_as_the_whole),
        cmocka_unit_test(parts_say_together_what_the_whole_did),
        cmocka_unit_test(what_makes_no_sense_has_no_elements),
        cmocka_unit_test(who_names_elements_needs_no_others),
        cmocka_unit_test(an_object_of_elements_shows_what_was_written),
        cmocka_unit_test(what_pages_are_asked),
        cmocka_unit_test(what_came_later_is_not_cleared),
        cmocka_unit_test(a_root_that_was_deleted_since_is_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
