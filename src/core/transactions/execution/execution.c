#include "transactions/execution/execution.h"

#include "consensus/expiry_time.h"
#include "coordinator/reads/long_reads.h"
#include "coordinator/regions/no_ops.h"
#include "queues/woken_clients.h"
#include "replica/key_version.h"
#include "shared/shard_state.h"
#include "transactions/execution/recipes.h"
#include "transactions/execution/runners.h"
#include "transactions/execution/temporaries.h"
#include "transactions/execution/drafts.h"
#include "transactions/transaction_group.h"
#include "wire/limit_errors.h"
#include "coordinator/writes/large_writes.h"

enum { KEPT_BUFFER_BYTES = 64 * 1024, WRITE_OVERHEAD_BYTES = 16 };

/* ---- ending early ---- */

bool execution_goes_on(const struct execution *execution) {
    return execution->run.end == EXECUTION_DONE;
}

bool execution_refuse(struct execution *execution, enum reason reason, struct view error) {
    if (execution_goes_on(execution)) {
        execution->run.end = EXECUTION_REFUSED;
        execution->run.reason = reason;
        buffer_append_view(&execution->refusal, error);
    }
    return false;
}

bool execution_interrupt(struct execution *execution) {
    execution->run.end = execution_goes_on(execution) ? EXECUTION_INTERRUPTED : execution->run.end;
    return false;
}

struct result execution_abandoned(void) {
    return (struct result){.outcome = OUTCOME_REFUSED, .detail = VIEW("ERR the script has been stopped")};
}

struct result execution_refusal(const struct execution *execution) {
    return result_refused(execution->run.reason, buffer_view(&execution->refusal));
}

size_t execution_bytes(const struct execution *execution) {
    const struct execution_run *run = &execution->run;
    const bool asks_program = run->program != NULL && run->program->running_bytes != NULL;
    return run->read_bytes + run->changed_bytes + run->written_bytes + run->temporary_bytes +
           buffer_size(&execution->published) + buffer_size(&execution->events.records) +
           (asks_program ? run->program->running_bytes(run->state) : 0);
}

size_t execution_free_bytes(const struct execution *execution) {
    const size_t bytes_max = execution->shard->load.budget.transaction_bytes;
    const size_t bytes = execution_bytes(execution);
    return bytes < bytes_max ? bytes_max - bytes : 0;
}

bool execution_reserve(struct execution *execution, size_t bytes) {
    struct execution_run *run = &execution->run;
    const struct operation *operation = run->job.operation;
    const struct origin *origin =
        transaction_is_shared(operation) ? &operation->transaction.group->running->origin : run->job.origin;
    if (large_writes_must_wait(execution->shard, operation, origin, bytes)) {
        run->postponed_bytes = bytes;
    }
    return run->postponed_bytes == 0;
}

static bool fits_memory(const struct execution *execution) {
    return execution_bytes(execution) <= execution->shard->load.budget.transaction_bytes;
}

static bool check_memory(struct execution *execution) {
    return fits_memory(execution) || execution_refuse(execution, REASON_LIMIT, VIEW(LIMIT_ERROR_TRANSACTION_MEMORY));
}

bool execution_yield(struct execution *execution) {
    const struct execution_job *job = &execution->run.job;
    const char *error = NULL;
    if (!execution_goes_on(execution) || job->host->poll(job->self, &error)) {
        return execution_goes_on(execution);
    }
    return error != NULL ? execution_refuse(execution, REASON_NONE, view_of_string(error))
                         : execution_interrupt(execution);
}

bool execution_check(struct execution *execution, const char **ret_error) {
    const struct execution_job *job = &execution->run.job;
    if (!job->host->poll(job->self, ret_error)) {
        return false;
    }
    if (!fits_memory(execution)) {
        *ret_error = LIMIT_ERROR_TRANSACTION_MEMORY;
    }
    return *ret_error == NULL;
}

bool execution_wait(struct execution *execution) {
    const struct execution_job *job = &execution->run.job;
    return execution_goes_on(execution) && (job->host->wait(job->self) || execution_interrupt(execution)) &&
           check_memory(execution);
}

/* ---- keys ---- */

void execution_add_key(struct execution *execution, struct execution_key *key) {
    struct execution_run *run = &execution->run;
    key->before = key->copy;
    key->changed_bytes = 0;
    key->access = 0;
    key->encoded = (struct view){0};
    key->temporary = NULL;
    key->next = NULL;
    *(run->last_key != NULL ? &run->last_key->next : &run->first_key) = key;
    run->last_key = key;
    run->key_count++;
}

