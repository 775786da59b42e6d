#include "base/hashing/sha1.h"

#include "base/text/ascii.h"

enum { BLOCK_BYTES = 64, WORDS = 5, ROUNDS = 80, LENGTH_BYTES = 8 };

static uint32_t rotate_left(uint32_t word, unsigned bits) {
    return word << bits | word >> (32 - bits);
}

static uint32_t load_word(const uint8_t *from) {
    return (uint32_t)from[0] << 24 | (uint32_t)from[1] << 16 | (uint32_t)from[2] << 8 | from[3];
}

/* The function and the constant of a round, section 5. */
static uint32_t mix(int round, uint32_t b, uint32_t c, uint32_t d) {
    switch (round / 20) {
    case 0:
        return ((b & c) | (~b & d)) + UINT32_C(0x5a827999);
    case 1:
        return (b ^ c ^ d) + UINT32_C(0x6ed9eba1);
    case 2:
        return ((b & c) | (b & d) | (c & d)) + UINT32_C(0x8f1bbcdc);
    default:
        return (b ^ c ^ d) + UINT32_C(0xca62c1d6);
    }
}

static void take_block(uint32_t state[WORDS], const uint8_t *block) {
    uint32_t schedule[ROUNDS];
    for (int i = 0; i < 16; i++) {
        schedule[i] = load_word(block + 4 * i);
    }
    for (int i = 16; i < ROUNDS; i++) {
        schedule[i] = rotate_left(schedule[i - 3] ^ schedule[i - 8] ^ schedule[i - 14] ^ schedule[i - 16], 1);
    }
    uint32_t a = state[0];
    uint32_t b = state[1];
    uint32_t c = state[2];
    uint32_t d = state[3];
    uint32_t e = state[4];
    for (int i = 0; i < ROUNDS; i++) {
        uint32_t next = rotate_left(a, 5) + mix(i, b, c, d) + e + schedule[i];
        e = d;
        d = c;
        c = rotate_left(b, 30);
        b = a;
        a = next;
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
    state[4] += e;
}

void sha1_text(struct view bytes, char ret[SHA1_TEXT_BYTES]) {
    uint32_t state[WORDS] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
    size_t whole = bytes.size - bytes.size % BLOCK_BYTES;
    for (size_t i = 0; i < whole; i += BLOCK_BYTES) {
        take_block(state, bytes.data + i);
    }
    /* What is left, a bit that is set, and the length in bits: one block, or two. */
    uint8_t end[2 * BLOCK_BYTES] = {0};
    size_t left = bytes.size - whole;
    if (left > 0) {
        memcpy(end, bytes.data + whole, left);
    }
    end[left] = 0x80;
    size_t end_bytes = left + 1 + LENGTH_BYTES <= BLOCK_BYTES ? BLOCK_BYTES : 2 * BLOCK_BYTES;
    uint64_t bits = (uint64_t)bytes.size * 8;
    for (size_t i = 0; i < LENGTH_BYTES; i++) {
        end[end_bytes - 1 - i] = (uint8_t)(bits >> (8 * i));
    }
    for (size_t i = 0; i < end_bytes; i += BLOCK_BYTES) {
        take_block(state, end + i);
    }
    uint8_t digest[SHA1_BYTES];
    for (size_t i = 0; i < SHA1_BYTES; i++) {
        digest[i] = (uint8_t)(state[i / 4] >> (24 - 8 * (i % 4)));
    }
    hex_encode(view_of(digest, sizeof(digest)), ret);
}
