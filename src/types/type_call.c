#include "types/type_call.h"

#include "base/codec.h"
#include "base/limits.h"
#include "types/bounded_source.h"
#include "types/element_cost.h"
#include "version/shown.h"
#include "wire/limit_errors.h"

enum { ARITY_MAX = 8 /* GEOSEARCHSTORE */ };
/* Copying this many bytes takes about as long as reading one short element. */
enum { BYTES_PER_SHORT_READ = 2048 };

/* ---- for the commands ---- */

void type_error(struct type_call *call, struct view text) {
    if (!call->has_failed) {
        call->has_failed = true;
        resp_write_error(call->reply, text);
    }
}

static void fail_because(struct type_call *call, enum reason reason, struct view text) {
    call->reason = call->has_failed ? call->reason : reason;
    type_error(call, text);
}

void type_limit_error(struct type_call *call, struct view text) {
    fail_because(call, REASON_LIMIT, text);
}

void type_syntax_error(struct type_call *call) {
    type_error(call, VIEW("ERR syntax error"));
}

void type_error_of(struct type_call *call, const struct view *pieces, size_t count) {
    struct buffer text = {0};
    for (size_t i = 0; i < count; i++) {
        buffer_append_view(&text, pieces[i]);
    }
    type_error(call, buffer_view(&text));
    buffer_release(&text);
}

void type_arity_error(struct type_call *call) {
    type_error_of(
        call, (const struct view[]){VIEW("ERR wrong number of arguments for '"), call->arguments[0], VIEW("' command")},
        3);
}

/* What a key holds: its object, unless `stored` has its elements. */
struct key_contents {
    const struct object *object;
    struct element_source *stored;
};

static struct key_contents key_of(const struct type_call *call) {
    return (struct key_contents){call->object, call->stored};
}

/* If another node sends a command on several keys, it runs as if none of them existed. */
static struct key_contents source_of(const struct type_call *call, size_t source) {
    static const struct object nothing;
    return (struct key_contents){call->sources == NULL ? &nothing : &call->sources[source],
                                 call->stored_sources == NULL ? NULL : call->stored_sources[source]};
}

static enum value_type kind_of(const struct type_call *call, struct key_contents key) {
    if (key.stored != NULL) {
        return key.stored->count > 0 ? key.stored->kind : VALUE_TOMBSTONE;
    }
    const struct value *shown = object_shown(key.object, call->now, call->arena);
    return shown != NULL ? value_kind(shown) : VALUE_TOMBSTONE;
}

enum value_type type_key_kind(const struct type_call *call) {
    return kind_of(call, key_of(call));
}

enum value_type type_source_kind(const struct type_call *call, size_t source) {
    return kind_of(call, source_of(call, source));
}

bool type_key_exists(const struct type_call *call) {
    return call->stored != NULL ? call->stored->count > 0 : object_has_live(call->object, call->now);
}

static struct collection *open_key(struct type_call *call, struct key_contents key, enum value_type kind) {
    enum value_type held = kind_of(call, key);
    if (held != VALUE_TOMBSTONE && held != kind) {
        fail_because(call, REASON_WRONG_TYPE, VIEW(TYPE_WRONG));
        return NULL;
    }
    if (key.stored == NULL) {
        return collection_of(key.object, kind, call->now, call->arena);
    }
    return key.stored->kind == kind ? collection_open(key.stored, call->now, call->arena)
                                    : collection_new(kind, call->now, call->arena);
}

struct collection *type_open(struct type_call *call, enum value_type kind) {
    call->collection = open_key(call, key_of(call), kind);
    return call->collection;
}

struct collection *type_open_source(struct type_call *call, size_t source, enum value_type kind) {
    return open_key(call, source_of(call, source), kind);
}

struct collection *type_replace(struct type_call *call, enum value_type kind) {
    call->collection = collection_new(kind, call->now, call->arena);
    call->collection->replaces_all = true;
    return call->collection;
}

static bool must_be_short(const struct type_call *call) {
    return call->short_reads_max != 0 && call->stored != NULL;
}

bool type_fits_step(struct type_call *call, uint64_t elements) {
    call->is_long = call->is_long || (must_be_short(call) && elements > call->short_reads_max);
    return !call->is_long;
}

bool type_reply_has_room(struct type_call *call, uint64_t elements) {
    struct read_budget *reads = call->reads;
    if (reads != NULL && elements > reads->count_max) {
        reads->count = elements;
        return false;
    }
    return resp_fits(call->reply, elements * VIEW("$0\r\n\r\n").size);
}

struct item_list type_list_for_reply(struct type_call *call, const struct collection *collection) {
    return type_reply_has_room(call, collection->count) ? collection_list(collection) : (struct item_list){0};
}

