/* Runs PartiQL statements as the requests that they stand for. */
#include "base/text/base64url.h"
#include "dynamodb/operations/item_access.h"
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/select_plan.h"
#include "dynamodb/throttling.h"
#include "items/evaluate.h"
#include "items/text.h"

enum { STATEMENT_BYTES_MAX = 8192, BATCH_STATEMENTS_MAX = 25, NEXT_TOKEN_BYTES_MAX = 32768 };

static bool read_statement(struct fields fields, struct statement *ret_statement) {
    struct api_call *call = fields.call;
    const struct view text = field_string(fields, "Statement", REQUIRED, BETWEEN(1, STATEMENT_BYTES_MAX));
    const struct attribute parameters = field_values(fields, "Parameters", AT_LEAST(1));
    if (!call_is_valid(call) || !api_check(call, statement_parse(text, parameters, call->arena, ret_statement))) {
        return false;
    }
    ret_statement->table = table_name_checked(fields, "TableName", ret_statement->table);
    return call_is_valid(call);
}

static struct dynamodb_right right_of(enum action_kind kind, const struct statement *statement) {
    static const char *const names[] = {[ACTION_PUT] = "PartiQLInsert",
                                        [ACTION_UPDATE] = "PartiQLUpdate",
                                        [ACTION_DELETE] = "PartiQLDelete",
                                        [ACTION_CHECK] = "PartiQLSelect",
                                        [ACTION_GET] = "PartiQLSelect"};
    struct dynamodb_right right = item_right(kind, statement->table);
    right.action = view_of_string(names[kind]);
    return right;
}

/* A SELECT names each result by the last step of its path. */
static struct attribute selected(const struct statement *statement, struct attribute item, struct arena *arena) {
    const struct expression *paths = statement->series;
    if (paths == NULL || !attribute_exists(item)) {
        return item;
    }
    struct named_attribute *entries = ARENA_ARRAY(arena, struct named_attribute, paths->count);
    for (uint32_t i = 0; i < paths->count; i++) {
        const struct path path = paths->operands[i]->path;
        struct view name = VIEW("");
        for (const struct path_step *step = path.steps; step < path.steps + path.count; step++) {
            name = step->name.size > 0 ? step->name : FORMAT(arena, "%[%]", name, text_of_integer(arena, step->index));
        }
        entries[i] = (struct named_attribute){name, item_find(item, path)};
    }
    return attribute_map_of(entries, paths->count, arena);
}

/* ---- keys in a WHERE clause ---- */

/* The first part of the clause that equates the key with a value of its type, or NULL. */
static const struct expression *find_equality(const struct statement *statement, const struct key_attribute *key,
                                              struct arena *arena) {
    struct expression *parts = expression_new(EXPRESSION_SERIES, NULL, NULL, arena);
    conjuncts_add(parts, statement->where, arena);
    for (uint32_t i = 0; i < parts->count; i++) {
        struct expression *part = parts->operands[i];
        if (view_equal(key_comparison_subject(part), key->name) && part->kind == EXPRESSION_EQUAL &&
            part->operands[1]->value.type == key->type) {
            return part;
        }
    }
    return NULL;
}

/* Missing unless the clause names one item. */
static struct attribute key_in_where(const struct statement *statement, const struct table_index *index,
                                     struct arena *arena) {
    struct named_attribute key[KEYS_MAX];
    for (uint32_t i = 0; i < index->key_count; i++) {
        const struct expression *equality = find_equality(statement, &index->keys[i], arena);
        if (equality == NULL) {
            return NO_ATTRIBUTE;
        }
        key[i] = (struct named_attribute){index->keys[i].name, equality->operands[1]->value};
    }
    return attribute_map_of(key, index->key_count, arena);
}

/* ---- SELECT of ranges ---- */

/* As in DynamoDB, only a scan may filter by an attribute that its global index lacks. */
static bool check_plan(struct api_call *call, const struct statement *statement, const struct range_read *read,
                       const struct select_plan *plan) {
    struct dynamodb_right right = right_of(ACTION_GET, statement);
    if (plan->is_scan) {
        right.equivalent = VIEW("Scan");
    } else if (statement->index.size > 0 || !attribute_exists(key_in_where(statement, read->index, call->arena))) {
        right.equivalent = VIEW("Query");
    }
    return call_require_right(call, right) && api_check(call, plan->problem) &&
           range_check_projected(call, read, statement->series) &&
           (plan->is_scan || range_check_projected(call, read, statement->where));
}

