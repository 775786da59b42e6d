/* The bound that this shard's clock may not reach before storage remembers a later one (version/clock.h). Others are
 * told of it, so that they know a store that was rolled back (members/gossip/witness.h). */
#ifndef GRAMME_CORE_MEMBERS_CLOCK_BOUND_H
#define GRAMME_CORE_MEMBERS_CLOCK_BOUND_H

struct shard;

/* Asks storage for a later one when the present one comes near. */
void clock_bound_keep(struct shard *shard);
/* Also stores the present bound again, as a probe of a disk that seems slow (links/impairment.h). */
void clock_bound_tick(struct shard *shard);

#endif
