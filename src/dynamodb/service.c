#include "dynamodb/service.h"

#include "base/heap.h"
#include "http/json.h"

struct service {
    struct shard *core;
    bool serves;
};

struct service *service_new(struct shard *core, bool serves) {
    struct service *service = heap_take_zeroed(sizeof(*service));
    *service = (struct service){core, serves};
    return service;
}

void service_free(struct service *service) {
    heap_give(service);
}

void service_write_error(struct buffer *json, struct view type, struct view message) {
    struct json writer = {.output = json};
    json_begin(&writer, JSON_NO_NAME, '{');
    json_text(&writer, VIEW("__type"), type);
    json_text(&writer, VIEW("message"), message);
    json_end(&writer, '}');
}

struct api_call *service_call(struct service *service, const struct api_request *request,
                              const struct api_caller *caller) {
    struct buffer json = {0};
    (void)service;
    (void)request;
    service_write_error(&json, VIEW("com.amazon.coral.service#UnknownOperationException"), VIEW("Unknown operation"));
    caller->reply(caller->self, 400, buffer_view(&json));
    buffer_release(&json);
    return NULL;
}

void service_abandon(struct api_call *call) {
    (void)call;
}

void service_list_metrics(const struct service *service, const struct figure_list *list) {
    (void)service;
    (void)list;
}
