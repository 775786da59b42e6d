/* Sends one random mix of commands to a collection that is an object, and to four copies on trees, and requires equal
 * replies. Two of the copies run the writes. The other two only merge their deltas. */
#include "budget.h"
#include "stored_set.h"

#include "types/orset_source.h"
#include "types/type_call.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/resp/resp_reader.h"
#include "sim/clients/old_elements.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#ifndef SEEDS
#define SEEDS 3
#endif

enum { COMMANDS = BUDGET(1500), ARGUMENTS_MAX = 2000, ACTOR = 77, COORDINATORS = 2, COPIES = 2 * COORDINATORS };

/* ---- the commands ---- */

/* What may differ between the backends. */
enum leeway {
    EXACT,
    ANY_ORDER, /* an object lists an incremented field by the dot of its counter, whose actor is arbitrary */
    ANY_PICKS, /* the writes of such a command are discarded */
    ANY_BATCHES,
};

/* A word that starts with $ is drawn by draw_word(). The words after + are repeated, and a|b is one of the choices. */
struct form {
    uint32_t weight;
    enum leeway leeway;
    const char *words;
};

static const struct form hash_forms[] = {
    {12, EXACT, "hset|hmset k + $name $value"},
    {4, EXACT, "hsetnx k $name $value"},
    {4, EXACT, "hdel k + $name"},
    {4, EXACT, "hget|hexists|hstrlen k $name"},
    {2, EXACT, "hmget k + $name"},
    {1, EXACT, "hlen k"},
    {2, ANY_ORDER, "hgetall|hkeys|hvals k"},
    {1, ANY_PICKS, "hrandfield k"},
    {1, ANY_PICKS, "hrandfield k $index |withvalues"},
    {1, ANY_BATCHES, "hscan k 0 count $count match *|*1*"},
    {6, EXACT, "hincrby k $name $index|$index|$index|9223372036854775000"},
    {4, EXACT, "hincrbyfloat k $name $score"},
    {0},
};

static const struct form set_forms[] = {
    {10, EXACT, "sadd k + $name"},
    {4, EXACT, "srem k + $name"},
    {3, EXACT, "sismember|gramme.has k $name"},
    {2, EXACT, "smismember k + $name"},
    {2, EXACT, "scard|smembers k"},
    {1, EXACT, "sort_ro k alpha asc|desc limit $index $count"},
    {1, ANY_PICKS, "spop|srandmember k |$index"},
    {1, ANY_BATCHES, "sscan k 0 count $count match *|*1*"},
    {0},
};

static const struct form list_forms[] = {
    {16, EXACT, "lpush|rpush|lpushx|rpushx k + $value"},
    {4, EXACT, "lpop|rpop k |$count"},
    {3, EXACT, "lindex k $index"},
    {3, EXACT, "lset k $index $value"},
    {3, EXACT, "lrange k $index $index"},
    {2, EXACT, "ltrim k $count -1|-2|-30"},
    {4, EXACT, "linsert k before|after $value $value"},
    {2, EXACT, "lpos k $value rank 1|2|-1|-3 count $count maxlen 0|$count"},
    {2, EXACT, "lrem k $index $value"},
    {1, EXACT, "llen k"},
    {1, EXACT, "sort_ro k alpha asc|desc limit $index $count"},
    {1, EXACT, "gramme.pop k k left|right |$count"},
    {0},
};

static const struct form stream_forms[] = {
    {30, EXACT, "xadd k |nomkstream *|*|*|$id $name $value"},
    {2, EXACT, "xadd k maxlen |~ $size * + $name $value"},
    {1, EXACT, "xadd k minid $id * $name $value"},
    {4, EXACT, "xdel k + $id"},
    {1, EXACT, "xtrim k maxlen |~ $size"},
    {1, EXACT, "xtrim k minid ~ $id limit $count"},
    {4, EXACT, "xrange k -|$id|($id $id|($id|18446744073709551615 count $count"},
    {4, EXACT, "xrevrange k $id|($id|18446744073709551615 -|$id|($id"},
    {2, EXACT, "gramme.news k k $id $count"},
    {2, EXACT, "xlen k"},
    {0},
};

