#include "base/text/units.h"

#include "base/text/utf8.h"

#include <stdckdint.h>

struct unit {
    const char *names[7];
    uint64_t value;
};

static const struct unit sizes[] = {
    {{"b", "byte", "bytes"}, 1},
    {{"k", "kb", "ki", "kib"}, UINT64_C(1) << 10},
    {{"m", "mb", "mi", "mib"}, UINT64_C(1) << 20},
    {{"g", "gb", "gi", "gib"}, UINT64_C(1) << 30},
    {{"t", "tb", "ti", "tib"}, UINT64_C(1) << 40},
    {{NULL}, 0},
};

static const struct unit durations[] = {
    {{"us", "\xc2\xb5s", "\xce\xbcs", "usec", "microseconds"}, UNIT_US},
    {{"ms", "msec", "milliseconds"}, UNIT_MS},
    {{"s", "sec", "secs", "second", "seconds"}, UNIT_S},
    {{"m", "min", "mins", "minute", "minutes"}, UINT64_C(60) * UNIT_S},
    {{"h", "hour", "hours"}, UINT64_C(3600) * UNIT_S},
    {{"d", "day", "days"}, UINT64_C(86400) * UNIT_S},
    {{NULL}, 0},
};

/* 0 when there is no such unit. */
static uint64_t value_of(struct view name, const struct unit *units) {
    for (; units->value != 0; units++) {
        for (size_t i = 0; i < sizeof(units->names) / sizeof(units->names[0]) && units->names[i] != NULL; i++) {
            if (view_equal_ignoring_case(name, view_of_string(units->names[i]))) {
                return units->value;
            }
        }
    }
    return 0;
}

static struct view take_digits(struct view *text) {
    size_t count = 0;
    while (count < text->size && text->data[count] >= '0' && text->data[count] <= '9') {
        count++;
    }
    struct view digits = view_slice(*text, 0, count);
    *text = view_slice(*text, count, text->size - count);
    return digits;
}

/* The product of the number and its unit, rounded down. A fraction needs a unit, and may have at most two digits,
 * because 1.000 means a thousand in much of the world. */
static bool read_quantity(struct view text, const struct unit *units, uint64_t alone, uint64_t *ret) {
    struct view whole = take_digits(&text);
    uint64_t hundredths = 0;
    if (view_starts_with(text, VIEW("."))) {
        text = view_slice(text, 1, text.size - 1);
        struct view fraction = take_digits(&text);
        if (fraction.size == 0 || fraction.size > 2 || text.size == 0) {
            return false;
        }
        hundredths =
            (fraction.data[0] - (uint64_t)'0') * 10 + (fraction.size == 2 ? fraction.data[1] - (uint64_t)'0' : 0);
    }
    for (size_t size = blank_size(text); size > 0; size = blank_size(text)) {
        text = view_slice(text, size, text.size - size);
    }
    uint64_t number = 0;
    uint64_t value = text.size == 0 ? alone : value_of(text, units);
    return value != 0 && view_to_uint64(whole, &number) && !ckd_mul(ret, number, value) &&
           !ckd_add(ret, *ret, value * hundredths / 100);
}

bool size_from_text(struct view text, uint64_t *ret_bytes) {
    uint64_t bytes = 0;
    if (!read_quantity(text, sizes, 1, &bytes)) {
        return false;
    }
    *ret_bytes = bytes;
    return true;
}

bool duration_from_text(struct view text, uint64_t unit_us, uint64_t *ret) {
    uint64_t time_us = 0;
    if (!read_quantity(text, durations, unit_us, &time_us) || time_us % unit_us != 0) {
        return false;
    }
    *ret = time_us / unit_us;
    return true;
}
