#include "ring/keyspace.h"

#include "ring/database.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct keyspace make(const char *prefix, uint8_t read_quorum) {
    struct keyspace keyspace = {.prefix_bytes = (uint8_t)strlen(prefix),
                                .read_quorum = read_quorum,
                                .write_quorum = 1,
                                .conflict = CONFLICT_LWW,
                                .durability = DURABILITY_NONE};
    memcpy(keyspace.prefix, prefix, strlen(prefix));
    return keyspace;
}

static bool add(struct keyspace_table *table, const char *prefix, uint8_t read_quorum) {
    struct keyspace keyspace = make(prefix, read_quorum);
    return keyspace_table_add(table, &keyspace);
}

static unsigned quorum_of(const struct keyspace_table *table, const char *key) {
    return keyspace_of_key(table, view_of_string(key))->read_quorum;
}

static void test_default(void **state) {
    (void)state;
    struct keyspace_table table;
    keyspace_table_init(&table);
    assert_int_equal(table.count, 1);
    const struct keyspace *keyspace = keyspace_of_key(&table, VIEW("anything"));
    assert_int_equal(keyspace->prefix_bytes, 0);
    assert_int_equal(keyspace->read_quorum, 2);
    assert_int_equal(keyspace->write_quorum, 2);
    assert_int_equal(keyspace->conflict, CONFLICT_SIBLINGS);
    assert_int_equal(keyspace->durability, DURABILITY_SYNC);
}

static void test_longest_prefix_wins(void **state) {
    (void)state;
    struct keyspace_table table;
    keyspace_table_init(&table);
    assert_true(add(&table, "cart:", 3));
    assert_true(add(&table, "cart:old:", 4));
    assert_true(add(&table, "c", 5));
    assert_int_equal(quorum_of(&table, "cart:1"), 3);
    assert_int_equal(quorum_of(&table, "cart:old:1"), 4);
    assert_int_equal(quorum_of(&table, "cart:old"), 3);
    assert_int_equal(quorum_of(&table, "cart:"), 3);
    assert_int_equal(quorum_of(&table, "cart"), 5);
    assert_int_equal(quorum_of(&table, "d"), 2);
    assert_int_equal(quorum_of(&table, ""), 2);
}

static void test_refusals(void **state) {
    (void)state;
    struct keyspace_table table;
    keyspace_table_init(&table);
    assert_false(add(&table, "", 1));
    assert_true(add(&table, "a", 1));
    assert_false(add(&table, "a", 2));
    struct keyspace keyspace = make("b", 1);
    keyspace.prefix_bytes = KEYSPACE_PREFIX_SIZE + 1;
    assert_false(keyspace_table_add(&table, &keyspace));
    keyspace.prefix_bytes = KEYSPACE_PREFIX_SIZE;
    assert_true(keyspace_table_add(&table, &keyspace));
    for (unsigned i = (unsigned)table.count; i < LIMIT_KEYSPACES; i++) {
        char prefix[2] = {'x', (char)('0' + i)};
        keyspace = make("xx", 1);
        memcpy(keyspace.prefix, prefix, sizeof(prefix));
        assert_true(keyspace_table_add(&table, &keyspace));
    }
    assert_int_equal(table.count, LIMIT_KEYSPACES);
    assert_false(add(&table, "one more", 1));
}

static void test_digest(void **state) {
    (void)state;
    struct keyspace_table a;
    struct keyspace_table b;
    keyspace_table_init(&a);
    keyspace_table_init(&b);
    assert_true(digest_equal(keyspace_table_digest(&a), keyspace_table_digest(&b)));
    assert_true(add(&a, "one", 1) && add(&a, "two", 2) && add(&a, "on", 3));
    assert_true(add(&b, "on", 3) && add(&b, "two", 2));
    assert_false(digest_equal(keyspace_table_digest(&a), keyspace_table_digest(&b)));
    assert_true(add(&b, "one", 1));
    assert_true(digest_equal(keyspace_table_digest(&a), keyspace_table_digest(&b)));
    b.keyspaces[0].durability = DURABILITY_INTERVAL;
    assert_false(digest_equal(keyspace_table_digest(&a), keyspace_table_digest(&b)));
}

