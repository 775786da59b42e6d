#include "dynamodb/operations/item_access.h"
#include "dynamodb/operations/operations.h"
#include "items/evaluate.h"

static void write_answer(struct api_call *call, struct view name, const struct item_request *request) {
    const struct attribute answer = item_request_answer(call, request);
    if (attribute_exists(answer)) {
        json_item(&call->output, name, answer);
    }
    call_write_capacity(call, CAPACITY_OF_ONE);
}

void api_get_item(struct api_call *call) {
    struct item_request request;
    call_read_capacity_report(call);
    if (item_request_read(fields_of(call), ACTION_GET, &request) && item_request_prepare(call, &request)) {
        items_get(call, &request, 1);
        (void)api_check_result(call, &request.outcome);
        write_answer(call, VIEW("Item"), &request);
    }
}

/* Unlike an update expression, AttributeUpdates creates no item if all its actions are DELETE. */
static bool is_legacy_removal(struct api_call *call, const struct expression *update) {
    bool only_removes = update != NULL && field_is_present(fields_of(call), "AttributeUpdates");
    for (uint32_t i = 0; only_removes && i < update->count; i++) {
        only_removes = update->operands[i]->kind == EXPRESSION_REMOVE || update->operands[i]->kind == EXPRESSION_DELETE;
    }
    return only_removes;
}

/* Succeeds without an effect if the item is missing. */
static void update_if_present(struct api_call *call, struct item_request *request) {
    struct action *action = &request->action;
    struct expression *key = expression_of_name(table_primary(action->table)->keys[0].name, call->arena);
    struct expression *exists = expression_new(EXPRESSION_EXISTS, key, NULL, call->arena);
    action->condition =
        action->condition != NULL ? expression_new(EXPRESSION_AND, exists, action->condition, call->arena) : exists;
    action->wants_old = true;
    items_write(call, request, 1);
    if (action->result.verdict == ACTION_FAILS_CONDITION && !attribute_exists(action->result.old)) {
        action->result.verdict = ACTION_SUCCEEDS;
    }
}

static void write_item(struct api_call *call, enum action_kind kind) {
    static const char *const names[] = {"ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW", NULL};
    static const enum returned meanings[] = {RETURNS_ALL_NEW, RETURNS_UPDATED_OLD, RETURNS_ALL_OLD, RETURNS_NONE,
                                             RETURNS_UPDATED_NEW};
    struct item_request request;
    call_read_capacity_report(call);
    const bool wants_metrics = call_wants_collection_metrics(call);
    const int choice = field_choice(fields_of(call), "ReturnValues", OPTIONAL, names);
    if (!item_request_read(fields_of(call), kind, &request)) {
        return;
    }
    request.returned = choice >= 0 ? meanings[choice] : RETURNS_NONE;
    if (kind != ACTION_UPDATE && request.returned > RETURNS_ALL_OLD) {
        (void)api_check(call, VIEW("ReturnValues can only be ALL_OLD or NONE"));
    }
    if (!item_request_prepare(call, &request)) {
        return;
    }
    if (is_legacy_removal(call, request.action.update) &&
        condition_holds(request.action.condition, NO_ATTRIBUTE, call->arena)) {
        update_if_present(call, &request);
    } else {
        items_write(call, &request, 1);
    }
    if (item_request_check_outcome(call, &request)) {
        write_answer(call, VIEW("Attributes"), &request);
    }
    if (wants_metrics) {
        call_write_collection_metrics(call, &request, 1, false);
    }
}

void api_put_item(struct api_call *call) {
    write_item(call, ACTION_PUT);
}

void api_update_item(struct api_call *call) {
    write_item(call, ACTION_UPDATE);
}

void api_delete_item(struct api_call *call) {
    write_item(call, ACTION_DELETE);
}
