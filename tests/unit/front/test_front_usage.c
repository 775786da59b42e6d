/* Who causes the load: sampling, bounded counts, rankings, and who may see which names. */
#include "base/hashing/hash.h"
#include "front/usage/ranking.h"
#include "front/usage/sessions.h"
#include "front_world.h"

#include <stdio.h>

static void pass_second(struct world *world) {
    world->now.ns += NS_PER_S;
    front_usage_tick(world->front, world->now);
}

/* As if each shard had the usage of this one. */
static struct view reports_of(struct world *world, int shards) {
    struct buffer report = {0};
    struct buffer reports = {0};
    front_report_usage(world->front, world->now, &report);
    for (int i = 0; i < shards; i++) {
        write_sized(&reports, buffer_view(&report));
    }
    buffer_release(&report);
    return arena_adopt(&world->arena, &reports);
}

static struct view reply_to(struct world *world, const char *commands) {
    world_send(world, commands);
    return world_take(world);
}

static void test_a_late_heavy_name_is_found_among_many(void **state) {
    (void)state;
    struct top_counts counts = {0};
    for (uint64_t i = 0; i < 40000; i++) {
        const bool is_heavy = i >= 20000 && i % 100 == 0;
        (void)top_counts_add(&counts, is_heavy ? 7 : hash64(view_of(&i, sizeof(i)), 0), 1, 0);
    }
    assert_in_range(top_counts_add(&counts, 7, 1, 0)->amount, 190, 201);
    for (const struct top_count *count = NULL; (count = top_counts_next(&counts, count)) != NULL;) {
        assert_true(count->id == 7 || count->amount == 1);
    }
    top_counts_release(&counts);
}

static void test_sampling_adapts_and_sees_each_step_of_a_loop(void **state) {
    (void)state;
    struct sampler sampler;
    uint64_t estimates[2] = {0};
    uint32_t samples = 0;
    sampler_init(&sampler, 1, 1);
    for (uint32_t i = 0; i < 400000; i++) {
        if (sampler_is_due(&sampler)) {
            estimates[i % 2] += sampler_take(&sampler);
            samples++;
        }
    }
    assert_in_range(estimates[0], 180000, 220000);
    assert_in_range(estimates[1], 180000, 220000);
    assert_in_range(samples, 1500, 2200);
    for (int i = 0; i < 9; i++) {
        sampler_end_period(&sampler);
    }
    assert_true(sampler_is_due(&sampler));
    assert_int_equal(sampler_take(&sampler), 1);
}

static void test_rates_add_up_over_shards_and_fade(void **state) {
    struct world *world = *state;
    for (int second = 0; second < 20; second++) {
        for (int i = 0; i < 10; i++) {
            (void)reply_to(world, "TTL a\r\nEXISTS a b\r\nTTL c wrong\r\nSPUBLISH d m\r\n");
        }
        world->session->flow.used_ns += 100 * NS_PER_MS;
        pass_second(world);
    }
    ask(world, "HOTKEYS GET",
        "*2\r\n*6\r\n$3\r\nkey\r\n$1\r\na\r\n$2\r\ndb\r\n:0\r\n$3\r\nqps\r\n:20\r\n"
        "*6\r\n$3\r\nkey\r\n$1\r\nb\r\n$2\r\ndb\r\n:0\r\n$3\r\nqps\r\n:10\r\n");
    const struct ranking users = ranking_of(reports_of(world, 3), USAGE_USERS, &world->arena);
    assert_int_equal(users.count, 1);
    assert_in_range(users.entries[0].work_ns / NS_PER_MS, 297, 300);
    assert_in_range(usage_entry_qps(&users.entries[0]), 119, 122);
    world->now.ns += 30 * NS_PER_S;
    ask(world, "HOTKEYS GET", "*0\r\n");
}

static void test_a_flood_of_gets_hides_no_other_command(void **state) {
    struct world *world = *state;
    for (int i = 0; i < 3000; i++) {
        ask(world, "GET hot", "$-1\r\n");
    }
    ask(world, "HLEN rare", ":0\r\n");
    const struct ranking keys = ranking_of(reports_of(world, 1), USAGE_KEYS, &world->arena);
    assert_true(keys.count == 2 && view_equal(keys.entries[1].name, VIEW("rare")));
    assert_in_range(usage_entry_qps(&keys.entries[0]), 700, 1300);
}

