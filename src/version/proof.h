/* Proofs that a node has the cluster's secret. A proof is the SipHash-2-4-128 tag of a message, so it reveals nothing
 * of the secret. A node signs with `cluster-secret`, and also accepts `previous-cluster-secret`, which lets an operator
 * change the secret node by node. */
#ifndef GRAMME_VERSION_PROOF_H
#define GRAMME_VERSION_PROOF_H

#include "version/token.h"

struct proof {
    uint8_t bytes[16];
};

/* A value that the verifier has never used before. It makes a recorded proof useless. */
struct challenge {
    uint8_t bytes[16];
};

/* The role is part of what is signed, so a proof that a node gave in one role is never valid in another. */
enum proof_role {
    PROOF_OF_DIALER = 1, /* these two: core/peer_proof.h */
    PROOF_OF_ACCEPTOR = 2,
    PROOF_OF_SEEKER = 3, /* these two: server/discovery/joining.h */
    PROOF_OF_SEED = 4,
    PROOF_OF_FOUNDER = 5, /* server/discovery/founding.h */
};

/* `question` comes from the verifier, and must contain its challenge. `answer` is what the proof vouches for. */
struct proof proof_make(const struct token_secrets *secrets, enum proof_role role, struct view question,
                        struct view answer);
bool proof_is_valid(const struct token_secrets *secrets, enum proof_role role, struct view question, struct view answer,
                    struct view proof);

/* For the pure layers, which have no random device. The caller never repeats a pair of numbers, and only a holder of
 * the secret can predict the result. */
struct challenge challenge_derive(const struct token_secrets *secrets, uint64_t first, uint64_t second);

/* The same for a message without a role. It must begin with the cluster id, as that of a token does. */
struct proof proof_sign(const struct token_secrets *secrets, struct view message);
bool proof_verify(const struct token_secrets *secrets, struct view message, struct view proof);

#endif
