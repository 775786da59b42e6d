#include "cli/dynamodb/requests.h"

#include "cli/dynamodb/aws/aws_client.h"
#include "cli/remote/topology.h"
#include "dynamodb/operations/table_fields.h"
#include "items/text.h"

/* LimitExceededException is how a stream throttles. */
#define TEMPORARY_IN_AWS "ProvisionedThroughputExceededException RequestLimitExceeded LimitExceededException"
/* Credentials that have worked may yet be renewed, by their program or in their file, even one setting at a time. */
#define WRONG_CREDENTIALS "ExpiredTokenException UnrecognizedClientException InvalidSignatureException"

const char *table_request_problem(const struct table_request *request, struct arena *arena) {
    return arena_string(arena, FORMAT(arena, "% failed with %: %", view_of_string(request->operation), request->error,
                                      request->message));
}

bool table_request_expect(const struct table_request *request, struct job *job, struct arena *arena) {
    return request->reply != NULL ? job_ok(job) : job_fail(job, "%s", table_request_problem(request, arena));
}

struct json request_begin(struct buffer *body, const char *name, struct view text) {
    struct json json = {.output = body};
    json_begin(&json, JSON_NO_NAME, '{');
    json_text(&json, view_of_string(name), text);
    return json;
}

struct view request_end(struct json *json, struct arena *arena) {
    json_end(json, '}');
    return arena_adopt(arena, json->output);
}

/* Returns false if the request must be repeated. */
static bool take_answer(const struct remote *remote, struct table_request *request, struct arena *arena) {
    const struct json_value *json = NULL;
    json = json_value_parse(request->body, SIZE_MAX, arena, &json) == NULL ? json : NULL;
    const struct view type = member_text(json, "__type");
    request->reply = request->status == 200 ? json : NULL;
    request->error = text_contains(type, "#") ? text_after(type, "#", ' ') : type;
    request->message = member_text(json, member(json, "message") != NULL ? "message" : "Message");
    if (request->reply == NULL && type.size == 0) {
        request->error =
            request->status == 0 ? VIEW("no reply") : FORMAT(arena, "HTTP %", text_of_integer(arena, request->status));
        request->message = arena_copy(arena, view_of_string(quote(request->body).text));
    }
    if (strcmp(request->operation, "CreateBackup") == 0 && text_contains(request->message, "disk is full")) {
        return true; /* an export can do without it */
    }
    if (strcmp(request->operation, "UpdateTable") == 0 && view_starts_with(request->message, VIEW(NO_SPACE_MESSAGE))) {
        return false; /* compactions may yet make room for the index */
    }
    if (remote->http != NULL && text_is_among(request->error, WRONG_CREDENTIALS)) {
        aws_client_note_refusal(remote->http);
        return !aws_client_has_succeeded(remote->http);
    }
    return request->status != 0 && request->status != 429 && request->status < 500 &&
           !table_request_failed_with(request, "ThrottlingException") &&
           !(remote->http != NULL && text_is_among(request->error, TEMPORARY_IN_AWS));
}

/* A read must leave no write in doubt, because an import answers a doubt by repairing the table. */
static bool only_reads(const struct table_request *request) {
    return text_is_among(view_of_string(request->operation), "Scan BatchGetItem DescribeTable ListTagsOfResource");
}

/* A restore or an import must not run at the capacity of its table. */
static struct view without_limits(const struct table_request *request, struct arena *arena) {
    const struct view json = request->json;
    return text_is_among(view_of_string(request->operation), "Scan BatchGetItem BatchWriteItem")
               ? FORMAT(arena, "%,\"GrammeUnlimited\":true}", view_slice(json, 0, json.size - 1))
               : json;
}

