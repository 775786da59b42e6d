/* TLS on a connection (server/network/connection.h): who speaks it, and the way between what is written and what is
 * sent.
 *
 * Clients find one port. Only TLS begins with TLS_FIRST_BYTE, so the first byte that comes tells:
 *
 *      UNKNOWN --a plain command--> PLAIN                         `tls-clients yes`: refused, with a line that says why
 *         +-----TLS_FIRST_BYTE--> TLS: greeting --> open
 *
 * A greeting costs as much as a hundred commands. So few are looked at in a turn, the newest first: when many wait,
 * those who came first are the ones who have given up. Peers don't wait.
 *
 * What holds: a connection that waits to be greeted is in its loop's list until it is closed, however that comes about;
 * no more is encrypted than the next write takes, so that the limits on output hold for what is not. */
#ifndef GRAMME_SERVER_SECURITY_ENCRYPTION_H
#define GRAMME_SERVER_SECURITY_ENCRYPTION_H

#include "server/network/connection.h"

struct tls;

/* To a client that speaks plainly where `tls-clients yes` holds. */
#define ENCRYPTION_IS_DEMANDED "-ERR this port speaks TLS: connect with --tls, rediss:// or ssl=True\r\n"

/* A client was accepted. */
void encryption_expect(struct connection *connection);
/* A peer was, and said that so far. */
void encryption_begin_peer(struct connection *connection, struct view first_bytes);
/* A peer was dialed: by TLS or not. */
void encryption_begin_dialed(struct connection *connection);

/* Only for a connection that uses TLS. */
struct tls *encryption_tls(const struct connection *connection);

/* What came, of all but plain connections. May end the connection. */
void encryption_take(struct connection *connection, struct view bytes);
/* As connection_send(), of what the session or link wrote. */
bool encryption_send(struct connection *connection, struct buffer *output);
/* The connection is over for the other end, or for want of patience: a greeting that came to nothing is told of. */
void encryption_lose(struct connection *connection);
/* Tells the other end that nothing more comes. Nothing that comes is read any more. */
void encryption_end(struct connection *connection);

/* In the turn. */
void encryption_greet_some(struct loop *loop);
/* To greet. */
bool encryption_takes_too_long(const struct connection *connection);
/* Gives unused memory back. */
void encryption_tidy(struct connection *connection);

#endif
