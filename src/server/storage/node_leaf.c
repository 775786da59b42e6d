#include "server/storage/node_leaf.h"

#include "base/ensure.h"
#include "base/heap.h"
#include "rocksdb/backup/pinned_files.h"
#include "rocksdb/rocksdb_leaf.h"
#include "rocksdb/scrub/scrub.h"
#include "server/config/discovery.h"
#include "server/storage/folder.h"
#include "server/logging/log.h"
#include "store/memory_engine.h"
#include "server/system/clock.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    START_AGAIN_MS = 30 * 1000,
    COMPACTION_DELAY_MS = 60 * 1000, /* after a start, the disk is needed for catching up and for filling the cache */
};

struct waker {
    void (*wake)(void *self, uint32_t shard);
    void *self;
    uint32_t shard;
};

struct node_leaf {
    uint32_t shard_count;
    struct leaf_port *ports[LIMIT_SHARDS];
    struct waker wakers[LIMIT_SHARDS];
    struct rocksdb_leaf *rocksdb; /* or else */
    struct memory_engine *memory[LIMIT_SHARDS];
    struct rocksdb_leaf_options options;
    uint32_t looks; /* calls of node_leaf_look() */
    atomic_bool has_scrub_finding;
    _Atomic size_t reported_backlog_bytes;
    int64_t opened_ms;
    enum node_leaf_state state_told;
};

static void wake_port(void *self) {
    const struct waker *waker = self;
    waker->wake(waker->self, waker->shard);
}

/* A write buffer is two WAL segments, and at most five segments are in memory. Held segments come on top of those,
 * and take at most a sixth of the limit. */
static struct rocksdb_leaf_options options_within(uint64_t memory_limit) {
    struct rocksdb_leaf_options options = rocksdb_leaf_defaults();
    options.writes_inline = true;
    options.defers_compactions = true;
    if (memory_limit == 0) {
        return options;
    }
    if (memory_limit / 16 < options.write_buffer_bytes) {
        options.write_buffer_bytes = memory_limit / 16;
    }
    options.wal_memory_bytes = memory_limit / 32 * 5;
    options.read_memory_bytes = memory_limit / 16;
    const uint64_t segments = memory_limit / 6 / (options.write_buffer_bytes / 2);
    options.held_segments = segments < options.held_segments ? (uint32_t)segments : options.held_segments;
    return options;
}

static void log_losses(const struct rocksdb_leaf *leaf, const char *path) {
    struct view report = rocksdb_leaf_report(leaf);
    for (size_t at = 0; at < report.size;) {
        const uint8_t *end = memchr(report.data + at, '\n', report.size - at);
        ENSURE(end != NULL);
        int size = (int)(end - report.data - (ptrdiff_t)at);
        log_event(CONFIG_LOG_ERROR, "data-lost",
                  "folder=\"%s\" what=\"%.*s\" meaning=\"the node will restore the data from the other replicas; data "
                  "that has no other replica is lost\"",
                  path, size, (const char *)report.data + at);
        at += (size_t)size + 1;
    }
}

static bool open_rocksdb(struct node_leaf *leaf, const char *data) {
    char path[CONFIG_PATH_SIZE + 4];
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    if (!folder_make(data)) {
        log_event(CONFIG_LOG_ERROR, "data-unusable", "data=\"%s\" why=\"%s\"", data, strerrordesc_np(errno));
        return false;
    }
    (void)snprintf(path, sizeof(path), "%s/db", data);
    leaf->rocksdb = rocksdb_leaf_open(path, &leaf->options, text);
    if (leaf->rocksdb == NULL) {
        log_event(CONFIG_LOG_ERROR, "data-unusable", "data=\"%s\" why=\"%s\"", data, text);
        return false;
    }
    switch (rocksdb_leaf_recovery(leaf->rocksdb)) {
    case ROCKSDB_LEAF_WHOLE:
        break;
    case ROCKSDB_LEAF_TORN_TAIL:
        log_event(CONFIG_LOG_INFO, "log-torn",
                  "data=\"%s\" why=\"the last batch in the write-ahead log was incomplete and was dropped; it had "
                  "never been acknowledged\"",
                  data);
        break;
    case ROCKSDB_LEAF_REPAIRED:
        log_event(CONFIG_LOG_WARNING, "data-repaired",
                  "data=\"%s\" why=\"a damaged file was repaired; no record was lost\"", data);
        break;
    case ROCKSDB_LEAF_MENDED:
        log_losses(leaf->rocksdb, path);
        break;
    }
    for (uint32_t shard = 0; shard < leaf->shard_count; shard++) {
        leaf->ports[shard] = rocksdb_leaf_open_port(leaf->rocksdb, wake_port, &leaf->wakers[shard]);
    }
    return true;
}