static struct keyspace_change nothing_said(const char *prefix) {
    struct keyspace_change change = {.keyspace = make(prefix, KEYSPACE_UNCHANGED)};
    change.keyspace.write_quorum = KEYSPACE_UNCHANGED;
    change.keyspace.primary_read_quorum = KEYSPACE_UNCHANGED;
    change.keyspace.primary_write_quorum = KEYSPACE_UNCHANGED;
    change.keyspace.conflict = (enum conflict_rule)KEYSPACE_UNCHANGED;
    change.keyspace.durability = (enum durability)KEYSPACE_UNCHANGED;
    return change;
}

static void test_a_table_comes_back(void **state) {
    (void)state;
    struct keyspace_table table;
    struct keyspace_table back;
    struct buffer bytes = {0};
    keyspace_table_init(&table);
    table.version = 7;
    assert_true(add(&table, "one", 1) && add(&table, "two", 2));
    keyspace_table_encode(&bytes, &table);
    assert_true(keyspace_table_decode(buffer_view(&bytes), &back));
    assert_int_equal(back.version, 7);
    assert_true(digest_equal(keyspace_table_digest(&table), keyspace_table_digest(&back)));
    for (size_t size = 0; size < buffer_size(&bytes); size++) {
        assert_false(keyspace_table_decode(view_slice(buffer_view(&bytes), 0, size), &back));
    }
    table.keyspaces[1].read_quorum = 0;
    buffer_clear(&bytes);
    keyspace_table_encode(&bytes, &table);
    assert_false(keyspace_table_decode(buffer_view(&bytes), &back));
    buffer_release(&bytes);
}

static void test_a_prefix_holds_in_every_database(void **state) {
    (void)state;
    struct keyspace_table table;
    char key[] = "........cart:1";
    database_mark(7, (uint8_t *)key);
    keyspace_table_init(&table);
    assert_int_equal(quorum_of(&table, key), 2);
    assert_true(add(&table, "cart:", 3));
    assert_int_equal(quorum_of(&table, key), 3);
    key[DATABASE_MARK_BYTES] = 'd';
    assert_int_equal(quorum_of(&table, key), 2);
}

static void test_changes(void **state) {
    (void)state;
    struct keyspace_table table;
    struct keyspace_change back;
    struct buffer bytes = {0};
    keyspace_table_init(&table);
    struct keyspace_change change = nothing_said("cart:");
    change.keyspace.write_quorum = 3;
    keyspace_change_encode(&bytes, &change);
    assert_true(keyspace_change_decode(buffer_view(&bytes), &back));
    assert_null(keyspace_table_change(&table, &back, 3));
    const struct keyspace *cart = keyspace_of_key(&table, VIEW("cart:1"));
    assert_true(cart->write_quorum == 3 && cart->read_quorum == 2 && cart->conflict == CONFLICT_SIBLINGS);
    change = nothing_said("cart:");
    change.keyspace.conflict = CONFLICT_LWW;
    assert_null(keyspace_table_change(&table, &change, 3));
    cart = keyspace_of_key(&table, VIEW("cart:1"));
    assert_true(table.count == 2 && cart->write_quorum == 3 && cart->conflict == CONFLICT_LWW);
    change.keyspace.read_quorum = 4;
    assert_non_null(keyspace_table_change(&table, &change, 3)); /* more than there are replicas */
    change = nothing_said("");
    change.removes = true;
    assert_non_null(keyspace_table_change(&table, &change, 3)); /* the default one */
    change = nothing_said("cart:");
    change.removes = true;
    keyspace_table_init(&table);
    assert_non_null(keyspace_table_change(&table, &change, 3)); /* there is none */
    assert_true(add(&table, "cart:", 1) && add(&table, "z", 1));
    assert_null(keyspace_table_change(&table, &change, 3));
    assert_true(table.count == 2 && quorum_of(&table, "cart:1") == 2 && quorum_of(&table, "z") == 1);
    buffer_release(&bytes);
}

