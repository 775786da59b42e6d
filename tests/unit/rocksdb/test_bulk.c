/* Ingestions and range deletions beside the WAL (rocksdb/bulk.c). */
#include "folder.h"
#include "rocksdb/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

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

static void ingest_partition(struct rig *rig, char partition) {
    static const char value[LARGE_VALUE_BYTES - 1];
    const char key[LEAF_PLACE_BYTES] = {partition, 1};
    const char last_key[LEAF_PLACE_BYTES] = {partition, 3};
    struct leaf_bulk bulk = {.kind = LEAF_BULK_INGEST};
    leaf_batch_put(&bulk.records, LEAF_OBJECTS, view_of(key, sizeof(key)), view_of(value, sizeof(value)));
    leaf_batch_put(&bulk.records, LEAF_OBJECTS, view_of(last_key, sizeof(last_key)), VIEW("copied"));
    rig->port->operations->submit_bulk(rig->port, &bulk, 1);
    assert_int_equal(leaf_await(rig->port).status, LEAF_DONE);
    leaf_batch_release(&bulk.records);
}

/* Writes between the two keys of that partition's table, until the WAL has begun that many new segments. */
static void fill_segments(struct rig *rig, char partition, uint32_t count) {
    static const char value[LARGE_VALUE_BYTES / 2];
    char key[LEAF_PLACE_BYTES] = {partition, 2};
    const uint64_t last = rig->leaf->journal.last_number + count;
    for (uint32_t number = 0; rig->leaf->journal.last_number < last; number++) {
        memcpy(key + 2, &number, sizeof(number));
        leaf_put(rig->port, view_of(key, sizeof(key)), view_of(value, sizeof(value)), DURABILITY_NONE, 1);
        assert_int_equal(leaf_await(rig->port).status, LEAF_DONE);
    }
}

static int count_tables_from_level(struct rig *rig, int level) {
    const rocksdb_livefiles_t *files = rocksdb_livefiles(rig->leaf->database);
    int count = 0;
    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        const bool has_objects = strcmp(rocksdb_livefiles_column_family_name(files, i), "objects") == 0;
        count += has_objects && rocksdb_livefiles_level(files, i) >= level ? 1 : 0;
    }
    rocksdb_livefiles_destroy(files);
    return count;
}

static void tables_reach_the_last_level_while_clients_write(void **state) {
    (void)state;
    enum { LAST_LEVEL = 6 };
    struct rig rig;
    folder_make_in_memory(&rig.folder);
    open_rig(&rig);
    ingest_partition(&rig, 'a');
    fill_segments(&rig, 'b', rig.leaf->journal.options.waiting_most + 2);
    ingest_partition(&rig, 'b');
    assert_int_equal(count_tables_from_level(&rig, 0), 2);
    assert_int_equal(count_tables_from_level(&rig, LAST_LEVEL), 2);
    close_rig(&rig);
    folder_remove(&rig.folder);
}

/* A writer or a drain that waited for the end of the hold would wait for ever. */
static void held_flushes_take_bounded_memory_and_yield_to_a_drain(void **state) {
    (void)state;
    struct rig rig;
    folder_make_in_memory(&rig.folder);
    open_rig(&rig);
    struct journal *journal = &rig.leaf->journal;
    const uint32_t segments_max = journal->options.held_max + journal->options.waiting_most;
    journal_hold_flushes(journal, (struct instant){UINT64_MAX});
    fill_segments(&rig, 'b', segments_max + 4);
    assert_true(atomic_load(&journal->memory_bytes) <= segments_max * journal->options.volume_bytes);
    assert_true(journal_drain(journal));
    assert_int_equal(atomic_load(&journal->memory_bytes), 0);
    close_rig(&rig);
    folder_remove(&rig.folder);
}

static void await_log_within(struct rig *rig, size_t bytes) {
    for (int ms = 0; atomic_load(&rig->leaf->journal.memory_bytes) > bytes; ms++) {
        assert_true(ms < 60000);
        usleep(1000);
    }
}

