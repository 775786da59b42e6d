/* Forwarding: a node that owns no replica of the key sends the operation once to the best owner in reach (Dynamo,
 * section 6.4; routing/router.h). A is outside, the owners are B, C and D. */
#include "coordinator/request.h"
#include "routing/relay_state.h"
#include "routing/router.h"
#include "core_harness.h"
#include "links/lane.h"
#include "links/progress.h"
#include "wire/operations/operation_message.h"

static struct rig *outside(void) {
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    rig_key(rig, "j", "BCD");
    return rig;
}

/* A write with W=1 is not logged, so it cannot be sent again to settle a doubt. */
static struct rig *outside_with_w_of_one(void) {
    struct rig *rig = rig_new((struct rig_options){.members = 4, .write_quorum = 1});
    rig_key(rig, "j", "BCD");
    return rig;
}

static void a_read_goes_to_the_fastest_owner(void **state) {
    (void)state;
    struct rig *rig = outside();
    client(rig, "GET j");
    says(rig, "B: operation get j, hopped");
    answer(rig, 'B', "done b1=x");
    says(rig, "client: x");
    rig_free(rig);
}

static void an_unreadable_operation_is_refused(void **state) {
    (void)state;
    static const uint8_t long_key[LIMIT_KEY_BYTES + 1];
    const struct operation lock = {.kind = OPERATION_LOCK, .key = view_of(long_key, sizeof(long_key))};
    struct rig *rig = outside();
    struct buffer frames = {0};
    message_encode_operation(&frames, &(struct message_operation){.request = 7, .hopped = true, .operation = lock});
    peer_sends(rig, 'B', 0, false, &frames);
    says(rig, "B: result refused: ERR the key's coordinator cannot read...");
    buffer_release(&frames);
    rig_free(rig);
}

static void a_write_goes_to_the_coordinator(void **state) {
    (void)state;
    struct rig *rig = outside();
    client(rig, "SET j v");
    says(rig, "B: operation set j v, hopped");
    answer(rig, 'B', "done");
    says(rig, "client: OK");
    rig_free(rig);
}

/* SET NX and its like meet at the first owner in reach, however slow it is, so that they serialise. */
static void conditional_writes_go_to_the_first_owner(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4, .write_quorum = 1});
    rig_key(rig, "j", "DCB");
    client(rig, "SET j v NX");
    says(rig, "D: operation setnx j v, hopped");
    answer(rig, 'D', "unchanged");
    says(rig, "client: (nil)");
    client(rig, "PEXPIRE j 1000");
    says(rig, "D: operation expire j, hopped");
    peer_dies(rig, 'D');
    rig_forget(rig);
    client(rig, "SET j v NX");
    says(rig, "C: operation setnx j v, hopped");
    rig_free(rig);
}

static void a_replica_forwards_writes_to_the_coordinator(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "CAB");
    client(rig, "SET j v");
    says(rig, "C: operation set j v, hopped");
    client_of(rig, 1, "SET j v NX");
    says(rig, "C: operation setnx j v, hopped");
    rig_free(rig);
}

/* ---- the target is lost or slow ---- */

static void a_read_whose_target_is_lost_goes_to_another(void **state) {
    (void)state;
    struct rig *rig = outside();
    pass_ms(rig, RELINK_MS);
    client(rig, "GET j");
    says(rig, "B: operation get j, hopped");
    peer_dies(rig, 'B');
    says(rig, "C: operation get j, hopped");
    peer_dies(rig, 'C');
    says(rig, "D: operation get j, hopped");
    peer_dies(rig, 'D');
    says(rig, "client: -NOQUORUM...");
    rig_free(rig);
}

