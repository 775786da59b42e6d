#include "dynamodb/operations/item_access.h"

#include "dynamodb/request/expressions.h"
#include "dynamodb/throttling.h"
#include "items/evaluate.h"
#include "items/text.h"

/* The items of one read must fit into a reply of the core, and those of one write into a log entry, with their rows. */
enum { GETS_PER_READ = 16, BYTES_PER_WRITE = 1024 * 1024, SCHEMA_ATTEMPTS = 4 };
enum { HALVES_OF_STALE_READ = 1, HALVES_OF_UNIT = 2, HALVES_IN_TRANSACTION = 4 };

/* ---- requests ---- */

bool item_request_read(struct fields fields, enum action_kind kind, struct item_request *ret_request) {
    static const char *const failure_choices[] = {"ALL_OLD", "NONE", NULL};
    const unsigned clauses = kind == ACTION_GET
                                 ? WITH(CLAUSE_PROJECTION)
                                 : WITH(CLAUSE_CONDITION) | (kind == ACTION_UPDATE ? WITH(CLAUSE_UPDATE) : 0);
    struct expressions expressions;
    *ret_request = (struct item_request){.action.kind = kind, .table_name = field_table_name(fields)};
    ret_request->action.item = field_item(fields, kind == ACTION_PUT ? "Item" : "Key", REQUIRED);
    ret_request->returns_old_on_failure =
        field_choice(fields, "ReturnValuesOnConditionCheckFailure", OPTIONAL, failure_choices) == 0;
    ret_request->is_consistent = kind == ACTION_GET && field_bool(fields, "ConsistentRead", false);
    if (!expressions_read(fields, clauses, &expressions)) {
        return false;
    }
    ret_request->action.condition = expressions.of[CLAUSE_CONDITION];
    ret_request->action.update = expressions.of[CLAUSE_UPDATE];
    ret_request->projection = expressions.of[CLAUSE_PROJECTION];
    return true;
}

struct view item_request_problem(struct api_call *call, const struct item_request *request) {
    const struct action *action = &request->action;
    const struct table_index *primary = table_primary(action->table);
    for (uint32_t i = 0; action->update != NULL && i < action->update->count; i++) {
        const struct view name = expression_target(action->update->operands[i]).steps[0].name;
        if (view_equal(name, primary->keys[0].name) || view_equal(name, primary->keys[primary->key_count - 1].name)) {
            return FORMAT(call->arena, INVALID_PARAMETER "Cannot update attribute %. This attribute is part of the key",
                          name);
        }
    }
    return action->kind == ACTION_PUT ? item_problem(action->table, action->item, NO_ATTRIBUTE, call->arena)
                                      : key_problem(action->table, primary, action->item, call->arena);
}

struct dynamodb_right item_right(enum action_kind kind, struct view table) {
    static const char *const names[] = {[ACTION_PUT] = "PutItem",
                                        [ACTION_UPDATE] = "UpdateItem",
                                        [ACTION_DELETE] = "DeleteItem",
                                        [ACTION_CHECK] = "ConditionCheckItem",
                                        [ACTION_GET] = "GetItem"};
    return (struct dynamodb_right){.equivalent = view_of_string(names[kind]),
                                   .category = kind >= ACTION_CHECK ? DYNAMODB_READ : DYNAMODB_WRITE,
                                   .table = table};
}

/* UPDATED_NEW counts too, because an update can copy any attribute into the one that it sets. */
bool item_request_check_returned(struct api_call *call, const struct item_request *request,
                                 const struct dynamodb_right *reading) {
    if (request->action.kind == ACTION_GET || (request->returned == RETURNS_NONE && !request->returns_old_on_failure)) {
        return true;
    }
    const struct dynamodb_right get_item = {
        .operation = VIEW("GetItem"), .category = DYNAMODB_READ, .table = request->table_name};
    if (call_require_right(call, reading != NULL ? *reading : get_item)) {
        return true;
    }
    call->attempt.message = FORMAT(
        call->arena, "%. A write that returns the item needs read access; nothing was written", call->attempt.message);
    return false;
}

