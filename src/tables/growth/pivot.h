/* Finds the hash at which a bucket should split, so that both halves get about as many bytes.
 *
 * Two scans run from the ends of the bucket's range towards each other, and the one that has passed fewer bytes goes
 * on. They meet at the *middle* hash. A partition key that is larger than all others together is therefore always the
 * middle, and is not read to its end. The history and the stream count at the hashes of their latest rows, because that
 * is where they will grow. */
#ifndef GRAMME_TABLES_GROWTH_PIVOT_H
#define GRAMME_TABLES_GROWTH_PIVOT_H

#include "tables/growth/growth.h"

/* Returns false if a read fails. The pivot is 0 if one hash has all the bytes, or nearly all. A bucket
 * that `is_busy` splits in the second case too, because its small items may be the busy ones. */
bool pivot_find(struct task *task, const struct table *table, const struct bucket_size *size, bool is_busy,
                uint32_t *ret_pivot);

#endif
