/* The journal's files after a crash, and after damage. Each test writes some frames as a node does, changes the files
 * behind its back, and reads them again: first the journal alone, then the whole leaf. */
#include "folder.h"
#include "rocksdb/wal/journal.h"
#include "rocksdb/wal/journal_frame.h"

#include "base/rng.h"
#include "store/metadata.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    FRAMES = 40,
    VALUE_BYTES = 3000,
    VOLUME_BYTES = 32 * 1024,
    LARGE_VOLUME_BYTES = 1024 * 1024,
    UNUSUAL_BYTES = 4 * PACE_PIECE_BYTES,
    PIECE_BYTES = 32 * 1024,
    WAITING_MOST = 100
};

static struct view key_of(uint32_t number, char to[16]) {
    snprintf(to, 16, "key %05u", number);
    return view_of_string(to);
}

static void open_journal(struct journal *journal, const struct folder *folder, size_t volume_bytes,
                         struct journal_recovery *ret_recovery) {
    struct journal_options options = {.volume_bytes = volume_bytes, .waiting_most = WAITING_MOST};
    assert_true(journal_open(journal, folder->database, options, ret_recovery));
    assert_int_equal(ret_recovery->error, 0);
}

static void open_new(struct folder *folder, struct journal *journal) {
    struct journal_recovery recovery;
    folder_make(folder);
    assert_int_equal(mkdir(folder->database, 0700), 0);
    open_journal(journal, folder, LARGE_VOLUME_BYTES, &recovery);
}

static int append(struct journal *journal, uint32_t number, size_t value_bytes, bool syncs) {
    static uint8_t value[VALUE_BYTES];
    struct leaf_batch batch = {0};
    struct rng rng;
    char key[16];
    rng_init(&rng, number);
    rng_fill(&rng, value, sizeof(value));
    leaf_batch_put(&batch, LEAF_OBJECTS, key_of(number, key), view_of(value, value_bytes));
    int error = journal_append_begin(journal, buffer_size(&batch.entries), batch.count, true);
    if (error == 0) {
        journal_append(journal, &batch);
        error = journal_append_end(journal, syncs);
    }
    error = error == 0 && syncs ? journal_sync(journal) : error;
    leaf_batch_release(&batch);
    return error;
}

/* Synced frames of one value each, of a process that ended without a word. */
static void prepare(struct folder *folder, size_t volume_bytes, bool syncs) {
    struct journal journal;
    struct journal_recovery recovery;
    folder_make(folder);
    assert_int_equal(mkdir(folder->database, 0700), 0);
    open_journal(&journal, folder, volume_bytes, &recovery);
    for (uint32_t i = 1; i <= FRAMES; i++) {
        assert_int_equal(append(&journal, i, VALUE_BYTES, syncs), 0);
    }
    journal_close(&journal);
}

/* Of the volumes, in order; returns how many there are. */
static size_t files_of(const struct folder *folder, char ret_paths[][600], size_t most) {
    struct dirent **entries;
    int count = scandir(folder->database, &entries, NULL, alphasort);
    size_t found = 0;
    assert_true(count >= 0);
    for (int i = 0; i < count; i++) {
        const char *end = strrchr(entries[i]->d_name, '.');
        if (end != NULL && strcmp(end, ".journal") == 0) {
            assert_true(found < most);
            snprintf(ret_paths[found++], 600, "%s/%s", folder->database, entries[i]->d_name);
        }
        free(entries[i]);
    }
    free(entries);
    return found;
}

static size_t size_of(const char *path) {
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return (size_t)status.st_size;
}

static size_t frame_at(uint32_t number) {
    const size_t entry_bytes = 1 + 1 + 9 + 2 + VALUE_BYTES; /* family, length of the key, key, length of the value */
    return JOURNAL_HEAD_BYTES + (number - 1) * (JOURNAL_FRAME_BYTES + entry_bytes);
}

