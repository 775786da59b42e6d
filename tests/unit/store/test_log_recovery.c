/* How a start moves the sections of log records into the vote records. */
#include "store/log_recovery.h"

#include "base/rng.h"
#include "sim/world/memory_leaf.h"
#include "store/metadata.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "store/store.h"
#include "wire/log/vote_record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEEDS = 20, SHARDS = 3, PARTITIONS = 9, SLOTS_MAX = 300 };

/* ---- the disk ---- */

struct record_place {
    uint8_t bytes[PLACE_BYTES + sizeof(struct vote_key)];
    size_t size;
    uint64_t hash;
};

static struct record_place place_of(uint32_t partition, struct view key) {
    struct record_place place = {.size = PLACE_BYTES + key.size, .hash = hash64(key, 0)};
    object_place_write(place.bytes, storage_votes_of((struct partition){(uint16_t)partition}), place.hash);
    view_store(place.bytes + PLACE_BYTES, key);
    return place;
}

static struct record_place vote_place(uint32_t partition) {
    return place_of(partition, vote_record_key((struct partition){(uint16_t)partition}, &(struct vote_key){0}));
}

static struct record_place log_place(uint32_t shard, uint32_t slot) {
    return place_of(0, log_record_key(shard, slot, &(struct vote_key){0}));
}

static void put(struct memory_leaf *leaf, struct record_place place, struct view record) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct leaf_batch batch = {0};
    seal_write(leaf_batch_put_room(&batch, LEAF_HINTS, view_of(place.bytes, place.size), SEAL_BYTES + record.size),
               record, place.hash);
    assert_int_equal(leaf_submit_and_wait(port, &batch, DURABILITY_SYNC), LEAF_DONE);
    leaf_batch_release(&batch);
    memory_leaf_close_port(port);
}

static void damage(struct memory_leaf *leaf, struct record_place place) {
    memory_leaf_corrupt(leaf, LEAF_HINTS, view_of(place.bytes, place.size), 8 * SEAL_BYTES + 8);
}

/* Empty if the record is damaged. */
static struct view stored(const struct memory_leaf *leaf, struct record_place place) {
    struct view sealed = {0};
    struct view record = {0};
    assert_true(memory_leaf_durable(leaf, LEAF_HINTS, view_of(place.bytes, place.size), &sealed));
    (void)seal_open(sealed, place.hash, &record);
    return record;
}

/* Returns whether the node doubts all its data. */
static bool start_accepting(struct memory_leaf *leaf, bool accepts_older_data) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store_birth birth;
    const struct store_opening opening = {{{1}}, {{2}}, 7, 1, accepts_older_data, NULL, false};
    assert_int_equal(store_open_metadata(port, &opening, &birth), LEAF_DONE);
    const bool doubts_all = birth.doubts_all;
    store_birth_release(&birth);
    memory_leaf_close_port(port);
    return doubts_all;
}

static bool start(struct memory_leaf *leaf) {
    return start_accepting(leaf, false);
}

/* The disk of a node that is in sync. */
static struct memory_leaf *new_disk(void) {
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    (void)start(leaf);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){0});
    struct storage storage = store_storage(store);
    assert_int_equal(storage.remember_doubt(storage.self, &(struct doubt){0}), STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    store_free(store);
    memory_leaf_close_port(port);
    return leaf;
}

/* ---- random log records ---- */

/* The last one is the greatest that a ring can have. */
static uint32_t partition_at(uint32_t index) {
    return index == PARTITIONS - 1 ? PARTITION_COUNT_MOST - 1 : index;
}

/* Sections of outdated generations are moved too, and the partition's shard skips them. */
static void put_log_records(struct memory_leaf *leaf, struct rng *rng, uint32_t shards, struct buffer expected[]) {
    for (uint32_t shard = 0; shard < shards; shard++) {
        const uint64_t slots = rng_between(rng, 1, SLOTS_MAX);
        for (uint32_t slot = 0; slot < slots; slot++) {
            struct buffer record = {0};
            write_u8(&record, LOG_RECORD_FORMAT);
            for (uint64_t left = rng_below(rng, 3); left > 0; left--) {
                const uint32_t index = shard + shards * (uint32_t)rng_below(rng, PARTITIONS / shards);
                const size_t section = buffer_size(&record) + sizeof(uint16_t);
                stored_section_add(&record, (struct partition){(uint16_t)partition_at(index)},
                                   &(struct stored_section){rng_below(rng, 2), rng_next(rng), VIEW("\2\10\4")});
                write_bytes(&expected[index],
                            view_slice(buffer_view(&record), section, buffer_size(&record) - section));
            }
            put(leaf, log_place(shard, slot), buffer_view(&record));
            buffer_release(&record);
        }
    }
}

/* The start has submitted its batch, and the power fails before or after the disk has it. */
static void kill_during_recovery(struct memory_leaf *leaf, size_t surviving_batches) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct leaf_batch changes = {0};
    bool has_damage;
    assert_int_equal(log_recovery_run(port, &changes, false, &has_damage), LEAF_DONE);
    assert_int_equal(port->operations->submit(port, &changes, DURABILITY_SYNC, 1), LEAF_PENDING);
    assert_int_equal(memory_leaf_unsynced_count(leaf), 1);
    memory_leaf_crash(leaf, surviving_batches);
    leaf_batch_release(&changes);
}

