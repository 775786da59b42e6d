#include "dynamodb/request/item_json.h"

#include "base/text/base64url.h"
#include "items/number.h"
#include "items/text.h"

enum { NAME_BYTES_MAX = 65535, QUOTED_MEMBERS_MAX = 100 };

/* ---- reading ---- */

static struct attribute reject(struct item_reader *reader, struct view problem) {
    reader->problem = reader->problem.size > 0 ? reader->problem : problem;
    return NO_ATTRIBUTE;
}

static bool has_kind(struct item_reader *reader, const struct json_value *json, enum json_kind kind) {
    if (json->kind != kind && reader->problem.size == 0) {
        reader->is_malformed = true;
        reader->problem = VIEW("An attribute value has the wrong JSON type");
    }
    return reader->problem.size == 0;
}

static struct attribute scalar_from_json(struct item_reader *reader, enum attribute_type type,
                                         const struct json_value *json) {
    struct attribute value = {type, json->text};
    if (!has_kind(reader, json,
                  type == ATTRIBUTE_NUMBER && json->kind == JSON_IS_NUMBER ? JSON_IS_NUMBER : JSON_IS_STRING)) {
        return NO_ATTRIBUTE;
    }
    if (type == ATTRIBUTE_BINARY && !base64_decode(json->text, reader->arena, &value.bytes)) {
        reader->is_malformed = true;
        return reject(reader, VIEW("A binary value is not valid base64"));
    }
    const char *problem = type == ATTRIBUTE_NUMBER ? number_parse(json->text, reader->arena, &value.bytes) : NULL;
    if (problem == NULL) {
        return value;
    }
    const bool quotes = json->text.size > 0 && view_equal(view_of_string(problem), VIEW(NUMBER_MALFORMED));
    return reject(reader, quotes ? FORMAT(reader->arena, NUMBER_MALFORMED ": %", json->text) : view_of_string(problem));
}

static struct attribute reject_duplicates(struct item_reader *reader, const struct json_value *json) {
    struct buffer members = {0};
    uint32_t count = 0;
    for (const struct json_value *member = json->first; member != NULL && count++ < QUOTED_MEMBERS_MAX;
         member = member->next) {
        text_list_add(&members, member->text);
    }
    const struct view list = arena_adopt(reader->arena, &members);
    return reject(reader, FORMAT(reader->arena, INVALID_PARAMETER "Input collection [%] contains duplicates.", list));
}

static struct attribute set_from_json(struct item_reader *reader, enum attribute_type type,
                                      const struct json_value *json) {
    if (json->count == 0) {
        return reject(reader, type == ATTRIBUTE_STRING_SET ? VIEW(INVALID_PARAMETER "An string set  may not be empty")
                              : type == ATTRIBUTE_NUMBER_SET
                                  ? VIEW(INVALID_PARAMETER "An number set  may not be empty")
                                  : VIEW(INVALID_PARAMETER "Binary sets should not be empty"));
    }
    struct view *members = ARENA_ARRAY(reader->arena, struct view, json->count);
    size_t count = 0;
    for (const struct json_value *member = json->first; member != NULL; member = member->next) {
        members[count++] = scalar_from_json(reader, attribute_member_type(type), member).bytes;
    }
    const struct attribute set = attribute_set_of(type, members, count, reader->arena);
    return attribute_count(set) == count ? set : reject_duplicates(reader, json);
}

static struct attribute list_from_json(struct item_reader *reader, const struct json_value *json) {
    struct buffer elements = {0};
    for (const struct json_value *element = json->first; element != NULL; element = element->next) {
        attribute_write(&elements, value_from_json(reader, element));
    }
    return (struct attribute){ATTRIBUTE_LIST, arena_adopt(reader->arena, &elements)};
}

struct attribute item_from_json(struct item_reader *reader, const struct json_value *json) {
    if (!has_kind(reader, json, JSON_IS_OBJECT)) {
        return NO_ATTRIBUTE;
    }
    struct named_attribute *entries = ARENA_ARRAY(reader->arena, struct named_attribute, json->count);
    size_t count = 0;
    for (const struct json_value *field = json->first; field != NULL; field = field->next) {
        if (field->name.size == 0 || field->name.size > NAME_BYTES_MAX) {
            return reject(reader,
                          field->name.size == 0
                              ? VIEW(INVALID_PARAMETER "Empty attribute name")
                              : VIEW(INVALID_PARAMETER "Attribute name is too large, must be less than 65536 bytes"));
        }
        entries[count++] = (struct named_attribute){field->name, value_from_json(reader, field)};
    }
    return attribute_map_of(entries, count, reader->arena);
}

