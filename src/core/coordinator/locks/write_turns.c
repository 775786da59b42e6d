#include "coordinator/locks/write_turns.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "coordinator/locks/key_lock.h"

/* A transaction can wait for a turn at each of its keys, and still needs time to commit. */
enum { TURNS_PER_DEADLINE = 16 };

/* Keys with equal hashes share a turn, which at worst delays a transaction. */
struct write_turn {
    struct map_node node;
    struct alarm end;
    struct list parked;
};

static struct write_turn *find_turn(const struct shard *shard, struct view key) {
    return ITEM_OF(map_first(&shard->coordinator->write_turns, hash64(key, 0)), struct write_turn, node);
}

static bool takes_turns(const struct request *request) {
    return request->operation.kind == OPERATION_LOCK && request->operation.footprint != 0;
}

static const struct request *first_single_write(const struct key_lock *lock) {
    const struct request *queued = key_lock_next_queued(lock, NULL);
    while (queued != NULL && (queued->operation.kind == OPERATION_LOCK || operation_is_read(&queued->operation))) {
        queued = key_lock_next_queued(lock, queued);
    }
    return queued;
}

static void end_turn(struct shard *shard, struct alarm *alarm) {
    struct write_turn *turn = CONTAINER_OF(alarm, struct write_turn, end);
    map_remove(&shard->coordinator->write_turns, &turn->node);
    waiters_wake(shard, &turn->parked, true);
    heap_give(turn);
}

static void begin_turn(struct shard *shard, struct view key, struct instant waits_since) {
    const uint64_t earned_ns = shard_now(shard).ns - waits_since.ns;
    const uint64_t limit_ns = shard->options.deadline_ms * NS_PER_MS / TURNS_PER_DEADLINE;
    struct write_turn *turn = heap_take_zeroed(sizeof(*turn));
    turn->end.ring = end_turn;
    list_init(&turn->parked);
    map_insert(&shard->coordinator->write_turns, &turn->node, hash64(key, 0));
    timers_schedule(&shard->timers, &turn->end.timer, instant_after_ns(shard_now(shard), min_u64(earned_ns, limit_ns)));
}

void write_turns_on_unlock(struct shard *shard, const struct request *holder, struct list *yielding) {
    const struct view key = holder->operation.key;
    struct key_lock *lock = key_lock_find(shard, key);
    ENSURE(takes_turns(holder) && lock != NULL && lock->holder == holder->id);
    key_lock_put_transactions_last(lock); /* even without a turn, a request waits for one transaction at most */
    const struct request *write = first_single_write(lock);
    if (write == NULL || holder->state != REQUEST_AGREEING || find_turn(shard, key) != NULL) {
        return;
    }
    begin_turn(shard, key, write->begun);
    LIST_FOR_EACH_SAFE (struct request, queued, waiter.link, &lock->queue) {
        if (takes_turns(queued)) {
            list_remove(&queued->waiter.link);
            list_push_back(yielding, &queued->waiter.link);
        }
    }
}

enum turn_verdict write_turns_judge(struct shard *shard, struct request *request, wake_function *wake) {
    struct write_turn *turn = takes_turns(request) ? find_turn(shard, request->operation.key) : NULL;
    if (turn == NULL) {
        return TURN_ADMITS;
    }
    ENSURE(!request->holds_key);
    if (!request->operation.lock.may_wait) {
        return TURN_REFUSES;
    }
    waiter_wait(&request->waiter, &turn->parked, wake);
    return TURN_PARKS;
}

void write_turns_init(struct shard *shard) {
    map_init(&shard->coordinator->write_turns, 0);
}

void write_turns_release(struct shard *shard) {
    struct map *turns = &shard->coordinator->write_turns;
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(turns, &cursor)) != NULL;) {
        map_remove(turns, node);
        heap_give(CONTAINER_OF(node, struct write_turn, node));
    }
    map_release(turns);
}
