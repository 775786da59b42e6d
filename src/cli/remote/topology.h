/* Finds out what kind of server an address belongs to and which nodes it has, and connects to them. */
#ifndef GRAMME_CLI_REMOTE_TOPOLOGY_H
#define GRAMME_CLI_REMOTE_TOPOLOGY_H

#include "cli/remote/remote.h"

/* Each fails the job unless the server is of that kind. Call remote_close() in either case. */
bool remote_open_redis(struct remote *remote, struct job *job, const struct address *address,
                       const struct client_login *login, const char *role);
bool remote_open_gramme(struct remote *remote, struct job *job, const struct address *address);
void remote_close(struct remote *remote);

/* Does nothing if the node is connected. On failure, it sets the remote's `problem`. */
bool topology_connect(struct remote *remote, struct remote_node *node);
/* Sets `problem` from the error of the node's connection. Returns false. */
bool topology_note_failure(struct remote *remote, const struct remote_node *node);
/* Finds or adds the node at HOST:PORT. An empty host means that of `reporter`. Returns NULL for an invalid address. */
struct remote_node *topology_node(struct remote *remote, struct view address, const struct remote_node *reporter);
/* Reads a Redis Cluster's primaries and slots again. Returns false if no node answers. */
bool topology_refresh(struct remote *remote);
/* Looks for other nodes to use after one was unavailable. */
void topology_fail_over(struct remote *remote);

#endif
