#include "cli/dynamodb/files/item_records.h"

#include "cli/dynamodb/json_fields.h"
#include "cli/remote/reply.h"
#include "dynamodb/request/item_json.h"
#include "items/text.h"
#include "tables/layout.h"

#define EXAMPLE     "DynamoDB JSON, such as {\"id\": {\"N\": \"7\"}}"
#define KNOWN_FORMS "expected an item in " EXAMPLE ", or an object with \"Item\", \"Items\", \"Keys\" or \"PutRequest\""
#define REQUEST_FORMS "expected either {\"PutRequest\": {\"Item\": {...}}} or {\"DeleteRequest\": {\"Key\": {...}}}"

static const struct json_value *key_field(const struct table *table, const struct json_value *json) {
    return json->kind == JSON_IS_OBJECT ? json_value_field(json, table_primary(table)->keys[0].name) : NULL;
}

/* Such as {"S": "text"}, as opposed to an item or a request. */
static bool is_attribute_value(const struct json_value *json) {
    for (const struct json_value *field = json->first; field != NULL; field = field->next) {
        const enum attribute_type type = attribute_type_named(field->name);
        if (type == ATTRIBUTE_MISSING || (field->kind == JSON_IS_OBJECT && type != ATTRIBUTE_MAP)) {
            return false;
        }
    }
    return true;
}

/* The object that a field such as "Item" wraps, or NULL. An item may also have an attribute of that name. */
static const struct json_value *wrapped(const struct table *table, const struct json_value *json, const char *name) {
    const struct json_value *field = member(json, name);
    if (field == NULL || field->kind != JSON_IS_OBJECT) {
        return NULL;
    }
    return is_attribute_value(field) && key_field(table, json) != NULL ? NULL : field;
}

static bool is_request(const struct table *table, const struct json_value *json) {
    return wrapped(table, json, "PutRequest") != NULL || wrapped(table, json, "DeleteRequest") != NULL;
}

static bool is_export_record(const struct table *table, const struct json_value *json) {
    return wrapped(table, json, "Item") != NULL || wrapped(table, json, "Keys") != NULL;
}

/* An item that is older than a global index can have an unsuitable value under that index's key. */
static struct view put_problem(const struct table *table, struct attribute item, struct arena *arena) {
    const struct view problem = item_problem(table, item, NO_ATTRIBUTE, arena);
    return problem.size > 0 && item_problem(table, item, item, arena).size == 0
               ? FORMAT(arena,
                        "%; if the item is older than this index, delete the index, and add it again after the import",
                        problem)
               : problem;
}

static struct view read_change(const struct table *table, enum record_kind kind, const struct json_value *attributes,
                               struct arena *arena, struct item_record *record) {
    struct item_reader reader = {.arena = arena};
    record->kind = kind;
    record->item = item_from_json(&reader, attributes);
    if (reader.problem.size > 0) {
        return reader.is_malformed ? FORMAT(arena, "not " EXAMPLE " (%)", reader.problem) : reader.problem;
    }
    return kind == RECORD_PUT ? put_problem(table, record->item, arena)
                              : key_problem(table, table_primary(table), record->item, arena);
}

static struct view quoted_name(const struct json_value *field, struct arena *arena) {
    struct buffer text = {0};
    json_text(&(struct json){.output = &text}, JSON_NO_NAME, field->name);
    return arena_adopt(arena, &text);
}

/* A second item would be dropped, and a misspelt NewImage would turn the record into a deletion. */
static struct view ambiguity_of(const struct json_value *json, const struct json_value *image, struct arena *arena) {
    for (const struct json_value *field = json->first; field != NULL; field = field->next) {
        if (field->kind != JSON_IS_OBJECT || field == image) {
            continue;
        }
        const bool is_image = view_equal(field->name, VIEW("Item")) || view_equal(field->name, VIEW("NewImage"));
        const bool fits_deletion =
            field == member(json, "Keys") || field == member(json, "OldImage") || field == member(json, "Metadata");
        if (is_image || (image == NULL && !fits_deletion)) {
            return FORMAT(arena, "unexpected %; a record has one \"Item\", or \"Keys\" and at most one \"NewImage\"",
                          quoted_name(field, arena));
        }
    }
    return VIEW("");
}

