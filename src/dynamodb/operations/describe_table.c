#include "base/text/time_text.h"
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/backups.h"
#include "global/departures.h"
#include "items/text.h"
#include "tables/growth/growth.h"
#include "tables/space.h"

enum { LISTED_TABLES_MAX = 100 };

/* ---- names and times ---- */

void write_time(struct api_call *call, struct view name, uint64_t ms) {
    json_as_is(&call->output, name,
               FORMAT(call->arena, "%.%", text_of_integer(call->arena, (int64_t)(ms / 1000)),
                      text_of_digits(call->arena, ms, 3)));
}

struct view stream_label(uint64_t began_ms, struct arena *arena) {
    const struct time_text time = time_text_of_ms(began_ms);
    return arena_copy(arena, view_of(time.text, strlen(time.text) - strlen("Z")));
}

struct view stream_arn(struct api_call *call, struct view table_name, uint64_t began_ms) {
    return FORMAT(call->arena, "%/stream/%", call_arn_of_name(call, table_name), stream_label(began_ms, call->arena));
}

/* The id in the shape of a UUID. */
static struct view table_uuid(const struct table *table, struct arena *arena) {
    const struct view digits = text_of_digits(arena, table_primary(table)->id, 20);
    return FORMAT(arena, "%-0000-4000-8000-%", view_slice(digits, 0, 8), view_slice(digits, 8, 12));
}

/* ---- sizes ---- */

struct index_size {
    uint64_t items;
    uint64_t bytes;
};

static void write_bucket(struct api_call *call, const struct table *table, const struct table_index *index,
                         const struct bucket_size *size, bool is_paused) {
    const struct shard *core = call->task.scheduler->core;
    const bool splits = index == &table->indexes[table->plan_index] && table->plan.pivot > size->range.first &&
                        table->plan.pivot <= size->range.end;
    struct json *output = &call->output;
    struct member_index leader;
    json_begin(output, JSON_NO_NAME, '{');
    json_number(output, VIEW("Bucket"), size->range.bucket);
    json_number(output, VIEW("Items"), size->items);
    json_number(output, VIEW("Bytes"), size->bytes);
    if (!catalogue_is_elsewhere(core, region_of_name(table->name)) &&
        core_find_leader(core, ring_partition_of_key(core_cluster(core).ring, size->key), &leader)) {
        json_text(output, VIEW("Leader"), view_of_string(core_member(core, leader).client_address));
    }
    if (splits || (index->kind == INDEX_PRIMARY && table->rebuilt_in > table->finished_version)) {
        static const char *const by_stage[] = {"backfilling", "copying", "copying", "rewinding", "backfilling"};
        json_text(output, VIEW("Activity"),
                  view_of_string(splits      ? "splitting"
                                 : is_paused ? "waiting for disk space"
                                             : by_stage[table->origin.stage]));
        json_number(output, VIEW("Percent"), size->copied_percent);
    }
    json_end(output, '}');
}

/* A bucket that fails counts as empty, and is not asked again, so that a table can be described during an outage. The
 * status page also gets each bucket. */
static struct index_size measure(struct api_call *call, const struct table *table, const struct table_index *index) {
    struct index_size total = {0};
    call->task.until = task_moment(&call->task).now;
    const struct bucket_size *sizes = buckets_measure(&call->task, table, index, NULL);
    const uint32_t count = directory_count(table, index);
    for (uint32_t i = 0; i < count; i++) {
        total.items += sizes[i].items;
        total.bytes += sizes[i].bytes + sizes[i].history_bytes;
    }
    if (index->kind != INDEX_LOCAL &&
        field_bool(fields_of(call), "GrammeBuckets", call->request.source == SOURCE_STATUS_PAGE)) {
        const bool is_paused = space_find_low_member(&call->task, table, &(struct member_index){0});
        json_begin(&call->output, VIEW("GrammeBuckets"), '[');
        for (uint32_t i = 0; i < count; i++) {
            write_bucket(call, table, index, &sizes[i], is_paused);
        }
        json_end(&call->output, ']');
    }
    return total;
}

/* ---- the description ---- */

void write_key_schema(struct json *output, const struct table_index *index) {
    json_begin(output, VIEW("KeySchema"), '[');
    for (uint32_t i = 0; i < index->key_count; i++) {
        json_begin(output, JSON_NO_NAME, '{');
        json_text(output, VIEW("AttributeName"), index->keys[i].name);
        json_text(output, VIEW("KeyType"), i < index->partition_key_count ? VIEW("HASH") : VIEW("RANGE"));
        json_end(output, '}');
    }
    json_end(output, ']');
}

