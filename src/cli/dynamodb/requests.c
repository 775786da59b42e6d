#include "cli/dynamodb/requests.h"

#include "cli/remote/topology.h"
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

enum answer_kind { ANSWER_LASTING, ANSWER_THROTTLED, ANSWER_NODE_FAILED };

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

static enum answer_kind take_answer(struct remote *remote, struct table_request *request,
                                    const struct resp_reply *answer, struct arena *arena) {
    const int64_t status = reply_item(answer, 0)->integer;
    const struct json_value *json = NULL;
    if (!remote_expect(remote, answer, "GRAMME.DYNAMODB")) {
        return ANSWER_LASTING;
    }
    if (json_value_parse(arena_copy(arena, reply_item(answer, 1)->text), SIZE_MAX, arena, &json) != NULL) {
        job_fail(remote->job, "%s sent a malformed reply to %s", remote->current->address.text, request->operation);
        return ANSWER_LASTING;
    }
    request->reply = status == 200 ? json : NULL;
    request->error = text_after(member_text(json, "__type"), "#", ' ');
    request->message = member_text(json, member(json, "message") != NULL ? "message" : "Message");
    request->was_in_doubt |= status == 500;
    return status >= 500                                               ? ANSWER_NODE_FAILED
           : table_request_failed_with(request, "ThrottlingException") ? ANSWER_THROTTLED
                                                                       : ANSWER_LASTING;
}

/* Keeps the requests that must be repeated at the start of `waiting`, and returns their number. */
static size_t attempt(struct remote *remote, struct table_request **waiting, size_t count, struct arena *arena) {
    const uint64_t doubts = remote->writes_in_doubt;
    struct pipeline pipeline = {0};
    bool has_node_failed = false;
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        pipeline_request(&pipeline, REQUEST_WRITE, VIEW(""));
        pipeline_command(&pipeline,
                         WORDS(VIEW("GRAMME.DYNAMODB"), view_of_string(waiting[i]->operation), waiting[i]->json));
    }
    (void)remote_run(remote, &pipeline);
    for (size_t i = 0; i < count && job_ok(remote->job); i++) {
        const enum answer_kind kind = take_answer(remote, waiting[i], pipeline.requests[i].reply, arena);
        waiting[i]->was_in_doubt |= remote->writes_in_doubt > doubts;
        has_node_failed |= kind == ANSWER_NODE_FAILED;
        if (kind != ANSWER_LASTING) {
            waiting[left++] = waiting[i];
        }
    }
    pipeline_release(&pipeline);
    if (has_node_failed) {
        topology_fail_over(remote);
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
        retry = count < before ? (struct retry){0} : retry;
        if (count > 0) {
            (void)job_retry(remote->job, &retry, table_request_problem(waiting[0], arena));
        }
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
        job_fail(remote->job, "the cluster has no table %s%s", quote(name).text, advice);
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

static void add_index(struct table *table, enum index_kind kind, const struct json_value *json,
                      const struct json_value *description) {
    if (table->index_count == INDEXES_MAX || view_equal(member_text(json, "IndexStatus"), VIEW("DELETING"))) {
        return;
    }
    struct table_index *index = &table->indexes[table->index_count++];
    *index = (struct table_index){.kind = kind, .name = member_text(json, "IndexName")};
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
    add_index(&table, INDEX_PRIMARY, description, description);
    for (const struct json_value *at = member_first(description, "LocalSecondaryIndexes"); at != NULL; at = at->next) {
        add_index(&table, INDEX_LOCAL, at, description);
    }
    for (const struct json_value *at = member_first(description, "GlobalSecondaryIndexes"); at != NULL; at = at->next) {
        add_index(&table, INDEX_GLOBAL, at, description);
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
