/* Reads the small files that a configuration consists of. */
#ifndef GRAMME_SERVER_CONFIG_TEXT_FILE_H
#define GRAMME_SERVER_CONFIG_TEXT_FILE_H

#include "server/config/parser.h"

/* Appends the file's bytes. A file above CONFIG_FILE_BYTES_MOST is an error. */
bool text_file_read(const char *path, struct buffer *text, struct config_error *ret_error);
/* Reads a file that a setting refers to, as UTF-8. Errors call it `name`. The text lasts as long as the parser. */
bool text_file_read_value(struct parser *parser, const char *path, const char *name, struct view *ret_text);

#endif
