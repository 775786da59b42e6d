/* Bytes as a string of bits. Bit 0 is the highest of the first byte; behind the end all bits are clear. `first` and
 * `last` are both included. */
#ifndef GRAMME_BASE_VALUES_BITS_H
#define GRAMME_BASE_VALUES_BITS_H

#include "base/view.h"

/* An integer among the bits, its highest bit first: of 1 to 64 bits, unsigned ones of at most 63. */
struct bit_field {
    uint64_t offset;
    uint8_t width;
    bool is_signed;
};

struct bit_range {
    uint64_t first;
    uint64_t count;
};

static inline uint64_t bit_range_end(struct bit_range range) {
    return range.first + range.count;
}

bool bits_differ(struct view a, struct view b, struct bit_range range);
/* The range lies within both strings. */
void bits_copy(uint8_t *to, struct view from, struct bit_range range);

uint64_t bits_count(struct view bytes, uint64_t first, uint64_t last);
/* The place of the first bit that is as `wanted`; -1 when the range has none. The range lies within the bytes. */
int64_t bits_find(struct view bytes, bool wanted, uint64_t first, uint64_t last);

int64_t bits_load(struct view bytes, struct bit_field field);
/* The low bits of `number`; the bytes have room for them all. */
void bits_store(uint8_t *bytes, struct bit_field field, int64_t number);

enum bit_overflow { OVERFLOW_WRAP, OVERFLOW_SATURATE, OVERFLOW_FAIL, OVERFLOW_COUNT };

/* What a field holds when `number` is put into it, or added to what it held; false when it does not fit and
 * OVERFLOW_FAIL says that it has to. */
bool bits_fit(struct bit_field field, int64_t number, enum bit_overflow overflow, int64_t *ret);
bool bits_add(struct bit_field field, int64_t before, int64_t addend, enum bit_overflow overflow, int64_t *ret);

enum bit_operation { BITS_AND, BITS_OR, BITS_XOR, BITS_NOT };

/* Combines `count` strings, of which the shorter go on with clear bits, into `size` bytes, the longest one's. */
void bits_combine(enum bit_operation operation, const struct view *from, size_t count, uint8_t *to, size_t size);

#endif
