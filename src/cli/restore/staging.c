#include "cli/restore/staging.h"

#include "cli/random_number.h"
#include "ring/database.h"
#include "server/clock.h"
#include "version/object_codec.h"
#include "wire/restore_message.h"

#include <inttypes.h>
#include <stdio.h>

#define TEMPORARY_MARK ":gramme-restore:"

enum { CLOCK_MARGIN_MS = 2000 };

struct staged_key {
    struct staging *staging;
    struct collection_facts facts;
    uint8_t database;
    struct view name;
    struct view temporary;
    struct view marker; /* exists while the real key is being filled */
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

static bool fill(const struct staged_key *key, struct view name, struct hybrid_time time,
                 struct restore_collection *collection) {
    const struct object nothing = object_empty();
    struct buffer encoded = {0};
    struct arena arena = {0};
    bool is_sent = true;
    restore_collection_renew(collection, random_number(), time);
    for (uint32_t i = 0; is_sent && i < restore_collection_steps(collection); i++) {
        struct update step;
        if (!restore_collection_next(collection, &step)) {
            is_sent = fail(key->staging, VIEW("a backup became unreadable during the restore"));
        } else if (step.piece_count > 0) {
            arena_reset(&arena);
            buffer_clear(&encoded);
            const struct object object = part_of_update(&nothing, &step, &arena);
            object_encode(&encoded, &object);
            is_sent = restore_room_take(key->staging->sender, buffer_size(&encoded)) &&
                      succeeded(key->staging, ask(key, WORDS(VIEW("GRAMME.RESTORE"), name, buffer_view(&encoded))));
        }
    }
    buffer_release(&encoded);
    arena_release(&arena);
    return is_sent;
}

static bool has_full_length(const struct staged_key *key, struct view name, struct view problem) {
    const struct resp_reply *length = ask(key, WORDS(collection_length_command(key->facts.kind), name));
    const struct wall_time soon = {unix_time_ms() + CLOCK_MARGIN_MS};
    const uint64_t expired_max = expiry_is_due(key->facts.field_expiries.first, soon) ? key->facts.expiring_fields : 0;
    return succeeded(key->staging, length) &&
           (key->facts.length - (uint64_t)length->integer <= expired_max || fail(key->staging, problem));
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
    const struct view problem = VIEW("its temporary copy was evicted or deleted, for example by another restore");
    struct retry retry = {0};
    while (has_full_length(key, key->temporary, problem)) {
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
                      ask(key, WORDS(VIEW("EXISTS"), key->name))->integer == 1 &&
                      has_full_length(key, key->name, problem);
    return is_renamed ? STAGING_RESTORED : STAGING_FAILED;
}

static enum staging_outcome build_and_rename(const struct staged_key *key, struct view stored_temporary,
                                             struct restore_collection *collection) {
    struct staging *staging = key->staging;
    const struct resp_reply *listed =
        remote_ask(staging->remote, NULL, 0, WORDS(VIEW("SADD"), VIEW(STAGING_LIST), stored_temporary));
    const bool is_built = succeeded(staging, listed) && fill(key, key->temporary, staging->time, collection);
    const enum staging_outcome outcome = is_built ? install(key) : STAGING_FAILED;
    discard(staging->remote, stored_temporary);
    return outcome;
}

/* ---- a linearizable collection that is too large to rename ---- */

static bool exists(const struct staged_key *key, struct view name) {
    return ask(key, WORDS(VIEW("EXISTS"), name))->integer == 1;
}

/* The elements must be later than the key's last TTL and its deletion, which can both be later than the restore's
 * start.
 */
static struct hybrid_time present_time(const struct staged_key *key) {
    const struct resp_reply *time = ask(key, WORDS(VIEW("TIME")));
    const uint64_t ms = text_number(reply_item(time, 0)->text) * 1000 + text_number(reply_item(time, 1)->text) / 1000;
    return hybrid_time_max(key->staging->time, hybrid_time_of_wall((struct wall_time){ms + 1}));
}

/* The TTL that came with the elements loses to the key's history if the leader's clock is ahead. */
static bool set_expiry(const struct staged_key *key) {
    char text[24];
    const struct view ms = view_of(text, (size_t)snprintf(text, sizeof(text), "%" PRIu64, key->facts.expires_at.ms));
    return succeeded(key->staging, key->facts.expires_at.ms != 0 ? ask(key, WORDS(VIEW("PEXPIREAT"), key->name, ms))
                                                                 : ask(key, WORDS(VIEW("PERSIST"), key->name)));
}

static enum staging_outcome fill_real_key(const struct staged_key *key, struct restore_collection *collection) {
    struct staging *staging = key->staging;
    if (!staging->replaces && exists(key, key->name)) {
        return STAGING_KEPT;
    }
    if (!succeeded(staging, ask(key, WORDS(VIEW("SET"), key->marker, VIEW("incomplete")))) ||
        (staging->replaces && !succeeded(staging, ask(key, WORDS(VIEW("DEL"), key->name)))) ||
        !fill(key, key->name, present_time(key), collection) || !set_expiry(key)) {
        return STAGING_FAILED;
    }
    if (has_expired(&key->facts)) {
        return STAGING_EXPIRED;
    }
    const struct view problem = VIEW("a client changed it during the restore; stop its clients, and use --replace");
    return has_full_length(key, key->name, problem) ? STAGING_RESTORED : STAGING_FAILED;
}

/* ---- one key ---- */

/* It starts like the real key, so it has the same database and keyspace. */
static void name_helper_key(struct buffer *name, struct view stored, uint64_t number) {
    enum { KEPT_BYTES_MAX = 1024 };
    char suffix[64];
    buffer_append(name, stored.data, stored.size < KEPT_BYTES_MAX ? stored.size : KEPT_BYTES_MAX);
    buffer_append(name, suffix, (size_t)snprintf(suffix, sizeof(suffix), TEMPORARY_MARK "%016" PRIx64, number));
}

static enum staging_outcome restore_key(const struct staged_key *key, struct view stored_temporary,
                                        struct restore_collection *collection) {
    struct staging *staging = key->staging;
    const bool is_marked = exists(key, key->marker);
    if (!staging->replaces && exists(key, key->name)) {
        (void)fail(staging, VIEW("an earlier restore has left it incomplete; delete it, or use --replace"));
        return is_marked ? STAGING_FAILED : STAGING_KEPT;
    }
    enum staging_outcome outcome = build_and_rename(key, stored_temporary, collection);
    /* Only the cluster can tell whether a rename fits, because the limits depend on its memory and on the encoding. */
    const struct view error = view_of_string(staging->error);
    const bool is_too_large =
        outcome == STAGING_FAILED && view_starts_with(error, VIEW("ERR ")) && text_contains(error, "linearizable keys");
    if (is_too_large) {
        outcome = fill_real_key(key, collection);
    }
    if ((is_marked || is_too_large) && (outcome == STAGING_RESTORED || outcome == STAGING_EXPIRED)) {
        (void)ask(key, WORDS(VIEW("DEL"), key->marker));
    }
    return outcome;
}

enum staging_outcome staging_restore(struct staging *staging, struct view stored_key,
                                     struct restore_collection *collection) {
    struct buffer temporary = {0};
    struct buffer marker = {0};
    name_helper_key(&temporary, stored_key, random_number());
    buffer_append_view(&temporary, staging->replaces ? VIEW("") : VIEW(RESTORE_BACKDATED_SUFFIX));
    name_helper_key(&marker, stored_key, hash64(stored_key, 0));
    const struct staged_key key = {.staging = staging,
                                   .facts = restore_collection_facts(collection),
                                   .database = database_of_key(stored_key),
                                   .name = database_strip(stored_key),
                                   .temporary = database_strip(buffer_view(&temporary)),
                                   .marker = database_strip(buffer_view(&marker))};
    staging->error[0] = '\0';
    const enum staging_outcome outcome = restore_key(&key, buffer_view(&temporary), collection);
    buffer_release(&temporary);
    buffer_release(&marker);
    return outcome;
}
