/* Messages of the exchange between two owners of a partition (repair/exchange.h). Decoders borrow, and refuse trailing
 * bytes. */
#ifndef GRAMME_WIRE_REPAIR_EXCHANGE_MESSAGE_H
#define GRAMME_WIRE_REPAIR_EXCHANGE_MESSAGE_H

#include "base/codec.h"
#include "base/hashing/hash.h"
#include "base/identity.h"
#include "wire/repair/eviction_message.h"

enum exchange_message_kind {
    MESSAGE_ROOTS = 30,          /* what I have, partition by partition */
    MESSAGE_SAME = 31,           /* of those, the ones that asked and are the same here */
    MESSAGE_SUMMARY = 35,        /* all roots of what we both own, as one digest */
    MESSAGE_SUMMARY_ANSWER = 36, /* mine of the same */
    MESSAGE_ALL_SAME = 37,       /* to that: they are equal */
    MESSAGE_SYNC_OFFER = 150,    /* u16* partitions that differ, and whose roots asked for an answer */
    MESSAGE_SYNC_REQUEST = 151,  /* u64 id, u16 partition, digest of the ring, u8 is mutual */
    MESSAGE_SYNC_END = 152,      /* u64 id, u16 partition, u8 outcome, horizons as in a summary */
};

/* SUMMARY, SUMMARY_ANSWER, ALL_SAME. What is no answer to anything has zeros there. */
struct message_summary {
    struct digest ring;
    struct digest roots;  /* of each partition that both own and whose tree the sender knows, its number and root */
    uint32_t losses;      /* of the sender */
    uint32_t turns;       /* of the sender: how often trees became known, or unknown */
    uint32_t your_losses; /* as the message said that this answers */
    uint32_t your_turns;
    struct horizon_report horizons; /* of the sender; not sent if it has evicted nothing */
};

/* ROOTS begins with the digest of the ring and both ends' losses; then, for each partition, exchange_root. SAME is a
 * list of partitions. */
struct exchange_root {
    struct partition partition;
    bool wants_answer; /* the sender needs to hear that the roots are equal, or to be offered a sync */
    struct digest root;
};

struct message_roots {
    struct horizon_report horizons; /* as in a summary */
    struct digest ring;
    uint32_t losses;      /* of the sender */
    uint32_t your_losses; /* as the SUMMARY_ANSWER said that this answers */
    struct reader roots;
};

struct message_sync_request {
    uint64_t id; /* not 0 */
    struct partition partition;
    struct digest ring;
    bool is_mutual;          /* the receiver should request a sync from the sender afterwards */
    uint64_t bootstrap_keys; /* a source with that many keys should ask for a bootstrap; 0: never */
};

enum sync_outcome {
    SYNC_FAILED,
    SYNC_NEEDS_BOOTSTRAP,      /* the target lacks most of the partition, and nothing was sent */
    SYNC_FOUND_EQUAL,          /* from here on, the target has all that the source had when the sync began */
    SYNC_DELIVERED,            /* after the objects that it lacked were sent */
    SYNC_DELIVERED_OTHER_KEYS, /* it may also have cache keys that the source lacks */
};

struct message_sync_end {
    uint64_t id; /* of the request */
    struct partition partition;
    enum sync_outcome outcome;
    struct horizon_report horizons; /* of the source, at the end */
};

void message_encode_summary(struct buffer *buffer, enum exchange_message_kind kind,
                            const struct message_summary *message);
bool message_decode_summary(struct view body, struct message_summary *ret_message);

size_t message_begin_roots(struct buffer *buffer, const struct message_roots *head);
void message_add_root(struct buffer *buffer, const struct exchange_root *root);
/* `losses`: as the ROOTS said that this answers. */
size_t message_begin_same(struct buffer *buffer, uint32_t losses);
size_t message_begin_sync_offer(struct buffer *buffer);
/* To SAME or SYNC_OFFER. */
void message_add_partition(struct buffer *buffer, struct partition partition);

bool message_decode_roots(struct view body, struct message_roots *ret_message);
bool message_decode_same(struct view body, uint32_t *ret_losses, struct reader *ret_same);
/* False at the end; then reader_finished() tells whether it was one. */
bool message_next_root(struct reader *roots, struct exchange_root *ret_root);
bool message_next_partition(struct reader *list, struct partition *ret_partition);

void message_encode_sync_request(struct buffer *buffer, const struct message_sync_request *message);
bool message_decode_sync_request(struct view body, struct message_sync_request *ret_message);
void message_encode_sync_end(struct buffer *buffer, const struct message_sync_end *message);
bool message_decode_sync_end(struct view body, struct message_sync_end *ret_message);

#endif
