/* The checkers on small histories written by hand: each wrong one is refused, and an excuse holds only in its window.
 */
#include "sim/checkers/account_state.h"
#include "sim/checkers/element_check.h"
#include "sim/checkers/isolation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { FIRST, SECOND, FIELD = 1, NOTHING = 0 };

static int make_history(void **state) {
    struct history *history = malloc(sizeof(*history));
    assert_non_null(history);
    history_init(history);
    history_add_key(history, &(struct key_record){.name = "first", .part = PART_SCENARIO, .partition = 1});
    history_add_key(history, &(struct key_record){.name = "second", .part = PART_SCENARIO, .partition = 2});
    *state = history;
    return 0;
}

static int free_history(void **state) {
    history_release(*state);
    free(*state);
    return 0;
}

static struct instant at(uint64_t second) {
    return (struct instant){second * NS_PER_S};
}

/* The operation takes a millisecond, and all clocks are right. */
static uint32_t run_operation(struct history *history, enum operation_name name, uint32_t key_count, uint64_t second,
                              enum op_outcome outcome) {
    size_t index = history_begin(history, name, 0, FIRST, at(second));
    if (key_count == 2) {
        history_add_operation_key(history, index, SECOND);
    }
    history->operations[index].text = "a command";
    history->operations[index].clocks = (struct op_clocks){second * 1000, second * 1000, second * 1000};
    history_end(history, index, outcome, instant_after_ms(at(second), 1));
    return (uint32_t)index;
}

static void change_keys(struct history *history, uint32_t key_count, uint64_t second, enum op_outcome outcome,
                        struct change change) {
    change.operation = run_operation(history, OP_SCENARIO_WRITE, key_count, second, outcome);
    change.effect = outcome == OP_OK ? EFFECT_CERTAIN : EFFECT_POSSIBLE;
    for (uint32_t key = 0; key < key_count; key++) {
        element_log_change(&history->keys[key].log, change);
    }
}

static struct change put(uint32_t value) {
    return (struct change){.kind = CHANGE_PUT, .element = FIELD, .value = value};
}

static void show(struct history *history, uint32_t key, uint32_t operation, uint32_t value) {
    element_log_sight(&history->keys[key].log, operation, ALL_ELEMENTS);
    if (value != NOTHING) {
        assert_true(element_log_show(&history->keys[key].log, FIELD, value));
    }
}

static void read_first(struct history *history, uint64_t second, uint32_t value) {
    show(history, FIRST, run_operation(history, OP_SCENARIO_READ, 1, second, OP_OK), value);
}

static void read_both(struct history *history, uint64_t second, uint32_t first_value, uint32_t second_value) {
    uint32_t operation = run_operation(history, OP_SCENARIO_READ, 2, second, OP_OK);
    show(history, FIRST, operation, first_value);
    show(history, SECOND, operation, second_value);
}

static void converge(struct history *history, uint64_t second) {
    excuse_close(&history->keys[FIRST], ~0u, at(second));
    excuse_close(&history->keys[SECOND], ~0u, at(second));
}

static bool holds(struct history *history) {
    char violation[256];
    return element_check(history, violation, sizeof(violation));
}

static void a_write_in_doubt_excuses_isolation_only_until_the_replicas_converge(void **state) {
    struct history *history = *state;
    change_keys(history, 1, 1, OP_IN_DOUBT, put(7));
    converge(history, 5);
    for (uint64_t second = 4; second <= 6; second += 2) {
        uint32_t read = run_operation(history, OP_SCENARIO_READ, 1, second, OP_OK);
        history->operations[read].suspect = "it breaks isolation";
        history->operations[read].suspect_since = at(second);
    }
    assert_ptr_equal(isolation_find_breach(history), &history->operations[2]);
    assert_int_equal(excuse_counts_of(history).granted[EXCUSE_IN_DOUBT], 1);
    assert_int_equal(excuse_counts_of(history).excused_operations, 1);
}

