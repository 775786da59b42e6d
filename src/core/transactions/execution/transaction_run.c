#include "transactions/execution/transaction_run.h"

#include "base/pacer.h"
#include "consensus/terms.h"
#include "routing/router.h"
#include "replica/collections/collection_parts.h"
#include "shared/shard_state.h"
#include "transactions/lock_leases.h"
#include "transactions/execution/locked_nodes.h"
#include "transactions/execution/runners.h"
#include "transactions/commit/transaction_commit.h"
#include "transactions/execution/drafts.h"
#include "transactions/execution/transfer.h"
#include "transactions/commit/one_round.h"
#include "transactions/execution/own_copies.h"
#include "coordinator/locks/locks.h"
#include "replica/collections/collection_work.h"
#include "replica/replica.h"

enum { POLL_UNITS = 16 * PACE_TREE_NODE, KEPT_NODE_BYTES_MAX = 1024 * 1024 };
enum { REHEARSALS_MAX = 3, REHEARSAL_MS = 20, REHEARSAL_US_PER_KEY = 200 };

/* Everything here lives in the runner's memory. */
struct used_key {
    struct execution_key key;
    struct transaction_run *run;
    struct transaction_key *locked;
    struct part_env trees;
    struct locked_nodes nodes;
    bool has_own_tree; /* and not the lock holder's (own_copies.h) */
    bool is_damaged;
    bool is_missing; /* it is in the run's `missing` list */
    struct used_key *next_missing;
};

struct transaction_run {
    struct shard *shard;
    struct transaction *transaction;
    struct runner *runner;
    struct execution_host host;
    struct script_message message;
    enum run_state state;
    struct used_key *missing;         /* the keys whose nodes must be fetched */
    struct transaction_key *question; /* that must be asked, or NULL */
    size_t node_bytes;
    size_t guessed_bytes;
    uint32_t blind_guesses; /* from the first key on that this shard knows nothing about */
    struct pacer pacer;
    bool has_missed; /* a node, so that some key may have a list of wanted ones */
};

static struct used_key *used_key_of(struct execution_key *key) {
    return CONTAINER_OF(key, struct used_key, key);
}

/* ---- the host, on the runner's stack ---- */

static enum forest_status load_node(void *self, uint64_t generation, struct tree_node_id id, struct view *ret_node) {
    struct used_key *used = self;
    struct arena *arena = workspace_arena(&used->run->runner->execution.workspace);
    ENSURE(generation == used->nodes.part->generation);
    enum forest_status status = locked_nodes_load(used->run->shard, &used->nodes, id, arena, ret_node);
    used->run->has_missed = used->run->has_missed || status == FOREST_WAITING;
    return status;
}

/* A command on very many elements is suspended too. If the run must end, it does so after that command. */
static void poll_within_command(struct pacer *pacer) {
    runner_poll_within_command(CONTAINER_OF(pacer, struct transaction_run, pacer)->runner);
}

static bool was_flushed(struct shard *shard, struct view key, const struct object *object) {
    struct object left;
    return !floor_leaves(shard, key, object, &left) || left.value_count < object->value_count ||
           collections_have_flushed(shard, key, object);
}

static bool is_rehearsal(const struct transaction_run *run) {
    return execution_is_rehearsal(&run->runner->execution);
}

/* The work of a rehearsal is done twice, and inconsistent copies can send a script into an endless loop. */
static bool is_cheap_to_repeat(const struct transaction_run *run) {
    const uint64_t keys = run->runner->execution.run.key_count;
    return run->runner->ran_ns < REHEARSAL_MS * NS_PER_MS + keys * REHEARSAL_US_PER_KEY * NS_PER_US &&
           run->guessed_bytes < run->shard->load.budget.transaction_bytes / 4;
}

/* A script that searches for an existing key would never find it after a blind guess. So a rehearsal makes only a few
 * of those, and many more if the repeated run has needed them all. */
