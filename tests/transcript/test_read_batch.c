/* Batched reads. Verdicts are written as "0+ 2-": the key at index 0 is confirmed, and the key at index 2 is not. */
#include "core_harness.h"

#include "coordinator/coordinator_state.h"
#include "members/membership/roster.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "wire/operations/compare_message.h"

static struct rig *rig_with_keys(struct rig_options options) {
    struct rig *rig = rig_new(options);
    rig_key_beside(rig, "l", "k");
    rig_key_beside(rig, "m", "k");
    rig_key_beside(rig, "none", "k");
    disk_holds(rig, "k", "b1=x");
    disk_holds(rig, "l", "b1=y");
    disk_holds(rig, "m", "b1=z");

    return rig;
}

/* Only the leader pairs with any other replica. */
static struct rig *leader_with_keys(struct rig_options options) {
    struct rig *rig = rig_with_keys(options);
    client(rig, "GET k");
    says(rig, "client: x");
    rig->holds_acks = true;
    return rig;
}

static struct rig *rig_with_batch(struct rig_options options) {
    struct rig *rig = leader_with_keys(options);
    client(rig, "MGET k l m none");
    says(rig, "B: compare k l m none");
    return rig;
}

static void give_verdicts(struct rig *rig, char peer, const char *text) {
    struct message_compared message = {.batch = rig->last_batch};
    struct buffer frames = {0};
    for (size_t at = 0; at < strlen(text); at += 3) {
        message.verdicts[message.count++] = (struct compare_verdict){(uint8_t)(text[at] - '0'), text[at + 1] == '+'};
    }
    message_encode_compared(&frames, &message);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void free_idle_rig(struct rig *rig) {
    assert_true(rig->shard->load.requests == 0 && rig->shard->load.bytes == 0);
    assert_true(list_empty(&rig->shard->coordinator->read_batches.all));
    rig_free(rig);
}

/* ---- the coordinator ---- */

static void one_message_confirms_all_keys(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){0});
    give_verdicts(rig, 'B', "0+ 1+ 2+ 3+");
    says(rig, "client: [x, y, z, (nil)]");
    assert_int_equal(rig->shard->coordinator->reads, 1 + 4);
    free_idle_rig(rig);
}

static void an_unconfirmed_key_gets_an_ordinary_read(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){0});
    rig->shows_log = true;
    disk_holds(rig, "l", "b2=new");
    give_verdicts(rig, 'B', "0+ 1- 2+ 3+");
    says(rig, "B: confirm the term");
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    assert_string_equal(last_reply(rig, 0), "[x, new, z, (nil)]");
    free_idle_rig(rig);
}

static void a_replica_counts_only_if_it_was_asked(void **state) {
    (void)state;
    struct rig *rig = leader_with_keys((struct rig_options){.members = 4});
    client(rig, "MGET k l m none");
    says(rig, "B: compare k l m none");
    give_verdicts(rig, 'C', "0+ 1+ 2+ 3+");
    give_verdicts(rig, 'D', "0+ 1+ 2+ 3+");
    give_verdicts(rig, 'B', "3+ 1+ 9+");
    give_verdicts(rig, 'B', "3+ 1+");
    says_nothing(rig);
    give_verdicts(rig, 'B', "0+ 2+");
    says(rig, "client: [x, y, z, (nil)]");
    free_idle_rig(rig);
}

static void keys_are_grouped_by_replica(void **state) {
    (void)state;
    struct rig *rig = leader_with_keys((struct rig_options){.members = 5});
    rig_key(rig, "p", "ACD");
    rig->holds_acks = false;
    client(rig, "GET p");
    rig_forget(rig);
    client(rig, "MGET k p l p");
    says(rig, "B: compare k l", "C: compare p p");
    give_verdicts(rig, 'C', "1+ 3+");
    give_verdicts(rig, 'B', "0+ 2+");
    says(rig, "client: [x, (nil), y, (nil)]");
    free_idle_rig(rig);
}

