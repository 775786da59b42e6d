#include "replica/long_tasks.h"

#include "base/fiber.h"
#include "links/progress.h"
#include "replica/collection_parts.h"
#include "replica/collection_work.h"
#include "replica/tree_nodes.h"
#include "shared/shard_state.h"

enum {
    /* Each may need as much memory as one command is allowed. With two, a short task can pass a very long one. */
    STARTED_TASKS_MAX = 2,
    LOADS_PER_ELEMENT = 2, /* a turn loads this many tree nodes for each of `long_write_elements` */
    DISK_POLL_MS = 1,
    RESULT_KEPT_MS = 2000, /* its caller may have to wait for the disk first, or may have gone */
};

static alarm_handler on_alarm;

static uint64_t generation_of(const struct long_task *task) {
    return task->object.collection != NULL ? task->object.collection->generation : 0;
}

static void schedule(struct shard *shard, uint64_t delay_ns) {
    timers_schedule(&shard->timers, &shard->long_tasks->alarm.timer, instant_after_ns(shard_now(shard), delay_ns));
}

static void schedule_next_turn(struct shard *shard) {
    schedule(shard, 1 + shard->options.long_task_rest_ns);
}

/* ---- inside the fiber ---- */

void long_task_pause(struct long_task *task) {
    fiber_yield(task->fiber);
}

static void before_load(void *self) {
    struct long_task *task = self;
    if (task->fiber != NULL && --task->loads_left == 0) {
        task->waits_left++;
        long_task_pause(task);
    }
}

/* The store lends a node only until the end of the step. */
static enum forest_status try_load(struct long_task *task, struct node_owner owner, struct tree_node_id id,
                                   struct view *ret_node) {
    if (task->state == LONG_TASK_DISCARDED) {
        return FOREST_UNREADABLE;
    }
    enum forest_status status = tree_nodes_load(task->shard, owner, id, ret_node);
    if (status == FOREST_COMPLETE) {
        *ret_node = arena_copy(&task->work, *ret_node);
    }
    return status;
}

/* A function that is told of a missing node asks for all the others that it can foresee, but must then start again.
 * Waiting in place reads only one node, but keeps the work. A wait takes about as long as a turn, so the function may
 * wait once for each turn that it would lose. */
static enum forest_status load_node(void *self, uint64_t generation, struct tree_node_id id, struct view *ret_node) {
    struct long_task *task = self;
    const struct node_owner owner = {task->partition, task->frozen.key, generation};
    enum forest_status status = try_load(task, owner, id, ret_node);
    if (status == FOREST_WAITING && task->fiber != NULL && task->waits_left > 0 && !task->has_missed) {
        task->waits_left--;
        task->state = LONG_TASK_WAITING;
        long_task_pause(task);
        status = try_load(task, owner, id, ret_node);
    }
    task->has_missed = task->has_missed || status == FOREST_WAITING;
    return status;
}

static void run_function(void *argument) {
    struct long_task *task = argument;
    arena_reset(&task->work);
    task->trees.failed = NULL;
    task->waits_left = 0;
    task->has_missed = false;
    task->function(task);
}

/* ---- beginning and ending ---- */

void long_tasks_init(struct shard *shard) {
    list_init(&shard->long_tasks->unfinished);
    list_init(&shard->long_tasks->finished);
    shard->long_tasks->alarm.ring = on_alarm;
}

struct long_task *long_task_begin(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, uint64_t name, void (*function)(struct long_task *task)) {
    struct arena inputs = {0};
    struct long_task *task = ARENA_ARRAY(&inputs, struct long_task, 1);
    *task = (struct long_task){
        .trees = {.load = load_node,
                  .before_load = before_load,
                  .self = task,
                  .limits = collections_limits(shard, key),
                  .floor = floor_of_key(&shard->floor, key),
                  .step_bytes = shard->options.tree_step_bytes,
                  .is_linearizable = collections_is_linearizable(shard, key)},
        .inputs = inputs,
        .function = function,
        .name = name,
        .shard = shard,
        .partition = partition,
        .family = replica_family(shard, partition),
        .losses = shard->replica->losses[partition.value],
    };
    task->frozen.key = arena_copy(&task->inputs, key);
    task->object_bytes = arena_copy(&task->inputs, copy->record.object_bytes);
    bool is_valid = task->object_bytes.size == 0 || object_decode(task->object_bytes, &task->inputs, &task->object);
    ENSURE(is_valid);
    replica_freeze(shard, &task->frozen);
    progress_answer_owed(shard);
    list_push_back(&shard->long_tasks->unfinished, &task->link);
    schedule_next_turn(shard);
    return task;
}

static void thaw(struct shard *shard, struct long_task *task, enum long_task_state state) {
    task->state = state;
    replica_thaw(shard, &task->frozen);
    progress_answer_given(shard, 0);
    tree_nodes_keep(shard, generation_of(task), false);
    collection_work_add(shard, task->partition, task->frozen.key, WORK_WAKE);
}

