/* Membership Paxos (members/membership/council.h). A voter that may have forgotten its votes abstains, also after a
 * restart. A voter finishes a vote that its proposer has left open. */
#include "core_harness.h"
#include "links/lane.h"
#include "members/membership/council.h"
#include "members/membership/roster.h"
#include "shared/shard_state.h"

/* The version that was kept with the log. */
static uint64_t abstains_below(const struct rig *rig) {
    struct consensus_state kept;
    assert_true(buffer_size(&rig->disk.membership) > 0);
    assert_true(consensus_state_read(buffer_view(&rig->disk.promise), &kept));
    assert_true(kept.promised.counter == 0 && kept.accepted.counter == 0 && kept.entry.size == 0);
    return kept.version;
}

static void comes_up(struct rig *rig, uint32_t member) {
    rig->is_away[member] = false;
    pass_ms(rig, 2500);
    assert_true(peer_first_is_up(rig->shard, (struct member_index){(uint16_t)member}));
}

static void send_word(struct rig *rig, char peer, struct consensus_word word) {
    struct buffer frames = {0};
    word.version = roster_version(rig->shard);
    message_encode_consensus(&frames, &word);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
    disk_done(rig);
}

static void promises_barrier(struct rig *rig, char peer, uint64_t counter) {
    send_word(rig, peer, (struct consensus_word){.kind = MESSAGE_CONSENSUS_PROMISE, .ballot = {.counter = counter}});
}

static void a_new_store_abstains_until_all_have_greeted_it_and_promised(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.log_is_new = true, .stays_alone = true});
    pass_ms(rig, 500);
    assert_int_equal(abstains_below(rig), COUNCIL_ABSTAINS_FROM_ALL);
    comes_up(rig, 1);
    assert_int_equal(abstains_below(rig), COUNCIL_ABSTAINS_FROM_ALL);
    comes_up(rig, 2);
    promises_barrier(rig, 'B', 1);
    assert_true(rig->shard->council->paxos.is_wiped);
    promises_barrier(rig, 'C', 1);
    assert_int_equal(abstains_below(rig), ring_version(rig->ring)); /* nothing that it may have forgotten counts */
    rig_free(rig);
}

static void while_an_entry_is_chosen_it_abstains_from_that(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.log_is_new = true, .stays_alone = true});
    rig->hello_agreeing = true; /* it may have voted for it */
    comes_up(rig, 1);
    comes_up(rig, 2);
    promises_barrier(rig, 'B', 1);
    assert_true(rig->shard->council->paxos.is_wiped);
    promises_barrier(rig, 'C', 1);
    assert_int_equal(abstains_below(rig), ring_version(rig->ring) + 1);
    rig_free(rig);
}

/* Seed 12200959: what the first start had kept of the log made the second one trust itself. */
static void started_again_it_abstains_still(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.log_is_new = true, .stays_alone = true});
    struct buffer promise = {0};
    pass_ms(rig, 500);
    buffer_append_view(&promise, buffer_view(&rig->disk.promise));
    rig_free(rig);
    rig = rig_new((struct rig_options){.promise = buffer_view(&promise), .stays_alone = true});
    assert_true(rig->shard->council->paxos.is_wiped);
    assert_false(roster_has_heard(rig->shard));
    comes_up(rig, 1);
    assert_true(roster_has_heard(rig->shard));
    assert_true(rig->shard->council->paxos.is_wiped);
    comes_up(rig, 2);
    promises_barrier(rig, 'B', 1);
    assert_true(rig->shard->council->paxos.is_wiped);
    promises_barrier(rig, 'C', 1);
    assert_false(rig->shard->council->paxos.is_wiped);
    buffer_release(&promise);
    rig_free(rig);
}

static struct rig *wiped_and_greeted(void) {
    struct rig *rig = rig_new((struct rig_options){.log_is_new = true, .stays_alone = true});
    comes_up(rig, 1);
    comes_up(rig, 2);
    return rig;
}

/* The ACCEPT reached this node before it lost its disk, and C only after C's handshake. */
static void it_abstains_from_an_entry_that_was_accepted_after_the_handshakes(void **state) {
    (void)state;
    struct rig *rig = wiped_and_greeted();
    const struct ballot late = {4, rig->ids[1], 1};
    send_word(rig, 'C', (struct consensus_word){.kind = MESSAGE_CONSENSUS_REFUSED, .ballot = late});
    pass_ms(rig, 300);
    promises_barrier(rig, 'B', 5);
    send_word(rig, 'C',
              (struct consensus_word){
                  .kind = MESSAGE_CONSENSUS_PROMISE, .ballot = {.counter = 5}, .accepted = late, .entry = VIEW("x")});
    assert_int_equal(abstains_below(rig), ring_version(rig->ring) + 1);
    rig_free(rig);
}

