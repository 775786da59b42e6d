#include "rocksdb/wal/journal.h"

#include "rocksdb/wal/journal_files.h"
#include "rocksdb/wal/journal_frame.h"
#include "rocksdb/work_queue.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <unistd.h>

enum {
    SPARE_MS = 2000,  /* without a volume that is full: then memory goes back */
    LEISURE_PART = 8, /* of the time in which a volume was filled */
    LEISURE_LEAST_MS = 250,
    LEISURE_MOST_MS = 1000,
    ZEROS_BYTES = 32 * 1024,             /* in one write, which ends at a multiple of this */
    ZEROS_MORE_BYTES = 3 * ZEROS_BYTES,  /* ahead of a frame that is synced */
    SMALL_WRITE_BYTES = ZEROS_BYTES / 2, /* larger ones would not make up for their zeros */
    LAST_PART = 16,                      /* of a volume: it is written without zeros, so that none are left to cut */
};

bool journal_open(struct journal *journal, const char *path, struct journal_options options,
                  struct journal_recovery *ret_recovery) {
    *journal = (struct journal){.options = options, .epoch = 1};
    ENSURE(strlen(path) < sizeof(journal->path));
    memcpy(journal->path, path, strlen(path) + 1);
    pthread_mutex_init(&journal->mutex, NULL);
    pthread_mutex_init(&journal->sync_mutex, NULL);
    condition_init(&journal->changed);
    *ret_recovery = (struct journal_recovery){.error = 0};
    return journal_recover(journal, ret_recovery);
}

/* Volumes that can no longer be found lie on piles: buried, spare and unwanted ones. */
static void pile_push(struct journal_volume **pile, struct journal_volume *volume) {
    volume->buried_before = *pile;
    *pile = volume;
}

static struct journal_volume *pile_take(struct journal_volume **pile) {
    struct journal_volume *volume = *pile;
    *pile = volume->buried_before;
    return volume;
}

static void pile_free(struct journal_volume **pile) {
    while (*pile != NULL) {
        journal_volume_free(pile_take(pile));
    }
}

static struct journal_volume *take_spare(struct journal *journal) {
    journal->spares--;
    return pile_take(&journal->spare);
}

static void free_all(struct journal_volume *volume) {
    while (volume != NULL) {
        struct journal_volume *older = atomic_load(&volume->older);
        journal_volume_free(volume);
        volume = older;
    }
}

void journal_close(struct journal *journal) {
    free_all(atomic_load(&journal->newest));
    pile_free(&journal->buried);
    pile_free(&journal->spare);
    pile_free(&journal->unwanted);
    pthread_cond_destroy(&journal->changed);
    pthread_mutex_destroy(&journal->sync_mutex);
    pthread_mutex_destroy(&journal->mutex);
}

/* ---- volumes that come and go; the mutex is held ---- */

/* Spare volumes are resident, so they share the limit with those in use. */
static bool fits_beside_spares(const struct journal *journal, size_t bytes) {
    const struct journal_options *options = &journal->options;
    return options->bytes_max == 0 ||
           atomic_load(&journal->memory_bytes) + journal->spares * options->volume_bytes + bytes <= options->bytes_max;
}

/* What memory costs is paid once: the next volume takes it over. */
static void keep_or_discard(struct journal *journal, struct journal_volume *volume) {
    uint32_t keys = generation_keys_in(journal->options.volume_bytes);
    bool is_usual =
        volume->generation.capacity == journal->options.volume_bytes && volume->generation.slot_count / 4 * 3 > keys;
    if (journal->spares == journal->options.waiting_most || !is_usual ||
        !fits_beside_spares(journal, volume->generation.capacity)) {
        pile_push(&journal->unwanted, volume);
        return;
    }
    pile_push(&journal->spare, volume);
    journal->spares++;
}

/* The mutex is let go meanwhile. */
static void free_unwanted(struct journal *journal, struct pace *pace) {
    while (journal->unwanted != NULL) {
        struct journal_volume *volume = pile_take(&journal->unwanted);
        pthread_mutex_unlock(&journal->mutex);
        generation_shed(&volume->generation, pace);
        journal_volume_free(volume);
        pthread_mutex_lock(&journal->mutex);
    }
}

