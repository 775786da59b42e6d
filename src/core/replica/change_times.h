/* When this replica last stored each key. A reader uses that to tell whether its reads of several keys show one moment
 * (`unchanged_us` in wire/operation.h).
 *
 * The table has a fixed size. A key shares its slot with others, and may get the time of one of those.
 *
 * Invariant: the reported time is never earlier than the key's last change. */
#ifndef GRAMME_CORE_REPLICA_CHANGE_TIMES_H
#define GRAMME_CORE_REPLICA_CHANGE_TIMES_H

#include "base/hashing/hash.h"
#include "base/identity.h"

enum { CHANGE_TIME_SLOTS = 2048, CHANGE_AGE_MS_MAX = 60 * 1000 };

struct change_slot {
    uint64_t hash; /* of the key that was stored last */
    struct instant latest;
    struct instant others; /* the last change of any other key */
};

/* All zeros is an empty one. */
struct change_times {
    struct change_slot slots[CHANGE_TIME_SLOTS];
};

static inline void change_times_note(struct change_times *times, struct view key, struct instant now) {
    const uint64_t hash = hash64(key, 0);
    struct change_slot *slot = &times->slots[hash % CHANGE_TIME_SLOTS];
    *slot = (struct change_slot){hash, now, slot->hash == hash ? slot->others : slot->latest};
}

static inline struct instant change_times_of(const struct change_times *times, struct view key) {
    const uint64_t hash = hash64(key, 0);
    const struct change_slot *slot = &times->slots[hash % CHANGE_TIME_SLOTS];
    return slot->hash == hash ? slot->latest : slot->others;
}

/* At least 1; or 0 if the key has not changed within CHANGE_AGE_MS_MAX. */
static inline uint32_t change_times_age_us(const struct change_times *times, struct view key, struct instant now) {
    const struct instant changed = change_times_of(times, key);
    const uint64_t age_ns = now.ns > changed.ns ? now.ns - changed.ns : 0;
    return changed.ns == 0 || age_ns >= CHANGE_AGE_MS_MAX * NS_PER_MS ? 0 : (uint32_t)(age_ns / NS_PER_US) + 1;
}

#endif