bool item_request_prepare(struct api_call *call, struct item_request *request) {
    request->action.table = call_table_for(call, item_right(request->action.kind, request->table_name));
    return request->action.table != NULL && item_request_check_returned(call, request, NULL) &&
           api_check(call, item_request_problem(call, request));
}

static struct view row_of(struct api_call *call, const struct action *action) {
    return row_of_item(action->table, table_primary(action->table), action->item, call->arena);
}

static uint32_t bucket_of(const struct action *action) {
    return bucket_of_item(action->table, table_primary(action->table), action->item);
}

bool item_requests_have_duplicates(struct api_call *call, const struct item_request *requests, size_t count) {
    struct view *rows = ARENA_ARRAY(call->arena, struct view, count);
    for (size_t i = 0; i < count; i++) {
        rows[i] = row_of(call, &requests[i].action);
        for (size_t other = 0; other < i; other++) {
            if (requests[other].action.table == requests[i].action.table && view_equal(rows[other], rows[i])) {
                return true;
            }
        }
    }
    return false;
}

static void use_keys(struct api_call *call, const struct item_request *requests, size_t count) {
    for (size_t i = 0; i < count; i++) {
        const struct action *action = &requests[i].action;
        call_use_key(call, (struct used_key){
                               .table = action->table, .index = table_primary(action->table), .item = action->item});
    }
}

/* ---- throughput limits ---- */

static uint32_t halves_of(const struct item_request *request) {
    return request->action.kind == ACTION_GET && !request->is_consistent ? HALVES_OF_STALE_READ : HALVES_OF_UNIT;
}

static bool admit_request(struct api_call *call, struct item_request *request) {
    request->throttled_by = throttling_check(call, &request->action);
    if (request->throttled_by != NULL) {
        request->outcome = (struct result){.outcome = OUTCOME_BUSY};
        return false;
    }
    throttling_pay_estimate(call, &request->action, halves_of(request));
    return true;
}

/* All actions are checked before any pays, or a transaction that costs more than a burst could never run. */
static bool admit_transaction(struct api_call *call, struct item_request *requests, size_t count) {
    for (size_t i = 0; i < count; i++) {
        requests[i].throttled_by = throttling_check(call, &requests[i].action);
        call->attempt.has_throttled_action |= requests[i].throttled_by != NULL;
    }
    for (size_t i = 0; i < count && !call->attempt.has_throttled_action; i++) {
        throttling_pay_estimate(call, &requests[i].action, HALVES_IN_TRANSACTION);
    }
    return !call->attempt.has_throttled_action;
}

/* ---- grouping by bucket ---- */

struct group {
    struct action **actions;
    size_t count;
    size_t bytes;
    uint32_t bucket;
    uint32_t last_hash;
};

static struct item_request *request_of(struct action *action) {
    return CONTAINER_OF(action, struct item_request, action);
}

/* A request with a condition stays alone, because the actions of one program fail together. */
static bool may_join(const struct group *group, const struct item_request *request, uint32_t bucket) {
    const struct action *first = group->actions[0];
    const struct action *action = &request->action;
    if (first->table != action->table || group->bucket != bucket) {
        return false;
    }
    return action->kind == ACTION_GET
               ? group->count < GETS_PER_READ && request_of(group->actions[0])->is_consistent == request->is_consistent
               : group->bytes < BYTES_PER_WRITE && first->condition == NULL && action->condition == NULL;
}

/* Leaves out the requests that are throttled. */
static struct group *group_by_bucket(struct api_call *call, struct item_request *requests, size_t count,
                                     size_t *ret_count) {
    struct group *groups = ARENA_ARRAY(call->arena, struct group, count);
    size_t group_count = 0;
    for (struct item_request *request = requests; request < requests + count; request++) {
        if (call->enforces_limits && !admit_request(call, request)) {
            continue;
        }
        const struct table *table = request->action.table;
        const uint32_t hash = hash_of_item(table_primary(table), request->action.item);
        const uint32_t bucket = directory_find(table, table_primary(table), hash).bucket;
        struct group *group = groups;
        while (group < groups + group_count && !may_join(group, request, bucket)) {
            group++;
        }
        if (group == groups + group_count) {
            groups[group_count++] = (struct group){.bucket = bucket};
        }
        group->actions = arena_grow(call->arena, group->actions, group->count, sizeof(struct action *));
        group->actions[group->count++] = &request->action;
        group->last_hash = hash > group->last_hash ? hash : group->last_hash;
        group->bytes += request->action.item.bytes.size;
    }
    *ret_count = group_count;
    return groups;
}

