#include "types/type_call.h"

#include "base/codec.h"
#include "base/float_text.h"
#include "base/limits.h"
#include "ring/page.h"
#include "types/commands.h"
#include "version/shown.h"
#include "wire/limit_errors.h"

enum { ARGUMENTS_PROMISED_MOST = 8 /* GEOSEARCHSTORE */ };

/* ---- finding one ---- */

const void *type_row_find(const void *rows, size_t count, size_t row_bytes, struct view name) {
    size_t low = 0;
    size_t high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const void *row = (const uint8_t *)rows + middle * row_bytes;
        const char *row_name;
        memcpy(&row_name, row, sizeof(row_name));
        int order = view_compare(view_of_string(row_name), name);
        if (order == 0) {
            return row;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return NULL;
}

const struct type_command *type_command_find(struct view name) {
    size_t count;
    const struct type_command *table = type_commands(&count);
    return type_row_find(table, count, sizeof(*table), name);
}

/* ---- for the commands ---- */

void type_error(struct type_call *call, struct view text) {
    if (!call->has_failed) {
        call->has_failed = true;
        resp_write_error(call->reply, text);
    }
}

void type_syntax_error(struct type_call *call) {
    type_error(call, VIEW("ERR syntax error"));
}

void type_error_of(struct type_call *call, const struct view *pieces, size_t count) {
    struct buffer text;
    buffer_init(&text);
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

static struct collection *open_object(struct type_call *call, const struct object *object, enum value_type kind) {
    const struct value *shown = object_shown(object, call->now, call->arena);
    if (shown != NULL && value_kind(shown) != kind) {
        type_error(call, VIEW(TYPE_WRONG));
        return NULL;
    }
    struct collection *collection = collection_of(object, kind, call->now, call->arena);
    if (object->is_split) {
        collection_hide(collection, page_presence());
    }
    return collection;
}

struct collection *type_open(struct type_call *call, enum value_type kind) {
    call->collection = open_object(call, call->object, kind);
    for (size_t i = 0; i < call->reserved_count && call->collection != NULL; i++) {
        collection_hide(call->collection, call->reserved[i]);
    }
    return call->collection;
}

struct collection *type_open_source(struct type_call *call, size_t source, enum value_type kind) {
    return open_object(call, &call->sources[source], kind);
}

struct collection *type_replace(struct type_call *call, enum value_type kind) {
    static const struct object nothing;
    call->collection = collection_of(&nothing, kind, call->now, call->arena);
    call->collection->replaces_all = true;
    return call->collection;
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

/* ---- for those who run them ---- */

struct view type_name(enum value_type kind) {
    static const char *const names[] = {
        [VALUE_STRING] = "string", [VALUE_FIELD] = "hash", [VALUE_MEMBER] = "set",
        [VALUE_SCORE] = "zset",    [VALUE_ITEM] = "list",  [VALUE_ENTRY] = "stream",
    };
    const char *name = (size_t)kind < sizeof(names) / sizeof(names[0]) ? names[kind] : NULL;
    return name == NULL ? VIEW("none") : view_of_string(name);
}

struct view type_encoding(const struct collection *collection) {
    enum { SMALL_HASH = 512, SMALL_SORTED_SET = 128, SMALL_INTEGERS = 512, SMALL_BYTES = 64 };
    bool is_small = collection->count <= (collection->kind == VALUE_FIELD ? SMALL_HASH : SMALL_SORTED_SET);
    bool has_integers_only = collection->count <= SMALL_INTEGERS;
    for (uint32_t i = 0; i < collection->item_count; i++) {
        int64_t number;
        const struct item *item = collection->items[i];
        is_small = is_small && item->name.size <= SMALL_BYTES && item->bytes.size <= SMALL_BYTES;
        has_integers_only = has_integers_only && view_to_int64(item->name, &number);
    }
    switch (collection->kind) {
    case VALUE_MEMBER:
        return has_integers_only ? VIEW("intset") : VIEW("hashtable");
    case VALUE_FIELD:
        return is_small ? VIEW("listpack") : VIEW("hashtable");
    case VALUE_SCORE:
        return is_small ? VIEW("listpack") : VIEW("skiplist");
    case VALUE_ITEM:
        return VIEW("quicklist");
    case VALUE_ENTRY:
    case VALUE_STRING:
    case VALUE_TOMBSTONE:
    case VALUE_COUNTER:
    case VALUE_FIELD_COUNTER:
    case VALUE_SCORE_COUNTER:
        break;
    }
    return VIEW("stream");
}

bool type_run(struct type_call *call, const struct type_command *command, struct element_write *ret_write) {
    size_t before = buffer_size(call->reply);
    /* A command on several keys is run where its client is; whoever sends it elsewhere is told what it makes of none.
     */
    if (call->sources == NULL) {
        struct object *none = ARENA_ARRAY(call->arena, struct object, call->count);
        memset(none, 0, sizeof(*none) * call->count);
        call->sources = none;
    }
    call->collection = NULL;
    call->has_failed = false;
    call->reserves = (struct view){0};
    call->releases = (struct view){0};
    struct resp_limit limit =
        resp_limit_begin(call->reply, call->reply_bytes_max != 0 ? call->reply_bytes_max : LIMIT_OUTPUT_BYTES);
    command->run(call);
    if (!resp_limit_end(call->reply, limit)) {
        call->has_failed = true;
        call->reserves = call->releases = (struct view){0};
        resp_write_error(call->reply, VIEW(LIMIT_ERROR_REPLY));
    }
    ENSURE(buffer_size(call->reply) > before);
    return command->use != TYPE_READS && !call->has_failed && call->collection != NULL &&
           collection_changes(call->collection, ret_write);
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
    /* Commands look at as many as their arity promises, which nobody has checked for another node. */
    struct view *arguments = ARENA_ARRAY(arena, struct view, (size_t)count + 1 + ARGUMENTS_PROMISED_MOST);
    memset(arguments + count + 1, 0, sizeof(*arguments) * ARGUMENTS_PROMISED_MOST);
    arguments[0] = read_sized(&reader);
    arguments[1] = key;
    for (uint64_t i = 1; i < count; i++) {
        arguments[i + 1] = read_sized(&reader);
    }
    call->arguments = arguments;
    call->count = (size_t)count + 1;
    return reader_finished(&reader);
}
