#include "server/config/words.h"

#include "base/ascii.h"
#include "base/utf8.h"

enum quote { QUOTE_NONE, QUOTE_SINGLE, QUOTE_DOUBLE };

static bool is_plain_blank(uint8_t byte) {
    return byte == ' ' || byte == '\t';
}

static enum quote quote_at(struct view text, size_t *ret_size) {
    static const uint16_t singles[] = {'\'', '`', 0x00b4, 0x2018, 0x2019, 0x201a, 0x201b, 0x2039, 0x203a};
    static const uint16_t doubles[] = {'"', 0x00ab, 0x00bb, 0x201c, 0x201d, 0x201e, 0x201f};
    uint32_t character = text.size == 0 ? 0 : utf8_first(text, ret_size);
    for (size_t i = 0; i < sizeof(singles) / sizeof(singles[0]); i++) {
        if (character == singles[i]) {
            return QUOTE_SINGLE;
        }
    }
    for (size_t i = 0; i < sizeof(doubles) / sizeof(doubles[0]); i++) {
        if (character == doubles[i]) {
            return QUOTE_DOUBLE;
        }
    }
    return QUOTE_NONE;
}

/* Where the last character begins. `text` must not be empty. */
static size_t last_of(struct view text) {
    size_t at = text.size - 1;
    while (at > 0 && text.size - at < 4 && (text.data[at] & 0xc0) == 0x80) {
        at--;
    }
    return at;
}

struct view word_strip(struct view word) {
    size_t size = 0;
    while ((size = blank_size(word)) > 0) {
        word = view_from(word, size);
    }
    while (word.size > 0 && blank_size(view_from(word, last_of(word))) == word.size - last_of(word)) {
        word.size = last_of(word);
    }
    size_t open = 0;
    size_t closed = 0;
    enum quote quote = quote_at(word, &open);
    if (quote != QUOTE_NONE && word.size > open) {
        size_t last = last_of(word);
        if (quote_at(view_from(word, last), &closed) == quote && last + closed == word.size) {
            return view_slice(word, open, last - open);
        }
    }
    return word;
}

bool word_begins_with_quote(struct view word) {
    size_t size = 0;
    return quote_at(word, &size) != QUOTE_NONE;
}

bool word_is(struct view word, const char *name) {
    while (word.size > 0 && *name != '\0') {
        size_t size = 1;
        uint32_t character = utf8_first(word, &size);
        bool is_dash = (character >= 0x2010 && character <= 0x2015) || character == 0x2212;
        uint32_t plain = is_dash ? '-' : character >= 'A' && character <= 'Z' ? character + ('a' - 'A') : character;
        if (plain != (uint8_t)*name) {
            return false;
        }
        word = view_from(word, size);
        name++;
    }
    return word.size == 0 && *name == '\0';
}

/* The word at `at`; *ret_end: behind it. */
static bool take_plain(struct view line, size_t at, struct word *ret_word, size_t *ret_end) {
    bool is_quoted = line.data[at] == '"';
    size_t begin = at + (is_quoted ? 1 : 0);
    size_t end = begin;
    while (end < line.size && (is_quoted ? line.data[end] != '"' : !is_plain_blank(line.data[end]))) {
        end++;
    }
    if (is_quoted && (end == line.size || (end + 1 < line.size && !is_plain_blank(line.data[end + 1])))) {
        return false;
    }
    struct view written = view_slice(line, begin, end - begin);
    *ret_word = (struct word){is_quoted ? written : word_strip(written), written, is_quoted};
    *ret_end = end + (is_quoted ? 1 : 0);
    return true;
}

/* What parts the name from its value, and the names of a keyspace's choices from theirs; prefixes and paths, which come
 * first, may have all of it in them. */
static bool is_separator(struct view line, size_t at, size_t place) {
    return at < line.size && ((line.data[at] == '=' && place != 1) || (line.data[at] == ':' && place == 0));
}

static size_t skip_blanks(struct view line, size_t at) {
    size_t size = 0;
    while ((size = blank_size(view_from(line, at))) > 0) {
        at += size;
    }
    return at;
}

static bool take_loose(struct view line, size_t at, size_t place, struct word *ret_word, size_t *ret_end) {
    size_t size = 0;
    size_t begin = at;
    enum quote quote = quote_at(view_from(line, at), &size);
    at += quote == QUOTE_NONE ? 0 : size;
    size_t inside = at;
    for (; at < line.size; at += size) {
        struct view rest = view_from(line, at);
        if (quote != QUOTE_NONE && quote_at(rest, &size) == quote) {
            size_t end = at + size;
            if (end == line.size || blank_size(view_from(line, end)) > 0 || is_separator(line, end, place)) {
                struct view text = view_slice(line, inside, at - inside);
                bool is_plain = line.data[begin] == '"' && line.data[at] == '"';
                *ret_word = (struct word){text, is_plain ? text : view_slice(line, begin, end - begin), is_plain};
                *ret_end = end;
                return true;
            }
        }
        if (quote == QUOTE_NONE && (blank_size(rest) > 0 || is_separator(line, at, place))) {
            break;
        }
        (void)utf8_first(rest, &size);
    }
    struct view written = view_slice(line, begin, at - begin);
    *ret_word = (struct word){written, written, false};
    *ret_end = at;
    return quote == QUOTE_NONE;
}

/* Behind a name: `name=value`, `name: value`, `name = value`. A separator that stands alone belongs to neither side;
 * one that begins a word belongs to the word, as in a prefix `:1:`. */
static size_t skip_separator(struct view line, size_t at, size_t place) {
    if (is_separator(line, at, place)) {
        return at + 1;
    }
    size_t next = skip_blanks(line, at);
    bool is_alone =
        next + 1 < line.size && is_separator(line, next, place) && blank_size(view_from(line, next + 1)) > 0;
    return is_alone ? next + 1 : next;
}

enum words_status words_split(struct view line, enum words_style style, struct words *ret_words) {
    ret_words->count = 0;
    if (ascii_has_control(line)) {
        return WORDS_CONTROL_BYTE;
    }
    size_t at = 0;
    for (;;) {
        while (at < line.size && is_plain_blank(line.data[at])) {
            at++;
        }
        at = style == WORDS_LOOSE ? skip_blanks(line, at) : at;
        if (at == line.size || line.data[at] == '#') {
            return WORDS_OK;
        }
        if (ret_words->count == CONFIG_WORDS_MOST) {
            return WORDS_TOO_MANY;
        }
        struct word *word = &ret_words->word[ret_words->count];
        bool is_whole =
            style == WORDS_PLAIN ? take_plain(line, at, word, &at) : take_loose(line, at, ret_words->count, word, &at);
        if (!is_whole) {
            return WORDS_OPEN_QUOTE;
        }
        at = style == WORDS_LOOSE ? skip_separator(line, at, ret_words->count) : at;
        ret_words->count++;
    }
}

bool line_take(struct view *rest, struct view *ret_line) {
    if (rest->size == 0) {
        return false;
    }
    size_t size = 0;
    while (size < rest->size && rest->data[size] != '\n' && rest->data[size] != '\r') {
        size++;
    }
    size_t step = size < rest->size ? size + 1 : size;
    if (step < rest->size && rest->data[size] == '\r' && rest->data[step] == '\n') {
        step++;
    }
    *ret_line = view_slice(*rest, 0, size);
    *rest = view_from(*rest, step);
    return true;
}
