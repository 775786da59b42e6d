#include "cli/import/source_history.h"

#include "cli/remote/key_scan.h"

#include <inttypes.h>
#include <stdio.h>

/* The fields of a line of the history. All but the role are hashes. */
enum { ROLE, ADDRESS, RUN_ID, REPLICATION_ID, PREVIOUS_REPLICATION_ID, FIELD_COUNT };
enum { ROLE_PRIMARY, ROLE_REPLICA };

struct shard_identity {
    uint64_t fields[FIELD_COUNT];
};

static struct shard_identity take_identity(struct view *history) {
    struct shard_identity identity;
    struct view line = text_split(history, '\n');
    for (int i = 0; i < FIELD_COUNT; i++) {
        identity.fields[i] = text_number(text_split(&line, ' '));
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

static void append_identity(struct remote *source, struct remote_node *node, struct buffer *history) {
    const struct resp_reply *info = ask_when_linked(source, node);
    char line[128];
    remote_expect(source, info, "INFO");
    snprintf(line, sizeof(line), "%d %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n",
             reply_info(info, "master_host").size > 0 ? ROLE_REPLICA : ROLE_PRIMARY,
             hash64(view_of_string(node->address.text), 0), node->run_id, hash64(reply_info(info, "master_replid"), 0),
             hash64(reply_info(info, "master_replid2"), 0));
    buffer_append_view(history, view_of_string(line));
}

static bool read_history(struct remote *source, struct buffer *ret_history) {
    uint64_t generation;
    do {
        generation = source->generation;
        buffer_clear(ret_history);
        for (struct remote_node *node = source->nodes; node != NULL; node = node->next) {
            if (node->is_shard) {
                append_identity(source, node, ret_history);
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

static bool is_expiring(struct remote *target, uint32_t database, struct view key) {
    enum { NO_TTL = -1, CLOCK_MARGIN_MS = 1000 };
    const struct resp_reply *ttl = remote_ask(target, NULL, database, WORDS(VIEW("PTTL"), key));
    return remote_expect(target, ttl, "PTTL") && ttl->integer != NO_TTL && ttl->integer <= CLOCK_MARGIN_MS;
}

static bool expect_keys_in_source(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct server_import *server = self;
    struct job *job = &server->import->job;
    struct arena arena = {0};
    struct view *missing = ARENA_ARRAY(&arena, struct view, count);
    size_t missing_count = server_import_find_missing(server, database, keys, count, missing);
    for (size_t i = 0; i < missing_count && job_ok(job); i++) {
        if (!is_expiring(&server->import->target, database, missing[i])) {
            job_fail(job,
                     "the source may have lost data in a restart: it lacks keys that Gramme has, such as %s in "
                     "database %u. Gramme keeps its keys. Restore the source and run the import again, or run it "
                     "with --replace to delete those keys from Gramme",
                     quote(missing[i]).text, database);
        }
    }
    arena_release(&arena);
    return job_ok(job);
}

bool source_history_start(struct server_import *server) {
    return read_history(&server->source, &server->import->history);
}

bool source_history_check(struct server_import *server) {
    struct import *import = server->import;
    struct buffer now = {0};
    if (import_writes(import) && read_history(&server->source, &now) &&
        !view_equal(buffer_view(&now), buffer_view(&import->history)) &&
        (continues_all(buffer_view(&now), buffer_view(&import->history)) ||
         key_scan(&import->target, expect_keys_in_source, server))) {
        buffer_swap(&now, &import->history);
        import_mark(import);
    }
    buffer_release(&now);
    return job_ok(&import->job);
}
