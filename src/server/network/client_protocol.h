/* What a connection (server/network/connection.h) needs of a client's session, whichever protocol the client uses. */
#ifndef GRAMME_SERVER_NETWORK_CLIENT_PROTOCOL_H
#define GRAMME_SERVER_NETWORK_CLIENT_PROTOCOL_H

#include "server/loop/loop.h"

struct connection;

enum client_condition {
    CLIENT_WANTS_INPUT,
    CLIENT_HAS_MORE,    /* it can go on with input that it has kept */
    CLIENT_WANTS_CLOSE, /* after its output */
    CLIENT_MUST_CLOSE,  /* at once */
    CLIENT_IS_IDLE,     /* every complete request has its reply */
    CLIENT_IS_BETWEEN_REQUESTS,
    CLIENT_IS_BLOCKED, /* it waits for a key, and may as well wait at another node */
};

enum client_event {
    CLIENT_TLS_OPENED,
    CLIENT_SOCKET_FAILED, /* its replies will be discarded */
    CLIENT_INPUT_ENDED,   /* the client has closed its end, or reset the connection */
    CLIENT_ENDED,         /* it has begun to want to be closed */
    CLIENT_DRAINING,      /* the node is stopping */
    CLIENT_TICK,          /* about once a second */
};

enum client_refusal { REFUSE_TOO_MANY_CLIENTS, REFUSE_WITHOUT_TLS };

struct client_protocol {
    /* Sets the connection's `session`. */
    void (*open)(struct connection *connection, const struct arrival *arrival);
    void (*close)(struct loop *loop, void *session);
    void (*input)(struct connection *connection, struct view bytes);
    void (*resume)(struct connection *connection);
    struct buffer *(*output)(void *session);
    /* That many bytes have been taken from the output. */
    void (*sent)(struct connection *connection, size_t bytes);
    bool (*is)(const void *session, enum client_condition condition);
    void (*notify)(struct connection *connection, enum client_event event);
    struct view (*address)(const void *session);
    /* Appends the only reply that a refused client gets. It needs no session. */
    void (*write_refusal)(struct loop *loop, enum client_refusal refusal, struct buffer *output);
};

extern const struct client_protocol redis_protocol;
extern const struct client_protocol dynamodb_protocol;

static inline const struct client_protocol *arrival_protocol(const struct arrival *arrival) {
    return arrival->is_dynamodb ? &dynamodb_protocol : &redis_protocol;
}

/* The client is on another machine, needs no certificate, and the configuration does not trust the whole network. */
static inline bool arrival_is_stranger(const struct arrival *arrival, const struct config *config) {
    bool is_proved = config->tls.clients == CONFIG_DEMAND_YES && config->tls.client_certificates == CONFIG_DEMAND_YES;
    return !is_proved && !config->insecure_bind && !config_is_loopback(arrival->address);
}

#endif
