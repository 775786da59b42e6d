/* The store above a simulated disk: single rules first, then random turns, faults and crashes against a model. */
#include "base/limits.h"
#include "sim/world/memory_leaf.h"
#include "store/store.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct partition somewhere = {5};

struct rig {
    struct memory_leaf *leaf;
    struct leaf_port *port;
    struct store *store;
    struct storage storage;
};

enum { PACING_BYTES = 1024 * 1024 };

static struct rig rig_new(enum memory_leaf_kind kind, size_t buffer_bytes) {
    struct rig rig = {.leaf = memory_leaf_new(kind)};
    rig.port = memory_leaf_open_port(rig.leaf);
    rig.store = store_new(
        rig.port, (struct store_options){.buffer_bytes = buffer_bytes, .pacing_bytes = PACING_BYTES, .hash_seed = 42});
    rig.storage = store_storage(rig.store);
    return rig;
}

static void rig_free(struct rig *rig) {
    store_free(rig->store);
    memory_leaf_free(rig->leaf);
}

static enum storage_status write_at(struct rig *rig, struct view key, struct view record, enum durability durability,
                                    uint64_t token) {
    return rig->storage.write(rig->storage.self, STORAGE_OBJECTS, somewhere, key, record, durability, token);
}

static enum storage_status read_at(struct rig *rig, struct view key, struct view *ret_record) {
    return rig->storage.read(rig->storage.self, STORAGE_OBJECTS, somewhere, key, ret_record);
}

static void reads_as(struct rig *rig, struct view key, struct view record) {
    struct view found = {NULL, 0};
    assert_int_equal(read_at(rig, key, &found), STORAGE_FOUND);
    assert_true(view_equal(found, record));
}

static void gives(struct rig *rig, enum storage_status status, uint64_t token) {
    struct store_event event;
    assert_true(store_next_event(rig->store, &event));
    assert_int_equal(event.kind, STORE_EVENT_WRITTEN);
    assert_int_equal(event.status, status);
    assert_int_equal(event.token, token);
}

static void gives_read(struct rig *rig, enum storage_status status, struct view key) {
    struct store_event event;
    assert_true(store_next_event(rig->store, &event));
    assert_int_equal(event.kind, STORE_EVENT_READ);
    assert_int_equal(event.status, status);
    assert_int_equal(event.partition.value, somewhere.value);
    assert_true(view_equal(event.key, key));
}

static void gives_nothing(struct rig *rig) {
    struct store_event event;
    assert_false(store_next_event(rig->store, &event));
}

/* The key of the only object in the leaf. */
static bool copy_key(void *self, struct view key, struct view value) {
    (void)value;
    buffer_append_view(self, key);
    return false;
}

static void rot_the_only_object(struct rig *rig) {
    struct buffer key = {0};
    memory_leaf_each(rig->leaf, LEAF_OBJECTS, copy_key, &key);
    memory_leaf_corrupt(rig->leaf, LEAF_OBJECTS, buffer_view(&key), 100);
    buffer_release(&key);
}

static void a_write_is_read_at_once_and_acknowledged_when_durable(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v1"), DURABILITY_SYNC, 1), STORAGE_PENDING);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v22"), DURABILITY_SYNC, 2), STORAGE_PENDING);
    reads_as(&rig, VIEW("k"), VIEW("v22"));
    store_end_turn(rig.store);
    gives_nothing(&rig);
    reads_as(&rig, VIEW("k"), VIEW("v22"));
    assert_false(store_is_idle(rig.store));
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    gives(&rig, STORAGE_FOUND, 2);
    gives_nothing(&rig);
    assert_true(store_is_idle(rig.store));
    rig_free(&rig);
}

static void durability_none_asks_for_no_event(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_NONE, 1), STORAGE_FOUND);
    store_end_turn(rig.store);
    /* Not in the leaf yet, so it stays in the buffer whatever the budget. */
    reads_as(&rig, VIEW("k"), VIEW("v"));
    memory_leaf_complete_all(rig.leaf);
    gives_nothing(&rig);
    store_end_turn(rig.store);
    struct view none;
    assert_int_equal(read_at(&rig, VIEW("k"), &none), STORAGE_PENDING);
    rig_free(&rig);
}

