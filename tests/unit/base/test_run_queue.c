#include "base/load/run_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { CLIENTS_MAX = 2048, TICK_NS = 100000000, LIGHT_NS = 20000, HEAVY_NS = 3000000 };

/* A client has one command at a time. The commands that have started wait in order for another shard, then for a
 * lock, and then for a disk. */
struct client {
    struct flow flow;
    struct timer done;
    enum flow_need need;
    uint64_t cost_ns, timeout_ns, think_ns, sent_ns, slowest_ns;
    uint32_t window_ns, served, refused;
};

static struct model {
    struct run_queue queue;
    struct instant now;
    struct timers events;
    struct work_window peer; /* only measures its delay */
    uint64_t step_ns, peer_free_ns, peer_delay_max_ns, disk_ns, lock_ns, lock_free_ns, next_tick_ns;
    size_t count;
    struct client clients[CLIENTS_MAX];
} model;

static struct instant read_clock(void *self) {
    (void)self;
    return instant_after_ns(model.now, model.step_ns);
}

static int set_up(void **state) {
    (void)state;
    memset(&model, 0, sizeof(model));
    run_queue_init(&model.queue, &model.now, CLIENTS_MAX);
    model.queue.clock = read_clock;
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    for (size_t i = 0; i < model.count; i++) {
        flow_leave(&model.clients[i].flow);
    }
    const bool is_empty = model.queue.started_ns == 0 && model.queue.operations == 0 && model.queue.active == 0 &&
                          model.queue.holders == 0 && model.queue.holders_usual_ns == 0;
    run_queue_release(&model.queue);
    timers_release(&model.events);
    return is_empty ? 0 : -1;
}

static void run_client(struct flow *flow) {
    struct client *client = CONTAINER_OF(flow, struct client, flow);
    if (flow->state == FLOW_REFUSED) {
        client->refused++;
        timers_schedule(&model.events, &client->done, instant_after_ms(model.now, 1));
    } else if (flow_may_work(flow, client->need)) {
        client->window_ns = flow_start(flow, client->cost_ns);
        model.peer_free_ns = max_u64(model.peer_free_ns, model.now.ns) + client->cost_ns;
        work_window_count_turn(&model.peer, model.peer_free_ns - model.now.ns, client->cost_ns, false);
        model.peer_delay_max_ns = max_u64(model.peer_delay_max_ns, model.peer_free_ns - model.now.ns);
        model.lock_free_ns = max_u64(model.lock_free_ns, model.peer_free_ns) + model.lock_ns;
        timers_schedule(&model.events, &client->done, (struct instant){model.lock_free_ns + model.disk_ns});
    }
    flow_end_slice(flow);
}

static void send_next(struct client *client) {
    if (client->window_ns > 0) {
        const uint64_t took_ns = model.now.ns - client->sent_ns;
        client->served += took_ns <= client->timeout_ns ? 1 : 0;
        client->slowest_ns = max_u64(client->slowest_ns, took_ns);
        client->flow.used_ns += client->cost_ns;
        flow_finish(&client->flow, client->window_ns);
        work_window_update(&model.peer, model.now, (struct window_bound){.first_ns = WINDOW_FIRST_NS});
        work_window_hear_delay(&model.queue.window, model.peer.delay_ns);
    }
    const bool thinks = client->window_ns > 0 && client->think_ns > 0;
    client->window_ns = 0;
    client->sent_ns = model.now.ns;
    if (thinks) {
        timers_schedule(&model.events, &client->done, instant_after_ns(model.now, client->think_ns));
    } else {
        run_client(&client->flow);
    }
}

