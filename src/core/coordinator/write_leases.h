/* A forwarded SET comes with a lease: its coordinator assigns no version after the lease has ended, and its sender
 * tries no other node before then (relay_leases.h). The lease is short, so that a SET soon gets past a failed node.
 *
 * A healthy coordinator can need longer, because the key is locked or the disks are busy. A second try would then run
 * beside the lock's holder, or apply the SET twice. The coordinator therefore asks to renew the lease in every tick,
 * unless a failure may be what holds the SET up.
 *
 * Invariant: a renewal counts at the coordinator from when it asked, and only once the sender has agreed. The sender
 * counts from when it agreed, so a lost or late message can only make the coordinator's lease the shorter one. */
#ifndef GRAMME_CORE_COORDINATOR_WRITE_LEASES_H
#define GRAMME_CORE_COORDINATOR_WRITE_LEASES_H

#include "shared/origin.h"

struct request;

enum {
    WRITE_LEASE_MS = 250,
    WRITE_LEASE_MARGIN_MS = 100, /* the error of the coordinator's estimate of a message's age */
};

/* The length of one lease, for a write of that size. */
uint32_t write_lease_ms(const struct shard *shard, size_t bytes);
/* Whether the request is a forwarded SET whose lease has not ended. */
bool write_lease_is_held(const struct shard *shard, const struct request *request);
/* The request must wait for its key's lock or for a handover. */
void write_leases_on_queued(struct shard *shard, const struct request *request);
/* Asks the sender of any forwarded request for another whole deadline (moving_queues.h). */
void write_leases_ask_for_deadline(struct shard *shard, const struct request *request);
void write_leases_tick(struct shard *shard);
void write_leases_on_renewed(struct shard *shard, const struct source *source, struct view body);

#endif
