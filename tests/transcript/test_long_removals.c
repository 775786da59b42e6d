/* Removals that take several writes: long ranges of a sorted set, and the resets after a DEL of many counters. */
#include "core_group.h"
#include "orset/header.h"
#include "types/element_cost.h"

#include <stdio.h>

enum { ELEMENTS = 40, PLENTY = 64 * 1024 * 1024 };

/* The members 0 to 39, on nodes that remove three of them in one write. */
static struct group *group_with_sorted_set(void) {
    const struct budget budget = {.reply_bytes = PLENTY,
                                  .transaction_bytes = PLENTY,
                                  .command_bytes = element_cost(ELEMENTS_WRITTEN, 6, 0),
                                  .locked_bytes = PLENTY,
                                  .step_bytes = PLENTY};
    struct group *group = group_new((struct rig_options){.budget = budget});
    for (int member = 0; member < ELEMENTS; member++) {
        assert_string_equal(group_ask(group, 'A', "ZADD k %d %02d", member, member), ":1");
    }
    return group;
}

static void a_long_range_is_removed_in_several_writes(void **state) {
    static const char *const ranges[] = {"ZREMRANGEBYRANK k 2 37",   "ZREMRANGEBYRANK k 2 -3",
                                         "ZREMRANGEBYRANK k -38 -3", "ZREMRANGEBYRANK k -38 37",
                                         "ZREMRANGEBYSCORE k (1 37", "ZREMRANGEBYLEX k [02 (38"};
    (void)state;
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        struct group *group = group_with_sorted_set();
        expect(group, 'B', ranges[i], ":36");
        expect(group, 'C', "ZRANGE k 0 -1", "[00, 01, 38, 39]");
        expect(group, 'B', "ZREMRANGEBYRANK k -100 100", ":4");
        expect(group, 'C', "EXISTS k", ":0");
        group_free(group);
    }
}

static void a_range_of_all_members_is_one_write(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    group_rig(group, 'A')->shows_log = true;
    expect(group, 'A', "EXPIRE k 100", ":1");
    expect(group, 'A', "ZREMRANGEBYSCORE k -inf +inf", ":40");
    assert_true(was_said(group_rig(group, 'A'), "B: append write k delta() of a41\n"));
    expect(group, 'C', "EXISTS k", ":0");
    expect(group, 'C', "ZADD k 1 new", ":1");
    expect(group, 'C', "TTL k", ":-1");
    group_free(group);
}

static void a_pipelined_command_waits_for_the_whole_range(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    struct rig *b = group_rig(group, 'B');
    rig_forget(b);
    client(b, "ZREMRANGEBYSCORE k 1 100");
    client(b, "ZADD k 50 later");
    group_run(group, 500);
    assert_true(was_said(b, "client: :39"));
    expect(group, 'B', "ZRANGE k 0 -1", "[00, later]");
    group_free(group);
}

static void a_range_that_was_removed_in_part_is_in_doubt(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    group_turns_sloppy(group);
    struct rig *a = group_rig(group, 'A');
    rig_forget(a);
    group->holds[MESSAGE_PUT] = true;
    client(a, "ZREMRANGEBYSCORE k 1 100");
    group_run(group, 5);
    group->holds[MESSAGE_READ] = true; /* the replicas go before the second write is sent */
    group_deliver(group, 'B', MESSAGE_PUT);
    group_run(group, 5);
    group_disconnect(group, 'A', "BC");
    assert_memory_equal(group_reply(group, 'A', 0), "-INDOUBT only a part", 20);
    group_free(group);
}

static bool owes_writes(struct rig *rig) {
    struct arena arena = {0};
    struct orset_header header;
    assert_true(orset_header_decode(disk_object(rig, "k").collection->bytes, &arena, &header));
    bool owes = orset_header_owes_writes(&header);
    arena_release(&arena);
    return owes;
}

/* B deletes the totals of A, which goes on adding to each of them. C hears from both. */
static void a_deletion_resets_all_counters_that_it_saw(void **state) {
    (void)state;
    struct group *group = group_new_sloppy((struct rig_options){.read_quorum = 1, .write_quorum = 1});
    for (int field = 0; field < ELEMENTS; field++) {
        assert_string_equal(group_ask(group, 'A', "HINCRBY k %d 40", field), ":40");
    }
    group_run(group, 100);
    group_disconnect(group, 'A', "B");
    expect(group, 'B', "DEL k", ":1");
    assert_true(owes_writes(group_rig(group, 'B')));
    group_run(group, 1000);
    assert_false(owes_writes(group_rig(group, 'B')));
    rig_assume_current(group_rig(group, 'A'));
    for (int field = 0; field < ELEMENTS; field++) {
        assert_string_equal(group_ask(group, 'A', "HINCRBY k %d 1", field), ":41");
    }
    group_run(group, 100);
    for (int field = 0; field < ELEMENTS; field++) {
        assert_string_equal(group_ask(group, 'C', "HGET k %d", field), "1");
    }
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_range_is_removed_in_several_writes),
        cmocka_unit_test(a_range_of_all_members_is_one_write),
        cmocka_unit_test(a_pipelined_command_waits_for_the_whole_range),
        cmocka_unit_test(a_range_that_was_removed_in_part_is_in_doubt),
        cmocka_unit_test(a_deletion_resets_all_counters_that_it_saw),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