/* The clients begin `gap_ns` apart. */
static struct client *add_clients(size_t count, const char *user, uint64_t cost_ns, uint64_t gap_ns) {
    struct client *first = &model.clients[model.count];
    for (size_t i = 0; i < count; i++) {
        first[i] = (struct client){.flow = {.run = run_client, .usual_ns = cost_ns},
                                   .need = FLOW_STARTS_OR_FAILS,
                                   .cost_ns = cost_ns,
                                   .timeout_ns = UINT64_MAX};
        flow_join(&first[i].flow, &model.queue, run_queue_group(&model.queue, NULL, view_of_string(user)));
        timers_schedule(&model.events, &first[i].done, instant_after_ns(model.now, i * gap_ns));
    }
    model.count += count;
    return first;
}

static void tick(void) {
    model.next_tick_ns += TICK_NS;
    run_queue_tick(&model.queue);
    for (struct client *client = model.clients; client < model.clients + model.count; client++) {
        if (model.now.ns - client->sent_ns > client->timeout_ns) {
            flow_abandon(&client->flow, false);
        }
    }
}

static void pass_ms(uint64_t ms) {
    for (const uint64_t end_ns = instant_after_ms(model.now, ms).ns; model.now.ns < end_ns;) {
        struct instant next = {end_ns};
        (void)timers_next(&model.events, &next);
        model.now.ns = min_u64(min_u64(next.ns, model.next_tick_ns), run_queue_deadline(&model.queue).ns);
        if (model.now.ns == model.next_tick_ns) {
            tick();
        }
        for (struct timer *timer; (timer = timers_expire(&model.events, model.now)) != NULL;) {
            send_next(CONTAINER_OF(timer, struct client, done));
        }
        while (run_queue_run_next(&model.queue)) {
        }
    }
}

static uint64_t useful_ms(const struct client *clients, size_t count) {
    uint64_t ns = 0;
    for (size_t i = 0; i < count; i++) {
        ns += clients[i].served * clients[i].cost_ns;
    }
    return ns / NS_PER_MS;
}

static void a_light_client_passes_heavy_ones_and_nobody_is_refused(void **state) {
    (void)state;
    const struct client *heavy = add_clients(400, "app", HEAVY_NS, 0);
    const struct client *light = add_clients(1, "app", LIGHT_NS, 0);
    pass_ms(4000);
    assert_in_range(light->slowest_ns, 1, 40 * NS_PER_MS);
    assert_in_range(model.peer_delay_max_ns, 1, 40 * NS_PER_MS);
    assert_in_range(useful_ms(heavy, 400), 3900, 4010);
    for (size_t i = 0; i < 400; i++) {
        assert_in_range(heavy[i].served, 2, 4);
    }
    assert_int_equal(model.queue.refused, 0);
    assert_true(run_queue_is_overloaded(&model.queue));
}

static void a_light_client_tightens_the_window_only_while_it_is_there(void **state) {
    (void)state;
    add_clients(100, "app", RUN_SLICE_NS, 0);
    struct client *light = add_clients(1, "app", LIGHT_NS, 0);
    pass_ms(500);
    light->slowest_ns = 0;
    pass_ms(500);
    assert_in_range(light->slowest_ns, 1, 2 * NS_PER_MS);
    timers_cancel(&model.events, &light->done);
    flow_leave(&light->flow);
    pass_ms(500);
    assert_true(model.queue.window.size_ns >= WINDOW_FIRST_NS);
}

/* The newcomer is too expensive to pass a full window. */
static void a_newcomer_does_not_wait_for_a_whole_burst(void **state) {
    (void)state;
    model.queue.turn_used_ns = RUN_TURN_NS;
    add_clients(200, "app", HEAVY_NS, 0);
    pass_ms(30);
    const struct client *newcomers = add_clients(3, "other", HEAVY_NS, 0);
    pass_ms(1000);
    assert_in_range(newcomers[2].slowest_ns, 1, 100 * NS_PER_MS);
}

static void half_done_commands_go_before_new_ones(void **state) {
    (void)state;
    struct client *clients = add_clients(400, "app", RUN_SLICE_NS, 0);
    clients[0].need = FLOW_EXTENDS;
    pass_ms(1000);
    assert_true(clients[1].served > 0 && clients[0].served > 5 * clients[1].served);
}

