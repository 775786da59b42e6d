/* The client's end of a TLS connection, without its socket: what is to be sent and what was received go in, what goes
 * over the wire and what it means come out. For the blocking client (client.h); OpenSSL behind it. */
#ifndef GRAMME_SERVER_CLIENT_TLS_H
#define GRAMME_SERVER_CLIENT_TLS_H

#include "base/buffer.h"

enum { CLIENT_TLS_PROBLEM_SIZE = 384 };

/* Whom a client trusts, and its own certificate. For many connections. */
struct client_trust;
struct client_tls_files {
    const char *authority;   /* NULL: those that this machine trusts */
    const char *certificate; /* NULL: none */
    const char *key;
};
/* NULL, and a sentence, when a file can't be used. */
struct client_trust *client_trust_new(const struct client_tls_files *files, char ret_problem[CLIENT_TLS_PROBLEM_SIZE]);
void client_trust_free(struct client_trust *trust);

/* Decides the advice in messages, and whether the certificate must name the host. A source is the Redis server of an
 * import. The default is a node. */
enum client_tls_server { TLS_SERVER_NODE, TLS_SERVER_SOURCE, TLS_SERVER_SOURCE_OF_ANY_NAME };
void client_trust_set_server(struct client_trust *trust, enum client_tls_server server);

struct client_tls;
/* The server must prove to be the host: a name, or an IP address. */
struct client_tls *client_tls_new(const struct client_trust *trust, const char *host);
void client_tls_free(struct client_tls *tls);

enum client_tls_status {
    CLIENT_TLS_DONE,
    CLIENT_TLS_MORE,   /* send what is to be sent, then give what is received */
    CLIENT_TLS_ENDED,  /* the server has closed its end in good order */
    CLIENT_TLS_FAILED, /* client_tls_problem() */
};

/* Until DONE, before anything else. */
enum client_tls_status client_tls_greet(struct client_tls *tls);
/* Encrypts; DONE or FAILED. */
enum client_tls_status client_tls_write(struct client_tls *tls, struct view bytes);
/* Appends what was received so far; DONE: at least a byte. */
enum client_tls_status client_tls_read(struct client_tls *tls, struct buffer *to);

/* The wire. */
void client_tls_take_output(struct client_tls *tls, struct buffer *to);
void client_tls_give_input(struct client_tls *tls, struct view bytes);

/* What went wrong, and what to do, as a sentence that begins behind the server's address. */
const char *client_tls_problem(const struct client_tls *tls);

#endif
