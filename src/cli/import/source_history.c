#include "cli/import/source_history.h"

#include "cli/copy/fetch.h"
#include "cli/copy/libraries.h"
#include "cli/remote/key_scan.h"
#include "cli/remote/topology.h"

#include <inttypes.h>
#include <stdio.h>

/* The fields of a line of the history. All but the role are hashes. */
enum { ROLE, ADDRESS, RUN_ID, REPLICATION_ID, PREVIOUS_REPLICATION_ID, FIELD_COUNT };
enum { ROLE_PRIMARY, ROLE_REPLICA };

struct shard_identity {
    uint64_t fields[FIELD_COUNT];
};

struct source_state {
    struct buffer history;
    /* These two are zero for a Redis Cluster. */
    struct stream_position position;
    struct stream_position origin; /* the first byte that the server lacks of the stream before its own */
};

static struct shard_identity take_identity(struct view *history) {
    struct shard_identity identity;
    struct view line = view_take_until(history, '\n');
    for (int i = 0; i < FIELD_COUNT; i++) {
        identity.fields[i] = text_number(view_take_until(&line, ' '));
    }
    return identity;
}

/* A replica whose link is down may have dropped its keys for a snapshot that never arrived. */
static const struct resp_reply *ask_when_linked(struct remote *source, struct remote_node *node) {
    struct retry retry = {0};
    const struct resp_reply *info;
    do {
        info = remote_ask(source, node, 0, WORDS(VIEW("INFO"), VIEW("replication")));
    } while (source->kind == REMOTE_REDIS && view_equal(reply_info(info, "master_link_status"), VIEW("down")) &&
             job_retry(source->job, &retry, "the source is a replica that has lost its primary"));
    return info;
}

/* Since Redis 7, a primary also takes its previous replication id from a snapshot, however outdated that is. */
static bool was_never_a_replica(struct remote *source, struct remote_node *node) {
    const struct resp_reply *info = remote_ask(source, node, 0, WORDS(VIEW("INFO"), VIEW("stats")));
    return view_equal(reply_info(info, "total_net_repl_input_bytes"), VIEW("0"));
}

static void append_identity(struct remote *source, struct remote_node *node, struct source_state *state) {
    const struct resp_reply *info = ask_when_linked(source, node);
    remote_expect(source, info, "INFO");
    const int role = reply_info(info, "master_host").size > 0 ? ROLE_REPLICA : ROLE_PRIMARY;
    const uint64_t id = hash64(reply_info(info, "master_replid"), 0);
    uint64_t previous_id = hash64(reply_info(info, "master_replid2"), 0);
    if (source->kind == REMOTE_REDIS) {
        state->position = fetch_position_of(info);
        state->origin = (struct stream_position){previous_id, text_number(reply_info(info, "second_repl_offset"))};
    }
    const bool has_predecessor = !view_equal(reply_info(info, "second_repl_offset"), VIEW("-1"));
    if (role == ROLE_PRIMARY && has_predecessor && was_never_a_replica(source, node)) {
        previous_id = 0;
    }
    char line[128];
    snprintf(line, sizeof(line), "%d %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", role,
             hash64(view_of_string(node->address.text), 0), node->run_id, id, previous_id);
    buffer_append_view(&state->history, view_of_string(line));
}

static bool read_state(struct remote *source, struct source_state *ret_state) {
    uint64_t generation;
    do {
        generation = source->generation;
        buffer_clear(&ret_state->history);
        for (struct remote_node *node = source->nodes; node != NULL; node = node->next) {
            if (node->is_shard) {
                append_identity(source, node, ret_state);
            }
        }
    } while (job_ok(source->job) && generation != source->generation);
    return job_ok(source->job);
}

static bool continues(const uint64_t now[FIELD_COUNT], const uint64_t before[FIELD_COUNT]) {
    bool is_same_process = now[RUN_ID] == before[RUN_ID];
    if (now[ROLE] == ROLE_PRIMARY && now[ADDRESS] == before[ADDRESS] && !is_same_process) {
        return false; /* even an outdated snapshot restores the replication id */
    }
    /* A primary takes a new replication id when its first replica connects. */
    return (is_same_process && now[ROLE] == ROLE_PRIMARY && before[ROLE] == ROLE_PRIMARY) ||
           now[REPLICATION_ID] == before[REPLICATION_ID] || now[PREVIOUS_REPLICATION_ID] == before[REPLICATION_ID];
}

