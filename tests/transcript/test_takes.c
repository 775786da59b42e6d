/* An item that BLPOP was offered goes to nobody else, whatever becomes of its removal (queues/item_leases.h). */
#include "core_harness.h"
#include "links/lane.h"
#include "queues/item_leases.h"
#include "shared/shard_state.h"

/* All that was asked from the `from`th question on, and what follows from that. */
static void answer_from(struct rig *rig, size_t from) {
    for (size_t i = from; i < rig->asked_count; i++) {
        if (!rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        }
        disk_done(rig);
    }
}

/* ---- at the client's node ---- */

/* B has offered x, and the client has it, though B may never have heard that it is to go. With W=1, no
 * inquiry can settle that. */
static struct rig *rig_with_a_take_in_doubt(void) {
    struct rig *rig = rig_new((struct rig_options){.members = 4, .write_quorum = 1});
    rig_key(rig, "j", "BCD");
    client(rig, "BLPOP j 0");
    answer(rig, 'B', "done, replies *2\r\n$1\r\np\r\n$1\r\nx\r\n");
    answer(rig, 'B', "indoubt");
    rig_forget(rig);
    return rig;
}

static bool takes_with_the_next_beat(struct rig *rig) {
    rig_forget(rig);
    pass_ms(rig, HEARTBEAT_MS);
    return was_said(rig, "gramme.take");
}

static void an_item_that_was_given_in_doubt_is_taken_until_it_is_gone(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_take_in_doubt();
    answer(rig, 'B', "busy");
    assert_true(was_said(rig, ", x]"));
    assert_true(takes_with_the_next_beat(rig));
    assert_false(takes_with_the_next_beat(rig)); /* one at a time */
    answer(rig, 'B', "busy");
    assert_true(takes_with_the_next_beat(rig));
    rig_forget(rig);
    answer(rig, 'B', "done, replies :1\r\n");
    says_nothing(rig);
    assert_false(takes_with_the_next_beat(rig));
    rig_free(rig);
}

static void the_second_try_ends_the_doubt(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_take_in_doubt();
    answer(rig, 'B', "done, replies :0\r\n");
    assert_true(was_said(rig, ", x]"));
    assert_false(takes_with_the_next_beat(rig));
    rig_free(rig);
}

static void nobody_asks_again_when_the_reservation_is_over(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_take_in_doubt();
    answer(rig, 'B', "indoubt");
    int tries = 0;
    for (; takes_with_the_next_beat(rig) && tries < 1000; tries++) {
        answer(rig, 'B', "busy");
    }
    assert_in_range(tries, ITEM_LEASE_MS / HEARTBEAT_MS - 1, ITEM_LEASE_MS / HEARTBEAT_MS);
    rig_free(rig);
}

static void an_item_that_was_not_given_is_not_taken_later(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    rig_key(rig, "j", "BCD");
    client(rig, "BLPOP j 0");
    answer(rig, 'B', "done, replies *2\r\n$1\r\np\r\n$1\r\nx\r\n");
    answer(rig, 'B', "busy");
    answer(rig, 'B', "busy");
    answer(rig, 'B', "done, replies :1\r\n"); /* it is given back */
    assert_true(was_said(rig, "client: -BUSY"));
    assert_false(takes_with_the_next_beat(rig));
    rig_free(rig);
}

/* ---- at the list's first owner ---- */

static struct rig *rig_with_three_items(bool has_tiny_nodes) {
    struct rig *rig = rig_new((struct rig_options){.has_tiny_nodes = has_tiny_nodes});
    client(rig, "RPUSH k x y z");
    answer_from(rig, 0);
    client(rig, "LLEN k");
    answer_from(rig, 0);
    rig->asked_count = 0;
    rig_forget(rig);
    return rig;
}