static struct attribute typed_from_json(struct item_reader *reader, enum attribute_type type,
                                        const struct json_value *json) {
    if (attribute_type_is_ordered(type)) {
        return scalar_from_json(reader, type, json);
    }
    if (type == ATTRIBUTE_MAP) {
        return item_from_json(reader, json);
    }
    if (!has_kind(reader, json, type == ATTRIBUTE_BOOL || type == ATTRIBUTE_NULL ? JSON_IS_BOOL : JSON_IS_LIST)) {
        return NO_ATTRIBUTE;
    }
    const bool is_true = view_equal(json->text, VIEW("true"));
    if (type == ATTRIBUTE_BOOL) {
        return (struct attribute){type, is_true ? VIEW("\1") : VIEW("\0")};
    }
    if (type == ATTRIBUTE_NULL) {
        return is_true
                   ? (struct attribute){type, VIEW("")}
                   : reject(reader, VIEW(INVALID_PARAMETER "Null attribute value types must have the value of true"));
    }
    return type == ATTRIBUTE_LIST ? list_from_json(reader, json) : set_from_json(reader, type, json);
}

struct attribute value_from_json(struct item_reader *reader, const struct json_value *json) {
    const struct json_value *typed = NULL;
    enum attribute_type type = ATTRIBUTE_MISSING;
    if (json->kind != JSON_IS_NULL && !has_kind(reader, json, JSON_IS_OBJECT)) {
        return NO_ATTRIBUTE;
    }
    for (const struct json_value *field = json->first; field != NULL; field = field->next) {
        const enum attribute_type named =
            field->kind != JSON_IS_NULL ? attribute_type_named(field->name) : ATTRIBUTE_MISSING;
        if (named != ATTRIBUTE_MISSING && typed != NULL) {
            return reject(reader,
                          VIEW("Supplied AttributeValue has more than one datatypes set, must contain exactly one of "
                               "the supported datatypes"));
        }
        typed = named != ATTRIBUTE_MISSING ? field : typed;
        type = named != ATTRIBUTE_MISSING ? named : type;
    }
    return typed != NULL
               ? typed_from_json(reader, type, typed)
               : reject(reader, VIEW("Supplied AttributeValue is empty, must contain exactly one of the supported "
                                     "datatypes"));
}

/* ---- writing ---- */

static void write_scalar(struct json *json, struct view name, struct attribute value) {
    uint8_t digits[NUMBER_TEXT_BYTES_MAX];
    struct arena arena = {0};
    json_text(json, name,
              value.type == ATTRIBUTE_NUMBER   ? number_text(value.bytes, digits)
              : value.type == ATTRIBUTE_BINARY ? base64_encode(value.bytes, &arena)
                                               : value.bytes);
    arena_release(&arena);
}

static void write_value(struct json *json, struct view name, struct attribute value, uint32_t level);

static void write_map(struct json *json, struct view name, struct attribute map, uint32_t level) {
    struct named_attribute entry;
    json_begin(json, name, '{');
    for (struct reader reader = reader_of(map.bytes); attribute_next_entry(&reader, &entry);) {
        write_value(json, entry.name, entry.value, level + 1);
    }
    json_end(json, '}');
}

/* Only damaged bytes are nested as deeply as this stops at. */
static void write_value(struct json *json, struct view name, struct attribute value, uint32_t level) {
    const struct view type = attribute_type_name(value.type);
    struct attribute element;
    json_begin(json, name, '{');
    if (attribute_type_is_ordered(value.type)) {
        write_scalar(json, type, value);
    } else if (value.type == ATTRIBUTE_BOOL || value.type == ATTRIBUTE_NULL) {
        json_bool(json, type, !view_equal(value.bytes, VIEW("\0")));
    } else if (value.type == ATTRIBUTE_MAP && level <= 2 * ITEM_LEVELS_MAX) {
        write_map(json, type, value, level);
    } else if (level <= 2 * ITEM_LEVELS_MAX) {
        json_begin(json, type, '[');
        for (struct reader reader = reader_of(value.bytes); attribute_next_element(&reader, value.type, &element);) {
            if (value.type == ATTRIBUTE_LIST) {
                write_value(json, JSON_NO_NAME, element, level + 1);
            } else {
                write_scalar(json, JSON_NO_NAME, element);
            }
        }
        json_end(json, ']');
    }
    json_end(json, '}');
}

void json_value_of_attribute(struct json *json, struct view name, struct attribute value) {
    write_value(json, name, value, 1);
}

void json_item(struct json *json, struct view name, struct attribute item) {
    write_map(json, name, item, 0);
}