static bool may_rehearse(const struct transaction_run *run) {
    enum { BLIND_GUESSES_FIRST = 32, BLIND_GROWTH_BITS = 5 };
    return run->runner->execution.run.rehearsal != REHEARSAL_UNWANTED &&
           run->transaction->guesses != GUESSES_FORBIDDEN && run->transaction->rehearsals < REHEARSALS_MAX &&
           run->blind_guesses < (uint32_t)BLIND_GUESSES_FIRST << (BLIND_GROWTH_BITS * run->transaction->rehearsals) &&
           is_cheap_to_repeat(run);
}

/* Such a lock is granted within this step, unless the key is busy or on the disk. That costs less than a second run. */
static bool can_lock_at_once(const struct transaction_run *run, const struct transaction_key *key) {
    return !is_rehearsal(run) && !run->transaction->has_waited_in_run && !transaction_is_snapshot(run->transaction) &&
           leader_is_current(run->shard, key->partition);
}

/* Stands for the answer of a lock holder. Its version never leaves the rehearsal. */
static struct held_message guess_lock(struct transaction_run *run, const struct transaction_key *key,
                                      struct object *ret_object) {
    run->runner->execution.run.rehearsal = REHEARSAL_BEGUN;
    run->transaction->guesses = GUESSES_MADE;
    run->guessed_bytes += LOCK_OVERHEAD_BYTES + key->name.size;
    const bool is_known = own_copy_read(run->shard, key->partition, blob_view(&key->name),
                                        &run->runner->execution.memory, &run->guessed_bytes, ret_object);
    run->blind_guesses += !is_known || run->blind_guesses > 0 ? 1 : 0;
    const struct hybrid_time latest = hybrid_time_max(shard_time(run->shard), object_greatest_time(ret_object));
    return (struct held_message){.stamp = {.dot = {run->transaction->chance.seed | 1, 1}, .time = {latest.value + 1}}};
}

static void choose_tree(struct transaction_run *run, struct used_key *used) {
    struct shard *shard = run->shard;
    const struct transaction_key *key = used->locked;
    struct arena *memory = &run->runner->execution.memory;
    struct object *object = &used->key.copy.object;
    const bool is_holder = node_id_equal(key->holder, ring_member(shard->ring, shard->self)->id) &&
                           shard_of_partition(shard, key->partition) == shard->options.shard_index;
    used->has_own_tree =
        key->state != KEY_HELD || (!is_holder && !run->transaction->has_missed_own_node &&
                                   own_copy_lend_tree(shard, key->partition, used->key.key, memory, object));
    used->nodes = (struct locked_nodes){.key = used->key.key,
                                        .partition = key->partition,
                                        .part = object->collection,
                                        .is_local = is_holder || used->has_own_tree};
    run->transaction->commit.profits_from_copies |=
        !is_holder && (key->state != KEY_HELD || (object->collection != NULL && object->collection->generation != 0));
    used->key.has_remote_nodes =
        !used->nodes.is_local && object->collection != NULL && object->collection->generation != 0;
    if (!used->has_own_tree && buffer_size(&key->fetched) > 0) {
        locked_nodes_take(&used->nodes, buffer_view(&key->fetched), memory);
        run->node_bytes += buffer_size(&key->fetched);
    }
}

static struct used_key *use_key(struct transaction_run *run, struct transaction_key *locked) {
    struct shard *shard = run->shard;
    struct execution *execution = &run->runner->execution;
    const struct view name = blob_view(&locked->name);
    struct object object;
    const struct held_message held = locked->state == KEY_HELD
                                         ? transaction_key_decode(locked, &execution->memory, &object)
                                         : guess_lock(run, locked, &object);
    struct used_key *used = ARENA_ARRAY(&execution->memory, struct used_key, 1);
    *used = (struct used_key){
        .key = {.key = name,
                .copy = {.object = object,
                         .stamp = held.stamp,
                         .rule = keyspace_of_key(shard->options.keyspaces, name)->conflict,
                         .trees = &used->trees},
                .absent_since = locked->absent_since,
                .blocked = locked->has_blocked ? BLOCKED_WAITING : BLOCKED_NOBODY,
                .written_bytes = &locked->commit.written_bytes},
        .run = run,
        .locked = locked,
        .trees = {.load = load_node,
                  .self = used,
                  .limits = collections_limits(shard, name),
                  .floor = floor_of_key(&shard->floor, name),
                  .step_bytes = shard->options.tree_step_bytes,
                  .is_linearizable = collections_is_linearizable(shard, name)},
    };
    locked->is_guess = is_rehearsal(run) && (locked->state != KEY_HELD || locked->is_guess);
    choose_tree(run, used);
    execution_add_key(execution, &used->key);
    if (!is_rehearsal(run) && (was_flushed(shard, name, &object) ||
                               (locked->commit.judged_at.ms != 0 && !one_round_use_key(shard, locked, &object)))) {
        run->state = RUN_IS_OUTDATED;
    }
    return used;
}

