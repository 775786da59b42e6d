#include "base/values/lcs.h"

#include <stdckdint.h>

enum { WORD_BITS = 64, BYTE_VALUES = 256 };

static size_t words_of(struct view b) {
    return (b.size + WORD_BITS - 1) / WORD_BITS;
}

bool lcs_fits(struct view a, struct view b) {
    return words_of(b) == 0 || a.size <= LCS_BITS_MOST / WORD_BITS / words_of(b);
}

/* Where b has that byte. */
static const uint64_t *places_of(struct view b, uint8_t byte, size_t words, struct arena *arena) {
    uint64_t *places = ARENA_ZEROED(arena, uint64_t, words);
    for (size_t at = 0; at < b.size; at++) {
        places[at / WORD_BITS] |= (uint64_t)(b.data[at] == byte) << at % WORD_BITS;
    }
    return places;
}

/* In the paper's form a clear bit lengthens the subsequence: rows are kept so, and `gain` turns them round. */
static void next_row(const uint64_t *before, const uint64_t *places, uint64_t *row, size_t words) {
    uint64_t carry = 0;
    for (size_t word = 0; word < words; word++) {
        uint64_t kept = before[word];
        uint64_t met = kept & places[word];
        uint64_t sum;
        bool overflows = ckd_add(&sum, kept, met);
        overflows = ckd_add(&sum, sum, carry) || overflows;
        row[word] = sum | (kept & ~places[word]);
        carry = overflows ? 1 : 0;
    }
}

static bool gains(const struct lcs *lcs, size_t in_a, size_t in_b) {
    const uint64_t *row = lcs->rows + in_a * lcs->words;
    return (row[in_b / WORD_BITS] >> in_b % WORD_BITS & 1) == 0;
}

void lcs_begin(struct lcs *lcs, struct view a, struct view b, struct arena *arena) {
    const uint64_t *places[BYTE_VALUES] = {NULL};
    size_t words = words_of(b);
    uint64_t *rows = ARENA_ARRAY(arena, uint64_t, (a.size + 1) * words);
    *lcs = (struct lcs){.a = a, .b = b, .words = words, .rows = rows, .in_a = a.size, .in_b = b.size};
    if (words == 0) {
        return;
    }
    memset(rows, 0xff, words * sizeof(*rows));
    for (size_t at = 0; at < a.size; at++) {
        uint8_t byte = a.data[at];
        if (places[byte] == NULL) {
            places[byte] = places_of(b, byte, words, arena);
        }
        next_row(rows + at * words, places[byte], rows + (at + 1) * words, words);
    }
    for (size_t at = 0; at < b.size; at++) {
        lcs->length += gains(lcs, a.size, at) ? 1 : 0;
    }
}

bool lcs_next_run(struct lcs *lcs, struct lcs_run *ret_run) {
    size_t size = 0;
    while (lcs->in_a > 0 && lcs->in_b > 0) {
        if (lcs->a.data[lcs->in_a - 1] == lcs->b.data[lcs->in_b - 1]) {
            lcs->in_a--;
            lcs->in_b--;
            size++;
        } else if (size > 0) {
            break;
        } else if (gains(lcs, lcs->in_a, lcs->in_b - 1)) {
            lcs->in_a--;
        } else {
            lcs->in_b--;
        }
    }
    *ret_run = (struct lcs_run){lcs->in_a, lcs->in_b, size};
    return size > 0;
}
