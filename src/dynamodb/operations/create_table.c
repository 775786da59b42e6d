/* A new table is only a row of the catalogue. Each of its buckets comes into being with its first write. */
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/table_fields.h"
#include "items/text.h"
#include "tables/growth/growth.h"
#include "tables/recovery/rebuild.h"

void read_indexes(struct fields fields, enum index_kind kind, struct definitions definitions, struct table *table) {
    const char *name = kind == INDEX_LOCAL ? "LocalSecondaryIndexes" : "GlobalSecondaryIndexes";
    struct field_list list = field_list(fields, name, OPTIONAL, AT_LEAST(0), JSON_IS_OBJECT, "Index");
    struct fields element;
    if (list.count == 0 && field_is_present(fields, name)) {
        (void)api_check(fields.call,
                        FORMAT(fields.call->arena, INVALID_PARAMETER "List of % is empty", view_of_string(name)));
    }
    if (list.count > (kind == INDEX_LOCAL ? LOCAL_INDEXES_MAX : GLOBAL_INDEXES_MAX)) {
        (void)api_check(fields.call,
                        kind == INDEX_LOCAL
                            ? VIEW(INVALID_PARAMETER "Number of LocalSecondaryIndexes exceeds per-table limit of 5")
                            : VIEW(INVALID_PARAMETER "GlobalSecondaryIndex count exceeds the per-table limit of 20"));
        return;
    }
    while (field_list_next(&list, &element)) {
        read_index(element, kind, definitions, table);
    }
}

void read_billing(struct fields fields, struct table *table) {
    const bool is_by_request = field_choice(fields, "BillingMode", OPTIONAL, billing_names) == BILLING_BY_REQUEST;
    table->indexes[0].throughput = read_throughput(fields, OPTIONAL);
    if (is_by_request == table_is_provisioned(table)) {
        (void)api_check(fields.call,
                        is_by_request ? VIEW(THROUGHPUT_BY_REQUEST_PROBLEM)
                                      : VIEW(INVALID_PARAMETER "ReadCapacityUnits and WriteCapacityUnits must both be "
                                                               "specified when BillingMode is PROVISIONED"));
    }
}

/* Restores and imports pass the original's layout in a field that DynamoDB lacks. A valid tag overrides it. */
static void read_layout(struct api_call *call, struct table *table) {
    const struct attribute tag = attribute_get(table->tags, BUCKETS_TAG);
    const struct view original = field_string(fields_of(call), "GrammeLayout", OPTIONAL, AT_LEAST(1));
    if (!attribute_exists(tag) && original.size == 0) {
        table->grows = call->tables->new_tables_grow;
        table->bucket_count = table->grows ? 1 : BUCKETS_DEFAULT;
    } else if (!table_set_layout(table, tag.bytes) && !table_set_layout(table, original)) {
        (void)api_check(call, FORMAT(call->arena, INVALID_PARAMETER "% must be a number from 1 to 1024, or auto",
                                     original.size > 0 ? VIEW("GrammeLayout") : VIEW("The tag gramme:buckets")));
    }
}

static bool read_table(struct api_call *call, struct table *table) {
    const struct fields fields = fields_of(call);
    if (!field_is_present(fields, "TableName")) {
        return api_check(call, VIEW("The parameter 'TableName' is required but was not present in the request"));
    }
    table->name = field_table_name(fields);
    if (!call_is_valid(call)) {
        return false;
    }
    const struct definitions definitions = read_definitions(fields, REQUIRED);
    table->indexes[table->index_count++] = (struct table_index){.kind = INDEX_PRIMARY, .id = new_index_id(call)};
    read_key_schema(fields, definitions, &table->indexes[0]);
    read_billing(fields, table);
    read_indexes(fields, INDEX_LOCAL, definitions, table);
    read_indexes(fields, INDEX_GLOBAL, definitions, table);
    (void)read_stream(fields, &table->stream);
    (void)read_settings(fields, table);
    read_tags(fields, OPTIONAL, table);
    read_layout(call, table);
    if (definitions_of_table(table, call->arena).count != definitions.count) {
        (void)api_check(call, table->index_count == 1
                                  ? VIEW(INVALID_PARAMETER
                                         "Number of attributes in KeySchema does not exactly match number of "
                                         "attributes defined in AttributeDefinitions")
                                  : VIEW(INVALID_PARAMETER "Some AttributeDefinitions are not used."));
    }
    return call_is_valid(call);
}

void api_create_table(struct api_call *call) {
    const uint64_t version = table_first_version(call->task.scheduler->core, VIEW(""));
    struct table table = {.version = version,
                          .finished_version = version,
                          .indexes = ARENA_ARRAY(call->arena, struct table_index, INDEXES_MAX),
                          .created_ms = task_moment(&call->task).wall.ms};
    if (!read_table(call, &table) || !call_may(call, API_ADMINISTERS, table.name)) {
        return;
    }
    const bool had_keyspace = catalogue_exists(call->task.scheduler->core);
    struct result result = catalogue_create(&call->task);
    if (!had_keyspace && catalogue_exists(call->task.scheduler->core)) {
        call_log_change(call, AUDIT_KEYSPACES_CHANGED, VIEW(""), OUTCOME_DONE);
    }
    if (result.outcome == OUTCOME_DONE) {
        result = catalogue_swap(&call->tables->catalogue, &call->task, table.name, VIEW(""),
                                table_encode(&table, call->arena));
        call_log_change(call, AUDIT_TABLE_CREATED, table.name, result.outcome);
    }
    if (result.outcome == OUTCOME_UNCHANGED) {
        struct table *existing = NULL;
        (void)catalogue_read(&call->tables->catalogue, &call->task, table.name, &existing);
        (void)api_fail(call, API_IN_USE, name_taken_message(call, table.name, existing));
    } else if (api_check_result(call, &result)) {
        write_table_description(call, VIEW("TableDescription"), &table, VIEW("CREATING"));
    }
}