const struct item *type_next_for_reply(struct type_call *call, struct collection_cursor *cursor) {
    return resp_fits(call->reply, 0) && type_fits_step(call, span_count(cursor->unread)) ? collection_next(cursor)
                                                                                         : NULL;
}

void type_remove_named(struct type_call *call, enum value_type kind, enum key_event event) {
    struct collection *collection = type_open(call, kind);
    if (collection != NULL) {
        uint32_t removed = collection_remove_names(collection, call->arguments + 2, call->count - 2);
        type_notify_if(call, removed > 0, event);
        resp_write_integer(call->reply, removed);
    }
}

bool type_signed_count(struct type_call *call, size_t argument, int64_t *ret) {
    if (!type_integer(call, argument, ret)) {
        return false;
    }
    if (*ret == INT64_MIN) {
        type_error(call, VIEW("ERR value is out of range, value must between -9223372036854775807 and "
                              "9223372036854775807"));
    }
    return *ret != INT64_MIN;
}

bool type_unsigned_count(struct type_call *call, size_t argument, struct view error, int64_t *ret) {
    if (!view_to_int64(call->arguments[argument], ret) || *ret < 0) {
        type_error(call, error);
        return false;
    }
    return true;
}

bool type_pop_count(struct type_call *call, uint64_t *ret) {
    int64_t count;
    if (!type_unsigned_count(call, 2, VIEW("ERR value is out of range, must be positive"), &count)) {
        return false;
    }
    *ret = (uint64_t)count;
    return true;
}

bool type_integer(struct type_call *call, size_t argument, int64_t *ret) {
    if (view_to_int64(call->arguments[argument], ret)) {
        return true;
    }
    type_error(call, VIEW("ERR value is not an integer or out of range"));
    return false;
}

struct view score_text(double score, uint8_t *to) {
    return view_of(to, double_store((char *)to, score));
}

void type_write_score(struct type_call *call, double score) {
    uint8_t text[SCORE_TEXT_BYTES_MOST];
    resp_write_double(call->reply, score_text(score, text), call->protocol);
}

/* ---- for the callers of commands ---- */

struct view type_name(enum value_type kind) {
    static const char *const names[] = {
        [VALUE_STRING] = "string", [VALUE_FIELD] = "hash", [VALUE_MEMBER] = "set",
        [VALUE_SCORE] = "zset",    [VALUE_ITEM] = "list",  [VALUE_ENTRY] = "stream",
    };
    const char *name = (size_t)kind < sizeof(names) / sizeof(names[0]) ? names[kind] : NULL;
    return name == NULL ? VIEW("none") : view_of_string(name);
}

/* Large values alone do not make a write long, because a long write cannot be postponed for lack of memory. */
static size_t limit_bytes(const struct type_call *call, const struct type_command *command, size_t bytes_max) {
    const size_t short_bytes = (size_t)call->short_reads_max * BYTES_PER_SHORT_READ;
    return must_be_short(call) && command->use == TYPE_READS && short_bytes < bytes_max ? short_bytes : bytes_max;
}

static void limit_reads(struct type_call *call, const struct type_command *command) {
    call->reads = NULL;
    if (call->stored != NULL && call->read_bytes_max != 0) {
        const size_t count_max = call->read_bytes_max / element_cost(ELEMENTS_LISTED, 1, 0);
        const size_t cost_max = LIMIT_RESTORED_BYTES + call->read_bytes_max / element_cost(ELEMENTS_LISTED, 0, 1);
        call->reads = ARENA_ARRAY(call->arena, struct read_budget, 1);
        *call->reads = (struct read_budget){
            .cost_max = limit_bytes(call, command, cost_max),
            .count_max = must_be_short(call) && call->short_reads_max < count_max ? call->short_reads_max : count_max,
            .scan_max = count_max / 4 + 1,
        };
        call->stored = bounded_source_of(call->stored, call->reads, call->arena);
    }
}

static bool exceeds_short_reads(const struct type_call *call, const struct type_command *command) {
    return must_be_short(call) && call->reads != NULL &&
           (call->reads->count > call->short_reads_max || call->reads->cost > limit_bytes(call, command, SIZE_MAX));
}

static bool exceeds_memory(const struct type_call *call) {
    uint32_t changed = call->collection != NULL ? call->collection->index.count : 0;
    return call->reads != NULL &&
           (read_budget_is_exceeded(call->reads) || !elements_fit(ELEMENTS_READ, changed, 0, call->read_bytes_max));
}

