/* The value of an attribute, in the encoding in which it is stored and sent. An item is a value of the type map.
 *
 *     value        = u8 type, sized bytes
 *     bytes of S   = UTF-8             of B    = any bytes        of N  = see items/number.h
 *           of BOOL = u8               of NULL = nothing          of L  = value*
 *           of M    = (sized name, value)*, in byte order of the names
 *           of SS, NS and BS = sized member*, in byte order
 *
 * Equal values have equal bytes, and strings, binaries and numbers sort as their bytes do. A value borrows its bytes
 * and is never changed. All functions are safe on malformed bytes, which they take for a shorter value. */
#ifndef GRAMME_ITEMS_ATTRIBUTE_H
#define GRAMME_ITEMS_ATTRIBUTE_H

#include "base/arena.h"
#include "base/codec.h"

enum { ITEM_BYTES_MAX = 400 * 1024, ITEM_LEVELS_MAX = 32 };

#define NESTED_TOO_DEEPLY "Nesting Levels have exceeded supported limits"

/* The values are stored. */
enum attribute_type {
    ATTRIBUTE_MISSING,
    ATTRIBUTE_STRING,
    ATTRIBUTE_NUMBER,
    ATTRIBUTE_BINARY,
    ATTRIBUTE_STRING_SET,
    ATTRIBUTE_NUMBER_SET,
    ATTRIBUTE_BINARY_SET,
    ATTRIBUTE_BOOL,
    ATTRIBUTE_NULL,
    ATTRIBUTE_LIST,
    ATTRIBUTE_MAP,
    ATTRIBUTE_TYPES
};

struct attribute {
    enum attribute_type type;
    struct view bytes;
};

struct named_attribute {
    struct view name;
    struct attribute value;
};

#define NO_ATTRIBUTE ((struct attribute){.type = ATTRIBUTE_MISSING})

static inline bool attribute_exists(struct attribute value) {
    return value.type != ATTRIBUTE_MISSING;
}

/* Whether values of the type have an order, and can be keys. */
static inline bool attribute_type_is_ordered(enum attribute_type type) {
    return type >= ATTRIBUTE_STRING && type <= ATTRIBUTE_BINARY;
}

static inline bool attribute_type_is_set(enum attribute_type type) {
    return type >= ATTRIBUTE_STRING_SET && type <= ATTRIBUTE_BINARY_SET;
}

static inline enum attribute_type attribute_member_type(enum attribute_type set) {
    return (enum attribute_type)(set - ATTRIBUTE_STRING_SET + ATTRIBUTE_STRING);
}

static inline enum attribute_type attribute_set_type(enum attribute_type member) {
    return (enum attribute_type)(member - ATTRIBUTE_STRING + ATTRIBUTE_STRING_SET);
}

static inline bool attribute_equal(struct attribute a, struct attribute b) {
    return a.type == b.type && view_equal(a.bytes, b.bytes);
}

/* DynamoDB's short name, such as NS. An unknown name gives ATTRIBUTE_MISSING. */
struct view attribute_type_name(enum attribute_type type);
enum attribute_type attribute_type_named(struct view name);

/* ---- reading ---- */

/* A missing value can be written and read too, though not within a list or a map. */
void attribute_write(struct buffer *buffer, struct attribute value);
struct attribute attribute_read(struct reader *reader);

/* These take a reader of the bytes of a map, or of a list or a set, and return false at the end. */
bool attribute_next_entry(struct reader *reader, struct named_attribute *ret_entry);
bool attribute_next_element(struct reader *reader, enum attribute_type container, struct attribute *ret_element);

/* These return a missing value if there is no such element, or the container has another type. */
struct attribute attribute_get(struct attribute map, struct view name);
struct attribute attribute_at(struct attribute list, uint32_t index);
/* The number of elements of a map, a list or a set. */
size_t attribute_count(struct attribute container);

/* The size by DynamoDB's rules, or SIZE_MAX if the item is nested too deeply. A missing item has the size 0. */
size_t attribute_item_size(struct attribute item);

/* ---- building; each function may reorder its array ---- */

/* Leaves out missing values. Of equal names, the last one counts. */
struct attribute attribute_map_of(struct named_attribute *entries, size_t count, struct arena *arena);
/* A copy of the map with one entry set, or removed if the value is missing. */
struct attribute attribute_map_with(struct attribute map, struct view name, struct attribute value,
                                    struct arena *arena);
struct attribute attribute_list_of(const struct attribute *elements, size_t count, struct arena *arena);
/* Equal members become one. */
struct attribute attribute_set_of(enum attribute_type type, struct view *members, size_t count, struct arena *arena);
/* The union or the difference of two sets of one type. It is missing if it is empty. */
struct attribute attribute_set_change(struct attribute set, struct attribute other, bool removes, struct arena *arena);

#endif
