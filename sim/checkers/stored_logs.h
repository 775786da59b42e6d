/* Reads the logs on a node's disk as a start would after a crash now (core/consensus/log_store.h). */
#ifndef GRAMME_SIM_CHECKERS_STORED_LOGS_H
#define GRAMME_SIM_CHECKERS_STORED_LOGS_H

#include "sim/world/cluster.h"
#include "version/object.h"

/* The deltas of the key, in the world's scratch memory. They include those of entries that are retired or aborted. */
struct stored_deltas {
    struct object *deltas;
    size_t count;
};

struct stored_deltas stored_logs_deltas(struct cluster *cluster, const struct node *node, struct view key);
/* Whether a log has a write of the key: in the memory of a node that is up, or on the disk of one that may return. */
bool stored_logs_write_key(struct cluster *cluster, struct view key);

#endif