static const struct form score_forms[] = {
    {24, EXACT, "zadd k |||nx|xx|gt|lt |ch + $score $name"},
    {4, EXACT, "zadd k |nx|xx|gt|lt incr $score $name"},
    {8, EXACT, "zincrby k $score $name"},
    {4, EXACT, "zrem k + $name"},
    {6, EXACT, "zscore|zrank|zrevrank k $name"},
    {2, EXACT, "zmscore k + $name"},
    {1, EXACT, "zcard k"},
    {2, EXACT, "zcount k $score|($score $score|($score"},
    {2, EXACT, "zpopmin|zpopmax k |$count"},
    {1, EXACT, "gramme.pop k k min|max |$count"},
    {4, EXACT, "zrange|zrevrange k $index $index |withscores"},
    {3, EXACT, "zrangebyscore|zrevrangebyscore k $score|($score $score|($score withscores limit $count $index"},
    {2, EXACT, "zrange k $score $score byscore |rev"},
    {2, EXACT, "zrangebylex|zrevrangebylex|zlexcount k -|[$name|($name [$name|($name"},
    {1, EXACT, "zremrangebyrank k $index $count"},
    {1, EXACT, "zremrangebyscore k $score ($score"},
    {1, EXACT, "zremrangebylex k [$name ($name"},
    {1, EXACT, "sort_ro k alpha limit $index $count"},
    {1, ANY_PICKS, "zrandmember k $index |withscores"},
    {1, ANY_BATCHES, "zscan k 0 count $count match *|*1*"},
    {0},
};

/* All scores are equal, as the commands on ranges of names expect. */
static const struct form name_forms[] = {
    {10, EXACT, "zadd k + 0|-0 $name"},
    {4, EXACT, "zrangebylex|zrevrangebylex k -|[$name|($name [$name|($name limit $count $index"},
    {2, EXACT, "zlexcount k -|[$name|($name [$name|($name"},
    {1, EXACT, "zremrangebylex k [$name ($name"},
    {0},
};

static const struct form place_forms[] = {
    {10, EXACT, "geoadd k |nx|xx + $degrees $degrees $name"},
    {2, EXACT, "geodist k $name $name"},
    {2, EXACT, "geohash|geopos|zrem k + $name"},
    {2, EXACT, "geosearch k fromlonlat $degrees $degrees bybox $size $size km |asc|desc withdist"},
    {2, EXACT, "georadius|georadius_ro k $degrees $degrees $size km count $count |any"},
    {2, EXACT, "georadiusbymember|georadiusbymember_ro k $name $size km withcoord"},
    {0},
};

/* These are sent rarely, whatever the key holds. */
static const struct form rare_forms[] = {
    {1, EXACT, "gramme.fill k 3|4 0 0|1 + $name $value"},
    {1, EXACT, "ltrim k 1 0"},
    {1, EXACT, "zremrangebyrank k 0 -1"},
    {1, EXACT, "xtrim k maxlen 0"},
    {2, EXACT, "gramme.ready k 3|4|5|6|7"},
    {4, EXACT, "sadd|rpush|hget|zscore k $name"},
    {0},
};

static const struct {
    enum value_type kind;
    const struct form *forms;
} mixes[] = {
    {VALUE_FIELD, hash_forms},  {VALUE_MEMBER, set_forms}, {VALUE_ITEM, list_forms},   {VALUE_ENTRY, stream_forms},
    {VALUE_SCORE, score_forms}, {VALUE_SCORE, name_forms}, {VALUE_SCORE, place_forms},
};

