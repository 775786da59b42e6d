/* A coordinator that needs a long catch-up forwards the key's requests meanwhile (routing/delegation.h). */
#include "coordinator/coordinator_state.h"
#include "core_group.h"
#include "links/lane.h"
#include "routing/relay_state.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "wire/catch_up_message.h"

enum { ITEMS = 60 };

/* k is a list of the numbers below ITEMS. Its coordinator A was wiped, has got one part of it from B, and gets no more
 * until the test lets it. */
static struct group *group_with_a_lagging_coordinator(void) {
    struct group *group = group_new((struct rig_options){0});
    for (int item = 0; item < ITEMS; item++) {
        assert_int_equal(group_ask(group, 'A', "RPUSH k %d", item)[0], ':');
    }
    group_wipe(group, 'A');
    group->holds[MESSAGE_CATCH_UP_ANSWER] = true;
    client(group_rig(group, 'A'), "LLEN k");
    group_run(group, 30);
    assert_null(last_reply(group_rig(group, 'A'), 0));
    group_deliver(group, 'A', MESSAGE_CATCH_UP_ANSWER);
    assert_string_equal(group_reply(group, 'A', 0), ":60");
    return group;
}

static bool delegates(const struct group *group) {
    return group_rig(group, 'A')->shard->coordinator->delegations.size > 0;
}

static void finish_catch_up(struct group *group) {
    assert_false(group_agree(group, "k", 'A', 'B'));
    group->holds[MESSAGE_CATCH_UP_ANSWER] = false;
    group_run(group, 2 * HEARTBEAT_MS);
    assert_true(group_agree(group, "k", 'A', 'B'));
}

static void commands_succeed_in_order_during_the_catch_up(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    struct rig *a = group_rig(group, 'A');
    expect(group, 'C', "LPOP k", "0");
    expect(group, 'A', "EVAL return(redis.call('lpop',KEYS[1])) 1 k", "1");
    expect(group, 'B', "EXPIRE k 100", ":1");
    client_of(a, 1, "RPUSH k x*70000");
    client_of(a, 2, "RPUSH k y");
    assert_string_equal(group_reply(group, 'A', 2), ":60");
    assert_true(was_said(a, "B: operation") && !was_said(a, "bulk: operation"));
    expect(group, 'A', "LRANGE k -3 -1", "[59, x*70000, y]");

    finish_catch_up(group);
    assert_false(delegates(group));
    expect(group, 'A', "LPOP k", "2");
    assert_false(was_said(a, "operation"));
    group_free(group);
}

static void the_wait_before_a_delegation_counts_towards_the_time_limit(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    for (int item = 0; item < ITEMS; item++) {
        assert_int_equal(group_ask(group, 'A', "RPUSH k %d", item)[0], ':');
    }
    group_wipe(group, 'A');
    group->holds[MESSAGE_CATCH_UP_ANSWER] = group->holds[MESSAGE_RESULT] = true;
    const struct shard *shard = group_rig(group, 'A')->shard;
    client(group_rig(group, 'A'), "LLEN k");
    const struct instant began = shard_now(shard);
    group_run(group, 30);
    group_deliver(group, 'A', MESSAGE_CATCH_UP_ANSWER);
    group_run(group, 30);
    assert_true(delegates(group));
    const struct relay *relay = CONTAINER_OF(list_first(&shard->router->active), struct relay, active);
    assert_int_equal(relay->operation.first_try.ns, began.ns);
    group_free(group);
}

static void the_delegate_reads_the_siblings_of_a_field(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    for (int field = 0; field < ITEMS; field++) {
        assert_string_equal(group_ask(group, 'A', "HSET k %d value", field), ":1");
    }
    group_wipe(group, 'A');
    group->holds[MESSAGE_CATCH_UP_ANSWER] = true;
    client(group_rig(group, 'A'), "GRAMME.HGET k 7");
    group_run(group, 30);
    group_deliver(group, 'A', MESSAGE_CATCH_UP_ANSWER);
    assert_non_null(strstr(group_reply(group, 'A', 0), ", value]"));
    assert_true(delegates(group));
    group_free(group);
}

static void a_transaction_locks_all_keys_of_the_partition_at_the_delegate(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    struct rig *c = group_rig(group, 'C');
    rig_key_beside(c, "j", "k");
    rig_key(c, "far", "CAB");
    expect(group, 'C', "LMOVE k j LEFT LEFT", "0");
    assert_true(was_said(group_rig(group, 'B'), "C: group of"));
    expect(group, 'C', "LMOVE k far LEFT LEFT", "1");
    group_run(group, 2 * HEARTBEAT_MS); /* j is taken back, and must be delegated again */
    expect(group, 'C', "LMOVE j k LEFT LEFT", "0");
    finish_catch_up(group);
    assert_false(delegates(group));
    expect(group, 'C', "LMOVE k j LEFT LEFT", "0");
    group_free(group);
}

