/* A second copy of the node's metadata, in the file "metadata.copy" of the database folder.
 *
 * Other nodes can replace lost objects, but not this node's identity, clock bound or promises. The copy holds what the
 * metadata tables hold, except the notes of the summary log, which can be rebuilt. It is refreshed at each start,
 * and before a journal segment is deleted, so the copy and the journal together are always up to date.
 * The file's format is in metadata_copy_format.h. */
#ifndef GRAMME_ROCKSDB_METADATA_COPY_H
#define GRAMME_ROCKSDB_METADATA_COPY_H

#include "rocksdb/internal.h"

#define METADATA_COPY_FILE "metadata.copy"

/* Appends the records that belong in the copy, read from the tables, as entries of a leaf batch. Returns NULL, or an
 * error to be freed. */
char *metadata_copy_collect(struct rocksdb_leaf *leaf, struct buffer *entries);
/* Brings the copy up to date. If the copy cannot be written it is removed, because a stale one must never be used.
 * Once the leaf has threads, the caller must hold `flush_mutex`. Returns NULL, or an error to be freed. */
char *metadata_copy_refresh(struct rocksdb_leaf *leaf);
/* Appends the entries of the copy. Returns 0, ENOENT if there is no intact copy, or another errno. */
int metadata_copy_load(const char *folder, struct buffer *entries);

#endif