static struct execution_key *find_key(void *self, struct view name) {
    struct transaction_run *run = self;
    struct transaction_key *key = transaction_keys_add(run->shard, run->transaction, &run->transaction->keys, name);
    if (key->state != KEY_HELD && key->used == NULL && (can_lock_at_once(run, key) || !may_rehearse(run))) {
        return NULL;
    }
    key->used = key->used != NULL ? key->used : use_key(run, key);
    return &key->used->key;
}

static bool find_answer(void *self, struct view name, struct view *ret_answer) {
    struct transaction_run *run = self;
    struct transaction_key *question =
        transaction_keys_add(run->shard, run->transaction, &run->transaction->questions, name);
    *ret_answer = blob_view(&question->held);
    run->question = question->state == KEY_FREE ? question : NULL;
    return question->state == KEY_HELD;
}

static void want_nodes(void *self, struct execution_key *key, uint32_t attempts) {
    struct transaction_run *run = self;
    struct used_key *used = used_key_of(key);
    used->is_damaged |= orset_status(used->trees.failed) != FOREST_WAITING;
    used->trees.failed = NULL;
    if (used->has_own_tree) {
        if (used->is_damaged && replica_role(run->shard, used->locked->partition) == ROLE_HOLDER) {
            collection_work_add(run->shard, used->locked->partition, key->key, WORK_VERIFY);
        }
        run->transaction->has_missed_own_node |= used->locked->state == KEY_HELD;
        run->state = RUN_MUST_REPEAT;
        return;
    }
    used->nodes.attempts = attempts;
    if (!used->is_missing) {
        used->is_missing = true;
        used->next_missing = run->missing;
        run->missing = used;
    }
}

/* A rehearsal waits only for tree nodes, which the repeated run needs too. */
static bool wait_for_answers(void *self) {
    struct transaction_run *run = self;
    return run->state != RUN_MUST_REPEAT && (!is_rehearsal(run) || run->missing != NULL) && runner_suspend(run->runner);
}

static bool poll(void *self, const char **ret_error) {
    struct transaction_run *run = self;
    bool goes_on =
        runner_poll(run->runner) && run->state == RUN_SUSPENDED && (!is_rehearsal(run) || is_cheap_to_repeat(run));
    *ret_error = run->runner->is_abandoned ? NULL : run->runner->error;
    return goes_on;
}

/* Returns false if the run must end. */
static bool prepare_key(struct transaction_run *run, struct used_key *used) {
    const struct execution_key *key = &used->key;
    struct arena *arena = workspace_arena(&run->runner->execution.workspace);
    for (uint32_t attempts = 0;; attempts++) {
        workspace_begin_pacing(&run->runner->execution.workspace, &run->pacer);
        const bool is_prepared =
            transaction_commit_prepare_key(run->shard, used->locked, &key->before.object, &key->copy, arena);
        workspace_end_pacing(&run->runner->execution.workspace);
        if (is_prepared) {
            return runner_poll(run->runner);
        }
        want_nodes(run, &used->key, attempts);
        if (!wait_for_answers(run)) {
            return false;
        }
    }
}

static bool awaits_transfer(const struct transaction_run *run) {
    const struct execution_run *finished = &run->runner->execution.run;
    return finished->transfer.kind != OPERATION_NONE && !finished->job.has_transferred;
}

