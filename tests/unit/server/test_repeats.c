#include "server/logging/repeats.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINK = 1, DISK = 2, START_MS = 1000000 };

struct world {
    struct repeats *repeats;
    char log[512]; /* what came through: "event:left out " each */
};

static void say(struct world *world, const char *event, uint32_t left_out) {
    size_t used = strlen(world->log);
    (void)snprintf(world->log + used, sizeof(world->log) - used, "%s:%u ", event, left_out);
}

static void happens(struct world *world, uint64_t subject, const char *event, int64_t at_s) {
    uint32_t left_out = 0;
    struct repeats_line line = {.event = event, .text = "text", .kind = (uint64_t)event[0]};
    if (repeats_pass(world->repeats, subject, line, START_MS + at_s * 1000, &left_out)) {
        say(world, event, left_out);
    }
}

static void passes(struct world *world, int64_t at_s) {
    struct repeats_line line;
    uint32_t left_out;
    while (repeats_next(world->repeats, START_MS + at_s * 1000, &line, &left_out)) {
        assert_string_equal(line.text, "text");
        say(world, line.event, left_out);
    }
}

static void expect(struct world *world, const char *log) {
    assert_string_equal(world->log, log);
    world->log[0] = '\0';
}

static int setup(void **state) {
    struct world *world = calloc(1, sizeof(*world));
    assert_non_null(world);
    world->repeats = calloc(1, sizeof(*world->repeats));
    assert_non_null(world->repeats);
    *state = world;
    return 0;
}

static int teardown(void **state) {
    struct world *world = *state;
    free(world->repeats);
    free(world);
    return 0;
}

static void one_line_a_minute_and_how_many_were_left_out(void **state) {
    struct world *world = *state;
    for (int second = 0; second < 60; second++) {
        happens(world, DISK, "slow", second);
        passes(world, second);
    }
    expect(world, "slow:0 ");
    passes(world, 60);
    expect(world, "slow:58 ");
    happens(world, DISK, "slow", 70);
    passes(world, 119);
    expect(world, "");
    passes(world, 120);
    expect(world, "slow:0 ");
    passes(world, 600);
    expect(world, "");
    happens(world, DISK, "slow", 601);
    expect(world, "slow:0 ");
}

/* What undoes an event is said at once, and the last word on a subject is how it is. */
static void the_last_word_is_true(void **state) {
    struct world *world = *state;
    happens(world, LINK, "down", 0);
    happens(world, LINK, "up", 1);
    expect(world, "down:0 up:0 ");
    happens(world, LINK, "down", 10);
    happens(world, LINK, "up", 11);
    happens(world, LINK, "down", 12);
    passes(world, 59);
    expect(world, "");
    passes(world, 60);
    expect(world, "down:2 ");
    happens(world, LINK, "up", 62);
    expect(world, "up:0 ");
    happens(world, LINK, "down", 63); /* kept, and ... */
    happens(world, LINK, "silent", 64);
    passes(world, 600); /* ... not said after what is later */
    expect(world, "silent:1 ");
}

static void subjects_do_not_silence_each_other(void **state) {
    struct world *world = *state;
    happens(world, LINK, "down", 0);
    happens(world, DISK, "down", 0);
    expect(world, "down:0 down:0 ");
}

static void more_subjects_than_there_are_places_count_as_one(void **state) {
    struct world *world = *state;
    for (uint64_t subject = 1; subject < REPEATS_SUBJECTS; subject++) {
        happens(world, subject, "x", 0);
        world->log[0] = '\0';
    }
    happens(world, 1000, "x", 1);
    happens(world, 1001, "x", 1);
    happens(world, 1002, "x", 1);
    expect(world, "x:0 ");
    passes(world, 61);
    expect(world, "x:1 ");
    happens(world, 1003, "x", 62); /* places are free again */
    happens(world, 1004, "x", 62);
    expect(world, "x:0 x:0 ");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_line_a_minute_and_how_many_were_left_out, setup, teardown),
        cmocka_unit_test_setup_teardown(the_last_word_is_true, setup, teardown),
        cmocka_unit_test_setup_teardown(subjects_do_not_silence_each_other, setup, teardown),
        cmocka_unit_test_setup_teardown(more_subjects_than_there_are_places_count_as_one, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
