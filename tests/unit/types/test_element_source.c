/* Every command, run on an element source that behaves like a tree: it has a storage order of its own, scans in
 * batches, removes ranges, and can miss data. The source computes its elements from their ranks, so it can have a
 * billion of them, and it counts what each command asks for. */
#include "base/list.h"
#include "base/numbers.h"
#include "types/commands.h"
#include "types/fill.h"
#include "types/redis_payload.h"
#include "types/streams/stream_id.h"
#include "wire/limit_errors.h"
#include "sim/clients/old_elements.h"

#include <endian.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SMALL = 40, LARGE = 1000 * 1000 * 1000, SHUFFLE = 7919, ARGUMENTS_MAX = 24 };

/* Element i is the field or member m<i>, list item i, or stream entry <i + 1>-0. Its value is v<i % 16>. */
enum shape {
    HASH,
    SET,
    LIST,
    STREAM,
    SCORES, /* member i has the score i */
    NAMES,  /* all scores are 0 */
    PLACES, /* the geohashes are spread evenly over the earth */
};

enum miss { MISS_RETURNS_NOTHING, MISS_RETURNS_ANYTHING };

struct computed_source {
    struct element_source source;
    enum shape shape;
    struct world *world;
};

struct world {
    struct arena arena;
    struct buffer reply;
    struct rng miss_rng;
    enum miss miss;
    uint64_t calls;
    uint64_t calls_before_miss;
    uint64_t elements_read;
    uint32_t short_reads_max;
    struct pacer pacer;
    size_t polled_reply_bytes;
    size_t unpaced_reply_bytes; /* the most that were written between two polls */
};

static const struct wall_time now = {1000 * 1000};

/* ---- the source ---- */

static struct view text_of(struct world *world, const char *format, uint32_t number) {
    char text[24];
    return arena_copy(&world->arena, view_of(text, (size_t)snprintf(text, sizeof(text), format, number)));
}

static struct view position_of(struct world *world, uint32_t i) {
    uint64_t position[2] = {htobe64((1ULL << 63) + i), UINT64_MAX};
    return arena_copy(&world->arena, view_of(position, sizeof(position)));
}

static struct item element_at(const struct computed_source *self, uint32_t i) {
    struct world *world = self->world;
    struct item item = {.name = text_of(world, "m%u", i), .time = {1}, .dot = {1, 1 + (uint64_t)i}};
    if (self->source.kind == VALUE_SCORE) {
        uint64_t step = self->shape == PLACES   ? (UINT64_C(1) << 52) / self->source.count
                        : self->shape == SCORES ? 1
                                                : 0;
        item.set_score = (double)(i * step);
        item.bytes = score_bytes(item.set_score, &world->arena);
        item.name = self->shape == NAMES ? text_of(world, "m%09u", i) : item.name;
    } else if (self->shape == STREAM) {
        item.name = stream_id_name((struct stream_id){1 + (uint64_t)i, 0}, &world->arena);
        item.bytes = text_of(world, "\001f\002%02u", i % 16);
    } else if (self->shape != SET) {
        item.name = self->shape == LIST ? position_of(world, i) : item.name;
        item.bytes = text_of(world, "v%u", i % 16);
    }
    return item;
}

/* Counts a call, and returns true if the source must miss. */
static bool misses(struct element_source *source) {
    struct world *world = ((struct computed_source *)source)->world;
    bool is_due = world->calls++ >= world->calls_before_miss;
    return is_due && (world->miss == MISS_RETURNS_NOTHING || rng_below(&world->miss_rng, 2) == 0);
}

static uint32_t missed_number(struct element_source *source, uint64_t bound) {
    struct world *world = ((struct computed_source *)source)->world;
    return world->miss == MISS_RETURNS_NOTHING ? 0 : (uint32_t)rng_below(&world->miss_rng, bound);
}

