/* The leader of a partition is the only coordinator of its logged writes. It appends each write to its log (log.h),
 * and no store gets the write before a majority has stored that log.
 *
 *     appended --a majority has stored it--> committed --the leader and a majority have merged it--> retired
 *
 * Once a turn, the leader sends each follower one *section* with the new changes, the commit index and the retired
 * index (stream.h). Each round of sections has the next *probe* number. A follower that answers a probe has known no
 * greater term when that section came. The leader's own replica reports like any other (follower.h).
 *
 * A change of keys with weak durability is *unsynced*: it counts as stored when a replica has handed it to the
 * operating system.
 *
 * Invariants:
 * - The commit index passes a change that is not unsynced only when a majority has it durably.
 * - A leader's own log has each change before any other does.
 * - A new leader commits nothing until a majority has the whole inherited log under its own term.
 * - A follower is told that an entry is committed only when the leader has merged it. A follower that then loses its
 *   data gets the write back from the leader, so its earlier report stays true.
 * - A confirmation needs a probe that was sent after it was asked for, and the log's time as it was by then. */
#ifndef GRAMME_CORE_CONSENSUS_LEADER_H
#define GRAMME_CORE_CONSENSUS_LEADER_H

#include "consensus/terms.h"

#define LOG_CHANGE_TOO_LARGE_ERROR                                                                                     \
    "ERR a write can change at most 50 MiB in each partition; nothing was written. Write less at a time"
#define LOG_FULL_ERROR                                                                                                 \
    "BUSY too many large writes are in progress in this partition; nothing was written. Retry shortly"

/* ---- for a leader that serves. None of these functions calls back before it returns. ---- */

static inline struct partition_log *leader_log(const struct leader *leader) {
    return &leader->acceptor->log;
}

/* NULL, or the error if the log has no room for a change of that size. */
const char *leader_room_problem(const struct leader *leader, size_t bytes);
/* Whether a new receipt may have its reply. */
bool leader_keeps_replies(const struct shard *shard, const struct leader *leader);
/* These return the index of the change. */
uint64_t leader_append(struct shard *shard, struct leader *leader, const struct log_change *change);
uint64_t leader_append_encoded(struct shard *shard, struct leader *leader, struct view change, bool is_unsynced);
/* Appends the outcome of a transaction that has committed. The entry is merged at once. No client waits for the change,
 * so it is *deferred*: it shares the messages and the fsync of the shard's next write, if that comes soon. */
void leader_append_commit(struct shard *shard, struct leader *leader, const struct log_entry *prepared);
/* Has the shard's deferred changes stored and sent at the end of this turn. */
void leaders_release_deferred(struct shard *shard);
/* Waits until all that the log has now is committed. */
void leader_await_commit(struct shard *shard, struct leader *leader, struct waiter *waiter);
/* Waits until a majority has confirmed the term. The waiter may be NULL. */
void leader_await_confirmation(struct shard *shard, struct leader *leader, struct waiter *waiter);
/* Whether the leader and that member are a majority, and the log's time is committed. */
bool leader_can_be_confirmed_by(const struct shard *shard, const struct leader *leader, struct member_index member);
/* Retires the log's present entries as soon as possible, and brings every follower up to date. */
void leader_hurry(struct shard *shard, struct leader *leader);

/* ---- for the files of this folder ---- */

/* The candidate has won, and its own log is the greatest of a majority. `head` is that of the new term. */
void leader_open(struct shard *shard, struct leader *leader, const struct log_head *head);
/* The shard has a new ring, under which this replica may go on leading. */
void leader_adopt_ring(struct shard *shard, struct leader *leader);
/* Does what the leader was scheduled for. streams_flush() must follow. */
void leader_run(struct shard *shard, struct leader *leader);
/* Acts on the voters' positions, and on this replica's own merges. */
void leader_advance(struct shard *shard, struct leader *leader);
/* The section may be this replica's own. */
void leader_take_ack(struct shard *shard, struct member_index from, const struct ack_section *ack);
void leaders_on_ack(struct shard *shard, const struct source *source, struct view body);
/* Repeats what seems to be lost, and ends the terms that make no progress. */
void leaders_check_progress(struct shard *shard, struct alarm *alarm);
/* At each tick. Asks for overdue reports of merges, and tells the followers of idle partitions what is retired. */
void leaders_check_retirement(struct shard *shard);

#endif
