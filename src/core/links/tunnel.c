#include "links/tunnel.h"

#include "base/numbers.h"
#include "links/detection.h"
#include "links/path.h"
#include "shared/shard_state.h"

/* ---- carriers ---- */

static uint64_t window_bytes(const struct tunnel *tunnel) {
    return tunnel->carrier->lane->is_bulk ? TUNNEL_BULK_WINDOW_BYTES : TUNNEL_WINDOW_BYTES;
}

/* A peer that may have failed is not worth a new tunnel, so a dead node causes no traffic beyond the relay. */
static struct link *usable_carrier(const struct shard *shard, const struct lane *lane) {
    struct link *link = lane != NULL ? lane->link : NULL;
    const bool is_usable = link != NULL && link->state == LINK_UP && link->tunnel == NULL && !link->is_refused &&
                           !link->silent && !link->is_missed && !detection_misses(shard, lane->peer->member) &&
                           buffer_size(&link->output) < LINK_OUTPUT_MOST;
    return is_usable ? link : NULL;
}

static bool may_relay(const struct ring *ring, struct member_index relay, struct member_index one,
                      struct member_index other) {
    const struct region region = ring_region_of(ring, relay);
    return !member_index_equal(relay, one) && !member_index_equal(relay, other) && !member_index_equal(one, other) &&
           (region.value == ring_region_of(ring, one).value || region.value == ring_region_of(ring, other).value);
}

/* A shard without partitions has lanes only to first shards, which own partition 0. */
static struct partition shared_partition(const struct shard *shard, const struct lane *lane) {
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        if (shard_of_partition(shard, partition) == shard->options.shard_index &&
            peer_shard_of(shard, lane->peer->member, partition) == lane->peer_shard) {
            return partition;
        }
    }
    return (struct partition){0};
}

static struct link *carrier_to(const struct shard *shard, struct member_index member, bool is_bulk, uint32_t index) {
    ENSURE(index < LIMIT_SHARDS);
    return usable_carrier(shard, shard->peers[member.value].lanes[is_bulk ? 1 : 0][index]);
}

struct link *tunnel_find_carrier(const struct shard *shard, const struct lane *lane, struct member_index relay) {
    if (!may_relay(shard->ring, relay, shard->self, lane->peer->member) || !peer_is_alive(shard, relay)) {
        return NULL;
    }
    return carrier_to(shard, relay, lane->is_bulk, peer_shard_of(shard, relay, shared_partition(shard, lane)));
}

static void carrier_send(struct shard *shard, struct link *carrier, const struct message_tunnel *message) {
    ENSURE(carrier->state == LINK_UP && carrier->tunnel == NULL);
    link_wake(shard, carrier);
    message_encode_tunnel(&carrier->output, message);
}

static void refuse(struct shard *shard, struct link *carrier, uint64_t id) {
    if (buffer_size(&carrier->output) < LINK_OUTPUT_MOST) {
        carrier_send(shard, carrier, &(struct message_tunnel){.verb = TUNNEL_CLOSE, .id = id});
    }
}

/* Both ends of a carrier choose ids: the node with the lesser id takes the odd ones. */
static uint64_t own_parity(const struct shard *shard, const struct link *carrier) {
    return node_id_compare(ring_member(shard->ring, shard->self)->id, carrier->lane->peer->id) < 0 ? 1 : 0;
}

/* ---- legs ---- */

static struct tunnel *leg_find(const struct link *carrier, uint64_t id) {
    LIST_FOR_EACH (struct tunnel, leg, on_carrier, &carrier->carried) {
        if (leg->id == id) {
            return leg;
        }
    }
    return NULL;
}

static struct tunnel *leg_new(struct shard *shard, struct link *carrier, uint64_t id) {
    ENSURE(carrier->state == LINK_UP && carrier->tunnel == NULL);
    ENSURE(leg_find(carrier, id) == NULL);
    struct tunnel *leg = pool_take(&shard->tunnel_pool);
    leg->carrier = carrier;
    leg->id = id;
    leg->relay = carrier->lane->peer->member;
    leg->last_offset = UINT64_MAX;
    list_push_back(&carrier->carried, &leg->on_carrier);
    return leg;
}

