/* Encodes keys of Gramme as a given Redis or Valkey server takes them with RESTORE. */
#ifndef GRAMME_CLI_COPY_TRANSCODE_H
#define GRAMME_CLI_COPY_TRANSCODE_H

#include "cli/copy/key_copy.h"
#include "cli/remote/remote.h"

/* The copies come from fetch_values(), and afterwards also borrow from the arena. None stays COPY_PAGED. */
void transcode_copies(struct remote *gramme, const struct remote *target, uint32_t database, struct key_copy *copies,
                      size_t count, struct arena *arena);

#endif
