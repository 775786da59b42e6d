/* Bits of a table file turn over while the node is stopped. Reading meets them and says so; the next opening separates
 * what was lost from the rest: nothing older comes up in its place, everything else is there, and compactions go on. */
#include "budget.h"
#include "folder.h"
#include "rocksdb/damage.h"
#include "rocksdb/internal.h"

#include "store/metadata.h"
#include "store/object_buffer.h"

#include <dirent.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { RECORDS = 4000, VALUE_BYTES = 100, LARGE_BYTES = 100 * 1024, FORCED = 2 };

/* As a store's keys are: a partition, a place in it, the key. */
static struct view key_of(uint32_t number, uint8_t to[PLACE_BYTES + 4]) {
    struct view name = view_of(&number, sizeof(number));
    object_place_write(to, (struct partition){(uint16_t)(number % 64)}, hash64(name, 0));
    memcpy(to + PLACE_BYTES, &number, sizeof(number));
    return view_of(to, PLACE_BYTES + sizeof(number));
}

/* Writes all records, and has them in a table: the log goes into one when the database is opened again. */
static void write_all(const struct folder *folder, char generation, size_t value_bytes) {
    struct rocksdb_leaf *leaf = leaf_open(folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct leaf_batch batch = {0};
    uint8_t *value = malloc(value_bytes);
    assert_non_null(value);
    memset(value, generation, value_bytes);
    for (uint32_t i = 0; i < RECORDS; i++) {
        uint8_t key[PLACE_BYTES + 4];
        memcpy(value, &i, sizeof(i));
        leaf_batch_put(&batch, LEAF_OBJECTS, key_of(i, key), view_of(value, i % 1000 == 0 ? value_bytes : VALUE_BYTES));
    }
    assert_int_equal(port->operations->submit(port, &batch, DURABILITY_SYNC, 0), LEAF_PENDING);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    leaf_batch_release(&batch);
    free(value);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    assert_true(rocksdb_leaf_close(leaf_open(folder)));
}

static void newest_file(const struct folder *folder, const char *ending, char ret_path[600]) {
    unsigned long newest = 0;
    DIR *directory = opendir(folder->database);
    assert_non_null(directory);
    for (struct dirent *entry = readdir(directory); entry != NULL; entry = readdir(directory)) {
        unsigned long number = strtoul(entry->d_name, NULL, 10);
        const char *point = strchr(entry->d_name, '.');
        if (point != NULL && strcmp(point, ending) == 0 && number > newest) {
            newest = number;
            snprintf(ret_path, 600, "%s/%s", folder->database, entry->d_name);
        }
    }
    closedir(directory);
    assert_true(newest > 0);
}

static long size_of(const char *path) {
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_size;
}

static void flip_at(const char *path, long at, int bit) {
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    assert_int_equal(fseek(file, at, SEEK_SET), 0);
    int byte = fgetc(file);
    assert_int_equal(fseek(file, at, SEEK_SET), 0);
    assert_int_equal(fputc(byte ^ bit, file), byte ^ bit);
    assert_int_equal(fclose(file), 0);
}

static void flip(const char *path, double part) {
    flip_at(path, (long)((double)size_of(path) * part), 1);
}

static bool count_visit(void *self, struct view key, struct view value) {
    uint32_t *count = self;
    assert_int_equal(key.size, PLACE_BYTES + 4);
    assert_memory_equal(key.data + PLACE_BYTES, value.data, 4);
    assert_int_equal(value.data[VALUE_BYTES - 1], 'n');
    ++*count;
    return true;
}

/* Records of the later generation; nothing of the earlier one may be seen. */
static enum leaf_status count_all(struct rocksdb_leaf *leaf, uint32_t *ret_count) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    *ret_count = 0;
    enum leaf_status status =
        port->operations->scan(port, LEAF_OBJECTS, view_of(NULL, 0), VIEW("\xff"), count_visit, ret_count);
    rocksdb_leaf_close_port(port);
    return status;
}

static struct doubt doubt_of(struct rocksdb_leaf *leaf) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct doubt doubt = {0};
    struct view value;
    if (leaf_read(port, LEAF_METADATA, METADATA_DOUBT_KEY, &value) == LEAF_DONE) {
        assert_true(seal_take_off(value, &value));
        doubt_merge(&doubt, value);
    }
    rocksdb_leaf_close_port(port);
    return doubt;
}

