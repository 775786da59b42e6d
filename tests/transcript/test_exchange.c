/* Rounds of exchange: who hears what of whose roots, and when that makes a meeting (repair/exchange.h). The shard
 * begins with C, and B with the shard; all three own everything, and hold nothing. */
#include "core_harness.h"
#include "links/lane.h"
#include "repair/filling.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/hash_tree.h"
#include "shared/shard_state.h"
#include "wire/repair/exchange_message.h"

enum { PARTITIONS_OF_ALL = 256 };

static struct rig *rig_in_round(void) {
    struct rig *rig = rig_new((struct rig_options){.exchange_period_ms = 20000});
    pass_ms(rig, 4000); /* all trees are known, and a round has begun */
    assert_int_equal(rig->shard->trees->count[TREE_IN_DOUBT], 0);
    assert_in_range(rig->shard->informed->rounds, 1, 2);
    rig_forget(rig);
    return rig;
}

static void summary_from(struct rig *rig, char peer, enum exchange_message_kind kind,
                         const struct message_summary *summary) {
    struct buffer frames = {0};
    message_encode_summary(&frames, kind, summary);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

/* The same as the shard said last, as one says who answers it. */
static struct message_summary answer_to(const struct rig *rig) {
    struct message_summary answer = rig->last_summary;
    answer.your_losses = rig->last_summary.losses;
    answer.your_turns = rig->last_summary.turns;
    answer.losses = 40;
    answer.turns = 50;
    return answer;
}

static uint8_t met_with(const struct rig *rig, uint16_t partition) {
    return rig->shard->informed->met_with[partition];
}

static uint8_t bit_of(const struct rig *rig, char peer, uint16_t partition) {
    const struct member_index *list = ring_preference(rig->ring, (struct partition){partition});
    uint8_t place = 0;
    while (list[place].value != peer - 'A') {
        place++;
    }
    return (uint8_t)(1u << place);
}

static void equal_nodes_exchange_three_words(void **state) {
    (void)state;
    struct rig *rig = rig_in_round();
    struct message_summary answer = answer_to(rig);
    summary_from(rig, 'C', MESSAGE_SUMMARY_ANSWER, &answer);
    says(rig, "C: all same");
    assert_int_equal(met_with(rig, 0), bit_of(rig, 'A', 0) | bit_of(rig, 'C', 0));
    assert_int_equal(informed_count(rig->shard), 0);
    struct message_summary begun = {.ring = answer.ring, .roots = answer.roots, .losses = 3, .turns = 4};
    summary_from(rig, 'B', MESSAGE_SUMMARY, &begun);
    says(rig, "B: summary answer");
    assert_int_equal(rig->last_summary.your_losses, 3);
    assert_int_equal(rig->last_summary.your_turns, 4);
    assert_int_equal(informed_count(rig->shard), 0); /* B has not heard of our losses yet */
    answer = answer_to(rig);
    summary_from(rig, 'B', MESSAGE_ALL_SAME, &answer);
    says_nothing(rig);
    assert_int_equal(informed_count(rig->shard), PARTITIONS_OF_ALL);
    rig_free(rig);
}

static void what_was_said_before_a_loss_is_no_meeting(void **state) {
    (void)state;
    for (int is_ours = 0; is_ours < 2; is_ours++) {
        struct rig *rig = rig_in_round();
        struct message_summary answer = answer_to(rig);
        char peer = is_ours == 1 ? 'C' : 'B';
        if (peer == 'B') {
            summary_from(rig, 'B', MESSAGE_SUMMARY, &answer);
            rig_forget(rig);
            answer = answer_to(rig);
        }
        replica_lost(rig->shard, (struct partition){1});
        summary_from(rig, peer, is_ours == 1 ? MESSAGE_SUMMARY_ANSWER : MESSAGE_ALL_SAME, &answer);
        assert_int_equal(met_with(rig, 0), 0);
        rig_free(rig);
    }
}

static void a_tree_that_was_not_compared_was_not_met(void **state) {
    (void)state;
    struct rig *rig = rig_in_round();
    struct message_summary answer = answer_to(rig);
    summary_from(rig, 'B', MESSAGE_SUMMARY, &answer);
    rig_forget(rig);
    answer = answer_to(rig);
    trees_doubt(rig->shard, (struct partition){1});
    pass_ms(rig, 100); /* and it is known again */
    assert_non_null(trees_known(rig->shard, (struct partition){1}));
    summary_from(rig, 'B', MESSAGE_ALL_SAME, &answer);
    assert_int_equal(met_with(rig, 0), 0);
    assert_int_equal(met_with(rig, 1), 0);
    rig_free(rig);
}

static void nodes_that_differ_go_into_it(void **state) {
    (void)state;
    struct rig *rig = rig_in_round();
    struct message_summary answer = answer_to(rig);
    answer.roots.low++;
    summary_from(rig, 'C', MESSAGE_SUMMARY_ANSWER, &answer);
    says(rig, "C: roots of 256, knowing of 40 losses");
    assert_int_equal(met_with(rig, 0), 0);
    rig_free(rig);
}

static void roots_of_one_who_has_not_heard_of_a_loss_are_no_meeting(void **state) {
    (void)state;
    struct rig *rig = rig_in_round();
    replica_lost(rig->shard, (struct partition){1});
    for (uint32_t heard = 0; heard < 2; heard++) {
        struct message_roots head = {.ring = ring_digest(rig->ring), .your_losses = heard};
        struct buffer frames = {0};
        size_t begun = message_begin_roots(&frames, &head);
        message_add_root(&frames, &(struct exchange_root){.partition = {0}, .root = (struct digest){0}});
        frame_end(&frames, begun);
        peer_sends(rig, 'B', 0, false, &frames);
        buffer_release(&frames);
        assert_int_equal(met_with(rig, 0) != 0, heard == 1);
    }
    rig_free(rig);
}

static void root_from(struct rig *rig, char peer, struct partition partition, struct digest digest) {
    struct message_roots head = {.ring = ring_digest(rig->ring), .losses = 7};
    struct buffer frames = {0};
    size_t begun = message_begin_roots(&frames, &head);
    message_add_root(&frames, &(struct exchange_root){.partition = partition, .root = digest});
    frame_end(&frames, begun);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void who_has_nothing_of_a_partition_is_told_the_root_and_fills_itself(void **state) {
    (void)state;
    struct rig *rig = rig_in_round();
    struct partition partition = rig_partition(rig, "k");
    root_from(rig, 'B', partition, (struct digest){1, 2});
    says_nothing(rig);
    assert_true(filling_is_wanted(rig->shard, partition));
    rig_free(rig);
    rig = rig_in_round();
    peer_puts(rig, 'B', "k", "b1=v", PUT_REPAIR);
    disk_done(rig);
    rig_forget(rig);
    root_from(rig, 'B', partition, (struct digest){0});
    says(rig, "B: roots of 1, knowing of 7 losses"); /* and no tree */
    assert_false(filling_is_wanted(rig->shard, partition));
    rig_free(rig);
}

static void the_root_is_the_sum_of_the_segments(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.exchange_period_ms = 20000});
    struct partition partition = rig_partition(rig, "k");
    pass_ms(rig, 4000);
    peer_puts(rig, 'B', "k", "b1=v", PUT_REPAIR);
    disk_done(rig);
    assert_int_equal(met_with(rig, partition.value), 0);
    root_from(rig, 'B', partition, trees_known(rig->shard, partition)->sum);
    assert_int_not_equal(met_with(rig, partition.value), 0);
    rig_free(rig);
}

