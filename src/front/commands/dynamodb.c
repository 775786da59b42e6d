/* GRAMME.DYNAMODB: one request of the DynamoDB API, sent over the Redis protocol. */
#include "front/commands/commands.h"
#include "front/access/users.h"
#include "front/pending/answer.h"

static void finish_request(struct answer *answer) {
    int64_t status = 0;
    if (answer_is_good(answer)) {
        (void)view_to_int64(answer->result->detail, &status);
        resp_write_array(answer->reply, 2);
        resp_write_integer(answer->reply, status);
        resp_write_bulk(answer->reply, answer->result->object);
    }
}

/* It is not `is_alone`, because a bulk load needs many requests in flight on one connection. */
static const struct pending_kind request_kind = {.finish = finish_request};

void run_gramme_dynamodb(struct call *call) {
    struct front *front = call->front;
    const struct table_gateway *gateway = &front->options.tables;
    if (gateway->call == NULL || call->session->user == NULL) {
        call_error(call, VIEW("ERR GRAMME.DYNAMODB cannot run in a script or a transaction; send it on its own"));
        return;
    }
    struct pending *pending = pending_begin(front, call->session, &request_kind, 1);
    pending->submitted = 1;
    const struct gateway_request request = {.operation = call->arguments[1],
                                            .json = call->arguments[2],
                                            .is_uncounted = call->session->is_uncounted,
                                            .user = session_user_name(call->session),
                                            .rules = buffer_view(&call->session->user->rules),
                                            .address = blob_view(&call->session->address)};
    gateway->call(gateway->self, &request, flight_begin(&front->flights, pending, 0));
}