static bool count_by_partition(void *counts, struct view key, struct view value) {
    (void)value;
    ((uint32_t *)counts)[key.data[1]]++;
    return true;
}

static void assert_doubt_covers_losses(struct rocksdb_leaf *leaf) {
    const struct doubt doubt = doubt_of(leaf);
    uint32_t counts[256] = {0};
    assert_int_equal(rocksdb_leaf_scan(leaf, LEAF_OBJECTS, VIEW(""), VIEW("\xff"), count_by_partition, counts),
                     LEAF_DONE);
    for (struct partition partition = {0}; partition.value < 64; partition.value++) {
        const bool is_whole = counts[partition.value] == (RECORDS + 63U - partition.value) / 64;
        assert_true(is_whole || doubt.is_total || partition_set_has(&doubt.damaged, partition));
    }
}

/* Rewrites every table. Even a compaction that meets damage must leave the WAL working. */
static enum leaf_status compact(struct rocksdb_leaf *leaf) {
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
    rocksdb_compactoptions_set_bottommost_level_compaction(options, FORCED);
    rocksdb_compact_range_cf_opt(leaf->database, leaf->families[LEAF_OBJECTS], options, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(options);
    rocksdb_leaf_look_for_errors(leaf);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    leaf_put(port, VIEW("\xff\x01"), VIEW("value"), DURABILITY_SYNC, 1);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    rocksdb_leaf_close_port(port);
    return rocksdb_leaf_is_damaged(leaf) ? LEAF_FAILED : LEAF_DONE;
}

/* Reading meets the damage; closed and opened again it is mended. */
static void is_mended(const struct folder *folder, uint32_t lost_most) {
    uint32_t count;
    struct rocksdb_leaf *leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_WHOLE);
    assert_int_equal(count_all(leaf, &count), LEAF_FAILED);
    assert_true(rocksdb_leaf_is_damaged(leaf));
    assert_int_equal(doubt_of(leaf).damaged.count, 0);
    rocksdb_leaf_close(leaf);

    leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_MENDED);
    assert_int_equal(count_all(leaf, &count), LEAF_DONE);
    assert_in_range(count, RECORDS - lost_most, RECORDS - 1);
    assert_doubt_covers_losses(leaf);
    assert_in_range(doubt_of(leaf).damaged.count, 1, 2 + lost_most / 50);
    assert_int_equal(compact(leaf), LEAF_DONE);
    assert_false(rocksdb_leaf_is_damaged(leaf));
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_WHOLE);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(folder);
}

static void one_block_is_lost_and_nothing_older_comes_up(void **state) {
    (void)state;
    static const double parts[] = {0.001, 0.3, 0.5, 0.9};
    for (size_t i = 0; i < BUDGET(sizeof(parts) / sizeof(parts[0])); i++) {
        struct folder folder;
        char path[600] = "";
        folder_make_in_memory(&folder);
        write_all(&folder, 'o', VALUE_BYTES);
        write_all(&folder, 'n', VALUE_BYTES);
        newest_file(&folder, ".sst", path);
        flip(path, parts[i]);
        is_mended(&folder, 100);
    }
}

static void several_blocks_are_found_at_once(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', VALUE_BYTES);
    newest_file(&folder, ".sst", path);
    flip(path, 0.2);
    flip(path, 0.6);
    flip(path, 0.61);
    is_mended(&folder, 300);
}

static void a_large_value_goes_alone(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', LARGE_BYTES);
    newest_file(&folder, ".blob", path);
    flip(path, 0.4);
    is_mended(&folder, 1);
}

/* Found by a compaction, not by a reader: the store still closes cleanly, and the next start repairs it. */
static void a_compaction_that_fails_is_mended(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    uint32_t count;
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', VALUE_BYTES);
    newest_file(&folder, ".sst", path);
    flip(path, 0.5);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    assert_int_equal(compact(leaf), LEAF_FAILED);
    assert_true(rocksdb_leaf_is_damaged(leaf));
    rocksdb_leaf_give_up(leaf);
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(&folder);
    assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_MENDED);
    assert_int_equal(count_all(leaf, &count), LEAF_DONE);
    assert_in_range(count, RECORDS - 100, RECORDS - 1);
    assert_int_equal(compact(leaf), LEAF_DONE);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void write_one(struct rocksdb_leaf *leaf, enum leaf_family family, struct view key, struct view value) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct leaf_batch batch = {0};
    leaf_batch_put(&batch, family, key, value);
    assert_int_equal(port->operations->submit(port, &batch, DURABILITY_SYNC, 0), LEAF_PENDING);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    leaf_batch_release(&batch);
    rocksdb_leaf_close_port(port);
}

