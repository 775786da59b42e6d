#include "base/view.h"

#include "base/text/ascii.h"

#include <stdckdint.h>

bool view_equal_ignoring_case(struct view a, struct view b) {
    if (a.size != b.size) {
        return false;
    }
    for (size_t i = 0; i < a.size; i++) {
        if (ascii_lower(a.data[i]) != ascii_lower(b.data[i])) {
            return false;
        }
    }
    return true;
}

bool view_starts_with(struct view view, struct view prefix) {
    return view.size >= prefix.size && (prefix.size == 0 || memcmp(view.data, prefix.data, prefix.size) == 0);
}

size_t view_find(struct view view, uint8_t byte) {
    const uint8_t *found = view.size == 0 ? NULL : memchr(view.data, byte, view.size);
    return found == NULL ? view.size : (size_t)(found - view.data);
}

enum { UINT64_DIGITS = 20 };

bool view_to_uint64(struct view view, uint64_t *ret) {
    if (view.size == 0 || view.size > UINT64_DIGITS || (view.data[0] == '0' && view.size > 1)) {
        return false;
    }
    uint64_t value = 0;
    for (size_t i = 0; i < view.size; i++) {
        unsigned digit = (unsigned)view.data[i] - '0';
        if (digit > 9) {
            return false;
        }
        if (ckd_mul(&value, value, (uint64_t)10) || ckd_add(&value, value, (uint64_t)digit)) {
            return false;
        }
    }
    *ret = value;
    return true;
}

bool view_to_int64(struct view view, int64_t *ret) {
    bool negative = view.size > 0 && view.data[0] == '-';
    uint64_t magnitude = 0;
    if (!view_to_uint64(negative ? view_slice(view, 1, view.size - 1) : view, &magnitude)) {
        return false;
    }
    if (!negative) {
        if (magnitude > (uint64_t)INT64_MAX) {
            return false;
        }
        *ret = (int64_t)magnitude;
        return true;
    }
    /* "-0" would be a second way to write zero. */
    if (magnitude == 0 || magnitude > (uint64_t)INT64_MAX + 1) {
        return false;
    }
    *ret = -(int64_t)(magnitude - 1) - 1;
    return true;
}

struct view view_take_until(struct view *rest, uint8_t separator) {
    const struct view part = view_slice(*rest, 0, view_find(*rest, separator));
    *rest = view_from(*rest, part.size < rest->size ? part.size + 1 : part.size);
    return part;
}

bool view_ends_with(struct view view, struct view suffix) {
    return view.size >= suffix.size && view_equal(view_from(view, view.size - suffix.size), suffix);
}

struct view view_trimmed(struct view text) {
    while (text.size > 0 && (text.data[0] == ' ' || text.data[0] == '\t')) {
        text = view_slice(text, 1, text.size - 1);
    }
    while (text.size > 0 && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t')) {
        text.size--;
    }
    return text;
}
