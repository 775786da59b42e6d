/* On-demand backups. The rights for a backup are those for the table that its ARN names. */
#include "dynamodb/operations/backups.h"

#include "dynamodb/operations/operations.h"
#include "global/departures.h"
#include "items/text.h"
#include "tables/recovery/rebuild.h"

enum { ARN_BYTES_MIN = 37, ARN_BYTES_MAX = 1024, LISTED_MAX = 100 };
enum backup_type { BACKUP_USER, BACKUP_SYSTEM, BACKUP_OF_AWS, BACKUP_ANY };

static const char *const type_names[] = {"USER", "SYSTEM", "AWS_BACKUP", "ALL", NULL};

static enum backup_type type_of(const struct table *backup) {
    return backup->backup.expires_ms != 0 ? BACKUP_SYSTEM : BACKUP_USER;
}

/* ---- names ---- */

struct backup_id {
    struct view table_name;
    struct view name; /* in the catalogue */
};

struct view backup_arn(struct api_call *call, struct view table_name, struct view name) {
    return FORMAT(call->arena, "%/backup/%", call_arn_of_name(call, table_name), view_slice(name, 1, name.size - 1));
}

static struct backup_id read_backup_id(struct api_call *call, const char *field, enum presence presence) {
    const struct arn arn =
        call_read_arn(call, field_string(fields_of(call), field, presence, BETWEEN(ARN_BYTES_MIN, ARN_BYTES_MAX)));
    const struct view start = VIEW("/backup/");
    struct backup_id id = {arn.table, BACKUP_PREFIX};
    if (id.table_name.size > 0 && view_starts_with(arn.rest, start)) {
        id.name = FORMAT(call->arena, "%%", BACKUP_PREFIX, view_from(arn.rest, start.size));
    } else if (arn.text.size > 0) {
        (void)api_check(call, FORMAT(call->arena, "Invalid %: %", view_of_string(field), arn.text));
    }
    return id;
}

static struct table *find_backup(struct api_call *call, struct backup_id id) {
    struct table *backup = call_read_definition(call, id.name);
    if (backup == NULL || backup->is_deleting || table_is_remnant(backup) ||
        !view_equal(backup->origin.table_name, id.table_name)) {
        (void)api_fail(call, API_BACKUP_NOT_FOUND,
                       FORMAT(call->arena, "Backup not found: %", backup_arn(call, id.table_name, id.name)));
        return NULL;
    }
    return backup;
}

static struct table *read_backup(struct api_call *call) {
    const struct backup_id id = read_backup_id(call, "BackupArn", REQUIRED);
    return call_is_valid(call) && call_may(call, call->operation->access, id.table_name) &&
                   call_check_backup_arns(call, id.table_name)
               ? find_backup(call, id)
               : NULL;
}

static bool check_backup_is_whole(struct api_call *call, const struct table *backup) {
    if (table_follows_loss(backup)) {
        return api_fail(call, API_BACKUP_IN_USE,
                        VIEW("The backup is being checked after a loss of data; wait until it is AVAILABLE"));
    }
    if (table_has_tag(backup, INCOMPLETE_TAG) && !field_bool(fields_of(call), "GrammeAcceptMissing", false)) {
        return api_fail(call, API_BACKUP_NOT_FOUND,
                        VIEW("The cluster has lost data, and this backup may lack items. Use another backup, or set "
                             "GrammeAcceptMissing to restore what is left of it"));
    }
    return true;
}

struct table *read_available_backup(struct api_call *call, const char *field) {
    const struct backup_id id = read_backup_id(call, field, REQUIRED);
    struct table *backup = call_may_copy(call, id.table_name) ? find_backup(call, id) : NULL;
    if (backup != NULL && !table_is_complete(backup)) {
        (void)api_fail(call, API_BACKUP_IN_USE, VIEW("The backup is being created; wait until it is AVAILABLE"));
        return NULL;
    }
    return backup != NULL && check_backup_is_whole(call, backup) ? backup : NULL;
}

const struct table *backup_source(struct api_call *call, const struct table *backup) {
    const struct table *source = table_decode(backup->backup.definition, call->arena);
    if (source == NULL) {
        (void)api_fail(call, API_INTERNAL, VIEW("This release cannot read the definition of a backup"));
    }
    return source;
}

/* ---- the backups of an original ---- */

/* Every region can read the backups in the shared catalogue. A region that has or had a replica of its own must not
 * take them for that replica's. They belong to the home if the original is no other region's replica. */
