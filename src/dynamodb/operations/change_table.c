/* The operations that change a table's definition. Each edits the latest one, and starts again if that has changed. */
#include "dynamodb/operations/backups.h"
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/table_fields.h"
#include "global/definitions.h"
#include "global/global.h"
#include "global/review.h"
#include "items/text.h"
#include "tables/growth/growth.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/streams.h"

enum { TTL_NAME_BYTES_MAX = 255 };

/* The replicas of a global table share most settings, which the original has (global/definitions.h). */
enum change_scope { CHANGES_ADDRESSED, CHANGES_ALL };

static bool is_addressed(const struct api_call *call, const struct table *table) {
    return route_addresses(call->task.scheduler->core, table, call->request.region);
}

static void mark_deleted(struct api_call *call, struct table *table);

/* Returns whether the edited definition may be stored. A repeated request makes no new revision, because that would
 * interrupt the review. */
static bool run_edit(struct api_call *call, struct table *table, struct view before, table_edit *edit,
                     enum change_scope scope) {
    const struct view name = client_name(table->name);
    const struct table old = *table;
    if (table->is_deleting) {
        return api_fail(
            call, API_IN_USE,
            FORMAT(call->arena, "Attempt to change a resource which is still in use: Table is being deleted: %", name));
    }
    if (scope == CHANGES_ADDRESSED && !is_addressed(call, table)) {
        return api_fail(call, API_IN_USE,
                        FORMAT(call->arena, "The replica of % in this region is being created or deleted", name));
    }
    edit(call, table);
    check_own_settings(call, &old, table);
    table->version += growth_has_new_rules(&old, table) ? 1 : 0; /* the write makes each bucket due for a sweep */
    if (!table->is_deleting && !table_is_complete(table)) {
        (void)api_fail(call, API_IN_USE, FORMAT(call->arena, "Table is being restored: %", name));
    }
    if (scope == CHANGES_ALL && table_is_global(table) && !view_equal(before, table_encode(table, call->arena))) {
        original_revise(table, false);
    }
    const bool adds_index = table->indexes[table->index_count - 1].added_in > old.version;
    return call_is_valid(call) && (!adds_index || call_admit_copy(call, table, table));
}

static struct table *change(struct api_call *call, struct view name, table_edit *edit, enum change_scope scope) {
    for (struct table *table;
         (table = (scope == CHANGES_ALL ? call_latest_original : call_latest_table)(call, name)) != NULL;) {
        const struct view before = table_encode(table, call->arena);
        const uint64_t version = table->version;
        if (table->is_deleting && edit == mark_deleted) {
            return table;
        }
        if (!run_edit(call, table, before, edit, scope)) {
            return NULL;
        }
        struct result result = catalogue_swap(&call->tables->catalogue, &call->task, table->name, before,
                                              table_encode(table, call->arena));
        call_log_change(call, table->is_deleting ? AUDIT_TABLE_DELETED : AUDIT_TABLE_CHANGED, name, result.outcome);
        if (result.outcome == OUTCOME_DONE && table->version != version) {
            result = tables_publish_schema(&call->task, table);
            tables_start_change(call->tables, table->name);
        }
        if (!call_check_swap(call, &result)) {
            continue;
        }
        if (scope == CHANGES_ALL && table_is_global(table)) {
            review_publish(call->tables, &call->task, name);
            global_start_review(call->tables, name);
        }
        return table;
    }
    return NULL;
}

struct table *change_table(struct api_call *call, struct view name, table_edit *edit) {
    return change(call, name, edit, CHANGES_ADDRESSED);
}

/* ---- UpdateTable ---- */

static bool throughput_equal(struct throughput a, struct throughput b) {
    return a.reads == b.reads && a.writes == b.writes;
}