static void a_few_bulk_loads_are_no_overload(void **state) {
    (void)state;
    add_clients(4, "app", 10 * HEAVY_NS, 0);
    pass_ms(4000);
    assert_true(run_queue_is_full(&model.queue));
    assert_false(run_queue_is_overloaded(&model.queue));
}

static void users_get_equal_time_whatever_their_connections_and_commands(void **state) {
    (void)state;
    const struct client *many = add_clients(300, "many", HEAVY_NS, 0);
    const struct client *few = add_clients(40, "few", HEAVY_NS / 3, 0);
    pass_ms(4000);
    assert_in_range(useful_ms(many, 300), 1800, 2200);
    assert_in_range(useful_ms(few, 40), 1800, 2200);
}

static void waiting_for_a_disk_widens_the_window(void **state) {
    (void)state;
    model.disk_ns = 100 * NS_PER_MS;
    const struct client *clients = add_clients(1000, "app", 50000, 100000);
    pass_ms(3000);
    assert_in_range(useful_ms(clients, 1000), 1200, 1500);
    assert_false(run_queue_is_overloaded(&model.queue));
}

/* A queue of all clients would take four seconds. */
static void clients_that_give_up_shorten_the_queue(void **state) {
    (void)state;
    struct client *clients = add_clients(1300, "app", HEAVY_NS, NS_PER_MS);
    const struct client *light = add_clients(1, "app", LIGHT_NS, 0);
    for (size_t i = 0; i < 1300; i++) {
        clients[i].timeout_ns = NS_PER_S;
    }
    pass_ms(20000);
    assert_in_range(useful_ms(clients, 1300), 17000, 20000);
    assert_int_equal(light->refused, 0);
}

/* The other shard is a lock that serves 200 commands a second, and its turns stay short. */
static void the_window_holds_only_what_finishes_soon(void **state) {
    (void)state;
    model.lock_ns = 5 * NS_PER_MS;
    add_clients(1000, "app", 100 * NS_PER_US, 200 * NS_PER_US);
    pass_ms(3000);
    assert_in_range(model.queue.operations, 40, 150);
}

static void a_long_deadline_lets_more_work_start(void **state) {
    (void)state;
    model.queue.deadline_ms = 60000;
    model.lock_ns = NS_PER_S;
    add_clients(16, "app", HEAVY_NS, 0);
    pass_ms(500);
    assert_int_equal(model.queue.operations, 16);
}

static void clients_that_give_up_narrow_even_the_first_window(void **state) {
    (void)state;
    model.lock_ns = 100 * NS_PER_MS;
    struct client *clients = add_clients(200, "app", 100 * NS_PER_US, 5 * NS_PER_MS);
    for (size_t i = 0; i < 200; i++) {
        clients[i].timeout_ns = NS_PER_S;
    }
    pass_ms(10000);
    assert_in_range(model.queue.operations, 1, 10);
}

/* Its command is as expensive as the crowd's, so it does not pass the window. */
static void a_client_that_was_quiet_does_not_wait_for_the_whole_crowd(void **state) {
    (void)state;
    struct client *quiet = add_clients(1, "app", HEAVY_NS, 0);
    quiet->think_ns = 200 * NS_PER_MS;
    pass_ms(100);
    add_clients(400, "app", HEAVY_NS, 0);
    pass_ms(3000);
    assert_in_range(quiet->slowest_ns, 1, 100 * NS_PER_MS);
    assert_true(quiet->served > 10);
}

static void one_process_that_ends_gets_nobody_else_refused(void **state) {
    (void)state;
    struct client *clients = add_clients(400, "app", HEAVY_NS, 0);
    pass_ms(500);
    for (size_t i = 300; i < 400; i++) {
        flow_abandon(&clients[i].flow, i % 2 == 0);
    }
    pass_ms(2000);
    assert_int_equal(model.queue.refused, 50); /* the reads */
}