struct world {
    uint64_t seed;
    struct rng rng;
    uint64_t name_count;
    struct wall_time now;
    int protocol;
    struct view arguments[ARGUMENTS_MAX];
    size_t count;
    struct arena arena; /* of one command */

    struct buffer object;
    uint64_t object_dots;
    struct stored_set copies[COPIES]; /* the coordinators, then a replica of each */
    uint64_t dots[COORDINATORS];
};

__attribute__((format(printf, 2, 3))) static struct view text_of(struct world *world, const char *format, ...) {
    char text[1024];
    va_list values;
    va_start(values, format);
    int size = vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    return arena_copy(&world->arena, view_of(text, (size_t)size));
}

static struct view draw_word(struct world *world, struct view variable) {
    static const char *const odd_scores[] = {"0", "-0", "inf", "-inf", "1e300", "-1e18", "0.1", "1e-20"};
    int number = (int)rng_below(&world->rng, world->name_count);
    int small = (int)rng_below(&world->rng, 40);
    if (view_equal(variable, VIEW("name"))) {
        return number == 0 ? VIEW("") : text_of(world, "n%0*d", number % 50 == 1 ? 150 : 1, number);
    }
    if (view_equal(variable, VIEW("value"))) {
        return small == 0 ? VIEW("") : text_of(world, small < 30 ? "%0*d" : "v%0*d", small == 39 ? 700 : 1, small);
    }
    if (view_equal(variable, VIEW("score"))) {
        return small < 4 ? view_of_string(odd_scores[number % 8]) : text_of(world, "%g", (number % 200 - 100) / 4.0);
    }
    if (view_equal(variable, VIEW("index"))) {
        return text_of(world, "%d", (small % 2 == 0 ? 1 : -1) * (number / (1 + small / 2)));
    }
    if (view_equal(variable, VIEW("id"))) {
        return text_of(world, "%" PRIu64 "-%d", world->now.ms + 2 - (uint64_t)number, small % 2);
    }
    if (view_equal(variable, VIEW("degrees"))) {
        return text_of(world, "%g", small / 10.0);
    }
    return text_of(world, "%d", view_equal(variable, VIEW("size")) ? number : small / 3);
}

/* Takes the text up to the next separator off the front of `rest`. */
static struct view take_until(struct view *rest, char separator) {
    const uint8_t *found = memchr(rest->data, separator, rest->size);
    struct view taken = view_slice(*rest, 0, found == NULL ? rest->size : (size_t)(found - rest->data));
    size_t skipped = taken.size + (found != NULL);
    *rest = view_slice(*rest, skipped, rest->size - skipped);
    return taken;
}

static void add_word(struct world *world, struct view choices) {
    uint64_t count = 1;
    for (size_t i = 0; i < choices.size; i++) {
        count += choices.data[i] == '|';
    }
    struct view word = take_until(&choices, '|');
    for (uint64_t skipped = rng_below(&world->rng, count); skipped > 0; skipped--) {
        word = take_until(&choices, '|');
    }
    if (word.size > 0) {
        struct view fixed = take_until(&word, '$');
        struct view drawn = word.size > 0 ? draw_word(world, word) : VIEW("");
        world->arguments[world->count++] =
            text_of(world, "%.*s%.*s", (int)fixed.size, fixed.data, (int)drawn.size, drawn.data);
    }
}

static void add_words(struct world *world, struct view words) {
    while (words.size > 0) {
        struct view word = take_until(&words, ' ');
        if (!view_equal(word, VIEW("+"))) {
            add_word(world, word);
            continue;
        }
        uint64_t repeats_max = rng_below(&world->rng, 20) == 0 ? world->name_count / 4 : 3;
        for (uint64_t repeats = rng_below(&world->rng, repeats_max); repeats > 0; repeats--) {
            add_words(world, words);
        }
    }
}

