/* RENAME, RENAMENX, COPY, MOVE, as in Redis 7.0. They always run in a transaction (front/joint.h).
 *
 *      READ source --absent--> no such key, or 0
 *         |  its values, each with its time to live, and their context
 *         v
 *      PUT target --it is there, and must not be--> 0
 *         |  the values that were concurrent stand side by side here too, the one that is shown last
 *         v
 *      DELETE source, with the context that was read (not of a COPY)
 *
 * A counter is copied as the number that it shows, because its increments belong to actors of the source key. */
#include "front/commands/commands.h"
#include "ring/database.h"
#include "types/fill.h"
#include "types/recipe.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/limit_errors.h"
#include "wire/restore_message.h"

enum copy_flag {
    COPY_DELETES_SOURCE = 1 << 0,
    COPY_REPLACES = 1 << 1,
    COPY_NEEDS_SOURCE = 1 << 2, /* RENAME, RENAMENX: without it an error, not 0 */
    COPY_SAYS_OK = 1 << 3,      /* RENAME */
    COPY_TO_ITSELF = 1 << 4,
};

enum copy_state { COPY_READING, COPY_WRITING, COPY_DELETING, COPY_ENDED };

enum copy_end { COPY_DONE, COPY_ABSENT, COPY_OCCUPIED, COPY_FAILED };

/* In `extra`, behind it the target's name. The source's is pending.key, its context and values are the pieces. */
struct copy_chain {
    uint32_t flags;
    enum copy_state state;
    enum copy_end end;
    uint32_t written;
    uint32_t count;
    size_t position; /* of the next value in the pieces */
    /* Of a collection: ON_TYPE if the only value is the command that fills the new key, BY_RECIPE if it is a recipe. */
    uint32_t collection_flag;
};

static struct copy_chain chain_of(const struct pending *pending) {
    struct copy_chain chain;
    memcpy(&chain, pending->extra.data, sizeof(chain));
    return chain;
}

static struct view target_of(const struct pending *pending) {
    return view_slice(blob_view(&pending->extra), sizeof(struct copy_chain),
                      pending->extra.size - sizeof(struct copy_chain));
}

/* ---- reading the source ---- */

static void keep_value(struct answer *answer, const struct value *value) {
    uint64_t expires_at_ms = value->expiry.at.ms;
    uint8_t *piece = arena_take(answer->arena, sizeof(expires_at_ms) + value->bytes.size);
    memcpy(piece, &expires_at_ms, sizeof(expires_at_ms));
    if (value->bytes.size > 0) {
        memcpy(piece + sizeof(expires_at_ms), value->bytes.data, value->bytes.size);
    }
    pending_add_piece(answer->front, answer->pending, view_of(piece, sizeof(expires_at_ms) + value->bytes.size));
}

/* The one that is shown goes last, so that it has the latest time under the new name too. */
static void keep_values(struct answer *answer, struct copy_chain *chain, const struct object *object,
                        const struct value *shown) {
    struct buffer *encoded = &answer->front->encoding;
    struct context past = object_past(object, answer->arena);
    struct object siblings = object_siblings(object, answer->wall, answer->arena);
    buffer_clear(encoded);
    context_encode(encoded, &past);
    pending_add_piece(answer->front, answer->pending, buffer_view(encoded));
    chain->position = answer->pending->pieces_bytes;
    for (uint32_t i = 0; i < siblings.value_count; i++) {
        const struct value *value = &siblings.values[i];
        if (!dot_equal(value->dot, shown->dot) || !view_equal(value->bytes, shown->bytes)) {
            keep_value(answer, value);
            chain->count++;
        }
    }
    keep_value(answer, shown);
    chain->count++;
}

