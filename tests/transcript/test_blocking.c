/* Blocking pops that meet other commands on their list (queues/waits.h). */
#include "core_harness.h"
#include "links/lane.h"
#include "shared/shard_state.h"

static struct rig *rig_with_three_items(void) {
    struct rig *rig = rig_new((struct rig_options){.has_tiny_nodes = true});
    client(rig, "RPUSH k x y z");
    rig_forget(rig);
    return rig;
}

static void a_blocking_pop_behind_an_lset_gets_the_new_item(void **state) {
    (void)state;
    struct rig *rig = rig_with_three_items();
    rig->holds_acks = true;
    client_of(rig, 1, "LSET k 0 w");
    client(rig, "BLPOP k 0");
    says_nothing(rig);
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    assert_true(was_said(rig, "client 1: OK"));
    assert_true(was_said(rig, ", w]"));
    rig_free(rig);
}

/* Each has the next one woken, thousands within one step. */
static void a_push_passes_many_who_waited_and_have_gone(void **state) {
    enum { GONE = 10000 };
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 1, .replicas = 1});
    rig->disk.writes_at_once = true;
    for (int i = 0; i < GONE; i++) {
        client_of(rig, 1, "BLPOP k 0");
        assembly_close(&rig->assembly, rig->sessions[1], rig->moment);
        rig->sessions[1] = NULL;
    }
    client_of(rig, 1, "BLPOP k 0");
    client(rig, "RPUSH k x");
    pass_ms(rig, 50);
    assert_true(was_said(rig, "client 1: [k") && was_said(rig, ", x]"));
    rig_forget(rig);
    rig_free(rig);
}

/* The mover's wait times out, and it finds the list empty. The push is written before the mover goes back to sleep, so
 * the mover is told at once that there is an item. It has not moved that item yet. */
static void a_push_is_answered_after_the_move_of_a_client_that_asked_again(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "ABC");
    client(rig, "BLMOVE k j LEFT LEFT 0");
    rig->holds_acks = true;
    pass_ms(rig, rig->shard->options.deadline_ms / 2);
    client_of(rig, 1, "RPUSH k x");
    for (int turn = 0; turn < 100 && !was_said(rig, "client 1: "); turn++) {
        peer_acks(rig, 'B');
        pass_ms(rig, 1);
    }
    assert_true(was_said(rig, "client 1: :1"));
    assert_true(was_said(rig, "client: x"));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_blocking_pop_behind_an_lset_gets_the_new_item),
        cmocka_unit_test(a_push_passes_many_who_waited_and_have_gone),
        cmocka_unit_test(a_push_is_answered_after_the_move_of_a_client_that_asked_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
