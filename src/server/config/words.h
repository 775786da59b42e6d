/* The lines and words of a configuration.
 *
 * Words are separated and quoted as in a redis.conf. The parts of Redis' quoting that earlier releases of Gramme read
 * literally are refused, so that no value changes silently: escapes, and quotes that open inside a word. A word is
 * therefore always a slice of its line.
 *
 * In addition, `=` or `:` may follow the name, and a word that starts with `#` begins a comment. */
#ifndef GRAMME_SERVER_CONFIG_WORDS_H
#define GRAMME_SERVER_CONFIG_WORDS_H

#include "base/arena.h"
#include "base/buffer.h"

/* How to write a value that no kind of quotes can hold. */
#define WORDS_VARIABLE_ADVICE "put it in an environment variable and write ${NAME}"

struct word {
    struct view written; /* without its quotes */
    struct view text;    /* the same, until variables are expanded */
    char quote;          /* 0 for a word without quotes */
};

struct words {
    struct word *word; /* in the arena */
    size_t count;
};

/* Returns NULL, or what is wrong and how to correct it. That text never repeats any part of the line. */
const char *words_split(struct view line, struct arena *arena, struct words *ret_words);
/* For a single value outside a line, such as a variable's. It is one word even with spaces, and may be in quotes. */
const char *word_of_value(struct view value, struct view *ret_text);
/* The first word, whether or not the rest can be split. Empty if there is none. */
struct view line_name(struct view line);

/* Appends the text as one word, in quotes if it needs them. Appends nothing and returns false if no word can hold it.
 */
bool word_append(struct buffer *line, struct view text);

/* Without regard to case, and to how long a dash is. `name` is ASCII in lower case. */
bool word_is(struct view word, const char *name);

/* The next line of *rest, without its end, which is LF, CR LF or CR; false when there is none. */
bool line_take(struct view *rest, struct view *ret_line);

#endif