/* Of a collection what is shown comes along: each element with its latest value, and the hour. */
static void keep_collection(struct answer *answer, struct copy_chain *chain, const struct object *object,
                            const struct value *shown) {
    struct buffer *encoded = &answer->front->encoding;
    struct context past = object_past(object, answer->arena);
    struct collection *collection = collection_of(object, value_kind(shown), answer->wall, answer->arena);
    if (!type_fill_fits(collection, answer->front->options.command_bytes)) {
        answer_count_limit(answer, VIEW(LIMIT_ERROR_ELEMENTS));
        chain->end = COPY_FAILED;
        return;
    }
    struct element_write write = type_fill_write(collection);
    buffer_clear(encoded);
    context_encode(encoded, &past);
    pending_add_piece(answer->front, answer->pending, buffer_view(encoded));
    chain->position = answer->pending->pieces_bytes;
    buffer_clear(encoded);
    type_fill_encode(encoded, &write, shown->expiry.at.ms, (chain->flags & COPY_REPLACES) == 0);
    pending_add_piece(answer->front, answer->pending, buffer_view(encoded));
    chain->collection_flag = OPERATION_ON_TYPE;
    chain->count = 1;
    chain->state = COPY_WRITING;
}

static bool is_backdated(const struct front *front, struct view source) {
    const struct view suffix = VIEW(RESTORE_BACKDATED_SUFFIX);
    return source.size >= suffix.size &&
           view_equal(view_slice(source, source.size - suffix.size, suffix.size), suffix) &&
           front->port.all_speak(front->port.self, PROTOCOL_WITH_CHECKED_RESTORES);
}

/* Only a transaction meets a collection part here. It has locked the source, so the deletion needs no context. */
static void keep_recipe(struct answer *answer, struct copy_chain *chain, const struct value *shown) {
    struct buffer *encoded = &answer->front->encoding;
    struct view source = blob_view(&answer->pending->key);
    pending_add_piece(answer->front, answer->pending, (struct view){0});
    chain->position = answer->pending->pieces_bytes;
    buffer_clear(encoded);
    recipe_encode(encoded,
                  &(struct recipe){.kind = RECIPE_COPY,
                                   .sources = &source,
                                   .source_count = 1,
                                   .expires_at_ms = shown->expiry.at.ms,
                                   .backdated_to = {is_backdated(answer->front, source) ? shown->time.value : 0}});
    pending_add_piece(answer->front, answer->pending, buffer_view(encoded));
    chain->collection_flag = OPERATION_BY_RECIPE;
    chain->count = 1;
    chain->state = COPY_WRITING;
}

static void take_source(struct answer *answer, struct copy_chain *chain) {
    struct object object = object_empty();
    struct view bytes = answer->result->object;
    bool is_read = bytes.size == 0 || object_decode(bytes, answer->arena, &object);
    const struct value *shown = is_read ? object_shown(&object, answer->wall, answer->arena) : NULL;
    chain->state = COPY_ENDED;
    if (!is_read) {
        answer_count_failure(answer, OUTCOME_REFUSED, VIEW("IOERR the data stored under this key cannot be read"));
        chain->end = COPY_FAILED;
    } else if (shown == NULL) {
        chain->end = COPY_ABSENT;
    } else if ((chain->flags & COPY_TO_ITSELF) != 0) {
        chain->end = (chain->flags & COPY_REPLACES) != 0 ? COPY_DONE : COPY_OCCUPIED;
    } else if (value_is_element(shown) && object.collection != NULL) {
        keep_recipe(answer, chain, shown);
    } else if (value_is_element(shown)) {
        keep_collection(answer, chain, &object, shown);
    } else {
        keep_values(answer, chain, &object, shown);
        chain->state = COPY_WRITING;
    }
}

/* ---- the chain ---- */

static void take_failure(struct answer *answer, struct copy_chain *chain) {
    if (chain->written > 0) {
        answer_count_failure(
            answer, OUTCOME_REFUSED,
            (chain->flags & COPY_DELETES_SOURCE) != 0
                ? VIEW("INDOUBT the destination key was written, but the source key may still exist")
                : VIEW("INDOUBT the destination key was written, but may lack some of the source key's siblings"));
    } else {
        answer_count_failure(answer, answer->result->outcome, answer->result->detail);
    }
    chain->state = COPY_ENDED;
    chain->end = COPY_FAILED;
}

