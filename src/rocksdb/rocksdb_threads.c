#include "rocksdb/internal.h"
#include "rocksdb/room.h"

#include <errno.h>
#include <time.h>

/* What a frame may grow to before it is written: merging more saves nothing and delays those that wait in front. And
 * what a shard's thread writes itself, rather than wake another. */
enum {
    GROUP_BYTES_MOST = 4 * 1024 * 1024,
    INLINE_BYTES_MOST = 256 * 1024,
    READS_AT_ONCE = 16,
    SHARED_SCAN_BYTES = 64 * 1024, /* scans share an iterator and are completed together, up to these two limits */
    SHARED_SCAN_MS = 1,
    SYNC_SPREAD_PART = 4, /* of the interval: it may be shorter by so much */
    SYNC_STUCK_MS = 2000,
    SCANS_ALONE_MS = 10000,
    GATHER_LEAST_US = 50, /* a sleep takes longer */
    GATHER_MOST_US = 500,
};

static struct rocksdb_work *work_of(struct work_item *item) {
    return (struct rocksdb_work *)(void *)item;
}

static void sync_begins(struct rocksdb_leaf *leaf) {
    atomic_store_explicit(&leaf->sync_began_ns, instant_now().ns, memory_order_relaxed);
}

static void sync_ends(struct rocksdb_leaf *leaf) {
    uint64_t now_ns = instant_now().ns;
    uint64_t took_ns = now_ns - atomic_exchange_explicit(&leaf->sync_began_ns, 0, memory_order_relaxed);
    atomic_store_explicit(&leaf->sync_ended_ns, now_ns, memory_order_relaxed);
    uint64_t least_ns = took_ns;
    memmove(leaf->sync_ns + 1, leaf->sync_ns, sizeof(leaf->sync_ns) - sizeof(leaf->sync_ns[0]));
    leaf->sync_ns[0] = took_ns;
    for (size_t i = 1; i < SYNCS_REMEMBERED; i++) {
        least_ns = leaf->sync_ns[i] < least_ns ? leaf->sync_ns[i] : least_ns;
    }
    atomic_store_explicit(&leaf->sync_delay_ns, least_ns, memory_order_relaxed);
}

/* ---- the syncer: durability `interval`, and syncs that ports ask for ---- */

/* All owners of a key are told to write it at the same time, and a write may have to wait for a sync. So they don't
 * sync at the same time: two of three are then always free to answer. */
static uint64_t sync_delay_ms(struct rocksdb_leaf *leaf) {
    uint64_t most = leaf->options.sync_interval_ms;
    return most - rng_below(&leaf->sync_rng, most / SYNC_SPREAD_PART + 1);
}

static void note_due(struct rocksdb_leaf *leaf) {
    if (atomic_load_explicit(&leaf->sync_due_ns, memory_order_relaxed) == 0) {
        pthread_mutex_lock(&leaf->due_mutex);
        atomic_store(&leaf->sync_due_ns, instant_after_ms(instant_now(), sync_delay_ms(leaf)).ns);
        pthread_cond_signal(&leaf->sync_asked);
        pthread_mutex_unlock(&leaf->due_mutex);
    }
}

bool rocksdb_leaf_sync(struct rocksdb_leaf *leaf) {
    bool is_proved = true;
    pthread_mutex_lock(&leaf->sync_mutex);
    if (!atomic_load(&leaf->failed) && journal_lags(&leaf->journal)) {
        sync_begins(leaf);
        int error = journal_sync(&leaf->journal);
        int proof_error = error != 0 ? 0 : journal_prove(&leaf->journal);
        sync_ends(leaf);
        atomic_fetch_add_explicit(&leaf->syncs, 1, memory_order_relaxed);
        is_proved = !room_is_exhausted(proof_error);
        error = error == 0 && is_proved ? proof_error : error;
        if (error != 0) {
            rocksdb_leaf_fail_by(leaf, "cannot sync the WAL", error);
        }
    }
    pthread_mutex_unlock(&leaf->sync_mutex);
    return is_proved;
}

static void sync_when_there_is_room(struct rocksdb_leaf *leaf) {
    bool lacks_room = !rocksdb_leaf_sync(leaf);
    while (lacks_room && !atomic_load(&leaf->gives_up)) {
        atomic_store(&leaf->lacks_room, true);
        room_pause();
        lacks_room = !rocksdb_leaf_sync(leaf);
        atomic_store(&leaf->lacks_room, lacks_room);
    }
    if (lacks_room) {
        rocksdb_leaf_fail_by(leaf, "cannot write to the WAL", ENOSPC); /* a power failure could still take it */
    }
}

