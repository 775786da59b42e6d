/* The state of a transaction and of its keys, for the files that run transactions (transactions.h). */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_KEYS_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_KEYS_H

#include "base/blobs.h"
#include "transactions/commit_state.h"
#include "transactions/locked_nodes.h"
#include "transactions/scripting.h"
#include "transactions/transactions.h"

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
    struct blob held; /* the lock holder's answer */
    uint64_t hold;    /* the lock's id at its holder */
    struct node_id holder;
    struct partition partition;
    struct buffer changes;
    struct locked_nodes nodes;
    struct key_commit commit;
    bool takes_away;  /* the first key of a partition only: from any of its keys */
    bool adds;        /* the first key of a partition only: to any of its keys */
    bool is_question; /* `name` is a question to the cluster, as for KEYS, and `held` is its answer */
};

enum transaction_phase {
    PHASE_LOCKING, /* and running */
    PHASE_TRANSFERRING,
    PHASE_COMMITTING,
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
    uint32_t key_count;
    uint32_t key_count_max;
    size_t read_bytes; /* of the locked keys and of the cluster's answers */
    uint32_t awaited;  /* answers */
    uint32_t runs;
    uint64_t age;
    struct instant until;
    struct instant anew;  /* of the last restart */
    uint64_t flush_words; /* the shard's count of flush messages at the start or the last restart */
    struct alarm alarm;   /* ends a rest, or begins the next round of its transfer */
    bool is_resting;
    bool had_conflict; /* with another transaction */
    bool waits_alone;  /* for `busy`, while it holds no lock */
    uint32_t long_runs;
    struct scripting_chance chance; /* of the next run */
    struct transaction_key *busy;   /* another transaction has locked it */
    struct transaction_key *paged;  /* only release 0.2.0 can use it (coordinator/old_formats.h) */
    struct blob reply;
    struct blob published; /* by the run that is being written */
    bool is_asking;        /* answers that come now are looked at when all requests have been sent */
    bool must_restart;     /* a lock has ended */
    bool has_written;
    bool is_in_doubt;
    enum outcome failure; /* DONE: none */
    struct blob detail;
    struct transaction_commit commit;

    struct transfer *transfer;           /* or NULL; it outlives a restart */
    struct list_node with_transfer;      /* in transactions.with_transfers, while it has one */
    struct transaction_key *destination; /* of the transfer */
    uint32_t transfers;                  /* how many it has begun */
};

/* `keys` is the transaction's list of keys or of questions. A name that is there already is not added again. */
void transaction_keys_add(struct shard *shard, struct transaction *transaction, struct list *keys, struct view name);
/* Adds each of the sized names. */
void transaction_keys_add_all(struct shard *shard, struct transaction *transaction, struct list *keys,
                              struct view names);
void transaction_keys_free(struct shard *shard, struct list *keys);
/* Keeps what was read of a key, or drops it if `bytes` is empty. Past the budget nothing more is kept, and the
 * transaction is refused when its outstanding answers have come. */
void transaction_key_keep_read(struct shard *shard, struct transaction_key *key, struct view bytes);

static inline bool transaction_keys_share_holder(const struct transaction_key *a, const struct transaction_key *b) {
    return a->partition.value == b->partition.value && node_id_equal(a->holder, b->holder);
}

uint32_t transaction_left_ms(const struct shard *shard, const struct transaction *transaction);
/* Keeps the result as the transaction's answer, for when its outstanding answers have come. */
void transaction_take_failure(struct shard *shard, struct transaction *transaction, const struct result *result);

#endif
