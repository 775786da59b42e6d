#include "cli/dynamodb/aws/shell_words.h"

static bool is_blank(uint8_t byte) {
    return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* Removes one word from the start of `rest`. Returns the end of its copy, or NULL if it is unfinished. */
static char *take_word(struct view *rest, char *to) {
    uint8_t open_quote = 0;
    size_t at = 0;
    for (; at < rest->size && (open_quote != 0 || !is_blank(rest->data[at])); at++) {
        const uint8_t byte = rest->data[at];
        if (byte == '\\' && open_quote != '\'') {
            if (at + 1 == rest->size) {
                return NULL;
            }
            const uint8_t next = rest->data[at + 1];
            at += open_quote == 0 || next == '"' || next == '\\' ? 1 : 0;
            *to++ = (char)rest->data[at];
        } else if (open_quote == 0 ? byte == '"' || byte == '\'' : byte == open_quote) {
            open_quote = open_quote == 0 ? byte : 0;
        } else {
            *to++ = (char)byte;
        }
    }
    *rest = view_from(*rest, at);
    return open_quote == 0 ? to : NULL;
}

static void append(struct shell_words *words, char *word, struct arena *arena) {
    words->all = (char **)arena_grow(arena, (void *)words->all, words->count, sizeof(*words->all));
    words->all[words->count] = word;
    words->count += word != NULL ? 1 : 0;
}

bool shell_words_split(struct view text, struct arena *arena, struct shell_words *ret_words) {
    struct shell_words words = {0};
    char *word = arena_take(arena, text.size + 1);
    if (view_find(text, 0) < text.size) {
        return false;
    }
    while (text.size > 0) {
        if (is_blank(text.data[0])) {
            text = view_from(text, 1);
            continue;
        }
        char *end = take_word(&text, word);
        if (end == NULL) {
            return false;
        }
        *end = '\0';
        append(&words, word, arena);
        word = end + 1;
    }
    append(&words, NULL, arena);
    *ret_words = words;
    return true;
}
