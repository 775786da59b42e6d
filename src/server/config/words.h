/* The lines and words of a configuration.
 *
 * A line is first split plainly: blanks and tabs part words, and "a word with blanks" stands in double quotes. Only
 * when what comes out is no setting, it is split again as people also write: with blanks that word processors and web
 * pages bring, with quotes of any kind, and with = or : behind the name. So a line that can be read plainly has one
 * meaning. */
#ifndef GRAMME_SERVER_CONFIG_WORDS_H
#define GRAMME_SERVER_CONFIG_WORDS_H

#include "base/view.h"

enum { CONFIG_WORDS_MOST = 16 };

enum words_style { WORDS_PLAIN, WORDS_LOOSE };

enum words_status { WORDS_OK, WORDS_TOO_MANY, WORDS_OPEN_QUOTE, WORDS_CONTROL_BYTE };

struct word {
    struct view text;    /* without quotes and special blanks around it */
    struct view written; /* with them; the same as text when it stood in plain double quotes */
    bool is_quoted;      /* in plain double quotes, where all means itself */
};

struct words {
    struct word word[CONFIG_WORDS_MOST];
    size_t count;
};

/* A word that begins with # ends the line. */
enum words_status words_split(struct view line, enum words_style style, struct words *ret_words);

/* Without quotes of any kind and special blanks around it. */
struct view word_strip(struct view word);
bool word_begins_with_quote(struct view word);
/* Without regard to case, and to how long a dash is. `name` is ASCII in lower case. */
bool word_is(struct view word, const char *name);

/* The next line of *rest, without its end, which is LF, CR LF or CR; false when there is none. */
bool line_take(struct view *rest, struct view *ret_line);

#endif
