/* Remembers which hosts run Sentinel clients. Those clients check that a listed replica has the ROLE `slave`, whereas
 * health checks on other hosts expect `master` of every node.
 *
 * A client asks one node and then connects to another, so each query is reported to all threads of the region:
 *
 *     report = THREAD_MASTER_NAME, the master's name, [a space, the client's host]
 *
 * A thread that restarts or forgets a host says `master`, and the client then asks Sentinel again. */
#ifndef GRAMME_FRONT_SENTINEL_CLIENTS_H
#define GRAMME_FRONT_SENTINEL_CLIENTS_H

#include "base/buffer.h"

struct front;

/* A thread remembers the hosts that have asked most recently. */
enum { SENTINEL_HOSTS_MAX = 4096 };

/* The client's host as the other nodes see it. A socket that listens for IPv6 reports an IPv4 address with a prefix. A
 * client on the node's own machine has the node's address, unless the whole cluster is on the loopback network. */
struct view sentinel_client_host(struct view address, const char *node_address);
/* `address` is that of the client's connection, with its port. The name must be plain (sentinel.h). */
void sentinel_clients_write_report(const struct front *front, struct view name, struct view address,
                                   struct buffer *report);
/* Takes a report without its first byte. */
void sentinel_clients_take_report(struct front *front, struct view report);
bool sentinel_clients_include(const struct front *front, struct view address);

#endif
