#include "cli/import/from_server.h"

#include "base/heap.h"
#include "cli/copy/fetch.h"
#include "cli/copy/libraries.h"
#include "cli/copy/transcode.h"
#include "cli/import/source_history.h"
#include "cli/import/source_primary.h"
#include "cli/import/source_users.h"
#include "cli/remote/key_scan.h"
#include "cli/remote/topology.h"

#include <stdio.h>

/* From this size on, replaying a key's commands is cheaper than copying it after each change. */
enum { REPLAYED_BYTES_MIN = 8 * 1024 };

/* Such a replica answers reads, although it is out of date or still empty. */
static bool is_disconnected_replica(struct remote *source) {
    const struct resp_reply *info = remote_ask(source, NULL, 0, WORDS(VIEW("INFO"), VIEW("replication")));
    return source->kind == REMOTE_REDIS && view_equal(reply_info(info, "master_link_status"), VIEW("down"));
}

static uint32_t source_database(const struct server_import *server, uint32_t database) {
    return key_scope_source_database(&server->import->scope, database);
}

static bool find_collisions(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct import *import = self;
    return import_find_collisions(import, key_scope_target_database(&import->scope, database), keys, count);
}

bool server_import_open(struct server_import *server, const struct address *address, const struct client_login *login) {
    struct import *import = server->import;
    if (!remote_open_redis(&server->source, &import->job, address, login, "source")) {
        return false;
    }
    if (is_disconnected_replica(&server->source)) {
        return job_fail(&import->job,
                        "the source %s is a replica that is not in sync with its primary. Wait until it is, or run "
                        "SAVE there and import the file",
                        address->text);
    }
    import->copier.expiry_tolerance_ms = server->source.has_expiry_times ? 0 : 1000;
    if (!import_open_target(import) || !import_begin(import, IMPORT_MARKER_KEY, address->text)) {
        return false;
    }
    if (import_may_collide(import) && !(key_scan(&server->source, import->scope.source, find_collisions, import) &&
                                        import_expect_no_collisions(import))) {
        return false;
    }
    if (server->source.kind == REMOTE_REDIS) {
        import_advise_mode(import);
    }
    if (import_writes(import)) {
        source_users_copy(import, &server->source);
    }
    return job_ok(&import->job) && ((import->resumes && !import->replaces) || source_history_start(server));
}

static uint64_t count_evictions(struct remote *redis) {
    uint64_t count = 0;
    for (struct remote_node *node = redis->nodes; node != NULL; node = node->next) {
        if (node->is_shard) {
            count +=
                text_number(reply_info(remote_ask(redis, node, 0, WORDS(VIEW("INFO"), VIEW("stats"))), "evicted_keys"));
        }
    }
    return count;
}

bool server_export_has_evicted(struct server_import *server) {
    return count_evictions(&server->import->target) != server->evictions_before;
}

/* An export makes all of its scope equal to Gramme, so it keeps no record of the keys that it has written. */
bool server_export_open(struct server_import *server, const struct address *address, const struct client_login *login) {
    struct import *import = server->import;
    char cluster[64];
    if (!remote_open_gramme(&server->source, &import->job, address) ||
        !remote_open_redis(&import->target, &import->job, &import->target_address, login, "target")) {
        return false;
    }
    const struct view id =
        reply_item(remote_ask(&server->source, NULL, 0, WORDS(VIEW("CONFIG"), VIEW("GET"), VIEW("cluster-id"))), 1)
            ->text;
    (void)snprintf(cluster, sizeof(cluster), "%.*s", (int)id.size, (const char *)id.data);
    import->uses_notifications = true; /* which cannot be replayed */
    import->copier.expiry_tolerance_ms = import->target.has_expiry_times ? 0 : 1000;
    if (!import_begin(import, EXPORT_MARKER_KEY, cluster)) {
        return false;
    }
    marker_own_all(&import->marker);
    if (import->replaces) {
        buffer_clear(&import->marker.history);
    }
    server->evictions_before = count_evictions(&import->target);
    return !import_may_collide(import) ||
           job_fail(&import->job,
                    "%s already has keys%s, so nothing was exported. With --replace, the export overwrites them, and "
                    "deletes those that Gramme lacks",
                    import->target_address.text,
                    key_scope_is_limited(&import->scope) ? " of that prefix or database" : "");
}

