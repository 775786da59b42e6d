/* How a request, or a step of a commit, waits for an event.
 *
 * What it waits for has a list of waiters, and wakes them when the event happens. So nothing has to search for waiters
 * or look at them again and again. A waiter is in one list at a time, and leaves early by removing its link.
 *
 *      the event                                          its list
 *      a term begins, is confirmed or commits an entry    the partition's leader (consensus/terms.h)
 *      a version can be assigned                          shard.awaiting_versions (coordinator/writes/versioning.h)
 *      the clients that a write has woken are served      their key (queues/woken_clients.h)
 *      single writes have had their turn                  their key (coordinator/locks/write_turns.h)
 *
 * A request uses the same link in the queues that admit one request at a time, such as that of a key's lock. */
#ifndef GRAMME_CORE_SHARED_WAITER_H
#define GRAMME_CORE_SHARED_WAITER_H

#include "base/list.h"

#include <stdint.h>

struct shard;
struct waiter;

/* `has_happened` is false if the event will never come, as when a term has ended. */
typedef void wake_function(struct shard *shard, struct waiter *waiter, bool has_happened);

struct waiter {
    struct list_node link;
    wake_function *wake;
    /* At a leader: */
    uint64_t index; /* that must be committed */
    uint64_t probe; /* that a majority must answer; or 0 */
};

static inline void waiter_wait(struct waiter *waiter, struct list *waiters, wake_function *wake) {
    waiter->wake = wake;
    list_push_back(waiters, &waiter->link);
}

/* Wakes the waiters in their order. One that waits again meanwhile stays for the next event. */
static inline void waiters_wake(struct shard *shard, struct list *waiters, bool has_happened) {
    struct list taken;
    list_init(&taken);
    list_append(&taken, waiters);
    LIST_DRAIN (struct waiter, waiter, link, &taken) {
        waiter->wake(shard, waiter, has_happened);
    }
}

#endif
