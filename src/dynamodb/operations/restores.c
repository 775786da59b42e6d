/* Point-in-time recovery, and the two operations that restore a table. */
#include "base/text/time_text.h"
#include "dynamodb/operations/backups.h"
#include "dynamodb/operations/operations.h"
#include "items/text.h"
#include "tables/growth/growth.h"
#include "tables/recovery/rebuild.h"

/* Some SDKs drop the fraction of a second. A time that is this close to the recovery period counts as its edge. */
enum { TOLERANCE_US = 1000 * 1000 };

/* ---- the recovery period ---- */

static uint64_t rounded_up_ms(uint64_t time_us) {
    return (time_us + US_PER_MS - 1) / US_PER_MS;
}

static struct history_span read_period(struct api_call *call, const struct table *table) {
    struct history_span span = {0};
    const struct result result = snapshot_read_span(&call->task, table, &span);
    const uint64_t now_us = core_plausible_wall(call->task.scheduler->core).ms * US_PER_MS;
    const uint64_t period_us = table->recovery_days * MS_PER_DAY * US_PER_MS;
    if (api_check_result(call, &result) && span.earliest_us + period_us < now_us) {
        span.earliest_us = now_us - period_us;
    }
    return span;
}

/* The table is NULL after an error, for which these operations have names of their own. */
static void describe_recovery(struct api_call *call, const struct table *table) {
    struct json *output = &call->output;
    const bool is_enabled = table != NULL && table->recovery_days > 0;
    json_begin(output, VIEW("ContinuousBackupsDescription"), '{');
    json_text(output, VIEW("ContinuousBackupsStatus"), VIEW("ENABLED"));
    json_begin(output, VIEW("PointInTimeRecoveryDescription"), '{');
    json_text(output, VIEW("PointInTimeRecoveryStatus"), is_enabled ? VIEW("ENABLED") : VIEW("DISABLED"));
    if (is_enabled) {
        const struct history_span span = read_period(call, table);
        json_number(output, VIEW("RecoveryPeriodInDays"), table->recovery_days);
        write_time(call, VIEW("EarliestRestorableDateTime"), rounded_up_ms(span.earliest_us));
        write_time(call, VIEW("LatestRestorableDateTime"), rounded_up_ms(span.latest_us));
    }
    json_end(output, '}');
    json_end(output, '}');
    if (call->attempt.error == API_NOT_FOUND) {
        call->attempt.error = API_TABLE_NOT_FOUND;
    } else if (call->attempt.error == API_IN_USE) {
        call->attempt.error = API_BACKUPS_UNAVAILABLE;
    }
}

void api_describe_continuous_backups(struct api_call *call) {
    describe_recovery(call, call_latest_table(call, field_table_name(fields_of(call))));
}

static void edit_recovery(struct api_call *call, struct table *table) {
    const struct fields recovery = field_object(fields_of(call), "PointInTimeRecoverySpecification", REQUIRED);
    (void)field_of_kind(recovery, "PointInTimeRecoveryEnabled", REQUIRED, JSON_IS_BOOL);
    const int64_t period =
        field_integer(recovery, "RecoveryPeriodInDays", OPTIONAL, BETWEEN(1, RECOVERY_DAYS_MAX), RECOVERY_DAYS_MAX);
    const uint32_t days = field_bool(recovery, "PointInTimeRecoveryEnabled", false) ? (uint32_t)period : 0;
    if (days > 0 && table_is_global(table) && !table_own_replica(table)->has_served) {
        (void)api_fail(call, API_IN_USE, VIEW("The replica is being filled; wait until it is ACTIVE"));
    }
    if (table->recovery_days > 0 || days > 0) {
        table->recovery_days = days;
        history_note_change(table);
    }
}

void api_update_continuous_backups(struct api_call *call) {
    describe_recovery(call, change_table(call, field_table_name(fields_of(call)), edit_recovery));
}