static uint32_t search(const struct computed_source *self, struct element_bound bound) {
    uint32_t low = 0;
    for (uint32_t high = self->source.count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        struct item item = element_at(self, middle);
        int order = (item.set_score > bound.score) - (item.set_score < bound.score);
        if (order == 0 && (bound.side == BOUND_BEFORE_NAME || bound.side == BOUND_AFTER_NAME)) {
            order = view_compare(item.name, bound.name);
        }
        if (order < 0 || (order == 0 && (bound.side == BOUND_AFTER_NAME || bound.side == BOUND_AFTER_SCORE))) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool computed_find(struct element_source *source, struct view name, struct item *ret_item) {
    const struct computed_source *self = (struct computed_source *)source;
    uint64_t i = 0;
    if (self->shape == LIST || self->shape == STREAM) {
        i = search(self, (struct element_bound){.side = BOUND_BEFORE_NAME, .name = name});
    } else {
        for (size_t digit = 1; digit < name.size; digit++) {
            i = 10 * i + name.data[digit] % 16;
        }
    }
    if (misses(source) || i >= source->count || !view_equal(element_at(self, (uint32_t)i).name, name)) {
        return false;
    }
    *ret_item = element_at(self, (uint32_t)i);
    self->world->elements_read++;
    return true;
}

static uint32_t computed_rank(struct element_source *source, enum element_order order, struct element_bound bound) {
    assert_int_equal(order, source->kind == VALUE_SCORE ? ORDER_BY_SCORE : ORDER_BY_NAME);
    return misses(source) ? missed_number(source, 2 * (uint64_t)source->count + 1)
                          : search((struct computed_source *)source, bound);
}

static uint32_t computed_read(struct element_source *source, enum element_order order, struct span span,
                              enum direction direction, struct item *items) {
    const struct computed_source *self = (struct computed_source *)source;
    assert_true(span.from < span.to && span.to <= source->count);
    uint32_t count = misses(source) ? missed_number(source, span_count(span)) : span_count(span);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t rank = direction == FORWARDS ? span.from + i : span.to - 1 - i;
        items[i] = element_at(self, (uint32_t)(order == ORDER_OF_STORAGE ? rank * SHUFFLE % source->count : rank));
    }
    self->world->elements_read += count;
    return count;
}

static struct scan_step computed_scan(struct element_source *source, uint64_t cursor, uint64_t wanted) {
    if (misses(source)) {
        return (struct scan_step){{missed_number(source, 2 * SMALL), missed_number(source, 2 * SMALL)}, 0, {0}};
    }
    uint64_t end = cursor + wanted < source->count ? cursor + wanted : source->count;
    return (struct scan_step){{(uint32_t)cursor, (uint32_t)end}, end < source->count ? end : 0, {0}};
}

static struct context_check computed_check_context(struct element_source *source, struct view name,
                                                   const struct context *context) {
    struct item item;
    (void)context;
    return (struct context_check){.siblings_kept = computed_find(source, name, &item) ? 1 : 0};
}

static struct computed_source *source_new(struct world *world, enum shape shape, uint32_t count) {
    static const struct element_source_functions functions = {computed_find, computed_rank, computed_read,
                                                              computed_scan, computed_check_context};
    static const enum value_type kinds[] = {VALUE_FIELD, VALUE_MEMBER, VALUE_ITEM, VALUE_ENTRY,
                                            VALUE_SCORE, VALUE_SCORE,  VALUE_SCORE};
    struct computed_source *self = ARENA_ARRAY(&world->arena, struct computed_source, 1);
    *self = (struct computed_source){{&functions, kinds[shape], count, true, NULL}, shape, world};
    return self;
}

/* An object with the elements of the source. */
static struct object object_of(const struct computed_source *source) {
    struct arena *arena = &source->world->arena;
    struct object object = object_empty();
    struct element_change *changes = ARENA_ARRAY(arena, struct element_change, source->source.count);
    struct element_write write = {.kind = source->source.kind, .changes = changes, .count = source->source.count};
    struct object alone;
    for (uint32_t i = 0; i < write.count; i++) {
        struct item item = element_at(source, i);
        changes[i] = (struct element_change){.name = item.name, .bytes = item.bytes};
    }
    const struct stamp stamp = {.dot = {1, 1}, .time = {1}};
    return write.count == 0 ? object : elements_write(&object, &stamp, &write, now, arena, &alone);
}

/* ---- the commands ---- */

enum { WHOLE = 0 /* as a cost: the command reads the whole collection */ };

struct example {
    enum shape shape;
    /* On a large collection, neither the calls nor the elements read may exceed this. */
    uint32_t cost;
    /* The key k has the collection. A command on several keys has one source for each of its arguments k and s, where s
     * has the first ten elements. A leading ? marks a reply that depends on the storage order. */
    const char *line;
};

static const struct example examples[] = {
    {HASH, 1, "hget k m7"},
    {HASH, 3, "hmget k m7 x m9"},
    {HASH, 1, "hexists k m7"},
    {HASH, 1, "hstrlen k m7"},
    {HASH, 1, "hlen k"},
    {HASH, 3, "hset k x 1 m9 2 m7 3 x 4"},
    {HASH, 1, "hmset k m7 1"},
    {HASH, 2, "hsetnx k x 1"},
    {HASH, 2, "gramme.hset k m7 1"},
    {HASH, 2, "hdel k m7 x m7"},
    {HASH, 2, "hincrby k x 5"},
    {HASH, 2, "hincrbyfloat k x 0.5"},
    {HASH, 2, "hexpire k 9 fields 2 m7 x"},
    {HASH, 1, "hpexpire k 9 nx fields 1 m7"},
    {HASH, 1, "hexpireat k 0 fields 1 m7"},
    {HASH, 1, "hpexpireat k 4000000000000 lt fields 1 m7"},
    {HASH, 2, "httl k fields 2 m7 x"},
    {HASH, 1, "hpttl k fields 1 m7"},
    {HASH, 1, "hexpiretime k fields 1 m7"},
    {HASH, 1, "hpexpiretime k fields 1 m7"},
    {HASH, 1, "hpersist k fields 1 m7"},
    {HASH, 2, "hgetex k ex 9 fields 2 m7 x"},
    {HASH, 2, "hsetex k fxx ex 9 fields 1 m7 1"},
    {HASH, 2, "hgetdel k fields 2 m7 x"},
    {HASH, 1, "?hrandfield k"},
    {HASH, 5, "?hrandfield k 5 withvalues"},
    {HASH, 50, "?hrandfield k -50"},
    {HASH, 10, "?hscan k 0"},
    {HASH, 100, "hscan k 0 count 100 match m1*"},
    {HASH, WHOLE, "hgetall k"},
    {HASH, WHOLE, "hkeys k"},
    {HASH, WHOLE, "hvals k"},
    {HASH, 1, "llen k"},
    {HASH, 1, "gramme.fill k 4 0 1 a b"},

    {SET, 2, "sadd k m7 x"},
    {SET, 2, "srem k m7 x"},
    {SET, 1, "sismember k m7"},
    {SET, 2, "smismember k m7 x"},
    {SET, 1, "gramme.has k m7"},
    {LIST, 0, "gramme.encoding k"},
    {LIST, WHOLE, "gramme.dump k"},
    {SET, 16, "?gramme.usage k"},
    {SET, 1, "scard k"},
    {SET, 1, "?spop k"},
    {SET, 5, "?spop k 5"},
    {SET, 100, "spop k 100"},
    {SET, 1, "?srandmember k"},
    {SET, 5, "?srandmember k -5"},
    {SET, 100, "sscan k 0 count 100"},
    {SET, 20, "sinter k s"},
    {SET, 20, "sinterstore d k s"},
    {SET, 12, "sintercard 2 k k limit 3"},
    {SET, 20, "sdiff s k"},
    {SET, 20, "sdiffstore d s k"},
    {SET, WHOLE, "sdiff k s"},
    {SET, WHOLE, "sunion s k"},
    {SET, WHOLE, "sunionstore d s k"},
    {SET, WHOLE, "smembers k"},
    {SET, WHOLE, "sort_ro k alpha desc limit 2 5"},
    {SET, 20, "zinter 2 k s withscores"},

    {LIST, 3, "lpush k a b"},
    {LIST, 3, "rpush k a b"},
    {LIST, 2, "lpushx k a"},
    {LIST, 2, "rpushx k a"},
    {LIST, 1, "lpop k"},
    {LIST, 1, "rpop k"},
    {LIST, 20, "lpop k 20"},
    {LIST, 20, "rpop k 20"},
    {LIST, 1, "llen k"},
    {LIST, 1, "lindex k 17"},
    {LIST, 2, "lset k -3 a"},
    {LIST, 21, "lrange k -25 -5"},
    {LIST, 4, "ltrim k 17 19"},
    {LIST, 2, "ltrim k 1 0"},
    {LIST, 1, "ltrim k 0 -1"},
    {LIST, 8, "linsert k before v3 a"},
    {LIST, 24, "linsert k after v7 a"},
    {LIST, WHOLE, "linsert k after x a"},
    {LIST, 8, "lpos k v3"},
    {LIST, 56, "lpos k v3 rank -2 count 2"},
    {LIST, 30, "lpos k x maxlen 30"},
    {LIST, 24, "lrem k -1 v3"},
    {LIST, WHOLE, "lrem k 0 v3"},
    {LIST, 5, "sort_ro k by x desc limit 2 5"},
    {LIST, WHOLE, "sort d k alpha"},
    {LIST, 1, "gramme.ready k 6"},
    {LIST, 1, "gramme.pop k k left"},
    {LIST, 3, "gramme.pop k k right 3"},
    /* The last five rows from 01 to ff, and one row to set (types/rows.h). */
    {LIST, 5, "gramme.rows k \1\1\1\377\1\5\177"},
    {LIST, 1, "gramme.putrows k \1a\1b"},

    {STREAM, 4, "xadd k * f v"},
    {STREAM, 8, "xadd k maxlen 5 * f v"},
    {STREAM, 8, "xadd k maxlen 0 * f v"},
    {STREAM, 9, "xadd k minid 2000000000 * f v"},
    {STREAM, 2, "xlen k"},
    {STREAM, 9, "xdel k 7 40 1000000000"},
    {STREAM, 8, "xtrim k maxlen 0"},
    {STREAM, 8, "xtrim k minid 900000000"},
    {STREAM, 8, "xtrim k minid ~ 30 limit 5"},
    {STREAM, 14, "xtrim k maxlen 5 acked"},
    {STREAM, 6, "xrange k (7 + count 5"},
    {STREAM, 6, "xrevrange k + 7 count 5"},
    {STREAM, 4, "xrange k 9 7"},
    {STREAM, 6, "gramme.news k k + 5"},
    {STREAM, 6, "gramme.news k k 7 5"},
    /* These streams have no groups. test_stream_groups.c checks the costs with one. */
    {STREAM, 5, "xsetid k 2000000000"},
    {STREAM, 4, "xgroup|create k create g $"},
    {STREAM, 3, "xgroup|setid k setid g 0"},
    {STREAM, 3, "xgroup|destroy k destroy g"},
    {STREAM, 3, "xgroup|createconsumer k createconsumer g c"},
    {STREAM, 3, "xgroup|delconsumer k delconsumer g c"},
    {STREAM, 8, "xinfo|stream k stream"},
    {STREAM, 4, "xinfo|groups k groups"},
    {STREAM, 3, "xinfo|consumers k consumers g"},
    {STREAM, 3, "gramme.undelivered k g > 0"},
    {STREAM, 3, "gramme.deliver k g > 0 c 5 0"},
    {STREAM, 1, "xack k g 7"},
    {STREAM, 3, "xackdel k g ids 1 7"},
    {STREAM, 10, "xdelex k acked ids 3 7 40 1000000000"},
    {STREAM, 3, "xpending k g"},
    {STREAM, 3, "xclaim k g c 0 7"},
    {STREAM, 3, "xautoclaim k g c 0 0"},

    {SCORES, 4, "zadd k 1 m7 2 x"},
    {SCORES, 2, "zadd k gt incr 1 m7"},
    {SCORES, 2, "zincrby k 1.5 m7"},
    {SCORES, 2, "zrem k m7 x"},
    {SCORES, 1, "zscore k m7"},
    {SCORES, 2, "zmscore k m7 x"},
    {SCORES, 1, "zcard k"},
    {SCORES, 2, "zrank k m7"},
    {SCORES, 2, "zrevrank k m7"},
    {SCORES, 2, "zcount k (7 +inf"},
    {SCORES, 1, "zpopmin k"},
    {SCORES, 5, "zpopmax k 5"},
    {SCORES, 3, "gramme.pop k k max 3"},
    {SCORES, 5, "?zrandmember k 5 withscores"},
    {SCORES, 100, "zscan k 0 count 100"},
    {SCORES, 5, "zrange k -5 -1 withscores"},
    {SCORES, 5, "zrevrange k 3 7"},
    {SCORES, 5, "zrangebyscore k 7 +inf limit 20 5"},
    {SCORES, 5, "zrevrangebyscore k +inf 7 limit 20 5"},
    {SCORES, 5, "zrangestore d k 3 7"},
    {SCORES, 5, "zremrangebyrank k -5 -1"},
    {SCORES, 5, "zremrangebyscore k 3 7"},
    {SCORES, 64, "zlexcount k [m2 (m5"},
    {SCORES, 5, "sort_ro k by x limit 2 5"},
    {SCORES, 20, "zinter 2 k s withscores"},
    {SCORES, 20, "zinterstore d 2 k s"},
    {SCORES, 12, "zintercard 2 k k limit 3"},
    {SCORES, 20, "zdiff 2 s k"},
    {SCORES, 20, "zdiffstore d 2 s k"},
    {SCORES, WHOLE, "zunion 2 k s withscores"},
    {SCORES, WHOLE, "zunionstore d 2 k s"},
    {NAMES, 6, "zlexcount k (m000000007 [m9"},
    {NAMES, 7, "zrangebylex k [m000000007 + limit 20 5"},
    {NAMES, 7, "zrevrangebylex k + (m000000007 limit 20 5"},
    {NAMES, 9, "zremrangebylex k [m000000003 [m000000007"},

    {PLACES, 2, "geoadd k 13 38 x"},
    {PLACES, 2, "geodist k m7 m9"},
    {PLACES, 1, "geohash k m7"},
    {PLACES, 1, "geopos k m7"},
    {PLACES, 400, "geosearch k fromlonlat 13 38 byradius 2 km asc withcoord"},
    {PLACES, 400, "geosearch k fromlonlat 179.999 -60 bybox 2 2 km"},
    {PLACES, 11, "geosearch k fromlonlat 0 0 byradius 30000 km count 3 any withhash"},
    {PLACES, 400, "geosearchstore d k fromlonlat 13 38 byradius 2 km"},
    {PLACES, 400, "gramme.radius d k 13 38 2 km store d"},
    {PLACES, 400, "gramme.radiusbymember d k m7 100 m storedist d"},
    {PLACES, 400, "georadius k 13 38 2 km"},
    {PLACES, WHOLE, "georadius_ro k 13 38 5000 km withdist"},
    {PLACES, 400, "georadiusbymember k m7 100 m withcoord"},
    {PLACES, WHOLE, "georadiusbymember_ro k m7 5000 km desc"},
};

enum { EXAMPLE_COUNT = sizeof(examples) / sizeof(examples[0]) };

enum backend { ON_SOURCE, ON_OBJECT };

struct outcome {
    struct view reply;
    bool writes;
    bool is_long;
    struct element_write write;
};

static size_t split(const char *line, struct view *arguments) {
    size_t count = 0;
    for (struct view rest = view_of_string(line + (line[0] == '?')); rest.size > 0; count++) {
        size_t end = view_find(rest, ' ');
        arguments[count] = view_slice(rest, 0, end);
        rest = end < rest.size ? view_slice(rest, end + 1, rest.size - end - 1) : (struct view){0};
    }
    return count;
}

static struct outcome run(struct world *world, const struct example *example, uint32_t count, enum backend backend) {
    struct view arguments[ARGUMENTS_MAX] = {0};
    struct element_source *stored[ARGUMENTS_MAX] = {0};
    struct object objects[ARGUMENTS_MAX] = {0};
    const struct context follows = context_empty();
    struct rng rng;
    rng_init(&rng, 1);
    struct type_call call = {
        .arguments = arguments,
        .count = split(example->line, arguments),
        .object = objects,
        .sources = objects,
        .follows = &follows,
        .now = now,
        .rng = &rng,
        .arena = &world->arena,
        .reply = &world->reply,
        .protocol = 2,
        .short_reads_max = world->short_reads_max,
        .read_bytes_max = world->short_reads_max != 0 ? LARGE : 0,
    };
    for (size_t i = 1; i < call.count; i++) {
        bool is_key = view_equal(arguments[i], VIEW("k"));
        if (is_key || view_equal(arguments[i], VIEW("s"))) {
            struct computed_source *source = source_new(world, example->shape, is_key ? count : 10);
            objects[call.source_count] = backend == ON_OBJECT ? object_of(source) : object_empty();
            stored[call.source_count++] = backend == ON_OBJECT ? NULL : &source->source;
        }
    }
    call.stored = stored[0];
    call.stored_sources = stored;
    struct outcome outcome = {0};
    world->calls = world->elements_read = 0;
    buffer_clear(&world->reply);
    outcome.writes = type_run(&call, type_command_find(arguments[0]), &outcome.write);
    outcome.reply = arena_copy(&world->arena, buffer_view(&world->reply));
    outcome.is_long = call.is_long;
    return outcome;
}

/* The elements after a write, as text. Ranges apply before the changes by name. */
static struct view elements_after(struct world *world, const struct example *example, uint32_t count,
                                  const struct outcome *outcome) {
    if (!outcome->writes) {
        return VIEW("");
    }
    const struct element_write *write = &outcome->write;
    const struct computed_source *source = source_new(world, example->shape, write->replaces_all ? 0 : count);
    struct collection *after = collection_new(write->kind, now, &world->arena);
    for (uint32_t i = 0; i < source->source.count; i++) {
        struct item item = element_at(source, i);
        bool is_removed = false;
        for (uint32_t range = 0; range < write->range_count; range++) {
            is_removed = is_removed || (view_compare(write->ranges[range].first, item.name) <= 0 &&
                                        view_compare(item.name, write->ranges[range].last) <= 0);
        }
        (void)(is_removed || collection_set(after, item.name, item.bytes));
    }
    for (uint32_t i = 0; i < write->count; i++) {
        const struct element_change *change = &write->changes[i];
        if (change->verb == ELEMENT_REMOVE) {
            assert_int_equal(collection_remove_names(after, &change->name, 1), 1);
        } else {
            (void)collection_set(after, change->name, change->bytes);
        }
    }
    struct element_write all = type_fill_write(after);
    buffer_clear(&world->reply);
    type_fill_encode(&world->reply, &all, 0, false);
    return arena_copy(&world->arena, buffer_view(&world->reply));
}

static void assert_reply(struct world *world, enum shape shape, uint32_t count, const char *line, const char *reply) {
    struct view got = run(world, &(struct example){shape, 0, line}, count, ON_SOURCE).reply;
    if (!view_equal(got, view_of_string(reply))) {
        fail_msg("%s: %.*s", line, (int)got.size, (const char *)got.data);
    }
}

/* ---- the tests ---- */

static void test_every_command_has_an_example(void **state) {
    (void)state;
    for (size_t i = 0; type_command_at(i) != NULL; i++) {
        const char *name = type_command_at(i)->info.name;
        bool has_example = false;
        for (size_t e = 0; e < EXAMPLE_COUNT; e++) {
            struct view arguments[ARGUMENTS_MAX] = {0};
            (void)split(examples[e].line, arguments);
            has_example = has_example || view_equal(arguments[0], view_of_string(name));
        }
        if (!has_example) {
            fail_msg("%s has no example", name);
        }
    }
}

static void test_commands_cost_what_they_touch(void **state) {
    struct world *world = *state;
    for (size_t i = 0; i < EXAMPLE_COUNT; i++) {
        const struct example *example = &examples[i];
        if (example->cost == WHOLE) {
            continue;
        }
        arena_reset(&world->arena);
        (void)run(world, example, LARGE, ON_SOURCE);
        if (world->calls > example->cost || world->elements_read > example->cost ||
            arena_bytes(&world->arena) > 256 * 1024) {
            fail_msg("%s: %zu calls, %zu elements, %zu bytes", example->line, (size_t)world->calls,
                     (size_t)world->elements_read, arena_bytes(&world->arena));
        }
    }
}

static void test_large_collections_give_the_right_replies(void **state) {
    assert_reply(*state, SCORES, LARGE, "zrevrank k m7", ":999999992\r\n");
    assert_reply(*state, SCORES, LARGE, "zcount k (7 +inf", ":999999992\r\n");
    assert_reply(*state, NAMES, LARGE, "zlexcount k (m000000007 [m9", ":899999992\r\n");
    assert_reply(*state, STREAM, LARGE, "xtrim k minid 900000000", ":899999999\r\n");
    assert_reply(*state, LIST, LARGE, "lpos k v3 rank -1", ":999999987\r\n");
    assert_reply(*state, SET, SMALL, "sscan k 1 count 2", "*2\r\n$1\r\n3\r\n*2\r\n$3\r\nm39\r\n$3\r\nm38\r\n");
    assert_reply(*state, HASH, LARGE, "hgetall k", "-" LIMIT_ERROR_REPLY "\r\n");
    assert_int_equal(((struct world *)*state)->calls, 0);
}

static void test_encoding_reads_only_small_collections(void **state) {
    struct world *world = *state;
    static const char *const replies[] = {"$9\r\nhashtable\r\n", "$9\r\nhashtable\r\n", "$9\r\nquicklist\r\n",
                                          "$6\r\nstream\r\n", "$8\r\nskiplist\r\n"};
    for (enum shape shape = HASH; shape <= SCORES; shape++) {
        assert_reply(world, shape, LARGE, "gramme.encoding k", replies[shape]);
        assert_int_equal(world->calls, 0);
    }
    assert_reply(world, HASH, SMALL, "gramme.encoding k", "$8\r\nlistpack\r\n");
}

static void compare_backends(struct world *world, const struct example *example, uint32_t count) {
    struct outcome source = run(world, example, count, ON_SOURCE);
    struct outcome object = run(world, example, count, ON_OBJECT);
    assert_int_equal(object.write.range_count, 0);
    if (!view_equal(source.reply, object.reply) ||
        !view_equal(elements_after(world, example, count, &source), elements_after(world, example, count, &object))) {
        fail_msg("%s on %u elements: the backends differ", example->line, count);
    }
}

static void test_a_source_and_an_object_agree(void **state) {
    static const uint32_t counts[] = {0, 1, 2, 9, SMALL};
    for (size_t i = 0; i < EXAMPLE_COUNT; i++) {
        for (size_t c = 0; examples[i].line[0] != '?' && c < sizeof(counts) / sizeof(counts[0]); c++) {
            compare_backends(*state, &examples[i], counts[c]);
        }
    }
}

static void test_random_members_are_distinct(void **state) {
    struct element_write write = run(*state, &(struct example){SET, 0, "spop k 39"}, SMALL, ON_SOURCE).write;
    assert_int_equal(write.count, 39);
}

/* Runs the example once for each call at which its source can begin to miss. */
static void run_with_misses(struct world *world, const struct example *example, uint32_t count) {
    for (world->calls_before_miss = 0;; world->calls_before_miss++) {
        arena_reset(&world->arena);
        (void)run(world, example, count, ON_SOURCE);
        if (world->calls <= world->calls_before_miss) {
            return;
        }
        assert_true(world->calls < 1000);
    }
}

static void test_commands_survive_a_source_that_misses(void **state) {
    struct world *world = *state;
    for (int round = 0; round < 4; round++) {
        world->miss = round < 1 ? MISS_RETURNS_NOTHING : MISS_RETURNS_ANYTHING;
        for (size_t i = 0; i < EXAMPLE_COUNT; i++) {
            run_with_misses(world, &examples[i], 1);
            run_with_misses(world, &examples[i], SMALL);
        }
    }
}

static void test_dump_and_copy_work_on_a_source(void **state) {
    struct world *world = *state;
    for (enum shape shape = HASH; shape <= SCORES; shape++) {
        struct computed_source *source = source_new(world, shape, SMALL);
        struct object object = object_of(source);
        struct redis_value value = {.collection = collection_of(&object, source->source.kind, now, &world->arena)};
        buffer_clear(&world->reply);
        redis_payload_write(&world->reply, &value);
        struct view expected = arena_copy(&world->arena, buffer_view(&world->reply));
        value.collection = collection_open(&source->source, now, &world->arena);
        for (int misses_all = 0; misses_all < 2; misses_all++) {
            world->calls_before_miss = misses_all ? 0 : UINT64_MAX;
            buffer_clear(&world->reply);
            redis_payload_write(&world->reply, &value);
            assert_int_equal(view_equal(buffer_view(&world->reply), expected), !misses_all);
            assert_int_equal(type_fill_write(value.collection).count, misses_all ? 0 : SMALL);
        }
    }
}

static void test_a_small_budget_makes_a_command_long_or_changes_nothing(void **state) {
    struct world *world = *state;
    for (const struct example *example = examples; example < examples + EXAMPLE_COUNT; example++) {
        struct view arguments[ARGUMENTS_MAX] = {0};
        (void)split(example->line, arguments);
        if (!view_equal(arguments[1], VIEW("k")) || type_command_find(arguments[0])->route == ROUTE_KEYS) {
            continue;
        }
        arena_reset(&world->arena);
        world->short_reads_max = 0;
        const struct outcome whole = run(world, example, SMALL, ON_SOURCE);
        const uint64_t elements = world->elements_read;
        for (world->short_reads_max = 1; world->short_reads_max < 4 * SMALL; world->short_reads_max *= 2) {
            const struct outcome limited = run(world, example, SMALL, ON_SOURCE);
            const bool must_be_long = elements >= SMALL && world->short_reads_max < SMALL / 2;
            if (limited.is_long ? limited.writes || world->short_reads_max > 2 * SMALL
                                : must_be_long || !view_equal(limited.reply, whole.reply)) {
                fail_msg("%s with a budget of %u", example->line, world->short_reads_max);
            }
        }
    }
}

static void note_poll(struct pacer *pacer) {
    struct world *world = CONTAINER_OF(pacer, struct world, pacer);
    world->unpaced_reply_bytes =
        max_u64(world->unpaced_reply_bytes, buffer_size(&world->reply) - world->polled_reply_bytes);
    world->polled_reply_bytes = buffer_size(&world->reply);
}

static void test_long_replies_are_paced(void **state) {
    enum { ELEMENTS = 300, UNPACED_BYTES_MAX = 200 };
    static const struct example reads[] = {
        {HASH, WHOLE, "hgetall k"},
        {HASH, WHOLE, "hvals k"},
        {HASH, WHOLE, "hscan k 0 count 999"},
        {SET, WHOLE, "smembers k"},
        {SET, WHOLE, "srandmember k 200"},
        {SET, WHOLE, "srandmember k -5000"},
        {SET, WHOLE, "sunion s k"},
        {SET, WHOLE, "sort_ro k alpha"},
        {LIST, WHOLE, "lrange k 0 -1"},
        {STREAM, WHOLE, "xrange k - +"},
        {SCORES, WHOLE, "zrange k 0 -1"},
        {SCORES, WHOLE, "zunion 2 k s"},
        {PLACES, WHOLE, "georadius_ro k 13 38 30000 km"},
    };
    struct world *world = *state;
    for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
        world->pacer = (struct pacer){.poll = note_poll, .interval = PACE_TREE_NODE};
        world->polled_reply_bytes = world->unpaced_reply_bytes = 0;
        world->arena.pacer = &world->pacer;
        assert_true(run(world, &reads[i], ELEMENTS, ON_SOURCE).reply.size > 5 * UNPACED_BYTES_MAX);
        world->arena.pacer = NULL;
        note_poll(&world->pacer);
        if (world->unpaced_reply_bytes > UNPACED_BYTES_MAX) {
            fail_msg("%s writes %zu bytes without a poll", reads[i].line, world->unpaced_reply_bytes);
        }
    }
}

static int setup(void **state) {
    struct world *world = calloc(1, sizeof(*world));
    world->arena = (struct arena){0};
    world->reply = (struct buffer){0};
    rng_init(&world->miss_rng, 1);
    world->calls_before_miss = UINT64_MAX;
    *state = world;
    return 0;
}

static int teardown(void **state) {
    struct world *world = *state;
    arena_release(&world->arena);
    buffer_release(&world->reply);
    free(world);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_command_has_an_example, setup, teardown),
        cmocka_unit_test_setup_teardown(test_commands_cost_what_they_touch, setup, teardown),
        cmocka_unit_test_setup_teardown(test_large_collections_give_the_right_replies, setup, teardown),
        cmocka_unit_test_setup_teardown(test_encoding_reads_only_small_collections, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_source_and_an_object_agree, setup, teardown),
        cmocka_unit_test_setup_teardown(test_random_members_are_distinct, setup, teardown),
        cmocka_unit_test_setup_teardown(test_commands_survive_a_source_that_misses, setup, teardown),
        cmocka_unit_test_setup_teardown(test_dump_and_copy_work_on_a_source, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_small_budget_makes_a_command_long_or_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_long_replies_are_paced, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
