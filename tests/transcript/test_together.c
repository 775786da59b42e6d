/* Requests that wait for one key and are written as one put (coordinator/writes/batch.h): who goes with whom, what
 * each is told, and that all end alike. */
#include "coordinator/coordinator_state.h"
#include "coordinator/request.h"
#include "core_harness.h"

/* The first INCR has the key to itself, and the others come while it is being written. */
static struct rig *rig_with_a_crowd(const char *second, const char *third, const char *fourth) {
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client_of(rig, 0, "INCR k");
    says(rig, "B: read k");
    answer(rig, 'B', "absent");
    says(rig, "disk: write k a1=(+1)", "B: put k a1=(+1)", "C: put k a1=(+1)");
    client_of(rig, 1, "%s", second);
    client_of(rig, 2, "%s", third);
    client_of(rig, 3, "%s", fourth);
    says_nothing(rig);
    disk_done(rig);
    answer(rig, 'B', "stored");
    return rig;
}

static void additions_that_wait_are_one_put_and_have_an_answer_each(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("INCRBY k 10", "DECR k", "INCRBY k 100");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a4=(+110)", "B: put k a4=(+110)", "C: put k a4=(+110)");
    disk_done(rig);
    says_nothing(rig); /* nobody is told before W nodes have it */
    answer(rig, 'B', "stored");
    says(rig, "client 1: :11", "client 2: :10", "client 3: :110");
    rig_free(rig);
}

static void when_the_put_is_in_doubt_so_are_all(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("INCR k", "INCR k", "APPEND k 0");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a4=30...", "B: put k a4=30...", "C: put k a4=30...");
    disk_fails(rig);
    answer(rig, 'B', "failed");
    says(rig, "client 1: -INDOUBT...", "client 2: -INDOUBT...", "client 3: -INDOUBT...");
    rig_free(rig);
}

static void a_batch_ends_at_the_time_limit_of_a_retried_follower(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "ABC");
    pass_ms(rig, 10000);
    client_of(rig, 1, "INCR k");
    answer(rig, 'B', "absent");
    client_of(rig, 2, "INCR k");
    client_of(rig, 3, "INCR k");
    struct request *last = CONTAINER_OF(rig->shard->coordinator->active.head.previous, struct request, active);
    last->operation.first_try.ns = shard_now(rig->shard).ns - 7500 * NS_PER_MS;
    disk_done(rig);
    answer(rig, 'B', "stored");
    answer(rig, 'B', "same");
    client_writes(rig, 0, "SET j v");
    pass_ms(rig, 900);
    disk_done_first(rig);
    answer_nth(rig, 'B', 4, "stored"); /* B makes progress with j, so the batch would go on waiting for it */
    rig_forget(rig);
    pass_ms(rig, 200);
    assert_true(was_said(rig, "client 3: -INDOUBT"));
    rig_free(rig);
}

static void when_nothing_can_be_written_nothing_was_done_for_any(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("INCR k", "INCR k", "INCR k");
    says(rig, "B: read k", "client: :1");
    peer_dies(rig, 'C');
    answer(rig, 'B', "same");
    rig_forget(rig);
    answers_never(rig, 'B');
    peer_dies(rig, 'B');
    rig_forget(rig);
    client_of(rig, 0, "INCR k");
    says(rig, "client: -NO...");
    rig_free(rig);
}

/* What was acknowledged elsewhere before it came may not be in what had been read by then. */
static void who_comes_while_the_leader_reads_waits_for_the_next_reading(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("INCR k", "INCR k", "INCR k");
    says(rig, "B: read k", "client: :1");
    client_of(rig, 0, "INCRBY k 1000");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a4=(+4)", "B: put k a4=(+4)", "C: put k a4=(+4)");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read k", "client 1: :2", "client 2: :3", "client 3: :4");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a5=(+1004)", "B: put k a5=(+1004)", "C: put k a5=(+1004)");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :1004");
    rig_free(rig);
}

static void reads_are_passed_over_and_see_what_was_written(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("INCR k", "GET k", "INCR k");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a3=(+3)", "B: put k a3=(+3)", "C: put k a3=(+3)");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read k", "client 1: :2", "client 3: :3");
    answer(rig, 'B', "same");
    says(rig, "client 2: 3");
    rig_free(rig);
}

/* Or thousands of copies of it would lie in memory. */
static void few_go_together_on_a_large_value(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1=x*1100000");
    client_of(rig, 0, "APPEND k a");
    says(rig, "B: read k");
    client_of(rig, 1, "APPEND k b");
    client_of(rig, 2, "APPEND k c");
    answer(rig, 'B', "same");
    rig_forget(rig);
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read k", "client: :1100001");
    answer(rig, 'B', "same");
    rig_forget(rig);
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read k", "client 1: :1100002");
    rig_free(rig);
}

static void a_condition_that_does_not_hold_is_read_once_for_all(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("SET k x NX", "GET k", "SET k y NX GET");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "B: read k", "client 1: (nil)", "client 3: 1");
    answer(rig, 'B', "same");
    says(rig, "client 2: 1");
    rig_free(rig);
}

/* A lock that is taken, given back and taken again while others want it. */
static void conditions_are_looked_at_one_by_one_and_written_as_one(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("DEL k", "SET k x NX", "SET k y NX");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a3=x over a1-1", "B: put k a3=x over a1-1", "C: put k a3=x over a1-1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 1: :1", "client 2: OK", "client 3: (nil)");
    rig_free(rig);
}

static void a_key_that_is_not_there_expires_for_nobody(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("DEL k", "EXPIRE k 100", "PERSIST k");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a2=(deleted) over a1-1", "B: put k a2=(deleted) over a1-1",
         "C: put k a2=(deleted) over a1-1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 1: :1", "client 2: :0", "client 3: :0");
    rig_free(rig);
}

