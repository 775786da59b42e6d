/* What clients are told of the ring: CLUSTER SLOTS, SHARDS, NODES, INFO, MYID, KEYSLOT, and INFO's section, with all
 * peers there and with some down (Redis command reference; front/binding/cluster_replies.h). */
#include "core_harness.h"
#include "links/lane.h"

#include <stdio.h>
#include <string.h>

/* The only line written down, without its "client: ", as a string. */
static const char *reply(struct rig *rig, const char *command) {
    rig_forget(rig);
    client(rig, "%s", command);
    struct view text = buffer_view(&rig->log);
    char *copy = arena_take(&rig->notation.arena, text.size + 1);
    assert_true(text.size > 8);
    memcpy(copy, text.data + 8, text.size - 8);
    copy[text.size - 8] = '\0';
    rig_forget(rig);
    return copy;
}

static size_t count(const char *text, const char *part) {
    size_t found = 0;
    for (const char *at = strstr(text, part); at != NULL; at = strstr(at + 1, part)) {
        found++;
    }
    return found;
}

/* Slots of each host 10.0.0.(i + 1) in a reply of CLUSTER SLOTS; every slot once, in order. */
static unsigned slots_by_host(const char *text, unsigned slots[RIG_MEMBERS]) {
    unsigned total = 0;
    unsigned next = 0;
    const char *at = text[0] == '[' ? text + 1 : text;
    memset(slots, 0, sizeof(unsigned) * RIG_MEMBERS);
    while ((at = strstr(at, "[:")) != NULL) {
        unsigned first, last, host, port;
        assert_int_equal(sscanf(at, "[:%u, :%u, [10.0.0.%u, :%u, ", &first, &last, &host, &port), 4);
        assert_true(first >= next && last >= first && last < SLOT_COUNT && host >= 1 && host <= RIG_MEMBERS);
        assert_int_equal(port, 7000);
        slots[host - 1] += last - first + 1;
        total += last - first + 1;
        next = last + 1;
        at += 2;
    }
    return total;
}

static void slots_list_every_slot_once_at_its_first_owner(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    unsigned slots[RIG_MEMBERS];
    const char *text = reply(rig, "CLUSTER SLOTS");
    assert_int_equal(slots_by_host(text, slots), SLOT_COUNT);
    for (uint16_t i = 0; i < 3; i++) {
        uint32_t owned = ring_first_owned_count(rig->ring, (struct member_index){i});
        assert_int_equal(slots[i], owned * (SLOT_COUNT / ring_partition_count(rig->ring)));
    }
    assert_non_null(strstr(text, "4100000000000000000000000000000000000000")); /* A's id, and eight zeros */
    rig_free(rig);
}

static void slots_of_a_peer_that_is_down_move_to_the_next_owner(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    unsigned slots[RIG_MEMBERS];
    peer_dies(rig, 'B');
    const char *text = reply(rig, "CLUSTER SLOTS");
    assert_int_equal(slots_by_host(text, slots), SLOT_COUNT);
    assert_int_equal(slots[1], 0);
    assert_int_equal(count(text, "10.0.0.2"), 0);
    peer_dies(rig, 'C');
    text = reply(rig, "CLUSTER SLOTS");
    assert_int_equal(slots_by_host(text, slots), SLOT_COUNT);
    assert_int_equal(slots[0], SLOT_COUNT);
    assert_int_equal(count(text, "[:"), 1); /* neighbours of one primary are one range */
    rig_free(rig);
}

static void slots_that_nobody_serves_are_left_out(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    unsigned slots[RIG_MEMBERS];
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    peer_dies(rig, 'D');
    unsigned total = slots_by_host(reply(rig, "CLUSTER SLOTS"), slots);
    uint32_t owned = ring_replica_owned_count(rig->ring, (struct member_index){0});
    assert_int_equal(total, owned * (SLOT_COUNT / ring_partition_count(rig->ring)));
    assert_true(total < SLOT_COUNT);
    const char *text = reply(rig, "CLUSTER INFO");
    char line[64];
    (void)snprintf(line, sizeof(line), "cluster_slots_ok:%u\r\n", total);
    assert_non_null(strstr(text, "cluster_state:fail\r\n"));
    assert_non_null(strstr(text, line));
    (void)snprintf(line, sizeof(line), "cluster_slots_pfail:%u\r\n", SLOT_COUNT - total);
    assert_non_null(strstr(text, line));
    rig_free(rig);
}

static void a_silent_peer_is_not_listed_until_it_is_heard(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    assert_int_equal(count(reply(rig, "CLUSTER SLOTS"), "10.0.0.2"), 0);
    peer_pings(rig, 'B');
    assert_true(count(reply(rig, "CLUSTER SLOTS"), "10.0.0.2") > 0);
    rig_free(rig);
}

