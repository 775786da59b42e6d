/* The streams of a deleted table stay readable for a day, and their records are in its buckets. If the table leaves a
 * backup, that takes over the buckets and the streams (snapshot.h). Otherwise a *remnant* does: a backup without a
 * name, which no client sees. Its change job removes all rows but those of the streams, which needs no space. It
 * expires with its last stream. A backup that is deleted before that leaves a remnant too. */
#ifndef GRAMME_TABLES_STREAMS_REMNANT_H
#define GRAMME_TABLES_STREAMS_REMNANT_H

#include "tables/bucket.h"
#include "tables/task.h"

/* How long a remnant's emptying has to free a full disk. */
enum { REMNANT_GRACE_MS = 60 * 1000 };

/* The time until which a table that is deleted now needs an heir for its streams, or 0 if it needs none. */
uint64_t remnant_needed_until_ms(const struct table *table, uint64_t now_ms, struct arena *arena);

/* Removes some rows of a bucket, and must make its first change. Returns whether there were any. */
bool remnant_empty_some(struct bucket *bucket);
/* Empties all buckets. Returns OUTCOME_BUSY after any failure. */
struct result remnant_empty(struct task *task, const struct table *remnant);

/* A remnant goes early if a full disk still refuses writes, because the operator has no other way to free its space. */
bool remnant_must_yield(struct task *task, const struct table *table);

#endif
