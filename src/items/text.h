/* Builds the texts of errors in an arena. */
#ifndef GRAMME_ITEMS_TEXT_H
#define GRAMME_ITEMS_TEXT_H

#include "base/arena.h"
#include "base/buffer.h"

#define INVALID_PARAMETER "One or more parameter values were invalid: "

/* Replaces each % of the pattern with the next of the `count` pieces. */
struct view text_format(struct arena *arena, const char *pattern, const struct view *pieces, size_t count);
#define FORMAT(arena, pattern, ...)                                                                                    \
    text_format((arena), (pattern), (const struct view[]){__VA_ARGS__},                                                \
                sizeof((const struct view[]){__VA_ARGS__}) / sizeof(struct view))

struct view text_of_integer(struct arena *arena, int64_t number);
/* The last digits of the number, with leading zeros. */
struct view text_of_digits(struct arena *arena, uint64_t number, size_t digits);
/* Appends an element to a list whose elements are separated by a comma and a space. */
void text_list_add(struct buffer *list, struct view element);

#endif