/* Told 0: the new key holds something. */
static bool is_left_alone(const struct answer *answer, const struct copy_chain *chain) {
    return chain->state == COPY_WRITING && chain->collection_flag != 0 &&
           view_equal(answer->result->object, VIEW(":0\r\n"));
}

static void gather_copy(struct answer *answer) {
    struct copy_chain chain = chain_of(answer->pending);
    enum outcome outcome = answer->result->outcome;
    if (outcome != OUTCOME_DONE && outcome != OUTCOME_UNCHANGED) {
        take_failure(answer, &chain);
    } else if (chain.state == COPY_READING) {
        take_source(answer, &chain);
    } else if (chain.state == COPY_DELETING) {
        chain.state = COPY_ENDED;
    } else if (chain.collection_flag != 0 && view_starts_with(answer->result->object, VIEW("-"))) {
        const struct view error = answer->result->object;
        answer_count_failure(answer, OUTCOME_REFUSED, view_slice(error, 1, view_find(error, '\r') - 1));
        chain.state = COPY_ENDED;
        chain.end = COPY_FAILED;
    } else if (outcome == OUTCOME_UNCHANGED || is_left_alone(answer, &chain)) {
        chain.state = COPY_ENDED;
        chain.end = COPY_OCCUPIED;
    } else {
        chain.written++;
        bool is_whole = chain.written == chain.count;
        bool deletes = (chain.flags & COPY_DELETES_SOURCE) != 0;
        chain.state = !is_whole ? COPY_WRITING : deletes ? COPY_DELETING : COPY_ENDED;
    }
    memcpy(answer->pending->extra.data, &chain, sizeof(chain));
}

/* The first replaces what is there; those that were beside it stand beside it again. */
static struct operation write_next(struct answer *answer, struct copy_chain *chain) {
    struct pending *pending = answer->pending;
    struct reader pieces = pending_pieces(pending);
    pieces.position = chain->position;
    struct reader value = reader_of(read_sized(&pieces));
    chain->position = pieces.position;
    uint32_t condition = (chain->flags & COPY_REPLACES) != 0 ? 0 : OPERATION_IF_ABSENT;
    if (chain->collection_flag != 0) {
        return (struct operation){
            .kind = OPERATION_PUT,
            .flags = chain->collection_flag | (chain->collection_flag == OPERATION_BY_RECIPE ? condition : 0),
            .key = arena_copy(answer->arena, target_of(pending)),
            .value = arena_copy(answer->arena, value.bytes),
        };
    }
    uint64_t expires_at_ms;
    read_into(&value, &expires_at_ms, sizeof(expires_at_ms));
    return (struct operation){
        .kind = OPERATION_PUT,
        .flags = chain->written == 0 ? OPERATION_PLAIN | condition : 0,
        .event = chain->written == 0 ? KEY_EVENT_NONE : KEY_EVENT_SILENT,
        .key = arena_copy(answer->arena, target_of(pending)),
        .value = arena_copy(answer->arena, read_bytes(&value, reader_left(&value))),
        .expires_at_ms = expires_at_ms,
    };
}

static struct operation delete_source(struct answer *answer) {
    struct reader pieces = pending_pieces(answer->pending);
    return (struct operation){
        .kind = OPERATION_PUT,
        .flags = OPERATION_TOMBSTONE | OPERATION_GIVES_WAY,
        .key = arena_copy(answer->arena, blob_view(&answer->pending->key)),
        .context = arena_copy(answer->arena, read_sized(&pieces)),
    };
}

static bool next_copy(struct answer *answer, struct operation *ret_operation) {
    struct copy_chain chain = chain_of(answer->pending);
    if (chain.state == COPY_ENDED) {
        return false;
    }
    *ret_operation = chain.state == COPY_WRITING ? write_next(answer, &chain) : delete_source(answer);
    memcpy(answer->pending->extra.data, &chain, sizeof(chain));
    return true;
}