static void info_is_well_while_every_slot_has_an_owner_in_reach(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_dies(rig, 'B');
    const char *text = reply(rig, "CLUSTER INFO");
    assert_non_null(strstr(text, "cluster_state:ok\r\n"));
    assert_non_null(strstr(text, "cluster_slots_assigned:16384\r\n"));
    assert_non_null(strstr(text, "cluster_slots_ok:16384\r\n"));
    assert_non_null(strstr(text, "cluster_known_nodes:3\r\n"));
    assert_non_null(strstr(text, "cluster_size:3\r\n"));
    rig_free(rig);
}

static void nodes_name_all_and_mark_who_is_down(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    const char *text = reply(rig, "CLUSTER NODES");
    assert_int_equal(count(text, "\n"), 3 + 1); /* a line each, and the end of the reply */
    assert_non_null(strstr(text, "4100000000000000000000000000000000000000 10.0.0.1:7000@17000 myself,master - 0 0 "));
    assert_non_null(strstr(text, "4200000000000000000000000000000000000000 10.0.0.2:7000@17000 master - 0 0 "));
    assert_int_equal(count(text, " connected"), 3);
    peer_dies(rig, 'B');
    text = reply(rig, "CLUSTER NODES");
    assert_int_equal(count(text, "\n"), 3 + 1);
    const char *line = strstr(text, "10.0.0.2:7000@17000 master,fail? - 0 0 ");
    assert_non_null(line);
    const char *state_of_b = strstr(line, "disconnected");
    assert_true(state_of_b != NULL && state_of_b[strlen("disconnected")] == '\n'); /* and it has no slots */
    assert_int_equal(count(text, " connected"), 2);
    rig_free(rig);
}

static void shards_list_the_living(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    const char *text = reply(rig, "CLUSTER SHARDS");
    assert_int_equal(count(text, "[slots, "), 3);
    assert_int_equal(count(text, "role, master"), 3);
    assert_int_equal(count(text, "health, online"), 3);
    assert_non_null(strstr(text, "endpoint, 10.0.0.3"));
    peer_dies(rig, 'C');
    text = reply(rig, "CLUSTER SHARDS");
    assert_int_equal(count(text, "[slots, "), 2);
    assert_int_equal(count(text, "10.0.0.3"), 0);
    rig_free(rig);
}

static void shards_list_every_slot_range_as_a_pair(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 1});
    assert_non_null(strstr(reply(rig, "CLUSTER SHARDS"), "[slots, [:0, :16383], nodes, ["));
    rig_free(rig);
}

static void myid_and_keyslot(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "CLUSTER MYID");
    says(rig, "client: 4100000000000000000000000000000000000000");
    client(rig, "CLUSTER KEYSLOT somekey");
    says(rig, "client: :11058"); /* Redis' documentation */
    client(rig, "cluster keyslot foo{hash_tag}");
    says(rig, "client: :2515");
    client(rig, "CLUSTER FORGET x");
    says(rig, "client: -ERR...");
    rig_free(rig);
}

