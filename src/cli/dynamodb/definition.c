#include "cli/dynamodb/definition.h"

#include "dynamodb/operations/table_fields.h"
#include "items/text.h"

static struct json begin_request(struct buffer *body, const struct table *table) {
    struct json json = {.output = body};
    json_begin(&json, JSON_NO_NAME, '{');
    json_text(&json, VIEW("TableName"), table->name);
    return json;
}

static struct view end_request(struct json *json, struct arena *arena) {
    json_end(json, '}');
    return arena_adopt(arena, json->output);
}

static void write_throughput(struct json *json, const struct table *table, const struct table_index *index) {
    if (index->kind != INDEX_LOCAL && table_is_provisioned(table)) {
        const struct throughput units = index->throughput.reads > 0 ? index->throughput : table->indexes[0].throughput;
        json_begin(json, VIEW("ProvisionedThroughput"), '{');
        json_number(json, VIEW("ReadCapacityUnits"), units.reads);
        json_number(json, VIEW("WriteCapacityUnits"), units.writes);
        json_end(json, '}');
    }
}

static void write_index(struct json *json, struct view name, const struct table *table, const struct table_index *index,
                        struct arena *arena) {
    json_begin(json, name, '{');
    json_text(json, VIEW("IndexName"), index->name);
    write_key_schema(json, index);
    write_projection(json, index);
    write_throughput(json, table, index);
    write_settings_request(json, table, index, arena);
    json_end(json, '}');
}

/* CreateTable refuses an empty list. */
static void write_indexes(struct json *json, struct view name, const struct table *table, enum index_kind kind,
                          struct arena *arena) {
    size_t count = 0;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        if (index->kind != kind) {
            continue;
        }
        if (count++ == 0) {
            json_begin(json, name, '[');
        }
        write_index(json, JSON_NO_NAME, table, index, arena);
    }
    if (count > 0) {
        json_end(json, ']');
    }
}

static void write_tags(struct json *json, const struct table *table) {
    struct named_attribute tag;
    json_begin(json, VIEW("Tags"), '[');
    for (struct reader reader = reader_of(table->tags.bytes); attribute_next_entry(&reader, &tag);) {
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("Key"), tag.name);
        json_text(json, VIEW("Value"), tag.value.bytes);
        json_end(json, '}');
    }
    json_end(json, ']');
}

struct view request_to_create(const struct table *table, struct arena *arena) {
    struct table initial = *table;
    initial.indexes = ARENA_ARRAY(arena, struct table_index, table->index_count);
    initial.index_count = 0;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        if (index->deleted_in == 0 && !index_comes_after_items(index)) {
            initial.indexes[initial.index_count++] = *index;
        }
    }
    struct buffer body = {0};
    struct json json = begin_request(&body, table);
    write_definitions(&json, &initial, arena);
    write_key_schema(&json, table_primary(table));
    json_text(&json, VIEW("BillingMode"),
              view_of_string(billing_names[table_is_provisioned(table) ? BILLING_PROVISIONED : BILLING_BY_REQUEST]));
    write_throughput(&json, table, table_primary(table));
    write_indexes(&json, VIEW("LocalSecondaryIndexes"), &initial, INDEX_LOCAL, arena);
    write_indexes(&json, VIEW("GlobalSecondaryIndexes"), &initial, INDEX_GLOBAL, arena);
    write_tags(&json, table);
    write_settings_request(&json, table, table_primary(table), arena);
    return end_request(&json, arena);
}

struct view request_to_enable_ttl(const struct table *table, struct arena *arena) {
    struct buffer body = {0};
    struct json json = begin_request(&body, table);
    json_begin(&json, VIEW("TimeToLiveSpecification"), '{');
    json_bool(&json, VIEW("Enabled"), true);
    json_text(&json, VIEW("AttributeName"), table->ttl_attribute);
    json_end(&json, '}');
    return end_request(&json, arena);
}

struct view request_to_add_index(const struct table *table, const struct table_index *index, struct arena *arena) {
    struct table_index only = *index;
    struct buffer body = {0};
    struct json json = begin_request(&body, table);
    write_definitions(&json, &(struct table){.indexes = &only, .index_count = 1}, arena);
    json_begin(&json, VIEW("GlobalSecondaryIndexUpdates"), '[');
    json_begin(&json, JSON_NO_NAME, '{');
    write_index(&json, VIEW("Create"), table, index, arena);
    json_end(&json, '}');
    json_end(&json, ']');
    return end_request(&json, arena);
}

struct view request_to_enable_stream(const struct table *table, struct arena *arena) {
    struct buffer body = {0};
    struct json json = begin_request(&body, table);
    json_begin(&json, VIEW("StreamSpecification"), '{');
    json_bool(&json, VIEW("StreamEnabled"), true);
    json_text(&json, VIEW("StreamViewType"), view_of_string(stream_view_names[table->stream.view]));
    json_end(&json, '}');
    return end_request(&json, arena);
}

struct view request_to_protect(const struct table *table, struct arena *arena) {
    struct buffer body = {0};
    struct json json = begin_request(&body, table);
    json_bool(&json, VIEW("DeletionProtectionEnabled"), true);
    return end_request(&json, arena);
}
