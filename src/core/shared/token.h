/* Who asked storage for something: the upper byte of its token, so that the answer finds the way. */
#ifndef GRAMME_CORE_SHARED_TOKEN_H
#define GRAMME_CORE_SHARED_TOKEN_H

#include <stdint.h>

enum scan_owner {
    SCAN_HINTS = 1,
    SCAN_TREES = 2,
    SCAN_EXCHANGE = 3,
    SCAN_REAPER = 4,
    SCAN_FLUSH = 5,
    SCAN_FAREWELL = 6,
    SCAN_FILLING = 7,
    SCAN_LISTING = 8,
    SCAN_NODE_SWEEP = 9,
    SCAN_REDO = 10,
    SCAN_CACHE_INDEX = 11,
    SCAN_SHIPPING = 12,
    SCAN_EXPIRY = 13,
};

enum write_owner {
    WRITE_REPLICA = 0, /* below it an address: no process has any that long */
    WRITE_CLOCK_BOUND = 1,
    WRITE_LABEL = 2,
    WRITE_FENCE = 3,
    WRITE_FLUSH = 4,
    WRITE_KEYSPACES = 5,
    WRITE_ROSTER = 6,
    WRITE_COUNCIL = 7,
    WRITE_MOVES = 8,
    WRITE_FILLING = 9,
    WRITE_TABLE = 10,
    WRITE_TABLE_PROMISE = 11,
    WRITE_REDO = 12,
    WRITE_ATOMIC_BATCH = 13,
    WRITE_EXCLUSION = 14,
};

enum { TOKEN_NUMBER_BITS = 56 };

static inline uint64_t token_number(uint64_t token) {
    return token & (UINT64_MAX >> (64 - TOKEN_NUMBER_BITS));
}

static inline uint64_t scan_token(enum scan_owner owner, uint64_t number) {
    return (uint64_t)owner << TOKEN_NUMBER_BITS | token_number(number);
}

static inline enum scan_owner scan_token_owner(uint64_t token) {
    return (enum scan_owner)(token >> TOKEN_NUMBER_BITS);
}

static inline uint64_t write_token(enum write_owner owner, uint64_t number) {
    return (uint64_t)owner << TOKEN_NUMBER_BITS | token_number(number);
}

static inline enum write_owner write_token_owner(uint64_t token) {
    return (enum write_owner)(token >> TOKEN_NUMBER_BITS);
}

#endif