static struct tunnel *leg_new_outgoing(struct shard *shard, struct link *carrier) {
    struct tunnel *leg = leg_new(shard, carrier, 2 * ++shard->tunnels_opened + own_parity(shard, carrier));
    leg->is_outgoing = true;
    return leg;
}

static void leg_send(struct shard *shard, const struct tunnel *leg, struct message_tunnel message) {
    ENSURE(leg->state != TUNNEL_STATE_CLOSED);
    message.id = leg->id;
    carrier_send(shard, leg->carrier, &message);
}

/* A finished leg sends no CLOSE, which could overtake the RESUMED on the direct link. */
static void leg_close(struct shard *shard, struct tunnel *leg, bool tells_peer) {
    ENSURE(leg->state != TUNNEL_STATE_CLOSED);
    ENSURE((leg->link == NULL) != (leg->onward == NULL));
    if (tells_peer && !(leg->has_sent_finish && leg->has_received_finish)) {
        leg_send(shard, leg, (struct message_tunnel){.verb = TUNNEL_CLOSE});
    }
    list_remove(&leg->on_carrier);
    leg->carrier = NULL;
    leg->state = TUNNEL_STATE_CLOSED;
}

/* `tells_peer` is about this leg's carrier. A relay always tells the other end. */
static void close_from(struct shard *shard, struct tunnel *leg, bool tells_peer) {
    leg_close(shard, leg, tells_peer);
    if (leg->onward != NULL) {
        ENSURE(leg->onward->onward == leg);
        leg_close(shard, leg->onward, true);
        pool_give(&shard->tunnel_pool, leg->onward);
        pool_give(&shard->tunnel_pool, leg);
    } else if (leg->link->lane != NULL) { /* a link without a lane ends at the time limit of its handshake */
        path_review_soon(shard, leg->link->lane);
    }
}

void tunnel_close(struct shard *shard, struct tunnel *tunnel) {
    if (tunnel->state != TUNNEL_STATE_CLOSED) {
        close_from(shard, tunnel, true);
    }
}

void tunnels_lose_carrier(struct shard *shard, struct link *carrier) {
    while (!list_empty(&carrier->carried)) {
        close_from(shard, CONTAINER_OF(list_first(&carrier->carried), struct tunnel, on_carrier), false);
    }
}

void tunnel_free(struct shard *shard, struct tunnel *tunnel) {
    ENSURE(tunnel->link != NULL && tunnel->link->tunnel == tunnel);
    if (tunnel->state != TUNNEL_STATE_CLOSED) {
        leg_close(shard, tunnel, true);
    }
    tunnel->link->tunnel = NULL;
    pool_give(&shard->tunnel_pool, tunnel);
}

/* Counts a message of the arriving stream. False if it breaks a rule. */
static bool leg_take(struct tunnel *leg, const struct message_tunnel *message) {
    const bool is_open = leg->state == TUNNEL_STATE_OPEN;
    switch (message->verb) {
    case TUNNEL_ACCEPT:
        leg->state = TUNNEL_STATE_OPEN;
        return !is_open && leg->is_outgoing;
    case TUNNEL_DATA:
    case TUNNEL_FINISH:
        if (!is_open || leg->has_received_finish || message->offset != leg->received) {
            return false;
        }
        leg->received += message->bytes.size;
        leg->has_received_finish = message->verb == TUNNEL_FINISH;
        return leg->received - leg->credited <= window_bytes(leg);
    case TUNNEL_CREDIT:
        if (message->offset <= leg->acknowledged || message->offset > leg->sent) {
            return false;
        }
        leg->acknowledged = message->offset;
        return true;
    default:
        return false;
    }
}

/* ---- the relay ---- */

/* A dialer that has never met the acceptor guesses its shard count. Any shard's handshake will correct the guess. */
static struct link *onward_carrier(const struct shard *shard, const struct link *from,
                                   const struct message_tunnel *open) {
    struct member_index to;
    if (shard->is_leaving || !ring_find_member(shard->ring, open->node, &to) ||
        !may_relay(shard->ring, shard->self, from->lane->peer->member, to)) {
        return NULL;
    }
    const bool knows_shards = open->shard_count == peer_shard_count(shard, to);
    return carrier_to(shard, to, from->lane->is_bulk,
                      knows_shards ? open->shard : peer_shard_of(shard, to, lanes_path(shard)));
}

