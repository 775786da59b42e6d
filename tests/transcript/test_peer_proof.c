/* Both ends of a link prove the cluster's secret before anything else (core/peer_proof.h). The shard is B, so A dials
 * it, it dials C, and it knocks at A. */
#include "core_harness.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum opening { ACCEPTED, ACCEPTED_BULK, ACCEPTED_KNOCK, DIALED, KNOCKING, OPENING_COUNT };

static struct rig *new_rig(void) {
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true, .self = 1});
    rig->shows_links = true;
    rig->shows_gossip = true;
    return rig;
}

static char peer_of_opening(enum opening opening) {
    return opening == DIALED || opening == ACCEPTED_KNOCK ? 'C' : 'A';
}

/* Returns a link on which both HELLOs have been sent. */
static struct fake_link *open_link(struct rig *rig, enum opening opening) {
    const char peer = peer_of_opening(opening);
    struct message_hello hello = rig_hello(rig, peer, 0, opening == ACCEPTED_BULK);
    hello.is_knock = opening == ACCEPTED_KNOCK;
    struct fake_link *link = opening >= DIALED ? link_connects(rig, peer) : link_accepts(rig, peer, 0, hello.is_bulk);
    link_opens(rig, link, &hello);
    rig_forget(rig);
    return link;
}

static void send_frame(struct rig *rig, struct fake_link *link, uint8_t kind, struct view body) {
    struct buffer bytes = {0};
    frame_end_with(&bytes, frame_begin(&bytes, kind), body);
    link_sends(rig, link, buffer_view(&bytes));
    buffer_release(&bytes);
}

static void send_proof(struct rig *rig, struct fake_link *link, struct proof proof) {
    send_frame(rig, link, MESSAGE_PROOF, view_of(&proof, sizeof(proof)));
}

static void send_state(struct rig *rig, struct fake_link *link) {
    const struct message_hello hello = rig_hello(rig, link->peer, 0, link->is_bulk);
    struct buffer bytes = {0};
    message_encode_state(&bytes, &hello);
    link_sends(rig, link, buffer_view(&bytes));
    buffer_release(&bytes);
}

static enum peer_refusal refusal_of(const struct rig *rig, char peer) {
    return peer_recent_refusal(rig->shard, (struct member_index){(uint16_t)(peer - 'A')});
}

/* The shard rejects the proof, and ignores even the right one afterwards. */
static void expect_rejection(struct rig *rig, struct fake_link *link) {
    says(rig, link->peer == 'A' ? "other secret A" : "other secret C",
         link->peer == 'C' ? "C: wrong proof"
         : link->is_bulk   ? "A bulk: wrong proof"
                           : "A: wrong proof");
    send_proof(rig, link, link_proof(link, &rig->secrets));
    send_state(rig, link);
    says_nothing(rig);
    assert_int_equal(lanes_reachable_members(rig->shard), 1);
    assert_int_equal(refusal_of(rig, link->peer), REFUSAL_OTHER_SECRET);
}

static void another_secret_is_rejected_on_every_kind_of_link(void **state) {
    (void)state;
    for (enum opening opening = 0; opening < OPENING_COUNT; opening++) {
        struct rig *rig = new_rig();
        struct token_secrets other = rig->secrets;
        other.current.bytes[15] ^= 1;
        struct fake_link *link = open_link(rig, opening);
        send_proof(rig, link, link_proof(link, &other));
        assert_int_equal(link->link->state, LINK_AWAITS_PROOF);
        expect_rejection(rig, link);
        assert_true(link->is_accepted || link->shard_proof.size == 0);
        rig_free(rig);
    }
}

static void no_other_message_is_taken_before_the_proof(void **state) {
    (void)state;
    for (enum opening opening = 0; opening < OPENING_COUNT; opening++) {
        struct rig *rig = new_rig();
        struct fake_link *link = open_link(rig, opening);
        send_state(rig, link);
        says(rig, "refused: the peer sent a message before it had proved the cluster secret", "closes ...");
        assert_int_equal(lanes_reachable_members(rig->shard), 1);
        rig_free(rig);
    }
}

static void an_empty_proof_is_rejected(void **state) {
    (void)state;
    struct rig *rig = new_rig();
    struct fake_link *link = open_link(rig, ACCEPTED);
    send_frame(rig, link, MESSAGE_PROOF, VIEW(""));
    expect_rejection(rig, link);
    rig_free(rig);
}

