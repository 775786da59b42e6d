/* A write-ahead log of RocksDB, as versions before the journal left it: one that was torn by a crash is read up to
 * there; one that rotted loses the batches that are damaged and no others, and the store knows it. Each test damages
 * the log of a stopped database and opens it again. */
#include "folder.h"
#include "rocksdb/damage.h"
#include "rocksdb/log_tail.h"

#include "base/rng.h"
#include "store/metadata.h"

#include <rocksdb/c.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { BATCHES = 40, VALUE_BYTES = 3000, LAST_VALUE_BYTES = 150000 };

struct log {
    char path[600];
    uint8_t *bytes;
    size_t size;
};

static void log_load(struct log *log) {
    struct stat status;
    assert_int_equal(stat(log->path, &status), 0);
    log->size = (size_t)status.st_size;
    log->bytes = malloc(log->size);
    FILE *file = fopen(log->path, "rb");
    assert_non_null(file);
    assert_int_equal(fread(log->bytes, 1, log->size, file), log->size);
    fclose(file);
}

static void log_store(struct log *log) {
    FILE *file = fopen(log->path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(log->bytes, 1, log->size, file), log->size);
    assert_int_equal(fclose(file), 0);
    free(log->bytes);
}

static struct view key_of(uint32_t number, char to[16]) {
    snprintf(to, 16, "key %05u", number);
    return view_of_string(to);
}

/* Puts into the log of RocksDB alone, each synced. */
static void write_old_log(const struct folder *folder, uint32_t count, struct view (*value_of)(uint32_t number)) {
    static const char *const names[] = {"objects", "hints", "metadata", "default"};
    assert_true(rocksdb_leaf_close(leaf_open(folder))); /* makes the families */
    rocksdb_options_t *options = rocksdb_options_create();
    const rocksdb_options_t *all_options[] = {options, options, options, options};
    rocksdb_column_family_handle_t *families[4];
    char *error = NULL;
    rocksdb_t *database =
        rocksdb_open_column_families(options, folder->database, 4, names, all_options, families, &error);
    assert_null(error);
    rocksdb_writeoptions_t *synced = rocksdb_writeoptions_create();
    rocksdb_writeoptions_set_sync(synced, 1);
    for (uint32_t i = 1; i <= count; i++) {
        char key[16];
        struct view name = key_of(i, key);
        struct view value = value_of(i);
        rocksdb_put_cf(database, synced, families[0], (const char *)name.data, name.size, (const char *)value.data,
                       value.size, &error);
        assert_null(error);
    }
    for (size_t i = 0; i < 4; i++) {
        rocksdb_column_family_handle_destroy(families[i]);
    }
    rocksdb_close(database);
    rocksdb_writeoptions_destroy(synced);
    rocksdb_options_destroy(options);
}

/* Random bytes, the last of them longer than a few pages. */
static struct view random_value(uint32_t number) {
    static uint8_t value[LAST_VALUE_BYTES];
    struct rng rng;
    rng_init(&rng, 11);
    const size_t size = number < BATCHES ? VALUE_BYTES : LAST_VALUE_BYTES;
    rng_fill(&rng, value, size);
    return view_of(value, size);
}

static struct view small_value(uint32_t number) {
    (void)number;
    return VIEW("a small value");
}

static void prepare(struct folder *folder, struct log *log) {
    folder_make_in_memory(folder);
    write_old_log(folder, BATCHES, random_value);
    folder_newest_log(folder, log->path);
    log_load(log);
}

/* Batches that are there with all of their bytes. */
static uint32_t survivors(struct rocksdb_leaf *leaf) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    uint32_t count = 0;
    for (uint32_t i = 1; i <= BATCHES; i++) {
        char key[16];
        struct view value;
        if (leaf_read(port, LEAF_OBJECTS, key_of(i, key), &value) == LEAF_DONE) {
            assert_int_equal(value.size, i < BATCHES ? VALUE_BYTES : LAST_VALUE_BYTES);
            count++;
        }
    }
    rocksdb_leaf_close_port(port);
    return count;
}

