/* Runs the requests of GRAMME.DYNAMODB in the shard's DynamoDB service. Through it, the command line and the status
 * page reach tables with a Redis login, and need neither an access key nor a DynamoDB port. */
#ifndef GRAMME_NODE_GATEWAY_H
#define GRAMME_NODE_GATEWAY_H

#include "base/view.h"

struct binding;
struct gateway_request;
struct service;

/* Set the pointers, and leave the rest zero. All calls have ended once the service has been freed. */
struct gateway {
    struct service *service;
    struct binding *redis;
    size_t running_calls;
    size_t running_bytes; /* of their requests */
};

/* The `call` of a struct table_gateway (front/front.h). */
void gateway_call(void *self, const struct gateway_request *request, uint64_t token);

#endif
