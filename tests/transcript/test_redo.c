/* The commit across partitions: the transaction, the keepers of its redo record, and the holders of its locks
 * (transactions/commit/redo.h, replica/redo_log.h, coordinator/writes/merge_write.h). */
#include "core_group.h"

#include "links/lane.h"
#include "orset/part.h"
#include "replica/label.h"
#include "replica/redo_log.h"
#include "shared/shard_state.h"
#include "transactions/commit/redo.h"
#include "wire/operations/operation_message.h"
#include "wire/repair/catch_up_message.h"
#include "wire/transactions/group_message.h"

/* A keeper replays a record that it has had for this long. */
enum { PATIENCE_MS = 2000 };

/* A coordinates k, and B coordinates j. */
static struct rig *with_two_partitions(void) {
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    return rig;
}

static size_t records_at(const struct rig *rig) {
    return rig->shard->redo_log->by_id.size;
}

/* ---- the transaction ---- */

static struct rig *with_both_keys_locked(struct rig *rig) {
    client(rig, "MULTI");
    client(rig, "APPEND k y");
    client(rig, "APPEND j w");
    client(rig, "EXEC");
    answer(rig, 'B', "absent");
    rig_forget(rig);
    answer(rig, 'B', "held b1=v, next b2");
    return rig;
}

/* The transaction has sent its record to A and B. */
static struct rig *with_record_sent(void) {
    struct rig *rig = with_two_partitions();
    (void)with_both_keys_locked(rig);
    says(rig, "disk: write redo record", "B: operation store-redo k, hopped");
    return rig;
}

/* k is durable at W, and B has been sent the delta of j. */
static struct rig *with_one_key_written(void) {
    struct rig *rig = with_record_sent();
    disk_done(rig);
    answer(rig, 'B', "done");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    says_nothing(rig);
    return rig;
}

static void no_key_is_written_before_w_nodes_have_the_record(void **state) {
    (void)state;
    struct rig *rig = with_record_sent();
    answer(rig, 'B', "done");
    says_nothing(rig);
    disk_done(rig);
    says(rig, "disk: write k a1=y", "B: put k a1=y", "B: operation merge j, hopped", "C: put k a1=y");
    rig_free(rig);
}

static void a_keeper_that_fails_is_replaced(void **state) {
    (void)state;
    struct rig *rig = with_record_sent();
    disk_done(rig);
    answer(rig, 'B', "noreplicas");
    says(rig, "C: operation store-redo k, hopped");
    answer(rig, 'C', "done");
    assert_true(was_said(rig, "disk: write k a1=y"));
    rig_free(rig);
}

static void a_merge_that_fails_is_repeated(void **state) {
    (void)state;
    static const char *const failures[] = {"unchanged", "noreplicas", "indoubt", "busy"};
    for (size_t i = 0; i < sizeof(failures) / sizeof(*failures); i++) {
        struct rig *rig = with_one_key_written();
        answer(rig, 'B', failures[i]);
        pass_ms(rig, 200);
        assert_true(was_said(rig, "operation merge j"));
        assert_int_equal(records_at(rig), 1);
        answer(rig, was_said(rig, "B: operation merge j") ? 'B' : 'C', "done");
        assert_true(was_said(rig, "disk: remove redo record"));
        assert_string_equal(last_reply(rig, 0), "[:1, :2]");
        rig_free(rig);
    }
}

static void the_record_stays_until_every_delta_is_durable(void **state) {
    (void)state;
    struct rig *rig = with_one_key_written();
    peer_dies(rig, 'B');
    pass_ms(rig, 200);
    says(rig, "C: operation merge j, hopped");
    answer(rig, 'C', "indoubt");
    pass_ms(rig, 200);
    says(rig, "C: operation merge j, hopped");
    answer(rig, 'C', "done");
    says(rig, "disk: remove redo record", "client: [:1, :2]");
    rig_free(rig);
}

