/* Dumps of Redis' as they are read, what is written for Redis, and what strangers make up. */
#include "types/redis_payload.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/limits.h"
#include "rdb/payload.h"
#include "rdb/writer.h"
#include "types/streams/stream_groups.h"
#include "types/type_call.h"

/* What redis-server 7.0 gives; forms of Redis 5 and 6 were made by hand, and taken by redis-server 7.0. */
static const struct golden {
    const char *payload;
    const char *shown;
} goldens[] = {
    /* hashes: each field by itself, listpack, ziplist */
    {"040201620374776f0161c0010a003159920951bccc4e", "hash b=two a=1"},
    {"101414000000040081610201018162028374776f04ff0a000428b525e1e26b12", "hash a=1 b=two"},
    {"0d40ebeb000000e00000001e000005736d616c6c07f202047465787406404678787878787878787878787878787878787878787878787878"
     "78787878787878787878787878787878787878787878787878787878787878787878787878787878787878787849feff03feff03fe7f03fe"
     "7f03c0800004c0800004c000f004c000f004c0ff0f04c0ff0f04c0ff7f04c0ff7f04c0008004c0008004f0ffff7f05f0ffff7f05f0000080"
     "05f000008005d0ffffff7f06d0ffffff7f06d00000008006d00000008006e0ffffffffffffff7f0ae0ffffffffffffff7f0ae00000000000"
     "0000800ae00000000000000080ff0900946143671c25833c",
     "hash small=1 text=xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx -1=-1 127=127 128=128 "
     "-4096=-4096 4095=4095 32767=32767 -32768=-32768 8388607=8388607 -8388608=-8388608 2147483647=2147483647 "
     "-2147483648=-2147483648 9223372036854775807=9223372036854775807 -9223372036854775808=-9223372036854775808"},
    /* sets: each member by itself, integers of 2, 4 and 8 bytes */
    {"0203c046016201610a00249fad53e322ce65", "set 70 b a"},
    {"0b0e0200000003000000feff01002c010a005b0aa862f794600a", "set -2 1 300"},
    {"0b10040000000200000090eefeff010000000a0094a105e959efec05", "set -70000 1"},
    {"0b180800000002000000007ac45efeffffff01000000000000000a00cc89fdc7814c1738", "set -7000000000 1"},
    /* sorted sets: each member by itself, listpack, ziplist */
    {"05030163000000000000f07f0161000000000000f83f0162000000000000f0ff0a006ca4eaa542f01b3c", "zset c=inf a=1.5 b=-inf"},
    {"1125250000000800816202842d696e660581610283312e3504816302030181640283696e6604ff0a004cd66e5ef510d496",
     "zset b=-inf a=1.5 c=3 d=inf"},
    {"0c21210000001e000000060000016203042d696e660601610303312e3505016303f4ff09009ebbd33058b69940",
     "zset b=-inf a=1.5 c=3"},
    /* lists: listpacks, one with an item of its own, ziplists, one ziplist */
    {"120102c3405540981f9800000010000001dfff027f01c08002d00002cfff02f1ff7f03f1008003f2ff09ff7f04f200008004f3ff200a0105"
     "f3202d028005f4200b4000027f09f4200f40000a8009847465787405e04678e03c000148ff0a0026d08df51c311506",
     "list 0 -1 127 128 -4096 4095 32767 -32768 8388607 -8388608 2147483647 -2147483648 9223372036854775807 "
     "-9223372036854775808 text xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"},
    {"1203020a0a0000000100816102ff012674686973206f6e65206973206c6f6e676572207468616e20616c6c20746865206f7468657273020a"
     "0a0000000100816202ff0a008cb19058aa47c7e9",
     "list a this one is longer than all the others b"},
    {"0e02141400000010000000030000016103016203fe0dff10100000000d000000020000016303fdff09001a970e9ef6a1ff7d",
     "list a b 13 c 12"},
    {"0a141400000010000000030000016103016203fef9ff0900a94ec363418f4a27", "list a b -7"},
    /* streams: one of which entries were removed, one without any */
    {"13011000000000000000010000000000000001404e4e0000001f0002010201020181610281620200010201000100010101020105010301000"
     "1"
     "040103010401050100010201dfff020101856f74686572068178020601030102010001050106010501ff0203010101030104000a00014a43e"
     "3d9"
     "a7b93b",
     "stream last=3-1 1-1{a 1 b 2} 3-0{other x}"},
    {"13000007070000070701000a006a3a2b300abbbce8", "stream last=7-7"},
};

