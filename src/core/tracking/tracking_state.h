/* A shard's state for client-side caching. It is allocated on first use. */
#ifndef GRAMME_CORE_TRACKING_TRACKING_STATE_H
#define GRAMME_CORE_TRACKING_TRACKING_STATE_H

#include "shared/shard_state.h"

/* The end that serves a stream waits longer, so that a redirection has stopped before its target is flushed. */
enum { STREAM_PING_MS = 500, STREAM_SILENCE_MS = 3000, WATCHER_SILENCE_MS = 2 * STREAM_SILENCE_MS };

/* streams.h */
struct tracking_streams {
    struct map by_destination;
    struct pool pool;
    uint64_t last_serial;
    uint64_t failures;
    uint32_t subscribed_regions; /* at the last tick */
};

/* watchers.h */
struct tracking_watchers {
    struct map by_stream;
    struct list closed; /* whose watches are freed a little at a time */
    struct map watches; /* by the hash of their key */
    struct list *by_partition;
    struct list ending; /* watches that fire a batch at a time, although their keys may not have changed */
    struct prefix_table prefixes;
    struct pool pool;
    struct pool watch_pool;
    struct pool prefix_pool;
    uint64_t last_report;
    uint32_t reachable;       /* members of this region, at the last tick */
    uint64_t clock_lag_ms;    /* of the member whose clock is furthest behind */
    int64_t fastest_clock_ms; /* clocks_fastest_offset_ms() at the last tick */
};

/* changes.h */
struct tracking_changes {
    struct map by_key;
    struct list writes; /* oldest first */
    struct timers timers;
    struct pool pool;
    size_t bytes;
};

/* expiries.h */
struct tracking_expiries {
    struct map by_key;
    struct timers timers;
    struct pool pool;
    struct blobs names;
};

struct tracking {
    struct alarm alarm;
    struct partition path;        /* chooses the connection to each peer */
    struct buffer loopback;       /* messages from this shard to itself */
    struct buffer syncs;          /* oldest first */
    size_t new_syncs;             /* the last ones, which have no ticket yet */
    uint64_t last_ticket;         /* orders syncs, and the requests and changes that they wait for */
    struct instant next_batch_at; /* of lost and ending watches; 0: there are none */
    uint32_t flushes_seen;
    bool is_stopped;
    struct tracking_streams streams;
    struct tracking_watchers watchers;
    struct tracking_changes changes;
    struct tracking_expiries expiries;
};

static inline void caches_flush(const struct shard *shard, unsigned scopes) {
    shard->listeners.cache->flush(shard->listeners.cache->self, scopes);
}

/* NULL if no client has subscribed to a prefix. */
static inline const struct prefix_table *caches_prefixes(const struct shard *shard) {
    return shard->listeners.cache->prefixes(shard->listeners.cache->self);
}

/* A replica that refuses writes would not notice that its keys change. */
static inline bool shard_can_watch(const struct shard *shard) {
    return !shard->has_failed_store && !shard->load.memory_is_short && !load_disk_is_full(&shard->load);
}

#endif