static bool is_other_regions_original(const struct api_call *call, const struct table *table, enum departure least) {
    const struct shard *core = call->task.scheduler->core;
    const struct view region = request_region(core, call->request.region);
    const struct table_replica *member = replica_set_listed(&table->replicas, region);
    const bool is_home = !region_exists(core, table->replicas.home) && view_equal(region, catalogue_home(core));
    if (region_of_name(table->name).size > 0 || is_home) {
        return false;
    }
    return member != NULL ? member->region.size > 0
                          : table_departure(core, table, region) >= least && !original_belongs_to(core, table, region);
}

/* The table may have got its replicas after the backup. An export deletes only the backup that it has made. */
static bool check_backup_is_own(struct api_call *call, const struct table *backup) {
    const struct table *source = table_decode(backup->backup.definition, call->arena);
    if (source == NULL || table_is_export(backup) || region_of_name(backup->name).size > 0) {
        return true;
    }
    const struct table *table = table_is_global(source) ? NULL : call_read_definition(call, source->name);
    table = table != NULL && table_identity(table) == table_identity(source) ? table : source;
    if (is_other_regions_original(call, table, DEPARTURE_REMOVED)) {
        return api_check(call, FORMAT(call->arena,
                                      "The backup belongs to another region's replica of %. To delete it, sign the "
                                      "request for %",
                                      source->name, original_owner(call->task.scheduler->core, table)));
    }
    return call_is_valid(call);
}

/* ---- descriptions ---- */

/* A listed definition may not know of the latest loss yet. DynamoDB has no status for a damaged backup. */
static struct view status_of(const struct api_call *call, const struct table *backup) {
    if (backup->is_deleting) {
        return VIEW("DELETED");
    }
    if (!table_is_complete(backup) || table_follows_loss(backup) ||
        table_needs_rebuild(call->task.scheduler->core, backup)) {
        return VIEW("CREATING");
    }
    return table_has_tag(backup, INCOMPLETE_TAG) ? VIEW("INCOMPLETE") : VIEW("AVAILABLE");
}

static void write_details(struct api_call *call, const struct table *backup) {
    struct json *output = &call->output;
    json_text(output, VIEW("BackupArn"), backup_arn(call, backup->origin.table_name, backup->name));
    json_text(output, VIEW("BackupName"), backup->backup.name);
    json_number(output, VIEW("BackupSizeBytes"), backup->backup.bytes);
    json_text(output, VIEW("BackupStatus"), status_of(call, backup));
    json_text(output, VIEW("BackupType"), view_of_string(type_names[type_of(backup)]));
    write_time(call, VIEW("BackupCreationDateTime"), backup->created_ms);
    if (backup->backup.expires_ms != 0) {
        write_time(call, VIEW("BackupExpiryDateTime"), backup->backup.expires_ms);
    }
}

/* The counts are those of the backup, so they show its progress. */
static void write_description(struct api_call *call, const struct table *backup) {
    struct json *output = &call->output;
    const struct table *source = backup_source(call, backup);
    if (source == NULL) {
        return;
    }
    struct table measured = *backup;
    measured.echoed = source->echoed;
    json_begin(output, VIEW("BackupDescription"), '{');
    json_begin(output, VIEW("BackupDetails"), '{');
    write_details(call, backup);
    json_end(output, '}');
    json_begin(output, VIEW("SourceTableDetails"), '{');
    write_table_names(call, source);
    write_time(call, VIEW("TableCreationDateTime"), source->created_ms);
    write_shared_fields(call, &measured, table_primary(&measured), true);
    json_text(output, VIEW("BillingMode"),
              view_of_string(billing_names[table_is_provisioned(source) ? BILLING_PROVISIONED : BILLING_BY_REQUEST]));
    json_end(output, '}');
    json_begin(output, VIEW("SourceTableFeatureDetails"), '{');
    write_table_features(call, source);
    json_end(output, '}');
    json_end(output, '}');
}

/* ---- operations ---- */

/* `gramme export` holds its backup by a lease, so that a killed export leaves nothing behind. Returns 0 without one. */
static uint64_t read_lease_end_ms(struct api_call *call) {
    enum { LEASE_S_MAX = 3600 };
    const int64_t seconds = field_integer(fields_of(call), "GrammeLeaseSeconds", OPTIONAL, BETWEEN(1, LEASE_S_MAX), 0);
    return seconds > 0 ? core_plausible_wall(call->task.scheduler->core).ms + (uint64_t)seconds * 1000 : 0;
}