/* Writes the record of the later generation. */
static void write_record(struct rocksdb_leaf *leaf, uint32_t number) {
    uint8_t key[PLACE_BYTES + 4];
    uint8_t value[VALUE_BYTES];
    memset(value, 'n', sizeof(value));
    memcpy(value, &number, sizeof(number));
    write_one(leaf, LEAF_OBJECTS, key_of(number, key), view_of(value, sizeof(value)));
}

static enum leaf_status read_one(struct rocksdb_leaf *leaf, enum leaf_family family, struct view key) {
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct view value;
    enum leaf_status status = leaf_read(port, family, key, &value);
    rocksdb_leaf_close_port(port);
    return status;
}

static size_t count_kept_folders(const struct folder *folder) {
    char pattern[400];
    glob_t found;
    snprintf(pattern, sizeof(pattern), "%s.damaged-*/CURRENT", folder->database);
    size_t count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;
    globfree(&found);
    return count;
}

/* Opens the leaf, reads it, and reopens it if that found damage. Checks that a loss is reported, and that the repair
 * survives a compaction. Returns how many records are left. */
static uint32_t repair_and_count(const struct folder *folder) {
    uint32_t count;
    struct rocksdb_leaf *leaf = leaf_open(folder);
    if (count_all(leaf, &count) != LEAF_DONE) {
        rocksdb_leaf_close(leaf);
        leaf = leaf_open(folder);
        assert_int_equal(count_all(leaf, &count), LEAF_DONE);
    }
    if (count < RECORDS) {
        assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_MENDED);
        assert_true(doubt_of(leaf).is_total || doubt_of(leaf).damaged.count > 0);
    }
    if (count > 0) {
        assert_doubt_covers_losses(leaf);
    }
    assert_int_equal(compact(leaf), LEAF_DONE);
    assert_true(rocksdb_leaf_close(leaf));
    return count;
}

/* From the end of a table: footer, metaindex, properties, index, filter, and the last data block. */
static void any_part_of_a_table_may_be_damaged(void **state) {
    (void)state;
    static const long distances[] = {1, 12, 48, 52, 53, 90, 500, 2000, 6000, 10000};
    for (size_t i = 0; i < sizeof(distances) / sizeof(distances[0]); i += BUDGET_STEP) {
        struct folder folder;
        char path[600] = "";
        folder_make_in_memory(&folder);
        write_all(&folder, 'o', VALUE_BYTES);
        write_all(&folder, 'n', VALUE_BYTES);
        newest_file(&folder, ".sst", path);
        flip_at(path, size_of(path) - distances[i], 1);
        uint32_t count = repair_and_count(&folder);
        assert_int_equal(count_kept_folders(&folder), count < RECORDS - 100 ? 1 : 0);
        folder_remove(&folder);
    }
}

static void a_table_that_cannot_be_opened_takes_only_its_key_range(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', VALUE_BYTES);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    write_record(leaf, 7);
    assert_true(rocksdb_leaf_close(leaf));
    newest_file(&folder, ".sst", path);
    assert_int_equal(truncate(path, 100), 0);
    assert_int_equal(repair_and_count(&folder), RECORDS - 1);
    folder_remove(&folder);
}

/* One block of a small table can span nearly all keys of the older ones. */
static void a_block_does_not_take_the_keys_of_other_tables(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', VALUE_BYTES);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    for (uint32_t number = 0; number < 64; number += 7) {
        write_record(leaf, number);
    }
    assert_true(rocksdb_leaf_close(leaf));
    newest_file(&folder, ".sst", path);
    flip_at(path, 50, 1);
    assert_in_range(repair_and_count(&folder), RECORDS - 100, RECORDS - 10);
    folder_remove(&folder);
}

