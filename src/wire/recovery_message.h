/* Messages with which owners find out that every replica of a partition lost its data (repair/recovery.h). */
#ifndef GRAMME_WIRE_RECOVERY_MESSAGE_H
#define GRAMME_WIRE_RECOVERY_MESSAGE_H

#include "base/codec.h"
#include "ring/ring.h"

enum recovery_message_kind {
    /* The sender's replicas that are not complete: for each, a partition (2 bytes) and its state (1 byte). The list
     * replaces the previous one on this link. */
    MESSAGE_REPLICA_STATES = 120,
    /* Within a node, to its first shard: how many partitions were found lost (4 bytes). */
    MESSAGE_PARTITIONS_LOST = 121,
};

enum replica_state {
    REPLICA_COMPLETE,   /* it has kept its data, or has got it back */
    REPLICA_UNVERIFIED, /* it began empty, and the node does not know yet whether it had data before */
    REPLICA_LOST,       /* it lost data, and has not been found equal to a complete replica since */
};

struct replica_state_entry {
    struct partition partition;
    enum replica_state state;
};

void message_add_replica_state(struct buffer *list, struct replica_state_entry entry);
/* False at the end of the list, and on a malformed entry. The caller checks the partition against its ring. */
bool message_next_replica_state(struct reader *list, struct replica_state_entry *ret_entry);

#endif
