#include "dynamodb/operations/item_access.h"
#include "dynamodb/operations/operations.h"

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
        (void)item_request_check_outcome(call, &request);
        write_answer(call, VIEW("Item"), &request);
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
    items_write(call, &request, 1);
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
