/* Runs PartiQL statements as the requests that they stand for. */
#include "dynamodb/operations/item_access.h"
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/range_read.h"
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

/* The first part of the clause that compares the key with values of its type, or NULL. */
static const struct expression *find_comparison(const struct statement *statement, const struct key_attribute *key,
                                                bool is_equality, struct arena *arena) {
    struct expression *parts = expression_new(EXPRESSION_SERIES, NULL, NULL, arena);
    conjuncts_add(parts, statement->where, arena);
    for (uint32_t i = 0; i < parts->count; i++) {
        struct expression *part = parts->operands[i];
        if (view_equal(key_comparison_subject(part), key->name) && (!is_equality || part->kind == EXPRESSION_EQUAL) &&
            part->operands[1]->value.type == key->type && part->operands[part->count - 1]->value.type == key->type) {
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
        const struct expression *equality = find_comparison(statement, &index->keys[i], true, arena);
        if (equality == NULL) {
            return NO_ATTRIBUTE;
        }
        key[i] = (struct named_attribute){index->keys[i].name, equality->operands[1]->value};
    }
    return attribute_map_of(key, index->key_count, arena);
}

/* Adds the values that a condition allows for a key. Returns false if it allows others too. */
static bool add_key_values(struct expression *condition, const struct key_attribute *key, struct expression *values,
                           struct arena *arena) {
    const uint32_t count_before = values->count;
    if (condition->kind == EXPRESSION_AND || condition->kind == EXPRESSION_OR) {
        const bool needs_all = condition->kind == EXPRESSION_OR;
        for (uint32_t i = 0; i < condition->count; i++) {
            if (add_key_values(condition->operands[i], key, values, arena) != needs_all) {
                values->count = needs_all ? count_before : values->count;
                return !needs_all;
            }
        }
        return needs_all;
    }
    (void)key_comparison_subject(condition);
    const struct path subject = condition->operands[0]->path;
    bool lists_values = (condition->kind == EXPRESSION_EQUAL || condition->kind == EXPRESSION_IN) &&
                        subject.count == 1 && view_equal(subject.steps[0].name, key->name);
    for (uint32_t i = 1; i < condition->count; i++) {
        lists_values = lists_values && condition->operands[i]->kind == EXPRESSION_VALUE;
    }
    for (uint32_t i = 1; i < condition->count && lists_values; i++) {
        if (condition->operands[i]->value.type == key->type) {
            expression_add(values, condition->operands[i], arena);
        }
    }
    return lists_values;
}

/* The partition keys that the clause allows, in order. Missing if it needs a scan. */
static struct attribute partition_keys_of(const struct statement *statement, const struct key_attribute *key,
                                          struct arena *arena) {
    struct expression *values = expression_new(EXPRESSION_SERIES, NULL, NULL, arena);
    if (statement->where == NULL || !add_key_values(statement->where, key, values, arena)) {
        return NO_ATTRIBUTE;
    }
    struct view *members = ARENA_ARRAY(arena, struct view, values->count);
    for (uint32_t i = 0; i < values->count; i++) {
        members[i] = values->operands[i]->value.bytes;
    }
    return attribute_set_of(attribute_set_type(key->type), members, values->count, arena);
}

/* ---- SELECT of a range ---- */

struct select {
    struct api_call *call;
    const struct statement *statement;
    struct range_read read;
    struct attribute start_key; /* from NextToken, until the read has passed it */
    struct range_page page;
};

static bool check_order(const struct select *select, struct attribute partition_keys) {
    const struct table_index *index = select->read.index;
    const struct view name = select->statement->ordered_by;
    if (name.size > 0 && !attribute_exists(partition_keys)) {
        return api_check(select->call,
                         VIEW("Must have WHERE clause in the statement when using ORDER BY clause, and it must "
                              "name the partition key"));
    }
    return name.size == 0 || view_equal(name, index->keys[0].name) ||
           view_equal(name, index->keys[index->key_count - 1].name) ||
           api_check(select->call,
                     FORMAT(select->call->arena,
                            "Variable reference % in ORDER BY clause must be part of the primary key", name));
}

/* Skips the ranges that come before the start key. */
static bool read_range(struct select *select) {
    if (attribute_exists(select->start_key) &&
        !range_start_after(&select->read, select->start_key, select->call->arena)) {
        return true;
    }
    select->start_key = NO_ATTRIBUTE;
    return range_read_page(select->call, &select->read, &select->page);
}

static bool may_read(const struct select *select, struct attribute partition_keys) {
    const struct statement *statement = select->statement;
    struct dynamodb_right right = right_of(ACTION_GET, statement);
    if (!attribute_exists(partition_keys)) {
        right.equivalent = VIEW("Scan");
    } else if (statement->index.size > 0 ||
               !attribute_exists(key_in_where(statement, select->read.index, select->call->arena))) {
        right.equivalent = VIEW("Query");
    }
    return call_require_right(select->call, right);
}

static bool read_ranges(struct select *select) {
    struct arena *arena = select->call->arena;
    const struct table_index *index = select->read.index;
    const struct attribute keys =
        index->partition_key_count == 1 ? partition_keys_of(select->statement, &index->keys[0], arena) : NO_ATTRIBUTE;
    if (!may_read(select, keys) || !check_order(select, keys)) {
        return false;
    }
    if (!attribute_exists(keys)) {
        range_set_segment(&select->read, 0, 1, arena);
        return read_range(select);
    }
    const struct expression *sort_condition =
        index->key_count > 1 ? find_comparison(select->statement, &index->keys[1], false, arena) : NULL;
    const size_t count = attribute_count(keys);
    struct attribute *values = ARENA_ARRAY(arena, struct attribute, count);
    struct reader reader = reader_of(keys.bytes);
    select->read.is_backwards = select->statement->is_descending;
    for (size_t i = 0; i < count; i++) {
        (void)attribute_next_element(&reader, keys.type, &values[select->read.is_backwards ? count - 1 - i : i]);
    }
    for (size_t i = 0; i < count && !attribute_exists(select->page.last); i++) {
        range_set_key(&select->read, &values[i], 1, sort_condition, arena);
        if (!read_range(select)) {
            return false;
        }
    }
    return true;
}

static void run_select(struct api_call *call, const struct statement *statement) {
    const struct fields fields = fields_of(call);
    const struct view invalid_token = VIEW("Invalid NextToken");
    const struct view token = field_string(fields, "NextToken", OPTIONAL, BETWEEN(1, NEXT_TOKEN_BYTES_MAX));
    struct select select = {.call = call, .statement = statement, .read.filter = statement->where};
    select.read.is_consistent = field_bool(fields, "ConsistentRead", false);
    select.read.limit = (uint64_t)field_integer(fields, "Limit", OPTIONAL, AT_LEAST(1), INT64_MAX);
    select.start_key.type = token.size > 0 ? ATTRIBUTE_MAP : ATTRIBUTE_MISSING;
    struct dynamodb_right right = right_of(ACTION_GET, statement);
    right.equivalent = VIEW(""); /* it depends on the table's keys, so may_read() checks it */
    if (!range_choose_index(call, call_table_for(call, right), statement->index, &select.read) ||
        (token.size > 0 && !base64_decode(token, call->arena, &select.start_key.bytes)) || !read_ranges(&select) ||
        attribute_exists(select.start_key)) {
        (void)api_check(call, invalid_token);
        return;
    }
    const struct range_read *read = &select.read;
    json_begin(&call->output, VIEW("Items"), '[');
    for (size_t i = 0; i < select.page.count; i++) {
        const struct attribute item = select.page.items[i];
        json_item(&call->output, JSON_NO_NAME,
                  statement->series != NULL ? selected(statement, item, call->arena)
                                            : item_in_index(read->table, read->index, item, call->arena));
    }
    json_end(&call->output, ']');
    if (attribute_exists(select.page.last)) {
        const struct attribute last = item_keys(read->table, read->index, select.page.last, call->arena);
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
    if (action->table == NULL) {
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
                                                  [API_THROTTLED] = "ThrottlingError"};
    struct call_attempt *attempt = &call->attempt;
    struct buffer error = {0};
    struct json json = {.output = &error};
    if (!call_is_valid(call)) {
        json_begin(&json, JSON_NO_NAME, '{');
        json_text(&json, VIEW("Code"),
                  view_of_string(codes[attempt->error] != NULL ? codes[attempt->error] : "InternalServerError"));
        json_text(&json, VIEW("Message"), attempt->message);
        if (attempt->error_fields.size > 0) {
            json_as_is(&json, JSON_NO_NAME, attempt->error_fields);
        }
        json_end(&json, '}');
    }
    attempt->error = API_NO_ERROR;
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
