#include "cli/follow/follow.h"

#include "cli/follow/feed.h"
#include "cli/follow/replay.h"
#include "cli/import/source_primary.h"
#include "cli/remote/topology.h"
#include "server/clock.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

enum { CHANGES_BYTES_MAX = 512 * 1024 * 1024, BATCH_KEYS = 1000, ROUND_MS = 100, QUIET_MS = 1000 };

enum follow_state { ATTACHING, COPYING, FOLLOWING, DRAINING, COMPARING, DONE };

struct follower {
    struct server_import *server;
    struct import *import;
    struct job *job;
    enum follow_state state;
    struct feed *feeds;
    uint64_t generation; /* of the source, when the feeds were opened */
    struct changes changes;
    struct pass updates;   /* of the dirty keys */
    uint32_t copy_count;   /* how often COPYING has begun */
    int64_t current_at_ms; /* the target has all changes that the source made before this time */
    uint64_t writes_seen;  /* `changes.writes` at `written_at_ms` */
    int64_t written_at_ms;
    int unexplained_passes;
};

static volatile sig_atomic_t is_cut_over_requested;

static void request_cut_over(int signal_number) {
    (void)signal_number;
    is_cut_over_requested = 1;
}

/* Reading from the terminal would stop a process in the background. */
static bool has_terminal(void) {
    return tcgetpgrp(STDIN_FILENO) == getpgrp();
}

static bool is_enter_pressed(void) {
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char line[256];
    return has_terminal() && poll(&input, 1, 0) > 0 && read(STDIN_FILENO, line, sizeof(line)) > 0;
}

static void tick(void *self) {
    struct follower *follower = self;
    for (struct feed *feed = follower->feeds; feed != NULL; feed = feed->next) {
        feed_poll(feed);
    }
    if (follower->state == ATTACHING) {
        job_progress(follower->job, "waiting for the source to start sending its changes");
    } else if (follower->state == COPYING || follower->state == COMPARING) {
        pass_show_progress(&follower->import->pass, follower->job);
    } else if (follower->state != DONE) {
        job_progress(follower->job, "%s: lag %.1f s, %zu keys waiting, %" PRIu64 " writes seen",
                     follower->state == FOLLOWING ? "following" : "waiting for writes to stop",
                     (double)(clock_now_ms() - follower->current_at_ms) / 1000, changes_waiting(&follower->changes),
                     follower->changes.writes);
    }
}

static bool goes_on(struct follower *follower) {
    if (follower->generation != follower->server->source.generation) {
        follower->changes.gap = "the source has restarted, or its primaries have changed";
    }
    return job_ok(follower->job) && follower->changes.gap == NULL;
}

/* ---- feeds ---- */

static void close_feeds(struct follower *follower) {
    while (follower->feeds != NULL) {
        struct feed *feed = follower->feeds;
        follower->feeds = feed->next;
        feed_free(feed);
    }
}

