#include "base/hashing/hash.h"

#include "base/codec.h"
#include "base/hashing/hash_wide.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t hash64(struct view bytes, uint64_t seed) {
    if (bytes.size >= HASH_WIDE_BYTES_LEAST && hash_can_be_wide()) {
        return hash64_wide(bytes, seed);
    }
    return XXH3_64bits_withSeed(bytes.data, bytes.size, seed);
}

struct digest hash128(struct view bytes) {
    if (bytes.size >= HASH_WIDE_BYTES_LEAST && hash_can_be_wide()) {
        return hash128_wide(bytes);
    }
    XXH128_hash_t hash = XXH3_128bits(bytes.data, bytes.size);
    return (struct digest){hash.low64, hash.high64};
}

struct sip_state {
    uint64_t v0, v1, v2, v3;
};

static uint64_t rotate_left(uint64_t value, unsigned bits) {
    return value << bits | value >> (64 - bits);
}

static void sip_rounds(struct sip_state *s, int rounds) {
    for (int i = 0; i < rounds; i++) {
        s->v0 += s->v1;
        s->v2 += s->v3;
        s->v1 = rotate_left(s->v1, 13) ^ s->v0;
        s->v3 = rotate_left(s->v3, 16) ^ s->v2;
        s->v0 = rotate_left(s->v0, 32) + s->v3;
        s->v2 += s->v1;
        s->v3 = rotate_left(s->v3, 21) ^ s->v0;
        s->v1 = rotate_left(s->v1, 17) ^ s->v2;
        s->v2 = rotate_left(s->v2, 32);
    }
}

static void sip_absorb(struct sip_state *s, uint64_t word) {
    s->v3 ^= word;
    sip_rounds(s, 2);
    s->v0 ^= word;
}

void siphash128(const struct secret *secret, struct view bytes, uint8_t ret_tag[16]) {
    uint64_t key0 = load_u64(secret->bytes);
    uint64_t key1 = load_u64(secret->bytes + 8);
    /* "somepseudorandomlygeneratedbytes"; 0xee sets the 128-bit variant apart. */
    struct sip_state s = {
        .v0 = key0 ^ UINT64_C(0x736f6d6570736575),
        .v1 = key1 ^ UINT64_C(0x646f72616e646f6d) ^ 0xee,
        .v2 = key0 ^ UINT64_C(0x6c7967656e657261),
        .v3 = key1 ^ UINT64_C(0x7465646279746573),
    };

    size_t whole = bytes.size & ~(size_t)7;
    for (size_t i = 0; i < whole; i += 8) {
        sip_absorb(&s, load_u64(bytes.data + i));
    }
    uint64_t last = (uint64_t)bytes.size << 56;
    for (size_t i = whole; i < bytes.size; i++) {
        last |= (uint64_t)bytes.data[i] << 8 * (i - whole);
    }
    sip_absorb(&s, last);

    s.v2 ^= 0xee;
    sip_rounds(&s, 4);
    store_u64(ret_tag, s.v0 ^ s.v1 ^ s.v2 ^ s.v3);
    s.v1 ^= 0xdd;
    sip_rounds(&s, 4);
    store_u64(ret_tag + 8, s.v0 ^ s.v1 ^ s.v2 ^ s.v3);
}