/* `gramme export` uses the fields that DynamoDB lacks. */
void api_create_backup(struct api_call *call) {
    const struct fields fields = fields_of(call);
    const struct view table_name = field_table_name(fields);
    const struct view name = field_resource_name(fields, "BackupName", REQUIRED);
    const int64_t days = field_integer(fields, "GrammeKeepDays", OPTIONAL, BETWEEN(1, RECOVERY_DAYS_MAX), 0);
    const uint64_t lease_end_ms = read_lease_end_ms(call);
    if (!call_is_valid(call) || !call_may(call, API_ADMINISTERS, table_name)) {
        return;
    }
    for (struct table *source;
         (source = call_source_at(call, table_name, call->request.region, "GrammeDateTime")) != NULL;) {
        const uint64_t time_us =
            field_is_present(fields, "GrammeDateTime") ? read_restore_time(call, "GrammeDateTime", source) : 0;
        struct table *backup = snapshot_new_backup(&call->task, source, name, time_us, (uint32_t)days);
        if (lease_end_ms != 0 && table_is_export(backup)) {
            backup->backup.expires_ms = lease_end_ms;
        }
        if (call_begin_snapshot(call, backup, source)) {
            json_begin(&call->output, VIEW("BackupDetails"), '{');
            write_details(call, backup);
            json_end(&call->output, '}');
            return;
        }
    }
}

/* Returns false if the backup has changed meanwhile, or the call has failed. */
static bool renew_lease(struct api_call *call, struct table *backup, uint64_t end_ms) {
    if (!table_is_export(backup) || end_ms <= backup->backup.expires_ms) {
        return true;
    }
    const struct view before = table_encode(backup, call->arena);
    backup->backup.expires_ms = end_ms;
    const struct result result =
        catalogue_swap(&call->tables->catalogue, &call->task, backup->name, before, table_encode(backup, call->arena));
    return call_check_swap(call, &result);
}

void api_describe_backup(struct api_call *call) {
    const uint64_t lease_end_ms = read_lease_end_ms(call);
    for (struct table *backup; (backup = read_backup(call)) != NULL;) {
        if (renew_lease(call, backup, lease_end_ms)) {
            write_description(call, backup);
            return;
        }
    }
}

/* Unlike in DynamoDB, this also cancels a backup that is being created, which may be waiting for free space. */
void api_delete_backup(struct api_call *call) {
    for (struct table *backup; (backup = read_backup(call)) != NULL && check_backup_is_own(call, backup);) {
        if (backup->snapshot_count > 0) {
            (void)api_fail(call, API_BACKUP_IN_USE, VIEW("A table is being restored from the backup"));
            return;
        }
        const struct view before = table_encode(backup, call->arena);
        backup->is_deleting = true;
        const struct result result = catalogue_swap(&call->tables->catalogue, &call->task, backup->name, before,
                                                    table_encode(backup, call->arena));
        call_log_change(call, AUDIT_TABLE_CHANGED, backup->origin.table_name, result.outcome);
        if (call_check_swap(call, &result)) {
            write_description(call, backup);
            tables_start_change(call->tables, backup->name);
            return;
        }
    }
}

struct backup_filter {
    struct view table_name; /* empty: any */
    enum backup_type type;
    uint64_t first_us;
    uint64_t end_us;
};

static bool is_listed(const struct table *backup, const struct backup_filter *filter) {
    return !backup->is_deleting && !table_is_remnant(backup) &&
           (filter->type == BACKUP_ANY || filter->type == type_of(backup)) &&
           (filter->table_name.size == 0 || view_equal(filter->table_name, backup->origin.table_name)) &&
           backup->created_ms * US_PER_MS >= filter->first_us && backup->created_ms * US_PER_MS < filter->end_us;
}

static bool may_use_backup(const struct api_call *call, const struct table *backup) {
    const struct view table = backup->origin.table_name;
    return call_could(call, VIEW("ListBackups"), API_READS, table) ||
           call_could(call, VIEW("DescribeBackup"), API_READS, table) ||
           call_could(call, VIEW("Scan"), API_READS, table) ||
           call_could(call, VIEW("DeleteBackup"), API_ADMINISTERS, table);
}

/* A page that is cut short hides any later rows of the other one. */
static struct row_page merge_pages(struct row_page a, struct row_page b, struct arena *arena) {
    struct row *rows = ARENA_ARRAY(arena, struct row, (size_t)a.count + b.count);
    struct row_page merged = {.total = a.total + b.total, .rows = rows};
    while ((a.count > 0 || a.total == 0) && (b.count > 0 || b.total == 0) && a.count + b.count > 0) {
        struct row_page *next = b.count == 0 || (a.count > 0 && view_compare(a.rows->name, b.rows->name) < 0) ? &a : &b;
        rows[merged.count++] = *next->rows++;
        next->count--;
        next->total--;
    }
    return merged;
}

