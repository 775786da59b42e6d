/* The operator's door: a Unix socket, whose mode says who may open it. */
#ifndef GRAMME_SERVER_NETWORK_OPERATOR_SOCKET_H
#define GRAMME_SERVER_NETWORK_OPERATOR_SOCKET_H

/* What the other end of such a connection is called. */
#define OPERATOR_ADDRESS "unix-socket:0"

/* Makes the socket, with mode 0660, in the place of one that nobody listens to any more. Returns its descriptor, or -1
 * with errno: EADDRINUSE when somebody does. */
int operator_socket_listen(const char *path, int backlog);

/* A connection to the socket; -1 with errno. */
int operator_socket_connect(const char *path);

#endif
