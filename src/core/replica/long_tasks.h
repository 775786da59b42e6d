/* A write or a merge of very many elements must be atomic, but would keep the shard from serving anyone else if it took
 * one step. It runs as a *long task* instead: a pure function of the key's copy, on a fiber that pauses every few
 * milliseconds. The task stores nothing. Its caller parks on the key as if it waited for the disk, finds the result
 * when it is woken, and stores that in one batch.
 *
 *     RUNNING <--> WAITING       it has missed tree nodes, and goes on or starts again when they have arrived
 *        |            |
 *        +------------+--> DISCARDED    its caller has the result, or does not need it
 *        |                    ^
 *        +--> FINISHED -------+
 *
 * Invariants:
 * - The key is frozen (replica.h) while the task is RUNNING or WAITING. Reads see the copy as it was before.
 * - A result is used only if the key's copy is still the one that the task began with. */
#ifndef GRAMME_CORE_REPLICA_LONG_TASKS_H
#define GRAMME_CORE_REPLICA_LONG_TASKS_H

#include "orset/part.h"
#include "replica/replica.h"
#include "shared/alarm.h"

enum long_task_state { LONG_TASK_RUNNING, LONG_TASK_WAITING, LONG_TASK_FINISHED, LONG_TASK_DISCARDED };

struct long_task {
    /* For the task's function, which must use no other memory of the shard. */
    struct object object; /* the key's copy */
    struct part_env trees;
    struct arena inputs; /* for what the caller gives to the function; holds this struct too */
    struct arena work;   /* is reset whenever the function starts */
    void *data;

    void (*function)(struct long_task *task);
    uint64_t name;
    enum long_task_state state;
    struct list_node link;
    struct shard *shard;
    struct frozen_key frozen;
    struct partition partition;
    enum storage_family family;
    uint32_t losses;
    struct view object_bytes;
    struct fiber *fiber;       /* NULL unless the function has started and not returned */
    struct instant kept_until; /* FINISHED */
    uint32_t loads_left;       /* before the next pause */
    uint32_t waits_left;       /* how often this run of the function may still wait for a node in place */
    bool has_missed;           /* this run was told that a node is missing */
};

struct long_tasks {
    struct list unfinished; /* in order of their next turn */
    struct list finished;
    struct alarm alarm;
};

void long_tasks_init(struct shard *shard);
void long_tasks_release(struct shard *shard);
void long_tasks_tick(struct shard *shard);

/* The copy was loaded in this step. The caller sets `data`, and parks on the key. `name` tells its task from others on
 * the same key. The function starts in a later step, and notes a view that is not complete in `trees`. */
struct long_task *long_task_begin(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, uint64_t name, void (*function)(struct long_task *task));
/* For the function, between two pieces of work that load no tree nodes. */
void long_task_pause(struct long_task *task);

/* The FINISHED task, if it began with this copy; otherwise NULL. It is found once, and lasts for this step. If
 * `trees.failed` is set, it has met a node that is damaged or unreadable. */
struct long_task *long_tasks_find_result(struct shard *shard, struct view key, const struct copy *copy, uint64_t name);
/* The caller needs no result from that task any more. */
void long_tasks_cancel(struct shard *shard, struct view key, uint64_t name);

#endif
