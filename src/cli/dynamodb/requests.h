/* Requests of the DynamoDB API, sent with GRAMME.DYNAMODB or over HTTP. A request is repeated, through another node if
 * necessary, until it gets a lasting answer or the job's timeout has passed. */
#ifndef GRAMME_CLI_DYNAMODB_REQUESTS_H
#define GRAMME_CLI_DYNAMODB_REQUESTS_H

#include "cli/dynamodb/description.h"
#include "cli/remote/remote.h"
#include "http/json.h"

struct table_request {
    const char *operation;
    struct view json;

    int64_t status; /* of HTTP; 0: there was no reply, and `body` says why */
    struct view body;
    const struct json_value *reply; /* NULL unless the request has succeeded */
    struct view error;              /* such as ValidationException */
    struct view message;
    bool was_in_doubt; /* an earlier attempt may have taken effect */
};

/* Begins the JSON of a request with one field. request_end() moves the JSON into the arena. */
struct json request_begin(struct buffer *body, const char *name, struct view text);
struct view request_end(struct json *json, struct arena *arena);

/* Runs the requests concurrently, and keeps their answers in the arena. Returns false if the job has failed. */
bool table_requests_run(struct remote *remote, struct table_request *requests, size_t count, struct arena *arena);
struct table_request table_request_run(struct remote *remote, const char *operation, struct view json,
                                       struct arena *arena);
/* For a request that the job can do without. It gives up after a few attempts, and does not fail the job then. */
struct table_request table_request_try(struct remote *remote, const char *operation, struct view json,
                                       struct arena *arena);
/* For a request with no field but TableName. */
struct table_request table_request_about(struct remote *remote, const char *operation, struct view table,
                                         struct arena *arena);

static inline bool table_request_failed_with(const struct table_request *request, const char *error) {
    return view_equal(request->error, view_of_string(error));
}

/* What went wrong, as a sentence without a full stop. */
const char *table_request_problem(const struct table_request *request, struct arena *arena);
/* Fails the job unless the request has succeeded. Returns job_ok(). */
bool table_request_expect(const struct table_request *request, struct job *job, struct arena *arena);

/* The result of DescribeTable. Returns NULL and fails the job if there is no such table; `advice` ends that message. */
const struct json_value *table_describe(struct remote *remote, struct view name, const char *advice,
                                        struct arena *arena);

#endif
