/* A large write needs memory at its own node and at every replica of its keys. Its *claim* gets that room from each of
 * their queues (room_queue.h) before anything is sent, so a replica never has to refuse or stop reading.
 *
 *     own node                       each other member, in turn
 *     ASK (bytes) ---------------->  queues a ticket
 *                 <----------------  GRANT
 *     the write runs, and ends
 *     RELEASE -------------------->  frees the room
 *
 * Asking takes round trips. Each node therefore has a small *allowance* for writes that start without asking. The
 * allowances of all members together are a quarter of one node's share for writes.
 *
 * Invariants:
 * - Every claim asks the members in the order of their indexes, and its holder waits for no other claim. Claims thus
 *   cannot wait for each other in a cycle.
 * - A claim passes over a member that has disconnected or has been silent for seconds.
 * - ASK is repeated until the claim ends. A member frees the room if the repeats stop, so any message may be lost. */
#ifndef GRAMME_CORE_LINKS_ROOM_CLAIMS_H
#define GRAMME_CORE_LINKS_ROOM_CLAIMS_H

#include "shared/completions.h"
#include "shared/origin.h"

/* Front ends make their claims through core/api.h. */

void room_claims_init(struct shard *shard);
/* The shard sends nothing from now on. */
void room_claims_stop(struct shard *shard);
void room_claims_release(struct shard *shard);
void room_claims_tick(struct shard *shard);
void room_claims_receive(struct shard *shard, const struct source *source, struct view body);

/* Claims room for records of that size, which this shard is about to send to replicas of one of its partitions.
 * `on_granted` is called once, and perhaps before this returns. It gets the claim, for core_release_room(). */
void room_claim_for_records(struct shard *shard, struct partition partition, size_t bytes,
                            void (*on_granted)(struct shard *shard, void *owner, uint64_t claim), void *owner);

#endif