static void a_batch_hedges_once_and_keeps_the_deadline(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){0});
    uint32_t deadline_ms = rig->shard->options.deadline_ms;
    give_verdicts(rig, 'B', "0+ 3+");
    pass_ms(rig, deadline_ms / 4 - 1);
    says(rig, "C: compare l m");
    give_verdicts(rig, 'C', "1+");
    rig->shows_log = true;
    pass_ms(rig, 1);
    says(rig, "B: confirm the term");
    rig->shows_log = false;
    give_verdicts(rig, 'C', "2+");
    assert_null(last_reply(rig, 0));
    pass_ms(rig, deadline_ms);
    says(rig, "B: operation get m, hopped", "client: -NOQUORUM...");
    free_idle_rig(rig);
}

static void a_batch_does_not_hedge_without_credit(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){0});
    rig->shard->coordinator->hedge_credit = 0;
    pass_ms(rig, rig->shard->options.deadline_ms / 4 - 1);
    says_nothing(rig);
    rig_free(rig);
}

static void the_batch_ends_when_a_replica_is_lost(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){.members = 4});
    give_verdicts(rig, 'B', "1+ 2+ 3+");
    peer_dies(rig, 'B');
    pass_ms(rig, 1);
    says(rig, "C: read k");
    client(rig, "MGET k l m none");
    assert_true(was_said(rig, "C: read none") && !was_said(rig, "compare"));
    rig_free(rig);
}

static void a_new_ring_ends_the_batch(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){.members = 4});
    struct membership log = {0};
    struct buffer events = {0};
    const struct membership_event event = {.kind = MEMBERSHIP_EXCUSE,
                                           .lamport = roster_version(rig->shard) + 1,
                                           .issuer = rig->ids[1],
                                           .member = {.id = rig->ids[3]}};
    assert_int_equal(membership_add(&log, &event), MEMBERSHIP_ADDED);
    membership_encode(&events, &log, roster_version(rig->shard));
    step_begin(rig);
    assert_true(roster_chosen(rig->shard, buffer_view(&events)));
    step_end(rig);
    rig_forget(rig);
    give_verdicts(rig, 'B', "0+ 1+ 2+ 3+");
    says(rig, "B: read k", "B: read l", "B: read m", "B: read none");
    buffer_release(&events);
    membership_release(&log);
    rig_free(rig);
}

static void a_coordinator_that_lost_data_does_not_count_its_copy(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){0});
    replica_lost(rig->shard, rig_partition(rig, "k"));
    give_verdicts(rig, 'B', "0+ 1+ 2+ 3+");
    assert_true(was_said(rig, "B: operation get none") && !was_said(rig, "client"));
    client(rig, "MGET k l m none");
    assert_false(was_said(rig, "compare"));
    rig_free(rig);
}

static void keys_on_disk_and_locked_keys_are_left_out(void **state) {
    (void)state;
    struct rig *rig = leader_with_keys((struct rig_options){0});
    client_of(rig, 1, "APPEND m more");
    rig_forget(rig);
    disk_slow(rig, "l");
    client(rig, "MGET k l m none");
    says(rig, "disk: read l", "disk: read l", "B: compare k none"); /* a real store reads the disk once */
    rig->shows_log = true;
    disk_found(rig, "l");
    says(rig, "B: confirm the term");
    rig_free(rig);
}

static void a_later_write_in_the_pipeline_waits_for_the_batch(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){0});
    rig->holds_acks = false;
    client(rig, "SET k new");
    says_nothing(rig);
    give_verdicts(rig, 'B', "0+ 1+ 2+ 3+");
    says(rig, "client: [x, y, z, (nil)]", "disk: write k...", "client: OK");
    rig_free(rig);
}

static void batched_reads_count_towards_max_requests(void **state) {
    (void)state;
    struct rig *rig = rig_with_batch((struct rig_options){.max_requests = 4});
    peer_operates(rig, 'B', true, "get k");
    assert_true(was_said(rig, "B: result busy"));
    rig_free(rig);
}

/* ---- the replica ---- */

