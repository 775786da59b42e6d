/* The state of a transaction and of its keys, for the files that run transactions (transactions.h). */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_KEYS_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_KEYS_H

#include "base/blobs.h"
#include "transactions/commit/commit_state.h"
#include "apply/apply.h"
#include "shared/origin.h"
#include "transactions/transaction_table.h"
#include "wire/transactions/group_message.h"
#include "wire/transactions/script_message.h"

enum key_state {
    KEY_FREE,
    KEY_ASKED, /* its lock was requested */
    KEY_HELD,
    KEY_FETCHING, /* held, and its holder was asked for tree nodes */
    KEY_SETTLING, /* it stands for the SETTLE of its partition */
};

struct transaction_key {
    struct map_node node;
    struct map_node by_name;
    struct map_node by_partition; /* the first key of a partition only */
    struct list_node link;
    struct transaction *transaction;
    struct transaction_key *first_in_partition;
    struct transaction_key *next_in_partition;
    struct transaction_key *last_in_partition; /* the first key of a partition only */
    uint64_t id;
    struct blob name;
    enum key_state state;
    struct blob held;      /* the lock holder's answer */
    uint64_t hold;         /* the lock's id at its holder */
    uint64_t absent_since; /* replica/absences.h */
    struct node_id holder;
    struct partition partition;
    struct buffer changes; /* as they are sent to its holder; empty if only a redo record has them */
    struct buffer fetched; /* tree nodes from the lock holder, for a repeated run under the same lock */
    struct key_commit commit;
    struct used_key *used;   /* by the present run (transaction_run.c), or NULL */
    uint32_t renewal_round;  /* the latest that has included it (lock_leases.h) */
    uint32_t holder_attempt; /* the first key of a partition only: the attempt in which `partition_holder` was set */
    struct node_id partition_holder; /* likewise: the holder of the partition's first lock */
    bool is_guess;                   /* only a rehearsal has used it so far */
    bool has_blocked;                /* clients, when it was locked */
    bool awaits_regions;             /* no_op_keys.h */
    bool is_question;                /* `name` is a question to the cluster, as for KEYS, and `held` is its answer */
};

enum transaction_phase {
    PHASE_LOCKING, /* and running */
    PHASE_TRANSFERRING,
    PHASE_COMMITTING,
    PHASE_RESTARTING, /* it unlocks its keys, and may rest */
    PHASE_ENDING,     /* it unlocks its keys */
    PHASE_CONFIRMING, /* it waits for other regions (no_op_keys.h) */
    PHASE_FREEING,    /* it frees its keys, and answers */
};

/* Whether the transaction has keys that a rehearsal has named (transaction_run.h). */
enum transaction_guesses {
    GUESSES_NONE,
    GUESSES_MADE,
    GUESSES_FAILED,    /* they may have caused its failure, so another transaction takes over its request */
    GUESSES_FORBIDDEN, /* it is that other transaction */
};

struct transaction_chance {
    struct wall_time wall; /* the time of its commands; a restart moves it on */
    uint64_t seed;
};

/* The keys that the message names, while some of them have not been added. */
struct declared_keys {
    struct arena arena;
    struct script_message message;
    size_t added;
};

/* See lock_leases.h. */
struct lock_leases {
    struct alarm alarm;     /* continues a round */
    struct instant until;   /* all locks last until then, once the round has ended; 0 before the first round */
    struct list_node *next; /* the key at which the round continues; NULL: all were sent */
    uint32_t round;
    uint32_t awaited; /* answers */
    uint32_t work;    /* since the last look at the deadline */
    uint32_t extended_attempts;
    uint64_t run_ns;              /* that this attempt's script has run */
    struct instant commit_until;  /* 0 unless the commit has more time than the locks */
    struct instant awaited_until; /* by the node that has forwarded a transfer */
    bool is_long;                 /* this attempt has needed more time */
};

/* See snapshots.h. */
enum snapshot_state { SNAPSHOT_NONE, SNAPSHOT_VALID, SNAPSHOT_OUTDATED, SNAPSHOT_NEEDS_LOCKS };

struct snapshot {
    enum snapshot_state state;
    struct instant asked; /* when the reads began that have yet to be validated; 0: there are none */
    uint64_t members;     /* their fingerprint when it began */
    size_t bytes;
};

