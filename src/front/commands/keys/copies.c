/* RENAME, RENAMENX, COPY and MOVE. They always run in a transaction (front/transactions/joint.h), which reads the
 * source, writes the target, and deletes the source unless the command is COPY.
 *
 * A string's siblings become siblings of the target, each with its TTL. A counter is copied as the number that it
 * shows, because its increments belong to actors of the source key. */
#include "front/transactions/call_apply.h"
#include "front/commands/commands.h"
#include "ring/database.h"
#include "types/fill.h"
#include "types/recipe.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/limit_errors.h"
#include "wire/operations/restore_message.h"

#define SOURCE_REMAINS   "INDOUBT the destination key was written, but the source key may still exist"
#define SIBLINGS_MISSING "INDOUBT the destination key was written, but may lack some of the source key's siblings"

struct copy {
    struct view target;
    bool replaces;
    bool deletes_source;
};

enum copy_end { COPY_DONE, COPY_NO_SOURCE, COPY_TARGET_EXISTS, COPY_FAILED };

/* ---- copying ---- */

/* The first write replaces the target. The others have no context, so they become its siblings. The value that GET
 * returns is written last, so that it has the latest timestamp under the new name too. */
static enum copy_end write_strings(struct call *call, const struct copy *copy, const struct object *source,
                                   const struct value *winner) {
    const struct object siblings = object_siblings(source, call->turn->wall, call->turn->arena);
    bool is_first = true;
    for (uint32_t i = 0; i <= siblings.value_count; i++) {
        const bool is_last = i == siblings.value_count;
        const struct value *value = is_last ? winner : &siblings.values[i];
        if (!is_last && dot_equal(value->dot, winner->dot) && view_equal(value->bytes, winner->bytes)) {
            continue;
        }
        const struct operation write = {
            .kind = OPERATION_PUT,
            .flags = is_first ? OPERATION_PLAIN | (copy->replaces ? 0 : OPERATION_IF_ABSENT) : 0,
            .event = is_first ? KEY_EVENT_NONE : KEY_EVENT_SILENT,
            .key = copy->target,
            .value = value->bytes,
            .expires_at_ms = value->expiry.at.ms,
        };
        const struct result result = call_apply(call, &write);
        if (!is_first && !outcome_is_good(result.outcome)) {
            call_fail(call, copy->deletes_source ? VIEW(SOURCE_REMAINS) : VIEW(SIBLINGS_MISSING));
        }
        if (result.outcome != OUTCOME_DONE) {
            return call_check(call, &result) ? COPY_TARGET_EXISTS : COPY_FAILED;
        }
        is_first = false;
    }
    return COPY_DONE;
}

static bool is_backdated(struct view source) {
    const struct view suffix = VIEW(RESTORE_BACKDATED_SUFFIX);
    return source.size >= suffix.size && view_equal(view_slice(source, source.size - suffix.size, suffix.size), suffix);
}

/* The transaction copies a collection that is stored in a tree (types/recipe.h). Any other collection has its elements
 * in `source`, and the write carries them. */
static enum copy_end write_collection(struct call *call, const struct copy *copy, const struct object *source,
                                      const struct value *winner) {
    struct buffer *encoded = &call->front->encoding;
    struct operation write = {.kind = OPERATION_UPDATE, .key = copy->target};
    buffer_clear(encoded);
    if (source->collection != NULL) {
        const bool backdates = is_backdated(call->arguments[1]);
        recipe_encode(encoded, &(struct recipe){.kind = RECIPE_COPY,
                                                .sources = &call->arguments[1],
                                                .source_count = 1,
                                                .expires_at_ms = winner->expiry.at.ms,
                                                .backdated_to = {backdates ? winner->time.value : 0}});
        write.kind = OPERATION_STORE;
        write.flags = copy->replaces ? 0 : OPERATION_IF_ABSENT;
    } else {
        struct collection *collection = collection_of(source, value_kind(winner), call->turn->wall, call->turn->arena);
        if (!type_fill_fits(collection, call->front->options.command_bytes)) {
            call_fail_limit(call, VIEW(LIMIT_ERROR_ELEMENTS));
            return COPY_FAILED;
        }
        const struct element_write elements = type_fill_write(collection);
        type_fill_encode(encoded, &elements, winner->expiry.at.ms, !copy->replaces);
    }
    write.value = buffer_view(encoded);
    const struct result result = call_apply(call, &write);
    if (!call_check_reply(call, &result)) {
        return COPY_FAILED;
    }
    const bool target_exists = result.outcome == OUTCOME_UNCHANGED || view_equal(result.object, VIEW(":0\r\n"));
    return target_exists ? COPY_TARGET_EXISTS : COPY_DONE;
}

