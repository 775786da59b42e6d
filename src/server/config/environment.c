#include "server/config/environment.h"

#include "base/text/ascii.h"
#include "base/heap.h"
#include "server/buffer_printf.h"
#include "server/config/paths.h"
#include "server/config/settings.h"
#include "server/config/text_file.h"
#include "server/config/config_text.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PREFIX      "GRAMME_"
#define FILE_SUFFIX "_FILE"

void environment_variable_of(const char *setting, char ret_name[VARIABLE_NAME_SIZE]) {
    (void)snprintf(ret_name, VARIABLE_NAME_SIZE, PREFIX "%s", setting);
    for (char *at = ret_name; *at != '\0'; at++) {
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    }
}

/* ---- variables ---- */

enum variable_source { VARIABLE_UNSET, VARIABLE_DIRECT, VARIABLE_FROM_FILE };

struct variable {
    enum variable_source source;
    struct view value;
};

static bool look_up(struct parser *parser, const char *name, struct variable *ret) {
    char file_variable[VARIABLE_NAME_SIZE + sizeof(FILE_SUFFIX)];
    (void)snprintf(file_variable, sizeof(file_variable), "%s" FILE_SUFFIX, name);
    const char *value = getenv(name);
    const char *path = getenv(file_variable);
    *ret = (struct variable){value != NULL || path != NULL ? VARIABLE_DIRECT : VARIABLE_UNSET,
                             view_of_string(value != NULL ? value : "")};
    if (path != NULL && path[0] != '\0') {
        if (ret->value.size > 0) {
            return parser_fail(parser, "both %s and %s are set; keep one of them", name, file_variable);
        }
        ret->source = VARIABLE_FROM_FILE;
        /* Errors name the variable and not the path, because the secret itself may have been put there. */
        char resolved[CONFIG_PATH_SIZE];
        if (!path_resolve(parser, file_variable, view_of_string(path), resolved, sizeof(resolved)) ||
            !text_file_read_value(parser, resolved, file_variable, &ret->value)) {
            return false;
        }
    }
    /* `echo` and editors end a secret with a line break, and an env file from Windows leaves a carriage return. */
    while (ret->value.size > 0 && memchr("\r\n", ret->value.data[ret->value.size - 1], 2) != NULL) {
        ret->value.size--;
    }
    return true;
}

/* ---- ${NAME} ---- */

static size_t name_size(struct view text) {
    size_t size = 0;
    while (size < text.size &&
           (isalpha(text.data[size]) || text.data[size] == '_' || (size > 0 && isdigit(text.data[size])))) {
        size++;
    }
    return size;
}

/* The size of the reference that the text begins with, or 0. A password may contain `${` by chance, so only what a
 * shell would expand counts. */
static size_t reference_size(struct view text) {
    enum { REFERENCE_BYTES_MAX = VARIABLE_NAME_SIZE + CONFIG_PATH_SIZE };
    if (!view_starts_with(text, VIEW("${"))) {
        return 0;
    }
    text.size = text.size < REFERENCE_BYTES_MAX ? text.size : REFERENCE_BYTES_MAX;
    size_t name = name_size(view_from(text, 2));
    size_t end = view_find(text, '}');
    return name > 0 && end < text.size && memchr("}:-?", text.data[2 + name], 4) != NULL ? end + 1 : 0;
}

