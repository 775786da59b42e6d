/* The accounts of versions, on records that are made by hand. Each test has a rare history that is correct, and a
 * similar one that is wrong. */
#include "idle_run.h"

#include "links/lane.h"
#include "orset/part.h"
#include "sim/checkers/account_state.h"
#include "sim/checkers/element_account_state.h"
#include "sim/checkers/final.h"
#include "sim/checkers/parts.h"
#include "version/counter.h"
#include "version/object_codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct run *start(void **state, struct key_record key) {
    *state = idle_run_new(&(struct idle_options){.is_unwatched = true, .keys = {key, {.name = "other"}}});
    return *state;
}

static struct arena *scratch_of(struct run *run) {
    return &run->world.scratch;
}

/* The first dot of the node's present incarnation. */
static struct dot dot_of(const struct run *run, uint32_t node) {
    return (struct dot){actor_of_run(lanes_run_tag(run->cluster.nodes[node].run), node + 1), 1};
}

/* The object after a write that replaces all of `before`. Empty bytes make a tombstone. */
static struct object overwrite(struct run *run, const struct object *before, struct dot dot, uint64_t time,
                               struct view bytes) {
    struct value *value = ARENA_ARRAY(scratch_of(run), struct value, 1);
    struct object object = {.values = value, .value_count = 1};
    *value = (struct value){
        .dot = dot, .time = {time}, .type = bytes.size > 0 ? VALUE_STRING : VALUE_TOMBSTONE, .bytes = bytes};
    const struct context own = {.vector = &value->dot, .vector_count = 1, .greatest = value->time};
    object.context = context_join(&before->context, &own, scratch_of(run));
    return object;
}

static void report(struct run *run, uint32_t node, struct trace_record record) {
    account_watch(&run->account, node, 0, node_wall(&run->cluster.nodes[node]), &record);
}

/* ---- sim/checkers/account.h ---- */

static void report_deletion(struct run *run, uint32_t node, struct view key, struct dot dot, uint64_t time) {
    const struct object object = overwrite(run, &(struct object){0}, dot, time, (struct view){0});
    report(run, node, (struct trace_record){.kind = TRACE_STAMPED, .key = key, .dot = dot, .object = &object});
}

static void only_a_timestamp_just_after_one_of_its_key_may_be_behind_the_clock(void **state) {
    struct run *run = start(state, (struct key_record){.name = "k"});
    report_deletion(run, 1, VIEW("k"), (struct dot){1, 1}, 10);
    report_deletion(run, 0, VIEW("other"), (struct dot){2, 1}, 100);
    report_deletion(run, 0, VIEW("k"), (struct dot){3, 1}, 12);
    assert_false(run->account.has_violation);
    report_deletion(run, 0, VIEW("k"), (struct dot){4, 1}, 15);
    assert_non_null(strstr(run->account.violation, "not above its last"));
}

static struct object draft_increment(struct run *run, const struct object *before, uint64_t number, int64_t addend) {
    const struct stamp stamp = {.dot = {1, number}, .time = {number}};
    const struct object after = counter_add(before, &stamp, (struct fixed){addend, 0}, (struct wall_time){0},
                                            CONFLICT_SIBLINGS, scratch_of(run));
    report(run, 0, (struct trace_record){.kind = TRACE_DRAFTED, .key = VIEW("k"), .dot = stamp.dot, .object = &after});
    return after;
}

/* Two transactions, whose ids are 1 and 2, increment a counter and commit together. */
static struct run *commit_together(void **state, int64_t first_addend, int64_t second_addend) {
    struct run *run = start(state, (struct key_record){.name = "k", .part = PART_PAIR, .is_counter = true});
    const struct object empty = object_empty();
    (void)history_begin(&run->history, OP_PAIR_ADD, 0, 0, run->world.now);
    (void)history_begin(&run->history, OP_PAIR_ADD, 1, 0, run->world.now);
    const struct object first = draft_increment(run, &empty, 1, first_addend);
    const struct object both = draft_increment(run, &first, 2, second_addend);
    report(run, 0, (struct trace_record){.kind = TRACE_STAMPED, .key = VIEW("k"), .dot = {1, 1}, .object = &both});
    return run;
}

static void transactions_that_commit_together_are_told_apart(void **state) {
    struct run *run = commit_together(state, 1, 2);
    const struct account_key *key = account_key_of(&run->account, VIEW("k"));
    assert_false(run->account.has_violation);
    assert_int_equal(stamp_find(key, (struct dot){1, 1})->value_id, 1);
    assert_int_equal(stamp_find(key, (struct dot){1, 2})->value_id, 2);
}

static void a_shared_commit_does_not_hide_a_repeated_increment(void **state) {
    assert_non_null(strstr(commit_together(state, 1, 1)->account.violation, "added twice"));
}

