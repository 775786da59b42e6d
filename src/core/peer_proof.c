#include "core/peer_proof.h"

#include "members/membership/cluster_version.h"
#include "shared/shard_state.h"

enum { UNPROVED_BYTES_MAX = 1024 };

static const char no_handshake[] = "the connection did not start with a handshake";
static const char other_secret[] = "the cluster secrets differ";

static struct node_id own_id(const struct shard *shard) {
    return ring_member(shard->ring, shard->self)->id;
}

static enum peer_proof_step refuse(struct shard *shard, struct link *link, const char *why) {
    link_refuse(shard, link, shard->self, why);
    return PEER_PROOF_LINK_GONE;
}

/* Remembers for a while why the sender of `link->hello` is unreachable. The claim is unproved, so only reports use it.
 */
static void report_refusal(struct shard *shard, const struct link *link, enum peer_refusal refusal) {
    const enum trace_kind kind = refusal == REFUSAL_OLDER_RELEASE ? TRACE_OUTDATED_PEER : TRACE_OTHER_SECRET;
    struct member_index member;
    if (!ring_find_member(shard->ring, link->hello.node, &member) || !link_matches_certificate(link)) {
        shard_trace_peer(shard, kind, shard->self, "unknown");
        return;
    }
    peer_of(shard, member)->refusal = refusal;
    peer_of(shard, member)->refused_until = instant_after_ms(shard_now(shard), REFUSAL_SHOWN_MS);
    shard_trace_peer(shard, kind, member, NULL);
}

/* ---- HELLO ---- */

static void send_hello(struct shard *shard, struct link *link, struct node_id to, uint16_t target_shard, bool is_bulk) {
    const struct shard_options *options = &shard->options;
    const struct message_hello hello = {
        .magic = HELLO_MAGIC,
        .version_least = cluster_version_oldest_protocol(shard),
        .version = shard_protocol(shard),
        .cluster = options->secrets.cluster,
        .node = own_id(shard),
        .shard_index = (uint16_t)options->shard_index,
        .shard_count = (uint16_t)options->shard_count,
        .target_shard = target_shard,
        .is_bulk = is_bulk,
        .is_knock = link->knocks != NULL,
        .to = to,
        .challenge = challenge_derive(&options->secrets, options->run,
                                      shard->challenges++ * LIMIT_SHARDS + options->shard_index),
    };
    link_wake(shard, link);
    const size_t body = buffer_size(&link->output) + FRAME_HEADER_BYTES;
    message_encode_hello(&link->output, &hello);
    buffer_set(&link->own_hello, view_from(buffer_view(&link->output), body));
}

void peer_proof_begin(struct shard *shard, struct link *link) {
    if (link->knocks != NULL) {
        send_hello(shard, link, link->knocks->id, 0, false);
    } else {
        send_hello(shard, link, link->lane->peer->id, link->lane->peer_shard, link->lane->is_bulk);
    }
}

static void send_proof(struct shard *shard, struct link *link) {
    const struct proof proof =
        proof_make(&shard->options.secrets, link_is_dialed(link) ? PROOF_OF_DIALER : PROOF_OF_ACCEPTOR,
                   buffer_view(&link->peer_hello), buffer_view(&link->own_hello));
    link_wake(shard, link);
    message_encode_proof(&link->output, &proof);
}

static enum peer_proof_step take_hello(struct shard *shard, struct link *link, const struct frame *frame) {
    const struct message_hello *hello = &link->hello;
    if (frame->kind != MESSAGE_HELLO || frame->body.size > UNPROVED_BYTES_MAX ||
        !message_decode_hello(frame->body, &link->hello)) {
        return refuse(shard, link, no_handshake);
    }
    if (memcmp(&hello->cluster, &shard->options.secrets.cluster, sizeof(hello->cluster)) != 0) {
        return refuse(shard, link, "the peer belongs to another cluster (cluster-id differs)");
    }
    if (hello->version < PROTOCOL_VERSION_LEAST) {
        /* Such a peer answers no handshake of this node, but it keeps dialling or knocking. */
        report_refusal(shard, link, REFUSAL_OLDER_RELEASE);
        link_abandon(shard, link, "the peer's protocol is not supported");
        return PEER_PROOF_LINK_GONE;
    }
    if (node_id_equal(hello->node, own_id(shard))) {
        return refuse(
            shard, link,
            "the peer has this node's own id: two nodes share a node-id, or a peer address points back to this node");
    }
    if (!node_id_equal(hello->to, own_id(shard))) {
        return refuse(shard, link, "the peer expected a different node at this address");
    }
    link->state = LINK_AWAITS_PROOF;
    buffer_set(&link->peer_hello, frame->body);
    if (!link_is_dialed(link)) {
        send_hello(shard, link, hello->node, hello->shard_index, hello->is_bulk);
        send_proof(shard, link);
    }
    return PEER_PROOF_PENDING;
}

/* ---- PROOF ---- */

void peer_proof_on_rejection(struct shard *shard, struct link *link) {
    report_refusal(shard, link, REFUSAL_OTHER_SECRET);
    link_abandon(shard, link, other_secret);
}

static enum peer_proof_step take_proof(struct shard *shard, struct link *link, const struct frame *frame) {
    if (frame->kind == MESSAGE_WRONG_PROOF) {
        peer_proof_on_rejection(shard, link);
        return PEER_PROOF_LINK_GONE;
    }
    if (frame->kind != MESSAGE_PROOF) {
        return refuse(shard, link, "the peer sent a message before it had proved the cluster secret");
    }
    if (!proof_is_valid(&shard->options.secrets, link_is_dialed(link) ? PROOF_OF_ACCEPTOR : PROOF_OF_DIALER,
                        buffer_view(&link->own_hello), buffer_view(&link->peer_hello), frame->body)) {
        report_refusal(shard, link, REFUSAL_OTHER_SECRET);
        link_wake(shard, link);
        message_encode_wrong_proof(&link->output);
        link->is_refused = true;
        return PEER_PROOF_PENDING;
    }
    if (link_is_dialed(link)) {
        send_proof(shard, link);
    }
    buffer_release(&link->own_hello);
    buffer_release(&link->peer_hello);
    link->state = LINK_GREETING;
    link->since = shard_now(shard);
    return PEER_PROOF_PASSED;
}

enum peer_proof_step peer_proof_receive(struct shard *shard, struct link *link, const struct frame *frame) {
    return link->state == LINK_AWAITS_HELLO ? take_hello(shard, link, frame) : take_proof(shard, link, frame);
}

void peer_proof_limit_input(struct shard *shard, struct link *link) {
    if (buffer_size(&link->reader.message) > UNPROVED_BYTES_MAX) {
        (void)refuse(shard, link, no_handshake);
    }
}
