#include "front/command_task.h"

#include "base/fiber.h"
#include "wire/limit_errors.h"

/*     QUEUED --gets a stack--> WAITING --its batch is answered, or can submit more--> RUNNING
 *                                 ^------------------it yields or returns----------------+
 *
 * If the session closes while its task is RUNNING, advance() frees the task once it has left its stack. */
enum task_state { TASK_QUEUED, TASK_WAITING, TASK_RUNNING };

/* The pending command's `extra`, followed by the bytes of the arguments. */
struct task_frame {
    struct command_task task;
    void (*run)(struct command_task *task);
    enum task_state state;
    struct task_fiber *fiber; /* NULL inside a transaction */
    const struct command_batch *batch;
    uint32_t first_part;       /* of the batch */
    uint32_t submitted_before; /* the task was last resumed */
    struct buffer result;
    size_t kept_bytes;
    struct view arguments[];
};

static struct task_frame *frame_of(const struct pending *pending) {
    return (struct task_frame *)(void *)pending->extra.data;
}

static bool has_failed(const struct pending *pending) {
    return pending->tally.failed > 0 || pending->session == NULL;
}

/* ---- memory ---- */

static void hold(const struct command_task *task, size_t bytes) {
    task->front->backlogs.gathered_bytes += bytes - task->pending->gathered_bytes; /* a decrease wraps around */
    task->pending->gathered_bytes = bytes;
}

static void run_frame(void *argument) {
    struct task_frame *frame = argument;
    if (!has_failed(frame->task.pending)) {
        frame->run(&frame->task);
    }
}

static void take_fiber(struct task_frame *frame) {
    struct command_tasks *tasks = &frame->task.front->tasks;
    tasks->fiber_count++;
    frame->task.front->backlogs.gathered_bytes += TASK_FIBER_BYTES;
    frame->fiber = task_fiber_take(&tasks->fibers, run_frame, frame);
    frame->task.arena = &frame->fiber->arena;
    frame->state = TASK_WAITING;
}

static void continue_later(struct pending *pending) {
    pending->session->scatter = pending;
    pending->session->has_more = true;
}

/* The stack goes straight to the first queued task, so that newer commands cannot starve it. */
static void give_fiber(struct task_frame *frame) {
    struct front *front = frame->task.front;
    hold(&frame->task, 0);
    task_fiber_give(&front->tasks.fibers, frame->fiber);
    front->tasks.fiber_count--;
    front->backlogs.gathered_bytes -= TASK_FIBER_BYTES;
    struct list_node *node = list_take_first(&front->tasks.queue);
    if (node != NULL) {
        struct task_frame *next = CONTAINER_OF(node, struct task_frame, task.link);
        take_fiber(next);
        continue_later(next->task.pending);
        front->port.driver.session_wake(front->port.driver.self, next->task.pending->session);
    }
}

/* ---- outside a task ---- */

static void abandon(struct pending *pending) {
    struct task_frame *frame = frame_of(pending);
    if (frame->state == TASK_QUEUED) {
        list_remove(&frame->task.link);
    } else if (frame->state == TASK_WAITING) {
        if (frame->fiber->run != NULL) {
            (void)task_fiber_resume(frame->fiber);
        }
        give_fiber(frame);
        buffer_release(&frame->result);
        buffer_release(&frame->task.reply);
    }
}

/* Runs the task for as long as its results arrive at once. Afterwards it has ended if all of its parts are answered. */
static void advance(struct task_frame *frame, struct wall_time wall, struct arena *scratch) {
    struct pending *pending = frame->task.pending;
    frame->submitted_before = pending->submitted;
    frame->task.wall = wall;
    frame->task.scratch = scratch;
    frame->state = TASK_RUNNING;
    pending->session->scatter = NULL;
    (void)task_fiber_resume(frame->fiber);
    frame->state = TASK_WAITING;
    if (pending->session == NULL) {
        abandon(pending);
    } else if (pending->submitted < pending->parts) {
        continue_later(pending);
    }
}

static void gather(struct answer *answer) {
    struct pending *pending = answer->pending;
    struct task_frame *frame = frame_of(pending);
    frame->batch->take(&frame->task, frame->batch->self, answer->part - frame->first_part, answer);
    if (frame->state == TASK_WAITING && pending->answered == pending->parts) {
        advance(frame, answer->wall, answer->arena);
    }
}

static void finish(struct answer *answer) {
    struct task_frame *frame = frame_of(answer->pending);
    buffer_release(&frame->result);
    if (frame->fiber != NULL) {
        give_fiber(frame);
    }
    if (answer_all_good(answer)) {
        answer_relay(answer, buffer_view(&frame->task.reply));
    }
    buffer_release(&frame->task.reply);
}

void command_task_continue(struct pending *pending, const struct turn *turn) {
    struct task_frame *frame = frame_of(pending);
    advance(frame, turn->wall, turn->arena);
    if (pending->answered == pending->parts) {
        pending_finish_empty(frame->task.front, pending, turn);
    }
}