static void free_spares(struct journal *journal) {
    while (journal->spare != NULL) {
        pile_push(&journal->unwanted, take_spare(journal));
    }
    free_unwanted(journal, &(struct pace){.leisure_ns = LEISURE_LEAST_MS * NS_PER_MS});
}

static void sweep(struct journal *journal) {
    uint64_t least = UINT64_MAX;
    for (struct journal_reader *reader = journal->readers; reader != NULL; reader = reader->next) {
        uint64_t epoch = atomic_load(&reader->epoch);
        least = epoch != 0 && epoch < least ? epoch : least;
    }
    for (struct journal_volume **at = &journal->buried; *at != NULL;) {
        struct journal_volume *volume = *at;
        if (volume->buried_at <= least) {
            keep_or_discard(journal, pile_take(at));
        } else {
            at = &volume->buried_before;
        }
    }
}

static int write_at(int file, const uint8_t *bytes, size_t size, size_t offset) {
    while (size > 0) {
        ssize_t written = pwrite(file, bytes, size, (off_t)offset);
        if (written < 0 && errno != EINTR) {
            return errno;
        }
        size_t moved = written > 0 ? (size_t)written : 0;
        bytes += moved;
        size -= moved;
        offset += moved;
    }
    return 0;
}

static int create_file(const struct journal *journal, struct journal_volume *volume) {
    char path[JOURNAL_FILE_PATH_BYTES];
    struct journal_head head = {volume->number, volume->seed};
    journal_file_path(path, journal->path, volume->name, "");
    journal_head_write(volume->generation.image, &head);
    volume->generation.bytes = JOURNAL_HEAD_BYTES;
    volume->file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int error = volume->file < 0 ? errno : write_at(volume->file, volume->generation.image, JOURNAL_HEAD_BYTES, 0);
    if (error != 0 && volume->file >= 0) {
        (void)unlink(path);
    }
    return error;
}

/* Before there is a newer file. The cut is durable with the next sync, and until then no frame says that this volume
 * was synced. Never ENOSPC: what became of the pages is unknown. */
static int cut_zeros(struct journal *journal, struct journal_volume *volume) {
    if (volume == NULL || volume->zeroed_end <= atomic_load(&volume->written)) {
        return 0;
    }
    pthread_mutex_lock(&journal->sync_mutex);
    atomic_store(&volume->cut_lags, true);
    if (journal->sync_error == 0 && ftruncate(volume->file, (off_t)atomic_load(&volume->written)) != 0) {
        journal->sync_error = errno;
    }
    int error = journal->sync_error == 0 ? 0 : EIO;
    pthread_mutex_unlock(&journal->sync_mutex);
    volume->zeroed_end = error == 0 ? 0 : volume->zeroed_end;
    return error;
}

static int begin_volume(struct journal *journal, size_t bytes, uint32_t records) {
    int error = cut_zeros(journal, journal_newest(journal));
    if (error != 0) {
        return error;
    }
    uint64_t seed;
    ssize_t got = getrandom(&seed, sizeof(seed), 0);
    ENSURE(got == sizeof(seed));
    size_t least = JOURNAL_HEAD_BYTES + 2 * JOURNAL_FRAME_BYTES + bytes;
    size_t less = journal->has_begun ? 0 : seed % (journal->options.first_spread + 1);
    size_t capacity = journal->options.volume_bytes - less;
    uint32_t keys = generation_keys_in(capacity);
    sweep(journal);
    bool is_usual = journal->spare != NULL && journal->spare->generation.capacity == capacity && least <= capacity &&
                    records <= keys;
    while (!is_usual && journal->spare != NULL && !fits_beside_spares(journal, least)) {
        journal_volume_free(take_spare(journal));
    }
    struct journal_volume *volume =
        is_usual ? journal_volume_reuse(take_spare(journal), journal->last_number + 1, seed)
                 : journal_volume_make(journal->last_number + 1, seed, least > capacity ? least : capacity,
                                       records > keys ? records : keys);
    if (least > capacity) {
        generation_expect_one_frame(&volume->generation);
        volume->oversized_bytes = least;
    }
    volume->keys_most = records > keys ? records : keys;
    error = create_file(journal, volume);
    if (error != 0) {
        journal_volume_free(volume);
        return error;
    }
    atomic_store(&volume->written, JOURNAL_HEAD_BYTES);
    volume->begun = instant_now();
    journal->has_begun = true;
    atomic_fetch_add(&journal->oversized_bytes, volume->oversized_bytes);
    pthread_mutex_lock(&journal->sync_mutex);
    journal->folder_lags = true;
    journal_add_volume(journal, volume);
    pthread_mutex_unlock(&journal->sync_mutex);
    return 0;
}

