/* The union of the keys that several keyspace tables do not sync. */
#include "ring/unsynced_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void add_keyspace(struct keyspace_table *table, const char *prefix, enum durability durability) {
    struct keyspace keyspace = table->keyspaces[0];
    keyspace.prefix_bytes = (uint8_t)strlen(prefix);
    memcpy(keyspace.prefix, prefix, keyspace.prefix_bytes);
    keyspace.durability = durability;
    assert_true(keyspace_table_add(table, &keyspace));
}

static bool overlaps(const struct unsynced_keys *keys, const struct keyspace_table *current, const char *key) {
    return unsynced_keys_overlap(keys, current, keyspace_of_name(current, view_of_string(key)));
}

static void a_sync_keyspace_inside_a_weak_one_stays_out_until_another_table_covers_it(void **state) {
    (void)state;
    struct unsynced_keys keys;
    struct keyspace_table table;
    struct keyspace_table other;
    keyspace_table_init(&table);
    add_keyspace(&table, "cache:orders:", DURABILITY_SYNC);
    add_keyspace(&table, "cache:", DURABILITY_INTERVAL);
    unsynced_keys_init_none(&keys);
    assert_true(unsynced_keys_is_empty(&keys));
    unsynced_keys_add(&keys, &table);
    assert_false(unsynced_keys_is_empty(&keys));
    assert_true(overlaps(&keys, &table, "cache:1"));
    assert_false(overlaps(&keys, &table, "cache:orders:1"));
    assert_false(overlaps(&keys, &table, "other"));
    keyspace_table_init(&other);
    add_keyspace(&other, "cache:o", DURABILITY_NONE);
    unsynced_keys_add(&keys, &other);
    assert_true(overlaps(&keys, &table, "cache:orders:1"));
    assert_false(overlaps(&keys, &table, "other"));
}

static void a_keyspace_that_took_over_unsynced_keys_overlaps_them(void **state) {
    (void)state;
    struct unsynced_keys keys;
    struct keyspace_table with_cache;
    struct keyspace_table without;
    keyspace_table_init(&without);
    keyspace_table_init(&with_cache);
    add_keyspace(&with_cache, "cache:", DURABILITY_NONE);
    unsynced_keys_init_none(&keys);
    unsynced_keys_add(&keys, &with_cache);
    assert_true(overlaps(&keys, &without, "cache:1"));
    assert_true(unsynced_keys_overlap(&keys, &with_cache, &without.keyspaces[0])); /* a request with an old table */
}

static void too_many_prefixes_put_all_keys_in_the_set(void **state) {
    (void)state;
    struct unsynced_keys keys;
    struct keyspace_table table;
    unsynced_keys_init_none(&keys);
    for (int i = 0; i < LIMIT_KEYSPACES; i++) {
        char prefix[16];
        (void)snprintf(prefix, sizeof(prefix), "%d:", i);
        keyspace_table_init(&table);
        add_keyspace(&table, prefix, DURABILITY_NONE);
        assert_int_equal(keys.table.keyspaces[0].durability, DURABILITY_SYNC);
        unsynced_keys_add(&keys, &table);
    }
    assert_int_equal(keys.table.count, 1);
    assert_true(overlaps(&keys, &table, "other"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sync_keyspace_inside_a_weak_one_stays_out_until_another_table_covers_it),
        cmocka_unit_test(a_keyspace_that_took_over_unsynced_keys_overlaps_them),
        cmocka_unit_test(too_many_prefixes_put_all_keys_in_the_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
