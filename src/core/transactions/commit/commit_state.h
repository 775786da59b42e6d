/* What a transaction and its keys remember about their commit (transaction_commit.h). */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_STATE_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_STATE_H

#include "base/identity.h"
#include "base/list.h"
#include "coordinator/locks/write_obstacle.h"
#include "transactions/commit/redo.h"
#include "version/clock.h"
#include "wire/transactions/commit_message.h"

struct transaction_key;

enum commit_stage { STAGE_PREPARING, STAGE_STORING, STAGE_BATCH, STAGE_MERGING };

enum commit_state {
    COMMIT_UNDER_WAY,
    COMMIT_DONE,
    COMMIT_IN_DOUBT,
    COMMIT_LOST_LOCKS, /* nothing was written, and the transaction may restart */
    COMMIT_REFUSED,    /* nothing was written; see the transaction's `failure` */
};

enum round_stage {
    ROUND_PLANNED,
    ROUND_SENT,
    ROUND_ASKING,
    ROUND_COMMITTED,
    ROUND_COPYING,
    ROUND_ABORTED,
    ROUND_IN_DOUBT
};

struct transaction_commit {
    enum commit_stage stage;
    struct redo *redo;                     /* or NULL */
    struct transaction_key *batch;         /* the destination of a sloppy transfer, or NULL */
    bool is_decided;                       /* the record has been sent to a keeper */
    bool has_transferred;                  /* its transfer has finished under the present locks */
    uint64_t label;                        /* the garbage-collection epoch before the first key was locked */
    bool is_sloppy;                        /* a lock has no leader, or the locks are in several regions */
    uint8_t lock_regions;                  /* a bit for each region that has granted a lock */
    bool has_leaders_time;                 /* a leader has granted a lock, and its time has been taken */
    enum write_obstacle obstacle;          /* that one of the changes would meet at its lock holder */
    const struct transaction_key *expired; /* a key that is written after it had expired, or NULL */
    bool is_too_large;                     /* one key's change does not fit into a message */
    struct wall_time renewal_deadline;     /* the earliest of its keys (shared/renewals.h) */
    /* Only for a commit through the logs (one_round.h). `stage` then stays PREPARING. */
    enum round_stage round;
    enum commit_step_kind step;
    struct commit_id *id;          /* or NULL */
    struct transaction_key *first; /* the first key of the first partition */
    bool publishes;                /* its locks last until its messages are published */
    bool profits_from_copies;      /* a run has wanted this node's copy of a key that another node leads */
    bool names_read_keys;          /* in its prepared entries, which lock them until the outcome */
    bool needs_copies;             /* a changed key does (coordinator/log/extra_copies.h) */
    bool has_eventual_change;      /* a changed key is not linearizable */
    bool has_replaced_expired;     /* the delta of `expired` has been sent to its leader */
    bool needs_sync;               /* a changed key has `durability sync` */
    bool has_doubt;                /* a step has ended in doubt */
    bool has_earlier_reply;        /* of another copy of its forwarded request */
    uint64_t horizon;              /* that has passed the id of its forwarded request; or 0 */
    struct instant asked_at;
    struct instant asks_until;
    struct hybrid_time latest;
    size_t written_bytes;
};

struct key_commit {
    enum write_obstacle obstacle; /* as its lock holder has reported */
    struct hybrid_time locked_at; /* the timestamp that its lock was granted with */
    size_t written_bytes;         /* of the operations that have changed it; 0: it is unchanged */
    uint64_t staged_tree;         /* the id of the one that replaces it, or 0 */
    uint8_t holder_shard;
    bool is_in_batch;           /* it has been sent with a transfer's delta */
    struct wall_time judged_at; /* unless this is 0, its leader counts what was due by then as expired */
    struct wall_time relied_on; /* the latest expiry after that which the run has seen, or 0 */
};

#endif
