/* The router takes an operation to the node and shard that coordinate it, and its result back. Any node accepts any
 * request, and forwards it at most once (Dynamo, section 6.4). router_choice.h says where to.
 *
 *      session's shard --mail--> partition's shard --+-- coordinate here
 *                                                    +-- peer channel to a replica (`hopped`)
 *
 * An operation on its way elsewhere is a relay. If its target is slow or becomes unreachable:
 *
 * - A read also goes to another replica.
 * - A write for a leader is sent again with its id (resending.h).
 * - A sloppy write is in doubt. If its target is only silent, the reply waits for the deadline, so that the write
 *   cannot take effect after the client's next one.
 * - An operation that no replica has taken is offered to all of them again, until one leads or it becomes sloppy
 *   (sloppy.h).
 * - A LOCK is answered as soon as its target is silent. Its relay stays, to release a lock that is granted later. */
#ifndef GRAMME_CORE_ROUTING_ROUTER_H
#define GRAMME_CORE_ROUTING_ROUTER_H

#include "base/figure.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

struct router {
    struct map relays; /* by request id */
    struct list active;
    struct pool relay_pool;
    uint64_t forwarded, retried, in_doubt, sloppy;
};

enum { RELAY_PATIENCE_MS = 150 }; /* before a read is tried at another replica too */

void router_init(struct shard *shard);
void router_release(struct shard *shard);

/* Routes an operation that begins in this shard to the node and shard that serve it. */
void router_route(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Routes an operation that has been admitted at the shard of its key. `hopped`: another node forwarded it. */
void router_route_key(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      struct partition partition, bool hopped);
/* For an operation that this replica has taken, but cannot serve. */
void router_route_again(struct shard *shard, const struct operation *operation, const struct origin *origin,
                        struct partition partition);

/* Asks that member, or that other shard of this node, once and nobody else; who goes out of reach has not answered. */
void router_ask_member(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct member_index member);
void router_ask_shard(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      uint32_t to_shard);

/* Answers an ORIGIN_MESSAGE. */
void router_send_result(struct shard *shard, const struct origin *origin, const struct result *result);

void router_on_operation(struct shard *shard, const struct source *source, struct view body, struct view tagged);
void router_on_abandoned(struct shard *shard, const struct source *source, struct view body);
void router_on_progress(struct shard *shard, const struct source *source, struct view body);
void router_on_result(struct shard *shard, const struct source *source, struct view body, struct view tagged);
void router_peer_lost(struct shard *shard, struct member_index member);

/* For people and for monitoring. */
void router_figures(const struct shard *shard, const struct figure_list *list);

#endif