static bool is_open(const struct journal_volume *volume) {
    return volume != NULL && !atomic_load(&volume->is_ended);
}

/* A large value gets a volume of its own size, so the number of volumes does not limit their memory. */
static bool is_holding(const struct journal *journal) {
    return journal->drains == 0 && instant_now().ns < atomic_load(&journal->holds_until_ns) &&
           atomic_load(&journal->memory_bytes) <= (journal->options.held_max + 1) * journal->options.volume_bytes;
}

void journal_hold_flushes(struct journal *journal, struct instant until) {
    /* Without the mutex the flusher can miss this signal, but it checks every SPARE_MS while volumes are held. */
    if (atomic_exchange(&journal->holds_until_ns, until.ns) > until.ns) {
        pthread_cond_broadcast(&journal->changed);
    }
}

static void end_volume(struct journal *journal, struct journal_volume *volume) {
    volume->filled_ms = (instant_now().ns - volume->begun.ns) / NS_PER_MS + 1;
    atomic_store(&volume->is_ended, true);
    journal->waiting++;
    journal->held += is_holding(journal) && journal->held < journal->options.held_max ? 1 : 0;
    pthread_cond_broadcast(&journal->changed);
}

static void end_newest(struct journal *journal) {
    struct journal_volume *newest = atomic_load(&journal->newest);
    atomic_store(&journal->holds_until_ns, 0);
    if (is_open(newest)) {
        end_volume(journal, newest);
    }
    pthread_cond_broadcast(&journal->changed);
}

void journal_end_volume(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    end_newest(journal);
    pthread_mutex_unlock(&journal->mutex);
}

bool journal_try_end_volume(struct journal *journal) {
    if (pthread_mutex_trylock(&journal->mutex) != 0) {
        return false;
    }
    end_newest(journal);
    pthread_mutex_unlock(&journal->mutex);
    return true;
}

/* ---- writing ---- */

/* There is always room for the frame of journal_prove(). */
static size_t frame_room(const struct journal_volume *volume) {
    return atomic_load(&volume->proof_end) > 0 ? JOURNAL_FRAME_BYTES : 2 * JOURNAL_FRAME_BYTES;
}

static bool takes(const struct journal_volume *volume, size_t bytes, uint32_t records) {
    return is_open(volume) && generation_has_room(&volume->generation, frame_room(volume) + bytes, records) &&
           records <= volume->keys_most - volume->generation.key_count;
}

/* A large value gets a volume of its own size, so a limit on their number is not enough. */
static bool may_begin_volume(const struct journal *journal, size_t bytes) {
    const struct journal_options *options = &journal->options;
    const uint32_t unheld = journal->waiting - journal->held;
    const bool has_memory =
        unheld == 0 || options->bytes_max == 0 ||
        atomic_load(&journal->memory_bytes) + bytes <= options->bytes_max + journal->held * options->volume_bytes;
    return (unheld < options->waiting_most && has_memory) || journal->waiting < journal->stuck_limit;
}

/* The mutex is held, but for the time of waiting: somebody else may have begun a volume then. */
static int make_room(struct journal *journal, size_t bytes, uint32_t records) {
    struct journal_volume *newest = atomic_load(&journal->newest);
    while (!takes(newest, bytes, records)) {
        if (is_open(newest)) {
            end_volume(journal, newest);
        }
        if (may_begin_volume(journal, bytes)) {
            return begin_volume(journal, bytes, records);
        }
        if (atomic_load(&journal->gives_up)) {
            return ECANCELED;
        }
        pthread_cond_wait(&journal->changed, &journal->mutex);
        newest = atomic_load(&journal->newest);
    }
    return 0;
}

