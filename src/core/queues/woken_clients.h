/* Lets the blocked clients that a write has woken go first. Redis serves them before it runs another command. Here they
 * must first hear of the write, and a later LPOP or DEL could take their item away in the meantime.
 *
 * While a key has woken clients, its other writes therefore wait. Further additions go on, unless they would keep those
 * writes waiting for ever. A client stops counting as woken when it reports that it is done, when it sleeps again, or
 * after WOKEN_MS_MAX.
 *
 * With `ordering strict`, a blocking pop has the key to itself, so that nobody sees an item that Redis would have given
 * away. Reads and additions wait too, and clients are woken one by one. */
#ifndef GRAMME_CORE_QUEUES_WOKEN_CLIENTS_H
#define GRAMME_CORE_QUEUES_WOKEN_CLIENTS_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

enum { WOKEN_MS_MAX = 250 };
/* No client has this id. */
enum { WAITER_DONE = -1 };

struct woken_clients {
    struct map keys; /* by hash */
    struct pool key_pool;
    struct pool client_pool;
};

void woken_clients_init(struct woken_clients *woken);
void woken_clients_release(struct woken_clients *woken);

bool woken_clients_are_alone(const struct shard *shard);
/* `waiter` is that of the client's OPERATION_WAIT_FOR_ITEM. */
void woken_clients_add(struct shard *shard, struct view name, int64_t waiter);
/* The waiting requests go on in a later step, and never in the middle of waking clients. */
void woken_clients_remove(struct shard *shard, struct view name, int64_t waiter);
/* Returns true if the operation is only the report of a client that is done, and removes that client. */
bool woken_clients_take_report(struct shard *shard, const struct operation *operation);
/* Moves the woken clients of the partition's keys into WAITS messages (queues/waits.h). */
void woken_clients_hand_over(struct shard *shard, struct partition partition, struct buffer *messages);
bool woken_clients_include(const struct shard *shard, struct view name, int64_t waiter);
bool woken_clients_exist(const struct shard *shard, struct view name);
/* The waiters among which the operation's request must wait, or NULL. */
struct list *woken_clients_queue(const struct shard *shard, const struct operation *operation);
/* Whether the operation must not come between a write and the blocked clients that it serves. */
bool woken_clients_precede(const struct shard *shard, const struct operation *operation);

#endif