static void a_hint_excuses_a_missing_element_only_until_the_replicas_converge(void **state) {
    struct history *history = *state;
    excuse_open(&history->keys[FIRST], EXCUSE_SLOPPY_QUORUM, at(1));
    change_keys(history, 1, 1, OP_OK, put(7));
    read_first(history, 2, NOTHING);
    converge(history, 3);
    assert_true(holds(history));
    assert_int_equal(history->granted[EXCUSE_SLOPPY_QUORUM], 1);
    read_first(history, 4, NOTHING);
    assert_false(holds(history));
}

static void a_replaced_value_must_not_come_back(void **state) {
    struct history *history = *state;
    change_keys(history, 1, 1, OP_OK, put(7));
    change_keys(history, 1, 2, OP_OK, put(8));
    read_first(history, 3, 8);
    assert_true(holds(history));
    read_first(history, 4, 7);
    assert_false(holds(history));
}

static void a_failed_write_must_not_show(void **state) {
    struct history *history = *state;
    change_keys(history, 1, 1, OP_FAILED, put(7));
    read_first(history, 2, 7);
    assert_false(holds(history));
}

static void an_element_must_not_outlive_its_expiry(void **state) {
    struct history *history = *state;
    change_keys(history, 1, 1, OP_OK, put(7));
    change_keys(history, 1, 2, OP_OK, (struct change){.kind = CHANGE_EXPIRE, .deadline_ms = 3500});
    read_first(history, 3, 7);
    read_first(history, 4, NOTHING);
    assert_true(holds(history));
    read_first(history, 5, 7);
    assert_false(holds(history));
}

static void an_element_must_not_be_lost_to_an_earlier_expiry(void **state) {
    struct history *history = *state;
    excuse_open(&history->keys[FIRST], EXCUSE_SLOPPY_QUORUM, at(1));
    change_keys(history, 1, 1, OP_OK, (struct change){.kind = CHANGE_EXPIRE, .deadline_ms = 1500});
    change_keys(history, 1, 2, OP_OK, put(7));
    converge(history, 3);
    read_first(history, 4, NOTHING);
    assert_false(holds(history));
}

static void a_transaction_across_slots_may_not_stay_half_done(void **state) {
    struct history *history = *state;
    change_keys(history, 2, 1, OP_IN_DOUBT, put(7));
    converge(history, 2);
    read_both(history, 3, 7, NOTHING);
    assert_false(holds(history));
}

static void lost_data_excuses_half_a_transaction_only_within_one_slot(void **state) {
    struct history *history = *state;
    excuse_open(&history->keys[FIRST], EXCUSE_LOST_DATA, at(1));
    change_keys(history, 2, 1, OP_IN_DOUBT, put(7));
    converge(history, 2);
    read_both(history, 3, 7, NOTHING);
    history->keys[SECOND].partition = history->keys[FIRST].partition;
    assert_false(holds(history));
    memcpy(history->keys[SECOND].name, "{first}2", sizeof("{first}2"));
    assert_true(holds(history));
    assert_int_equal(history->granted[EXCUSE_LOST_DATA], 1);
}

static void a_transaction_must_not_see_half_of_a_concurrent_one(void **state) {
    struct history *history = *state;
    change_keys(history, 2, 1, OP_OK, put(7));
    change_keys(history, 2, 2, OP_OK, put(8));
    read_both(history, 2, 7, 7);
    read_both(history, 2, 8, 8);
    assert_true(holds(history));
    read_both(history, 2, 7, 8);
    assert_false(holds(history));
}

/* The SET of 7 may have lost to the DEL, whose clock was ahead. The read then shows nothing of the last transaction. */
static void a_set_that_lost_to_a_del_is_no_sign_of_a_later_removal(void **state) {
    struct history *history = *state;
    history->keys[FIRST].type = VALUE_STRING;
    change_keys(history, 2, 1, OP_OK, (struct change){.kind = CHANGE_CLEAR});
    history->operations[0].clocks.latest_stamp_ms = 2500;
    change_keys(history, 2, 2, OP_OK, put(7));
    change_keys(history, 2, 4, OP_OK, (struct change){.kind = CHANGE_CLEAR});
    read_both(history, 4, NOTHING, 7);
    assert_false(holds(history));
    excuse_open(&history->keys[FIRST], EXCUSE_SLOPPY_QUORUM, at(2));
    converge(history, 3);
    assert_true(holds(history));
}

