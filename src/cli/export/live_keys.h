/* Exports keys by reading them as a client does. The result is a snapshot only if nobody writes meanwhile. */
#ifndef GRAMME_CLI_EXPORT_LIVE_KEYS_H
#define GRAMME_CLI_EXPORT_LIVE_KEYS_H

#include "cli/export/rdb_file.h"

void live_keys_export(struct remote *gramme, struct rdb_file *file);

#endif
