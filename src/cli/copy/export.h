/* Writes all keys of Gramme to an RDB file. It writes PATH.partial, and renames that when it is complete. */
#ifndef GRAMME_CLI_COPY_EXPORT_H
#define GRAMME_CLI_COPY_EXPORT_H

#include "cli/remote/remote.h"

struct export_options {
    const char *path;
    uint32_t version;
    bool replaces;
    bool omits_padding; /* see rdb/packed.h */
};

void export_to_file(struct remote *gramme, const struct export_options *options);

#endif