uint64_t read_restore_time(struct api_call *call, const char *field, const struct table *source) {
    const uint64_t time_us = field_time_us(fields_of(call), field, 0);
    if (source->recovery_days == 0) {
        (void)api_fail(
            call, API_RECOVERY_UNAVAILABLE,
            FORMAT(call->arena, "Point in time recovery is not enabled for table '%'", client_name(source->name)));
    }
    if (!call_is_valid(call) || !field_is_present(fields_of(call), field)) {
        return 0;
    }
    const struct result result = tables_publish_schema(&call->task, source); /* each bucket stores a new gap */
    if (!api_check_result(call, &result)) {
        return 0;
    }
    const struct history_span span = read_period(call, source);
    /* The tolerance counts from the clock, because the history's time is far ahead of a clock that was set back. */
    const uint64_t now_us = core_plausible_wall(call->task.scheduler->core).ms * US_PER_MS;
    const bool is_too_late = time_us > rounded_up_ms(span.latest_us) * US_PER_MS && time_us > now_us + TOLERANCE_US;
    if (time_us + TOLERANCE_US < span.earliest_us || is_too_late) {
        (void)api_fail(call, API_INVALID_RESTORE_TIME,
                       FORMAT(call->arena, "The time must be between % and %, the table's recovery period",
                              view_of_string(time_text_of_ms(rounded_up_ms(span.earliest_us)).text),
                              view_of_string(time_text_of_ms(rounded_up_ms(span.latest_us)).text)));
    }
    if (time_us > span.gap.from_us && time_us < span.gap.until_us) {
        const uint64_t from_us = span.gap.from_us > span.earliest_us ? span.gap.from_us : span.earliest_us;
        (void)api_fail(call, API_INVALID_RESTORE_TIME,
                       FORMAT(call->arena,
                              "The clocks were set back or data was lost, so times between % and % cannot be "
                              "restored; use another time, or the latest state",
                              view_of_string(time_text_of_ms(from_us / US_PER_MS).text),
                              view_of_string(time_text_of_ms(rounded_up_ms(span.gap.until_us)).text)));
    }
    return time_us < span.earliest_us ? span.earliest_us : time_us > span.latest_us ? span.latest_us : time_us;
}

/* ---- beginning a snapshot ---- */

bool call_may_copy(struct api_call *call, struct view table) {
    return call_is_valid(call) &&
           call_require_right(
               call, (struct dynamodb_right){.operation = VIEW("Scan"), .category = DYNAMODB_READ, .table = table});
}

struct table *call_source_at(struct api_call *call, struct view name, struct view region, const char *time_field) {
    struct table *table = call_read_replica(call, name, region);
    const uint64_t time_us = field_time_us(fields_of(call), time_field, 0);
    if (call_is_valid(call) && time_us != 0 && (table == NULL || time_us < table->created_ms * US_PER_MS)) {
        struct table *backup = find_kept_history(call, name, time_us);
        table = backup != NULL ? backup : table;
    }
    if (table == NULL) {
        (void)api_fail(call, API_TABLE_NOT_FOUND, FORMAT(call->arena, "Table not found: %", name));
    } else if (table->is_deleting || !table_is_complete(table)) {
        (void)api_fail(call, API_TABLE_IN_USE, FORMAT(call->arena, "Table is being created or deleted: %", name));
    } else if (!route_addresses(call->task.scheduler->core, table, region) ||
               (table_is_global(table) && table_own_replica(table)->phase != REPLICA_ACTIVE && time_us == 0)) {
        (void)api_fail(call, API_TABLE_IN_USE,
                       FORMAT(call->arena, "The replica of % in this region may lack items until it is ACTIVE", name));
    }
    return call_is_valid(call) ? table : NULL;
}

static bool check_name_is_free(struct api_call *call, struct view name) {
    const struct table *table = call_read_definition(call, name);
    if (table != NULL) {
        (void)api_fail(call, table->is_deleting || !table_is_complete(table) ? API_TABLE_IN_USE : API_TABLE_EXISTS,
                       name_taken_message(call, name, table));
    }
    return call_is_valid(call);
}

/* The snapshot exists by now, so no error may say that nothing was done. */
static void await_fixed_time(struct api_call *call, struct table *table) {
    enum { ATTEMPTS = 8 };
    struct table *latest = table;
    struct result result = {.outcome = OUTCOME_DONE};
    for (int i = 0; i < ATTEMPTS && latest != NULL && latest->origin.stage == SNAPSHOT_PLANNED; i++) {
        result = snapshot_advance(call->tables, &call->task, latest);
        if (result.outcome != OUTCOME_UNCHANGED) {
            break;
        }
        latest = NULL;
        result = catalogue_read(&call->tables->catalogue, &call->task, table->name, &latest);
    }
    if (result.reason == REASON_DISK_FULL && snapshot_discard(call->tables, &call->task, table->name) == OUTCOME_DONE) {
        (void)api_check_result(call, &result);
    } else if (result.outcome != OUTCOME_DONE || latest == NULL || latest->origin.stage == SNAPSHOT_PLANNED) {
        (void)api_check_result(call, &(struct result){.outcome = OUTCOME_INDOUBT});
    } else if (latest->is_deleting) {
        (void)api_fail(call, API_INVALID_RESTORE_TIME, VIEW("The time has just left the table's recovery period"));
    } else {
        *table = *latest;
    }
}

