/* Hands out this node's memory for large writes (docs/internals/memory.md), to its own clients and to other nodes. The
 * shards share that memory, and each has a queue of the tickets that wait for it.
 *
 * A write leaves a *backlog* behind when it has been answered: log entries, output for a slower replica, and records on
 * their way to the disk. The backlog is measured and not estimated, and a ticket also waits until it is small.
 *
 * Invariants:
 * - The granted tickets take at most the share for writes, unless there is only one.
 * - A ticket never takes the room that an older one waits for, in any shard.
 * - A backlog that does not shrink only delays a ticket, because its cause may be a fault that writes must survive. */
#ifndef GRAMME_CORE_LINKS_ROOM_QUEUE_H
#define GRAMME_CORE_LINKS_ROOM_QUEUE_H

#include "base/list.h"
#include "base/load/memory_budget.h"
#include "shared/alarm.h"

/* Set `bytes` and `on_granted`, and leave the rest zero. */
struct room_ticket {
    size_t bytes;
    void (*on_granted)(struct shard *shard, struct room_ticket *ticket);
    struct list_node link; /* while it waits */
    uint64_t number;
    bool is_granted;
};

struct room_queue {
    struct list waiting;
    struct instant backlog_met_at; /* when the first ticket had its room, but met a backlog; or 0 */
    struct instant backlog_shrunk_at;
    size_t backlog_seen_bytes; /* of the whole node, when a ticket last waited for it; 0: it has been small since */
    struct memory_account backlog;
    struct alarm poll;
};

/* All of these but the first need a memory budget. */

void room_queue_init(struct shard *shard);
/* Returns true if the ticket is granted at once. Otherwise `on_granted` follows in a later step. */
bool room_queue_enter(struct shard *shard, struct room_ticket *ticket);
/* Ends a ticket in any state. */
void room_queue_leave(struct shard *shard, struct room_ticket *ticket);
/* Reports the bytes in the shard's logs and connections. */
void room_queue_count_backlog(struct shard *shard);
bool room_queue_has_backlog(const struct shard *shard);
/* Asks for a memory poll (core/api.h) without the usual delay. */
void room_queue_poll_now(struct shard *shard);

#endif