bool type_run(struct type_call *call, const struct type_command *command, struct element_write *ret_write) {
    size_t before = buffer_size(call->reply);
    call->collection = NULL;
    call->has_failed = false;
    call->is_long = false;
    call->reason = REASON_NONE;
    call->events.count = 0;
    const size_t reply_bytes_max = call->reply_bytes_max != 0 ? call->reply_bytes_max : LIMIT_OUTPUT_BYTES;
    struct resp_limit limit = resp_limit_begin(call->reply, limit_bytes(call, command, reply_bytes_max));
    struct element_source *stored = call->stored;
    limit_reads(call, command);
    if (command->use != TYPE_READS || type_fits_step(call, call->count / 2)) {
        command->run(call);
    }
    call->stored = stored;
    bool is_too_long = !resp_limit_end(call->reply, limit);
    if (is_too_long || exceeds_memory(call) || call->is_long) {
        call->is_long = call->is_long || exceeds_short_reads(call, command) ||
                        (is_too_long && limit_bytes(call, command, reply_bytes_max) < reply_bytes_max);
        buffer_truncate(call->reply, before);
        call->has_failed = true;
        call->reason = is_too_long ? REASON_LIMIT : REASON_DECODE_LIMIT;
        resp_write_error(call->reply, is_too_long ? VIEW(LIMIT_ERROR_REPLY) : VIEW(LIMIT_ERROR_ELEMENTS));
    }
    ENSURE(buffer_size(call->reply) > before);
    call->events.count = call->has_failed ? 0 : call->events.count;
    bool writes = command->use != TYPE_READS && !call->has_failed && call->collection != NULL &&
                  collection_changes(call->collection, ret_write);
    type_notify_if(call, writes && call->collection->count == 0, KEY_EVENT_DEL);
    return writes;
}

void type_arguments_encode(struct buffer *buffer, const struct view *arguments, size_t count, int protocol) {
    write_u8(buffer, (uint8_t)protocol);
    write_varint(buffer, count - 1);
    write_sized(buffer, arguments[0]);
    for (size_t i = 2; i < count; i++) {
        write_sized(buffer, arguments[i]);
    }
}

struct view type_arguments_name(struct view bytes) {
    struct reader reader = reader_of(bytes);
    (void)read_u8(&reader);
    (void)read_varint(&reader);
    return read_sized(&reader);
}

bool type_arguments_decode(struct view bytes, struct view key, struct arena *arena, struct type_call *call) {
    struct reader reader = reader_of(bytes);
    call->protocol = read_u8(&reader);
    uint64_t count = read_varint(&reader);
    if (reader.failed || count == 0 || count > reader_left(&reader)) {
        return false;
    }
    /* A command reads as many arguments as its arity promises, but the arity of a received command is unchecked. */
    struct view *arguments = ARENA_ARRAY(arena, struct view, (size_t)count + 1 + ARITY_MAX);
    memset(arguments + count + 1, 0, sizeof(*arguments) * ARITY_MAX);
    arguments[0] = read_sized(&reader);
    arguments[1] = key;
    for (uint64_t i = 1; i < count; i++) {
        arguments[i + 1] = read_sized(&reader);
    }
    call->arguments = arguments;
    call->count = (size_t)count + 1;
    return reader_finished(&reader);
}

/* ZADD and GEOADD have their options before the first number. */
static bool has_member_condition(const struct type_call *call) {
    size_t place = 2;
    while (place < call->count && (type_is(call, place, VIEW("ch")) || type_is(call, place, VIEW("incr")))) {
        place++;
    }
    return place < call->count && (type_is(call, place, VIEW("nx")) || type_is(call, place, VIEW("xx")) ||
                                   type_is(call, place, VIEW("gt")) || type_is(call, place, VIEW("lt")));
}

/* The policies ACKED and DELREF depend on the stream's consumer groups. */
static bool has_stream_condition(const struct type_call *call) {
    size_t place = 2;
    while (place + 1 < call->count) {
        if (type_is(call, place, VIEW("maxlen")) || type_is(call, place, VIEW("minid")) ||
            type_is(call, place, VIEW("limit"))) {
            place += type_is(call, place + 1, VIEW("~")) || type_is(call, place + 1, VIEW("=")) ? 3 : 2;
        } else if (type_is(call, place, VIEW("keepref"))) {
            place++;
        } else {
            break;
        }
    }
    return place < call->count && (type_is(call, place, VIEW("nomkstream")) || type_is(call, place, VIEW("acked")) ||
                                   type_is(call, place, VIEW("delref")));
}

bool type_may_skip_read(const struct type_command *command, const struct view *arguments, size_t count) {
    const struct type_call call = {.arguments = arguments, .count = count};
    if (command->use != TYPE_ADDS && command->use != TYPE_SETS) {
        return false;
    }
    if (command->info.group == GROUP_SORTED_SET || command->info.group == GROUP_GEO) {
        return !has_member_condition(&call);
    }
    return command->info.group != GROUP_STREAM || !has_stream_condition(&call);
}
