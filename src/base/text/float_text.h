/* Fractions as Redis reads, adds and writes them: in a long double, with 17 digits behind the point at most. The
 * process never leaves the "C" locale, in which the point is one. */
#ifndef GRAMME_BASE_TEXT_FLOAT_TEXT_H
#define GRAMME_BASE_TEXT_FLOAT_TEXT_H

#include "base/view.h"

enum { FLOAT_TEXT_BYTES_MOST = 5 * 1024 /* the greatest number has 4,933 digits */ };

/* Whole text as a number, also 1e3, 0x10 and inf; false when it is anything else, no number (nan), or too great or too
 * small to be told from infinity or zero. */
bool float_read(struct view text, long double *ret);
/* Without an exponent, and without zeros at the end. The number is finite; `to` has room for FLOAT_TEXT_BYTES_MOST.
 * Returns the size. */
size_t float_store(char *to, long double number);

/* The same in a double, without rounding twice: what sorted sets score by. */
bool double_read(struct view text, double *ret);
/* As strtod() does, which Redis asks now and then: blanks in front do no harm, nothing at all is 0, 1e400 is infinite,
 * and what stands behind a zero byte is not seen. */
bool double_read_freely(struct view text, double *ret);
enum { DOUBLE_TEXT_BYTES_MOST = 40 };
/* Writes the fewest digits that read as the same number, in the notation of Redis 7.4; also inf and -inf. Returns
 * the size. */
size_t double_store(char *to, double number);
/* With so many digits behind the point, and no exponent. `to` has room for FLOAT_TEXT_BYTES_MOST. */
size_t double_store_places(char *to, double number, int places);

#endif
