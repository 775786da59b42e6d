/* Takes replies apart without trusting their shape: a part that is missing reads as a null, an empty text or 0. */
#ifndef GRAMME_CLI_REMOTE_REPLY_H
#define GRAMME_CLI_REMOTE_REPLY_H

#include "wire/resp/resp_reader.h"

extern const struct resp_reply reply_null;

static inline bool reply_is_error(const struct resp_reply *reply) {
    return reply->kind == RESP_REPLY_ERROR;
}

/* Whether it is an error with one of the codes, which are separated by spaces. */
bool reply_has_code(const struct resp_reply *reply, const char *codes);
const struct resp_reply *reply_item(const struct resp_reply *array, size_t index);
/* In an array of names and values. */
const struct resp_reply *reply_field(const struct resp_reply *array, const char *name);
/* A field of INFO. */
struct view reply_info(const struct resp_reply *info, const char *name);
struct resp_reply reply_copy(const struct resp_reply *reply, struct arena *arena);

/* Returns what follows the first occurrence of `mark`, up to the separator. */
struct view text_after(struct view text, const char *mark, char separator);
bool text_contains(struct view text, const char *part);
/* Whether the word is one of `words`, which are separated by spaces. Ignores case. */
bool text_is_among(struct view word, const char *words);
uint64_t text_number(struct view text);

#endif
