/* One HTTP/1.1 connection to the DynamoDB API. It takes the client's bytes, passes each authenticated request to the
 * service, and leaves the replies in its output. It does no I/O and reads no clock.
 *
 *      IDLE --> HEAD --> BODY --> CALLING --> IDLE
 *                 |       |
 *                 +-------+--> SKIPPING --> IDLE     the request has been rejected, and its body is discarded
 *      any phase --> ENDED                           the driver sends the output, and closes the connection
 *
 * A session serves one request at a time. It keeps further input, and wants no more, until that request has its reply
 * and the client has read most of the output. Bodies, kept input and output count against the node's memory budget.
 *
 * Input, resuming and closing may call the service, and must run within a step of the shard. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_SESSION_H
#define GRAMME_DYNAMODB_TRANSPORT_SESSION_H

#include "core/api.h"
#include "dynamodb/transport/transport.h"
#include "wire/resp/client_info.h"

enum {
    /* For a request's head, and for any pause in its body. */
    HTTP_READ_TIMEOUT_MS = 10000,
    /* A body that arrives more slowly uses up the timeout too. */
    HTTP_BODY_BYTES_PER_S_MIN = 16 * 1024,
    /* A session that has more unsent output starts no request. */
    HTTP_UNSENT_BYTES_MAX = 64 * 1024,
    /* A client that reads none of its output for so long is disconnected. */
    HTTP_WRITE_TIMEOUT_MS = 60000,
    /* A stranger must send a correctly signed request within this time, or it could hold one of max-clients for ever.
     */
    HTTP_STRANGER_TIMEOUT_MS = 30000,
};

/* This decides who may act as a `default` that needs no password. */
enum http_origin {
    HTTP_FROM_LOOPBACK, /* perhaps a web page in a local browser, so the Host header must name this node */
    HTTP_FROM_TRUSTED,  /* it has a client certificate, or the configuration trusts the network */
    HTTP_FROM_STRANGER, /* it needs an access key */
};

struct http_client {
    void *handle;        /* the driver's */
    const char *address; /* is copied */
    enum http_origin origin;
    /* These are only for CLIENT LIST and CLIENT KILL. */
    uint64_t id;
    struct view local_address; /* is copied */
    int descriptor;
    struct instant opened;
};

struct http_session;

struct http_session *http_session_open(struct transport *transport, const struct http_client *client);
/* Abandons a call that is in progress. */
void http_session_close(struct http_session *session);
/* The `visit` of a struct client_source, whose `self` is a transport. */
void http_sessions_visit(void *self, client_visitor *visitor, void *context);

void http_session_input(struct http_session *session, struct view bytes, struct moment moment);
/* Goes on with the input that the session has kept, if http_session_has_more(). */
void http_session_resume(struct http_session *session, struct moment moment);
/* Call this about once a second. It enforces the timeouts and frees unused memory. */
void http_session_tick(struct http_session *session, struct moment moment);
/* The client has closed its end of the connection. */
void http_session_hang_up(struct http_session *session);
/* The node is stopping: the next reply ends the session. */
void http_session_drain(struct http_session *session);
/* Ends the sessions that were open at `opened_by`, each after the reply that it owes. Returns their number. */
uint32_t http_sessions_dismiss(struct transport *transport, struct instant opened_by);

/* The driver consumes what it sends, and then calls http_session_sent(). */
struct buffer *http_session_output(struct http_session *session);
void http_session_sent(struct http_session *session, size_t bytes);

struct view http_session_address(const struct http_session *session);
bool http_session_wants_input(const struct http_session *session);
bool http_session_has_more(const struct http_session *session);
/* Every request that has arrived in full has its reply. */
bool http_session_is_idle(const struct http_session *session);
/* It is idle, and has no part of another request. */
bool http_session_is_between_requests(const struct http_session *session);
/* The driver should close the connection after the output. */
bool http_session_wants_close(const struct http_session *session);
/* The driver should close the connection at once, because the client does not read or has been killed. */
bool http_session_must_close(const struct http_session *session);

#endif
