/* A store can have more files than the process may open (rocksdb/descriptors.h). */
#include "filled_store.h"

#include <errno.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

static size_t open_descriptors(void) {
    glob_t found;
    assert_int_equal(glob("/proc/self/fd/*", 0, NULL, &found), 0);
    const size_t count = found.gl_pathc;
    globfree(&found);
    return count;
}

static void many_files_are_read_and_copied_through_few_descriptors(void **state) {
    enum { FILES = 80 };
    static struct filled_store store = {.segment_bytes = LARGE_VALUE_BYTES};
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct folder copy;
    (void)state;
    descriptors_set_limit(4);
    folder_make_in_memory(&store.folder);
    filled_store_open(&store);
    const size_t before = open_descriptors();
    filled_store_write(&store, (struct key_series){0, FILES, 1}, LARGE_VALUE_BYTES);
    filled_store_write(&store, (struct key_series){FILES, 2000, 1}, KIB);
    filled_store_compact(&store);
    filled_store_check(&store);
    assert_in_range(open_descriptors(), 0, before + 12);

    folder_make(&copy); /* on another file system, so RocksDB cannot link the files */
    assert_true(rocksdb_leaf_checkpoint(store.leaf, copy.database, text));
    filled_store_close(&store);
    folder_remove(&store.folder);
    store.folder = copy;
    filled_store_open(&store);
    filled_store_check(&store);
    filled_store_close(&store);
    folder_remove(&copy);
}

static void a_pinned_file_stays_open_and_a_shard_reopens_none(void **state) {
    (void)state;
    descriptors_set_limit(1);
    const int closed = descriptors_open("/proc/self/exe");
    const int pinned = descriptors_open("/proc/self/exe");
    const int descriptor = descriptors_pin(pinned, false);
    assert_true(descriptor >= 0);
    assert_int_equal(descriptors_pin(closed, false), -1);
    assert_int_equal(errno, EAGAIN);
    const int reopened = descriptors_pin(closed, true);
    assert_true(reopened >= 0 && reopened != descriptor);
    descriptors_unpin(closed);
    descriptors_unpin(pinned);
    descriptors_close(closed);
    descriptors_close(pinned);
}

static void a_deleted_blob_file_does_not_stay_open(void **state) {
    struct folder folder;
    char path[sizeof(folder.database)];
    (void)state;
    folder_make(&folder);
    (void)snprintf(path, sizeof(path), "%s/000007.blob", folder.path);
    assert_int_equal(fclose(fopen(path, "we")), 0);
    const int handle = descriptors_open(path);
    const size_t before = open_descriptors();
    assert_int_equal(unlink(path), 0);
    assert_int_equal(open_descriptors(), before - 1);
    descriptors_close(handle);
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_files_are_read_and_copied_through_few_descriptors),
        cmocka_unit_test(a_pinned_file_stays_open_and_a_shard_reopens_none),
        cmocka_unit_test(a_deleted_blob_file_does_not_stay_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