static void open_memory(struct node_leaf *leaf) {
    for (uint32_t shard = 0; shard < leaf->shard_count; shard++) {
        leaf->memory[shard] = heap_take(sizeof(*leaf->memory[shard]));
        memory_engine_init(leaf->memory[shard]);
        leaf->ports[shard] = &leaf->memory[shard]->port;
    }
}

struct node_leaf *node_leaf_open(const struct config *config, uint32_t shard_count,
                                 void (*wake)(void *self, uint32_t shard), void *self) {
    struct node_leaf *leaf = calloc(1, sizeof(*leaf));
    ENSURE(leaf != NULL && shard_count <= LIMIT_SHARDS);
    leaf->shard_count = shard_count;
    leaf->options = options_within(config->memory_limit_bytes);
    leaf->options.scrub_period_ms = (uint64_t)config->scrub_period_s * 1000;
    leaf->options.constant_file = "../" DISCOVERY_GENERATION_FILE;
    leaf->opened_ms = clock_now_ms();
    for (uint32_t shard = 0; shard < shard_count; shard++) {
        leaf->wakers[shard] = (struct waker){wake, self, shard};
    }
    if (config->storage == CONFIG_STORAGE_MEMORY) {
        open_memory(leaf);
    } else if (!open_rocksdb(leaf, config->data)) {
        free(leaf);
        return NULL;
    }
    return leaf;
}

bool node_leaf_close(struct node_leaf *leaf) {
    bool is_whole = true;
    for (uint32_t shard = 0; shard < leaf->shard_count; shard++) {
        if (leaf->rocksdb != NULL) {
            rocksdb_leaf_close_port(leaf->ports[shard]);
        } else {
            memory_engine_release(leaf->memory[shard]);
            heap_give(leaf->memory[shard]);
        }
    }
    if (leaf->rocksdb != NULL) {
        is_whole = rocksdb_leaf_close(leaf->rocksdb);
    }
    free(leaf);
    return is_whole;
}

bool node_leaf_was_repaired(const struct node_leaf *leaf) {
    enum rocksdb_leaf_recovery recovery =
        leaf->rocksdb == NULL ? ROCKSDB_LEAF_WHOLE : rocksdb_leaf_recovery(leaf->rocksdb);
    return recovery == ROCKSDB_LEAF_MENDED || recovery == ROCKSDB_LEAF_REPAIRED;
}

struct leaf_port *node_leaf_port(struct node_leaf *leaf, uint32_t shard) {
    ENSURE(shard < leaf->shard_count);
    return leaf->ports[shard];
}

uint64_t node_leaf_sync_delay_ns(const struct node_leaf *leaf) {
    return leaf->rocksdb == NULL ? 0 : rocksdb_leaf_sync_delay_ns(leaf->rocksdb);
}

struct rocksdb_leaf *node_leaf_engine(struct node_leaf *leaf) {
    return leaf->rocksdb;
}

bool node_leaf_mark_format(struct node_leaf *leaf, char ret_text[NODE_LEAF_TEXT_SIZE]) {
    return leaf->rocksdb == NULL || rocksdb_leaf_mark_format(leaf->rocksdb, ret_text);
}

void node_leaf_failure(struct node_leaf *leaf, char ret_text[NODE_LEAF_TEXT_SIZE]) {
    static_assert((int)NODE_LEAF_TEXT_SIZE >= (int)ROCKSDB_LEAF_TEXT_BYTES, "room for the leaf's sentence");
    ret_text[0] = '\0';
    if (leaf->rocksdb != NULL) {
        rocksdb_leaf_failure(leaf->rocksdb, ret_text);
    }
}

enum node_leaf_state node_leaf_state(const struct node_leaf *leaf) {
    if (leaf->rocksdb == NULL) {
        return NODE_LEAF_OK;
    }
    return rocksdb_leaf_has_failed(leaf->rocksdb) ? NODE_LEAF_FAILED
           : rocksdb_leaf_is_full(leaf->rocksdb)  ? NODE_LEAF_FULL
                                                  : NODE_LEAF_OK;
}

struct disk_space node_leaf_space(const struct node_leaf *leaf) {
    return leaf->rocksdb == NULL ? (struct disk_space){0} : rocksdb_leaf_space(leaf->rocksdb);
}

