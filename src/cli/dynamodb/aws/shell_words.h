/* Splits a text into words by the quoting rules of a POSIX shell. Nothing is expanded, and there are no comments. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_SHELL_WORDS_H
#define GRAMME_CLI_DYNAMODB_AWS_SHELL_WORDS_H

#include "base/arena.h"

struct shell_words {
    char **all; /* ends with NULL, like argv */
    size_t count;
};

/* Returns false if a quote is not closed, or if the text has a zero byte or ends with a backslash. */
bool shell_words_split(struct view text, struct arena *arena, struct shell_words *ret_words);

#endif