static void open_feeds(struct follower *follower) {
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

static bool catch_up(struct follower *follower) {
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

static bool apply_batch(struct follower *follower, uint32_t database, size_t count) {
    struct arena arena = {0};
    struct change *batch = ARENA_ARRAY(&arena, struct change, count);
    struct view *dirty = ARENA_ARRAY(&arena, struct view, count);
    size_t dirty_count = 0;
    for (size_t i = 0; i < count; i++) {
        batch[i] = changes_take(&follower->changes, database, &arena);
        if (batch[i].is_dirty) {
            dirty[dirty_count++] = batch[i].key;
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
static bool apply_changes(struct follower *follower, size_t limit) {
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

/* Returns true if the target has all changes from before the round, and no client has written since the last round. */
static bool run_round(struct follower *follower) {
    int64_t began_ms = clock_now_ms();
    bool is_complete = catch_up(follower) && apply_changes(follower, SIZE_MAX) && goes_on(follower);
    if (is_complete) {
        follower->current_at_ms = began_ms;
    }
    if (follower->writes_seen == follower->changes.writes) {
        return is_complete;
    }
    follower->writes_seen = follower->changes.writes;
    follower->written_at_ms = clock_now_ms();
    return false;
}

/* A replica that is behind looks as if the writers had stopped, so a cut-over relies only on this kind of round. */
static bool run_final_round(struct follower *follower) {
    return source_primary_await(follower->server) && run_round(follower);
}

/* During a pass, changes wait while there is memory for them, so that a busy key is not copied for each page. */
static bool after_page(void *self) {
    struct follower *follower = self;
    if (follower->changes.bytes > CHANGES_BYTES_MAX / 8) {
        apply_changes(follower, 4 * (size_t)BATCH_KEYS);
    }
    return goes_on(follower) && (follower->state == COPYING || follower->writes_seen == follower->changes.writes);
}

/* ---- states; each function returns the next one ---- */

static enum follow_state attach(struct follower *follower) {
    struct retry retry = {0};
    while (!catch_up(follower) && job_retry(follower->job, &retry, follower->server->source.problem)) {
        open_feeds(follower);
    }
    changes_clear(&follower->changes);
    follower->current_at_ms = clock_now_ms();
    return COPYING;
}

static enum follow_state copy_all(struct follower *follower) {
    struct import *import = follower->import;
    import_mark(import);
    bool is_target_empty = follower->copy_count++ == 0 && !import->target_had_keys;
    import->pass = (struct pass){.mode = is_target_empty ? MODE_WRITE : MODE_REPAIR};
    if (!server_import_pass(follower->server)) {
        return ATTACHING;
    }
    if (has_terminal()) {
        (void)tcflush(STDIN_FILENO, TCIFLUSH); /* an Enter that was pressed during the copy is no request */
    }
    job_print(follower->job,
              "copied %" PRIu64 " key%s, and now following the source. To cut over:\n"
              "  1. Wait until the lag is small, then stop all clients that write to the source.\n"
              "  2. %s: kill -USR1 %d\n"
              "  3. When the import has ended, point the clients at Gramme.",
              import->pass.keys, plural(import->pass.keys), has_terminal() ? "Press Enter, or run" : "Run",
              (int)getpid());
    return FOLLOWING;
}

static enum follow_state follow(struct follower *follower) {
    int64_t next_round_ms = clock_now_ms() + ROUND_MS;
    (void)run_round(follower);
    if (is_cut_over_requested == 0 && !is_enter_pressed()) {
        job_sleep(follower->job, next_round_ms - clock_now_ms());
        return FOLLOWING;
    }
    is_cut_over_requested = 1;
    job_print(follower->job, "cutting over as soon as the source has taken no write for a second");
    return DRAINING;
}

static enum follow_state drain(struct follower *follower) {
    const struct import *import = follower->import;
    if (!run_round(follower) || follower->current_at_ms - follower->written_at_ms < QUIET_MS ||
        !run_final_round(follower)) {
        job_sleep(follower->job, ROUND_MS);
        return DRAINING;
    }
    bool saw_fault = import->target.writes_in_doubt > 0 || follower->copy_count > 1 ||
                     import->pass.skipped + follower->updates.skipped > 0 || follower->changes.has_unsupported;
    return import->is_quick && !saw_fault ? DONE : COMPARING;
}

static enum follow_state compare(struct follower *follower) {
    struct import *import = follower->import;
    bool is_last = follower->unexplained_passes >= IMPORT_REPAIRS_MAX;
    import->pass = (struct pass){.mode = is_last ? MODE_COMPARE : MODE_REPAIR};
    if (!import_settle(import)) {
        return DRAINING;
    }
    job_print(follower->job, "comparing all keys");
    bool is_undisturbed = server_import_pass(follower->server) && run_final_round(follower);
    if (!goes_on(follower)) {
        return ATTACHING;
    }
    if (!is_undisturbed) {
        job_print(follower->job, "a client still writes to the source; stop it, and the cut-over will start again");
        return DRAINING;
    }
    if (import->pass.different == 0 && !import_has_doubts(import)) {
        return DONE;
    }
    if (is_last) {
        job_fail(follower->job,
                 "keys still differ after %d repairs. Check that no client writes to either side, and "
                 "that Gramme does not evict keys",
                 IMPORT_REPAIRS_MAX);
    } else {
        job_print(follower->job, "repaired %" PRIu64 " key%s", import->pass.different, plural(import->pass.different));
    }
    follower->unexplained_passes++;
    return DRAINING;
}

static void finish(struct follower *follower, enum follow_state last) {
    struct import *import = follower->import;
    if (!import_unmark(import)) {
        return;
    }
    if (last == COMPARING) {
        import->pass.mode = MODE_COMPARE;
        copier_report(&import->copier, &import->pass);
    }
    job_print(follower->job, "cut-over complete%s: point the clients at Gramme",
              job_ok(follower->job) ? "" : ", without the items that cannot be imported");
}

void follow_until_cut_over(struct server_import *server) {
    static enum follow_state (*const steps[])(struct follower *) = {
        [ATTACHING] = attach, [COPYING] = copy_all, [FOLLOWING] = follow, [DRAINING] = drain, [COMPARING] = compare,
    };
    struct job *job = &server->import->job;
    struct follower follower = {
        .server = server, .import = server->import, .job = job, .updates = {.mode = MODE_WRITE}};
    enum follow_state last = ATTACHING;
    changes_init(&follower.changes, CHANGES_BYTES_MAX);
    server->changes = &follower.changes;
    server->after_page = after_page;
    job->on_tick = tick;
    server->self = job->self = &follower;
    (void)sigaction(SIGUSR1, &(struct sigaction){.sa_handler = request_cut_over, .sa_flags = SA_RESTART}, NULL);
    source_primary_warn(server);
    while (job_ok(job) && follower.state != DONE) {
        last = follower.state;
        follower.state = steps[last](&follower);
        if (!goes_on(&follower) && job_ok(job)) {
            job_print(job, "%s, so all keys will be compared again", follower.changes.gap);
            follower.state = ATTACHING;
        }
    }
    close_feeds(&follower);
    finish(&follower, last);
    job->on_tick = NULL;
    server->self = job->self = server->changes = NULL;
    changes_release(&follower.changes);
}
