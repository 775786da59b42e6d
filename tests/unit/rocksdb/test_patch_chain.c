/* Records that change a little at a time are logged as patches, and read back whole: from the memtable, after a crash,
 * from the tables, and never wrongly after damage. */
#include "folder.h"
#include "rocksdb/internal.h"
#include "rocksdb/wal/journal.h"
#include "rocksdb/wal/journal_frame.h"

#include "base/rng.h"
#include "store/patch.h"
#include "store/seal.h"
#include "store/store.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    KEYS = 20,
    USUAL_BYTES = 3000,
    BYTES_MAX = 2 * USUAL_BYTES,
    EDIT_BYTES_MAX = 40,
    VOLUME_BYTES = 4 * 1024 * 1024
};

struct version {
    uint8_t bytes[BYTES_MAX + EDIT_BYTES_MAX];
    size_t size;
};

static struct view view_of_version(const struct version *version) {
    return view_of(version->bytes, version->size);
}

static void draw(struct rng *rng, struct version *version) {
    version->size = USUAL_BYTES;
    rng_fill(rng, version->bytes, version->size);
}

/* Overwrites, inserts or removes a few bytes. */
static void edit(struct rng *rng, struct version *version) {
    const size_t at = rng_below(rng, version->size - EDIT_BYTES_MAX);
    const size_t removed = version->size < USUAL_BYTES / 2 ? 0 : rng_below(rng, EDIT_BYTES_MAX);
    const size_t added = version->size > BYTES_MAX ? 0
                         : rng_chance(rng, 500000) ? removed
                                                   : rng_below(rng, EDIT_BYTES_MAX);
    memmove(version->bytes + at + added, version->bytes + at + removed, version->size - at - removed);
    rng_fill(rng, version->bytes + at, added);
    version->size += added - removed;
}

static void a_patch_is_as_small_as_the_edits(void **state) {
    (void)state;
    struct buffer patch = {0};
    struct buffer result = {0};
    struct version base;
    struct rng rng;
    rng_init(&rng, 1);
    for (size_t round = 0; round < 3000; round++) {
        const size_t edits = round % 6;
        draw(&rng, &base);
        struct version next = base;
        for (size_t i = 0; i < edits; i++) {
            edit(&rng, &next);
        }
        buffer_clear(&patch);
        buffer_clear(&result);
        assert_true(patch_make(&patch, view_of_version(&base), view_of_version(&next)));
        assert_true(buffer_size(&patch) <= 8 + edits * (EDIT_BYTES_MAX + 30));
        assert_true(patch_apply(&result, view_of_version(&base), buffer_view(&patch)));
        assert_true(view_equal(buffer_view(&result), view_of_version(&next)));
    }
    struct version other;
    draw(&rng, &other);
    buffer_clear(&patch);
    assert_false(patch_make(&patch, view_of_version(&base), view_of_version(&other)));
    assert_int_equal(buffer_size(&patch), 0);
    buffer_release(&patch);
    buffer_release(&result);
}

/* ---- the journal ---- */

struct log {
    struct folder folder;
    struct journal journal;
    struct version versions[KEYS];
    struct rng rng;
};

static struct view key_of(size_t number, uint8_t key[LEAF_PLACE_BYTES + 1]) {
    memset(key, (int)number, LEAF_PLACE_BYTES + 1);
    return view_of(key, LEAF_PLACE_BYTES + 1);
}

/* Returns whether the journal has reported damage. */
static bool open_log(struct log *log) {
    struct journal_recovery recovery;
    const struct journal_options options = {.volume_bytes = VOLUME_BYTES, .waiting_most = 100};
    assert_true(journal_open(&log->journal, log->folder.database, options, &recovery));
    const bool is_damaged = buffer_size(&recovery.report) > 0;
    buffer_release(&recovery.report);
    return is_damaged;
}

