#include "folder.h"
#include "rocksdb/internal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void write_and_flush(struct rocksdb_leaf *leaf, uint32_t count) {
    static const uint8_t value[10000];
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    for (uint32_t key = 0; key < count; key++) {
        leaf_put(port, view_of(&key, sizeof(key)), view_of(value, sizeof(value)), DURABILITY_NONE, 1);
        (void)leaf_await(port);
    }
    rocksdb_leaf_close_port(port);
    assert_true(journal_drain(&leaf->journal));
}

/* A flush waits for compactions once there are 24 young tables, so these would never end without any. */
static void new_writes_resume_the_compactions_that_a_start_has_deferred(void **state) {
    (void)state;
    struct folder folder;
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.write_buffer_bytes = 1 << 20;
    options.defers_compactions = true;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = rocksdb_leaf_open(folder.database, &options, text);
    assert_false(atomic_load(&leaf->defers_compactions));
    write_and_flush(leaf, 150);
    assert_true(rocksdb_leaf_close(leaf));
    leaf = rocksdb_leaf_open(folder.database, &options, text);
    assert_true(atomic_load(&leaf->defers_compactions));
    for (int flush = 0; flush < 35; flush++) {
        write_and_flush(leaf, 1);
        assert_false(atomic_load(&leaf->defers_compactions));
    }
    assert_true(rocksdb_leaf_young_tables(leaf) <= 25);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_writes_resume_the_compactions_that_a_start_has_deferred),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