static void overwrite(const char *path, size_t at, size_t bytes, int with) {
    int file = open(path, O_RDWR);
    assert_true(file >= 0);
    for (size_t i = 0; i < bytes; i++) {
        uint8_t byte = 0;
        assert_int_equal(pread(file, &byte, 1, (off_t)(at + i)), 1);
        byte = with < 0 ? byte ^ 0x30 : (uint8_t)with; /* one flipped bit would be corrected */
        assert_int_equal(pwrite(file, &byte, 1, (off_t)(at + i)), 1);
    }
    close(file);
}

static bool has_frame(const struct journal *journal, uint32_t number) {
    struct leaf_entry entry;
    char key[16];
    return journal_find(journal, LEAF_OBJECTS, key_of(number, key), NULL, &entry) && entry.value.size == VALUE_BYTES;
}

/* Reads the journal and gives it back as it was: frames up to `last` are there, except those in [lost, lost + count).
 */
static void reads(const struct folder *folder, uint32_t last, uint32_t lost, uint32_t count, bool is_torn) {
    struct journal journal;
    struct journal_recovery recovery;
    open_journal(&journal, folder, VOLUME_BYTES, &recovery);
    assert_int_equal(recovery.is_torn, is_torn);
    assert_int_equal(buffer_size(&recovery.report) > 0, count > 0);
    for (uint32_t i = 1; i <= FRAMES; i++) {
        assert_int_equal(has_frame(&journal, i), i <= last && (i < lost || i >= lost + count));
    }
    buffer_release(&recovery.report);
    journal_close(&journal);
}

static void what_was_written_is_read(void **state) {
    (void)state;
    const size_t volumes[] = {VOLUME_BYTES, LARGE_VOLUME_BYTES};
    for (size_t i = 0; i < 2; i++) {
        struct folder folder;
        char paths[FRAMES][600];
        prepare(&folder, volumes[i], i == 0);
        assert_int_equal(files_of(&folder, paths, FRAMES) > 1, i == 0);
        reads(&folder, FRAMES, 0, 0, false);
        reads(&folder, FRAMES, 0, 0, false);
        folder_remove(&folder);
    }
}

static void a_frame_that_was_cut_short_is_dropped(void **state) {
    (void)state;
    static const size_t cuts[] = {1, 100, VALUE_BYTES + 20, VALUE_BYTES + 40};
    for (size_t i = 0; i < sizeof(cuts) / sizeof(cuts[0]); i++) {
        struct folder folder;
        char path[1][600];
        prepare(&folder, LARGE_VOLUME_BYTES, true);
        assert_int_equal(files_of(&folder, path, 1), 1);
        assert_int_equal(truncate(path[0], (off_t)(frame_at(FRAMES + 1) - cuts[i])), 0);
        reads(&folder, FRAMES - 1, 0, 0, true);
        folder_remove(&folder);
    }
}

/* Pages reach the disk in any order. What lies behind the gap goes too, or it would outlive what came before it. */
static void what_was_never_synced_ends_at_the_first_gap(void **state) {
    (void)state;
    struct folder folder;
    char paths[FRAMES][600];
    prepare(&folder, LARGE_VOLUME_BYTES, false);
    assert_int_equal(files_of(&folder, paths, 1), 1);
    overwrite(paths[0], frame_at(20) + 100, 1000, 0);
    reads(&folder, 19, 0, 0, true);
    folder_remove(&folder);

    prepare(&folder, VOLUME_BYTES, false);
    size_t count = files_of(&folder, paths, FRAMES);
    assert_true(count > 2);
    assert_int_equal(truncate(paths[0], (off_t)frame_at(11)), 0);
    overwrite(paths[0], frame_at(10) + 100, 1, 0);
    reads(&folder, 9, 0, 0, true);
    assert_int_equal(files_of(&folder, paths, FRAMES), 1);
    folder_remove(&folder);
}

static void zeros_at_the_end_are_nothing(void **state) {
    (void)state;
    struct folder folder;
    char path[1][600];
    prepare(&folder, LARGE_VOLUME_BYTES, true);
    assert_int_equal(files_of(&folder, path, 1), 1);
    assert_int_equal(truncate(path[0], (off_t)(size_of(path[0]) + 100000)), 0);
    reads(&folder, FRAMES, 0, 0, false);
    folder_remove(&folder);
}

