/* The event loop of a shard whose work costs virtual time (cost.h). It follows server/loop/loop.c.
 *
 *     idle --input or a timer--> steps --their cost--> output leaves --its cost--> idle
 *
 * A turn runs its steps at once, all with the moment at which it began. The shard is then busy for as long as they have
 * cost. Input waits in its socket meanwhile, and replies, messages, mail and the disk's batch leave afterwards.
 *
 * A few steps must return their result to the simulator at once: opening or closing a connection, and node_call_api().
 * On a busy shard, they become part of the current turn. */
#ifndef GRAMME_SIM_WORLD_CPU_TURN_H
#define GRAMME_SIM_WORLD_CPU_TURN_H

#include "base/list.h"
#include "core/shard.h"
#include "sim/world/world.h"

enum { SIM_SHARDS_MOST = 4 };

struct sim_shard;

/* What has arrived at a socket, and has not been read. */
struct socket_input {
    struct list_node readable;
    struct buffer bytes;
    size_t messages;
};

struct turn {
    struct world_event event; /* the next turn, or the end of this one's work */
    bool is_busy;
    bool is_woken; /* the next turn must begin at once */
    bool has_sent;
    bool has_unread_input; /* of a link; as in server/loop/turn_meter.h, this turn and the next are reported as one */
    bool has_backlog;      /* that input has requests */
    struct moment moment;
    struct instant began, busy_until; /* in the world's time */
    struct instant clock;             /* the last reading, in the node's time */
    uint64_t owed_ns;                 /* work that `busy_until` does not include yet */
    uint64_t work_ns;
    uint64_t unreported_ns, total_ns; /* of work */
    struct list readable_links, readable_sessions;
    struct buffer mail[SIM_SHARDS_MOST]; /* by sender */
};

void turn_init(struct sim_shard *shard);
/* The shard's sessions must have dropped their input. */
void turn_release(struct sim_shard *shard);
/* Begins a turn as soon as the shard is idle. */
void turn_wake(struct sim_shard *shard);
/* Charges for one step, and returns its moment. */
struct moment turn_step(struct sim_shard *shard);

void socket_input_add(struct socket_input *input, struct list *readable, struct view bytes);
void socket_input_drop(struct socket_input *input);

#endif