struct transaction {
    struct list_node all;
    struct origin origin;
    struct operation operation; /* its views point into `bytes` */
    struct blob bytes;
    enum transaction_phase phase;
    struct list keys;
    struct list_node *unasked; /* all keys before this one were asked for since the last restart; NULL: all were */
    struct list questions;     /* struct transaction_key */
    uint64_t number;           /* among this shard's transactions */
    uint64_t work_ns;          /* of all its runs and locks, for its result */
    uint32_t key_count;
    struct declared_keys declared;
    size_t postponed_bytes;      /* for which it has to wait (coordinator/writes/large_writes.h) */
    size_t read_bytes;           /* of the locked keys and of the cluster's answers */
    uint32_t awaited;            /* answers */
    uint32_t attempt;            /* 1 until the first restart */
    uint32_t failed_attempts;    /* that have lost a lock, and did not merely give way */
    struct transaction_run *run; /* or NULL */
    enum transaction_guesses guesses;
    uint32_t rehearsals;      /* in this attempt */
    bool has_waited_in_run;   /* for a lock, so it rehearses to find further keys */
    bool has_missed_own_node; /* so its runs use only the lock holders' trees */
    struct lock_leases leases;
    struct snapshot snapshot;
    struct list_node ready;      /* in transactions.ready, while it waits for its next time slice */
    struct list_node *unlocking; /* RESTARTING, ENDING: the first key that may still be locked */
    struct instant attempt_began;
    uint64_t age;
    struct instant began;
    struct instant until;
    uint64_t flush_words; /* the shard's count of flush messages at the start or the last restart */
    struct alarm alarm;   /* ends a rest, or begins the next round of its transfer */
    bool is_resting;      /* until its alarm */
    bool must_rest;       /* RESTARTING: before it locks again */
    bool is_advancing;    /* further up the stack */
    bool waits_alone;     /* for one key, while it holds no lock */
    bool queue_has_moved; /* in which this attempt has waited for a lock */
    struct transaction_chance chance;
    struct transaction_key *busy; /* another transaction has locked it */
    struct blob reply;
    struct blob published; /* by the run that is being written */
    struct blob events;    /* the keyspace events of that run */
    bool is_asking;        /* answers that come now are looked at when all requests have been sent */
    bool must_restart;     /* a lock has ended */
    bool is_linearizable;  /* one of its keys is */
    bool is_mixed;         /* another key has a different consistency or home, so it must be refused */
    bool meets_switch;     /* a key's keyspace is switching, so keys that seem mixed may not be */
    bool is_in_doubt;
    bool is_forwarded; /* by another node, or one of its group is */
    uint8_t regions;   /* in which it has locked or written keys, as in `struct result` */
    struct key_filter no_ops;
    uint64_t sole_holders;
    struct list_node *unconfirmed; /* the first key that may await other regions, or NULL */
    enum outcome failure;          /* DONE: none */
    enum reason reason;
    struct blob detail;
    struct transaction_commit commit;

    struct transfer *transfer;           /* or NULL; it outlives a restart */
    struct list_node with_transfer;      /* in transactions.with_transfers, while it has one */
    struct transaction_key *destination; /* of the transfer */
    uint32_t transfers;                  /* how many it has begun */
};

/* Whether it commits through the logs, and not with a redo record. The answer is final when all its keys are locked. */
static inline bool transaction_is_logged(const struct transaction *transaction) {
    return transaction->key_count > 0 && !transaction->commit.is_sloppy;
}

/* A transaction that is only a recipe counts as one command on its one key. */
bool transaction_decode_message(const struct operation *operation, struct arena *arena,
                                struct script_message *ret_message);
/* `keys` is the transaction's list of keys or of questions. Returns the one with that name, which is added if it is
 * new. */
struct transaction_key *transaction_keys_add(struct shard *shard, struct transaction *transaction, struct list *keys,
                                             struct view name);
/* Adds up to `count` of the keys that the message names or watches, from the one at `first`. Returns their number. */
size_t transaction_keys_add_declared(struct shard *shard, struct transaction *transaction,
                                     const struct script_message *message, size_t first, size_t count);
/* Frees up to `count` of them, and returns whether that was all. */
bool transaction_keys_free(struct shard *shard, struct list *keys, size_t count);
/* Decodes the lock holder's answer, which was checked when it came. */
struct held_message transaction_key_decode(const struct transaction_key *key, struct arena *arena,
                                           struct object *ret_object);
/* Keeps what was read of a key, or drops it if `bytes` is empty. Past the budget nothing more is kept, and the
 * transaction is refused when its outstanding answers have come. */
void transaction_key_keep_read(struct shard *shard, struct transaction_key *key, struct view bytes);

static inline bool transaction_keys_share_holder(const struct transaction_key *a, const struct transaction_key *b) {
    return a->first_in_partition == b->first_in_partition && node_id_equal(a->holder, b->holder);
}

static inline bool transaction_is_snapshot(const struct transaction *transaction) {
    return transaction->snapshot.state != SNAPSHOT_NONE;
}

/* The transaction goes on after that time. */
void transaction_rest(struct shard *shard, struct transaction *transaction, uint32_t ms);
uint32_t transaction_left_ms(const struct shard *shard, const struct transaction *transaction);
/* A commit with a record cannot be aborted, so its locks must not expire under it. Such a commit begins, and a failed
 * attempt is repeated, only while an eighth of the transaction's time is left. */
bool transaction_has_time_to_commit(const struct shard *shard, const struct transaction *transaction);
/* Keeps the result as the transaction's answer, for when its outstanding answers have come. */
void transaction_take_failure(struct shard *shard, struct transaction *transaction, const struct result *result);

#endif
