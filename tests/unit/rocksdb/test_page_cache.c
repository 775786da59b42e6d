/* A shard reads tables itself only as far as the kernel's page cache has them. */
#include "folder.h"

#include <fcntl.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

static int open_only_table(const struct folder *folder) {
    char pattern[400];
    glob_t tables;
    (void)snprintf(pattern, sizeof(pattern), "%s/*.sst", folder->database);
    assert_int_equal(glob(pattern, 0, NULL, &tables), 0);
    assert_int_equal(tables.gl_pathc, 1);
    int file = open(tables.gl_pathv[0], O_RDONLY | O_CLOEXEC);
    globfree(&tables);
    return file;
}

static bool is_read_at_once(struct leaf_port *port, struct view key, size_t size) {
    struct view value = {0};
    bool is_done = port->operations->get(port, LEAF_OBJECTS, key, 0, &value) == LEAF_DONE;
    assert_int_equal(is_done ? value.size : leaf_await(port).value.size, size);
    return is_done;
}

static struct rocksdb_leaf *leaf_with_flushed(struct folder *folder, struct view value) {
    folder_make(folder);
    struct rocksdb_leaf *leaf = leaf_open(folder);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    leaf_put(port, VIEW("key"), value, DURABILITY_SYNC, 1);
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    return leaf_open(folder);
}

static void close_all(struct rocksdb_leaf *leaf, struct leaf_port *port, const struct folder *folder) {
    rocksdb_leaf_close_port(port);
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(folder);
}

static void a_cold_block_is_read_by_another_thread_and_a_warm_one_at_once(void **state) {
    (void)state;
    struct folder folder;
    struct rocksdb_leaf *leaf = leaf_with_flushed(&folder, VIEW("value"));
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    int table = open_only_table(&folder);
    uint8_t byte;
    bool was_cold = false;
    /* The failed attempt starts a read, which a fast disk may complete before the kernel looks again. */
    for (int attempt = 0; attempt < 1000 && !was_cold; attempt++) {
        assert_int_equal(posix_fadvise(table, 0, 0, POSIX_FADV_DONTNEED), 0);
        was_cold = !is_read_at_once(port, VIEW("key"), 5);
    }
    assert_true(was_cold);
    bool is_supported = preadv2(table, &(struct iovec){&byte, 1}, 1, 0, RWF_NOWAIT) == 1;
    assert_int_equal(is_read_at_once(port, VIEW("key"), 5), is_supported);
    close(table);
    close_all(leaf, port, &folder);
}

static void a_large_value_is_always_read_by_another_thread(void **state) {
    (void)state;
    static const uint8_t large[1024 * 1024];
    struct folder folder;
    struct rocksdb_leaf *leaf = leaf_with_flushed(&folder, view_of(large, sizeof(large)));
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    assert_false(is_read_at_once(port, VIEW("key"), sizeof(large)));
    assert_false(is_read_at_once(port, VIEW("key"), sizeof(large)));
    close_all(leaf, port, &folder);
}

static void a_read_only_database_is_always_read_at_once(void **state) {
    (void)state;
    static const uint8_t large[1024 * 1024];
    struct folder folder;
    assert_true(rocksdb_leaf_close(leaf_with_flushed(&folder, view_of(large, sizeof(large)))));
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.is_read_only = true;
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct rocksdb_leaf *leaf = rocksdb_leaf_open(folder.database, &options, text);
    assert_non_null(leaf);
    struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
    assert_true(is_read_at_once(port, VIEW("key"), sizeof(large)));
    close_all(leaf, port, &folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cold_block_is_read_by_another_thread_and_a_warm_one_at_once),
        cmocka_unit_test(a_large_value_is_always_read_by_another_thread),
        cmocka_unit_test(a_read_only_database_is_always_read_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
