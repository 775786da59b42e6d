/* This replica's pages from release 0.2.0 (ring/page.h), until they are purged.
 *
 * Pages are purged from the leaves up, and the root stays marked as split until its last page has gone. A page whose
 * parent is not split has therefore never been converted. Such an orphan was written during a flush, or its parent's
 * split was lost. Release 0.2.0 would have recreated the parent and shown the page, so this release does that too. */
#ifndef GRAMME_CORE_REPAIR_OLD_PAGES_H
#define GRAMME_CORE_REPAIR_OLD_PAGES_H

#include "replica/replica.h"

/* Whether the page's root has taken over its elements. False if the root is not in memory. */
bool old_pages_is_converted(struct shard *shard, struct partition partition, struct view page);
/* Whether the root or page has pages directly below it. True if the disk would have to look. */
bool old_pages_has_children(struct shard *shard, struct partition partition, struct view key);
/* False if the parent is not in memory. */
bool old_pages_is_orphan(struct shard *shard, struct partition partition, struct view page);
/* Marks the page's ancestors as split, and creates those that are missing. It skips any that are not in memory. */
void old_pages_adopt(struct shard *shard, struct partition partition, struct view page);

#endif
