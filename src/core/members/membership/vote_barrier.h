/* The last step before a wiped voter of the membership log votes again (council.h).
 *
 * The handshakes find every proposer that could still count a forgotten vote. They miss an ACCEPT that is still on its
 * way, and each shows its member at a different time. So the voter then sends all members a PREPARE with a *barrier*
 * ballot, which belongs to no proposer, and raises it until all have promised the same one at the same version. Then:
 *
 * - Every member refuses each ACCEPT that relied on a forgotten promise, since another voter promised that ballot too.
 * - If a forgotten vote helped to choose an entry, one of the promises carries that entry.
 * - No forgotten vote counts for a later version, because no other member had voted there. */
#ifndef GRAMME_CORE_MEMBERS_MEMBERSHIP_VOTE_BARRIER_H
#define GRAMME_CORE_MEMBERS_MEMBERSHIP_VOTE_BARRIER_H

#include "members/paxos/paxos_host.h"

/* All zeros before it starts. The owner zeroes it again when the version advances. */
struct vote_barrier {
    struct ballot ballot;
    struct member_set asked;
    struct member_set promised;
    struct instant retry_at;
    uint32_t raises;
    bool is_refused;
    bool has_found_entry; /* a member has accepted an entry for this version */
};

/* Sends whatever is due, and returns whether all members have promised. */
bool vote_barrier_advance(struct vote_barrier *barrier, const struct paxos_host *host);
void vote_barrier_receive(struct vote_barrier *barrier, const struct paxos_host *host, struct member_index from,
                          const struct consensus_word *word);

#endif
