/* The steps of a commit, and the questions to a leader. */
#include "wire/transactions/commit_message.h"

#include "assert_bytes.h"

/* Parts for the partitions 1 and 2, without locks. */
#define PART_1 "\1\0\0\0"
#define PART_2 "\2\0\0\0"

static struct commit_step step_with(enum commit_step_kind kind, struct view parts) {
    return (struct commit_step){.kind = kind,
                                .id = {3, 70},
                                .lowest_open = 6,
                                .latest = {5},
                                .patience_ms = 300,
                                .keeps_read_locks = true,
                                .partitions = VIEW("\1\0\2\0"),
                                .receipts = VIEW(U64("\3") "\11\2\1r"),
                                .parts = parts};
}

static bool is_valid(struct commit_step step) {
    struct buffer bytes = {0};
    commit_step_write(&bytes, &step);
    const bool decodes = commit_step_decode(buffer_view(&bytes), &step);
    buffer_release(&bytes);
    return decodes;
}

static void assert_locks_come_back(struct view locks) {
    struct reader reader = reader_of(locks);
    struct commit_lock lock;
    assert_true(commit_lock_read(&reader, &lock) && lock.id == 400 && lock.locked_at.value == 8);
    const struct commit_change change = commit_change_decode(lock.change);
    assert_true(change.last_dot == 200 && change.arrivals == 2 && view_equal(change.delta, VIEW("delta")));
    assert_true(commit_lock_read(&reader, &lock) && lock.id == 401 && lock.change.size == 0);
    assert_true(!commit_lock_read(&reader, &lock) && reader_finished(&reader));
}

static void a_step_comes_back_with_its_locks(void **state) {
    (void)state;
    const struct commit_step sent = step_with(STEP_PREPARE, (struct view){0});
    struct buffer change = {0};
    struct buffer locks = {0};
    struct buffer bytes = {0};
    struct commit_step read;
    struct commit_part part;
    commit_change_write(&change, &(struct commit_change){200, 2, VIEW("delta")});
    commit_lock_add(&locks, &(struct commit_lock){400, {8}, buffer_view(&change)});
    commit_lock_add(&locks, &(struct commit_lock){401, {9}, {0}});
    commit_step_write(&bytes, &sent);
    commit_part_add(&bytes, &(struct commit_part){{2}, {1000}, buffer_view(&locks)});
    for (size_t size = 0; size <= buffer_size(&bytes); size++) {
        assert_int_equal(commit_step_decode(view_slice(buffer_view(&bytes), 0, size), &read),
                         size == buffer_size(&bytes));
    }
    assert_true(read.kind == STEP_PREPARE && attempt_id_equal(read.id, sent.id) && read.lowest_open == 6);
    assert_true(read.latest.value == 5 && read.patience_ms == 300 && read.keeps_read_locks);
    assert_true(view_equal(read.partitions, sent.partitions) && view_equal(read.receipts, sent.receipts));
    struct reader parts = reader_of(read.parts);
    assert_true(commit_part_read(&parts, &part) && part.partition.value == 2 && part.time.ms == 1000);
    assert_locks_come_back(part.locks);
    buffer_release(&change);
    buffer_release(&locks);
    buffer_release(&bytes);
}

static void a_step_names_each_partition_once(void **state) {
    (void)state;
    assert_true(is_valid(step_with(STEP_PREPARE, VIEW(PART_1 PART_2))));
    assert_false(is_valid(step_with(STEP_PREPARE, VIEW(PART_1 PART_1))));
    assert_false(is_valid(step_with(STEP_PREPARE, VIEW(PART_2 PART_1))));
    assert_true(is_valid(step_with(STEP_WRITE, VIEW(PART_1))));
    assert_false(is_valid(step_with(STEP_WRITE, VIEW(PART_1 PART_2))));
}

static void malformed_steps_are_refused(void **state) {
    (void)state;
    struct commit_step steps[8];
    for (size_t i = 0; i < 8; i++) {
        steps[i] = step_with(STEP_PREPARE, VIEW(PART_1));
    }
    steps[0].kind = (enum commit_step_kind)0;
    steps[1].kind = (enum commit_step_kind)(STEP_ABORT + 1);
    steps[2].lowest_open = 0;
    steps[3].lowest_open = steps[3].id.number + 1;
    steps[4].partitions.size = 0;
    steps[5].partitions.size = 3;
    steps[6].receipts.size--;
    steps[7].parts = VIEW("\1\0\0\17\1" U64("\10") "\5\1\0\0\0\0"); /* a change without a delta */
    for (size_t i = 0; i < 8; i++) {
        assert_false(is_valid(steps[i]));
    }
}

static void each_kind_of_question_comes_back(void **state) {
    (void)state;
    for (unsigned kind = QUESTION_STATUS - 1; kind <= QUESTION_PASS_EXPIRIES + 1; kind++) {
        const struct leader_question sent = {(enum leader_question_kind)kind, {3, 70}};
        struct leader_question read;
        struct buffer bytes = {0};
        leader_question_write(&bytes, &sent);
        assert_int_equal(leader_question_decode(buffer_view(&bytes), &read),
                         kind >= QUESTION_STATUS && kind <= QUESTION_PASS_EXPIRIES);
        assert_true(read.kind == sent.kind && attempt_id_equal(read.id, sent.id));
        write_u8(&bytes, 0);
        assert_false(leader_question_decode(buffer_view(&bytes), &read));
        buffer_release(&bytes);
    }
}

static void only_a_successful_answer_has_a_status(void **state) {
    (void)state;
    const struct result unanswered[] = {
        {.outcome = OUTCOME_NOREPLICAS, .object = VIEW("\2")},
        {.outcome = OUTCOME_DONE},
        {.outcome = OUTCOME_DONE, .object = VIEW("\2\2")},
        {.outcome = OUTCOME_DONE, .object = VIEW("\5")},
    };
    assert_int_equal(commit_status_of(&(struct result){.outcome = OUTCOME_DONE, .object = VIEW("\2")}),
                     STATUS_COMMITTED);
    for (size_t i = 0; i < sizeof(unanswered) / sizeof(unanswered[0]); i++) {
        assert_int_equal(commit_status_of(&unanswered[i]), STATUS_UNANSWERED);
    }
}

static void the_flags_of_a_step_come_back(void **state) {
    (void)state;
    for (unsigned bits = 0; bits < 1U << 4; bits++) {
        struct commit_step sent = step_with(STEP_PREPARE, VIEW(PART_1));
        struct commit_step read;
        struct buffer bytes = {0};
        sent.is_unsynced = (bits & 1) != 0;
        sent.names_read_keys = (bits & 2) != 0;
        sent.keeps_read_locks = (bits & 4) != 0;
        sent.is_urgent = (bits & 8) != 0;
        commit_step_write(&bytes, &sent);
        assert_true(commit_step_decode(buffer_view(&bytes), &read));
        assert_int_equal(read.is_unsynced, sent.is_unsynced);
        assert_int_equal(read.names_read_keys, sent.names_read_keys);
        assert_int_equal(read.keeps_read_locks, sent.keeps_read_locks);
        assert_int_equal(read.is_urgent, sent.is_urgent);
        buffer_release(&bytes);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_step_comes_back_with_its_locks),      cmocka_unit_test(a_step_names_each_partition_once),
        cmocka_unit_test(malformed_steps_are_refused),           cmocka_unit_test(each_kind_of_question_comes_back),
        cmocka_unit_test(only_a_successful_answer_has_a_status), cmocka_unit_test(the_flags_of_a_step_come_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
