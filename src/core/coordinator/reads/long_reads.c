#include "coordinator/reads/long_reads.h"

#include "links/lane.h"
#include "links/progress.h"
#include "replica/collections/long_tasks.h"
#include "wire/operations/abandoned_message.h"
#include "wire/operations/operation_cost.h"

enum {
    VERY_LONG_FACTOR = 8, /* times the budget of a step */
    WITHOUT_PERMIT_DIVISOR = 4,
    NOTICES_PER_DEADLINE = 4,
};

struct reading {
    struct request *request;
    long_read_handler *finish;
    struct operation operation;
    struct wall_time now;
    uint64_t seed;
    struct instant began;
    struct result result;
};

static uint32_t step_elements(const struct shard *shard) {
    return (shard->options.long_write_elements + 1) / 2;
}

/* A table's pages are limited to 1 MiB, so running them twice would cost more than it saves. A long write delays the
 * other writes of its key, so a write gets a larger budget than a read. */
uint32_t long_reads_short_max(const struct shard *shard, const struct operation *operation) {
    enum { WRITE_FACTOR = 4, WRITE_ELEMENTS_MIN = 16 };
    if ((operation->kind != OPERATION_QUERY && operation->kind != OPERATION_UPDATE) || operation->context.size > 0 ||
        key_is_internal(operation->key)) {
        return 0;
    }
    return operation->kind == OPERATION_QUERY ? step_elements(shard)
                                              : WRITE_ELEMENTS_MIN + WRITE_FACTOR * step_elements(shard);
}

/* Only one task of a node at a time may use a command's whole limit. */
static size_t bytes_without_permit(const struct shard *shard) {
    const struct budget *budget = &shard->load.budget;
    return budget->shared == NULL || shard->options.shard_count == 1
               ? budget->command_bytes
               : budget->command_bytes / WITHOUT_PERMIT_DIVISOR / shard->options.shard_count;
}

/* ---- in the task ---- */

static void evaluate(struct long_task *task, size_t read_bytes_max) {
    struct reading *reading = task->data;
    struct effect effect;
    struct rng rng;
    rng_init(&rng, reading->seed);
    const struct apply_env env = {
        .now = reading->now,
        .arena = &task->work,
        .rng = &rng,
        .reply = &task->reply,
        .reply_bytes_max = task->shard->load.budget.reply_bytes,
        .read_bytes_max = read_bytes_max,
        .short_reads_max = task->queue == LONG_READS ? VERY_LONG_FACTOR * step_elements(task->shard) : 0,
        .trees = &task->trees,
    };
    const struct result result = apply_evaluate(&task->object, &reading->operation, &env, &effect);
    ENSURE(effect.kind == EFFECT_NONE);
    ENSURE(result.outcome == OUTCOME_DONE || task->trees.failed != NULL);
    reading->result.reason = result.reason;
    task->queue = effect.is_long ? VERY_LONG_READS : task->queue;
}

static void run_command(struct long_task *task) {
    const struct reading *reading = task->data;
    const size_t whole_bytes = task->shard->load.budget.command_bytes;
    evaluate(task, bytes_without_permit(task->shard));
    if (reading->result.reason == REASON_DECODE_LIMIT && bytes_without_permit(task->shard) < whole_bytes) {
        arena_reset(&task->work);
        long_task_take_permit(task);
        evaluate(task, whole_bytes);
    }
}

/* ---- the request ---- */

/* A damaged or unreadable node is left to a run in one step, which repairs or reports it in the key's current tree. */
static void on_end(struct long_task *task) {
    struct shard *shard = task->shard;
    struct reading *reading = task->data;
    struct request *request = reading->request;
    ENSURE(request->state == REQUEST_COMPUTING && request->read.task == task);
    request->read.task = NULL;
    request->work_us += reported_work_us(task->work_ns);
    request_set_deadline(shard, request, request->operation.deadline_ms, 0);
    if (long_task_lost_snapshot(task) || task->trees.failed != NULL) {
        request->read.failed_tasks =
            (uint8_t)(long_task_lost_snapshot(task) ? request->read.failed_tasks + 1 : LONG_READ_TASKS_MAX);
        request->state = REQUEST_QUEUED;
        progress_report(shard, &request->origin, PROGRESS_WORK, 0);
        reading->finish(shard, request, NULL);
        return;
    }
    struct result result = reading->result;
    const uint64_t age_us = result.unchanged_us + (shard_now(shard).ns - reading->began.ns) / NS_PER_US;
    result.unchanged_us = result.unchanged_us == 0 || age_us > UINT32_MAX ? 0 : (uint32_t)age_us;
    result.object = buffer_view(&task->reply);
    reading->finish(shard, request, &result);
}