void write_projection(struct json *output, const struct table_index *index) {
    struct attribute included;
    json_begin(output, VIEW("Projection"), '{');
    json_text(output, VIEW("ProjectionType"), view_of_string(projection_names[index->projection]));
    if (index->projection == PROJECTS_INCLUDED) {
        json_begin(output, VIEW("NonKeyAttributes"), '[');
        for (struct reader reader = reader_of(index->included.bytes);
             attribute_next_element(&reader, ATTRIBUTE_LIST, &included);) {
            json_text(output, JSON_NO_NAME, included.bytes);
        }
        json_end(output, ']');
    }
    json_end(output, '}');
}

void write_shared_fields(struct api_call *call, const struct table *table, const struct table_index *index,
                         bool measures) {
    struct json *output = &call->output;
    const struct index_size size = measures ? measure(call, table, index) : (struct index_size){0};
    write_key_schema(output, index);
    json_number(output, VIEW("ItemCount"), size.items);
    json_number(output, index->kind == INDEX_PRIMARY ? VIEW("TableSizeBytes") : VIEW("IndexSizeBytes"), size.bytes);
    if (index->kind != INDEX_LOCAL) {
        json_begin(output, VIEW("ProvisionedThroughput"), '{');
        json_number(output, VIEW("NumberOfDecreasesToday"), 0);
        json_number(output, VIEW("ReadCapacityUnits"), index->throughput.reads);
        json_number(output, VIEW("WriteCapacityUnits"), index->throughput.writes);
        json_end(output, '}');
        write_settings_description(call, table, index);
    }
}

static void write_index(struct api_call *call, const struct table *table, const struct table_index *index,
                        struct view status) {
    struct json *output = &call->output;
    json_begin(output, JSON_NO_NAME, '{');
    json_text(output, VIEW("IndexName"), index->name);
    json_text(output, VIEW("IndexArn"), FORMAT(call->arena, "%/index/%", call_table_arn(call, table), index->name));
    write_projection(output, index);
    if (index->kind == INDEX_GLOBAL) {
        const bool is_new = index_is_building(table, index) || view_equal(status, VIEW("CREATING"));
        json_text(output, VIEW("IndexStatus"),
                  index->deleted_in != 0 || table->is_deleting ? VIEW("DELETING")
                  : is_new                                     ? VIEW("CREATING")
                                                               : VIEW("ACTIVE"));
    }
    if (index_is_building(table, index)) {
        json_bool(output, VIEW("Backfilling"), true);
    }
    write_shared_fields(call, table, index, status.size == 0);
    json_end(output, '}');
}

static void write_indexes(struct api_call *call, const struct table *table, enum index_kind kind, struct view status) {
    bool has_any = false;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        if (index->kind == kind && !has_any) {
            json_begin(&call->output,
                       kind == INDEX_LOCAL ? VIEW("LocalSecondaryIndexes") : VIEW("GlobalSecondaryIndexes"), '[');
            has_any = true;
        }
        if (index->kind == kind) {
            write_index(call, table, index, status);
        }
    }
    if (has_any) {
        json_end(&call->output, ']');
    }
}

void write_definitions(struct json *json, const struct table *table, struct arena *arena) {
    const struct definitions definitions = definitions_of_table(table, arena);
    json_begin(json, VIEW("AttributeDefinitions"), '[');
    for (size_t i = 0; i < definitions.count; i++) {
        json_begin(json, JSON_NO_NAME, '{');
        json_text(json, VIEW("AttributeName"), definitions.all[i].name);
        json_text(json, VIEW("AttributeType"), attribute_type_name(definitions.all[i].type));
        json_end(json, '}');
    }
    json_end(json, ']');
}

static struct view status_of(const struct api_call *call, const struct table *table) {
    if (!call->sees_all_tables && table_is_deleted_for(call->task.scheduler->core, table, call->request.region)) {
        return VIEW("DELETING");
    }
    if (!table->is_deleting && !table_is_complete(table)) {
        return VIEW("CREATING");
    }
    bool is_updating = !replicas_are_active(table);
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        is_updating = is_updating || index->deleted_in != 0 || index_is_building(table, index);
    }
    return table->is_deleting ? VIEW("DELETING") : is_updating ? VIEW("UPDATING") : VIEW("ACTIVE");
}

