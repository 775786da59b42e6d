#include "queues/held_replies.h"

#include "shared/shard_state.h"
#include "types/type_call.h"
#include "wire/operation.h"

enum group_state { GROUP_COLLECTING, GROUP_WAITING };

/* The replies to pushes that were written together, and the movers that those pushes woke. */
struct reply_group {
    struct map_node node;
    enum group_state state;
    struct alarm alarm;
    struct instant until;
    struct buffer replies; /* of each: its struct origin, then the encoded result */
    struct buffer movers;  /* struct mover */
};

struct mover {
    const struct lane *lane; /* only compared */
    int64_t waiter;
};

static alarm_handler on_alarm;

void held_replies_init(struct held_replies *held) {
    map_init(&held->groups, 16);
    pool_init(&held->pool, sizeof(struct reply_group), 16);
}

static void free_group(struct held_replies *held, struct reply_group *group) {
    buffer_release(&group->replies);
    buffer_release(&group->movers);
    pool_give(&held->pool, group);
}

void held_replies_release(struct held_replies *held) {
    struct map_cursor cursor = {0};
    struct map_node *node;
    while ((node = map_each(&held->groups, &cursor)) != NULL) {
        free_group(held, CONTAINER_OF(node, struct reply_group, node));
    }
    map_release(&held->groups);
    pool_release(&held->pool);
}

static struct map_node *first_group(const struct shard *shard, struct view key) {
    const struct map *groups = &shard->held_replies->groups;
    return groups->size == 0 ? NULL : map_first(groups, hash64(key, 0));
}

static struct reply_group *find_collecting(const struct shard *shard, struct view key) {
    for (struct map_node *node = first_group(shard, key); node != NULL; node = map_next(node)) {
        struct reply_group *group = CONTAINER_OF(node, struct reply_group, node);
        if (group->state == GROUP_COLLECTING) {
            return group;
        }
    }
    return NULL;
}

/* ---- holding ---- */

static bool may_push(const struct operation *operation) {
    if (!operation_is(operation, TRAIT_COMMAND)) {
        return operation->kind == OPERATION_PROGRAM;
    }
    struct view name = type_arguments_name(operation->value);
    return view_equal_ignoring_case(name, VIEW("lpush")) || view_equal_ignoring_case(name, VIEW("rpush"));
}

static struct reply_group *new_group(struct shard *shard, struct view key, enum group_state state) {
    struct reply_group *group = pool_take(&shard->held_replies->pool);
    group->state = state;
    group->until = instant_after_ms(shard_now(shard), HELD_REPLY_MS_MAX);
    group->alarm.ring = on_alarm;
    map_insert(&shard->held_replies->groups, &group->node, hash64(key, 0));
    timers_schedule(&shard->timers, &group->alarm.timer, shard_now(shard));
    return group;
}

static struct reply_group *group_for_sleeping_movers(struct shard *shard, struct view key) {
    struct reply_group *group = find_collecting(shard, key);
    if (group != NULL && buffer_size(&group->movers) == 0) {
        return group;
    }
    if (group != NULL) {
        group->state = GROUP_WAITING; /* the new push may be one of its movers' own */
    }
    return new_group(shard, key, GROUP_COLLECTING);
}

static struct reply_group *group_with_active_movers(const struct shard *shard, struct view key) {
    for (struct map_node *node = first_group(shard, key); node != NULL; node = map_next(node)) {
        struct reply_group *group = CONTAINER_OF(node, struct reply_group, node);
        if (buffer_size(&group->movers) > 0) {
            return group;
        }
    }
    return NULL;
}

bool held_replies_take(struct shard *shard, const struct operation *operation, struct instant begun, bool wakes_mover,
                       const struct origin *origin, const struct result *result) {
    bool is_movers_own = (operation->flags & OPERATION_FOR_MOVE) != 0;
    struct reply_group *active = is_movers_own ? NULL : group_with_active_movers(shard, operation->key);
    if (result->outcome != OUTCOME_DONE || (!wakes_mover && active == NULL) || !may_push(operation)) {
        return false;
    }
    struct instant half_deadline = instant_after_ms(begun, operation->deadline_ms / 2);
    if (half_deadline.ns <= shard_now(shard).ns) {
        return false;
    }
    struct reply_group *group = wakes_mover ? group_for_sleeping_movers(shard, operation->key) : active;
    group->until = half_deadline.ns < group->until.ns ? half_deadline : group->until;
    timers_schedule(&shard->timers, &group->alarm.timer, shard_now(shard));
    buffer_append(&group->replies, origin, sizeof(*origin));
    result_encode(&group->replies, result);
    return true;
}

/* ---- movers ---- */

bool held_replies_mover_woken(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin) {
    struct reply_group *group = find_collecting(shard, key);
    const struct mover mover = {origin->source.lane, waiter};
    if (group != NULL) {
        buffer_append(&group->movers, &mover, sizeof(mover));
    }
    return group != NULL;
}

void held_replies_mover_retries(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin) {
    const struct mover mover = {origin->source.lane, waiter};
    buffer_append(&new_group(shard, key, GROUP_WAITING)->movers, &mover, sizeof(mover));
}

static bool remove_mover(struct buffer *list, struct mover done) {
    struct mover *movers = (struct mover *)(uintptr_t)buffer_view(list).data;
    size_t count = buffer_size(list) / sizeof(*movers);
    for (size_t i = 0; i < count; i++) {
        if (movers[i].lane == done.lane && movers[i].waiter == done.waiter) {
            movers[i] = movers[count - 1];
            buffer_truncate(list, (count - 1) * sizeof(*movers));
            return true;
        }
    }
    return false;
}

/* Replies leave only from the alarm, because answering one can start other requests on the key. */
void held_replies_mover_done(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin) {
    for (struct map_node *node = first_group(shard, key); node != NULL; node = map_next(node)) {
        struct reply_group *group = CONTAINER_OF(node, struct reply_group, node);
        if (remove_mover(&group->movers, (struct mover){origin->source.lane, waiter})) {
            group->state = GROUP_COLLECTING; /* the report may wake the next client in line */
            timers_schedule(&shard->timers, &group->alarm.timer, shard_now(shard));
        }
    }
}

void held_replies_forget_movers(struct shard *shard, struct view key) {
    for (struct map_node *node = first_group(shard, key); node != NULL; node = map_next(node)) {
        struct reply_group *group = CONTAINER_OF(node, struct reply_group, node);
        buffer_clear(&group->movers);
        timers_schedule(&shard->timers, &group->alarm.timer, shard_now(shard));
    }
}

/* ---- answering ---- */

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct reply_group *group = CONTAINER_OF(alarm, struct reply_group, alarm);
    if (buffer_size(&group->movers) > 0 && shard_now(shard).ns < group->until.ns) {
        group->state = GROUP_WAITING;
        timers_schedule(&shard->timers, &group->alarm.timer, group->until);
        return;
    }
    map_remove(&shard->held_replies->groups, &group->node);
    struct reader replies = reader_of(buffer_view(&group->replies));
    while (reader_left(&replies) > 0) {
        struct origin origin;
        struct result result;
        memcpy(&origin, read_bytes(&replies, sizeof(origin)).data, sizeof(origin));
        bool is_valid = result_decode(&replies, &result);
        ENSURE(is_valid);
        origin_answer(shard, &origin, &result);
    }
    free_group(shard->held_replies, group);
}
