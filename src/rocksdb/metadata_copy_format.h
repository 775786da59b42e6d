/* The format of the file "metadata.copy" (metadata_copy.h):
 *
 *      "gramme-metadata 1\n" | entries, as in a leaf batch | XXH3-64 of all that comes before, little-endian */
#ifndef GRAMME_ROCKSDB_METADATA_COPY_FORMAT_H
#define GRAMME_ROCKSDB_METADATA_COPY_FORMAT_H

#include "base/buffer.h"

/* `contents` must be empty. */
void metadata_copy_encode(struct buffer *contents, struct view entries);
/* Returns false if the contents of the file are damaged. */
bool metadata_copy_decode(struct view contents, struct view *ret_entries);

#endif
