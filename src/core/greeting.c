/* Greeting: how a link comes up (links/lane.h) once its ends have proved the secret (peer_proof.h), and everything that
 * they tell each other for all modules; what a knock is answered; and the way of each message from there on. */
#include "routing/read_batch.h"
#include "core/peer_proof.h"
#include "core/shard.h"
#include "core/steps.h"
#include "links/detection.h"
#include "links/keepalive.h"
#include "links/lane.h"
#include "links/leaving.h"
#include "links/path.h"
#include "links/progress.h"
#include "links/tunnel.h"
#include "members/settings/absence.h"
#include "members/membership/cluster_version.h"
#include "members/membership/council.h"
#include "members/leaders/entry_node.h"
#include "members/settings/flush.h"
#include "admin/forced_removal.h"
#include "members/settings/keyspaces.h"
#include "members/gossip/member_records.h"
#include "members/membership/roster.h"
#include "members/tables/users.h"
#include "members/gossip/witness.h"
#include "repair/purge/fence.h"
#include "repair/readiness.h"
#include "repair/recovery.h"
#include "replica/due.h"
#include "replica/label.h"
#include "replica/replica_answers.h"
#include "shared/incidents.h"
#include "shared/shard_state.h"
#include "tracking/tracking.h"
#include "wire/log/receipt.h"
#include "wire/links/moving_message.h"
#include "wire/links/unheard_message.h"
#include "wire/members/removal_message.h"
#include "links/member_space.h"
#include "links/impairment.h"

/* ---- STATE ---- */

/* `peer`: NULL while the log that names it has not come. */
static void link_send_state(struct shard *shard, struct link *link, const struct peer *peer) {
    if (link->has_greeted) {
        return;
    }
    struct message_hello hello = {
        .run = shard->options.run,
        .ring = ring_digest(shard->ring),
        .keyspaces = keyspace_table_digest(shard->options.keyspaces),
        .wall = shard->machine_wall,
        .now = shard_now(shard),
        .fence = shard->label->heard,
        .flushed = shard->floor.of,
        .membership = roster_version(shard),
        .is_agreeing = council_is_agreeing(shard),
        .keyspaces_version = shard->options.keyspaces->version,
        .remembered = peer != NULL ? shard->witness->of[peer->member.value] : (struct witnessed){0},
        .knows_users = users_are_known(shard),
        .release = release_of_this_build(),
        .cluster_version = shard->cluster_version->current,
    };
    for (int id = 0; id < TABLE_COUNT; id++) {
        hello.tables[id] = shard->tables->of[id].version;
    }
    link->has_greeted = true;
    link_wake(shard, link);
    message_encode_state(&link->output, &hello);
}

/* A process that was heard just now is not gone. One that is said to have taken its place has the same node-id; or it
 * was quick, and dials again. */
static bool is_connected_as_another(const struct shard *shard, struct member_index member, uint64_t run) {
    const struct peer *peer = &shard->peers[member.value];
    return peer->run != run && peer_is_heard(shard, peer);
}

static uint16_t common_version(const struct shard *shard, const struct message_hello *hello) {
    return protocol_common(PROTOCOL_VERSION_LEAST, shard_protocol(shard), hello->version_least, hello->version);
}

static const char *stranger_refusal(const struct shard *shard, const struct message_hello *hello,
                                    struct member_index *ret_member) {
    if (hello->version < cluster_version_oldest_protocol(shard)) {
        return "the peer's release is older than the cluster version, which cannot be rolled back: upgrade the peer";
    }
    if (hello->cluster_version > shard_protocol(shard)) {
        return "this node's release is older than the cluster version, which cannot be rolled back: upgrade this node";
    }
    if (common_version(shard, hello) == 0) {
        return "no protocol version in common";
    }
    if (!ring_find_member(shard->ring, hello->node, ret_member)) {
        return "the peer is not a member of this cluster";
    }
    if (!ring_is_awaited(shard->ring, *ret_member)) {
        return "the peer was declared dead and is no longer a member";
    }
    return NULL;
}