static void only_a_flush_that_a_node_has_kept_removes_an_increment(void **state) {
    struct history *history = *state;
    const struct value increment = {.dot = {1, 1}, .time = {10}};
    const struct object emptied = {.context = {.vector = &increment.dot, .vector_count = 1}};
    const struct hybrid_time flush = {20};
    static struct world world;
    static struct account account;
    history->keys[FIRST].is_counter = true;
    history_index_keys(history);
    account_init(&account, &world, history);
    account.floor = floors_at(DATABASES_ALL, flush);
    struct account_key *key = account_key_of(&account, VIEW("first"));
    struct stamp_record *stamp = stamp_add(key, increment.dot, &increment, at(1));
    const uint32_t operation = run_operation(history, OP_ADD, 1, 1, OP_OK);
    stamp->is_addition = true;
    stamp->value_id = history->operations[operation].value_id;
    counter_check_final(&account, key, &emptied, flush);
    assert_false(account.has_violation);
    counter_check_final(&account, key, &emptied, (struct hybrid_time){0});
    assert_true(account.has_violation);
    account_release(&account);
}

static void a_window_excuses_a_stale_read_only_of_its_key_and_in_its_time(void **state) {
    for (enum excuse kind = EXCUSE_IN_DOUBT; kind <= EXCUSE_OTHER_REGION; kind++) {
        const bool covers_reads = kind == EXCUSE_SLOPPY_QUORUM || kind == EXCUSE_STALE_REPLICA ||
                                  kind == EXCUSE_FLUSH || kind == EXCUSE_OTHER_REGION;
        free_history(state);
        make_history(state);
        struct history *history = *state;
        change_keys(history, 1, 1, OP_OK, put(7));
        read_first(history, 3, NOTHING);
        excuse_open(&history->keys[SECOND], kind, at(2));
        assert_false(holds(history));
        excuse_open(&history->keys[FIRST], kind, at(2));
        converge(history, 4);
        assert_int_equal(holds(history), covers_reads);
        assert_int_equal(history->granted[kind], covers_reads);
        read_first(history, 5, NOTHING);
        assert_false(holds(history));
    }
}

static void no_window_excuses_a_value_that_nobody_wrote(void **state) {
    struct history *history = *state;
    for (enum excuse kind = EXCUSE_IN_DOUBT; kind <= EXCUSE_OTHER_REGION; kind++) {
        excuse_open(&history->keys[FIRST], kind, at(1));
    }
    change_keys(history, 1, 2, OP_OK, put(7));
    read_first(history, 3, 8);
    assert_false(holds(history));
}

static void a_type_conflict_excuses_a_sole_writer_only_while_it_lasts(void **state) {
    struct history *history = *state;
    excuse_open(&history->keys[FIRST], EXCUSE_TYPE_CONFLICT, at(1));
    converge(history, 3);
    assert_int_equal(key_excuse_for(&history->keys[FIRST], FIELD, 7, at(2)), EXCUSE_TYPE_CONFLICT);
    assert_int_equal(key_excuse_for(&history->keys[FIRST], FIELD, 7, at(4)), EXCUSE_NONE);
}

static void the_only_region_that_writes_must_read_its_writes(void **state) {
    struct history *history = *state;
    history->keys[FIRST].writing_regions = 1;
    history->keys[FIRST].recent_regions = 3;
    excuse_open_between_regions(&history->keys[FIRST], at(1));
    change_keys(history, 1, 1, OP_OK, put(7));
    read_first(history, 2, NOTHING);
    history->operations[1].regions = 2;
    assert_true(holds(history));
    history->operations[1].regions = 1;
    assert_false(holds(history));
}

static void a_lost_region_excuses_half_a_transaction_only_if_it_ran_there(void **state) {
    struct history *history = *state;
    change_keys(history, 2, 1, OP_IN_DOUBT, put(7));
    converge(history, 2);
    read_both(history, 3, 7, NOTHING);
    assert_false(holds(history));
    history->operations[0].is_in_lost_region = true;
    assert_true(holds(history));
    assert_int_equal(history->granted[EXCUSE_REGION_LOST], 1);
}

