/* Completes the configuration of a node that has the `discovery` setting.
 *
 * Such nodes are numbered: the node named store-2 is reached at store-2.DOMAIN, and the nodes from store-0 to
 * store-(founders - 1) create the cluster. Ids are derived from the names, so every node computes the same founders. */
#ifndef GRAMME_SERVER_CONFIG_DISCOVERY_H
#define GRAMME_SERVER_CONFIG_DISCOVERY_H

#include "server/config/config.h"

/* In the data folder: the node's generation in decimal digits. Without the file, the generation is 0. */
#define DISCOVERY_GENERATION_FILE "generation"
/* In the data folder: the certificate that the node issues to itself. */
#define DISCOVERY_TLS_FOLDER "tls"

struct parser;

/* Call it after the last line, before any check for missing settings. */
bool finish_discovery(struct parser *parser);

/* The node with that number. An id cannot be used again after its member was removed, so a node that returns has the
 * next generation. */
struct member discovery_member(const struct config *config, uint32_t number, uint32_t generation);

#endif
