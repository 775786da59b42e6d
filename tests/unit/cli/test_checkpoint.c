#include "cli/dynamodb/checkpoint.h"

#include "base/hashing/hash.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/live_progress.h"
#include "items/text.h"
#include "server/system/clock.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <inttypes.h>

static bool read_list(struct view list, struct arena *arena, struct checkpoint *ret_checkpoint) {
    const struct json_value *tags = NULL;
    assert_null(json_value_parse(list, SIZE_MAX, arena, &tags));
    return checkpoint_read(tags->first, arena, ret_checkpoint);
}

static bool read_value(struct view value, struct arena *arena, struct checkpoint *ret_checkpoint) {
    return read_list(FORMAT(arena,
                            "[{\"Key\":\"gramme:import:1\",\"Value\":\"left.over\"},"
                            "{\"Key\":\"gramme:import:0\",\"Value\":\"%\"}]",
                            value),
                     arena, ret_checkpoint);
}

static void test_format_1_is_read_and_nothing_else(void **state) {
    (void)state;
    const struct view stored = VIEW("1 eJxtTzkOwjAQ_Eq0dZoAFR0gkNLQpIwoDF5CETtoY4vC8t_ZyVEgUdiaSzN2osvQ98NnpH0RJHJZ0J"
                                    "E745VWik9RhH1QtlFWB3YIbhU3Qdg4JTQSKHdOg3DbRIdnYFGY6D3dDXKGcok0hCuEinJWKdHZW7bLAy"
                                    "D8PTesvIzYZaO2c6nK6xwa0Tdbd1g_1VPFEOXB6x93-Qsrakmf.");
    struct arena arena = {0};
    struct checkpoint checkpoint;
    assert_true(read_value(stored, &arena, &checkpoint));
    assert_true(checkpoint.follows && checkpoint.began_ms == 1 && checkpoint.current_ms == 2);
    assert_true(checkpoint.item_count == 3 && checkpoint.source_began_ms == 4 &&
                view_equal(checkpoint.stream_arn, VIEW("s")));
    assert_true(view_equal(attribute_get(checkpoint.scan.last_keys[0], VIEW("p")).bytes, VIEW("a")));
    assert_true(checkpoint.scan.has_ended[1] && !checkpoint.scan.has_ended[2]);
    assert_true(checkpoint.shard_count == 2 && view_equal(checkpoint.shards[0].sequence, VIEW("1")));
    assert_true(!checkpoint.shards[0].has_ended && checkpoint.shards[1].has_ended);
    assert_false(read_value(FORMAT(&arena, "2%", view_from(stored, 1)), &arena, &checkpoint));
    assert_false(read_value(FORMAT(&arena, "%.", view_truncated(stored, 102)), &arena, &checkpoint));
    arena_release(&arena);
}

static void test_positions_that_do_not_fit_are_left_out(void **state) {
    (void)state;
    enum { SHARDS = 2000 };
    struct arena arena = {0};
    struct checkpoint checkpoint = {.scan.has_ended[3] = true,
                                    .shards = ARENA_ZEROED(&arena, struct shard_position, SHARDS),
                                    .shard_count = SHARDS};
    struct checkpoint again;
    for (size_t i = 0; i < SHARDS; i++) {
        const uint64_t random = hash64(VIEW("shard"), i);
        checkpoint.shards[i].id = view_of_string(
            arena_printf(&arena, "shardId-0000000179%010" PRIu64 "-%08" PRIx64, random % 100000000, random >> 32));
        checkpoint.shards[i].sequence = view_of_string(arena_printf(&arena, "42000000%020" PRIu64, random * 3));
    }
    assert_true(read_list(checkpoint_tags(&checkpoint, checkpoint_room(NULL), &arena), &arena, &again));
    assert_true(again.scan.has_ended[3]);
    assert_in_range(again.shard_count, 200, SHARDS - 1);
    for (size_t i = 0; i < again.shard_count; i++) {
        assert_true(view_equal(again.shards[i].id, checkpoint.shards[i].id));
        assert_true(view_equal(again.shards[i].sequence, checkpoint.shards[i].sequence));
    }
    assert_int_equal(checkpoint_tags(&checkpoint, 0, &arena).size, 0);
    arena_release(&arena);
}

static void test_a_checkpoint_is_not_used_once_its_stream_may_be_trimmed(void **state) {
    (void)state;
    const uint64_t hour_ms = UINT64_C(3600) * 1000;
    struct live_progress progress = {
        .checkpoint = {.follows = true, .stream_arn = VIEW("s"), .current_ms = unix_time_ms() - 22 * hour_ms}};
    assert_null(live_progress_obstacle(&progress, VIEW("s")));
    progress.checkpoint.follows = false;
    assert_non_null(live_progress_obstacle(&progress, VIEW("s")));
    progress.checkpoint.follows = true;
    progress.checkpoint.current_ms -= 2 * hour_ms;
    assert_non_null(live_progress_obstacle(&progress, VIEW("s")));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_format_1_is_read_and_nothing_else),
        cmocka_unit_test(test_positions_that_do_not_fit_are_left_out),
        cmocka_unit_test(test_a_checkpoint_is_not_used_once_its_stream_may_be_trimmed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
