#include "items/attribute.h"

#include "base/sort.h"
#include "items/number.h"

static const char *const type_names[ATTRIBUTE_TYPES] = {"", "S", "N", "B", "SS", "NS", "BS", "BOOL", "NULL", "L", "M"};

struct view attribute_type_name(enum attribute_type type) {
    return view_of_string(type_names[type]);
}

enum attribute_type attribute_type_named(struct view name) {
    for (enum attribute_type type = ATTRIBUTE_STRING; type < ATTRIBUTE_TYPES; type++) {
        if (view_equal(name, attribute_type_name(type))) {
            return type;
        }
    }
    return ATTRIBUTE_MISSING;
}

/* ---- reading ---- */

void attribute_write(struct buffer *buffer, struct attribute value) {
    write_u8(buffer, (uint8_t)value.type);
    write_sized(buffer, value.bytes);
}

struct attribute attribute_read(struct reader *reader) {
    const uint8_t type = read_u8(reader);
    const struct view bytes = read_sized(reader);
    reader->failed = reader->failed || type >= ATTRIBUTE_TYPES;
    return reader->failed || type == ATTRIBUTE_MISSING ? NO_ATTRIBUTE
                                                       : (struct attribute){(enum attribute_type)type, bytes};
}

bool attribute_next_entry(struct reader *reader, struct named_attribute *ret_entry) {
    ret_entry->name = read_sized(reader);
    ret_entry->value = attribute_read(reader);
    return attribute_exists(ret_entry->value);
}

bool attribute_next_element(struct reader *reader, enum attribute_type container, struct attribute *ret_element) {
    if (!attribute_type_is_set(container)) {
        *ret_element = attribute_read(reader);
        return attribute_exists(*ret_element);
    }
    *ret_element = (struct attribute){attribute_member_type(container), read_sized(reader)};
    return !reader->failed;
}

struct attribute attribute_get(struct attribute map, struct view name) {
    struct named_attribute entry;
    for (struct reader reader = reader_of(map.bytes);
         map.type == ATTRIBUTE_MAP && attribute_next_entry(&reader, &entry);) {
        if (view_equal(entry.name, name)) {
            return entry.value;
        }
    }
    return NO_ATTRIBUTE;
}

struct attribute attribute_at(struct attribute list, uint32_t index) {
    struct attribute element;
    for (struct reader reader = reader_of(list.bytes);
         list.type == ATTRIBUTE_LIST && attribute_next_element(&reader, list.type, &element);) {
        if (index-- == 0) {
            return element;
        }
    }
    return NO_ATTRIBUTE;
}

static bool next_of_any(struct reader *reader, enum attribute_type container, struct named_attribute *ret_entry) {
    ret_entry->name = (struct view){0};
    return container == ATTRIBUTE_MAP ? attribute_next_entry(reader, ret_entry)
                                      : attribute_next_element(reader, container, &ret_entry->value);
}

size_t attribute_count(struct attribute container) {
    struct named_attribute entry;
    size_t count = 0;
    for (struct reader reader = reader_of(container.bytes); next_of_any(&reader, container.type, &entry);) {
        count++;
    }
    return count;
}

/* A list or a map takes three bytes, and one more for each element. The item itself, at level 0, takes neither. */
static size_t size_at(struct attribute value, uint32_t level) {
    if (level > ITEM_LEVELS_MAX) {
        return SIZE_MAX;
    }
    if (attribute_type_is_ordered(value.type)) {
        return value.type == ATTRIBUTE_NUMBER ? number_size(value.bytes) : value.bytes.size;
    }
    if (value.type == ATTRIBUTE_BOOL || value.type == ATTRIBUTE_NULL) {
        return 1;
    }
    const bool is_set = attribute_type_is_set(value.type);
    const size_t overhead = level > 0 && !is_set ? 1 : 0;
    struct named_attribute entry;
    size_t size = 3 * overhead;
    for (struct reader reader = reader_of(value.bytes); next_of_any(&reader, value.type, &entry);) {
        const size_t inner = size_at(entry.value, is_set ? level : level + 1);
        if (inner == SIZE_MAX) {
            return SIZE_MAX;
        }
        size += overhead + entry.name.size + inner;
    }
    return size;
}

size_t attribute_item_size(struct attribute item) {
    return size_at(item, 0);
}

/* ---- building ---- */

/* Also compares entries, which begin with their names. */
static int compare_views(const void *a, const void *b) {
    return view_compare(*(const struct view *)a, *(const struct view *)b);
}

struct attribute attribute_map_of(struct named_attribute *entries, size_t count, struct arena *arena) {
    const struct named_attribute *sorted = sort_stable(entries, count, sizeof(*entries), compare_views, arena);
    struct buffer bytes = {0};
    for (size_t i = 0; i < count; i++) {
        if (attribute_exists(sorted[i].value) && (i + 1 == count || !view_equal(sorted[i].name, sorted[i + 1].name))) {
            write_sized(&bytes, sorted[i].name);
            attribute_write(&bytes, sorted[i].value);
        }
    }
    return (struct attribute){ATTRIBUTE_MAP, arena_adopt(arena, &bytes)};
}

struct attribute attribute_map_with(struct attribute map, struct view name, struct attribute value,
                                    struct arena *arena) {
    struct named_attribute *entries = ARENA_ARRAY(arena, struct named_attribute, attribute_count(map) + 2);
    size_t count = 0;
    for (struct reader reader = reader_of(map.bytes); attribute_next_entry(&reader, &entries[count]);) {
        count++;
    }
    entries[count] = (struct named_attribute){name, value};
    return attribute_map_of(entries, count + 1, arena);
}

struct attribute attribute_list_of(const struct attribute *elements, size_t count, struct arena *arena) {
    struct buffer bytes = {0};
    for (size_t i = 0; i < count; i++) {
        attribute_write(&bytes, elements[i]);
    }
    return (struct attribute){ATTRIBUTE_LIST, arena_adopt(arena, &bytes)};
}

struct attribute attribute_set_of(enum attribute_type type, struct view *members, size_t count, struct arena *arena) {
    const struct view *sorted = sort_stable(members, count, sizeof(*members), compare_views, arena);
    struct buffer bytes = {0};
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !view_equal(sorted[i - 1], sorted[i])) {
            write_sized(&bytes, sorted[i]);
        }
    }
    return (struct attribute){type, arena_adopt(arena, &bytes)};
}

struct attribute attribute_set_change(struct attribute set, struct attribute other, bool removes, struct arena *arena) {
    struct reader readers[2] = {reader_of(set.bytes), reader_of(other.bytes)};
    struct view members[2] = {read_sized(&readers[0]), read_sized(&readers[1])};
    struct buffer bytes = {0};
    while (!readers[0].failed || !readers[1].failed) {
        const int order = readers[0].failed ? 1 : readers[1].failed ? -1 : view_compare(members[0], members[1]);
        if (order < 0 || !removes) {
            write_sized(&bytes, members[order < 0 ? 0 : 1]);
        }
        members[0] = order <= 0 ? read_sized(&readers[0]) : members[0];
        members[1] = order >= 0 ? read_sized(&readers[1]) : members[1];
    }
    const struct attribute result = {other.type, arena_adopt(arena, &bytes)};
    return result.bytes.size > 0 ? result : NO_ATTRIBUTE;
}