static void large_values_and_short_memory_end_a_hold(void **state) {
    (void)state;
    struct rig rig;
    folder_make_in_memory(&rig.folder);
    open_rig(&rig);
    struct journal *journal = &rig.leaf->journal;
    const size_t held_bytes_max = (journal->options.held_max + 1) * journal->options.volume_bytes;
    void *large = calloc(held_bytes_max, 1);
    journal_hold_flushes(journal, (struct instant){UINT64_MAX});
    leaf_put(rig.port, IN_LOG, view_of(large, held_bytes_max), DURABILITY_NONE, 1);
    assert_int_equal(leaf_await(rig.port).status, LEAF_DONE);
    free(large);
    fill_segments(&rig, 'b', 1);
    await_log_within(&rig, held_bytes_max);

    fill_segments(&rig, 'b', 3);
    assert_true(atomic_load(&journal->memory_bytes) > journal->options.volume_bytes);
    rocksdb_leaf_look_for_room(rig.leaf, true);
    await_log_within(&rig, journal->options.volume_bytes);
    close_rig(&rig);
    folder_remove(&rig.folder);
}

/* The thread that checks for room also detects a hung disk, so it must not wait for a writer. */
static void a_nearly_full_disk_ends_a_hold_while_a_write_hangs(void **state) {
    (void)state;
    struct rig rig;
    folder_make_in_memory(&rig.folder);
    open_rig(&rig);
    struct journal *journal = &rig.leaf->journal;
    journal_hold_flushes(journal, (struct instant){UINT64_MAX});
    fill_segments(&rig, 'b', 3);
    assert_true(atomic_load(&journal->memory_bytes) > journal->options.volume_bytes);

    rig.leaf->options.held_segments = UINT32_MAX; /* no disk has room for that many */
    pthread_mutex_lock(&journal->mutex);
    rocksdb_leaf_look_for_room(rig.leaf, false);
    assert_false(journal_try_end_volume(journal));
    pthread_mutex_unlock(&journal->mutex);
    await_log_within(&rig, journal->options.volume_bytes);
    close_rig(&rig);
    folder_remove(&rig.folder);
}

static void crash_during_a_hold(struct rig *rig) {
    open_rig(rig);
    const struct journal_options *options = &rig->leaf->journal.options;
    journal_hold_flushes(&rig->leaf->journal, (struct instant){UINT64_MAX});
    leaf_put(rig->port, IN_LOG, VIEW("oldest"), DURABILITY_NONE, 1);
    (void)leaf_await(rig->port);
    fill_segments(rig, 'b', options->waiting_most + 2);
    leaf_put(rig->port, OUTSIDE, VIEW("newest"), DURABILITY_SYNC, 1);
    _exit(leaf_await(rig->port).status == LEAF_DONE && count_tables_from_level(rig, 0) == 0 ? 0 : 1);
}

/* A hold leaves more segments than the WAL otherwise allows. */
static void held_segments_are_recovered_and_flushed_after_a_crash(void **state) {
    (void)state;
    struct rig rig;
    int status = -1;
    folder_make_in_memory(&rig.folder);
    const pid_t child = fork();
    if (child == 0) {
        crash_during_a_hold(&rig);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    open_rig(&rig);
    fill_segments(&rig, 'c', 2);
    await_log_within(&rig, rig.leaf->journal.options.volume_bytes);
    has(&rig, IN_LOG, "oldest");
    has(&rig, OUTSIDE, "newest");
    close_rig(&rig);
    folder_remove(&rig.folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        /* This test forks, so it runs before RocksDB has started any thread. */
        cmocka_unit_test(held_segments_are_recovered_and_flushed_after_a_crash),
        cmocka_unit_test(an_ingestion_leaves_out_every_key_of_the_tables_and_the_log),
        cmocka_unit_test(the_log_does_not_bring_back_a_dropped_key),
        cmocka_unit_test(tables_reach_the_last_level_while_clients_write),
        cmocka_unit_test(held_flushes_take_bounded_memory_and_yield_to_a_drain),
        cmocka_unit_test(large_values_and_short_memory_end_a_hold),
        cmocka_unit_test(a_nearly_full_disk_ends_a_hold_while_a_write_hangs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