static const char *hello_refusal(struct shard *shard, const struct message_hello *hello,
                                 struct member_index *ret_member) {
    const char *refusal = stranger_refusal(shard, hello, ret_member);
    if (refusal != NULL) {
        return refusal;
    }
    if (hello->keyspaces_version == 0 && shard->options.keyspaces->version == 0 &&
        !digest_equal(hello->keyspaces, keyspace_table_digest(shard->options.keyspaces))) {
        incidents_note(shard); /* the peer may be serving alone, with W=1 */
        return "keyspace tables differ: every node needs the same keyspaces in its configuration; use GRAMME.KEYSPACE "
               "to change them on all nodes";
    }
    if (is_connected_as_another(shard, *ret_member, hello->run)) {
        return "another process with that node-id is connected: two nodes share a node-id, or the node has just "
               "restarted";
    }
    if (hello->membership == roster_version(shard) && !digest_equal(hello->ring, ring_digest(shard->ring))) {
        return "rings differ: every node needs the same member lines (apart from addresses), partitions and replicas";
    }
    return NULL;
}

static void link_join_lane(struct shard *shard, struct link *link, struct peer *peer,
                           const struct message_hello *hello) {
    struct lane *lane = lane_get(shard, peer, hello->is_bulk, hello->shard_index);
    if (hello->target_shard != shard->options.shard_index) {
        /* It took our shards to be as many as its own. This answer tells it; it will dial the right ones. */
        link_send_state(shard, link, peer);
        return;
    }
    path_adopt(shard, lane, link); /* the dialer has given the old link up, whether or not we have noticed */
    link_send_state(shard, link, peer);
}

/* ---- coming up ---- */

static void link_come_up(struct shard *shard, struct link *link) {
    struct lane *lane = link->lane;
    lanes_note_return(shard);
    link->state = LINK_UP;
    lane->generation++;
    detection_heard(shard, lane->peer->member); /* on a narrow link, the next frame may be seconds away */
    shard_trace_peer(shard, TRACE_LINK_UP, lane->peer->member, lane->is_bulk ? "bulk" : "small");
    path_on_link_up(shard, lane);
    cluster_version_on_link_up(shard, link);
    if (absence_on_link_up(shard, lane->peer->member)) {
        flush_tell_held(shard, link);
    }
    if (!lane->is_bulk) {
        link_wake(shard, link);
        witness_tell(shard, &link->output);
        impairment_greet(shard, link);
        speed_greet(shard, link);
        member_space_greet(shard, link);
        cluster_tables_on_link_up(shard, link);
        council_link_up(shard);
        recovery_link_up(shard, link);
        readiness_update(shard);
        entry_node_update(shard);
    }
    if (shard->is_leaving) {
        leaving_tell(shard, link);
    }
}

/* Once it has the tables that the other end announced. */
static void link_go_on(struct shard *shard, struct link *link) {
    if (!link->awaits_keyspaces && !link->awaits_users) {
        link_come_up(shard, link);
    }
}

static bool can_understand(const struct shard *shard, const struct message_hello *hello) {
    return hello->version_least <= shard_protocol(shard);
}

/* Its log goes further than ours: who it is, and whether we may speak, stands there. */
static void link_await_membership(struct shard *shard, struct link *link, const struct message_hello *hello) {
    struct member_index member;
    bool is_known = ring_find_member(shard->ring, hello->node, &member);
    link->awaits_membership = true;
    link_send_state(shard, link, is_known ? peer_of(shard, member) : NULL);
}

/* One that was a member, or thinks that it is one, learns from the log that it is none. */
static bool link_tell_stranger(struct shard *shard, struct link *link, const struct message_hello *hello) {
    struct member_index member;
    bool is_known = ring_find_member(shard->ring, hello->node, &member);
    bool is_stranger = !is_known || !ring_is_awaited(shard->ring, member);
    if (!is_stranger || !can_understand(shard, hello) || hello->membership >= roster_version(shard)) {
        return false;
    }
    link_send_state(shard, link, NULL);
    link->membership = hello->membership;
    roster_tell_link(shard, link);
    link->is_refused = true;
    return true;
}