static bool apply_token(struct api_call *call, struct view token, struct select_plan *plan) {
    struct attribute key = {.type = ATTRIBUTE_MAP};
    return token.size == 0 ||
           (base64_decode(token, call->arena, &key.bytes) && select_plan_start_after(plan, key, call->arena)) ||
           api_check(call, VIEW("Invalid NextToken"));
}

static bool read_page(struct api_call *call, const struct select_plan *plan, struct range_page *page) {
    for (size_t i = 0; i < plan->count && !plan->is_scan; i++) {
        const struct range_read *range = &plan->ranges[i];
        call_use_key(call, (struct used_key){
                               .table = range->table, .index = range->index, .partition_key = range->partition_key});
    }
    return plan->merge.count > 0 ? range_merge_read_page(call, &plan->merge, plan->ranges, plan->count, page)
                                 : ranges_read_page(call, plan->ranges, plan->count, page);
}

static void run_select(struct api_call *call, const struct statement *statement) {
    const struct fields fields = fields_of(call);
    const struct view token = field_string(fields, "NextToken", OPTIONAL, BETWEEN(1, NEXT_TOKEN_BYTES_MAX));
    struct range_read read = {.filter = statement->where, .is_consistent = field_bool(fields, "ConsistentRead", false)};
    read.limit = (uint64_t)field_integer(fields, "Limit", OPTIONAL, AT_LEAST(1), INT64_MAX);
    struct dynamodb_right right = right_of(ACTION_GET, statement);
    right.equivalent = VIEW(""); /* it depends on the table's keys, so check_plan() checks it */
    if (!range_choose_index(call, call_table_for(call, right), statement->index, &read)) {
        return;
    }
    range_note_wanted(&read, false, statement->series, statement->where);
    struct select_plan plan = select_plan_make(statement, &read, call->arena);
    struct range_page page = {0};
    if (!check_plan(call, statement, &read, &plan) || !apply_token(call, token, &plan) ||
        !throttling_admit_page(call, read.table, read.index) || !read_page(call, &plan, &page)) {
        return;
    }
    json_begin(&call->output, VIEW("Items"), '[');
    for (size_t i = 0; i < page.count; i++) {
        task_yield(&call->task);
        json_item(&call->output, JSON_NO_NAME,
                  statement->series != NULL ? selected(statement, page.items[i], call->arena)
                                            : item_in_index(read.table, read.index, page.items[i], call->arena));
    }
    json_end(&call->output, ']');
    if (attribute_exists(page.last) && select_plan_start_after(&plan, page.last, call->arena) && plan.count > 0) {
        const struct attribute last = item_keys(read.table, read.index, page.last, call->arena);
        json_text(&call->output, VIEW("NextToken"), base64_encode(last.bytes, call->arena));
        json_item(&call->output, VIEW("LastEvaluatedKey"), last);
    }
}

/* ---- statements on one item ---- */

/* The whole clause is the condition, so it fails for a missing item. Only a DELETE of a missing item succeeds. */
static bool prepare(struct fields fields, const struct statement *statement, struct item_request *ret_request) {
    static const enum action_kind kinds[] = {[STATEMENT_SELECT] = ACTION_GET,
                                             [STATEMENT_INSERT] = ACTION_PUT,
                                             [STATEMENT_UPDATE] = ACTION_UPDATE,
                                             [STATEMENT_DELETE] = ACTION_DELETE,
                                             [STATEMENT_EXISTS] = ACTION_CHECK};
    static const char *const failure_choices[] = {"ALL_OLD", "NONE", NULL};
    struct api_call *call = fields.call;
    struct arena *arena = call->arena;
    const enum action_kind kind = kinds[statement->kind];
    *ret_request = (struct item_request){
        .action = {.kind = kind, .item = statement->item, .update = kind == ACTION_UPDATE ? statement->series : NULL},
        .returned = statement->returned,
        .returns_old_on_failure =
            field_choice(fields, "ReturnValuesOnConditionCheckFailure", OPTIONAL, failure_choices) == 0,
        .is_consistent = field_bool(fields, "ConsistentRead", false),
        .is_insert = kind == ACTION_PUT};
    struct action *action = &ret_request->action;
    action->table = call_table_for(call, right_of(kind, statement));
    const struct dynamodb_right reading = right_of(ACTION_GET, statement);
    if (action->table == NULL || !item_request_check_returned(call, ret_request, &reading)) {
        return false;
    }
    const struct table_index *primary = table_primary(action->table);
    struct expression *is_missing =
        expression_new(EXPRESSION_NOT_EXISTS, expression_of_name(primary->keys[0].name, arena), NULL, arena);
    action->item = kind == ACTION_PUT ? statement->item : key_in_where(statement, primary, arena);
    if (!attribute_exists(action->item) || statement->index.size > 0) {
        return api_check(call, VIEW("Where clause does not contain a mandatory equality on all key attributes"));
    }
    action->condition = kind == ACTION_PUT      ? is_missing
                        : kind == ACTION_DELETE ? expression_new(EXPRESSION_OR, is_missing, statement->where, arena)
                        : kind == ACTION_GET    ? NULL
                                                : statement->where;
    return api_check(call, item_request_problem(call, ret_request));
}