static void a_recorded_proof_is_rejected(void **state) {
    (void)state;
    struct rig *rig = new_rig();
    const struct proof recorded = link_proof(open_link(rig, ACCEPTED), &rig->secrets);
    struct fake_link *link = open_link(rig, ACCEPTED);
    send_proof(rig, link, recorded);
    expect_rejection(rig, link);
    rig_free(rig);
}

static void a_proof_in_the_wrong_role_is_rejected(void **state) {
    (void)state;
    struct rig *rig = new_rig();
    struct fake_link *link = open_link(rig, ACCEPTED);
    send_frame(rig, link, MESSAGE_PROOF, link->shard_proof);
    expect_rejection(rig, link);
    link = open_link(rig, ACCEPTED);
    send_proof(rig, link, proof_make(&rig->secrets, PROOF_OF_ACCEPTOR, link->shard_hello, link->peer_hello));
    expect_rejection(rig, link);
    rig_free(rig);
}

/* A process that has taken over a member's address could otherwise pass the dialer's proof on to a third node. */
static void a_hello_for_another_node_gets_no_proof(void **state) {
    (void)state;
    struct rig *rig = new_rig();
    struct message_hello hello = rig_hello(rig, 'A', 0, false);
    hello.to = rig->ids[2];
    struct fake_link *link = link_accepts(rig, 'A', 0, false);
    link_opens(rig, link, &hello);
    says(rig, "refused: the peer expected a different node at this address", "closes A");
    assert_int_equal(link->shard_proof.size, 0);
    rig_free(rig);
}

static void the_previous_secret_is_accepted(void **state) {
    (void)state;
    struct rig *rig = new_rig();
    struct token_secrets other = rig->secrets;
    other.current.bytes[0] ^= 1;
    rig->shard->options.secrets.previous = other.current;
    rig->shard->options.secrets.has_previous = true;
    for (enum opening opening = ACCEPTED; opening <= DIALED; opening += DIALED) {
        struct fake_link *link = open_link(rig, opening);
        send_proof(rig, link, link_proof(link, &other));
        assert_int_equal(link->link->state, LINK_GREETING);
    }
    rig_free(rig);
}

static void a_dialer_learns_that_its_own_proof_was_rejected(void **state) {
    (void)state;
    struct rig *rig = new_rig();
    struct fake_link *link = open_link(rig, DIALED);
    send_proof(rig, link, link_proof(link, &rig->secrets));
    send_frame(rig, link, MESSAGE_WRONG_PROOF, VIEW(""));
    says(rig, "other secret C", "closes C...");
    assert_int_equal(refusal_of(rig, 'C'), REFUSAL_OTHER_SECRET);
    rig->is_away[2] = false;
    pass_ms(rig, 60);
    assert_int_equal(refusal_of(rig, 'C'), REFUSAL_NONE);
    rig_forget(rig);
    rig_free(rig);
}

static void a_long_message_before_the_proof_is_not_buffered(void **state) {
    (void)state;
    static const uint8_t zeros[8192];
    struct rig *rig = new_rig();
    struct fake_link *link = open_link(rig, ACCEPTED);
    struct buffer bytes = {0};
    frame_end_with(&bytes, frame_begin(&bytes, MESSAGE_PROOF), view_of(zeros, sizeof(zeros)));
    link_sends(rig, link, view_slice(buffer_view(&bytes), 0, sizeof(zeros) / 2));
    says(rig, "refused: the connection did not start with a handshake", "closes A");
    buffer_release(&bytes);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(another_secret_is_rejected_on_every_kind_of_link),
        cmocka_unit_test(no_other_message_is_taken_before_the_proof),
        cmocka_unit_test(an_empty_proof_is_rejected),
        cmocka_unit_test(a_recorded_proof_is_rejected),
        cmocka_unit_test(a_proof_in_the_wrong_role_is_rejected),
        cmocka_unit_test(a_hello_for_another_node_gets_no_proof),
        cmocka_unit_test(the_previous_secret_is_accepted),
        cmocka_unit_test(a_dialer_learns_that_its_own_proof_was_rejected),
        cmocka_unit_test(a_long_message_before_the_proof_is_not_buffered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
