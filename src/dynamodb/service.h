/* The DynamoDB API of one shard: it takes the JSON of a request, and gives the JSON of its reply. It knows neither HTTP
 * nor users, which are the business of dynamodb/transport/session.h. docs/internals/dynamodb.md describes the design.
 *
 * All functions run within a step of the shard. */
#ifndef GRAMME_DYNAMODB_SERVICE_H
#define GRAMME_DYNAMODB_SERVICE_H

#include "base/buffer.h"
#include "base/figure.h"

struct api_call;
struct service;
struct shard;

enum { REQUEST_BYTES_MAX = 24 * 1024 * 1024 }; /* a batch of 16 MiB, if all of it is binary and so in base64 */

enum api_access { API_READS, API_WRITES, API_ADMINISTERS };

struct api_request {
    struct view target; /* the header X-Amz-Target, such as DynamoDB_20120810.PutItem */
    struct view body;
    struct view host;   /* the header Host */
    struct view region; /* of the signature, or empty; it appears in ARNs */
};

struct api_caller {
    void *self;
    /* Whether the caller may use an operation, such as PutItem, on a table. An empty table stands for none. */
    bool (*may)(void *self, struct view operation, enum api_access access, struct view table);
    /* Is called exactly once, unless the call is abandoned. The JSON is borrowed. */
    void (*reply)(void *self, int status, struct view json);
};

/* Every shard needs a service, even without a port, because it may lead the buckets of a table. Free it between
 * shard_stop() and shard_free(). */
struct service *service_new(struct shard *core);
void service_free(struct service *service);

/* Copies what it needs of the request. Returns NULL if it has replied already. */
struct api_call *service_call(struct service *service, const struct api_request *request,
                              const struct api_caller *caller);
/* The caller has gone before its reply. The call may still take effect. */
void service_abandon(struct api_call *call);

/* Appends the JSON of an error. `type` has its namespace, as in com.amazon.coral.service#UnrecognizedClientException.
 */
void service_write_error(struct buffer *json, struct view type, struct view message);

void service_list_metrics(const struct service *service, const struct figure_list *list);

#endif
