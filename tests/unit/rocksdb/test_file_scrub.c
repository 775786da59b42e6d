/* The file scrub finds damage in every kind of file that RocksDB writes, and repairs what has a good copy. */
#include "rocksdb/scrub/scrub.h"

#include "folder.h"
#include "rocksdb/internal.h"
#include "rocksdb/scrub/state.h"
#include "rocksdb/small_file.h"
#include "store/object_buffer.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

enum { RECORDS = 600, SHORT_PERIOD_MS = 20, PATIENCE_MS = 60000, FILES_MAX = 16 };

#define YEAR_MS UINT64_C(31536000000)

/* The disk, but not the page cache, has a wrong byte in this file until the file is written to. */
static atomic_uint_fast64_t rotten_inode;
static off_t rotten_offset;

ssize_t preadv(int file, const struct iovec *vectors, int count, off_t offset) {
    const ssize_t got = preadv2(file, vectors, count, offset, 0);
    const uint64_t inode = atomic_load(&rotten_inode);
    struct stat status;
    if (inode != 0 && offset <= rotten_offset && offset + got > rotten_offset && fstat(file, &status) == 0 &&
        status.st_ino == inode && status.st_mtime == 0 && (fcntl(file, F_GETFL) & O_DIRECT) != 0) {
        ((uint8_t *)vectors[0].iov_base)[rotten_offset - offset] ^= 1;
    }
    return got;
}

struct rig {
    struct folder folder;
    struct rocksdb_leaf *leaf;
    struct live_file files[FILES_MAX];
    size_t file_count;
};

static void open_leaf(struct rig *rig, uint64_t period_ms) {
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.write_buffer_bytes = (size_t)4 * 1024 * 1024;
    options.scrub_period_ms = period_ms;
    rig->leaf = rocksdb_leaf_open(rig->folder.database, &options, text);
    if (rig->leaf == NULL) {
        fail_msg("%s", text);
    }
}

static void write_records(struct rig *rig, enum leaf_family family, uint32_t count) {
    static const uint8_t value[LARGE_VALUE_BYTES];
    struct leaf_port *port = rocksdb_leaf_open_port(rig->leaf, NULL, NULL);
    struct leaf_batch batch = {0};
    for (uint32_t i = 0; i < count; i++) {
        uint8_t key[PLACE_BYTES + 40] = {0};
        object_place_write(key, (struct partition){(uint16_t)(i / 100)}, 0);
        key[sizeof(key) - 1] = (uint8_t)(i % 100); /* long shared prefixes make the index compressible */
        leaf_batch_put(&batch, family, view_of(key, sizeof(key)), view_of(value, i % 300 == 210 ? sizeof(value) : 200));
    }
    assert_int_equal(port->operations->submit(port, &batch, DURABILITY_SYNC, 0), LEAF_PENDING);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
    leaf_batch_release(&batch);
    rocksdb_leaf_close_port(port);
}

/* The store has compressed, flushed and ingested tables, and blob files. The leaf is left closed. */
static void fill(struct rig *rig, uint64_t period_ms) {
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct buffer files = {0};
    open_leaf(rig, period_ms);
    write_records(rig, LEAF_OBJECTS, RECORDS);
    write_records(rig, LEAF_HINTS, RECORDS);
    write_records(rig, LEAF_METADATA, 1);
    assert_true(rocksdb_leaf_drain(rig->leaf, text));
    rocksdb_compact_range_cf(rig->leaf->database, rig->leaf->families[LEAF_OBJECTS], NULL, 0, NULL, 0);
    scrub_list_data_files(rig->leaf, &files);
    rig->file_count = buffer_size(&files) / sizeof(struct live_file);
    assert_in_range(rig->file_count, 6, FILES_MAX);
    view_store((uint8_t *)rig->files, buffer_view(&files));
    buffer_release(&files);
    assert_true(rocksdb_leaf_close(rig->leaf));
}

static void rig_init(struct rig *rig, uint64_t period_ms) {
    folder_make_in_memory(&rig->folder);
    fill(rig, period_ms);
}

static bool count_record(void *count, struct view key, struct view value) {
    (void)key;
    (void)value;
    ++*(uint32_t *)count;
    return true;
}

static void assert_whole_and_close(struct rig *rig) {
    uint32_t count = 0;
    for (enum leaf_family family = LEAF_OBJECTS; family < LEAF_FAMILY_COUNT; family++) {
        assert_int_equal(rocksdb_leaf_scan(rig->leaf, family, VIEW(""), VIEW("\xff"), count_record, &count), LEAF_DONE);
    }
    assert_int_equal(count, 2 * RECORDS + 1);
    assert_true(rocksdb_leaf_close(rig->leaf));
}