static struct attribute answer_of(struct api_call *call, const struct statement *statement,
                                  const struct item_request *request) {
    const struct attribute item = item_request_answer(call, request);
    if (statement->kind != STATEMENT_SELECT) {
        return item;
    }
    return condition_holds(statement->where, item, call->arena) ? selected(statement, item, call->arena) : NO_ATTRIBUTE;
}

static bool refuse_exists(struct api_call *call, const struct statement *statement) {
    return statement->kind != STATEMENT_EXISTS ||
           api_check(call, VIEW("EXISTS can only be used in ExecuteTransaction write requests."));
}

void api_execute_statement(struct api_call *call) {
    struct statement statement;
    struct item_request request;
    call_read_capacity_report(call);
    if (!read_statement(fields_of(call), &statement) || !refuse_exists(call, &statement)) {
        return;
    }
    if (statement.kind == STATEMENT_SELECT) {
        run_select(call, &statement);
    } else if (prepare(fields_of(call), &statement, &request)) {
        items_write(call, &request, 1);
        const struct attribute item =
            item_request_check_outcome(call, &request) ? answer_of(call, &statement, &request) : NO_ATTRIBUTE;
        json_begin(&call->output, VIEW("Items"), '[');
        if (attribute_exists(item)) {
            json_item(&call->output, JSON_NO_NAME, item);
        }
        json_end(&call->output, ']');
    }
    call_write_capacity(call, CAPACITY_OF_ONE);
}

/* ---- batches and transactions ---- */

static bool check_not_mixed(struct api_call *call, const struct item_request *requests, size_t count) {
    for (size_t i = 1; i < count; i++) {
        if ((requests[i].action.kind == ACTION_GET) != (requests[0].action.kind == ACTION_GET)) {
            return api_check(call, VIEW("Read and write requests together in the same call are not supported."));
        }
    }
    return true;
}

/* Moves the call's error into the JSON of one statement's error, which is empty if there was none. */
static struct view take_error(struct api_call *call) {
    static const char *const codes[API_ERRORS] = {[API_SERIALIZATION] = "ValidationError",
                                                  [API_VALIDATION] = "ValidationError",
                                                  [API_ACCESS_DENIED] = "AccessDenied",
                                                  [API_NOT_FOUND] = "ResourceNotFound",
                                                  [API_CONDITION_FAILED] = "ConditionalCheckFailed",
                                                  [API_DUPLICATE_ITEM] = "DuplicateItem",
                                                  [API_THROUGHPUT_EXCEEDED] = "ProvisionedThroughputExceeded",
                                                  [API_THROTTLED] = "ThrottlingError"};
    struct call_attempt *attempt = &call->attempt;
    struct buffer error = {0};
    struct json json = {.output = &error};
    if (!call_is_valid(call)) {
        json_begin(&json, JSON_NO_NAME, '{');
        json_text(&json, VIEW("Code"),
                  view_of_string(codes[attempt->error] != NULL ? codes[attempt->error] : "InternalServerError"));
        json_text(&json, VIEW("Message"), attempt->message);
        if (attempt->error_fields.size > 0 && attempt->error != API_THROUGHPUT_EXCEEDED &&
            attempt->error != API_THROTTLED) {
            json_as_is(&json, JSON_NO_NAME, attempt->error_fields);
        }
        json_end(&json, '}');
    }
    attempt->error = API_NO_ERROR;
    attempt->arn_count = 0;
    attempt->error_fields = VIEW("");
    return arena_adopt(call->arena, &error);
}