static const struct form *draw_command(struct world *world, const struct form *forms) {
    uint64_t total = 0;
    for (const struct form *form = forms; form->weight > 0; form++) {
        total += form->weight;
    }
    for (uint64_t drawn = rng_below(&world->rng, total); drawn >= forms->weight; forms++) {
        drawn -= forms->weight;
    }
    world->count = 0;
    add_words(world, view_of_string(forms->words));
    return forms;
}

static void print_command(const struct world *world) {
    for (size_t i = 0; i < world->count; i++) {
        print_error("%.*s ", (int)world->arguments[i].size, world->arguments[i].data);
    }
}

/* ---- the backends ---- */

/* Every attempt on every backend draws the same random numbers. */
static bool run(struct world *world, const struct object *object, struct element_source *stored, struct view *ret_reply,
                struct element_write *ret_write) {
    struct rng rng = world->rng;
    struct buffer reply = {0};
    struct type_call call = {
        .arguments = world->arguments,
        .count = world->count,
        .object = object,
        .stored = stored,
        .now = world->now,
        .rng = &rng,
        .arena = &world->arena,
        .reply = &reply,
        .protocol = world->protocol,
    };
    bool writes = type_run(&call, type_command_find(world->arguments[0]), ret_write);
    *ret_reply = arena_copy(&world->arena, buffer_view(&reply));
    buffer_release(&reply);
    return writes;
}

static struct hybrid_time time_after(const struct world *world, struct hybrid_time greatest) {
    struct hybrid_time time = hybrid_time_of_wall(world->now);
    return time.value > greatest.value ? time : (struct hybrid_time){greatest.value + 1};
}

static struct object load_object(struct world *world) {
    struct view bytes = arena_copy(&world->arena, buffer_view(&world->object));
    struct object object = {0};
    assert_true(bytes.size == 0 || object_decode(bytes, &world->arena, &object));
    return object;
}

static struct view run_on_object(struct world *world, bool may_write) {
    struct object object = load_object(world);
    struct element_write write;
    struct view reply;
    if (run(world, &object, NULL, &reply, &write) && may_write) {
        struct stamp stamp = {.dot = {ACTOR, world->object_dots + 1},
                              .time = time_after(world, object_greatest_time(&object))};
        struct object alone;
        object = elements_write(&object, &stamp, &write, world->now, &world->arena, &alone);
        world->object_dots += elements_count_dots(&write);
        buffer_clear(&world->object);
        object_encode(&world->object, &object);
    }
    return reply;
}

static void assert_equal_states(struct world *world, size_t a, size_t b) {
    struct buffer states[2];
    for (size_t i = 0; i < 2; i++) {
        struct orset_header header;
        assert_true(orset_header_decode(buffer_view(&world->copies[i == 0 ? a : b].header), &world->arena, &header));
        states[i] = (struct buffer){0};
        orset_state_write(&states[i], &header.state);
        buffer_append_view(&states[i], view_of(header.counts, sizeof(header.counts)));
    }
    assert_true(view_equal(buffer_view(&states[0]), buffer_view(&states[1])));
    buffer_release(&states[0]);
    buffer_release(&states[1]);
}

/* Returns false if the write missed a node. */
static bool write_and_replicate(struct world *world, size_t copy, struct orset *set, struct element_write *changes) {
    struct orset_write write = orset_write_begin(set, (struct dot){ACTOR, world->dots[copy] + 1}, world->now);
    orset_source_write(&write, time_after(world, set->header.state.registers.greatest), changes);
    struct update delta = orset_write_end(&write);
    if (!stored_set_is_complete(&world->copies[copy], set)) {
        return false;
    }
    struct buffer message = {0};
    update_encode(&message, &delta, &world->arena);
    assert_true(stored_set_commit(&world->copies[copy], set));
    world->dots[copy] = write.next - 1;
    stored_set_merge(&world->copies[COORDINATORS + copy], buffer_view(&message), &world->arena);
    buffer_release(&message);
    assert_equal_states(world, copy, COORDINATORS + copy);
    return true;
}

