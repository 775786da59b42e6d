#include "cli/dynamodb/description.h"

#include "cli/remote/reply.h"
#include "dynamodb/operations/table_fields.h"
#include "items/number.h"
#include "server/system/clock.h"

static enum attribute_type defined_type(const struct json_value *description, struct view name) {
    for (const struct json_value *at = member_first(description, "AttributeDefinitions"); at != NULL; at = at->next) {
        if (view_equal(member_text(at, "AttributeName"), name)) {
            return attribute_type_named(member_text(at, "AttributeType"));
        }
    }
    return ATTRIBUTE_MISSING;
}

/* The place of the name among `names`, or 0. */
static int choice_of(struct view name, const char *const *names) {
    for (int i = 0; names[i] != NULL; i++) {
        if (view_equal(name, view_of_string(names[i]))) {
            return i;
        }
    }
    return 0;
}

static void add_index(struct table *table, enum index_kind kind, const struct json_value *json,
                      const struct json_value *description, struct arena *arena) {
    if (table->index_count == INDEXES_MAX || view_equal(member_text(json, "IndexStatus"), VIEW("DELETING"))) {
        return;
    }
    struct table_index *index = &table->indexes[table->index_count++];
    const struct json_value *projection = member(json, "Projection");
    const struct json_value *units = member(json, "ProvisionedThroughput");
    struct buffer included = {0};
    for (const struct json_value *at = member_first(projection, "NonKeyAttributes"); at != NULL; at = at->next) {
        attribute_write(&included, (struct attribute){ATTRIBUTE_STRING, at->text});
    }
    *index = (struct table_index){
        .kind = kind,
        .name = member_text(json, "IndexName"),
        .projection = (enum projection_type)choice_of(member_text(projection, "ProjectionType"), projection_names),
        .included = {ATTRIBUTE_LIST, arena_adopt(arena, &included)},
        .added_in = kind == INDEX_GLOBAL ? 1 : 0,
        .throughput = {text_number(member_text(units, "ReadCapacityUnits")),
                       text_number(member_text(units, "WriteCapacityUnits"))}};
    for (const struct json_value *key = member_first(json, "KeySchema"); key != NULL && index->key_count < KEYS_MAX;
         key = key->next) {
        const struct view name = member_text(key, "AttributeName");
        index->keys[index->key_count++] = (struct key_attribute){.name = name, .type = defined_type(description, name)};
        if (view_equal(member_text(key, "KeyType"), VIEW("HASH")) && index->key_count <= KEY_PARTS_MAX) {
            index->partition_key_count++;
        }
    }
}

struct table table_of_description(const struct json_value *description, struct arena *arena) {
    struct table table = {.name = member_text(description, "TableName"),
                          .indexes = ARENA_ARRAY(arena, struct table_index, INDEXES_MAX)};
    const struct json_value *stream = member(description, "StreamSpecification");
    table.stream.is_enabled = view_equal(member_text(stream, "StreamEnabled"), VIEW("true"));
    table.stream.view = (enum stream_view)choice_of(member_text(stream, "StreamViewType"), stream_view_names);
    table.is_protected = view_equal(member_text(description, "DeletionProtectionEnabled"), VIEW("true"));
    add_index(&table, INDEX_PRIMARY, description, description, arena);
    for (const struct json_value *at = member_first(description, "LocalSecondaryIndexes"); at != NULL; at = at->next) {
        add_index(&table, INDEX_LOCAL, at, description, arena);
    }
    for (const struct json_value *at = member_first(description, "GlobalSecondaryIndexes"); at != NULL; at = at->next) {
        add_index(&table, INDEX_GLOBAL, at, description, arena);
    }
    return table;
}

bool table_has_valid_key(const struct table *table) {
    if (table->index_count == 0 || table_primary(table)->kind != INDEX_PRIMARY) {
        return false;
    }
    const struct table_index *primary = table_primary(table);
    bool is_valid = primary->partition_key_count == 1 && primary->key_count <= 2;
    for (uint32_t i = 0; i < primary->key_count; i++) {
        const enum attribute_type type = primary->keys[i].type;
        is_valid &= type == ATTRIBUTE_STRING || type == ATTRIBUTE_NUMBER || type == ATTRIBUTE_BINARY;
    }
    return is_valid;
}

bool tables_have_same_keys(const struct table *one, const struct table *other) {
    const struct table_index *a = table_primary(one);
    const struct table_index *b = table_primary(other);
    bool are_same = a->key_count == b->key_count;
    for (uint32_t i = 0; i < a->key_count && are_same; i++) {
        are_same = view_equal(a->keys[i].name, b->keys[i].name) && a->keys[i].type == b->keys[i].type;
    }
    return are_same;
}

bool item_expires(const struct table *table, struct attribute item, uint64_t after_s) {
    enum { IGNORED_AGE_S = 5 * 365 * 24 * 3600 }; /* DynamoDB takes an older time for a mistake */
    const struct attribute time = attribute_get(item, table->ttl_attribute);
    const uint64_t now_s = unix_time_ms() / 1000;
    uint64_t time_s;
    return time.type == ATTRIBUTE_NUMBER && number_to_count(time.bytes, &time_s) && time_s <= now_s + after_s &&
           time_s + IGNORED_AGE_S >= now_s;
}