/* The first to go finds nothing to do, and those behind it do. */
static void who_changes_nothing_is_told_so_when_the_others_are_written(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_crowd("SET k x NX", "PERSIST k", "INCR k");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a2=(+2)", "B: put k a2=(+2)", "C: put k a2=(+2)");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 1: (nil)", "client 2: :0", "client 3: :2");
    rig_free(rig);
}

/* Two who pop are given two items, though neither is taken yet; and then both are taken at once. */
static void who_pops_goes_with_who_pushes(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client_of(rig, 0, "RPUSH q w");
    client_of(rig, 1, "RPUSH q x");
    client_of(rig, 2, "BLPOP q 0");
    client_of(rig, 3, "BLPOP q 0");
    answer(rig, 'B', "absent");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read q", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write q tree(a1=w & a2=x) of a1-2", "B: put q delta(a2=x) of a2", "C: put q delta(a2=x) of a2");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read q", "client 1: :2");
    answer(rig, 'B', "same");
    says(rig, "disk: write q tree() of a1-4", "B: put q delta() of a3-4", "C: put q delta() of a3-4");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 2: [q, w]", "client 3: [q, x]");
    rig_free(rig);
}

/* The first that waits has read as soon as it begins, and must find the others behind it then. */
static void those_that_wait_go_together_where_one_owner_is_enough_to_read(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.read_quorum = 1});
    client_of(rig, 0, "INCR k");
    says(rig, "disk: write k a1=(+1)", "B: put k a1=(+1)", "C: put k a1=(+1)");
    client_of(rig, 1, "INCRBY k 10");
    client_of(rig, 2, "GET k");
    client_of(rig, 3, "INCRBY k 100");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "disk: write k a3=(+111)", "B: put k a3=(+111)", "C: put k a3=(+111)", "client: :1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 1: :11", "client 2: 111", "client 3: :111");
    rig_free(rig);
}

static struct rig *rig_of_one_node(void) {
    struct rig *rig =
        rig_new_sloppy((struct rig_options){.members = 1, .replicas = 1, .read_quorum = 1, .write_quorum = 1});
    client_of(rig, 0, "INCR k");
    says(rig, "disk: write k a1=(+1)");
    return rig;
}

static void scripts_that_wait_at_a_single_node_are_one_write(void **state) {
    (void)state;
    struct rig *rig = rig_of_one_node();
    for (int i = 1; i < RIG_CLIENTS; i++) {
        client_of(rig, i, "EVAL return(redis.call('incr',KEYS[1])) 1 k");
    }
    says_nothing(rig);
    disk_done(rig);
    says(rig, "disk: write k a4=(+4)", "client: :1");
    disk_done(rig);
    says(rig, "client 1: :2", "client 2: :3", "client 3: :4");
    rig_free(rig);
}

static void the_line_goes_on_behind_one_that_ends_as_it_begins(void **state) {
    (void)state;
    struct rig *rig = rig_of_one_node();
    client_of(rig, 1, "LPUSH k x");
    client_of(rig, 2, "EVAL return(redis.call('get',KEYS[1])) 1 k");
    client_of(rig, 3, "INCR k");
    disk_done(rig);
    says(rig, "disk: write k a2=(+2)", "client: :1", "client 1: -WRONGTYPE...", "client 2: 1");
    disk_done(rig);
    says(rig, "client 3: :2");
    client_of(rig, 0, "GET k");
    says(rig, "client: 2");
    rig_free(rig);
}

/* Without a context the field's old value stays as a sibling, and the reply is the context of the new one. */
static void a_versioned_field_write_in_a_batch_keeps_siblings_and_gets_its_context(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client_of(rig, 0, "HSET k f old");
    client_of(rig, 1, "HSET k g other");
    client_of(rig, 2, "GRAMME.HSET k f new");
    answer(rig, 'B', "absent");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read k", "client: :1");
    answer(rig, 'B', "same");
    says(rig, "disk: write k tree(a1=f:old & a2=g:other & a3=f:new) of a1-3", "B: put k ...", "C: put k ...");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 1: :1", "client 2: AQ...");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(additions_that_wait_are_one_put_and_have_an_answer_each),
        cmocka_unit_test(when_the_put_is_in_doubt_so_are_all),
        cmocka_unit_test(a_batch_ends_at_the_time_limit_of_a_retried_follower),
        cmocka_unit_test(when_nothing_can_be_written_nothing_was_done_for_any),
        cmocka_unit_test(who_comes_while_the_leader_reads_waits_for_the_next_reading),
        cmocka_unit_test(reads_are_passed_over_and_see_what_was_written),
        cmocka_unit_test(few_go_together_on_a_large_value),
        cmocka_unit_test(conditions_are_looked_at_one_by_one_and_written_as_one),
        cmocka_unit_test(a_key_that_is_not_there_expires_for_nobody),
        cmocka_unit_test(who_changes_nothing_is_told_so_when_the_others_are_written),
        cmocka_unit_test(who_pops_goes_with_who_pushes),
        cmocka_unit_test(a_condition_that_does_not_hold_is_read_once_for_all),
        cmocka_unit_test(those_that_wait_go_together_where_one_owner_is_enough_to_read),
        cmocka_unit_test(scripts_that_wait_at_a_single_node_are_one_write),
        cmocka_unit_test(a_versioned_field_write_in_a_batch_keeps_siblings_and_gets_its_context),
        cmocka_unit_test(the_line_goes_on_behind_one_that_ends_as_it_begins),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
