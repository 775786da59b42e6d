/* Ingestions and range deletions beside the WAL (rocksdb/bulk.c). */
#include "folder.h"
#include "rocksdb/internal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Each key is a whole place. */
#define IN_TABLE VIEW("p-00000001")
#define IN_LOG   VIEW("p-00000002")
#define DELETED  VIEW("p-00000003")
#define MISSING  VIEW("p-00000004")
#define OUTSIDE  VIEW("q-00000001")

struct rig {
    struct folder folder;
    struct rocksdb_leaf *leaf;
    struct leaf_port *port;
};

static void open_rig(struct rig *rig) {
    rig->leaf = leaf_open(&rig->folder);
    rig->port = rocksdb_leaf_open_port(rig->leaf, NULL, NULL);
}

static void close_rig(struct rig *rig) {
    rocksdb_leaf_close_port(rig->port);
    assert_true(rocksdb_leaf_close(rig->leaf));
}

static void fill_and_change(struct rig *rig, struct leaf_bulk *bulk) {
    struct leaf_batch batch = {0};
    folder_make_in_memory(&rig->folder);
    open_rig(rig);
    leaf_put(rig->port, IN_TABLE, VIEW("own"), DURABILITY_SYNC, 1);
    assert_int_equal(leaf_await(rig->port).status, LEAF_DONE);
    assert_true(journal_drain(&rig->leaf->journal));
    leaf_batch_put(&batch, LEAF_OBJECTS, IN_LOG, VIEW("own"));
    leaf_batch_put(&batch, LEAF_OBJECTS, OUTSIDE, VIEW("own"));
    leaf_batch_delete(&batch, LEAF_OBJECTS, DELETED);
    if (rig->port->operations->submit(rig->port, &batch, DURABILITY_NONE, 2) == LEAF_PENDING) {
        assert_int_equal(leaf_await(rig->port).status, LEAF_DONE);
    }
    leaf_batch_release(&batch);
    rig->port->operations->submit_bulk(rig->port, bulk, 3);
    assert_int_equal(leaf_await(rig->port).status, LEAF_DONE);
    assert_false(journal_lags(&rig->leaf->journal));
    close_rig(rig);
    open_rig(rig);
}

/* NULL: the key is missing. */
static void has(struct rig *rig, struct view key, const char *expected) {
    struct view value;
    assert_int_equal(leaf_read(rig->port, LEAF_OBJECTS, key, &value), expected != NULL ? LEAF_DONE : LEAF_ABSENT);
    assert_true(expected == NULL || view_equal(value, view_of_string(expected)));
}

static void ingest_values_of(size_t bytes) {
    static char copied[LARGE_VALUE_BYTES + 1];
    const struct view keys[] = {MISSING, IN_TABLE, IN_LOG, DELETED};
    struct leaf_bulk bulk = {.kind = LEAF_BULK_INGEST, .ranges = {{"p", "q"}}, .range_count = 1};
    struct rig rig;
    memset(copied, 'x', bytes);
    copied[bytes] = '\0';
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        leaf_batch_put(&bulk.records, LEAF_OBJECTS, keys[i], view_of(copied, bytes));
    }
    fill_and_change(&rig, &bulk);
    assert_int_equal(bulk.records.count, 1);
    has(&rig, IN_TABLE, "own");
    has(&rig, IN_LOG, "own");
    has(&rig, DELETED, NULL);
    has(&rig, MISSING, copied);
    leaf_batch_release(&bulk.records);
    close_rig(&rig);
    folder_remove(&rig.folder);
}

/* The three sizes go to the WAL, into a table, and through RocksDB's memtable. */
static void an_ingestion_leaves_out_every_key_of_the_tables_and_the_log(void **state) {
    (void)state;
    ingest_values_of(1);
    ingest_values_of(LARGE_VALUE_BYTES - 1);
    ingest_values_of(LARGE_VALUE_BYTES);
}

static void the_log_does_not_bring_back_a_dropped_key(void **state) {
    (void)state;
    struct rig rig;
    fill_and_change(&rig, &(struct leaf_bulk){.kind = LEAF_BULK_DROP, .ranges = {{"p", "q"}}, .range_count = 1});
    has(&rig, IN_TABLE, NULL);
    has(&rig, IN_LOG, NULL);
    has(&rig, OUTSIDE, "own");
    close_rig(&rig);
    folder_remove(&rig.folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_ingestion_leaves_out_every_key_of_the_tables_and_the_log),
        cmocka_unit_test(the_log_does_not_bring_back_a_dropped_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
