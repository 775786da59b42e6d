/* What the modules of this folder share. Internal to the folder. */
#ifndef GRAMME_CORE_REGIONS_SHIPPING_STATE_H
#define GRAMME_CORE_REGIONS_SHIPPING_STATE_H

#include "regions/outbox.h"
#include "regions/shipped_operations.h"
#include "regions/sync.h"
#include "regions/sync_target.h"
#include "regions/unshipped.h"

/* Another region, to which this shard ships. */
struct destination {
    struct region region;
    bool is_active;
    struct outbox outbox;
    struct unshipped unshipped;
    struct sync_schedule schedule;
    struct instant confirmed_at[LIMIT_REPLICAS + 1]; /* when a write was last confirmed with that many copies */
    struct instant recount_began;                    /* the latest one at all replicas (shipping_report.h) */
    struct instant full_recount_began;
    struct instant recounted_until;
};

struct shipping {
    struct destination destinations[LIMIT_REGIONS];
    struct inbox *inbox; /* opaque, because the sending modules have no use for it */
    struct shipped_operations operations;
    struct syncs syncs;
    struct sync_target target;
    struct compressor compressor;
    struct buffer groups;             /* of the shipment that is being encoded */
    struct buffer batch;              /* scratch space */
    struct instant neighbour_lost_at; /* or when this shard began to ship */
    uint64_t writes_shipped, writes_deferred, objects_synced, bytes_sent, syncs_done;
};

/* The active destination after `previous`, or the first one for NULL. Returns NULL at the end. */
static inline struct destination *next_destination(const struct shard *shard, const struct destination *previous) {
    for (size_t i = previous == NULL ? 0 : previous->region.value + 1U; shipping_is_on(shard) && i < LIMIT_REGIONS;
         i++) {
        if (shard->shipping->destinations[i].is_active) {
            return &shard->shipping->destinations[i];
        }
    }
    return NULL;
}

/* Of two instants where 0 means none. */
static inline struct instant earliest(struct instant a, struct instant b) {
    return a.ns == 0 || (b.ns != 0 && b.ns < a.ns) ? b : a;
}

static inline struct instant destination_unshipped_since(const struct destination *to) {
    return earliest(outbox_oldest(&to->outbox), to->unshipped.oldest);
}

#endif