/* The tombstone covers the versions that were read, and loses to a concurrent write. A collection in a tree is deleted
 * without a context. */
static enum copy_end delete_source(struct call *call, const struct object *source, const struct value *winner) {
    struct buffer *context = &call->front->encoding;
    buffer_clear(context);
    if (!value_is_element(winner) || source->collection == NULL) {
        const struct context past = object_past(source, call->turn->arena);
        context_encode(context, &past);
    }
    const struct operation deletion = {.kind = OPERATION_PUT,
                                       .flags = OPERATION_TOMBSTONE | OPERATION_GIVES_WAY,
                                       .key = call->arguments[1],
                                       .context = buffer_view(context)};
    if (!outcome_is_good(call_apply(call, &deletion).outcome)) {
        call_fail(call, VIEW(SOURCE_REMAINS));
        return COPY_FAILED;
    }
    return COPY_DONE;
}

/* Writes a reply only if it returns COPY_FAILED. */
static enum copy_end copy_key(struct call *call, const struct copy *copy) {
    struct object source;
    if (!call_key_fits(call, call->arguments[1])) {
        return COPY_FAILED;
    }
    const struct value *winner = key_read(call, call->arguments[1], &source);
    if (winner == NULL) {
        return call->has_failed ? COPY_FAILED : COPY_NO_SOURCE;
    }
    if (view_equal(call->arguments[1], copy->target)) {
        return copy->replaces ? COPY_DONE : COPY_TARGET_EXISTS;
    }
    const enum copy_end end = value_is_element(winner) ? write_collection(call, copy, &source, winner)
                                                       : write_strings(call, copy, &source, winner);
    ENSURE((end == COPY_FAILED) == call->has_failed);
    return end == COPY_DONE && copy->deletes_source ? delete_source(call, &source, winner) : end;
}

/* ---- the commands ---- */

static void rename_key(struct call *call, bool replaces) {
    const struct copy copy = {.target = call->arguments[2], .replaces = replaces, .deletes_source = true};
    const enum copy_end end = call_key_fits(call, copy.target) ? copy_key(call, &copy) : COPY_FAILED;
    if (end == COPY_NO_SOURCE) {
        call_error(call, VIEW("ERR no such key"));
    } else if (end != COPY_FAILED && replaces) {
        call_ok(call);
    } else if (end != COPY_FAILED) {
        resp_write_integer(call->reply, end == COPY_DONE ? 1 : 0);
    }
}

void run_rename(struct call *call) {
    rename_key(call, true);
}

void run_renamenx(struct call *call) {
    rename_key(call, false);
}

static bool read_database(struct call *call, size_t argument, uint8_t *ret) {
    int64_t number;
    if (!call_integer(call, argument, &number) || !session_may_select(call, number)) {
        return false;
    }
    *ret = (uint8_t)number;
    return true;
}

/* `copy.target` is a stored name in the session's database. The target is the key of that name in `database`. */
static void copy_to(struct call *call, struct copy copy, uint8_t database) {
    if (!call_key_fits(call, copy.target)) {
        return;
    }
    const struct view name = call->session->database == 0 ? copy.target : database_strip(copy.target);
    copy.target = database_stored(database, name, call->turn->arena);
    if (copy.target.size > LIMIT_KEY_BYTES) {
        call_limit_error(call, VIEW("ERR the key is longer than 65528 bytes, the limit in databases 1 to 15"));
    } else if (database == 0 && key_has_mark(copy.target)) {
        call_error(call, VIEW("ERR the key starts with a reserved prefix; use another key name"));
    } else if (view_equal(call->arguments[1], copy.target)) {
        call_error(call, VIEW("ERR source and destination objects are the same"));
    } else {
        const enum copy_end end = copy_key(call, &copy);
        if (end != COPY_FAILED) {
            resp_write_integer(call->reply, end == COPY_DONE ? 1 : 0);
        }
    }
}

/* COPY source target [DB database] [REPLACE] */
void run_copy(struct call *call) {
    uint8_t database = call->session->database;
    struct copy copy = {.target = call->arguments[2]};
    for (size_t i = 3; i < call->count; i++) {
        if (call_is(call, i, VIEW("replace"))) {
            copy.replaces = true;
        } else if (call_is(call, i, VIEW("db")) && i + 1 < call->count) {
            if (!read_database(call, ++i, &database)) {
                return;
            }
        } else {
            call_syntax_error(call);
            return;
        }
    }
    copy_to(call, copy, database);
}

/* MOVE key database */
void run_move(struct call *call) {
    uint8_t database;
    if (read_database(call, 2, &database)) {
        copy_to(call, (struct copy){.target = call->arguments[1], .deletes_source = true}, database);
    }
}
