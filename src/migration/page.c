#include "migration/page.h"

#include "base/ensure.h"
#include "base/hashing/hash.h"

enum { HASH_SEED = 0x5eed, HASH_BITS = 64, DIGIT_BITS = 4, RUN_DIGITS = 5 };
enum { RUN_OFFSET = 8, RUN_BYTES = PAGE_MARK_BYTES + 8 };

uint64_t page_hash(struct view element) {
    uint64_t hash = hash64(element, HASH_SEED);
    if (element.size != RUN_OFFSET + RUN_BYTES || !key_has_retired_mark(view_slice(element, RUN_OFFSET, RUN_BYTES))) {
        return hash;
    }
    uint64_t of_run = hash64(view_slice(element, RUN_OFFSET, RUN_BYTES), HASH_SEED);
    return page_place_at(of_run, RUN_DIGITS).hash | hash >> (DIGIT_BITS * RUN_DIGITS);
}

struct page_place page_place_at(uint64_t hash, uint32_t digits) {
    uint32_t rest = HASH_BITS - DIGIT_BITS * digits;
    uint64_t kept = digits == 0 ? 0 : hash >> rest << rest;
    return (struct page_place){kept, digits};
}

struct page_place page_place_below(struct page_place place, uint64_t digit) {
    uint32_t digits = place.digits + 1;
    return (struct page_place){place.hash | digit << (HASH_BITS - DIGIT_BITS * digits), digits};
}

bool page_place_contains(struct page_place place, uint64_t hash) {
    return page_place_at(hash, place.digits).hash == place.hash;
}

uint64_t page_place_end(struct page_place place) {
    return place.digits == 0 ? 0 : place.hash + (UINT64_C(1) << (HASH_BITS - DIGIT_BITS * place.digits));
}

/* A name stores two digits in each byte. */
static size_t place_bytes(uint32_t digits) {
    return (digits + 1) / 2;
}

struct view page_presence(void) {
    return retired_key_mark();
}

struct view page_name(struct view root, struct page_place place, struct arena *arena) {
    if (place.digits == 0) {
        return root;
    }
    ENSURE(place.digits <= PAGE_DIGITS_MOST && !page_is(root));
    size_t size = PAGE_MARK_BYTES + 1 + place_bytes(place.digits);
    uint8_t *name = arena_take(arena, size + root.size);
    view_store(name, retired_key_mark());
    name[PAGE_MARK_BYTES] = (uint8_t)place.digits;
    for (size_t index = 0; index < place_bytes(place.digits); index++) {
        name[PAGE_MARK_BYTES + 1 + index] = (uint8_t)(place.hash >> (HASH_BITS - 8 * (index + 1)));
    }
    view_store(name + size, root);
    return view_of(name, size + root.size);
}

struct view page_root(struct view key, struct page_place *ret_place) {
    *ret_place = (struct page_place){0, 0};
    uint32_t digits = key_has_retired_mark(key) && key.size > PAGE_MARK_BYTES ? key.data[PAGE_MARK_BYTES] : 0;
    size_t head = PAGE_MARK_BYTES + 1 + place_bytes(digits);
    if (digits == 0 || digits > PAGE_DIGITS_MOST || key.size < head) {
        return key;
    }
    uint64_t hash = 0;
    for (size_t index = 0; index < place_bytes(digits); index++) {
        hash |= (uint64_t)key.data[PAGE_MARK_BYTES + 1 + index] << (HASH_BITS - 8 * (index + 1));
    }
    if (page_place_at(hash, digits).hash != hash) {
        return key; /* each page has one name */
    }
    *ret_place = (struct page_place){hash, digits};
    return view_slice(key, head, key.size - head);
}

bool page_is(struct view key) {
    struct page_place place;
    return page_root(key, &place).size < key.size;
}