static struct task_frame *new_frame(struct call *call, struct pending *pending) {
    const size_t head_bytes = sizeof(struct task_frame) + call->count * sizeof(struct view);
    struct buffer texts = {0};
    for (size_t i = 0; i < call->count; i++) {
        texts.capacity += call->arguments[i].size;
    }
    pending->extra = blob_take(&call->front->blobs, head_bytes + texts.capacity);
    texts.data = pending->extra.data + head_bytes;
    struct task_frame *frame = frame_of(pending);
    *frame = (struct task_frame){.task = {.front = call->front,
                                          .pending = pending,
                                          .arguments = frame->arguments,
                                          .count = call->count,
                                          .database = call->session->database,
                                          .wall = call->turn->wall,
                                          .arena = call->turn->arena,
                                          .scratch = call->turn->arena}};
    for (size_t i = 0; i < call->count; i++) {
        frame->arguments[i] = view_of(texts.data + buffer_size(&texts), call->arguments[i].size);
        buffer_append_view(&texts, call->arguments[i]);
    }
    return frame;
}

void command_task_start(struct call *call, void (*run)(struct command_task *task)) {
    static const struct pending_kind kind = {
        .gather = gather, .finish = finish, .abandon = abandon, .operation.kind = OPERATION_READ, .is_alone = true};
    struct front *front = call->front;
    if (call_must_wait_alone(call)) {
        return;
    }
    struct pending *pending = pending_begin(front, call->session, &kind, 0);
    struct task_frame *frame = new_frame(call, pending);
    frame->run = run;
    if (call->session->is_on_copies) {
        frame->state = TASK_RUNNING;
        run(&frame->task);
        pending_finish_empty(front, pending, call->turn);
    } else if (front->tasks.fiber_count < task_fibers_max(front->options.memory, front->options.shard_count)) {
        take_fiber(frame);
        command_task_continue(pending, call->turn);
    } else {
        list_push_back(&front->tasks.queue, &frame->task.link);
    }
}

/* ---- within a task ---- */

/* The task submits from its own stack, because each switch of stacks costs a system call.
 *
 * A result can arrive, and the session can close, before pending_submit() returns. The extra part keeps the pending
 * command from ending meanwhile. */
static void submit_batch(struct task_frame *frame) {
    struct command_task *task = &frame->task;
    struct pending *pending = task->pending;
    while (pending->submitted < pending->parts && !has_failed(pending) &&
           !scatter_must_pause(pending, frame->submitted_before)) {
        const uint32_t part = pending->submitted;
        const struct operation operation = frame->batch->make(task, frame->batch->self, part - frame->first_part);
        pending->parts++;
        pending->submitted++;
        pending_submit(task->front, pending, part, &operation);
        pending->parts--;
        pending->submitted--;
    }
    pending->parts = has_failed(pending) ? pending->submitted : pending->parts;
}

bool command_task_submit(struct command_task *task, const struct command_batch *batch) {
    const struct front_port *port = &task->front->port;
    struct pending *pending = task->pending;
    struct task_frame *frame = frame_of(pending);
    if (has_failed(pending) || batch->count == 0) {
        return !has_failed(pending);
    }
    frame->batch = batch;
    frame->first_part = pending->parts;
    pending->parts += (uint32_t)batch->count;
    if (frame->fiber != NULL) {
        hold(task, arena_bytes(task->arena) + buffer_size(&frame->result));
    }
    /* A transaction that knows all the keys can lock them in one round. */
    for (size_t i = 0; frame->fiber == NULL && port->expect != NULL && batch->count > 1 && i < batch->count; i++) {
        port->expect(port->self, batch->make(task, batch->self, i).key);
    }
    pending->arena_start = arena_bytes(task->scratch);
    submit_batch(frame);
    while (pending->session != NULL && pending->answered < pending->parts) {
        ENSURE(frame->fiber != NULL);
        fiber_yield(frame->fiber->fiber);
        submit_batch(frame);
    }
    frame->batch = NULL;
    return !has_failed(pending);
}

static struct operation make_single(struct command_task *task, void *self, size_t index) {
    (void)task, (void)index;
    return *(const struct operation *)self;
}

static void take_single(struct command_task *task, void *self, size_t index, struct answer *answer) {
    struct buffer *result = &frame_of(task->pending)->result;
    (void)self, (void)index;
    answer_count(answer);
    buffer_clear(result);
    buffer_append_view(result, answer->result->object);
}

bool command_task_apply(struct command_task *task, const struct operation *operation, struct view *ret_object) {
    const bool is_good =
        command_task_submit(task, &(struct command_batch){1, make_single, take_single, (void *)operation});
    *ret_object = buffer_view(&frame_of(task->pending)->result);
    return is_good;
}

bool command_task_check_reply(struct command_task *task, struct view reply) {
    return reply.size < 3 || reply.data[0] != '-' || command_task_fail(task, view_slice(reply, 1, reply.size - 3));
}

struct view command_task_keep(struct command_task *task, struct view bytes) {
    struct task_frame *frame = frame_of(task->pending);
    frame->kept_bytes += bytes.size;
    if (frame->kept_bytes > task->front->options.reply_bytes) {
        (void)command_task_fail_limit(task, frame->kept_bytes > LIMIT_OUTPUT_BYTES ? VIEW(LIMIT_ERROR_VALUES)
                                                                                   : VIEW(LIMIT_ERROR_REPLY));
        return VIEW("");
    }
    if (frame->fiber == NULL) {
        return bytes; /* a transaction's results last until the command ends */
    }
    hold(task, task->pending->gathered_bytes + bytes.size);
    return arena_copy(task->arena, bytes);
}

bool command_task_fail(struct command_task *task, struct view error) {
    answer_count_failure(&(struct answer){.front = task->front, .pending = task->pending}, OUTCOME_REFUSED, error);
    return false;
}

bool command_task_fail_limit(struct command_task *task, struct view error) {
    task->front->has_met_limit = true;
    return command_task_fail(task, error);
}
