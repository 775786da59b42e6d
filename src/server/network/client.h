/* A blocking RESP client with a deadline: for the subcommands, and for a node that has yet to join. */
#ifndef GRAMME_SERVER_NETWORK_CLIENT_H
#define GRAMME_SERVER_NETWORK_CLIENT_H

#include "base/arena.h"
#include "base/buffer.h"
#include "server/security/client_tls.h"
#include "wire/resp/resp_reader.h"

enum { CLIENT_ERROR_SIZE = 512, CLIENT_NAME_SIZE = 96 };

/* How it gets in. */
struct client_login {
    const char *user;           /* NULL: AUTH with the password alone, which Redis 5 needs */
    const char *password;       /* NULL: it does not log in */
    struct client_trust *trust; /* NULL: no TLS */
};

struct client {
    const struct client_login *login; /* NULL: as anybody; borrowed, and taken by client_connect() */
    int descriptor;                   /* -1: not connected */
    struct client_tls *tls;           /* NULL: without TLS */
    struct buffer input;
    struct resp_reader reader;
    size_t consumed; /* of the input, by the last reply */
    struct arena arena;
    /* May be NULL. Otherwise it is called for each part of a reply, and the timeout applies to each part. */
    void (*on_progress)(void *observer);
    void *observer;
    char name[CLIENT_NAME_SIZE];   /* of the server, in that sentence: */
    char error[CLIENT_ERROR_SIZE]; /* after a failure */
};

void client_init(struct client *client);
void client_release(struct client *client);

/* Each within timeout_ms. False after a failure, and the connection is closed. Port 0: the host is the path of a
 * node's Unix socket, where nobody has to log in. */
bool client_connect(struct client *client, const char *host, uint16_t port, int timeout_ms);
/* *ret_reply, which may be an error that the node answered, lasts until the next call. */
/* The halves of client_ask(), for several requests at once: the answers come in their order. */
bool client_send(struct client *client, struct view requests, int timeout_ms);
bool client_receive(struct client *client, int timeout_ms, const struct resp_reply **ret_reply);
bool client_ask(struct client *client, const struct view *arguments, size_t count, int timeout_ms,
                const struct resp_reply **ret_reply);
/* Appends what has arrived to `input` without waiting, for a caller that parses and consumes `input` itself. */
bool client_poll(struct client *client);

#endif
