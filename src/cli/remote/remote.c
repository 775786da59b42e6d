#include "cli/remote/remote.h"

#include "cli/remote/topology.h"
#include "cli/cluster/troubles.h"
#include "ring/slot.h"
#include "wire/resp/resp_writer.h"

#include <stdio.h>

#define UNAVAILABLE_CODES "NOREPLICAS NOQUORUM IOERR LOADING CLUSTERDOWN MASTERDOWN"
#define TEMPORARY_CODES   UNAVAILABLE_CODES " BUSY TRYAGAIN INDOUBT MOVED ASK"

static struct remote_node *route(const struct remote *remote, const struct request *request) {
    if (request->node != NULL || request->asking != NULL) {
        return request->node != NULL ? request->node : request->asking;
    }
    struct remote_node *owner = remote->slots == NULL ? NULL : remote->slots[slot_of_key(request->key).value];
    return owner != NULL ? owner : remote->current;
}

static void note_unknown_outcome(struct remote *remote, struct request *request) {
    remote->writes_in_doubt += request->kind == REQUEST_READ ? 0 : 1;
    request->state = request->kind == REQUEST_WRITE_ONCE ? REQUEST_ABANDONED : REQUEST_WAITING;
}

static void note_error(struct remote *remote, const struct remote_node *node, const struct resp_reply *error) {
    snprintf(remote->problem, sizeof(remote->problem), "%s answered %s", node->address.text, quote(error->text).text);
}

static void redirect(struct remote *remote, const struct remote_node *from, struct request *request,
                     struct view error) {
    bool is_permanent = view_equal(view_take_until(&error, ' '), VIEW("MOVED"));
    uint64_t slot = text_number(view_take_until(&error, ' '));
    struct remote_node *to = topology_node(remote, error, from);
    if (is_permanent) {
        remote->slots[slot % SLOT_COUNT] = to;
    } else {
        request->asking = to;
    }
}

/* Reads a request's replies. `ret_may_have_run` says whether some of a MULTI block may have run despite an error. */
static bool receive(struct client *client, const struct request *request, struct arena *arena,
                    struct resp_reply *ret_reply, bool *ret_may_have_run) {
    bool is_block = request->command_count > 1;
    const struct resp_reply *reply;
    *ret_reply = reply_null;
    *ret_may_have_run = false;
    if (request->asking != NULL && !client_receive(client, REMOTE_REPLY_MS, &reply)) {
        return false;
    }
    for (size_t i = 0; i < request->command_count; i++) {
        bool is_last = i + 1 == request->command_count;
        if (!client_receive(client, REMOTE_REPLY_MS, &reply)) {
            return false;
        }
        *ret_may_have_run |= is_block && (reply_is_error(reply) ? i == 0 : is_last);
        for (size_t item = 0; is_block && item < reply->count; item++) {
            reply = reply_is_error(&reply->items[item]) ? &reply->items[item] : reply;
        }
        if (!reply_is_error(ret_reply) && (is_last || reply_is_error(reply))) {
            *ret_reply = reply_copy(reply, arena);
        }
    }
    return true;
}

/* Returns false if the node is unavailable. */
static bool finish(struct remote *remote, struct remote_node *node, struct request *request, struct arena *arena) {
    struct resp_reply *reply = ARENA_ARRAY(arena, struct resp_reply, 1);
    bool may_have_run = false;
    bool is_received = node->client.descriptor >= 0 && receive(&node->client, request, arena, reply, &may_have_run);
    request->asking = NULL;
    if (!is_received) {
        note_unknown_outcome(remote, request);
        return topology_note_failure(remote, node);
    }
    if (!reply_has_code(reply, TEMPORARY_CODES)) {
        request->state = REQUEST_ANSWERED;
        request->reply = reply;
        return true;
    }
    note_error(remote, node, reply);
    request->state = REQUEST_WAITING;
    if (remote->slots != NULL && reply_has_code(reply, "MOVED ASK")) {
        redirect(remote, node, request, reply->text);
    } else if (may_have_run || reply_has_code(reply, "INDOUBT")) {
        note_unknown_outcome(remote, request);
    }
    return !reply_has_code(reply, UNAVAILABLE_CODES);
}

