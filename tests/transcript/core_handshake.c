/* The peers' side of the handshake (core/peer_proof.h). */
#include "core/shard.h"
#include "core_harness.h"

/* Takes the bytes. A link that the shard has closed gets none. */
static void give_input(struct rig *rig, struct fake_link *fake, struct buffer *bytes) {
    if (fake->state == FAKE_OPEN) {
        shard_link_input(rig->shard, fake->link, buffer_view(bytes), rig->moment);
    }
    buffer_release(bytes);
}

static void give_hello(struct rig *rig, struct fake_link *fake, const struct message_hello *hello) {
    struct buffer bytes = {0};
    message_encode_hello(&bytes, hello);
    fake->peer_hello = arena_copy(&rig->notation.arena, view_from(buffer_view(&bytes), FRAME_HEADER_BYTES));
    give_input(rig, fake, &bytes);
    if (fake->state == FAKE_OPEN) {
        flush_link(rig, fake);
    }
}

struct proof link_proof(const struct fake_link *fake, const struct token_secrets *secrets) {
    return proof_make(secrets, fake->is_accepted ? PROOF_OF_DIALER : PROOF_OF_ACCEPTOR, fake->shard_hello,
                      fake->peer_hello);
}

static void give_hello_and_proof(struct rig *rig, struct fake_link *fake, const struct message_hello *hello) {
    struct buffer bytes = {0};
    give_hello(rig, fake, hello);
    const struct proof proof = link_proof(fake, &rig->secrets);
    message_encode_proof(&bytes, &proof);
    give_input(rig, fake, &bytes);
    if (fake->state == FAKE_OPEN) {
        flush_link(rig, fake);
    }
}

void give_handshake(struct rig *rig, struct fake_link *fake, const struct message_hello *hello) {
    struct buffer bytes = {0};
    give_hello_and_proof(rig, fake, hello);
    message_encode_state(&bytes, hello);
    give_input(rig, fake, &bytes);
}

void link_sends_hello(struct rig *rig, struct fake_link *fake, const struct message_hello *hello) {
    step_begin(rig);
    give_handshake(rig, fake, hello);
    step_end(rig);
}

void link_opens(struct rig *rig, struct fake_link *fake, const struct message_hello *hello) {
    step_begin(rig);
    give_hello(rig, fake, hello);
    step_end(rig);
}

void link_proves(struct rig *rig, struct fake_link *fake, const struct message_hello *hello) {
    step_begin(rig);
    give_hello_and_proof(rig, fake, hello);
    step_end(rig);
}
