/* The membership log on its way (members/membership/roster.h): entries that the other end has not got, and what they
 * lead to. */
#ifndef GRAMME_WIRE_MEMBERS_MEMBERSHIP_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_MEMBERSHIP_MESSAGE_H

#include "base/hashing/hash.h"
#include "wire/message.h"

enum membership_message_kind {
    MESSAGE_MEMBERSHIP = 80,
    MESSAGE_REPORT = 81, /* within a node: how far the sender is with it (members/membership/advance.h) */
};

struct message_membership {
    uint64_t version;   /* with these entries */
    struct digest ring; /* ring_digest() of it */
    struct view events; /* membership_encode() */
};

/* The replicas that have work to do for one partition divide these shares, so their sum counts the partition once. */
enum { SHARES_PER_PARTITION = 420 };

/* Versions: of each, that the sender has come so far. */
struct message_report {
    uint64_t run;
    uint64_t drained;     /* adopted, durably, and no request that began under an earlier one is open */
    uint64_t filled;      /* JOINT: holds all that it is to hold in the new placement */
    uint64_t clean;       /* REST: holds nothing that it is not to hold */
    uint32_t to_fill;     /* partitions that are not */
    uint32_t former;      /* partitions of which that is not so */
    uint64_t copied_mib;  /* that its bootstrap has received in this phase */
    uint64_t all_drained; /* within a node, from its first shard: every awaited member has */
    uint32_t shares_left; /* of the partitions that it has to fill or to hand off */
    uint32_t copy_ms;     /* that its bootstrap will still take; 0: none, or unknown */
};

void message_encode_membership(struct buffer *buffer, const struct message_membership *message);
bool message_decode_membership(struct view body, struct message_membership *ret_message);

#endif