struct execution_key *execution_find_key(struct execution *execution, struct view name) {
    return execution->run.job.host->find_key(execution->run.job.self, name);
}

bool execution_find_keys(struct execution *execution, const struct view *names, size_t count) {
    bool has_all = true;
    for (size_t i = 0; i < count && execution_yield(execution); i++) {
        has_all = execution_find_key(execution, names[i]) != NULL && has_all;
    }
    return has_all;
}

struct execution_key *execution_lock_key(struct execution *execution, struct view name) {
    struct execution_key *key = execution_goes_on(execution) ? execution_find_key(execution, name) : NULL;
    const struct program *program = execution->run.program;
    if (key == NULL && program != NULL && program->before_locking != NULL) {
        program->before_locking(execution->run.state);
    }
    while (key == NULL && execution_wait(execution)) {
        key = execution_find_key(execution, name);
    }
    return key;
}

/* ---- operations ---- */

struct apply_env execution_env(struct execution *execution, const struct execution_key *key, struct rng *rng) {
    struct shard *shard = execution->shard;
    return (struct apply_env){
        .now = execution->run.job.wall,
        .arena = workspace_arena(&execution->workspace),
        .blobs = &shard->blobs,
        .rng = rng,
        .reply_bytes_max = shard->load.budget.reply_bytes,
        .read_bytes_max = shard->load.budget.command_bytes,
        .trees = key->copy.trees,
        .whole_bytes_max = shard->load.budget.reply_bytes,
    };
}

static void record_change(struct execution_run *run, struct execution_key *key, const struct operation *operation) {
    run->changed_bytes -= key->changed_bytes;
    const struct collection_part *part = key->copy.object.collection;
    key->changed_bytes = object_value_bytes(&key->copy.object) + (part != NULL ? part_changed_bytes(part) : 0);
    run->changed_bytes += key->changed_bytes;
    if (key->written_bytes != NULL) {
        *key->written_bytes += WRITE_OVERHEAD_BYTES + operation->value.size;
        run->written_bytes += WRITE_OVERHEAD_BYTES + operation->value.size;
    }
}

/* Only the removal of a whole stream counts, because scripts trim a stream with every entry that they add. */
static void check_blocked(struct execution *execution, const struct execution_key *key,
                          const struct operation *operation, bool has_added) {
    const struct collection_part *part = key->copy.object.collection;
    const bool keeps_stream = operation->kind == OPERATION_UPDATE && part != NULL && part->kind == VALUE_ENTRY;
    execution->run.may_serve_blocked |= has_added;
    const bool matters = (key->copy.is_changed && !keeps_stream) || woken_clients_are_alone(execution->shard);
    if (key->blocked == BLOCKED_SERVED && matters && woken_clients_precede(execution->shard, operation)) {
        (void)execution_refuse(execution, REASON_LIMIT, VIEW("ERR blocked clients must be served first"));
    }
}

void execution_serve_blocked(struct execution *execution) {
    for (struct execution_key *key = execution->run.may_serve_blocked ? execution->run.first_key : NULL; key != NULL;
         key = key->next) {
        key->blocked = key->blocked == BLOCKED_WAITING && key->copy.arrivals > 0 ? BLOCKED_SERVED : key->blocked;
    }
    execution->run.may_serve_blocked = false;
}

static struct result apply_paced(struct execution *execution, struct draft *copy, const struct operation *operation,
                                 struct apply_env *env) {
    struct pacer *pacer = execution->run.job.pacer;
    bool is_long = false;
    env->short_reads_max = pacer == NULL ? long_reads_short_max(execution->shard, operation) : 0;
    env->is_long = &is_long;
    workspace_begin_pacing(&execution->workspace, pacer);
    const struct result result = draft_apply(copy, operation, env);
    workspace_end_pacing(&execution->workspace);
    env->is_long = NULL;
    if (is_long) {
        (void)execution_interrupt(execution);
        return execution_abandoned();
    }
    return result;
}