/* Returns false if the run must end. */
static bool write_transferred(struct transaction_run *run) {
    struct execution *execution = &run->runner->execution;
    const struct operation write = transfer_write(run->transaction->transfer, &execution->memory);
    if (write.kind == OPERATION_NONE) {
        return true;
    }
    execution->events.flags = 0; /* the command has raised its events already */
    run->transaction->destination->commit.staged_tree = operation_staged_tree(&write);
    const struct result result = execution_apply_to_key(execution, &write);
    return result.outcome != OUTCOME_REFUSED || execution_refuse(execution, result.reason, result.detail);
}

static bool prepare_commit(struct transaction_run *run) {
    const struct execution *execution = &run->runner->execution;
    ENSURE(execution->run.temporary_bytes == 0);
    if (execution->run.transfer.kind != OPERATION_NONE && !write_transferred(run)) {
        return false;
    }
    transaction_commit_plan(run->shard, run->transaction);
    for (struct execution_key *key = run->runner->execution.run.first_key; key != NULL; key = key->next) {
        if (*key->written_bytes > 0 && !prepare_key(run, used_key_of(key))) {
            return false;
        }
    }
    return true;
}

static void run_job(void *argument) {
    struct transaction_run *run = argument;
    bool is_done = execution_run_program(&run->runner->execution) == EXECUTION_DONE;
    if (is_rehearsal(run)) {
        run->transaction->rehearsals++;
        run->shard->transactions->rehearsals++;
        run->state = RUN_MUST_REPEAT;
    }
    is_done = is_done && run->state == RUN_SUSPENDED && (awaits_transfer(run) || prepare_commit(run));
    if (run->state == RUN_SUSPENDED) {
        run->state = is_done ? RUN_FINISHED : RUN_REFUSED;
    }
}

/* ---- on the shard's stack ---- */

bool transaction_run_begin(struct shard *shard, struct transaction *transaction) {
    struct runner *runner = runner_take(shard, run_job);
    if (runner == NULL) {
        return false;
    }
    struct execution *execution = &runner->execution;
    struct transaction_run *run = ARENA_ARRAY(&execution->memory, struct transaction_run, 1);
    *run = (struct transaction_run){.shard = shard,
                                    .transaction = transaction,
                                    .runner = runner,
                                    .pacer = {.poll = poll_within_command, .interval = POLL_UNITS},
                                    .host = {find_key, find_answer, want_nodes, wait_for_answers, poll}};
    bool is_valid = transaction_decode_message(&transaction->operation, &execution->memory, &run->message);
    ENSURE(is_valid);
    const struct execution_job job = {.operation = &transaction->operation,
                                      .origin = &transaction->origin,
                                      .message = &run->message,
                                      .wall = transaction->chance.wall,
                                      .seed = transaction->chance.seed,
                                      .has_transferred = transaction->commit.has_transferred,
                                      .pacer = &run->pacer,
                                      .host = &run->host,
                                      .self = run};
    execution_begin(shard, execution, &job);
    runner->argument = run;
    transaction->run = run;
    return true;
}

/* If the nodes do not fit their parents, the transaction restarts, and the lock holder looks for damage. */
static void fetch_nodes(struct shard *shard, struct transaction *transaction, struct used_key *used) {
    struct transaction_key *key = used->locked;
    struct operation operation = locked_nodes_request(shard, &used->nodes, key->holder, used->is_damaged);
    operation.deadline_ms = transaction_left_ms(shard, transaction);
    if (used->is_damaged) {
        transaction->must_restart = true;
    } else {
        key->state = KEY_FETCHING;
        shard->transactions->node_requests++;
        transaction->awaited++;
    }
    router_route(shard, &operation,
                 &(struct origin){.kind = used->is_damaged ? ORIGIN_NOBODY : ORIGIN_MODULE,
                                  .requester = shard->transactions->of_keys,
                                  .token = key->id});
}

