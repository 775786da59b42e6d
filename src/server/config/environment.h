/* Settings and values that come from the environment. Internal to the configuration reader.
 *
 * GRAMME_MEMORY_LIMIT replaces the file's `memory-limit` line, and `${NAME}` in a value stands for a variable. Any
 * variable can be given as NAME_FILE instead, which names a file that has the value.
 *
 * Variables are expanded after a line has been split, so a value can never add words or lines to the configuration. */
#ifndef GRAMME_SERVER_CONFIG_ENVIRONMENT_H
#define GRAMME_SERVER_CONFIG_ENVIRONMENT_H

#include "server/config/parser.h"

enum { VARIABLE_NAME_SIZE = 256 };

void environment_variable_of(const char *setting, char ret_name[VARIABLE_NAME_SIZE]);

/* Reads all settings that the environment has. Call it before the file is read. */
bool environment_read_settings(struct parser *parser);
/* Whether the line that is being read is a line of the file that the environment has replaced. */
bool environment_replaces(const struct parser *parser, struct view setting);

/* Expands `${NAME}` and `${NAME:-default}`. The result lasts as long as the parser. */
bool environment_expand(struct parser *parser, struct view *word);
/* Expands a password only if it has the form `${...}`, and never quotes it in an error. Its first `prefix_size` bytes
 * are not part of it. */
bool environment_expand_password(struct parser *parser, struct view *word, size_t prefix_size);

#endif
