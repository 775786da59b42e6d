/* Explains what to do when the source is the URL of a file or a bucket, which an import does not download. */
#ifndef GRAMME_CLI_IMPORT_MISPLACED_URL_H
#define GRAMME_CLI_IMPORT_MISPLACED_URL_H

#include "cli/command.h"

/* Prints a usage error and returns true, unless the URL can be that of a server: of Redis, or with `has_table` of
 * DynamoDB. The URL must be masked (source_url.h). */
bool misplaced_url_refuse(const struct command *command, const char *url, bool has_table);

#endif
