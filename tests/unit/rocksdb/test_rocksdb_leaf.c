/* The RocksDB leaf: what is acknowledged is there after it is opened again, what is on disk alone is read by another
 * thread, and an error is the last. */
#include "folder.h"
#include "base/list.h"
#include "rocksdb/internal.h"

#include "store/store.h"

#include <fcntl.h>
#include <rocksdb/c.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void holds(struct leaf_port *port, struct view key, struct view value) {
    struct view found = {NULL, 0};
    assert_int_equal(leaf_read(port, LEAF_OBJECTS, key, &found), LEAF_DONE);
    assert_true(view_equal(found, value));
}

static void lacks(struct leaf_port *port, enum leaf_family family, struct view key) {
    struct view found;
    assert_int_equal(leaf_read(port, family, key, &found), LEAF_ABSENT);
}

static void written_is_there_after_a_restart(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    lacks(port, LEAF_OBJECTS, VIEW("a"));
    struct leaf_batch batch = {0};
    leaf_batch_put(&batch, LEAF_OBJECTS, VIEW("a"), VIEW("1"));
    leaf_batch_put(&batch, LEAF_HINTS, VIEW("h"), VIEW("2"));
    leaf_batch_put(&batch, LEAF_OBJECTS, VIEW("gone"), VIEW("3"));
    leaf_batch_delete(&batch, LEAF_OBJECTS, VIEW("gone"));
    assert_int_equal(port->operations->submit(port, &batch, DURABILITY_SYNC, 7), LEAF_PENDING);
    assert_int_equal(batch.count, 0);
    leaf_batch_release(&batch);
    struct leaf_completion completion = leaf_await(port);
    assert_int_equal(completion.kind, LEAF_COMPLETION_BATCH);
    assert_int_equal(completion.status, LEAF_DONE);
    assert_int_equal(completion.token, 7);
    assert_false(port->operations->wait(port));
    holds(port, VIEW("a"), VIEW("1"));
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));

    leaf = leaf_open(&folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_WHOLE);
    port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    holds(port, VIEW("a"), VIEW("1"));
    lacks(port, LEAF_OBJECTS, VIEW("gone"));
    lacks(port, LEAF_OBJECTS, VIEW("h"));
    struct view found;
    assert_int_equal(leaf_read(port, LEAF_HINTS, VIEW("h"), &found), LEAF_DONE);
    assert_true(view_equal(found, VIEW("2")));
    struct rocksdb_leaf_statistics statistics;
    rocksdb_leaf_statistics(leaf, &statistics);
    assert_true(statistics.file_bytes > 0 && statistics.memtable_bytes > 0);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void another_process_in_the_folder_is_refused(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    char text[ROCKSDB_LEAF_TEXT_BYTES] = "";
    assert_null(rocksdb_leaf_open(folder.database, &options, text));
    assert_true(strlen(text) > 0);
    assert_null(rocksdb_leaf_open("/nowhere/at/all", &options, text));
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void count_wake(void *self) {
    atomic_fetch_add((atomic_int *)self, 1);
}

static void completions_come_in_order_and_wake_their_port(void **state) {
    (void)state;
    enum { BATCHES = 500 };
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    atomic_int wakes[2] = {0, 0};
    struct leaf_port *ports[2] = {rocksdb_leaf_open_port(leaf, count_wake, &wakes[0]),
                                  rocksdb_leaf_open_port(leaf, count_wake, &wakes[1])};
    for (uint64_t token = 1; token <= BATCHES; token++) {
        for (size_t i = 0; i < 2; i++) {
            leaf_put(ports[i], VIEW("k"), VIEW("v"), (enum durability)(token % 3), token);
        }
    }
    for (size_t i = 0; i < 2; i++) {
        for (uint64_t token = 1; token <= BATCHES; token++) {
            assert_int_equal(leaf_await(ports[i]).token, token);
        }
        assert_false(ports[i]->operations->wait(ports[i]));
        assert_in_range(atomic_load(&wakes[i]), 1, BATCHES);
    }
    struct rocksdb_leaf_statistics statistics;
    rocksdb_leaf_statistics(leaf, &statistics);
    assert_int_equal(statistics.batches, 2 * BATCHES);
    assert_true(statistics.groups < statistics.batches);
    rocksdb_leaf_close_port(ports[0]);
    rocksdb_leaf_close_port(ports[1]);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static uint64_t sync_count(struct rocksdb_leaf *leaf) {
    struct rocksdb_leaf_statistics statistics;
    rocksdb_leaf_statistics(leaf, &statistics);
    return statistics.syncs;
}

/* An empty batch waits for an fsync if something lags behind one, and for none otherwise. */
static void an_empty_batch_is_a_barrier(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct leaf_batch empty = {0};
    leaf_put(port, VIEW("k"), VIEW("v"), DURABILITY_NONE, 1);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    assert_int_equal(sync_count(leaf), 0);
    for (uint64_t token = 2; token <= 3; token++) {
        assert_int_equal(port->operations->submit(port, &empty, DURABILITY_SYNC, token), LEAF_PENDING);
        struct leaf_completion completion = leaf_await(port);
        assert_int_equal(completion.token, token);
        assert_int_equal(completion.status, LEAF_DONE);
        assert_int_equal(sync_count(leaf), 1);
    }
    leaf_batch_release(&empty);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* A power failure would take the newest volume, in which no frame says that the older ones were synced. */
static void a_sync_that_finds_no_room_until_the_stop_has_failed(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    int full = open("/dev/full", O_WRONLY | O_CLOEXEC);
    pthread_mutex_lock(&leaf->sync_mutex);
    leaf_put(port, VIEW("k"), VIEW("older"), DURABILITY_NONE, 1);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    journal_end_volume(&leaf->journal);
    leaf_put(port, VIEW("k"), VIEW("newer"), DURABILITY_NONE, 2);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    assert_int_equal(journal_sync(&leaf->journal), 0);
    assert_true(dup2(full, journal_newest(&leaf->journal)->file) >= 0);
    pthread_mutex_unlock(&leaf->sync_mutex);

    port->operations->sync(port);
    rocksdb_leaf_give_up(leaf);
    assert_int_equal(leaf_await(port).status, LEAF_FAILED);
    close(full);
    rocksdb_leaf_close_port(port);
    assert_false(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void a_port_may_ask_for_a_sync(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    for (uint64_t round = 1; round <= 3; round++) {
        leaf_put(port, VIEW("k"), VIEW("v"), DURABILITY_NONE, round);
        assert_int_equal(leaf_await(port).status, LEAF_DONE);
        port->operations->sync(port);
        struct leaf_completion completion = leaf_await(port);
        assert_int_equal(completion.kind, LEAF_COMPLETION_SYNC);
        assert_int_equal(completion.status, LEAF_DONE);
        assert_int_equal(sync_count(leaf), round);
    }
    port->operations->sync(port); /* closing waits for it */
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* The test stands in for a syncer that has been at it since the machine was started. */
static void interval_writes_wait_for_a_sync_that_is_stuck(void **state) {
    (void)state;
    struct folder folder;
    struct leaf_completion completion;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    pthread_mutex_lock(&leaf->sync_mutex);
    atomic_store(&leaf->sync_began_ns, 1);
    leaf_put(port, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 1);
    while (atomic_load(&leaf->groups) == 0) {
        usleep(1000);
    }
    usleep(50 * 1000); /* for an answer that must not come */
    bool is_answered = port->operations->take(port, &completion);
    atomic_store(&leaf->sync_began_ns, 0);
    pthread_mutex_unlock(&leaf->sync_mutex);
    assert_false(is_answered);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* Nobody asks again; the writer syncs by itself. The test waits for the state, not for a time. */
static void interval_writes_are_synced_in_time(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    leaf_put(port, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 1);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    while (sync_count(leaf) == 0) {
        usleep(1000);
    }
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void a_checkpoint_opens_as_a_database(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    leaf_put(port, VIEW("k"), VIEW("before"), DURABILITY_NONE, 1);
    leaf_await(port);
    struct folder copy = folder;
    snprintf(copy.database, sizeof(copy.database), "%s/copy", folder.path);
    char text[ROCKSDB_LEAF_TEXT_BYTES] = "";
    assert_true(rocksdb_leaf_checkpoint(leaf, copy.database, text));
    assert_false(rocksdb_leaf_checkpoint(leaf, copy.database, text));
    assert_true(strlen(text) > 0);
    leaf_put(port, VIEW("k"), VIEW("after"), DURABILITY_SYNC, 2);
    leaf_await(port);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(&copy);
    port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    holds(port, VIEW("k"), VIEW("before"));
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* As a program that knows no marks opens a database: NULL when it does, or why not. */
static char *open_as_before(const char *path) {
    static const char *const names[] = {"objects", "hints", "metadata", "default"};
    rocksdb_options_t *options = rocksdb_options_create();
    const rocksdb_options_t *all_options[] = {options, options, options, options};
    rocksdb_column_family_handle_t *families[4];
    char *error = NULL;
    rocksdb_t *database = rocksdb_open_column_families(options, path, 4, names, all_options, families, &error);
    for (size_t i = 0; error == NULL && i < 4; i++) {
        rocksdb_column_family_handle_destroy(families[i]);
    }
    if (error == NULL) {
        rocksdb_close(database);
    }
    rocksdb_options_destroy(options);
    return error;
}

static void only_the_format_mark_keeps_older_programs_out(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    char text[ROCKSDB_LEAF_TEXT_BYTES] = "";
    assert_true(rocksdb_leaf_close(leaf_open(&folder)));
    assert_null(open_as_before(folder.database));
    for (int start = 0; start < 2; start++) {
        struct rocksdb_leaf *leaf = leaf_open(&folder);
        assert_true(rocksdb_leaf_mark_format(leaf, text));
        assert_true(rocksdb_leaf_close(leaf));
        char *error = open_as_before(folder.database);
        assert_non_null(error);
        assert_non_null(strstr(error, "data format 5"));
        free(error);
    }
    folder_remove(&folder);
}

static struct store_birth birth_of(struct rocksdb_leaf *leaf) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct store_birth birth;
    struct store_opening opening = {{{1}}, {{2}}, 7, 2, false, NULL, false};
    assert_int_equal(store_open_metadata(port, &opening, &birth), LEAF_DONE);
    rocksdb_leaf_close_port(port);
    return birth;
}

/* Bytes that this process has read from files so far. */
static unsigned long long bytes_read(void) {
    unsigned long long bytes = 0;
    FILE *file = fopen("/proc/self/io", "r");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "rchar: %llu", &bytes), 1);
    assert_int_equal(fclose(file), 0);
    return bytes;
}

/* Exchange, scrubs and the reaper ask for small ranges again and again. */
static void a_large_value_costs_its_neighbours_nothing(void **state) {
    (void)state;
    enum { LARGE_BYTES = 4 * 1024 * 1024, NEIGHBOURS = 50, SCANS = 20 };
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct buffer large = {0};
    memset(buffer_reserve(&large, LARGE_BYTES), 'x', LARGE_BYTES);
    buffer_commit(&large, LARGE_BYTES);
    for (int i = 0; i <= 2 * NEIGHBOURS; i++) {
        char key[32];
        int size = snprintf(key, sizeof(key), "neighbour:%02d", i);
        leaf_put(port, view_of(key, (size_t)size), i == NEIGHBOURS ? buffer_view(&large) : VIEW("small"),
                 DURABILITY_INTERVAL, 0);
        assert_int_equal(leaf_await(port).status, LEAF_DONE);
    }
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(&folder); /* the log went into tables */
    port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    unsigned long long before = bytes_read();
    for (int i = 0; i < SCANS; i++) {
        enum leaf_status status = port->operations->scan_some(port, LEAF_OBJECTS, VIEW("neighbour:40"),
                                                              VIEW("neighbour:50"), 256, SIZE_MAX, VIEW(""), 0);
        assert_int_equal(status, LEAF_PENDING);
        struct leaf_completion completion = leaf_await(port);
        assert_int_equal(completion.status, LEAF_DONE);
        assert_int_equal(completion.run->entries.count, 10);
    }
    assert_true(bytes_read() - before < LARGE_BYTES);
    holds(port, VIEW("neighbour:50"), buffer_view(&large));
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    buffer_release(&large);
    folder_remove(&folder);
}

static bool count_record(void *self, struct view key, struct view value) {
    (void)key;
    (void)value;
    ++*(size_t *)self;
    return true;
}

/* The scanner's iterator does not show the new table. */
static void a_scanner_keeps_a_memtable_that_is_flushed(void **state) {
    (void)state;
    struct folder folder;
    folder_make_in_memory(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    leaf_put(port, VIEW("a key of some length"), VIEW("v"), DURABILITY_SYNC, 0);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    struct leaf_scanner scanner;
    size_t count = 0;
    leaf_scanner_open(&scanner, leaf, LEAF_OBJECTS);
    assert_true(journal_drain(&leaf->journal));
    assert_int_equal(leaf_scanner_read(&scanner, VIEW("a"), VIEW("b"), count_record, &count), LEAF_DONE);
    leaf_scanner_close(&scanner);
    assert_int_equal(count, 1);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void submit_scan(struct leaf_port *port, struct view from, struct view to) {
    assert_int_equal(port->operations->scan_some(port, LEAF_OBJECTS, from, to, 100, SIZE_MAX, VIEW(""), 0),
                     LEAF_PENDING);
}

static size_t count_journal_readers(struct rocksdb_leaf *leaf) {
    size_t count = 0;
    pthread_mutex_lock(&leaf->journal.mutex);
    for (const struct journal_reader *reader = leaf->journal.readers; reader != NULL; reader = reader->next) {
        count++;
    }
    pthread_mutex_unlock(&leaf->journal.mutex);
    return count;
}

/* Stops the scanning thread where it takes its next scan. Returns false, and lets it run, unless it has an iterator
 * there. */
static bool stop_open_scanner(struct rocksdb_leaf *leaf, size_t idle_readers) {
    pthread_mutex_lock(&leaf->scans.mutex);
    (void)nanosleep(&(struct timespec){.tv_nsec = 2 * NS_PER_MS}, NULL);
    const bool is_open = count_journal_readers(leaf) > idle_readers;
    if (!is_open) {
        pthread_mutex_unlock(&leaf->scans.mutex);
    }
    return is_open;
}

/* A thread has an iterator from before the write and its memtable when it takes the scan. */
static void a_scan_sees_what_was_written_before_it(void **state) {
    (void)state;
    struct folder folder;
    folder_make_in_memory(&folder);
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    char text[ROCKSDB_LEAF_TEXT_BYTES] = "";
    options.reader_threads = 1;
    struct rocksdb_leaf *leaf = rocksdb_leaf_open(folder.database, &options, text);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct leaf_port *other = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct leaf_completion completion;
    const size_t idle_readers = count_journal_readers(leaf);
    do {
        for (int i = 0; i < 1000; i++) {
            submit_scan(other, VIEW("x"), VIEW("y"));
        }
        (void)leaf_await(other);
    } while (!stop_open_scanner(leaf, idle_readers));
    journal_end_volume(&leaf->journal);
    leaf_put(port, VIEW("a key of some length"), VIEW("v"), DURABILITY_SYNC, 0);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    submit_scan(port, VIEW("a"), VIEW("b"));
    struct work_list *queue = &leaf->scans.list;
    struct work_list earlier = *queue;
    *queue = (struct work_list){NULL, NULL};
    work_list_push(queue, work_list_take(&CONTAINER_OF(port, struct rocksdb_port, port)->new_scans));
    pthread_cond_signal(&leaf->scans.filled);
    pthread_mutex_unlock(&leaf->scans.mutex);
    assert_int_equal(leaf_await(port).run->entries.count, 1);
    work_queue_push_all(&leaf->scans, &earlier);
    while (other->operations->wait(other)) {
        (void)other->operations->take(other, &completion);
    }
    rocksdb_leaf_close_port(other);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static size_t bytes_of_spares(const struct work_list *spares) {
    size_t bytes = 0;
    for (const struct work_item *item = spares->first; item != NULL; item = item->next) {
        bytes += ((const struct rocksdb_work *)(const void *)item)->batch.entries.capacity;
    }
    return bytes;
}

static void a_burst_of_reads_leaves_no_buffers_for_later_writes(void **state) {
    (void)state;
    enum { BURST = 50, VALUE_BYTES = 50000 };
    static const uint8_t value[VALUE_BYTES];
    struct folder folder;
    folder_make_in_memory(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    for (int i = 0; i < BURST; i++) {
        assert_int_equal(port->operations->scan_some(port, LEAF_OBJECTS, VIEW("a"), VIEW("b"), 1, 1, VIEW(""), 0),
                         LEAF_PENDING);
    }
    for (int i = 0; i < BURST; i++) {
        assert_int_equal(leaf_await(port).status, LEAF_DONE);
    }
    for (int i = 0; i < BURST; i++) {
        leaf_put(port, VIEW("key"), view_of(value, sizeof(value)), DURABILITY_SYNC, 0);
        assert_int_equal(leaf_await(port).status, LEAF_DONE);
    }
    const struct rocksdb_port *inner = CONTAINER_OF(port, struct rocksdb_port, port);
    assert_true(bytes_of_spares(&inner->spare) + bytes_of_spares(&inner->spare_batches) < 6 * VALUE_BYTES);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void a_clean_stop_is_known_after_a_restart(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    assert_true(birth_of(leaf).is_new);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    assert_int_equal(store_mark_clean_stop(port, 1), LEAF_DONE);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(&folder);
    assert_true(birth_of(leaf).was_clean);
    assert_false(birth_of(leaf).was_clean);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* In a process of its own, where files can't grow beyond 64 KiB. */
static int write_until_it_fails(const struct folder *folder) {
    struct rocksdb_leaf *leaf = leaf_open(folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    leaf_put(port, VIEW("early"), VIEW("safe"), DURABILITY_SYNC, 1);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    signal(SIGXFSZ, SIG_IGN);
    struct rlimit limit;
    getrlimit(RLIMIT_FSIZE, &limit);
    struct rlimit small = {64 * 1024, limit.rlim_max};
    setrlimit(RLIMIT_FSIZE, &small);
    static uint8_t value[4096];
    enum leaf_status status = LEAF_DONE;
    for (uint64_t token = 2; token < 100 && status == LEAF_DONE; token++) {
        leaf_put(port, VIEW("late"), view_of(value, sizeof(value)), DURABILITY_SYNC, token);
        status = leaf_await(port).status;
    }
    assert_int_equal(status, LEAF_FAILED);
    setrlimit(RLIMIT_FSIZE, &limit); /* there is room again, and still nothing may be acknowledged */
    for (uint64_t token = 100; token < 110; token++) {
        leaf_put(port, VIEW("later"), VIEW("v"), (enum durability)(token % 3), token);
        struct leaf_completion completion = leaf_await(port);
        assert_int_equal(completion.token, token);
        assert_int_equal(completion.status, LEAF_FAILED);
    }
    holds(port, VIEW("early"), VIEW("safe"));
    lacks(port, LEAF_OBJECTS, VIEW("later"));
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    rocksdb_leaf_failure(leaf, text);
    assert_true(strlen(text) > 0);
    struct rocksdb_leaf_statistics statistics;
    rocksdb_leaf_statistics(leaf, &statistics);
    assert_true(statistics.has_failed);
    rocksdb_leaf_close_port(port);
    assert_false(rocksdb_leaf_close(leaf));
    return 0;
}

static void the_first_error_is_the_last(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        _exit(write_until_it_fails(&folder));
    }
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 0);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    holds(port, VIEW("early"), VIEW("safe"));
    lacks(port, LEAF_OBJECTS, VIEW("later"));
    leaf_put(port, VIEW("k"), VIEW("v"), DURABILITY_SYNC, 1);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        /* First, since it forks: no thread of RocksDB may be there. */
        cmocka_unit_test(the_first_error_is_the_last),
        cmocka_unit_test(written_is_there_after_a_restart),
        cmocka_unit_test(another_process_in_the_folder_is_refused),
        cmocka_unit_test(completions_come_in_order_and_wake_their_port),
        cmocka_unit_test(an_empty_batch_is_a_barrier),
        cmocka_unit_test(a_port_may_ask_for_a_sync),
        cmocka_unit_test(a_sync_that_finds_no_room_until_the_stop_has_failed),
        cmocka_unit_test(interval_writes_wait_for_a_sync_that_is_stuck),
        cmocka_unit_test(interval_writes_are_synced_in_time),
        cmocka_unit_test(a_checkpoint_opens_as_a_database),
        cmocka_unit_test(only_the_format_mark_keeps_older_programs_out),
        cmocka_unit_test(a_large_value_costs_its_neighbours_nothing),
        cmocka_unit_test(a_burst_of_reads_leaves_no_buffers_for_later_writes),
        cmocka_unit_test(a_scanner_keeps_a_memtable_that_is_flushed),
        cmocka_unit_test(a_scan_sees_what_was_written_before_it),
        cmocka_unit_test(a_clean_stop_is_known_after_a_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