static void a_transaction_that_is_in_doubt_is_still_finished(void **state) {
    (void)state;
    struct rig *rig = with_record_sent();
    disk_done(rig);
    for (int i = 0; i < 50 && last_reply(rig, 0) == NULL; i++) {
        pass_ms(rig, 100);
    }
    assert_non_null(strstr(last_reply(rig, 0), "-INDOUBT"));
    assert_true(was_said(rig, "B: operation settle j as it is, decided")); /* B must not use the dot b2 again */
    assert_false(was_said(rig, "disk: write k"));
    for (int i = 0; i < 50 && !was_said(rig, "B: operation merge j"); i++) {
        rig->asked_count = 0;
        pass_ms(rig, 100);
        disk_done(rig);
        for (size_t at = 0, count = rig->asked_count; at < count; at++) {
            give_answer(rig, &rig->asked[at], "done");
        }
    }
    assert_true(was_said(rig, "disk: write k a1=y"));
    assert_true(was_said(rig, "B: operation merge j"));
    rig_free(rig);
}

static void a_refused_merge_does_not_wait_for_slower_ones(void **state) {
    (void)state;
    struct rig *rig = with_record_sent();
    disk_done(rig);
    answer(rig, 'B', "done");
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    rig_forget(rig);
    answer(rig, 'B', "noreplicas"); /* k is still waiting for the disk */
    says(rig, "C: operation merge j, hopped");
    answer(rig, 'C', "done");
    disk_done(rig);
    assert_false(was_said(rig, "merge"));
    assert_true(was_said(rig, "B: operation settle j as it is, decided, written"));
    assert_non_null(last_reply(rig, 0));
    rig_free(rig);
}

static void no_record_is_stored_when_the_locks_are_about_to_expire(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    client(rig, "EVAL return(redis.call('append',KEYS[1],'y')+redis.call('append',KEYS[2],'w')) 2 k j");
    answer(rig, 'B', "absent");
    pass_ms(rig, 3950);
    rig_forget(rig);
    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation settle j as it is, hopped", "client: -BUSY timed out...");
    rig_free(rig);
}

/* ---- a keeper ---- */

static void send_operation(struct rig *rig, struct fake_link *link, const struct operation *operation) {
    const struct message_operation message = {
        .request = 77,
        .hopped = true,
        .placement_mark = ring_placement_mark(rig->ring, ring_partition_of_key(rig->ring, operation->key)),
        .sent = rig->moment.now,
        .operation = *operation,
    };
    struct buffer frames = {0};
    message_encode_operation(&frames, &message);
    link_sends(rig, link, buffer_view(&frames));
    buffer_release(&frames);
}

static struct redo_header header_of(uint32_t piece_count, uint64_t label) {
    return (struct redo_header){.id = {9, 1}, .piece_count = piece_count, .label = label, .write_quorum = 2};
}

/* C sends a piece of a record that writes c1=x to k and c1=y to j. If there are two pieces, each has one key. */
static void c_stores_piece(struct rig *rig, struct redo_header header, uint32_t index) {
    struct buffer entries = {0};
    struct buffer piece = {0};
    for (uint32_t i = index; i < (header.piece_count == 1 ? 2 : index + 1); i++) {
        const struct redo_entry entry = {.key = rig_key_name(rig, i == 0 ? "k" : "j"),
                                         .delta = notation_object_bytes(&rig->notation, i == 0 ? "c1=x" : "c1=y")};
        redo_entry_add(&entries, &entry);
    }
    redo_piece_encode(&piece, &(struct redo_piece){header, index, buffer_view(&entries)});
    send_operation(rig, rig_link(rig, 'C', 0, false),
                   &(struct operation){.kind = OPERATION_REDO,
                                       .key = rig_key_name(rig, "k"),
                                       .value = buffer_view(&piece),
                                       .target = rig->ids[0],
                                       .deadline_ms = 1000});
    buffer_release(&entries);
    buffer_release(&piece);
}

static struct rig *with_kept_record(void) {
    struct rig *rig = with_two_partitions();
    c_stores_piece(rig, header_of(1, LABEL_FIRST), 0);
    says(rig, "disk: write redo record");
    disk_done(rig);
    says(rig, "C: result done");
    return rig;
}

static void replay_runs_to_its_end(struct rig *rig) {
    says(rig, "disk: write redo record", "B: operation store-redo k, hopped");
    disk_done(rig);
    says_nothing(rig); /* C may have stored the record nowhere else */
    answer(rig, 'B', "done");
    says(rig, "disk: write k c1=x", "B: put k c1=x", "B: operation merge j, hopped");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says_nothing(rig);
    answer(rig, 'B', "done");
    says(rig, "disk: remove redo record", "B: operation drop-redo k, hopped");
    assert_int_equal(records_at(rig), 0);
}

