/* The first part of the handshake, in which both ends of a connection prove that they have the cluster's secret
 * (version/proof.h). Every peer connection begins so, with or without TLS. greeting.c does the rest.
 *
 *      dialer                                                 acceptor
 *      LINK_AWAITS_HELLO  --- HELLO: ids, challenge ------>   LINK_AWAITS_HELLO
 *      LINK_AWAITS_PROOF  <-- HELLO: ids, challenge -------   LINK_AWAITS_PROOF
 *      LINK_GREETING      <-- PROOF of both HELLOs --------
 *                         --- PROOF of both HELLOs ------->   LINK_GREETING
 *
 * An end that gets a wrong proof answers WRONG_PROOF and ignores all further input, so both ends can log the cause.
 *
 * Invariant: a link reaches LINK_GREETING only if a holder of the secret has signed this connection's two HELLOs in the
 * other end's role. Until then, the shard sends only these three messages on the link, and changes nothing outside the
 * link except the reason that it reports for an unreachable member.
 *
 * A recorded proof fails, because it lacks the new challenge. A reflected proof fails, because it has the wrong role. A
 * proof that was meant for another node fails, because a HELLO names its receiver and no other node answers it. */
#ifndef GRAMME_CORE_PEER_PROOF_H
#define GRAMME_CORE_PEER_PROOF_H

#include "links/lane.h"

enum peer_proof_step {
    PEER_PROOF_PENDING,
    PEER_PROOF_PASSED, /* the link is in LINK_GREETING, and `link->hello` has the peer's HELLO */
    PEER_PROOF_LINK_GONE,
};

static inline bool peer_proof_is_pending(const struct link *link) {
    return link->state == LINK_AWAITS_HELLO || link->state == LINK_AWAITS_PROOF;
}

/* The dialer's connection is open. */
void peer_proof_begin(struct shard *shard, struct link *link);
/* Takes a message of a link whose proof is pending. */
enum peer_proof_step peer_proof_receive(struct shard *shard, struct link *link, const struct frame *frame);
/* A message is incomplete. Closes the link if it is longer than any of this part, which bounds a stranger's memory. */
void peer_proof_limit_input(struct shard *shard, struct link *link);
/* Closes a link whose peer has rejected this node's proof. */
void peer_proof_on_rejection(struct shard *shard, struct link *link);

#endif