static void a_blind_set_may_lose_only_to_a_later_timestamp(void **state) {
    struct history *history = *state;
    history->keys[FIRST].type = VALUE_STRING;
    change_keys(history, 1, 1, OP_OK, (struct change){.kind = CHANGE_CLEAR});
    excuse_open(&history->keys[FIRST], EXCUSE_UNREAD, at(2));
    change_keys(history, 1, 2, OP_OK, put(7));
    converge(history, 3);
    read_first(history, 4, NOTHING);
    assert_false(holds(history));
    history->operations[0].clocks.latest_stamp_ms = 2500;
    assert_true(holds(history));
    history->keys[FIRST].part = PART_MARKER;
    assert_true(holds(history));
    assert_int_equal(history->granted[EXCUSE_UNREAD], 2);
}

static void a_trim_may_leave_an_entry_only_while_its_removal_is_in_doubt(void **state) {
    struct history *history = *state;
    change_keys(history, 1, 1, OP_OK, put(7));
    change_keys(history, 1, 2, OP_IN_DOUBT, (struct change){.kind = CHANGE_REMOVE, .element = FIELD});
    change_keys(history, 1, 3, OP_OK, (struct change){.kind = CHANGE_CLEAR});
    read_first(history, 4, 7);
    converge(history, 5);
    assert_false(holds(history));
    history->keys[FIRST].type = VALUE_ENTRY;
    assert_true(holds(history));
    read_first(history, 6, 7);
    assert_false(holds(history));
}

static void an_addition_that_missed_a_persist_must_not_drop_elements(void **state) {
    struct history *history = *state;
    history->keys[FIRST].type = VALUE_FIELD;
    change_keys(history, 1, 1, OP_OK, put(7));
    change_keys(history, 1, 2, OP_OK, (struct change){.kind = CHANGE_EXPIRE, .deadline_ms = 4000});
    change_keys(history, 1, 3, OP_OK, (struct change){.kind = CHANGE_EXPIRE});
    excuse_open(&history->keys[FIRST], EXCUSE_UNREAD, at(5));
    change_keys(history, 1, 5, OP_OK, (struct change){.kind = CHANGE_PUT, .element = FIELD + 1, .value = 8});
    converge(history, 6);
    read_first(history, 7, NOTHING);
    assert_true(element_log_show(&history->keys[FIRST].log, FIELD + 1, 8));
    assert_false(holds(history));
}

#define WITH_HISTORY(test) cmocka_unit_test_setup_teardown(test, make_history, free_history)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_HISTORY(a_write_in_doubt_excuses_isolation_only_until_the_replicas_converge),
        WITH_HISTORY(a_hint_excuses_a_missing_element_only_until_the_replicas_converge),
        WITH_HISTORY(a_replaced_value_must_not_come_back),
        WITH_HISTORY(a_failed_write_must_not_show),
        WITH_HISTORY(an_element_must_not_outlive_its_expiry),
        WITH_HISTORY(an_element_must_not_be_lost_to_an_earlier_expiry),
        WITH_HISTORY(a_transaction_across_slots_may_not_stay_half_done),
        WITH_HISTORY(lost_data_excuses_half_a_transaction_only_within_one_slot),
        WITH_HISTORY(a_transaction_must_not_see_half_of_a_concurrent_one),
        WITH_HISTORY(a_set_that_lost_to_a_del_is_no_sign_of_a_later_removal),
        WITH_HISTORY(only_a_flush_that_a_node_has_kept_removes_an_increment),
        WITH_HISTORY(a_window_excuses_a_stale_read_only_of_its_key_and_in_its_time),
        WITH_HISTORY(no_window_excuses_a_value_that_nobody_wrote),
        WITH_HISTORY(a_type_conflict_excuses_a_sole_writer_only_while_it_lasts),
        WITH_HISTORY(the_only_region_that_writes_must_read_its_writes),
        WITH_HISTORY(a_lost_region_excuses_half_a_transaction_only_if_it_ran_there),
        WITH_HISTORY(a_blind_set_may_lose_only_to_a_later_timestamp),
        WITH_HISTORY(a_trim_may_leave_an_entry_only_while_its_removal_is_in_doubt),
        WITH_HISTORY(an_addition_that_missed_a_persist_must_not_drop_elements),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