/* The marker of release 0.3.0 has no history, so nothing continues it. */
static bool continues_all(struct view now, struct view before) {
    bool is_continued = before.size > 0;
    while (is_continued && before.size > 0) {
        const struct shard_identity shard = take_identity(&before);
        is_continued = false;
        for (struct view rest = now; !is_continued && rest.size > 0;) {
            const struct shard_identity successor = take_identity(&rest);
            is_continued = continues(successor.fields, shard.fields);
        }
    }
    return is_continued;
}

static bool has_lost_nothing(const struct server_import *server, const struct source_state *now) {
    const struct stream_position read = server->checked_position;
    return continues_all(buffer_view(&now->history), buffer_view(&server->import->marker.history)) ||
           (read.history != 0 && now->origin.history == read.history && now->origin.offset > read.offset);
}

static bool are_keys_equal(void *server, uint32_t database, const struct view *keys, size_t count) {
    return server_import_compare(server, database, keys, count) == 0;
}

static bool are_source_keys_equal(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct server_import *server = self;
    return are_keys_equal(server, (uint32_t)key_scope_target_database(&server->import->scope, database), keys, count);
}

static bool are_libraries_equal(struct server_import *server) {
    struct pass pass = {.mode = MODE_COMPARE};
    struct buffer list = {0};
    if (libraries_fetch(&server->source, &list)) {
        libraries_copy(&server->import->copier, &pass, buffer_view(&list));
    }
    const bool has_lost_one = buffer_size(&list) < buffer_size(&server->libraries);
    buffer_release(&list);
    return pass.different == 0 && !has_lost_one;
}

/* A key that only the source has may be one whose deletion it has lost. Without a history nothing suggests a restart,
 * so such a key is taken for one that has not been copied yet. */
static bool expect_equal_data(struct server_import *server) {
    struct import *import = server->import;
    job_print(&import->job, "the source may have restarted, so it is compared with Gramme before anything is written");
    return (key_scan(&import->target, import->scope.target, are_keys_equal, server) &&
            (buffer_size(&import->marker.history) == 0 ||
             (are_libraries_equal(server) &&
              key_scan(&server->source, import->scope.source, are_source_keys_equal, server)))) ||
           job_fail(&import->job,
                    "the source may have lost data in a restart: it differs from Gramme, which keeps its keys. Restore "
                    "the source and run the import again, or run it with --replace to make Gramme equal to the source");
}

bool source_history_start(struct server_import *server) {
    struct source_state now = {0};
    const bool is_read = read_state(&server->source, &now);
    buffer_swap(&now.history, &server->import->marker.history);
    buffer_release(&now.history);
    return is_read;
}

/* With `storage memory`, the keys survive only while some node keeps running. The history has the nodes' run ids. */
static bool check_gramme(struct server_import *server) {
    struct import *import = server->import;
    struct remote *source = &server->source;
    struct buffer *history = &import->marker.history;
    struct buffer now = {0};
    bool is_continued = buffer_size(history) == 0;
    const struct resp_reply *info = remote_ask(source, NULL, 0, WORDS(VIEW("CONFIG"), VIEW("GET"), VIEW("storage")));
    const bool is_in_memory = view_equal(reply_item(info, 1)->text, VIEW("memory"));
    for (struct remote_node *node = source->nodes; node != NULL && is_in_memory; node = node->next) {
        if (topology_connect(source, node) &&
            client_ask(&node->client, WORDS(VIEW("INFO"), VIEW("server")), REMOTE_CONNECT_MS, &info)) {
            char line[32];
            (void)snprintf(line, sizeof(line), "%016" PRIx64 "\n", hash64(reply_info(info, "run_id"), 0));
            is_continued |= text_contains(buffer_view(history), line);
            buffer_append_string(&now, line);
        }
    }
    if (buffer_size(&now) > 0 && !is_continued) {
        job_fail(&import->job, "Gramme has restarted with 'storage memory', so the target keeps its keys. To make it "
                               "equal to Gramme all the same, run the export again with --replace");
    } else if (buffer_size(&now) > 0 && !view_equal(buffer_view(&now), buffer_view(history))) {
        buffer_swap(&now, history);
        import_mark(import);
    }
    buffer_release(&now);
    return job_ok(&import->job);
}

bool source_history_check(struct server_import *server) {
    struct import *import = server->import;
    if (server->source.kind == REMOTE_GRAMME) {
        return !import_writes(import) || check_gramme(server);
    }
    struct source_state now = {0};
    if (import_writes(import) && read_state(&server->source, &now) &&
        !view_equal(buffer_view(&now.history), buffer_view(&import->marker.history)) &&
        (has_lost_nothing(server, &now) || expect_equal_data(server))) {
        buffer_swap(&now.history, &import->marker.history);
        import_mark(import);
    }
    server->checked_position = now.position;
    buffer_release(&now.history);
    return job_ok(&import->job);
}
