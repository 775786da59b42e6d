#include "cli/export/follow_gramme.h"

#include "cli/export/invalidations.h"
#include "cli/follow/cut_over.h"
#include "server/system/clock.h"

enum {
    BATCH_KEYS = 1000,
    ROUND_MS = 100,
    PASS_TURN_MS = 500,
    LIBRARIES_MS = 5000,
    /* A node notices within three seconds that another one has stopped reporting its changes. */
    LOST_REPORTS_MS = 4000,
};

struct gramme_follower {
    struct server_import *server;
    struct job *job;
    struct follower states;
    struct changes changes;
    struct invalidations feed;
    struct pass updates; /* of the dirty keys */
    uint64_t writes;
    uint64_t target_generation;
    uint32_t next_database; /* to look at */
    int64_t applied_at_ms;
    int64_t libraries_at_ms;
    bool has_evicted; /* the target */
};

static bool goes_on(struct gramme_follower *follower) {
    if (follower->target_generation != follower->server->import->target.generation) {
        follower->changes.gap = "the target has restarted, or its primaries have changed";
    }
    return job_ok(follower->job) && follower->changes.gap == NULL;
}

/* ---- databases that get their first keys ---- */

static bool mark_page(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct gramme_follower *follower = self;
    for (size_t i = 0; i < count; i++) {
        changes_mark(&follower->changes, database, keys[i]);
    }
    return goes_on(follower);
}

/* Returns true if the database has keys, and was not watched before. */
static bool start_to_watch(struct server_import *server, uint32_t database) {
    if (server->import->scope.source.has_database || (server->unwatched_databases >> database & 1) == 0 ||
        remote_ask(&server->source, NULL, database, WORDS(VIEW("DBSIZE")))->integer == 0) {
        return false;
    }
    server->unwatched_databases &= ~(1U << database);
    return true;
}

static void look_at_next_database(struct gramme_follower *follower) {
    struct server_import *server = follower->server;
    struct key_selection filter = server->import->scope.source;
    const uint32_t database = follower->next_database++ % DATABASE_COUNT;
    if (!start_to_watch(server, database)) {
        return;
    }
    filter.has_database = true;
    filter.database = database;
    (void)key_scan(&server->source, filter, mark_page, follower);
}

/* ---- applying changes ---- */

static void apply_batch(struct gramme_follower *follower, uint32_t database, size_t count) {
    struct arena arena = {0};
    struct view *keys = ARENA_ARRAY(&arena, struct view, count);
    for (size_t i = 0; i < count; i++) {
        keys[i] = changes_take(&follower->changes, database, &arena).key;
    }
    (void)server_import_keys(follower->server, &follower->updates, database, keys, count);
    arena_release(&arena);
}

/* Expiry and repair invalidate keys too. During a cut-over, only a key that differs therefore counts as a write. */
static void apply_changes(struct gramme_follower *follower) {
    const bool cuts_over = follower->states.state >= DRAINING;
    struct pass *updates = &follower->updates;
    updates->mode = cuts_over ? MODE_REPAIR : MODE_WRITE;
    updates->keys = updates->different = 0;
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        for (size_t left = follower->changes.queues[database].count; left > 0 && goes_on(follower);) {
            const size_t count = left < BATCH_KEYS ? left : BATCH_KEYS;
            apply_batch(follower, database, count);
            left -= count;
        }
    }
    follower->writes += cuts_over ? updates->different : updates->keys;
    follower->applied_at_ms = clock_now_ms();
}

/* ---- struct followed_source ---- */

/* The target stays current while all keys are compared again, as after the loss of a node. */
static bool after_page(void *self) {
    struct gramme_follower *follower = self;
    if (clock_now_ms() - follower->applied_at_ms >= PASS_TURN_MS && invalidations_catch_up(&follower->feed)) {
        apply_changes(follower);
    }
    return follower_continues_pass(&follower->states);
}

static void attach(void *self) {
    struct gramme_follower *follower = self;
    struct server_import *server = follower->server;
    struct retry retry = {0};
    do {
        if (!follower->feed.is_open) {
            invalidations_open(&follower->feed);
        }
    } while (!invalidations_catch_up(&follower->feed) && job_retry(follower->job, &retry, server->source.problem));
    changes_clear(&follower->changes);
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        (void)start_to_watch(server, database);
    }
    follower->target_generation = server->import->target.generation;
}

static void poll_feed(void *self) {
    invalidations_poll(&((struct gramme_follower *)self)->feed);
}

static bool run_pass(void *self) {
    return server_import_pass(((struct gramme_follower *)self)->server);
}

static bool apply(void *self) {
    struct gramme_follower *follower = self;
    if (!invalidations_catch_up(&follower->feed)) {
        return false;
    }
    look_at_next_database(follower);
    apply_changes(follower);
    if (clock_now_ms() - follower->libraries_at_ms >= LIBRARIES_MS) {
        server_import_libraries(follower->server, &follower->updates);
        follower->libraries_at_ms = clock_now_ms();
        /* Without changes, nothing else would notice that the target has restarted. */
        (void)remote_ask(&follower->server->import->target, NULL, 0, WORDS(VIEW("PING")));
    }
    return true;
}

/* Without --quick, a comparison follows, and finds whatever was not reported. */
static bool await_reports(void *self) {
    struct gramme_follower *follower = self;
    job_sleep(follower->job, follower->server->import->is_quick ? LOST_REPORTS_MS : ROUND_MS);
    for (int i = 0; i < DATABASE_COUNT; i++) {
        look_at_next_database(follower);
    }
    follower->libraries_at_ms = 0;
    follower->has_evicted = server_export_has_evicted(follower->server);
    return goes_on(follower);
}

static struct source_status status(void *self) {
    struct gramme_follower *follower = self;
    (void)goes_on(follower);
    return (struct source_status){.writes = follower->writes,
                                  .waiting = changes_waiting(&follower->changes),
                                  .gap = follower->changes.gap,
                                  .saw_fault = follower->updates.skipped > 0 || follower->has_evicted};
}

void follow_gramme_until_cut_over(struct server_import *server) {
    static const struct followed_source gramme = {.round_ms = ROUND_MS,
                                                  .attach = attach,
                                                  .poll = poll_feed,
                                                  .pass = run_pass,
                                                  .apply = apply,
                                                  .await = await_reports,
                                                  .status = status};
    struct gramme_follower follower = {.server = server,
                                       .job = &server->import->job,
                                       .states = {.import = server->import, .source = &gramme, .self = &follower},
                                       .feed = {.server = server}};
    changes_init(&follower.changes, CHANGES_BYTES_MAX);
    server->changes = &follower.changes;
    server->unwatched_databases = ~(1U << server->import->scope.target.database);
    server->after_page = after_page;
    server->self = &follower;
    follower_run(&follower.states);
    invalidations_close(&follower.feed);
    server->self = server->changes = NULL;
    changes_release(&follower.changes);
}
