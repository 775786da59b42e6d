/* The keys of an atomic batch do not leave a node one by one before the batch is durable
 * (replica/unsynced_batches.h). */
#include "core_group.h"

#include "orset/part.h"
#include "repair/filling.h"
#include "replica/hints/hint_count.h"
#include "shared/shard_state.h"
#include "wire/repair/exchange_message.h"
#include "wire/regions/region_message.h"

static struct rig *with_two_keys(struct rig_options options) {
    struct rig *rig = rig_new_sloppy(options);
    rig_key_beside(rig, "j", "k");
    pass_ms(rig, 4000); /* all Merkle trees are built */
    rig_forget(rig);
    return rig;
}

static void lock_k(struct rig *rig) {
    peer_holds(rig, 'B', "k", 1);
    answer(rig, 'B', "absent");
    rig_forget(rig);
}

/* A has written k as a transfer would, and has sent it to B and C. No disk has it yet. */
static struct rig *as_coordinator(uint32_t members) {
    struct rig *rig = with_two_keys((struct rig_options){.members = members});
    lock_k(rig);
    peer_settles(rig, 'B', "set k v");
    says(rig, "disk: write k a1=v", "B: put k a1=v", "C: put k a1=v");
    return rig;
}

/* A has received k and j from B, and its disk does not have them yet. */
static struct rig *as_replica(void) {
    struct rig *rig = with_two_keys((struct rig_options){0});
    peer_groups(rig, 'B', "k", "b1=v", "j", "b1=w");
    says(rig, "disk: write k b1=v", "disk: write j b1=w");
    return rig;
}

static void is_said_only_after_the_fsync(struct rig *rig, const char *text) {
    pass_ms(rig, 100);
    assert_false(was_said(rig, text));
    disk_done(rig);
    pass_ms(rig, 1);
    assert_true(was_said(rig, text));
}

/* ---- what waits ---- */

static void a_peer_reads_a_key_only_after_the_fsync(void **state) {
    (void)state;
    struct rig *rigs[] = {as_coordinator(3), as_replica()};
    for (size_t i = 0; i < 2; i++) {
        peer_reads_whole(rigs[i], 'C', "k");
        is_said_only_after_the_fsync(rigs[i], "C: object");
        rig_free(rigs[i]);
    }
}

static void a_key_never_leaves_if_the_fsync_fails(void **state) {
    (void)state;
    struct rig *rig = as_coordinator(3);
    peer_reads_whole(rig, 'C', "k");
    disk_fails(rig);
    says_nothing(rig);
    peer_reads_whole(rig, 'C', "k");
    says(rig, "C: failed...");
    rig_free(rig);
}

static void read_repair_waits_but_the_client_does_not(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    client(rig, "GET k");
    answer(rig, 'B', "absent");
    assert_non_null(last_reply(rig, 0));
    is_said_only_after_the_fsync(rig, "B: repair k");
    rig_free(rig);
}

static void a_later_write_waits(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    client(rig, "APPEND k x");
    answer(rig, 'B', "same");
    is_said_only_after_the_fsync(rig, "C: put k");
    rig_free(rig);
}

static void a_late_hint_waits(void **state) {
    (void)state;
    struct rig *rig = as_coordinator(4);
    peer_dies(rig, 'C');
    is_said_only_after_the_fsync(rig, "D: hint");
    rig_free(rig);
}

static void a_lock_waits(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    peer_holds(rig, 'C', "k", 1);
    answer(rig, 'B', "same");
    is_said_only_after_the_fsync(rig, "C: held");
    rig_free(rig);
}

static void a_commit_waits_for_a_batch_that_arrived_under_its_lock(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    lock_k(rig);
    peer_groups(rig, 'C', "k", "c1=x", "j", "c1=y");
    peer_settles(rig, 'B', "set k v");
    is_said_only_after_the_fsync(rig, "B: put k");
    rig_free(rig);
}

static void anti_entropy_waits(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    struct buffer frames = {0};
    struct message_sync question;
    pass_ms(rig, 100);
    message_encode_sync_request(
        &frames,
        &(struct message_sync_request){.id = 1, .partition = rig_partition(rig, "k"), .ring = ring_digest(rig->ring)});
    peer_sends(rig, 'C', 0, false, &frames);
    const struct view asked = rig->sent[rig->sent_count - 1].frame;
    assert_true(message_decode_sync(view_slice(asked, FRAME_HEADER_BYTES, asked.size - FRAME_HEADER_BYTES), &question));
    buffer_clear(&frames);
    message_encode_sync_answer(&frames, &(struct message_sync_answer){.id = question.id, .verdict = SYNC_SEGMENTS});
    peer_sends(rig, 'C', 0, false, &frames);
    buffer_release(&frames);
    is_said_only_after_the_fsync(rig, "C: repair");
    rig_free(rig);
}