static bool relay_open(struct shard *shard, struct link *from, const struct message_tunnel *open) {
    struct link *to = onward_carrier(shard, from, open);
    if (to == NULL) {
        return false;
    }
    ENSURE(to != from);
    LIST_FOR_EACH_SAFE (struct tunnel, earlier, on_carrier, &from->carried) {
        if (!earlier->is_outgoing && earlier->onward != NULL && earlier->onward->carrier == to) {
            close_from(shard, earlier, true);
        }
    }
    struct tunnel *leg = leg_new(shard, from, open->id);
    leg->onward = leg_new_outgoing(shard, to);
    leg->onward->onward = leg;
    leg_send(shard, leg->onward,
             (struct message_tunnel){.verb = TUNNEL_INCOMING,
                                     .name = open->name,
                                     .node = from->lane->peer->id,
                                     .shard = from->lane->peer_shard,
                                     .shard_count = from->lane->peer->shard_count,
                                     .is_requested = open->is_requested});
    return true;
}

static void relay_forward(struct shard *shard, struct tunnel *leg, const struct message_tunnel *message) {
    struct tunnel *onward = leg->onward;
    ENSURE(onward->onward == leg);
    onward->state = leg->state;
    onward->sent = leg->received;
    onward->credited = leg->acknowledged;
    onward->has_sent_finish = leg->has_received_finish;
    ENSURE(onward->sent - onward->acknowledged <= window_bytes(onward));
    leg_send(shard, onward, *message);
    if (leg->has_received_finish && onward->has_received_finish) {
        close_from(shard, leg, false);
    }
}

/* ---- the ends ---- */

static void attach(struct tunnel *tunnel, struct link *link, struct node_id peer, struct tunnel_name name) {
    ENSURE(tunnel->onward == NULL && link->tunnel == NULL);
    tunnel->link = link;
    tunnel->name = name;
    link->tunnel = tunnel;
    link->is_proved = true;
    link->proved = peer;
}

struct link *tunnel_dial(struct shard *shard, struct lane *lane, struct link *carrier, bool is_requested) {
    ENSURE(lane->dialed_here && carrier->lane->peer != lane->peer);
    ENSURE(carrier->lane->is_bulk == lane->is_bulk);
    struct tunnel *tunnel = leg_new_outgoing(shard, carrier);
    attach(tunnel, link_new(shard, lane, LINK_DIALING), lane->peer->id,
           (struct tunnel_name){shard->options.run, shard->tunnels_opened});
    leg_send(shard, tunnel,
             (struct message_tunnel){.verb = TUNNEL_OPEN,
                                     .name = tunnel->name,
                                     .node = lane->peer->id,
                                     .shard = lane->peer_shard,
                                     .shard_count = (uint16_t)peer_shard_count(shard, lane->peer->member),
                                     .is_requested = is_requested});
    return tunnel->link;
}

static bool accept_incoming(struct shard *shard, struct link *carrier, const struct message_tunnel *incoming) {
    struct member_index dialer;
    if (!ring_find_member(shard->ring, incoming->node, &dialer) || !ring_is_awaited(shard->ring, dialer) ||
        !may_relay(shard->ring, carrier->lane->peer->member, dialer, shard->self)) {
        return false;
    }
    const struct lane *lane = peer_of(shard, dialer)->lanes[carrier->lane->is_bulk ? 1 : 0][incoming->shard];
    if (incoming->is_requested && lane != NULL && lane->link != NULL && !lane->link->is_missed) {
        return false; /* the dialer has been heard since */
    }
    struct tunnel *tunnel = leg_new(shard, carrier, incoming->id);
    tunnel->state = TUNNEL_STATE_OPEN;
    attach(tunnel, link_new(shard, NULL, LINK_AWAITS_HELLO), incoming->node, incoming->name);
    leg_send(shard, tunnel, (struct message_tunnel){.verb = TUNNEL_ACCEPT});
    return true;
}

