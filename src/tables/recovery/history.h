/* The history of a bucket: the old image of each changed item, under the time of the change.
 *
 * A write's time is its clock's, but later than the time of every bucket that it has locked, and all those buckets take
 * that time. Cutting all buckets at one time therefore never divides a transaction, and never keeps a write without
 * one that it has read or overtaken. Times are in microseconds, or a busy bucket would run ahead of the clock.
 *
 * After the clocks are set back, changes have later times than those at which they were made, until the clocks reach
 * the bucket's time again. The bucket stores that interval as its *gap*, and no restore may use a time within it.
 *
 * A lost majority makes a gap too, from the bucket's last change that is sure to precede the loss. The history before
 * that gap stays restorable only if the bucket is proven (tally.h).
 *
 * Invariant: a bucket has a row for each change that it has made after its `complete_from_us`. */
#ifndef GRAMME_TABLES_RECOVERY_HISTORY_H
#define GRAMME_TABLES_RECOVERY_HISTORY_H

#include "tables/bucket.h"

#define US_PER_MS  UINT64_C(1000)
#define MS_PER_DAY UINT64_C(86400000)

/* Raises the table's version after a change of `recovery_days` or `snapshot_count`. */
void history_note_change(struct table *table);

/* Whether the bucket's time is well ahead of the clock, and its gap does not cover that yet. */
bool history_has_new_gap(const struct bucket_history *history, uint64_t clock_us);
/* Starts or ends the history as the bucket's schema says. */
void history_follow_schema(struct bucket *bucket);
/* Picks the time of the program's changes. */
void history_pick_time(struct bucket *bucket);
/* Gives the buckets of a program that changes items one time, including those that it only checks. */
void history_share_time(struct bucket *const *buckets, size_t count);
void history_add(struct bucket *bucket, struct view item_row, struct attribute old);

/* Makes the gap for a loss. */
void history_note_loss(struct bucket *bucket, uint64_t loss_ms);
/* Gives up the times before the end of that gap. */
void history_discard_before_loss(struct bucket_history *history);
/* The earliest time that the bucket can restore under that version of its table. */
uint64_t history_earliest_us(const struct bucket_state *state, uint64_t version, uint64_t now_us);

/* When the row may be removed; UINT64_MAX while a snapshot needs it. */
uint64_t history_due_ms(const struct table *table, struct row row);
/* Removes some of the rows that are due, and returns whether there were any. */
bool history_trim(struct bucket *bucket);

/* The name at which the changes after that time begin. */
struct view history_after(const struct table *table, uint64_t time_us, struct arena *arena);
struct view history_item_name(struct view row_name);
/* What undoes the change of a history row, as COPY_PASS_UNDO takes it. */
struct row history_undo_row(struct row row, struct arena *arena);

#endif
