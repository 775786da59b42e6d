/* Quorum counting, without a shard. Replicas are members 0 to N-1, and member 0 coordinates. */
#include "coordinator/quorums/quorum.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SLOPPY = 0, FALLBACK = 9 };

static struct member_index member(uint32_t value) {
    return (struct member_index){(uint16_t)value};
}

/* `primary` is both PR and PW. */
static struct quorum quorum_of(uint32_t n, uint8_t r, uint8_t w, uint8_t primary) {
    const struct keyspace keyspace = {
        .read_quorum = r, .write_quorum = w, .primary_read_quorum = primary, .primary_write_quorum = primary};
    struct quorum quorum = {0};
    quorum_set_sizes(&quorum, &(struct operation){0}, &keyspace, n, 0);
    for (uint32_t i = 0; i < n; i++) {
        quorum_add_replica(&quorum, member(i), PLACEMENT_READ);
    }
    return quorum;
}

/* One letter for each participant: idle, asked, late, done or failed. */
static void set_states(struct quorum *quorum, const char *letters) {
    assert_int_equal(strlen(letters), quorum->count);
    for (uint32_t i = 0; i < quorum->count; i++) {
        quorum->participants[i].is_late = letters[i] == 'l';
        quorum->participants[i].state = letters[i] == 'i'   ? PARTICIPANT_IDLE
                                        : letters[i] == 'd' ? PARTICIPANT_ANSWERED
                                        : letters[i] == 'f' ? PARTICIPANT_FAILED
                                                            : PARTICIPANT_ASKED;
    }
}

static enum quorum_verdict judge(struct quorum *quorum, const char *letters) {
    set_states(quorum, letters);
    return quorum_judge_write(quorum);
}

static void count_copy(struct quorum *quorum, uint32_t index, bool is_in_sync) {
    quorum->participants[index].state = PARTICIPANT_ANSWERED;
    quorum_count_copy(quorum, &quorum->participants[index], is_in_sync);
}

/* ---- sizes ---- */

static void an_operation_changes_r_and_w_but_only_raises_pr_and_pw(void **state) {
    const struct keyspace keyspace = {
        .read_quorum = 2, .write_quorum = 2, .primary_read_quorum = 1, .primary_write_quorum = 2};
    const struct operation operation = {
        .read_quorum = 3, .write_quorum = 7, .primary_read_quorum = 2, .primary_write_quorum = 1};
    struct quorum quorum = {0};
    (void)state;
    quorum_set_sizes(&quorum, &operation, &keyspace, 3, 1);
    assert_int_equal(quorum.read_quorum, 3);
    assert_int_equal(quorum.primary_read_quorum, 2);
    assert_int_equal(quorum.placements[PLACEMENT_READ].write_quorum, 3);
    assert_int_equal(quorum.placements[PLACEMENT_READ].primary_write_quorum, 2);
    assert_int_equal(quorum.placements[PLACEMENT_OTHER].write_quorum, 1);
    assert_int_equal(quorum.placements[PLACEMENT_OTHER].primary_write_quorum, 1);
}

static void a_blocked_client_reads_one_replica(void **state) {
    const struct keyspace keyspace = {.read_quorum = 2, .write_quorum = 2, .primary_read_quorum = 2};
    struct quorum quorum = {0};
    (void)state;
    quorum_set_sizes(&quorum, &(struct operation){.kind = OPERATION_WAIT_FOR_ITEM}, &keyspace, 3, 0);
    assert_int_equal(quorum.read_quorum, 1);
    assert_int_equal(quorum.primary_read_quorum, 1);
}

/* ---- writes ---- */

/* Tries every combination of pending, durable and failed for N up to 5. */
static void a_write_succeeds_at_w_and_is_in_doubt_once_w_is_impossible(void **state) {
    (void)state;
    for (uint32_t n = 1, combinations = 3; n <= 5; n++, combinations *= 3) {
        for (uint32_t w = 1; w <= n; w++) {
            for (uint32_t combination = 0; combination < combinations; combination++) {
                struct quorum quorum = quorum_of(n, 1, (uint8_t)w, SLOPPY);
                char letters[6] = {0};
                uint32_t counts[3] = {0};
                for (uint32_t i = 0, rest = combination; i < n; i++, rest /= 3) {
                    letters[i] = "daf"[rest % 3];
                    counts[rest % 3]++;
                }
                enum quorum_verdict expected = counts[0] + counts[1] < w ? QUORUM_IN_DOUBT : QUORUM_PENDING;
                assert_int_equal(judge(&quorum, letters), counts[0] >= w ? QUORUM_SUCCEEDED : expected);
            }
        }
    }
}

static void a_late_replica_keeps_a_write_pending(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    assert_int_equal(judge(&quorum, "dlf"), QUORUM_PENDING);
}

static void a_fallback_counts_towards_w_but_not_pw(void **state) {
    struct quorum sloppy = quorum_of(3, 2, 2, SLOPPY);
    struct quorum strict = quorum_of(3, 2, 2, 2);
    (void)state;
    (void)quorum_add_fallback(&sloppy, member(FALLBACK), 1);
    (void)quorum_add_fallback(&strict, member(FALLBACK), 1);
    assert_int_equal(judge(&sloppy, "dffa"), QUORUM_PENDING);
    assert_int_equal(judge(&sloppy, "dffd"), QUORUM_SUCCEEDED);
    assert_int_equal(judge(&strict, "dfad"), QUORUM_PENDING);
    assert_int_equal(judge(&strict, "dffd"), QUORUM_IN_DOUBT);
}

