#include "front_world.h"

#include "front/state.h"

#define SORT   "SORT l BY w* GET v*\r\n"
#define SORTED "*2\r\n$1\r\nB\r\n$1\r\nA\r\n"

static struct world *fill(void **state) {
    struct world *world = *state;
    ask(world, "RPUSH l a b", ":2\r\n");
    ask(world, "MSET wa 2 wb 1 va A vb B", "+OK\r\n");
    world->holds = true;
    return world;
}

/* The next step of the command begins when the driver resumes its session. */
static void answer(struct world *world, struct session *session, size_t index) {
    world_release(world, index);
    front_resume(world->front, session, world->now, world->wall, &world->arena);
}

static void expect_nothing_held(const struct world *world) {
    assert_int_equal(world->front->backlogs.gathered_bytes, 0);
    assert_int_equal(world->front->pending_pool.in_use, 0);
}

static void test_results_arrive_in_any_order(void **state) {
    struct world *world = fill(state);
    world_send(world, SORT);
    while (world->held_count > 0) {
        answer(world, world->session, world->held_count - 1);
    }
    expect(world, SORTED);
    expect_nothing_held(world);
}

static void test_a_failed_read_ends_the_command(void **state) {
    struct world *world = fill(state);
    const uint32_t submitted = world->submitted;
    world->outcome = OUTCOME_NOQUORUM;
    world->failing = "wa";
    world_send(world, SORT);
    while (world->held_count > 0) {
        answer(world, world->session, 0);
    }
    assert_true(view_starts_with(world_take(world), VIEW("-NOQUORUM")));
    assert_int_equal(world->submitted - submitted, 3);
    expect_nothing_held(world);
}

static void test_the_client_leaves_at_any_point(void **state) {
    struct world *world = fill(state);
    for (int answered = 0; answered < 5; answered++) {
        struct session *session = world_open(world);
        world_send_to(world, session, VIEW(SORT));
        for (int i = 0; i < answered; i++) {
            answer(world, session, 0);
        }
        front_close(world->front, session);
        world_release_all(world);
        expect_nothing_held(world);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_results_arrive_in_any_order, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_failed_read_ends_the_command, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_client_leaves_at_any_point, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
