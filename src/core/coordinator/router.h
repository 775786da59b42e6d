/* The router: takes an operation to the one place that coordinates it, and its result back. Any node takes any request;
 * a node that owns no replica of the key forwards once (Dynamo, section 6.4, with the ring known to servers and
 * clients).
 *
 *      session's shard --mail--> partition's shard --+-- owner: coordinate here
 *                                                    +-- not an owner: link to the best owner in reach (`hopped`)
 *
 * An operation on its way elsewhere is a relay. When its target goes out of reach or is slow, a read goes to another
 * owner at once. A plain SET may go to another owner too, but not before the first try can have no more effect: a
 * SET that waited in a stopped process and then came alive would replace what was written, and answered, since. So
 * each try of a SET is good for RELAY_TRY_MS only: its coordinator stamps nothing after that (it still answers for
 * what it stamped), and does not begin what is older on arrival (ages are told by the sender's monotonic clock); and
 * the next try waits RELAY_TRY_MARGIN_MS more. For the same reason a SET that is done by one try is answered when no
 * other can have an effect any more. Any other write is tried once. It ends in doubt when its target is gone, and
 * where that has merely fallen silent when its time is over: nothing comes of it any more then, so what its client
 * writes next stays. Meanwhile other writes of the key go by another owner. A HOLD is answered at once when its
 * target falls silent, and its relay stays: if the key is held after all, it lets go of it. */
#ifndef GRAMME_CORE_COORDINATOR_ROUTER_H
#define GRAMME_CORE_COORDINATOR_ROUTER_H

#include "base/blobs.h"
#include "base/figure.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/alarm.h"
#include "shared/origin.h"

struct router {
    struct map relays; /* by request id */
    struct map writes; /* forwarded writes by hash of key: the one under way, others wait behind it in order */
    struct list active;
    struct list ready; /* relays that lead the writes of their key now, and are to be sent */
    bool is_sending;
    struct pool relay_pool;
    uint64_t forwarded, retried, in_doubt;
};

enum {
    RELAY_PATIENCE_MS = 150,   /* before a read is tried at another owner too */
    RELAY_TRY_MS = 250,        /* a plain SET that is forwarded is good for so long at one coordinator */
    RELAY_TRY_MARGIN_MS = 100, /* error of the age that the coordinator sees */
};

void router_init(struct shard *shard);
void router_release(struct shard *shard);

/* Routes an operation that begins in this shard to the node and shard that serve it. */
void router_route(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Routes an operation that has been admitted at the shard of its key. `hopped`: another node forwarded it. */
void router_route_key(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      struct partition partition, bool hopped);

/* Sends the operation to that replica of the partition, and to no other. */
void router_forward_to(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct partition partition, struct member_index replica);
/* Sends the operation to the first reachable replica that runs release 0.2.0. False if there is none. */
bool router_forward_to_old_release(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                   struct partition partition);

/* Asks that member, or that other shard of this node, once and nobody else; who goes out of reach has not answered. */
void router_ask_member(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct member_index member);
void router_ask_shard(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      uint32_t to_shard);

/* Answers an ORIGIN_MESSAGE. */
void router_send_result(struct shard *shard, const struct origin *origin, const struct result *result);
/* Answers an ORIGIN_RELAY. */
void router_on_stand_in_answer(struct shard *shard, uint64_t id, const struct result *result);

void router_on_operation(struct shard *shard, const struct source *source, struct view body);
/* A long write (long_writes.h) tells its sender regularly that it is making progress, and gets another deadline each
 * time. Its version was assigned within the first. */
void router_send_still_working(struct shard *shard, const struct origin *origin);
/* Asks the sender to wait for another deadline plus `extra_ms`, before a step in which this shard cannot report. */
void router_ask_for_time(struct shard *shard, const struct origin *origin, uint32_t extra_ms);
void router_on_still_working(struct shard *shard, const struct source *source, struct view body);
void router_on_result(struct shard *shard, const struct source *source, struct view body);
void router_peer_lost(struct shard *shard, struct member_index member);
void router_on_alarm(struct shard *shard, struct alarm *alarm);

/* For people and for monitoring. */
void router_figures(const struct shard *shard, const struct figure_list *list);

#endif
