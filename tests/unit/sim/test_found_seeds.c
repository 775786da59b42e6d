/* Seeds that once found a bug which has no test of its own. They protect little, because a change to the core gives a
 * seed another history. Add none: write a scenario for a bug in the product, and a history for a bug in a checker.
 * These runs take minutes under sanitizers, so the `simulator` suite runs them without. */
#include "lives.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* A correct run, in which a part takes over the dot of a SET's value before it has the SET's removal. */
static void the_seed_that_found_a_false_alarm_in_upgrades_passes(void **state) {
    (void)state;
    const struct run_options options = {.seed = 12,
                                        .node_count = 3,
                                        .shard_count = 1,
                                        .client_count = 8,
                                        .operations_per_s = 300,
                                        .time_ns = 3 * TEN_SECONDS_NS,
                                        .faults = FAULT_BIT(LOSS) | FAULT_BIT(PARTITION),
                                        .has_strict_quorums = true,
                                        .has_frequent_faults = true,
                                        .has_upgrade = true,
                                        .is_basic = true,
                                        .hashes = HASHES_ALONE,
                                        .transactions = TRANSACTIONS_NONE,
                                        .guests = GUESTS_NONE};
    assert_true(live(&options).passed);
}

/* 93000357: a transfer gave its locks so long a deadline that its client waited for 16 s. 93004722: an LMOVE that
 * converted both of its lists committed them at once, and lost its item. */
static void seeds_that_found_bugs_in_collections_pass(void **state) {
    static const uint64_t found[] = {93000357, 93004722};
    (void)state;
    for (size_t index = 0; index < sizeof(found) / sizeof(found[0]); index++) {
        const struct run_options options = {
            .seed = found[index], .client_count = 8, .operations_per_s = 100, .time_ns = TEN_SECONDS_NS};
        assert_true(live(&options).passed);
    }
}

static void seeds_that_found_bugs_in_commits_pass(void **state) {
    static const struct {
        uint64_t seed;
        uint64_t time_ns;
    } found[] = {
        {81000053, 2 * TEN_SECONDS_NS}, /* a replica refused a replayed delta that it had already */
        {82000057, TEN_SECONDS_NS},     /* the account could not follow two transactions that commit together */
        {83000085, TEN_SECONDS_NS},     /* nor one that a flush removed between its record and its writes */
        {85000363, TEN_SECONDS_NS},     /* with N=1, the checker never saw the timestamp of an EXPIRE */
        {85001073, TEN_SECONDS_NS},     /* the account took a timestamp that follows a key's for one of the clock */
        {85002466, TEN_SECONDS_NS},     /* a catch-up went on after its record had vanished, and lost writes */
        {85002545, TEN_SECONDS_NS},     /* the account blamed a replayed delta for an earlier removal */
    };
    (void)state;
    for (size_t index = 0; index < sizeof(found) / sizeof(found[0]); index++) {
        const struct run_options options = {.seed = found[index].seed,
                                            .client_count = 8,
                                            .operations_per_s = 100,
                                            .time_ns = found[index].time_ns,
                                            .bank = BANK_SOME};
        assert_true(live(&options).passed);
    }
}

static void seeds_that_found_bugs_in_events_pass(void **state) {
    static const struct run_options found[] = {
        /* Overdue entries blocked the expiry queue after a restart. */
        {.seed = 940261, .time_ns = 3 * TEN_SECONDS_NS / 2, .checks_events = true},
        /* A full queue pushed out a key that had arrived after its expiry. */
        {.seed = 940431, .time_ns = 3 * TEN_SECONDS_NS / 2, .checks_events = true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(found) / sizeof(found[0]); i++) {
        struct run_options options = found[i];
        options.client_count = 8;
        options.operations_per_s = 100;
        options.groups = GROUPS_DRAWN;
        assert_true(live(&options).passed);
    }
}

static void seeds_that_found_bugs_in_regions_pass(void **state) {
    static const uint64_t found[] = {
        31,     /* a header was refused for its epoch each time that it was retried */
        100059, /* the checker missed that a script had failed over with undeclared keys */
        100154, /* each miss in a small, busy collection read thousands of tree nodes ahead */
        110209, /* the checker expected a long commit to end its failover */
        100247, /* a catch-up waited five minutes for an answer that was lost in a crash */
        502061, /* the checker expected the second round of a DEL to reset a total that it had not read */
        900272, /* a client waited for a local catch-up that was queued behind one from another region */
        900086, /* the checker did not notice that a coordinator's disk had failed during a BLPOP */
        902790, /* a replica rejected the duplicate of a proposal that it had stored */
        912727, /* the checker missed that a new node declines to coordinate until it has met a majority */
        931747, /* the checker did not count the replicas of a region that was handing off its data */
        934264, /* the checker did not expect a read to record an expiry */
    };
    (void)state;
    for (size_t i = 0; i < sizeof(found) / sizeof(found[0]); i++) {
        const struct run_options options = {.seed = found[i],
                                            .client_count = 4,
                                            .operations_per_s = 30,
                                            .time_ns = TEN_SECONDS_NS,
                                            .has_regions = true,
                                            .groups = GROUPS_DRAWN};
        assert_true(live(&options).passed);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_seed_that_found_a_false_alarm_in_upgrades_passes),
        cmocka_unit_test(seeds_that_found_bugs_in_collections_pass),
        cmocka_unit_test(seeds_that_found_bugs_in_commits_pass),
        cmocka_unit_test(seeds_that_found_bugs_in_events_pass),
        cmocka_unit_test(seeds_that_found_bugs_in_regions_pass),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
