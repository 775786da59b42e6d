/* The DynamoDB API of one shard: it takes the JSON of a request, and gives the JSON of its reply. It knows neither HTTP
 * nor users, which are the business of dynamodb/transport/session.h. docs/internals/dynamodb.md describes the design.
 *
 * All functions run within a step of the shard. */
#ifndef GRAMME_DYNAMODB_SERVICE_H
#define GRAMME_DYNAMODB_SERVICE_H

#include "base/buffer.h"
#include "base/figure.h"
#include "dynamodb/call_costs.h"
#include "users/dynamodb_rules.h"
#include "wire/health/audit_record.h"

struct api_call;
struct rate_limiter;
struct service;
struct shard;
struct used_key;

enum { REQUEST_BYTES_MAX = 24 * 1024 * 1024 }; /* a batch of 16 MiB, if all of it is binary and so in base64 */

enum request_source { SOURCE_HTTP, SOURCE_REDIS, SOURCE_STATUS_PAGE };

struct api_request {
    enum request_source source;
    struct view target; /* the header X-Amz-Target, such as DynamoDB_20120810.PutItem */
    struct view body;
    struct view host;   /* the header Host */
    struct view region; /* of the signature, or empty; it appears in ARNs, and selects a replica */
    struct view user;   /* for the log, like the client's address */
    struct view address;
    uint32_t user_rate_per_s; /* 0: the user has no limit, or the caller enforces it */
};

enum call_end {
    CALL_SUCCEEDED,
    CALL_CONDITION_FAILED,
    CALL_CLIENT_ERROR,
    CALL_THROTTLED,
    CALL_SERVER_ERROR,
    CALL_ENDS
};

struct named_table {
    struct view name;
    bool is_known; /* the shard has its definition; otherwise the name may be anything that a client has made up */
};

struct call_report {
    const struct api_request *request;
    const char *operation; /* a constant */
    const struct named_table *tables;
    size_t table_count;
    const struct used_key *keys;
    size_t key_count;
    enum call_end end;
    uint64_t took_us;
    uint64_t work_ns; /* its cost in all shards */
};

typedef void call_observer(void *self, const struct call_report *report);

struct api_caller {
    void *self;
    bool (*may)(void *self, const struct dynamodb_right *right);
    /* Is called exactly once, unless the call is abandoned. The JSON is borrowed. */
    void (*reply)(void *self, int status, struct view json);
    struct client_costs *costs; /* of its connection; may be NULL */
};

/* Every shard needs a service, even without a port, because it may lead the buckets of a table. Free it between
 * shard_stop() and shard_free(). The logger may be NULL. */
struct service *service_new(struct shard *core, audit_logger *log_change, bool has_encrypted_disks);
void service_free(struct service *service);
void service_let_new_tables_grow(struct service *service, bool grow);
void service_limit_stored_bytes(struct service *service, bool limits);
/* Call this before any request has a user's rate. The service borrows both, and reads the flag for each request. */
void service_set_limits(struct service *service, struct rate_limiter *limiter, const bool *enforces_table_limits);

/* Copies what it needs of the request. Returns NULL if it has replied already. */
struct api_call *service_call(struct service *service, const struct api_request *request,
                              const struct api_caller *caller);
/* The client has closed its end of the connection. A read that has not started is refused. */
void service_hang_up(struct api_call *call);
/* The caller has gone before its reply. The call may still take effect. */
void service_abandon(struct api_call *call);

/* Appends the JSON of an error. `type` has its namespace, as in com.amazon.coral.service#UnrecognizedClientException.
 */
void service_write_error(struct buffer *json, struct view type, struct view message);

/* The observer gets a borrowed report of each call, just before the reply. */
void service_observe(struct service *service, call_observer *observe, void *self);
void service_list_metrics(const struct service *service, const struct figure_list *list);
/* For bucket_report_read() (tables/sweep.h). */
struct view service_bucket_reports(const struct service *service);
/* For replica_report_read() (global/senders.h). */
void service_write_replica_reports(const struct service *service, struct buffer *reports);

#endif