static void a_read_whose_target_is_slow_goes_to_another_too(void **state) {
    (void)state;
    struct rig *rig = outside();
    rig->options.is_sloppy = true;
    client(rig, "GET j");
    pass_ms(rig, 150);
    says(rig, "B: operation get j, hopped", "C: operation get j, hopped");
    answer(rig, 'B', "done b1=x"); /* the first answer is as good */
    says(rig, "client: x");
    answer(rig, 'C', "done b1=x");
    says_nothing(rig);
    rig_free(rig);
}

/* The second copy has the same id, so the write takes effect once (routing/resending.h). */
static void a_set_whose_target_is_lost_is_sent_again(void **state) {
    (void)state;
    struct rig *rig = outside();
    client(rig, "SET j v");
    says(rig, "B: operation set j v, hopped");
    peer_dies(rig, 'B');
    says(rig, "C: operation set j v, hopped");
    answer(rig, 'C', "logged done");
    says(rig, "client: OK");
    rig_free(rig);
}

static void a_set_that_ran_out_of_owners_is_in_doubt(void **state) {
    (void)state;
    struct rig *rig = outside();
    peer_dies(rig, 'D');
    client(rig, "SET j v");
    says(rig, "B: operation set j v, hopped");
    peer_dies(rig, 'C');
    peer_dies(rig, 'B');
    pass_ms(rig, DEADLINES_MAX * 1000);
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void a_conditional_write_whose_target_is_lost_is_in_doubt(void **state) {
    (void)state;
    struct rig *rig = outside_with_w_of_one();
    client(rig, "SET j v NX");
    says(rig, "B: operation setnx j v, hopped");
    peer_dies(rig, 'B');
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void so_are_a_delete_a_put_with_a_context_and_an_expire(void **state) {
    (void)state;
    static const char *const commands[][2] = {
        {"DEL j", "B: operation del j, hopped"},
        {"GRAMME.PUT j v", "B: operation put j v, hopped"},
        {"PEXPIRE j 1000", "B: operation expire j, hopped"},
        {"SET j v KEEPTTL", "B: operation set j v, hopped"},
        {"SET j v GET", "B: operation set j v, hopped"},
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        struct rig *rig = outside_with_w_of_one();
        client(rig, "%s", commands[i][0]);
        says(rig, commands[i][1]);
        peer_dies(rig, 'B');
        says(rig, "client: -INDOUBT...");
        rig_free(rig);
    }
}

/* What it asked for may be done as long as the target's time is not over: no end is told before. */
static void a_conditional_write_whose_target_falls_silent_ends_with_its_time(void **state) {
    (void)state;
    struct rig *rig = outside_with_w_of_one();
    client_of(rig, 0, "DEL j");
    says(rig, "B: operation del j, hopped");
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    says_nothing(rig);
    client_of(rig, 1, "SET j v");
    says(rig, "C: operation set j v, hopped");
    answer(rig, 'C', "done");
    says(rig, "client 1: OK");
    pass_ms(rig, 200);
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

/* The retry of the first SET would otherwise overwrite the second. */
static void sets_of_one_key_are_retried_in_their_order(void **state) {
    (void)state;
    struct rig *rig = outside();
    client(rig, "SET j one");
    client(rig, "SET j two");
    says(rig, "B: operation set j one, hopped");
    answer(rig, 'B', "noreplicas");
    says(rig, "C: operation set j one, hopped");
    answer_nth(rig, 'B', 0, "noreplicas"); /* a duplicate */
    says_nothing(rig);
    answer(rig, 'C', "done");
    assert_true(was_said(rig, "client: OK") && was_said(rig, "B: operation set j two, hopped"));
    rig_forget(rig);
    rig_free(rig);
}

static void ask_by_mail(struct rig *rig, int times, const char *operation) {
    for (int i = 0; i < times; i++) {
        mail_operates(rig, 1, operation);
    }
}

/* The coordinator can batch only the writes that it has received. */
static void of_many_writes_of_one_key_all_go_at_once(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4, .shard_count = 2});
    rig_key_of_shard(rig, "j", "BCD", 0);
    ask_by_mail(rig, 2, "setnx j v");
    assert_int_equal(rig->asked_count, 2);
    rig_forget(rig);
    rig_free(rig);
}

/* A write that cannot be repeated may wait for a paused coordinator until its deadline. */
static void a_set_does_not_wait_for_other_forwarded_writes(void **state) {
    (void)state;
    struct rig *rig = outside();
    client_of(rig, 0, "DEL j");
    client_of(rig, 1, "SET j v");
    says(rig, "B: operation del j, hopped", "B: operation set j v, hopped");
    rig_free(rig);
}

static void a_conditional_write_waits_for_its_one_target(void **state) {
    (void)state;
    struct rig *rig = outside_with_w_of_one();
    client(rig, "SET j v NX");
    rig_forget(rig);
    pass_ms(rig, 999);
    says_nothing(rig);
    pass_ms(rig, 1);
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void with_no_owner_in_reach_nothing_was_done(void **state) {
    (void)state;
    struct rig *rig = outside();
    pass_ms(rig, RELINK_MS);
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    peer_dies(rig, 'D');
    client(rig, "SET j v");
    says(rig, "client: -NOREPLICAS...");
    client(rig, "GET j");
    says(rig, "client: -NOQUORUM...");
    rig_free(rig);
}

/* ---- what the target says ---- */

static void a_target_that_cannot_take_part_is_passed_over(void **state) {
    (void)state;
    struct rig *rig = outside();
    client(rig, "SET j v NX");
    rig_forget(rig);
    answer(rig, 'B', "noreplicas");
    says(rig, "C: operation setnx j v, hopped"); /* the first did nothing, so even this may go elsewhere */
    answer(rig, 'C', "done");
    says(rig, "client: OK");
    rig_free(rig);
}

static void when_all_decline_this_node_stands_in(void **state) {
    (void)state;
    struct rig *rig = outside();
    rig->agrees_with_reads = true;
    rig->options.is_sloppy = true;
    client(rig, "SET j v");
    answer(rig, 'B', "noreplicas");
    answer(rig, 'C', "noreplicas");
    rig_forget(rig);
    answer(rig, 'D', "noreplicas");
    says(rig, "disk: write j a1=v for B", "B: put j a1=v", "C: put j a1=v", "D: put j a1=v");
    disk_done(rig);
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void the_time_limit_of_a_stand_in_counts_from_the_first_try(void **state) {
    (void)state;
    struct rig *rig = outside();
    rig->options.is_sloppy = true;
    client(rig, "SET j v NX");
    const struct instant began = shard_now(rig->shard);
    pass_ms(rig, 100);
    answer(rig, 'B', "noreplicas");
    answer(rig, 'C', "noreplicas");
    answer(rig, 'D', "noreplicas");
    const struct request *request = CONTAINER_OF(list_first(&rig->shard->coordinator->active), struct request, active);
    assert_in_range(request_ends_at(rig->shard, request).ns, began.ns,
                    instant_after_ms(began, DEADLINES_MAX * rig->shard->options.deadline_ms).ns);
    rig_free(rig);
}

static void an_operation_that_is_submitted_again_keeps_its_end(void **state) {
    (void)state;
    struct rig *rig = outside();
    pass_ms(rig, 10000);
    const struct operation read = {.kind = OPERATION_READ,
                                   .key = rig_key_name(rig, "j"),
                                   .deadline_ms = 4000,
                                   .first_try = {shard_now(rig->shard).ns - 8 * NS_PER_S}};
    router_route(rig->shard, &read, &(struct origin){.kind = ORIGIN_NOBODY});
    const struct relay *relay = CONTAINER_OF(list_first(&rig->shard->router->active), struct relay, active);
    assert_int_equal(relay_left_ms(rig->shard, relay), 2000); /* of eleven seconds, and the last one is kept free */
    rig_free(rig);
}

/* The first tries may have landed, but can have no more effect once their time is over. A fallback then tries once
 * more, if another node agrees that there is no majority. */
static void with_no_owner_left_a_set_is_tried_once_more_by_a_fallback(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 5});
    rig_key(rig, "j", "BCD");
    rig->agrees_with_reads = true;
    pass_ms(rig, RELINK_MS);
    client(rig, "SET j v");
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    peer_dies(rig, 'D');
    rig_forget(rig);
    pass_ms(rig, 999);
    says_nothing(rig);
    pass_ms(rig, 5);
    says(rig, "E: operation inspect j, hopped");
    answer(rig, 'E', "done");
    pass_ms(rig, 1);
    says(rig, "disk: write j a1=v for B", "E: hint j a1=v, for C");
    disk_done(rig);
    answer(rig, 'E', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

/* The first try may have landed: that the second was declined makes nothing certain. */
static void a_decline_after_a_lost_try_is_no_certainty(void **state) {
    (void)state;
    struct rig *rig = outside();
    client(rig, "SET j v");
    peer_dies(rig, 'B');

    says(rig, "B: operation set j v, hopped", "C: operation set j v, hopped");
    answer(rig, 'C', "noreplicas");
    says(rig, "D: operation set j v, hopped");
    answer(rig, 'D', "busy");
    says_nothing(rig);
    pass_ms(rig, DEADLINES_MAX * 1000);
    assert_memory_equal(last_reply(rig, 0), "-INDOUBT", 8);
    rig_free(rig);
}

static void a_doubt_is_handed_on(void **state) {
    (void)state;
    struct rig *rig = outside_with_w_of_one();
    client(rig, "SET j v NX");
    rig_forget(rig);
    answer(rig, 'B', "indoubt");
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void a_late_result_is_dropped(void **state) {
    (void)state;
    struct rig *rig = outside_with_w_of_one();
    client(rig, "SET j v NX");
    pass_ms(rig, 1000);
    rig_forget(rig);
    answer(rig, 'B', "done");
    says_nothing(rig);
    rig_free(rig);
}

/* ---- where the time went ---- */

static void a_slow_one_tells_where_its_time_went(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.members = 4, .slow_ms = 5});
    rig->agrees_with_reads = true;
    peer_operates(rig, 'D', true, "set k v");
    disk_done(rig);
    rig_forget(rig);
    pass_ms(rig, 7);
    answer(rig, 'C', "stored");
    says(rig, "D: result done: queued 0 store 0 10.0.0.2:17000 - 10.0.0.3:17000 7000");
    rig_free(rig);
}

static void what_lies_in_memory_took_no_time(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.members = 4, .slow_ms = 5});
    pass_ms(rig, 2000);
    rig_forget(rig);
    disk_holds(rig, "k", "b1=x");
    peer_operates(rig, 'D', true, "get k");
    rig_forget(rig);
    pass_ms(rig, 7);
    answer(rig, 'B', "same");
    says(rig, "C: read k", "D: result done b1=x: queued 0 store 0 10.0.0.2:17000 7000 10.0.0.3:17000 -");
    rig_free(rig);
}

