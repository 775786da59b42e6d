#include "version/proof.h"

#include "base/codec.h"

/* Stands where a token's message has the cluster id, so no token that a client asks for is a valid proof. */
#define PROOF_PREFIX "proof of secret:"

enum { ROLE_OF_CHALLENGE = 0 };

struct proof proof_sign(const struct token_secrets *secrets, struct view message) {
    struct proof proof;
    siphash128(&secrets->current, message, proof.bytes);
    return proof;
}

/* Takes equally long for any difference, so that no proof can be guessed byte by byte. */
static bool is_signed_with(const struct secret *secret, struct view message, struct view proof) {
    struct proof expected;
    unsigned difference = 0;
    siphash128(secret, message, expected.bytes);
    for (size_t i = 0; i < sizeof(expected.bytes); i++) {
        difference |= (unsigned)(expected.bytes[i] ^ proof.data[i]);
    }
    return difference == 0;
}

bool proof_verify(const struct token_secrets *secrets, struct view message, struct view proof) {
    return proof.size == sizeof(struct proof) &&
           (is_signed_with(&secrets->current, message, proof) ||
            (secrets->has_previous && is_signed_with(&secrets->previous, message, proof)));
}

/* The caller releases the buffer. */
static struct buffer message_of(uint8_t role, struct view question, struct view answer) {
    struct buffer message = {0};
    write_bytes(&message, VIEW(PROOF_PREFIX));
    write_u8(&message, role);
    write_sized(&message, question);
    write_bytes(&message, answer);
    return message;
}

static struct proof sign_as(const struct token_secrets *secrets, uint8_t role, struct view question,
                            struct view answer) {
    struct buffer message = message_of(role, question, answer);
    const struct proof proof = proof_sign(secrets, buffer_view(&message));
    buffer_release(&message);
    return proof;
}

struct proof proof_make(const struct token_secrets *secrets, enum proof_role role, struct view question,
                        struct view answer) {
    return sign_as(secrets, (uint8_t)role, question, answer);
}

bool proof_is_valid(const struct token_secrets *secrets, enum proof_role role, struct view question, struct view answer,
                    struct view proof) {
    struct buffer message = message_of((uint8_t)role, question, answer);
    const bool is_valid = proof_verify(secrets, buffer_view(&message), proof);
    buffer_release(&message);
    return is_valid;
}

struct challenge challenge_derive(const struct token_secrets *secrets, uint64_t first, uint64_t second) {
    const uint64_t numbers[] = {htole64(first), htole64(second)};
    const struct proof tag = sign_as(secrets, ROLE_OF_CHALLENGE, view_of(numbers, sizeof(numbers)), VIEW(""));
    struct challenge challenge;
    memcpy(challenge.bytes, tag.bytes, sizeof(challenge.bytes));
    return challenge;
}
