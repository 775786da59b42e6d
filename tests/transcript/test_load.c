/* What is beyond the bounds is turned away before anything is done, and background work gives way (shared/load.h). */
#include "core/shard.h"
#include "core_harness.h"
#include "front/session.h"
#include "front/state.h"
#include "repair/purge/purge_pace.h"
#include "shared/shard_state.h"
#include "coordinator/router_choice.h"

static void at_the_ceiling_a_client_waits_and_a_peer_is_refused(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.max_requests = 2});
    rig_key(rig, "l", "ABC");
    rig_key(rig, "m", "ABC");
    client_writes(rig, 0, "SET k v");
    client_of(rig, 1, "GET l");
    rig_forget(rig);
    client_writes(rig, 2, "SET m v");
    says_nothing(rig);
    peer_operates(rig, 'B', true, "set m v");
    says(rig, "B: result busy");
    disk_done(rig);
    rig->agrees_with_reads = true;
    answer_nth(rig, 'B', 0, "stored");
    rig_forget(rig);
    pass_ms(rig, 1);
    says(rig, "disk: write m aa1=v", "B: put m aa1=v", "C: put m aa1=v");
    assert_int_equal(rig->shard->load.turned_away, 1);
    rig_free(rig);
}

static struct rig *rig_with_full_window(void) {
    struct rig *rig = rig_new((struct rig_options){.members = 1, .replicas = 1});
    rig->shard->load.queue.operations_max = 0;
    return rig;
}

static void a_lasting_overload_refuses_whole_commands_before_any_work(void **state) {
    (void)state;
    struct rig *rig = rig_with_full_window();
    client(rig, "MULTI");
    client(rig, "SET k v");
    rig_forget(rig);
    client(rig, "EXEC");
    client_of(rig, 1, "MSET a 1 b 2");
    client_of(rig, 2, "PING");
    says(rig, "client 2: PONG");
    pass_ms(rig, RUN_PATIENCE_MAX_MS - 100);
    says_nothing(rig);
    pass_ms(rig, 200);
    says(rig, "client: -BUSY...", "client 1: -BUSY...");
    client(rig, "DISCARD");
    says(rig, "client: -ERR...");
    rig_free(rig);
}

static void open_window(struct rig *rig) {
    rig->shard->load.queue.operations_max = 100;
    pass_ms(rig, 1);
}

static void hang_up(struct rig *rig, int number) {
    shard_begin_step(rig->shard, rig->moment);
    session_abandon(rig->sessions[number]);
}

static void a_write_that_is_sent_and_forgotten_is_never_refused(void **state) {
    (void)state;
    struct rig *rig = rig_with_full_window();
    client(rig, "SET k v");
    hang_up(rig, 0);
    pass_ms(rig, 2 * RUN_PATIENCE_MAX_MS);
    open_window(rig);
    says(rig, "disk: write k...", "client: OK");
    rig_free(rig);
}

static void a_queued_pop_takes_no_job_for_a_worker_that_has_left(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 1, .replicas = 1});
    client_of(rig, 1, "RPUSH k job");
    disk_done(rig);
    pass_ms(rig, 10);
    rig->shard->load.queue.operations_max = 0;
    client(rig, "BLPOP k 0");
    pass_ms(rig, 1000);
    hang_up(rig, 0);
    open_window(rig);
    disk_done(rig);
    client_of(rig, 1, "LLEN k");
    assert_string_equal(last_reply(rig, 1), ":1");
    rig_free(rig);
}

static void a_node_that_stops_refuses_its_queue_in_time(void **state) {
    (void)state;
    struct rig *rig = rig_with_full_window();
    client(rig, "SET k v");
    session_hurry(rig->sessions[0]);
    pass_ms(rig, 1000);
    says(rig, "client: -BUSY...");
    rig_free(rig);
}

static void purging_that_lags_speeds_up_and_then_charges_its_causes(void **state) {
    (void)state;
    const struct purge_pace after_outage = {.overdue_ms = 3600000, .unblocked_ms = 1000};
    const struct purge_pace behind = {.overdue_ms = 25000, .unblocked_ms = 3600000};
    const struct purge_pace far_behind = {.overdue_ms = 3600000, .unblocked_ms = 3600000};
    assert_int_equal(purge_pause_ms(after_outage, 32), 32);
    assert_int_equal(purge_pause_ms(behind, 32), 1);
    assert_int_equal(purge_surcharge_ns(behind), 0);

    struct rig *rig = rig_new((struct rig_options){.members = 1, .replicas = 1});
    rig->shard->load.queue.garbage_cost_ns = purge_surcharge_ns(far_behind);
    const char *const commands[RIG_CLIENTS] = {"SET a v", "SET b v EX 9", "DEL c", "EXPIRE d 9"};
    for (int i = 0; i < RIG_CLIENTS; i++) {
        client_of(rig, i, "%s", commands[i]);
        assert_int_equal(rig->sessions[i]->flow.used_ns >= RUN_SLICE_NS, i > 0);
    }
    rig_free(rig);
}

