/* Reads and trims the outbox of a bucket. Removing each delivered entry at once would cost a replicated write, so the
 * bucket's leader only remembers how far the outbox was delivered, and the next write or sweep removes the entries.
 *
 * A mark is true whether or not the program that notes it commits. If a mark is lost or too low, entries are delivered
 * again, and the indexes ignore them. */
#ifndef GRAMME_TABLES_OUTBOX_H
#define GRAMME_TABLES_OUTBOX_H

#include "base/map.h"
#include "tables/bucket.h"

/* A short stretch of an outbox can travel with the reply to a write, and can wait to be removed. */
enum { OUTBOX_SHORT_ENTRIES = 32, OUTBOX_SHORT_BYTES = 16 * 1024 };

static inline bool outbox_is_short(struct outbox_mark from, struct outbox_mark to) {
    return to.sequence - from.sequence <= OUTBOX_SHORT_ENTRIES && to.offset - from.offset <= OUTBOX_SHORT_BYTES;
}

struct delivered_marks {
    struct map by_bucket;
};

void delivered_marks_set(struct delivered_marks *marks, struct view bucket_key, struct outbox_mark mark);
/* Zero if there is none. */
struct outbox_mark delivered_marks_get(const struct delivered_marks *marks, struct view bucket_key);
/* Drops the marks that have outlived `age_max` earlier calls since they were set. */
void delivered_marks_prune(struct delivered_marks *marks, uint32_t age_max);

/* Removes the entries before the mark. */
void outbox_trim(struct bucket *bucket, struct outbox_mark delivered);
/* Appends the first entries of a closed bucket to the program's reply, as in types/rows.h. Nothing if it has none, or
 * must wait for its parent. */
void outbox_write_start(const struct bucket *bucket, uint32_t count_max);

#endif
