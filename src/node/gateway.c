#include "node/gateway.h"

#include "base/heap.h"
#include "dynamodb/service.h"
#include "front/binding/binding.h"
#include "users/dynamodb_rules.h"

/* Each call has a stack and a copy of its request, and one connection can pipeline any number of them. */
enum { RUNNING_CALLS_MAX = 256, RUNNING_BYTES_MAX = 2 * REQUEST_BYTES_MAX };

/* It has its own copy of the user, because the session may end or log in again before the reply. */
struct gateway_call {
    struct gateway *gateway;
    struct user user;
    size_t bytes;
    uint64_t token;
};

static bool may(void *self, const struct dynamodb_right *right) {
    const struct gateway_call *call = self;
    return dynamodb_is_allowed(&call->user, right);
}

static void reply(void *self, int status, struct view json) {
    struct gateway_call *call = self;
    struct gateway *gateway = call->gateway;
    const uint64_t token = call->token;
    const uint8_t digits[] = {(uint8_t)('0' + status / 100), (uint8_t)('0' + status / 10 % 10),
                              (uint8_t)('0' + status % 10)};
    gateway->running_calls--;
    gateway->running_bytes -= call->bytes;
    user_release(&call->user);
    heap_give(call);
    binding_complete(
        gateway->redis, token,
        &(struct result){.outcome = OUTCOME_DONE, .object = json, .detail = view_of(digits, sizeof(digits))});
}

static const char *refusal_of(const struct gateway *gateway, struct view json) {
    static_assert(REQUEST_BYTES_MAX == 24 * 1024 * 1024, "the error below names the limit");
    if (json.size > REQUEST_BYTES_MAX) {
        return "ERR a DynamoDB request can have at most 24 MiB";
    }
    return gateway->running_calls == RUNNING_CALLS_MAX || gateway->running_bytes + json.size > RUNNING_BYTES_MAX
               ? "BUSY too many GRAMME.DYNAMODB requests are running; nothing was done, so try again"
               : NULL;
}

void gateway_call(void *self, const struct gateway_request *request, uint64_t token) {
    struct gateway *gateway = self;
    const char *refusal = refusal_of(gateway, request->json);
    if (refusal != NULL) {
        const struct result result = result_refused(REASON_NONE, view_of_string(refusal));
        binding_complete(gateway->redis, token, &result);
        return;
    }
    struct gateway_call *call = heap_take(sizeof(*call));
    *call = (struct gateway_call){.gateway = gateway, .bytes = request->json.size, .token = token};
    user_init(&call->user);
    (void)user_read(&call->user, request->rules);
    gateway->running_calls++;
    gateway->running_bytes += request->json.size;

    struct buffer target = {0};
    buffer_append_view(&target, VIEW("DynamoDB_20120810."));
    buffer_append_view(&target, request->operation);
    const struct api_request forwarded = {.source = request->is_uncounted ? SOURCE_STATUS_PAGE : SOURCE_REDIS,
                                          .target = buffer_view(&target),
                                          .body = request->json,
                                          .user = request->user,
                                          .address = request->address};
    (void)service_call(gateway->service, &forwarded, &(struct api_caller){.self = call, .may = may, .reply = reply});
    buffer_release(&target);
}
