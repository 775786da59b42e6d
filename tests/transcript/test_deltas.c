/* How replicas exchange collections: deltas, catch-ups, hints and damage (docs/internals/collections.md). */
#include "core_group.h"
#include "links/lane.h"
#include "links/lane.h"
#include "orset/part.h"
#include "shared/shard_state.h"
#include "wire/repair/catch_up_message.h"

enum { FIELDS = 40 };

/* Sets the fields from `first` up to but not including `end`. HSETNX always reads first, so each sends one delta. */
static void add_fields(struct group *group, int first, int end) {
    for (int field = first; field < end; field++) {
        assert_string_equal(group_ask(group, 'A', "HSETNX k %d v%d", field, field), ":1");
    }
}

static void add_fields_that_c_misses(struct group *group, int first, int end) {
    group->held_for = 'C';
    add_fields(group, first, end);
    group_lose(group, 'C');
    group->held_for = 0;
}

/* ---- deltas ---- */

static void a_delta_has_only_what_the_write_touched(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    group_rig(group, 'A')->shows_log = true;
    add_fields(group, 0, FIELDS);
    expect(group, 'A', "HINCRBY k n 5", ":5");
    assert_true(was_said(group_rig(group, 'A'), "B: append write k delta(a41=n:+5) of a41\n"));
    expect(group, 'A', "HDEL k 7", ":1");
    assert_true(was_said(group_rig(group, 'A'), "B: append write k delta() of a42\n"));
    disk_has(group_rig(group, 'B'), "k", "tree(40 elements) of a1-42");
    assert_true(group_agree(group, "k", 'A', 'C'));
    group_free(group);
}

static void deltas_merge_in_any_order_and_repeatedly(void **state) {
    enum { DELTAS = 5, ORDERS = 5 * 4 * 3 * 2 };
    static const char *const commands[DELTAS] = {"HSETNX k f old", "DEL k", "HSETNX k g new", "HINCRBY k f 3",
                                                 "HDEL k g"};
    (void)state;
    struct group *group = group_new_sloppy((struct rig_options){.read_quorum = 1});
    struct rig *a = group_rig(group, 'A');
    group->held_for = 'C';
    for (size_t i = 0; i < DELTAS; i++) {
        assert_int_equal(group_ask(group, 'A', "%s", commands[i])[0], ':');
    }
    assert_int_equal(a->sent_count, DELTAS);
    for (size_t order = 0; order < ORDERS; order++) {
        struct rig *c = rig_new((struct rig_options){.self = 2, .read_quorum = 1});
        size_t unsent[DELTAS] = {0, 1, 2, 3, 4};
        for (size_t left = DELTAS, rest = order; left > 0; rest /= left, left--) {
            link_sends(c, rig_link(c, 'A', 0, false), a->sent[unsent[rest % left]].frame);
            link_sends(c, rig_link(c, 'A', 0, false), a->sent[order % DELTAS].frame);
            unsent[rest % left] = unsent[left - 1];
        }
        client(c, "HGETALL k");
        assert_string_equal(last_reply(c, 0), "[f, 3]");
        assert_int_equal(disk_object(c, "k").collection->fingerprint, disk_object(a, "k").collection->fingerprint);
        assert_false(was_said(c, "catch-up"));
        rig_free(c);
    }
    group_free(group);
}

static void a_slow_replica_that_has_missed_a_write_gets_the_next(void **state) {
    (void)state;
    struct group *group = group_new_sloppy((struct rig_options){0});
    add_fields(group, 0, 1);
    add_fields_that_c_misses(group, 1, 2);
    group_rig(group, 'A')->shard->peers[2].latency_p95_ns = NS_PER_S;
    group->held_for = 'C';
    expect(group, 'A', "HSET k f v", ":1");
    group->held_for = 0;
    group_run(group, 2);
    assert_int_equal(part_count(disk_object(group_rig(group, 'C'), "k").collection), 2);
    group_free(group);
}

static void a_replica_that_keeps_missing_deltas_catches_up(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    for (int field = 0; field < FIELDS; field += 2) {
        add_fields_that_c_misses(group, field, field + 1);
        add_fields(group, field + 1, field + 2);
        group_run(group, 20);
    }
    assert_true(part_count(disk_object(group_rig(group, 'C'), "k").collection) > FIELDS - 5);
    group_free(group);
}

/* ---- catching up ---- */