/* Reading the period finds an unreachable bucket, so that an SDK's retries do not each leave a snapshot behind. */
static bool check_source(struct api_call *call, const struct table *source) {
    if (table_follows_loss(source) || table_needs_rebuild(call->task.scheduler->core, source)) {
        return api_fail(call, API_TABLE_IN_USE, VIEW("The source is being rebuilt after a loss of data; retry later"));
    }
    (void)read_period(call, source);
    return call_is_valid(call);
}

bool call_begin_snapshot(struct api_call *call, struct table *table, struct table *source) {
    if (!check_name_is_free(call, table->name) || !check_source(call, source) ||
        !call_admit_copy(call, table, source)) {
        return false;
    }
    const struct result result = snapshot_begin(call->tables, &call->task, table, source);
    call_log_change(call, table_is_backup(table) ? AUDIT_TABLE_CHANGED : AUDIT_TABLE_CREATED,
                    table_is_backup(table) ? table->origin.table_name : table->name, result.outcome);
    if (!call_check_swap(call, &result)) {
        return false;
    }
    await_fixed_time(call, table);
    tables_start_change(call->tables, table->name);
    return call_is_valid(call);
}

/* ---- the definition of a restored table ---- */

/* The region that SourceTableArn names, if the cluster has it and the request is signed for another. */
static struct view read_source_region(struct api_call *call) {
    const struct view region = arn_parse(field_string(fields_of(call), "SourceTableArn", OPTIONAL, AT_LEAST(0))).region;
    return region_exists(call->task.scheduler->core, region) && !view_equal(region, call_region(call)) ? region
                                                                                                       : VIEW("");
}

/* The overrides, under the names that CreateTable has for them. */
static struct fields read_overrides(struct api_call *call) {
    static const struct {
        const char *name;
        const char *usual_name;
        enum json_kind kind;
    } overrides[] = {{"BillingModeOverride", "BillingMode", JSON_IS_STRING},
                     {"GlobalSecondaryIndexOverride", "GlobalSecondaryIndexes", JSON_IS_LIST},
                     {"LocalSecondaryIndexOverride", "LocalSecondaryIndexes", JSON_IS_LIST},
                     {"ProvisionedThroughputOverride", "ProvisionedThroughput", JSON_IS_OBJECT},
                     {"OnDemandThroughputOverride", "OnDemandThroughput", JSON_IS_OBJECT},
                     {"SSESpecificationOverride", "SSESpecification", JSON_IS_OBJECT},
                     {"VectorIndexOverride", "VectorIndexes", JSON_IS_LIST}};
    struct json_value *object = ARENA_ARRAY(call->arena, struct json_value, 1);
    *object = (struct json_value){.kind = JSON_IS_OBJECT};
    for (size_t i = 0; i < sizeof(overrides) / sizeof(overrides[0]); i++) {
        const struct json_value *given = field_of_kind(fields_of(call), overrides[i].name, OPTIONAL, overrides[i].kind);
        if (given != NULL) {
            struct json_value *field = ARENA_ARRAY(call->arena, struct json_value, 1);
            *field = *given;
            field->name = view_of_string(overrides[i].usual_name);
            field->next = object->first;
            object->first = field;
        }
    }
    return (struct fields){call, object, VIEW("")};
}