static uint64_t batches_after_delay(struct rig *rig) {
    struct store_statistics statistics;
    store_allow_delay(rig->store);
    store_end_turn(rig->store);
    store_statistics(rig->store, &statistics);
    return statistics.batches;
}

static void only_a_small_batch_that_nobody_waits_for_is_delayed(void **state) {
    (void)state;
    static const uint8_t large[20000];
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_NONE, 0);
    assert_int_equal(batches_after_delay(&rig), 0);
    reads_as(&rig, VIEW("k"), VIEW("v"));
    assert_int_equal(rig.storage.barrier(rig.storage.self, DURABILITY_SYNC, 1), STORAGE_PENDING);
    assert_int_equal(batches_after_delay(&rig), 1);
    memory_leaf_complete_all(rig.leaf);
    while (store_next_event(rig.store, &(struct store_event){0})) {
    }
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 0);
    assert_int_equal(batches_after_delay(&rig), 2);
    write_at(&rig, VIEW("k"), view_of(large, sizeof(large)), DURABILITY_NONE, 0);
    assert_int_equal(batches_after_delay(&rig), 3);
    memory_leaf_complete_all(rig.leaf);
    while (store_next_event(rig.store, &(struct store_event){0})) {
    }
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_NONE, 0);
    assert_int_equal(batches_after_delay(&rig), 3);
    store_end_turn(rig.store);
    assert_int_equal(batches_after_delay(&rig), 4);
    rig_free(&rig);
}

static void an_entry_stays_dirty_until_its_latest_version_rests(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    write_at(&rig, VIEW("k"), VIEW("v1"), DURABILITY_SYNC, 1);
    store_end_turn(rig.store);
    write_at(&rig, VIEW("k"), VIEW("v2"), DURABILITY_SYNC, 2);
    store_end_turn(rig.store);
    struct memory_leaf_operation first;
    assert_true(memory_leaf_next_operation(rig.port, &first));
    memory_leaf_complete(rig.port, first.id, LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    gives_nothing(&rig);
    store_end_turn(rig.store);
    reads_as(&rig, VIEW("k"), VIEW("v2"));
    struct store_statistics statistics;
    store_statistics(rig.store, &statistics);
    assert_int_equal(statistics.dirty_records, 1);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 2);
    store_end_turn(rig.store);
    store_statistics(rig.store, &statistics);
    assert_int_equal(statistics.buffer_records, 0);
    assert_int_equal(statistics.buffer_bytes, 0);
    rig_free(&rig);
}

static void at_most_two_batches_are_under_way(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    for (uint64_t token = 1; token <= 5; token++) {
        write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_SYNC, token);
        store_end_turn(rig.store);
    }
    assert_int_equal(memory_leaf_unsynced_count(rig.leaf), 2);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    gives(&rig, STORAGE_FOUND, 2);
    gives_nothing(&rig);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    for (uint64_t token = 3; token <= 5; token++) {
        gives(&rig, STORAGE_FOUND, token);
    }
    assert_true(store_is_idle(rig.store));
    struct store_statistics statistics;
    store_statistics(rig.store, &statistics);
    assert_int_equal(statistics.batches, 3);
    assert_int_equal(statistics.batched_writes, 5);
    rig_free(&rig);
}

static void writes_without_durability_wait_for_a_disk_that_is_behind(void **state) {
    (void)state;
    static const uint8_t bytes[PACING_BYTES / 2];
    const struct view value = view_of(bytes, sizeof(bytes));
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    for (uint64_t token = 1; token <= 3; token++) { /* two batches are under way, and the third write waits for none */
        assert_int_equal(write_at(&rig, VIEW("k"), value, DURABILITY_NONE, token), STORAGE_FOUND);
        store_end_turn(rig.store);
    }
    assert_int_equal(write_at(&rig, VIEW("k"), value, DURABILITY_NONE, 4), STORAGE_PENDING);
    memory_leaf_complete_all(rig.leaf);
    gives_nothing(&rig);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 4);
    assert_int_equal(write_at(&rig, VIEW("k"), value, DURABILITY_NONE, 5), STORAGE_FOUND);
    rig_free(&rig);
}