static void damage_takes_its_frames_alone(void **state) {
    (void)state;
    static const struct {
        size_t at;
        size_t bytes;
        int with;
        uint32_t lost;
    } cases[] = {{0, 1, -1, 1},  {9, 1, -1, 1},   {13, 1, -1, 1},  {17, 1, -1, 1},
                 {25, 1, -1, 1}, {500, 1, -1, 1}, {0, 4000, 0, 2}, {40, 8192, 0, 3}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct folder folder;
        char path[1][600];
        prepare(&folder, LARGE_VOLUME_BYTES, true);
        assert_int_equal(files_of(&folder, path, 1), 1);
        overwrite(path[0], frame_at(20) + cases[i].at, cases[i].bytes, cases[i].with);
        reads(&folder, FRAMES, 20, cases[i].lost, false);
        folder_remove(&folder);
    }
}

/* The seed stands in the name too. */
static void a_damaged_head_costs_nothing(void **state) {
    (void)state;
    struct folder folder;
    char path[1][600];
    prepare(&folder, LARGE_VOLUME_BYTES, true);
    assert_int_equal(files_of(&folder, path, 1), 1);
    overwrite(path[0], 0, JOURNAL_HEAD_BYTES, 0);
    reads(&folder, FRAMES, 0, 0, false);
    folder_remove(&folder);
}

/* Later volumes tell that all older ones were synced, so it is no torn end. */
static void the_end_of_an_older_volume_was_synced(void **state) {
    (void)state;
    struct folder folder;
    char paths[FRAMES][600];
    prepare(&folder, VOLUME_BYTES, true);
    assert_true(files_of(&folder, paths, FRAMES) > 1);
    uint32_t last = (uint32_t)((size_of(paths[0]) - JOURNAL_HEAD_BYTES) / (frame_at(2) - frame_at(1)));
    overwrite(paths[0], frame_at(last) + 500, 1, -1);
    reads(&folder, FRAMES, last, 1, false);
    folder_remove(&folder);
}

static void the_leaf_has_what_the_journal_had(void **state) {
    (void)state;
    struct folder folder;
    char paths[FRAMES][600];
    prepare(&folder, VOLUME_BYTES, true);
    for (int opening = 0; opening < 2; opening++) {
        struct rocksdb_leaf *leaf = leaf_open(&folder);
        struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
        assert_int_equal(rocksdb_leaf_recovery(leaf), ROCKSDB_LEAF_WHOLE);
        for (uint32_t i = 1; i <= FRAMES; i++) {
            char key[16];
            struct view value;
            assert_int_equal(leaf_read(port, LEAF_OBJECTS, key_of(i, key), &value), LEAF_DONE);
            assert_int_equal(value.size, VALUE_BYTES);
        }
        rocksdb_leaf_close_port(port);
        assert_true(rocksdb_leaf_close(leaf));
        assert_int_equal(files_of(&folder, paths, FRAMES), 0);
    }
    folder_remove(&folder);
}

static void a_store_that_lost_something_knows_it(void **state) {
    (void)state;
    struct folder folder;
    char path[1][600];
    prepare(&folder, LARGE_VOLUME_BYTES, true);
    assert_int_equal(files_of(&folder, path, 1), 1);
    overwrite(path[0], frame_at(20) + 500, 1, -1);
    for (int opening = 0; opening < 2; opening++) {
        struct rocksdb_leaf *leaf = leaf_open(&folder);
        struct leaf_port *port = rocksdb_leaf_open_port(leaf, NULL, NULL);
        struct view value;
        assert_int_equal(rocksdb_leaf_recovery(leaf), opening == 0 ? ROCKSDB_LEAF_MENDED : ROCKSDB_LEAF_WHOLE);
        assert_int_equal(leaf_read(port, LEAF_METADATA, METADATA_DOUBT_KEY, &value), LEAF_DONE);
        rocksdb_leaf_close_port(port);
        assert_true(rocksdb_leaf_close(leaf));
    }
    snprintf(path[0] + strlen(path[0]), 10, ".damaged");
    assert_true(size_of(path[0]) > 0);
    folder_remove(&folder);
}