/* False when the link is gone. */
static bool link_take_knock(struct shard *shard, struct link *link, const struct message_hello *hello) {
    struct member_index member = shard->self;
    const char *refusal = stranger_refusal(shard, hello, &member);
    if (refusal != NULL) {
        link_refuse(shard, link, member, refusal);
        return false;
    }
    link->knocker = peer_of(shard, member);
    return true;
}

/* Who answers a knock with STATE does not know who knocks: the log tells it. False when the link is gone. */
static bool link_hear_door(struct shard *shard, struct link *link, const struct message_hello *hello) {
    if (hello->membership >= roster_version(shard)) {
        link_abandon(shard, link, "address announcement answered with a handshake");
        return false;
    }
    link->membership = hello->membership;
    roster_tell_link(shard, link);
    return true;
}

/* Node-ids are never used again. */
static bool was_removed(const struct ring *ring, struct node_id node) {
    for (size_t i = 0; i < ring_member_count(ring); i++) {
        struct member_index member = {(uint16_t)i};
        if (node_id_equal(ring_member(ring, member)->id, node)) {
            return !ring_is_awaited(ring, member);
        }
    }
    return false;
}

/* It says that it is a node that it has not proved to be. Or it was a member and is none, and tells a later log than
 * ours: a certificate outlives a membership, and the log is not to be had from who was put out of it. */
static const char *certificate_refusal(const struct shard *shard, const struct link *link,
                                       const struct message_hello *hello) {
    if (!link->is_proved) {
        return NULL;
    }
    if (!link_matches_certificate(link)) {
        return "the peer's certificate names a different node than its handshake";
    }
    return hello->membership > roster_version(shard) && was_removed(shard->ring, hello->node)
               ? "the peer is no longer a member"
               : NULL;
}

/* Who has an earlier one gets the later one before anything else. */
static void link_trade_tables(struct shard *shard, struct link *link, const struct message_hello *hello) {
    link->awaits_keyspaces = keyspaces_are_later(shard, hello->keyspaces_version, hello->keyspaces);
    bool is_same = hello->keyspaces_version == shard->options.keyspaces->version &&
                   digest_equal(hello->keyspaces, keyspace_table_digest(shard->options.keyspaces));
    if (!link->awaits_keyspaces && !is_same) {
        link_wake(shard, link);
        keyspaces_tell(shard, &link->output);
    }
    link->awaits_users = hello->tables[TABLE_USERS] > shard->users->table->version;
    if (hello->tables[TABLE_USERS] < shard->users->table->version) {
        link_wake(shard, link);
        cluster_table_encode(shard->users->table, &link->output);
    }
}

/* False when the link is gone. */
static bool link_fill_lane(struct shard *shard, struct link *link, struct peer *peer,
                           const struct message_hello *hello) {
    if (link->lane == NULL) {
        link_join_lane(shard, link, peer, hello);
        if (link->lane == NULL) {
            return true; /* refused politely; the dialer closes it */
        }
    } else if (link->lane->peer != peer || link->lane->peer_shard != hello->shard_index || !link->lane->dialed_here) {
        link_abandon(shard, link, "the wrong shard answered the handshake");
        return false;
    } else {
        path_adopt(shard, link->lane, link);
    }
    link->membership = hello->membership;
    roster_tell_link(shard, link);
    link_trade_tables(shard, link, hello);
    link_go_on(shard, link);
    return true;
}