/* Room for its head, in front of what comes. The mutex is held until journal_append_end(). */
static void begin_frame(struct journal *journal) {
    struct generation *generation = &atomic_load(&journal->newest)->generation;
    journal->frame_at = generation->bytes;
    generation->bytes += JOURNAL_FRAME_BYTES;
}

int journal_append_begin(struct journal *journal, size_t bytes, uint32_t records, bool may_wait) {
    ENSURE(!journal->options.is_read_only);
    if (may_wait) {
        pthread_mutex_lock(&journal->mutex);
    } else if (pthread_mutex_trylock(&journal->mutex) != 0) {
        return EAGAIN;
    }
    struct journal_volume *newest = atomic_load(&journal->newest);
    int error = 0;
    if (!takes(newest, bytes, records)) {
        error = may_wait ? make_room(journal, bytes, records) : EAGAIN;
    }
    if (error != 0) {
        pthread_mutex_unlock(&journal->mutex);
        return error;
    }
    begin_frame(journal);
    return 0;
}

void journal_append(struct journal *journal, const struct leaf_batch *batch) {
    patch_chain_append(&atomic_load(&journal->newest)->generation, batch);
}

static bool volume_lags(const struct journal_volume *volume) {
    return atomic_load(&volume->synced) < atomic_load(&volume->written) || atomic_load(&volume->cut_lags);
}

static bool are_older_synced(const struct journal_volume *volume) {
    for (volume = journal_older(volume); volume != NULL; volume = journal_older(volume)) {
        if (volume_lags(volume)) {
            return false;
        }
    }
    return true;
}

static int write_frame(struct journal *journal, struct journal_volume *volume, bool follows_synced) {
    uint8_t *frame = volume->generation.image + journal->frame_at;
    size_t size = volume->generation.bytes - journal->frame_at;
    struct journal_frame what = {
        .body = view_of(frame + JOURNAL_FRAME_BYTES, size - JOURNAL_FRAME_BYTES),
        .synced = atomic_load(&volume->synced),
        .follows_synced = follows_synced,
    };
    journal_frame_seal(frame, &what, volume->seed);
    return write_at(volume->file, frame, size, journal->frame_at);
}

static bool is_nearly_full(const struct journal_volume *volume) {
    const struct generation *generation = &volume->generation;
    return generation->capacity - generation->bytes < generation->capacity / LAST_PART ||
           volume->keys_most - generation->key_count < volume->keys_most / LAST_PART;
}

/* A file that grows by small writes gets its pages one by one, from all over the memory, and the disk is told of each.
 * And to sync a file that has grown, the disk must write its size and its new blocks too. So it grows by zeros, which
 * the frames then overwrite. Where there is no room for them, frames do without. */
static void write_zeros_ahead(struct journal_volume *volume, size_t frame_at, bool syncs) {
    static const uint8_t zeros[ZEROS_BYTES];
    size_t frame_end = volume->generation.bytes;
    size_t write_bytes = frame_end - (syncs ? atomic_load(&volume->synced) : frame_at);
    if (frame_end <= volume->zeroed_end || write_bytes > SMALL_WRITE_BYTES || is_nearly_full(volume)) {
        return;
    }
    size_t at = volume->zeroed_end > frame_at ? volume->zeroed_end : frame_at;
    volume->zeroed_end = (frame_end / ZEROS_BYTES + 1) * ZEROS_BYTES + (syncs ? ZEROS_MORE_BYTES : 0);
    for (int error = 0; error == 0 && at < volume->zeroed_end; at += ZEROS_BYTES - at % ZEROS_BYTES) {
        error = write_at(volume->file, zeros, ZEROS_BYTES - at % ZEROS_BYTES, at);
    }
}