static void the_key_is_taken_back_only_after_all_forwarded_writes(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    struct rig *a = group_rig(group, 'A');
    group->holds[MESSAGE_OPERATION] = true;
    client_of(a, 1, "LPOP k");
    finish_catch_up(group);
    client_of(a, 2, "LPOP k");
    group_run(group, 10);
    assert_null(last_reply(a, 2));
    group->holds[MESSAGE_OPERATION] = false;
    assert_string_equal(group_reply(group, 'A', 1), "0");
    assert_string_equal(group_reply(group, 'A', 2), "1");
    assert_false(delegates(group));
    assert_int_equal(group_rig(group, 'B')->shard->load.locks, 0);
    group_free(group);
}

/* C's transaction has locked the key at B through A, and its commit goes straight to B. */
static void the_key_is_taken_back_only_after_a_transaction_has_committed(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    struct rig *a = group_rig(group, 'A');
    struct rig *b = group_rig(group, 'B');
    struct rig *c = group_rig(group, 'C');
    rig_key(c, "far", "CAB");
    group->holds[MESSAGE_OPERATION] = true;
    client_of(c, 1, "EVAL return(redis.call('lpop',KEYS[2])) 2 far k");
    group_deliver(group, 'A', MESSAGE_OPERATION);
    group_deliver(group, 'B', MESSAGE_OPERATION);
    assert_int_equal(b->shard->load.locks, 1);
    finish_catch_up(group);
    group_deliver(group, 'B', MESSAGE_OPERATION); /* A's barrier */
    client_of(a, 2, "LPOP k");
    group_run(group, 10);
    assert_null(last_reply(a, 2));
    group->holds[MESSAGE_OPERATION] = false;
    assert_string_equal(group_reply(group, 'C', 1), "0");
    assert_string_equal(group_reply(group, 'A', 2), "1");
    group_free(group);
}

static void an_item_that_the_delegate_has_leased_stays_leased(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    struct rig *c = group_rig(group, 'C');
    group->holds[MESSAGE_OPERATION] = true;
    client(c, "BLPOP k 0");
    group_deliver(group, 'A', MESSAGE_OPERATION);
    group_deliver(group, 'B', MESSAGE_OPERATION);
    assert_true(was_said(c, "gramme.take"));
    c->sent_count = 0; /* the removal is lost */
    group->holds[MESSAGE_OPERATION] = false;
    finish_catch_up(group);
    assert_false(delegates(group));
    expect(group, 'A', "LPOP k", "1");
    group_free(group);
}

/* Both clients have the first session of their nodes. */
static void blocked_clients_of_two_nodes_do_not_displace_each_other(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    expect(group, 'A', "LTRIM k 1 0", "OK");
    client(group_rig(group, 'B'), "BLPOP k 0");
    client(group_rig(group, 'C'), "BLPOP k 0");
    group_run(group, 10);
    assert_true(delegates(group));
    expect(group, 'A', "RPUSH k x y", ":2");
    assert_non_null(strstr(group_reply(group, 'B', 0), ", x]"));
    assert_non_null(strstr(group_reply(group, 'C', 0), ", y]"));
    group_free(group);
}

static void another_replica_takes_over_from_a_delegate_that_fails(void **state) {
    (void)state;
    struct group *group = group_with_a_lagging_coordinator();
    expect(group, 'A', "LPOP k", "0");
    group_disconnect(group, 'B', "AC");
    expect(group, 'A', "LPOP k", "1");
    assert_true(was_said(group_rig(group, 'A'), "C: operation"));
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_succeed_in_order_during_the_catch_up),
        cmocka_unit_test(the_wait_before_a_delegation_counts_towards_the_time_limit),
        cmocka_unit_test(the_delegate_reads_the_siblings_of_a_field),
        cmocka_unit_test(a_transaction_locks_all_keys_of_the_partition_at_the_delegate),
        cmocka_unit_test(the_key_is_taken_back_only_after_all_forwarded_writes),
        cmocka_unit_test(the_key_is_taken_back_only_after_a_transaction_has_committed),
        cmocka_unit_test(an_item_that_the_delegate_has_leased_stays_leased),
        cmocka_unit_test(blocked_clients_of_two_nodes_do_not_displace_each_other),
        cmocka_unit_test(another_replica_takes_over_from_a_delegate_that_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
