#include "rocksdb/space/reclaim.h"

#include "base/numbers.h"
#include "rocksdb/flush.h"
#include "rocksdb/room.h"
#include "rocksdb/space/collection.h"
#include "rocksdb/space/compaction.h"
#include "rocksdb/space/leftovers.h"
#include "rocksdb/space/rebuild.h"

/* The bytes that a collection may write for each byte that it frees. */
enum { PRICE_WHILE_GROWING = 4, PRICE_WHEN_STEADY = 16, PRICE_WHEN_FULL = 64 };

enum {
    GAIN_MIN_BYTES = 4 * 1024 * 1024,
    GAIN_MIN_BYTES_WHEN_SHORT = 256 * 1024,
    STEADY_SURVEYS = 10,
    RECENT_SURVEYS = 4,
    SAMPLING_MS_PER_TICK = 200,
    FILES_PER_TICK = 1000, /* listing the files holds RocksDB's mutex, so a large store is surveyed less often */
    RETRY_MS = 2000,
    ERRORS_TO_FORCE = 3, /* RocksDB would retry a compaction that is too large for ever; a collection splits it */
};

bool rocksdb_leaf_stops_reclaiming(const struct rocksdb_leaf *leaf) {
    return atomic_load(&leaf->reclaim.stops) || atomic_load(&leaf->must_reopen) || atomic_load(&leaf->failed);
}

/* A collection that achieves nothing is followed by a pause that is several times as long. */
static void *collector_main(void *self) {
    enum { PAUSE_FACTOR = 4 };
    struct rocksdb_leaf *leaf = self;
    struct reclaim *reclaim = &leaf->reclaim;
    const struct instant began = instant_now();
    if (collection_run(leaf, reclaim->family, reclaim->terms)) {
        reclaim->has_succeeded = true;
    } else {
        const struct instant now = instant_now();
        reclaim->retry_at[reclaim->family] =
            instant_after_ms(now, RETRY_MS + PAUSE_FACTOR * (now.ns - began.ns) / NS_PER_MS);
    }
    atomic_store(&reclaim->collector_has_ended, true);
    return NULL;
}

/* Under fast writes, RocksDB's next compaction of level 0 is only seconds away, and removes as much garbage for less.
 */
static struct collection_terms current_terms(struct rocksdb_leaf *leaf) {
    const struct reclaim *reclaim = &leaf->reclaim;
    const enum space_level level = rocksdb_leaf_space(leaf).level;
    if (level > SPACE_AMPLE) {
        return (struct collection_terms){.price = level >= SPACE_FULL ? PRICE_WHEN_FULL : PRICE_WHEN_STEADY,
                                         .gain_min_bytes = GAIN_MIN_BYTES_WHEN_SHORT};
    }
    return (struct collection_terms){
        .price = reclaim->steady_surveys >= STEADY_SURVEYS ? PRICE_WHEN_STEADY : PRICE_WHILE_GROWING,
        .gain_min_bytes = max_u64(GAIN_MIN_BYTES, min_u64(reclaim->recent_bytes, compaction_usual_bytes(leaf) / 2))};
}

/* The families take turns. If there is no thread to be had, the next survey tries again. */
static void start_collection(struct rocksdb_leaf *leaf) {
    struct reclaim *reclaim = &leaf->reclaim;
    struct collection_plan plan;
    const uint64_t errors = rocksdb_leaf_error_count(leaf);
    reclaim->terms = current_terms(leaf);
    for (int turn = 0; turn < LEAF_FAMILY_COUNT && !reclaim->has_collector; turn++) {
        reclaim->family = (enum leaf_family)((reclaim->family + 1) % LEAF_FAMILY_COUNT);
        reclaim->terms.is_forced =
            (reclaim->family == LEAF_OBJECTS && errors >= reclaim->errors_answered + ERRORS_TO_FORCE) ||
            rebuild_is_useful(leaf, &reclaim->files[reclaim->family]);
        reclaim->has_collector = instant_now().ns >= reclaim->retry_at[reclaim->family].ns &&
                                 collection_plan_make(&reclaim->files[reclaim->family], reclaim->terms, &plan) &&
                                 pthread_create(&reclaim->collector, NULL, collector_main, leaf) == 0;
    }
    if (reclaim->has_collector && reclaim->terms.is_forced) {
        reclaim->errors_answered = errors;
    }
}

/* Returns whether there was anything new. */
static bool survey_files(struct rocksdb_leaf *leaf, struct instant deadline) {
    struct reclaim *reclaim = &leaf->reclaim;
    const uint64_t version = rocksdb_leaf_sum(leaf, "rocksdb.current-super-version-number");
    bool has_news = false;
    for (int family = LEAF_FAMILY_COUNT - 1; family >= 0; family--) {
        if (version != reclaim->surveyed_version) {
            store_files_release(&reclaim->files[family]);
            store_files_init(&reclaim->files[family], leaf, (enum leaf_family)family);
            garbage_set_files(&leaf->garbage, &reclaim->files[family]);
        }
        has_news = garbage_survey(leaf, (enum leaf_family)family, deadline) || has_news;
    }
    reclaim->surveyed_version = version;
    return has_news;
}

