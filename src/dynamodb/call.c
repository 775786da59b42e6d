#include "dynamodb/call.h"

#include "global/departures.h"
#include "items/text.h"
#include "tables/space.h"
#include "tables/growth/growth.h"

#define OF_DYNAMODB "com.amazonaws.dynamodb.v20120810#"

static const struct {
    const char *type;
    int status;
} errors[API_ERRORS] = {
    [API_SERIALIZATION] = {"com.amazon.coral.service#SerializationException", 400},
    [API_VALIDATION] = {"com.amazon.coral.validate#ValidationException", 400},
    [API_UNKNOWN_OPERATION] = {"com.amazon.coral.service#UnknownOperationException", 400},
    [API_ACCESS_DENIED] = {"com.amazon.coral.service#AccessDeniedException", 400},
    [API_NOT_FOUND] = {OF_DYNAMODB "ResourceNotFoundException", 400},
    [API_TABLE_NOT_FOUND] = {OF_DYNAMODB "TableNotFoundException", 400},
    [API_BACKUP_NOT_FOUND] = {OF_DYNAMODB "BackupNotFoundException", 400},
    [API_EXPORT_NOT_FOUND] = {OF_DYNAMODB "ExportNotFoundException", 400},
    [API_IMPORT_NOT_FOUND] = {OF_DYNAMODB "ImportNotFoundException", 400},
    [API_GLOBAL_TABLE_NOT_FOUND] = {OF_DYNAMODB "GlobalTableNotFoundException", 400},
    [API_POLICY_NOT_FOUND] = {OF_DYNAMODB "PolicyNotFoundException", 400},
    [API_IN_USE] = {OF_DYNAMODB "ResourceInUseException", 400},
    [API_TABLE_EXISTS] = {OF_DYNAMODB "TableAlreadyExistsException", 400},
    [API_TABLE_IN_USE] = {OF_DYNAMODB "TableInUseException", 400},
    [API_BACKUP_IN_USE] = {OF_DYNAMODB "BackupInUseException", 400},
    [API_BACKUPS_UNAVAILABLE] = {OF_DYNAMODB "ContinuousBackupsUnavailableException", 400},
    [API_RECOVERY_UNAVAILABLE] = {OF_DYNAMODB "PointInTimeRecoveryUnavailableException", 400},
    [API_INVALID_RESTORE_TIME] = {OF_DYNAMODB "InvalidRestoreTimeException", 400},
    [API_LIMIT_EXCEEDED] = {OF_DYNAMODB "LimitExceededException", 400},
    [API_CONDITION_FAILED] = {OF_DYNAMODB "ConditionalCheckFailedException", 400},
    [API_DUPLICATE_ITEM] = {OF_DYNAMODB "DuplicateItemException", 400},
    [API_CANCELLED] = {OF_DYNAMODB "TransactionCanceledException", 400},
    [API_TOKEN_MISMATCH] = {OF_DYNAMODB "IdempotentParameterMismatchException", 400},
    [API_EXPIRED_ITERATOR] = {OF_DYNAMODB "ExpiredIteratorException", 400},
    [API_TRIMMED_DATA] = {OF_DYNAMODB "TrimmedDataAccessException", 400},
    [API_THROUGHPUT_EXCEEDED] = {OF_DYNAMODB "ProvisionedThroughputExceededException", 400},
    [API_THROTTLED] = {"com.amazon.coral.availability#ThrottlingException", 400},
    [API_INTERNAL] = {OF_DYNAMODB "InternalServerError", 500},
    [API_UNAVAILABLE] = {"com.amazon.coral.availability#ServiceUnavailableException", 503},
};

/* ---- errors ---- */

bool api_fail(struct api_call *call, enum api_error error, struct view message) {
    if (call->attempt.error == API_NO_ERROR) {
        call->attempt.error = error;
        call->attempt.message = message;
    }
    return false;
}

bool api_check(struct api_call *call, struct view problem) {
    return problem.size > 0 ? api_fail(call, API_VALIDATION, problem) : call->attempt.error == API_NO_ERROR;
}

/* The core's messages begin with a Redis error code such as BUSY, which means nothing to a DynamoDB client. */
static struct view message_of(const struct result *result, struct view otherwise) {
    const struct view detail = result->detail;
    size_t size = 0;
    while (size < detail.size && detail.data[size] >= 'A' && detail.data[size] <= 'Z') {
        size++;
    }
    if (size > 1 && size < detail.size && detail.data[size] == ' ') {
        return view_of(detail.data + size + 1, detail.size - size - 1);
    }
    return detail.size > 0 ? detail : otherwise;
}

