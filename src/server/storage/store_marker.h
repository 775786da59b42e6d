/* A record outside the data folder that names the first store that this node ran on. It outlives the data folder, so a
 * node can tell that it is not new even if no other node remembers it (server/storage/empty_folder.h,
 * repair/recovery.h).
 *
 * The record is in `<configuration>.store`. A node that has no configuration file, or may not write beside it, uses a
 * file in `$XDG_STATE_HOME/gramme` instead. Nodes that share a file each append their own record. `storage memory` uses
 * no marker, because losing the data at a restart is normal there. */
#ifndef GRAMME_SERVER_STORAGE_STORE_MARKER_H
#define GRAMME_SERVER_STORAGE_STORE_MARKER_H

#include "server/config/config.h"

struct store_marker {
    char path[CONFIG_PATH_SIZE + 64];
    uint64_t store;
};

/* False if no marker has a record of this node. */
bool store_marker_find(const struct config *config, struct store_marker *ret_marker);
/* Returns whether the node ran on another store before this one, according to the marker or to `empty-folder recover`.
 * Writes the record if this node has none and a place for it is writable. */
bool store_marker_check(const struct config *config, uint64_t store);

#endif
