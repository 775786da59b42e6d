/* Fills a new table with the items that its *source* had at a time T. Every restore and backup is such a *snapshot*.
 * A backup is a hidden table without secondary indexes.
 *
 *     PLANNED     the source's buckets keep history, and take a time of at least T, so no later write falls before T
 *     COPYING     the source's present items are copied into buckets with the same ranges
 *     REWINDING   the old image of an item's earliest change after T replaces the copy, or removes it
 *     INDEXING    the indexes are built from the table's own items
 *
 * The catalogue has the stage, so any shard can go on. The last three are backfills, each with its own pass of the row
 * copy (copy.h). COPYING is closed before REWINDING asks where the history ends, so that covers every copied change.
 *
 * Invariant: a source's `snapshot_count` counts its snapshots before INDEXING, because one swap changes both
 * definitions, or else by a hold (holds.h). While it is above 0, the source keeps all its history, hands over no range,
 * and is not removed. */
#ifndef GRAMME_TABLES_RECOVERY_SNAPSHOT_H
#define GRAMME_TABLES_RECOVERY_SNAPSHOT_H

#include "tables/recovery/history.h"
#include "tables/tables.h"

/* The times to which a table's history can take it back. The latest one is after every acknowledged write. */
struct history_span {
    uint64_t earliest_us;
    uint64_t latest_us;
    struct history_gap gap; /* covers those of all buckets that are in the recovery period */
};

struct result snapshot_read_span(struct task *task, const struct table *table, struct history_span *ret_span);

/* A definition with only the primary index, and room for all others. A time of 0 stands for the present. */
struct table *snapshot_new(struct task *task, const struct table *source, struct view name, uint64_t time_us);
/* The backup is kept for ever if `days` is 0. */
struct table *snapshot_new_backup(struct task *task, const struct table *source, struct view backup_name,
                                  uint64_t time_us, uint32_t days);
/* Stores both definitions. Returns OUTCOME_UNCHANGED if the source has changed, or the name is taken. */
struct result snapshot_begin(struct tables *tables, struct task *task, struct table *table, struct table *source);
/* Ends a stage before INDEXING, whose backfill is finished, or lets go of the source if the table is being deleted. */
struct result snapshot_advance(struct tables *tables, struct task *task, struct table *table);
/* Begins to delete a snapshot that has lost its hold. Returns OUTCOME_UNCHANGED if it has tried to. */
struct result snapshot_check_hold(struct tables *tables, struct task *task, const struct table *table);
/* After a loss, the catalogue can have a snapshot and its source from different times. This corrects the
 * `snapshot_count` of the table or of its source, and ends a copy whose source is gone. It also repeats a deletion that
 * the catalogue has forgotten. Returns OUTCOME_UNCHANGED if it has done any of that. */
struct result snapshot_reconcile(struct tables *tables, struct task *task, struct table *table);
/* The last step of a table's change. It counts the buckets of a new backup. After a loss, it finishes the proofs
 * (tally.h) of a backup or a history. It may change the definition, which the caller must store. */
struct result snapshot_verify(struct task *task, struct table *table);
/* Replaces a deleted table with its *heir*: a backup or a remnant (remnant.h). The heir takes over the buckets and the
 * streams, and so needs neither time nor space. */
struct result snapshot_keep_deleted(struct tables *tables, struct task *task, const struct table *table,
                                    struct view expected);
/* Begins to delete a backup that has expired or must yield its space, or a copy that has met a lost majority. Returns
 * OUTCOME_DONE if it has, and OUTCOME_UNCHANGED if the table stays. */
enum outcome snapshot_discard(struct tables *tables, struct task *task, struct view name);

#endif