enum { NEXT_BEAT_MS = HEARTBEAT_MS + 10, LONG_MS = 3600000 };

static void meets(struct rig *rig, char peer) {
    struct message_summary answer = answer_to(rig);
    summary_from(rig, peer, MESSAGE_SUMMARY_ANSWER, &answer);
}

/* No period ends in this test: an eighth of it is over seven minutes. */
static void who_starts_meets_all_as_soon_as_its_data_is_read(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.exchange_period_ms = LONG_MS, .holds_scans = true});
    pass_ms(rig, 5000);
    says_nothing(rig);
    rig->holds_scans = false;
    while (rig->shard->trees->count[TREE_IN_DOUBT] > 0) {
        says_nothing(rig);
        pass_ms(rig, HEARTBEAT_MS);
    }
    pass_ms(rig, NEXT_BEAT_MS);
    says(rig, "B: summary", "C: summary"); /* though B begins with this node in other rounds */
    assert_int_equal(rig->shard->informed->rounds, 1);
    meets(rig, 'B');
    meets(rig, 'C');
    says(rig, "B: all same", "C: all same");
    assert_int_equal(informed_count(rig->shard), PARTITIONS_OF_ALL);
    pass_ms(rig, 5000);
    says_nothing(rig);
    rig_free(rig);
}

static void who_comes_into_reach_later_is_met_at_once(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.exchange_period_ms = LONG_MS});
    peer_dies(rig, 'B');
    pass_ms(rig, 5000);
    says(rig, "C: summary");
    meets(rig, 'C');
    says(rig, "C: all same");
    assert_int_equal(informed_count(rig->shard), 0);
    peer_returns(rig, 'B');
    pass_ms(rig, REDIAL_MOST_MS + NEXT_BEAT_MS);
    says(rig, "B: summary", "C: summary");
    meets(rig, 'B');
    says(rig, "B: all same");
    assert_int_equal(informed_count(rig->shard), PARTITIONS_OF_ALL);
    peer_dies(rig, 'B');
    peer_returns(rig, 'B');
    pass_ms(rig, 5000);
    says_nothing(rig); /* they met */
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_nodes_exchange_three_words),
        cmocka_unit_test(what_was_said_before_a_loss_is_no_meeting),
        cmocka_unit_test(a_tree_that_was_not_compared_was_not_met),
        cmocka_unit_test(nodes_that_differ_go_into_it),
        cmocka_unit_test(roots_of_one_who_has_not_heard_of_a_loss_are_no_meeting),
        cmocka_unit_test(who_has_nothing_of_a_partition_is_told_the_root_and_fills_itself),
        cmocka_unit_test(the_root_is_the_sum_of_the_segments),
        cmocka_unit_test(who_starts_meets_all_as_soon_as_its_data_is_read),
        cmocka_unit_test(who_comes_into_reach_later_is_met_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
