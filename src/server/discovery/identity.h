/* Gives a node with `discovery` a new id after it was removed from the cluster, so that a cluster can shrink and grow
 * again with the same names and volumes.
 *
 * The node first moves its old store aside and restarts. Like any node without data, it then asks a seed for the
 * membership log. If the log calls for another generation, the node stores that number and restarts once more. A crash
 * between these steps only repeats one of them. The store must be closed during both. */
#ifndef GRAMME_SERVER_DISCOVERY_IDENTITY_H
#define GRAMME_SERVER_DISCOVERY_IDENTITY_H

#include "server/config/config.h"

/* The first generation of this node that has not left or been declared dead. `ring` belongs to `log`. */
uint32_t identity_generation(const struct config *config, const struct membership *log, const struct ring *ring);

/* Both functions log their outcome, and return false after a failure. */

/* Keeps the files, because a member that was declared dead may have the only copy of a write. */
bool identity_set_store_aside(const struct config *config);
/* Deletes the store, which is empty but carries the old id, and records the configuration's generation. */
bool identity_adopt_generation(const struct config *config);

#endif
