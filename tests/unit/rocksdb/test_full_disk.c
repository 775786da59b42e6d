/* Deleting data frees space on a real file system that has almost none left. */
#include "filled_store.h"
#include "rocksdb/room.h"
#include "rocksdb/space/collection.h"
#include "rocksdb/space/table_deletion.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

enum { VALUE_BYTES = 8 * KIB, KEYS_PER_MIB = MIB / VALUE_BYTES };

static struct filled_store store;
static bool has_namespace;
static thread_local off_t quota_bytes; /* 0: no quota */

/* Stands in for a quota, which statvfs() does not show. Only room_is_available() calls this function. */
int posix_fallocate(int fd, off_t offset, off_t len) {
    if (quota_bytes > 0 && len > quota_bytes) {
        return EDQUOT;
    }
    return fallocate(fd, 0, offset, len) == 0 ? 0 : errno;
}

static bool write_setting(const char *path, const char *text) {
    FILE *file = fopen(path, "we");
    return file != NULL && fputs(text, file) >= 0 && fclose(file) == 0;
}

static bool enter_mount_namespace(void) {
    char user[32];
    char group[32];
    (void)snprintf(user, sizeof(user), "0 %u 1", getuid());
    (void)snprintf(group, sizeof(group), "0 %u 1", getgid());
    const bool is_inside =
        unshare(CLONE_NEWNS) == 0 ||
        (unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 && write_setting("/proc/self/uid_map", user) &&
         write_setting("/proc/self/setgroups", "deny") && write_setting("/proc/self/gid_map", group));
    return is_inside && mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

static void begin(size_t segment_bytes) {
    if (!has_namespace) {
        skip();
    }
    store = (struct filled_store){.segment_bytes = segment_bytes};
    folder_make(&store.folder);
    assert_int_equal(mount("none", store.folder.path, "tmpfs", 0, "size=4g"), 0);
    filled_store_open(&store);
}

static void skip_without_rebuilds(void) {
    if (!table_deletion_is_supported()) {
        skip();
    }
}

static void end(void) {
    filled_store_check(&store);
    filled_store_close(&store);
    assert_int_equal(umount(store.folder.path), 0);
    folder_remove(&store.folder);
}

static uint64_t used_bytes(void) {
    struct statvfs disk;
    assert_int_equal(statvfs(store.folder.path, &disk), 0);
    return (disk.f_blocks - disk.f_bfree) * disk.f_frsize;
}

static void leave_free(uint64_t bytes) {
    char options[32];
    (void)snprintf(options, sizeof(options), "size=%llu", (unsigned long long)used_bytes() + bytes);
    assert_int_equal(mount("none", store.folder.path, "tmpfs", MS_REMOUNT, options), 0);
}

static void restart_with_free(uint64_t bytes) {
    filled_store_close(&store);
    leave_free(bytes);
    filled_store_open(&store);
}

static struct key_series keys_of(uint32_t first_mib, uint32_t end_mib, uint32_t step) {
    return (struct key_series){first_mib * KEYS_PER_MIB, end_mib * KEYS_PER_MIB, step};
}

/* Release 0.5.0 leaves a full disk in this state: level 0 is larger than the free space. */
static void fill_two_levels(uint32_t last_level_mib, uint32_t level_0_mib) {
    filled_store_write(&store, keys_of(0, last_level_mib, 1), VALUE_BYTES);
    filled_store_compact(&store);
    atomic_store(&store.leaf->compactions_lack_room[LEAF_OBJECTS], true);
    filled_store_write(&store, keys_of(last_level_mib, last_level_mib + level_0_mib, 1), VALUE_BYTES);
    filled_store_flush(&store);
}

static void a_start_needs_no_free_byte_and_flushes_do_not_wait_for_compactions(void **state) {
    (void)state;
    begin(MIB / 4);
    fill_two_levels(1, 8);
    assert_true(rocksdb_leaf_young_tables(store.leaf) > 24);
    restart_with_free(0);
    filled_store_write(&store, keys_of(0, 9, 1), FILLED_DELETED);
    filled_store_await_size(&store, MIB);
    end();
}

static void the_last_level_is_squeezed_until_level_0_fits(void **state) {
    (void)state;
    begin(MIB);
    fill_two_levels(32, 4);
    restart_with_free(2 * MIB);
    filled_store_write(&store, keys_of(0, 36, 3), FILLED_DELETED);
    filled_store_await_size(&store, 26 * MIB);
    end();
}

static void garbage_in_level_0_is_freed_one_table_at_a_time(void **state) {
    (void)state;
    skip_without_rebuilds();
    begin(MIB);
    fill_two_levels(1, 15);
    restart_with_free(2 * MIB);
    filled_store_write(&store, keys_of(0, 16, 2), FILLED_DELETED);
    filled_store_write(&store, keys_of(0, 16, 3), FILLED_DELETED);
    filled_store_await_size(&store, 6 * MIB);
    end();
}

/* The first ticks also flush a few deletions that lie far apart. */
static void await_compactions(void) {
    enum { TICKS_MAX = 600, FLUSHES = 12, DELETIONS = 4 };
    filled_store_tick(&store);
    assert_true(room_pauses_compactions(store.leaf));
    for (uint32_t tick = 0; room_pauses_compactions(store.leaf); tick++) {
        assert_true(tick < TICKS_MAX);
        if (tick < FLUSHES) {
            filled_store_write(&store, (struct key_series){tick, FLUSHES * DELETIONS, FLUSHES}, FILLED_DELETED);
            filled_store_flush(&store);
        }
        room_pause();
        filled_store_tick(&store);
    }
    assert_int_equal(rocksdb_leaf_error_count(store.leaf), 0);
}

static void level_0_is_compacted_although_its_live_records_never_fit_twice(void **state) {
    (void)state;
    skip_without_rebuilds();
    begin(MIB);
    filled_store_write(&store, (struct key_series){FILLED_KEYS_MAX - 4, FILLED_KEYS_MAX, 1}, LARGE_VALUE_BYTES);
    fill_two_levels(2, 12);
    store.segment_bytes = MIB / 8;
    restart_with_free(3 * MIB / 2);
    filled_store_write(&store, keys_of(0, 14, 4), FILLED_DELETED);
    await_compactions();
    filled_store_await_size(&store, 11 * MIB);
    restart_with_free(MIB);
    end();
}

/* An interrupted rebuild can leave a store without garbage too. */
static void a_rebuild_needs_no_garbage_and_keeps_records_compressed(void **state) {
    (void)state;
    skip_without_rebuilds();
    begin(MIB);
    store.is_compressible = true;
    fill_two_levels(8, 4);
    store.segment_bytes = MIB / 8;
    restart_with_free(3 * MIB);
    await_compactions();
    end();
}

static void a_segment_that_does_not_fit_is_flushed_with_later_deletions(void **state) {
    (void)state;
    begin(8 * MIB);
    filled_store_write(&store, keys_of(0, 3, 1), VALUE_BYTES);
    leave_free(MIB / 2);
    for (uint32_t segment = 0; segment < 4; segment++) {
        journal_end_volume(&store.leaf->journal);
        filled_store_write(&store, (struct key_series){segment, segment + 1, 1}, 1);
    }
    assert_true(rocksdb_leaf_is_full(store.leaf));
    filled_store_write(&store, (struct key_series){10, 3 * KEYS_PER_MIB, 1}, FILLED_DELETED);
    filled_store_await_size(&store, MIB);
    restart_with_free(MIB);
    end();
}

static void compactions_go_on_after_one_has_found_no_space(void **state) {
    (void)state;
    begin(MIB);
    fill_two_levels(4, 4);
    leave_free(MIB);
    filled_store_compact(&store);
    assert_true(rocksdb_leaf_error_count(store.leaf) > 0);
    filled_store_write(&store, keys_of(0, 8, 1), FILLED_DELETED);
    filled_store_await_size(&store, MIB);
    end();
}

/* Returns how many compactions have failed. Older releases let the table of deletions sink to the level above the last,
 * where it overlaps the whole store. */
static uint64_t collect_within_reserve(bool lets_table_sink) {
    begin(MIB / 4);
    filled_store_write(&store, keys_of(0, 16, 1), VALUE_BYTES);
    filled_store_compact(&store);
    filled_store_write(&store, keys_of(0, 16, 4), FILLED_DELETED);
    atomic_store(&store.leaf->compactions_lack_room[LEAF_OBJECTS], true);
    store.leaf->options.write_buffer_bytes = lets_table_sink ? 64 * MIB : MIB / 2;
    filled_store_flush(&store);
    store.leaf->options.write_buffer_bytes = MIB / 2;
    assert_int_equal(rocksdb_leaf_young_tables(store.leaf) == 0, lets_table_sink);
    leave_free(6 * MIB);
    rocksdb_leaf_look_for_room(store.leaf, false);
    assert_in_range(rocksdb_leaf_space(store.leaf).engine_bytes, 4 * MIB, 6 * MIB);
    filled_store_await_size(&store, 13 * MIB);
    const uint64_t errors = rocksdb_leaf_error_count(store.leaf);
    end();
    return errors;
}

static void a_collection_fits_in_the_reported_reserve(void **state) {
    (void)state;
    assert_int_equal(collect_within_reserve(false), 0);
    assert_in_range(collect_within_reserve(true), 0, 3);
}

static void deleted_large_values_give_their_blocks_back(void **state) {
    (void)state;
    const struct key_series keys = {0, 4 * MIB / LARGE_VALUE_BYTES, 1};
    begin(MIB);
    filled_store_write(&store, keys, LARGE_VALUE_BYTES);
    restart_with_free(MIB);
    filled_store_check(&store);
    filled_store_write(&store, keys, FILLED_DELETED);
    filled_store_await_size(&store, MIB / 2);
    for (int polls = 0; used_bytes() > MIB; polls++) {
        assert_true(polls < 300);
        room_pause();
    }
    end();
}

/* No tick measures the disk, as when another program fills it between two ticks. */
static void large_values_wait_for_space_that_has_just_gone(void **state) {
    (void)state;
    begin(MIB);
    filled_store_write(&store, (struct key_series){0, 4, 1}, LARGE_VALUE_BYTES);
    leave_free(2 * LARGE_VALUE_BYTES);
    journal_end_volume(&store.leaf->journal);
    for (int polls = 0; !atomic_load(&store.leaf->flush_lacks_room); polls++) {
        assert_true(polls < 300);
        room_pause();
    }
    assert_false(atomic_load(&store.leaf->must_reopen));
    leave_free(16 * MIB);
    filled_store_flush(&store);
    end();
}

static bool collect(void) {
    struct store_files files;
    filled_store_flush(&store);
    filled_store_survey(&store, &files);
    store_files_release(&files);
    rocksdb_leaf_look_for_room(store.leaf, false);
    return collection_run(store.leaf, LEAF_OBJECTS, (struct collection_terms){.price = 16});
}

static void a_collection_waits_until_its_output_fits_in_the_quota(void **state) {
    (void)state;
    begin(MIB);
    fill_two_levels(2, 0);
    quota_bytes = MIB / 8;
    filled_store_write(&store, keys_of(0, 1, 1), FILLED_DELETED);
    assert_false(collect());
    filled_store_write(&store, keys_of(1, 2, 1), FILLED_DELETED);
    assert_true(collect());
    quota_bytes = 0;
    end();
}

static void files_that_a_backup_shares_are_neither_copied_nor_hold_up_other_garbage(void **state) {
    enum { SHARED = 8 * MIB / LARGE_VALUE_BYTES };
    const struct key_series later = {SHARED, SHARED + SHARED / 8, 1};
    char path[2 * ROCKSDB_LEAF_PATH_BYTES];
    char error[ROCKSDB_LEAF_TEXT_BYTES];
    (void)state;
    begin(8 * MIB);
    filled_store_write(&store, (struct key_series){0, SHARED, 1}, LARGE_VALUE_BYTES);
    (void)snprintf(path, sizeof(path), "%s/backup", store.folder.path);
    assert_true(rocksdb_leaf_checkpoint(store.leaf, path, error));
    filled_store_write(&store, (struct key_series){0, SHARED, 2}, FILLED_DELETED);
    filled_store_write(&store, later, LARGE_VALUE_BYTES);
    filled_store_compact(&store);
    leave_free(8 * MIB);
    assert_false(collect());
    filled_store_write(&store, later, FILLED_DELETED);
    assert_true(collect());
    assert_in_range(rocksdb_leaf_file_bytes(store.leaf), 8 * MIB - LARGE_VALUE_BYTES, 8 * MIB + LARGE_VALUE_BYTES);
    leave_free(256 * MIB);
    assert_true(collect());
    end();
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_start_needs_no_free_byte_and_flushes_do_not_wait_for_compactions),
        cmocka_unit_test(the_last_level_is_squeezed_until_level_0_fits),
        cmocka_unit_test(garbage_in_level_0_is_freed_one_table_at_a_time),
        cmocka_unit_test(level_0_is_compacted_although_its_live_records_never_fit_twice),
        cmocka_unit_test(a_rebuild_needs_no_garbage_and_keeps_records_compressed),
        cmocka_unit_test(a_segment_that_does_not_fit_is_flushed_with_later_deletions),
        cmocka_unit_test(compactions_go_on_after_one_has_found_no_space),
        cmocka_unit_test(a_collection_fits_in_the_reported_reserve),
        cmocka_unit_test(deleted_large_values_give_their_blocks_back),
        cmocka_unit_test(large_values_wait_for_space_that_has_just_gone),
        cmocka_unit_test(a_collection_waits_until_its_output_fits_in_the_quota),
        cmocka_unit_test(files_that_a_backup_shares_are_neither_copied_nor_hold_up_other_garbage),
    };
    has_namespace = enter_mount_namespace();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
