/* Requests in two regions: A, B and C are "east", and D, E and F are "west". A coordinates the key "k" in east. */
#include "core_group.h"

#include "links/lane.h"
#include "wire/regions/region_message.h"

static struct group *two_regions(struct region_options options) {
    struct group *group = group_new((struct rig_options){.members = 6, .regions = 2, .region_options = options});
    group_run(group, RELINK_MS + 1);
    return group;
}

static void separate(struct group *group) {
    for (const char *member = "ABC"; *member != '\0'; member++) {
        group_disconnect(group, *member, "DEF");
    }
}

static void expect_error(struct group *group, char member, const char *command, const char *text) {
    const char *reply = group_ask(group, member, "%s", command);
    if (strstr(reply, text) == NULL) {
        fail_msg("%s: expected %s, got %s", command, text, reply);
    }
}

/* ---- WAIT ---- */

static void wait_counts_a_write_of_another_coordinator_only_after_its_receipt(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group->holds[MESSAGE_RECEIPT] = true;
    expect(group, 'B', "INCR k", ":1");
    expect(group, 'B', "WAIT 1 0", ":1");
    expect(group, 'B', "WAIT 2 600", ":1");
    group->holds[MESSAGE_RECEIPT] = false;
    expect(group, 'B', "WAIT 2 0", ":4");
    expect(group, 'B', "WAIT 5 100", ":4");
    group_free(group);
}

static void wait_does_not_wait_for_later_writes(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group->holds[MESSAGE_RECEIPT] = true;
    expect(group, 'B', "INCR k", ":1");
    client_of(group_rig(group, 'B'), 1, "WAIT 2 0");
    group_run(group, 50);
    expect(group, 'C', "INCR k", ":2");
    group_run(group, 600);
    assert_null(last_reply(group_rig(group, 'B'), 1));
    group_deliver(group, 'A', MESSAGE_RECEIPT);
    assert_string_equal(group_reply(group, 'B', 1), ":4");
    group_free(group);
}

static void wait_needs_every_replica_to_notice_that_the_coordinator_has_died(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group_turns_sloppy(group);
    group->holds[MESSAGE_SHIPMENT] = true;
    group->holds[MESSAGE_PUT] = true;
    client(group_rig(group, 'B'), "SET k 1");
    group_run(group, 10);
    group_deliver(group, 'C', MESSAGE_PUT);
    assert_string_equal(group_reply(group, 'B', 0), "OK");
    group_disconnect(group, 'A', "BDEF");
    memset(group->holds, 0, sizeof(group->holds));
    expect(group, 'B', "WAIT 2 2000", ":1"); /* only C has the write, and leaves its shipping to A */
    disk_has(group_rig(group, 'D'), "k", "absent");
    group_disconnect(group, 'A', "C");
    expect(group, 'B', "WAIT 2 0", ":2");
    expect(group, 'D', "GET k", "1");
    group_free(group);
}

static void wait_counts_nothing_when_all_nodes_that_may_have_the_write_are_gone(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    expect(group, 'B', "INCR k", ":1");
    group_disconnect(group, 'B', "AC");
    expect(group, 'B', "WAIT 2 2000", ":1");
    group_free(group);
}

static void wait_recounts_when_a_remote_replica_has_caught_up(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group_disconnect(group, 'F', "ABCDE");
    expect(group, 'A', "SET k v", "OK");
    expect(group, 'A', "WAIT 3 0", ":3");
    group_connect(group, 'F', "ABCDE");
    expect(group, 'A', "WAIT 4 0", ":4");
    group_free(group);
}

static void wait_follows_a_write_to_its_home_region(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){.home = "east"});
    group->holds[MESSAGE_SHIPMENT] = true;
    expect(group, 'D', "SET k v", "OK");
    expect(group, 'E', "MSET x 1 y 2", "OK");
    expect(group, 'D', "WAIT 2 300", ":1");
    expect(group, 'E', "WAIT 2 300", ":1");
    group->holds[MESSAGE_SHIPMENT] = false;
    expect(group, 'D', "WAIT 2 0", ":4");
    group_free(group);
}

/* ---- write-scope ---- */