/* Each operation has random numbers of its own, so that those that changed something can be done again alone. */
static struct result apply_to_copy(struct execution *execution, struct execution_key *key,
                                   const struct operation *operation, uint64_t seed) {
    struct rng rng;
    rng_init(&rng, seed);
    struct key_events events = {0};
    struct apply_env env = execution_env(execution, key, &rng);
    env.events = execution->events.flags != 0 ? &events : NULL;
    env.elements = temporary_source(key);
    const bool reads_object = operation->kind == OPERATION_READ && operation->value.size == 0;
    env.encoded = reads_object ? key->encoded : (struct view){0};
    const struct dot dot = key->copy.stamp.dot;
    const uint32_t arrivals = key->copy.arrivals;
    bool was_changed = key->copy.is_changed;
    key->copy.is_changed = false;
    struct result result = apply_paced(execution, &key->copy, operation, &env);
    key->encoded = reads_object && result.outcome == OUTCOME_DONE ? result.object : (struct view){0};
    key->access |= key->copy.is_changed ? ACCESS_WRITTEN : operation_is_read(operation) ? ACCESS_READ : 0;
    if (events.count > 0 && result.outcome != OUTCOME_REFUSED && key->copy.trees->failed == NULL) {
        run_events_add(&execution->events, operation->event, &events, key->key);
    }
    if (key->blocked != BLOCKED_NOBODY) {
        check_blocked(execution, key, operation, key->copy.arrivals > arrivals);
    }
    if (key->copy.is_changed) {
        record_change(&execution->run, key, operation);
    } else if (key->copy.trees->failed == NULL &&
               operation_was_no_op(execution->shard, operation, &key->before.object, &result)) {
        key->has_no_op = true;
    }
    if (key->copy.is_changed && operation->kind == OPERATION_INCREMENT && shard_traces_keys(execution->shard) &&
        !execution_is_rehearsal(execution)) {
        shard_trace(
            execution->shard,
            &(struct trace_record){.kind = TRACE_DRAFTED, .key = key->key, .dot = dot, .object = &key->copy.object});
    }
    key->copy.is_changed = key->copy.is_changed || was_changed;
    return result;
}

/* An operation that misses a tree node changes nothing, and is applied again when the node has arrived. */
struct result execution_apply_to_key(struct execution *execution, const struct operation *operation) {
    const struct execution_job *job = &execution->run.job;
    struct execution_key *key = execution_lock_key(execution, operation->key);
    uint64_t seed = rng_next(&execution->run.rng);
    if (key != NULL && key->temporary != NULL) {
        temporary_prepare_for(execution, key, operation);
        key = execution_goes_on(execution) ? key : NULL;
    }
    for (uint32_t attempts = 0; key != NULL; attempts++) {
        struct result result = apply_to_copy(execution, key, operation, seed);
        if (key->copy.trees->failed == NULL) {
            return result;
        }
        job->host->want_nodes(job->self, key, attempts);
        key = execution_wait(execution) ? key : NULL;
    }
    return execution_abandoned();
}

/* ---- questions to the cluster ---- */

enum { QUESTION_MARK = 0xff /* no OPERATION_LIST begins so (wire/operations/listing_message.h) */ };

bool execution_question_decode(struct view bytes, struct operation *ret_question) {
    struct reader reader = reader_of(bytes);
    return read_u8(&reader) == QUESTION_MARK && operation_decode(&reader, ret_question);
}

static struct result ask(struct execution *execution, struct view question) {
    const struct execution_job *job = &execution->run.job;
    struct view answer;
    while (!job->host->find_answer(job->self, question, &answer)) {
        if (!execution_wait(execution)) {
            return execution_abandoned();
        }
    }
    return (struct result){.outcome = OUTCOME_DONE, .object = answer};
}

static struct result ask_thread(struct execution *execution, const struct operation *operation) {
    struct operation timeless = *operation;
    struct buffer question = {0};
    timeless.deadline_ms = 0;
    timeless.stamp_ms = 0;
    write_u8(&question, QUESTION_MARK);
    operation_encode(&question, &timeless);
    struct result result = ask(execution, buffer_view(&question));
    buffer_release(&question);
    return result;
}

/* The question leaves out the payloads, so that it is asked only once for each channel. */
static struct result publish(struct execution *execution, const struct operation *operation) {
    struct buffer channels = {0};
    struct message_publish message;
    for (struct reader reader = reader_of(operation->value); published_read(&reader, &message);) {
        message.payload = (struct view){0};
        published_add(&channels, &message);
    }
    buffer_append_view(&execution->published, operation->value);
    const struct result result = ask_thread(execution, &(struct operation){.kind = OPERATION_PUBLISH,
                                                                           .publish.mode = PUBLISH_COUNTED,
                                                                           .value = buffer_view(&channels)});
    buffer_release(&channels);
    return result;
}

/* ---- what a program calls ---- */