/* SELECT is not pipelined: if it failed, the writes after it would go to the wrong database. */
static bool select_database(struct remote *remote, struct remote_node *node, struct pipeline *pipeline) {
    const struct resp_reply *reply;
    if (node->database == pipeline->database) {
        return true;
    }
    struct view number = pipeline_number(pipeline, pipeline->database);
    if (!client_ask(&node->client, WORDS(VIEW("SELECT"), number), REMOTE_REPLY_MS, &reply)) {
        return topology_note_failure(remote, node);
    }
    if (reply_has_code(reply, TEMPORARY_CODES)) {
        note_error(remote, node, reply);
        return false;
    }
    node->database = pipeline->database;
    return remote_expect(remote, reply, "SELECT");
}

/* Sends the node its share of the requests, and reads the replies. Returns false if the node is unavailable. */
static bool exchange(struct remote *remote, struct remote_node *node, struct pipeline *pipeline) {
    struct buffer output = {0};
    for (size_t i = 0; i < pipeline->count; i++) {
        struct request *request = &pipeline->requests[i];
        if (request->state != REQUEST_WAITING || route(remote, request) != node) {
            continue;
        }
        if (buffer_size(&output) == 0 && !(topology_connect(remote, node) && select_database(remote, node, pipeline))) {
            request->asking = NULL;
            return false;
        }
        if (request->asking != NULL) {
            resp_write_command(&output, WORDS(VIEW("ASKING")));
        }
        buffer_append_view(&output, pipeline_commands_of(pipeline, i));
        request->state = REQUEST_SENT;
    }
    bool is_available = buffer_size(&output) == 0 || client_send(&node->client, buffer_view(&output), REMOTE_REPLY_MS);
    buffer_release(&output);
    for (size_t i = 0; i < pipeline->count; i++) {
        if (pipeline->requests[i].state == REQUEST_SENT) {
            is_available &= finish(remote, node, &pipeline->requests[i], &pipeline->arena);
        }
    }
    return is_available;
}

/* Returns how many requests are still waiting. */
static size_t attempt(struct remote *remote, struct pipeline *pipeline) {
    bool are_available = true;
    size_t waiting = 0;
    for (struct remote_node *node = remote->nodes; node != NULL; node = node->next) {
        are_available &= exchange(remote, node, pipeline);
    }
    if (!are_available) {
        topology_fail_over(remote);
    }
    for (size_t i = 0; i < pipeline->count; i++) {
        struct request *request = &pipeline->requests[i];
        if (request->state == REQUEST_WAITING && request->node != NULL && !request->node->is_shard) {
            request->state = REQUEST_ABANDONED;
        }
        waiting += request->state == REQUEST_WAITING ? 1 : 0;
    }
    return waiting;
}

bool remote_run(struct remote *remote, struct pipeline *pipeline) {
    struct retry retry = {0};
    for (size_t waiting = pipeline->count; waiting > 0 && job_ok(remote->job);) {
        size_t before = waiting;
        waiting = attempt(remote, pipeline);
        job_tick(remote->job);
        job_retry_rest(remote->job, &retry, before, waiting, remote->problem);
    }
    return job_ok(remote->job);
}

static const struct resp_reply *ask(struct remote *remote, struct remote_node *node, uint32_t database, struct view key,
                                    const struct view *words, size_t count) {
    struct pipeline *pipeline = &remote->last;
    pipeline_clear(pipeline);
    pipeline->database = database;
    pipeline_request(pipeline, REQUEST_READ, key)->node = node;
    pipeline_command(pipeline, words, count);
    remote_run(remote, pipeline);
    return pipeline->requests[0].reply;
}

const struct resp_reply *remote_ask(struct remote *remote, struct remote_node *node, uint32_t database,
                                    const struct view *words, size_t count) {
    return ask(remote, node, database, VIEW(""), words, count);
}

const struct resp_reply *remote_ask_key(struct remote *remote, uint32_t database, const struct view *words,
                                        size_t count) {
    return ask(remote, NULL, database, words[1], words, count);
}

bool remote_expect(struct remote *remote, const struct resp_reply *reply, const char *command) {
    if (!reply_is_error(reply)) {
        return job_ok(remote->job);
    }
    char redis_advice[96] = "";
    if (remote->role != NULL && reply_has_code(reply, "NOAUTH")) {
        snprintf(redis_advice, sizeof(redis_advice), ": give a password with --%s-password-file FILE or REDISCLI_AUTH",
                 remote->role);
    }
    return job_fail(remote->job, "%s refused %s with %s%s", remote->current->address.text, command,
                    quote(reply->text).text,
                    remote->kind == REMOTE_GRAMME ? trouble_advice(reply->text) : redis_advice);
}
