/* The messages of a batched read (routing/read_batch.h).
 *
 *     COMPARE  = varint batch, (u8 index, u16 partition, varint placement version, 16-byte digest, sized key)*
 *     COMPARED = varint batch, (u8 index, u8 confirmed)*
 *
 * A replica confirms a key if it is in sync, and its copy has that digest. routing/read_batch.h has further rules for a
 * linearizable key. An absent key has the digest of no bytes. The verdicts of one COMPARE may come in several messages,
 * so each repeats its key's index. */
#ifndef GRAMME_WIRE_OPERATIONS_COMPARE_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_COMPARE_MESSAGE_H

#include "wire/message.h"

enum { COMPARE_KEYS_MAX = 128 };

struct compared_key {
    uint8_t index;
    struct partition partition;
    uint64_t placement_mark;
    struct digest digest;
    struct view key;
};

struct message_compare {
    uint64_t batch;
    uint32_t count;
    struct compared_key keys[COMPARE_KEYS_MAX];
};

struct compare_verdict {
    uint8_t index;
    bool is_confirmed;
};

struct message_compared {
    uint64_t batch;
    uint32_t count;
    struct compare_verdict verdicts[COMPARE_KEYS_MAX];
};

/* Appends the body of a COMPARE, without a frame. */
void message_add_compare(struct buffer *buffer, uint64_t batch, const struct compared_key *keys, uint32_t count);
void message_encode_compare(struct buffer *buffer, uint64_t batch, const struct compared_key *keys, uint32_t count);
void message_encode_compared(struct buffer *buffer, const struct message_compared *message);

/* Both refuse a message without keys or with too many, and may change `ret_message` even then. */
bool message_decode_compare(struct view body, struct message_compare *ret_message);
bool message_decode_compared(struct view body, struct message_compared *ret_message);

#endif
