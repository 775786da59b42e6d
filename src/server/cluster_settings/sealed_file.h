/* A small file in a node's data folder: a line that names its format, a checksum, and the contents. The checksum also
 * covers the cluster's id, so the file of another cluster counts as damaged. */
#ifndef GRAMME_SERVER_CLUSTER_SETTINGS_SEALED_FILE_H
#define GRAMME_SERVER_CLUSTER_SETTINGS_SEALED_FILE_H

#include "server/config/config.h"

enum sealed_file_status { SEALED_FILE_FOUND, SEALED_FILE_ABSENT, SEALED_FILE_DAMAGED };

/* Appends the contents. With `storage memory` every file is absent. */
enum sealed_file_status sealed_file_read(const struct config *config, const char *name, struct buffer *contents);
/* Replaces the file atomically and durably, unless it has these contents. Returns false with errno. With `storage
 * memory` it does nothing. */
bool sealed_file_write(const struct config *config, const char *name, struct view contents);

#endif