static void a_write_to_all_regions_holds_its_reply_but_not_its_key(void **state) {
    (void)state;
    static const char *const counts[] = {":1", ":2", ":3"};
    struct group *group = two_regions((struct region_options){.scope = WRITE_SCOPE_ALL_REGIONS});
    group->holds[MESSAGE_RECEIPT] = true;
    for (int i = 0; i < 3; i++) {
        client_of(group_rig(group, 'A'), i, "INCR k");
    }
    group_run(group, 300);
    expect(group, 'B', "GET k", "3");
    assert_false(was_said(group_rig(group, 'A'), "client"));
    group->holds[MESSAGE_RECEIPT] = false;
    for (int i = 0; i < 3; i++) {
        assert_string_equal(group_reply(group, 'A', i), counts[i]);
    }
    group_free(group);
}

static void a_write_to_all_regions_is_in_doubt_with_too_few_remote_copies(void **state) {
    (void)state;
    static const char *const writes[] = {"SET k v", "HSET h f v", "MSET {t}a 1 {t}b 2", "MSET x 1 y 2"};
    struct group *group = two_regions((struct region_options){.scope = WRITE_SCOPE_ALL_REGIONS});
    group_disconnect(group, 'D', "EF");
    group_disconnect(group, 'E', "F");
    for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]); i++) {
        expect_error(group, 'B', writes[i], "INDOUBT");
    }
    separate(group);
    for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]); i++) {
        expect_error(group, 'B', writes[i], "NOREPLICAS write-scope");
    }
    group_free(group);
}

static void a_request_can_ask_for_all_regions(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group->holds[MESSAGE_RECEIPT] = true;
    expect_error(group, 'B', "GRAMME.HSET k f v SCOPE all-regions", "INDOUBT");
    group_free(group);
}

/* ---- writes that change nothing ---- */

/* A command that prepares the keys, a write, and the reply when that write is repeated. */
static const char *const repeated[][3] = {
    {"SET k v", "DEL k", ":0"},
    {"SET x 1", "SETNX k v", ":0"},
    {"SADD k a b c d e f g h i j k l", "SREM k a", ":0"},
    {"SET x 1", "SADD k a", ":0"},
    {"MSET x 1 y 2", "DEL x y", ":0"},
    {"SET k v", "EVAL return(redis.call('del',KEYS[1])) 1 k", ":0"},
};

static void wait_counts_the_copies_of_what_a_repeated_write_found(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof(repeated) / sizeof(repeated[0]); i++) {
        struct group *group = two_regions((struct region_options){0});
        (void)group_ask(group, 'A', "%s", repeated[i][0]);
        expect(group, 'A', "WAIT 4 0", ":4");
        group_disconnect(group, 'F', "ABCDE");
        (void)group_ask(group, 'A', "%s", repeated[i][1]);
        expect(group, 'A', "WAIT 3 0", ":3");
        group_run(group, 50);
        expect(group, 'B', repeated[i][1], repeated[i][2]);
        expect(group, 'B', "WAIT 3 0", ":3");
        group_connect(group, 'F', "ABCDE");
        expect(group, 'B', "WAIT 4 0", ":4");
        group_free(group);
    }
}

/* Each region has one node. C has shipped its write to A, but cannot reach B. */
static void wait_ships_what_a_repeated_write_found_from_a_third_region(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof(repeated) / sizeof(repeated[0]); i++) {
        struct group *group = group_new((struct rig_options){.members = 3, .regions = 3, .replicas = 1});
        group_run(group, 1000);
        (void)group_ask(group, 'C', "%s", repeated[i][0]);
        group_run(group, 100);
        group_disconnect(group, 'C', "B");
        (void)group_ask(group, 'C', "%s", repeated[i][1]);
        group_run(group, 100);
        expect(group, 'A', repeated[i][1], repeated[i][2]);
        expect(group, 'A', "WAIT 2 0", ":2");
        expect(group, 'B', repeated[i][1], repeated[i][2]);
        group_free(group);
    }
}

static void wait_does_not_count_a_replica_that_missed_a_write_of_its_own_region(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    expect(group, 'A', "WAIT 4 0", ":4");
    group_disconnect(group, 'F', "ABCDE");
    expect(group, 'D', "SET k v", "OK");
    group_run(group, 100);
    expect(group, 'A', "SETNX k v", ":0");
    expect(group, 'A', "WAIT 2 0", ":2");
    expect(group, 'A', "WAIT 4 1000", ":3");
    group_connect(group, 'F', "ABCDE");
    (void)group_ask(group, 'F', "GRAMME.GET k R 3"); /* repairs its copy */
    expect(group, 'A', "WAIT 4 0", ":4");
    group_free(group);
}