static void a_newer_format_is_refused(void **state) {
    (void)state;
    struct folder folder;
    char path[1][600];
    uint8_t head[JOURNAL_HEAD_BYTES];
    prepare(&folder, LARGE_VOLUME_BYTES, true);
    assert_int_equal(files_of(&folder, path, 1), 1);
    journal_head_write(head, &(struct journal_head){1, 2});
    head[7]++;
    uint64_t checksum = htole64(hash64(view_of(head, 24), 0));
    memcpy(head + 24, &checksum, sizeof(checksum));
    FILE *file = fopen(path[0], "r+b");
    assert_non_null(file);
    assert_int_equal(fwrite(head, 1, sizeof(head), file), sizeof(head));
    assert_int_equal(fclose(file), 0);
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    char text[ROCKSDB_LEAF_TEXT_BYTES] = "";
    assert_null(rocksdb_leaf_open(folder.database, &options, text));
    assert_non_null(strstr(text, "newer"));
    folder_remove(&folder);
}

/* A value that looks like a frame is none: its checksum would need the file's seed. */
static void a_value_is_never_taken_for_a_frame(void **state) {
    (void)state;
    uint8_t file[2 * (JOURNAL_FRAME_BYTES + 8)] = {0};
    struct journal_frame frame;
    struct journal_frame what = {.body = view_of(file + JOURNAL_FRAME_BYTES, 8)};
    journal_frame_seal(file, &what, 7);
    assert_true(journal_frame_read(view_of(file, sizeof(file)), 0, 7, &frame));
    assert_false(frame.is_body_damaged);
    assert_false(journal_frame_find(view_of(file, sizeof(file)), 0, 8, &frame));
}

/* What a reader holds outlives the volume. */
static void what_is_held_stays(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    struct journal_recovery recovery;
    struct journal_reader reader = {.epoch = 0};
    struct leaf_entry entry;
    char key[16];
    folder_make(&folder);
    assert_int_equal(mkdir(folder.database, 0700), 0);
    open_journal(&journal, &folder, VOLUME_BYTES, &recovery);
    journal_reader_join(&journal, &reader);
    assert_int_equal(append(&journal, 1, VALUE_BYTES, false), 0);
    journal_look(&journal, &reader);
    assert_true(journal_find(&journal, LEAF_OBJECTS, key_of(1, key), NULL, &entry));
    uint64_t sum = hash64(entry.value, 0);
    journal_end_volume(&journal);
    assert_int_equal(journal_retire(&journal, journal_oldest_full(&journal), &(struct pace){0}), 0);
    assert_non_null(journal.buried);
    assert_int_equal(hash64(entry.value, 0), sum);
    assert_false(has_frame(&journal, 1));
    journal_let_go(&reader);
    assert_int_equal(append(&journal, 2, VALUE_BYTES, false), 0); /* a new volume: what nobody holds goes */
    assert_null(journal.buried);
    journal_reader_leave(&journal, &reader);
    journal_close(&journal);
    folder_remove(&folder);
}

/* Killed, started again, and then the power fails: what the start had synced must still count, in its old files. */
static void what_a_start_found_outlives_the_power(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    struct journal_recovery recovery;
    char paths[FRAMES][600];
    struct journal_options options = {.volume_bytes = VOLUME_BYTES, .waiting_most = 1};
    prepare(&folder, VOLUME_BYTES, false);
    size_t count = files_of(&folder, paths, FRAMES);
    assert_true(count > 2);
    assert_true(journal_open(&journal, folder.database, options, &recovery));
    assert_true(journal_lags(&journal));
    assert_int_equal(journal_sync(&journal), 0);
    assert_int_equal(journal_prove(&journal), 0);
    assert_false(journal_lags(&journal));
    journal_close(&journal);
    options.has_lost_power = true;
    assert_true(journal_open(&journal, folder.database, options, &recovery));
    for (uint32_t i = 1; i <= FRAMES; i++) {
        assert_true(has_frame(&journal, i));
    }
    journal_close(&journal);
    assert_int_equal(files_of(&folder, paths, FRAMES), count);
    folder_remove(&folder);
}

