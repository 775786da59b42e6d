/* Runs a program (core/api.h) on copies of its keys. The changes stay in the copies, so a run that does not finish has
 * written nothing.
 *
 * A *host* locks and reads the keys, and commits the copies afterwards. A transaction (transaction_run.h) suspends the
 * run whenever it lacks something or has used up its time slice. The coordinator of a single key (single_key.h) cannot,
 * and interrupts the run instead.
 *
 * Invariant: a run keeps no pointer into the shard's scratch memory or into the store while it calls its host. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_EXECUTION_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_EXECUTION_H

#include "shared/listeners.h"
#include "transactions/execution/run_events.h"
#include "transactions/execution/workspace.h"
#include "shared/origin.h"

/* The clients that are blocked on a key. Redis would have served them by now if they are SERVED. */
enum blocked_clients { BLOCKED_NOBODY, BLOCKED_WAITING, BLOCKED_SERVED };

/* A key that the run uses. It is locked, unless the run is a rehearsal. */
struct execution_key {
    struct view key; /* its stored name */
    struct draft copy;
    uint64_t absent_since; /* at the lock holder (replica/absences.h) */
    size_t *written_bytes; /* counts the operations that change the copy; may be NULL */
    bool has_no_op;        /* coordinator/regions/no_ops.h */
    bool has_remote_nodes; /* locked_nodes.h */
    enum blocked_clients blocked;
    /* Set by execution_add_key(): */
    struct draft before;
    size_t changed_bytes; /* of the copy's values, once the run has changed it */
    struct view encoded; /* the copy as a read has returned it, or empty. A command may name a large value many times */
    uint8_t access;      /* of enum key_access_flag */
    struct temporary *temporary; /* temporaries.h; usually NULL */
    struct execution_key *next;
};

struct execution_host {
    /* These two return NULL or false if the host does not have it yet. The next `wait` then fetches it. */
    struct execution_key *(*find_key)(void *self, struct view key);
    bool (*find_answer)(void *self, struct view question, struct view *ret_answer);
    /* `failed` is set in the key's trees. `attempts` counts the earlier misses of the same operation. */
    void (*want_nodes)(void *self, struct execution_key *key, uint32_t attempts);
    /* Returns false to interrupt the run. */
    bool (*wait)(void *self);
    /* May suspend the run. Returns false if the run must end: with the error, or silently if that stays NULL. */
    bool (*poll)(void *self, const char **ret_error);
};

struct execution_job {
    const struct operation *operation;
    const struct origin *origin;
    const struct script_message *message;
    struct wall_time wall; /* the time of all its commands */
    uint64_t seed;
    bool has_transferred; /* the transfer that an earlier run asked for has finished under the same locks */
    struct pacer *pacer;  /* suspends a command on very many elements; NULL: such a command interrupts the run */
    const struct execution_host *host;
    void *self;
};

enum execution_end {
    EXECUTION_DONE,
    EXECUTION_REFUSED,     /* it has reached a limit, or was killed: see `refusal` */
    EXECUTION_INTERRUPTED, /* by its host */
};

/* Whether a command that is too large for one step can run in several (transfer.h). Only one that runs alone can, and
 * only in the shard of its client's session. */
enum execution_steps { STEPS_NEVER, STEPS_ELSEWHERE, STEPS_HERE };

enum execution_rehearsal { REHEARSAL_UNWANTED, REHEARSAL_ALLOWED, REHEARSAL_BEGUN /* by the host */ };

struct execution_run {
    struct execution_job job;
    enum execution_end end; /* DONE while it goes on */
    enum reason reason;     /* of the refusal; the host sets it for an error of its own */
    struct rng rng;
    struct execution_key *first_key;
    struct execution_key *last_key;
    size_t key_count;
    size_t read_bytes;    /* of what the host has locked and fetched for it; the host keeps this up to date */
    size_t changed_bytes; /* of the values of all copies that it has changed */
    size_t written_bytes; /* of the operations that changed them, as an estimate of their deltas */
    size_t temporary_bytes;
    size_t postponed_bytes;        /* that execution_reserve() did not get */
    size_t operations;             /* on keys */
    size_t locking_operations;     /* see execution_locking_operations() */
    bool may_serve_blocked;        /* a key has got elements for them since execution_serve_blocked() */
    const struct program *program; /* NULL until it has started, and for a transaction without one */
    void *state;
    enum execution_steps steps;
    enum execution_rehearsal rehearsal;
    struct operation transfer; /* the write by a recipe that it has left to a transfer; or OPERATION_NONE */
};

/* What one run at a time needs. All zeros is a valid one that has not run yet. */
struct execution {
    struct shard *shard;
    void *states[FRONT_ENDS_MAX]; /* of the programs that have run here, by their place in `struct runners` */
    struct workspace workspace;
    struct arena memory; /* for the run and its host, until execution_forget() */
    struct execution_run run;
    struct buffer reply;
    struct buffer published; /* a series of messages (wire/events/publish_message.h) */
    struct buffer refusal;   /* the text of an error */
    struct run_events events;
};

void execution_release(struct execution *execution);

/* Discards the previous run, but not the copies that it has made. */
void execution_begin(struct shard *shard, struct execution *execution, const struct execution_job *job);
/* The host calls this once for each key, before the run uses it. */
void execution_add_key(struct execution *execution, struct execution_key *key);
enum execution_end execution_run_program(struct execution *execution);
struct result execution_refusal(const struct execution *execution);
/* The memory that counts against `script-memory-limit`. */
size_t execution_bytes(const struct execution *execution);
/* The memory that the programs keep between runs. */
size_t execution_idle_bytes(const struct execution *execution);
/* Frees the copies. */
void execution_forget(struct execution *execution);

/* ---- for the parts of a run: recipes.c, temporaries.c, watches.c and transaction_group.c ---- */

/* Runs the program that the message names. The run's reply must be empty. */
void execution_call_program(struct execution *execution, const struct operation *operation,
                            const struct script_message *message);
/* NULL if the key is not locked yet. The next wait then locks it. */
struct execution_key *execution_find_key(struct execution *execution, struct view name);
/* Returns whether all of them are locked already. */
bool execution_find_keys(struct execution *execution, const struct view *names, size_t count);
/* Waits until the key is locked. NULL if the run has ended. */
struct execution_key *execution_lock_key(struct execution *execution, struct view name);
/* Waits until the host has what the run has asked for. Returns false if the run has ended. */
bool execution_wait(struct execution *execution);
struct apply_env execution_env(struct execution *execution, const struct execution_key *key, struct rng *rng);
struct result execution_apply_to_key(struct execution *execution, const struct operation *operation);
/* The result of an operation of a run that has ended. Nobody sees it. */
struct result execution_abandoned(void);

/* ---- for the host ---- */

/* What the message's program predicts. */
bool execution_expects_only_reads(const struct shard *shard, const struct script_message *message);

/* A question to the cluster is the value of an OPERATION_LIST, or else an operation without a deadline that this
 * decodes. */
bool execution_question_decode(struct view bytes, struct operation *ret_question);

#endif
