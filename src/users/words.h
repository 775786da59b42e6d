/* Words with a blank behind each, as a buffer: how a user's passwords, patterns and rules are kept. */
#ifndef GRAMME_USERS_WORDS_H
#define GRAMME_USERS_WORDS_H

#include "base/buffer.h"

/* Takes the first word off; false when there is none. */
bool words_next(struct view *words, struct view *ret_word);
size_t words_count(struct view words);
bool words_have(struct view words, struct view word);
void words_add(struct buffer *words, struct view word);
/* False: there was no such word. */
bool words_remove(struct buffer *words, struct view word);
/* It can stand among words: it is not empty, and has neither blanks nor control characters that end a line. */
bool word_is_one(struct view word);

#endif
