/* The words that an expression may not use as the name of an attribute, unless it writes them as #name. */
#ifndef GRAMME_ITEMS_RESERVED_WORDS_H
#define GRAMME_ITEMS_RESERVED_WORDS_H

#include "base/view.h"

/* Ignores letter case. */
bool word_is_reserved(struct view word);

#endif
