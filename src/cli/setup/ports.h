/* Ports for new nodes. */
#ifndef GRAMME_CLI_SETUP_PORTS_H
#define GRAMME_CLI_SETUP_PORTS_H

#include <stddef.h>
#include <stdint.h>

/* Whether a node could listen there now; else errno says why not. True of hosts that aren't this machine. */
bool port_is_free(const char *host, uint16_t port);
/* Whether the host is an IP address of this machine. */
bool host_is_here(const char *host);

/* For a node's page and metrics: 1000 above the port for its clients, or, where another program has that or a node is
 * meant to get it (`planned`), 1100 above it, and so on. 0 when there is none. */
uint16_t port_for_page(const char *host, uint16_t client_port, const uint16_t *planned, size_t count);

#endif
