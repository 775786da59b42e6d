#include "rocksdb/scrub/scrub.h"

#include "base/codec.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "rocksdb/scrub/state.h"
#include "rocksdb/small_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define POSITION_FILE "scrubbed"

enum {
    TICK_MS = 1000,
    MS_IN_S = 1000,
    BYTES_PER_S_MIN = 16 * 1024 * 1024,
    CONTROL_FILES = 0, /* they share one turn, under a number that RocksDB gives to no file */
};

/* ---- findings ---- */

void scrub_report(struct scrub *scrub, const char *file, enum scrub_outcome outcome, int error) {
    if (outcome == SCRUB_INTACT) {
        return;
    }
    struct scrub_finding finding = {.is_repaired = outcome == SCRUB_REPAIRED, .error = error};
    (void)snprintf(finding.file, sizeof(finding.file), "%s", file);
    pthread_mutex_lock(&scrub->mutex);
    buffer_append(&scrub->findings, &finding, sizeof(finding));
    pthread_mutex_unlock(&scrub->mutex);
}

bool rocksdb_leaf_take_finding(struct rocksdb_leaf *leaf, struct scrub_finding *ret_finding) {
    struct scrub *scrub = leaf->scrub;
    if (scrub == NULL) {
        return false;
    }
    pthread_mutex_lock(&scrub->mutex);
    const bool has_finding = buffer_size(&scrub->findings) > 0;
    if (has_finding) {
        memcpy(ret_finding, buffer_view(&scrub->findings).data, sizeof(*ret_finding));
        buffer_consume(&scrub->findings, sizeof(*ret_finding));
    }
    pthread_mutex_unlock(&scrub->mutex);
    return has_finding;
}

uint64_t rocksdb_leaf_scrubbed_files(const struct rocksdb_leaf *leaf) {
    return leaf->scrub == NULL ? 0 : atomic_load(&leaf->scrub->turns);
}

/* ---- spares ---- */

static size_t file_count(const struct scrub *scrub) {
    return buffer_size(&scrub->files) / sizeof(struct live_file);
}

static struct live_file *files_of(const struct scrub *scrub) {
    return (void *)scrub->files.data;
}

static int newest_first(const void *left, const void *right) {
    return compare_u64(((const struct live_file *)right)->number, ((const struct live_file *)left)->number);
}

static void remove_if_orphaned(void *self, uint64_t number) {
    const struct scrub *scrub = self;
    const struct live_file wanted = {.number = number};
    if (number != scrub->manifest.number &&
        bsearch(&wanted, files_of(scrub), file_count(scrub), sizeof(wanted), newest_first) == NULL) {
        spare_remove(scrub->leaf->path, number);
    }
}

/* Twice the necessary speed lets the scrub make up for turns that it has missed. */
static void list_files(struct scrub *scrub) {
    const struct rocksdb_leaf *leaf = scrub->leaf;
    const struct live_file control_files = {.number = CONTROL_FILES};
    buffer_set(&scrub->files, view_of(&control_files, sizeof(control_files)));
    scrub_list_data_files(leaf, &scrub->files);
    qsort(files_of(scrub), file_count(scrub), sizeof(struct live_file), newest_first);
    scrub->bytes_per_s =
        max_u64(BYTES_PER_S_MIN, 2 * rocksdb_leaf_file_bytes(leaf) * MS_IN_S / leaf->options.scrub_period_ms);
}

/* The first start after an upgrade has many spares to write, which must not delay a stop. */
static void update_spares(struct scrub *scrub) {
    const struct rocksdb_leaf *leaf = scrub->leaf;
    const uint64_t version = rocksdb_leaf_sum(leaf, "rocksdb.current-super-version-number");
    manifest_spare_update(&scrub->manifest, leaf->path);
    if (version != scrub->listed_version || file_count(scrub) == 0) {
        scrub->listed_version = version;
        scrub->lacks_spares = true;
        list_files(scrub);
        spares_each(leaf->path, remove_if_orphaned, scrub);
    }
    const struct instant deadline = instant_after_ms(instant_now(), TICK_MS);
    for (const struct live_file *file = files_of(scrub); scrub->lacks_spares && file->number != CONTROL_FILES; file++) {
        if (rocksdb_leaf_is_full(leaf) || instant_now().ns > deadline.ns) {
            return;
        }
        if (!spare_exists(leaf->path, file->number)) {
            spare_save(leaf->path, file, READ_FROM_CACHE);
        }
    }
    scrub->lacks_spares = false;
}

/* ---- the schedule ---- */

/* Returns false if the scrub must stop. */
static bool rest(struct scrub *scrub, uint64_t ns) {
    const struct instant until = {instant_now().ns + ns};
    pthread_mutex_lock(&scrub->mutex);
    while (!scrub->stops && ns > 0 && condition_wait(&scrub->stop_requested, &scrub->mutex, until)) {
    }
    const bool goes_on = !scrub->stops;
    pthread_mutex_unlock(&scrub->mutex);
    return goes_on;
}

