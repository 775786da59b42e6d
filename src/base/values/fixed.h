/* Decimal fractions that can be added in any order and always come to the same: a whole number, and how many parts of
 * 10^17 are on top of it. So -0.5 is -1 and half of the parts. */
#ifndef GRAMME_BASE_VALUES_FIXED_H
#define GRAMME_BASE_VALUES_FIXED_H

#include "base/view.h"

#define FIXED_PARTS INT64_C(100000000000000000)

struct fixed {
    int64_t whole;
    int64_t parts; /* from 0 on, below FIXED_PARTS */
};

enum { FIXED_TEXT_BYTES_MOST = 40 };

/* Digits with a point among them, at most 17 behind it; false when it is anything else, or beyond 64 bits. */
bool fixed_read(struct view text, struct fixed *ret);
/* The nearest of the number, as its text with 17 digits has it. False beyond 64 bits. */
bool fixed_of_number(long double number, struct fixed *ret);
/* Like fixed_read(), but also takes any other text of float_read(), such as 1e-05, and rounds it. */
bool fixed_of_text(struct view text, struct fixed *ret);
/* False when the sum is beyond 64 bits. */
bool fixed_add(struct fixed a, struct fixed b, struct fixed *ret);
long double fixed_number(struct fixed fixed);
/* Without zeros at the end. `to` has room for FIXED_TEXT_BYTES_MOST. Returns one past the last byte. */
uint8_t *fixed_store(uint8_t *to, struct fixed fixed);

/* The arithmetic of all counters. The whole part wraps around at 64 bits, so that no order of additions can fail. */
static inline struct fixed fixed_wrapping_add(struct fixed a, struct fixed b) {
    bool carries = a.parts + b.parts >= FIXED_PARTS;
    return (struct fixed){(int64_t)((uint64_t)a.whole + (uint64_t)b.whole + (carries ? 1 : 0)),
                          a.parts + b.parts - (carries ? FIXED_PARTS : 0)};
}

static inline struct fixed fixed_wrapping_subtract(struct fixed a, struct fixed b) {
    bool borrows = a.parts < b.parts;
    return (struct fixed){(int64_t)((uint64_t)a.whole - (uint64_t)b.whole - (borrows ? 1 : 0)),
                          a.parts - b.parts + (borrows ? FIXED_PARTS : 0)};
}

static inline bool fixed_equal(struct fixed a, struct fixed b) {
    return a.whole == b.whole && a.parts == b.parts;
}

/* 64 bits that stand for the number in a hash. An integer stands for itself. */
static inline uint64_t fixed_digest(struct fixed fixed) {
    return (uint64_t)fixed.whole + (uint64_t)fixed.parts * UINT64_C(0x9e3779b97f4a7c15);
}

#endif
