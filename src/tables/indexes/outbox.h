/* Trims the outbox of a bucket. Removing each delivered entry at once would cost a replicated write, so the
 * bucket's leader only remembers how far the outbox was delivered, and the next write or sweep removes the entries.
 *
 * A mark is true whether or not the program that notes it commits. If a mark is lost or too low, entries are delivered
 * again, and the indexes ignore them. */
#ifndef GRAMME_TABLES_INDEXES_OUTBOX_H
#define GRAMME_TABLES_INDEXES_OUTBOX_H

#include "base/map.h"
#include "tables/bucket.h"

struct delivered_marks {
    struct map by_bucket;
};

void delivered_marks_set(struct delivered_marks *marks, struct view bucket_key, struct outbox_mark mark);
/* Zero if there is none. */
struct outbox_mark delivered_marks_get(const struct delivered_marks *marks, struct view bucket_key);
/* Drops the marks that have outlived `age_max` earlier calls since they were set. */
void delivered_marks_prune(struct delivered_marks *marks, uint32_t age_max);

/* Removes up to ROWS_REMOVED_MAX entries before the mark. It writes at once, so the bucket must be closed with a write.
 */
void outbox_trim(struct bucket *bucket, struct outbox_mark delivered);

#endif