static void ask_cluster(struct shard *shard, struct transaction *transaction, struct transaction_key *question) {
    struct operation operation = {.kind = OPERATION_LIST, .value = blob_view(&question->name)};
    (void)execution_question_decode(blob_view(&question->name), &operation);
    operation.deadline_ms = transaction_left_ms(shard, transaction);
    question->state = KEY_ASKED;
    transaction->awaited++;
    router_route(
        shard, &operation,
        &(struct origin){.kind = ORIGIN_MODULE, .requester = shard->transactions->of_keys, .token = question->id});
}

static void send_requests(struct shard *shard, struct transaction_run *run) {
    for (; run->missing != NULL; run->missing = run->missing->next_missing) {
        run->missing->is_missing = false;
        fetch_nodes(shard, run->transaction, run->missing);
    }
    if (run->question != NULL) {
        ask_cluster(shard, run->transaction, run->question);
        run->question = NULL;
    }
}

enum run_state transaction_run_resume(struct shard *shard, struct transaction *transaction, uint64_t slice_end_ns) {
    struct transaction_run *run = transaction->run;
    struct runner *runner = run->runner;
    struct execution *execution = &runner->execution;
    if (runner->state == RUNNER_SUSPENDED) {
        execution->run.read_bytes = transaction->read_bytes + run->node_bytes + run->guessed_bytes;
        const uint64_t run_ns = runner_resume(runner, slice_end_ns);
        transaction->work_ns += run_ns;
        transaction->leases.run_ns += run_ns;
        transaction->leases.work += (uint32_t)(run_ns / WORK_UNIT_NS);
    }
    if (runner->state == RUNNER_SUSPENDED) {
        send_requests(shard, run);
        return RUN_SUSPENDED;
    }
    if (run->state == RUN_MUST_REPEAT) {
        return RUN_MUST_REPEAT;
    }
    if (run->state != RUN_IS_OUTDATED && runner->error != NULL && buffer_size(&execution->refusal) == 0) {
        buffer_append_view(&execution->refusal, view_of_string(runner->error));
        run->state = RUN_REFUSED;
    }
    if (runner->error != NULL) {
        execution->run.reason = runner->reason;
    }
    return run->state;
}

const char *transaction_run_kill_error(const struct transaction *transaction) {
    const struct runner *runner = transaction->run != NULL ? transaction->run->runner : NULL;
    return runner != NULL && runner->reason == REASON_KILLED ? runner->error : NULL;
}

bool transaction_run_awaits_memory(const struct transaction *transaction) {
    return transaction->run->runner->awaits_memory;
}

bool transaction_run_is_rehearsal(const struct transaction *transaction) {
    return transaction->run != NULL && is_rehearsal(transaction->run);
}

const struct execution *transaction_run_execution(const struct transaction *transaction) {
    return &transaction->run->runner->execution;
}

void transaction_run_take_nodes(struct transaction_key *key, struct view answer) {
    struct transaction_run *run = key->used->run;
    locked_nodes_take(&key->used->nodes, answer, &run->runner->execution.memory);
    run->node_bytes += answer.size;
    if (may_rehearse(run) && run->node_bytes <= KEPT_NODE_BYTES_MAX) {
        buffer_append_view(&key->fetched, answer);
    }
}

void transaction_run_end(struct transaction *transaction) {
    struct transaction_run *run = transaction->run;
    if (run == NULL) {
        return;
    }
    struct runner *runner = run->runner;
    runner_abandon(runner);
    for (struct execution_key *key = runner->execution.run.first_key; run->has_missed && key != NULL; key = key->next) {
        locked_nodes_release(&used_key_of(key)->nodes);
    }
    const bool runs_again = run->state == RUN_MUST_REPEAT || awaits_transfer(run);
    for (struct execution_key *key = runner->execution.run.first_key; runs_again && key != NULL; key = key->next) {
        *key->written_bytes = 0;
        buffer_clear(&used_key_of(key)->locked->changes);
        used_key_of(key)->locked->used = NULL;
    }
    transaction->run = NULL;
    runner_give(runner);
}
