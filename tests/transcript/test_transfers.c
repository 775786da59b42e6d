/* Commands that write a large collection in steps (docs/internals/transactions.md). With tiny steps, FIELDS is large.
 */
#include "core_group.h"
#include "orset/header.h"

enum { FIELDS = 60 };

/* Node A coordinates both keys, which are in one partition. */
static struct group *with_source(struct group *group) {
    for (uint32_t i = 0; i < group->count; i++) {
        rig_key(group->rigs[i], "from", "ABC");
        rig_key_beside(group->rigs[i], "to", "from");
    }
    for (int field = 0; field < FIELDS; field++) {
        assert_string_equal(group_ask(group, 'A', "HSETNX from %d v%d", field, field), ":1");
    }
    expect(group, 'A', "HSETNX to old 1", ":1");
    return group;
}

static struct orset_header header_at(struct group *group, char member, const char *key, struct arena *arena) {
    struct orset_header header;
    assert_true(orset_header_decode(disk_object(group_rig(group, member), key).collection->bytes, arena, &header));
    return header;
}

static uint64_t count_at(struct group *group, char member, const char *key) {
    struct arena arena = {0};
    struct orset_header header = header_at(group, member, key, &arena);
    uint64_t count = orset_header_count(&header);
    arena_release(&arena);
    return count;
}

static void every_replica_swaps_the_staged_tree_in(void **state) {
    (void)state;
    struct group *group = with_source(group_new((struct rig_options){0}));
    expect(group, 'A', "RENAME from to", "OK");
    group_run(group, 10);
    for (const char *member = "ABC"; *member != '\0'; member++) {
        assert_int_equal(count_at(group, *member, "to"), FIELDS);
        assert_int_equal(count_at(group, *member, "from"), 0);
        assert_true(group_agree(group, "to", 'A', *member));
        assert_false(was_said(group_rig(group, *member), "catch-up"));
    }
    expect(group, 'C', "HMGET to 7 old", "[v7, (nil)]");
    group_free(group);
}

static void a_replica_without_the_tree_keeps_its_old_destination(void **state) {
    (void)state;
    struct group *group = with_source(group_new_sloppy((struct rig_options){0}));
    group->holds[MESSAGE_PUT] = true;
    rig_forget(group_rig(group, 'A'));
    client(group_rig(group, 'A'), "RENAME from to");
    group_run(group, 50);
    assert_int_equal(count_at(group, 'A', "to"), FIELDS);
    group_deliver(group, 'B', MESSAGE_PUT);
    group_run(group, 50);
    group_deliver(group, 'B', MESSAGE_PUT); /* the deletion of the source */
    assert_string_equal(group_reply(group, 'A', 0), "OK");
    group_run(group, 5000); /* the lease of C's tree ends */
    group_deliver(group, 'C', MESSAGE_PUT);
    assert_int_equal(count_at(group, 'C', "to"), 1);

    group->holds[MESSAGE_PUT] = false;
    expect(group, 'C', "HLEN to", ":60");
    group_free(group);
}

static void an_addition_that_the_commit_has_not_seen_survives(void **state) {
    (void)state;
    struct group *group = with_source(group_new_sloppy((struct rig_options){.read_quorum = 1, .write_quorum = 1}));
    group->holds[MESSAGE_PUT] = true;
    client(group_rig(group, 'A'), "RENAME from to");
    group_run(group, 50);
    peer_dies(group_rig(group, 'C'), 'A');
    peer_dies(group_rig(group, 'C'), 'B');
    group->held_for = 'A';
    expect(group, 'C', "HSETNX to concurrent 1", ":1");
    group->held_for = 0;
    group_connect(group, 'A', "BC");
    group_deliver(group, 'C', MESSAGE_PUT);
    assert_int_equal(count_at(group, 'C', "to"), FIELDS + 1);
    expect(group, 'C', "HMGET to 7 old concurrent", "[v7, (nil), 1]");
    group_free(group);
}

static void replacing_a_key_again_and_again_keeps_its_context_short(void **state) {
    (void)state;
    struct group *group = with_source(group_new((struct rig_options){0}));
    struct arena arena = {0};
    for (int i = 0; i < 6; i++) {
        expect(group, 'A', "COPY from to REPLACE", ":1");
    }
    assert_int_equal(header_at(group, 'A', "to", &arena).state.context.count, 2);
    expect(group, 'B', "HLEN to", ":60");
    arena_release(&arena);
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_replica_swaps_the_staged_tree_in),
        cmocka_unit_test(a_replica_without_the_tree_keeps_its_old_destination),
        cmocka_unit_test(an_addition_that_the_commit_has_not_seen_survives),
        cmocka_unit_test(replacing_a_key_again_and_again_keeps_its_context_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