static void finish_without_loss(struct rig *rig) {
    assert_true(rocksdb_leaf_close(rig->leaf));
    open_leaf(rig, 0);
    assert_int_equal(rocksdb_leaf_recovery(rig->leaf), ROCKSDB_LEAF_WHOLE);
    assert_whole_and_close(rig);
    folder_remove(&rig->folder);
}

static uint8_t byte_at(const struct rig *rig, const char *name, uint64_t offset) {
    struct buffer contents = {0};
    assert_int_equal(small_file_read(rig->folder.database, name, &contents), 0);
    const uint8_t byte = view_slice(buffer_view(&contents), offset, 1).data[0];
    buffer_release(&contents);
    return byte;
}

static void flip(const struct rig *rig, const char *name, uint64_t offset) {
    const uint8_t byte = byte_at(rig, name, offset) ^ 4;
    assert_int_equal(small_file_write_at(rig->folder.database, name, offset, view_of(&byte, 1)), 0);
}

static struct file_name current_manifest(const struct rig *rig) {
    struct file_name name = manifest_name(0);
    for (size_t i = 0; name.text[i] != '\0'; i++) {
        name.text[i] = (char)byte_at(rig, "CURRENT", i);
    }
    return name;
}

static void pause_patiently(int *waited_ms) {
    assert_true(++*waited_ms < PATIENCE_MS);
    usleep(1000);
}

static void await_finding(const struct rig *rig, const char *name, bool is_repaired) {
    struct scrub_finding finding;
    for (int waited_ms = 0; !rocksdb_leaf_take_finding(rig->leaf, &finding);) {
        pause_patiently(&waited_ms);
    }
    assert_string_equal(finding.file, name);
    assert_int_equal(finding.is_repaired, is_repaired);
}

static void flip_and_await_repair(const struct rig *rig, const char *name, uint64_t offset) {
    const uint8_t original = byte_at(rig, name, offset);
    flip(rig, name, offset);
    await_finding(rig, name, true);
    assert_int_equal(byte_at(rig, name, offset), original);
}

static struct view read_memory(void *contents, struct extent extent) {
    return view_slice(buffer_view(contents), extent.offset, extent.bytes);
}

static bool is_intact(const struct live_file *file, struct buffer *contents) {
    const struct file_source source = {contents, read_memory};
    struct file_layout layout = {0};
    struct file_position position = {0};
    struct extent damage;
    const bool has_no_damage = file_check_structure(file, source, &layout) != FILE_DAMAGED &&
                               !file_find_damage(file, source, &layout, &position, &damage);
    buffer_release(&position.last_key);
    file_layout_release(&layout);
    return has_no_damage;
}

/* The change adds 128, so that it cannot turn a small sequence number into 0, which RocksDB accepts too. */
static void every_byte_of_a_file_is_checked(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, 0);
    for (const struct live_file *file = rig.files; file < rig.files + rig.file_count; file++) {
        const size_t edge = file->is_blob ? 64 : 1500;
        struct buffer contents = {0};
        assert_int_equal(small_file_read(rig.folder.database, live_file_name(file).text, &contents), 0);
        assert_int_equal(buffer_size(&contents), file->bytes);
        assert_true(is_intact(file, &contents));
        for (size_t at = 0; at < file->bytes; at++) {
            contents.data[at] ^= 0x80;
            if ((at < 64 || at + edge > file->bytes || at % 997 == 0) && is_intact(file, &contents)) {
                fail_msg("byte %zu of %zu is not checked", at, buffer_size(&contents));
            }
            contents.data[at] ^= 0x80;
        }
        buffer_release(&contents);
    }
    folder_remove(&rig.folder);
}

static void files_with_a_copy_are_repaired_in_place(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, YEAR_MS);
    open_leaf(&rig, SHORT_PERIOD_MS);
    write_records(&rig, LEAF_OBJECTS, 1);
    for (const struct live_file *file = rig.files; file < rig.files + rig.file_count; file++) {
        flip_and_await_repair(&rig, live_file_name(file).text, file->bytes - 1);
        flip_and_await_repair(&rig, live_file_name(file).text, file->is_blob ? 8 : file->bytes - 900);
    }
    flip_and_await_repair(&rig, current_manifest(&rig).text, 40);
    flip_and_await_repair(&rig, "CURRENT", 13);
    flip_and_await_repair(&rig, "IDENTITY", 3);
    flip_and_await_repair(&rig, "metadata.copy", 30);
    flip_and_await_repair(&rig, journal_newest(&rig.leaf->journal)->name, 100);
    finish_without_loss(&rig);
}