static bool expand_reference(struct parser *parser, struct view reference, struct buffer *to) {
    struct view inside = view_slice(reference, 2, reference.size - 3);
    struct view operation = view_from(inside, name_size(inside));
    struct variable variable;
    char name[VARIABLE_NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%.*s", (int)name_size(inside), (const char *)inside.data);
    if (operation.size > 0 &&
        (!view_starts_with(operation, VIEW(":-")) || view_find(operation, '{') < operation.size)) {
        return parser_fail(parser, "cannot expand %s; write ${%s} or ${%s:-default}", name, name, name);
    }
    if (!look_up(parser, name, &variable)) {
        return false;
    }
    if (variable.value.size == 0 && operation.size == 0) {
        return parser_fail(parser, "the environment variable %s is %s; set it, or write $${%s} to keep the text", name,
                           variable.source == VARIABLE_UNSET ? "not set" : "empty", name);
    }
    if (ascii_has_control(variable.value)) {
        return parser_fail(parser, "the value of %s has several lines, or a control character", name);
    }
    parser->expanded_bytes += variable.value.size;
    buffer_append_view(to, variable.value.size > 0 ? variable.value : view_from(operation, 2));
    return parser->expanded_bytes <= CONFIG_FILE_BYTES_MOST ||
           parser_fail(parser, "the variables add up to more than %d bytes", CONFIG_FILE_BYTES_MOST);
}

bool environment_expand(struct parser *parser, struct view *word) {
    if (parser->is_literal || view_find(*word, '$') == word->size) {
        return true;
    }
    struct buffer text = {0};
    bool is_valid = true;
    for (struct view rest = *word; is_valid && rest.size > 0;) {
        size_t size = reference_size(rest);
        if (size > 0) {
            is_valid = expand_reference(parser, view_slice(rest, 0, size), &text);
        } else {
            bool is_escape = rest.data[0] == '$' && reference_size(view_from(rest, 1)) > 0;
            buffer_append_byte(&text, rest.data[0]);
            size = is_escape ? 2 : 1;
        }
        rest = view_from(rest, size);
    }
    *word = buffer_size(&text) > 0 ? arena_copy(&parser->arena, buffer_view(&text)) : VIEW("");
    buffer_release(&text);
    return is_valid;
}

static bool refers_to_set_variable(struct view text) {
    for (; text.size > 0; text = view_from(text, 1)) {
        if (reference_size(text) == 0) {
            continue;
        }
        char name[VARIABLE_NAME_SIZE + sizeof(FILE_SUFFIX)];
        const struct view inside = view_truncated(view_from(text, 2), VARIABLE_NAME_SIZE - 1);
        (void)snprintf(name, VARIABLE_NAME_SIZE, "%.*s", (int)name_size(inside), (const char *)inside.data);
        const bool is_set = getenv(name) != NULL;
        memcpy(name + strlen(name), FILE_SUFFIX, sizeof(FILE_SUFFIX));
        if (is_set || getenv(name) != NULL) {
            return true;
        }
    }
    return false;
}

/* A generated password can contain anything, so it is expanded only if all of it is a reference. If a part of it names
 * a variable that is set, that is no accident, and the literal text would be a password that is not secret. */
bool environment_expand_password(struct parser *parser, struct view *word, size_t prefix_size) {
    struct view password = view_from(*word, prefix_size);
    password = view_starts_with(password, VIEW("$$")) ? view_from(password, 1) : password;
    if (reference_size(password) == 0 || password.data[password.size - 1] != '}') {
        return parser->is_literal || !refers_to_set_variable(password) ||
               parser_fail(parser, "a part of the password has the form ${NAME}, which is expanded only as a whole "
                                   "password; put all of the password in one variable");
    }
    return environment_expand(parser, word) ||
           parser_fail(parser, "the password has the form ${NAME}, but that variable cannot be expanded; set it to one "
                               "line of text, or put another $ in front to keep the password as it is");
}

static void append_escaped(struct buffer *to, struct view text) {
    for (; text.size > 0; text = view_from(text, 1)) {
        if (reference_size(text) > 0) {
            buffer_append_byte(to, '$');
        }
        buffer_append_byte(to, text.data[0]);
    }
}

bool config_append_value(struct buffer *line, struct view value) {
    struct buffer escaped = {0};
    append_escaped(&escaped, value);
    const bool is_written = word_append(line, buffer_view(&escaped));
    buffer_release(&escaped);
    return is_written;
}

bool config_can_hold(const char *value) {
    struct buffer line = {0};
    const bool can_hold = config_append_value(&line, view_of_string(value));
    buffer_release(&line);
    return can_hold;
}

void config_append_path(struct buffer *text, const char *setting, const char *folder, const char *name) {
    struct buffer path = {0};
    buffer_printf(&path, "%s%s%s", folder, name[0] != '\0' ? "/" : "", name);
    buffer_printf(text, "%s ", setting);
    (void)config_append_value(text, buffer_view(&path));
    buffer_append_byte(text, '\n');
    buffer_release(&path);
}

/* ---- GRAMME_SETTING ---- */

/* A setting that the file may repeat has one entry on each line. Seeds may also be separated by commas. */
static bool read_entries(struct parser *parser, const char *setting, struct view entries) {
    bool is_seed = strcmp(setting, "seed") == 0;
    struct view line;
    while (line_take(&entries, &line)) {
        while (view_trimmed(line).size > 0) {
            size_t size = is_seed ? view_find(line, ',') : line.size;
            if (!parser_read_line(parser, parser_join(parser, view_of_string(setting), view_slice(line, 0, size)))) {
                return false;
            }
            line = view_from(line, size < line.size ? size + 1 : size);
        }
    }
    return true;
}

/* For a Service named gramme-http, Kubernetes sets GRAMME_HTTP_PORT=tcp://ADDRESS in every pod of the namespace. */
static bool is_service_link(const char *name, struct view value) {
    return strstr(name, "_PORT") != NULL &&
           (view_starts_with(value, VIEW("tcp://")) || view_starts_with(value, VIEW("udp://")) ||
            view_starts_with(value, VIEW("sctp://")));
}

static bool read_setting(struct parser *parser, size_t index) {
    const char *setting = settings_name_at(index);
    bool is_password = strcmp(setting, "requirepass") == 0;
    char name[VARIABLE_NAME_SIZE];
    struct variable variable;
    environment_variable_of(setting, name);
    parser->line = FIRST_ENVIRONMENT_LINE + index;
    if (!look_up(parser, name, &variable)) {
        return false;
    }
    if (variable.value.size == 0 || is_service_link(name, variable.value)) {
        /* Templates leave optional variables empty, but a password that got lost must not leave the node open. */
        return !is_password || variable.source == VARIABLE_UNSET ||
               parser_fail(parser, "the password is empty; set one, or remove the variable");
    }
    /* Start scripts often keep an account's name in GRAMME_USER, which must not replace the users of the file. */
    const struct view entry = view_trimmed(variable.value);
    if (strcmp(setting, "user") == 0 && view_find(entry, ' ') == entry.size && view_find(entry, '\t') == entry.size) {
        return true;
    }
    parser->config.from_environment[index] = true;
    parser->is_literal = variable.source == VARIABLE_FROM_FILE;
    if (settings_is_repeatable(index)) {
        return read_entries(parser, setting, variable.value);
    }
    if (ascii_has_control(variable.value)) {
        return parser_fail(parser, "the value has several lines, or a control character");
    }
    if (is_password) {
        return parse_password(parser, variable.value);
    }
    const char *problem = word_of_value(variable.value, &variable.value);
    return problem != NULL ? parser_fail(parser, "%s", problem) : settings_read_value(parser, setting, variable.value);
}

bool environment_read_settings(struct parser *parser) {
    for (size_t index = 0; settings_name_at(index) != NULL; index++) {
        if (!read_setting(parser, index)) {
            return false;
        }
    }
    parser->line = 0;
    parser->is_literal = false;
    return true;
}

bool environment_replaces(const struct parser *parser, struct view setting) {
    size_t index = settings_index_of(setting);
    return parser->line < FIRST_ENVIRONMENT_LINE && settings_name_at(index) != NULL &&
           parser->config.from_environment[index];
}

bool config_setting_is_in_environment(const struct config *config, const char *setting) {
    size_t index = settings_index_of(view_of_string(setting));
    return settings_name_at(index) != NULL && config->from_environment[index];
}

/* The text of a file is not expanded, so its references are escaped. A part of a password has no such escape. */
static bool append_entries(const char *setting, struct variable variable, struct buffer *lines) {
    struct buffer escaped = {0};
    struct view line;
    append_escaped(&escaped, variable.value);
    const bool is_changed = variable.source == VARIABLE_FROM_FILE && buffer_size(&escaped) > variable.value.size;
    for (struct view rest = is_changed ? buffer_view(&escaped) : variable.value; line_take(&rest, &line);) {
        if (view_trimmed(line).size > 0) {
            buffer_printf(lines, "%s %.*s\n", setting, (int)line.size, (const char *)line.data);
        }
    }
    buffer_release(&escaped);
    return !is_changed || strcmp(setting, "user") != 0;
}

static bool append_variable(const char *setting, const char *name, struct variable variable, struct buffer *lines) {
    if (strcmp(setting, "requirepass") == 0 || strstr(setting, "secret") != NULL) {
        buffer_printf(lines, "%s ${%s}\n", setting, name);
        return true;
    }
    if (settings_is_repeatable(settings_index_of(view_of_string(setting)))) {
        return append_entries(setting, variable, lines);
    }
    struct view value;
    buffer_printf(lines, "%s ", setting);
    const bool is_written =
        word_of_value(variable.value, &value) == NULL &&
        (variable.source == VARIABLE_FROM_FILE ? config_append_value(lines, value) : word_append(lines, value));
    buffer_append_byte(lines, '\n');
    return is_written;
}

bool config_lines_of_variable(const struct config *config, const char *setting, struct buffer *lines,
                              struct config_error *ret_error) {
    char name[VARIABLE_NAME_SIZE];
    struct variable variable;
    environment_variable_of(setting, name);
    struct parser *parser = heap_take_zeroed(sizeof(*parser));
    parser->file_name = name;
    parser->base = path_base_of(config->path);
    parser->error = ret_error;
    const bool is_written =
        look_up(parser, name, &variable) &&
        (append_variable(setting, name, variable, lines) ||
         parser_fail(parser, "a file cannot hold this value, because of its quotes or ${NAME}; move it to the "
                             "member's file, and write ${NAME} for the part that stays in a variable"));
    arena_release(&parser->arena);
    heap_give(parser);
    return is_written;
}

/* ---- the whole environment ---- */

/* Turns "GRAMME_LOG_LEVEL=debug" into "log-level". False for a variable without the prefix. */
static bool setting_of(const char *entry, char ret_setting[VARIABLE_NAME_SIZE]) {
    if (strncmp(entry, PREFIX, strlen(PREFIX)) != 0) {
        return false;
    }
    entry += strlen(PREFIX);
    (void)snprintf(ret_setting, VARIABLE_NAME_SIZE, "%.*s", (int)strcspn(entry, "="), entry);
    for (char *at = ret_setting; *at != '\0'; at++) {
        *at = (char)(*at == '_' ? '-' : tolower((unsigned char)*at));
    }
    char *suffix = strrchr(ret_setting, '-');
    bool is_setting = settings_name_at(settings_index_of(view_of_string(ret_setting))) != NULL;
    if (!is_setting && suffix != NULL && strcmp(suffix, "-file") == 0) {
        *suffix = '\0';
    }
    return true;
}

static bool is_entry_for(const char *entry, const char *setting) {
    char name[VARIABLE_NAME_SIZE];
    environment_variable_of(setting, name);
    size_t size = strlen(name);
    return strncmp(entry, name, size) == 0 &&
           (entry[size] == '=' || view_starts_with(view_of_string(entry + size), VIEW(FILE_SUFFIX "=")));
}

bool config_is_in_environment(void) {
    static const char *const identifying[] = {"discovery", "node-id"};
    for (char **entry = environ; *entry != NULL; entry++) {
        if (is_entry_for(*entry, identifying[0]) || is_entry_for(*entry, identifying[1])) {
            return true;
        }
    }
    return false;
}

void config_clear_environment(void) {
    for (size_t index = 0; settings_name_at(index) != NULL; index++) {
        char name[VARIABLE_NAME_SIZE + sizeof(FILE_SUFFIX)];
        environment_variable_of(settings_name_at(index), name);
        (void)unsetenv(name);
        memcpy(name + strlen(name), FILE_SUFFIX, sizeof(FILE_SUFFIX));
        (void)unsetenv(name);
    }
}

void config_list_misspelt_variables(void (*emit)(void *context, struct view sentence), void *context) {
    const char *names[SETTINGS_MOST + 1] = {NULL};
    for (size_t index = 0; settings_name_at(index) != NULL; index++) {
        names[index] = settings_name_at(index);
    }
    for (char **entry = environ; *entry != NULL; entry++) {
        char setting[VARIABLE_NAME_SIZE];
        const char *meant =
            setting_of(*entry, setting) ? suggest(settings_main_name(view_of_string(setting)), names) : NULL;
        if (meant != NULL && !is_entry_for(*entry, meant)) {
            char name[VARIABLE_NAME_SIZE];
            char sentence[CONFIG_ERROR_SIZE];
            environment_variable_of(meant, name);
            (void)snprintf(sentence, sizeof(sentence), "%.*s is not a setting; did you mean %s?",
                           (int)strcspn(*entry, "="), *entry, name);
            emit(context, view_of_string(sentence));
        }
    }
}