/* An override replaces all indexes of its kind, and may be empty. */
static void add_indexes(struct fields overrides, enum index_kind kind, const struct table *model, struct table *table) {
    struct api_call *call = overrides.call;
    const struct json_value *list = json_value_field(
        overrides.object, kind == INDEX_LOCAL ? VIEW("LocalSecondaryIndexes") : VIEW("GlobalSecondaryIndexes"));
    for (uint32_t i = 1; i < model->index_count; i++) {
        struct table_index index = model->indexes[i];
        if (index.kind == kind && list != NULL) {
            forget_capacity_settings(table, &index, call->arena);
        } else if (index.kind == kind && index.deleted_in == 0) {
            index.id = kind == INDEX_LOCAL ? table->index_count : new_index_id(call);
            index.added_in = index.previous_id = 0;
            if (table_is_provisioned(table) != table_is_provisioned(model)) {
                index.throughput = table_primary(table)->throughput;
            }
            table->indexes[table->index_count++] = index;
        }
    }
    if (list != NULL && list->count > 0) {
        read_indexes(overrides, kind, definitions_of_table(model, call->arena), table);
    }
}

/* The table gets the indexes and settings of `model`. Returns whether the call is finished. */
static bool restore(struct api_call *call, struct view name, struct table *source, const struct table *model,
                    uint64_t time_us) {
    const struct fields overrides = read_overrides(call);
    struct table *table = snapshot_new(&call->task, source, name, time_us);
    const int billing = field_choice(overrides, "BillingMode", OPTIONAL, billing_names);
    if (field_is_present(overrides, "ProvisionedThroughput") ||
        billing == (table_is_provisioned(model) ? BILLING_BY_REQUEST : BILLING_PROVISIONED)) {
        read_billing(overrides, table);
    }
    table->origin.region = read_source_region(call);
    table->echoed = model->echoed;
    growth_inherit_stop(table, model, call->arena);
    (void)read_settings(overrides, table);
    add_indexes(overrides, INDEX_LOCAL, model, table);
    const uint32_t first_global = table->index_count;
    add_indexes(overrides, INDEX_GLOBAL, model, table);
    for (uint32_t i = first_global; i < table->index_count; i++) {
        table->indexes[i].added_in = table->version;
        table->indexes[i].splits = table_primary(table)->splits;
    }
    if (!call_begin_snapshot(call, table, source)) {
        return !call_is_valid(call);
    }
    write_table_description(call, VIEW("TableDescription"), table, VIEW("CREATING"));
    return true;
}

/* ---- the two restores ---- */

static struct view read_target_name(struct api_call *call) {
    const struct view name = field_resource_name(fields_of(call), "TargetTableName", REQUIRED);
    if (call_is_valid(call)) {
        (void)call_may(call, API_ADMINISTERS, name);
    }
    return name;
}

static struct view read_source_name(struct api_call *call) {
    const struct fields fields = fields_of(call);
    const struct view name = field_resource_name(fields, "SourceTableName", OPTIONAL);
    const struct view arn = field_string(fields, "SourceTableArn", OPTIONAL, AT_LEAST(1));
    if ((name.size > 0) == (arn.size > 0)) {
        (void)api_check(call, VIEW(INVALID_PARAMETER "Specify either SourceTableName or SourceTableArn"));
    }
    const struct view source = arn.size > 0 ? table_name_checked(fields, "SourceTableArn", arn) : name;
    call->attempt.arn_count = 0; /* the source may be another region's replica */
    return source;
}

void api_restore_table_to_point_in_time(struct api_call *call) {
    const struct fields fields = fields_of(call);
    const struct view source_name = read_source_name(call);
    const struct view other_region = read_source_region(call);
    const struct view region = other_region.size > 0 ? other_region : call->request.region;
    const struct view name = read_target_name(call);
    if (field_bool(fields, "UseLatestRestorableTime", false) == field_is_present(fields, "RestoreDateTime")) {
        (void)api_check(call, VIEW(INVALID_PARAMETER "Specify either RestoreDateTime or UseLatestRestorableTime"));
    }
    for (bool is_finished = !call_may_copy(call, source_name); !is_finished;) {
        struct table *source = call_source_at(call, source_name, region, "RestoreDateTime");
        const struct table *model = source != NULL && table_is_backup(source) ? backup_source(call, source) : source;
        is_finished =
            model == NULL || restore(call, name, source, model, read_restore_time(call, "RestoreDateTime", source));
    }
}

void api_restore_table_from_backup(struct api_call *call) {
    const struct view name = read_target_name(call);
    for (bool is_finished = false; !is_finished;) {
        struct table *backup = read_available_backup(call, "BackupArn");
        const struct table *model = backup != NULL ? backup_source(call, backup) : NULL;
        is_finished = model == NULL || restore(call, name, backup, model, 0);
    }
}