bool api_check_result(struct api_call *call, const struct result *result) {
    switch (result->outcome) {
    case OUTCOME_DONE:
        return true;
    case OUTCOME_UNCHANGED:
        return api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE));
    case OUTCOME_INDOUBT:
        return api_fail(call, API_INTERNAL,
                        VIEW("A node failed during the request, which may or may not have taken effect"));
    case OUTCOME_NOREPLICAS:
    case OUTCOME_NOQUORUM:
        return api_fail(call, API_UNAVAILABLE,
                        message_of(result, VIEW("Too few replicas are reachable; nothing was done")));
    default:
        break;
    }
    if (reason_is_limit(result->reason)) {
        return api_fail(call, API_VALIDATION, message_of(result, VIEW("The request is too large")));
    }
    const bool lasts = result->reason == REASON_DISK_FULL || result->reason == REASON_STORE_FAILED;
    return api_fail(call, lasts ? API_INTERNAL : API_THROTTLED,
                    message_of(result, VIEW("The node could not take the request; nothing was done")));
}

bool call_is_valid(struct api_call *call) {
    struct call_attempt *attempt = &call->attempt;
    if (attempt->violation_count > 0 && attempt->error != API_SERIALIZATION) {
        attempt->error = API_VALIDATION;
        attempt->message = FORMAT(call->arena, "% validation error% detected: %",
                                  text_of_integer(call->arena, (int64_t)attempt->violation_count),
                                  attempt->violation_count > 1 ? VIEW("s") : VIEW(""), attempt->violations[0]);
        for (size_t i = 1; i < attempt->violation_count; i++) {
            attempt->message = FORMAT(call->arena, "%; %", attempt->message, attempt->violations[i]);
        }
    }
    attempt->violation_count = 0;
    return attempt->error == API_NO_ERROR;
}

void service_write_error(struct buffer *json, struct view type, struct view message) {
    struct json writer = {.output = json};
    json_begin(&writer, JSON_NO_NAME, '{');
    json_text(&writer, VIEW("__type"), type);
    json_text(&writer, VIEW("message"), message);
    json_end(&writer, '}');
}

/* Some SDKs read "message" and others "Message", depending on how the API's model spells it for that error. */
int call_write_error(struct api_call *call) {
    const struct call_attempt *attempt = &call->attempt;
    const bool is_capitalized =
        attempt->error == API_CANCELLED || attempt->error == API_TOKEN_MISMATCH || attempt->error == API_ACCESS_DENIED;
    struct json writer = {.output = &call->reply};
    buffer_clear(&call->reply);
    json_begin(&writer, JSON_NO_NAME, '{');
    json_text(&writer, VIEW("__type"), view_of_string(errors[attempt->error].type));
    json_text(&writer, is_capitalized ? VIEW("Message") : VIEW("message"), attempt->message);
    if (attempt->error_fields.size > 0) {
        json_as_is(&writer, JSON_NO_NAME, attempt->error_fields);
    }
    json_end(&writer, '}');
    return errors[attempt->error].status;
}

/* ---- tables ---- */

struct view call_name_table(struct api_call *call, struct view name) {
    enum { NAMED_TABLES_MAX = 100 }; /* no valid request has more */
    const size_t count = call->named_table_count;
    bool is_new = name.size > 0 && count < NAMED_TABLES_MAX;
    for (size_t i = 0; is_new && i < count; i++) {
        is_new = !view_equal(call->named_tables[i].name, name);
    }
    if (is_new) {
        call->named_tables = arena_grow(call->arena, call->named_tables, count, sizeof(*call->named_tables));
        call->named_tables[call->named_table_count++] = (struct named_table){.name = name};
    }
    return name;
}

bool call_has_right(const struct api_call *call, struct dynamodb_right right) {
    right.operation = right.operation.size > 0 ? right.operation : view_of_string(call->operation->name);
    return call->caller.may != NULL && call->caller.may(call->caller.self, &right);
}

bool call_require_right(struct api_call *call, struct dynamodb_right right) {
    (void)call_name_table(call, right.table);
    if (call_has_right(call, right)) {
        return true;
    }
    struct view denied = right.equivalent;
    right.equivalent = VIEW("");
    if (!call_has_right(call, right)) {
        denied = right.action.size > 0      ? right.action
                 : right.operation.size > 0 ? right.operation
                                            : view_of_string(call->operation->name);
    }
    return api_fail(call, API_ACCESS_DENIED,
                    FORMAT(call->arena, "The user is not authorized to perform: dynamodb:% on resource: %", denied,
                           call_arn_of_name(call, right.table.size > 0 ? right.table : VIEW("*"))));
}