/* Asking all primaries of a Redis Cluster for each batch would be slow, and their data is replaced only with a new
 * generation. A single server can be a replica, which loads a snapshot without closing its connections. */
void server_import_check_batch(struct server_import *server) {
    if (server->source.kind == REMOTE_REDIS || server->checked_generation != server->source.generation) {
        server->checked_generation = server->source.generation;
        source_history_check(server);
    }
}

static void copy_batch(struct server_import *server, struct pass *pass, uint32_t database, struct key_copy *copies,
                       size_t count) {
    struct changes *changes = server->changes;
    struct pipeline pipeline = {.database = source_database(server, database)};
    bool replays = changes != NULL && !server->import->uses_notifications;
    uint64_t replayed_bytes = replays ? REPLAYED_BYTES_MIN : FETCH_NO_POSITIONS;
    for (size_t i = 0; changes != NULL && i < count; i++) {
        changes_begin_copy(changes, database, copies[i].key, copies[i].estimated_bytes >= replayed_bytes);
    }
    fetch_values(&server->source, &pipeline, copies, count, replayed_bytes);
    if (server->source.kind == REMOTE_GRAMME) {
        transcode_copies(&server->source, &server->import->target, pipeline.database, copies, count, &pipeline.arena);
    }
    server_import_check_batch(server);
    /* After a gap, Gramme may have restarted without its keys. The pass that follows checks that first. */
    if (server->source.kind != REMOTE_GRAMME || changes == NULL || changes->gap == NULL) {
        copier_run(&server->import->copier, pass, database, copies, count);
    }
    for (size_t i = 0; replays && i < count; i++) {
        if (copies[i].state == COPY_ENCODED) {
            changes_end_copy(changes, database, copies[i].key, copies[i].position, copies[i].expires_at_ms);
        }
        if (copies[i].summary.has_field_ttls) {
            changes_note_field_ttls(changes, database, copies[i].key);
        }
    }
    pipeline_release(&pipeline);
}

bool server_import_keys(struct server_import *server, struct pass *pass, uint32_t database, const struct view *keys,
                        size_t count) {
    struct key_copy *copies = fetch_sizes(&server->source, source_database(server, database), keys, count);
    for (size_t done = 0; done < count && job_ok(&server->import->job);) {
        size_t batch = fetch_batch_count(copies + done, count - done);
        copy_batch(server, pass, database, copies + done, batch);
        done += batch;
    }
    heap_give(copies);
    return job_ok(&server->import->job);
}

static bool take_page(struct server_import *server, uint32_t database, const struct view *keys, size_t count) {
    return server_import_keys(server, &server->import->pass, database, keys, count) &&
           (server->after_page == NULL || server->after_page(server->self));
}

static bool take_source_page(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct server_import *server = self;
    const uint32_t target = (uint32_t)key_scope_target_database(&server->import->scope, database);
    return (target < DATABASE_COUNT && (server->unwatched_databases >> target & 1) != 0) ||
           take_page(server, target, keys, count);
}

/* A Redis Cluster has only database 0, and other servers may have fewer than Gramme. */
static bool source_has_database(struct remote *source, uint32_t database) {
    if (database == 0) {
        return true;
    }
    struct pipeline pipeline = {0};
    pipeline_request(&pipeline, REQUEST_READ, VIEW(""));
    pipeline_command(&pipeline, WORDS(VIEW("SELECT"), pipeline_number(&pipeline, database)));
    pipeline_command(&pipeline, WORDS(VIEW("SELECT"), VIEW("0")));
    bool exists = !remote_run(source, &pipeline) || !reply_has_code(pipeline.requests[0].reply, "ERR");
    pipeline_release(&pipeline);
    return exists;
}

static bool take_absent_keys(struct import *import, struct pass *pass, uint32_t database, const struct view *keys,
                             size_t count) {
    struct key_copy *copies = heap_take(count * sizeof(*copies));
    for (size_t i = 0; i < count; i++) {
        copies[i] = (struct key_copy){.key = keys[i], .state = COPY_ABSENT};
    }
    copier_run(&import->copier, pass, database, copies, count);
    heap_give(copies);
    return job_ok(&import->job);
}

