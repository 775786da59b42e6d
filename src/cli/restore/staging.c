#include "cli/restore/staging.h"

#include "cli/random_number.h"
#include "cli/restore/shown_key.h"
#include "ring/database.h"
#include "server/system/clock.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/operations/restore_message.h"

#include <inttypes.h>
#include <stdio.h>

#define TEMPORARY_MARK ":gramme-restore:"
#define COPY_IS_LOST   "its temporary copy was evicted or deleted"

enum { CLOCK_MARGIN_MS = 2000 };

struct staged_key {
    struct staging *staging;
    struct collection_facts facts;
    uint8_t database;
    struct view name;
    struct view temporary;
};

static const struct resp_reply *ask(const struct staged_key *key, const struct view *words, size_t count) {
    return remote_ask(key->staging->remote, NULL, key->database, words, count);
}

static bool fail(struct staging *staging, struct view error) {
    (void)snprintf(staging->error, sizeof(staging->error), "%.*s", (int)error.size, (const char *)error.data);
    return false;
}

static bool succeeded(struct staging *staging, const struct resp_reply *reply) {
    return reply_is_error(reply) ? fail(staging, reply->text) : job_ok(staging->remote->job);
}

bool staging_owns_key(struct view stored) {
    enum { RANDOM_DIGITS = 16 };
    const struct view suffix = VIEW(RESTORE_BACKDATED_SUFFIX);
    const size_t tail = VIEW(TEMPORARY_MARK).size + RANDOM_DIGITS;
    size_t end = stored.size;
    if (end >= suffix.size && view_equal(view_slice(stored, end - suffix.size, suffix.size), suffix)) {
        end -= suffix.size;
    }
    return view_equal(stored, VIEW(STAGING_LIST)) ||
           (end >= tail && view_starts_with(view_slice(stored, end - tail, tail), VIEW(TEMPORARY_MARK)));
}

bool staging_is_marker(const struct backup_key *key) {
    if (!staging_owns_key(key->name)) {
        return false;
    }
    struct arena arena = {0};
    const struct object values = values_beside_elements(key, &arena);
    const struct value *value = object_shown(&values, (struct wall_time){unix_time_ms()}, &arena);
    const bool is_marker = value != NULL && value->type == VALUE_STRING;
    arena_release(&arena);
    return is_marker;
}

/* Any client could have added a name to the list, so only names of the right form are deleted. */
static void discard(struct remote *remote, struct view stored) {
    if (text_contains(stored, TEMPORARY_MARK)) {
        (void)remote_ask(remote, NULL, database_of_key(stored), WORDS(VIEW("DEL"), database_strip(stored)));
    }
    (void)remote_ask(remote, NULL, 0, WORDS(VIEW("SREM"), VIEW(STAGING_LIST), stored));
}

void staging_clean_up(struct remote *remote) {
    struct arena arena = {0};
    const struct resp_reply names =
        reply_copy(remote_ask(remote, NULL, 0, WORDS(VIEW("SMEMBERS"), VIEW(STAGING_LIST))), &arena);
    for (size_t i = 0; i < names.count; i++) {
        discard(remote, names.items[i].text);
    }
    arena_release(&arena);
}

static bool fill(const struct staged_key *key, struct restore_collection *collection) {
    const struct object nothing = object_empty();
    struct buffer encoded = {0};
    struct arena arena = {0};
    bool is_good = true;
    restore_collection_renew(collection, random_number(), key->staging->time);
    for (uint32_t i = 0; is_good && i < restore_collection_steps(collection); i++) {
        struct update step;
        if (!restore_collection_next(collection, &step)) {
            is_good = fail(key->staging, VIEW("a backup became unreadable during the restore"));
        } else if (step.piece_count > 0) {
            arena_reset(&arena);
            buffer_clear(&encoded);
            const struct object object = part_of_update(&nothing, &step, &arena);
            object_encode(&encoded, &object);
            const struct resp_reply *reply =
                restore_room_take(key->staging->sender, buffer_size(&encoded))
                    ? ask(key, WORDS(VIEW("GRAMME.RESTORE"), key->temporary, buffer_view(&encoded)))
                    : &reply_null;
            is_good = succeeded(key->staging, reply) && view_equal(reply->text, VIEW("OK"));
        }
    }
    buffer_release(&encoded);
    arena_release(&arena);
    return is_good;
}

static bool has_full_length(const struct staged_key *key, struct view name) {
    const struct resp_reply *length = ask(key, WORDS(collection_length_command(key->facts.kind), name));
    const struct wall_time soon = {unix_time_ms() + CLOCK_MARGIN_MS};
    const uint64_t expired_max = expiry_is_due(key->facts.field_expiries.first, soon) ? key->facts.expiring_fields : 0;
    return succeeded(key->staging, length) &&
           (key->facts.length - (uint64_t)length->integer <= expired_max || fail(key->staging, VIEW(COPY_IS_LOST)));
}

