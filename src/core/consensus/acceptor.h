/* A replica's part in the consensus of the partitions that it holds: the greatest term that it has promised, and its
 * log (log.h). All of them are read after a start, and stay in memory. log_store.h stores them.
 *
 *     UNUSED --this shard holds the partition--> WANTED --> LOADING --> READY --it has handed it off--> UNUSED
 *                                                              |          ^
 *                                                              +--> SALVAGING    only with older data (merging.h)
 *
 * Invariants:
 * - The promise and the log only grow. A replica that loses either is catching up, so its vote does not count until it
 *   has copied those of all the others (vote_copies.h).
 * - `commit` and `retired` are positions in the log's own term. */
#ifndef GRAMME_CORE_CONSENSUS_ACCEPTOR_H
#define GRAMME_CORE_CONSENSUS_ACCEPTOR_H

#include "consensus/log.h"
#include "shared/alarm.h"
#include "shared/origin.h"
#include "wire/log/append_message.h"

enum acceptor_state { ACCEPTOR_UNUSED, ACCEPTOR_WANTED, ACCEPTOR_LOADING, ACCEPTOR_SALVAGING, ACCEPTOR_READY };

/* What the leader of the log's term has last sent, and what it may be told (follower.h). */
struct following {
    struct source source; /* without a lane if that leader is this replica, or has not been heard */
    uint64_t probe;
    uint64_t placement_mark;
    uint64_t epoch;
    enum root_verdict root;
    bool is_urgent;
    uint64_t durable; /* these three as in an ACK */
    uint64_t written;
    uint64_t merged;
};

/* See log_store.h. */
struct stored_log {
    uint64_t generation;
    uint64_t oldest_epoch;     /* of the entries that the log or the disk may have */
    uint64_t loaded_index;     /* of the log that this process has read from the disk */
    size_t entry_bytes;        /* at most what a start would read, which includes retired entries */
    struct list_node outdated; /* its vote record lacks changes */
    struct list_node unstored; /* its log records lack some too, so it needs a new vote record at once */
};

struct acceptor {
    enum acceptor_state state;
    struct partition partition;
    struct term promise;
    struct instant served_at; /* the last message of the promised term */
    struct partition_log log;
    uint64_t commit;
    uint64_t retired;
    struct following following;
    struct stored_log stored;
    struct instant lingers_from; /* its entries should be gone by then */
    struct list_node open;       /* it has entries */
    struct list_node mergeable;  /* merging.h has more to do in the next step */
    struct list_node unreported; /* the leader does not know its positions */
    struct instant idle_since;   /* when it entered `unreported_idle` */
    bool is_report_due;          /* it is in `unreported`, and not in `unreported_idle` */
    bool has_followed;           /* its log has been a leader's, or its own term's, since this process began */
    bool is_merging;             /* further up the stack */
};

struct acceptors {
    struct acceptor *of; /* by partition */
    struct log_memory memory;
    struct list open;
    struct list mergeable;
    struct list unreported;         /* the next log record reports them */
    struct list unreported_idle;    /* nobody waits for their reports, which a tick sends */
    struct instant first_lingering; /* no open log has an earlier `lingers_from` */
    uint64_t oldest_epoch;          /* no log has an earlier `stored.oldest_epoch` */
    bool has_merged;                /* since the last tick */
    bool has_failed_merges;         /* since the last tick */
    uint32_t wanted;
    uint32_t loading;             /* or salvaging */
    struct wall_time latest_time; /* no log has a later one; see expiry_time_tick() */
    struct instant checks_times_at;
    struct instant adopted_at; /* when the ring last changed */
    struct buffer image;       /* see acceptor_image() */
    struct alarm run;          /* calls logs_run(); it is scheduled while that has work */
};

/* NULL unless the acceptor is READY. The partition may be any number. */
struct acceptor *acceptor_of(const struct shard *shard, struct partition partition);
/* Whether this replica's vote counts towards a majority. */
bool acceptor_is_in_sync(const struct shard *shard, struct partition partition);
/* Whether a crash may have taken unsynced changes from its log (leader.h), which a leader has counted on. */
bool acceptor_may_lack_unsynced(const struct shard *shard, const struct acceptor *acceptor);
/* Whether it takes part in what a leader or a candidate with that placement asks. */
bool acceptor_may_vote(const struct shard *shard, struct partition partition, uint64_t placement_mark);

/* The image of its log, which is valid until the next call. */
struct view acceptor_image(struct shard *shard, const struct acceptor *acceptor);
/* These two change the log in memory only. The second returns false and does nothing if the change is malformed. */
void acceptor_replace_log(struct shard *shard, struct acceptor *acceptor, const struct log_image *image);
bool acceptor_apply(struct shard *shard, struct acceptor *acceptor, struct view bytes);
/* Its log has lost entries, or its leader has shown that it takes care of them. */
void acceptor_note_activity(struct shard *shard, struct acceptor *acceptor);
/* Its positions are reported when the next log record is durable. */
void acceptor_mark_unreported(struct shard *shard, struct acceptor *acceptor);
/* Likewise after a tick. In a busy partition, the report of a later change makes that one unnecessary. */
void acceptor_report_at_tick(struct shard *shard, struct acceptor *acceptor);
/* It has merged entries. That news waits for the tick unless they are large. */
void acceptor_report_merges(struct shard *shard, struct acceptor *acceptor);

/* Marks some of the reports that wait for a tick as due. */
void acceptors_release_idle_reports(struct shard *shard);

/* Makes logs_run() follow at the end of this turn, so that it covers all that has arrived by then. */
void acceptors_schedule(struct shard *shard);

#endif
