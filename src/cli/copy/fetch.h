/* Reads keys from a server with DUMP, many at a time. */
#ifndef GRAMME_CLI_COPY_FETCH_H
#define GRAMME_CLI_COPY_FETCH_H

#include "cli/copy/key_copy.h"
#include "cli/remote/remote.h"

/* Returns a copy for each key, with only `key` and `estimated_bytes` set. A large key of Gramme is COPY_PAGED. Free the
 * array with heap_give(). */
struct key_copy *fetch_sizes(struct remote *remote, uint32_t database, const struct view *keys, size_t count);
/* How many of the copies to fetch together, so that neither side has to buffer much more than one large value. */
size_t fetch_batch_count(const struct key_copy *copies, size_t count);

#define FETCH_NO_POSITIONS UINT64_MAX

/* Clears the pipeline and fills in the copies, which then borrow from it. Copies that are estimated at
 * `position_from_bytes` or more get their `position`, unless the server is out of memory. Of a copy in COPY_PAGED, only
 * the expiry time is read. */
bool fetch_values(struct remote *remote, struct pipeline *pipeline, struct key_copy *copies, size_t count,
                  uint64_t position_from_bytes);
/* From the reply to INFO replication. */
struct stream_position fetch_position_of(const struct resp_reply *info);

#endif
