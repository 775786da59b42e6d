#include "filled_store.h"

#include "base/codec.h"
#include "rocksdb/room.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Like real keys, these are ordered by their hashes, so each flush spans the whole store. */
static struct view key_of(uint32_t number, uint8_t key[LEAF_PLACE_BYTES]) {
    key[0] = 0;
    key[1] = 1;
    store_u64(key + 2, hash64(view_of(&number, sizeof(number)), 0));
    return view_of(key, LEAF_PLACE_BYTES);
}

static struct view value_of(const struct filled_store *store, uint32_t number) {
    static uint8_t value[4 * LARGE_VALUE_BYTES];
    const size_t size = store->sizes[number];
    struct rng rng;
    rng_init(&rng, (uint64_t)number << 32 | store->versions[number]);
    memset(value, 0, size);
    rng_fill(&rng, value, store->is_compressible ? size / 2 : size);
    return view_of(value, size);
}

void filled_store_open(struct filled_store *store) {
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    options.write_buffer_bytes = 2 * store->segment_bytes;
    options.defers_compactions = true;
    store->leaf = rocksdb_leaf_open(store->folder.database, &options, text);
    if (store->leaf == NULL) {
        fail_msg("%s", text);
    }
    store->port = rocksdb_leaf_open_port(store->leaf, NULL, NULL);
}

void filled_store_close(struct filled_store *store) {
    rocksdb_leaf_close_port(store->port);
    rocksdb_leaf_give_up(store->leaf);
    assert_true(rocksdb_leaf_close(store->leaf));
}

void filled_store_write(struct filled_store *store, struct key_series keys, uint32_t value_bytes) {
    struct leaf_batch batch = {0};
    uint8_t key[LEAF_PLACE_BYTES];
    for (uint32_t number = keys.first; number < keys.end; number += keys.step) {
        store->sizes[number] = value_bytes;
        store->versions[number]++;
        if (value_bytes == FILLED_DELETED) {
            leaf_batch_delete(&batch, store->family, key_of(number, key));
        } else {
            leaf_batch_put(&batch, store->family, key_of(number, key), value_of(store, number));
        }
        if (buffer_size(&batch.entries) > store->segment_bytes / 8 || number + keys.step >= keys.end) {
            assert_int_equal(store->port->operations->submit(store->port, &batch, DURABILITY_NONE, 1), LEAF_PENDING);
            assert_int_equal(leaf_await(store->port).status, LEAF_DONE);
        }
    }
    leaf_batch_release(&batch);
}

void filled_store_flush(struct filled_store *store) {
    assert_true(journal_drain(&store->leaf->journal));
}

void filled_store_compact(struct filled_store *store) {
    filled_store_flush(store);
    rocksdb_compact_range_cf(store->leaf->database, store->leaf->families[store->family], NULL, 0, NULL, 0);
}

void filled_store_survey(struct filled_store *store, struct store_files *files) {
    store_files_init(files, store->leaf, store->family);
    garbage_set_files(&store->leaf->garbage, files);
    (void)garbage_survey(store->leaf, store->family, (struct instant){UINT64_MAX});
    (void)garbage_estimate(&store->leaf->garbage, files);
}

void filled_store_tick(struct filled_store *store) {
    rocksdb_leaf_look_for_room(store->leaf, false);
    rocksdb_leaf_look_for_errors(store->leaf);
    rocksdb_leaf_reclaim_space(store->leaf);
    if (rocksdb_leaf_is_halted(store->leaf)) {
        filled_store_close(store);
        filled_store_open(store);
    }
}

void filled_store_await_size(struct filled_store *store, uint64_t bytes) {
    enum { TICKS_MAX = 1200 };
    filled_store_tick(store);
    for (int tick = 0; tick < TICKS_MAX && rocksdb_leaf_space(store->leaf).data_bytes > bytes; tick++) {
        room_pause();
        filled_store_tick(store);
    }
    assert_in_range(rocksdb_leaf_space(store->leaf).data_bytes, 0, bytes);
}

void filled_store_check(struct filled_store *store) {
    uint8_t key[LEAF_PLACE_BYTES];
    struct view value;
    for (uint32_t number = 0; number < FILLED_KEYS_MAX; number++) {
        if (store->versions[number] > 0) {
            const enum leaf_status status = leaf_read(store->port, store->family, key_of(number, key), &value);
            assert_int_equal(status, store->sizes[number] == FILLED_DELETED ? LEAF_ABSENT : LEAF_DONE);
            assert_true(status == LEAF_ABSENT || view_equal(value, value_of(store, number)));
        }
    }
}
