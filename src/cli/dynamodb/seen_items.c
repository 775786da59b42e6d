#include "cli/dynamodb/seen_items.h"

#include "base/hashing/hash.h"
#include "base/heap.h"

enum { WORDS_COUNT = 1 << 22, BITS_OF_ITEM = 4, WORD_BITS = 64 };

/* All bits of an item are in one word, so that adding it touches one cache line. */
static uint64_t mask_of(struct digest hash) {
    uint64_t mask = 0;
    for (int i = 0; i < BITS_OF_ITEM; i++, hash.high /= WORD_BITS) {
        mask |= UINT64_C(1) << (hash.high % WORD_BITS);
    }
    return mask;
}

void seen_items_add(struct seen_items *seen, struct attribute item) {
    const struct digest hash = hash128(item.bytes);
    if (seen->words == NULL) {
        seen->words = heap_take_zeroed(WORDS_COUNT * sizeof(*seen->words));
    }
    seen->words[hash.low % WORDS_COUNT] |= mask_of(hash);
}

bool seen_items_may_have(const struct seen_items *seen, struct attribute item) {
    const struct digest hash = hash128(item.bytes);
    return seen->words != NULL && (mask_of(hash) & ~seen->words[hash.low % WORDS_COUNT]) == 0;
}

void seen_items_release(struct seen_items *seen) {
    heap_give(seen->words);
}