static void a_keeper_replays_when_the_transactions_node_is_lost(void **state) {
    (void)state;
    struct rig *rig = with_kept_record();
    peer_dies(rig, 'C');
    replay_runs_to_its_end(rig);
    rig_free(rig);
}

static void a_keeper_replays_a_record_that_is_not_dropped_in_time(void **state) {
    (void)state;
    struct rig *rig = with_kept_record();
    pass_ms(rig, PATIENCE_MS - 100);
    says_nothing(rig);
    pass_ms(rig, 150);
    says(rig, "disk: write redo record", "B: operation store-redo k, hopped");
    rig_free(rig);
}

static void a_record_that_lacks_a_piece_is_deleted_without_a_replay(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    c_stores_piece(rig, header_of(2, LABEL_FIRST), 0);
    disk_done(rig);
    says(rig, "disk: write redo record", "C: result unchanged");
    peer_dies(rig, 'C');
    assert_false(was_said(rig, "B: "));
    assert_int_equal(records_at(rig), 0);
    rig_free(rig);
}

static void a_piece_that_the_disk_refused_does_not_complete_its_record(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    c_stores_piece(rig, header_of(2, LABEL_FIRST), 0);
    disk_done(rig);
    rig_forget(rig);
    rig->disk.is_behind = true;
    c_stores_piece(rig, header_of(2, LABEL_FIRST), 1);
    says(rig, "disk: refuses write redo record", "C: result noreplicas");
    rig->disk.is_behind = false;
    c_stores_piece(rig, header_of(2, LABEL_FIRST), 0);
    disk_done(rig);
    says(rig, "disk: write redo record", "C: result unchanged");
    c_stores_piece(rig, header_of(2, LABEL_FIRST), 1);
    disk_done(rig);
    says(rig, "disk: write redo record", "C: result done");
    rig_free(rig);
}

static void a_record_from_a_process_that_has_ended_is_refused(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    rig->shard->peers[2].run++; /* as after a handshake on another connection */
    c_stores_piece(rig, header_of(1, LABEL_FIRST), 0);
    assert_false(was_said(rig, "disk: "));
    assert_int_equal(records_at(rig), 0);
    rig_free(rig);
}

/* ---- the garbage-collection epoch ---- */

static void others_agree_on_epoch(struct rig *rig, uint64_t number) {
    peer_fence(rig, 'B', number, number, 0);
    peer_fence(rig, 'C', number, number, 0);
    pass_ms(rig, 500);
}

static void a_record_holds_back_the_epoch_even_at_a_node_that_has_drained_it(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    peer_fence(rig, 'B', 2, 1, 1);
    pass_ms(rig, 500);
    disk_done(rig);
    assert_int_equal(rig->shard->fence->drained, 2);
    c_stores_piece(rig, header_of(1, 1), 0);
    disk_done(rig);
    says(rig, "disk: write redo record", "C: result done");
    others_agree_on_epoch(rig, 2);
    assert_int_equal(rig->shard->label->passed, 1);
    step_begin(rig);
    redo_log_drop(rig->shard, header_of(1, 1).id);
    step_end(rig);
    others_agree_on_epoch(rig, 2);
    assert_int_equal(rig->shard->label->passed, 2);
    rig_free(rig);
}

static void c_merges(struct rig *rig, const char *key, const char *delta, struct hybrid_time locked_at) {
    const uint64_t label = htole64(LABEL_FIRST);
    send_operation(rig, rig_link(rig, 'C', 0, false),
                   &(struct operation){.kind = OPERATION_MERGE,
                                       .key = rig_key_name(rig, key),
                                       .value = notation_object_bytes(&rig->notation, delta),
                                       .context = view_of(&label, sizeof(label)),
                                       .merge.locked_at = locked_at.value,
                                       .deadline_ms = 1000});
}