/* ---- the hop rule: what came over a link goes over no other ---- */

static void a_hopped_operation_is_coordinated_here(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    peer_operates(rig, 'D', true, "set k v");
    says(rig, "disk: write k a1=v", "D: result done");
    peer_operates(rig, 'D', true, "get k");
    says(rig, "D: result done a1=v");
    rig_free(rig);
}

/* A script ran in the same turn before the peer's ping was read. */
static void what_a_peer_says_in_a_long_step_makes_none_of_its_operations_old(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    rig->step_ms = 1200;
    peer_pings(rig, 'D');
    rig->step_ms = 0;
    peer_operates(rig, 'D', true, "set k v");
    says(rig, "disk: write k a1=v", "D: result done");
    rig_free(rig);
}

static void a_hopped_operation_is_not_forwarded_again(void **state) {
    (void)state;
    struct rig *rig = outside();
    peer_operates(rig, 'B', true, "set j v");
    says(rig, "B: result noreplicas");
    peer_operates(rig, 'B', true, "get j");
    says(rig, "B: result noreplicas");
    peer_operates(rig, 'B', true, "setnx j v");
    says(rig, "B: result noreplicas");
    rig_free(rig);
}

static void a_hopped_conditional_write_stays_though_the_first_owner_is_another(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.members = 4});
    rig_key(rig, "i", "BAC");
    peer_operates(rig, 'D', true, "setnx i v");
    says(rig, "B: read i");
    answer(rig, 'B', "absent");
    says(rig, "disk: write i a1=v", "B: put i a1=v", "C: put i a1=v");
    rig_free(rig);
}

