/* The clients that are blocked on one key, which a leader hands to its successor (queues/waits.h).
 *
 *      WAITS = sized key, (u64 waiter, u8 state, u64 hash of its question, varint ns since it blocked)*
 */
#ifndef GRAMME_WIRE_OPERATIONS_WAITS_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_WAITS_MESSAGE_H

#include "base/codec.h"

enum { MESSAGE_WAITS = 204 };

enum handed_state {
    HANDED_ASLEEP,
    HANDED_OWED,  /* an item is there for it, but it must await its turn */
    HANDED_WOKEN, /* it has not reported that it is done; the other fields are 0 */
};

struct handed_wait {
    int64_t waiter;
    enum handed_state state;
    uint64_t question;
    uint64_t waited_ns;
};

static inline void handed_wait_write(struct buffer *buffer, const struct handed_wait *wait) {
    write_u64(buffer, (uint64_t)wait->waiter);
    write_u8(buffer, (uint8_t)wait->state);
    write_u64(buffer, wait->question);
    write_varint(buffer, wait->waited_ns);
}

/* Returns false at the end, or if the bytes are malformed. */
static inline bool handed_wait_read(struct reader *reader, struct handed_wait *ret_wait) {
    const int64_t waiter = (int64_t)read_u64(reader);
    const uint8_t state = read_u8(reader);
    const uint64_t question = read_u64(reader);
    const uint64_t waited_ns = read_varint(reader);
    if (reader->failed || state > HANDED_WOKEN) {
        return false;
    }
    *ret_wait = (struct handed_wait){waiter, (enum handed_state)state, question, waited_ns};
    return true;
}

#endif