static void a_long_read_is_dropped_if_its_client_leaves_before_it_begins(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 1, .replicas = 1, .long_write_elements = 1});
    for (int i = 0; i < 20; i++) {
        client(rig, "SADD k %d", i);
        disk_done(rig);
    }
    rig_forget(rig);
    rig->shard->options.long_task_rest_ns = 4 * NS_PER_S;
    client_of(rig, 0, "SMEMBERS k");
    client_of(rig, 1, "SMEMBERS k");
    pass_ms(rig, 2000);
    says_nothing(rig);
    hang_up(rig, 1);
    pass_ms(rig, 500);
    says(rig, "client 1: -BUSY...");
    rig_free(rig);
}

static void a_pipeline_is_never_refused(void **state) {
    (void)state;
    struct rig *rig = rig_with_full_window();
    client(rig, "EXISTS k");
    client(rig, "EXISTS l");
    pass_ms(rig, 3 * RUN_PATIENCE_MAX_MS);
    says_nothing(rig);
    open_window(rig);
    says(rig, "client: :0", "client: :0");
    rig_free(rig);
}

/* The command finds no item, and by then there is no room for its wait. */
static void who_finds_no_room_to_wait_is_told_so(void **state) {
    (void)state;
    const char *commands[] = {"BLPOP k 0", "BZPOPMIN k j 0", "BLMOVE k j LEFT LEFT 0", "XREAD BLOCK 0 STREAMS k 0"};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        struct rig *rig = rig_new_sloppy((struct rig_options){.members = 1, .replicas = 1});
        client_of(rig, 1, "SET l v");
        disk_slow(rig, "k");
        client(rig, "%s", commands[i]);
        rig_forget(rig);
        rig->shard->options.max_requests = 1;
        disk_found(rig, "k");
        says(rig, "client: -BUSY...");
        disk_done(rig);
        says(rig, "client 1: OK");
        client(rig, "INFO clients");
        assert_true(was_said(rig, "blocked_clients:0"));
        rig_forget(rig);
        rig_free(rig);
    }
}

static void a_client_that_pipelines_is_slowed_down_first(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.max_requests = 2});
    rig->holds_acks = true;
    client(rig, "SET k v");
    rig_forget(rig);
    client(rig, "SET k w");
    says_nothing(rig);
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    says(rig, "disk: write k a1=v", "client: OK", "disk: write k a2=w", "client: OK");
    rig_free(rig);
}

static void what_is_over_gives_its_bytes_back(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig->holds_acks = true;
    client(rig, "SET k %s", "x*70000");
    assert_true(rig->shard->load.bytes >= 70000);
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    assert_int_equal(rig->shard->load.bytes, 0);
    rig_free(rig);
}

static void without_memory_values_are_refused_and_deletions_taken(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1=v");
    shard_memory_short(rig->shard, true);
    client(rig, "SET k w");
    says(rig, "client: -BUSY...");
    peer_puts(rig, 'B', "k", "b2=longer over b1", 0);
    says(rig, "B: failed");
    peer_puts(rig, 'B', "k", "b2=(deleted) over b1", 0);
    says(rig, "disk: write k b2=(deleted)");
    disk_done(rig);
    rig_forget(rig);
    client(rig, "GRAMME.DEL k");
    says(rig, "disk: write k a1=(deleted) & b2=(deleted)", "B: put k a1=(deleted) & b2=(deleted)",
         "C: put k a1=(deleted) & b2=(deleted)");
    shard_memory_short(rig->shard, false);
    peer_puts(rig, 'B', "k", "b3=w over b2", 0);
    says(rig, "disk: write k a1=(deleted) & b3=w");
    rig_free(rig);
}

static void a_slow_second_halves_the_background_and_a_fast_one_doubles_it(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    assert_int_equal(load_share(rig->shard, 64), 64);
    for (uint32_t expected = 32; expected >= 2; expected /= 2) {
        rig->holds_acks = true;
        client(rig, "SET k v");
        pass_ms(rig, 60);
        rig->holds_acks = false;
        peer_acks(rig, 'B');
        pass_ms(rig, 1100);
        assert_int_equal(load_share(rig->shard, 64), expected < 4 ? 4 : expected);
    }
    pass_ms(rig, 1100);
    assert_int_equal(load_share(rig->shard, 64), 8);
    pass_ms(rig, 3300);
    assert_int_equal(load_share(rig->shard, 64), 64);
    assert_int_equal(load_share(rig->shard, 1), 1);
    rig_free(rig);
}

