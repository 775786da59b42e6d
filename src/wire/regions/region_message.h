/* The messages that replicate data between regions (core/regions).
 *
 *      SHIPMENT    = varint id, varint size before compression (0: not compressed), (u32 length, body of a GROUP)*
 *      RECEIPT     = varint id, u8* for each GROUP: the replicas that have stored it, or RECEIPT_RETRY
 *      SYNC        = varint id, u16 partition, u8 question, u8 flags, then a 16-byte root and for a handoff a varint
 *                    version (COMPARE), or u64 first place, u64 last place and varint horizon (LIST)
 *      SYNC_ANSWER = varint id, u8 verdict, u64 last place, sized (sized key, u64 birth)* evictable keys,
 *                    u64* segments or entries
 *      UNSHIPPED   = u64 the sender's monotonic ns, varint partition + 1 (0: all), u8 is a confirmation,
 *                    (varint age in ns)* for each region
 *      PIECES      = varint id, varint size before compression, (u32 length, piece)*; a RECEIPT has a 1 for each piece
 *      piece       = varint id of the operation, varint its size, varint index, bytes
 *      SHIPPED_RESULT = varint id of the operation, result
 */
#ifndef GRAMME_WIRE_REGIONS_REGION_MESSAGE_H
#define GRAMME_WIRE_REGIONS_REGION_MESSAGE_H

#include "base/compression/compress.h"
#include "wire/message.h"

enum region_message_kind {
    MESSAGE_SHIPMENT = 140,
    MESSAGE_RECEIPT = 141,
    MESSAGE_SYNC = 142,
    MESSAGE_SYNC_ANSWER = 143,
    MESSAGE_UNSHIPPED = 144, /* within a region */
    MESSAGE_PIECES = 145,
    MESSAGE_SHIPPED_RESULT = 146,
};

/* Appends one PUT to the body of a GROUP. */
void group_add_put(struct buffer *group, const struct message_put *put);
/* False at the end, and for a malformed PUT. */
bool group_next_put(struct reader *group, struct message_put *ret_put);

enum { SHIPMENT_PUTS_MAX = 65536 };

struct message_shipment {
    uint64_t id;
    struct view groups; /* each has at least one PUT, and all its PUTs are for one partition */
    uint32_t put_count; /* set by the decoder */
};

void shipment_add_group(struct buffer *groups, struct view group);
bool shipment_next_group(struct reader *groups, struct view *ret_group);
/* False if the message is too large. */
bool message_encode_shipment(struct buffer *buffer, const struct message_shipment *message,
                             struct compressor *compressor);
/* The groups may be in `room` afterwards. */
bool message_decode_shipment(struct view body, struct compressor *compressor, struct buffer *room,
                             struct message_shipment *ret_message);

/* A replica is still fetching the elements of a collection. */
enum { RECEIPT_RETRY = 0xff };

struct message_receipt {
    uint64_t id;
    struct view copies;
};

void message_encode_receipt(struct buffer *buffer, const struct message_receipt *message);
bool message_decode_receipt(struct view body, struct message_receipt *ret_message);

enum { OPERATION_PIECE_BYTES = 4096, SHIPPED_OPERATION_BYTES_MAX = 8 * 1024 * 1024 };

/* A part of an encoded operation. All but the last have OPERATION_PIECE_BYTES. */
struct operation_piece {
    uint64_t operation;
    size_t operation_bytes;
    uint32_t index;
    struct view bytes;
};

static inline uint32_t operation_piece_count(size_t operation_bytes) {
    return (uint32_t)((operation_bytes + OPERATION_PIECE_BYTES - 1) / OPERATION_PIECE_BYTES);
}

/* Without its length, which shipment_add_group() adds. */
void operation_piece_write(struct buffer *buffer, const struct operation_piece *piece);
/* False at the end, and for a malformed piece. */
bool operation_piece_next(struct reader *pieces, struct operation_piece *ret_piece);

struct message_pieces {
    uint64_t id;
    struct view pieces;
    uint32_t count; /* set by the decoder */
};

/* Like the two functions for a shipment. */
bool message_encode_pieces(struct buffer *buffer, const struct message_pieces *message, struct compressor *compressor);
bool message_decode_pieces(struct view body, struct compressor *compressor, struct buffer *room,
                           struct message_pieces *ret_message);

struct message_shipped_result {
    uint64_t operation;
    struct result result;
};

void message_encode_shipped_result(struct buffer *buffer, const struct message_shipped_result *message);
bool message_decode_shipped_result(struct view body, struct message_shipped_result *ret_message);

enum sync_question { SYNC_COMPARE, SYNC_LIST, SYNC_KEEP_LEASE, SYNC_END_LEASE };

enum sync_flag {
    SYNC_IS_ROUTINE = 1,       /* the sender knows of no unshipped write */
    SYNC_INSISTS = 2,          /* every replica has declined before */
    SYNC_LISTS_CACHE_KEYS = 4, /* all keys of caches count as evictable; only within a region */
    SYNC_IS_HANDOFF = 8,       /* from a former replica of the same region; its COMPARE ends with `version` */
};

struct message_sync {
    uint64_t id;
    struct partition partition;
    enum sync_question question;
    uint8_t flags;
    struct digest root;   /* COMPARE */
    uint64_t version;     /* COMPARE with SYNC_IS_HANDOFF: of the sender's membership log */
    uint64_t first_place; /* LIST */
    uint64_t last_place;
    struct hybrid_time horizon; /* LIST: of the sender's evictions, or 0 */
};

void message_encode_sync(struct buffer *buffer, const struct message_sync *message);
bool message_decode_sync(struct view body, struct message_sync *ret_message);

enum sync_verdict { SYNC_SAME, SYNC_SEGMENTS, SYNC_ENTRIES, SYNC_BUSY, SYNC_DECLINED };

struct message_sync_answer {
    uint64_t id;
    enum sync_verdict verdict;
    uint64_t last_place; /* ENTRIES: how far the list reaches */
    struct view hashes;
    struct view evictable; /* ENTRIES: the keys that the horizon covers, in the order of their places */
};

struct evictable_key {
    struct view key;
    struct hybrid_time born;
};

void evictable_key_add(struct buffer *list, const struct evictable_key *listed);
/* False at the end, and for a malformed entry. */
bool evictable_key_next(struct reader *list, struct evictable_key *ret_listed);

void message_encode_sync_answer(struct buffer *buffer, const struct message_sync_answer *message);
bool message_decode_sync_answer(struct view body, struct message_sync_answer *ret_message);

#define UNSHIPPED_AGE_UNKNOWN UINT64_MAX

/* Without a partition, this is a report of the sender's oldest unshipped writes. With one, the receiver must ship that
 * partition to each region whose age is not 0, and returns the message as a confirmation. */
struct message_unshipped {
    struct instant sent;
    bool has_partition;
    bool is_confirmation;
    struct partition partition;
    uint64_t age_ns[LIMIT_REGIONS];
};

void message_encode_unshipped(struct buffer *buffer, const struct message_unshipped *message);
bool message_decode_unshipped(struct view body, struct message_unshipped *ret_message);

#endif