static struct dynamodb_right right_of(enum api_access access, struct view table) {
    static const enum dynamodb_category categories[] = {
        [API_READS] = DYNAMODB_READ, [API_WRITES] = DYNAMODB_WRITE, [API_ADMINISTERS] = DYNAMODB_ADMIN};
    return (struct dynamodb_right){.category = categories[access], .table = table};
}

bool call_may(struct api_call *call, enum api_access access, struct view table) {
    return call_require_right(call, right_of(access, table));
}

bool call_could(const struct api_call *call, struct view operation, enum api_access access, struct view table) {
    struct dynamodb_right right = right_of(access, table);
    right.operation = operation;
    return call_has_right(call, right);
}

struct route call_route(struct api_call *call) {
    return (struct route){.tables = call->tables,
                          .task = &call->task,
                          .signed_region = call->request.region,
                          .ignores_departures = call->sees_all_tables,
                          .trusts_cache = !call->distrusts_cache,
                          .may_use_copy = call->operation->access == API_READS && !call->distrusts_cache};
}

/* A replica can be removed at any time, and the region's own copy of the catalogue is no better than a cache. An error
 * therefore leads to a second attempt with the latest definitions. */
static struct table *use_found_table(struct api_call *call, const struct route *route, const struct result *result,
                                     struct table *table) {
    if (!api_check_result(call, result)) {
        return NULL;
    }
    call->attempt.has_used_cache |= route->may_be_outdated || (table != NULL && table_is_global(table));
    if (table == NULL || table->is_deleting || !table_is_complete(table) || table_is_backup(table)) {
        (void)api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE));
        return NULL;
    }
    return call_check_arns(call, table) ? call_use_table(call, table) : NULL;
}

struct table *call_table_for(struct api_call *call, struct dynamodb_right right) {
    struct call_attempt *attempt = &call->attempt;
    const struct view name = right.table;
    if (!call_is_valid(call) || !call_require_right(call, right)) {
        return NULL;
    }
    for (size_t i = 0; i < attempt->table_count; i++) {
        if (view_equal(client_name(attempt->tables[i].table->name), name)) {
            return call_check_arns(call, attempt->tables[i].table) ? attempt->tables[i].table : NULL;
        }
    }
    struct route route = call_route(call);
    struct table *table = call->split_table;
    struct result result = {.outcome = OUTCOME_DONE};
    if (table != NULL && view_equal(client_name(table->name), name) && right.category == DYNAMODB_READ &&
        !call->distrusts_cache) {
        route.may_be_outdated = true;
    } else {
        result = route_to_items(&route, name, &table);
    }
    return use_found_table(call, &route, &result, table);
}

struct table *call_use_table(struct api_call *call, struct table *table) {
    struct call_attempt *attempt = &call->attempt;
    if (table != NULL) {
        attempt->tables = arena_grow(call->arena, attempt->tables, attempt->table_count, sizeof(*attempt->tables));
        attempt->tables[attempt->table_count++] = (struct used_table){.table = table};
    }
    return table;
}

struct table *call_table(struct api_call *call, struct view name) {
    return call_table_for(call, right_of(call->operation->access, name));
}

struct table *call_read_definition(struct api_call *call, struct view name) {
    struct table *table = NULL;
    if (call_is_valid(call)) {
        const struct result result = catalogue_read(&call->tables->catalogue, &call->task, name, &table);
        (void)api_check_result(call, &result);
    }
    return table;
}

struct table *call_read_replica(struct api_call *call, struct view name, struct view region) {
    struct table *table = NULL;
    if (call_is_valid(call)) {
        struct route route = call_route(call);
        route.signed_region = region;
        const struct result result = route_to_table(&route, name, &table);
        (void)api_check_result(call, &result);
    }
    return table != NULL && call_check_arns(call, table) ? table : NULL;
}

struct table *call_read_addressed(struct api_call *call, struct view name) {
    return call_read_replica(call, name, call->request.region);
}

bool call_hides_table(const struct api_call *call, const struct table *table) {
    return !call->sees_all_tables && table_is_hidden_from(call->task.scheduler->core, table, call->request.region);
}

static struct table *check_found(struct api_call *call, struct view name, struct table *table) {
    if (table == NULL || table_is_backup(table)) {
        (void)api_fail(call, API_NOT_FOUND, FORMAT(call->arena, NOT_FOUND_MESSAGE ": Table: % not found", name));
        return NULL;
    }
    return table;
}

struct table *call_latest_table(struct api_call *call, struct view name) {
    return call_is_valid(call) && call_may(call, call->operation->access, name)
               ? check_found(call, name, call_read_addressed(call, name))
               : NULL;
}