static void a_disk_that_hangs_fills_no_memory(void **state) {
    (void)state;
    enum { VALUE_BYTES = 1024 * 1024, WRITES = 2 * STORE_BACKLOG_BYTES_MOST / VALUE_BYTES };
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    struct buffer value = {0};
    memset(buffer_reserve(&value, VALUE_BYTES), 'v', VALUE_BYTES);
    buffer_commit(&value, VALUE_BYTES);
    uint64_t taken = 0;
    for (uint32_t i = 0; i < WRITES; i++) {
        enum storage_status status =
            write_at(&rig, view_of(&i, sizeof(i)), buffer_view(&value), DURABILITY_SYNC, taken + 1);
        taken += status == STORAGE_PENDING ? 1 : 0;
        store_end_turn(rig.store);
    }
    assert_in_range(taken, STORE_BACKLOG_BYTES_MOST / VALUE_BYTES, STORE_BACKLOG_BYTES_MOST / VALUE_BYTES + 3);
    assert_false(store_has_failed(rig.store));
    /* The clock's bound is let through, and everything is once the disk goes on. */
    assert_int_equal(rig.storage.remember_clock(rig.storage.self, (struct hybrid_time){7}, taken + 1), STORAGE_PENDING);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    gives(&rig, STORAGE_FOUND, 2);
    store_end_turn(rig.store);
    assert_int_equal(write_at(&rig, VIEW("k"), buffer_view(&value), DURABILITY_SYNC, taken + 2), STORAGE_PENDING);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    for (uint64_t token = 3; token <= taken + 2; token++) {
        gives(&rig, STORAGE_FOUND, token);
    }
    buffer_release(&value);
    rig_free(&rig);
}

static void reads_of_a_key_are_joined(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 4096);
    struct view record;
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    store_end_turn(rig.store);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    memory_leaf_complete_all(rig.leaf);
    gives_read(&rig, STORAGE_ABSENT, VIEW("k"));
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ABSENT);
    gives_nothing(&rig);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ABSENT);
    store_end_turn(rig.store);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ABSENT); /* the absence is cached */
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_SYNC, 1);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    store_end_turn(rig.store);
    reads_as(&rig, VIEW("k"), VIEW("v"));
    rig_free(&rig);
}

static void a_write_overtakes_a_read_that_is_under_way(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    struct view record;
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    write_at(&rig, VIEW("k"), VIEW("new"), DURABILITY_SYNC, 1);
    store_end_turn(rig.store);
    struct memory_leaf_operation get;
    struct memory_leaf_operation batch;
    assert_true(memory_leaf_next_operation(rig.port, &get) && get.is_get);
    assert_true(memory_leaf_next_operation(rig.port, &batch) && !batch.is_get);
    memory_leaf_complete(rig.port, batch.id, LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    store_end_turn(rig.store);
    reads_as(&rig, VIEW("k"), VIEW("new"));
    memory_leaf_complete(rig.port, get.id, LEAF_FAILED);
    gives_read(&rig, STORAGE_FOUND, VIEW("k"));
    reads_as(&rig, VIEW("k"), VIEW("new"));
    store_end_turn(rig.store);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    rig_free(&rig);
}

static void a_pinned_record_stays_in_memory_and_follows_writes(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    const struct storage *storage = &rig.storage;
    struct view record;
    assert_false(storage->pin(storage->self, STORAGE_OBJECTS, somewhere, VIEW("k"))); /* it is being read */
    memory_leaf_complete_all(rig.leaf);
    gives_read(&rig, STORAGE_ABSENT, VIEW("k"));
    assert_true(storage->pin(storage->self, STORAGE_OBJECTS, somewhere, VIEW("k")));
    assert_true(storage->pin(storage->self, STORAGE_OBJECTS, somewhere, VIEW("k")));
    store_end_turn(rig.store);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ABSENT);
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_SYNC, 1);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    for (int pins = 2; pins > 0; pins--) {
        storage->evict(storage->self, STORAGE_OBJECTS, somewhere, VIEW("k"));
        store_end_turn(rig.store);
        reads_as(&rig, VIEW("k"), VIEW("v"));
        storage->unpin(storage->self, STORAGE_OBJECTS, somewhere, VIEW("k"));
    }
    store_end_turn(rig.store);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    rig_free(&rig);
}

