#include "requests/held_replies.h"

#include "requests/router.h"
#include "requests/waits.h"
#include "shared/shard_state.h"
#include "types/type_call.h"

enum group_state { GROUP_COLLECTING, GROUP_WAITING };

/* The replies to pushes that were written together, and the movers that those pushes woke. */
struct reply_group {
    struct map_node node;
    enum group_state state;
    struct alarm alarm;
    struct instant until;
    struct buffer replies; /* of each: its struct origin, then the result's object and detail, both sized */
    struct buffer movers;  /* struct mover */
};

struct mover {
    const struct lane *lane; /* only compared */
    int64_t waiter;
};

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
    const struct map *groups = &shard->waits->held.groups;
    return groups->size == 0 ? NULL : map_first(groups, hash64(key, 0));
}

/* A key has at most one collecting group. */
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
    if ((operation->flags & OPERATION_ON_TYPE) == 0) {
        return (operation->flags & OPERATION_SCRIPT) != 0;
    }
    struct view name = type_arguments_name(operation->value);
    return view_equal_ignoring_case(name, VIEW("lpush")) || view_equal_ignoring_case(name, VIEW("rpush"));
}

static struct reply_group *group_to_join(struct shard *shard, struct view key, struct instant until) {
    struct reply_group *group = find_collecting(shard, key);
    if (group != NULL && buffer_size(&group->movers) == 0) {
        group->until = until.ns < group->until.ns ? until : group->until;
        return group;
    }
    if (group != NULL) {
        group->state = GROUP_WAITING; /* the new push may be one of its movers' own */
    }
    group = pool_take(&shard->waits->held.pool);
    group->state = GROUP_COLLECTING;
    group->until = until;
    group->alarm.kind = ALARM_HELD_REPLIES;
    buffer_init(&group->replies);
    buffer_init(&group->movers);
    map_insert(&shard->waits->held.groups, &group->node, hash64(key, 0));
    timers_schedule(&shard->timers, &group->alarm.timer, shard_now(shard));
    return group;
}

bool held_replies_take(struct shard *shard, const struct operation *operation, struct instant begun,
                       const struct origin *origin, const struct result *result) {
    if (result->outcome != OUTCOME_DONE || !waits_has_mover(shard, operation->key) || !may_push(operation)) {
        return false;
    }
    struct instant half_deadline = instant_after_ms(begun, operation->deadline_ms / 2);
    struct instant until = instant_after_ms(shard_now(shard), HELD_REPLY_MS_MAX);
    if (half_deadline.ns <= shard_now(shard).ns) {
        return false;
    }
    struct reply_group *group =
        group_to_join(shard, operation->key, half_deadline.ns < until.ns ? half_deadline : until);
    buffer_append(&group->replies, origin, sizeof(*origin));
    write_sized(&group->replies, result->object);
    write_sized(&group->replies, result->detail);
    return true;
}

/* ---- movers ---- */

void held_replies_mover_woken(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin) {
    struct reply_group *group = find_collecting(shard, key);
    const struct mover mover = {origin->source.lane, waiter};
    if (group != NULL) {
        buffer_append(&group->movers, &mover, sizeof(mover));
    }
}

static void remove_mover(struct buffer *list, struct mover done) {
    struct mover *movers = (struct mover *)(uintptr_t)buffer_view(list).data;
    size_t count = buffer_size(list) / sizeof(*movers);
    for (size_t i = 0; i < count; i++) {
        if (movers[i].lane == done.lane && movers[i].waiter == done.waiter) {
            movers[i] = movers[count - 1];
            buffer_truncate(list, (count - 1) * sizeof(*movers));
            return;
        }
    }
}

/* Replies leave only from the alarm, because answering one can start other requests on the key. */
void held_replies_mover_done(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin) {
    for (struct map_node *node = first_group(shard, key); node != NULL; node = map_next(node)) {
        struct reply_group *group = CONTAINER_OF(node, struct reply_group, node);
        remove_mover(&group->movers, (struct mover){origin->source.lane, waiter});
        if (buffer_size(&group->movers) == 0) {
            timers_schedule(&shard->timers, &group->alarm.timer, shard_now(shard));
        }
    }
}

/* ---- answering ---- */

void held_replies_on_alarm(struct shard *shard, struct alarm *alarm) {
    struct reply_group *group = CONTAINER_OF(alarm, struct reply_group, alarm);
    if (buffer_size(&group->movers) > 0 && shard_now(shard).ns < group->until.ns) {
        group->state = GROUP_WAITING;
        timers_schedule(&shard->timers, &group->alarm.timer, group->until);
        return;
    }
    map_remove(&shard->waits->held.groups, &group->node);
    struct reader replies = reader_of(buffer_view(&group->replies));
    while (reader_left(&replies) > 0) {
        struct origin origin;
        struct result result = {.outcome = OUTCOME_DONE};
        memcpy(&origin, read_bytes(&replies, sizeof(origin)).data, sizeof(origin));
        result.object = read_sized(&replies);
        result.detail = read_sized(&replies);
        router_answer(shard, &origin, &result);
    }
    free_group(&shard->waits->held, group);
}
