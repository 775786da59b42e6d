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

static void expect_nothing_held(const struct world *world) {
    assert_int_equal(world->front->tasks.fiber_count, 0);
    assert_int_equal(world->front->backlogs.gathered_bytes, 0);
    assert_int_equal(world->front->pending_pool.in_use, 0);
}

static void test_results_arrive_in_any_order(void **state) {
    struct world *world = fill(state);
    world_send(world, SORT);
    assert_true(world->front->backlogs.gathered_bytes >= TASK_FIBER_BYTES);
    while (world->held_count > 0) {
        world_release(world, world->held_count - 1);
    }
    expect(world, SORTED);
    expect_nothing_held(world);
}

static void test_a_failed_read_ends_the_task(void **state) {
    struct world *world = fill(state);
    const uint32_t submitted = world->submitted;
    world->outcome = OUTCOME_NOQUORUM;
    world->failing = "wa";
    world_send(world, SORT);
    world_release_all(world);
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
            world_release(world, 0);
        }
        front_close(world->front, session);
        world_release_all(world);
        expect_nothing_held(world);
    }
}

static void test_tasks_queue_for_stacks(void **state) {
    static struct memory_budget budget = {.tight_bytes = (size_t)TASK_FIBERS_MIN * TASK_FIBER_BYTES,
                                          .full_bytes = SIZE_MAX};
    struct world *world = fill(state);
    struct session *sessions[TASK_FIBERS_MIN + 1];
    world->front->options.memory = &budget;
    for (size_t i = 0; i <= TASK_FIBERS_MIN; i++) {
        sessions[i] = world_open(world);
        world_send_to(world, sessions[i], VIEW(SORT));
    }
    world_send(world, SORT);
    assert_int_equal(world->held_count, TASK_FIBERS_MIN);
    assert_int_equal(memory_budget_used(&budget, MEMORY_FOR_CLIENTS), budget.tight_bytes);

    front_close(world->front, sessions[TASK_FIBERS_MIN]);
    const uint32_t woken = world->woken;
    front_close(world->front, sessions[0]);
    assert_int_equal(world->woken, woken + 1);
    world_resume(world);
    world_release_all(world);
    expect(world, SORTED);
    expect_from(world, sessions[1], SORTED);
    expect_nothing_held(world);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_results_arrive_in_any_order, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_failed_read_ends_the_task, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_client_leaves_at_any_point, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_tasks_queue_for_stacks, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
