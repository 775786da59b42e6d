/* Deletes the tree nodes whose header is gone. A DEL or an expiry leaves the header, which deletes its own nodes. But a
 * header can also vanish at once: in a flush, a purge, a handoff or a crash, or through damage. The sweep also deletes
 * damaged nodes, which a tree treats like missing ones.
 *
 *     IDLE --> PROBING --> OBJECTS --> HINTS --> NODES --> IDLE
 *                 |        notes the generations   deletes the nodes
 *                 v        that are in use         of all others
 *               IDLE, if the partition has no nodes
 *
 * Invariant: a generation is spared if a header or a staged tree had it during the scans, or got it since they began.
 */
#ifndef GRAMME_CORE_REPAIR_PURGE_NODE_SWEEP_H
#define GRAMME_CORE_REPAIR_PURGE_NODE_SWEEP_H

#include "base/buffer.h"
#include "shared/storage.h"

struct shard;

enum node_sweep_state { SWEEP_IDLE, SWEEP_PROBING, SWEEP_OBJECTS, SWEEP_HINTS, SWEEP_NODES };

struct node_sweep {
    enum node_sweep_state state;
    struct partition partition;
    uint64_t next_hash;
    bool is_scanning;
    uint32_t ticks;
    uint32_t scans_left; /* in this tick */
    struct buffer live;  /* uint64_t generations; sorted in NODES */
};

void node_sweep_release(struct shard *shard);
void node_sweep_beat(struct shard *shard);

#endif
