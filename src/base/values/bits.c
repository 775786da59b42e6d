#include "base/values/bits.h"

#include <stdckdint.h>

enum { WORD_BITS = 64, WORD_BYTES = 8 };

/* ---- ranges ---- */

/* The bits of a byte that lie in the range. */
static uint8_t mask_of(uint64_t byte, uint64_t first, uint64_t last) {
    unsigned mask = 0xff;
    mask &= byte == first / 8 ? 0xffU >> first % 8 : 0xffU;
    mask &= byte == last / 8 ? 0xffU << (7 - last % 8) : 0xffU;
    return (uint8_t)mask;
}

uint64_t bits_count(struct view bytes, uint64_t first, uint64_t last) {
    uint64_t count = 0;
    uint64_t end = last / 8 < bytes.size ? last / 8 + 1 : bytes.size;
    uint64_t at = first / 8;
    if (first > last) {
        return 0;
    }
    while (at < end) {
        uint64_t word;
        if (at > first / 8 && at + WORD_BYTES < end) {
            memcpy(&word, bytes.data + at, sizeof(word));
            count += (uint64_t)__builtin_popcountll(word);
            at += WORD_BYTES;
        } else {
            count += (uint64_t)__builtin_popcount((unsigned)bytes.data[at] & mask_of(at, first, last));
            at++;
        }
    }
    return count;
}

int64_t bits_find(struct view bytes, bool wanted, uint64_t first, uint64_t last) {
    const uint64_t nothing = wanted ? 0 : UINT64_MAX;
    uint64_t at = first / 8;
    while (first <= last && at <= last / 8) {
        uint64_t word = nothing;
        if (at > first / 8 && at + WORD_BYTES < last / 8) {
            memcpy(&word, bytes.data + at, sizeof(word));
            if (word == nothing) {
                at += WORD_BYTES;
                continue;
            }
        }
        unsigned found = (wanted ? bytes.data[at] : ~(unsigned)bytes.data[at]) & mask_of(at, first, last);
        if (found != 0) {
            return (int64_t)(at * 8) + __builtin_clz(found) - (int)(8 * sizeof(found) - 8);
        }
        at++;
    }
    return -1;
}

/* ---- fields ---- */

int64_t bits_load(struct view bytes, struct bit_field field) {
    uint64_t number = 0;
    for (uint64_t at = field.offset; at < field.offset + field.width; at++) {
        uint64_t bit = at / 8 < bytes.size ? (bytes.data[at / 8] >> (7 - at % 8)) & 1U : 0;
        number = number << 1 | bit;
    }
    if (field.is_signed && field.width < WORD_BITS && (number >> (field.width - 1) & 1) != 0) {
        number |= UINT64_MAX << field.width;
    }
    return (int64_t)number;
}

void bits_store(uint8_t *bytes, struct bit_field field, int64_t number) {
    for (unsigned left = field.width; left > 0; left--) {
        uint64_t at = field.offset + field.width - left;
        unsigned bit = 0x80U >> at % 8;
        bool is_set = ((uint64_t)number >> (left - 1) & 1) != 0;
        bytes[at / 8] = (uint8_t)(is_set ? bytes[at / 8] | bit : bytes[at / 8] & ~bit);
    }
}

static int64_t greatest_of(struct bit_field field) {
    return (int64_t)(UINT64_MAX >> (WORD_BITS - field.width) >> (field.is_signed ? 1 : 0));
}

/* The low bits of a number, as the field shows them. */
static int64_t wrapped(struct bit_field field, int64_t number) {
    uint8_t bytes[WORD_BYTES];
    struct bit_field alone = {0, field.width, field.is_signed};
    bits_store(bytes, alone, number);
    return bits_load(view_of(bytes, sizeof(bytes)), alone);
}

/* `side`: 1 when the true number lies above what fits, -1 below, 0 when it fits. */
static bool settle(struct bit_field field, int64_t number, int side, enum bit_overflow overflow, int64_t *ret) {
    int64_t greatest = greatest_of(field);
    int64_t least = field.is_signed ? -greatest - 1 : 0;
    if (side == 0) {
        side = (number > greatest) - (number < least);
    }
    if (side == 0) {
        *ret = number;
    } else if (overflow == OVERFLOW_SATURATE) {
        *ret = side > 0 ? greatest : least;
    } else {
        *ret = wrapped(field, number);
    }
    return side == 0 || overflow != OVERFLOW_FAIL;
}

