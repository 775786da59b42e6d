/* Runs a script (EVAL) or a batch (EXEC) on copies of its keys, each command by the same handler as a client's
 * (front/front.h). The changes stay in the copies, so a run that does not finish has written nothing.
 *
 * A *host* locks and reads the keys, and commits the copies afterwards. A transaction (transaction_run.h) suspends the
 * run whenever it lacks something or has used up its time slice. The coordinator of a single key (script.h) cannot, and
 * interrupts the run instead.
 *
 * Invariant: a run keeps no pointer into the shard's scratch memory or into the store while it calls its host. */
#ifndef GRAMME_CORE_TRANSACTIONS_SCRIPTING_H
#define GRAMME_CORE_TRANSACTIONS_SCRIPTING_H

#include "transactions/run_events.h"
#include "transactions/workspace.h"
#include "wire/script_message.h"

struct front;
struct front_call;
struct scripts;
struct session;
struct shard;

/* A locked key that the run uses. */
struct scripting_key {
    struct view key; /* its stored name */
    struct draft copy;
    const struct view *reserved; /* elements that are on their way elsewhere (item_leases.h) */
    size_t reserved_count;
    uint64_t absent_since;  /* at the lock holder (replica/absences.h) */
    struct buffer *changes; /* gets the operations that change the copy (wire/group_message.h); may be NULL */
    bool has_no_op;         /* coordinator/no_ops.h */
    /* Set by scripting_add_key(): */
    struct draft before;
    size_t changed_bytes; /* of the copy's values, once the run has changed it */
    uint8_t access;       /* of enum key_access_flag */
    struct scripting_key *next;
};

struct scripting_host {
    /* These two return NULL or false if the host does not have it yet. The next `wait` then fetches it. */
    struct scripting_key *(*find_key)(void *self, struct view key);
    bool (*find_answer)(void *self, struct view question, struct view *ret_answer);
    /* `failed` is set in the key's trees. `attempts` counts the earlier misses of the same operation. */
    void (*want_nodes)(void *self, struct scripting_key *key, uint32_t attempts);
    /* Returns false to interrupt the run. */
    bool (*wait)(void *self);
    /* Like the `poll` of a script's world (script/script.h). */
    bool (*poll)(void *self, const char **ret_error);
};

struct scripting_job {
    const struct operation *operation;
    const struct script_message *message;
    struct wall_time wall; /* the time of all its commands */
    uint64_t seed;
    const struct scripting_host *host;
    void *self;
};

enum scripting_end {
    SCRIPTING_DONE,
    SCRIPTING_REFUSED,     /* it has reached a limit, or was killed: see `refusal` */
    SCRIPTING_INTERRUPTED, /* by its host */
};

/* Whether a command that is too large for one step can run in several (transfer.h). Only one that runs alone can, and
 * only in the shard of its client's session. */
enum scripting_steps { STEPS_NEVER, STEPS_ELSEWHERE, STEPS_HERE };

struct scripting_run {
    struct scripting_job job;
    enum scripting_end end;     /* DONE while it goes on */
    enum reason reason;         /* of the refusal; the host sets it for an error of its own */
    enum reason command_reason; /* of the last command's error */
    struct rng rng;
    struct scripting_key *first_key;
    struct scripting_key *last_key;
    size_t key_count;
    size_t read_bytes;     /* of what the host has locked and fetched for it; the host keeps this up to date */
    size_t changed_bytes;  /* of the values of all copies that it has changed */
    size_t logged_bytes;   /* of the operations that changed them */
    size_t idle_lua_bytes; /* before it began */
    size_t operations;     /* on keys */
    bool has_lua;          /* it is a script, or a batch that has reached one */
    const struct front_call *unlocked_call;     /* the present command, until all of its keys were asked for */
    const struct script_message *function_call; /* the FCALL that is running, or NULL */
    struct instant call_began;
    enum scripting_steps steps;
    struct operation
        transfer; /* the write by a recipe that it has left to a transfer; its kind is 0 if there is none */
};

/* What one run at a time needs. All zeros is a valid one that has not run yet. */
struct scripting {
    struct shard *shard;
    struct scripts *scripts;
    struct front *front;     /* runs the commands, */
    struct session *session; /* as this client's */
    struct workspace workspace;
    struct arena memory; /* for the run and its host, until scripting_forget() */
    struct scripting_run run;
    struct buffer reply;
    struct buffer published; /* for scripting_publish() */
    struct buffer refusal;   /* the text of an error */
    struct run_events events;
};

void scripting_release(struct scripting *scripting);

/* Discards the previous run, but not the copies that it has made. */
void scripting_begin(struct shard *shard, struct scripting *scripting, const struct scripting_job *job);
/* The host calls this once for each key, before the run uses it. */
void scripting_add_key(struct scripting *scripting, struct scripting_key *key);
/* An EXEC whose watched key has changed runs nothing, and replies with a null. */
enum scripting_end scripting_run(struct scripting *scripting);
struct result scripting_refusal(const struct scripting *scripting);
/* The memory that counts against `script-memory-limit`. */
size_t scripting_bytes(const struct scripting *scripting);
/* Frees the copies. */
void scripting_forget(struct scripting *scripting);

/* A question to the cluster is the value of an OPERATION_LIST, or else an operation without a deadline that this
 * decodes. */
bool scripting_question_decode(struct view bytes, struct operation *ret_question);
/* Sends the messages of a run whose writes have been committed. */
void scripting_publish(struct shard *shard, struct view published);

#endif