static struct view run_on_copy(struct world *world, size_t copy, bool may_write) {
    const struct object none = {0};
    for (;;) {
        struct orset *set = stored_set_open(&world->copies[copy], world->now, &world->arena);
        struct element_write changes;
        struct view reply;
        bool writes = run(world, &none, orset_source_of(set), &reply, &changes) && may_write && copy < COORDINATORS;
        if (stored_set_is_complete(&world->copies[copy], set) &&
            (!writes || write_and_replicate(world, copy, set, &changes))) {
            return reply;
        }
    }
}

/* ---- comparing replies ---- */

enum { THE_OBJECT = COPIES };

static struct view run_on(struct world *world, size_t backend, bool may_write) {
    return backend == THE_OBJECT ? run_on_object(world, may_write) : run_on_copy(world, backend, may_write);
}

static const struct resp_reply *parse(struct world *world, struct view bytes) {
    struct resp_reader reader = {0};
    const struct resp_reply *reply;
    size_t consumed;
    assert_int_equal(resp_read(&reader, bytes, &world->arena, &consumed, &reply), RESP_REPLY_READY);
    assert_int_equal(consumed, bytes.size);
    return reply;
}

/* Does not depend on the order of the items, or of the pairs. */
static uint64_t digest_of_items(const struct resp_reply *reply, bool has_pairs) {
    uint64_t digest = hash64(reply->text, 0) - hash64(VIEW(""), 0);
    for (size_t i = 0; i < reply->count; i++) {
        digest += hash64(reply->items[i].text, has_pairs && i % 2 == 1 ? hash64(reply->items[i - 1].text, 0) : 0);
    }
    return digest;
}

static uint64_t digest_of_scan(struct world *world, size_t backend) {
    uint64_t digest = 0;
    do {
        const struct resp_reply *reply = parse(world, run_on(world, backend, false));
        if (reply->kind == RESP_REPLY_ERROR) {
            return digest_of_items(reply, false);
        }
        digest += digest_of_items(&reply->items[1], !view_equal(world->arguments[0], VIEW("sscan")));
        world->arguments[2] = reply->items[0].text;
    } while (!view_equal(world->arguments[2], VIEW("0")));
    return digest;
}

/* Counts the picks that are members, and each of them again if it is the first of its name and must be distinct. */
static uint64_t digest_of_picks(struct world *world, const struct resp_reply *reply) {
    struct object object = load_object(world);
    const struct value *any = object_shown(&object, world->now, &world->arena);
    if (any == NULL || reply->kind == RESP_REPLY_ERROR) {
        return digest_of_items(reply, false);
    }
    const struct collection *all = collection_of(&object, value_kind(any), world->now, &world->arena);
    if (reply->kind == RESP_REPLY_BULK) {
        return collection_contains(all, reply->text);
    }
    struct collection *picked = collection_new(all->kind, world->now, &world->arena);
    uint64_t members = 0;
    for (size_t i = 0; i < reply->count; i += world->count == 4 && world->protocol == 2 ? 2 : 1) {
        struct view name = reply->items[i].count > 0 ? reply->items[i].items[0].text : reply->items[i].text;
        members += collection_contains(all, name);
        (void)collection_set(picked, name, VIEW(""));
    }
    return members + (world->arguments[2].data[0] == '-' ? 0 : (uint64_t)picked->count << 32);
}

/* The reply, or as much of it as has to be equal. */
static struct view outcome_on(struct world *world, size_t backend, enum leeway leeway) {
    if (leeway == ANY_BATCHES) {
        return text_of(world, "%" PRIx64, digest_of_scan(world, backend));
    }
    struct view reply = run_on(world, backend, leeway == EXACT);
    if (leeway == EXACT) {
        return reply;
    }
    bool has_pairs = view_equal(world->arguments[0], VIEW("hgetall"));
    return text_of(world, "%" PRIx64,
                   leeway == ANY_PICKS ? digest_of_picks(world, parse(world, reply))
                                       : digest_of_items(parse(world, reply), has_pairs));
}