static void small_syncs_seldom_make_the_file_grow(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    char paths[2][600];
    open_new(&folder, &journal);
    assert_int_equal(append(&journal, 1, VALUE_BYTES, true), 0);
    assert_int_equal(files_of(&folder, paths, 2), 1);
    size_t size = size_of(paths[0]);
    for (uint32_t i = 2; i < FRAMES; i++) {
        assert_int_equal(append(&journal, i, VALUE_BYTES, true), 0);
        assert_int_equal(size_of(paths[0]), size);
    }
    journal_end_volume(&journal);
    assert_int_equal(append(&journal, FRAMES, VALUE_BYTES, true), 0);
    assert_int_equal(size_of(paths[0]), frame_at(FRAMES));
    journal_close(&journal);
    reads(&folder, FRAMES, 0, 0, false);
    folder_remove(&folder);
}

/* By its bytes, and by its keys. At its end no zeros are left: a cut would hold up writers. */
static void small_writes_fill_a_file_in_whole_pieces(void **state) {
    (void)state;
    static const size_t value_bytes[] = {VALUE_BYTES, 100};
    for (size_t i = 0; i < 2; i++) {
        struct folder folder;
        struct journal journal;
        char paths[2][600];
        uint32_t number = 1;
        open_new(&folder, &journal);
        assert_int_equal(append(&journal, number++, value_bytes[i], false), 0);
        assert_int_equal(files_of(&folder, paths, 2), 1);
        struct journal_volume *first = journal_newest(&journal);
        while (atomic_load(&first->written) < LARGE_VOLUME_BYTES / 8) {
            assert_int_equal(size_of(paths[0]) % PIECE_BYTES, 0);
            assert_int_equal(append(&journal, number++, value_bytes[i], false), 0);
        }
        while (journal_newest(&journal) == first) {
            assert_int_equal(append(&journal, number++, value_bytes[i], false), 0);
        }
        assert_false(atomic_load(&first->cut_lags));
        assert_int_equal(size_of(paths[0]), atomic_load(&first->written));
        journal_close(&journal);
        folder_remove(&folder);
    }
}

/* The older volume was synced, and then cut. If the newer one said so at once, the zeros that a power failure brings
 * back would be damage. */
static void zeros_whose_cut_was_not_synced_are_no_damage(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    struct journal_recovery recovery;
    char paths[2][600];
    open_new(&folder, &journal);
    assert_int_equal(append(&journal, 1, VALUE_BYTES, true), 0);
    journal_end_volume(&journal);
    assert_int_equal(append(&journal, 2, VALUE_BYTES, false), 0);
    journal_close(&journal);
    assert_int_equal(files_of(&folder, paths, 2), 2);
    assert_int_equal(size_of(paths[0]), frame_at(2));
    assert_int_equal(truncate(paths[0], PIECE_BYTES), 0);

    struct journal_options options = {.volume_bytes = VOLUME_BYTES, .waiting_most = 1, .has_lost_power = true};
    assert_true(journal_open(&journal, folder.database, options, &recovery));
    assert_int_equal(buffer_size(&recovery.report), 0);
    assert_true(has_frame(&journal, 1));
    journal_close(&journal);
    folder_remove(&folder);
}

static void a_frame_that_ends_in_the_zeros_is_dropped(void **state) {
    (void)state;
    struct folder folder;
    char path[1][600];
    prepare(&folder, LARGE_VOLUME_BYTES, true);
    assert_int_equal(files_of(&folder, path, 1), 1);
    overwrite(path[0], frame_at(FRAMES + 1) - 512, 512, 0);
    reads(&folder, FRAMES - 1, 0, 0, true);
    folder_remove(&folder);
}

