/* OBJECT ENCODING reports the encoding that Redis would use for a value. The client's node can work that out from the
 * key's object, unless the elements are in a collection part. It then asks the coordinator with gramme.encoding. */
#include "types/encoding.h"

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

enum { HASH_OR_INTSET_COUNT_MAX = 512, LISTPACK_COUNT_MAX = 128, ELEMENT_BYTES_MAX = 64 };

static bool is_integer(struct view bytes) {
    int64_t number;
    return view_to_int64(bytes, &number);
}

uint32_t encoding_compact_count_max(enum value_type kind) {
    return kind == VALUE_SCORE ? LISTPACK_COUNT_MAX : HASH_OR_INTSET_COUNT_MAX;
}

bool encoding_fits_compact(enum value_type kind, uint32_t count, struct view name, struct view bytes) {
    if (kind == VALUE_MEMBER && count > LISTPACK_COUNT_MAX) {
        return is_integer(name);
    }
    return name.size <= ELEMENT_BYTES_MAX && bytes.size <= ELEMENT_BYTES_MAX;
}

static bool is_compact(const struct collection *collection) {
    if (collection->count > encoding_compact_count_max(collection->kind)) {
        return false;
    }
    struct collection_cursor cursor = collection_walk(collection);
    for (const struct item *item; (item = collection_next(&cursor)) != NULL;) {
        if (!encoding_fits_compact(collection->kind, collection->count, item->name, item->bytes)) {
            return false;
        }
    }
    return true;
}

static bool is_set_of_integers(const struct collection *collection) {
    struct collection_cursor cursor = collection_walk(collection);
    for (const struct item *item; collection->kind == VALUE_MEMBER && (item = collection_next(&cursor)) != NULL;) {
        if (!is_integer(item->name)) {
            return false;
        }
    }
    return collection->kind == VALUE_MEMBER;
}

/* The size is an estimate, because a listpack stores numbers in fewer bytes than their digits. */
static bool is_compact_list(const struct collection *list) {
    enum { LISTPACK_BYTES_MAX = 8192, ITEM_OVERHEAD_BYTES = 2 };
    size_t bytes = (size_t)list->count * ITEM_OVERHEAD_BYTES;
    struct collection_cursor cursor = collection_walk(list);
    for (const struct item *item; bytes < LISTPACK_BYTES_MAX && (item = collection_next(&cursor)) != NULL;) {
        bytes += item->bytes.size;
    }
    return bytes < LISTPACK_BYTES_MAX;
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
    if (collection->kind == VALUE_ENTRY) {
        return VIEW("stream");
    }
    if (collection->kind == VALUE_ITEM) {
        return is_compact_list(collection) ? VIEW("listpack") : VIEW("quicklist");
    }
    if (is_compact(collection)) {
        if (has_field_ttls(collection)) {
            return VIEW("listpackex");
        }
        return is_set_of_integers(collection) ? VIEW("intset") : VIEW("listpack");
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

/* Integers have no leading zeros, so they need not be parsed. */
static int compare_integers(const struct item *a, const struct item *b) {
    const int sign = a->name.data[0] == '-' ? -1 : 1;
    if ((b->name.data[0] == '-') != (sign < 0) || a->name.size > b->name.size) {
        return sign;
    }
    return a->name.size < b->name.size ? -sign : sign * item_compare_names(a, b);
}

struct item_list encoding_sorted(enum value_type kind, struct item_list list, struct arena *arena) {
    bool has_order = kind != VALUE_FIELD && list.count <= encoding_compact_count_max(kind);
    for (uint32_t i = 0; has_order && kind == VALUE_MEMBER && i < list.count; i++) {
        int64_t number;
        has_order = view_to_int64(list.items[i]->name, &number);
    }
    return has_order ? item_list_sorted(list, kind == VALUE_SCORE ? item_compare_scores : compare_integers, arena)
                     : list;
}