static void write_response(struct api_call *call, const struct statement *statement, const struct item_request *request,
                           struct view error) {
    const struct attribute item = error.size == 0 ? answer_of(call, statement, request) : NO_ATTRIBUTE;
    json_begin(&call->output, JSON_NO_NAME, '{');
    if (statement != NULL && statement->table.size > 0) {
        json_text(&call->output, VIEW("TableName"), statement->table);
    }
    if (error.size > 0) {
        json_as_is(&call->output, VIEW("Error"), error);
    } else if (attribute_exists(item)) {
        json_item(&call->output, VIEW("Item"), item);
    }
    json_end(&call->output, '}');
}

/* A failed statement does not fail the call, so an outdated definition would not be noticed. */
void api_batch_execute_statement(struct api_call *call) {
    struct field_list list = field_list(fields_of(call), "Statements", REQUIRED, BETWEEN(1, BATCH_STATEMENTS_MAX),
                                        JSON_IS_OBJECT, "BatchStatementRequest");
    struct statement statements[BATCH_STATEMENTS_MAX] = {0};
    struct item_request requests[BATCH_STATEMENTS_MAX];
    struct view errors[BATCH_STATEMENTS_MAX] = {0};
    struct fields element;
    size_t count = 0;
    call_read_capacity_report(call);
    call->distrusts_cache = true;
    if (!call_is_valid(call)) {
        return;
    }
    for (size_t i = 0; field_list_next(&list, &element); i++) {
        count += read_statement(element, &statements[i]) && refuse_exists(call, &statements[i]) &&
                         prepare(element, &statements[i], &requests[count])
                     ? 1
                     : 0;
        errors[i] = take_error(call);
    }
    if (!check_not_mixed(call, requests, count) ||
        (item_requests_have_duplicates(call, requests, count) &&
         !api_check(call, VIEW("Provided list of item keys contains duplicates")))) {
        return;
    }
    (count > 0 && requests[0].action.kind == ACTION_GET ? items_get : items_write)(call, requests, count);
    const struct item_request *request = requests;
    json_begin(&call->output, VIEW("Responses"), '[');
    for (size_t i = 0; i < list.taken; i++) {
        if (errors[i].size > 0) {
            write_response(call, &statements[i], NULL, errors[i]);
            continue;
        }
        (void)item_request_check_outcome(call, request);
        write_response(call, &statements[i], request++, take_error(call));
    }
    json_end(&call->output, ']');
    call_write_capacity(call, CAPACITY_OF_BATCH);
}

void api_execute_transaction(struct api_call *call) {
    const struct view token =
        field_string(fields_of(call), "ClientRequestToken", OPTIONAL, BETWEEN(1, TOKEN_BYTES_MAX));
    struct field_list list = field_list(fields_of(call), "TransactStatements", REQUIRED, BETWEEN(1, ACTIONS_MAX),
                                        JSON_IS_OBJECT, "ParameterizedStatement");
    struct statement *statements = ARENA_ARRAY(call->arena, struct statement, list.count);
    struct item_request *requests = ARENA_ARRAY(call->arena, struct item_request, list.count);
    struct fields element;
    call_read_capacity_report(call);
    for (size_t i = 0; call_is_valid(call) && field_list_next(&list, &element); i++) {
        if (read_statement(element, &statements[i]) && prepare(element, &statements[i], &requests[i]) &&
            statements[i].returned != RETURNS_NONE) {
            (void)api_check(call, VIEW("RETURNING clause is not supported in ExecuteTransaction."));
        }
    }
    if (!call_is_valid(call) || !check_not_mixed(call, requests, list.count)) {
        return;
    }
    const bool reads = requests[0].action.kind == ACTION_GET;
    if (!items_transact(call, requests, list.count, reads ? VIEW("") : token)) {
        return;
    }
    json_begin(&call->output, VIEW("Responses"), '[');
    for (size_t i = 0; reads && i < list.count; i++) {
        statements[i].table = VIEW("");
        write_response(call, &statements[i], &requests[i], VIEW(""));
    }
    json_end(&call->output, ']');
    call_write_capacity(call, CAPACITY_OF_TRANSACTION);
}