static void a_damaged_spare_is_written_again(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, YEAR_MS);
    const struct file_name spare = spare_name(rig.files[0].number);
    const uint8_t original = byte_at(&rig, spare.text, 200);
    flip(&rig, spare.text, 200);
    open_leaf(&rig, SHORT_PERIOD_MS);
    for (int waited_ms = 0; byte_at(&rig, spare.text, 200) != original;) {
        pause_patiently(&waited_ms);
    }
    finish_without_loss(&rig);
}

static void a_start_restores_files_from_their_spares(void **state) {
    (void)state;
    struct rig rig;
    char path[JOURNAL_FILE_PATH_BYTES];
    rig_init(&rig, YEAR_MS);
    for (const struct live_file *file = rig.files; file < rig.files + rig.file_count; file++) {
        flip(&rig, live_file_name(file).text, file->bytes - 20);
    }
    journal_file_path(path, rig.folder.database, live_file_name(&rig.files[0]).text, "");
    assert_int_equal(truncate(path, (off_t)rig.files[0].bytes - 500), 0);
    flip(&rig, current_manifest(&rig).text, 200);
    flip(&rig, "CURRENT", 2);
    open_leaf(&rig, YEAR_MS);
    assert_int_equal(rocksdb_leaf_recovery(rig.leaf), ROCKSDB_LEAF_REPAIRED);
    finish_without_loss(&rig);
}

static void a_table_without_a_spare_is_rewritten_from_memory(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, 0);
    open_leaf(&rig, 0);
    flip(&rig, live_file_name(&rig.files[0]).text, rig.files[0].bytes - 1);
    rig.leaf->options.scrub_period_ms = SHORT_PERIOD_MS;
    scrub_start(rig.leaf);
    await_finding(&rig, live_file_name(&rig.files[0]).text, true);
    finish_without_loss(&rig);
}

/* Opens the leaf, waits for the repair, and ends the test. */
static void rot_behind_page_cache(struct rig *rig, const char *name, uint64_t offset) {
    struct disk_file file;
    struct stat status;
    assert_true(disk_file_open(&file, rig->folder.database, name, READ_FROM_CACHE));
    assert_int_equal(futimens(file.descriptor, (struct timespec[2]){{0}}), 0);
    assert_int_equal(fstat(file.descriptor, &status), 0);
    const bool has_direct_reads = fcntl(file.descriptor, F_SETFL, O_DIRECT) == 0;
    disk_file_close(&file);
    if (!has_direct_reads) {
        folder_remove(&rig->folder);
        skip();
    }
    rotten_offset = (off_t)offset;
    atomic_store(&rotten_inode, status.st_ino);
    open_leaf(rig, SHORT_PERIOD_MS);
    await_finding(rig, name, true);
    finish_without_loss(rig);
    atomic_store(&rotten_inode, 0);
}

static void damage_behind_the_page_cache_is_repaired_from_it(void **state) {
    (void)state;
    struct rig rig;
    folder_make(&rig.folder);
    fill(&rig, 0);
    rot_behind_page_cache(&rig, live_file_name(&rig.files[0]).text, 100);
}

static void the_disk_is_read_beyond_a_damaged_blob_that_is_garbage(void **state) {
    (void)state;
    struct rig rig;
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    folder_make(&rig.folder);
    fill(&rig, 0);
    const struct live_file *file = rig.files;
    while (!file->is_blob) {
        file++;
    }
    open_leaf(&rig, 0);
    write_records(&rig, LEAF_OBJECTS, RECORDS / 2); /* replaces the first of the file's two blobs */
    assert_true(rocksdb_leaf_drain(rig.leaf, text));
    assert_true(rocksdb_leaf_close(rig.leaf));
    flip(&rig, live_file_name(file).text, 1000);
    rot_behind_page_cache(&rig, live_file_name(file).text, file->bytes - 1000);
}

/* The period is a year, so only the stored position can make the files due. */
static void damaged_data_is_noted_in_turns_that_a_stop_has_missed(void **state) {
    (void)state;
    for (int is_blob = 0; is_blob < 2; is_blob++) {
        struct rig rig;
        rig_init(&rig, YEAR_MS);
        const struct live_file *file = rig.files;
        while (file->family != LEAF_HINTS || file->is_blob != is_blob) {
            file++;
        }
        flip(&rig, live_file_name(file).text, is_blob ? file->bytes - 100 : 10);
        assert_int_equal(small_file_replace(rig.folder.database, "scrubbed", VIEW("\0\0\0\0\0\0\0\0")), 0);
        open_leaf(&rig, YEAR_MS);
        for (int waited_ms = 0; !rocksdb_leaf_is_damaged(rig.leaf);) {
            pause_patiently(&waited_ms);
        }
        assert_true(rocksdb_leaf_close(rig.leaf));
        open_leaf(&rig, 0);
        assert_int_equal(rocksdb_leaf_recovery(rig.leaf), ROCKSDB_LEAF_MENDED);
        assert_true(rocksdb_leaf_close(rig.leaf));
        folder_remove(&rig.folder);
    }
}