/* Returns whether the request has anything about billing. */
static bool edit_billing(struct fields fields, struct table *table) {
    const enum billing billing = (enum billing)field_choice(fields, "BillingMode", OPTIONAL, billing_names);
    const struct throughput throughput = read_throughput(fields, OPTIONAL);
    const bool is_by_request =
        billing == BILLING_BY_REQUEST || (billing == BILLING_UNCHANGED && !table_is_provisioned(table));
    if (billing == BILLING_UNCHANGED && throughput.reads == 0) {
        return false;
    }
    if (is_by_request == (throughput.reads > 0)) {
        (void)api_check(
            fields.call,
            is_by_request
                ? VIEW(THROUGHPUT_BY_REQUEST_PROBLEM)
                : VIEW(INVALID_PARAMETER "ProvisionedThroughput must be specified when BillingMode is PROVISIONED"));
    } else if (!is_by_request && throughput_equal(throughput, table->indexes[0].throughput) &&
               !field_is_present(fields, "GlobalSecondaryIndexUpdates")) {
        (void)api_check(fields.call,
                        VIEW("The provisioned throughput for the table will not change. The requested value equals the "
                             "current value."));
    }
    for (uint32_t i = 0; i < (is_by_request ? table->index_count : 1); i++) {
        table->indexes[i].throughput = throughput;
    }
    return true;
}

static void add_index(struct fields fields, struct definitions definitions, struct table *table) {
    struct api_call *call = fields.call;
    const struct definitions present = definitions_of_table(table, call->arena);
    uint32_t global_count = 0;
    for (uint32_t i = 0; i < table->index_count; i++) {
        global_count += table->indexes[i].kind == INDEX_GLOBAL ? 1 : 0;
    }
    for (size_t i = 0; i < definitions.count; i++) {
        for (size_t old = 0; old < present.count; old++) {
            if (view_equal(definitions.all[i].name, present.all[old].name) &&
                definitions.all[i].type != present.all[old].type) {
                (void)api_check(call,
                                FORMAT(call->arena, INVALID_PARAMETER "Cannot change the type of the key attribute %",
                                       present.all[old].name));
            }
        }
    }
    if (table_find_index(table, field_string(fields, "IndexName", OPTIONAL, AT_LEAST(0))) != NULL) {
        (void)api_check(call, VIEW("Attempting to create an index which already exists"));
    } else if (global_count == GLOBAL_INDEXES_MAX) {
        (void)api_fail(
            call, API_LIMIT_EXCEEDED,
            VIEW("Subscriber limit exceeded: Number of global secondary indexes exceeds per-table limit of 20"));
    } else {
        read_index(fields, INDEX_GLOBAL, definitions, table);
        table->indexes[table->index_count - 1].splits = table_primary(table)->splits; /* it may be as large */
        table_place_index(call->task.scheduler->core, table, &table->indexes[table->index_count - 1], call->arena);
        table->rebuilt_in = table->indexes[table->index_count - 1].added_in = ++table->version;
    }
}

/* For a table that is billed by request, tools send back the zeros that DescribeTable has shown. */
static void update_index(struct fields fields, struct table *table, struct table_index *index) {
    const bool has_settings = read_capacity_settings(fields, table, index);
    const struct fields units = field_object(fields, "ProvisionedThroughput", OPTIONAL);
    if (table_is_provisioned(table) && (units.object != NULL || !has_settings)) {
        index->throughput = read_throughput(fields, REQUIRED);
    } else if (field_integer(units, "ReadCapacityUnits", OPTIONAL, AT_LEAST(0), 0) > 0 ||
               field_integer(units, "WriteCapacityUnits", OPTIONAL, AT_LEAST(0), 0) > 0) {
        (void)api_check(fields.call, VIEW(THROUGHPUT_BY_REQUEST_PROBLEM));
    }
}