static void only_single_commands_are_refused(void **state) {
    (void)state;
    struct client *clients = add_clients(400, "app", 100 * NS_PER_MS, 0);
    for (size_t i = 0; i < 200; i++) {
        clients[i].need = FLOW_STARTS;
    }
    pass_ms(RUN_PATIENCE_MAX_MS - 100);
    assert_int_equal(model.queue.refused, 0);
    pass_ms(200);
    for (size_t i = 0; i < 400; i++) {
        assert_int_equal(clients[i].refused, i < 200 ? 0 : 1);
    }
}

static void a_command_may_wait_for_a_whole_long_deadline(void **state) {
    (void)state;
    model.queue.deadline_ms = 20000;
    pass_ms(200);
    add_clients(400, "app", 100 * NS_PER_MS, 0);
    pass_ms(19900);
    assert_int_equal(model.queue.refused, 0);
    pass_ms(200);
    assert_true(model.queue.refused > 0);
}

static void a_turn_ends_when_its_time_is_used(void **state) {
    (void)state;
    struct flow *flow = &add_clients(1, "app", LIGHT_NS, 0)->flow;
    while (model.step_ns < NS_PER_S && flow_may_work(flow, FLOW_CONTINUES)) {
        model.step_ns += NS_PER_US;
    }
    assert_in_range(model.step_ns, RUN_TURN_NS, RUN_TURN_NS + RUN_SLICE_NS);
    assert_false(run_queue_run_next(&model.queue));
    model.now = run_queue_deadline(&model.queue);
    assert_true(run_queue_run_next(&model.queue));
}

static void only_long_turns_narrow_the_window(void **state) {
    (void)state;
    const uint64_t cases[][3] = {/* work and duration of each turn, and the window, in microseconds */
                                 {1000, 1000, 4000},
                                 {1000, 50000, 4000},
                                 {20000, 20000, 1000},
                                 {40000, 40000, 250}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (int turn = 0; turn < 100; turn++) {
            run_queue_count_turn(&model.queue, cases[i][0] * NS_PER_US, cases[i][1] * NS_PER_US, false);
            model.now.ns += cases[i][1] * NS_PER_US;
        }
        assert_int_equal(model.queue.window.size_ns / NS_PER_US, cases[i][2]);
    }
}

static void requests_that_stay_unread_narrow_the_window_further(void **state) {
    (void)state;
    for (int turn = 0; turn < 100; turn++) {
        run_queue_count_turn(&model.queue, WINDOW_INTERVAL_NS, WINDOW_INTERVAL_NS, true);
        model.now.ns += WINDOW_INTERVAL_NS;
    }
    assert_int_equal(model.queue.window.size_ns / NS_PER_US, 50);
}

/* The holders' commands take two seconds, and all later ones no time. */
static void fill_window_for_long(size_t holders) {
    model.disk_ns = 2 * NS_PER_S;
    (void)add_clients(holders, "app", HEAVY_NS, 0);
    pass_ms(1);
    model.disk_ns = 0;
}

static void a_cheap_pipeline_passes_work_that_is_stuck(void **state) {
    (void)state;
    fill_window_for_long(500);
    struct client *light = add_clients(1, "app", LIGHT_NS, 0);
    light->need = FLOW_STARTS;
    pass_ms(1000);
    assert_in_range(light->served, 10, 25);
}

static void one_stuck_command_does_not_close_a_narrow_window(void **state) {
    (void)state;
    fill_window_for_long(1);
    work_window_hear_delay(&model.queue.window, NS_PER_S);
    pass_ms(100);
    const struct client *heavy = add_clients(1, "app", HEAVY_NS, 0);
    pass_ms(1000);
    assert_in_range(heavy->served, 10, 25);
}