static void wait_recounts_a_repeated_write_again_when_a_node_fails(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    expect(group, 'D', "SET k v", "OK");
    group_run(group, 100);
    expect(group, 'B', "SETNX k v", ":0");
    group->holds[MESSAGE_SYNC] = true;
    rig_forget(group_rig(group, 'B'));
    client(group_rig(group, 'B'), "WAIT 4 0");
    group_run(group, 300);
    assert_null(last_reply(group_rig(group, 'B'), 0));
    group_disconnect(group, 'A', "BCDEF");
    group->holds[MESSAGE_SYNC] = false;
    assert_string_equal(group_reply(group, 'B', 0), ":4");
    group_free(group);
}

static void wait_needs_the_only_node_that_has_what_a_repeated_write_found(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group_turns_sloppy(group);
    expect(group, 'A', "SET k v", "OK");
    group_run(group, 100);
    group->holds[MESSAGE_SHIPMENT] = true;
    group->holds[MESSAGE_PUT] = true;
    expect_error(group, 'A', "DEL k", "INDOUBT");
    expect(group, 'C', "DEL k", ":0");
    group_disconnect(group, 'A', "BCDEF");
    memset(group->holds, 0, sizeof(group->holds));
    expect(group, 'C', "WAIT 2 3000", ":1");
    expect(group, 'D', "GET k", "v");
    group_connect(group, 'A', "BCDEF");
    assert_string_not_equal(group_ask(group, 'C', "WAIT 2 0"), ":1");
    expect(group, 'D', "EXISTS k", ":0");
    group_free(group);
}

static void wait_covers_a_write_in_doubt_that_only_other_replicas_stored(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    expect(group, 'A', "RPUSH k a b", ":2");
    expect(group, 'A', "WAIT 4 0", ":4");
    group->holds[MESSAGE_ACK] = true;
    expect_error(group, 'A', "LREM k 0 a", "INDOUBT");
    group->holds[MESSAGE_ACK] = false;
    expect(group, 'B', "LREM k 0 a", ":0");
    assert_string_not_equal(group_ask(group, 'B', "WAIT 2 0"), ":1");
    expect(group, 'D', "LLEN k", ":1");
    group_free(group);
}

static void a_repeated_write_to_all_regions_waits_for_what_it_found(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof(repeated) / sizeof(repeated[0]); i++) {
        struct group *group = two_regions((struct region_options){.scope = WRITE_SCOPE_ALL_REGIONS});
        (void)group_ask(group, 'A', "%s", repeated[i][0]);
        group->holds[MESSAGE_SHIPMENT] = true;
        const char *doubt = strstr(repeated[i][1], "EVAL") != NULL ? "closed" : "INDOUBT";
        expect_error(group, 'A', repeated[i][1], doubt);
        expect_error(group, 'C', repeated[i][1], doubt);
        for (const char *member = "DEF"; *member != '\0'; member++) {
            group_lose(group, *member);
        }
        group->holds[MESSAGE_SHIPMENT] = false;
        expect(group, 'B', repeated[i][1], repeated[i][2]);
        expect(group, 'D', repeated[i][1], repeated[i][2]);
        separate(group);
        expect_error(group, 'B', repeated[i][1], "NOREPLICAS write-scope");
        expect(group, 'B', "EVAL return(redis.call('exists',KEYS[1])*0) 2 k x", ":0");
        group_free(group);
    }
}

static void a_pop_waits_for_all_regions_but_never_loses_its_item(void **state) {
    (void)state;
    static const char *const pops[][2] = {
        {"BLPOP k 0", "one"}, {"LPOP k", "two"}, {"BLMPOP 0 1 k LEFT", "three"}, {"BZPOPMIN z 0", "four"}};
    struct group *group = two_regions((struct region_options){.scope = WRITE_SCOPE_ALL_REGIONS});
    expect(group, 'A', "RPUSH k one two three", ":3");
    expect(group, 'A', "ZADD z 1 four", ":1");
    group->holds[MESSAGE_RECEIPT] = true;
    for (size_t i = 0; i < sizeof(pops) / sizeof(pops[0]); i++) {
        rig_forget(group_rig(group, 'B'));
        client(group_rig(group, 'B'), "%s", pops[i][0]);
        group_run(group, 200);
        assert_null(last_reply(group_rig(group, 'B'), 0));
        const char *reply = group_reply(group, 'B', 0);
        if (strstr(reply, pops[i][1]) == NULL) {
            fail_msg("%s: expected %s, got %s", pops[i][0], pops[i][1], reply);
        }
    }
    group_free(group);
}