static bool edit_indexes(struct fields fields, struct table *table) {
    struct field_list list = field_list(fields, "GlobalSecondaryIndexUpdates", OPTIONAL, AT_LEAST(0), JSON_IS_OBJECT,
                                        "GlobalSecondaryIndexUpdate");
    const struct definitions definitions = read_definitions(fields, OPTIONAL);
    const uint64_t version = table->version;
    struct fields element;
    while (call_is_valid(fields.call) && field_list_next(&list, &element)) {
        const struct fields creation = field_object(element, "Create", OPTIONAL);
        const struct fields deletion = field_object(element, "Delete", OPTIONAL);
        const struct fields update = field_object(element, "Update", OPTIONAL);
        struct table_index *index;
        if ((creation.object != NULL) + (deletion.object != NULL) + (update.object != NULL) != 1) {
            (void)api_check(
                fields.call,
                VIEW(INVALID_PARAMETER "A GlobalSecondaryIndexUpdate must have one of Update, Create and Delete"));
        } else if (update.object == NULL && table->version != version) {
            (void)api_fail(fields.call, API_LIMIT_EXCEEDED,
                           VIEW("Subscriber limit exceeded: Only 1 online index can be created or deleted "
                                "simultaneously per table"));
        } else if (creation.object != NULL) {
            add_index(creation, definitions, table);
        } else if (deletion.object != NULL && (index = read_global_index_name(deletion, table)) != NULL) {
            index->deleted_in = ++table->version;
            forget_capacity_settings(table, index, fields.call->arena);
        } else if (update.object != NULL && (index = read_global_index_name(update, table)) != NULL) {
            update_index(update, table, index);
        }
    }
    return list.count > 0;
}

static bool edit_stream(struct fields fields, struct table *table) {
    struct table_stream stream;
    if (!read_stream(fields, &stream)) {
        return false;
    }
    if (stream.is_enabled == table->stream.is_enabled) {
        (void)api_check(fields.call, FORMAT(fields.call->arena,
                                            stream.is_enabled ? "Table already has an enabled stream: TableName: %"
                                                              : "Table has no enabled stream to disable: TableName: %",
                                            table->name));
    }
    const uint64_t now_ms = task_moment(&fields.call->task).wall.ms;
    if (stream.is_enabled) {
        stream_begin(table, stream.view, now_ms, now_ms, fields.call->arena);
    } else {
        stream_end(table, now_ms, fields.call->arena);
    }
    table->version++;
    return true;
}

static void edit_table(struct api_call *call, struct table *table) {
    const struct fields fields = fields_of(call);
    const bool was_protected = table->is_protected;
    const bool keeps_protection = !is_addressed(call, table);
    bool has_change = edit_billing(fields, table);
    has_change = edit_indexes(fields, table) || has_change;
    has_change = edit_stream(fields, table) || has_change;
    has_change = read_settings(fields, table) || has_change;
    table->is_protected = keeps_protection ? was_protected : table->is_protected;
    if (!edit_replicas(fields, table) && !has_change) {
        (void)api_check(call, VIEW("At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, "
                                   "GlobalSecondaryIndexUpdates or SSESpecification or ReplicaUpdates is required"));
    }
}

static void edit_protection(struct api_call *call, struct table *table) {
    table->is_protected = field_bool(fields_of(call), "DeletionProtectionEnabled", table->is_protected);
}

/* The change has been made, so a replica that cannot be read must not fail the call. */
static const struct table *addressed_after_change(struct api_call *call, const struct table *original) {
    struct route route = call_route(call);
    struct table *replica = NULL;
    if (!is_addressed(call, original)) {
        (void)route_to_table(&route, original->name, &replica);
    }
    return replica != NULL ? replica : original;
}

/* Deletion protection belongs to each replica, and can be changed while the home is unreachable. */
void api_update_table(struct api_call *call) {
    const struct view name = field_table_name(fields_of(call));
    const bool sets_protection = field_is_present(fields_of(call), "DeletionProtectionEnabled");
    const bool sets_more = !sets_protection || call->input->count > 2;
    const struct table *table = sets_more ? change(call, name, edit_table, CHANGES_ALL) : NULL;
    if (sets_protection && (!sets_more || (table != NULL && !is_addressed(call, table)))) {
        table = change_table(call, name, edit_protection);
    }
    if (table != NULL) {
        write_table_description(call, VIEW("TableDescription"), addressed_after_change(call, table), VIEW("UPDATING"));
    }
}

