/* Divides the keys of a family into *slices*: consecutive ranges with about the same number of live bytes.
 *
 * A list of `ends` has the last key of each slice in ascending order, each as by write_sized(). One more slice takes
 * all greater keys, so an empty list means a single slice. */
#ifndef GRAMME_ROCKSDB_SPACE_SLICES_H
#define GRAMME_ROCKSDB_SPACE_SLICES_H

#include "rocksdb/space/store_files.h"

/* Samples the tables, and appends the ends of slices of about `slice_bytes`. */
void slices_choose(struct rocksdb_leaf *leaf, const struct store_files *files, uint64_t slice_bytes,
                   struct buffer *ends);
/* Returns the index of the key's slice. */
uint32_t slices_find(struct view ends, struct view key);

#endif
