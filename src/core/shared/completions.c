#include "shared/completions.h"

#include "shared/shard_state.h"

static uint64_t token_of(struct completions *completions, void (*handler)(void), uint64_t id) {
    uint32_t index = 0;
    ENSURE(!token_has_handler(id));
    while (index < completions->count && completions->handlers[index] != handler) {
        index++;
    }
    if (index == completions->count) {
        ENSURE(completions->count < COMPLETION_HANDLERS_MAX);
        completions->handlers[completions->count++] = handler;
    }
    return (uint64_t)(index + 1) << COMPLETION_ID_BITS | id;
}

static uint64_t id_of(uint64_t token) {
    return token & (UINT64_MAX >> (64 - COMPLETION_ID_BITS));
}

static uint32_t index_of(const struct completions *completions, uint64_t token) {
    const uint32_t index = (uint32_t)(token >> COMPLETION_ID_BITS) - 1;
    ENSURE(index < completions->count);
    return index;
}

uint64_t write_token(struct shard *shard, write_handler *on_written, uint64_t id) {
    return token_of(&shard->completions, (void (*)(void))on_written, id);
}

void write_barrier(struct shard *shard, enum durability durability, write_handler *on_written, uint64_t id) {
    const struct storage *storage = &shard->options.storage;
    const enum storage_status status = storage->barrier(storage->self, durability, write_token(shard, on_written, id));
    if (status != STORAGE_PENDING) {
        on_written(shard, id, status == STORAGE_FOUND);
    }
}

bool scan_begin(struct shard *shard, const struct scan_range *range, scan_handler *on_scanned, uint64_t id) {
    return scan_begin_matching(shard, range, (struct view){0}, on_scanned, id);
}

bool scan_begin_matching(struct shard *shard, const struct scan_range *range, struct view pattern,
                         scan_handler *on_scanned, uint64_t id) {
    const struct storage *storage = &shard->options.storage;
    const uint64_t token = token_of(&shard->completions, (void (*)(void))on_scanned, id);
    return storage->scan(storage->self, range, pattern, token) == STORAGE_PENDING;
}

void write_complete(struct shard *shard, uint64_t token, bool is_durable) {
    const struct completions *completions = &shard->completions;
    ((write_handler *)completions->handlers[index_of(completions, token)])(shard, id_of(token), is_durable);
}

void scan_complete(struct shard *shard, struct scan_page page) {
    const uint64_t token = page.id;
    const struct completions *completions = &shard->completions;
    page.id = id_of(token);
    ((scan_handler *)completions->handlers[index_of(completions, token)])(shard, &page);
}