static void damage_is_told_of_and_never_an_absence(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED_FAST, 0);
    write_at(&rig, VIEW("k"), VIEW("a record of some length"), DURABILITY_SYNC, 1);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    store_end_turn(rig.store);
    struct view record;
    rot_the_only_object(&rig);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_DAMAGED);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_DAMAGED);
    store_end_turn(rig.store);
    rot_the_only_object(&rig);
    reads_as(&rig, VIEW("k"), VIEW("a record of some length"));
    struct store_statistics statistics;
    store_statistics(rig.store, &statistics);
    assert_int_equal(statistics.corrupt_records, 1);
    rig_free(&rig);
}

static void an_absence_is_remembered_until_the_key_is_written(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED_FAST, 4096);
    struct view record;
    struct store_statistics statistics;
    for (int turn = 0; turn < 3; turn++) {
        assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ABSENT);
        store_end_turn(rig.store);
    }
    store_statistics(rig.store, &statistics);
    assert_int_equal(statistics.misses, 1);
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_NONE, 0);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    reads_as(&rig, VIEW("k"), VIEW("v"));
    rig_free(&rig);
}

static void a_failed_read_is_an_error_until_asked_again(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 4096);
    struct view record;
    struct memory_leaf_operation get;
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    assert_true(memory_leaf_next_operation(rig.port, &get));
    memory_leaf_complete(rig.port, get.id, LEAF_FAILED);
    gives_read(&rig, STORAGE_ERROR, VIEW("k"));
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ERROR);
    store_end_turn(rig.store);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    memory_leaf_complete_all(rig.leaf);
    gives_read(&rig, STORAGE_ABSENT, VIEW("k"));
    assert_false(store_has_failed(rig.store));
    rig_free(&rig);
}

static void a_failed_batch_ends_acknowledgements_for_good(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    for (uint64_t token = 1; token <= 3; token++) {
        write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_SYNC, token);
        store_end_turn(rig.store);
    }
    struct memory_leaf_operation first;
    assert_true(memory_leaf_next_operation(rig.port, &first));
    memory_leaf_complete(rig.port, first.id, LEAF_FAILED);
    for (uint64_t token = 1; token <= 3; token++) {
        gives(&rig, STORAGE_ERROR, token);
    }
    gives_nothing(&rig);
    assert_true(store_has_failed(rig.store));
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("w"), DURABILITY_SYNC, 4), STORAGE_ERROR);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("w"), DURABILITY_NONE, 5), STORAGE_ERROR);
    assert_int_equal(rig.storage.barrier(rig.storage.self, DURABILITY_SYNC, 6), STORAGE_ERROR);
    assert_int_equal(rig.storage.remember_clock(rig.storage.self, (struct hybrid_time){1}, 7), STORAGE_ERROR);
    reads_as(&rig, VIEW("k"), VIEW("v"));
    struct view record;
    assert_int_equal(read_at(&rig, VIEW("other"), &record), STORAGE_PENDING);
    store_end_turn(rig.store);
    memory_leaf_complete_all(rig.leaf);
    gives_read(&rig, STORAGE_ABSENT, VIEW("other"));
    gives_nothing(&rig);
    rig_free(&rig);
}

static void a_barrier_waits_for_what_lags(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    struct storage *storage = &rig.storage;
    assert_int_equal(storage->barrier(storage->self, DURABILITY_SYNC, 1), STORAGE_FOUND);
    write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 2);
    store_end_turn(rig.store);
    assert_int_equal(storage->barrier(storage->self, DURABILITY_INTERVAL, 3), STORAGE_PENDING);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 2);
    gives(&rig, STORAGE_FOUND, 3);
    store_end_turn(rig.store);
    assert_int_equal(storage->barrier(storage->self, DURABILITY_INTERVAL, 4), STORAGE_FOUND);
    assert_int_equal(storage->barrier(storage->self, DURABILITY_SYNC, 5), STORAGE_PENDING);
    store_end_turn(rig.store);
    assert_int_equal(memory_leaf_unsynced_count(rig.leaf), 1);
    memory_leaf_complete_all(rig.leaf);
    assert_int_equal(memory_leaf_unsynced_count(rig.leaf), 0);
    gives(&rig, STORAGE_FOUND, 5);
    assert_int_equal(storage->barrier(storage->self, DURABILITY_SYNC, 6), STORAGE_FOUND);
    rig_free(&rig);
}