static void nothing_is_taken_from_before_an_epoch_that_has_passed(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    peer_fence(rig, 'B', 2, 2, 2);
    c_stores_piece(rig, header_of(1, 1), 0);
    says(rig, "C: result refused...");
    c_merges(rig, "k", "c1=x", (struct hybrid_time){0});
    says(rig, "C: result done");
    rig_free(rig);
}

/* ---- a key's coordinator ---- */

static void a_delta_that_is_here_already_is_still_written_to_w_nodes(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    disk_holds(rig, "k", "c1=x");
    c_merges(rig, "k", "c1=x", (struct hybrid_time){0});
    says(rig, "disk: write k c1=x", "B: put k c1=x", "C: put k c1=x");
    disk_done(rig);
    says_nothing(rig);
    answer(rig, 'B', "stored");
    says(rig, "C: result done");
    rig_free(rig);
}

static void a_delta_from_before_a_flush_is_done_without_a_write(void **state) {
    (void)state;
    struct rig *rig = with_two_partitions();
    peer_fence_flushed(rig, 'B', 0);
    rig_forget(rig);
    c_merges(rig, "k", "c1=x@-1000", (struct hybrid_time){0});
    says(rig, "C: result done");
    rig_free(rig);
}

/* A has written k as a1, and has locked it for a transaction of B, whose write will be a2. */
static struct rig *with_lock_for_b(void) {
    struct rig *rig = with_two_partitions();
    client_writes(rig, 0, "SET k v");
    disk_done(rig);
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    peer_holds(rig, 'B', "k", 1);
    rig_forget(rig);
    answer(rig, 'B', "same");
    says(rig, "B: held a1=v, next a2");
    return rig;
}

static void a_lock_that_expires_gives_up_its_dots(void **state) {
    (void)state;
    struct rig *rig = with_lock_for_b();
    pass_ms(rig, 1400);
    client_writes(rig, 0, "SET k w");
    assert_true(was_said(rig, "disk: write k aa1=w"));
    rig_free(rig);
}

static void a_lock_that_is_released_before_any_record_keeps_its_actor(void **state) {
    (void)state;
    struct rig *rig = with_lock_for_b();
    peer_settles(rig, 'B', "leave k");
    client_writes(rig, 0, "SET k w");
    assert_true(was_said(rig, "disk: write k a2=w"));
    rig_free(rig);
}

static void the_lock_of_a_lost_transaction_waits_for_its_delta(void **state) {
    (void)state;
    struct rig *rig = with_lock_for_b();
    client(rig, "APPEND k z");
    peer_dies(rig, 'B');
    says_nothing(rig);
    c_merges(rig, "k", "a2=w", rig->holds[0].stamp.time);
    disk_done(rig);
    answer(rig, 'C', "stored");
    for (int i = 0; i < 2 && !was_said(rig, "disk: write k aa1=wz"); i++) {
        answer(rig, 'C', was_said(rig, "C: read k") ? "same" : "stored");
        disk_done(rig);
    }
    assert_true(was_said(rig, "disk: write k aa1=wz"));
    rig_free(rig);
}

static void a_replay_ends_the_lock_only_when_w_nodes_have_the_delta(void **state) {
    (void)state;
    struct rig *rig = with_lock_for_b();
    c_merges(rig, "k", "a2=w", rig->holds[0].stamp.time);
    disk_done(rig);
    rig->asked_count = 0;
    assert_int_equal(rig->shard->load.locks, 1);
    c_merges(rig, "k", "a2=w", rig->holds[0].stamp.time);
    disk_done(rig);
    answer(rig, 'B', "failed");
    answer(rig, 'C', "failed");
    assert_true(was_said(rig, "C: result indoubt"));
    assert_int_equal(rig->shard->load.locks, 1);
    c_merges(rig, "k", "a2=w", rig->holds[0].stamp.time);
    disk_done(rig);
    answer(rig, 'C', "stored");
    assert_int_equal(rig->shard->load.locks, 0);
    rig_free(rig);
}

