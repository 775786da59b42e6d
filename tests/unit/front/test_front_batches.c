/* Which batches EXEC sends as one, and what WATCH and its like come to. What runs where they go is tried in transcripts
 * and with real nodes. */
#include "front_world.h"

#include "front/state.h"

#include <stdio.h>

enum form { ONE_BY_ONE, ON_ONE_KEY, TOGETHER };

static enum form form_of(struct world *world, const char *commands) {
    char text[512];
    size_t before = world->submitted;
    (void)snprintf(text, sizeof(text), "MULTI\r\n%sEXEC\r\n", commands);
    world_send(world, text);
    world_resume(world);
    (void)world_take(world);
    if (world->submitted != before + 1 || world->last.kind != OPERATION_PROGRAM) {
        return ONE_BY_ONE;
    }
    return world->last.transaction.on_keys ? TOGETHER : ON_ONE_KEY;
}

static void test_what_goes_as_one(void **state) {
    struct world *world = *state;
    assert_int_equal(form_of(world, "INCR a\r\nEXPIRE a 60\r\n"), ON_ONE_KEY);
    assert_int_equal(form_of(world, "GET a\r\nGET a\r\n"), ON_ONE_KEY);
    assert_int_equal(form_of(world, "SET {a}1 x\r\nSET {a}2 x\r\n"), TOGETHER);
    assert_int_equal(form_of(world, "INCR a\r\nINCR b\r\n"), TOGETHER);
    assert_int_equal(form_of(world, "SET a x\r\nSET b x EX 10\r\nGET c\r\n"), TOGETHER);
    assert_int_equal(form_of(world, "INCR a\r\nPUBLISH c x\r\n"), ON_ONE_KEY);
    assert_int_equal(form_of(world, "EVAL \"return 1\" 2 a b\r\nPING\r\n"), TOGETHER);
}

static void test_what_does_not(void **state) {
    struct world *world = *state;
    assert_int_equal(form_of(world, ""), ONE_BY_ONE);
    assert_int_equal(form_of(world, "INCR a\r\n"), ONE_BY_ONE);
    assert_int_equal(form_of(world, "INCR a\r\nDBSIZE\r\n"), ONE_BY_ONE);
    assert_int_equal(form_of(world, "PING\r\nECHO x\r\n"), ONE_BY_ONE);
}

static void test_a_whole_block_is_answered_with_one_write(void **state) {
    struct world *world = *state;
    const uint32_t woken = world->woken;
    world->holds = true;
    world_send(world, "MULTI\r\nINCR a\r\nINCR b\r\nEXEC\r\n");
    assert_int_equal(world->woken, woken);
    world_release(world, 0);
    assert_true(world->woken > woken);
}

static void test_earlier_replies_do_not_wait_for_a_block(void **state) {
    struct world *world = *state;
    const uint32_t woken = world->woken;
    world->holds = true;
    world_send(world, "PING\r\nMULTI\r\nINCR a\r\nINCR b\r\nEXEC\r\n");
    assert_int_equal(world->woken, woken + 1);
}

/* Clients send the text once, also where that is in a transaction. */
static void test_texts_are_kept(void **state) {
    struct world *world = *state;
    const char *name = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
    assert_int_equal(form_of(world, "EVAL \"return 1\" 1 a\r\nPING\r\n"), ON_ONE_KEY);
    assert_false(texts_find(&world->front->texts, view_of_string(name)).data == NULL);
}

static void test_watched(void **state) {
    struct world *world = *state;
    ask(world, "WATCH a b", "+OK\r\n");
    assert_int_equal(form_of(world, "SET a x\r\n"), TOGETHER);
    ask(world, "WATCH a", "+OK\r\n");
    ask(world, "UNWATCH", "+OK\r\n");
    assert_int_equal(form_of(world, "SET a x\r\n"), ONE_BY_ONE);
    ask(world, "WATCH a", "+OK\r\n");
    ask(world, "MULTI", "+OK\r\n");
    ask(world, "WATCH b", "-ERR WATCH inside MULTI is not allowed\r\n");
    ask(world, "DISCARD", "+OK\r\n");
    assert_int_equal(form_of(world, "SET a x\r\n"), ONE_BY_ONE);
}

/* What can't run as one runs behind a look at the watched keys. */
static void test_a_look_before_others(void **state) {
    struct world *world = *state;
    ask(world, "WATCH a", "+OK\r\n");
    world_send(world, "MULTI\r\nSET a 1\r\nDBSIZE\r\nEXEC\r\nGET a\r\n");
    world_resume(world);
    expect(world, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n$1\r\n1\r\n");
    world->has_watched_change = true;
    ask(world, "WATCH a", "+OK\r\n");
    world_send(world, "MULTI\r\nSET a 2\r\nDBSIZE\r\nEXEC\r\nGET a\r\n");
    world_resume(world);
    expect(world, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*-1\r\n$1\r\n1\r\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_goes_as_one, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_does_not, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_texts_are_kept, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_whole_block_is_answered_with_one_write, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_earlier_replies_do_not_wait_for_a_block, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_watched, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_look_before_others, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