static uint64_t next_operation(struct rig *rig) {
    struct memory_leaf_operation operation;
    assert_true(memory_leaf_next_operation(rig->port, &operation));
    return operation.id;
}

/* Its batch rests in the leaf, unsynced. Returns the sync that was asked for. */
static uint64_t put_down_a_bound(struct rig *rig, uint64_t token) {
    assert_int_equal(rig->storage.remember_clock(rig->storage.self, (struct hybrid_time){token}, token),
                     STORAGE_PENDING);
    store_end_turn(rig->store);
    memory_leaf_complete(rig->port, next_operation(rig), LEAF_DONE);
    gives_nothing(rig);
    assert_int_equal(memory_leaf_unsynced_count(rig->leaf), 1);
    return next_operation(rig);
}

static void no_write_waits_for_the_sync_of_a_clock_bound(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    uint64_t sync = put_down_a_bound(&rig, 1);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 2), STORAGE_PENDING);
    store_end_turn(rig.store);
    memory_leaf_complete(rig.port, next_operation(&rig), LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 2);
    gives_nothing(&rig);
    assert_false(store_is_idle(rig.store));
    memory_leaf_complete(rig.port, sync, LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    assert_int_equal(memory_leaf_unsynced_count(rig.leaf), 1); /* the write */
    assert_true(store_is_idle(rig.store));
    rig_free(&rig);
}

static void a_bound_that_comes_during_a_sync_waits_for_the_next(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    uint64_t sync = put_down_a_bound(&rig, 1);
    assert_int_equal(rig.storage.remember_clock(rig.storage.self, (struct hybrid_time){2}, 2), STORAGE_PENDING);
    store_end_turn(rig.store);
    memory_leaf_complete(rig.port, next_operation(&rig), LEAF_DONE);
    memory_leaf_complete(rig.port, sync, LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    gives_nothing(&rig);
    memory_leaf_complete(rig.port, next_operation(&rig), LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 2);
    assert_int_equal(memory_leaf_unsynced_count(rig.leaf), 0);
    rig_free(&rig);
}

static void a_bound_among_synced_writes_needs_no_sync_of_its_own(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    assert_int_equal(rig.storage.remember_clock(rig.storage.self, (struct hybrid_time){1}, 1), STORAGE_PENDING);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_SYNC, 2), STORAGE_PENDING);
    store_end_turn(rig.store);
    memory_leaf_complete(rig.port, next_operation(&rig), LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 2);
    gives(&rig, STORAGE_FOUND, 1);
    assert_true(store_is_idle(rig.store));
    rig_free(&rig);
}

/* With `interval`; it has rested in the leaf, and is answered. */
static void write_through(struct rig *rig, uint64_t token) {
    struct memory_leaf_operation batch;
    assert_int_equal(write_at(rig, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, token), STORAGE_PENDING);
    store_end_turn(rig->store);
    assert_true(memory_leaf_next_operation(rig->port, &batch));
    assert_int_equal(batch.durability, DURABILITY_INTERVAL);
    memory_leaf_complete(rig->port, batch.id, LEAF_DONE);
    gives(rig, STORAGE_FOUND, token);
    gives_nothing(rig);
}

