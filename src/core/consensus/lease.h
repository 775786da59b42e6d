/* Lets a leader answer a plain read without a confirmation. A shard holds one lease from each peer shard, for all the
 * partitions that it leads, so the messages do not grow with their number.
 *
 *     holder:    NONE --two reads in quick succession--> ASKED --GRANT--> HELD --90 ms after it asked--> NONE
 *                                                          ^                |
 *                                                          +--a later read--+
 *     grantor:   FREE --REQUEST--> BOUND --100 ms after the last one--> FREE
 *
 * A bound replica still votes, but names the holders of its leases. The candidate then opens its term only when each of
 * those has voted too, which ends that replica's own term, or after 100 ms. A leader that resigns thus delays nobody. A
 * replica that has just started has forgotten its grants, and names all replicas.
 *
 * A grant says nothing about earlier votes, so it carries their number. When that changes, the leases count for a
 * partition only after the grantors have confirmed its term again.
 *
 * Invariant: while leases_cover() is true, no greater term of the partition has been opened. A majority has confirmed
 * the term, and has not voted between that and its grants. Any election has one of these voters.
 *
 * That holds if the holder's clock runs at least 90% as fast as the others', so only the reads of lease_may_serve() may
 * rely on it. */
#ifndef GRAMME_CORE_CONSENSUS_LEASE_H
#define GRAMME_CORE_CONSENSUS_LEASE_H

#include "consensus/terms.h"

struct keyspace;

void leases_init(struct shard *shard);

/* ---- the holder ---- */

/* Whether the operation is a plain read of a key that is neither linearizable nor has strict quorums. */
bool lease_may_serve(const struct operation *operation, const struct keyspace *keyspace);
/* Whether this replica serves, and needs no confirmation for a read that has arrived by now. Each call counts as such a
 * read, and asks for what later ones will need. */
bool leases_cover(struct shard *shard, struct partition partition);
void leases_on_grant(struct shard *shard, const struct source *source, struct view body);

/* ---- the grantor ---- */

void leases_on_request(struct shard *shard, const struct source *source, struct view body);
/* This replica has promised a term to a candidate, which may be itself. Returns the replicas that may hold its lease,
 * with a bit for each place in the preference list. */
uint8_t leases_note_vote(struct shard *shard, struct partition partition);

/* ---- the candidate ---- */

/* A vote has named those holders. */
void leases_note_holders(const struct shard *shard, struct ballot_round *round, uint8_t holders);
bool leases_delay_opening(const struct shard *shard, const struct ballot_round *round);

#endif
