#include "shared/listeners.h"

#include "shared/shard_state.h"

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