static void add_edit(struct log *log, struct leaf_batch *batch) {
    uint8_t key[LEAF_PLACE_BYTES + 1];
    const size_t number = rng_below(&log->rng, KEYS);
    struct version *version = &log->versions[number];
    const struct version base = *version;
    edit(&log->rng, version);
    leaf_batch_offer_patch(batch, view_of_version(&base), view_of_version(version), number);
    seal_write(leaf_batch_put_room(batch, LEAF_OBJECTS, key_of(number, key), SEAL_BYTES + version->size),
               view_of_version(version), number);
}

enum { FRAMES = 300, BATCHES_PER_FRAME_MAX = 2, EDITS_PER_BATCH = 8 };

/* A batch often has a key twice. Returns the number of edits. */
static size_t write_log(struct log *log, uint64_t seed) {
    struct leaf_batch batch = {0};
    size_t edits = 0;
    rng_init(&log->rng, seed);
    folder_make_in_memory(&log->folder);
    assert_int_equal(mkdir(log->folder.database, 0700), 0);
    assert_false(open_log(log));
    for (size_t number = 0; number < KEYS; number++) {
        draw(&log->rng, &log->versions[number]);
    }
    for (size_t frame = 0; frame < FRAMES; frame++) {
        const uint32_t records = BATCHES_PER_FRAME_MAX * EDITS_PER_BATCH;
        assert_int_equal(journal_append_begin(&log->journal, records * sizeof(struct version), records, true), 0);
        for (size_t batches = frame % 16 == 0 ? BATCHES_PER_FRAME_MAX : 1; batches > 0; batches--) {
            leaf_batch_clear(&batch);
            for (size_t i = 0; i < EDITS_PER_BATCH; i++, edits++) {
                add_edit(log, &batch);
            }
            journal_append(&log->journal, &batch);
        }
        assert_int_equal(journal_append_end(&log->journal, true), 0);
        assert_int_equal(journal_sync(&log->journal), 0);
    }
    leaf_batch_release(&batch);
    return edits;
}

/* Each of the others must fail its checksum. */
static size_t count_latest(const struct log *log) {
    struct patch_scratch scratch = {0};
    size_t count = 0;
    for (size_t number = 0; number < KEYS; number++) {
        uint8_t key[LEAF_PLACE_BYTES + 1];
        struct leaf_entry entry;
        struct view record;
        assert_true(journal_find(&log->journal, LEAF_OBJECTS, key_of(number, key), &scratch, &entry));
        if (seal_open(entry.value, number, &record)) {
            assert_true(view_equal(record, view_of_version(&log->versions[number])));
            count++;
        }
    }
    patch_scratch_release(&scratch);
    return count;
}

static void patches_are_small_and_survive_a_crash(void **state) {
    (void)state;
    static struct log log;
    const size_t edits = write_log(&log, 2);
    assert_true(journal_newest(&log.journal)->generation.bytes < edits * USUAL_BYTES / 10);
    assert_int_equal(count_latest(&log), KEYS);
    journal_close(&log.journal);
    assert_false(open_log(&log));
    assert_int_equal(count_latest(&log), KEYS);
    journal_close(&log.journal);
    folder_remove(&log.folder);
}

static void a_broken_chain_gives_no_wrong_record(void **state) {
    (void)state;
    static struct log log;
    static uint8_t noise[8192];
    size_t lost = 0;
    for (uint64_t seed = 0; seed < 10; seed++) {
        (void)write_log(&log, seed);
        const struct journal_volume *volume = journal_newest(&log.journal);
        rng_fill(&log.rng, noise, sizeof(noise));
        const off_t at = (off_t)(volume->generation.bytes * 9 / 10);
        assert_int_equal(pwrite(volume->file, noise, sizeof(noise), at), sizeof(noise));
        journal_close(&log.journal);
        assert_true(open_log(&log));
        lost += KEYS - count_latest(&log);
        journal_close(&log.journal);
        folder_remove(&log.folder);
    }
    assert_true(lost > 0);
}

/* ---- through the store ---- */

