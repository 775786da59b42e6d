/* What would keep a lock holder from writing its key. It reports this in one byte, as the context of its answer to a
 * LOCK, because a transaction cannot be refused any more once it has stored a redo record. */
#ifndef GRAMME_CORE_COORDINATOR_LOCKS_WRITE_OBSTACLE_H
#define GRAMME_CORE_COORDINATOR_LOCKS_WRITE_OBSTACLE_H

#define MEMORY_SHORT_DETAIL "BUSY memory is full (memory-limit); nothing stored"
#define MEMORY_FULL_ADVICE                                                                                             \
    "BUSY the node is full: it has reached its memory-limit; nothing was done. Delete keys, raise memory-limit, or "   \
    "set maxmemory and maxmemory-policy"
#define BUDGET_FULL_DETAIL                                                                                             \
    "BUSY the node is full: this keyspace has reached maxmemory, and its maxmemory-policy allows no key to be "        \
    "evicted; nothing was done. Delete keys, or change either setting"

enum write_obstacle {
    WRITE_OBSTACLE_NONE,
    WRITE_OBSTACLE_MEMORY, /* this and the next stop only writes that make the key larger */
    WRITE_OBSTACLE_DISK,
    WRITE_OBSTACLE_QUORUM,
    WRITE_OBSTACLE_BUDGET, /* `maxmemory`; it stops only writes that make the key larger */
};

#endif
