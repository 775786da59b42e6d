#include "dynamodb/operations/item_access.h"
#include "dynamodb/operations/operations.h"

static bool read_write(struct fields element, struct item_request *ret_request) {
    static const char *const names[] = {[ACTION_PUT] = "Put",
                                        [ACTION_UPDATE] = "Update",
                                        [ACTION_DELETE] = "Delete",
                                        [ACTION_CHECK] = "ConditionCheck"};
    enum action_kind kind = ACTION_PUT;
    size_t present = 0;
    for (enum action_kind other = ACTION_PUT; other <= ACTION_CHECK; other++) {
        kind = field_is_present(element, names[other]) ? other : kind;
        present += field_is_present(element, names[other]) ? 1 : 0;
    }
    if (present != 1) {
        return api_check(element.call, VIEW("TransactItems can only contain one of Check, Put, Update or Delete"));
    }
    const struct fields fields = field_object(element, names[kind], REQUIRED);
    if (kind == ACTION_UPDATE || kind == ACTION_CHECK) {
        (void)field_of_kind(fields, kind == ACTION_UPDATE ? "UpdateExpression" : "ConditionExpression", REQUIRED,
                            JSON_IS_STRING);
    }
    return item_request_read(fields, kind, ret_request);
}

/* A user who may only write a table may check its items too, because a conditional write reveals as much. */
static struct dynamodb_right right_of(const struct api_call *call, const struct item_request *request) {
    struct dynamodb_right right = item_right(request->action.kind, request->table_name);
    right.action = right.equivalent;
    if (request->action.kind == ACTION_CHECK && !call_has_right(call, right)) {
        right.category = DYNAMODB_WRITE;
    }
    return right;
}

/* A key that does not fit its table cancels the transaction, unlike the other invalid requests. Returns NULL after an
 * error. */
static struct item_request *read_requests(struct api_call *call, bool writes, size_t *ret_count) {
    struct field_list list = field_list(fields_of(call), "TransactItems", REQUIRED, BETWEEN(1, ACTIONS_MAX),
                                        JSON_IS_OBJECT, writes ? "TransactWriteItem" : "TransactGetItem");
    struct item_request *requests = ARENA_ARRAY(call->arena, struct item_request, list.count);
    struct fields element;
    bool is_cancelled = false;
    call_read_capacity_report(call);
    for (size_t i = 0; call_is_valid(call) && field_list_next(&list, &element); i++) {
        (void)(writes ? read_write(element, &requests[i])
                      : item_request_read(field_object(element, "Get", REQUIRED), ACTION_GET, &requests[i]));
    }
    for (size_t i = 0; i < list.count && call_is_valid(call); i++) {
        struct action *action = &requests[i].action;
        action->table = call_table_for(call, right_of(call, &requests[i]));
        if (action->table == NULL || !item_request_check_returned(call, &requests[i], NULL)) {
            return NULL;
        }
        action->result.problem = item_request_problem(call, &requests[i]);
        if (action->kind == ACTION_PUT && attribute_item_size(action->item) > ITEM_BYTES_MAX) {
            (void)api_check(call, action->result.problem);
        }
        action->result.verdict = action->result.problem.size > 0 ? ACTION_IS_INVALID : ACTION_SUCCEEDS;
        is_cancelled = is_cancelled || action->result.problem.size > 0;
    }
    *ret_count = list.count;
    return call_is_valid(call) && (!is_cancelled || call_cancel(call, requests, list.count)) ? requests : NULL;
}

void api_transact_write_items(struct api_call *call) {
    const struct view token =
        field_string(fields_of(call), "ClientRequestToken", OPTIONAL, BETWEEN(1, TOKEN_BYTES_MAX));
    const bool wants_metrics = call_wants_collection_metrics(call);
    size_t count;
    struct item_request *requests = read_requests(call, true, &count);
    if (requests == NULL || !items_transact(call, requests, count, token)) {
        return;
    }
    call_write_capacity(call, CAPACITY_OF_TRANSACTION);
    if (wants_metrics) {
        call_write_collection_metrics(call, requests, count, true);
    }
}

void api_transact_get_items(struct api_call *call) {
    size_t count;
    struct item_request *requests = read_requests(call, false, &count);
    if (requests == NULL || !items_transact(call, requests, count, VIEW(""))) {
        return;
    }
    json_begin(&call->output, VIEW("Responses"), '[');
    for (size_t i = 0; i < count; i++) {
        const struct attribute item = item_request_answer(call, &requests[i]);
        json_begin(&call->output, JSON_NO_NAME, '{');
        if (attribute_exists(item)) {
            json_item(&call->output, VIEW("Item"), item);
        }
        json_end(&call->output, '}');
    }
    json_end(&call->output, ']');
    call_write_capacity(call, CAPACITY_OF_TRANSACTION);
}