/* A function that has started runs to its end, because it may own memory outside the task's arenas. */
static void free_task(struct long_task *task) {
    task->state = LONG_TASK_DISCARDED;
    while (task->fiber != NULL && !fiber_resume(task->fiber)) {
        task->loads_left = UINT32_MAX;
    }
    if (task->fiber != NULL) {
        fiber_free(task->fiber);
    }
    struct arena inputs = task->inputs;
    list_remove(&task->link);
    arena_release(&task->work);
    arena_release(&inputs);
}

void long_tasks_release(struct shard *shard) {
    LIST_FOR_EACH_SAFE (struct long_task, task, link, &shard->long_tasks->unfinished) {
        free_task(task);
    }
    LIST_FOR_EACH_SAFE (struct long_task, task, link, &shard->long_tasks->finished) {
        free_task(task);
    }
}

void long_tasks_cancel(struct shard *shard, struct view key, uint64_t name) {
    const struct list *lists[] = {&shard->long_tasks->unfinished, &shard->long_tasks->finished};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        LIST_FOR_EACH (struct long_task, task, link, lists[i]) {
            if (task->name != name || task->state == LONG_TASK_DISCARDED || !view_equal(task->frozen.key, key)) {
                continue;
            }
            if (task->state != LONG_TASK_FINISHED) {
                thaw(shard, task, LONG_TASK_DISCARDED);
            }
            task->state = LONG_TASK_DISCARDED;
            schedule_next_turn(shard);
        }
    }
}

/* ---- results ---- */

/* Freezing does not stop a flush, a handoff or a loss of data. The task may then have read nodes of another tree. */
static bool began_with(const struct shard *shard, const struct long_task *task, const struct copy *copy) {
    return view_equal(copy->record.object_bytes, task->object_bytes) &&
           task->family == replica_family(shard, task->partition) &&
           task->losses == shard->replica->losses[task->partition.value] &&
           task->trees.floor.value == floor_of_key(&shard->floor, task->frozen.key).value;
}

struct long_task *long_tasks_find_result(struct shard *shard, struct view key, const struct copy *copy, uint64_t name) {
    const struct list *finished = &shard->long_tasks->finished;
    LIST_FOR_EACH (struct long_task, task, link, finished) {
        if (task->name == name && task->state == LONG_TASK_FINISHED && view_equal(task->frozen.key, key) &&
            began_with(shard, task, copy)) {
            task->state = LONG_TASK_DISCARDED;
            schedule_next_turn(shard);
            return task;
        }
    }
    return NULL;
}

static void free_old_results(struct shard *shard) {
    const struct list *finished = &shard->long_tasks->finished;
    LIST_FOR_EACH_SAFE (struct long_task, task, link, finished) {
        if (task->state == LONG_TASK_DISCARDED || shard_now(shard).ns > task->kept_until.ns) {
            free_task(task);
        }
    }
}

void long_tasks_tick(struct shard *shard) {
    free_old_results(shard);
}

/* ---- turns ---- */

static void on_return(struct shard *shard, struct long_task *task) {
    const struct orset *failed = task->trees.failed;
    fiber_free(task->fiber);
    task->fiber = NULL;
    if (task->state == LONG_TASK_DISCARDED) {
        free_task(task);
    } else if (failed != NULL && orset_status(failed) == FOREST_WAITING) {
        task->state = LONG_TASK_WAITING;
    } else {
        thaw(shard, task, LONG_TASK_FINISHED);
        task->kept_until = instant_after_ms(shard_now(shard), RESULT_KEPT_MS);
        list_remove(&task->link);
        list_push_back(&shard->long_tasks->finished, &task->link);
    }
}

/* Returns false if the task waits for the disk. */
static bool take_turn(struct shard *shard, struct long_task *task) {
    if (task->state == LONG_TASK_WAITING && tree_nodes_are_reading(shard, generation_of(task))) {
        return false;
    }
    if (task->state == LONG_TASK_DISCARDED && task->fiber == NULL) {
        free_task(task);
        return true;
    }
    task->state = task->state == LONG_TASK_WAITING ? LONG_TASK_RUNNING : task->state;
    task->fiber = task->fiber != NULL ? task->fiber : fiber_new(run_function, task);
    task->loads_left = task->loads_left > 0 ? task->loads_left : LOADS_PER_ELEMENT * shard->options.long_write_elements;
    bool has_returned = fiber_resume(task->fiber);
    if (task->state != LONG_TASK_DISCARDED) {
        tree_nodes_keep(shard, generation_of(task), true);
    }
    if (has_returned) {
        on_return(shard, task);
    }
    return true;
}

/* Whatever waits for a task waits as if for the disk, so a turn counts as the disk's progress. */
static void on_alarm(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    struct long_tasks *tasks = shard->long_tasks;
    uint32_t count = 0;
    bool has_worked = false;
    free_old_results(shard);
    LIST_FOR_EACH_SAFE (struct long_task, task, link, &tasks->unfinished) {
        has_worked = take_turn(shard, task) || has_worked;
        if (++count == STARTED_TASKS_MAX) {
            break;
        }
    }
    if (has_worked) {
        progress_disk_read(shard);
        progress_disk_moved(shard);
    }
    if (has_worked && !list_empty(&tasks->unfinished)) {
        schedule_next_turn(shard);
    } else if (!list_empty(&tasks->unfinished)) {
        schedule(shard, DISK_POLL_MS * NS_PER_MS);
    }
}