/* False when the link is gone. */
static bool link_greet(struct shard *shard, struct link *link, const struct message_hello *hello) {
    struct member_index member = shard->self;
    struct member_index known;
    bool is_ahead = can_understand(shard, hello) && hello->membership > roster_version(shard);
    if (is_ahead && (!hello->is_knock || !ring_find_member(shard->ring, hello->node, &known))) {
        link_await_membership(shard, link, hello);
        return true;
    }
    if (link->knocks != NULL) {
        return link_hear_door(shard, link, hello);
    }
    if (link_tell_stranger(shard, link, hello)) {
        return true;
    }
    if (hello->is_knock) {
        return link_take_knock(shard, link, hello);
    }
    const char *refusal = hello_refusal(shard, hello, &member);
    if (refusal != NULL) {
        link_refuse(shard, link, member, refusal);
        return false;
    }
    if (!witness_judge(shard, member, &hello->remembered)) {
        return true; /* and nothing comes of this link, or of any other, any more */
    }
    keyspaces_on_handshake(shard, hello->keyspaces_version);
    struct peer *peer = peer_of(shard, member);
    bool is_new_run = peer->run != hello->run;
    if (is_new_run) {
        peer->has_time_offset = false; /* another process, perhaps after a boot: its monotonic time began anew */
        impairment_forget(shard, peer);
        peer->process = process_tag(hello->node, hello->run);
        peer->process_since = shard_now(shard);
    }
    peer->run = hello->run;
    link->run = hello->run;
    link->version = common_version(shard, hello);
    peer->version = link->version;
    peer->release = hello->release;
    peer->refusal = REFUSAL_NONE;
    cluster_version_adopt(shard, hello->cluster_version);
    flush_hear(shard, hello->flushed);
    if (is_new_run) {
        due_runs_changed(shard);
    }
    fence_greeted(shard, member, hello->fence, is_new_run);
    cluster_tables_on_handshake(shard, hello->tables, is_new_run);
    council_greeted(shard, member, hello, is_new_run);
    records_greeted(shard, member, hello);
    peer_observe_clocks(shard, peer, &(struct message_ping){.wall = hello->wall, .now = hello->now});
    if (peer->shard_count != hello->shard_count) {
        peer->shard_count = hello->shard_count;
        peer_want_lanes(shard, peer);
    }
    return link_fill_lane(shard, link, peer, hello);
}

/* The table that was announced, or a link that has lost its way. */
static bool link_take_keyspaces(struct shard *shard, struct link *link, const struct frame *frame) {
    if (frame->kind != MESSAGE_KEYSPACES) {
        link_abandon(shard, link, "the peer did not send the keyspace table that it announced");
        return false;
    }
    keyspaces_receive(shard, &(struct source){0}, frame->body);
    link->awaits_keyspaces = false;
    link_go_on(shard, link);
    return true;
}

static bool link_take_users(struct shard *shard, struct link *link, const struct frame *frame) {
    if (frame->kind != MESSAGE_TABLE) {
        link_abandon(shard, link, "the peer did not send the user table that it announced");
        return false;
    }
    struct source source = {.lane = link->lane, .generation = link->lane->generation};
    link->awaits_users = false;
    cluster_tables_receive(shard, &source, frame->kind, frame->body);
    link_go_on(shard, link);
    return true;
}

/* The log that was announced. Adopting it may end links, this one too. False when it is gone. */
static bool link_take_membership(struct shard *shard, struct link *link, const struct frame *frame) {
    struct lane *lane = link->lane;
    if (link->hello.is_knock && frame->kind == MESSAGE_GOSSIP_RECORDS) {
        return true; /* whose it is stands in the log that follows */
    }
    bool is_taken = frame->kind == MESSAGE_MEMBERSHIP && roster_take(shard, frame->body) != ROSTER_REFUSED;
    if (lane != NULL && lane->path.direct != link && lane->path.tunnelled != link) {
        return false;
    }
    if (!is_taken || link->hello.membership > roster_version(shard)) {
        const char *why = "rings differ: every node needs the same member lines (apart from addresses), partitions and "
                          "replicas, or a membership log that started from them";
        link_refuse(shard, link, shard->self, why);
        return false;
    }
    link->awaits_membership = false;
    struct message_hello hello = link->hello;
    if (hello.is_knock) {
        link_abandon(shard, link,
                     "address announcement delivered the membership log"); /* now it is known where to dial */
        return false;
    }
    return link_greet(shard, link, &hello);
}

