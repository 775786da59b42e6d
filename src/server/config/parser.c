#include "server/config/parser.h"

#include "base/utf8.h"
#include "server/config/environment.h"
#include "server/config/settings.h"
#include "server/folder.h"

#include <stdarg.h>
#include <stdio.h>

static int print_place(const struct parser *parser, char text[CONFIG_ERROR_SIZE]) {
    if (parser->line >= FIRST_ENVIRONMENT_LINE) {
        char variable[VARIABLE_NAME_SIZE];
        environment_variable_of(settings_name_at(parser->line - FIRST_ENVIRONMENT_LINE), variable);
        return snprintf(text, CONFIG_ERROR_SIZE, "%s: ", variable);
    }
    return parser->line == 0 ? snprintf(text, CONFIG_ERROR_SIZE, "%s: ", parser->file_name)
                             : snprintf(text, CONFIG_ERROR_SIZE, "%s:%zu: ", parser->file_name, parser->line);
}

bool parser_fail(struct parser *parser, const char *format, ...) {
    char *text = parser->error->text;
    int used = print_place(parser, text);
    if (used >= 0 && used < CONFIG_ERROR_SIZE) {
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(text + used, (size_t)(CONFIG_ERROR_SIZE - used), format, arguments);
        va_end(arguments);
    }
    return false;
}

static bool fail_split(struct parser *parser, enum words_status status) {
    switch (status) {
    case WORDS_TOO_MANY:
        return parser_fail(parser, "the line has more than %d words", CONFIG_WORDS_MOST);
    case WORDS_OPEN_QUOTE:
        return parser_fail(parser, "a value that starts with a double quote must end with one");
    default:
        return parser_fail(parser, "the line contains a control character");
    }
}

/* Folders and prefixes may have any bytes: their readers look closer. */
static bool check_encoding(struct parser *parser) {
    const struct word *word = parser->words.word;
    bool is_free = word_is(word[0].text, "data") || word_is(word[0].text, "keyspace");
    for (size_t i = 0; i < parser->words.count; i++) {
        if (!utf8_is_valid(word[i].written) && !(is_free && i == 1)) {
            return parser_fail(parser, "this line is not valid UTF-8; save the file as UTF-8");
        }
    }
    return true;
}

bool parser_read_line(struct parser *parser, struct view line) {
    struct words loose;
    if (is_line_of_users(line)) {
        return parse_line_of_users(parser, line);
    }
    enum words_status status = words_split(line, WORDS_PLAIN, &parser->words);
    int fit = status == WORDS_OK ? settings_fit(&parser->words) : -1;
    if (fit < SETTINGS_FIT_BEST && words_split(line, WORDS_LOOSE, &loose) == WORDS_OK && settings_fit(&loose) > fit) {
        parser->words = loose;
        status = WORDS_OK;
    }
    if (status != WORDS_OK) {
        return fail_split(parser, status);
    }
    return parser->words.count == 0 || environment_replaces(parser, parser->words.word[0].text) ||
           (check_encoding(parser) && settings_read_line(parser));
}

struct view parser_join(struct parser *parser, struct view first, struct view second) {
    uint8_t *text = arena_take(&parser->arena, first.size + 1 + second.size);
    memcpy(text, first.data, first.size);
    text[first.size] = ' ';
    memcpy(text + first.size + 1, second.data, second.size);
    return view_of(text, first.size + 1 + second.size);
}

struct view parser_name(struct parser *parser, const char *what, const struct word *word) {
    bool is_doubtful = !word->is_quoted && (!view_equal(word->text, word->written) ||
                                            word_begins_with_quote(word->written) || !utf8_is_valid(word->written));
    if (is_doubtful && parser->doubt.line == 0) {
        parser->doubt = (struct doubt){parser->line, what, *word};
    }
    return word->written;
}

bool parser_settle_doubt(struct parser *parser) {
    const struct doubt *doubt = &parser->doubt;
    if (doubt->line == 0 || folder_has_entries(parser->config.data)) {
        return true;
    }
    parser->line = doubt->line;
    if (!utf8_is_valid(doubt->word.written)) {
        return parser_fail(parser,
                           "%s is not valid UTF-8; save the file as UTF-8, or put the value in double quotes if these "
                           "bytes are intended",
                           doubt->what);
    }
    return parser_fail(parser,
                       "%s is surrounded by quotes or special spaces that would become part of it; write \"%.*s\" to "
                       "leave them out, or \"%.*s\" to keep them",
                       doubt->what, SHOWN(doubt->word.text), SHOWN(doubt->word.written));
}