static void a_result_goes_nowhere_when_its_asker_is_gone(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    client(rig, "GET k"); /* makes A the leader */
    rig->holds_acks = true;
    peer_operates(rig, 'D', true, "set k v");
    peer_dies(rig, 'D');
    rig_forget(rig);
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    says(rig, "disk: write k a1=v");
    rig_free(rig);
}

static void an_inspection_shows_one_replica_s_own_record(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    disk_holds(rig, "k", "b1=x");
    peer_operates(rig, 'D', true, "inspect k A");
    says(rig, "D: result done b1=x");
    disk_unreadable(rig, "k");
    peer_operates(rig, 'D', true, "inspect k A");
    says(rig, "D: result refused: IOERR...");
    rig_free(rig);
}

/* Its hint goes home to the owner for which it stands, and is deleted then: beside that owner's copy it is none. */
static void a_fallback_for_an_owner_in_reach_is_no_copy_beside_it(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.members = 4});
    rig->agrees_with_reads = true;
    rig_key(rig, "j", "BCD");
    client(rig, "SET j v");
    answer(rig, 'B', "noreplicas");
    answer(rig, 'C', "noreplicas");
    answer(rig, 'D', "noreplicas");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "stored");
    says_nothing(rig);
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

/* An inspection of another node that came over a link must not go on over the next. */
static void an_inspection_does_not_hop_twice(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 4});
    peer_operates(rig, 'D', true, "inspect k B");
    says(rig, "D: result noreplicas");
    rig_free(rig);
}