/* ---- home regions and failover ---- */

static void a_home_that_does_not_exist_is_replaced_by_the_first_region(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){.home = "north"});
    group->holds[MESSAGE_SHIPMENT] = true;
    expect(group, 'D', "INCR k", ":1");
    expect(group, 'B', "INCR k", ":2");
    separate(group);
    expect_error(group, 'D', "INCR k", "NOREPLICAS");
    expect(group, 'B', "INCR k", ":3");
    group_free(group);
}

static void a_home_without_a_quorum_does_not_fail_over(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){.home = "east"});
    group_disconnect(group, 'B', "ADEF");
    group_disconnect(group, 'C', "ADEF");
    expect_error(group, 'A', "SET k v", "NOREPLICAS");
    expect_error(group, 'D', "SET k v", "NOREPLICAS");
    group_free(group);
}

static void sets_of_one_key_cross_in_order(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){.home = "east"});
    for (int i = 1; i <= 5; i++) {
        client(group_rig(group, 'D'), "SET k %d", i);
    }
    group_run(group, 600);
    expect(group, 'A', "GET k", "5");
    group_free(group);
}

static void a_node_fails_over_only_while_its_region_lacks_a_quorum(void **state) {
    (void)state;
    struct group *group = two_regions((struct region_options){0});
    group->holds[MESSAGE_SHIPMENT] = true;
    expect(group, 'D', "SET k west", "OK");
    expect(group, 'A', "SET k east", "OK");
    group_disconnect(group, 'A', "B");
    expect(group, 'A', "GET k", "east");
    group_disconnect(group, 'A', "C");
    expect(group, 'A', "GET k", "west");
    expect_error(group, 'A', "GRAMME.GET k PR 2", "NOQUORUM");
    group_connect(group, 'A', "C");
    expect(group, 'A', "GET k", "east");
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wait_counts_a_write_of_another_coordinator_only_after_its_receipt),
        cmocka_unit_test(wait_does_not_wait_for_later_writes),
        cmocka_unit_test(wait_needs_every_replica_to_notice_that_the_coordinator_has_died),
        cmocka_unit_test(wait_counts_nothing_when_all_nodes_that_may_have_the_write_are_gone),
        cmocka_unit_test(wait_recounts_when_a_remote_replica_has_caught_up),
        cmocka_unit_test(wait_follows_a_write_to_its_home_region),
        cmocka_unit_test(a_write_to_all_regions_holds_its_reply_but_not_its_key),
        cmocka_unit_test(a_write_to_all_regions_is_in_doubt_with_too_few_remote_copies),
        cmocka_unit_test(a_request_can_ask_for_all_regions),
        cmocka_unit_test(wait_counts_the_copies_of_what_a_repeated_write_found),
        cmocka_unit_test(wait_ships_what_a_repeated_write_found_from_a_third_region),
        cmocka_unit_test(wait_does_not_count_a_replica_that_missed_a_write_of_its_own_region),
        cmocka_unit_test(wait_recounts_a_repeated_write_again_when_a_node_fails),
        cmocka_unit_test(wait_needs_the_only_node_that_has_what_a_repeated_write_found),
        cmocka_unit_test(wait_covers_a_write_in_doubt_that_only_other_replicas_stored),
        cmocka_unit_test(a_repeated_write_to_all_regions_waits_for_what_it_found),
        cmocka_unit_test(a_pop_waits_for_all_regions_but_never_loses_its_item),
        cmocka_unit_test(a_home_that_does_not_exist_is_replaced_by_the_first_region),
        cmocka_unit_test(a_home_without_a_quorum_does_not_fail_over),
        cmocka_unit_test(sets_of_one_key_cross_in_order),
        cmocka_unit_test(a_node_fails_over_only_while_its_region_lacks_a_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