int journal_append_end(struct journal *journal, bool syncs) {
    struct journal_volume *volume = atomic_load(&journal->newest);
    bool follows_synced = are_older_synced(volume);
    int error = 0;
    if (syncs && !follows_synced) {
        error = journal_sync(journal) == 0 ? 0 : EIO; /* never ENOSPC: what became of the pages is unknown */
        follows_synced = true;
    }
    if (error == 0) {
        write_zeros_ahead(volume, journal->frame_at, syncs);
        error = write_frame(journal, volume, follows_synced);
    }
    if (error != 0) {
        /* What came of it would lie behind the next frame if that is shorter. */
        (void)!ftruncate(volume->file, (off_t)journal->frame_at);
        volume->generation.bytes = journal->frame_at;
    } else {
        bool is_added =
            generation_add(&volume->generation, journal->frame_at + JOURNAL_FRAME_BYTES, volume->generation.bytes);
        ENSURE(is_added);
        atomic_fetch_add(&journal->memory_bytes, volume->generation.bytes - journal->frame_at);
        atomic_fetch_add(&journal->appended_bytes, volume->generation.bytes - journal->frame_at);
        atomic_store(&volume->written, volume->generation.bytes);
        if (follows_synced && atomic_load(&volume->proof_end) == 0) {
            atomic_store(&volume->proof_end, volume->generation.bytes);
        }
    }
    pthread_mutex_unlock(&journal->mutex);
    return error;
}

/* ---- syncing ---- */

static struct journal_volume *oldest_unsynced(const struct journal *journal) {
    struct journal_volume *found = NULL;
    for (struct journal_volume *volume = journal_newest(journal); volume != NULL; volume = journal_older(volume)) {
        found = volume_lags(volume) ? volume : found;
    }
    return found;
}

int journal_sync(struct journal *journal) {
    pthread_mutex_lock(&journal->sync_mutex);
    int error = journal->sync_error; /* the kernel tells it once, and what became of the pages is unknown */
    error = error == 0 && journal->folder_lags ? journal_sync_folder(journal->path) : error;
    journal->folder_lags = journal->folder_lags && error != 0;
    /* Not until nothing lags: others go on writing. */
    struct journal_volume *newest = journal_newest(journal);
    bool is_newest = newest == NULL;
    while (error == 0 && !is_newest) {
        struct journal_volume *volume = oldest_unsynced(journal);
        size_t written = volume == NULL ? 0 : atomic_load(&volume->written);
        error = volume == NULL || fdatasync(volume->file) == 0 ? 0 : errno;
        if (volume != NULL && error == 0) {
            atomic_store(&volume->synced, written);
            atomic_store(&volume->cut_lags, false);
        }
        is_newest = volume == NULL || volume == newest;
    }
    journal->sync_error = error;
    pthread_mutex_unlock(&journal->sync_mutex);
    return error;
}

/* The mutex is held until then. The proof goes into the newest volume, also if that is ended: there is room for it,
 * unless the file was cut within its head. */
static int append_proof(struct journal *journal) {
    struct journal_volume *newest = atomic_load(&journal->newest);
    bool has_room = newest->generation.bytes >= JOURNAL_HEAD_BYTES &&
                    generation_has_room(&newest->generation, JOURNAL_FRAME_BYTES, 0);
    if (!has_room && is_open(newest)) {
        end_volume(journal, newest);
    }
    int error = has_room ? 0 : begin_volume(journal, 0, 0);
    if (error != 0) {
        pthread_mutex_unlock(&journal->mutex);
        return error;
    }
    begin_frame(journal);
    return journal_append_end(journal, true);
}

int journal_prove(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    struct journal_volume *newest = atomic_load(&journal->newest);
    while (newest != NULL && atomic_load(&newest->proof_end) == 0 && !are_older_synced(newest)) {
        pthread_mutex_unlock(&journal->mutex); /* others go on writing */
        if (journal_sync(journal) != 0) {
            return EIO;
        }
        pthread_mutex_lock(&journal->mutex);
        newest = atomic_load(&journal->newest);
    }
    size_t proof_end = newest == NULL ? 0 : atomic_load(&newest->proof_end);
    bool lacks_frame = newest != NULL && proof_end == 0;
    bool lacks_sync = lacks_frame || (newest != NULL && atomic_load(&newest->synced) < proof_end);
    int error = 0;
    if (lacks_frame) {
        error = append_proof(journal);
    } else {
        pthread_mutex_unlock(&journal->mutex);
    }
    if (error != 0 || !lacks_sync) {
        return error;
    }
    return journal_sync(journal) == 0 ? 0 : EIO; /* never ENOSPC: that is for the frame */
}