static void a_fallback_and_its_replica_are_one_copy(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    (void)quorum_add_fallback(&quorum, member(FALLBACK), 1);
    assert_int_equal(judge(&quorum, "adfd"), QUORUM_PENDING);
    assert_int_equal(judge(&quorum, "fdfd"), QUORUM_IN_DOUBT);
}

static void the_fallback_of_a_fallback_stands_for_the_same_replica(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    (void)quorum_add_fallback(&quorum, member(FALLBACK), 2);
    assert_int_equal(quorum_add_fallback(&quorum, member(FALLBACK + 1), 3)->stands_for, 2);
    assert_true(quorum.participants[3].is_replaced);
    assert_int_equal(judge(&quorum, "dfffd"), QUORUM_SUCCEEDED);
    assert_int_equal(judge(&quorum, "fffdd"), QUORUM_IN_DOUBT);
}

/* The partition moves from members 0, 1 and 2 to members 1, 2 and 3. */
static void a_moving_partition_needs_w_in_both_placements(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    quorum.placements[PLACEMENT_OTHER] = quorum.placements[PLACEMENT_READ];
    for (uint32_t i = 1; i <= 3; i++) {
        quorum_add_replica(&quorum, member(i), PLACEMENT_OTHER);
    }
    assert_int_equal(judge(&quorum, "ddaa"), QUORUM_PENDING);
    assert_int_equal(judge(&quorum, "adad"), QUORUM_PENDING);
    assert_int_equal(judge(&quorum, "adda"), QUORUM_SUCCEEDED);
    assert_int_equal(judge(&quorum, "ddad"), QUORUM_SUCCEEDED);
    assert_int_equal(judge(&quorum, "ddff"), QUORUM_IN_DOUBT);
}

/* ---- reads ---- */

static void only_replicas_that_are_in_sync_count_towards_pr(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, 2);
    (void)state;
    (void)quorum_add_fallback(&quorum, member(FALLBACK), 2);
    count_copy(&quorum, 0, true);
    count_copy(&quorum, 1, false);
    count_copy(&quorum, 3, true);
    assert_false(quorum_has_read(&quorum));
    count_copy(&quorum, 2, true);
    assert_true(quorum_has_read(&quorum));
}

static void a_strict_read_wants_another_copy_for_one_that_is_not_in_sync(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, 2);
    (void)state;
    count_copy(&quorum, 0, true);
    assert_int_equal(quorum_copies_wanted(&quorum, false), 2);
    count_copy(&quorum, 1, false);
    assert_int_equal(quorum_copies_wanted(&quorum, false), 3);
    count_copy(&quorum, 2, true);
    assert_true(quorum_read_is_over(&quorum, false, true));
}

static void a_read_of_all_replicas_does_not_wait_for_missing_ones(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    count_copy(&quorum, 0, true);
    count_copy(&quorum, 1, true);
    set_states(&quorum, "dda");
    assert_true(quorum_read_is_over(&quorum, false, true));
    assert_false(quorum_read_is_over(&quorum, true, true));
    set_states(&quorum, "ddl");
    assert_true(quorum_read_is_over(&quorum, true, true));
    set_states(&quorum, "dff");
    assert_int_equal(quorum_copies_wanted(&quorum, true), 2);
}

static void a_read_waits_for_a_fallback_until_it_is_overdue(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    (void)quorum_add_fallback(&quorum, member(FALLBACK), 2);
    count_copy(&quorum, 0, true);
    count_copy(&quorum, 1, true);
    set_states(&quorum, "ddla");
    assert_false(quorum_read_is_over(&quorum, false, true));
    assert_true(quorum_read_is_over(&quorum, false, false));
    struct outstanding outstanding = quorum_outstanding(&quorum);
    assert_int_equal(outstanding.replicas, 0);
    assert_int_equal(outstanding.fallbacks, 1);
    assert_int_equal(outstanding.late, 1);
}

/* In a new cluster no replica is in sync, so no absence counts. */
static void a_read_is_over_when_every_replica_has_answered(void **state) {
    struct quorum quorum = quorum_of(3, 2, 2, SLOPPY);
    (void)state;
    set_states(&quorum, "dda");
    assert_false(quorum_read_is_over(&quorum, true, true));
    set_states(&quorum, "ddd");
    assert_true(quorum_read_is_over(&quorum, true, true));
    assert_false(quorum_has_read(&quorum));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_operation_changes_r_and_w_but_only_raises_pr_and_pw),
        cmocka_unit_test(a_blocked_client_reads_one_replica),
        cmocka_unit_test(a_write_succeeds_at_w_and_is_in_doubt_once_w_is_impossible),
        cmocka_unit_test(a_late_replica_keeps_a_write_pending),
        cmocka_unit_test(a_fallback_counts_towards_w_but_not_pw),
        cmocka_unit_test(a_fallback_and_its_replica_are_one_copy),
        cmocka_unit_test(the_fallback_of_a_fallback_stands_for_the_same_replica),
        cmocka_unit_test(a_moving_partition_needs_w_in_both_placements),
        cmocka_unit_test(only_replicas_that_are_in_sync_count_towards_pr),
        cmocka_unit_test(a_strict_read_wants_another_copy_for_one_that_is_not_in_sync),
        cmocka_unit_test(a_read_of_all_replicas_does_not_wait_for_missing_ones),
        cmocka_unit_test(a_read_waits_for_a_fallback_until_it_is_overdue),
        cmocka_unit_test(a_read_is_over_when_every_replica_has_answered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