/* ---- sim/checkers/element_account.h ---- */

static void store(struct run *run, uint32_t node, const struct object *object) {
    element_account_record(&run->elements, &run->cluster.nodes[node], false, VIEW("k"), object, RECORD_SOUND);
}

static size_t begin_overwriting(struct run *run) {
    const size_t operation = history_begin(&run->history, OP_SCENARIO_WRITE, 0, 0, run->world.now);
    element_log_change(&run->history.keys[0].log,
                       (struct change){.kind = CHANGE_CLEAR, .operation = (uint32_t)operation});
    return operation;
}

/* Node 1 misses a DEL. Later it stores a write that had read the DEL, while no command is under way. */
static struct run *store_after_a_missed_removal(void **state, bool is_replayed) {
    struct run *run = start(state, (struct key_record){.name = "k", .part = PART_SCENARIO, .type = VALUE_STRING});
    const struct object old = overwrite(run, &(struct object){0}, dot_of(run, 2), 1, VIEW("old"));
    const struct object deleted = overwrite(run, &old, dot_of(run, 0), 2, (struct view){0});
    const struct object delta = overwrite(run, &deleted, dot_of(run, 1), 3, VIEW("new"));
    store(run, 2, &old);
    store(run, 1, &old);
    const size_t removal = begin_overwriting(run);
    store(run, 0, &deleted);
    history_end(&run->history, removal, OP_OK, run->world.now);
    run->world.now = instant_after_ms(run->world.now, 1);
    if (is_replayed) {
        element_account_watch(&run->elements, &run->cluster.nodes[1],
                              &(struct trace_record){.kind = TRACE_REDO_MERGE, .key = VIEW("k"), .object = &delta});
    }
    assert_false(run->account.has_violation);
    store(run, 1, &delta);
    return run;
}

static void a_replayed_delta_may_bring_an_earlier_removal(void **state) {
    assert_false(store_after_a_missed_removal(state, true)->account.has_violation);
}

static void any_other_write_needs_a_command_for_its_removals(void **state) {
    assert_non_null(strstr(store_after_a_missed_removal(state, false)->account.violation, "no command under way"));
}

/* The node stores the set, with a context that covers more dots. */
static void store_with_dots(struct run *run, uint32_t node, const struct object *set_object, struct dot_set dots) {
    struct orset *set = parts_open_written(&run->cluster.nodes[node], VIEW("k"), set_object);
    set->header.state.context = dot_set_union(set->header.state.context, dots, scratch_of(run));
    const struct object object = part_commit(set_object, set);
    store(run, node, &object);
}

static void a_part_that_covers_the_value_of_a_set_may_still_lack_its_removals(void **state) {
    struct run *run = start(state, (struct key_record){.name = "k", .part = PART_SCENARIO, .type = VALUE_MEMBER});
    struct buffer bytes = {0};
    idle_run_expect(run, 0, "SADD k m", ":1");
    idle_run_pass_ms(run, 300);
    struct object set = final_durable_object(&run->cluster, &run->cluster.nodes[0], VIEW("k"));
    object_encode(&bytes, &set);
    idle_run_expect(run, 0, "SET k v", "+OK");
    idle_run_pass_ms(run, 300);
    const struct object string = final_durable_object(&run->cluster, &run->cluster.nodes[0], VIEW("k"));
    const struct contents written = contents_of_header(&string, scratch_of(run));
    const uint32_t coordinator =
        cluster_node_of_member(
            &run->cluster, ring_preference(run->cluster.ring, (struct partition){run->history.keys[0].partition})[0])
            ->index;
    assert_true(object_decode(arena_copy(scratch_of(run), buffer_view(&bytes)), scratch_of(run), &set));
    buffer_release(&bytes);
    store(run, coordinator, &set);
    (void)begin_overwriting(run);
    store(run, coordinator, &string);
    store_with_dots(run, (coordinator + 1) % 3, &set, written.value_dots);
    assert_string_equal(run->account.violation, "");
    store_with_dots(run, (coordinator + 1) % 3, &set, written.part_dots);
    assert_non_null(strstr(run->account.violation, "and the write that removed it"));
}

#define WITH_RUN(test) cmocka_unit_test_teardown(test, idle_run_free)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_RUN(only_a_timestamp_just_after_one_of_its_key_may_be_behind_the_clock),
        WITH_RUN(transactions_that_commit_together_are_told_apart),
        WITH_RUN(a_shared_commit_does_not_hide_a_repeated_increment),
        WITH_RUN(a_replayed_delta_may_bring_an_earlier_removal),
        WITH_RUN(any_other_write_needs_a_command_for_its_removals),
        WITH_RUN(a_part_that_covers_the_value_of_a_set_may_still_lack_its_removals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
