/* Copies, compares or follows a table that another server has. See docs/internals/import.md. */
#ifndef GRAMME_CLI_DYNAMODB_LIVE_TABLE_H
#define GRAMME_CLI_DYNAMODB_LIVE_TABLE_H

#include "cli/import/import.h"

/* The tag of a table whose import is unfinished. Its value is "1 created ID" or "1 existing ID": the format, whether
 * the import has created the table, and a hash that identifies the source. */
#define IMPORT_MARKER_TAG "gramme:import"

/* The import's target must be open. */
void live_table_import(struct import *import, struct aws_client *source, const char *source_name, const char *name);

#endif
