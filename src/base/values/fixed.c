#include "base/values/fixed.h"

#include "base/text/ascii.h"
#include "base/text/decimal.h"
#include "base/text/float_text.h"

#include <stdckdint.h>

enum { PLACES = 17 };

/* The digits behind the point, as parts. */
static bool read_parts(struct view digits, int64_t *ret) {
    int64_t parts = 0;
    if (digits.size == 0 || digits.size > PLACES) {
        return false;
    }
    for (size_t place = 0; place < PLACES; place++) {
        uint8_t digit = place < digits.size ? digits.data[place] : '0';
        if (!ascii_is_digit(digit)) {
            return false;
        }
        parts = parts * 10 + (digit - '0');
    }
    *ret = parts;
    return true;
}

bool fixed_read(struct view text, struct fixed *ret) {
    size_t point = view_find(text, '.');
    bool is_negative = text.size > 0 && text.data[0] == '-';
    struct view digits = view_slice(text, is_negative ? 1 : 0, point - (is_negative ? 1 : 0));
    struct fixed fixed = {0};
    if (point < text.size && !read_parts(view_slice(text, point + 1, text.size - point - 1), &fixed.parts)) {
        return false;
    }
    if (point == text.size) {
        *ret = fixed;
        return view_to_int64(text, &ret->whole);
    }
    if (!view_to_int64(digits, &fixed.whole) || fixed.whole < 0) {
        return false;
    }
    if (is_negative) {
        fixed.whole = -fixed.whole - (fixed.parts > 0 ? 1 : 0);
        fixed.parts = fixed.parts > 0 ? FIXED_PARTS - fixed.parts : 0;
    }
    *ret = fixed;
    return true;
}

bool fixed_of_number(long double number, struct fixed *ret) {
    char text[FLOAT_TEXT_BYTES_MOST];
    if (__builtin_isnan(number) || __builtin_isinf(number)) {
        return false;
    }
    return fixed_read(view_of(text, float_store(text, number)), ret);
}

bool fixed_of_text(struct view text, struct fixed *ret) {
    long double number;
    *ret = (struct fixed){0};
    return view_to_int64(text, &ret->whole) || fixed_read(text, ret) ||
           (float_read(text, &number) && fixed_of_number(number, ret));
}

bool fixed_add(struct fixed a, struct fixed b, struct fixed *ret) {
    int64_t parts = a.parts + b.parts;
    int64_t carry = parts >= FIXED_PARTS ? 1 : 0;
    int64_t whole;
    if (ckd_add(&whole, a.whole, b.whole) || ckd_add(&whole, whole, carry)) {
        return false;
    }
    *ret = (struct fixed){whole, parts - carry * FIXED_PARTS};
    return true;
}

long double fixed_number(struct fixed fixed) {
    return (long double)fixed.whole + (long double)fixed.parts / (long double)FIXED_PARTS;
}

uint8_t *fixed_store(uint8_t *to, struct fixed fixed) {
    uint8_t digits[DECIMAL_BYTES_MOST];
    if (fixed.parts == 0) {
        return decimal_store_signed(to, fixed.whole);
    }
    bool is_negative = fixed.whole < 0;
    uint64_t whole = is_negative ? 0 - (uint64_t)(fixed.whole + 1) : (uint64_t)fixed.whole;
    int64_t parts = is_negative ? FIXED_PARTS - fixed.parts : fixed.parts;
    if (is_negative) {
        *to++ = '-';
    }
    to = decimal_store(to, whole);
    *to++ = '.';
    /* With a digit in front, so that none of the zeros behind the point is left out. */
    (void)decimal_store(digits, (uint64_t)(FIXED_PARTS + parts));
    size_t size = PLACES;
    while (digits[size] == '0') {
        size--;
    }
    memcpy(to, digits + 1, size);
    return to + size;
}
