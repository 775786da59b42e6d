#include "server/network/dynamodb_protocol.h"

#include "dynamodb/transport/session.h"
#include "front/clients.h"
#include "server/logging/audit_log.h"
#include "server/network/connection.h"
#include "server/security/hashing.h"
#include "server/network/host_names.h"

/* ---- the transport's driver ---- */

static void driver_wake(void *self, void *handle) {
    struct loop *loop = self;
    loop->has_work = true;
    connection_mark_dirty(handle);
}

static bool driver_is_own_host(void *self, struct view host) {
    const struct node *node = ((const struct loop *)self)->node;
    const struct config *config = node->config;
    return host_names_node(host, config->listen_dynamodb, config->members[config->self].client_address,
                           node->certificates);
}

struct dynamodb_options dynamodb_options_of(struct loop *loop) {
    const struct config *config = loop->node->config;
    return (struct dynamodb_options){
        .serves = config->listen_dynamodb[0] != '\0',
        .has_encrypted_disks = config->has_encrypted_disks,
        .new_tables_grow = config->new_tables_grow != 0,
        .limits_stored_bytes = config->strict_transaction_size != 0,
        .driver = {.self = loop,
                   .wake = driver_wake,
                   .audit = audit_log,
                   .is_own_host = driver_is_own_host,
                   .cors_origins = view_of_string(config->dynamodb_cors_origins),
                   .cryptography = config->has_dynamodb_secret ? &hashing_cryptography : NULL,
                   .secret = config->dynamodb_secret}};
}

void dynamodb_write_secret_key(void *self, struct view id, struct buffer *secret) {
    const struct loop *loop = self;
    sigv4_write_secret_key(&hashing_cryptography, &loop->node->config->dynamodb_secret, id, secret);
}

/* The label is no valid id of an access key, so the fingerprint is not a part of any key's secret. */
void dynamodb_write_fingerprint(const struct config *config, const char *before, const char *after,
                                struct buffer *text) {
    enum { DIGITS = 16 };
    if (config->has_dynamodb_secret) {
        buffer_append_string(text, before);
        const size_t start = buffer_size(text);
        sigv4_write_secret_key(&hashing_cryptography, &config->dynamodb_secret, VIEW("fingerprint"), text);
        buffer_truncate(text, start + DIGITS);
        buffer_append_string(text, after);
    }
}

/* ---- the protocol ---- */

static void dynamodb_open(struct connection *connection, const struct arrival *arrival) {
    struct loop *loop = connection->loop;
    struct http_client client = {.handle = connection,
                                 .id = clients_next_id(loop->assembly.redis.front),
                                 .address = arrival->address,
                                 .local_address = view_of_string(arrival->local_address),
                                 .descriptor = arrival->descriptor,
                                 .opened = loop_step(loop).now,
                                 .origin = HTTP_FROM_TRUSTED};
    if (config_is_loopback(arrival->address)) {
        client.origin = HTTP_FROM_LOOPBACK;
    } else if (arrival_is_stranger(arrival, loop->node->config)) {
        client.origin = HTTP_FROM_STRANGER;
    }
    connection->session = http_session_open(&loop->assembly.transport, &client);
}

static void dynamodb_close(struct loop *loop, void *session) {
    assembly_http_close(&loop->assembly, session, loop_step(loop));
}

static void dynamodb_input(struct connection *connection, struct view bytes) {
    assembly_http_input(&connection->loop->assembly, connection->session, bytes, loop_step(connection->loop));
    if (buffer_size(http_session_output(connection->session)) > 0) {
        connection_mark_dirty(connection);
    }
}

static void dynamodb_resume(struct connection *connection) {
    assembly_http_resume(&connection->loop->assembly, connection->session, loop_step(connection->loop));
    connection_mark_dirty(connection);
}

static struct buffer *dynamodb_output(void *session) {
    return http_session_output(session);
}

static void dynamodb_sent(struct connection *connection, size_t bytes) {
    if (bytes > 0) {
        http_session_sent(connection->session, bytes);
    }
}

static bool dynamodb_is(const void *session, enum client_condition condition) {
    switch (condition) {
    case CLIENT_WANTS_INPUT:
        return http_session_wants_input(session);
    case CLIENT_HAS_MORE:
        return http_session_has_more(session);
    case CLIENT_WANTS_CLOSE:
        return http_session_wants_close(session);
    case CLIENT_MUST_CLOSE:
        return http_session_must_close(session);
    case CLIENT_IS_IDLE:
        return http_session_is_idle(session);
    case CLIENT_IS_BETWEEN_REQUESTS:
        return http_session_is_between_requests(session);
    case CLIENT_IS_BLOCKED:
        break;
    }
    return false;
}

static void dynamodb_notify(struct connection *connection, enum client_event event) {
    if (event == CLIENT_DRAINING || event == CLIENT_SOCKET_FAILED) {
        http_session_drain(connection->session);
    } else if (event == CLIENT_INPUT_ENDED) {
        http_session_hang_up(connection->session);
    } else if (event == CLIENT_TICK) {
        http_session_tick(connection->session, loop_step(connection->loop));
        if (http_session_wants_close(connection->session)) {
            connection_mark_dirty(connection);
        }
    }
}

static struct view dynamodb_address(const void *session) {
    return http_session_address(session);
}

static void dynamodb_write_refusal(struct loop *loop, enum client_refusal refusal, struct buffer *output) {
    transport_reject_client(&loop->assembly.transport,
                            refusal == REFUSE_WITHOUT_TLS ? REJECT_WITHOUT_TLS : REJECT_TOO_MANY_CLIENTS,
                            loop_step(loop).wall.ms / 1000, output);
}

const struct client_protocol dynamodb_protocol = {
    .open = dynamodb_open,
    .close = dynamodb_close,
    .input = dynamodb_input,
    .resume = dynamodb_resume,
    .output = dynamodb_output,
    .sent = dynamodb_sent,
    .is = dynamodb_is,
    .notify = dynamodb_notify,
    .address = dynamodb_address,
    .write_refusal = dynamodb_write_refusal,
};
