/* DynamoDB's numbers: exact decimals of up to 38 digits, from 1E-130 to just below 1E+126 in magnitude.
 *
 * A number is kept in one encoding, which is equal for equal numbers and whose byte order is their numeric order:
 *
 *     zero       02
 *     positive   03, u8 (exponent of the first digit + 130), each digit + 1 without trailing zeros, 00
 *     negative   01, and then the bytes of its magnitude inverted
 *
 * No encoding is a prefix of another. The functions that can fail return DynamoDB's message, or NULL. */
#ifndef GRAMME_ITEMS_NUMBER_H
#define GRAMME_ITEMS_NUMBER_H

#include "base/arena.h"

enum { NUMBER_TEXT_BYTES_MAX = 176 }; /* a sign, "0.", 129 zeros and 38 digits */

#define NUMBER_MALFORMED "The parameter cannot be converted to a numeric value"

const char *number_parse(struct view text, struct arena *arena, struct view *ret_number);
/* Writes it without an exponent. `to` has room for NUMBER_TEXT_BYTES_MAX. */
struct view number_text(struct view number, uint8_t *to);
const char *number_add(struct view a, struct view b, bool subtracts, struct arena *arena, struct view *ret_sum);
struct view number_of_count(uint64_t count, struct arena *arena);
/* Drops the fraction. Returns false if the number is negative, or has more than 18 digits before the point. */
bool number_to_count(struct view number, uint64_t *ret_count);
/* What it counts towards the size of an item. */
size_t number_size(struct view number);

#endif