static void run_seed(uint64_t seed) {
    struct memory_leaf *leaf = new_disk();
    struct buffer expected[PARTITIONS] = {0};
    struct rng rng;
    rng_init(&rng, seed);
    for (uint32_t i = 0; i < PARTITIONS; i++) {
        vote_record_write(&expected[i], 1, &(struct term){.counter = i}, VIEW("image"));
        put(leaf, vote_place(partition_at(i)), buffer_view(&expected[i]));
    }
    for (uint32_t shards = SHARDS; shards > 0; shards--) {
        put_log_records(leaf, &rng, shards, expected);
        if (rng_below(&rng, 3) != 0) {
            kill_during_recovery(leaf, rng_below(&rng, 2));
        }
        assert_false(start(leaf));
        memory_leaf_crash(leaf, 0);
        assert_int_equal(memory_leaf_record_count(leaf, LEAF_HINTS), PARTITIONS);
        for (uint32_t i = 0; i < PARTITIONS; i++) {
            assert_true(view_equal(stored(leaf, vote_place(partition_at(i))), buffer_view(&expected[i])));
        }
    }
    for (uint32_t i = 0; i < PARTITIONS; i++) {
        buffer_release(&expected[i]);
    }
    memory_leaf_free(leaf);
}

/* ---- tests ---- */

static void each_section_is_moved_once_and_in_order(void **state) {
    (void)state;
    print_message("seeds 1 to %d\n", SEEDS);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_seed(seed);
    }
}

static void only_sound_vote_records_of_the_present_format_are_extended(void **state) {
    (void)state;
    struct memory_leaf *leaf = new_disk();
    put(leaf, vote_place(0), VIEW("\3sound"));
    put(leaf, vote_place(1), VIEW("\2old"));
    put(leaf, vote_place(2), VIEW("\3damaged"));
    damage(leaf, vote_place(2));
    put(leaf, log_place(0, 0), VIEW("\1\0\0\1w\1\0\1x\2\0\1y\3\0\1z")); /* partition 3 has moved away */
    assert_false(start(leaf));
    assert_int_equal(memory_leaf_record_count(leaf, LEAF_HINTS), 3);
    assert_true(view_equal(stored(leaf, vote_place(0)), VIEW("\3sound\1w")));
    assert_true(view_equal(stored(leaf, vote_place(1)), VIEW("\2old")));
    assert_int_equal(stored(leaf, vote_place(2)).size, 0);
    memory_leaf_free(leaf);
}

static bool is_older_data(struct view sections) {
    return vote_record_is_older_data(&(struct vote_record){.sections = sections});
}

/* A record that the node writes later is current, even if the node restarts before it has caught up. */
static void only_the_start_that_accepts_older_data_marks_the_vote_records(void **state) {
    (void)state;
    struct memory_leaf *leaf = new_disk();
    put(leaf, vote_place(0), VIEW("\3old"));
    put(leaf, vote_place(1), VIEW("\2older"));
    put(leaf, log_place(0, 0), VIEW("\1\0\0\1w"));
    assert_true(start_accepting(leaf, true));
    assert_int_equal(memory_leaf_record_count(leaf, LEAF_HINTS), 1);
    put(leaf, vote_place(2), VIEW("\3new"));
    put(leaf, log_place(0, 0), VIEW("\1\2\0\1x"));
    assert_true(start(leaf));
    assert_true(view_equal(stored(leaf, vote_place(0)), VIEW("\3old\1w\0")));
    assert_true(view_equal(stored(leaf, vote_place(2)), VIEW("\3new\1x")));
    assert_true(is_older_data(VIEW("\1w\0")));
    assert_false(is_older_data(VIEW("\1x")) || is_older_data(VIEW("\1\0")) || is_older_data(VIEW("\2x")));
    memory_leaf_free(leaf);
}

/* The record is deleted, so the doubt must outlast the next kill. */
static void a_bad_log_record_puts_all_data_in_doubt(void **state) {
    (void)state;
    const struct view records[] = {VIEW("\1\1\0\1x"), VIEW(""), VIEW("\2\1\0\1x"), VIEW("\1\1\0\2x"),
                                   VIEW("\1\xff\xff\1x")};
    for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
        struct memory_leaf *leaf = new_disk();
        put(leaf, vote_place(0), VIEW("\3sound"));
        put(leaf, log_place(0, 0), records[i]);
        put(leaf, log_place(0, 1), VIEW("\1\0\0\1w"));
        if (i == 0) {
            damage(leaf, log_place(0, 0));
        }
        assert_true(start(leaf));
        memory_leaf_crash(leaf, 0);
        assert_true(start(leaf));
        assert_int_equal(memory_leaf_record_count(leaf, LEAF_HINTS), 1);
        assert_true(view_equal(stored(leaf, vote_place(0)), VIEW("\3sound\1w")));
        memory_leaf_free(leaf);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_section_is_moved_once_and_in_order),
        cmocka_unit_test(only_sound_vote_records_of_the_present_format_are_extended),
        cmocka_unit_test(only_the_start_that_accepts_older_data_marks_the_vote_records),
        cmocka_unit_test(a_bad_log_record_puts_all_data_in_doubt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
