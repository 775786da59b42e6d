/* When the reaper folds an element's counters, and when it must not (repair/reaper.h, version/counter_fold.h). */
#include "core_harness.h"
#include "replica/due.h"
#include "shared/shard_state.h"
#include "version/element.h"

static struct object increment(struct rig *rig, const struct object *object, uint64_t actor) {
    struct element_change change = {.name = VIEW("n"), .verb = ELEMENT_ADD, .addend = {.whole = 1}};
    struct element_write write = {.kind = VALUE_FIELD, .changes = &change, .count = 1};
    struct stamp stamp = {.dot = {actor, 1}, .time = {object->context.greatest.value + 1}};
    struct object alone;
    return elements_write(object, &stamp, &write, shard_wall(rig->shard), &rig->notation.arena, &alone);
}

static uint64_t ended_actor(uint64_t number) {
    return actor_of_run(UINT16_C(0x7777), number << 16);
}

/* Stores a field that several ended processes and the running one have incremented, and returns its fold. */
static struct counter_fold store_counters(struct rig *rig, uint64_t ended_count) {
    struct object object = {.context.greatest = hybrid_time_of_wall(shard_wall(rig->shard))};
    for (uint64_t number = 1; number <= ended_count; number++) {
        object = increment(rig, &object, ended_actor(number));
    }
    object = increment(rig, &object, actor_of_run(rig->shard->run_tag, UINT64_MAX));
    struct buffer bytes;
    buffer_init(&bytes);
    record_encode(&bytes, &(struct local_actor){0}, &object);
    struct disk_record *record = disk_record(&rig->disk, rig_key_name(rig, "k"));
    record->partition = rig_partition(rig, "k");
    disk_record_set(record, buffer_view(&bytes));
    buffer_release(&bytes);
    struct counter_fold fold;
    assert_int_equal(counter_folds_find(&object, rig->shard->due->runs, &rig->notation.arena, &fold, 1), 1);
    return fold;
}

static uint32_t stored_counters(struct rig *rig) {
    struct record record;
    struct object object;
    assert_true(record_decode(buffer_view(&disk_record(&rig->disk, rig_key_name(rig, "k"))->bytes), &record));
    assert_true(object_decode(record.object_bytes, &rig->notation.arena, &object));
    return object.value_count;
}

static void peer_folds(struct rig *rig, char peer, enum fence_message_kind kind, struct counter_fold fold,
                       uint64_t fence) {
    struct message_proof head = {
        .partition = rig_partition(rig, "k"), .aim = PROOF_FOLDS, .number = fence, .attempt = rig->attempt};
    struct buffer frames;
    buffer_init(&frames);
    size_t begun = message_begin_proof(&frames, kind, &head);
    message_add_proof(&frames, &(struct proof_key){rig_key_name(rig, "k"), proof_of_fold(fold)});
    message_end_proof(&frames, begun);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void scan(struct rig *rig) {
    rig_forget(rig);
    due_look_again(rig->shard, rig_partition(rig, "k"));
    pass_ms(rig, 1000);
}

static void pass_fence(struct rig *rig, uint64_t number) {
    peer_fence(rig, 'B', number, number, 0);
    peer_fence(rig, 'C', number, number, 0);
    pass_ms(rig, 1200);
}

static void counters_are_folded_when_all_replicas_agree_and_two_fences_have_passed(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    struct counter_fold fold = store_counters(rig, COUNTER_FOLD_MIN);
    scan(rig);
    says(rig, "B: prove k, fence 1", "C: prove k, fence 1");
    peer_folds(rig, 'B', MESSAGE_PROVEN, fold, 1);
    peer_folds(rig, 'C', MESSAGE_PROVEN, fold, 1);
    pass_fence(rig, 2);
    says_nothing(rig);
    pass_fence(rig, 3);
    says(rig, "B: confirm k, fence 3", "C: confirm k, fence 3");
    peer_folds(rig, 'B', MESSAGE_CONFIRMED, fold, 3);
    says_nothing(rig);
    peer_folds(rig, 'C', MESSAGE_CONFIRMED, fold, 3);
    says(rig, "disk: write k...", "B: reap k, fence 3", "C: reap k, fence 3");
    assert_int_equal(stored_counters(rig), 2);
    rig_free(rig);
}

static void a_replica_with_other_counters_refuses_the_fold(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    struct counter_fold stale = store_counters(rig, COUNTER_FOLD_MIN);
    struct counter_fold current = store_counters(rig, COUNTER_FOLD_MIN + 1);
    peer_folds(rig, 'A', MESSAGE_PROVE, stale, 1);
    peer_folds(rig, 'A', MESSAGE_CONFIRM, stale, 3);
    peer_folds(rig, 'A', MESSAGE_REAP, stale, 3);
    says_nothing(rig);
    peer_folds(rig, 'A', MESSAGE_REAP, current, 3);
    assert_int_equal(stored_counters(rig), 2);
    rig_free(rig);
}

static void nothing_is_folded_while_a_member_is_unreachable(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_dies(rig, 'C');
    (void)store_counters(rig, COUNTER_FOLD_MIN);
    scan(rig);
    says_nothing(rig);
    rig_free(rig);
}

static void nothing_is_folded_while_a_member_runs_an_older_release(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.protocol = PROTOCOL_WITH_COUNTER_FOLDS - 1});
    (void)store_counters(rig, COUNTER_FOLD_MIN);
    scan(rig);
    says_nothing(rig);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(counters_are_folded_when_all_replicas_agree_and_two_fences_have_passed),
        cmocka_unit_test(a_replica_with_other_counters_refuses_the_fold),
        cmocka_unit_test(nothing_is_folded_while_a_member_is_unreachable),
        cmocka_unit_test(nothing_is_folded_while_a_member_runs_an_older_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