static void no_write_waits_for_the_sync_of_a_fence(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    assert_int_equal(rig.storage.remember_fence(rig.storage.self, 5, 1), STORAGE_PENDING);
    assert_int_equal(rig.storage.barrier(rig.storage.self, DURABILITY_SYNC, 2), STORAGE_PENDING);
    write_through(&rig, 3);
    uint64_t sync = next_operation(&rig);
    write_through(&rig, 4);
    memory_leaf_complete(rig.port, sync, LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    gives(&rig, STORAGE_FOUND, 2);
    assert_true(store_is_idle(rig.store));
    rig_free(&rig);
}

static void a_barrier_joins_a_sync_only_if_nothing_was_written_since(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    uint64_t sync = put_down_a_bound(&rig, 1);
    assert_int_equal(rig.storage.barrier(rig.storage.self, DURABILITY_SYNC, 2), STORAGE_PENDING);
    write_through(&rig, 3);
    assert_int_equal(rig.storage.barrier(rig.storage.self, DURABILITY_SYNC, 4), STORAGE_PENDING);
    memory_leaf_complete(rig.port, sync, LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    gives(&rig, STORAGE_FOUND, 2);
    gives_nothing(&rig);
    memory_leaf_complete(rig.port, next_operation(&rig), LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 4);
    assert_int_equal(memory_leaf_unsynced_count(rig.leaf), 0);
    rig_free(&rig);
}

/* There is always a batch under way, and a barrier behind it. */
static void later_barriers_do_not_put_off_the_sync_of_an_earlier_one(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    uint64_t batches[2];
    for (uint64_t i = 0; i < 2; i++) {
        write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 0);
        store_end_turn(rig.store);
        batches[i] = next_operation(&rig);
        assert_int_equal(rig.storage.barrier(rig.storage.self, DURABILITY_SYNC, i + 1), STORAGE_PENDING);
    }
    memory_leaf_complete(rig.port, batches[0], LEAF_DONE);
    gives_nothing(&rig);
    memory_leaf_complete(rig.port, next_operation(&rig), LEAF_DONE);
    gives(&rig, STORAGE_FOUND, 1);
    gives_nothing(&rig);
    memory_leaf_complete(rig.port, batches[1], LEAF_FAILED);
    gives(&rig, STORAGE_ERROR, 2);
    rig_free(&rig);
}

static void a_failed_sync_ends_acknowledgements_for_good(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    memory_leaf_complete(rig.port, put_down_a_bound(&rig, 1), LEAF_FAILED);
    gives(&rig, STORAGE_ERROR, 1);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_INTERVAL, 2), STORAGE_ERROR);
    assert_true(store_is_idle(rig.store));
    rig_free(&rig);
}

static void the_buffer_keeps_to_its_budget_and_keeps_what_is_used(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED_FAST, 16 * 1024);
    for (uint32_t i = 0; i < 2000; i++) {
        uint8_t key[4];
        memcpy(key, &i, sizeof(i));
        static const uint8_t record[100];
        write_at(&rig, view_of(key, sizeof(key)), view_of(record, sizeof(record)), DURABILITY_SYNC, 0);
        write_at(&rig, VIEW("hot"), VIEW("v"), DURABILITY_SYNC, 0);
        store_end_turn(rig.store);
        memory_leaf_complete_all(rig.leaf);
        gives_nothing(&rig);
        store_end_turn(rig.store);
        struct store_statistics statistics;
        store_statistics(rig.store, &statistics);
        assert_true(statistics.buffer_bytes <= 16 * 1024);
    }
    struct store_statistics before;
    store_statistics(rig.store, &before);
    assert_true(before.evictions > 1800);
    reads_as(&rig, VIEW("hot"), VIEW("v"));
    struct store_statistics after;
    store_statistics(rig.store, &after);
    assert_int_equal(after.misses, before.misses);
    rig_free(&rig);
}

static void a_drop_waits_for_unwritten_records_and_hides_cached_ones(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED_FAST, 1 << 20);
    struct view record;
    write_at(&rig, VIEW("k"), VIEW("v1"), DURABILITY_SYNC, 1);
    store_end_turn(rig.store);
    assert_int_equal(rig.storage.drop(rig.storage.self, somewhere, true, 2), STORAGE_ERROR);
    memory_leaf_complete_all(rig.leaf);
    gives(&rig, STORAGE_FOUND, 1);
    store_end_turn(rig.store);
    reads_as(&rig, VIEW("k"), VIEW("v1"));
    assert_int_equal(rig.storage.drop(rig.storage.self, somewhere, true, 2), STORAGE_PENDING);
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_PENDING);
    rig_free(&rig);
}