bool read_backups_in(struct api_call *call, struct view region, struct view after, struct row_page *ret_page) {
    const struct shard *core = call->task.scheduler->core;
    struct row_page regional = {0};
    bool is_used = false;
    struct result result = catalogue_list_or_copy(&call->task, after, CATALOGUE_END, LISTED_MAX, ret_page);
    if (result.outcome == OUTCOME_DONE && region_is_reachable(core, region)) {
        result = catalogue_is_used(&call->task, region, &is_used);
    }
    if (is_used) {
        result = catalogue_list(&call->task, region, after, CATALOGUE_END, LISTED_MAX, true, &regional);
        *ret_page = merge_pages(*ret_page, regional, call->arena);
    }
    return api_check_result(call, &result);
}

/* As in DynamoDB, the backups of a replica are listed only in its region. */
static bool read_backups_after(struct api_call *call, struct view after, struct row_page *ret_page) {
    const struct view region = request_region(call->task.scheduler->core, call->request.region);
    return read_backups_in(call, arena_copy(call->arena, region), after, ret_page);
}

/* The backups are in the order of their times, so this finds the first table that was deleted after the time. */
struct table *find_kept_history(struct api_call *call, struct view table_name, uint64_t time_us) {
    struct row_page page = {.total = 1};
    for (struct view after = BACKUP_PREFIX; page.count < page.total; after = page.rows[page.count - 1].name) {
        if (!read_backups_after(call, after, &page) || page.count == 0) {
            return NULL;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            const struct table *backup = table_decode(page.rows[i].value, call->arena);
            if (backup != NULL && !backup->is_deleting && backup->recovery_days > 0 &&
                view_equal(backup->origin.table_name, table_name) && time_us <= backup->origin.time_us) {
                return find_backup(call, (struct backup_id){table_name, backup->name});
            }
        }
    }
    return NULL;
}

/* Returns the last backup that it has listed, if more may follow. */
static const struct table *list_backups(struct api_call *call, const struct backup_filter *filter, struct view after,
                                        int64_t limit) {
    for (bool goes_on = true; goes_on;) {
        struct row_page page;
        const bool is_read = read_backups_after(call, after, &page);
        goes_on = is_read && page.count > 0 && page.count < page.total;
        for (uint32_t i = 0; is_read && i < page.count; i++) {
            const struct table *backup = table_decode(page.rows[i].value, call->arena);
            const bool is_shown = backup != NULL && is_listed(backup, filter) && may_use_backup(call, backup);
            const struct table *source = is_shown ? backup_source(call, backup) : NULL;
            after = page.rows[i].name;
            if (source == NULL || is_other_regions_original(call, source, DEPARTURE_DELETED)) {
                continue;
            }
            json_begin(&call->output, JSON_NO_NAME, '{');
            write_table_names(call, source);
            write_details(call, backup);
            json_end(&call->output, '}');
            if (--limit == 0) {
                return i + 1 < page.total ? backup : NULL;
            }
        }
    }
    return NULL;
}

void api_list_backups(struct api_call *call) {
    const struct fields fields = fields_of(call);
    const int type = field_choice(fields, "BackupType", OPTIONAL, type_names);
    const int64_t limit = field_integer(fields, "Limit", OPTIONAL, BETWEEN(1, LISTED_MAX), LISTED_MAX);
    const struct backup_id after = read_backup_id(call, "ExclusiveStartBackupArn", OPTIONAL);
    struct backup_filter filter = {.type = type < 0 ? BACKUP_USER : (enum backup_type)type};
    filter.table_name = field_is_present(fields, "TableName") ? field_table_name(fields) : VIEW("");
    filter.first_us = field_time_us(fields, "TimeRangeLowerBound", 0);
    filter.end_us = field_time_us(fields, "TimeRangeUpperBound", UINT64_MAX);
    if (!call_is_valid(call) || !call_may(call, API_READS, VIEW("")) ||
        !call_check_backup_arns(call, filter.table_name)) {
        return;
    }
    json_begin(&call->output, VIEW("BackupSummaries"), '[');
    const struct table *last = list_backups(call, &filter, after.name, limit);
    json_end(&call->output, ']');
    if (last != NULL) {
        json_text(&call->output, VIEW("LastEvaluatedBackupArn"), backup_arn(call, last->origin.table_name, last->name));
    }
}