static void deletions_in_a_damaged_table_stay_in_effect(void **state) {
    (void)state;
    struct folder folder;
    struct leaf_batch batch = {0};
    char path[600] = "";
    uint8_t key[PLACE_BYTES + 4];
    folder_make_in_memory(&folder);
    write_all(&folder, 'o', VALUE_BYTES);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    for (uint32_t number = 0; number < RECORDS; number++) {
        leaf_batch_delete(&batch, LEAF_OBJECTS, key_of(number, key));
    }
    assert_int_equal(port->operations->submit(port, &batch, DURABILITY_SYNC, 0), LEAF_PENDING);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    leaf_batch_release(&batch);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    newest_file(&folder, ".sst", path);
    flip(path, 0.4);
    assert_int_equal(repair_and_count(&folder), 0);
    folder_remove(&folder);
}

/* RocksDB reads the existing tables at the first key of a new one, so the journal cannot be flushed before the repair.
 */
static void a_write_to_a_damaged_block_survives_in_the_journal(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    uint8_t key[PLACE_BYTES + 4];
    uint32_t number = 0;
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', VALUE_BYTES);
    newest_file(&folder, ".sst", path);
    flip(path, 0.5);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    while (read_one(leaf, LEAF_OBJECTS, key_of(number, key)) == LEAF_DONE) {
        number++;
    }
    write_record(leaf, number);
    rocksdb_leaf_give_up(leaf);
    assert_true(rocksdb_leaf_close(leaf));
    assert_in_range(repair_and_count(&folder), RECORDS - 100, RECORDS - 1);
    leaf = leaf_open(&folder);
    assert_int_equal(read_one(leaf, LEAF_OBJECTS, key_of(number, key)), LEAF_DONE);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* This is what a compaction reports of a large value: neither a file nor a key. */
static void damage_without_a_location_is_searched_for(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    uint32_t count;
    folder_make_in_memory(&folder);
    write_all(&folder, 'n', LARGE_BYTES);
    newest_file(&folder, ".blob", path);
    flip(path, 0.4);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    rocksdb_leaf_note_compaction(leaf, "Corruption: Blob CRC mismatch");
    assert_true(rocksdb_leaf_close(leaf));
    leaf = leaf_open(&folder);
    assert_int_equal(count_all(leaf, &count), LEAF_DONE);
    assert_int_equal(count, RECORDS - 1);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void damage_the_metadata(struct folder *folder, double part) {
    char path[600] = "";
    folder_make_in_memory(folder);
    write_all(folder, 'n', VALUE_BYTES);
    struct rocksdb_leaf *leaf = leaf_open(folder);
    write_one(leaf, LEAF_METADATA, VIEW("identity"), VIEW("this node"));
    assert_true(rocksdb_leaf_close(leaf));
    newest_file(folder, ".sst", path);
    flip(path, part);
}

static void damaged_metadata_comes_back_from_its_copy(void **state) {
    (void)state;
    static const double parts[] = {0.01, 0.999};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        struct folder folder;
        damage_the_metadata(&folder, parts[i]);
        struct rocksdb_leaf *leaf = leaf_open(&folder);
        assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_REPAIRED);
        assert_int_equal(read_one(leaf, LEAF_METADATA, VIEW("identity")), LEAF_DONE);
        assert_true(rocksdb_leaf_close(leaf));
        assert_int_equal(repair_and_count(&folder), RECORDS);
        folder_remove(&folder);
    }
}

static void without_any_metadata_the_folder_is_set_aside(void **state) {
    (void)state;
    struct folder folder;
    char path[600];
    damage_the_metadata(&folder, 0.01);
    snprintf(path, sizeof(path), "%s/metadata.copy", folder.database);
    flip(path, 0.6);
    assert_int_equal(repair_and_count(&folder), 0);
    assert_int_equal(count_kept_folders(&folder), 1);
    folder_remove(&folder);
}

/* The format version is the first of the last twelve bytes of a table. */
static void tables_of_a_newer_rocksdb_are_left_alone(void **state) {
    (void)state;
    struct folder folder;
    char paths[2][600];
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    const struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    folder_make_in_memory(&folder);
    for (size_t i = 0; i < 2; i++) {
        write_all(&folder, 'n', VALUE_BYTES);
        newest_file(&folder, ".sst", paths[i]);
    }
    for (size_t i = 0; i < 2; i++) {
        flip_at(paths[i], size_of(paths[i]) - 12, 0x40);
    }
    assert_null(rocksdb_leaf_open(folder.database, &options, text));
    assert_non_null(strstr(text, "newer RocksDB"));
    for (size_t i = 0; i < 2; i++) {
        flip_at(paths[i], size_of(paths[i]) - 12, 0x40);
    }
    assert_int_equal(repair_and_count(&folder), RECORDS);
    folder_remove(&folder);
}