void write_table_names(struct api_call *call, const struct table *table) {
    json_text(&call->output, VIEW("TableName"), client_name(table->name));
    json_text(&call->output, VIEW("TableArn"), call_table_arn(call, table));
    json_text(&call->output, VIEW("TableId"), table_uuid(table, call->arena));
}

static void write_stream(struct api_call *call, struct view name, const struct table *table) {
    if (table->stream.is_enabled) {
        json_as_is(&call->output, name,
                   FORMAT(call->arena, "{\"StreamEnabled\":true,\"StreamViewType\":\"%\"}",
                          view_of_string(stream_view_names[table->stream.view])));
    }
}

/* A TTL that may still delete items is shown in place of one that has been enabled on another attribute since. */
static void write_time_to_live(struct api_call *call, struct view enabled, struct view ending) {
    const bool is_disabling = ending.size > 0 && !view_equal(ending, enabled);
    const struct view attribute = is_disabling ? ending : enabled;
    json_begin(&call->output, VIEW("TimeToLiveDescription"), '{');
    json_text(&call->output, VIEW("TimeToLiveStatus"),
              is_disabling       ? VIEW("DISABLING")
              : ending.size > 0  ? VIEW("ENABLING")
              : enabled.size > 0 ? VIEW("ENABLED")
                                 : VIEW("DISABLED"));
    if (attribute.size > 0) {
        json_text(&call->output, VIEW("AttributeName"), attribute);
    }
    json_end(&call->output, '}');
}

void write_table_features(struct api_call *call, const struct table *table) {
    write_indexes(call, table, INDEX_LOCAL, VIEW("ACTIVE"));
    write_indexes(call, table, INDEX_GLOBAL, VIEW("ACTIVE"));
    write_stream(call, VIEW("StreamDescription"), table);
    write_time_to_live(call, table->ttl_attribute, VIEW(""));
    write_settings_description(call, table, table_primary(table));
}

static void write_restore_summary(struct api_call *call, const struct table *table) {
    const struct table_origin *origin = &table->origin;
    json_begin(&call->output, VIEW("RestoreSummary"), '{');
    if (view_starts_with(origin->source, BACKUP_PREFIX)) {
        json_text(&call->output, VIEW("SourceBackupArn"), backup_arn(call, origin->table_name, origin->source));
    }
    json_text(
        &call->output, VIEW("SourceTableArn"),
        arn_of_table(origin->region.size > 0 ? origin->region : call_region(call), origin->table_name, call->arena));
    write_time(call, VIEW("RestoreDateTime"), origin->time_us != 0 ? origin->time_us / US_PER_MS : table->created_ms);
    json_bool(&call->output, VIEW("RestoreInProgress"), !table_is_complete(table));
    json_end(&call->output, '}');
}

/* `gramme restore --replace` asks what a deletion would free. */
static void write_space(struct api_call *call, const struct table *table) {
    struct member_index member;
    if (table_is_changing(table) && space_find_low_member(&call->task, table, &member)) {
        const char *address = core_member(call->task.scheduler->core, member).client_address;
        json_text(&call->output, VIEW("GrammePaused"),
                  FORMAT(call->arena, "waiting for disk space on %", view_of_string(address)));
    }
    if (field_bool(fields_of(call), "GrammeFreedBytes", false)) {
        json_number(&call->output, VIEW("GrammeFreedBytes"), space_freed_by_deletion(&call->task, table));
    }
}

void write_table_description(struct api_call *call, struct view name, const struct table *table, struct view status) {
    struct json *output = &call->output;
    json_begin(output, name, '{');
    write_table_names(call, table);
    json_text(output, VIEW("TableStatus"), status.size > 0 ? status : status_of(call, table));
    write_time(call, VIEW("CreationDateTime"), table->created_ms);
    json_bool(output, VIEW("DeletionProtectionEnabled"), table->is_protected);
    write_definitions(output, table, call->arena);
    write_shared_fields(call, table, table_primary(table), status.size == 0);
    write_indexes(call, table, INDEX_LOCAL, status);
    write_indexes(call, table, INDEX_GLOBAL, status);
    if (!table_is_provisioned(table)) {
        json_as_is(output, VIEW("BillingModeSummary"), VIEW("{\"BillingMode\":\"PAY_PER_REQUEST\"}"));
    }
    if (field_bool(fields_of(call), "GrammeBuckets", false)) {
        json_text(output, VIEW("GrammeLayout"), table_layout(table, call->arena));
    }
    write_space(call, table);
    if (table_is_global(table)) {
        write_replicas(call, table);
    }
    write_stream(call, VIEW("StreamSpecification"), table);
    if (table->origin.source.size > 0) {
        write_restore_summary(call, table);
    }
    if (table->stream.began_ms != 0) {
        json_text(output, VIEW("LatestStreamArn"), stream_arn(call, client_name(table->name), table->stream.began_ms));
        json_text(output, VIEW("LatestStreamLabel"), stream_label(table->stream.began_ms, call->arena));
    }
    json_end(output, '}');
}