/* An ACCEPT of the ballot that C has promised may be on its way to B. */
static void a_refused_barrier_is_raised_at_every_member(void **state) {
    (void)state;
    struct rig *rig = wiped_and_greeted();
    promises_barrier(rig, 'B', 1);
    send_word(rig, 'C', (struct consensus_word){.kind = MESSAGE_CONSENSUS_REFUSED, .ballot = {4, rig->ids[2], 1}});
    pass_ms(rig, 300);
    promises_barrier(rig, 'C', 5);
    promises_barrier(rig, 'B', 1);
    assert_int_equal(abstains_below(rig), COUNCIL_ABSTAINS_FROM_ALL);
    promises_barrier(rig, 'B', 5);
    assert_int_equal(abstains_below(rig), ring_version(rig->ring));
    rig_free(rig);
}

static void a_barrier_stops_a_late_accept_without_a_write_to_disk(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    send_word(rig, 'C', (struct consensus_word){.kind = MESSAGE_CONSENSUS_PREPARE, .ballot = {.counter = 5}});
    send_word(
        rig, 'B',
        (struct consensus_word){.kind = MESSAGE_CONSENSUS_ACCEPT, .ballot = {4, rig->ids[1], 1}, .entry = VIEW("x")});
    says(rig, "C: promise", "B: ballot refused");
    assert_false(council_is_agreeing(rig->shard));
    assert_int_equal(buffer_size(&rig->disk.promise), 0);
    rig_free(rig);
}

/* B may have counted a majority and answered its operator before it died. */
static void a_voter_finishes_the_entry_of_a_proposer_that_has_died(void **state) {
    (void)state;
    struct rig *proposer = rig_new((struct rig_options){.self = 1});
    struct rig *rig = rig_new((struct rig_options){0});
    const struct consensus_proposer *own = &rig->shard->council->paxos.machine.proposer;
    const uint64_t version = roster_version(rig->shard);
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(rig->ids[2], id);
    client(proposer, "GRAMME.MEMBERS CHANGE WEIGHT %s 2", id);
    assert_true(proposer->shard->council->is_proposing);
    send_word(rig, 'B',
              (struct consensus_word){.kind = MESSAGE_CONSENSUS_ACCEPT,
                                      .ballot = {1, rig->ids[1], 1},
                                      .entry = blob_view(&proposer->shard->council->entry)});
    peer_dies(rig, 'B');
    pass_ms(rig, 1500);
    assert_int_equal(own->phase, CONSENSUS_IDLE);
    for (int turn = 0; turn < 50 && own->phase == CONSENSUS_IDLE; turn++) {
        pass_ms(rig, 100);
    }
    assert_int_equal(own->phase, CONSENSUS_PREPARING);
    send_word(rig, 'C', (struct consensus_word){.kind = MESSAGE_CONSENSUS_PROMISE, .ballot = own->ballot});
    send_word(rig, 'C', (struct consensus_word){.kind = MESSAGE_CONSENSUS_ACCEPTED, .ballot = own->ballot});
    assert_int_equal(roster_version(rig->shard), version + 1);
    rig_free(proposer);
    rig_free(rig);
}

static void a_proposer_finds_its_entry_behind_a_later_one(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    struct rig *other = rig_new((struct rig_options){.self = 1});
    const uint64_t version = roster_version(rig->shard);
    struct buffer frames = {0};
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(rig->ids[2], id);
    client(rig, "GRAMME.MEMBERS CHANGE WEIGHT %s 2", id);
    assert_true(roster_chosen(other->shard, blob_view(&rig->shard->council->entry)));
    assert_true(council_propose(other->shard, &(struct membership_event){.kind = MEMBERSHIP_ABORT}, 1));
    buffer_set(&frames, blob_view(&other->shard->council->entry));
    assert_true(roster_chosen(other->shard, buffer_view(&frames)));
    buffer_clear(&frames);
    roster_tell(other->shard, &frames, version);
    peer_sends(rig, 'B', 0, false, &frames);
    disk_done(rig);
    assert_int_equal(roster_version(rig->shard), version + 2);
    assert_true(was_said(rig, "client: OK"));
    buffer_release(&frames);
    rig_free(other);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_store_abstains_until_all_have_greeted_it_and_promised),
        cmocka_unit_test(it_abstains_from_an_entry_that_was_accepted_after_the_handshakes),
        cmocka_unit_test(a_refused_barrier_is_raised_at_every_member),
        cmocka_unit_test(a_barrier_stops_a_late_accept_without_a_write_to_disk),
        cmocka_unit_test(while_an_entry_is_chosen_it_abstains_from_that),
        cmocka_unit_test(started_again_it_abstains_still),
        cmocka_unit_test(a_voter_finishes_the_entry_of_a_proposer_that_has_died),
        cmocka_unit_test(a_proposer_finds_its_entry_behind_a_later_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