bool journal_lags(struct journal *journal) {
    pthread_mutex_lock(&journal->sync_mutex);
    struct journal_volume *newest = journal_newest(journal);
    bool lags = oldest_unsynced(journal) != NULL || (newest != NULL && atomic_load(&newest->proof_end) == 0);
    pthread_mutex_unlock(&journal->sync_mutex);
    return lags;
}

/* ---- reading ---- */

void journal_reader_join(struct journal *journal, struct journal_reader *reader) {
    pthread_mutex_lock(&journal->mutex);
    reader->next = journal->readers;
    journal->readers = reader;
    pthread_mutex_unlock(&journal->mutex);
}

void journal_reader_leave(struct journal *journal, struct journal_reader *reader) {
    pthread_mutex_lock(&journal->mutex);
    struct journal_reader **at = &journal->readers;
    while (*at != reader) {
        at = &(*at)->next;
    }
    *at = reader->next;
    pthread_mutex_unlock(&journal->mutex);
}

/* The order of these accesses is that of all threads: either sweep() sees the reader, or the reader no longer finds
 * what was buried before. */
void journal_look(struct journal *journal, struct journal_reader *reader) {
    atomic_store(&reader->epoch, atomic_load(&journal->epoch));
}

void journal_let_go(struct journal_reader *reader) {
    if (atomic_load_explicit(&reader->epoch, memory_order_relaxed) != 0) {
        atomic_store_explicit(&reader->epoch, 0, memory_order_release);
    }
}

bool journal_find(const struct journal *journal, enum leaf_family family, struct view key,
                  struct patch_scratch *scratch, struct leaf_entry *ret_entry) {
    const struct journal_volume *volume = journal_newest(journal);
    while (volume != NULL && !generation_find(&volume->generation, family, key, ret_entry)) {
        volume = journal_older(volume);
    }
    if (volume != NULL && ret_entry->is_patch) {
        ret_entry->value = patch_chain_value(&volume->generation, ret_entry, scratch);
    }
    return volume != NULL;
}

/* ---- flushing ---- */

static struct journal_volume *oldest(const struct journal *journal) {
    struct journal_volume *volume = journal_newest(journal);
    while (volume != NULL && journal_older(volume) != NULL) {
        volume = journal_older(volume);
    }
    return volume;
}

struct journal_volume *journal_oldest_full(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    struct journal_volume *volume = oldest(journal);
    volume = volume != NULL && atomic_load(&volume->is_ended) ? volume : NULL;
    pthread_mutex_unlock(&journal->mutex);
    return volume;
}

struct journal_volume *journal_next_full(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    while (journal->waiting == (is_holding(journal) ? journal->held : 0) && !journal->is_closing) {
        bool has_to_free =
            journal->spare != NULL || journal->unwanted != NULL || journal->buried != NULL || journal->held > 0;
        struct instant idle = has_to_free ? instant_after_ms(instant_now(), SPARE_MS) : (struct instant){0};
        if (!condition_wait(&journal->changed, &journal->mutex, idle)) {
            sweep(journal);
            free_spares(journal);
        }
    }
    pthread_mutex_unlock(&journal->mutex);
    return journal_oldest_full(journal);
}

/* The mutex is held. */
static bool is_oldest_awaited(const struct journal *journal) {
    return journal->waiting - journal->held > 1 || journal->drains > 0;
}

uint64_t journal_leisure_ms(struct journal *journal, const struct journal_volume *volume) {
    pthread_mutex_lock(&journal->mutex);
    const bool is_oversized = volume->generation.capacity > journal->options.volume_bytes;
    uint64_t ms =
        is_oldest_awaited(journal) || is_oversized || journal->is_closing ? 0 : volume->filled_ms / LEISURE_PART;
    pthread_mutex_unlock(&journal->mutex);
    return ms < LEISURE_LEAST_MS ? 0 : ms < LEISURE_MOST_MS ? ms : LEISURE_MOST_MS;
}

