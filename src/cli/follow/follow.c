#include "cli/follow/follow.h"

#include "cli/follow/cut_over.h"
#include "cli/follow/feed.h"
#include "cli/follow/replay.h"
#include "cli/import/source_primary.h"
#include "cli/remote/topology.h"

enum { BATCH_KEYS = 1000 };

struct redis_follower {
    struct server_import *server;
    struct import *import;
    struct job *job;
    struct follower states;
    struct feed *feeds;
    uint64_t generation; /* of the source, when the feeds were opened */
    struct changes changes;
    struct pass updates; /* of the dirty keys */
};

static bool goes_on(struct redis_follower *follower) {
    if (follower->generation != follower->server->source.generation) {
        follower->changes.gap = "the source has restarted, or its primaries have changed";
    }
    return job_ok(follower->job) && follower->changes.gap == NULL;
}

/* ---- feeds ---- */

static void close_feeds(struct redis_follower *follower) {
    while (follower->feeds != NULL) {
        struct feed *feed = follower->feeds;
        follower->feeds = feed->next;
        feed_free(feed);
    }
}

static void open_feeds(struct redis_follower *follower) {
    struct remote *source = &follower->server->source;
    close_feeds(follower);
    follower->generation = source->generation;
    for (struct remote_node *node = source->nodes; node != NULL; node = node->next) {
        if (node->is_shard) {
            struct feed *feed = feed_new(source, node, &follower->changes, follower->import->uses_notifications);
            feed->next = follower->feeds;
            follower->feeds = feed;
        }
    }
}

static bool catch_up(struct redis_follower *follower) {
    bool is_current = topology_refresh(&follower->server->source) && follower->feeds != NULL;
    for (struct feed *feed = follower->feeds; feed != NULL && is_current; feed = feed->next) {
        is_current = feed_catch_up(feed);
    }
    if (!is_current) {
        follower->changes.gap = "the connection to the source was lost";
    }
    return is_current && follower->generation == follower->server->source.generation;
}

/* ---- applying changes ---- */

static bool apply_batch(struct redis_follower *follower, uint32_t database, size_t count) {
    struct arena arena = {0};
    struct change *batch = ARENA_ARRAY(&arena, struct change, count);
    struct view *dirty = ARENA_ARRAY(&arena, struct view, count);
    size_t dirty_count = 0;
    for (size_t i = 0; i < count; i++) {
        batch[i] = changes_take(&follower->changes, database, &arena);
        if (batch[i].is_dirty) {
            dirty[dirty_count++] = batch[i].key;
        } else {
            own_keys_note_replay(&follower->import->marker.own, database, batch[i].key);
        }
    }
    if (dirty_count < count) {
        server_import_check_batch(follower->server);
    }
    bool is_complete =
        job_ok(follower->job) && replay_changes(&follower->import->target, &follower->changes, database, batch, count);
    server_import_keys(follower->server, &follower->updates, database, dirty, dirty_count);
    arena_release(&arena);
    return is_complete;
}

/* Applies what is waiting now, up to `limit` keys of each database. Returns false if a replay has failed. */
static bool apply_changes(struct redis_follower *follower, size_t limit) {
    bool is_complete = true;
    if (follower->changes.are_libraries_dirty) {
        follower->changes.are_libraries_dirty = false;
        server_import_libraries(follower->server, &follower->updates);
    }
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        size_t waiting = follower->changes.queues[database].count;
        for (size_t left = waiting < limit ? waiting : limit; left > 0 && goes_on(follower);) {
            size_t count = left < BATCH_KEYS ? left : BATCH_KEYS;
            is_complete &= apply_batch(follower, database, count);
            left -= count;
        }
    }
    return is_complete;
}

/* ---- struct followed_source ---- */

/* During a pass, changes wait while there is memory for them, so that a busy key is not copied for each page. */
static bool after_page(void *self) {
    struct redis_follower *follower = self;
    if (follower->changes.bytes > CHANGES_BYTES_MAX / 8) {
        apply_changes(follower, 4 * (size_t)BATCH_KEYS);
    }
    return follower_continues_pass(&follower->states);
}

static void attach(void *self) {
    struct redis_follower *follower = self;
    struct retry retry = {0};
    while (!catch_up(follower) && job_retry(follower->job, &retry, follower->server->source.problem)) {
        open_feeds(follower);
    }
    changes_clear(&follower->changes);
}

static void poll_feeds(void *self) {
    struct redis_follower *follower = self;
    for (struct feed *feed = follower->feeds; feed != NULL; feed = feed->next) {
        feed_poll(feed);
    }
}

static bool run_pass(void *self) {
    return server_import_pass(((struct redis_follower *)self)->server);
}

static bool apply(void *self) {
    return catch_up(self) && apply_changes(self, SIZE_MAX);
}

static bool await_primary(void *self) {
    return source_primary_await(((struct redis_follower *)self)->server);
}

static struct source_status status(void *self) {
    struct redis_follower *follower = self;
    (void)goes_on(follower);
    return (struct source_status){.writes = follower->changes.writes,
                                  .waiting = changes_waiting(&follower->changes),
                                  .gap = follower->changes.gap,
                                  .saw_fault = follower->updates.skipped > 0 || follower->changes.has_unsupported};
}

void follow_until_cut_over(struct server_import *server) {
    static const struct followed_source redis = {.round_ms = 100,
                                                 .attach = attach,
                                                 .poll = poll_feeds,
                                                 .pass = run_pass,
                                                 .apply = apply,
                                                 .await = await_primary,
                                                 .status = status};
    struct redis_follower follower = {.server = server,
                                      .import = server->import,
                                      .job = &server->import->job,
                                      .states = {.import = server->import, .source = &redis, .self = &follower},
                                      .updates = {.mode = MODE_WRITE}};
    changes_init(&follower.changes, CHANGES_BYTES_MAX);
    follower.changes.scope = server->import->scope;
    server->changes = &follower.changes;
    server->after_page = after_page;
    server->self = &follower;
    source_primary_warn(server);
    follower_run(&follower.states);
    close_feeds(&follower);
    server->self = server->changes = NULL;
    changes_release(&follower.changes);
}
