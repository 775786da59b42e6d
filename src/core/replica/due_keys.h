/* The keys of one Merkle segment whose due times are kept in memory, so that a pass can read those keys without their
 * neighbours (replica/due.h). A list is one small allocation, and an empty list is NULL. */
#ifndef GRAMME_CORE_REPLICA_DUE_KEYS_H
#define GRAMME_CORE_REPLICA_DUE_KEYS_H

#include "base/view.h"

/* A write searches the list of its segment, so a list must stay short. */
enum { DUE_KEYS_BYTES_MAX = 16 * 1024 };

/* Of one key, or the earliest of several. 0 means none. */
struct due_time {
    uint64_t at_ms;     /* monotonic: when there may be something to purge */
    uint64_t free_ms;   /* monotonic: when there may be expired values to free, if purging is blocked */
    uint64_t oldest_ms; /* wall clock: the oldest known tombstone */
    uint64_t expiry_ms; /* wall clock: the first expiry that has not been counted */
    uint32_t purging;   /* of a segment: expired keys that a pass found ready for a purge, and that are still stored */
    bool prunes;        /* it is due for more than expiries, so its pass prunes every version entry that it can */
};

static inline uint64_t due_sooner_ms(uint64_t a, uint64_t b) {
    return a == 0 || (b != 0 && b < a) ? b : a;
}

static inline bool due_time_is_set(struct due_time time) {
    return (time.at_ms | time.free_ms | time.expiry_ms) != 0;
}

static inline void due_time_bring_forward(struct due_time *time, struct due_time other) {
    time->at_ms = due_sooner_ms(time->at_ms, other.at_ms);
    time->free_ms = due_sooner_ms(time->free_ms, other.free_ms);
    time->oldest_ms = due_sooner_ms(time->oldest_ms, other.oldest_ms);
    time->expiry_ms = due_sooner_ms(time->expiry_ms, other.expiry_ms);
    time->prunes = time->prunes || other.prunes;
}

/* The key's bytes follow it. A pointer to it is valid until the list gains or loses a key. */
struct due_key {
    uint64_t place;
    struct due_time time;
    uint32_t value_bytes;
    uint16_t key_bytes;
    bool is_wanted; /* the current pass has yet to read it */
};

/* The keys follow it. */
struct due_keys {
    struct due_time earliest; /* no key of the list is due sooner */
    uint32_t bytes;
    uint32_t capacity;
};

static inline struct view due_key_name(const struct due_key *listed) {
    return view_of(listed + 1, listed->key_bytes);
}

/* Returns the first key if `after` is NULL, and NULL after the last key. */
struct due_key *due_keys_next(struct due_keys *list, struct due_key *after);
struct due_key *due_keys_find(struct due_keys *list, uint64_t place, struct view key);

/* In the following functions, `total_bytes` is the memory of all lists. */

/* The new key has no times. Returns NULL if the list is full. */
struct due_key *due_keys_add(struct due_keys **list, uint64_t place, struct view key, size_t *total_bytes);
/* Removes the keys that have no times, and makes `earliest` exact. */
void due_keys_tidy(struct due_keys **list, size_t *total_bytes);
void due_keys_clear(struct due_keys **list, size_t *total_bytes);

#endif