struct world {
    struct arena arena;
    struct rng rng;
    struct wall_time now;
    struct buffer buffer;
    uint32_t version;
    size_t command_bytes;
    char text[4096];
};

#define assert_reply(reply, part) assert_non_null(strstr(reply, part))

static int setup(void **state) {
    static struct world world;
    memset(&world, 0, sizeof(world));
    world.arena = (struct arena){0};
    world.buffer = (struct buffer){0};
    rng_init(&world.rng, 1);
    world.now.ms = 1000;
    world.version = 9;
    *state = &world;
    return 0;
}

static int teardown(void **state) {
    struct world *world = *state;
    buffer_release(&world->buffer);
    arena_release(&world->arena);
    return 0;
}

static struct view bytes_of_hex(struct world *world, const char *hex) {
    size_t size = strlen(hex) / 2;
    uint8_t *bytes = arena_take(&world->arena, size);
    for (size_t i = 0; i < size; i++) {
        char digits[3] = {hex[2 * i], hex[2 * i + 1], '\0'};
        bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
    return view_of(bytes, size);
}

static const char *read_payload(struct world *world, struct view payload, struct redis_value *ret) {
    const struct payload_context context = {world->now, &world->rng, &world->arena, world->command_bytes};
    const char *error = redis_payload_read(payload, &context, ret);
    return error == NULL ? "OK" : error;
}

/* ---- what was read, as text ---- */

static size_t show_entry(const struct item *entry, char *to, size_t room) {
    if (stream_name_is_record(entry->name)) {
        return 0;
    }
    uint8_t id[STREAM_ID_TEXT_BYTES_MOST];
    bool is_note = entry->name.size == 0;
    struct view text = stream_id_text(stream_id_of_name(is_note ? entry->bytes : entry->name), id);
    size_t size =
        (size_t)snprintf(to, room, is_note ? " last=%.*s" : " %.*s{", (int)text.size, (const char *)text.data);
    for (struct reader reader = reader_of(entry->bytes); !is_note && reader_left(&reader) > 0;) {
        struct view part = read_sized(&reader);
        size += (size_t)snprintf(to + size, room - size, "%.*s%c", (int)part.size, (const char *)part.data,
                                 reader_left(&reader) > 0 ? ' ' : '}');
    }
    return size;
}

static size_t show_item(const struct item *item, enum value_type kind, char *to, size_t room) {
    uint8_t score[SCORE_TEXT_BYTES_MOST];
    struct view name = kind == VALUE_ITEM ? item->bytes : item->name;
    struct view bytes = kind == VALUE_SCORE ? score_text(score_read(item->bytes), score) : item->bytes;
    bool has_pairs = kind == VALUE_FIELD || kind == VALUE_SCORE;
    return (size_t)snprintf(to, room, has_pairs ? " %.*s=%.*s" : " %.*s", (int)name.size, (const char *)name.data,
                            (int)bytes.size, (const char *)bytes.data);
}

static const char *show(struct world *world, const struct collection *collection) {
    struct view type = type_name(collection->kind);
    const struct item **items = collection_list(collection).items;
    size_t size = (size_t)snprintf(world->text, sizeof(world->text), "%.*s", (int)type.size, (const char *)type.data);
    for (uint32_t i = 0; i < collection->count; i++) {
        char *to = world->text + size;
        size_t room = sizeof(world->text) - size;
        size += collection->kind == VALUE_ENTRY ? show_entry(items[i], to, room)
                                                : show_item(items[i], collection->kind, to, room);
        if (items[i]->expires_at.ms != 0) {
            size += (size_t)snprintf(world->text + size, sizeof(world->text) - size, "@%llu",
                                     (unsigned long long)items[i]->expires_at.ms);
        }
    }
    return world->text;
}

/* ---- the tests ---- */

static void test_dumps_of_redis_are_read(void **state) {
    struct world *world = *state;
    struct redis_value value;
    for (size_t i = 0; i < sizeof(goldens) / sizeof(goldens[0]); i++) {
        assert_reply(read_payload(world, bytes_of_hex(world, goldens[i].payload), &value), "OK");
        assert_non_null(value.collection);
        assert_string_equal(show(world, value.collection), goldens[i].shown);
    }
}

static void test_what_is_written_is_read(void **state) {
    struct world *world = *state;
    struct redis_value value;
    for (size_t i = 0; i < sizeof(goldens) / sizeof(goldens[0]); i++) {
        assert_reply(read_payload(world, bytes_of_hex(world, goldens[i].payload), &value), "OK");
        buffer_clear(&world->buffer);
        redis_payload_write(&world->buffer, &value);
        assert_reply(read_payload(world, buffer_view(&world->buffer), &value), "OK");
        assert_string_equal(show(world, value.collection), goldens[i].shown);
    }
    value = (struct redis_value){.string = VIEW("12")};
    buffer_clear(&world->buffer);
    redis_payload_write(&world->buffer, &value);
    assert_reply(read_payload(world, buffer_view(&world->buffer), &value), "OK");
    assert_null(value.collection);
    assert_true(view_equal(value.string, VIEW("12")));
}

/* With a checksum that is right: what a stranger can make as well as Redis. */
static const char *read_sealed(struct world *world, struct view body) {
    struct redis_value value;
    buffer_clear(&world->buffer);
    write_bytes(&world->buffer, body);
    rdb_payload_finish(&world->buffer, world->version);
    return read_payload(world, arena_copy(&world->arena, buffer_view(&world->buffer)), &value);
}

#define SEALED(text) read_sealed(world, VIEW(text))

static void test_payloads_of_strangers(void **state) {
    struct world *world = *state;
    assert_reply(SEALED(""), "Bad data");
    assert_reply(SEALED("\x08"), "Bad data");
    assert_reply(SEALED("\x16"), "Bad data");
    assert_reply(SEALED("\x07\x01\x00"), "module type");
    assert_reply(SEALED("\x03\x01\x01x\xfd"), "Bad data");
    assert_reply(SEALED("\x04\x00"), "Bad data");           /* nothing in it */
    assert_reply(SEALED("\x04\x02\x01x\x01y"), "Bad data"); /* less than it says */
    assert_reply(SEALED("\x02\x02\x01x\x01x"), "Bad data"); /* the same twice */
    assert_reply(SEALED("\x02\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01x"), "Bad data");
    assert_reply(SEALED("\x05\x01\x01x\x00\x00\x00\x00\x00\x00\xf8\x7f"), "Bad data"); /* no number */
    assert_reply(SEALED("\x10\x0a\x0a\x00\x00\x00\x01\x00\x81x\x02\xff"), "Bad data"); /* no value */
    assert_reply(SEALED("\x14\x0a\x0a\x00\x00\x00\x01\x00\x81x\x02\xff"), "OK");
    assert_reply(SEALED("\x14\x0a\x0b\x00\x00\x00\x01\x00\x81x\x02\xff"), "Bad data");    /* another size */
    assert_reply(SEALED("\x14\x0a\x0a\x00\x00\x00\x01\x00\x85x\x02\xff"), "Bad data");    /* beyond its end */
    assert_reply(SEALED("\x14\x0a\x0a\x00\x00\x00\x01\x00\x81x\x02\x01"), "Bad data");    /* without an end */
    assert_reply(SEALED("\x14\x0a\x0a\x00\x00\x00\x01\x00\xff\x01\x01\xff"), "Bad data"); /* and with two */
    assert_reply(SEALED("\x0b\x0a\x03\x00\x00\x00\x01\x00\x00\x00\x01\x02"), "Bad data"); /* of three bytes */
    assert_reply(SEALED("\x12\x01\x03\x01x"), "Bad data");
    assert_reply(SEALED("\x0f\x00\x00\x00"), "Bad data");
}

static void assert_restored(struct world *world, struct view body, const char *shown) {
    struct redis_value value;
    assert_reply(read_sealed(world, body), "OK");
    assert_reply(read_payload(world, buffer_view(&world->buffer), &value), "OK");
    assert_string_equal(show(world, value.collection), shown);
}

static void test_the_oldest_and_newest_encodings(void **state) {
    struct world *world = *state;
    assert_restored(world, VIEW("\x03\x03\x01x\xfe\x01y\xff\x01z\x04-1.5"), "zset x=inf y=-inf z=-1.5");
    assert_restored(world, VIEW("\x09\x0e\x02\x01k\x01\x02v..\x01l\x01\x00w\xff"), "hash k=v l=w");
    world->version = 12;
    assert_restored(world, VIEW("\x16\x01\x00\x01k\x01v"), "hash k=v");
    assert_restored(world, VIEW("\x19........\x0f\x0f\x00\x00\x00\x03\x00\x81k\x02\x81v\x02\x00\x01\xff"), "hash k=v");
    assert_restored(world, VIEW("\x16\x01\x07\x01k\x01v"), "hash k=v@7");
    assert_restored(world, VIEW("\x18\x05\0\0\0\0\0\0\0\x01\x03\x01k\x01v"), "hash k=v@7");
    world->version = 80;
    assert_restored(world, VIEW("\x16\x01\x01k\x01v\xff\xff\xff\xff\xff\xff\xff\xff"), "hash k=v");
    assert_restored(world, VIEW("\x16\x01\x01k\x01v........"), "hash k=v@70368744177663");
    world->version = 81;
    assert_reply(SEALED("\x17"), "newer");
}

static void test_groups_need_an_upgraded_cluster(void **state) {
    struct world *world = *state;
    struct redis_value value;
    struct view payload = bytes_of_hex(
        world,
        "13011000000000000000010000000000000001404e4e0000001f000201020102018161028162020001020100010001010102010501"
        "03010001040103010401050100010201dfff020101856f74686572068178020601030102010001050106010501ff02030101010301"
        "04010167000081ffffffffffffffff00000a006c47239e33fb5512");
    assert_reply(read_payload(world, payload, &value), "OK");
    assert_true(group_exists(&(struct stream_group){value.collection, VIEW("g")}));
    assert_int_equal(stream_statistics_of(value.collection).removed, 2);
}

/* A member of so many bytes, alone or with another. */
static const char *read_large(struct world *world, size_t size, uint8_t count) {
    struct buffer body = {0};
    write_u8(&body, 2);
    write_u8(&body, count);
    for (uint8_t i = 0; i < count; i++) {
        rdb_write_length(&body, size);
        memset(buffer_reserve(&body, size), 'a' + i, size);
        buffer_commit(&body, size);
    }
    const char *status = read_sealed(world, buffer_view(&body));
    buffer_release(&body);
    return status;
}

static void test_large_collections_are_refused(void **state) {
    struct world *world = *state;
    enum { COUNT = 16, EACH = LIMIT_VALUE_BYTES / COUNT - ITEM_BYTES_MORE };
    assert_reply(read_large(world, EACH, COUNT), "OK");
    assert_reply(read_large(world, EACH + 1, COUNT), "too large");
    world->command_bytes = (size_t)256 * 1024 * 1024;
    assert_reply(read_large(world, EACH + 1, COUNT), "OK");
}

/* Entries of a few bytes that each name their run's long field. */
static void test_few_bytes_stand_for_few(void **state) {
    enum { FIELD_BYTES = 200 * 1000, ENTRIES = 100 };
    struct world *world = *state;
    struct buffer run = {0};
    struct buffer body = {0};
    write_bytes(&run, VIEW("....\xff\xff\x01\x01\x00\x01\x01\x01\xf0"));
    write_u32(&run, FIELD_BYTES);
    memset(buffer_reserve(&run, FIELD_BYTES), 'f', FIELD_BYTES);
    buffer_commit(&run, FIELD_BYTES);
    write_bytes(&run, VIEW("...\x00\x01"));
    for (uint8_t i = 0; i < ENTRIES; i++) {
        uint8_t entry[] = {2, 1, 0, 1, i, 1, 0x80, 1, 4, 1};
        write_bytes(&run, view_of(entry, sizeof(entry)));
    }
    write_u8(&run, 0xFF);
    uint32_t size = (uint32_t)buffer_size(&run);
    memcpy(run.data, &size, sizeof(size));
    write_bytes(&body, VIEW("\x0f\x01\x10................"));
    rdb_write_length(&body, size);
    write_bytes(&body, buffer_view(&run));
    assert_reply(read_sealed(world, buffer_view(&body)), "too large");
    buffer_release(&run);
    buffer_release(&body);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_dumps_of_redis_are_read, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_is_written_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(test_payloads_of_strangers, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_oldest_and_newest_encodings, setup, teardown),
        cmocka_unit_test_setup_teardown(test_groups_need_an_upgraded_cluster, setup, teardown),
        cmocka_unit_test_setup_teardown(test_large_collections_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_few_bytes_stand_for_few, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