/* A process that ends between taking a table in and removing the name that this was written under leaves both. */
static void a_name_that_a_crash_left_is_not_written_to(void **state) {
    (void)state;
    struct folder folder;
    char path[600] = "";
    char left[600];
    uint32_t count;
    folder_make_in_memory(&folder);
    write_all(&folder, 'o', VALUE_BYTES);
    newest_file(&folder, ".sst", path);
    snprintf(left, sizeof(left), "%s/flushed.%d", folder.database, (int)LEAF_OBJECTS);
    assert_int_equal(link(path, left), 0);
    write_all(&folder, 'n', VALUE_BYTES);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    assert_int_equal(count_all(leaf, &count), LEAF_DONE);
    assert_int_equal(count, RECORDS);
    assert_int_equal(compact(leaf), LEAF_DONE);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

/* The notes are all that an interrupted repair leaves of a loss. */
static void noted_losses_add_up(void **state) {
    (void)state;
    const struct {
        struct view from, to;
        uint16_t partition;
        uint32_t total;
    } losses[] = {
        {VIEW("\x00\x05key"), VIEW("\x00\x06"), 5, 2},
        {VIEW("\x40\x09tree"), VIEW("\x40\x09trees"), 9, 3},
        {VIEW("\xbf\xffredo"), VIEW("\xbf\xffredone"), 0x3fff, 4},
        {VIEW("\xc0\x01vote"), VIEW("\xc0\x02vote"), 1, 6},
    };
    struct folder folder;
    folder_make_in_memory(&folder);
    assert_true(rocksdb_leaf_close(leaf_open(&folder)));
    for (size_t i = 0; i < sizeof(losses) / sizeof(losses[0]); i++) {
        assert_true(damage_note_lost_range(folder.database, losses[i].from, losses[i].to, ""));
        struct rocksdb_leaf *leaf = leaf_open(&folder);
        const struct doubt doubt = doubt_of(leaf);
        assert_int_equal(doubt.damaged.count, losses[i].total);
        assert_true(partition_set_has(&doubt.damaged, (struct partition){losses[i].partition}));
        assert_true(rocksdb_leaf_close(leaf));
    }
    assert_true(damage_note_loss(folder.database, "")); /* as release 0.5.0 notes a loss */
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    assert_true(doubt_of(leaf).is_total);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

static void lost_log_records_put_all_partitions_in_doubt(void **state) {
    (void)state;
    struct folder folder;
    folder_make_in_memory(&folder);
    assert_true(rocksdb_leaf_close(leaf_open(&folder)));
    assert_true(damage_note_lost_range(folder.database, VIEW("\xbf\xffredo"), VIEW("\xc0\x01vote"), ""));
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    assert_true(doubt_of(leaf).is_total);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_that_a_crash_left_is_not_written_to),
        cmocka_unit_test(one_block_is_lost_and_nothing_older_comes_up),
        cmocka_unit_test(several_blocks_are_found_at_once),
        cmocka_unit_test(noted_losses_add_up),
        cmocka_unit_test(lost_log_records_put_all_partitions_in_doubt),
        cmocka_unit_test(a_large_value_goes_alone),
        cmocka_unit_test(a_compaction_that_fails_is_mended),
        cmocka_unit_test(any_part_of_a_table_may_be_damaged),
        cmocka_unit_test(a_table_that_cannot_be_opened_takes_only_its_key_range),
        cmocka_unit_test(a_block_does_not_take_the_keys_of_other_tables),
        cmocka_unit_test(deletions_in_a_damaged_table_stay_in_effect),
        cmocka_unit_test(a_write_to_a_damaged_block_survives_in_the_journal),
        cmocka_unit_test(damage_without_a_location_is_searched_for),
        cmocka_unit_test(damaged_metadata_comes_back_from_its_copy),
        cmocka_unit_test(without_any_metadata_the_folder_is_set_aside),
        cmocka_unit_test(tables_of_a_newer_rocksdb_are_left_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
