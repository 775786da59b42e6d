#include "cli/import/source_primary.h"

#include "cli/copy/fetch.h"

#include <stdio.h>

enum { CHAIN_LENGTH_MAX = 16, PROBLEM_SIZE = 1024 };

static bool is_replica(const struct resp_reply *info) {
    return reply_info(info, "master_host").size > 0;
}

static const struct resp_reply *ask_source(struct server_import *server) {
    return remote_ask(&server->source, NULL, 0, WORDS(VIEW("INFO"), VIEW("replication")));
}

static bool needs_check(const struct server_import *server) {
    return server->source.kind == REMOTE_REDIS && !server->import->trusts_replica;
}

/* Replaces a replica's INFO with that of the server that it replicates. Returns NULL, or why that failed. */
static const char *ask_upstream(struct client *client, const struct client_login *login,
                                const struct resp_reply **info) {
    char host[ADDRESS_HOST_SIZE];
    struct view name = reply_info(*info, "master_host");
    uint64_t port = text_number(reply_info(*info, "master_port"));
    if (name.size >= sizeof(host) || strchr(quote(name).text, '\\') != NULL || port == 0 || port > UINT16_MAX) {
        return "the address is invalid";
    }
    snprintf(host, sizeof(host), "%.*s", (int)name.size, (const char *)name.data);
    client->login = login;
    if (!client_connect(client, host, (uint16_t)port, REMOTE_CONNECT_MS) ||
        !client_ask(client, WORDS(VIEW("INFO"), VIEW("replication")), REMOTE_CONNECT_MS, info)) {
        return client->error;
    }
    return reply_is_error(*info) ? "it refuses INFO" : NULL;
}

/* Returns the position of the primary at the top of the chain of replicas. Its `history` is 0 after a failure. */
static struct stream_position read_primary(struct server_import *server, const struct resp_reply *info,
                                           char ret_problem[PROBLEM_SIZE]) {
    const uint64_t history = fetch_position_of(info).history;
    const char *failure = NULL;
    struct client client;
    client_init(&client);
    for (int length = 0; failure == NULL && is_replica(info); length++) {
        failure = length == CHAIN_LENGTH_MAX ? "the replicas form a loop"
                                             : ask_upstream(&client, server->source.login, &info);
    }
    struct stream_position position = fetch_position_of(failure == NULL ? info : &reply_null);
    if (position.history == 0 || position.history != history) {
        position.history = 0;
        snprintf(ret_problem, PROBLEM_SIZE,
                 "the source is a replica, and cannot be checked against its primary: %.600s. To compare their "
                 "master_repl_offset yourself, run the import with --trust-replica",
                 failure != NULL ? failure : "their replication ids differ");
    }
    client_release(&client);
    return position;
}

bool source_primary_await(struct server_import *server) {
    struct job *job = &server->import->job;
    struct stream_position goal = {0};
    struct retry retry = {0};
    while (needs_check(server) && job_ok(job)) {
        char problem[PROBLEM_SIZE] = "the source is a replica, and is behind its primary; check the link between them";
        const struct resp_reply *info = ask_source(server);
        const struct stream_position position = fetch_position_of(info);
        if (!remote_expect(&server->source, info, "INFO") || !is_replica(info)) {
            break;
        }
        if (goal.history == 0 || goal.history != position.history) {
            goal = read_primary(server, info, problem);
        }
        if (goal.history != 0 && position.offset >= goal.offset) {
            break;
        }
        job_retry(job, &retry, problem);
    }
    return job_ok(job);
}

void source_primary_warn(struct server_import *server) {
    char problem[PROBLEM_SIZE];
    const struct resp_reply *info = needs_check(server) ? ask_source(server) : &reply_null;
    if (is_replica(info) && read_primary(server, info, problem).history == 0) {
        job_print(&server->import->job, "warning: a cut-over would not finish, because %s", problem);
    }
}
