/* A connection on which a node of Gramme names the keys that change anywhere in the cluster (CLIENT TRACKING with
 * BCAST). It does not name their databases, so each key becomes dirty in all databases that are in use. */
#ifndef GRAMME_CLI_EXPORT_INVALIDATIONS_H
#define GRAMME_CLI_EXPORT_INVALIDATIONS_H

#include "cli/import/from_server.h"

/* Set `server`, and leave the rest zero. The server's `changes` get the keys, and a gap if some may be missing. */
struct invalidations {
    struct server_import *server;
    struct remote_node node;
    bool is_open;
    uint32_t replies_awaited;
};

/* Connects to the source's current node, in place of an earlier connection. Fails the job if the node forbids that. */
void invalidations_open(struct invalidations *feed);
void invalidations_close(struct invalidations *feed);
/* Takes what has arrived. Call it often: the node gives up on a connection that falls behind. */
void invalidations_poll(struct invalidations *feed);
/* Makes sure that the node still serves keys, and takes all that it has sent. Returns false if the feed is lost. */
bool invalidations_catch_up(struct invalidations *feed);

#endif
