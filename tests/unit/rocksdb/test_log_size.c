/* How much a start after a crash has to read: the volumes of the journal, whatever was written to which family. */
#include "folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { MIB = 1024 * 1024, BUFFER_MIB = 4, WRITTEN_MIB = 15, STEPS = 5000 };

/* A volume may be gone between the two looks. */
static long long journal_bytes(const struct folder *folder) {
    long long bytes = 0;
    DIR *directory = opendir(folder->database);
    assert_non_null(directory);
    for (struct dirent *entry = readdir(directory); entry != NULL; entry = readdir(directory)) {
        struct stat status;
        const char *end = strrchr(entry->d_name, '.');
        if (end != NULL && strcmp(end, ".journal") == 0 && fstatat(dirfd(directory), entry->d_name, &status, 0) == 0) {
            bytes += status.st_size;
        }
    }
    closedir(directory);
    return bytes;
}

static void put(struct leaf_port *port, enum leaf_family family, struct view key, struct view value) {
    struct leaf_batch batch = {0};
    leaf_batch_put(&batch, family, key, value);
    assert_int_equal(port->operations->submit(port, &batch, DURABILITY_INTERVAL, 0), LEAF_PENDING);
    leaf_batch_release(&batch);
    assert_int_equal(leaf_await(port).status, LEAF_DONE);
}

/* A single hint goes into a table with what was written beside it. */
static void what_is_seldom_written_keeps_no_volume(void **state) {
    (void)state;
    struct folder folder;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = leaf_open(&folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    struct buffer value = {0};
    memset(buffer_reserve(&value, MIB), 'x', MIB);
    buffer_commit(&value, MIB);
    put(port, LEAF_HINTS, VIEW("hint"), VIEW("small"));
    for (char number = 0; number < WRITTEN_MIB; number++) {
        put(port, LEAF_OBJECTS, view_of(&number, 1), buffer_view(&value));
    }
    int step = 0;
    while (journal_bytes(&folder) > (2 * BUFFER_MIB + 1) * MIB && step++ < STEPS) { /* tables are written meanwhile */
        put(port, LEAF_OBJECTS, VIEW("k"), VIEW("v"));
        usleep(1000);
    }
    assert_in_range(journal_bytes(&folder), 1, (2 * BUFFER_MIB + 1) * MIB);
    struct view found;
    assert_int_equal(leaf_read(port, LEAF_HINTS, VIEW("hint"), &found), LEAF_DONE);
    buffer_release(&value);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_seldom_written_keeps_no_volume),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