static void an_item_stays_reserved_when_its_removal_is_refused(void **state) {
    (void)state;
    struct rig *rig = rig_with_three_items(false);
    client(rig, "BLPOP k 0");
    answer(rig, 'B', "same"); /* the offer */
    client_of(rig, 1, "LPOP k");
    rig->disk.is_behind = true;
    answer(rig, 'B', "same");
    rig->disk.is_behind = false;
    answer_from(rig, 0);
    assert_true(was_said(rig, ", x]") && was_said(rig, "client 1: y"));
    rig_free(rig);
}

static void so_does_one_of_a_large_list(void **state) {
    (void)state;
    struct rig *rig = rig_with_three_items(true);
    client(rig, "BLPOP k 0");
    answer(rig, 'B', "same"); /* the offer */
    client_of(rig, 1, "LPOP k");
    answer(rig, 'B', "failed");
    answer(rig, 'C', "failed");
    answer_from(rig, 0);
    assert_true(was_said(rig, ", x]") && was_said(rig, "client 1: y"));
    rig_free(rig);
}

/* The transaction locks the list after x is offered, and before x is taken. */
static void a_transaction_leaves_an_item_that_is_leased(void **state) {
    (void)state;
    struct rig *rig = rig_with_three_items(true);
    rig_key_beside(rig, "j", "k");
    client(rig, "BLPOP k 0");
    client_of(rig, 1, "LMOVE k j LEFT LEFT");
    answer_from(rig, 0);
    assert_true(was_said(rig, ", x]") && was_said(rig, "client 1: y"));
    rig_free(rig);
}

static void a_blocking_pop_behind_an_lset_gets_the_new_item(void **state) {
    (void)state;
    struct rig *rig = rig_with_three_items(true);
    client_of(rig, 1, "LSET k 0 w");
    client(rig, "BLPOP k 0");
    answer_from(rig, 0);
    assert_true(was_said(rig, "client 1: OK"));
    assert_true(was_said(rig, ", w]"));
    rig_free(rig);
}

static void a_reservation_that_nobody_ends_is_forgotten(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    item_leases_grant(rig->shard, VIEW("k"), VIEW("p"));
    pass_ms(rig, ITEM_LEASE_MS - HEARTBEAT_MS);
    assert_int_equal(rig->shard->item_leases->granted.size, 1);
    pass_ms(rig, 2 * HEARTBEAT_MS);
    assert_int_equal(rig->shard->item_leases->granted.size, 0);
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
    answer_from(rig, 0);
    size_t offer = rig->asked_count;
    pass_ms(rig, rig->shard->options.deadline_ms / 2);
    client_of(rig, 1, "RPUSH k x");
    give_answer(rig, &rig->asked[offer], "same");
    /* Newest first, so that the push overtakes the mover's question. */
    for (int turn = 0; turn < 100 && !was_said(rig, "client 1: "); turn++) {
        size_t next = rig->asked_count;
        while (next > 0 && rig->asked[next - 1].is_answered) {
            next--;
        }
        if (next > 0) {
            give_answer(rig, &rig->asked[next - 1], rig->asked[next - 1].kind == MESSAGE_READ ? "same" : "stored");
        }
        disk_done(rig);
        pass_ms(rig, 1);
    }
    assert_true(was_said(rig, "client 1: :1"));
    assert_true(was_said(rig, "client: x"));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_item_that_was_given_in_doubt_is_taken_until_it_is_gone),
        cmocka_unit_test(the_second_try_ends_the_doubt),
        cmocka_unit_test(nobody_asks_again_when_the_reservation_is_over),
        cmocka_unit_test(an_item_that_was_not_given_is_not_taken_later),
        cmocka_unit_test(an_item_stays_reserved_when_its_removal_is_refused),
        cmocka_unit_test(so_does_one_of_a_large_list),
        cmocka_unit_test(a_transaction_leaves_an_item_that_is_leased),
        cmocka_unit_test(a_blocking_pop_behind_an_lset_gets_the_new_item),
        cmocka_unit_test(a_reservation_that_nobody_ends_is_forgotten),
        cmocka_unit_test(a_push_passes_many_who_waited_and_have_gone),
        cmocka_unit_test(a_push_is_answered_after_the_move_of_a_client_that_asked_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