static void send_to_gramme(struct remote *remote, struct table_request **requests, size_t count, struct arena *arena) {
    const uint64_t doubts = remote->writes_in_doubt;
    struct pipeline pipeline = {0};
    bool has_node_failed = false;
    for (size_t i = 0; i < count; i++) {
        pipeline_request(&pipeline, only_reads(requests[i]) ? REQUEST_READ : REQUEST_WRITE, VIEW(""));
        pipeline_command(&pipeline, WORDS(VIEW("GRAMME.DYNAMODB"), view_of_string(requests[i]->operation),
                                          without_limits(requests[i], arena)));
    }
    (void)remote_run(remote, &pipeline);
    for (size_t i = 0; i < count && remote_expect(remote, pipeline.requests[i].reply, "GRAMME.DYNAMODB"); i++) {
        struct table_request *request = requests[i];
        request->status = reply_item(pipeline.requests[i].reply, 0)->integer;
        request->body = arena_copy(arena, reply_item(pipeline.requests[i].reply, 1)->text);
        remote->writes_in_doubt += request->status == 500 && !only_reads(request) ? 1 : 0;
        request->was_in_doubt |= remote->writes_in_doubt > doubts;
        has_node_failed |= request->status >= 500;
    }
    pipeline_release(&pipeline);
    if (has_node_failed) {
        topology_fail_over(remote);
    }
}

/* Keeps the requests that must be repeated at the start of `waiting`, and returns their number. */
static size_t attempt(struct remote *remote, struct table_request **waiting, size_t count, struct arena *arena) {
    size_t left = 0;
    if (remote->http != NULL) {
        aws_client_send(remote->http, waiting, count, arena);
    } else {
        send_to_gramme(remote, waiting, count, arena);
    }
    for (size_t i = 0; i < count && job_ok(remote->job); i++) {
        if (!take_answer(remote, waiting[i], arena)) {
            waiting[left++] = waiting[i];
        }
    }
    return left;
}

bool table_requests_run(struct remote *remote, struct table_request *requests, size_t count, struct arena *arena) {
    struct table_request **waiting = ARENA_ARRAY(arena, struct table_request *, count);
    struct retry retry = {0};
    for (size_t i = 0; i < count; i++) {
        waiting[i] = &requests[i];
    }
    while (count > 0 && job_ok(remote->job)) {
        const size_t before = count;
        count = attempt(remote, waiting, count, arena);
        job_retry_rest(remote->job, &retry, before, count, table_request_problem(waiting[0], arena));
    }
    return job_ok(remote->job);
}

struct table_request table_request_run(struct remote *remote, const char *operation, struct view json,
                                       struct arena *arena) {
    struct table_request request = {.operation = operation, .json = json};
    (void)table_requests_run(remote, &request, 1, arena);
    return request;
}

struct table_request table_request_try(struct remote *remote, const char *operation, struct view json,
                                       struct arena *arena) {
    enum { ATTEMPTS = 4, PAUSE_MS = 100 };
    struct table_request request = {.operation = operation, .json = json};
    struct table_request *waiting = &request;
    for (int64_t made = 1; job_ok(remote->job) && attempt(remote, &waiting, 1, arena) > 0 && made < ATTEMPTS; made++) {
        job_sleep(remote->job, made * PAUSE_MS);
    }
    return request;
}

struct table_request table_request_about(struct remote *remote, const char *operation, struct view table,
                                         struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table);
    return table_request_run(remote, operation, request_end(&json, arena), arena);
}

const struct json_value *table_describe(struct remote *remote, struct view name, const char *advice,
                                        struct arena *arena) {
    const struct table_request request = table_request_about(remote, "DescribeTable", name, arena);
    if (table_request_failed_with(&request, "ResourceNotFoundException")) {
        job_fail(remote->job, "the %s has no table %s%s", remote->http != NULL ? "source" : "cluster", quote(name).text,
                 advice);
    } else if (member(request.reply, "Table") == NULL) {
        job_fail(remote->job, "%s", table_request_problem(&request, arena));
    }
    return member(request.reply, "Table");
}
