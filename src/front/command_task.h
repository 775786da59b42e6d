/* Runs a command of several steps as a task (base/task_fiber.h). The command is alone in its session, and its
 * operations go through pending.h like any others, so tracking, rereads and reservations apply to them.
 *
 * Inside a transaction every operation is answered at once, so the same function runs there without a stack of its own.
 * Outside, a command queues while all stacks are in use. When its client leaves, all further operations fail. */
#ifndef GRAMME_FRONT_COMMAND_TASK_H
#define GRAMME_FRONT_COMMAND_TASK_H

#include "front/call.h"

struct command_task {
    struct front *front;
    struct pending *pending;
    const struct view *arguments;
    size_t count;
    uint8_t database;
    struct wall_time wall;
    struct arena *arena;   /* lasts as long as the task */
    struct arena *scratch; /* lasts until the task's next operation */
    struct buffer reply;   /* is dropped if the task has failed */
    struct list_node link; /* while it is queued */
};

/* Operations that may be in flight together. Neither function may submit operations. */
struct command_batch {
    size_t count;
    /* The operation's views must last until the next call. It may be called twice for an index. */
    struct operation (*make)(struct command_task *task, void *self, size_t index);
    /* Must count the result, as answer_count() does. The result is borrowed. */
    void (*take)(struct command_task *task, void *self, size_t index, struct answer *answer);
    void *self;
};

void command_task_start(struct call *call, void (*run)(struct command_task *task));
/* Goes on with a task that is its session's `scatter`. */
void command_task_continue(struct pending *pending, const struct turn *turn);

/* ---- within a task: each function that returns false has failed the task ---- */

bool command_task_submit(struct command_task *task, const struct command_batch *batch);
/* `ret_object` is valid until the next call of this function. */
bool command_task_apply(struct command_task *task, const struct operation *operation, struct view *ret_object);
/* Fails the task if the reply of a command on a collection is an error. */
bool command_task_check_reply(struct command_task *task, struct view reply);
/* Keeps a part of a result until the task ends. The task fails if it keeps more than a reply may hold. */
struct view command_task_keep(struct command_task *task, struct view bytes);
bool command_task_fail(struct command_task *task, struct view error);
/* The error is about one of Gramme's own limits (wire/limit_errors.h). */
bool command_task_fail_limit(struct command_task *task, struct view error);

#endif
