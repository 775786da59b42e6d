/* A longest common subsequence of two byte strings.
 *
 * Row i of a table has a bit for each byte of b: whether that byte makes the longest subsequence common to the first i
 * bytes of a and the beginning of b one longer. A row follows from the one before by a few operations on whole words,
 * 64 bytes of b at a time, and the way back through the table needs no more than these bits. Source: Hyyro,
 * Bit-parallel LCS-length computation revisited, 2004. */
#ifndef GRAMME_BASE_VALUES_LCS_H
#define GRAMME_BASE_VALUES_LCS_H

#include "base/arena.h"

enum { LCS_BITS_MOST = 1 << 27 /* of a table: some milliseconds, 16 MiB */ };

struct lcs {
    struct view a;
    struct view b;
    size_t length; /* of the subsequence */
    size_t words;  /* of a row */
    const uint64_t *rows;
    size_t in_a; /* where the way back has come to */
    size_t in_b;
};

/* A run of bytes that both strings have. */
struct lcs_run {
    size_t in_a;
    size_t in_b;
    size_t size;
};

/* Whether the table is small enough: the product of the sizes, that of `b` rounded up to 64. */
bool lcs_fits(struct view a, struct view b);
/* The strings are borrowed, the table is the arena's. */
void lcs_begin(struct lcs *lcs, struct view a, struct view b, struct arena *arena);
/* The next run, from the end to the beginning; false when there is none. Of several subsequences that are as long it is
 * the one that Redis tells. */
bool lcs_next_run(struct lcs *lcs, struct lcs_run *ret_run);

#endif
