/* Errors are classified by their operation and reason, whatever words the folder's path contains. */
#include "rocksdb/damage.h"
#include "rocksdb/room.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static bool is_full(const char *folder, const char *operation, const char *reason) {
    char error[256];
    (void)snprintf(error, sizeof(error), "IO error: %s: %s/000012.sst: %s", operation, folder, reason);
    return room_is_lacking(folder, error);
}

static void a_full_disk_or_quota_is_told_from_a_failure(void **state) {
    (void)state;
    static const char *const folders[] = {"/data/db", "/async-jobs/db", "sync/db", "/No space left on device/db",
                                          "/a: Disk quota exceeded/db"};
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        assert_true(is_full(folders[i], "No space left on device: While appending to file", "No space left on device"));
        assert_true(is_full(folders[i], "While appending to file", "Disk quota exceeded"));
        assert_false(is_full(folders[i], "While appending to file", "Input/output error"));
        assert_false(is_full(folders[i], "No space left on device: While fdatasync", "No space left on device"));
        assert_false(is_full(folders[i], "While fsync", "Disk quota exceeded"));
    }
}

static void the_damaged_table_is_found_after_a_misleading_path(void **state) {
    (void)state;
    struct damaged_block block;
    assert_true(damage_parse("Corruption: mismatch in /1.sst offset 2 size 3/000012.sst offset 40 size 50", &block));
    assert_string_equal(block.file, "000012.sst");
    assert_int_equal(block.offset, 40);
    assert_false(damage_parse("IO error: While pread: /Corruption/000012.sst: Input/output error", &block));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_disk_or_quota_is_told_from_a_failure),
        cmocka_unit_test(the_damaged_table_is_found_after_a_misleading_path),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