struct result execution_apply(struct execution *execution, const struct operation *operation) {
    enum { OPERATIONS_PER_POLL = 16 }; /* for a command on very many keys */
    if (++execution->run.operations % OPERATIONS_PER_POLL == 0 ? !execution_yield(execution)
                                                               : !execution_goes_on(execution)) {
        return execution_abandoned();
    }
    execution->run.locking_operations += operation_is_read(operation) ? 0 : 1;
    if (execution->run.locking_operations > 0 && execution->run.job.operation->transaction.reads_snapshot) {
        (void)execution_interrupt(execution);
        return execution_abandoned();
    }
    if (operation->kind == OPERATION_LIST) {
        return ask(execution, operation->value);
    }
    if (operation->kind == OPERATION_PUBLISH) {
        return publish(execution, operation);
    }
    if (operation->kind == OPERATION_THREAD) {
        return ask_thread(execution, operation);
    }
    return operation_is(operation, TRAIT_RECIPE) ? execution_run_recipe(execution, operation)
                                                 : execution_apply_to_key(execution, operation);
}

size_t execution_locking_operations(const struct execution *execution) {
    return execution->run.locking_operations;
}

void execution_expect(struct execution *execution, const struct view *keys, size_t count) {
    (void)execution_find_keys(execution, keys, count);
}

void execution_allow_rehearsal(struct execution *execution) {
    execution->run.rehearsal = execution_is_rehearsal(execution) ? REHEARSAL_BEGUN : REHEARSAL_ALLOWED;
}

bool execution_is_rehearsal(const struct execution *execution) {
    return execution->run.rehearsal == REHEARSAL_BEGUN;
}

void execution_allow_transfer(struct execution *execution) {
    execution->run.steps = execution->run.job.operation->transaction.in_steps ? STEPS_HERE : STEPS_ELSEWHERE;
}

struct arena *execution_arena(struct execution *execution) {
    return workspace_arena(&execution->workspace);
}

static void collect_garbage(struct execution *execution) {
    for (struct execution_key *key = execution->run.first_key; key != NULL; key = key->next) {
        key->encoded = (struct view){0};
        if (key->before.is_changed) { /* by a script that ran before, on the same copy */
            workspace_keep(&execution->workspace, &key->before);
        }
        if (key->copy.is_changed) {
            workspace_keep(&execution->workspace, &key->copy);
        }
        (void)execution_yield(execution);
    }
    workspace_collect(&execution->workspace);
}

bool execution_begin_command(struct execution *execution) {
    if (!execution_yield(execution)) {
        return false;
    }
    if (workspace_is_full(&execution->workspace)) {
        collect_garbage(execution);
    }
    run_events_begin_command(&execution->events);
    return execution_goes_on(execution);
}

bool execution_end_command(struct execution *execution, bool keeps_events) {
    if (!keeps_events) {
        run_events_drop_command(&execution->events);
    }
    return execution_goes_on(execution) && check_memory(execution);
}

/* ---- client-side caching ---- */

static bool is_tracked(const struct execution *execution) {
    const struct operation *operation = execution->run.job.operation;
    return operation->client != 0 && operation->kind == OPERATION_PROGRAM;
}

void execution_depend_on_named_keys(struct execution *execution) {
    const struct script_message *message = execution->run.job.message;
    struct execution_key *key = is_tracked(execution) ? execution->run.first_key : NULL;
    while (key != NULL && (key->access & ACCESS_READ) == 0) {
        key = key->next;
    }
    for (size_t i = 0; key != NULL && i < message->key_count && execution_yield(execution); i++) {
        const struct view name = database_stored(message->database, message->keys[i], &execution->memory);
        if (name.size > LIMIT_KEY_BYTES) {
            continue;
        }
        key = execution_lock_key(execution, name);
        if (key != NULL && key->access == 0) {
            key->access = ACCESS_READ;
        }
    }
}

static void prepend_accesses(struct execution *execution) {
    struct buffer accesses = {0};
    for (struct execution_key *key = execution->run.first_key; key != NULL && execution_yield(execution);
         key = key->next) {
        struct key_access access = {.flags = key->access | ACCESS_UNCACHEABLE};
        if (key->access == ACCESS_READ && !key->copy.is_changed) {
            access = key_access_of(&key->copy.object, key->copy.trees->floor, execution->run.job.wall,
                                   &execution->shard->scratch);
        }
        access.key = key->key;
        key_access_encode(&accesses, &access);
    }
    /* Without them, the client's whole cache is flushed. */
    if (buffer_size(&accesses) + buffer_size(&execution->reply) <= execution->shard->load.budget.reply_bytes) {
        key_accesses_prepend(&execution->reply, buffer_view(&accesses));
    }
    buffer_release(&accesses);
}

/* ---- one run ---- */

static void clear(struct buffer *buffer) {
    buffer_clear(buffer);
    buffer_shrink(buffer, KEPT_BUFFER_BYTES);
}

