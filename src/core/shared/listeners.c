#include "shared/listeners.h"

#include "shared/shard_state.h"
#include "wire/operation.h"

static void on_turn_end_due(struct shard *shard, struct alarm *alarm) {
    timers_cancel(&shard->timers, &alarm->timer);
    LISTENERS_FOR_EACH (shard, on_turn_end) {
        listener->on_turn_end(listener->self);
    }
}

void core_await_turn_end(struct shard *shard) {
    struct alarm *alarm = &shard->listeners.turn_end;
    if (!timer_is_scheduled(&alarm->timer)) {
        alarm->ring = on_turn_end_due;
        timers_schedule(&shard->timers, &alarm->timer, instant_after_ns(shard_now(shard), 1));
    }
}

void listeners_end_turn(struct shard *shard) {
    if (timer_is_scheduled(&shard->listeners.turn_end.timer)) {
        on_turn_end_due(shard, &shard->listeners.turn_end);
    }
}

void listeners_collection_stored(struct shard *shard, struct view key) {
    if (key_is_internal(key)) {
        NOTIFY_LISTENERS(shard, on_rows_stored, key)
    }
}

uint64_t listeners_oldest_epoch(struct shard *shard, uint64_t epoch) {
    uint64_t oldest = UINT64_MAX;
    LISTENERS_FOR_EACH (shard, oldest_epoch) {
        const uint64_t held = listener->oldest_epoch(listener->self, epoch);
        oldest = held < oldest ? held : oldest;
    }
    return oldest;
}

bool listeners_ask(struct shard *shard, struct view question, struct buffer *answer) {
    LISTENERS_FOR_EACH (shard, on_question) {
        if (listener->on_question(listener->self, question, answer)) {
            return true;
        }
    }
    return false;
}

static_assert(sizeof(struct origin) <= sizeof(struct core_caller), "a caller holds an origin");

void listeners_call(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct core_caller caller = {0};
    memcpy(&caller, origin, sizeof(*origin));
    LISTENERS_FOR_EACH (shard, on_call) {
        listener->on_call(listener->self, &caller, operation->key, operation->value);
        return;
    }
    origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "ERR internal error: no front end takes calls");
}

void core_answer_call(struct shard *shard, const struct core_caller *caller, struct view reply) {
    struct origin origin;
    memcpy(&origin, caller, sizeof(origin));
    origin_answer(shard, &origin, &(struct result){.outcome = OUTCOME_DONE, .object = reply});
}