/* The monotonic clock of a machine that was suspended has stood still: what it asks for looks old, until it
 * has answered a ping. */
static void who_was_suspended_is_served_again(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    pass_ms(rig, 1000);
    rig_forget(rig);
    rig->on_its_way_ms = 2000;
    peer_operates(rig, 'B', true, "set k v");
    says(rig, "B: result noreplicas");
    peer_answers_pings(rig, 'B');
    pass_ms(rig, PROBE_MS + HEARTBEAT_MS);
    peer_answers_pings(rig, 'B');
    rig_forget(rig);
    peer_operates(rig, 'B', true, "set k v");
    says(rig, "disk: write k a1=v", "B: result done");
    rig_free(rig);
}

/* A has been away, and of the four others D is the first to be linked again. */
static struct rig *back_with_one_link(struct rig_options options) {
    options.members = 5;
    struct rig *rig = rig_new_sloppy(options);
    for (char peer = 'B'; peer <= 'E'; peer++) {
        peer_dies(rig, peer);
    }
    pass_ms(rig, 3000);
    peer_returns(rig, 'D');
    rig_forget(rig);
    return rig;
}

/* Written here and at D, the value would be missed by the next read, at B and C. */
static void an_owner_whose_links_are_coming_up_leaves_it_to_the_others(void **state) {
    (void)state;
    struct rig *rig = back_with_one_link((struct rig_options){0});
    rig->agrees_with_reads = true;
    peer_operates(rig, 'D', true, "set k v");
    says(rig, "D: result noreplicas");
    peer_operates(rig, 'D', true, "get k");
    says(rig, "D: result noreplicas");
    peer_operates(rig, 'D', true, "setnx k v");
    says(rig, "D: result noreplicas");
    peer_returns(rig, 'B');
    rig_forget(rig);
    peer_operates(rig, 'D', true, "set k v");
    says(rig, "disk: write k a1=v", "B: put k a1=v", "D: hint k a1=v, for C");
    rig_free(rig);
}