void execution_begin(struct shard *shard, struct execution *execution, const struct execution_job *job) {
    execution->shard = shard;
    execution->run = (struct execution_run){.job = *job};
    rng_init(&execution->run.rng, job->seed);
    buffer_clear(&execution->reply);
    buffer_clear(&execution->published);
    buffer_clear(&execution->refusal);
    run_events_begin(&execution->events, shard->notify_flags);
}

/* A transaction that is only a recipe needs no program. */
static void run_lone_operation(struct execution *execution) {
    execution_allow_transfer(execution);
    struct result result = execution_apply(execution, execution->run.job.operation);
    buffer_append_view(&execution->reply, result.object);
    (void)(result.outcome == OUTCOME_DONE ? check_memory(execution)
                                          : execution_refuse(execution, result.reason, result.detail));
}

/* Returns `program_count` if the program is unknown. */
static uint32_t slot_of_program(const struct runners *runners, const struct script_message *message) {
    uint32_t slot = 0;
    while (slot < runners->program_count && (runners->programs[slot]->numbers >> message->kind & 1) == 0) {
        slot++;
    }
    return slot;
}

bool execution_expects_only_reads(const struct shard *shard, const struct script_message *message) {
    const uint32_t slot = slot_of_program(shard->runners, message);
    const struct program *program = slot < shard->runners->program_count ? shard->runners->programs[slot] : NULL;
    return program != NULL && program->expects_only_reads != NULL &&
           program->expects_only_reads(program->self, message);
}

void execution_call_program(struct execution *execution, const struct operation *operation,
                            const struct script_message *message) {
    const struct runners *runners = execution->shard->runners;
    struct execution_run *run = &execution->run;
    const uint32_t slot = slot_of_program(runners, message);
    if (slot == runners->program_count) {
        (void)execution_refuse(
            execution, REASON_NONE,
            VIEW("ERR the key's coordinator does not know this kind of transaction: upgrade all nodes first"));
        return;
    }
    const struct program *program = runners->programs[slot];
    if (execution->states[slot] == NULL) {
        execution->states[slot] = program->new_state != NULL ? program->new_state(program->self) : program->self;
    }
    run->program = program;
    run->state = execution->states[slot];
    program->run(run->state, &(struct program_call){.execution = execution,
                                                    .shard = execution->shard,
                                                    .operation = operation,
                                                    .message = message,
                                                    .wall = run->job.wall,
                                                    .machine_wall = execution->shard->machine_wall,
                                                    .plausible_wall = expiry_time_plausible_clock(execution->shard),
                                                    .rng = &run->rng,
                                                    .memory = &execution->memory,
                                                    .reply = &execution->reply});
    temporaries_finish(execution);
}

enum execution_end execution_run_program(struct execution *execution) {
    ENSURE(execution_goes_on(execution) && execution->run.program == NULL);
    const struct execution_job *job = &execution->run.job;
    if (job->operation->kind != OPERATION_PROGRAM) {
        run_lone_operation(execution);
    } else if (transaction_is_shared(job->operation)) {
        group_run_members(execution, job->operation->transaction.group);
    } else {
        execution_call_program(execution, job->operation, job->message);
    }
    if (buffer_size(&execution->reply) > execution->shard->load.budget.reply_bytes) {
        (void)execution_refuse(execution, REASON_LIMIT, VIEW(LIMIT_ERROR_REPLY));
    }
    if (execution_goes_on(execution) && is_tracked(execution) && execution->run.transfer.kind == OPERATION_NONE) {
        prepend_accesses(execution);
    }
    return execution->run.end;
}

void execution_forget(struct execution *execution) {
    clear(&execution->reply);
    clear(&execution->published);
    clear(&execution->events.records);
    arena_reset(&execution->memory);
    workspace_clear(&execution->workspace);
}

size_t execution_idle_bytes(const struct execution *execution) {
    size_t bytes = 0;
    for (uint32_t slot = 0; slot < FRONT_ENDS_MAX; slot++) {
        const struct program *program =
            execution->states[slot] != NULL ? execution->shard->runners->programs[slot] : NULL;
        bytes += program != NULL && program->idle_bytes != NULL ? program->idle_bytes(execution->states[slot]) : 0;
    }
    return bytes;
}

void execution_release(struct execution *execution) {
    for (uint32_t slot = 0; slot < FRONT_ENDS_MAX; slot++) {
        const struct program *program =
            execution->states[slot] != NULL ? execution->shard->runners->programs[slot] : NULL;
        if (program != NULL && program->free_state != NULL) {
            program->free_state(execution->states[slot]);
        }
    }
    buffer_release(&execution->reply);
    buffer_release(&execution->published);
    buffer_release(&execution->events.records);
    buffer_release(&execution->refusal);
    arena_release(&execution->memory);
    workspace_release(&execution->workspace);
}
