#include "server/config/parser.h"

#include "server/config/environment.h"
#include "server/config/settings.h"
#include "server/config/config_text.h"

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

bool parser_read_line(struct parser *parser, struct view line) {
    if (environment_replaces(parser, line_name(line))) {
        return true;
    }
    const char *problem = words_split(line, &parser->arena, &parser->words);
    return problem != NULL ? parser_fail(parser, "%s", problem)
                           : parser->words.count == 0 || settings_read_line(parser);
}

struct view parser_join(struct parser *parser, struct view first, struct view second) {
    uint8_t *text = arena_take(&parser->arena, first.size + 1 + second.size);
    memcpy(text, first.data, first.size);
    text[first.size] = ' ';
    memcpy(text + first.size + 1, second.data, second.size);
    return view_of(text, first.size + 1 + second.size);
}

bool parser_check_exact(struct parser *parser, const char *what, const struct word *word) {
    if (word->quote == '\'') {
        return parser_fail(parser,
                           "%s is in single quotes, which earlier releases took as part of it; write \"...\" to leave "
                           "them out, or \"'...'\" to keep them",
                           what);
    }
    return word->quote != 0 || !view_starts_with(word->written, VIEW("=")) ||
           parser_fail(parser, "%s starts with '='; put a space after the '=', or the value in double quotes", what);
}

bool parser_fail_unknown(struct parser *parser, const char *what, struct view word, const char *const *names) {
    const char *meant = suggest(word, names);
    if (meant == NULL) {
        return parser_fail(parser, "unknown %s; 'gramme settings' lists them", what);
    }
    /* A value may have been typed without the space in front of it. */
    if (parser->words.count == 1) {
        return parser_fail(parser, "unknown %s; did you mean '%s' and a value?", what, meant);
    }
    return parser_fail(parser, "unknown %s '%.*s'; did you mean '%s'?", what, SHOWN(word), meant);
}

struct view parser_shown(struct view value) {
    return view_find(value, '@') < value.size ? VIEW("...@...") : view_truncated(value, 80);
}
