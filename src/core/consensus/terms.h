/* The role of this replica in each partition, and the state of its term. election.h begins a term, and leader.h
 * replicates its log.
 *
 *     FOLLOWS --a request--> PRE_VOTES --> ELECTS --> OPENS --> RECOVERS --> SERVES --> RESIGNS
 *        ^                       |            |         |          |           |           |
 *        +------- ENDS <---------+------------+---------+----------+-----------+-----------+
 *
 * A term ends when it reaches no majority or makes no progress, or when the leader hears of a greater term or loses
 * data. A leader resigns if it is no longer fit to lead, or if a replica that is preferred to it is ready to
 * take over. It then waits only for what it has already appended. Who leads affects only progress.
 *
 * Invariants:
 * - From OPENS to RESIGNS, the replica's own promise and its log both have the leader's term.
 * - A *current* leader has every committed write of earlier terms in its own store. Any other must read a majority. */
#ifndef GRAMME_CORE_CONSENSUS_TERMS_H
#define GRAMME_CORE_CONSENSUS_TERMS_H

#include "consensus/acceptor.h"
#include "consensus/voters.h"
#include "shared/waiter.h"
#include "shared/storage.h"
#include "wire/log/vote_message.h"

enum leader_role {
    LEADER_FOLLOWS,
    LEADER_PRE_VOTES,
    LEADER_ELECTS,
    LEADER_OPENS,    /* it has a majority store the inherited log under its own term */
    LEADER_RECOVERS, /* it merges the inherited entries */
    LEADER_SERVES,
    LEADER_RESIGNS,
    LEADER_ENDS, /* the term is over, and its requests end in the next step */
};

/* Neither an election nor a log gets longer than this many deadlines without progress. */
enum { TERM_PATIENCE_DEADLINES = 4 };

/* One ballot of a candidate, and the sets of its voters (election.h). */
struct ballot_round {
    uint64_t id; /* 0: none is in progress */
    struct instant began;
    struct instant asked_at;
    uint32_t asked;
    uint32_t granted;
    uint32_t declined;
    bool awaits_all;                /* a voter may have lost unsynced changes */
    struct instant resignation_due; /* it has asked the leader to resign, and waits until then; or 0 */
    uint32_t lease_holders;         /* as the votes name them (lease.h) */
    struct instant leases_end;
    struct node_id declined_for[HOLDERS_MOST];
    struct digest root; /* this replica's when it began */
    struct alarm alarm;
};

/* What a leader knows of one voter, which may be itself. */
struct voter_progress {
    uint64_t durable; /* these three as in an ACK */
    uint64_t written;
    uint64_t merged;
    uint64_t confirmed;   /* the latest probe that it has answered without knowing a greater term */
    uint64_t refused;     /* the latest probe to which it has answered that it cannot count */
    uint64_t whole_probe; /* that has last taken it the whole log */
    uint64_t bulk_index;  /* its sections use the bulk connection until it has stored this index */
    uint64_t timed_probe; /* whose answer measures its latency; or 0 */
    struct instant timed_at;
    struct instant rests_until; /* it gets no whole log before then */
    bool needs_whole_log;
};

/* What the next sections must do (leader.h). */
enum log_news {
    NEWS_RETIRED = 1 << 0,   /* it can wait for other news */
    NEWS_COMMITTED = 1 << 1, /* nobody waits for the followers' merges */
    NEWS_QUESTION = 1 << 2,  /* a majority must answer at once */
    NEWS_FOR_ALL = 1 << 3,   /* every follower gets a section at once */
};

/* A shard leads more partitions than fit in the processor's cache, so the fields are grouped by what uses them: a read,
 * a write, and an election (lookahead.h). */
struct leader {
    struct partition partition;
    bool is_current;
    enum leader_role role;
    struct acceptor *acceptor;
    struct term term;
    struct voters voters;
    uint32_t out_of_sync; /* the voters that have last said so */
    uint32_t abstaining;  /* likewise, that they take no part */
    uint64_t commit;
    uint64_t time_index;       /* of the latest change of the log's time */
    uint64_t lease_probe;      /* a voter's lease counts once it has answered this probe (lease.h) */
    uint64_t lease_generation; /* of the leases, when `lease_probe` was chosen */

    struct list_node ready;    /* it has something to do in the next step */
    struct list_node deferred; /* it has changes that nobody waits for */
    struct buffer changes;     /* since its last sections, which ended at `sent_index` */
    uint64_t sent_index;
    unsigned news;
    uint64_t announced;     /* the commit index of its last sections to all */
    uint64_t synced_index;  /* of the latest change that counts only when it is durable */
    struct instant sent_at; /* its last sections to all */
    uint64_t hurried_index; /* entries up to this one are retired as fast as possible */
    uint64_t probe;         /* of its last sections */
    uint64_t wanted_probe;  /* the latest that a majority must answer */
    uint64_t confirmed;     /* the latest that a majority has answered */
    struct list awaiting_commit;
    struct list awaiting_confirmation;
    struct instant moved_at; /* the last progress, or when it began to wait for some */
    uint64_t moved_probe;    /* `probe` at that time */
    struct instant retries_at;
    struct list_node busy;
    struct list_node retiring;
    struct voter_progress progress[HOLDERS_MOST];