static void a_bootstrap_waits(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    struct buffer frames = {0};
    message_encode_fill(&frames, &(struct message_fill){.partition = rig_partition(rig, "k"), .pull = 5});
    peer_sends(rig, 'C', 0, false, &frames);
    buffer_release(&frames);
    is_said_only_after_the_fsync(rig, "parcel");
    rig_free(rig);
}

static void a_catch_up_copies_no_part_of_an_unsynced_write(void **state) {
    (void)state;
    enum { FIELDS = 60 };
    struct group *group = group_new_sloppy((struct rig_options){0});
    struct rig *a = group_rig(group, 'A');
    struct rig *c = group_rig(group, 'C');
    for (int field = 0; field < FIELDS; field++) {
        assert_string_equal(group_ask(group, 'A', "HSETNX k %d v", field), ":1");
    }
    group_disconnect(group, 'B', "C");
    group->stalled_disk = 'A';
    group->holds[MESSAGE_PUT] = true;
    client(a, "MULTI");
    client(a, "HSET k one v");
    client(a, "HSET k two v");
    client(a, "EXEC");
    group_run(group, 5);
    client(c, "HGET k 0");
    group_run(group, 50);
    assert_int_equal(part_count(disk_object(c, "k").collection), FIELDS);
    group->stalled_disk = 0;
    group_run(group, 50);
    assert_int_equal(part_count(disk_object(c, "k").collection), FIELDS + 2);
    group_free(group);
}

/* ---- what does not wait ---- */

static void a_matching_digest_is_confirmed_at_once(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    peer_reads(rig, 'C', "k", "b1=v");
    says(rig, "C: same");
    rig_free(rig);
}

static void a_message_does_not_wait_for_later_batches(void **state) {
    (void)state;
    struct rig *rig = as_replica();
    size_t writes = rig->disk.write_count;
    peer_reads_whole(rig, 'C', "k");
    peer_groups(rig, 'B', "k", "b2=x", "j", "b2=y");
    says(rig, "disk: write k b2=x", "disk: write j b2=y");
    while (writes-- > 0) {
        disk_done_first(rig);
    }
    says(rig, "B: stored", "B: stored", "C: object b1=v");
    peer_reads_whole(rig, 'C', "k");
    says_nothing(rig);
    rig_free(rig);
}

static void a_write_quorum_of_other_nodes_ends_the_wait(void **state) {
    (void)state;
    struct rig *rig = as_coordinator(3);
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    rig_forget(rig);
    peer_reads_whole(rig, 'C', "k");
    says(rig, "C: object a1=v");
    rig_free(rig);
}

/* ---- a node stores all of a batch or none ---- */

static void a_replica_finishes_the_batch_that_fills_its_backlog(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    rig->disk.is_nearly_behind = true;
    peer_groups(rig, 'B', "k", "b1=v", "j", "b1=w");
    says(rig, "disk: write k b1=v", "disk: write j b1=w");
    rig_free(rig);
}

static void a_replica_that_cannot_read_one_key_stores_none(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    disk_unreadable(rig, "j");
    peer_groups(rig, 'B', "k", "b1=v", "j", "b1=w");
    says(rig, "B: failed...", "B: failed...");
    rig_free(rig);
}

static void a_fallback_takes_a_whole_batch_and_hands_it_off_after_the_fsync(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){.members = 4, .self = 3});
    rig->shard->hint_count->held_most = 1;
    peer_groups(rig, 'B', "k", "b1=v", "j", "b1=w");
    says(rig, "disk: write k b1=v for B", "disk: write j b1=w for B");
    peer_groups(rig, 'B', "k", "b2=v", "j", "b2=w");
    says(rig, "B: failed...", "B: failed...");
    is_said_only_after_the_fsync(rig, "B: home");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_peer_reads_a_key_only_after_the_fsync),
        cmocka_unit_test(a_key_never_leaves_if_the_fsync_fails),
        cmocka_unit_test(read_repair_waits_but_the_client_does_not),
        cmocka_unit_test(a_later_write_waits),
        cmocka_unit_test(a_late_hint_waits),
        cmocka_unit_test(a_lock_waits),
        cmocka_unit_test(a_commit_waits_for_a_batch_that_arrived_under_its_lock),
        cmocka_unit_test(anti_entropy_waits),
        cmocka_unit_test(a_bootstrap_waits),
        cmocka_unit_test(a_catch_up_copies_no_part_of_an_unsynced_write),
        cmocka_unit_test(a_matching_digest_is_confirmed_at_once),
        cmocka_unit_test(a_message_does_not_wait_for_later_batches),
        cmocka_unit_test(a_write_quorum_of_other_nodes_ends_the_wait),
        cmocka_unit_test(a_replica_finishes_the_batch_that_fills_its_backlog),
        cmocka_unit_test(a_replica_that_cannot_read_one_key_stores_none),
        cmocka_unit_test(a_fallback_takes_a_whole_batch_and_hands_it_off_after_the_fsync),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