static void opens_with(struct folder *folder, enum rocksdb_leaf_recovery recovery, uint32_t count) {
    struct rocksdb_leaf *leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), recovery);
    assert_int_equal(survivors(leaf), count);
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_WHOLE);
    assert_int_equal(survivors(leaf), count);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(folder);
}

/* The store is told that it lacks something, once, and knows it from then on. */
static bool is_in_doubt(struct rocksdb_leaf *leaf) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct view value;
    bool is_told = leaf_read(port, LEAF_METADATA, METADATA_DOUBT_KEY, &value) == LEAF_DONE;
    assert_true(!is_told || (seal_take_off(value, &value) && view_equal(value, VIEW("\1"))));
    rocksdb_leaf_close_port(port);
    return is_told;
}

static void is_mended(struct folder *folder, uint32_t lost) {
    struct rocksdb_leaf *leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_MENDED);
    assert_true(rocksdb_leaf_report(leaf).size > 0);
    assert_int_equal(survivors(leaf), BATCHES - lost);
    assert_true(is_in_doubt(leaf));
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_WHOLE);
    assert_int_equal(survivors(leaf), BATCHES - lost);
    assert_true(is_in_doubt(leaf));
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(folder);
}

/* Where the batch begins, with its header. Values are the same bytes, so the key is what is looked for. */
static size_t batch_at(const struct log *log, uint32_t number) {
    char key[16];
    struct view name = key_of(number, key);
    uint8_t *found = memmem(log->bytes, log->size, name.data, name.size);
    assert_non_null(found);
    /* Header; of the batch: sequence, count; of its entry: tag, column family, length of the key. */
    return (size_t)(found - log->bytes) - 7 - 12 - 3;
}

static enum log_state examined(const struct log *log) {
    size_t wrong;
    return log_examine(view_of(log->bytes, log->size), &wrong);
}

static void an_undamaged_log_is_whole(void **state) {
    (void)state;
    struct folder folder;
    struct log log;
    prepare(&folder, &log);
    assert_int_equal(examined(&log), LOG_WHOLE);
    log_store(&log);
    opens_with(&folder, ROCKSDB_LEAF_WHOLE, BATCHES);
}

static void a_log_cut_in_its_last_batch_lost_that_batch(void **state) {
    (void)state;
    static const size_t cuts[] = {1, 5000, 100000};
    for (size_t i = 0; i < sizeof(cuts) / sizeof(cuts[0]); i++) {
        struct folder folder;
        struct log log;
        prepare(&folder, &log);
        log.size -= cuts[i];
        log_store(&log);
        opens_with(&folder, ROCKSDB_LEAF_TORN_TAIL, BATCHES - 1);
    }
}

static void pages_missing_from_the_last_batch_lose_that_batch(void **state) {
    (void)state;
    static const size_t places[] = {4096, 40000, 149000};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        struct folder folder;
        struct log log;
        prepare(&folder, &log);
        size_t at = (batch_at(&log, BATCHES) + places[i]) & ~(size_t)4095;
        memset(log.bytes + at, 0, log.size - at < 4096 ? log.size - at : 4096);
        assert_int_equal(examined(&log), LOG_TORN_TAIL);
        log_store(&log);
        opens_with(&folder, ROCKSDB_LEAF_TORN_TAIL, BATCHES - 1);
    }
}

/* A length that points beyond the end is what a cut record looks like. */
static void rubbish_at_the_end_is_nothing(void **state) {
    (void)state;
    struct folder folder;
    struct log log;
    prepare(&folder, &log);
    log.bytes = realloc(log.bytes, log.size + 3000);
    memset(log.bytes + log.size, 0x5a, 3000);
    log.size += 3000;
    assert_int_equal(examined(&log), LOG_TORN_TAIL);
    log_store(&log);
    opens_with(&folder, ROCKSDB_LEAF_TORN_TAIL, BATCHES);
}

