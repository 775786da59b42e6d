#include "base/text/float_text.h"

#include "base/text/ascii.h"
#include "base/text/decimal.h"
#include "base/ensure.h"

#include <float.h>
#include <stdio.h>
#include <stdlib.h>

/* Whether a text that was read as zero says so: a digit that is none stands before the exponent of 1e-5000. */
static bool says_zero(const char *text) {
    bool is_hexadecimal = false;
    for (; *text != '\0'; text++) {
        is_hexadecimal = is_hexadecimal || *text == 'x' || *text == 'X';
        bool is_exponent = is_hexadecimal ? *text == 'p' || *text == 'P' : *text == 'e' || *text == 'E';
        if (is_exponent) {
            return true;
        }
        if (*text != '0' && *text != '.' && *text != '+' && *text != '-' && *text != 'x' && *text != 'X') {
            return false;
        }
    }
    return true;
}

/* "inf", and not 1e5000. */
static bool says_infinity(const char *text) {
    char first = text[*text == '-' || *text == '+' ? 1 : 0];
    return !ascii_is_digit(first) && first != '.';
}

static bool copy_text(struct view text, char copy[FLOAT_TEXT_BYTES_MOST]) {
    if (text.size == 0 || text.size >= FLOAT_TEXT_BYTES_MOST) {
        return false;
    }
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    return true;
}

bool float_read(struct view text, long double *ret) {
    char copy[FLOAT_TEXT_BYTES_MOST];
    char *end;
    if (!copy_text(text, copy)) {
        return false;
    }
    long double number = strtold(copy, &end);
    bool begins_blank = copy[0] == ' ' || (copy[0] >= '\t' && copy[0] <= '\r');
    if (begins_blank || end != copy + text.size || __builtin_isnan(number) || (number == 0 && !says_zero(copy)) ||
        (__builtin_isinf(number) && !says_infinity(copy))) {
        return false;
    }
    *ret = number;
    return true;
}

size_t float_store(char *to, long double number) {
    int written = snprintf(to, FLOAT_TEXT_BYTES_MOST, "%.17Lf", number);
    ENSURE(written > 0 && written < FLOAT_TEXT_BYTES_MOST);
    size_t size = (size_t)written;
    while (to[size - 1] == '0') {
        size--;
    }
    size -= to[size - 1] == '.' ? 1 : 0;
    if (size == 2 && to[0] == '-' && to[1] == '0') {
        to[0] = '0';
        size = 1;
    }
    return size;
}

bool double_read(struct view text, double *ret) {
    char copy[FLOAT_TEXT_BYTES_MOST];
    long double number;
    if (!float_read(text, &number) || !copy_text(text, copy)) {
        return false;
    }
    *ret = strtod(copy, NULL);
    bool is_too_great = __builtin_isinf(*ret) && !__builtin_isinf(number);
    return !is_too_great && (*ret != 0 || number == 0);
}

bool double_read_freely(struct view text, double *ret) {
    char copy[FLOAT_TEXT_BYTES_MOST];
    char *end;
    text = view_slice(text, 0, view_find(text, '\0'));
    *ret = 0;
    if (text.size == 0) {
        return true;
    }
    if (!copy_text(text, copy)) {
        return false;
    }
    *ret = strtod(copy, &end);
    return end == copy + text.size && !__builtin_isnan(*ret);
}

/* The number is digits * 10^exponent. */
struct scaled_decimal {
    uint64_t digits;
    int exponent;
};

/* Parses the output of "%e". */
static struct scaled_decimal read_scientific(const char *text, int places) {
    struct scaled_decimal decimal = {0};
    for (; *text != 'e'; text++) {
        decimal.digits = ascii_is_digit(*text) ? 10 * decimal.digits + (uint64_t)(*text - '0') : decimal.digits;
    }
    for (const char *at = text + 2; *at != '\0'; at++) {
        decimal.exponent = 10 * decimal.exponent + (*at - '0');
    }
    decimal.exponent = (text[1] == '-' ? -decimal.exponent : decimal.exponent) - places;
    return decimal;
}

/* Rounds a positive number to the fewest digits that read as the same double. The digits may end in zeros. */
static struct scaled_decimal round_to_fewest_digits(double number) {
    /* snprintf() would take most of the time of a ZRANGE WITHSCORES, and most fractions have few places. */
    if (number < 1e11) {
        uint64_t digits = ((uint64_t)(number * 2e4) + 1) / 2;
        if ((double)digits / 1e4 == number) {
            return (struct scaled_decimal){digits, -4};
        }
    }
    for (int digits = number < DBL_MIN ? 1 : DBL_DIG;; digits++) {
        char text[DOUBLE_TEXT_BYTES_MOST];
        int written = snprintf(text, sizeof(text), "%.*e", digits - 1, number);
        ENSURE(written > 0 && written < DOUBLE_TEXT_BYTES_MOST);
        if (digits == DBL_DECIMAL_DIG || strtod(text, NULL) == number) {
            return read_scientific(text, digits - 1);
        }
    }
}

/* Puts the point after the first `point` digits, and pads with zeros if that is outside of them. Returns the end. */
static uint8_t *store_with_point(uint8_t *to, const uint8_t *digits, int count, int point) {
    for (int place = point > 0 ? 0 : point - 1; place < count || place < point; place++) {
        if (place == point) {
            *to++ = '.';
        }
        *to++ = place >= 0 && place < count ? digits[place] : '0';
    }
    return to;
}

/* Uses an exponent in the same cases as Redis 7.4. Returns the end. */
static uint8_t *store_scaled(uint8_t *to, struct scaled_decimal decimal) {
    uint8_t digits[DOUBLE_TEXT_BYTES_MOST];
    ENSURE(decimal.digits > 0);
    for (; decimal.digits % 10 == 0; decimal.digits /= 10) {
        decimal.exponent++;
    }
    const int count = (int)(decimal_store(digits, decimal.digits) - digits);
    const int power = count - 1 + decimal.exponent;
    if ((decimal.exponent >= -6 && decimal.exponent <= 7) || (power >= -3 && power <= 3)) {
        return store_with_point(to, digits, count, power + 1);
    }
    to = store_with_point(to, digits, count, 1);
    *to++ = 'e';
    *to++ = power < 0 ? '-' : '+';
    return decimal_store(to, (uint64_t)(power < 0 ? -power : power));
}

size_t double_store(char *to, double number) {
    if (!__builtin_isfinite(number)) {
        return (size_t)snprintf(to, DOUBLE_TEXT_BYTES_MOST, "%g", number);
    }
    uint8_t *end = (uint8_t *)to;
    if (__builtin_signbit(number)) {
        *end++ = '-';
        number = -number;
    }
    bool is_integer = number <= 0x1p62 && number == (double)(uint64_t)number;
    end = is_integer ? decimal_store(end, (uint64_t)number) : store_scaled(end, round_to_fewest_digits(number));
    return (size_t)(end - (uint8_t *)to);
}

size_t double_store_places(char *to, double number, int places) {
    int written = snprintf(to, FLOAT_TEXT_BYTES_MOST, "%.*f", places, number);
    ENSURE(written > 0 && written < FLOAT_TEXT_BYTES_MOST);
    return (size_t)written;
}
