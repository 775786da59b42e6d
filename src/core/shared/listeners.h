/* What the front ends have registered with a shard (core/api.h), and the functions that notify them. */
#ifndef GRAMME_CORE_SHARED_LISTENERS_H
#define GRAMME_CORE_SHARED_LISTENERS_H

#include "core/api.h"
#include "shared/alarm.h"
#include "shared/origin.h"

enum { FRONT_ENDS_MAX = 4 };

struct listeners {
    struct core_listener all[FRONT_ENDS_MAX];
    uint32_t count;
    const struct cache_listener *cache; /* or NULL */
    struct alarm turn_end;              /* is scheduled while a listener awaits that */
};

/* Visits each `listener` that has the function. */
#define LISTENERS_FOR_EACH(shard, function)                                                                            \
    for (const struct core_listener *listener = (shard)->listeners.all;                                                \
         listener < (shard)->listeners.all + (shard)->listeners.count; listener++)                                     \
        if (listener->function != NULL)

/* Calls one function of every listener that has it. */
#define NOTIFY_LISTENERS(shard, function, ...)                                                                         \
    LISTENERS_FOR_EACH (shard, function) {                                                                             \
        listener->function(listener->self, __VA_ARGS__);                                                               \
    }

void listeners_end_turn(struct shard *shard);
void listeners_collection_stored(struct shard *shard, struct view key);
/* UINT64_MAX if no listener holds an epoch back. */
uint64_t listeners_oldest_epoch(struct shard *shard, uint64_t epoch);
/* Returns false if no listener knows the question. */
bool listeners_ask(struct shard *shard, struct view question, struct buffer *answer);
/* Serves an OPERATION_CALL. */
void listeners_call(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