/* ---- reading ---- */

static struct operation read_of(struct api_call *call, const struct group *group) {
    const struct table *table = group->actions[0]->table;
    struct row_range rows[GETS_PER_READ + 1];
    rows[group->count] = row_named(STATE_ROW);
    for (size_t i = 0; i < group->count; i++) {
        rows[i] = row_named(row_of(call, group->actions[i]));
    }
    const bool is_consistent = request_of(group->actions[0])->is_consistent;
    struct operation read = rows_read_operation(bucket_key(table, table_primary(table), group->bucket, call->arena),
                                                rows_query(rows, group->count + 1, call->arena), is_consistent);
    read.footprint = is_consistent && group->count == 1 ? item_footprint(table, group->actions[0]->item) : 0;
    return read;
}

void items_get(struct api_call *call, struct item_request *requests, size_t count) {
    size_t group_count;
    const struct group *groups = group_by_bucket(call, requests, count, &group_count);
    struct submission *reads = ARENA_ARRAY(call->arena, struct submission, group_count);
    for (size_t i = 0; i < group_count; i++) {
        reads[i].operation = read_of(call, &groups[i]);
    }
    use_keys(call, requests, count);
    task_submit(&call->task, reads, group_count);
    for (size_t i = 0; i < group_count; i++) {
        struct row_page pages[GETS_PER_READ + 1];
        const struct result outcome = call_take_rows(call, groups[i].actions[0]->table, groups[i].last_hash, &reads[i],
                                                     pages, groups[i].count + 1);
        for (size_t place = 0; place < groups[i].count; place++) {
            struct action *action = groups[i].actions[place];
            struct item_request *request = request_of(action);
            request->outcome = outcome;
            action->result.old =
                outcome.outcome == OUTCOME_DONE ? item_of_row(row_page_value(pages[place])) : NO_ATTRIBUTE;
            if ((call->attempt.report != REPORTS_NO_CAPACITY || call->enforces_limits) &&
                outcome.outcome == OUTCOME_DONE) {
                call_count_read(call, action->table, table_primary(action->table),
                                attribute_item_size(action->result.old), halves_of(request));
            }
        }
    }
}

/* ---- writing ---- */

/* Returns the outcome for a reply that is no use to the caller. */
static struct result outcome_of_status(enum bucket_status status) {
    switch (status) {
    case BUCKET_GONE:
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    case BUCKET_OLD_SCHEMA:
        return result_refused(REASON_NONE, VIEW("The table is being changed; nothing was done"));
    case BUCKET_THROTTLED:
        return result_refused(REASON_NONE,
                              VIEW("A global secondary index has fallen too far behind; nothing was done"));
    default:
        return (struct result){.outcome = OUTCOME_INDOUBT};
    }
}

static void note_success(struct api_call *call, const struct action *action, uint32_t halves) {
    if (action->kind == ACTION_GET) {
        call_count_read(call, action->table, table_primary(action->table), action->result.size, halves);
    } else {
        call_count_write(call, action->table, action->result.size, action->result.units, halves);
    }
}

struct outboxes {
    struct written_bucket *buckets;
    size_t count;
};

/* The program of the group has succeeded. */
static void note_outboxes(struct api_call *call, const struct group *group, struct outboxes *outboxes) {
    for (size_t i = 0; i < group->count; i++) {
        const struct action *action = group->actions[i];
        if (action->result.outbox_end != 0) {
            outboxes->buckets = arena_grow(call->arena, outboxes->buckets, outboxes->count, sizeof(*outboxes->buckets));
            outboxes->buckets[outboxes->count++] =
                (struct written_bucket){action->table, bucket_of(action), action->result.outbox_end};
        }
    }
}

