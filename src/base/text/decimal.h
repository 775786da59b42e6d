/* Numbers as decimal text. */
#ifndef GRAMME_BASE_TEXT_DECIMAL_H
#define GRAMME_BASE_TEXT_DECIMAL_H

#include "base/arena.h"
#include "base/buffer.h"

enum { DECIMAL_BYTES_MOST = 20 /* of an unsigned 64-bit number; a sign comes on top */ };

/* `to` has room for DECIMAL_BYTES_MOST. Returns one past the last digit. */
uint8_t *decimal_store(uint8_t *to, uint64_t number);
/* The same of a number that may have a sign, and needs room for it. */
uint8_t *decimal_store_signed(uint8_t *to, int64_t number);

struct view decimal_text(int64_t number, struct arena *arena);
void text_append_number(struct buffer *text, uint64_t number);
/* Appends `number` / `scale` with one decimal place for each zero of `scale`, which is a power of ten. */
void text_append_fraction(struct buffer *text, uint64_t number, uint64_t scale);

#endif
