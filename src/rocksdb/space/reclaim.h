/* Gives back the space of garbage. RocksDB compacts according to the sizes of its levels, so it cannot tell that a few
 * small deletions hide most of the data.
 *
 * One thread keeps the estimate up to date (garbage.h) and applies the rule (plan.h). A collection (collection.h) can
 * take hours, and so runs on a second thread. */
#ifndef GRAMME_ROCKSDB_SPACE_RECLAIM_H
#define GRAMME_ROCKSDB_SPACE_RECLAIM_H

#include "rocksdb/space/plan.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

struct reclaim {
    bool has_started;
    pthread_t surveyor;
    sem_t ticks;
    atomic_bool stops;
    atomic_uint_fast64_t garbage_bytes;

    /* Only the surveyor uses the rest, except that the collector has the last four fields while it runs. */
    struct store_files files[LEAF_FAMILY_COUNT];
    uint64_t surveyed_version; /* of RocksDB's lists of files */
    uint64_t log_position;     /* at the last survey */
    uint64_t measured_log_position;
    uint64_t recent_bytes;   /* about what the WAL took during the last few surveys */
    uint32_t steady_surveys; /* since the garbage last grew */
    uint64_t surveys;
    uint64_t errors_answered; /* RocksDB's failed jobs before the last forced collection */
    bool has_collector;
    atomic_bool collector_has_ended;
    pthread_t collector;
    enum leaf_family family;
    struct collection_terms terms;
    bool has_succeeded; /* any collection, since the store was opened */
    struct instant retry_at[LEAF_FAMILY_COUNT];
};

/* Cancels a collection, and waits for both threads. */
void rocksdb_leaf_stop_reclaiming(struct rocksdb_leaf *leaf);
/* Whether the store is closing, or RocksDB can no longer write. */
bool rocksdb_leaf_stops_reclaiming(const struct rocksdb_leaf *leaf);

#endif