static void test_work_stays_with_the_user_who_caused_it(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "ACL SETUSER \"j\\x1b\" on nopass", "+OK\r\n");
    other->flow.used_ns += 3 * NS_PER_MS;
    world_send_to(world, other, VIEW("AUTH \"j\\x1b\" any\r\n"));
    other->flow.used_ns += 6 * NS_PER_MS;
    front_close(world->front, other);
    const struct view load = reply_to(world, "GRAMME.LOAD\r\n");
    assert_true(view_has(load, "\nuser=j\\x1b work-us-per-s=2000 "));
    assert_true(view_has(load, "\nuser=default work-us-per-s=1000 "));
    assert_false(view_has(reply_to(world, "GRAMME.LOAD COUNT 1\r\n"), "default"));
    ask(world, "GRAMME.LOAD COUNT 0", "-ERR COUNT must be a number from 1 to 256\r\n");
    ask(world, "GRAMME.LOAD COUNT", "-ERR syntax error\r\n");
}

static void charge(struct world *world, const char *host, int port, uint64_t ms) {
    char address[32];
    (void)snprintf(address, sizeof(address), "%s:%d", host, port);
    const struct usage_client client = {.address = view_of_string(address), .user = VIEW("u")};
    usage_charge_client(&world->front->usage, &client, ms * NS_PER_MS, 1);
}

static bool heaviest_is(struct world *world, const char *name) {
    return view_equal(ranking_heaviest_client(reports_of(world, 1), &world->arena), view_of_string(name));
}

static void test_a_pool_is_one_client(void **state) {
    struct world *world = *state;
    charge(world, "quiet", 1, 100);
    assert_true(heaviest_is(world, ""));
    for (int port = 0; port < 1000; port++) {
        charge(world, "[::1]", port, 1);
    }
    assert_true(heaviest_is(world, "[::1] user=u"));
    charge(world, "loud", 7, 2000);
    assert_true(heaviest_is(world, "loud:7 user=u"));
}

static void test_key_names_need_the_right_to_read_them(void **state) {
    struct world *world = *state;
    char long_get[USAGE_KEY_BYTES_MAX + 16];
    (void)snprintf(long_get, sizeof(long_get), "TTL %0*d\r\n", USAGE_KEY_BYTES_MAX + 1, 0);
    (void)reply_to(world, long_get);
    (void)reply_to(world, "EXISTS own written secret\r\nSELECT 3\r\nTTL own\r\n");
    ask(world, "ACL SETUSER joe on nopass +@all ~own %W~written ~*.", "+OK\r\n");
    ask(world, "AUTH joe any", "+OK\r\n");
    assert_true(view_has(reply_to(world, "TTL denied\r\n"), "NOPERM"));
    struct view keys = reply_to(world, "HOTKEYS GET\r\n");
    assert_true(view_count(keys, "qps") == 2 && view_count(keys, "own") == 2 && view_has(keys, "db\r\n:3"));
    ask(world, "RESET", "+RESET\r\n");
    keys = reply_to(world, "HOTKEYS GET\r\n");
    assert_true(view_count(keys, "qps") == 5 && view_has(keys, "0...\r\n") && !view_has(keys, "denied"));
    ask(world, "HOTKEYS RESET", "+OK\r\n");
    ask(world, "HOTKEYS GET", "*0\r\n");
}

#define WITH_WORLD(test) cmocka_unit_test_setup_teardown(test, world_setup, world_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_late_heavy_name_is_found_among_many),
        cmocka_unit_test(test_sampling_adapts_and_sees_each_step_of_a_loop),
        WITH_WORLD(test_rates_add_up_over_shards_and_fade),
        WITH_WORLD(test_a_flood_of_gets_hides_no_other_command),
        WITH_WORLD(test_work_stays_with_the_user_who_caused_it),
        WITH_WORLD(test_a_pool_is_one_client),
        WITH_WORLD(test_key_names_need_the_right_to_read_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
