#include "server/config/text_file.h"

#include "server/config/encoding.h"

#include <errno.h>
#include <stdio.h>

static bool read_named(const char *path, const char *name, struct buffer *text, struct config_error *ret_error) {
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        (void)snprintf(ret_error->text, sizeof(ret_error->text), "%s: cannot open it: %s", name, strerror(errno));
        return false;
    }
    bool ended = false;
    while (!ended && buffer_size(text) <= CONFIG_FILE_BYTES_MOST) {
        uint8_t *to = buffer_reserve(text, 65536);
        size_t got = fread(to, 1, 65536, file);
        buffer_commit(text, got);
        ended = got == 0;
    }
    bool failed = ferror(file) != 0;
    (void)fclose(file);
    if (failed) {
        (void)snprintf(ret_error->text, sizeof(ret_error->text), "%s: cannot read it: %s", name, strerror(errno));
    } else if (!ended) {
        (void)snprintf(ret_error->text, sizeof(ret_error->text), "%s: the file is larger than the limit of %d bytes",
                       name, CONFIG_FILE_BYTES_MOST);
    }
    return ended && !failed;
}

bool text_file_read(const char *path, struct buffer *text, struct config_error *ret_error) {
    return read_named(path, path, text, ret_error);
}

bool text_file_read_value(struct parser *parser, const char *path, const char *name, struct view *ret_text) {
    struct config_error error;
    struct buffer bytes = {0};
    struct buffer text = {0};
    bool is_read = read_named(path, name, &bytes, &error) || parser_fail(parser, "%s", error.text);
    if (is_read && !encoding_read(buffer_view(&bytes), &text)) {
        is_read = parser_fail(parser, "%s is not text; save it as UTF-8", name);
    }
    *ret_text = arena_copy(&parser->arena, buffer_view(&text));
    buffer_release(&bytes);
    buffer_release(&text);
    return is_read;
}