static void a_replica_that_is_catching_up_needs_one_more_link_to_read(void **state) {
    (void)state;
    struct rig *rig = back_with_one_link((struct rig_options){.was_unclean = true, .durability = DURABILITY_INTERVAL});
    peer_returns(rig, 'B');
    rig_forget(rig);
    peer_operates(rig, 'D', true, "setnx k v");
    says(rig, "D: result noreplicas");
    peer_returns(rig, 'C');
    rig_forget(rig);
    peer_operates(rig, 'D', true, "setnx k v");
    says(rig, "B: read k", "C: read k, an outline");
    rig_free(rig);
}

static void owners_that_stay_away_are_done_without(void **state) {
    (void)state;
    struct rig *rig = back_with_one_link((struct rig_options){0});
    rig->agrees_with_reads = true;
    pass_ms(rig, RELINK_MS);
    rig_forget(rig);
    peer_operates(rig, 'D', true, "set k v");
    says(rig, "disk: write k a1=v", "D: hint k a1=v, for B");
    rig_free(rig);
}

static void quorums_of_one_need_no_other_link(void **state) {
    (void)state;
    struct rig *rig = back_with_one_link((struct rig_options){.read_quorum = 1, .write_quorum = 1});
    rig->agrees_with_reads = true;
    peer_operates(rig, 'D', true, "set k v");
    says(rig, "disk: write k a1=v", "D: hint k a1=v, for B");
    rig_free(rig);
}

/* Others have been sending their pops here all along. */
static void an_owner_that_was_never_alone_serves_who_comes_back(void **state) {
    (void)state;
    struct rig *rig = back_with_one_link((struct rig_options){0});
    pass_ms(rig, RELINK_MS);
    peer_returns(rig, 'E');
    rig_forget(rig);
    peer_operates(rig, 'E', true, "get k");
    says(rig, "D: read k, an outline", "E: read k, an outline");
    rig_free(rig);
}

static void of_five_owners_the_fourth_is_asked_too(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 5, .replicas = 5});
    rig_key(rig, "j", "BCDE");
    client(rig, "SET j v NX");
    answer(rig, 'B', "noreplicas");
    answer(rig, 'C', "noreplicas");
    answer(rig, 'D', "noreplicas");
    rig_forget(rig);
    answer(rig, 'E', "done");
    says(rig, "client: OK");
    rig_free(rig);
}

/* One opinion is not enough, because a node that has just woken would write past a healthy leader. */
static void a_write_becomes_sloppy_when_two_nodes_find_no_majority(void **state) {
    (void)state;
    struct rig *rig = outside();
    pass_ms(rig, RELINK_MS);
    peer_dies(rig, 'C');
    peer_dies(rig, 'D');
    rig_forget(rig);
    client(rig, "SET j v");
    says(rig, "B: operation set j v, hopped");
    answer(rig, 'B', "noreplicas, no majority");
    says(rig, "B: operation set j v, without a majority, hopped");
    answer(rig, 'B', "done");
    says(rig, "client: OK");
    rig_free(rig);
}