/* ---- operations ---- */

void api_describe_table(struct api_call *call) {
    call->sees_all_tables |= field_bool(fields_of(call), "GrammeAllTables", false);
    const struct table *table = call_latest_table(call, field_table_name(fields_of(call)));
    if (table != NULL) {
        write_table_description(call, VIEW("Table"), table, VIEW(""));
    }
}

void api_describe_time_to_live(struct api_call *call) {
    const struct table *table = call_latest_table(call, field_table_name(fields_of(call)));
    if (table != NULL) {
        write_time_to_live(call, table->ttl_attribute, table->ending_ttl);
    }
}

/* Only a cluster with regions needs to decode the definitions. */
static bool is_hidden(struct api_call *call, struct view definition) {
    const struct table *table =
        local_region(call->task.scheduler->core).size > 0 ? table_decode(definition, call->arena) : NULL;
    return table != NULL && call_hides_table(call, table);
}

/* Lists the tables that the user may use. Returns the last of them if another one follows, and otherwise nothing. */
static struct view list_tables(struct api_call *call, struct view after, int64_t limit) {
    struct view last = VIEW("");
    for (struct row_page page = {.total = 1}; page.count < page.total;) {
        const struct result result =
            catalogue_list_or_copy(&call->task, after, BACKUP_PREFIX, LISTED_TABLES_MAX + 1, &page);
        if (!api_check_result(call, &result) || page.count == 0) {
            break;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            after = page.rows[i].name;
            if (!call_has_right(call, (struct dynamodb_right){.category = DYNAMODB_ANY, .table = after}) ||
                is_hidden(call, page.rows[i].value)) {
                continue;
            }
            if (limit-- == 0) {
                return last;
            }
            last = after;
            json_text(&call->output, JSON_NO_NAME, last);
        }
    }
    return VIEW("");
}

/* `gramme cluster region remove` asks with GrammeAllTables for every table, also those that were deleted in the node's
 * region. A user who may not use them all is denied. */
void api_list_tables(struct api_call *call) {
    const struct view after = field_resource_name(fields_of(call), "ExclusiveStartTableName", OPTIONAL);
    const int64_t limit =
        field_integer(fields_of(call), "Limit", OPTIONAL, BETWEEN(1, LISTED_TABLES_MAX), LISTED_TABLES_MAX);
    const bool needs_all = field_bool(fields_of(call), "GrammeAllTables", false);
    if (!call_is_valid(call) || !call_may(call, call->operation->access, needs_all ? VIEW("*") : VIEW(""))) {
        return;
    }
    call->sees_all_tables |= needs_all;
    json_begin(&call->output, VIEW("TableNames"), '[');
    const struct view last = list_tables(call, after, limit);
    json_end(&call->output, ']');
    if (last.size > 0) {
        json_text(&call->output, VIEW("LastEvaluatedTableName"), last);
    }
}

void api_list_tags_of_resource(struct api_call *call) {
    if (field_string(fields_of(call), "NextToken", OPTIONAL, AT_LEAST(0)).size > 0) {
        (void)api_check(call, VIEW("Invalid NextToken: all tags are on the first page"));
    }
    const struct table *table = call_latest_table(call, read_resource_table(call));
    struct named_attribute tag;
    json_begin(&call->output, VIEW("Tags"), '[');
    for (struct reader reader = reader_of(table != NULL ? table->tags.bytes : VIEW(""));
         attribute_next_entry(&reader, &tag);) {
        json_begin(&call->output, JSON_NO_NAME, '{');
        json_text(&call->output, VIEW("Key"), tag.name);
        json_text(&call->output, VIEW("Value"), tag.value.bytes);
        json_end(&call->output, '}');
    }
    json_end(&call->output, ']');
}
