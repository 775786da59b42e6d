/* A patch turns one version of a record into the next. A write of one element changes a few bytes in each of several
 * tree nodes, and the WAL logs those changes instead of the nodes (rocksdb/wal/patch_chain.h).
 *
 *      patch = step*
 *      step  = sized new bytes, varint offset, varint length      the new bytes, then that range of the base */
#ifndef GRAMME_STORE_PATCH_H
#define GRAMME_STORE_PATCH_H

#include "base/buffer.h"

/* Only records of these sizes are patched. */
enum { PATCH_RECORD_BYTES_MIN = 128, PATCH_RECORD_BYTES_MAX = 32 * 1024 };

/* Appends the patch. Returns false and appends nothing unless it has less than half the size of the record. */
bool patch_make(struct buffer *patch, struct view base, struct view record);
/* Appends the record. Returns false if the patch is malformed, or does not fit the base. */
bool patch_apply(struct buffer *record, struct view base, struct view patch);

#endif
