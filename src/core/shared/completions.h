/* Storage answers a write or a scan in a later step, and names it by a token. The token's upper byte stands for the
 * function that takes the answer, and the rest is a number of the caller's. Nothing is allocated, so a token needs no
 * release if storage answers at once. */
#ifndef GRAMME_CORE_SHARED_COMPLETIONS_H
#define GRAMME_CORE_SHARED_COMPLETIONS_H

#include "shared/storage.h"

struct shard;

typedef void write_handler(struct shard *shard, uint64_t id, bool is_durable);
typedef void scan_handler(struct shard *shard, const struct scan_page *page);

enum { COMPLETION_ID_BITS = 56, COMPLETION_HANDLERS_MAX = 48 };

/* The handlers that have been used so far. A token with 0 in its upper byte is the address of a `waiting_write`. */
struct completions {
    void (*handlers[COMPLETION_HANDLERS_MAX])(void);
    uint32_t count;
};

uint64_t write_token(struct shard *shard, write_handler *on_written, uint64_t id);
/* Calls the handler when all earlier writes are that durable or have failed, which may be before this returns. */
void write_barrier(struct shard *shard, enum durability durability, write_handler *on_written, uint64_t id);
/* Returns false if the store has failed. The handler is then not called. */
bool scan_begin(struct shard *shard, const struct scan_range *range, scan_handler *on_scanned, uint64_t id);
/* Its pages have only the keys that match the pattern, unless that is empty. */
bool scan_begin_matching(struct shard *shard, const struct scan_range *range, struct view pattern,
                         scan_handler *on_scanned, uint64_t id);

static inline bool token_has_handler(uint64_t token) {
    return token >> COMPLETION_ID_BITS != 0;
}

void write_complete(struct shard *shard, uint64_t token, bool is_durable);
/* The page's `id` is the token. The handler gets the caller's number instead. */
void scan_complete(struct shard *shard, struct scan_page page);

#endif
