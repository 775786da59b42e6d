#include "cli/dynamodb/requests.h"

#include "cli/dynamodb/aws_client.h"
#include "cli/remote/topology.h"
#include "dynamodb/operations/table_fields.h"
#include "items/number.h"
#include "items/text.h"
#include "server/clock.h"

/* ---- JSON ---- */

const struct json_value *member(const struct json_value *object, const char *name) {
    return object != NULL && object->kind == JSON_IS_OBJECT ? json_value_field(object, view_of_string(name)) : NULL;
}

struct view member_text(const struct json_value *object, const char *name) {
    const struct json_value *value = member(object, name);
    return value != NULL && value->kind < JSON_IS_LIST ? value->text : VIEW("");
}

const struct json_value *member_first(const struct json_value *object, const char *name) {
    const struct json_value *value = member(object, name);
    return value != NULL && value->kind == JSON_IS_LIST ? value->first : NULL;
}

const char *arena_string(struct arena *arena, struct view text) {
    return (const char *)FORMAT(arena, "%%", text, VIEW("\0")).data;
}

/* ---- requests ---- */

/* LimitExceededException is how a stream throttles. */
#define TEMPORARY_IN_AWS "ProvisionedThroughputExceededException RequestLimitExceeded LimitExceededException"
/* Credentials that have worked may yet be renewed in their profile file, even one setting at a time. */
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
    return request->status != 0 && request->status != 429 && request->status < 500 &&
           !table_request_failed_with(request, "ThrottlingException") &&
           !(remote->http != NULL && text_is_among(request->error, TEMPORARY_IN_AWS)) &&
           !(remote->http != NULL && aws_client_has_succeeded(remote->http) &&
             text_is_among(request->error, WRONG_CREDENTIALS));
}

/* A read must leave no write in doubt, because an import answers a doubt by repairing the table. */
static bool only_reads(const struct table_request *request) {
    return text_is_among(view_of_string(request->operation), "Scan BatchGetItem DescribeTable ListTagsOfResource");
}

/* A restore or an import must not run at the capacity of its table. Older releases ignore the field. */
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

struct table_request table_request_about(struct remote *remote, const char *operation, struct view table,
                                         struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", table);
    return table_request_run(remote, operation, request_end(&json, arena), arena);
}

/* ---- descriptions ---- */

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

static enum attribute_type defined_type(const struct json_value *description, struct view name) {
    for (const struct json_value *at = member_first(description, "AttributeDefinitions"); at != NULL; at = at->next) {
        if (view_equal(member_text(at, "AttributeName"), name)) {
            return attribute_type_named(member_text(at, "AttributeType"));
        }
    }
    return ATTRIBUTE_MISSING;
}

/* The place of the name among `names`, or 0. */
static int choice_of(struct view name, const char *const *names) {
    for (int i = 0; names[i] != NULL; i++) {
        if (view_equal(name, view_of_string(names[i]))) {
            return i;
        }
    }
    return 0;
}

static void add_index(struct table *table, enum index_kind kind, const struct json_value *json,
                      const struct json_value *description, struct arena *arena) {
    if (table->index_count == INDEXES_MAX || view_equal(member_text(json, "IndexStatus"), VIEW("DELETING"))) {
        return;
    }
    struct table_index *index = &table->indexes[table->index_count++];
    const struct json_value *projection = member(json, "Projection");
    const struct json_value *units = member(json, "ProvisionedThroughput");
    struct buffer included = {0};
    for (const struct json_value *at = member_first(projection, "NonKeyAttributes"); at != NULL; at = at->next) {
        attribute_write(&included, (struct attribute){ATTRIBUTE_STRING, at->text});
    }
    *index = (struct table_index){
        .kind = kind,
        .name = member_text(json, "IndexName"),
        .projection = (enum projection_type)choice_of(member_text(projection, "ProjectionType"), projection_names),
        .included = {ATTRIBUTE_LIST, arena_adopt(arena, &included)},
        .added_in = kind == INDEX_GLOBAL ? 1 : 0,
        .throughput = {text_number(member_text(units, "ReadCapacityUnits")),
                       text_number(member_text(units, "WriteCapacityUnits"))}};
    for (const struct json_value *key = member_first(json, "KeySchema"); key != NULL && index->key_count < KEYS_MAX;
         key = key->next) {
        const struct view name = member_text(key, "AttributeName");
        index->keys[index->key_count++] = (struct key_attribute){.name = name, .type = defined_type(description, name)};
        if (view_equal(member_text(key, "KeyType"), VIEW("HASH")) && index->key_count <= KEY_PARTS_MAX) {
            index->partition_key_count++;
        }
    }
}

struct table table_of_description(const struct json_value *description, struct arena *arena) {
    struct table table = {.name = member_text(description, "TableName"),
                          .indexes = ARENA_ARRAY(arena, struct table_index, INDEXES_MAX)};
    const struct json_value *stream = member(description, "StreamSpecification");
    table.stream.is_enabled = view_equal(member_text(stream, "StreamEnabled"), VIEW("true"));
    table.stream.view = (enum stream_view)choice_of(member_text(stream, "StreamViewType"), stream_view_names);
    table.is_protected = view_equal(member_text(description, "DeletionProtectionEnabled"), VIEW("true"));
    add_index(&table, INDEX_PRIMARY, description, description, arena);
    for (const struct json_value *at = member_first(description, "LocalSecondaryIndexes"); at != NULL; at = at->next) {
        add_index(&table, INDEX_LOCAL, at, description, arena);
    }
    for (const struct json_value *at = member_first(description, "GlobalSecondaryIndexes"); at != NULL; at = at->next) {
        add_index(&table, INDEX_GLOBAL, at, description, arena);
    }
    return table;
}

bool item_expires(const struct table *table, struct attribute item, uint64_t after_s) {
    enum { IGNORED_AGE_S = 5 * 365 * 24 * 3600 }; /* DynamoDB takes an older time for a mistake */
    const struct attribute time = attribute_get(item, table->ttl_attribute);
    const uint64_t now_s = unix_time_ms() / 1000;
    uint64_t time_s;
    return time.type == ATTRIBUTE_NUMBER && number_to_count(time.bytes, &time_s) && time_s <= now_s + after_s &&
           time_s + IGNORED_AGE_S >= now_s;
}
