/* Clients that are blocked until a collection has an element, as in BLPOP. A client's node asks the coordinator of each
 * key, which also takes the pushes. That wakes one client for each new element, the longest waiting first. A client
 * that is woken but waits no more passes its turn on.
 *
 * A wait ends by itself after its time, and the client's node asks again. A lost one therefore costs a moment, and
 * never an element.
 *
 * Leaders also change while nothing fails (members/leaders/preferred_leader.h), and the clients must keep their order
 * then. A leader that resigns therefore sends their places to its successor, which keeps each until that client asks
 * again. */
#ifndef GRAMME_CORE_QUEUES_WAITS_H
#define GRAMME_CORE_QUEUES_WAITS_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "base/view.h"
#include "queues/held_replies.h"
#include "wire/operations/waits_message.h"

struct operation;
struct origin;
struct shard;

struct waits {
    struct map crowds;    /* by hash of key */
    struct map by_client; /* the waits, by hash of key and waiter */
    struct list woken;    /* crowds; empty between steps */
    struct pool crowd_pool;
    struct pool wait_pool;
};

void waits_init(struct shard *shard);
void waits_release(struct shard *shard);
/* These two take an OPERATION_WAIT_FOR_ITEM. The first says whether its client can count among woken_clients.h. */
bool waits_go_first(const struct shard *shard, const struct operation *operation);
void waits_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Whether the client has kept its place, and the key's items belong to clients that were woken before it. */
bool waits_is_behind_woken(const struct shard *shard, struct view key, int64_t waiter);
/* The client will not ask again, so it needs its place no more. */
void waits_leave(struct shard *shard, struct view key, int64_t waiter);
/* Whether a client sleeps on the key in order to move an item (OPERATION_FOR_MOVE). */
bool waits_has_mover(const struct shard *shard, struct view key);
bool waits_has_any(const struct shard *shard, struct view key);
/* Wakes up to `count` clients for each question that the key was asked, and all clients of XREAD. Clients that must
 * await their turn (woken_clients.h) are woken by a later call, whose `count` may be 0. */
void waits_wake(struct shard *shard, struct view key, uint32_t count);
/* Ends the waits of the partition's clients that keep a place, and adds those places to `messages`. Returns where the
 * clients are. The caller sends the messages, and then calls waits_ask_again(), which may send others. */
struct handed_clients {
    struct origin *origins; /* in the scratch arena */
    size_t count;
};
struct handed_clients waits_hand_over(struct shard *shard, struct partition partition, struct buffer *messages);
void waits_ask_again(struct shard *shard, struct handed_clients clients);
void waits_on_handover(struct shard *shard, const struct source *source, struct view body);
/* Wakes every client of the partition, so that it asks the next leader. */
void waits_wake_partition(struct shard *shard, struct partition partition);
/* Wakes every client of the partitions that pass the filter. */
typedef bool partition_filter(const struct shard *shard, struct partition partition, const void *argument);
void waits_wake_partitions(struct shard *shard, partition_filter *filter, const void *argument);

#endif
