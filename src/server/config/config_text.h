/* What a word was probably meant to be: in configurations, and on command lines. */
#ifndef GRAMME_SERVER_CONFIG_CONFIG_TEXT_H
#define GRAMME_SERVER_CONFIG_CONFIG_TEXT_H

#include "base/view.h"

/* The candidate that `word` was probably meant to be; NULL when none is close. Ends with a NULL candidate. */
const char *suggest(struct view word, const char *const *candidates);

#endif