/* Returns the status, or BUCKET_BROKEN if the program has not run. */
static enum bucket_status take_result(struct api_call *call, const struct group *group, const struct result *result,
                                      uint32_t halves) {
    enum bucket_status status = result->outcome == OUTCOME_DONE ? program_status(result->object) : BUCKET_BROKEN;
    const bool has_results = status == BUCKET_DONE || status == BUCKET_REJECTED;
    if (has_results && !actions_take_reply(group->actions, group->count, result->object)) {
        status = BUCKET_BROKEN;
    }
    const bool is_answered =
        result->outcome != OUTCOME_DONE || (status != BUCKET_BROKEN && (has_results || status >= BUCKET_REPEATED));
    for (size_t i = 0; i < group->count; i++) {
        request_of(group->actions[i])->outcome = is_answered ? *result : outcome_of_status(status);
        if (status == BUCKET_DONE) {
            note_success(call, group->actions[i], halves);
        }
    }
    if (status == BUCKET_DONE || request_of(group->actions[0])->outcome.outcome == OUTCOME_INDOUBT) {
        call->attempt.may_have_written = true;
    }
    return status;
}

/* Replaces the definitions in place. Keys never change, and the program checks the rest of each action again. A group
 * whose bucket has split becomes a transaction. Another replica of the table may take over. Returns false if the
 * request may no longer use one of its tables. */
static bool refresh_schemas(struct api_call *call) {
    for (struct used_table *used = call->attempt.tables; used < call->attempt.tables + call->attempt.table_count;
         used++) {
        struct table *latest = NULL;
        struct route route = call_route(call);
        route.trusts_cache = route.may_use_copy = false;
        catalogue_forget(&call->tables->catalogue, used->table->name);
        (void)route_to_items(&route, client_name(used->table->name), &latest);
        const bool is_same =
            latest != NULL && !latest->is_deleting && table_identity(latest) == table_identity(used->table);
        if (route.is_hidden || (is_same && !call_check_arns(call, latest))) {
            return false;
        }
        *used->table = is_same ? *latest : *used->table;
    }
    return true;
}

static uint32_t derived_rows_of(const struct api_call *call) {
    uint32_t rows_max = 0;
    for (size_t i = 0; i < call->attempt.table_count; i++) {
        const uint32_t rows = actions_derived_rows(call->attempt.tables[i].table);
        rows_max = rows > rows_max ? rows : rows_max;
    }
    return rows_max;
}

static bool uses_global_table(const struct group *group) {
    bool uses_one = false;
    for (size_t i = 0; i < group->count; i++) {
        uses_one = uses_one || table_is_global(group->actions[i]->table);
    }
    return uses_one;
}

static struct view addressed_region(const struct api_call *call, const struct table *table) {
    return table_is_global(table)
               ? route_addressed(call->task.scheduler->core, &table->replicas, call->request.region)->region
               : VIEW("");
}

/* The leaders of one transaction must be in one region. */
static struct result check_regions(struct api_call *call, const struct group *group) {
    const struct table *first = group->actions[0]->table;
    struct result result = {.outcome = OUTCOME_DONE};
    for (size_t i = 1; i < group->count; i++) {
        const struct table *table = group->actions[i]->table;
        if (table == first || view_equal(region_of_name(table->name), region_of_name(first->name))) {
            continue;
        }
        if (!view_equal(addressed_region(call, table), addressed_region(call, first))) {
            return result_refused(
                REASON_LIMIT,
                FORMAT(call->arena,
                       "The tables % and % are written in different regions, so one transaction cannot use "
                       "both. Give both a replica in this region, or sign the request for the tables' home region",
                       client_name(first->name), client_name(table->name)));
        }
        result = result_refused(
            REASON_NONE,
            VIEW("A replica of one of the tables is being filled; nothing was done. Retry when it is ACTIVE"));
    }
    return result;
}