/* ---- knocks ---- */

/* The caller's record contradicts the known one, because the caller has lost its disk and its clock was set back. Once
 * it learns that, it writes a newer record (members/gossip/gossip.h), and connects again. */
static void link_contradict(struct shard *shard, struct link *link) {
    link_wake(shard, link);
    records_tell(shard, link->knocker->member, &link->output);
    link->is_refused = true;
}

/* False when the link is gone. */
static bool link_hear_knock(struct shard *shard, struct link *link, const struct frame *frame) {
    struct member_index member = link->knocker->member;
    records_take(shard, member, frame->kind, frame->body);
    if (frame->kind == MESSAGE_GOSSIP_RECORDS && !records_agree(shard, member, frame->body)) {
        link_contradict(shard, link);
        return true;
    }
    link_abandon(shard, link, "address announcement received");
    lanes_dial_from_all_shards(shard, member);
    return false;
}

static void link_hear_contradiction(struct shard *shard, struct link *link, const struct frame *frame) {
    struct peer *peer = link->knocks;
    records_take(shard, peer->member, frame->kind, frame->body);
    link_abandon(shard, link, "address announcement rejected as out of date");
    peer->knock_at = shard_now(shard);
}

/* ---- lost members (admin/forced_removal.h) ---- */

static const char being_removed[] = "an operator is removing the peer as lost";

static bool link_is_excluded(const struct shard *shard, const struct link *link) {
    const struct peer *peer = link->lane != NULL ? link->lane->peer : link->knocks;
    return shard->forced_removal->count > 0 &&
           ((peer != NULL && forced_removal_excludes(shard, peer->id)) ||
            (link->awaits_membership && forced_removal_excludes(shard, link->hello.node)));
}

static void link_expel(struct shard *shard, struct link *link, struct node_id node) {
    shard_trace_peer(shard, TRACE_REFUSED, shard->self, "the peer is no longer a member");
    link_wake(shard, link);
    size_t frame = frame_begin(&link->output, MESSAGE_EXPELLED);
    write_bytes(&link->output, view_of(node.bytes, sizeof(node.bytes)));
    frame_end(&link->output, frame);
    link->is_refused = true;
}

/* Counts only as the answer to this node's own handshake, and not from a former member. */
static bool is_expulsion(const struct shard *shard, const struct link *link, const struct frame *frame) {
    const struct node_id own = ring_member(shard->ring, shard->self)->id;
    return frame->kind == MESSAGE_EXPELLED && link->has_greeted &&
           view_equal(frame->body, view_of(own.bytes, sizeof(own.bytes))) &&
           !(link->is_proved &&
             (was_removed(shard->ring, link->proved) || ring_was_declared_dead(shard->ring, link->proved)));
}

/* ---- events ---- */

struct link *shard_link_accept(struct shard *shard, void *handle, struct moment moment) {
    shard_step_begin(shard, moment);
    struct link *link = link_new(shard, NULL, LINK_AWAITS_HELLO);
    link->handle = handle;
    return link;
}

static void link_begin_handshake(struct shard *shard, struct link *link) {
    ENSURE(link->state == LINK_DIALING);
    link->state = LINK_AWAITS_HELLO;
    link->since = shard_now(shard);
    link->last_heard = shard_now(shard);
    if (link->knocks == NULL && !link->lane->dialed_here) {
        link_abandon(shard, link, "no longer a member");
        return;
    }
    peer_proof_begin(shard, link);
}

void shard_link_connected(struct shard *shard, struct link *link, void *handle, struct moment moment) {
    shard_step_begin(shard, moment);
    link->handle = handle;
    link_begin_handshake(shard, link);
}

void shard_link_proved(struct link *link, struct node_id node) {
    link->is_proved = true;
    link->proved = node;
}

