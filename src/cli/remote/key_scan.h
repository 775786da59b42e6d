/* Lists the keys of all databases and nodes. A key that exists throughout is listed, unless its slot moves within a
 * Redis Cluster. Redis may list a key more than once. */
#ifndef GRAMME_CLI_REMOTE_KEY_SCAN_H
#define GRAMME_CLI_REMOTE_KEY_SCAN_H

#include "cli/remote/remote.h"

/* Exists in database 0 while an import is unfinished (import/import.h). Scans leave it out. */
#define IMPORT_MARKER_KEY "gramme:import-in-progress"

/* Returns false to end the scan. */
typedef bool key_page_handler(void *self, uint32_t database, const struct view *keys, size_t count);

/* Returns true if it has listed all keys. */
bool key_scan(struct remote *remote, key_page_handler *handle, void *self);

#endif
