/* Several shards write, read and scan keys of their own while volumes of the journal fill, are flushed and go: each
 * sees exactly what it wrote last. */
#include "folder.h"

#include "base/rng.h"
#include "store/object_buffer.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>

#include <cmocka.h>

enum { SHARDS = 3, KEYS = 300, STEPS = 6000, VALUE_BYTES_MOST = 2000 };

struct shard_thread {
    struct leaf_port *port;
    struct rng rng;
    uint16_t partition;
    uint32_t last[KEYS]; /* what each key holds; 0: nothing */
    uint32_t value;
    uint32_t seen;
    atomic_bool is_wrong;
};

static struct view key_of(const struct shard_thread *shard, uint32_t key, uint8_t to[PLACE_BYTES + 4]) {
    object_place_write(to, (struct partition){shard->partition}, hash64(view_of(&key, sizeof(key)), 0));
    memcpy(to + PLACE_BYTES, &key, sizeof(key));
    return view_of(to, PLACE_BYTES + sizeof(key));
}

static void expect(struct shard_thread *shard, bool is_right) {
    if (!is_right) {
        atomic_store(&shard->is_wrong, true);
    }
}

static void write_some(struct shard_thread *shard) {
    static const uint8_t filler[VALUE_BYTES_MOST];
    struct leaf_batch batch = {0};
    for (uint64_t left = rng_between(&shard->rng, 1, 10); left > 0; left--) {
        uint8_t bytes[PLACE_BYTES + 4];
        uint32_t key = (uint32_t)rng_below(&shard->rng, KEYS);
        struct view name = key_of(shard, key, bytes);
        if (rng_below(&shard->rng, 5) == 0) {
            leaf_batch_delete(&batch, LEAF_OBJECTS, name);
            shard->last[key] = 0;
            continue;
        }
        size_t value_bytes = sizeof(shard->value) + (size_t)rng_below(&shard->rng, VALUE_BYTES_MOST);
        uint8_t *to = leaf_batch_put_room(&batch, LEAF_OBJECTS, name, value_bytes);
        shard->value++;
        memcpy(to, &shard->value, sizeof(shard->value));
        memcpy(to + sizeof(shard->value), filler, value_bytes - sizeof(shard->value));
        shard->last[key] = shard->value;
    }
    enum durability durability = rng_below(&shard->rng, 50) == 0 ? DURABILITY_SYNC : DURABILITY_INTERVAL;
    enum leaf_status status = shard->port->operations->submit(shard->port, &batch, durability, 1);
    if (status == LEAF_PENDING) {
        struct leaf_completion completion;
        expect(shard, shard->port->operations->wait(shard->port));
        expect(shard, shard->port->operations->take(shard->port, &completion));
        status = completion.status;
    }
    expect(shard, status == LEAF_DONE);
    leaf_batch_release(&batch);
}

static void read_one(struct shard_thread *shard) {
    uint8_t bytes[PLACE_BYTES + 4];
    uint32_t key = (uint32_t)rng_below(&shard->rng, KEYS);
    struct view value;
    enum leaf_status status =
        shard->port->operations->get(shard->port, LEAF_OBJECTS, key_of(shard, key, bytes), 2, &value);
    if (status == LEAF_PENDING) {
        struct leaf_completion completion;
        expect(shard, shard->port->operations->wait(shard->port));
        expect(shard, shard->port->operations->take(shard->port, &completion));
        status = completion.status;
        value = completion.value;
    }
    expect(shard, status == (shard->last[key] == 0 ? LEAF_ABSENT : LEAF_DONE));
    expect(shard, status != LEAF_DONE || memcmp(value.data, &shard->last[key], sizeof(shard->last[key])) == 0);
}

static bool visit(void *self, struct view key, struct view value) {
    struct shard_thread *shard = self;
    uint32_t number;
    memcpy(&number, key.data + PLACE_BYTES, sizeof(number));
    expect(shard, memcmp(value.data, &shard->last[number], sizeof(shard->last[number])) == 0);
    shard->seen++;
    return true;
}

static void scan_all(struct shard_thread *shard) {
    uint8_t from[PLACE_BYTES];
    uint8_t to[PLACE_BYTES];
    uint32_t expected = 0;
    object_place_write(from, (struct partition){shard->partition}, 0);
    object_place_write(to, (struct partition){(uint16_t)(shard->partition + 1)}, 0);
    shard->seen = 0;
    expect(shard, shard->port->operations->scan(shard->port, LEAF_OBJECTS, view_of(from, PLACE_BYTES),
                                                view_of(to, PLACE_BYTES), visit, shard) == LEAF_DONE);
    for (uint32_t key = 0; key < KEYS; key++) {
        expected += shard->last[key] != 0 ? 1 : 0;
    }
    expect(shard, shard->seen == expected);
}

static void *run(void *self) {
    struct shard_thread *shard = self;
    for (int step = 0; step < STEPS && !atomic_load(&shard->is_wrong); step++) {
        write_some(shard);
        read_one(shard);
        if (step % 100 == 0) {
            scan_all(shard);
        }
    }
    return NULL;
}

static void each_sees_what_it_wrote(void **state) {
    (void)state;
    static struct shard_thread shards[SHARDS];
    struct folder folder;
    pthread_t threads[SHARDS];
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.write_buffer_bytes = 2 << 20;
    options.writes_inline = true;
    folder_make(&folder);
    struct rocksdb_leaf *leaf = rocksdb_leaf_open(folder.database, &options, text);
    assert_non_null(leaf);
    for (uint16_t i = 0; i < SHARDS; i++) {
        shards[i].port = rocksdb_leaf_open_port(leaf, NULL, NULL);
        shards[i].partition = i;
        rng_init(&shards[i].rng, i);
        assert_int_equal(pthread_create(&threads[i], NULL, run, &shards[i]), 0);
    }
    for (size_t i = 0; i < SHARDS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
        assert_false(atomic_load(&shards[i].is_wrong));
        rocksdb_leaf_close_port(shards[i].port);
    }
    struct rocksdb_leaf_statistics statistics;
    rocksdb_leaf_statistics(leaf, &statistics);
    assert_true(statistics.file_bytes > 0); /* some volumes were flushed meanwhile */
    assert_true(rocksdb_leaf_close(leaf));
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_sees_what_it_wrote)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