struct table *call_latest_original(struct api_call *call, struct view name) {
    if (!call_is_valid(call) || !call_may(call, call->operation->access, name)) {
        return NULL;
    }
    struct table *table = call_read_definition(call, name);
    const bool is_usable = table != NULL && !call_hides_table(call, table) && call_check_arns(call, table);
    return check_found(call, name, is_usable ? table : NULL);
}

/* The catalogue may be unreachable, and this region's copy may lack the split, so the bucket's word counts too. */
static void follow_split(struct api_call *call, struct view name, uint64_t index_id, struct split neighbour) {
    struct table *table = call->split_table;
    if (table == NULL || !view_equal(table->name, name)) {
        table = NULL;
        (void)catalogue_read_or_copy(&call->tables->catalogue, &call->task, name, &table);
    }
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++) {
        if (table->indexes[i].id == index_id) {
            (void)directory_add(table, &table->indexes[i], neighbour, call->arena);
        }
    }
    call->split_table = table;
    call->attempt.has_missed_split = true;
}

/* A table that has become plain again has no revision that would show a read that its region has deleted it. Nodes
 * outside the home learn that from their copy of the catalogue, and those in the home can cheaply ask again. */
static bool may_have_missed_deletion(const struct api_call *call, const struct table *table) {
    const struct shard *core = call->task.scheduler->core;
    return !call->distrusts_cache && !catalogue_is_elsewhere(core, VIEW("")) && region_of_name(table->name).size == 0 &&
           (table_is_global(table) || !view_equal(request_region(core, call->request.region), local_region(core)));
}

static struct result read_again(struct api_call *call) {
    call->split_table = NULL;
    call->attempt.has_missed_split = true;
    return result_refused(REASON_NONE, VIEW("The replicas of the table have just changed; nothing was done"));
}

struct result call_take_rows(struct api_call *call, const struct table *table, uint64_t last_hash,
                             const struct submission *read, struct row_page *ret_pages, size_t count) {
    const struct result result = rows_take_result(&read->result, call->arena, ret_pages, count);
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    const struct bucket_state state = bucket_state_decode(row_page_value(ret_pages[count - 1]));
    if (state.is_backup && !table_is_backup(table)) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    const bool is_outdated = state.version > table->version && !table_is_backup(table);
    if (is_outdated && may_have_missed_deletion(call, table)) {
        call->distrusts_cache = true;
        return read_again(call);
    }
    if (is_outdated && state.stamps.revision > table->replicas.revision) {
        catalogue_forget(&call->tables->catalogue, table->name);
        if (read->operation.read_quorum == 0) { /* the client's writes may be going to another replica by now */
            return read_again(call);
        }
    }
    uint64_t index_id = 0;
    growth_count_read(call->tables, read->operation.key);
    if (!hash_has_moved(&state, last_hash)) {
        return result;
    }
    (void)bucket_key_id(read->operation.key, &index_id);
    follow_split(call, table->name, index_id, state.neighbour);
    return result_refused(REASON_NONE, VIEW("A bucket of the table has just split; nothing was done"));
}

bool call_check_swap(struct api_call *call, const struct result *result) {
    if (result->outcome == OUTCOME_UNCHANGED && task_moment(&call->task).now.ns > call->task.until.ns) {
        return api_fail(call, API_THROTTLED, VIEW("Other requests keep changing the table; nothing was done"));
    }
    return result->outcome != OUTCOME_UNCHANGED && api_check_result(call, result);
}

/* Where full disks refuse writes, a copy fails as those writes do, with an error that SDKs retry. */
bool call_admit_copy(struct api_call *call, const struct table *table, const struct table *source) {
    const struct view problem = space_admit(call->tables, &call->task, table, source);
    if (problem.size > 0 && space_refuses_clients(call->task.scheduler->core)) {
        return api_fail(call, API_INTERNAL, FORMAT(call->arena, "the disk is full; nothing was written. %", problem));
    }
    return problem.size == 0 || api_fail(call, API_LIMIT_EXCEEDED, problem);
}

void call_log_change(const struct api_call *call, enum audit_event event, struct view table, enum outcome outcome) {
    if (call->log_change != NULL && (outcome == OUTCOME_DONE || outcome == OUTCOME_INDOUBT)) {
        call->log_change(&(struct audit_record){.event = event,
                                                .outcome = outcome == OUTCOME_DONE ? AUDIT_DONE : AUDIT_IN_DOUBT,
                                                .command = view_of_string(call->operation->name),
                                                .subject = table,
                                                .user = call->request.user,
                                                .address = call->request.address});
    }
}
