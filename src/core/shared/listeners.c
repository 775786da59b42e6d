#include "shared/listeners.h"

#include "shared/shard_state.h"

static void call(void (*function)(void *self), void *self) {
    if (function != NULL) {
        function(self);
    }
}

void listeners_tick(struct shard *shard) {
    for (uint32_t i = 0; i < shard->listeners.count; i++) {
        call(shard->listeners.all[i].on_tick, shard->listeners.all[i].self);
    }
}

void listeners_poll_memory(struct shard *shard) {
    for (uint32_t i = 0; i < shard->listeners.count; i++) {
        call(shard->listeners.all[i].on_memory_poll, shard->listeners.all[i].self);
    }
}

void listeners_revoke_users(struct shard *shard) {
    for (uint32_t i = 0; i < shard->listeners.count; i++) {
        call(shard->listeners.all[i].on_users_revoked, shard->listeners.all[i].self);
    }
}

void listeners_collection_stored(struct shard *shard, struct view key) {
    if (key_is_internal(key)) {
        NOTIFY_LISTENERS(shard, on_rows_stored, key)
    }
}

uint64_t listeners_oldest_epoch(struct shard *shard, uint64_t epoch) {
    uint64_t oldest = UINT64_MAX;
    for (uint32_t i = 0; i < shard->listeners.count; i++) {
        const struct core_listener *listener = &shard->listeners.all[i];
        const uint64_t held = listener->oldest_epoch != NULL ? listener->oldest_epoch(listener->self, epoch) : oldest;
        oldest = held < oldest ? held : oldest;
    }
    return oldest;
}

bool listeners_ask(struct shard *shard, struct view question, struct buffer *answer) {
    for (uint32_t i = 0; i < shard->listeners.count; i++) {
        const struct core_listener *listener = &shard->listeners.all[i];
        if (listener->on_question != NULL && listener->on_question(listener->self, question, answer)) {
            return true;
        }
    }
    return false;
}