static bool has_expired(const struct collection_facts *facts) {
    const struct wall_time now = {unix_time_ms()};
    return expiry_is_due(facts->expires_at, now) ||
           (facts->expiring_fields == facts->length && expiry_is_due(facts->field_expiries.last, now));
}

/* A rename copies every element, so it gets more time than other requests. Returns NULL if it should be repeated. */
static const struct resp_reply *ask_to_rename(const struct staged_key *key) {
    enum { RENAME_MS = 3600 * 1000 };
    struct remote *remote = key->staging->remote;
    const struct view command = key->staging->replaces ? VIEW("RENAME") : VIEW("RENAMENX");
    const struct resp_reply *reply;
    /* The request before this one has connected to the current node, and selected the database. */
    bool is_answered =
        client_ask(&remote->current->client, WORDS(command, key->temporary, key->name), RENAME_MS, &reply);
    if (is_answered && !reply_has_code(reply, "BUSY TRYAGAIN INDOUBT NOREPLICAS NOQUORUM")) {
        return reply;
    }
    (void)snprintf(remote->problem, sizeof(remote->problem), "renaming %s: %s", quote(key->temporary).text,
                   is_answered ? quote(reply->text).text : remote->current->client.error);
    return NULL;
}

static enum staging_outcome install(const struct staged_key *key) {
    struct remote *remote = key->staging->remote;
    struct retry retry = {0};
    while (has_full_length(key, key->temporary)) {
        const struct resp_reply *reply = ask_to_rename(key);
        if (reply != NULL && succeeded(key->staging, reply)) {
            return key->staging->replaces || reply->integer == 1 ? STAGING_RESTORED : STAGING_KEPT;
        }
        if (reply != NULL || !job_retry(remote->job, &retry, remote->problem)) {
            break;
        }
    }
    if (has_expired(&key->facts)) {
        return STAGING_EXPIRED;
    }
    /* A rename whose outcome was unknown may have taken the temporary key. */
    bool is_renamed = retry.began_ms != 0 && ask(key, WORDS(VIEW("EXISTS"), key->temporary))->integer == 0 &&
                      ask(key, WORDS(VIEW("EXISTS"), key->name))->integer == 1 && has_full_length(key, key->name);
    return is_renamed ? STAGING_RESTORED : STAGING_FAILED;
}

/* Another restore deletes the temporary key when it starts, so a lost copy is built again. */
static enum staging_outcome build_and_rename(const struct staged_key *key, struct view stored_temporary,
                                             struct restore_collection *collection) {
    enum { ATTEMPTS = 3 };
    struct staging *staging = key->staging;
    enum staging_outcome outcome;
    int attempts = 0;
    do {
        staging->error[0] = '\0';
        const struct resp_reply *listed =
            remote_ask(staging->remote, NULL, 0, WORDS(VIEW("SADD"), VIEW(STAGING_LIST), stored_temporary));
        outcome = succeeded(staging, listed) && fill(key, collection) ? install(key) : STAGING_FAILED;
        discard(staging->remote, stored_temporary);
    } while (outcome == STAGING_FAILED && strcmp(staging->error, COPY_IS_LOST) == 0 && ++attempts < ATTEMPTS);
    return outcome;
}

/* It starts like the real key, so it has the same database and keyspace. */
static void name_temporary(struct buffer *name, struct view stored) {
    enum { KEPT_BYTES_MAX = 1024 };
    char suffix[64];
    buffer_append(name, stored.data, stored.size < KEPT_BYTES_MAX ? stored.size : KEPT_BYTES_MAX);
    buffer_append(name, suffix,
                  (size_t)snprintf(suffix, sizeof(suffix), TEMPORARY_MARK "%016" PRIx64, random_number()));
}

enum staging_outcome staging_restore(struct staging *staging, struct view stored_key,
                                     struct restore_collection *collection) {
    struct buffer temporary = {0};
    name_temporary(&temporary, stored_key);
    buffer_append_view(&temporary, staging->replaces ? VIEW("") : VIEW(RESTORE_BACKDATED_SUFFIX));
    const struct staged_key key = {.staging = staging,
                                   .facts = restore_collection_facts(collection),
                                   .database = database_of_key(stored_key),
                                   .name = database_strip(stored_key),
                                   .temporary = database_strip(buffer_view(&temporary))};
    staging->error[0] = '\0';
    const bool is_kept = !staging->replaces && ask(&key, WORDS(VIEW("EXISTS"), key.name))->integer == 1;
    const enum staging_outcome outcome =
        is_kept ? STAGING_KEPT : build_and_rename(&key, buffer_view(&temporary), collection);
    buffer_release(&temporary);
    return outcome;
}