static void a_lock_ends_at_once_when_another_coordinator_has_written_its_delta(void **state) {
    (void)state;
    struct rig *rig = with_lock_for_b();
    struct buffer parts = {0};
    settle_add(&parts, &(struct settle_part){.hold = rig->holds[0].hold, .key = rig_key_name(rig, "k")});
    send_operation(rig, rig_link(rig, 'B', 0, false),
                   &(struct operation){.kind = OPERATION_SETTLE,
                                       .settle = {.is_decided = true, .is_written = true},
                                       .key = rig_key_name(rig, "k"),
                                       .value = buffer_view(&parts),
                                       .target = rig->ids[0],
                                       .deadline_ms = 1000});
    client_writes(rig, 0, "SET k w");
    assert_true(was_said(rig, "disk: write k aa1=w"));
    buffer_release(&parts);
    rig_free(rig);
}

static void a_delta_is_not_written_under_another_lock(void **state) {
    (void)state;
    struct rig *rig = with_lock_for_b();
    rig->holds[0].stamp.dot.actor++; /* as if an earlier process had granted a lock with the same id */
    peer_settles(rig, 'B', "set k w");
    says(rig, "B: result unchanged");
    rig_free(rig);
}

/* ---- RENAME of a large collection ---- */

enum { FIELDS = 60 };

/* A coordinates the source and runs the RENAME. B coordinates the destination. */
static struct group *group_with_source(void) {
    struct group *group = group_new_sloppy((struct rig_options){0});
    for (uint32_t i = 0; i < group->count; i++) {
        rig_key(group->rigs[i], "from", "ABC");
        rig_key(group->rigs[i], "to", "BCA");
    }
    for (int field = 0; field < FIELDS; field++) {
        assert_string_equal(group_ask(group, 'A', "HSETNX from %d v", field), ":1");
    }
    return group;
}

/* Lets A's operations through one at a time, until A has sent one that is printed with that text. */
static void rename_until(struct group *group, const char *text) {
    struct rig *a = group_rig(group, 'A');
    group->holds[MESSAGE_OPERATION] = true;
    rig_forget(a);
    client(a, "RENAME from to");
    for (int turn = 0; turn < 2000 && !was_said(a, text); turn++) {
        size_t at = 0;
        while (at < a->sent_count && a->sent[at].kind != MESSAGE_OPERATION) {
            at++;
        }
        if (at < a->sent_count) {
            group_deliver(group, a->sent[at].peer, MESSAGE_OPERATION);
        } else {
            group_run(group, 1);
        }
    }
    assert_true(was_said(a, text));
}

static void run_until_no_record_is_left(struct group *group) {
    size_t records = 1;
    for (int turn = 0; turn < 300 && records > 0; turn++) {
        group_run(group, 100);
        records = 0;
        for (uint32_t i = 0; i < group->count; i++) {
            records += records_at(group->rigs[i]);
        }
    }
    assert_int_equal(records, 0);
}

static void a_replay_keeps_the_source_if_the_destination_was_never_written(void **state) {
    (void)state;
    struct group *group = group_with_source();
    rename_until(group, ", decided");
    group_lose(group, 'B');
    group->holds[MESSAGE_OPERATION] = false;
    group_disconnect(group, 'A', "B");
    group_run(group, 400);
    expect(group, 'B', "HSETNX to other 1", ":1"); /* this write must not be taken for the transfer's */
    group_connect(group, 'A', "B");
    run_until_no_record_is_left(group);
    expect(group, 'C', "HLEN from", ":60");
    expect(group, 'C', "HLEN to", ":1");
    group_free(group);
}

static void a_replay_deletes_the_source_if_the_destination_was_written(void **state) {
    (void)state;
    struct group *group = group_with_source();
    rename_until(group, ", decided");
    group->held_for = 'A';
    group->holds[MESSAGE_OPERATION] = false;
    group_run(group, 10);
    assert_int_equal(part_count(disk_object(group_rig(group, 'C'), "from").collection), FIELDS);
    group_disconnect(group, 'A', "BC");
    for (int turn = 0; turn < 50 && records_at(group_rig(group, 'B')) > 0; turn++) {
        group_run(group, 100);
    }
    expect(group, 'C', "HLEN from", ":0");
    expect(group, 'C', "HLEN to", ":60");
    group_free(group);
}