static void a_write_stays_with_the_log_while_its_own_node_reaches_a_majority(void **state) {
    (void)state;
    struct rig *rig = outside();
    pass_ms(rig, RELINK_MS);
    client(rig, "SET j v");
    rig_forget(rig);
    answer(rig, 'B', "noreplicas, no majority");
    says(rig, "C: operation set j v, hopped");
    answer(rig, 'C', "noreplicas, no vote");
    says(rig, "D: operation set j v, hopped");
    answer(rig, 'D', "noreplicas, no vote"); /* that leaves one voter */
    says(rig, "B: operation set j v, without a majority, hopped");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_was_suspended_is_served_again),
        cmocka_unit_test(a_read_goes_to_the_fastest_owner),
        cmocka_unit_test(an_unreadable_operation_is_refused),
        cmocka_unit_test(a_write_goes_to_the_coordinator),
        cmocka_unit_test(conditional_writes_go_to_the_first_owner),
        cmocka_unit_test(a_replica_forwards_writes_to_the_coordinator),
        cmocka_unit_test(a_read_whose_target_is_lost_goes_to_another),
        cmocka_unit_test(a_read_whose_target_is_slow_goes_to_another_too),
        cmocka_unit_test(a_set_whose_target_is_lost_is_sent_again),
        cmocka_unit_test(a_set_that_ran_out_of_owners_is_in_doubt),
        cmocka_unit_test(a_conditional_write_whose_target_is_lost_is_in_doubt),
        cmocka_unit_test(so_are_a_delete_a_put_with_a_context_and_an_expire),
        cmocka_unit_test(a_conditional_write_whose_target_falls_silent_ends_with_its_time),
        cmocka_unit_test(sets_of_one_key_are_retried_in_their_order),
        cmocka_unit_test(of_many_writes_of_one_key_all_go_at_once),
        cmocka_unit_test(a_set_does_not_wait_for_other_forwarded_writes),
        cmocka_unit_test(a_conditional_write_waits_for_its_one_target),
        cmocka_unit_test(with_no_owner_in_reach_nothing_was_done),
        cmocka_unit_test(a_target_that_cannot_take_part_is_passed_over),
        cmocka_unit_test(when_all_decline_this_node_stands_in),
        cmocka_unit_test(the_time_limit_of_a_stand_in_counts_from_the_first_try),
        cmocka_unit_test(an_operation_that_is_submitted_again_keeps_its_end),
        cmocka_unit_test(with_no_owner_left_a_set_is_tried_once_more_by_a_fallback),
        cmocka_unit_test(a_decline_after_a_lost_try_is_no_certainty),
        cmocka_unit_test(a_doubt_is_handed_on),
        cmocka_unit_test(a_late_result_is_dropped),
        cmocka_unit_test(a_slow_one_tells_where_its_time_went),
        cmocka_unit_test(what_lies_in_memory_took_no_time),
        cmocka_unit_test(a_hopped_operation_is_coordinated_here),
        cmocka_unit_test(what_a_peer_says_in_a_long_step_makes_none_of_its_operations_old),
        cmocka_unit_test(a_hopped_operation_is_not_forwarded_again),
        cmocka_unit_test(a_hopped_conditional_write_stays_though_the_first_owner_is_another),
        cmocka_unit_test(a_result_goes_nowhere_when_its_asker_is_gone),
        cmocka_unit_test(an_inspection_shows_one_replica_s_own_record),
        cmocka_unit_test(an_inspection_does_not_hop_twice),
        cmocka_unit_test(a_fallback_for_an_owner_in_reach_is_no_copy_beside_it),
        cmocka_unit_test(an_owner_whose_links_are_coming_up_leaves_it_to_the_others),
        cmocka_unit_test(owners_that_stay_away_are_done_without),
        cmocka_unit_test(quorums_of_one_need_no_other_link),
        cmocka_unit_test(an_owner_that_was_never_alone_serves_who_comes_back),
        cmocka_unit_test(of_five_owners_the_fourth_is_asked_too),
        cmocka_unit_test(a_replica_that_is_catching_up_needs_one_more_link_to_read),
        cmocka_unit_test(a_write_becomes_sloppy_when_two_nodes_find_no_majority),
        cmocka_unit_test(a_write_stays_with_the_log_while_its_own_node_reaches_a_majority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
