/* Lets the blocked clients that a write has woken go first. Redis serves them before it runs another command. Here they
 * must first hear of the write, and a later LPOP or DEL could take their item away in the meantime.
 *
 * While a key has woken clients, its other writes therefore wait. Further additions go on, unless they would keep those
 * writes waiting for ever. A client stops counting as woken when it reports that it is done, when it sleeps again, or
 * after WOKEN_MS_MAX. */
#ifndef GRAMME_CORE_QUEUES_WOKEN_CLIENTS_H
#define GRAMME_CORE_QUEUES_WOKEN_CLIENTS_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

enum { WOKEN_MS_MAX = 250 };

/* Takes the requests that have waited, and empties the list. */
typedef void woken_clients_handler(struct shard *shard, struct list *requests);

struct woken_clients {
    struct map keys; /* by hash; keys with equal hashes count as one */
    struct pool key_pool;
    struct pool client_pool;
    woken_clients_handler *on_served;
};

void woken_clients_init(struct woken_clients *woken, woken_clients_handler *on_served);
void woken_clients_release(struct woken_clients *woken);

/* `waiter` is that of the client's OPERATION_WAIT_FOR_ITEM. */
void woken_clients_add(struct shard *shard, struct view name, int64_t waiter);
void woken_clients_remove(struct shard *shard, struct view name, int64_t waiter);
/* The list in which the operation's request must wait, or NULL. */
struct list *woken_clients_queue(const struct shard *shard, const struct operation *operation);
/* Whether the operation could take away what a blocked client is about to get. */
bool operation_may_overtake_woken(const struct operation *operation);

#endif
