#include "server/config/paths.h"

#include "base/text/utf8.h"
#include "server/config/values.h"
#include "server/storage/folder.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

struct view path_base_of(const char *config_path) {
    struct stat about;
    const char *slash = strrchr(config_path, '/');
    /* A pipe, as in `--config <(...)`, is in no folder. */
    const bool has_folder = slash != NULL && stat(config_path, &about) == 0 && S_ISREG(about.st_mode) &&
                            strcmp(config_path, "/dev/stdin") != 0;
    return has_folder ? view_of(config_path, (size_t)(slash + 1 - config_path)) : VIEW("");
}

bool path_join(struct view base, struct view path, char *ret, size_t size) {
    base = view_starts_with(path, VIEW("/")) ? VIEW("") : base;
    if (base.size + path.size >= size) {
        return false;
    }
    *view_store(view_store(ret, base), path) = '\0';
    return true;
}

static bool look_at(struct view path, const char *suffix, struct stat *ret_about) {
    char text[PATH_MAX];
    const int size = snprintf(text, sizeof(text), "%.*s%s", (int)path.size, (const char *)path.data, suffix);
    return size < PATH_MAX && stat(text, ret_about) == 0;
}

static bool is_another_file(struct view path, const char *suffix, struct view used) {
    struct stat one;
    struct stat other;
    return look_at(path, suffix, &one) &&
           !(look_at(used, suffix, &other) && one.st_dev == other.st_dev && one.st_ino == other.st_ino);
}

static bool fail_in_working_directory(struct parser *parser, const char *name, struct view path) {
    char relative[CONFIG_PATH_SIZE];
    char absolute[PATH_MAX];
    (void)snprintf(relative, sizeof(relative), "%.*s", (int)path.size, (const char *)path.data);
    return parser_fail(parser,
                       "a relative path counts from the folder of the configuration file, but earlier releases used "
                       "the working directory, which has %s; move that away, or set %s to \"%s\"",
                       strcmp(name, "data") == 0 ? "a node's data under this name" : "a file of this name", name,
                       realpath(relative, absolute) != NULL ? absolute : relative);
}

bool path_resolve(struct parser *parser, const char *name, struct view path, char *ret, size_t size) {
    if (!parse_text(parser, name, path, ret, size)) {
        return false;
    }
    if (!path_join(parser->base, path, ret, size)) {
        return parser_fail(parser, "%s is longer than %zu bytes with the folder of the configuration file in front",
                           name, size - 1);
    }
    /* Any directory may have a folder named `data`, so only one with a node's store counts. */
    return !is_another_file(path, strcmp(name, "data") == 0 ? "/db" : "", view_of_string(ret)) ||
           fail_in_working_directory(parser, name, path);
}

/* Earlier releases kept single quotes, a leading `=` and `${NAME}` in a path if a file of that name existed. */
static bool exists_as_written(const struct word *word, struct view value) {
    const struct view quoted = word->quote == '\'' ? view_of(word->written.data - 1, word->written.size + 2) : value;
    return is_another_file(quoted, "", value) || is_another_file(word->written, "", value);
}

bool path_read_setting(struct parser *parser, const char *name, struct view value, char *ret, size_t size) {
    struct stat about;
    if (path_is_remote(value)) {
        return parser_fail(parser, "%s must be a path on this machine, not a URL", name);
    }
    if (value.size > 0 && (value.data[0] == '~' || value.data[0] == '$')) {
        return parser_fail(parser, "%s begins with '%c', which only a shell expands; write the full path, not '%.*s'",
                           name, value.data[0], SHOWN(value));
    }
    if (parser->words.word[1].quote == 0 && value.size > 0 && (value.data[0] == '"' || value.data[0] == '\'')) {
        return parser_fail(parser, "%s comes from a variable whose value is in quotes; remove them", name);
    }
    if (exists_as_written(&parser->words.word[1], value)) {
        return parser_fail(
            parser,
            "%s is ambiguous, because a file has exactly the name that is written, with its quotes, = or "
            "${NAME}; to use that file, put the full path in double quotes and write $${NAME}",
            name);
    }
    if (!path_resolve(parser, name, value, ret, size)) {
        return false;
    }
    return utf8_is_valid(value) || stat(ret, &about) == 0 ||
           parser_fail(parser,
                       "%s is not valid UTF-8; save the file as UTF-8, or create the folder first if its name really "
                       "has these bytes",
                       name);
}
