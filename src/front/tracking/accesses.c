#include "front/tracking/accesses.h"

#include "front/tracking/invalidations.h"
#include "front/tracking/key_table.h"

static bool may_read_for_client(const struct session *session) {
    const struct command *command = session->last_command;
    return session->batch != NULL ||
           (command != NULL && ((command->flags & COMMAND_READONLY) != 0 || command_runs_script(command)));
}

enum pending_tracking accesses_wanted(const struct session *session) {
    const struct cache_client *client = session->cache;
    if (client->mode == TRACK_OFF || client->mode == TRACK_BCAST) {
        return client->mode == TRACK_OFF ? PENDING_UNTRACKED : PENDING_BROADCASTS;
    }
    bool caches = client->mode == TRACK_READS || (client->mode == TRACK_OPTIN) == client->has_exception;
    return caches && may_read_for_client(session) ? PENDING_TRACKS_READS : PENDING_TRACKS_WRITES;
}

/* As in Redis, other CLIENT commands do not use up CLIENT CACHING. */
void accesses_end_command(struct session *session, const struct command *command) {
    bool is_client_command =
        command != NULL && command->parent != NULL && view_equal(view_of_string(command->parent), VIEW("client"));
    if (session->batch == NULL && !is_client_command) {
        session->cache->has_exception = false;
    }
}

/* ---- operations ---- */

void accesses_prepare(struct front *front, uint64_t token, struct operation *operation) {
    struct flight *flight = flight_find(&front->flights, token);
    if (operation->kind == OPERATION_PROGRAM) {
        flight->access = FLIGHT_RUNS_SCRIPT;
    } else if (operation_writes_key(operation)) {
        flight->access = FLIGHT_WRITES;
    } else if (operation_is_read(operation) && flight->pending->tracking == PENDING_TRACKS_READS) {
        flight->access = FLIGHT_READS;
    } else {
        return;
    }
    flight->tracked_key = blob_copy(&front->blobs, operation->key);
    operation->client = flight->pending->session_id;
}

/* The watch would report the write too, but the client could read its cache before that. */
static void take_write(struct front *front, struct cache_client *client, struct view key, bool is_certain) {
    key_table_invalidate(front, key);
    if (client->is_noloop && is_certain) {
        invalidations_withdraw(client, database_strip(key));
    }
}

/* These three get a NULL client if the session uses BCAST, or has closed or been reset since the command began. */
static void take_read_result(const struct flight *flight, const struct answer *answer, struct cache_client *client,
                             struct result *result) {
    struct reader context = reader_of(result->context);
    struct key_access read;
    if (key_access_decode(&context, &read)) {
        result->context = read_bytes(&context, reader_left(&context));
    } else {
        read = (struct key_access){.flags = ACCESS_UNCACHEABLE};
    }
    read.key = blob_view(&flight->tracked_key);
    if (client != NULL && (result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED)) {
        key_table_add(answer->front, client, &read, answer->wall);
    }
}

static void take_write_result(const struct flight *flight, const struct answer *answer, struct cache_client *client) {
    const struct result *result = answer->result;
    if (client != NULL && (result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_INDOUBT)) {
        take_write(answer->front, client, blob_view(&flight->tracked_key), result->has_written);
    }
}

static void take_script_result(const struct flight *flight, const struct answer *answer, struct cache_client *client,
                               struct result *result) {
    const bool tracks_reads = flight->pending->tracking == PENDING_TRACKS_READS;
    struct view accesses = {0};
    const bool is_known = key_accesses_take(&result->object, &accesses);
    if (client == NULL || result->outcome != OUTCOME_DONE) {
        return;
    }
    if (!is_known && (tracks_reads || key_table_has_client(client))) {
        invalidations_add_flush(answer->front, client);
    }
    struct key_access access;
    for (struct reader reader = reader_of(accesses); key_access_decode(&reader, &access);) {
        if ((access.flags & ACCESS_WRITTEN) != 0) {
            take_write(answer->front, client, access.key, true);
        }
        if ((access.flags & ACCESS_READ) != 0 && tracks_reads) {
            key_table_add(answer->front, client, &access, answer->wall);
        }
    }
}

void accesses_take_result(struct flight *flight, struct answer *answer) {
    struct cache_client *client = flight->pending->session != NULL ? flight->pending->session->cache : NULL;
    struct result *plain = ARENA_ARRAY(answer->arena, struct result, 1);
    *plain = *answer->result;
    client = client != NULL && client->mode != TRACK_OFF && client->mode != TRACK_BCAST ? client : NULL;
    if (flight->access == FLIGHT_READS) {
        take_read_result(flight, answer, client, plain);
    } else if (flight->access == FLIGHT_WRITES) {
        take_write_result(flight, answer, client);
    } else {
        take_script_result(flight, answer, client, plain);
    }
    answer->result = plain;
    flight->access = FLIGHT_UNTRACKED;
    blob_give(&answer->front->blobs, &flight->tracked_key);
}

/* ---- waiting for the shard ---- */

static void finish_sync(struct answer *answer) {
    if (answer->pending->option != 0) {
        resp_write_simple(answer->reply, VIEW("OK"));
    }
}

static const struct pending_kind sync_kind = {.finish = finish_sync, .is_alone = true};

void accesses_sync(struct front *front, struct session *session, bool confirms) {
    struct pending *pending =
        confirms ? pending_begin(front, session, &sync_kind, 1) : pending_begin_ahead(front, session, &sync_kind);
    pending->option = confirms ? 1 : 0;
    pending->submitted = 1;
    core_sync_caches(front->port.core, flight_begin(&front->flights, pending, 0));
}

bool call_must_sync(struct call *call) {
    if (call->session->has_looked_up) {
        return false;
    }
    accesses_sync(call->front, call->session, false);
    call->session->has_looked_up = true;
    call->has_to_wait = true;
    return true;
}
