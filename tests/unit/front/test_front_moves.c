/* Elements on their way from one key to another, or to a client, when an answer of the store is lost. */
#include "front_world.h"

#define GOT_V "$1\r\nv\r\n"

/* The store's answer to what is under way. What the client does next is held again. */
static void answer(struct world *world, enum outcome outcome) {
    assert_int_equal(world->held_count, 1);
    world->outcome = outcome;
    world_release(world, 0);
    world->outcome = OUTCOME_DONE;
}

static bool is_under_way(const struct world *world, const char *command) {
    return world->held_count == 1 && view_has(buffer_view(&world->held[0].bytes), command);
}

static void begin_move(struct world *world) {
    ask(world, "RPUSH q v", ":1\r\n");
    world->holds = true;
    ask(world, "BLMOVE q to RIGHT LEFT 0", "");
}

static void expect_lengths(struct world *world, const char *from, const char *to) {
    world->holds = false;
    ask(world, "LLEN q", from);
    ask(world, "LLEN to", to);
}

static void test_a_step_that_may_be_done_twice_is_tried_again(void **state) {
    struct world *world = *state;
    begin_move(world);
    assert_true(is_under_way(world, "gramme.offer"));
    answer(world, OUTCOME_INDOUBT);
    assert_true(is_under_way(world, "gramme.offer"));
    answer(world, OUTCOME_DONE);
    assert_true(is_under_way(world, "lpush"));
    answer(world, OUTCOME_DONE);
    answer(world, OUTCOME_INDOUBT);
    assert_true(is_under_way(world, "gramme.take"));
    answer(world, OUTCOME_DONE);
    expect(world, GOT_V);
    expect_lengths(world, ":0\r\n", ":1\r\n");
}

/* Or there would be two, and nobody would know. */
static void test_a_push_is_not_tried_again_and_others_get_the_item(void **state) {
    struct world *world = *state;
    begin_move(world);
    answer(world, OUTCOME_DONE);
    answer(world, OUTCOME_NOREPLICAS);
    assert_true(is_under_way(world, "gramme.leave"));
    answer(world, OUTCOME_DONE);
    expect(world, "-NOREPLICAS too few of the key's replicas are reachable; nothing was done\r\n");
    expect_lengths(world, ":1\r\n", ":0\r\n");
}

static void test_what_may_be_in_both_places_is_told(void **state) {
    struct world *world = *state;
    begin_move(world);
    answer(world, OUTCOME_DONE);
    answer(world, OUTCOME_DONE);
    answer(world, OUTCOME_INDOUBT);
    answer(world, OUTCOME_INDOUBT);
    expect(world, "-INDOUBT the element was added to the destination, but may still be in the source\r\n");
    expect_lengths(world, ":1\r\n", ":1\r\n");
}

/* The first key was empty: nothing was taken from it. */
static void test_a_pop_tells_what_failed(void **state) {
    struct world *world = *state;
    world->failing = "q";
    world->outcome = OUTCOME_NOREPLICAS;
    ask(world, "BLPOP empty q 0", "-NOREPLICAS too few of the key's replicas are reachable; nothing was done\r\n");
    world->outcome = OUTCOME_INDOUBT;
    ask(world, "LMPOP 2 empty q LEFT",
        "-INDOUBT the write may or may not have been applied: too few of the key's replicas confirmed it in time\r\n");
}

static void begin_pop(struct world *world) {
    ask(world, "RPUSH q v w", ":2\r\n");
    world->holds = true;
    ask(world, "BLPOP q 0", "");
    assert_true(is_under_way(world, "gramme.offer"));
    answer(world, OUTCOME_INDOUBT);
    assert_true(is_under_way(world, "gramme.offer"));
    answer(world, OUTCOME_DONE);
    assert_true(is_under_way(world, "gramme.take"));
}

/* It may still be in the list then, and be given out once more: better than not at all. */
static void test_what_may_be_taken_is_given(void **state) {
    struct world *world = *state;
    begin_pop(world);
    answer(world, OUTCOME_INDOUBT);
    answer(world, OUTCOME_NOREPLICAS);
    expect(world, "*2\r\n$1\r\nq\r\n$1\r\nv\r\n");
}

static void test_what_is_surely_not_taken_is_left_to_others(void **state) {
    struct world *world = *state;
    begin_pop(world);
    answer(world, OUTCOME_NOREPLICAS);
    answer(world, OUTCOME_NOREPLICAS);
    assert_true(is_under_way(world, "gramme.leave"));
    answer(world, OUTCOME_DONE);
    expect(world, "-NOREPLICAS too few of the key's replicas are reachable; nothing was done\r\n");
    world->holds = false;
    ask(world, "LLEN q", ":2\r\n");
}

static void test_an_item_that_is_changed_meanwhile(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    begin_pop(world);
    world->holds = false;
    world_send_to(world, other, VIEW("LSET q 0 new\r\n"));
    expect_from(world, other, "+OK\r\n");
    world_release_all(world);
    expect(world, "*2\r\n$1\r\nq\r\n$3\r\nnew\r\n");
}

static void test_an_item_that_is_removed_meanwhile(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    begin_pop(world);
    world->holds = false;
    world_send_to(world, other, VIEW("LREM q 1 v\r\n"));
    expect_from(world, other, ":1\r\n");
    world_release_all(world);
    expect(world, "*2\r\n$1\r\nq\r\n$1\r\nw\r\n");
}

static void test_a_client_that_goes_away_leaves_the_item(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "RPUSH q v", ":1\r\n");
    world->holds = true;
    ask(world, "BLPOP q 0", "");
    front_close(world->front, world->session);
    answer(world, OUTCOME_DONE);
    assert_true(is_under_way(world, "gramme.leave"));
    world->holds = false;
    world_release_all(world);
    world_send_to(world, other, VIEW("LLEN q\r\n"));
    expect_from(world, other, ":1\r\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_step_that_may_be_done_twice_is_tried_again, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_push_is_not_tried_again_and_others_get_the_item, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_what_may_be_in_both_places_is_told, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_pop_tells_what_failed, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_may_be_taken_is_given, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_surely_not_taken_is_left_to_others, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_an_item_that_is_changed_meanwhile, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_an_item_that_is_removed_meanwhile, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_client_that_goes_away_leaves_the_item, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