    struct instant rests_until; /* it starts no election before then */
    struct instant outvoted_at; /* an election or a term has last ended for lack of a majority */
    uint64_t greatest_counter;  /* of the terms that it has heard of */
    struct ballot_round round;
    struct list awaiting_term;
    uint32_t equal_roots;   /* the voters that have shown this replica's Merkle root under these voters */
    uint64_t adopted_probe; /* `probe` when it took these voters */
    struct instant compares_at;
    bool has_successor; /* it resigns in favour of `successor` */
    struct member_index successor;
};

/* The module that turns requests into entries (coordinator/log/agreement.h). */
struct leader_host {
    /* Merges a committed write into this replica's copy. Returns FOUND, PENDING if the caller must park on the key and
     * call again, or ERROR. */
    enum storage_status (*merge)(struct shard *shard, const struct log_entry *entry, const struct log_write *write);
    /* This replica has merged all the entry's writes. Ships them to the other regions. */
    void (*ship)(struct shard *shard, const struct log_entry *entry);
    /* The term is about to serve. Must lock the keys of the log's prepared entries. */
    void (*begin_term)(struct shard *shard, const struct leader *leader);
    /* Must end every request of the term. All waiters have been called. */
    void (*end_term)(struct shard *shard, const struct leader *leader);
};

struct leaders {
    const struct leader_host *host;
    struct leases *leases;
    struct leader **of; /* by partition; NULL until this shard's first election */
    struct list ready;
    struct list deferred;
    struct alarm deferral; /* ends the wait of `deferred` */
    struct list busy;      /* they wait for a commit or a confirmation, or have done so until lately */
    struct list retiring;  /* their followers may have entries left */
    struct alarm check;
    struct instant sweeps_at;                   /* for old receipts */
    struct buffer change;                       /* scratch space */
    struct instant committed_at[LIMIT_MEMBERS]; /* when each member's ACK has last completed a commit */
    uint32_t serving;
    uint32_t current;
    uint32_t next_ahead;    /* the next partition whose election may begin before a request needs it */
    uint32_t claim_changes; /* of members/leaders/preferred_leader.h, when `next_ahead` last started over */
    uint64_t elections, failed_elections, appends, confirms;
};

/* ---- one partition. None of these functions calls back before it returns. ---- */

/* NULL if this shard has never tried to lead the partition. */
struct leader *leader_find(const struct shard *shard, struct partition partition);
bool leader_serves(const struct shard *shard, struct partition partition);
/* Whether this replica serves, or could after an election. */
bool leader_may_serve(const struct shard *shard, struct partition partition);
bool leader_is_current(const struct shard *shard, struct partition partition);
/* For a replica that may serve but does not. It starts an election if none is in progress. */
void leader_await_term(struct shard *shard, struct partition partition, struct waiter *waiter);
/* Ends the term, because this replica has lost data. */
void leader_depose(struct shard *shard, struct partition partition);
/* Resigns, and leaves the partition to the other replicas for a while. */
void leader_step_aside(struct shard *shard, struct partition partition);

/* ---- for the files of this folder ---- */

static inline bool leader_owns_log(const struct leader *leader) {
    return leader != NULL && leader->role >= LEADER_OPENS && leader->role <= LEADER_RESIGNS;
}

/* Whether it waits for a commit or a confirmation. */
static inline bool leader_awaits_majority(const struct leader *leader) {
    return leader->commit < leader->acceptor->log.head.index || leader->confirmed < leader->wanted_probe;
}

/* Visits the partitions in which this replica does more than follow. Start with an index of 0. */
struct leader *terms_next(const struct shard *shard, uint32_t *index);
void term_set_role(struct shard *shard, struct leader *leader, enum leader_role role);
void term_set_current(struct shard *shard, struct leader *leader, bool is_current);
/* The stores differ, so this asks for anti-entropy, but not too often. */
void term_compare_stores(struct shard *shard, struct leader *leader);
void term_schedule(struct shard *shard, struct leader *leader);
/* A write is answered only when it is merged, and its receipt may have no reply. */
bool term_has_unfinished_writes(const struct leader *leader);
void term_stand(struct shard *shard, struct partition partition);
/* Each of these takes effect in term_finish(), because the caller may be using one of the term's requests. */
void term_end(struct shard *shard, struct leader *leader);
void term_end_without_majority(struct shard *shard, struct leader *leader);
void term_resign(struct shard *shard, struct leader *leader);
void term_hand_over(struct shard *shard, struct leader *leader);
/* Call it when this replica's promise may have grown. The leader may be NULL. */
void term_end_if_outdated(struct shard *shard, struct leader *leader);
void term_finish(struct shard *shard, struct leader *leader);
void term_send_notice(struct shard *shard, struct member_index to, struct partition partition, enum ballot_kind kind);

#endif
