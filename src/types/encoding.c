/* OBJECT ENCODING reports the encoding that Redis would use for a value. The client's node can work that out from the
 * key's object, unless the elements are in a collection part. It then asks the coordinator with gramme.encoding. */
#include "types/commands.h"
#include "version/shown.h"

static struct view string_encoding(struct view bytes) {
    enum { EMBEDDED_BYTES_MAX = 44 };
    int64_t number;
    if (view_to_int64(bytes, &number)) {
        return VIEW("int");
    }
    return bytes.size <= EMBEDDED_BYTES_MAX ? VIEW("embstr") : VIEW("raw");
}

/* Whether Redis, with its default settings, would use a listpack or an intset for this hash, set or sorted set. */
static bool is_compact(const struct collection *collection) {
    enum { HASH_OR_SET_COUNT_MAX = 512, SORTED_SET_COUNT_MAX = 128, ELEMENT_BYTES_MAX = 64 };
    if (collection->count > (collection->kind == VALUE_SCORE ? SORTED_SET_COUNT_MAX : HASH_OR_SET_COUNT_MAX)) {
        return false;
    }
    struct collection_cursor cursor = collection_walk(collection);
    for (const struct item *item; (item = collection_next(&cursor)) != NULL;) {
        int64_t number;
        bool fits = collection->kind == VALUE_MEMBER
                        ? view_to_int64(item->name, &number)
                        : item->name.size <= ELEMENT_BYTES_MAX && item->bytes.size <= ELEMENT_BYTES_MAX;
        if (!fits) {
            return false;
        }
    }
    return true;
}

static bool has_field_ttls(const struct collection *collection) {
    struct collection_cursor cursor = collection_walk(collection);
    for (const struct item *item; collection->kind == VALUE_FIELD && (item = collection_next(&cursor)) != NULL;) {
        if (item->expires_at.ms != 0) {
            return true;
        }
    }
    return false;
}

static struct view collection_encoding(const struct collection *collection) {
    if (collection->kind == VALUE_ITEM || collection->kind == VALUE_ENTRY) {
        return collection->kind == VALUE_ITEM ? VIEW("quicklist") : VIEW("stream");
    }
    if (is_compact(collection)) {
        if (has_field_ttls(collection)) {
            return VIEW("listpackex");
        }
        return collection->kind == VALUE_MEMBER ? VIEW("intset") : VIEW("listpack");
    }
    return collection->kind == VALUE_SCORE ? VIEW("skiplist") : VIEW("hashtable");
}

void type_encoding(struct type_call *call) {
    enum value_type kind = type_key_kind(call);
    if (kind == VALUE_TOMBSTONE) {
        resp_write_null(call->reply, call->protocol);
    } else if (kind == VALUE_STRING) {
        resp_write_bulk(call->reply, string_encoding(object_shown(call->object, call->now, call->arena)->bytes));
    } else {
        resp_write_bulk(call->reply, collection_encoding(type_open(call, kind)));
    }
}

static const struct type_command rows[] = {
    INTERNAL("gramme.encoding", type_encoding, TYPE_READS),
};

const struct type_table encoding_commands = TYPE_TABLE(rows);