/* Returns the status of the last program that has run. */
static enum bucket_status run_groups(struct api_call *call, struct group *groups, size_t count, struct view token,
                                     uint32_t halves) {
    struct submission *programs = ARENA_ARRAY(call->arena, struct submission, count);
    struct outboxes outboxes = {0};
    enum bucket_status status = BUCKET_BROKEN;
    for (uint32_t attempt = 0; attempt < SCHEMA_ATTEMPTS && count > 0; attempt++) {
        if (attempt > 0 && !refresh_schemas(call)) {
            (void)api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE)); /* unless an ARN has been refused */
            break;
        }
        const struct result regions = check_regions(call, &groups[0]); /* several groups have one table each */
        if (regions.outcome != OUTCOME_DONE) {
            return take_result(call, &groups[0], &regions, halves);
        }
        for (size_t i = 0; i < count; i++) {
            programs[i].operation = actions_operation(groups[i].actions, groups[i].count, token, call->arena);
        }
        call->task.derived_rows = derived_rows_of(call);
        task_submit(&call->task, programs, count);
        const size_t submitted = count;
        count = 0;
        for (size_t i = 0; i < submitted; i++) {
            status = take_result(call, &groups[i], &programs[i].result, halves);
            if (status == BUCKET_DONE) {
                note_outboxes(call, &groups[i], &outboxes);
            }
            groups[count] = groups[i];
            const bool may_have_moved = status == BUCKET_GONE && uses_global_table(&groups[i]);
            count += status == BUCKET_OLD_SCHEMA || may_have_moved ? 1 : 0;
        }
    }
    tables_deliver(call->tables, &call->task, outboxes.buckets, outboxes.count);
    return status;
}

static void set_wants(struct item_request *requests, size_t count) {
    for (struct item_request *request = requests; request < requests + count; request++) {
        const enum returned returned = request->returned;
        request->action.wants_old |= request->action.kind == ACTION_GET || request->returns_old_on_failure ||
                                     returned == RETURNS_ALL_OLD || returned == RETURNS_UPDATED_OLD;
        request->action.wants_new = returned == RETURNS_ALL_NEW || returned == RETURNS_UPDATED_NEW;
    }
}

void items_write(struct api_call *call, struct item_request *requests, size_t count) {
    size_t group_count;
    struct group *groups = group_by_bucket(call, requests, count, &group_count);
    use_keys(call, requests, count);
    set_wants(requests, count);
    (void)run_groups(call, groups, group_count, VIEW(""), HALVES_OF_UNIT);
    /* Only the leader knows the size of the stored items, so a group can turn out too large for one write. */
    for (size_t i = 0; i < count && group_count < count; i++) {
        if (reason_is_limit(requests[i].outcome.reason)) {
            struct action *action = &requests[i].action;
            task_renew(&call->task);
            (void)run_groups(call, &(struct group){.actions = &action, .count = 1}, 1, VIEW(""), HALVES_OF_UNIT);
        }
    }
}

bool items_transact(struct api_call *call, struct item_request *requests, size_t count, struct view token) {
    struct group all = {.actions = ARENA_ARRAY(call->arena, struct action *, count), .count = count};
    for (size_t i = 0; i < count; i++) {
        all.actions[i] = &requests[i].action;
        all.bytes += attribute_item_size(requests[i].action.item);
    }
    if (item_requests_have_duplicates(call, requests, count)) {
        return api_check(call, VIEW("Transaction request cannot include multiple operations on one item"));
    }
    if (all.bytes > ACTIONS_BYTES_MAX) {
        return api_check(call, VIEW(ACTIONS_TOO_LARGE));
    }
    use_keys(call, requests, count);
    if (call->enforces_limits && !admit_transaction(call, requests, count)) {
        return call_cancel(call, requests, count);
    }
    set_wants(requests, count);
    const enum bucket_status status = run_groups(call, &all, 1, token, HALVES_IN_TRANSACTION);
    if (status == BUCKET_TOKEN_MISMATCH) {
        return api_fail(call, API_TOKEN_MISMATCH,
                        VIEW("The request uses the same client token as a previous, but non-identical request"));
    }
    for (size_t i = 0; i < count && status == BUCKET_REPEATED; i++) {
        const struct table *table = requests[i].action.table;
        call_count_read(call, table, table_primary(table), 0, HALVES_IN_TRANSACTION);
    }
    return status == BUCKET_REJECTED ? call_cancel(call, requests, count)
                                     : api_check_result(call, &requests[0].outcome);
}

/* ---- answers ---- */

static void write_old_on_failure(struct json *json, const struct item_request *request) {
    const struct action_result *result = &request->action.result;
    if (result->verdict == ACTION_FAILS_CONDITION && request->returns_old_on_failure && attribute_exists(result->old)) {
        json_item(json, VIEW("Item"), result->old);
    }
}