void rocksdb_complete_all(struct work_list *list, bool has_failed) {
    for (struct work_item *item = work_list_take(list); item != NULL; item = work_list_take(list)) {
        work_of(item)->status = has_failed ? LEAF_FAILED : LEAF_DONE;
        rocksdb_port_complete(work_of(item));
    }
}

void rocksdb_leaf_ask_syncer(struct rocksdb_leaf *leaf, struct rocksdb_work *work) {
    pthread_mutex_lock(&leaf->due_mutex);
    work_list_push(&leaf->syncs_wanted, &work->item);
    pthread_cond_signal(&leaf->sync_asked);
    pthread_mutex_unlock(&leaf->due_mutex);
}

static void wait_until_due(struct rocksdb_leaf *leaf) {
    uint64_t due_ns = atomic_load(&leaf->sync_due_ns);
    while (!leaf->syncer_ends && leaf->syncs_wanted.first == NULL && (due_ns == 0 || instant_now().ns < due_ns)) {
        (void)condition_wait(&leaf->sync_asked, &leaf->due_mutex, (struct instant){due_ns});
        due_ns = atomic_load(&leaf->sync_due_ns);
    }
}

void *rocksdb_syncer_main(void *self) {
    struct rocksdb_leaf *leaf = self;
    bool ends = false;
    while (!ends) {
        pthread_mutex_lock(&leaf->due_mutex);
        wait_until_due(leaf);
        atomic_store(&leaf->sync_due_ns, 0); /* before the sync: what comes meanwhile has a time of its own */
        ends = leaf->syncer_ends;
        struct work_list wanted = leaf->syncs_wanted;
        leaf->syncs_wanted = (struct work_list){NULL, NULL};
        pthread_mutex_unlock(&leaf->due_mutex);
        if (wanted.first != NULL) {
            sync_when_there_is_room(leaf);
            rocksdb_complete_all(&wanted, atomic_load(&leaf->failed));
        } else if (!rocksdb_leaf_sync(leaf)) {
            note_due(leaf);
        }
    }
    return NULL;
}

void rocksdb_leaf_end_syncer(struct rocksdb_leaf *leaf) {
    pthread_mutex_lock(&leaf->due_mutex);
    leaf->syncer_ends = true;
    pthread_cond_signal(&leaf->sync_asked);
    pthread_mutex_unlock(&leaf->due_mutex);
}

/* ---- writing ---- */

/* Batches that go down as one frame. */
struct group {
    struct work_list list;
    size_t bytes;
    uint32_t records;
    enum durability strongest;
};

static int write_frame(struct rocksdb_leaf *leaf, const struct group *group) {
    int error = journal_append_begin(&leaf->journal, group->bytes, group->records, true);
    if (error == 0) {
        for (struct work_item *item = group->list.first; item != NULL; item = item->next) {
            journal_append(&leaf->journal, &work_of(item)->batch);
        }
        error = journal_append_end(&leaf->journal, group->strongest == DURABILITY_SYNC);
    }
    return error;
}

/* Where there is no room nothing was written, and it is tried again until there is some. */
static int write_when_there_is_room(struct rocksdb_leaf *leaf, const struct group *group) {
    int error = write_frame(leaf, group);
    while (room_is_exhausted(error) && !atomic_load(&leaf->gives_up)) {
        atomic_store(&leaf->lacks_room, true);
        room_pause();
        error = write_frame(leaf, group);
    }
    atomic_store(&leaf->lacks_room, room_is_exhausted(error));
    return error;
}

/* A disk that has stopped syncing must not go on acknowledging: a power failure would take all of those writes. */
static void wait_for_stuck_sync(struct rocksdb_leaf *leaf) {
    struct instant began = {atomic_load_explicit(&leaf->sync_began_ns, memory_order_relaxed)};
    if (began.ns != 0 && instant_now().ns > instant_after_ms(began, SYNC_STUCK_MS).ns) {
        pthread_mutex_lock(&leaf->sync_mutex);
        pthread_mutex_unlock(&leaf->sync_mutex);
    }
}

