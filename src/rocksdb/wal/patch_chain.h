/* A WAL segment logs a record as a patch (store/patch.h) if it already has the version that the patch is based on.
 * The flush of the segment then writes the record once, in full.
 *
 *      whole value <-- patch <-- patch <-- patch          the index names the last one
 *
 *      value of a patch entry = seal of the result, u32 offset and u16 size of the base's value, u8 depth, patch
 *
 * A chain never leaves its segment, and a whole value follows after at most PATCH_CHAIN_DEPTH_MAX patches. If a damaged
 * frame has broken a chain, the result does not match its seal, so the store finds the record damaged. */
#ifndef GRAMME_ROCKSDB_WAL_PATCH_CHAIN_H
#define GRAMME_ROCKSDB_WAL_PATCH_CHAIN_H

#include "rocksdb/wal/generation.h"

enum { PATCH_CHAIN_DEPTH_MAX = 48 };

/* Holds a rebuilt value. It starts as zeros. */
struct patch_scratch {
    struct buffer value;
    struct buffer previous;
};

void patch_scratch_release(struct patch_scratch *scratch);

/* Copies the batch to the end of the image, with its patches where they apply. It takes no more room than the batch's
 * entries. */
void patch_chain_append(struct generation *generation, const struct leaf_batch *batch);
/* The whole value of one of the generation's entries. It may lie in `scratch`. */
struct view patch_chain_value(const struct generation *generation, const struct leaf_entry *entry,
                              struct patch_scratch *scratch);

#endif