static enum tunnel_news end_receive(struct shard *shard, struct tunnel *tunnel, const struct message_tunnel *message) {
    struct link *link = tunnel->link;
    ENSURE(link != NULL && link->tunnel == tunnel);
    switch (message->verb) {
    case TUNNEL_ACCEPT:
        return TUNNEL_CONNECTED;
    case TUNNEL_DATA:
        if (tunnel->received - tunnel->credited >= window_bytes(tunnel) / 8) {
            tunnel->credited = tunnel->received;
            leg_send(shard, tunnel, (struct message_tunnel){.verb = TUNNEL_CREDIT, .offset = tunnel->credited});
            path_on_tunnel_moved(shard, link);
        }
        return TUNNEL_HAS_INPUT;
    case TUNNEL_CREDIT:
        link_heard(shard, link, 0);
        path_on_tunnel_moved(shard, link);
        if (buffer_size(&link->output) > 0) {
            link_wake(shard, tunnel->carrier);
        }
        return TUNNEL_NO_NEWS;
    default:
        ENSURE(message->verb == TUNNEL_FINISH);
        return TUNNEL_HAS_FINISHED;
    }
}

static void end_send_output(struct tunnel *tunnel) {
    struct buffer *output = &tunnel->link->output;
    const uint64_t limit = min_u64(tunnel->acknowledged + window_bytes(tunnel), tunnel->last_offset);
    ENSURE(tunnel->acknowledged <= tunnel->sent && tunnel->sent <= limit);
    tunnel->link->awake = false;
    tunnel->link->has_later = false;
    while (tunnel->sent < limit && buffer_size(output) > 0) {
        const size_t size = min_u64(min_u64(buffer_size(output), limit - tunnel->sent), TUNNEL_PIECE_BYTES_MAX);
        const struct message_tunnel data = {.verb = TUNNEL_DATA,
                                            .id = tunnel->id,
                                            .offset = tunnel->sent,
                                            .bytes = view_slice(buffer_view(output), 0, size)};
        message_encode_tunnel(&tunnel->carrier->output, &data);
        buffer_consume(output, size);
        tunnel->sent += size;
    }
    buffer_shrink(output, TUNNEL_WINDOW_BYTES);
    if (tunnel->sent == tunnel->last_offset && !tunnel->has_sent_finish) {
        tunnel->has_sent_finish = true;
        message_encode_tunnel(
            &tunnel->carrier->output,
            &(struct message_tunnel){.verb = TUNNEL_FINISH, .id = tunnel->id, .offset = tunnel->sent});
    }
}

void tunnels_fill_carrier(struct link *carrier) {
    LIST_FOR_EACH (struct tunnel, leg, on_carrier, &carrier->carried) {
        if (leg->link != NULL && leg->state == TUNNEL_STATE_OPEN) {
            end_send_output(leg);
        }
    }
}

void tunnel_finish(struct shard *shard, struct tunnel *tunnel) {
    ENSURE(tunnel->state == TUNNEL_STATE_OPEN && tunnel->last_offset == UINT64_MAX);
    tunnel->last_offset = tunnel->sent + buffer_size(&tunnel->link->output);
    link_wake(shard, tunnel->carrier);
}

/* ---- messages ---- */

static void take_opening(struct shard *shard, struct link *carrier, const struct message_tunnel *message) {
    const bool is_taken =
        message->id % 2 != own_parity(shard, carrier) && buffer_size(&carrier->output) < LINK_OUTPUT_MOST &&
        (message->verb == TUNNEL_OPEN ? relay_open(shard, carrier, message) : accept_incoming(shard, carrier, message));
    if (!is_taken) {
        refuse(shard, carrier, message->id);
    }
}

enum tunnel_news tunnel_receive(struct shard *shard, struct link *carrier, const struct message_tunnel *message,
                                struct link **ret_link) {
    ENSURE(carrier->state == LINK_UP && message->verb <= TUNNEL_CLOSE);
    if (carrier->tunnel != NULL) {
        return TUNNEL_NO_NEWS;
    }
    struct tunnel *leg = leg_find(carrier, message->id);
    if (leg == NULL) {
        if (message->verb == TUNNEL_OPEN || message->verb == TUNNEL_INCOMING) {
            take_opening(shard, carrier, message);
        }
        return TUNNEL_NO_NEWS; /* anything else has crossed this node's CLOSE */
    }
    if (!leg_take(leg, message)) {
        close_from(shard, leg, message->verb != TUNNEL_CLOSE);
        return TUNNEL_NO_NEWS;
    }
    if (leg->onward != NULL) {
        relay_forward(shard, leg, message);
        return TUNNEL_NO_NEWS;
    }
    *ret_link = leg->link;
    return end_receive(shard, leg, message);
}