static void write_group(struct rocksdb_leaf *leaf, const struct group *group) {
    bool syncs = group->strongest == DURABILITY_SYNC;
    if (group->records > 0) {
        int error = write_when_there_is_room(leaf, group);
        atomic_fetch_add_explicit(&leaf->groups, 1, memory_order_relaxed);
        if (error != 0) {
            rocksdb_leaf_fail_by(leaf, "cannot write to the WAL", error);
            return;
        }
    }
    if (syncs) {
        sync_when_there_is_room(leaf);
    } else if (group->strongest == DURABILITY_INTERVAL && group->records > 0) {
        note_due(leaf);
        wait_for_stuck_sync(leaf);
    }
}

/* One group of the batches in front: writes it, and answers those who wait for it. */
static void write_some(struct rocksdb_leaf *leaf, struct work_list *list) {
    struct group group = {.strongest = DURABILITY_NONE};
    bool failed = atomic_load(&leaf->failed);
    while (list->first != NULL && group.bytes < GROUP_BYTES_MOST) {
        struct work_item *item = work_list_take(list);
        const struct rocksdb_work *work = work_of(item);
        group.bytes += buffer_size(&work->batch.entries);
        group.records += work->batch.count;
        group.strongest = work->durability < group.strongest ? work->durability : group.strongest;
        work_list_push(&group.list, item);
    }
    if (!failed) {
        write_group(leaf, &group);
        failed = atomic_load(&leaf->failed);
    }
    rocksdb_complete_all(&group.list, failed);
}

static bool has_to_sync(const struct work_list *list) {
    bool has_to_sync = false;
    for (struct work_item *item = list->first; item != NULL && !has_to_sync; item = item->next) {
        has_to_sync = work_of(item)->durability == DURABILITY_SYNC;
    }
    return has_to_sync;
}

/* Most of what a synced write costs is the sync, for the processor too. So where writes come while one is under way the
 * next begins about as long after it as it took, with what has come until then: fewer syncs for as many writes, and
 * those who wait are answered sooner, since neither disk nor processor is kept busy. */