static void above_a_synchronous_leaf_everything_is_done_at_once(void **state) {
    (void)state;
    struct rig rig = rig_new(MEMORY_LEAF_SYNCHRONOUS, 1 << 20);
    struct storage *storage = &rig.storage;
    struct view record;
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_ABSENT);
    assert_int_equal(write_at(&rig, VIEW("k"), VIEW("v"), DURABILITY_SYNC, 1), STORAGE_FOUND);
    reads_as(&rig, VIEW("k"), VIEW("v"));
    assert_int_equal(storage->barrier(storage->self, DURABILITY_SYNC, 2), STORAGE_FOUND);
    assert_int_equal(storage->remember_clock(storage->self, (struct hybrid_time){9}, 3), STORAGE_FOUND);
    gives_nothing(&rig);
    store_end_turn(rig.store);
    assert_true(store_is_idle(rig.store));
    struct store_statistics statistics;
    store_statistics(rig.store, &statistics);
    assert_int_equal(statistics.buffer_records, 0);
    /* A record may be written over with bytes of its own. */
    assert_int_equal(read_at(&rig, VIEW("k"), &record), STORAGE_FOUND);
    assert_int_equal(write_at(&rig, VIEW("k"), record, DURABILITY_SYNC, 1), STORAGE_FOUND);
    reads_as(&rig, VIEW("k"), VIEW("v"));
    rig_free(&rig);
}

static void the_backlog_limit_never_splits_an_atomic_batch(void **state) {
    (void)state;
    static const char value[1024 * 1024];
    struct rig rig = rig_new(MEMORY_LEAF_SIMULATED, 0);
    enum storage_status first = STORAGE_PENDING;
    for (size_t i = 0; first == STORAGE_PENDING; i++) {
        assert_true(i < 2 * (STORE_BACKLOG_BYTES_MOST / sizeof(value)));
        rig.storage.begin_atomic(rig.storage.self);
        first = write_at(&rig, VIEW("k"), view_of(value, sizeof(value)), DURABILITY_SYNC, 0);
        assert_int_equal(write_at(&rig, VIEW("j"), VIEW("v"), DURABILITY_SYNC, 0), first);
        rig.storage.end_atomic(rig.storage.self);
        store_end_turn(rig.store);
    }
    rig_free(&rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_is_read_at_once_and_acknowledged_when_durable),
        cmocka_unit_test(durability_none_asks_for_no_event),
        cmocka_unit_test(only_a_small_batch_that_nobody_waits_for_is_delayed),
        cmocka_unit_test(an_entry_stays_dirty_until_its_latest_version_rests),
        cmocka_unit_test(at_most_two_batches_are_under_way),
        cmocka_unit_test(writes_without_durability_wait_for_a_disk_that_is_behind),
        cmocka_unit_test(a_disk_that_hangs_fills_no_memory),
        cmocka_unit_test(reads_of_a_key_are_joined),
        cmocka_unit_test(a_write_overtakes_a_read_that_is_under_way),
        cmocka_unit_test(a_pinned_record_stays_in_memory_and_follows_writes),
        cmocka_unit_test(damage_is_told_of_and_never_an_absence),
        cmocka_unit_test(an_absence_is_remembered_until_the_key_is_written),
        cmocka_unit_test(a_failed_read_is_an_error_until_asked_again),
        cmocka_unit_test(a_failed_batch_ends_acknowledgements_for_good),
        cmocka_unit_test(a_barrier_waits_for_what_lags),
        cmocka_unit_test(no_write_waits_for_the_sync_of_a_clock_bound),
        cmocka_unit_test(a_bound_that_comes_during_a_sync_waits_for_the_next),
        cmocka_unit_test(a_bound_among_synced_writes_needs_no_sync_of_its_own),
        cmocka_unit_test(no_write_waits_for_the_sync_of_a_fence),
        cmocka_unit_test(a_barrier_joins_a_sync_only_if_nothing_was_written_since),
        cmocka_unit_test(later_barriers_do_not_put_off_the_sync_of_an_earlier_one),
        cmocka_unit_test(a_failed_sync_ends_acknowledgements_for_good),
        cmocka_unit_test(the_buffer_keeps_to_its_budget_and_keeps_what_is_used),
        cmocka_unit_test(a_drop_waits_for_unwritten_records_and_hides_cached_ones),
        cmocka_unit_test(above_a_synchronous_leaf_everything_is_done_at_once),
        cmocka_unit_test(the_backlog_limit_never_splits_an_atomic_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