/* An increase is added before another thread can subtract it, so the sum never falls below zero. */
void node_leaf_report_backlog(struct node_leaf *leaf, struct memory_budget *budget) {
    const size_t bytes = leaf->rocksdb != NULL ? rocksdb_leaf_oversized_bytes(leaf->rocksdb) : 0;
    if (bytes != atomic_load_explicit(&leaf->reported_backlog_bytes, memory_order_relaxed)) {
        atomic_fetch_add(&budget->used[MEMORY_FOR_BACKLOG], bytes);
        atomic_fetch_sub(&budget->used[MEMORY_FOR_BACKLOG], atomic_exchange(&leaf->reported_backlog_bytes, bytes));
    }
}

static void log_scrub_findings(struct node_leaf *leaf) {
    struct scrub_finding finding;
    while (rocksdb_leaf_take_finding(leaf->rocksdb, &finding)) {
        atomic_store(&leaf->has_scrub_finding, true);
        if (finding.is_repaired) {
            log_event(CONFIG_LOG_WARNING, "data-repaired",
                      "file=\"%s\" why=\"a damaged file was repaired; no record was lost\"", finding.file);
        } else {
            log_repeated(CONFIG_LOG_ERROR, "file-damaged", (struct log_subject){.kind = "file-damaged"},
                         "file=\"%s\" why=\"%s\" meaning=\"the node cannot repair this file, and may lose data or fail "
                         "at its next start\" do=\"replace the disk while the other replicas are healthy\"",
                         finding.file, finding.error != 0 ? strerrordesc_np(finding.error) : "its contents are wrong");
        }
    }
}

bool node_leaf_has_found_damage(const struct node_leaf *leaf) {
    return node_leaf_was_repaired(leaf) || atomic_load(&leaf->has_scrub_finding);
}

void node_leaf_look(struct node_leaf *leaf, bool memory_is_short) {
    enum { LOOKS_PER_RECLAIM = 5 }; /* one second */
    if (leaf->rocksdb == NULL) {
        return;
    }
    rocksdb_leaf_look_for_room(leaf->rocksdb, memory_is_short);
    rocksdb_leaf_look_for_errors(leaf->rocksdb);
    log_scrub_findings(leaf);
    pinned_files_yield(leaf->rocksdb);
    if (clock_now_ms() - leaf->opened_ms >= COMPACTION_DELAY_MS) {
        rocksdb_leaf_resume_compactions(leaf->rocksdb);
    }
    if (++leaf->looks % LOOKS_PER_RECLAIM == 0) {
        rocksdb_leaf_reclaim_space(leaf->rocksdb);
    }
    enum node_leaf_state before = leaf->state_told;
    enum node_leaf_state after = node_leaf_state(leaf);
    leaf->state_told = after;
    if (after == NODE_LEAF_FULL && before != NODE_LEAF_FULL) {
        log_repeated(CONFIG_LOG_ERROR, "disk-full", (struct log_subject){.kind = "room"},
                     "meaning=\"this node refuses writes but accepts deletes; writes resume automatically when the "
                     "disk has free space\"");
    } else if (after == NODE_LEAF_OK && before == NODE_LEAF_FULL) {
        log_repeated(CONFIG_LOG_INFO, "disk-has-room", (struct log_subject){.kind = "room"},
                     "meaning=\"this node accepts writes again\"");
    }
}

/* Not again and again: what is found right after a start that had something to mend waits a while. */
const char *node_leaf_wants_start(const struct node_leaf *leaf) {
    if (leaf->rocksdb == NULL) {
        return NULL;
    }
    if (rocksdb_leaf_is_halted(leaf->rocksdb) && !node_leaf_is_damaged(leaf)) {
        return "the disk has space again, but RocksDB must be reopened before it writes";
    }
    bool is_early = node_leaf_was_repaired(leaf) && clock_now_ms() - leaf->opened_ms < START_AGAIN_MS;
    return node_leaf_is_damaged(leaf) && !is_early
               ? "a database file is damaged; the node restarts to salvage the readable records"
               : NULL;
}

bool node_leaf_is_damaged(const struct node_leaf *leaf) {
    return leaf->rocksdb != NULL && rocksdb_leaf_is_damaged(leaf->rocksdb);
}

void node_leaf_give_up(struct node_leaf *leaf) {
    if (leaf->rocksdb != NULL) {
        rocksdb_leaf_give_up(leaf->rocksdb);
    }
}