uint64_t server_import_compare(struct server_import *server, uint32_t database, const struct view *keys, size_t count) {
    struct pass pass = {.mode = MODE_COMPARE};
    if (!source_has_database(&server->source, source_database(server, database))) {
        take_absent_keys(server->import, &pass, database, keys, count);
        return pass.different;
    }
    struct key_copy *copies = fetch_sizes(&server->source, source_database(server, database), keys, count);
    for (size_t done = 0; done < count && job_ok(&server->import->job);) {
        struct pipeline pipeline = {.database = source_database(server, database)};
        size_t batch = fetch_batch_count(copies + done, count - done);
        fetch_values(&server->source, &pipeline, copies + done, batch, FETCH_NO_POSITIONS);
        copier_run(&server->import->copier, &pass, database, copies + done, batch);
        pipeline_release(&pipeline);
        done += batch;
    }
    heap_give(copies);
    return pass.different;
}

static size_t find_missing(struct server_import *server, uint32_t database, const struct view *keys, size_t count,
                           struct view *ret_missing) {
    struct pipeline pipeline = {.database = source_database(server, database)};
    size_t missing_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (!copier_is_foreign(&server->import->copier, database, keys[i])) {
            pipeline_request(&pipeline, REQUEST_READ, keys[i]);
            pipeline_command(&pipeline, WORDS(VIEW("EXISTS"), keys[i]));
        }
    }
    remote_run(&server->source, &pipeline);
    for (size_t i = 0; i < pipeline.count && remote_expect(&server->source, pipeline.requests[i].reply, "EXISTS");
         i++) {
        if (pipeline.requests[i].reply->integer == 0) {
            ret_missing[missing_count++] = pipeline.requests[i].key;
        }
    }
    pipeline_release(&pipeline);
    return missing_count;
}

static bool take_target_page(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct server_import *server = self;
    if (!source_has_database(&server->source, source_database(server, database))) {
        return source_history_check(server) &&
               take_absent_keys(server->import, &server->import->pass, database, keys, count);
    }
    struct view *extra = heap_take(count * sizeof(*extra));
    size_t extra_count = find_missing(server, database, keys, count, extra);
    bool goes_on = take_page(server, database, extra, extra_count);
    heap_give(extra);
    return goes_on;
}

void server_import_libraries(struct server_import *server, struct pass *pass) {
    struct buffer list = {0};
    if (libraries_fetch(&server->source, &list) && source_history_check(server)) {
        libraries_copy(&server->import->copier, pass, buffer_view(&list));
        buffer_swap(&list, &server->libraries);
    }
    buffer_release(&list);
}

void server_import_close(struct server_import *server) {
    remote_close(&server->source);
    buffer_release(&server->libraries);
}

bool server_import_pass(void *self) {
    struct server_import *server = self;
    struct import *import = server->import;
    bool compares = import->pass.mode == MODE_COMPARE || import->pass.mode == MODE_REPAIR;
    source_history_check(server);
    server_import_libraries(server, &import->pass);
    const bool is_complete = key_scan(&server->source, import->scope.source, take_source_page, server) &&
                             (!compares || key_scan(&import->target, import->scope.target, take_target_page, server)) &&
                             source_history_check(server);
    import->copier.doubts_own_keys &= !is_complete;
    if (is_complete && import->goal == GOAL_COPY && server->source.kind == REMOTE_GRAMME &&
        server_export_has_evicted(server)) {
        return job_fail(&import->job, "the target has evicted keys during the export. Raise its maxmemory, and run the "
                                      "export again");
    }
    return is_complete;
}

static void show_progress(void *self) {
    struct import *import = self;
    pass_show_progress(&import->pass, &import->job);
}

void server_import_once(struct server_import *server) {
    struct import *import = server->import;
    import->job.on_tick = show_progress;
    import->job.self = import;
    if (import->goal == GOAL_CHECK || source_primary_await(server)) {
        import_run_passes(import, server_import_pass, server);
    }
}
