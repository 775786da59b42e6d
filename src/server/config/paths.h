/* The paths of a configuration. A relative path counts from the folder of the file, so that every command finds the
 * same files from any working directory. */
#ifndef GRAMME_SERVER_CONFIG_PATHS_H
#define GRAMME_SERVER_CONFIG_PATHS_H

#include "server/config/parser.h"

/* What relative paths start with: the folder of that file with its slash, or nothing for the working directory. */
struct view path_base_of(const char *config_path);
/* Puts the base in front of a relative path. Returns false if the result does not fit. */
bool path_join(struct view base, struct view path, char *ret, size_t size);

/* Joins parser->base and the path. `name` is the setting or the variable. Fails if the working directory
 * has another file of that path, because earlier releases used that one. */
bool path_resolve(struct parser *parser, const char *name, struct view path, char *ret, size_t size);
/* The same for the value of the current line, which must also look like a local path. */
bool path_read_setting(struct parser *parser, const char *name, struct view value, char *ret, size_t size);

#endif
