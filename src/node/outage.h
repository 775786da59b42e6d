/* A node that can serve no key closes its clients' connections, because most libraries pass its errors on and keep the
 * connection, but open a new one after a close. A pool or a load balancer can then choose another node.
 *
 *     STARTING --can serve--> SERVING --has served no key for OUTAGE_TICKS--> DISMISSING
 *                                ^---------------------can serve------------------+
 *
 * Connections that are opened later stay open and get errors, so that a client without another node does not keep
 * reconnecting. */
#ifndef GRAMME_NODE_OUTAGE_H
#define GRAMME_NODE_OUTAGE_H

#include "core/api.h"

/* Two seconds: the links of a node that was only paused are back by then, and a health check has had time to fail.
 * Ticks are counted, so that the pause itself does not count. */
enum { OUTAGE_TICKS = 20 };

/* It starts as zero. */
struct outage_watch {
    bool has_served;
    uint32_t ticks;
    struct instant declared_at;
};

/* Returns true while the connections that were open at `declared_at` should be closed. */
bool outage_tick(struct outage_watch *outage, const struct shard *core);

#endif
