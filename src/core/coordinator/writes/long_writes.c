#include "coordinator/writes/long_writes.h"

#include "links/progress.h"
#include "replica/collections/long_tasks.h"
#include "wire/limit_errors.h"
#include "wire/operations/operation_cost.h"

struct writing {
    struct operation operation;
    struct apply_env env;
    struct draft before;
    uint64_t seed;
    struct long_write write;
};

/* Encoding the delta takes long too, so it is done here instead of in the commit. */
static void apply_command(struct long_task *task) {
    struct writing *writing = task->data;
    struct long_write *write = &writing->write;
    struct buffer reply = {0};
    struct rng rng;
    struct apply_env env = writing->env;
    rng_init(&rng, writing->seed);
    env.rng = &rng;
    env.reply = &reply;
    write->draft = writing->before;
    write->result = apply_evaluate(&write->draft.object, &writing->operation, &env, &write->effect);
    write->result.object = arena_copy(&task->work, write->result.object);
    buffer_release(&reply);
    long_task_pause(task);
    if (write->result.outcome == OUTCOME_DONE && !apply_effect(&write->draft, &write->effect, &env)) {
        write->result = result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_HISTORY));
    }
    if (write->draft.is_changed) {
        long_task_pause(task);
        write->draft.has_delta = part_delta(&write->draft.object, &task->trees, &task->work, &write->draft.delta);
    }
    write->failed = task->trees.failed;
}

static struct apply_env env_for_task(const struct apply_env *env, struct long_task *task) {
    return (struct apply_env){
        .now = env->now,
        .arena = &task->work,
        .reply_bytes_max = env->reply_bytes_max,
        .read_bytes_max = env->read_bytes_max,
        .trees = &task->trees,
    };
}

void long_write_begin(struct shard *shard, struct request *request, const struct copy *copy,
                      const struct apply_env *env) {
    struct long_task *task =
        long_task_begin(shard, request->partition, request->operation.key, copy, request->id, apply_command);
    struct writing *writing = ARENA_ARRAY(&task->inputs, struct writing, 1);
    *writing = (struct writing){
        .operation = request->operation,
        .env = env_for_task(env, task),
        .before = {.object = task->object,
                   .stamp = request->write.version.stamp,
                   .rule = request_conflict_rule(shard, request),
                   .trees = &task->trees},
        .seed = rng_next(&shard->rng),
    };
    writing->operation.key = task->frozen.key;
    writing->operation.value = arena_copy(&task->inputs, request->operation.value);
    task->data = writing;
    request->write.length = WRITE_LONG_IN_TASK;
    request->write.task_began = shard_now(shard);
    request_await_disk(shard, request, WAIT_DISK);
    request_schedule_progress_check(shard, request);
}

struct long_write *long_write_find(struct shard *shard, struct request *request, const struct copy *copy) {
    const struct long_task *task = long_tasks_find_result(shard, request->operation.key, copy, request->id);
    request->work_us += task != NULL ? reported_work_us(task->work_ns) : 0;
    return task != NULL ? &((struct writing *)task->data)->write : NULL;
}

void long_write_end(struct shard *shard, struct request *request) {
    uint64_t task_ns = shard_now(shard).ns - request->write.task_began.ns;
    const uint64_t task_ms = task_ns / NS_PER_MS;
    request->write.length = WRITE_LONG;
    request->write.task_ms += (uint32_t)task_ms;
    deadline_add_work(shard, &request->operation, request->begun, task_ms + deadline_merge_ms(task_ms));
    request->begun = instant_after_ns(request->begun, task_ns);
    long_tasks_cancel(shard, request->operation.key, request->id);
}

bool long_write_is_at_work(const struct shard *shard, const struct request *request) {
    return request->write.length == WRITE_LONG_IN_TASK ||
           shard_now(shard).ns < instant_after_ms(request->begun, deadline_merge_ms(request->write.task_ms)).ns;
}
