#include "server/config/words.h"

#include "base/text/ascii.h"
#include "base/text/utf8.h"

static const char control_character[] = "the line contains a control character";
static const char open_quote[] = "a value that starts with a quote must end with the same quote; to keep the quote, "
                                 "put the value in double quotes, or " WORDS_VARIABLE_ADVICE;
static const char inner_quote[] = "a word has a quote inside it; put the whole word in double quotes, as in "
                                  "\">it's me\", or, if it contains a double quote, " WORDS_VARIABLE_ADVICE;
static const char backslash[] = "a backslash between quotes is ambiguous, because Redis reads it as an escape; write "
                                "the value without quotes, or " WORDS_VARIABLE_ADVICE;
static const char typographic_quote[] =
    "the line has a typographic quote or a backtick; replace it with a plain double "
    "quote, or put the value in double quotes to keep it";
static const char special_space[] = "the line has a no-break space or an invisible character; replace it with a plain "
                                    "space, or put the value in double quotes to keep it";

static bool starts_with_any(struct view text, const char *bytes) {
    return text.size > 0 && text.data[0] != '\0' && strchr(bytes, text.data[0]) != NULL;
}

static bool is_at_gap(struct view rest) {
    return rest.size == 0 || starts_with_any(rest, " \t");
}

/* Word processors and web pages replace plain quotes and spaces with characters that look like them. */
static const char *check_character(struct view text, size_t *ret_size) {
    const uint32_t character = utf8_first(text, ret_size);
    if ((character >= 0x2018 && character <= 0x201f) || character == 0x2039 || character == 0x203a ||
        character == 0xab || character == 0xbb || character == 0xb4) {
        return typographic_quote;
    }
    return character >= 0x80 && blank_size(text) > 0 ? special_space : NULL;
}

/* Backticks are common inside generated passwords, so only one that could open a value is refused. */
static const char *check_unquoted(struct view word) {
    const char *problem =
        starts_with_any(view_from(word, starts_with_any(word, "=:>") ? 1 : 0), "`") ? typographic_quote : NULL;
    for (size_t size = 0; problem == NULL && word.size > 0; word = view_from(word, size)) {
        problem = starts_with_any(word, "\"'") ? inner_quote : check_character(word, &size);
    }
    return problem;
}

/* Between plain quotes, a typographic one in front of a comment was meant to end the value. */
static bool ends_before_comment(struct view text) {
    bool follows_quote = false;
    bool follows_gap = false;
    for (size_t size = 0; text.size > 0 && !(follows_gap && text.data[0] == '#'); text = view_from(text, size)) {
        const bool is_quote = check_character(text, &size) == typographic_quote || text.data[0] == '`';
        follows_gap = (follows_quote || follows_gap) && blank_size(text) > 0;
        follows_quote = is_quote;
    }
    return text.size > 0;
}

/* `*rest` is not empty. One of `separators` also ends the word. */
static const char *take_word(struct view *rest, const char *separators, struct word *ret_word) {
    if (!starts_with_any(*rest, "\"'")) {
        size_t size = 0;
        while (!is_at_gap(view_from(*rest, size)) && !starts_with_any(view_from(*rest, size), separators)) {
            size++;
        }
        const struct view text = view_truncated(*rest, size);
        *ret_word = (struct word){text, text, 0};
        *rest = view_from(*rest, size);
        return check_unquoted(text);
    }
    const uint8_t quote = rest->data[0];
    const struct view inside = view_from(*rest, 1);
    const struct view text = view_truncated(inside, view_find(inside, quote));
    *ret_word = (struct word){text, text, (char)quote};
    if (quote == '"' ? view_find(text, '\\') < text.size : view_ends_with(text, VIEW("\\"))) {
        return backslash;
    }
    if (text.size == inside.size || ends_before_comment(text)) {
        return open_quote;
    }
    *rest = view_from(inside, text.size + 1);
    return is_at_gap(*rest) || starts_with_any(*rest, separators) ? NULL : open_quote;
}

/* A separator that starts a word belongs to that word, as in the prefix `:1:`. */
static struct view skip_separator(struct view rest) {
    const struct view next = view_trimmed(rest);
    const bool has_one = starts_with_any(next, "=:") && (next.data == rest.data || is_at_gap(view_from(next, 1)));
    return has_one ? view_from(next, 1) : rest;
}

/* Passwords and their hashes may start with `#`, so in their lines it must stand alone. */
static bool is_at_end(struct view rest, const struct words *words) {
    const bool has_passwords =
        words->count > 0 && (word_is(words->word[0].text, "user") || word_is(words->word[0].text, "requirepass"));
    return rest.size == 0 || (rest.data[0] == '#' && (!has_passwords || is_at_gap(view_from(rest, 1))));
}

const char *words_split(struct view line, struct arena *arena, struct words *ret_words) {
    const char *problem = ascii_has_control(line) ? control_character : NULL;
    *ret_words = (struct words){0};
    for (line = view_trimmed(line); problem == NULL && !is_at_end(line, ret_words); line = view_trimmed(line)) {
        const bool is_name = ret_words->count == 0;
        ret_words->word = arena_grow(arena, ret_words->word, ret_words->count, sizeof(struct word));
        problem = take_word(&line, is_name ? "=:" : "", &ret_words->word[ret_words->count++]);
        line = is_name ? skip_separator(line) : line;
    }
    return problem;
}

const char *word_of_value(struct view value, struct view *ret_text) {
    struct view rest = view_trimmed(value);
    if (starts_with_any(rest, "\"'")) {
        struct word word;
        const char *problem = take_word(&rest, "", &word);
        *ret_text = word.text;
        return problem == NULL && rest.size > 0 ? open_quote : problem;
    }
    *ret_text = rest;
    const char *problem = starts_with_any(rest, "`") ? typographic_quote : NULL;
    for (size_t size = 0; problem == NULL && rest.size > 0; rest = view_from(rest, size)) {
        problem = check_character(rest, &size);
    }
    return problem;
}

struct view line_name(struct view line) {
    struct word name = {0};
    line = view_trimmed(line);
    if (!is_at_end(line, &(struct words){0})) {
        (void)take_word(&line, "=:", &name);
    }
    return name.text;
}

static bool is_read_back(struct view written, struct view text) {
    struct word word;
    return written.size > 0 && !starts_with_any(written, "#=:") && take_word(&written, "", &word) == NULL &&
           written.size == 0 && view_equal(word.text, text);
}

bool word_append(struct buffer *line, struct view text) {
    static const char *const quotes[] = {"", "\"", "'"};
    const size_t start = buffer_size(line);
    for (size_t i = utf8_is_valid(text) ? 0 : 1; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
        buffer_append_string(line, quotes[i]);
        buffer_append_view(line, text);
        buffer_append_string(line, quotes[i]);
        if (!ascii_has_control(text) && is_read_back(view_from(buffer_view(line), start), text)) {
            return true;
        }
        buffer_truncate(line, start);
    }
    return false;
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