static void a_read_waits_until_its_coordinator_has_caught_up(void **state) {
    (void)state;
    struct group *group = group_new_sloppy((struct rig_options){0});
    struct rig *c = group_rig(group, 'C');
    add_fields(group, 0, FIELDS);
    add_fields_that_c_misses(group, FIELDS, FIELDS + 2);
    group->holds[MESSAGE_CATCH_UP_ANSWER] = true;
    rig_forget(c);
    client(c, "HLEN k");
    group_run(group, 10);
    assert_true(was_said(c, "catch-up request"));
    assert_null(last_reply(c, 0));
    group->holds[MESSAGE_CATCH_UP_ANSWER] = false;
    assert_string_equal(group_reply(group, 'C', 0), ":42");
    assert_true(group_agree(group, "k", 'A', 'C'));
    group_free(group);
}

static void a_delta_that_is_on_its_way_needs_no_catch_up(void **state) {
    (void)state;
    struct group *group = group_new_sloppy((struct rig_options){0});
    struct rig *c = group_rig(group, 'C');
    add_fields(group, 0, FIELDS);
    group->held_for = 'C';
    add_fields(group, FIELDS, FIELDS + 1);
    group->held_for = 0;
    group->holds[MESSAGE_PUT] = true;
    rig_forget(c);
    client(c, "HLEN k");
    group_run(group, 1);
    assert_null(last_reply(c, 0));
    group->holds[MESSAGE_PUT] = false;
    assert_string_equal(group_reply(group, 'C', 0), ":41");
    group_run(group, 100);
    assert_false(was_said(c, "catch-up request"));
    group_free(group);
}

static void read_repair_makes_a_stale_replica_catch_up(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    add_fields_that_c_misses(group, 0, FIELDS);
    group_disconnect(group, 'A', "B");
    expect(group, 'A', "HLEN k", ":40");
    assert_true(was_said(group_rig(group, 'A'), "C: repair k tree(40 elements) of a1-40\n"));
    group_run(group, 100);
    assert_true(group_agree(group, "k", 'A', 'C'));
    group_free(group);
}

static void a_string_replaces_a_collection_that_its_coordinator_missed(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    add_fields_that_c_misses(group, 0, FIELDS);
    expect(group, 'C', "SET k 5", "OK");
    group_run(group, 100);
    expect(group, 'A', "GETDEL k", "5");
    expect(group, 'B', "HLEN k", ":0");
    group_free(group);
}

/* C cannot reach A or B, so it coordinates its own write. */
static void a_deletion_spares_a_concurrent_addition(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){.write_quorum = 1});
    group_run(group, RELINK_MS);
    add_fields(group, 0, FIELDS);
    group_disconnect(group, 'C', "AB");
    expect(group, 'C', "HSET k unseen 1", ":1");
    expect(group, 'A', "DEL k", ":1");
    group_connect(group, 'C', "AB");
    group_turns_sloppy(group); /* so that the read includes the copy of C */
    expect(group, 'C', "HGETALL k", "[unseen, 1]");
    group_free(group);
}

/* ---- hints ---- */

/* A, B and C have the fields up to 40. C is cut off and has missed two more, which D has in a hint. */
static struct group *group_with_a_hint(void) {
    struct group *group = group_new((struct rig_options){.members = 4});
    add_fields(group, 0, FIELDS);
    group_disconnect(group, 'C', "ABD");
    add_fields(group, FIELDS, FIELDS + 2);
    disk_has(group_rig(group, 'D'), "k", "tree(2 elements) of a41-42");
    return group;
}

static void hinted_handoff_adds_deltas_and_removes_nothing_else(void **state) {
    (void)state;
    struct group *group = group_with_a_hint();
    assert_false(group_agree(group, "k", 'A', 'C'));
    group_connect(group, 'C', "D");
    group_run(group, 3000);
    disk_has(group_rig(group, 'C'), "k", "tree(42 elements) of a1-42");
    assert_true(group_agree(group, "k", 'A', 'C'));
    disk_has(group_rig(group, 'D'), "k", "absent");
    group_free(group);
}

static void a_read_includes_the_deltas_of_a_hint(void **state) {
    (void)state;
    struct group *group = group_with_a_hint();
    group_turns_sloppy(group);
    group_connect(group, 'C', "D");
    expect(group, 'C', "HLEN k", ":42");
    group_free(group);
}