static void a_flow_moves_up_when_its_cost_turns_out_lower(void **state) {
    (void)state;
    (void)add_clients(20, "app", HEAVY_NS, 0);
    pass_ms(100);
    struct client *guessed = add_clients(2, "app", HEAVY_NS, 0);
    guessed[0].flow.usual_ns = guessed[1].flow.usual_ns = 100 * HEAVY_NS;
    pass_ms(10);
    flow_revise_cost(&guessed[0].flow, HEAVY_NS);
    pass_ms(300);
    assert_true(guessed[0].served > 0 && guessed[1].served == 0);
}

static void names_that_clients_make_up_take_no_lasting_memory(void **state) {
    (void)state;
    struct flow_group *user = run_queue_group(&model.queue, NULL, VIEW("app"));
    for (int i = 0; i < 100; i++) {
        (void)run_queue_group(&model.queue, user, view_of(&i, sizeof(i)));
    }
    run_queue_tick(&model.queue);
    assert_int_equal(model.queue.groups_by_name.size, 1);
    run_queue_tick(&model.queue);
    assert_int_equal(model.queue.groups_by_name.size, 0);
}

static void a_batch_is_unlimited_only_for_a_shards_only_client(void **state) {
    (void)state;
    const struct client *bulk = add_clients(1, "app", LIGHT_NS, 0);
    pass_ms(50);
    assert_true(flow_batch_max_ns(&bulk->flow) == UINT64_MAX);
    struct client *quiet = add_clients(1, "app", LIGHT_NS, 0);
    quiet->think_ns = NS_PER_S;
    pass_ms(50);
    assert_true(flow_batch_max_ns(&bulk->flow) == WINDOW_FIRST_NS / RUN_COMMANDS_MIN);
    pass_ms(100);
    assert_true(flow_batch_max_ns(&bulk->flow) == UINT64_MAX);
}

static void batches_that_are_cut_widen_the_window_while_the_shards_have_time(void **state) {
    (void)state;
    model.disk_ns = NS_PER_MS;
    struct client *clients = add_clients(2, "app", 10 * LIGHT_NS, 0);
    pass_ms(200);
    assert_true(flow_batch_max_ns(&clients->flow) == WINDOW_FIRST_NS / RUN_COMMANDS_MIN);
    for (int turn = 0; turn < 20; turn++) {
        flow_note_batch_cut(&clients->flow);
        pass_ms(10);
    }
    assert_in_range(RUN_COMMANDS_MIN * flow_batch_max_ns(&clients->flow), 8 * WINDOW_FIRST_NS, 100 * WINDOW_FIRST_NS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(a_light_client_passes_heavy_ones_and_nobody_is_refused),
        TEST(a_light_client_tightens_the_window_only_while_it_is_there),
        TEST(a_batch_is_unlimited_only_for_a_shards_only_client),
        TEST(batches_that_are_cut_widen_the_window_while_the_shards_have_time),
        TEST(a_newcomer_does_not_wait_for_a_whole_burst),
        TEST(half_done_commands_go_before_new_ones),
        TEST(a_few_bulk_loads_are_no_overload),
        TEST(users_get_equal_time_whatever_their_connections_and_commands),
        TEST(waiting_for_a_disk_widens_the_window),
        TEST(clients_that_give_up_shorten_the_queue),
        TEST(the_window_holds_only_what_finishes_soon),
        TEST(a_long_deadline_lets_more_work_start),
        TEST(clients_that_give_up_narrow_even_the_first_window),
        TEST(a_client_that_was_quiet_does_not_wait_for_the_whole_crowd),
        TEST(one_process_that_ends_gets_nobody_else_refused),
        TEST(only_single_commands_are_refused),
        TEST(a_command_may_wait_for_a_whole_long_deadline),
        TEST(a_turn_ends_when_its_time_is_used),
        TEST(only_long_turns_narrow_the_window),
        TEST(requests_that_stay_unread_narrow_the_window_further),
        TEST(a_cheap_pipeline_passes_work_that_is_stuck),
        TEST(one_stuck_command_does_not_close_a_narrow_window),
        TEST(a_flow_moves_up_when_its_cost_turns_out_lower),
        TEST(names_that_clients_make_up_take_no_lasting_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