static void a_flush_takes_its_time_only_while_there_is_some(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    struct journal_recovery recovery;
    prepare(&folder, LARGE_VOLUME_BYTES, false);
    open_journal(&journal, &folder, LARGE_VOLUME_BYTES, &recovery);
    struct journal_volume *volume = journal_oldest_full(&journal);
    static const uint64_t filled_and_leisure_ms[][2] = {{0, 0}, {1000, 0}, {4000, 500}, {60000, 1000}};
    for (size_t i = 0; i < 4; i++) {
        volume->filled_ms = filled_and_leisure_ms[i][0];
        assert_int_equal(journal_leisure_ms(&journal, volume), filled_and_leisure_ms[i][1]);
    }
    assert_int_equal(append(&journal, 1, VALUE_BYTES, false), 0);
    journal_end_volume(&journal);
    assert_int_equal(journal_leisure_ms(&journal, volume), 0);

    struct pace pace = {.leisure_ns = 1};
    for (int step = 0; step < PACE_STEPS_A_LOOK; step++) {
        pace_step(&pace);
    }
    assert_int_equal(pace.leisure_ns, 0);
    journal_close(&journal);
    folder_remove(&folder);
}

/* Whoever it wakes runs at once, on the core that they share. Not NULL: it is drained. */
static void *drain_meekly(void *journal) {
    (void)pthread_setschedparam(pthread_self(), SCHED_IDLE, &(struct sched_param){0});
    return journal_drain(journal) ? journal : NULL;
}

/* Had it let go of the lock in between, a writer could begin a volume, and a backup would wait until that is full. */
static void a_drain_waits_for_no_volume_that_is_begun_behind_it(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    struct journal_recovery recovery;
    pthread_t drainer;
    void *drained;
    cpu_set_t all;
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
    folder_make(&folder);
    assert_int_equal(mkdir(folder.database, 0700), 0);
    open_journal(&journal, &folder, VOLUME_BYTES, &recovery);
    assert_int_equal(append(&journal, 1, 1, false), 0);
    assert_int_equal(pthread_create(&drainer, NULL, drain_meekly, &journal), 0);
    struct journal_volume *ended = journal_next_full(&journal);
    assert_int_equal(append(&journal, 2, 1, false), 0);
    assert_int_equal(journal_retire(&journal, ended, &(struct pace){0}), 0);
    journal_give_up(&journal);
    assert_int_equal(pthread_join(drainer, &drained), 0);
    assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
    assert_non_null(drained);
    journal_close(&journal);
    folder_remove(&folder);
}

/* Once it has given up, the journal fails an append that would have to wait. */
static void large_volumes_are_limited_by_their_bytes(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    open_new(&folder, &journal);
    journal.options.volume_bytes = VALUE_BYTES / 2;
    journal.options.bytes_max = VALUE_BYTES + VALUE_BYTES / 2;
    journal_give_up(&journal);
    assert_int_equal(append(&journal, 1, VALUE_BYTES, false), 0);
    assert_int_equal(append(&journal, 2, VALUE_BYTES, false), ECANCELED);
    assert_in_range(atomic_load(&journal.oversized_bytes), VALUE_BYTES, journal.options.bytes_max);
    assert_int_equal(journal_retire(&journal, journal_oldest_full(&journal), &(struct pace){0}), 0);
    assert_int_equal(atomic_load(&journal.oversized_bytes), 0);
    assert_int_equal(append(&journal, 2, VALUE_BYTES, false), 0);
    assert_int_equal(append(&journal, 3, 1, false), 0);
    journal_close(&journal);
    folder_remove(&folder);
}