static void a_missing_file_is_reported(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, YEAR_MS);
    open_leaf(&rig, SHORT_PERIOD_MS);
    assert_int_equal(small_file_remove(rig.folder.database, live_file_name(&rig.files[0]).text), 0);
    await_finding(&rig, live_file_name(&rig.files[0]).text, false);
    assert_true(rocksdb_leaf_close(rig.leaf));
    folder_remove(&rig.folder);
}

static void a_missing_segment_is_reported_and_flushed(void **state) {
    (void)state;
    struct rig rig;
    char name[JOURNAL_NAME_BYTES];
    rig_init(&rig, YEAR_MS);
    open_leaf(&rig, SHORT_PERIOD_MS);
    write_records(&rig, LEAF_OBJECTS, 1);
    const uint64_t number = journal_last_number(&rig.leaf->journal);
    memcpy(name, journal_newest(&rig.leaf->journal)->name, sizeof(name));
    assert_int_equal(small_file_remove(rig.folder.database, name), 0);
    await_finding(&rig, name, false);
    for (int waited_ms = 0; !journal_has_flushed(&rig.leaf->journal, number);) {
        pause_patiently(&waited_ms);
    }
    finish_without_loss(&rig);
}

static void a_constant_file_that_is_missing_or_too_long_is_replaced(void **state) {
    (void)state;
    struct rig rig;
    struct buffer before = {0};
    struct buffer after = {0};
    rig_init(&rig, YEAR_MS);
    open_leaf(&rig, SHORT_PERIOD_MS);
    assert_int_equal(small_file_read(rig.folder.database, "IDENTITY", &before), 0);
    assert_int_equal(small_file_remove(rig.folder.database, "IDENTITY"), 0);
    await_finding(&rig, "IDENTITY", true);
    assert_int_equal(small_file_write_at(rig.folder.database, "IDENTITY", buffer_size(&before), VIEW("x")), 0);
    await_finding(&rig, "IDENTITY", true);
    assert_int_equal(small_file_read(rig.folder.database, "IDENTITY", &after), 0);
    assert_true(view_equal(buffer_view(&before), buffer_view(&after)));
    buffer_release(&before);
    buffer_release(&after);
    finish_without_loss(&rig);
}

static void flushes_and_compactions_are_no_damage(void **state) {
    (void)state;
    struct rig rig;
    struct scrub_finding finding;
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    rig_init(&rig, YEAR_MS);
    open_leaf(&rig, 1);
    for (int round = 0; round < 5 || rocksdb_leaf_scrubbed_files(rig.leaf) < 100; round++) {
        write_records(&rig, LEAF_OBJECTS, RECORDS);
        assert_true(rocksdb_leaf_drain(rig.leaf, text));
        rocksdb_compact_range_cf(rig.leaf->database, rig.leaf->families[LEAF_OBJECTS], NULL, 0, NULL, 0);
        assert_false(rocksdb_leaf_take_finding(rig.leaf, &finding) || rocksdb_leaf_is_damaged(rig.leaf));
    }
    assert_whole_and_close(&rig);
    assert_false(spare_exists(rig.folder.database, rig.files[0].number));
    folder_remove(&rig.folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_byte_of_a_file_is_checked),
        cmocka_unit_test(files_with_a_copy_are_repaired_in_place),
        cmocka_unit_test(a_damaged_spare_is_written_again),
        cmocka_unit_test(a_start_restores_files_from_their_spares),
        cmocka_unit_test(a_table_without_a_spare_is_rewritten_from_memory),
        cmocka_unit_test(damage_behind_the_page_cache_is_repaired_from_it),
        cmocka_unit_test(the_disk_is_read_beyond_a_damaged_blob_that_is_garbage),
        cmocka_unit_test(damaged_data_is_noted_in_turns_that_a_stop_has_missed),
        cmocka_unit_test(a_missing_file_is_reported),
        cmocka_unit_test(a_missing_segment_is_reported_and_flushed),
        cmocka_unit_test(a_constant_file_that_is_missing_or_too_long_is_replaced),
        cmocka_unit_test(flushes_and_compactions_are_no_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
