/* The space of deleted records comes back without further writes (rocksdb/reclaim.c). */
#include "folder.h"
#include "rocksdb/room.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { DATA_BYTES = 6 * 1024 * 1024, KEY_BYTES = 16, POLLS_MAX = 600 };

struct filled_store {
    struct folder folder;
    struct rocksdb_leaf *leaf;
    struct leaf_port *port;
    uint32_t count;
};

static struct view key_of(uint32_t number, char text[KEY_BYTES]) {
    (void)snprintf(text, KEY_BYTES, "key:%010u", number);
    return view_of_string(text);
}

static void submit(struct filled_store *store, struct leaf_batch *batch) {
    assert_int_equal(store->port->operations->submit(store->port, batch, DURABILITY_SYNC, 1), LEAF_PENDING);
    assert_int_equal(leaf_await(store->port).status, LEAF_DONE);
    leaf_batch_release(batch);
}

/* The values do not compress, and are all in files. */
static void fill(struct filled_store *store, enum leaf_family family, uint32_t value_bytes) {
    static uint64_t value[LARGE_VALUE_BYTES / sizeof(uint64_t)];
    struct leaf_batch batch = {0};
    struct rng rng;
    char key[KEY_BYTES];
    rng_init(&rng, 1);
    folder_make(&store->folder);
    store->leaf = leaf_open(&store->folder);
    store->port = rocksdb_leaf_open_port(store->leaf, NULL, NULL);
    store->count = DATA_BYTES / value_bytes;
    for (uint32_t number = 0; number < store->count; number++) {
        for (size_t i = 0; i < value_bytes / sizeof(*value); i++) {
            value[i] = rng_next(&rng);
        }
        leaf_batch_put(&batch, family, key_of(number, key), view_of(value, value_bytes));
    }
    submit(store, &batch);
    assert_true(journal_drain(&store->leaf->journal));
    assert_true(rocksdb_leaf_file_bytes(store->leaf) >= DATA_BYTES);
}

static void delete_range(struct filled_store *store, enum leaf_family family, uint32_t first, uint32_t end) {
    struct leaf_batch batch = {0};
    char key[KEY_BYTES];
    for (uint32_t number = first; number < end; number++) {
        leaf_batch_delete(&batch, family, key_of(number, key));
    }
    submit(store, &batch);
}

static void close_store(struct filled_store *store) {
    rocksdb_leaf_close_port(store->port);
    assert_true(rocksdb_leaf_close(store->leaf));
    folder_remove(&store->folder);
}

static void space_comes_back(enum leaf_family family, uint32_t value_bytes, uint32_t kept) {
    struct filled_store store;
    struct view value;
    char key[KEY_BYTES];
    fill(&store, family, value_bytes);
    delete_range(&store, family, kept, store.count);
    for (int polls = 0; rocksdb_leaf_file_bytes(store.leaf) > DATA_BYTES / 4; polls++) {
        assert_true(polls < POLLS_MAX);
        rocksdb_leaf_reclaim_space(store.leaf);
        room_pause();
    }
    for (uint32_t number = 0; number < store.count; number++) {
        assert_int_equal(leaf_read(store.port, family, key_of(number, key), &value),
                         number < kept ? LEAF_DONE : LEAF_ABSENT);
    }
    close_store(&store);
}

static void deleted_objects_hints_and_large_values_free_their_files(void **state) {
    (void)state;
    space_comes_back(LEAF_OBJECTS, 4096, 100);
    space_comes_back(LEAF_HINTS, 4096, 100);
    space_comes_back(LEAF_OBJECTS, LARGE_VALUE_BYTES, 0);
}

static void few_deletions_or_continuing_ones_cause_no_flush(void **state) {
    enum { STEP = 64 };
    struct filled_store store;
    (void)state;
    fill(&store, LEAF_OBJECTS, 4096);
    delete_range(&store, LEAF_OBJECTS, 0, STEP);
    const uint64_t segment = journal_newest(&store.leaf->journal)->number;
    rocksdb_leaf_reclaim_space(store.leaf);
    for (uint32_t first = STEP; first < store.count / 2; first += STEP) {
        rocksdb_leaf_reclaim_space(store.leaf);
        delete_range(&store, LEAF_OBJECTS, first, first + STEP);
    }
    assert_int_equal(journal_newest(&store.leaf->journal)->number, segment);
    close_store(&store);
}

static void a_dropped_range_frees_its_files(void **state) {
    (void)state;
    struct filled_store store;
    struct leaf_bulk drop = {.kind = LEAF_BULK_DROP, .ranges = {{"key:", "key;"}}, .range_count = 1};
    for (uint32_t value_bytes = 4096; value_bytes <= LARGE_VALUE_BYTES; value_bytes *= 16) {
        fill(&store, LEAF_OBJECTS, value_bytes);
        store.port->operations->submit_bulk(store.port, &drop, 1);
        assert_int_equal(leaf_await(store.port).status, LEAF_DONE);
        for (int polls = 0; rocksdb_leaf_file_bytes(store.leaf) > DATA_BYTES / 4; polls++) {
            assert_true(polls < POLLS_MAX);
            rocksdb_leaf_reclaim_space(store.leaf);
            room_pause();
        }
        close_store(&store);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deleted_objects_hints_and_large_values_free_their_files),
        cmocka_unit_test(few_deletions_or_continuing_ones_cause_no_flush),
        cmocka_unit_test(a_dropped_range_frees_its_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