static void compare_backends(struct world *world, enum leeway leeway) {
    struct view expected = outcome_on(world, THE_OBJECT, leeway);
    /* The replicas go first, because they have merged the write once their coordinators have run it. */
    for (size_t copy = COPIES; copy-- > 0;) {
        struct view actual = outcome_on(world, copy, leeway);
        if (!view_equal(actual, expected)) {
            print_command(world);
            print_error("\nthe object:\n%.*s\n", (int)expected.size, expected.data);
            print_error("copy %zu:\n%.*s\n", copy, (int)actual.size, actual.data);
            fail_msg("the replies differ with seed %" PRIu64, world->seed);
        }
    }
}

/* ---- the runs ---- */

static void world_init(struct world *world, uint64_t seed) {
    const uint64_t name_counts[] = {24, 200, 900};
    const struct forest_limits tiny = {32, 32, 32};
    const struct forest_limits small = {100, 128, 256};
    const struct forest_limits normal = FOREST_DEFAULT_LIMITS;
    *world = (struct world){.seed = seed, .name_count = name_counts[seed % 3], .now = {1000 * 1000}};
    rng_init(&world->rng, seed);
    world->arena = (struct arena){0};
    world->object = (struct buffer){0};
    stored_set_init(&world->copies[0], tiny, 1000, 20 * 1000);
    stored_set_init(&world->copies[1], normal, 1 << 20, 0);
    stored_set_init(&world->copies[2], normal, 4000, 300 * 1000);
    stored_set_init(&world->copies[3], small, 1000, 0);
}

/* Replaces the collection with one element, after which no copy may have a node left. */
static void world_release(struct world *world) {
    world->count = 0;
    add_words(world, VIEW("gramme.fill k 4 0 0 a b"));
    compare_backends(world, EXACT);
    for (size_t copy = 0; copy < COPIES; copy++) {
        stored_set_tidy(&world->copies[copy], &world->arena);
        assert_int_equal(world->copies[copy].node_count, 0);
        stored_set_release(&world->copies[copy]);
    }
    buffer_release(&world->object);
    arena_release(&world->arena);
}

/* A rare command may have left another type in the key, which would turn the rest of the run into errors. */
static void restore_kind(struct world *world, enum value_type kind) {
    enum value_type held = orset_header_kind(&stored_set_open(&world->copies[1], world->now, &world->arena)->header);
    if (held != kind && held != VALUE_TOMBSTONE && rng_below(&world->rng, 4) == 0) {
        world->count = 0;
        add_words(world, VIEW("gramme.fill k 4 0 0 a b"));
        compare_backends(world, EXACT);
        world->count = 0;
        add_words(world, VIEW("srem k a"));
        compare_backends(world, EXACT);
    }
}

static void test_all_backends_give_the_same_replies(void **state) {
    (void)state;
    static struct world world;
    for (size_t mix = 0; mix < sizeof(mixes) / sizeof(mixes[0]); mix++) {
        size_t waits = 0;
        for (uint64_t seed = 0; seed < SEEDS; seed++) {
            world_init(&world, seed);
            for (int i = 0; i < COMMANDS; i++) {
                arena_reset(&world.arena);
                world.now.ms += rng_below(&world.rng, 2);
                world.protocol = 2 + (int)rng_below(&world.rng, 2);
                restore_kind(&world, mixes[mix].kind);
                bool is_rare = rng_below(&world.rng, 60) == 0;
                compare_backends(&world, draw_command(&world, is_rare ? rare_forms : mixes[mix].forms)->leeway);
            }
            assert_equal_states(&world, 0, 1);
            waits += world.copies[0].waits;
            world_release(&world);
        }
        assert_true(waits > 0);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_backends_give_the_same_replies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
