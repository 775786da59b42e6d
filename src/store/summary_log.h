/* How the summaries of partitions (shared/summary.h) survive a crash.
 *
 * Each batch that changes a summary also overwrites one metadata record of its shard with a *note*: the entries of that
 * batch. The storage engine keeps the sequence of all notes, the *log*, and may replace it with one equivalent note.
 *
 * The log need not be reliable. Each note also has the sum of the checksums of all notes that its shard has written in
 * this incarnation, and a shard's last note is an ordinary record, exactly as durable as the data. A start adds up
 * these sums and the id of the last incarnation, and uses the log only if replaying it gives the same total. So a log
 * that has lost or repeated a note is discarded, and so is one that an older release has not maintained. */
#ifndef GRAMME_STORE_SUMMARY_LOG_H
#define GRAMME_STORE_SUMMARY_LOG_H

#include "shared/summary.h"
#include "store/leaf.h"

/* Adds a shard's note to the batch. `*checksum` is the shard's sum, which starts at 0. */
void summary_log_put(struct leaf_batch *batch, uint32_t shard_index, uint64_t *checksum, struct view entries);
/* Adds the first note of incarnation `run`. Earlier notes stay valid only if their total is `expected`. */
void summary_log_put_start(struct leaf_batch *batch, uint64_t expected, uint64_t run);
/* The shard's sum if this metadata record is a note, or else 0. */
uint64_t summary_log_checksum(struct view key, struct view value);
/* The result is empty unless the log's total is `expected`. */
struct summaries summary_log_replay(struct view log, uint64_t expected);

/* ---- for storage engines ---- */

/* Appends the notes among a batch's entries to the log. */
void summary_log_collect(struct buffer *log, struct view batch_entries);
void summary_log_compact(struct buffer *log);

#endif