/* A crash of B would otherwise leave C with the elements that it had fetched by then. */
static void no_part_of_the_destination_is_copied_before_it_is_durable(void **state) {
    (void)state;
    struct group *group = group_with_source();
    struct rig *c = group_rig(group, 'C');
    rename_until(group, ", decided");
    group->stalled_disk = 'B';
    group->holds[MESSAGE_OPERATION] = false;
    group->holds[MESSAGE_PUT] = true;
    group_run(group, 10);
    group_disconnect(group, 'A', "C");
    client_of(c, 1, "HGET to 0");
    group_run(group, 50);
    assert_int_equal(buffer_size(&disk_record(&c->disk, rig_key_name(c, "to"))->bytes), 0);
    group->stalled_disk = 0;
    group_run(group, 100);
    assert_int_equal(part_count(disk_object(c, "to").collection), FIELDS);
    group_free(group);
}

/* The source is then the only complete copy of the elements. */
static void a_replay_keeps_the_source_if_the_only_copy_of_the_destination_is_lost(void **state) {
    (void)state;
    struct group *group = group_with_source();
    struct rig *c = group_rig(group, 'C');
    rename_until(group, ", decided");
    group->holds[MESSAGE_OPERATION] = false;
    group->holds[MESSAGE_PUT] = true;
    group->holds[MESSAGE_GROUP] = true;
    group->holds[MESSAGE_CATCH_UP] = true;
    group_run(group, 10);
    group_disconnect(group, 'A', "C");
    client_of(c, 1, "HGET to 0");
    group_run(group, 10);
    while (part_count(disk_object(c, "to").collection) == 0) {
        group_deliver(group, 'B', MESSAGE_CATCH_UP);
        group_run(group, 1);
    }
    group_wipe(group, 'B');
    memset(group->holds, 0, sizeof(group->holds));
    group_connect(group, 'A', "C");
    run_until_no_record_is_left(group);
    assert_in_range(part_count(disk_object(c, "to").collection), 1, FIELDS - 1);
    expect(group, 'C', "HLEN from", ":60");
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_key_is_written_before_w_nodes_have_the_record),
        cmocka_unit_test(a_keeper_that_fails_is_replaced),
        cmocka_unit_test(a_merge_that_fails_is_repeated),
        cmocka_unit_test(the_record_stays_until_every_delta_is_durable),
        cmocka_unit_test(a_transaction_that_is_in_doubt_is_still_finished),
        cmocka_unit_test(a_keeper_replays_when_the_transactions_node_is_lost),
        cmocka_unit_test(a_keeper_replays_a_record_that_is_not_dropped_in_time),
        cmocka_unit_test(a_record_that_lacks_a_piece_is_deleted_without_a_replay),
        cmocka_unit_test(a_piece_that_the_disk_refused_does_not_complete_its_record),
        cmocka_unit_test(a_record_from_a_process_that_has_ended_is_refused),
        cmocka_unit_test(a_record_holds_back_the_epoch_even_at_a_node_that_has_drained_it),
        cmocka_unit_test(nothing_is_taken_from_before_an_epoch_that_has_passed),
        cmocka_unit_test(a_delta_that_is_here_already_is_still_written_to_w_nodes),
        cmocka_unit_test(a_delta_from_before_a_flush_is_done_without_a_write),
        cmocka_unit_test(a_lock_that_expires_gives_up_its_dots),
        cmocka_unit_test(a_lock_that_is_released_before_any_record_keeps_its_actor),
        cmocka_unit_test(the_lock_of_a_lost_transaction_waits_for_its_delta),
        cmocka_unit_test(a_replay_ends_the_lock_only_when_w_nodes_have_the_delta),
        cmocka_unit_test(a_lock_ends_at_once_when_another_coordinator_has_written_its_delta),
        cmocka_unit_test(a_delta_is_not_written_under_another_lock),
        cmocka_unit_test(a_replay_keeps_the_source_if_the_destination_was_never_written),
        cmocka_unit_test(a_replay_deletes_the_source_if_the_destination_was_written),
        cmocka_unit_test(no_part_of_the_destination_is_copied_before_it_is_durable),
        cmocka_unit_test(a_refused_merge_does_not_wait_for_slower_ones),
        cmocka_unit_test(no_record_is_stored_when_the_locks_are_about_to_expire),
        cmocka_unit_test(a_replay_keeps_the_source_if_the_only_copy_of_the_destination_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
