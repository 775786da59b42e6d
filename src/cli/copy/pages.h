/* Reads a value of any size from Gramme, one page at a time. If clients change the value meanwhile, the result is no
 * snapshot, and the visitor may see a member or a field twice. */
#ifndef GRAMME_CLI_COPY_PAGES_H
#define GRAMME_CLI_COPY_PAGES_H

#include "cli/remote/remote.h"

enum pages_status {
    PAGES_READ,
    PAGES_ABSENT,
    PAGES_INTERRUPTED, /* the key or a group was replaced meanwhile, or the job has failed */
};

enum pages_status pages_visit(struct remote *gramme, uint32_t database, struct view key, struct rdb_visitor visitor);

#endif