/* The first notice goes out early, before a node that has forwarded the read tries another replica too. */
void long_read_begin(struct shard *shard, struct request *request, const struct copy *copy, const struct result *result,
                     long_read_handler *finish) {
    ENSURE(request->state == REQUEST_READING && request->wait == WAIT_NONE && request->read.task == NULL);
    const bool is_repeated = request->read.failed_tasks > 0;
    struct long_task *task =
        long_task_begin_read(shard, is_repeated ? VERY_LONG_READS : LONG_READS, is_repeated, run_command, on_end);
    long_task_take_snapshot(task, request->partition, request->operation.key, copy);
    struct reading *reading = ARENA_ARRAY(&task->inputs, struct reading, 1);
    *reading = (struct reading){
        .request = request,
        .finish = finish,
        .operation = request->operation,
        .now = request_wall(shard, request),
        .seed = rng_next(&shard->rng),
        .began = shard_now(shard),
        .result = *result,
    };
    reading->operation.key = task->frozen.key;
    reading->operation.value = arena_copy(&task->inputs, request->operation.value);
    reading->result.context = arena_copy(&task->inputs, result->context);
    task->data = reading;
    request->state = REQUEST_COMPUTING;
    request->read.task = task;
    request_schedule_progress_check(shard, request);
}

void long_read_on_deadline(struct shard *shard, struct request *request) {
    const struct long_task *task = request->read.task;
    const struct reading *reading = task->data;
    const struct instant now = shard_now(shard);
    const uint64_t deadline_ms = shard->options.deadline_ms;
    if (task->state == LONG_TASK_WAITING && now.ns > instant_after_ms(task->last_turn, deadline_ms).ns &&
        !progress_disk_reads(shard, deadline_ms) && !progress_is_back(shard->progress, now)) {
        reading->finish(shard, request, &(struct result){.outcome = OUTCOME_NOQUORUM});
    } else if (task->last_turn.ns == 0 && long_read_is_abandoned(&request->origin)) {
        reading->finish(shard, request, &(struct result){.outcome = OUTCOME_BUSY});
    } else {
        request_set_deadline(shard, request, request->operation.deadline_ms, 0);
        progress_report(shard, &request->origin, PROGRESS_WORK, 0);
        timers_schedule(&shard->timers, &request->deadline.timer,
                        instant_after_ms(now, 1 + deadline_ms / NOTICES_PER_DEADLINE));
    }
}

bool long_read_is_abandoned(const struct origin *origin) {
    if (origin->kind == ORIGIN_CLIENT) {
        return origin_client_has_left(origin, false);
    }
    const struct lane *lane = origin->source.lane;
    return origin->is_abandoned ||
           (lane != NULL && (lane->generation != origin->source.generation || lane->link == NULL));
}

bool long_read_is_allowed(const struct request *request) {
    return request->read.failed_tasks < LONG_READ_TASKS_MAX;
}

/* ---- computations of front ends ---- */

static void compute(struct long_task *task) {
    const struct core_computation *computation = task->data;
    if (computation->bytes > bytes_without_permit(task->shard)) {
        long_task_take_permit(task);
    }
    computation->run(computation, &task->work);
}

static void on_computed(struct long_task *task) {
    const struct core_computation *computation = task->data;
    computation->complete(computation,
                          &(struct result){.outcome = OUTCOME_DONE, .work_us = reported_work_us(task->work_ns)});
}

bool core_is_long(const struct shard *shard, size_t elements) {
    return elements > step_elements(shard);
}

void core_compute(struct shard *shard, const struct core_computation *computation) {
    const bool is_very_long = core_is_long(shard, computation->elements / VERY_LONG_FACTOR);
    struct long_task *task =
        long_task_begin_read(shard, is_very_long ? VERY_LONG_READS : LONG_READS, false, compute, on_computed);
    struct core_computation *kept = ARENA_ARRAY(&task->inputs, struct core_computation, 1);
    *kept = *computation;
    task->data = kept;
}