static void a_budget_is_encoded_only_if_there_is_one_and_is_not_inherited(void **state) {
    (void)state;
    struct keyspace_table table;
    struct keyspace_table decoded;
    struct keyspace_change change = keyspace_change_none();
    struct buffer bytes = {0};
    keyspace_table_init(&table);
    keyspace_table_encode(&bytes, &table);
    assert_true(view_equal(buffer_view(&bytes), VIEW("\0\1\0\2\2\0\0\0\0"))); /* as in release 0.2.0 */
    const struct digest before = keyspace_table_digest(&table);
    change.keyspace.policy = EVICT_VOLATILE_TTL;
    change.keyspace.max_bytes = 1000;
    assert_null(keyspace_table_change(&table, &change, 3));
    assert_false(digest_equal(keyspace_table_digest(&table), before));
    change = keyspace_change_none();
    change.keyspace.prefix_bytes = 1;
    assert_null(keyspace_table_change(&table, &change, 3));
    buffer_clear(&bytes);
    keyspace_table_encode(&bytes, &table);
    assert_true(keyspace_table_decode(buffer_view(&bytes), &decoded));
    assert_int_equal(decoded.keyspaces[0].policy, EVICT_VOLATILE_TTL);
    assert_int_equal(decoded.keyspaces[0].max_bytes, 1000);
    assert_false(keyspace_limits_memory(&decoded.keyspaces[1]));
    bytes.data[bytes.end - 2] = EVICT_VOLATILE_TTL + 1;
    assert_false(keyspace_table_decode(buffer_view(&bytes), &decoded));
    buffer_release(&bytes);
}

static struct keyspace_change consistency_change(const char *prefix, enum consistency consistency) {
    struct keyspace_change change = keyspace_change_none();
    change.keyspace.prefix_bytes = (uint8_t)strlen(prefix);
    memcpy(change.keyspace.prefix, prefix, strlen(prefix));
    change.keyspace.consistency = consistency;
    return change;
}

/* Sends the change through its encoding, and leaves the table as it is after a refusal. */
static const char *apply(struct keyspace_table *table, struct keyspace_change change) {
    struct keyspace_table changed = *table;
    struct buffer bytes = {0};
    keyspace_change_encode(&bytes, &change);
    assert_true(keyspace_change_decode(buffer_view(&bytes), &change));
    buffer_release(&bytes);
    const char *error = keyspace_table_change(&changed, &change, 3);
    *table = error == NULL ? changed : *table;
    return error != NULL ? error : "";
}

static void consistency_is_encoded_only_if_a_keyspace_is_linearizable_or_switching(void **state) {
    (void)state;
    struct keyspace_table table;
    struct keyspace_table decoded;
    struct digest digests[4];
    size_t sizes[4];
    keyspace_table_init(&table);
    assert_string_equal(apply(&table, consistency_change("pay:", CONSISTENCY_EVENTUAL)), "");
    for (size_t i = 0; i < 4; i++) {
        struct buffer bytes = {0};
        table.keyspaces[1].consistency = i % 2 == 1 ? CONSISTENCY_LINEARIZABLE : CONSISTENCY_EVENTUAL;
        table.keyspaces[1].is_switching = i >= 2;
        keyspace_table_encode(&bytes, &table);
        assert_true(keyspace_table_decode(buffer_view(&bytes), &decoded));
        assert_false(keyspace_is_linearizable(&decoded.keyspaces[0]));
        assert_int_equal(decoded.keyspaces[1].consistency, table.keyspaces[1].consistency);
        assert_int_equal(decoded.keyspaces[1].is_switching, i >= 2);
        assert_int_equal(keyspace_table_has_linearizable(&decoded), i > 0);
        sizes[i] = buffer_size(&bytes);
        digests[i] = keyspace_table_digest(&table);
        for (size_t earlier = 0; earlier < i; earlier++) {
            assert_false(digest_equal(digests[earlier], digests[i]));
        }
        buffer_release(&bytes);
    }
    assert_true(sizes[0] < sizes[1]);
}