static struct rig *follower_with_keys(struct rig_options options) {
    struct rig *rig = rig_with_keys(options);
    peer_opens_term(rig, 'B', "k");
    return rig;
}

/* B asks which of the four keys have this digest. */
static void peer_compares(struct rig *rig, struct digest digest) {
    static const char *const names[] = {"k", "l", "m", "none"};
    struct compared_key keys[4];
    struct buffer frames = {0};
    for (size_t i = 0; i < 4; i++) {
        keys[i] = (struct compared_key){.index = (uint8_t)i,
                                        .partition = rig_partition(rig, "k"),
                                        .placement_mark = ring_placement_mark(rig->ring, rig_partition(rig, "k")),
                                        .digest = digest,
                                        .key = rig_key_name(rig, names[i])};
    }
    message_encode_compare(&frames, 1, keys, 4);
    peer_sends(rig, 'B', 0, false, &frames);
    buffer_release(&frames);
}

static struct digest digest_of(struct rig *rig, const char *key) {
    struct view object;
    (void)replica_load_bytes(rig->shard, rig_partition(rig, key), rig_key_name(rig, key), &object);
    return replica_digest(rig->shard, object);
}

static void a_replica_confirms_only_what_it_can_read_and_is_equal(void **state) {
    (void)state;
    struct rig *rig = follower_with_keys((struct rig_options){0});
    disk_unreadable(rig, "m");
    peer_compares(rig, digest_of(rig, "k"));
    says(rig, "B: compared 0+ 1- 2- 3-");
    peer_compares(rig, digest_of(rig, "none"));
    says(rig, "B: compared 0- 1- 2- 3+");
    rig_free(rig);
}

static void a_replica_answers_later_for_a_key_on_disk(void **state) {
    (void)state;
    struct rig *rig = follower_with_keys((struct rig_options){0});
    struct digest digest = digest_of(rig, "l");
    disk_slow(rig, "l");
    peer_compares(rig, digest);
    says(rig, "disk: read l", "B: compared 0- 2- 3-");
    disk_found(rig, "l");
    says(rig, "B: compared 1+");
    rig_free(rig);
}

static void a_replica_that_is_catching_up_confirms_nothing(void **state) {
    (void)state;
    struct rig *rig = follower_with_keys((struct rig_options){.is_refilling = true});
    peer_compares(rig, digest_of(rig, "none"));
    says(rig, "B: compared 0- 1- 2- 3-");
    rig_free(rig);
}

static void a_replica_confirms_nothing_to_another_than_its_leader(void **state) {
    (void)state;
    struct rig *rig = rig_with_keys((struct rig_options){0});
    peer_opens_term(rig, 'C', "k");
    peer_compares(rig, digest_of(rig, "k"));
    says(rig, "B: compared 0- 1- 2- 3-");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_message_confirms_all_keys),
        cmocka_unit_test(an_unconfirmed_key_gets_an_ordinary_read),
        cmocka_unit_test(a_replica_counts_only_if_it_was_asked),
        cmocka_unit_test(keys_are_grouped_by_replica),
        cmocka_unit_test(a_batch_hedges_once_and_keeps_the_deadline),
        cmocka_unit_test(a_batch_does_not_hedge_without_credit),
        cmocka_unit_test(the_batch_ends_when_a_replica_is_lost),
        cmocka_unit_test(a_new_ring_ends_the_batch),
        cmocka_unit_test(a_coordinator_that_lost_data_does_not_count_its_copy),
        cmocka_unit_test(keys_on_disk_and_locked_keys_are_left_out),
        cmocka_unit_test(a_later_write_in_the_pipeline_waits_for_the_batch),
        cmocka_unit_test(batched_reads_count_towards_max_requests),
        cmocka_unit_test(a_replica_confirms_only_what_it_can_read_and_is_equal),
        cmocka_unit_test(a_replica_answers_later_for_a_key_on_disk),
        cmocka_unit_test(a_replica_that_is_catching_up_confirms_nothing),
        cmocka_unit_test(a_replica_confirms_nothing_to_another_than_its_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