static void zeros_at_the_end_are_nothing(void **state) {
    (void)state;
    struct folder folder;
    struct log log;
    prepare(&folder, &log);
    log.bytes = realloc(log.bytes, log.size + 100000);
    memset(log.bytes + log.size, 0, 100000);
    log.size += 100000;
    assert_int_equal(examined(&log), LOG_WHOLE);
    log_store(&log);
    opens_with(&folder, ROCKSDB_LEAF_WHOLE, BATCHES);
}

static void a_flipped_bit_takes_its_batch_alone(void **state) {
    (void)state;
    static const size_t places[] = {0, 4, 5, 6, 12, 1000}; /* checksum, length, type, sequence, value */
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        struct folder folder;
        struct log log;
        prepare(&folder, &log);
        log.bytes[batch_at(&log, 20) + places[i]] ^= 0x10;
        assert_int_equal(examined(&log), LOG_DAMAGED);
        log_store(&log);
        is_mended(&folder, 1);
    }
}

static void zeros_take_the_batches_that_they_lie_in(void **state) {
    (void)state;
    static const size_t lengths[] = {7, 22 + VALUE_BYTES, 4 * VALUE_BYTES, 32768};
    static const uint32_t lost[] = {1, 1, 4, 11};
    for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
        struct folder folder;
        struct log log;
        prepare(&folder, &log);
        memset(log.bytes + batch_at(&log, 20), 0, lengths[i]);
        assert_int_equal(examined(&log), LOG_DAMAGED);
        log_store(&log);
        is_mended(&folder, lost[i]);
    }
}

/* A process that ends between taking out what is damaged and the doubt leaves a log that is whole. */
static void a_start_that_was_cut_short_does_not_forget_what_was_lost(void **state) {
    (void)state;
    struct folder folder;
    struct log log;
    struct buffer report = {0};
    bool is_torn;
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    prepare(&folder, &log);
    log.bytes[batch_at(&log, 20) + 1000] ^= 0x10;
    log_store(&log);
    assert_true(damage_mend_logs(folder.database, &report, &is_torn, text, sizeof(text)));
    assert_true(buffer_size(&report) > 0);
    buffer_release(&report);
    is_mended(&folder, 1);
}

/* Of a log that fits into one block RocksDB itself would say that it ends there. */
static void a_wrong_length_near_the_end_is_noticed(void **state) {
    (void)state;
    enum { SMALL_BATCHES = 30 };
    struct folder folder;
    struct log log;
    folder_make_in_memory(&folder);
    write_old_log(&folder, SMALL_BATCHES, small_value);
    folder_newest_log(&folder, log.path);
    log_load(&log);
    log.bytes[batch_at(&log, 10) + 5] ^= 0x80;
    log_store(&log);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_MENDED);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    for (uint32_t i = 1; i <= SMALL_BATCHES; i++) {
        char key[16];
        struct view value;
        assert_int_equal(leaf_read(port, LEAF_OBJECTS, key_of(i, key), &value), i == 10 ? LEAF_ABSENT : LEAF_DONE);
    }
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_undamaged_log_is_whole),
        cmocka_unit_test(a_log_cut_in_its_last_batch_lost_that_batch),
        cmocka_unit_test(pages_missing_from_the_last_batch_lose_that_batch),
        cmocka_unit_test(rubbish_at_the_end_is_nothing),
        cmocka_unit_test(zeros_at_the_end_are_nothing),
        cmocka_unit_test(a_flipped_bit_takes_its_batch_alone),
        cmocka_unit_test(zeros_take_the_batches_that_they_lie_in),
        cmocka_unit_test(a_start_that_was_cut_short_does_not_forget_what_was_lost),
        cmocka_unit_test(a_wrong_length_near_the_end_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
