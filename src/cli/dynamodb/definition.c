#include "cli/dynamodb/definition.h"

#include "dynamodb/operations/table_fields.h"
#include "items/text.h"
#include "tables/growth/growth.h"

static bool index_comes_after_items(const struct table_index *index) {
    return index_is_live_global(index) && index->added_in != 0;
}

/* The cluster refuses to repeat a change. That is a success, unless another client may have created the table. */
static const char *change(struct remote *remote, const char *operation, struct json *json, struct arena *arena) {
    const struct table_request request = table_request_run(remote, operation, request_end(json, arena), arena);
    const bool is_repeated = text_contains(request.message, "already") &&
                             (request.was_in_doubt || !table_request_failed_with(&request, "ResourceInUseException"));
    return request.reply != NULL || is_repeated ? NULL : table_request_problem(&request, arena);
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

void definition_write_tags(struct json *json, struct attribute tags) {
    struct named_attribute tag;
    json_begin(json, VIEW("Tags"), '[');
    for (struct reader reader = reader_of(tags.bytes); attribute_next_entry(&reader, &tag);) {
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("Key"), tag.name);
        json_text(json, VIEW("Value"), tag.value.bytes);
        json_end(json, '}');
    }
    json_end(json, ']');
}

const char *definition_create(struct remote *remote, const struct table *table, struct arena *arena) {
    struct table initial = *table;
    initial.indexes = ARENA_ARRAY(arena, struct table_index, table->index_count);
    initial.index_count = 0;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        if (index->deleted_in == 0 && !index_comes_after_items(index)) {
            initial.indexes[initial.index_count++] = *index;
        }
    }
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table->name);
    write_definitions(&json, &initial, arena);
    write_key_schema(&json, table_primary(table));
    json_text(&json, VIEW("BillingMode"),
              view_of_string(billing_names[table_is_provisioned(table) ? BILLING_PROVISIONED : BILLING_BY_REQUEST]));
    write_throughput(&json, table, table_primary(table));
    write_indexes(&json, VIEW("LocalSecondaryIndexes"), &initial, INDEX_LOCAL, arena);
    write_indexes(&json, VIEW("GlobalSecondaryIndexes"), &initial, INDEX_GLOBAL, arena);
    definition_write_tags(&json, table->tags);
    if (table->bucket_count > 0) {
        json_text(&json, VIEW("GrammeLayout"), table_layout(table, arena));
    }
    write_settings_request(&json, table, table_primary(table), arena);
    return change(remote, "CreateTable", &json, arena);
}

const char *definition_enable_ttl(struct remote *remote, const struct table *table, struct arena *arena) {
    if (table->ttl_attribute.size == 0) {
        return NULL;
    }
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table->name);
    json_begin(&json, VIEW("TimeToLiveSpecification"), '{');
    json_bool(&json, VIEW("Enabled"), true);
    json_text(&json, VIEW("AttributeName"), table->ttl_attribute);
    json_end(&json, '}');
    return change(remote, "UpdateTimeToLive", &json, arena);
}

static const char *add_index(struct remote *remote, const struct table *table, const struct table_index *index,
                             struct arena *arena) {
    struct table_index only = *index;
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table->name);
    write_definitions(&json, &(struct table){.indexes = &only, .index_count = 1}, arena);
    json_begin(&json, VIEW("GlobalSecondaryIndexUpdates"), '[');
    json_begin(&json, JSON_NO_NAME, '{');
    write_index(&json, VIEW("Create"), table, index, arena);
    json_end(&json, '}');
    json_end(&json, ']');
    return change(remote, "UpdateTable", &json, arena);
}

/* The timeout does not apply, because building an index takes as long as the table's size demands. */
static void await_index(struct remote *remote, struct view name) {
    enum { PAUSE_MS_MIN = 20, PAUSE_MS_MAX = 2000 };
    struct arena arena = {0};
    int64_t pause_ms = PAUSE_MS_MIN;
    for (const struct json_value *table; (table = table_describe(remote, name, "", &arena)) != NULL &&
                                         view_equal(member_text(table, "TableStatus"), VIEW("UPDATING"));) {
        job_progress(remote->job, "table %s: building an index%s", quote(name).text,
                     member(table, "GrammePaused") != NULL ? "; waiting for disk space" : "");
        job_sleep(remote->job, pause_ms);
        pause_ms = pause_ms * 2 < PAUSE_MS_MAX ? pause_ms * 2 : PAUSE_MS_MAX;
        arena_reset(&arena);
    }
    arena_release(&arena);
}

const char *definition_add_indexes(struct remote *remote, const struct table *table, struct arena *arena) {
    const char *problem = NULL;
    await_index(remote, table->name); /* that an interrupted run has added */
    for (uint32_t i = 0; i < table->index_count && problem == NULL; i++) {
        if (index_comes_after_items(&table->indexes[i]) &&
            (problem = add_index(remote, table, &table->indexes[i], arena)) == NULL) {
            await_index(remote, table->name);
        }
    }
    return problem;
}

const char *definition_delete_index(struct remote *remote, const struct table *table, struct view index,
                                    struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table->name);
    json_as_is(&json, VIEW("GlobalSecondaryIndexUpdates"),
               FORMAT(arena, "[{\"Delete\":{\"IndexName\":\"%\"}}]", index));
    const char *problem = change(remote, "UpdateTable", &json, arena);
    await_index(remote, table->name);
    return problem;
}

const char *definition_enable_recovery(struct remote *remote, struct view name, uint32_t days, struct arena *arena) {
    if (days == 0) {
        return NULL;
    }
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", name);
    json_begin(&json, VIEW("PointInTimeRecoverySpecification"), '{');
    json_bool(&json, VIEW("PointInTimeRecoveryEnabled"), true);
    json_number(&json, VIEW("RecoveryPeriodInDays"), days);
    json_end(&json, '}');
    return change(remote, "UpdateContinuousBackups", &json, arena);
}

const char *definition_finish(struct remote *remote, const struct table *table, struct arena *arena) {
    const char *problem = definition_enable_recovery(remote, table->name, table->recovery_days, arena);
    if (problem != NULL || (!table->stream.is_enabled && !table->is_protected)) {
        return problem;
    }
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table->name);
    json_bool(&json, VIEW("DeletionProtectionEnabled"), table->is_protected);
    if (table->stream.is_enabled) {
        json_begin(&json, VIEW("StreamSpecification"), '{');
        json_bool(&json, VIEW("StreamEnabled"), true);
        json_text(&json, VIEW("StreamViewType"), view_of_string(stream_view_names[table->stream.view]));
        json_end(&json, '}');
    }
    return change(remote, "UpdateTable", &json, arena);
}
