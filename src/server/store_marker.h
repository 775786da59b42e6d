/* A file beside the configuration file, `<configuration>.store`, that names the first store that this node ran on. It
 * outlives the data folder, so a node whose folder was wiped can tell that it is not new even if no other node
 * remembers it (repair/recovery.h). */
#ifndef GRAMME_SERVER_STORE_MARKER_H
#define GRAMME_SERVER_STORE_MARKER_H

#include "server/config.h"

/* Returns whether the node ran on another store before this one, according to the marker or to `empty-folder recover`.
 * Writes the marker if this node has none and the folder is writable. `storage memory` uses no marker, because losing
 * the data at a restart is normal there. */
bool store_marker_check(const struct config *config, uint64_t store);

#endif