bool scrub_pace(void *scrub, size_t bytes) {
    return rest(scrub, bytes * NS_PER_S / ((struct scrub *)scrub)->bytes_per_s);
}

static uint64_t wall_ms(void) {
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * MS_IN_S + (uint64_t)now.tv_nsec / NS_PER_MS;
}

/* The position needs no fsync or checksum: a wrong one costs at most one period's turns. */
static void save_position(const struct scrub *scrub) {
    char path[JOURNAL_FILE_PATH_BYTES];
    const uint64_t position = htole64(scrub->done_until_ms);
    journal_file_path(path, scrub->leaf->path, POSITION_FILE, "");
    const int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file >= 0) {
        (void)!write(file, &position, sizeof(position));
        close(file);
    }
}

static void load_position(struct scrub *scrub) {
    struct buffer saved = {0};
    (void)small_file_read(scrub->leaf->path, POSITION_FILE, &saved);
    scrub->done_until_ms = buffer_size(&saved) == sizeof(uint64_t) ? load_u64(saved.data) : wall_ms();
    buffer_release(&saved);
    save_position(scrub);
}

static uint64_t next_turn_ms(const struct scrub *scrub, uint64_t number) {
    const uint64_t period = scrub->leaf->options.scrub_period_ms;
    const uint64_t phase = hash64(view_of(&number, sizeof(number)), 0) % period;
    const uint64_t earliest = scrub->done_until_ms + 1;
    return earliest + (phase + period - earliest % period) % period;
}

/* Returns how many milliseconds to wait before the next call. A scrub that falls behind skips only whole periods, so
 * that every file still gets its turn. */
static uint64_t take_next_turn(struct scrub *scrub) {
    const uint64_t now_ms = wall_ms();
    const uint64_t period = scrub->leaf->options.scrub_period_ms;
    const uint64_t lag_ms = now_ms - min_u64(scrub->done_until_ms, now_ms);
    scrub->done_until_ms = now_ms - min_u64(lag_ms, period + lag_ms % period);
    uint64_t turn_ms = UINT64_MAX;
    for (size_t i = 0; i < file_count(scrub); i++) {
        turn_ms = min_u64(turn_ms, next_turn_ms(scrub, files_of(scrub)[i].number));
    }
    if (turn_ms > now_ms) {
        scrub->done_until_ms = now_ms;
        return min_u64(turn_ms - now_ms, TICK_MS);
    }
    for (const struct live_file *file = files_of(scrub); file < files_of(scrub) + file_count(scrub); file++) {
        if (next_turn_ms(scrub, file->number) != turn_ms) {
            continue;
        }
        if (file->number == CONTROL_FILES) {
            scrub_control_files(scrub);
        } else {
            scrub_data_file(scrub, file);
        }
        atomic_fetch_add(&scrub->turns, 1);
    }
    if (rest(scrub, 0)) {
        scrub->done_until_ms = turn_ms;
        save_position(scrub);
    }
    return 0;
}

/* A leaf notes only its first damage, so the turns wait until the node has restarted. */
static void *scrub_main(void *leaf) {
    struct scrub *scrub = ((struct rocksdb_leaf *)leaf)->scrub;
    uint64_t wait_ms = 0;
    while (rest(scrub, wait_ms * NS_PER_MS)) {
        update_spares(scrub);
        wait_ms = rocksdb_leaf_is_damaged(scrub->leaf) ? TICK_MS : take_next_turn(scrub);
    }
    return NULL;
}

void scrub_start(struct rocksdb_leaf *leaf) {
    if (leaf->options.scrub_period_ms == 0 || leaf->options.is_read_only) {
        return;
    }
    struct scrub *scrub = heap_take_zeroed(sizeof(*scrub));
    scrub->leaf = leaf;
    pthread_mutex_init(&scrub->mutex, NULL);
    condition_init(&scrub->stop_requested);
    load_position(scrub);
    scrub_load_constants(scrub);
    manifest_spare_update(&scrub->manifest, leaf->path);
    leaf->scrub = scrub;
    rocksdb_leaf_start_thread(&scrub->thread, scrub_main, leaf, "gramme-scrub");
}

void scrub_stop(struct rocksdb_leaf *leaf) {
    struct scrub *scrub = leaf->scrub;
    if (scrub == NULL) {
        return;
    }
    pthread_mutex_lock(&scrub->mutex);
    scrub->stops = true;
    pthread_cond_signal(&scrub->stop_requested);
    pthread_mutex_unlock(&scrub->mutex);
    pthread_join(scrub->thread, NULL);
    update_spares(scrub);
    for (size_t i = 0; i < CONSTANT_FILES; i++) {
        buffer_release(&scrub->constants[i].contents);
    }
    buffer_release(&scrub->files);
    buffer_release(&scrub->findings);
    pthread_cond_destroy(&scrub->stop_requested);
    pthread_mutex_destroy(&scrub->mutex);
    heap_give(scrub);
    leaf->scrub = NULL;
}