void shard_link_closed(struct shard *shard, struct link *link, struct moment moment) {
    shard_step_begin(shard, moment);
    link_end(shard, link, "closed");
}

/* The dialer tells its state first. False when the link is gone. */
static bool link_take_unproved(struct shard *shard, struct link *link, const struct frame *frame) {
    const enum peer_proof_step step = peer_proof_receive(shard, link, frame);
    if (step == PEER_PROOF_PASSED && link->knocks != NULL) {
        link_send_state(shard, link, link->knocks);
        records_tell(shard, shard->self, &link->output);
    } else if (step == PEER_PROOF_PASSED && link->lane != NULL) {
        const enum path_choice choice = path_choose(shard, link);
        if (choice == PATH_GREETS) {
            link_send_state(shard, link, link->lane->peer);
        }
        return choice != PATH_LINK_GONE;
    }
    return step != PEER_PROOF_LINK_GONE;
}

/* False when the link is gone. */
static bool link_take_state(struct shard *shard, struct link *link, const struct frame *frame) {
    if (frame->kind == MESSAGE_WRONG_PROOF) {
        peer_proof_on_rejection(shard, link);
        return false;
    }
    if (frame->kind == MESSAGE_TUNNEL || link->resumes) {
        return path_take_resumption(shard, link, frame);
    }
    if (is_expulsion(shard, link, frame)) {
        shard->forced_removal->is_expelled = true;
        link_abandon(shard, link, "this node was declared dead");
        return false;
    }
    if (frame->kind != MESSAGE_STATE || !message_decode_state(frame->body, &link->hello)) {
        link_refuse(shard, link, shard->self, "the peer did not complete the handshake");
        return false;
    }
    const struct message_hello hello = link->hello;
    if (can_understand(shard, &hello) && forced_removal_must_expel(shard, &hello)) {
        link_expel(shard, link, hello.node);
        return true;
    }
    const char *refusal =
        forced_removal_excludes(shard, hello.node) ? being_removed : certificate_refusal(shard, link, &hello);
    if (refusal != NULL) {
        link_refuse(shard, link, shard->self, refusal);
        return false;
    }
    return link_greet(shard, link, &hello);
}

static void receive_frames(struct shard *shard, struct link *link, struct view bytes, struct moment moment);

/* This nests once, because a tunnelled link carries no tunnel. Its input is copied, because it may end the carrier. */
static void link_take_tunnel_message(struct shard *shard, struct link *link, struct view body, struct moment moment) {
    struct message_tunnel message;
    if (!message_decode_tunnel(body, &message) || message.verb > TUNNEL_WANTED) {
        return;
    }
    if (message.verb == TUNNEL_WANTED) {
        path_on_wanted(shard, link);
        return;
    }
    struct link *tunnelled = NULL;
    const enum tunnel_news news = tunnel_receive(shard, link, &message, &tunnelled);
    if (news == TUNNEL_CONNECTED) {
        link_begin_handshake(shard, tunnelled);
    } else if (news == TUNNEL_HAS_FINISHED) {
        path_on_finish(shard, tunnelled);
    } else if (news == TUNNEL_HAS_INPUT) {
        uint8_t piece[TUNNEL_PIECE_BYTES_MAX];
        memcpy(piece, message.bytes.data, message.bytes.size);
        receive_frames(shard, tunnelled, view_of(piece, message.bytes.size), moment);
    }
}