static void a_large_volume_takes_the_memory_of_spare_ones(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    open_new(&folder, &journal);
    const size_t volume_bytes = journal.options.volume_bytes;
    journal.options.bytes_max = 2 * volume_bytes;
    assert_int_equal(append(&journal, 1, 1, false), 0);
    journal_end_volume(&journal);
    assert_int_equal(journal_retire(&journal, journal_oldest_full(&journal), &(struct pace){0}), 0);
    assert_int_equal(journal.spares, 1);
    assert_int_equal(journal_append_begin(&journal, volume_bytes + 1, 1, true), 0);
    assert_int_equal(journal.spares, 0);
    assert_int_equal(journal_append_end(&journal, false), 0);
    journal_close(&journal);
    folder_remove(&folder);
}

/* A volume too large for the next to take over: its memory goes back to the kernel. */
static struct journal_volume *fill_unusual_volume(struct journal *journal) {
    struct leaf_batch batch = {0};
    char key[16];
    uint8_t *value = calloc(1, UNUSUAL_BYTES);
    leaf_batch_put(&batch, LEAF_OBJECTS, key_of(1, key), view_of(value, UNUSUAL_BYTES));
    assert_int_equal(journal_append_begin(journal, buffer_size(&batch.entries), batch.count, true), 0);
    journal_append(journal, &batch);
    assert_int_equal(journal_append_end(journal, false), 0);
    leaf_batch_release(&batch);
    free(value);
    journal_end_volume(journal);
    return journal_oldest_full(journal);
}

/* To take back 32 MiB in one call keeps a core for milliseconds. */
static void file_and_memory_of_a_volume_go_back_with_rests(void **state) {
    (void)state;
    struct folder folder;
    struct journal journal;
    struct journal_recovery recovery;
    folder_make(&folder);
    assert_int_equal(mkdir(folder.database, 0700), 0);
    open_journal(&journal, &folder, VOLUME_BYTES, &recovery);
    struct journal_volume *volume = fill_unusual_volume(&journal);
    int file = volume->file;

    struct pace pace = {.leisure_ns = NS_PER_S};
    assert_int_equal(journal_retire(&journal, volume, &pace), 0);
    assert_true(pace.leisure_ns < NS_PER_S);
    assert_int_equal(fcntl(file, F_GETFD), -1);
    assert_ptr_equal(journal.unwanted, volume);

    pace = (struct pace){.leisure_ns = NS_PER_S};
    journal_free_retired(&journal, &pace);
    assert_true(pace.leisure_ns < NS_PER_S);
    assert_null(journal.unwanted);
    journal_close(&journal);
    folder_remove(&folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_written_is_read),
        cmocka_unit_test(a_frame_that_was_cut_short_is_dropped),
        cmocka_unit_test(what_was_never_synced_ends_at_the_first_gap),
        cmocka_unit_test(zeros_at_the_end_are_nothing),
        cmocka_unit_test(damage_takes_its_frames_alone),
        cmocka_unit_test(a_damaged_head_costs_nothing),
        cmocka_unit_test(the_end_of_an_older_volume_was_synced),
        cmocka_unit_test(the_leaf_has_what_the_journal_had),
        cmocka_unit_test(a_store_that_lost_something_knows_it),
        cmocka_unit_test(a_newer_format_is_refused),
        cmocka_unit_test(a_value_is_never_taken_for_a_frame),
        cmocka_unit_test(what_is_held_stays),
        cmocka_unit_test(what_a_start_found_outlives_the_power),
        cmocka_unit_test(small_syncs_seldom_make_the_file_grow),
        cmocka_unit_test(small_writes_fill_a_file_in_whole_pieces),
        cmocka_unit_test(zeros_whose_cut_was_not_synced_are_no_damage),
        cmocka_unit_test(a_frame_that_ends_in_the_zeros_is_dropped),
        cmocka_unit_test(a_flush_takes_its_time_only_while_there_is_some),
        cmocka_unit_test(a_drain_waits_for_no_volume_that_is_begun_behind_it),
        cmocka_unit_test(large_volumes_are_limited_by_their_bytes),
        cmocka_unit_test(a_large_volume_takes_the_memory_of_spare_ones),
        cmocka_unit_test(file_and_memory_of_a_volume_go_back_with_rests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
