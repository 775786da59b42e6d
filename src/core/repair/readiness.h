/* Whether a shard has caught up enough for its node to pass the readiness probe. Orchestrators take the probe to mean
 * "the next node may be replaced", and load balancers take it to mean "send clients here".
 *
 *      JOINING --the ring makes the node an owner--+
 *      COMPARING --has met each reachable owner----+--> READY
 *      REFILLING --has met every other owner--> AWAITING_HINTS --no member holds hints--> READY
 *      AWAITING_REGIONS --none of its incomplete replicas is withheld (region_recovery.h)--> one of the above
 *
 * A shard whose data is intact starts as READY. It starts as COMPARING if it may lack some data: after damage,
 * with older data, after a crash with keyspaces that are not `sync`, or with an empty store. It goes to REFILLING, from
 * any state, when it learns that its store is a replacement (repair/recovery.h).
 *
 * Safety: a replacement is not READY before it has all that every other owner had, however long that takes. An owner
 * that is down may have the only remaining copy of a write.
 * Liveness: only a replacement, or a shard whose region may have lost data, waits for a node that is down. READY never
 * ends because of another node. */
#ifndef GRAMME_CORE_REPAIR_READINESS_H
#define GRAMME_CORE_REPAIR_READINESS_H

#include "base/identity.h"
#include "shared/readiness_state.h"

struct shard;

/* COMPARING and AWAITING_HINTS end after this long without progress, as when a peer's disk is full. */
enum { READINESS_STALL_MS = 60000 };

struct readiness {
    enum readiness_state state;
    bool has_refilled;
    uint64_t least_pending; /* the least work that was left at any time in this state */
    struct instant progress_at;
};

/* Called at the start, at each heartbeat, and when a link comes up. */
void readiness_update(struct shard *shard);

#endif
