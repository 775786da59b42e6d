/* Text in UTF-8, character by character. */
#ifndef GRAMME_BASE_TEXT_UTF8_H
#define GRAMME_BASE_TEXT_UTF8_H

#include "base/view.h"

enum { UTF8_REPLACEMENT = 0xfffd, UTF8_BYTES_MAX = 4 };

/* The first character of the bytes, with its size; UTF8_REPLACEMENT and 1 when it is not UTF-8. `bytes` must not be
 * empty. */
uint32_t utf8_first(struct view bytes, size_t *ret_size);
bool utf8_is_valid(struct view bytes);
/* Encodes the character, and returns its size. */
size_t utf8_store(uint8_t to[UTF8_BYTES_MAX], uint32_t character);
/* The size of the first character if that is a blank of any kind, or else 0. */
size_t blank_size(struct view text);

#endif