/* 20 ms are little beside `background-latency-ms`, and more than half as long again as what one in a hundred is taken
 * to take. */
static void what_is_slower_than_usual_halves_it_too(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig->holds_acks = true;
    client(rig, "SET k v");
    pass_ms(rig, 2 * LOAD_USUAL_MS);
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    pass_ms(rig, 1100);
    assert_int_equal(load_share(rig->shard, 64), 32);
    rig_free(rig);
}

static void rests_are_as_long_as_the_kind_of_work_and_the_load_ask(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    struct shard *shard = rig->shard;
    pass_ms(rig, 1100); /* a second in which nobody asked anything */
    assert_int_equal(load_rest_ns(shard, LOAD_FILLING, NS_PER_MS), 0);
    assert_int_equal(load_rest_ns(shard, LOAD_REGION_SYNC, NS_PER_MS), 2 * NS_PER_MS);
    peer_puts(rig, 'B', "k", "b1=v", 0);
    disk_done(rig);
    pass_ms(rig, 1100); /* somebody did, by way of B */
    assert_int_equal(load_rest_ns(shard, LOAD_REGION_SYNC, NS_PER_MS), 2 * NS_PER_MS);
    assert_int_equal(load_rest_ns(shard, LOAD_FILLING, NS_PER_MS), 7 * NS_PER_MS);
    shard->load.share = LOAD_SHARE_WHOLE / 2;
    assert_int_equal(load_rest_ns(shard, LOAD_FILLING, NS_PER_MS), 15 * NS_PER_MS);
    shard->load.share = 1;
    assert_int_equal(load_rest_ns(shard, LOAD_FILLING, NS_PER_MS), 15 * NS_PER_MS);
    /* Seed 12100357: after a process was paused for long, it rested many times as long. */
    assert_int_equal(load_rest_ns(shard, LOAD_FILLING, 100 * NS_PER_MS), LOAD_REST_MOST_MS * NS_PER_MS);
    assert_int_equal(load_rest_ns(shard, LOAD_FILLING, 20 * NS_PER_S), LOAD_REST_MOST_MS * NS_PER_MS);
    rig_free(rig);
}

/* Or the fallback that keeps it drains no fence, and nothing deleted gives its space back anywhere. */
static void without_memory_a_hint_still_comes_home(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    shard_memory_short(rig->shard, true);
    peer_puts(rig, 'C', "k", "c1=v", PUT_HANDOFF);
    says(rig, "disk: write k c1=v");
    disk_done(rig);
    says(rig, "C: stored");
    peer_puts(rig, 'C', "k", "c1=v", 0); /* nothing that grows */
    says(rig, "C: stored");
    rig_free(rig);
}

static void a_disk_that_is_behind_refuses_and_has_not_failed(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    rig->disk.is_behind = true;
    client(rig, "SET k v");
    says(rig, "disk: refuses write k a1=v", "client: -BUSY...");
    peer_puts(rig, 'B', "k", "b1=w", 0);
    says(rig, "disk: refuses write k b1=w", "B: failed");
    rig->disk.is_behind = false;
    assert_true(router_may_stamp(rig->shard));
    client(rig, "SET k v");
    says(rig, "disk: write k aa1=v", "B: put k aa1=v", "C: put k aa1=v");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(at_the_ceiling_a_client_waits_and_a_peer_is_refused),
        cmocka_unit_test(a_lasting_overload_refuses_whole_commands_before_any_work),
        cmocka_unit_test(a_write_that_is_sent_and_forgotten_is_never_refused),
        cmocka_unit_test(a_queued_pop_takes_no_job_for_a_worker_that_has_left),
        cmocka_unit_test(a_node_that_stops_refuses_its_queue_in_time),
        cmocka_unit_test(purging_that_lags_speeds_up_and_then_charges_its_causes),
        cmocka_unit_test(a_long_read_is_dropped_if_its_client_leaves_before_it_begins),
        cmocka_unit_test(a_pipeline_is_never_refused),
        cmocka_unit_test(who_finds_no_room_to_wait_is_told_so),
        cmocka_unit_test(a_client_that_pipelines_is_slowed_down_first),
        cmocka_unit_test(what_is_over_gives_its_bytes_back),
        cmocka_unit_test(without_memory_values_are_refused_and_deletions_taken),
        cmocka_unit_test(without_memory_a_hint_still_comes_home),
        cmocka_unit_test(a_disk_that_is_behind_refuses_and_has_not_failed),
        cmocka_unit_test(a_slow_second_halves_the_background_and_a_fast_one_doubles_it),
        cmocka_unit_test(what_is_slower_than_usual_halves_it_too),
        cmocka_unit_test(rests_are_as_long_as_the_kind_of_work_and_the_load_ask),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
