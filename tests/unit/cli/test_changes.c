/* Drives the tracking of changes with a model source, whose stream arrives late and at any moment of a copy. */
#include "cli/follow/changes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/rng.h"
#include "cli/follow/effects.h"
#include "cli/remote/pipeline.h"

enum { KEYS = 4, WRITES = 200, SEEDS = 300, HISTORY = 7 };

static const char names[KEYS] = {0, 1, 2, 3};

/* Each write adds one to a key, so a write that is lost or repeated shows. */
struct world {
    struct rng rng;
    struct changes changes;
    uint64_t source[KEYS];
    uint64_t target[KEYS];
    uint8_t stream[WRITES];
    uint64_t written;
    uint64_t heard;
    uint64_t replayed;
};

static void let_time_pass(struct world *world) {
    uint64_t database = 0;
    while (world->written < WRITES && rng_below(&world->rng, 2) == 0) {
        uint8_t key = (uint8_t)rng_below(&world->rng, KEYS);
        world->stream[world->written++] = key;
        world->source[key]++;
    }
    while (world->heard < world->written && rng_below(&world->rng, 5) < 3) {
        struct view key = view_of(&names[world->stream[world->heard++]], 1);
        struct view command = rng_below(&world->rng, 10) == 0 ? VIEW("MODULE.PUSH") : VIEW("RPUSH");
        effects_of_command(&world->changes, &database, (struct stream_position){HISTORY, world->heard},
                           WORDS(command, key));
    }
}

static void copy(struct world *world, uint64_t key) {
    changes_begin_copy(&world->changes, 0, view_of(&names[key], 1), rng_below(&world->rng, 4) != 0);
    let_time_pass(world);
    world->target[key] = world->source[key];
    struct stream_position position = {HISTORY, world->written};
    if (rng_below(&world->rng, 10) == 0) {
        position = (struct stream_position){HISTORY + 1, rng_below(&world->rng, WRITES)}; /* read at another server */
    }
    let_time_pass(world);
    changes_end_copy(&world->changes, 0, view_of(&names[key], 1), position, 0);
}

static void step(struct world *world, struct arena *arena) {
    let_time_pass(world);
    if (world->changes.gap != NULL) {
        changes_clear(&world->changes);
        for (uint64_t key = 0; key < KEYS; key++) {
            copy(world, key);
        }
    } else if (rng_below(&world->rng, 20) == 0) {
        copy(world, rng_below(&world->rng, KEYS)); /* as a scan does */
    } else if (changes_waiting(&world->changes) > 0) {
        struct change change = changes_take(&world->changes, 0, arena);
        world->target[change.key.data[0]] += change.command_count;
        world->replayed += change.command_count;
        if (change.is_dirty) {
            copy(world, change.key.data[0]);
        }
    }
}

static void test_the_target_converges(void **state) {
    (void)state;
    struct arena arena = {0};
    uint64_t replayed = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world world = {0};
        rng_init(&world.rng, seed);
        changes_init(&world.changes, 200 + seed * 10);
        while (world.heard < WRITES || changes_waiting(&world.changes) > 0 || world.changes.gap != NULL) {
            arena_reset(&arena);
            step(&world, &arena);
            assert_true(world.changes.bytes < world.changes.bytes_max + 200);
        }
        if (memcmp(world.source, world.target, sizeof(world.source)) != 0) {
            fail_msg("the two sides differ with seed %d", (int)seed);
        }
        replayed += world.replayed;
        changes_release(&world.changes);
        assert_int_equal(world.changes.bytes, 0);
    }
    assert_true(replayed > SEEDS * WRITES / 10);
    arena_release(&arena);
}

static void test_an_increment_is_not_replayed_on_a_hash_with_field_ttls(void **state) {
    (void)state;
    const struct stream_position later = {HISTORY, 2};
    struct changes changes;
    struct arena arena = {0};
    uint64_t database = 0;
    changes_init(&changes, SIZE_MAX);
    changes_begin_copy(&changes, 0, VIEW("k"), true);
    changes_end_copy(&changes, 0, VIEW("k"), (struct stream_position){HISTORY, 1}, 0);
    for (int round = 0; round < 2; round++) {
        effects_of_command(&changes, &database, later, WORDS(VIEW("HINCRBY"), VIEW("k"), VIEW("f"), VIEW("1")));
        assert_int_equal(changes_take(&changes, 0, &arena).is_dirty, round);
        effects_of_command(&changes, &database, later, WORDS(VIEW("HPEXPIREAT"), VIEW("k"), VIEW("9")));
        assert_int_equal(changes_take(&changes, 0, &arena).is_dirty, round);
    }
    changes_release(&changes);
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_increment_is_not_replayed_on_a_hash_with_field_ttls),
                                       cmocka_unit_test(test_the_target_converges)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
