#include "transactions/execution/single_key.h"

#include "coordinator/quorums/commit.h"
#include "coordinator/writes/large_writes.h"
#include "coordinator/lifecycle.h"
#include "coordinator/quorums/participants.h"
#include "queues/waits.h"
#include "replica/absences.h"
#include "transactions/execution/runners.h"
#include "transactions/transaction_group.h"
#include "transactions/execution/snapshots.h"
#include "transactions/transactions.h"

/* A script that has run this many operations waits for the disk as a transaction, which does not start again. */
enum { REPEATED_OPERATIONS_MAX = 16 };

/* The host of a run on one key (execution.h). */
struct lone_host {
    struct shard *shard;
    struct execution_key key;
    uint64_t until_ns;   /* by core_work_clock() */
    struct view *lacked; /* other keys, in scratch memory */
    size_t lacked_count;
};

static struct execution_key *find_key(void *self, struct view key) {
    struct lone_host *host = self;
    struct arena *scratch = &host->shard->scratch;
    if (view_equal(key, host->key.key)) {
        return &host->key;
    }
    host->lacked = arena_grow(scratch, host->lacked, host->lacked_count, sizeof(*host->lacked));
    host->lacked[host->lacked_count++] = arena_copy(scratch, key);
    return NULL;
}

static bool find_answer(void *self, struct view question, struct view *ret_answer) {
    (void)self;
    (void)question;
    (void)ret_answer;
    return false;
}

/* The batch waits for the disk if `failed` stays set. */
static void want_nodes(void *self, struct execution_key *key, uint32_t attempts) {
    const struct lone_host *host = self;
    (void)attempts;
    if (host->shard->runners->lone.run.operations > REPEATED_OPERATIONS_MAX) {
        key->copy.trees->failed = NULL;
    }
}

static bool cannot_wait(void *self) {
    (void)self;
    return false;
}

static bool has_time(void *self, const char **ret_error) {
    const struct lone_host *host = self;
    (void)ret_error;
    return core_work_clock(host->shard) < host->until_ns;
}

static void restart_as_transaction(struct shard *shard, struct request *request, const struct script_message *message,
                                   const struct lone_host *host) {
    struct operation operation = request->operation;
    struct origin origin = request->origin;
    operation.key = arena_copy(&shard->scratch, operation.key);
    operation.value = arena_copy(&shard->scratch, operation.value);
    operation.deadline_ms = request_left_ms(shard, request, operation.deadline_ms);
    operation.transaction.reads_snapshot = snapshot_is_worth_trying(shard, &operation, message);
    request_leave(shard, request);
    transactions_begin_with(shard, &operation, &origin, host->lacked, host->lacked_count);
}

/* Keeps the reply in the request. Unless the run is DONE, the key's copy is as before. */
static enum execution_end run(struct shard *shard, struct request *request, const struct script_message *message,
                              struct lone_host *host) {
    const struct execution_host functions = {find_key, find_answer, want_nodes, cannot_wait, has_time};
    struct execution *execution = &shard->runners->lone;
    const struct execution_job job = {.operation = &request->operation,
                                      .origin = &request->origin,
                                      .message = message,
                                      .wall = request_wall(shard, request),
                                      .seed = rng_next(&shard->rng),
                                      .host = &functions,
                                      .self = host};
    execution_begin(shard, execution, &job);
    execution_add_key(execution, &host->key);
    host->until_ns = core_work_clock(shard) + 2 * runners_slice_ns(shard);
    enum execution_end end = execution_run_program(execution);
    if (end == EXECUTION_DONE) {
        request_keep(shard, &request->reply.object, buffer_view(&execution->reply));
    } else {
        host->key.copy = host->key.before;
    }
    return end;
}

size_t execution_large_bytes(const struct shard *shard, const struct execution *execution,
                             const struct operation *operation) {
    if (execution->run.postponed_bytes > 0) {
        return execution->run.postponed_bytes;
    }
    /* The members of a group have reserved the memory for their own replies. */
    const bool is_shared = transaction_is_shared(operation);
    size_t bytes = is_shared ? 0 : buffer_size(&execution->reply);
    for (const struct execution_key *key = execution->run.first_key; key != NULL; key = key->next) {
        const size_t value_bytes = key->copy.is_changed ? object_value_bytes(&key->copy.object) : 0;
        bytes += large_writes_is_large(shard, value_bytes) ? value_bytes : 0;
    }
    return bytes > (is_shared ? operation->transaction.group->bytes : operation->value.size) ? bytes : 0;
}

void single_key_end_batch(struct shard *shard) {
    execution_forget(&shard->runners->lone);
}

bool single_key_apply(struct shard *shard, struct request *request, const struct copy *copy, struct draft *draft,
                      struct result *ret_result) {
    struct script_message message;
    *ret_result = (struct result){.outcome = OUTCOME_REFUSED};
    if (!script_message_decode(request->operation.value, &shard->scratch, &message)) {
        ret_result->detail = VIEW("ERR internal error: the script or transaction request is malformed");
        return true;
    }
    const struct execution *execution = &shard->runners->lone;
    struct lone_host host = {.shard = shard, .key = {.key = request->operation.key, .copy = *draft}};
    struct execution_key *key = &host.key;
    key->absent_since = absences_since(shard, key->key);
    key->blocked = waits_has_any(shard, key->key) ? BLOCKED_WAITING : BLOCKED_NOBODY;
    enum execution_end end = run(shard, request, &message, &host);
    bool is_follower = request->state == REQUEST_QUEUED;
    if (end == EXECUTION_INTERRUPTED && !is_follower && draft->trees->failed == NULL) {
        restart_as_transaction(shard, request, &message, &host);
        return false;
    }
    if (end != EXECUTION_DONE) {
        *draft = key->copy; /* the same object as before, but the workspace may have moved it */
        *ret_result = execution_refusal(execution);
        return true;
    }
    if ((key->copy.is_changed && !draft->is_changed && !participants_suffice_to_write(shard, request)) ||
        (key->has_no_op && write_scope_is_unreachable(shard, &request->operation))) {
        if (is_follower) {
            return true; /* it fails when its own turn comes */
        }
        request_fail(shard, request);
        return false;
    }
    const size_t bytes = execution_large_bytes(shard, execution, &request->operation);
    if (execution->run.postponed_bytes > 0 ||
        large_writes_must_wait(shard, &request->operation, &request->origin, bytes)) {
        *draft = key->before;
        if (!is_follower) {
            request_finish_postponed(shard, request, bytes);
        }
        return is_follower;
    }
    /* The batch checks this only for its leader. */
    if (!commit_fits(shard, request, copy, &key->copy.object)) {
        *ret_result = commit_growth_refusal(shard, request);
        return true;
    }
    request_keep(shard, &request->events.records, buffer_view(&execution->events.records));
    *draft = key->copy;
    request->write.has_no_op = key->has_no_op;
    ret_result->outcome = OUTCOME_DONE;
    return true;
}
