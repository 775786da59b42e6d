#include "cli/restore/value_counts.h"

#include "base/hashing/hash.h"

enum { PASS_VALUES = 4 * 1024 * 1024 };

struct value_count {
    uint32_t tag; /* a part of the hash; 0: the slot is free */
    uint32_t count;
};

uint64_t value_counts_passes(uint64_t length) {
    return length / PASS_VALUES + 1;
}

/* Equal values share a slot, and the hash spreads the others evenly over the passes, so a free slot always remains. */
struct value_counts value_counts_new(uint64_t length, uint64_t pass, struct arena *arena) {
    struct value_counts counts = {.pass = pass, .passes = value_counts_passes(length)};
    counts.slot_count = length / counts.passes * 3 / 2 + 2;
    counts.slots = arena_take_zeroed(arena, counts.slot_count * sizeof(*counts.slots));
    return counts;
}

/* Returns the value's slot, a free one, or NULL if the value belongs to another pass. */
static struct value_count *find(const struct value_counts *counts, struct view value, uint32_t *ret_tag) {
    const struct digest hash = hash128(value);
    if ((hash.high >> 32) % counts->passes != counts->pass) {
        return NULL;
    }
    *ret_tag = (uint32_t)hash.high | 1;
    uint64_t place = hash.low % counts->slot_count;
    while (counts->slots[place].tag != 0 && counts->slots[place].tag != *ret_tag) {
        place = (place + 1) % counts->slot_count;
    }
    return &counts->slots[place];
}

void value_counts_add(struct value_counts *counts, struct view value) {
    uint32_t tag;
    struct value_count *slot = find(counts, value, &tag);
    if (slot != NULL) {
        *slot = (struct value_count){tag, slot->count + 1};
        counts->left++;
    }
}

void value_counts_take(struct value_counts *counts, struct view value) {
    uint32_t tag;
    struct value_count *slot = find(counts, value, &tag);
    if (slot != NULL && slot->count > 0) {
        slot->count--;
        counts->left--;
    }
}
