/* The messages of a handover (handover/claims.h). */
#ifndef GRAMME_WIRE_CLAIM_MESSAGE_H
#define GRAMME_WIRE_CLAIM_MESSAGE_H

#include "wire/message.h"

enum {
    MESSAGE_CLAIM = 18,
    MESSAGE_REVOKE = 28,
    MESSAGE_ITEM_LEASE = 29,
};

enum claim_state { CLAIM_NONE, CLAIM_ASKING, CLAIM_DRAINING, CLAIM_SERVING };

/* A set of busy keys is a bitmap of this size, indexed by a hash of the key. The empty set has no bytes. */
enum { BUSY_KEYS_BYTES = 256 };

/* A replica's whole state for one partition. Each report replaces the earlier ones. */
struct claim_report {
    struct partition partition;
    enum claim_state state;
    bool wants_answer;
    uint64_t ticket; /* of the sender's latest claim */
    uint64_t number; /* grows with each report of the sending shard */
    uint64_t seen;   /* the number of the latest report that the sender has from the receiver, or 0 */
    struct view busy_keys;
};

/* Asks a transaction to release its locks, because their holder no longer coordinates the partition. */
struct message_revoke {
    struct partition partition;
    struct node_id holder;
    uint64_t age; /* identifies the transaction */
};

/* Passes the lease of a list item to the list's new coordinator. */
struct message_item_lease {
    struct view key;
    struct view item;
    uint32_t left_ms;
};

void message_encode_claim(struct buffer *buffer, const struct claim_report *report);
bool message_decode_claim(struct view body, struct claim_report *ret_report);
void message_encode_revoke(struct buffer *buffer, const struct message_revoke *revoke);
bool message_decode_revoke(struct view body, struct message_revoke *ret_revoke);
void message_encode_item_lease(struct buffer *buffer, const struct message_item_lease *lease);
bool message_decode_item_lease(struct view body, struct message_item_lease *ret_lease);

void busy_keys_add(uint8_t bitmap[static BUSY_KEYS_BYTES], struct view key);
/* Can also be true of a key that was never added. */
bool busy_keys_have(struct view bitmap, struct view key);

#endif