#define DUPLICATE_ITEM_MESSAGE "Duplicate primary key exists in table"

bool item_request_check_outcome(struct api_call *call, const struct item_request *request) {
    const struct action_result *result = &request->action.result;
    if (request->throttled_by != NULL) {
        return throttling_fail(call, request->throttled_by);
    }
    if (!api_check_result(call, &request->outcome) || result->verdict != ACTION_FAILS_CONDITION) {
        return api_check(call, result->problem);
    }
    struct buffer fields = {0};
    write_old_on_failure(&(struct json){.output = &fields}, request);
    call->attempt.error_fields = arena_adopt(call->arena, &fields);
    return request->is_insert ? api_fail(call, API_DUPLICATE_ITEM, VIEW(DUPLICATE_ITEM_MESSAGE))
                              : api_fail(call, API_CONDITION_FAILED, VIEW(CONDITION_FAILED_MESSAGE));
}

struct attribute item_request_answer(struct api_call *call, const struct item_request *request) {
    const struct action *action = &request->action;
    if (action->kind == ACTION_GET) {
        return item_project(action->result.old, request->projection, call->arena);
    }
    const struct attribute item = request->returned == RETURNS_NONE      ? NO_ATTRIBUTE
                                  : request->returned >= RETURNS_ALL_NEW ? action->result.new
                                                                         : action->result.old;
    if (request->returned == RETURNS_ALL_OLD || request->returned == RETURNS_ALL_NEW) {
        return item;
    }
    struct expression *shown = expression_new(EXPRESSION_SERIES, NULL, NULL, call->arena);
    for (uint32_t i = 0; action->update != NULL && i < action->update->count; i++) {
        if (request->returned == RETURNS_UPDATED_OLD || action->update->operands[i]->kind != EXPRESSION_REMOVE) {
            expression_add(shown, action->update->operands[i], call->arena);
        }
    }
    const struct attribute updated = item_project(item, shown, call->arena);
    return updated.bytes.size > 0 ? updated : NO_ATTRIBUTE;
}

bool call_cancel(struct api_call *call, const struct item_request *requests, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (view_starts_with(requests[i].action.result.problem, VIEW(EMPTY_KEY_PROBLEM))) {
            return api_check(call, requests[i].action.result.problem);
        }
    }
    struct buffer codes = {0};
    struct buffer fields = {0};
    struct json json = {.output = &fields};
    json_begin(&json, VIEW("CancellationReasons"), '[');
    for (const struct item_request *request = requests; request < requests + count; request++) {
        const struct action_result *result = &request->action.result;
        const struct view code = request->throttled_by != NULL          ? throttling_code(request->throttled_by)
                                 : result->verdict == ACTION_SUCCEEDS   ? VIEW("None")
                                 : result->verdict == ACTION_IS_INVALID ? VIEW("ValidationError")
                                 : request->is_insert                   ? VIEW("DuplicateItem")
                                                                        : VIEW("ConditionalCheckFailed");
        call->attempt.has_invalid_action |= result->verdict == ACTION_IS_INVALID;
        text_list_add(&codes, code);
        json_begin(&json, JSON_NO_NAME, '{');
        json_text(&json, VIEW("Code"), code);
        if (request->throttled_by != NULL) {
            json_text(&json, VIEW("Message"), throttling_message(request->throttled_by));
        } else if (result->verdict != ACTION_SUCCEEDS) {
            json_text(&json, VIEW("Message"),
                      result->verdict == ACTION_IS_INVALID ? result->problem
                      : request->is_insert                 ? VIEW(DUPLICATE_ITEM_MESSAGE)
                                                           : VIEW(CONDITION_FAILED_MESSAGE));
        }
        write_old_on_failure(&json, request);
        json_end(&json, '}');
    }
    json_end(&json, ']');
    call->attempt.error_fields = arena_adopt(call->arena, &fields);
    const struct view list = arena_adopt(call->arena, &codes);
    return api_fail(
        call, API_CANCELLED,
        FORMAT(call->arena, "Transaction cancelled, please refer cancellation reasons for specific reasons [%]", list));
}
