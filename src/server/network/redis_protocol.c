/* Connects Redis clients to their sessions (front/session.h). */
#include "server/network/client_protocol.h"

#include "base/codec.h"
#include "front/clients.h"
#include "front/session.h"
#include "server/security/encryption.h"
#include "tls/names.h"
#include "tls/tls.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

/* The first name that is a user. */
static void enter_as_visitor(struct connection *connection, const struct arrival *arrival) {
    struct loop *loop = connection->loop;
    struct reader names = reader_of(buffer_view(&arrival->names));
    bool is_user = false;
    while (!is_user && reader_left(&names) > 0 && !names.failed) {
        is_user = assembly_enter(&loop->assembly, connection->session, read_sized(&names), loop_step(loop));
    }
}

static void redis_open(struct connection *connection, const struct arrival *arrival) {
    struct loop *loop = connection->loop;
    const struct client_ends ends = {arrival->address, arrival->local_address, arrival->descriptor};
    connection->session = assembly_open(&loop->assembly, connection, &ends, loop_step(loop));
    if (arrival->redirects) {
        session_redirect(connection->session);
    }
    if (arrival->is_operator) {
        front_enter_as_operator(loop->assembly.redis.front, connection->session);
        return;
    }
    if (arrival->is_by_http) {
        front_leave_uncounted(loop->assembly.redis.front, connection->session);
        enter_as_visitor(connection, arrival);
    }
    if (arrival_is_stranger(arrival, loop->node->config)) {
        session_guard(connection->session);
    }
}

static void redis_close(struct loop *loop, void *session) {
    assembly_close(&loop->assembly, session, loop_step(loop));
}

/* A client without TCP_NODELAY keeps what it writes until all before is acknowledged, which else waits for a reply. */
static void acknowledge_now(const struct connection *connection) {
    int descriptor;
    int yes = 1;
    if (uv_fileno((const uv_handle_t *)&connection->socket, &descriptor) == 0) {
        (void)setsockopt(descriptor, IPPROTO_TCP, TCP_QUICKACK, &yes, sizeof(yes));
    }
}

static void redis_input(struct connection *connection, struct view bytes) {
    struct loop *loop = connection->loop;
    front_counters(loop->assembly.redis.front)->input_bytes += bytes.size;
    assembly_input(&loop->assembly, connection->session, bytes, loop_step(loop));
    if (session_listens_meanwhile(connection->session)) {
        acknowledge_now(connection);
    }
}

static void redis_resume(struct connection *connection) {
    assembly_resume(&connection->loop->assembly, connection->session, loop_step(connection->loop));
}

static struct buffer *redis_output(void *session) {
    return session_output(session);
}

static void redis_sent(struct connection *connection, size_t bytes) {
    front_counters(connection->loop->assembly.redis.front)->output_bytes += bytes;
    client_count_output(connection->session, bytes);
}

static bool redis_is(const void *session, enum client_condition condition) {
    switch (condition) {
    case CLIENT_WANTS_INPUT:
        return session_wants_input(session);
    case CLIENT_HAS_MORE:
        return session_has_more(session);
    case CLIENT_WANTS_CLOSE:
        return session_wants_close(session);
    case CLIENT_MUST_CLOSE:
        return session_must_close(session);
    case CLIENT_IS_IDLE:
        return session_is_idle(session);
    case CLIENT_IS_BETWEEN_REQUESTS:
        return session_is_between_commands(session);
    case CLIENT_IS_BLOCKED:
        return session_sleeps(session);
    }
    return false;
}

/* A client may show the certificate of a node. */
static void recognise_node(struct connection *connection) {
    struct cluster_id cluster;
    struct node_id node;
    struct buffer uri = {0};
    for (size_t nth = 0; tls_uri(encryption_tls(connection), nth, &uri); nth++) {
        if (tls_read_node(buffer_view(&uri), &cluster, &node) &&
            memcmp(&cluster, &connection->loop->node->config->secrets.cluster, sizeof(cluster)) == 0) {
            assembly_enter_as_node(&connection->loop->assembly, connection->session, node);
        }
        buffer_clear(&uri);
    }
    buffer_release(&uri);
}

/* The first name in the certificate that is a user. */
static void enter_as_named(struct connection *connection) {
    struct loop *loop = connection->loop;
    struct buffer uri = {0};
    bool is_user = false;
    for (size_t nth = 0; !is_user && tls_uri(encryption_tls(connection), nth, &uri); nth++) {
        struct view user = tls_read_user(buffer_view(&uri));
        is_user = assembly_enter(&loop->assembly, connection->session, user, loop_step(loop));
    }
    buffer_release(&uri);
}

static void log_foreigner(const struct session *session) {
    const char *protocol = session_foreign_protocol(session);
    struct view address = session_address(session);
    if (protocol != NULL) {
        log_repeated(CONFIG_LOG_WARNING, "client-refused", (struct log_subject){.kind = "protocol", .name = protocol},
                     "address=%.*s why=\"the client uses %s, but this port expects the Redis protocol\"",
                     (int)address.size, (const char *)address.data, protocol);
    }
}

static void redis_notify(struct connection *connection, enum client_event event) {
    if (event == CLIENT_TLS_OPENED) {
        recognise_node(connection);
        if (connection->loop->node->config->tls.naming == CONFIG_NAMING_URI) {
            enter_as_named(connection);
        }
    } else if (event == CLIENT_SOCKET_FAILED) {
        session_skip_reads(connection->session);
    } else if (event == CLIENT_INPUT_ENDED) {
        session_abandon(connection->session);
    } else if (event == CLIENT_DRAINING) {
        session_hurry(connection->session);
    } else if (event == CLIENT_ENDED) {
        log_foreigner(connection->session);
    }
}

static struct view redis_address(const void *session) {
    return session_address(session);
}

static void redis_write_refusal(struct loop *loop, enum client_refusal refusal, struct buffer *output) {
    (void)loop;
    buffer_append_view(output, refusal == REFUSE_WITHOUT_TLS ? VIEW(ENCRYPTION_IS_DEMANDED)
                                                             : VIEW("-ERR max number of clients reached\r\n"));
}

const struct client_protocol redis_protocol = {
    .open = redis_open,
    .close = redis_close,
    .input = redis_input,
    .resume = redis_resume,
    .output = redis_output,
    .sent = redis_sent,
    .is = redis_is,
    .notify = redis_notify,
    .address = redis_address,
    .write_refusal = redis_write_refusal,
};