/* Programs read them: what version 0.1.0 told is told by every later one. */
static const char *const released_figures[] = {
    "gramme_background_share",
    "gramme_batched_reads",
    "gramme_clock_off",
    "gramme_collection_catch_up_bytes",
    "gramme_collection_catch_ups",
    "gramme_collection_catch_ups_completed",
    "gramme_collection_delta_queue_bytes",
    "gramme_collection_deltas_refused",
    "gramme_collection_node_requests",
    "gramme_collection_nodes_awaited",
    "gramme_collection_nodes_read",
    "gramme_collection_nodes_written",
    "gramme_collection_transfers",
    "gramme_coordinated_reads",
    "gramme_coordinated_writes",
    "gramme_error_indoubt",
    "gramme_error_noquorum",
    "gramme_error_noreplicas",
    "gramme_exchange_bytes",
    "gramme_exchange_keys_compared",
    "gramme_exchange_repairs",
    "gramme_exchange_rounds",
    "gramme_exchange_trees_sent",
    "gramme_farewell_bytes",
    "gramme_farewell_objects",
    "gramme_fence_drained",
    "gramme_fence_heard",
    "gramme_fence_passed",
    "gramme_filling_bytes",
    "gramme_filling_ingested",
    "gramme_filling_objects",
    "gramme_flush_dropped",
    "gramme_flush_floor_ms",
    "gramme_flush_swept",
    "gramme_forward_retries",
    "gramme_forwarded",
    "gramme_gossip_refutations",
    "gramme_gossip_rounds",
    "gramme_gossip_sent_bytes",
    "gramme_hedged_reads",
    "gramme_hints_damaged",
    "gramme_hints_delivered",
    "gramme_hints_grown_under_way",
    "gramme_hints_held",
    "gramme_hints_refused",
    "gramme_hints_stored",
    "gramme_hints_uncounted_partitions",
    "gramme_hints_under_way",
    "gramme_keyspaces",
    "gramme_keyspaces_version",
    "gramme_members",
    "gramme_members_reachable",
    "gramme_members_relayed",
    "gramme_membership_phase",
    "gramme_cluster_version",
    "gramme_membership_version",
    "gramme_partitions",
    "gramme_partitions_met",
    "gramme_partitions_owned",
    "gramme_partitions_to_bring_home",
    "gramme_partitions_to_fill",
    "gramme_partitions_wanted",
    "gramme_primary_read_quorum",
    "gramme_primary_write_quorum",
    "gramme_publish_dropped",
    "gramme_keyspace_events",
    "gramme_keyspace_events_dropped",
    "gramme_expiry_queue_bytes",
    "gramme_expiry_lag_ms",
    "gramme_published",
    "gramme_puts_refused_for_memory",
    "gramme_read_fetches",
    "gramme_read_outlines",
    "gramme_read_quorum",
    "gramme_read_repairs",
    "gramme_records_damaged",
    "gramme_records_known",
    "gramme_replica_puts",
    "gramme_replica_reads",
    "gramme_replicas",
    "gramme_replicas_effective",
    "gramme_request_bytes_now",
    "gramme_requests_now",
    "gramme_requests_turned_away",
    "gramme_shards",
    "gramme_started_clean",
    "gramme_tombstone_partitions",
    "gramme_tombstones_changed",
    "gramme_tombstones_oldest_ms",
    "gramme_tombstones_proven",
    "gramme_tombstones_reaped",
    "gramme_tombstones_under_way",
    "gramme_tombstones_under_way_ms",
    "gramme_trees_built",
    "gramme_trees_diverged",
    "gramme_trees_in_doubt",
    "gramme_trees_kept",
    "gramme_trees_scrubbed",
    "gramme_trees_unread",
    "gramme_uninformed_partitions",
    "gramme_usual_latency_us",
    "gramme_vector_entries_pruned",
    "gramme_write_quorum",
};

static void information_keeps_every_figure_of_the_first_release(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    const char *text = reply(rig, "INFO cluster");
    for (size_t i = 0; i < sizeof(released_figures) / sizeof(released_figures[0]); i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "\r\n%s:", released_figures[i]);
        if (strstr(text, line) == NULL) {
            fail_msg("%s is missing", released_figures[i]);
        }
    }
    rig_free(rig);
}

static void information_tells_of_members_quorums_and_outcomes(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    pass_ms(rig, RELINK_MS);
    client(rig, "SET k v");
    client(rig, "GET k");

    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    rig->options.is_sloppy = true;
    client(rig, "SET k w");
    client(rig, "GET k");
    const char *text = reply(rig, "INFO cluster");
    assert_non_null(strstr(text, "cluster_enabled:1\r\n"));
    assert_non_null(strstr(text, "gramme_members:3\r\n"));
    assert_non_null(strstr(text, "gramme_members_reachable:1\r\n"));
    assert_non_null(strstr(text, "gramme_replicas_effective:3\r\n"));
    assert_non_null(strstr(text, "gramme_coordinated_writes:1\r\n"));
    assert_non_null(strstr(text, "gramme_coordinated_reads:1\r\n"));
    assert_non_null(strstr(text, "gramme_error_noreplicas:1\r\n"));
    assert_non_null(strstr(text, "gramme_error_noquorum:1\r\n"));
    assert_null(strstr(text, "gramme_warning"));
    rig_free(rig);
}

static void information_warns_of_fewer_members_than_replicas(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 2});
    assert_non_null(strstr(reply(rig, "INFO cluster"), "gramme_warning:fewer members than replicas"));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slots_list_every_slot_once_at_its_first_owner),
        cmocka_unit_test(slots_of_a_peer_that_is_down_move_to_the_next_owner),
        cmocka_unit_test(slots_that_nobody_serves_are_left_out),
        cmocka_unit_test(a_silent_peer_is_not_listed_until_it_is_heard),
        cmocka_unit_test(info_is_well_while_every_slot_has_an_owner_in_reach),
        cmocka_unit_test(nodes_name_all_and_mark_who_is_down),
        cmocka_unit_test(shards_list_the_living),
        cmocka_unit_test(shards_list_every_slot_range_as_a_pair),
        cmocka_unit_test(myid_and_keyslot),
        cmocka_unit_test(information_keeps_every_figure_of_the_first_release),
        cmocka_unit_test(information_tells_of_members_quorums_and_outcomes),
        cmocka_unit_test(information_warns_of_fewer_members_than_replicas),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