static void a_table_with_an_impossible_consistency_is_malformed(void **state) {
    (void)state;
    struct keyspace_table table;
    struct buffer bytes = {0};
    keyspace_table_init(&table);
    keyspace_make_linearizable(&table.keyspaces[0]);
    keyspace_table_encode(&bytes, &table);
    bytes.data[bytes.end - 1] = CONSISTENCY_LINEARIZABLE + 1;
    assert_false(keyspace_table_decode(buffer_view(&bytes), &table));
    bytes.data[bytes.end - 1] = CONSISTENCY_EVENTUAL;
    assert_false(keyspace_table_decode(buffer_view(&bytes), &table));
    buffer_clear(&bytes);
    table.keyspaces[0].conflict = CONFLICT_LWW;
    keyspace_table_encode(&bytes, &table);
    assert_false(keyspace_table_decode(buffer_view(&bytes), &table));
    buffer_release(&bytes);
}

static void a_new_linearizable_keyspace_inherits_only_what_it_can_have(void **state) {
    (void)state;
    struct keyspace_table table;
    keyspace_table_init(&table);
    table.keyspaces[0].conflict = CONFLICT_LWW;
    table.keyspaces[0].durability = DURABILITY_INTERVAL;
    table.keyspaces[0].regions = (struct region_options){WRITE_SCOPE_ALL_REGIONS, HOME_OUTAGE_LOCAL, .home = "east"};
    assert_string_equal(apply(&table, consistency_change("pay:", CONSISTENCY_LINEARIZABLE)), "");
    assert_true(keyspace_is_linearizable(&table.keyspaces[1]));
    assert_null(keyspace_consistency_problem(&table.keyspaces[1]));
    assert_string_equal(table.keyspaces[1].regions.home, "east");
    assert_non_null(strstr(apply(&table, consistency_change("", CONSISTENCY_LINEARIZABLE)), "conflict siblings"));
}

static void a_linearizable_keyspace_refuses_what_would_weaken_it(void **state) {
    (void)state;
    static const char *const remedies[] = {"noeviction",        "conflict siblings",       "durability sync",
                                           "write-scope local", "home-unreachable refuse", "majority"};
    enum { CASES = sizeof(remedies) / sizeof(remedies[0]) };
    struct keyspace_change changes[CASES];
    for (size_t i = 0; i < CASES; i++) {
        changes[i] = keyspace_change_none();
    }
    changes[0].keyspace.policy = EVICT_ALLKEYS_LRU;
    changes[1].keyspace.conflict = CONFLICT_LWW;
    changes[2].keyspace.durability = DURABILITY_INTERVAL;
    changes[3].keyspace.regions.scope = WRITE_SCOPE_ALL_REGIONS;
    changes[3].region_options = 1U << REGION_OPTION_SCOPE;
    changes[4].keyspace.regions.outage = HOME_OUTAGE_LOCAL;
    changes[4].region_options = 1U << REGION_OPTION_OUTAGE;
    changes[5].keyspace.read_quorum = 1;
    for (size_t i = 0; i < CASES; i++) {
        struct keyspace_table table;
        keyspace_table_init(&table);
        assert_string_equal(apply(&table, consistency_change("", CONSISTENCY_LINEARIZABLE)), "");
        assert_non_null(strstr(apply(&table, changes[i]), remedies[i]));
        changes[i].keyspace.consistency = CONSISTENCY_EVENTUAL;
        assert_string_equal(apply(&table, changes[i]), "");
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_budget_is_encoded_only_if_there_is_one_and_is_not_inherited),
        cmocka_unit_test(consistency_is_encoded_only_if_a_keyspace_is_linearizable_or_switching),
        cmocka_unit_test(a_table_with_an_impossible_consistency_is_malformed),
        cmocka_unit_test(a_new_linearizable_keyspace_inherits_only_what_it_can_have),
        cmocka_unit_test(a_linearizable_keyspace_refuses_what_would_weaken_it),
        cmocka_unit_test(test_default),
        cmocka_unit_test(test_longest_prefix_wins),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_digest),
        cmocka_unit_test(test_a_table_comes_back),
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_a_prefix_holds_in_every_database),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