bool bits_fit(struct bit_field field, int64_t number, enum bit_overflow overflow, int64_t *ret) {
    /* Of a field without a sign a negative number is a very great one. */
    return settle(field, number, !field.is_signed && number < 0 ? 1 : 0, overflow, ret);
}

bool bits_add(struct bit_field field, int64_t before, int64_t addend, enum bit_overflow overflow, int64_t *ret) {
    int64_t sum;
    bool is_beyond = ckd_add(&sum, before, addend);
    return settle(field, sum, !is_beyond ? 0 : addend > 0 ? 1 : -1, overflow, ret);
}

/* ---- whole strings ---- */

static uint64_t combine(enum bit_operation operation, uint64_t a, uint64_t b) {
    switch (operation) {
    case BITS_AND:
        return a & b;
    case BITS_OR:
        return a | b;
    case BITS_XOR:
        return a ^ b;
    case BITS_NOT:
        break;
    }
    return ~a;
}

/* Combines the first `size` bytes of `to` with those of `from`. */
static void combine_one(enum bit_operation operation, const uint8_t *from, uint8_t *to, size_t size) {
    size_t at = 0;
    for (; at + WORD_BYTES <= size; at += WORD_BYTES) {
        uint64_t a;
        uint64_t b;
        memcpy(&a, to + at, sizeof(a));
        memcpy(&b, from + at, sizeof(b));
        a = combine(operation, a, b);
        memcpy(to + at, &a, sizeof(a));
    }
    for (; at < size; at++) {
        to[at] = (uint8_t)combine(operation, to[at], from[at]);
    }
}

void bits_combine(enum bit_operation operation, const struct view *from, size_t count, uint8_t *to, size_t size) {
    memset(to, 0, size);
    view_store(to, from[0]);
    if (operation == BITS_NOT) {
        combine_one(operation, to, to, size);
    }
    /* A short string counts as padded with zeros. They change nothing in OR and XOR, and AND clears that part once at
     * the end, so each string costs only its own size. */
    size_t shortest = size;
    for (size_t i = 1; i < count; i++) {
        size_t common = from[i].size < size ? from[i].size : size;
        combine_one(operation, from[i].data, to, common);
        shortest = common < shortest ? common : shortest;
    }
    if (operation == BITS_AND) {
        memset(to + shortest, 0, size - shortest);
    }
}

/* The bits of the byte at `index` that belong to the range, which must reach into that byte. */
static uint8_t mask_in_byte(struct bit_range range, uint64_t index) {
    const uint64_t skipped = range.first > 8 * index ? range.first - 8 * index : 0;
    const uint64_t reached = bit_range_end(range) - 8 * index;
    return (uint8_t)(0xFFU >> skipped & ~(reached < 8 ? 0xFFU >> reached : 0));
}

bool bits_differ(struct view a, struct view b, struct bit_range range) {
    for (uint64_t i = range.first / 8; range.count > 0 && 8 * i < bit_range_end(range); i++) {
        const int difference = (i < a.size ? a.data[i] : 0) ^ (i < b.size ? b.data[i] : 0);
        if (difference != 0 && (difference & mask_in_byte(range, i)) != 0) {
            return true;
        }
    }
    return false;
}

static void copy_in_byte(uint8_t *to, struct view from, struct bit_range range, uint64_t index) {
    to[index] ^= (uint8_t)((to[index] ^ from.data[index]) & mask_in_byte(range, index));
}

void bits_copy(uint8_t *to, struct view from, struct bit_range range) {
    if (range.count == 0) {
        return;
    }
    const uint64_t first = range.first / 8;
    const uint64_t last = (bit_range_end(range) - 1) / 8;
    copy_in_byte(to, from, range, first);
    if (last > first) {
        memcpy(to + first + 1, from.data + first + 1, last - first - 1);
        copy_in_byte(to, from, range, last);
    }
}