static void finish_copy(struct answer *answer) {
    struct copy_chain chain = chain_of(answer->pending);
    if (!answer_all_good(answer)) {
        return;
    }
    if (chain.end == COPY_ABSENT && (chain.flags & COPY_NEEDS_SOURCE) != 0) {
        answer_error(answer, VIEW("ERR no such key"));
    } else if ((chain.flags & COPY_SAYS_OK) != 0) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    } else {
        resp_write_integer(answer->reply, chain.end == COPY_DONE ? 1 : 0);
    }
}

static const struct pending_kind copy_kind = {
    .gather = gather_copy,
    .next = next_copy,
    .finish = finish_copy,
    .operation = OPERATION_READ,
    .is_alone = true,
    .outlives_session = true,
};

static void begin_copy(struct call *call, uint32_t flags, struct view target) {
    struct view source = call->arguments[1];
    struct copy_chain chain = {.flags = flags | (view_equal(source, target) ? COPY_TO_ITSELF : 0)};
    if (!call_key_fits(call, source) || call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(call->front, call->session, &copy_kind, 1);
    pending->extra = blob_take(&call->front->blobs, sizeof(chain) + target.size);
    memcpy(pending->extra.data, &chain, sizeof(chain));
    if (target.size > 0) {
        memcpy(pending->extra.data + sizeof(chain), target.data, target.size);
    }
    pending->key = blob_copy(&call->front->blobs, source);
    pending_submit(call->front, pending, 0, &(struct operation){.kind = OPERATION_READ, .key = source});
}

/* ---- the commands ---- */

static void rename_key(struct call *call, uint32_t flags) {
    if (call_key_fits(call, call->arguments[2])) {
        begin_copy(call, COPY_DELETES_SOURCE | COPY_NEEDS_SOURCE | flags, call->arguments[2]);
    }
}

void run_rename(struct call *call) {
    rename_key(call, COPY_REPLACES | COPY_SAYS_OK);
}

void run_renamenx(struct call *call) {
    rename_key(call, 0);
}

static bool read_database(struct call *call, size_t argument, uint8_t *ret) {
    int64_t number;
    if (!call_integer(call, argument, &number) || !session_may_select(call, number)) {
        return false;
    }
    *ret = (uint8_t)number;
    return true;
}

/* The stored name in another database of what the session calls `key`. */
static struct view name_in(const struct call *call, struct view key, uint8_t database) {
    struct view plain = call->session->database == 0 ? key : database_strip(key);
    return database_stored(database, plain, call->turn->arena);
}

static void copy_to(struct call *call, uint32_t flags, struct view key, uint8_t database) {
    if (!call_key_fits(call, key)) {
        return;
    }
    struct view target = name_in(call, key, database);
    if (target.size > LIMIT_KEY_BYTES) {
        call_limit_error(call, VIEW("ERR the key is longer than 65528 bytes, the limit in databases 1 to 15"));
    } else if (database == 0 && database_of_key(target) != 0) {
        call_error(call, VIEW("ERR the key starts with an 8-byte prefix that is reserved for another database; use "
                              "another key name"));
    } else if (view_equal(call->arguments[1], target)) {
        call_error(call, VIEW("ERR source and destination objects are the same"));
    } else {
        begin_copy(call, flags, target);
    }
}

/* COPY source target [DB database] [REPLACE] */
void run_copy(struct call *call) {
    uint8_t database = call->session->database;
    uint32_t flags = 0;
    for (size_t i = 3; i < call->count; i++) {
        if (call_is(call, i, VIEW("replace"))) {
            flags |= COPY_REPLACES;
        } else if (call_is(call, i, VIEW("db")) && i + 1 < call->count) {
            if (!read_database(call, ++i, &database)) {
                return;
            }
        } else {
            call_syntax_error(call);
            return;
        }
    }
    copy_to(call, flags, call->arguments[2], database);
}

/* MOVE key database */
void run_move(struct call *call) {
    uint8_t database;
    if (read_database(call, 2, &database)) {
        copy_to(call, COPY_DELETES_SOURCE, call->arguments[1], database);
    }
}