/* A full export has `Item`. An incremental one has `Keys`, and `NewImage` unless the item was deleted. */
static struct view read_export_record(const struct table *table, const struct json_value *json, struct arena *arena,
                                      struct item_record *record) {
    const struct json_value *keys = member(json, "Keys");
    const struct json_value *image = member(json, keys != NULL ? "NewImage" : "Item");
    const struct view ambiguity = ambiguity_of(json, image, arena);
    if (ambiguity.size > 0) {
        return ambiguity;
    }
    if (keys != NULL && keys->count > table_primary(table)->key_count) {
        return VIEW("\"Keys\" has more attributes than the table's key; " KEY_ADVICE);
    }
    record->old_item = member(json, "OldImage");
    return image != NULL ? read_change(table, RECORD_PUT, image, arena, record)
                         : read_change(table, RECORD_DELETION, keys, arena, record);
}

static struct view read_request(const struct table *table, const struct json_value *json, struct arena *arena,
                                struct item_record *record) {
    const struct json_value *put = member(json, "PutRequest");
    const struct json_value *attributes =
        put != NULL ? member(put, "Item") : member(member(json, "DeleteRequest"), "Key");
    uint32_t count = 0;
    for (const struct json_value *field = json->first; field != NULL; field = field->next) {
        count += field->kind != JSON_IS_NULL ? 1 : 0;
    }
    if (attributes == NULL || count > 1) {
        return VIEW(REQUEST_FORMS);
    }
    return read_change(table, put != NULL ? RECORD_PUT : RECORD_DELETION, attributes, arena, record);
}

static struct view read_item(const struct table *table, const struct json_value *json, struct arena *arena,
                             struct item_record *record) {
    if (is_export_record(table, json)) {
        return read_export_record(table, json, arena, record);
    }
    if (is_request(table, json)) {
        return read_request(table, json, arena, record);
    }
    const struct view problem = read_change(table, RECORD_PUT, json, arena, record);
    const bool resembles_item =
        key_field(table, json) != NULL || (json->kind == JSON_IS_OBJECT && json->count > 0 &&
                                           json->first->kind == JSON_IS_OBJECT && is_attribute_value(json->first));
    return problem.size > 0 && !resembles_item ? VIEW(KNOWN_FORMS) : problem;
}

/* A list of another kind is an error only if its object turns out to be no record of an export. */
static struct view read_inner(struct record_reader *reader, const struct json_piece *piece, struct arena *arena,
                              struct item_record *record) {
    const bool is_own = view_equal(piece->list->name, reader->name_in_file);
    if (is_request(reader->table, piece->value)) {
        reader->has_seen_requests = true;
        record->kind = RECORD_OF_OTHER_TABLE;
        return is_own ? read_request(reader->table, piece->value, arena, record) : VIEW("");
    }
    if (view_equal(piece->list->name, VIEW("Items"))) {
        return read_item(reader->table, piece->value, arena, record);
    }
    reader->has_seen_other_list = true;
    return reader->has_seen_requests ? VIEW(REQUEST_FORMS) : VIEW("");
}

/* An item in plain JSON may have an empty list called Items too, and must not pass as an empty page. */
static bool is_page(const struct table *table, const struct json_value *json) {
    const struct json_value *items = member(json, "Items");
    const struct json_value *key = key_field(table, json);
    return items != NULL && items->kind == JSON_IS_LIST &&
           (key == NULL || text_is_among(key->name, "Items Count ScannedCount"));
}

static bool has_next_page(const struct json_value *page) {
    const struct json_value *last_key = member(page, "LastEvaluatedKey");
    return (last_key != NULL && last_key->count > 0) || member_text(page, "NextToken").size > 0;
}

struct view item_record_read(struct record_reader *reader, const struct json_piece *piece, struct arena *arena,
                             struct item_record *ret_record) {
    const struct json_value *json = piece->value;
    *ret_record = (struct item_record){.kind = RECORD_NOTHING};
    if (piece->list != NULL) {
        return read_inner(reader, piece, arena, ret_record);
    }
    const bool is_batch = reader->has_seen_requests;
    const bool has_other_list = reader->has_seen_other_list;
    reader->has_seen_requests = false;
    reader->has_seen_other_list = false;
    if (is_export_record(reader->table, json)) {
        return read_export_record(reader->table, json, arena, ret_record);
    }
    if (!is_batch && !is_page(reader->table, json)) {
        return read_item(reader->table, json, arena, ret_record);
    }
    if (has_other_list) {
        return VIEW("this object has a list with other things than items or requests");
    }
    if (!is_batch) {
        ret_record->kind = has_next_page(json) ? RECORD_PAGE_END : RECORD_LAST_PAGE_END;
    }
    return VIEW("");
}