/* A WAL segment can hold garbage too. That is worth measuring only in a small store, once the segment has stopped
 * filling. */
static bool is_worth_flushing(struct rocksdb_leaf *leaf, const struct journal_volume *segment) {
    struct reclaim *reclaim = &leaf->reclaim;
    const struct collection_terms terms = current_terms(leaf);
    const uint64_t bytes = atomic_load(&segment->written);
    if (bytes <= terms.gain_min_bytes || reclaim->recent_bytes * RECENT_SURVEYS > bytes / PRICE_WHEN_STEADY ||
        reclaim->log_position == reclaim->measured_log_position || reclaim->surveys % RECENT_SURVEYS != 0 ||
        bytes * terms.price < rocksdb_leaf_file_bytes(leaf)) {
        return false;
    }
    reclaim->measured_log_position = reclaim->log_position;
    return flush_table_bytes(segment) < bytes - terms.gain_min_bytes;
}

/* Deletions are small, and may stay in the open segment for a long time. */
static void survey_log(struct rocksdb_leaf *leaf, bool has_news) {
    struct journal_reader reader = {.epoch = 0};
    journal_reader_join(&leaf->journal, &reader);
    journal_look(&leaf->journal, &reader);
    const struct journal_volume *segment = journal_newest(&leaf->journal);
    if (atomic_load(&leaf->flush_lacks_room)) {
        for (; segment != NULL; segment = journal_older(segment)) {
            garbage_note_unflushed(&leaf->garbage, &segment->generation, true);
        }
    } else if (segment != NULL && !atomic_load(&segment->is_ended)) {
        if (has_news) {
            garbage_note_unflushed(&leaf->garbage, &segment->generation, false);
        }
        if (is_worth_flushing(leaf, segment)) {
            journal_end_volume(&leaf->journal);
        }
    }
    journal_reader_leave(&leaf->journal, &reader);
}

static void survey(struct rocksdb_leaf *leaf, uint64_t ticks) {
    struct reclaim *reclaim = &leaf->reclaim;
    if (atomic_exchange(&reclaim->collector_has_ended, false)) {
        pthread_join(reclaim->collector, NULL);
        reclaim->has_collector = false;
        reclaim->steady_surveys = 0;
    }
    const uint64_t appended = atomic_load(&leaf->journal.appended_bytes) - reclaim->log_position;
    reclaim->recent_bytes += appended - reclaim->recent_bytes / RECENT_SURVEYS;
    reclaim->log_position += appended;
    reclaim->surveys++;
    if (atomic_load(&leaf->lacks_room) && room_for_tables(leaf) == 0) {
        leftovers_delete_summaries(leaf->path);
    }
    const bool has_news = survey_files(leaf, instant_after_ms(instant_now(), ticks * SAMPLING_MS_PER_TICK));
    survey_log(leaf, has_news || appended > 0);
    uint64_t garbage = 0;
    for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
        garbage += garbage_estimate(&leaf->garbage, &reclaim->files[family]);
    }
    const bool is_steady = atomic_exchange(&reclaim->garbage_bytes, garbage) >= garbage;
    reclaim->steady_surveys = is_steady ? reclaim->steady_surveys + 1 : 0;
    if (!reclaim->has_collector) {
        start_collection(leaf);
    }
}

static void *surveyor_main(void *self) {
    struct rocksdb_leaf *leaf = self;
    struct reclaim *reclaim = &leaf->reclaim;
    for (uint64_t ticks = 1; !rocksdb_leaf_stops_reclaiming(leaf); ticks++) {
        if (ticks > reclaim->files[LEAF_OBJECTS].count / FILES_PER_TICK) {
            survey(leaf, ticks);
            ticks = 0;
        }
        (void)sem_wait(&reclaim->ticks);
    }
    if (reclaim->has_collector) {
        pthread_join(reclaim->collector, NULL);
    }
    for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
        store_files_release(&reclaim->files[family]);
    }
    return NULL;
}

void rocksdb_leaf_stop_reclaiming(struct rocksdb_leaf *leaf) {
    struct reclaim *reclaim = &leaf->reclaim;
    if (reclaim->has_started) {
        atomic_store(&reclaim->stops, true);
        sem_post(&reclaim->ticks);
        rocksdb_disable_manual_compaction(leaf->database);
        pthread_join(reclaim->surveyor, NULL);
        sem_destroy(&reclaim->ticks);
    }
}

void rocksdb_leaf_reclaim_space(struct rocksdb_leaf *leaf) {
    struct reclaim *reclaim = &leaf->reclaim;
    snapshots_close_idle(&leaf->snapshots);
    staged_checkpoint_delete_if_idle(leaf);
    flush_halt_if_there_is_room(leaf); /* a move may be waiting for that, with no WAL segment to flush */
    if (reclaim->has_started) {
        (void)sem_trywait(&reclaim->ticks); /* ticks do not pile up during a slow survey */
        sem_post(&reclaim->ticks);
    } else {
        sem_init(&reclaim->ticks, 0, 0);
        rocksdb_leaf_start_thread(&reclaim->surveyor, surveyor_main, leaf, "gramme-reclaim");
        reclaim->has_started = true;
    }
}
