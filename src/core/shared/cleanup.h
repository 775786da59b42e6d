/* Remembers across restarts which partitions have unfinished cleanup: flushed records, untidy collections or orphaned
 * tree nodes. The queues of that work are only in memory, so a start scans these partitions, and no others.
 *
 * A partition with no such work has a mark in its summary. The mark is a hash of the flush timestamps, so a flush
 * invalidates all marks at once, even those of a shard that crashed before it heard of the flush. */
#ifndef GRAMME_CORE_SHARED_CLEANUP_H
#define GRAMME_CORE_SHARED_CLEANUP_H

#include "base/identity.h"

struct shard;

/* Also loads the flush timestamps. */
void cleanup_init(struct shard *shard);
bool cleanup_is_pending(const struct shard *shard, struct partition partition);
/* Must be called in the step whose writes leave the work, or earlier. */
void cleanup_note_pending(struct shard *shard, struct partition partition);
void cleanup_note_done(struct shard *shard, struct partition partition);

#endif
