/* Messages about replicas that have lost their data (repair/recovery.h). */
#ifndef GRAMME_WIRE_REPAIR_RECOVERY_MESSAGE_H
#define GRAMME_WIRE_REPAIR_RECOVERY_MESSAGE_H

#include "base/codec.h"
#include "ring/ring.h"

enum recovery_message_kind {
    /* The sender's replicas that are not complete: for each, a partition (2 bytes) and its state (1 byte). The list
     * replaces the previous one on this link. */
    MESSAGE_REPLICA_STATES = 120,
    /* Within a node, to its first shard: how many partitions were found lost (4 bytes). */
    MESSAGE_PARTITIONS_LOST = 121,
    /* Between regions: an id (8 bytes), a partition (2 bytes), and 1 if the answering replica is lost too (1 byte). */
    MESSAGE_REFILL = 122,
    MESSAGE_REFILLED = 123,
    /* Within a node. To its first shard: an enum majority_news (1 byte), and after NEWS_MAJORITY_LOST the affected
     * partitions (wire/repair/table_losses.h). After NEWS_OF_REGIONS follow a byte with the regions to report, and
     * their losses (wire/regions/region_losses.h). From the first shard: the sized losses of the regions, and those of
     * the tables. */
    MESSAGE_MAJORITY_NEWS = 124,
};

enum majority_news { NEWS_IN_SYNC, NEWS_CATCHING_UP, NEWS_MAJORITY_LOST, NEWS_OF_REGIONS };

enum replica_state {
    REPLICA_COMPLETE,   /* it has kept its data, or has got it back */
    REPLICA_UNVERIFIED, /* it began empty, and the node does not know yet whether it had data before */
    REPLICA_LOST,       /* it lost data, and has not been found equal to a complete replica since */
    REPLICA_REFILLING,  /* only in messages: COMPLETE, but it has not met all replicas since its loss */
};

struct replica_state_entry {
    struct partition partition;
    enum replica_state state;
};

void message_add_replica_state(struct buffer *list, struct replica_state_entry entry);
/* False at the end of the list, and on a malformed entry. The caller checks the partition against its ring. */
bool message_next_replica_state(struct reader *list, struct replica_state_entry *ret_entry);

struct message_refill {
    uint64_t id; /* never 0 */
    struct partition partition;
    bool is_lost;
};

void message_encode_refill(struct buffer *buffer, enum recovery_message_kind kind,
                           const struct message_refill *message);
bool message_decode_refill(struct view body, struct message_refill *ret_message);

#endif
