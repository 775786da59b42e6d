/* Replication between regions. This is the folder's public header; docs/internals/regions.md has the design.
 *
 *      a write --> outbox --SHIPMENT--> inbox of one remote replica --> that region's other replicas
 *                    |   <--RECEIPT----
 *                    +--it cannot be sent, or is refused--> unshipped mark --> sync: compare, and ship what differs
 *
 * Invariant: until another region has a write, the write is in its coordinator's outbox or under one of its unshipped
 * marks. A node that loses contact with a neighbour marks everything that the neighbour may not have shipped. */
#ifndef GRAMME_CORE_REGIONS_SHIPPING_H
#define GRAMME_CORE_REGIONS_SHIPPING_H

#include "base/figure.h"
#include "regions/shipping_types.h"
#include "shared/origin.h"

/* Ships PUTs of one partition as one atomic batch, without those of regional keys. `since` is when a node first stored
 * one of them. For each PUT with a request id, shard->up.shipped() follows in a later step once for each region that
 * has stored it.
 */
void shipping_add_puts(struct shard *shard, const struct message_put *puts, size_t count, struct instant since);

/* As core_ship(), for an operation that another region coordinates. */
void shipping_add_operation(struct shard *shard, struct region region, const struct operation *operation,
                            const struct origin *origin);

/* For a former replica that takes no more writes. Returns true if all replicas in that other region durably have what
 * this shard stores of the partition. Otherwise a sync brings that about, and the caller asks again later. */
bool shipping_hand_off(struct shard *shard, struct partition partition, struct region region);

/* Counts all that this shard stores as unshipped from now on. */
void shipping_sync_all(struct shard *shard);

/* ---- progress ---- */

struct shipping_progress {
    /* The region has every write that this shard answers for and that is older than this. 0: it has all of them. */
    struct instant unshipped_since;
    uint64_t backlog_bytes; /* leaves out what was inherited from a neighbour or from the previous incarnation */
};

struct shipping_progress shipping_progress_to(const struct shard *shard, struct region region);
/* Whether all other regions have every write that this shard answers for, up to that instant. */
bool shipping_is_done_until(const struct shard *shard, struct instant until);
/* Whether they have every such write that is older than `ms`. */
bool shipping_lags_less(const struct shard *shard, uint64_t ms);
/* The partitions that this shard still has to copy to regions that are being added. */
uint32_t shipping_partitions_to_fill(const struct shard *shard);
bool shipping_has_backlog(const struct shard *shard);
/* The garbage-collection epoch of the oldest object that a sync or a catch-up has on its way, or UINT64_MAX. Later
 * epochs wait for it, because an object that takes longer to cross than an epoch lasts would be refused every time. */
uint64_t shipping_oldest_epoch(const struct shard *shard);
void shipping_figures(const struct shard *shard, const struct figure_list *list);

/* ---- events ---- */

void shipping_release(struct shard *shard);
/* At the start, and whenever the ring has changed. */
void shipping_adopt(struct shard *shard);
void shipping_tick(struct shard *shard, bool all_know_ring);
void shipping_peer_lost(struct shard *shard, struct member_index member);
void shipping_partition_lost(struct shard *shard, struct partition partition);
void shipping_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
void shipping_on_put_answer(struct shard *shard, struct member_index from, uint64_t request, enum answer_status status);

#endif