/* ---- DeleteTable ---- */

static void mark_deleted(struct api_call *call, struct table *table) {
    if (!remove_own_region(call, table)) {
        return;
    }
    if (field_bool(fields_of(call), "GrammeKeepHistory", false)) {
        table_add_tag(table, KEEP_HISTORY_TAG, call->arena);
    }
    table->is_deleting = true;
    table->version += table->snapshot_count > 0 ? 1 : 0; /* its buckets stay for a while, but must refuse writes */
    check_unprotected(call, table);
}

/* The table is gone when this replies, unless a bucket is unreachable or a snapshot needs it. A job then goes on. */
void api_delete_table(struct api_call *call) {
    const struct table *table = change(call, field_table_name(fields_of(call)), mark_deleted, CHANGES_ALL);
    if (table != NULL && table->is_deleting) {
        (void)tables_finish_change(call->tables, &call->task, table->name);
    }
    if (table != NULL) {
        write_table_description(call, VIEW("TableDescription"), addressed_after_change(call, table), VIEW("DELETING"));
    }
}

/* ---- UpdateTimeToLive ---- */

static struct view read_time_to_live(struct api_call *call, bool *ret_enables) {
    const struct fields specification = field_object(fields_of(call), "TimeToLiveSpecification", REQUIRED);
    (void)field_of_kind(specification, "Enabled", REQUIRED, JSON_IS_BOOL);
    *ret_enables = field_bool(specification, "Enabled", false);
    return field_string(specification, "AttributeName", REQUIRED, BETWEEN(1, TTL_NAME_BYTES_MAX));
}

static void edit_time_to_live(struct api_call *call, struct table *table) {
    bool enables;
    const struct view name = read_time_to_live(call, &enables);
    if (table->ttl_attribute.size > 0 && !view_equal(name, table->ttl_attribute)) {
        (void)api_check(call, FORMAT(call->arena,
                                     "TimeToLive is active on a different AttributeName: current AttributeName is %",
                                     table->ttl_attribute));
    } else if (enables == (table->ttl_attribute.size > 0)) {
        (void)api_check(call, enables ? VIEW("TimeToLive is already enabled") : VIEW("TimeToLive is already disabled"));
    }
    table->ttl_attribute = enables ? name : VIEW("");
    table->ending_ttl = enables ? table->ending_ttl : name;
    table->version++;
    table->rebuilt_in = enables ? table->version : table->rebuilt_in;
}

void api_update_time_to_live(struct api_call *call) {
    bool enables;
    const struct view name = read_time_to_live(call, &enables);
    struct table *table = change(call, field_table_name(fields_of(call)), edit_time_to_live, CHANGES_ALL);
    if (table != NULL) {
        (void)tables_end_ttl(call->tables, &call->task, table); /* a healthy plain table is DISABLED with the reply */
    }
    json_begin(&call->output, VIEW("TimeToLiveSpecification"), '{');
    json_text(&call->output, VIEW("AttributeName"), name);
    json_bool(&call->output, VIEW("Enabled"), enables);
    json_end(&call->output, '}');
}

/* ---- tags ---- */

static void add_tags(struct api_call *call, struct table *table) {
    read_tags(fields_of(call), REQUIRED, table);
}

static void remove_tags(struct api_call *call, struct table *table) {
    const struct field_list keys = field_list(fields_of(call), "TagKeys", REQUIRED, AT_LEAST(0), JSON_IS_STRING, "");
    for (const struct json_value *key = keys.next; key != NULL; key = key->next) {
        if (attribute_exists(attribute_get(table->tags, key->text))) {
            table->tags = attribute_map_with(table->tags, key->text, NO_ATTRIBUTE, call->arena);
        }
    }
}

void api_tag_resource(struct api_call *call) {
    (void)change_table(call, read_resource_table(call), add_tags);
}

void api_untag_resource(struct api_call *call) {
    (void)change_table(call, read_resource_table(call), remove_tags);
}