static void gather(struct rocksdb_leaf *leaf, struct work_list *list) {
    uint64_t usual_ns = atomic_load_explicit(&leaf->sync_delay_ns, memory_order_relaxed);
    uint64_t most_ns = GATHER_MOST_US * NS_PER_US;
    uint64_t until_ns =
        atomic_load_explicit(&leaf->sync_ended_ns, memory_order_relaxed) + (usual_ns < most_ns ? usual_ns : most_ns);
    if (until_ns < instant_now().ns + GATHER_LEAST_US * NS_PER_US) {
        return;
    }
    struct timespec until = {(time_t)(until_ns / NS_PER_S), (long)(until_ns % NS_PER_S)};
    struct work_list more;
    (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    if (work_queue_take(&leaf->writes, (struct instant){until_ns}, SIZE_MAX, &more)) {
        list->last->next = more.first;
        list->last = more.last;
    }
}

/* False: no more is to come. */
static bool take_writes(struct rocksdb_leaf *leaf, struct work_list *ret_list) {
    const struct instant at_once = {1};
    if (!work_queue_take(&leaf->writes, at_once, SIZE_MAX, ret_list)) {
        return work_queue_take(&leaf->writes, (struct instant){0}, SIZE_MAX, ret_list);
    }
    if (has_to_sync(ret_list)) {
        gather(leaf, ret_list);
    }
    return true;
}

void *rocksdb_writer_main(void *self) {
    struct rocksdb_leaf *leaf = self;
    struct work_list list;
    while (take_writes(leaf, &list)) {
        while (list.first != NULL) {
            write_some(leaf, &list);
        }
    }
    return NULL;
}

/* Not beside a sync: the write could wait for that. */
bool rocksdb_leaf_write_inline(struct rocksdb_leaf *leaf, const struct leaf_batch *batch, enum durability durability) {
    size_t bytes = buffer_size(&batch->entries);
    if (durability == DURABILITY_SYNC || batch->count == 0 || bytes > INLINE_BYTES_MOST || atomic_load(&leaf->failed) ||
        atomic_load_explicit(&leaf->sync_began_ns, memory_order_relaxed) != 0 ||
        journal_append_begin(&leaf->journal, bytes, batch->count, false) != 0) {
        return false;
    }
    journal_append(&leaf->journal, batch);
    if (journal_append_end(&leaf->journal, false) != 0) {
        return false;
    }
    atomic_fetch_add_explicit(&leaf->groups, 1, memory_order_relaxed);
    if (durability == DURABILITY_INTERVAL) {
        note_due(leaf);
    }
    return true;
}

/* ---- reading ---- */

/* Each shard copies a large result a few times, so the shards must take turns. The wait is limited, because one shard
 * that stands still must not stop the reads of all others. */
static void await_memory(struct rocksdb_leaf *leaf) {
    enum { WAIT_MS_MAX = 500 };
    const struct timespec pause = {.tv_nsec = NS_PER_MS};
    for (int ms = 0; ms < WAIT_MS_MAX && atomic_load(&leaf->large_result_bytes) > leaf->options.read_memory_bytes;
         ms++) {
        (void)nanosleep(&pause, NULL);
    }
}

/* An iterator holds two values besides its page, so scans take turns while they meet values that fill the whole memory
 * for results. Returns whether this one has the turn. */
static bool begin_scan(struct rocksdb_leaf *leaf) {
    const struct timespec pause = {.tv_nsec = NS_PER_MS};
    const bool is_alone = instant_now().ns < atomic_load(&leaf->scans_alone_until_ns);
    while (is_alone && atomic_exchange(&leaf->has_lone_scan, true)) {
        (void)nanosleep(&pause, NULL);
    }
    await_memory(leaf);
    return is_alone;
}

/* NULL if none comes by the deadline, or the queue has stopped. */
static struct rocksdb_work *take_scan(struct rocksdb_leaf *leaf, struct instant deadline) {
    struct work_list list;
    return work_queue_take(&leaf->scans, deadline, 1, &list) ? work_of(work_list_take(&list)) : NULL;
}

/* Runs the scan, and those that wait behind it for as long as they are small and quick. A listing scans many small
 * partitions, and an iterator and a wake-up for each would cost more than their records. Returns a scan that was taken
 * but needs another iterator, or NULL. */
static struct rocksdb_work *run_scans(struct rocksdb_leaf *leaf, struct rocksdb_work *work) {
    const bool is_alone = begin_scan(leaf);
    const struct instant began = instant_now();
    const uint64_t last_number = atomic_load(&leaf->last_scan_number); /* later scans must see later writes */
    struct work_list done = {NULL, NULL};
    struct leaf_scanner scanner;
    size_t bytes = 0;
    ENSURE(work->scan_number <= last_number);
    leaf_scanner_open(&scanner, leaf, work->family);
    while (work != NULL && work->scan_number <= last_number && work->family == scanner.family) {
        work->status =
            leaf_scanner_read(&scanner, buffer_view(&work->key), buffer_view(&work->to), leaf_run_visit, &work->run);
        work_list_push(&done, &work->item);
        bytes += buffer_size(&work->run.entries.entries);
        const bool goes_on = work->status == LEAF_DONE && bytes < SHARED_SCAN_BYTES &&
                             instant_now().ns < instant_after_ms(began, SHARED_SCAN_MS).ns;
        work = goes_on ? take_scan(leaf, began) : NULL;
    }
    leaf_scanner_close(&scanner);
    if (leaf->options.read_memory_bytes != 0 && bytes > leaf->options.read_memory_bytes) {
        atomic_store(&leaf->scans_alone_until_ns, instant_after_ms(instant_now(), SCANS_ALONE_MS).ns);
    }
    for (struct work_item *item; (item = work_list_take(&done)) != NULL;) {
        rocksdb_port_complete(work_of(item));
    }
    if (is_alone) {
        atomic_store(&leaf->has_lone_scan, false);
    }
    return work;
}

void *rocksdb_scanner_main(void *self) {
    for (struct rocksdb_work *work; (work = take_scan(self, (struct instant){0})) != NULL;) {
        while (work != NULL) {
            work = run_scans(self, work);
        }
    }
    return NULL;
}

void *rocksdb_reader_main(void *self) {
    struct rocksdb_leaf *leaf = self;
    struct work_list list;
    while (work_queue_take(&leaf->reads, (struct instant){0}, READS_AT_ONCE, &list)) {
        for (struct work_item *item = work_list_take(&list); item != NULL; item = work_list_take(&list)) {
            struct rocksdb_work *work = work_of(item);
            if (!rocksdb_port_postpones(work)) {
                await_memory(leaf);
                work->status = rocksdb_leaf_get(leaf, work->family, buffer_view(&work->key), &work->value);
                rocksdb_port_complete(work);
            }
        }
    }
    return NULL;
}