static bool link_receive(struct shard *shard, struct link *link, const struct frame *frame, struct moment moment) {
    if (shard->is_rolled_back) {
        return true;
    }
    if (link->is_refused) {
        return true;
    }
    if (link_is_excluded(shard, link)) {
        link_abandon(shard, link, being_removed);
        return false;
    }
    if (peer_proof_is_pending(link)) {
        return link_take_unproved(shard, link, frame);
    }
    if (link->knocker != NULL) {
        return link_hear_knock(shard, link, frame);
    }
    if (link->knocks != NULL && frame->kind == MESSAGE_GOSSIP_RECORDS) {
        link_hear_contradiction(shard, link, frame);
        return false;
    }
    if (link->awaits_membership) {
        return link_take_membership(shard, link, frame);
    }
    if (link->awaits_keyspaces) {
        return link_take_keyspaces(shard, link, frame);
    }
    if (link->awaits_users) {
        return link_take_users(shard, link, frame);
    }
    if (link->state == LINK_GREETING) {
        return link_take_state(shard, link, frame);
    }
    if (frame->kind == MESSAGE_PING || frame->kind == MESSAGE_PONG) {
        return link_take_ping(shard, link, frame);
    }
    if (frame->kind == MESSAGE_MOVING) {
        progress_peer_moved(shard, link->lane->peer);
        return true;
    }
    if (frame->kind == MESSAGE_UNHEARD) {
        keepalive_on_unheard(shard, link);
        return true;
    }
    if (frame->kind == MESSAGE_LEAVING) {
        leaving_receive(shard, link);
        return true;
    }
    struct source source = {.lane = link->lane, .generation = link->lane->generation};
    struct lane *lane = link->lane;
    if (frame->kind == MESSAGE_TUNNEL) {
        link_take_tunnel_message(shard, link, frame->body, moment);
    } else {
        shard_receive(shard, &source, frame);
    }
    return lane->link == link;
}

/* Messages behind the one that is being taken, of which storage was told. */
struct expected {
    struct view rest;
    uint32_t count;
};

/* Three ahead: a key's record is found in two or three steps through memory (store/memory_table.h). */
static void expect_more(struct shard *shard, struct expected *expected, struct view bytes) {
    enum { EXPECTED_MOST = 3 };
    struct frame frame;
    if (shard->options.storage.expect == NULL) {
        return;
    }
    if (expected->count == 0 || expected->rest.size > bytes.size) {
        *expected = (struct expected){.rest = bytes};
    } else {
        expected->count--;
    }
    while (expected->count < EXPECTED_MOST && frame_peek(&expected->rest, &frame)) {
        replica_expect(shard, &frame);
        expected->count++;
    }
}

static void receive_frames(struct shard *shard, struct link *link, struct view bytes, struct moment moment) {
    struct frame frame;
    struct expected expected = {.count = 0};
    shard_step_begin(shard, moment);
    link_heard(shard, link,
               bytes.size); /* a piece of a long message is a sign of life too: nothing else can come meanwhile */
    for (;;) {
        shard_step_begin(shard, moment);
        enum frame_status status = frame_reader_next(&link->reader, &bytes, &frame);
        if (status == FRAME_MORE) {
            if (peer_proof_is_pending(link)) {
                peer_proof_limit_input(shard, link);
            } else if (link->lane != NULL && link_has_partial_message(link)) {
                progress_peer_sent_part(shard, link->lane->peer, link->reader.continues);
            }
            return;
        }
        if (status == FRAME_CORRUPT) {
            /* TCP's own checksum lets one error in some millions pass: the link starts over. */
            shard_trace_peer(shard, TRACE_REFUSED, link->lane != NULL ? link->lane->peer->member : shard->self,
                             "received a corrupt frame");
            link_abandon(shard, link, "corrupt frame");
            return;
        }
        expect_more(shard, &expected, bytes);
        if (!link_receive(shard, link, &frame, moment)) {
            return;
        }
    }
}

void shard_link_input(struct shard *shard, struct link *link, struct view bytes, struct moment moment) {
    read_batches_gather(shard);
    receive_frames(shard, link, bytes, moment);
    read_batches_start(shard);
    tracking_end_step(shard);
}

void *link_handle(const struct link *link) {
    return link->handle;
}

struct buffer *link_output(struct link *link) {
    link->awake = false;
    link->has_later = false;
    if (!list_empty(&link->carried)) {
        tunnels_fill_carrier(link);
    }
    return &link->output;
}