static void a_hint_alone_is_not_taken_for_the_collection(void **state) {
    (void)state;
    struct group *group = group_with_a_hint();
    group_turns_sloppy(group);
    group_wipe(group, 'C');
    group_disconnect(group, 'C', "AB");
    group_connect(group, 'C', "D");
    assert_non_null(strstr(group_ask(group, 'C', "HLEN k"), "-NOQUORUM"));
    assert_true(was_said(group_rig(group, 'C'), "D: read k"));
    group_free(group);
}

/* ---- the disk ---- */

static bool is_tree_node(const struct disk_record *record) {
    return storage_holds_nodes(record->partition) && buffer_size(&record->bytes) > 0;
}

static struct disk_record *nth_tree_node(struct rig *rig, size_t nth) {
    for (size_t i = 0; i < rig->disk.record_count; i++) {
        if (is_tree_node(&rig->disk.records[i]) && nth-- == 0) {
            return &rig->disk.records[i];
        }
    }
    return NULL;
}

static void a_damaged_tree_node_is_refilled_from_another_replica(void **state) {
    (void)state;
    for (size_t nth = 0;; nth++) {
        struct group *group = group_new_sloppy((struct rig_options){0});
        add_fields(group, 0, FIELDS / 2);
        const char *whole = group_ask(group, 'B', "HGETALL k");
        struct disk_record *node = nth_tree_node(group_rig(group, 'A'), nth);
        if (node == NULL) {
            assert_true(nth > 3);
            group_free(group);
            return;
        }
        node->is_damaged = true;
        expect(group, 'A', "HGETALL k", whole);
        assert_true(was_said(group_rig(group, 'A'), "catch-up request"));
        group_run(group, 100);
        assert_true(group_agree(group, "k", 'A', 'B'));
        expect(group, 'C', "HGETALL k", whole);
        group_free(group);
    }
}

static void a_write_outlives_its_deadline_while_tree_nodes_arrive(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    struct rig *a = group_rig(group, 'A');
    add_fields(group, 0, FIELDS);
    size_t count = 0;
    for (; nth_tree_node(a, count) != NULL; count++) {
        nth_tree_node(a, count)->is_pending = true;
    }
    rig_forget(a);
    a->shows_log = true;
    client(a, "HDEL k 1 2 3 4 5 6 7 8 9 10");
    for (size_t i = 0; i < count; i++) {
        group_run(group, 3000 / count);
        disk_finishes_read(a, nth_tree_node(a, i), STORAGE_FOUND);
        if (last_reply(a, 0) != NULL || was_said(a, "append write k")) {
            assert_true(i * (3000 / count) > 1000);
            break;
        }
    }
    assert_string_equal(group_reply(group, 'A', 0), ":10");
    group_free(group);
}

static void an_unreadable_tree_node_is_an_error_and_not_an_absence(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    add_fields(group, 0, FIELDS);
    struct disk_record *node = nth_tree_node(group_rig(group, 'A'), 0);
    node->is_unreadable = true;
    assert_non_null(strstr(group_ask(group, 'A', "HGETALL k"), "-IOERR"));
    node->is_unreadable = false;
    assert_true(group_agree(group, "k", 'A', 'B'));
    expect(group, 'A', "HGETALL k", group_ask(group, 'B', "HGETALL k"));
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delta_has_only_what_the_write_touched),
        cmocka_unit_test(deltas_merge_in_any_order_and_repeatedly),
        cmocka_unit_test(a_slow_replica_that_has_missed_a_write_gets_the_next),
        cmocka_unit_test(a_replica_that_keeps_missing_deltas_catches_up),
        cmocka_unit_test(a_read_waits_until_its_coordinator_has_caught_up),
        cmocka_unit_test(a_delta_that_is_on_its_way_needs_no_catch_up),
        cmocka_unit_test(read_repair_makes_a_stale_replica_catch_up),
        cmocka_unit_test(a_string_replaces_a_collection_that_its_coordinator_missed),
        cmocka_unit_test(a_deletion_spares_a_concurrent_addition),
        cmocka_unit_test(hinted_handoff_adds_deltas_and_removes_nothing_else),
        cmocka_unit_test(a_read_includes_the_deltas_of_a_hint),
        cmocka_unit_test(a_hint_alone_is_not_taken_for_the_collection),
        cmocka_unit_test(a_damaged_tree_node_is_refilled_from_another_replica),
        cmocka_unit_test(a_write_outlives_its_deadline_while_tree_nodes_arrive),
        cmocka_unit_test(an_unreadable_tree_node_is_an_error_and_not_an_absence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