/* The file first, and durably: once the next volume's records are in tables, what this one has must not come back. */
static int remove_file(const struct journal *journal, const struct journal_volume *volume) {
    char path[JOURNAL_FILE_PATH_BYTES];
    journal_file_path(path, journal->path, volume->name, "");
    return unlink(path) != 0 && errno != ENOENT ? errno : journal_sync_folder(journal->path);
}

int journal_retire(struct journal *journal, struct journal_volume *volume, struct pace *pace) {
    int error = remove_file(journal, volume);
    if (error != 0) {
        return error;
    }
    pthread_mutex_lock(&journal->mutex);
    pthread_mutex_lock(&journal->sync_mutex);
    ENSURE(oldest(journal) == volume);
    struct journal_volume *newer = journal_newest(journal);
    while (newer != volume && journal_older(newer) != volume) {
        newer = journal_older(newer);
    }
    if (newer == volume) {
        atomic_store(&journal->newest, NULL);
    } else {
        atomic_store(&newer->older, NULL);
    }
    pthread_mutex_unlock(&journal->sync_mutex);
    atomic_fetch_sub(&journal->memory_bytes, volume->generation.bytes);
    atomic_fetch_sub(&journal->oversized_bytes, volume->oversized_bytes);
    volume->buried_at = atomic_fetch_add(&journal->epoch, 1) + 1;
    pthread_mutex_unlock(&journal->mutex);

    journal_volume_close(volume, pace);

    pthread_mutex_lock(&journal->mutex);
    pile_push(&journal->buried, volume);
    journal->waiting--;
    journal->held = journal->held < journal->waiting ? journal->held : journal->waiting;
    sweep(journal);
    pthread_cond_broadcast(&journal->changed);
    pthread_mutex_unlock(&journal->mutex);
    return 0;
}

void journal_free_retired(struct journal *journal, struct pace *pace) {
    enum { LOOKS_MOST = 100 };
    pthread_mutex_lock(&journal->mutex);
    sweep(journal);
    for (int look = 0; look < LOOKS_MOST && journal->buried != NULL && !journal->is_closing; look++) {
        (void)condition_wait(&journal->changed, &journal->mutex, instant_after_ms(instant_now(), 1));
        sweep(journal);
    }
    free_unwanted(journal, pace);
    pthread_mutex_unlock(&journal->mutex);
}

bool journal_drain(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    end_newest(journal); /* under the same lock: a volume that a writer began in between would never be ended */
    uint64_t last = journal->last_number;
    struct journal_volume *volume = oldest(journal);
    journal->drains++;
    while (volume != NULL && volume->number <= last && !atomic_load(&journal->gives_up)) {
        pthread_cond_wait(&journal->changed, &journal->mutex);
        volume = oldest(journal);
    }
    journal->drains--;
    bool is_drained = volume == NULL || volume->number > last;
    pthread_mutex_unlock(&journal->mutex);
    return is_drained;
}

uint64_t journal_last_number(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    const uint64_t number = journal->last_number;
    pthread_mutex_unlock(&journal->mutex);
    return number;
}

bool journal_has_flushed(struct journal *journal, uint64_t number) {
    pthread_mutex_lock(&journal->mutex);
    const bool has_flushed = oldest(journal) == NULL || oldest(journal)->number > number;
    pthread_mutex_unlock(&journal->mutex);
    return has_flushed;
}

void journal_set_stuck(struct journal *journal, bool is_stuck) {
    pthread_mutex_lock(&journal->mutex);
    if (is_stuck != (journal->stuck_limit != 0)) {
        journal->stuck_limit = is_stuck ? journal->waiting + journal->options.waiting_most : 0;
        pthread_cond_broadcast(&journal->changed);
    }
    pthread_mutex_unlock(&journal->mutex);
}

void journal_begin_close(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    journal->is_closing = true;
    pthread_cond_broadcast(&journal->changed);
    pthread_mutex_unlock(&journal->mutex);
}

void journal_give_up(struct journal *journal) {
    pthread_mutex_lock(&journal->mutex);
    atomic_store(&journal->gives_up, true);
    pthread_cond_broadcast(&journal->changed);
    pthread_mutex_unlock(&journal->mutex);
}