enum { STORE_WRITES = 20000 };

struct node {
    struct rocksdb_leaf *leaf;
    struct leaf_port *port;
    struct store *store;
    struct storage storage;
};

static struct node open_node(const struct folder *folder) {
    struct node node = {.leaf = leaf_open(folder)};
    node.port = rocksdb_leaf_open_port(node.leaf, NULL, NULL);
    node.store = store_new(node.port, (struct store_options){.buffer_bytes = 4 * 1024 * 1024});
    node.storage = store_storage(node.store);
    return node;
}

static void settle(const struct node *node) {
    struct store_event event;
    do {
        while (store_next_event(node->store, &event)) {
        }
        store_end_turn(node->store);
    } while (node->port->operations->wait(node->port));
}

static void close_node(const struct node *node) {
    settle(node);
    store_free(node->store);
    rocksdb_leaf_close_port(node->port);
    rocksdb_leaf_close(node->leaf);
}

struct comparison {
    const struct version *versions;
    size_t count;
};

static bool compare_record(void *self, struct view key, struct view value) {
    struct comparison *comparison = self;
    const struct view name = view_slice(key, LEAF_PLACE_BYTES, 1);
    struct view record = {0};
    assert_true(seal_open(value, hash64(name, 0), &record));
    assert_true(view_equal(record, view_of_version(&comparison->versions[name.data[0]])));
    comparison->count++;
    return true;
}

static void expect_versions(const struct node *node, const struct version *versions) {
    const struct storage *storage = &node->storage;
    const struct partition partition = storage_nodes_of((struct partition){1});
    struct comparison comparison = {.versions = versions};
    settle(node);
    assert_int_equal(
        node->port->operations->scan(node->port, LEAF_OBJECTS, VIEW(""), VIEW("\xff"), compare_record, &comparison),
        LEAF_DONE);
    assert_int_equal(comparison.count, KEYS);
    for (size_t number = 0; number < KEYS; number++) {
        const struct view key = view_of(&(uint8_t){(uint8_t)number}, 1);
        struct view record = {0};
        storage->evict(storage->self, STORAGE_OBJECTS, partition, key);
        while (storage->read(storage->self, STORAGE_OBJECTS, partition, key, &record) == STORAGE_PENDING) {
            settle(node);
        }
        assert_true(view_equal(record, view_of_version(&versions[number])));
    }
}

static void the_store_reads_scans_and_flushes_patched_nodes(void **state) {
    (void)state;
    static struct version versions[KEYS];
    struct folder folder;
    struct rng rng;
    rng_init(&rng, 3);
    folder_make_in_memory(&folder);
    struct node node = open_node(&folder);
    for (size_t step = 0; step < STORE_WRITES; step++) {
        const uint8_t number = (uint8_t)(step < KEYS ? step : rng_below(&rng, KEYS));
        (step < KEYS ? draw : edit)(&rng, &versions[number]);
        assert_int_equal(node.storage.write(node.storage.self, STORAGE_OBJECTS, storage_nodes_of((struct partition){1}),
                                            view_of(&number, 1), view_of_version(&versions[number]), DURABILITY_NONE,
                                            0),
                         STORAGE_FOUND);
        if (step % 1000 == 999) {
            expect_versions(&node, versions);
        } else if (rng_chance(&rng, 200000)) {
            settle(&node);
        }
    }
    const struct journal *journal = &node.leaf->journal;
    assert_in_range(journal->last_number * journal->options.volume_bytes, 1, STORE_WRITES * USUAL_BYTES / 4);
    close_node(&node);
    node = open_node(&folder);
    expect_versions(&node, versions);
    close_node(&node);
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_patch_is_as_small_as_the_edits),
        cmocka_unit_test(patches_are_small_and_survive_a_crash),
        cmocka_unit_test(a_broken_chain_gives_no_wrong_record),
        cmocka_unit_test(the_store_reads_scans_and_flushes_patched_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
