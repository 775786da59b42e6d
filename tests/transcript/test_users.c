/* A change of the users, from the command to its answer; and who is kept out for the sake of it
 * (members/tables/users.h). */
#include "core_harness.h"
#include "members/tables/users.h"
#include "shared/shard_state.h"

/* What a voter answers to the proposal that is under way. */
static void votes(struct rig *rig, char peer, enum consensus_kind kind) {
    const struct consensus *machine = &rig->shard->users->table->changes.paxos.machine;
    struct consensus_word word = {.kind = kind, .version = machine->version, .ballot = machine->proposer.ballot};
    struct buffer frames = {0};
    message_encode_table_vote(&frames, TABLE_USERS, &word);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void knows(struct rig *rig, char peer, uint64_t version) {
    struct buffer frames = {0};
    message_encode_table_progress(&frames, TABLE_USERS, &(struct table_progress){.version = version, .whole = version});
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

/* The first change, up to the moment when it is chosen. */
static struct rig *with_ann(void) {
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "ACL SETUSER ann on");
    says(rig, "B: users: prepare", "C: users: prepare");
    votes(rig, 'B', MESSAGE_CONSENSUS_PROMISE);
    says(rig, "B: users: accept", "C: users: accept");
    votes(rig, 'B', MESSAGE_CONSENSUS_ACCEPTED);
    says(rig, "B: users of version 1", "B: knows users of version 1, for good", "C: users of version 1",
         "C: knows users of version 1, for good");
    return rig;
}

static void a_change_is_answered_when_all_in_reach_have_it(void **state) {
    (void)state;
    struct rig *rig = with_ann();
    knows(rig, 'B', 1);
    says_nothing(rig);
    knows(rig, 'C', 1);
    says(rig, "client: OK");
    rig_free(rig);
}

static void later_ones_need_a_majority(void **state) {
    (void)state;
    struct rig *rig = with_ann();
    knows(rig, 'B', 1);
    knows(rig, 'C', 1);
    peer_dies(rig, 'C');
    rig_forget(rig);
    client(rig, "ACL SETUSER ann off");
    votes(rig, 'B', MESSAGE_CONSENSUS_PROMISE);
    votes(rig, 'B', MESSAGE_CONSENSUS_ACCEPTED);
    rig_forget(rig);
    knows(rig, 'B', 2);
    says(rig, "client: OK");
    peer_dies(rig, 'B');
    client(rig, "ACL SETUSER ann on");
    says(rig, "client: -NOQUORUM a majority of...");
    rig_free(rig);
}

static void who_returns_is_told_before_anything_else(void **state) {
    (void)state;
    struct rig *rig = with_ann();
    peer_dies(rig, 'C');
    rig_forget(rig);
    peer_returns(rig, 'C');
    pass_ms(rig, 100);
    says(rig, "C: users of version 1", "C: knows users of version 1, for good", "C bulk: users of version 1");
    rig_free(rig);
}

/* The table was lost on its way, or the word that it came. */
static void who_does_not_say_that_he_has_it_is_told_again(void **state) {
    (void)state;
    struct rig *rig = with_ann();
    knows(rig, 'B', 1);
    pass_ms(rig, TABLE_RESEND_MS - 100);
    rig_forget(rig);
    pass_ms(rig, 200);
    says(rig, "C: users of version 1");
    knows(rig, 'C', 1);
    says(rig, "client: OK");
    pass_ms(rig, 3 * TABLE_RESEND_MS);
    says_nothing(rig);
    rig_free(rig);
}

static void who_is_told_again_says_that_he_has_it(void **state) {
    (void)state;
    struct rig *rig = with_ann();
    struct buffer frames = {0};
    cluster_table_encode(rig->shard->users->table, &frames);
    peer_sends(rig, 'B', 0, false, &frames);
    buffer_release(&frames);
    says(rig, "B: knows users of version 1, for good");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_is_answered_when_all_in_reach_have_it),
        cmocka_unit_test(later_ones_need_a_majority),
        cmocka_unit_test(who_returns_is_told_before_anything_else),
        cmocka_unit_test(who_does_not_say_that_he_has_it_is_told_again),
        cmocka_unit_test(who_is_told_again_says_that_he_has_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
