/* Stores the promises and logs of a shard's partitions (acceptor.h). wire/log/vote_record.h has the formats.
 *
 * The changes of a turn, for all partitions, are one *log record*, and so cost one write and one fsync. A *checkpoint*
 * stores each changed log in its partition's *vote record*. The log records are then outdated, and their names are
 * used again. Storage makes writes durable in order, so no log record is replaced before the checkpoint is durable.
 *
 * Invariants:
 * - Unless an acceptor is `unstored`, its vote record and the sections with that record's generation make up its log.
 * - No garbage-collection epoch passes while the disk may have an entry from before it, because any log may be
 *   inherited. */
#ifndef GRAMME_CORE_CONSENSUS_LOG_STORE_H
#define GRAMME_CORE_CONSENSUS_LOG_STORE_H

#include "consensus/acceptor.h"
#include "shared/completions.h"

struct log_store {
    struct list outdated;
    struct list unstored;
    struct buffer sections; /* the next log record, so far */
    struct buffer record;   /* scratch space for a vote record */
    uint64_t generations;
    uint32_t next_slot;
    uint32_t stored_slots;
    size_t bytes;                /* of the log records since the last checkpoint */
    size_t vote_bytes;           /* of the logs that votes have written, and that may not be durable yet */
    size_t unawaited_vote_bytes; /* the part of them that no barrier waits for */
    uint32_t outdated_count;
    struct instant checkpointed_at;
    bool wants_flush;
    bool wants_sync;
    bool is_stalled; /* storage has refused a write, and no change is taken until it has all of them */
};

void log_store_init(struct shard *shard);
void log_store_release(struct shard *shard);
/* The shard's ring or its table of keyspaces has changed, or the shard is starting. */
void log_store_adopt(struct shard *shard);
/* Removes the promise and the log of a partition that the shard has handed off. */
void log_store_remove(struct shard *shard, struct partition partition);
/* Goes on loading, and makes a checkpoint if one is due. */
void log_store_tick(struct shard *shard);
/* The oldest epoch of an entry since the last checkpoint, or UINT64_MAX if there was none. It is 0 while records are
 * being read. */
uint64_t log_store_oldest_epoch(const struct shard *shard);

/* The log has had these changes after that index, which must be reported. They are stored by the next flush, for which
 * the caller asks. */
void log_store_add_changes(struct shard *shard, struct acceptor *acceptor, uint64_t index, struct view changes,
                           bool is_unsynced);
void log_store_ask_for_flush(struct shard *shard);
/* The promise has changed, or the log was replaced. */
void log_store_add_whole(struct shard *shard, struct acceptor *acceptor);
/* Asks for a flush even if no log has changed, because that makes earlier merges durable. */
void log_store_ask_for_sync(struct shard *shard);
/* The log has retired entries, which the next checkpoint removes from the disk. */
void log_store_note_retired(struct shard *shard, struct acceptor *acceptor);

bool log_store_needs_flush(const struct shard *shard);
/* Whether that flush will have an fsync. It has none if it is only for unsynced changes (leader.h). */
bool log_store_needs_sync(const struct shard *shard);
/* Writes all that was added. It answers like a write of `struct storage`. */
enum storage_status log_store_flush(struct shard *shard, uint64_t token, size_t *ret_bytes);
/* Writes the vote record now, with an fsync. It answers likewise. */
enum storage_status log_store_write_vote(struct shard *shard, struct acceptor *acceptor, uint64_t token);
/* Each vote copies its log, and nothing has claimed room for that. A shard therefore casts no vote with a large log
 * while so many of these copies wait for the disk, or for the connection with that output. Both pointers may be NULL.
 */
bool log_store_has_room_for_vote(const struct shard *shard, const struct acceptor *acceptor,
                                 const struct buffer *output);

/* Forgets the salvaged log and the promise, whose terms could outrank those that the partition has had since. */
void log_store_end_salvage(struct shard *shard, struct acceptor *acceptor);

#endif
