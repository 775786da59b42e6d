/* The client's end of a TLS connection, without its socket: what is to be sent and what was received go in, what goes
 * over the wire and what it means come out. For the blocking client (client.h); OpenSSL behind it. */
#ifndef GRAMME_SERVER_SECURITY_CLIENT_TLS_H
#define GRAMME_SERVER_SECURITY_CLIENT_TLS_H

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

enum client_tls_state {
    CLIENT_TLS_HANDSHAKE,
    CLIENT_TLS_OPEN,
    CLIENT_TLS_ENDED,  /* the server has closed its end in good order */
    CLIENT_TLS_FAILED, /* client_tls_problem() */
};

enum client_tls_state client_tls_state(const struct client_tls *tls);

/* Returns all that must be sent, including handshake messages and alerts. The result lasts until the next call. */
struct view client_tls_encrypt(struct client_tls *tls, struct view bytes);
/* Takes received bytes, and appends their plaintext to `to`. The bytes may be in the reserved space of `to`. */
void client_tls_decrypt(struct client_tls *tls, struct view bytes, struct buffer *to);

/* What went wrong, and what to do, as a sentence that begins behind the server's address. */
const char *client_tls_problem(const struct client_tls *tls);

#endif
