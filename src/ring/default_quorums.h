/* A read or write quorum that nobody has set to a number is a majority of the replicas, and follows their number.
 *
 * A table of keyspaces always holds numbers, and records the N that its default quorums are a majority of. Releases up
 * to 0.6.0 did not record which quorums were set, so an unmarked quorum counts as a default only if it equals that
 * majority. */
#ifndef GRAMME_RING_DEFAULT_QUORUMS_H
#define GRAMME_RING_DEFAULT_QUORUMS_H

#include "ring/keyspace.h"
#include "ring/ring.h"

/* The N that the table's default quorums are a majority of. */
uint32_t default_quorums_replicas(const struct keyspace_table *table, const struct ring *ring);
/* The N that they should be a majority of. During a membership change that is the larger of the old and the new one,
 * and with regions it is that of the largest region. Replicas that the cluster has no members for do not raise it. */
uint32_t default_quorums_wanted_replicas(const struct keyspace_table *table, const struct ring *ring);
/* Marks as fixed each quorum that is not a majority of `replicas`. */
void default_quorums_mark_others(struct keyspace *keyspace, uint32_t replicas);
/* Whether default_quorums_adapt() would change a quorum. */
bool default_quorums_are_outdated(const struct keyspace_table *table, const struct ring *ring);
/* A primary quorum that was equal to its quorum stays equal, so that a strict quorum stays strict. */
void default_quorums_adapt(struct keyspace_table *table, const struct ring *ring);

#endif
