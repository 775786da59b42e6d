#include "links/path.h"

#include "base/numbers.h"
#include "links/addresses.h"
#include "links/keepalive.h"
#include "links/tunnel.h"
#include "shared/shard_state.h"

enum {
    QUICK_TUNNEL_ATTEMPTS = 3,
    STABLE_MS = 2 * PATH_HOLD_MS_MAX, /* a direct path that has lasted so long does not flap */
};

static bool is_up(const struct link *link) {
    return link != NULL && link->state == LINK_UP && !link->is_refused;
}

static bool is_tunnelled(const struct link *link) {
    return is_up(link) && link->tunnel != NULL;
}

static bool is_unanswered(const struct link *attempt) {
    return attempt->state == LINK_DIALING || attempt->state == LINK_AWAITS_HELLO;
}

static bool has_closed_tunnel(const struct link *link) {
    return link != NULL && link->tunnel != NULL && link->tunnel->state == TUNNEL_STATE_CLOSED;
}

/* The silence after which a link to the peer is missed. keepalive_tick() has allowed for a distant round trip. */
static uint64_t patience_ns(const struct shard *shard, const struct peer *peer) {
    const uint64_t extra_ns = shard->options.extra_silence_ms * NS_PER_MS;
    return extra_ns + (ring_is_local(shard->ring, peer->member) ? KEEPALIVE_MISSED_MS * NS_PER_MS + peer->round_trip_ns
                                                                : SILENCE_MOST_MS / 2 * NS_PER_MS);
}

static bool is_stalled(const struct shard *shard, const struct link *attempt) {
    return attempt != NULL && shard_now(shard).ns - attempt->since.ns >
                                  patience_ns(shard, attempt->lane->peer) + 2 * attempt->lane->peer->round_trip_ns;
}

/* Whether either end misses the lane's link. */
static bool is_failing(const struct shard *shard, const struct link *link) {
    return link->is_missed ||
           (link->wanted_at.ns != 0 && !shard_has_elapsed(shard, link->wanted_at, KEEPALIVE_MISSED_MS));
}

static bool may_dial(const struct shard *shard, const struct lane *lane) {
    return lane->dialed_here && !shard->is_rolled_back;
}

/* ---- dialing directly ---- */

static bool needs_direct_attempt(const struct shard *shard, const struct lane *lane) {
    return may_dial(shard, lane) && lane->path.direct == NULL && (lane->link == NULL || is_tunnelled(lane->link));
}

static bool is_held(const struct shard *shard, const struct lane *lane) {
    return is_tunnelled(lane->link) && !is_failing(shard, lane->link) && shard_now(shard).ns < lane->path.held_until.ns;
}

static void schedule_direct_attempt(struct shard *shard, struct lane *lane) {
    struct path *path = &lane->path;
    if (!needs_direct_attempt(shard, lane)) {
        return;
    }
    const struct instant due = instant_after_ms(shard_now(shard), path->backoff_ms);
    timers_schedule(&shard->timers, &path->redial.timer,
                    is_held(shard, lane) && path->held_until.ns > due.ns ? path->held_until : due);
    path->backoff_ms = (uint32_t)min_u64(2 * (uint64_t)path->backoff_ms, REDIAL_MOST_MS);
}

static void dial_directly(struct shard *shard, struct lane *lane) {
    if (needs_direct_attempt(shard, lane)) {
        const char *address = addresses_dial(shard, lane->peer->member, lane->path.dials++);
        lane->path.direct = link_new(shard, lane, LINK_DIALING);
        shard->options.driver.link_dial(shard->options.driver.self, lane->path.direct, address);
    }
}

static void on_redial(struct shard *shard, struct alarm *alarm) {
    dial_directly(shard, CONTAINER_OF(alarm, struct lane, path.redial));
}

void path_dial_now(struct shard *shard, struct lane *lane) {
    struct path *path = &lane->path;
    if (!lane->dialed_here || lane->link != NULL || (path->direct != NULL && path->direct->state != LINK_DIALING)) {
        return;
    }
    path->dials = 0;
    path->backoff_ms = REDIAL_LEAST_MS;
    if (path->direct == NULL) {
        timers_schedule(&shard->timers, &path->redial.timer, shard_now(shard));
    }
}

/* ---- dialing through a relay ---- */

/* Successive attempts take the possible relays in turn, and different pairs of nodes begin with different ones. A relay
 * in this node's region comes first, because asking it costs nothing. */
static struct link *choose_carrier(const struct shard *shard, const struct lane *lane, uint32_t *ret_count) {
    struct link *carriers[LIMIT_MEMBERS];
    const size_t members = ring_member_count(shard->ring);
    const size_t first = (size_t)shard->self.value + lane->peer->member.value;
    uint32_t count = 0;
    ENSURE(members > 0 && members <= LIMIT_MEMBERS);
    for (size_t step = 0; step < 2 * members; step++) {
        const struct member_index relay = {(uint16_t)((first + step) % members)};
        const bool is_in_use = is_tunnelled(lane->link) && member_index_equal(lane->link->tunnel->relay, relay);
        if (ring_is_local(shard->ring, relay) == (step < members) && !is_in_use) {
            struct link *carrier = tunnel_find_carrier(shard, lane, relay);
            if (carrier != NULL) {
                carriers[count++] = carrier;
            }
        }
    }
    *ret_count = count;
    return count > 0 ? carriers[lane->path.tunnel_attempts % count] : NULL;
}

static bool needs_tunnel_attempt(const struct shard *shard, const struct lane *lane) {
    const struct path *path = &lane->path;
    if (!may_dial(shard, lane) || path->tunnelled != NULL) {
        return false;
    }
    const bool is_due = shard_now(shard).ns >= path->next_tunnel_attempt.ns;
    if (lane->link != NULL) {
        return is_up(lane->link) && is_failing(shard, lane->link) && is_due;
    }
    return path->has_just_failed || (is_due && is_stalled(shard, path->direct));
}

static void dial_through_relay(struct shard *shard, struct lane *lane) {
    struct path *path = &lane->path;
    ENSURE(path->tunnelled == NULL);
    uint32_t count;
    struct link *carrier = choose_carrier(shard, lane, &count);
    if (carrier == NULL) {
        return;
    }
    path->tunnelled = tunnel_dial(shard, lane, carrier, lane->link != NULL && !lane->link->is_missed);
    path->tunnel_attempts++;
    const uint64_t wait_ms =
        path->tunnel_attempts < min_u64(count, QUICK_TUNNEL_ATTEMPTS)
            ? 0
            : min_u64((uint64_t)REDIAL_LEAST_MS << min_u64(path->tunnel_attempts, 8), REDIAL_MOST_MS);
    path->next_tunnel_attempt = instant_after_ms(shard_now(shard), wait_ms);
}

/* ---- the review ---- */

static bool resumes_in_vain(const struct lane *lane) {
    const struct link *attempt = lane->path.direct;
    return attempt != NULL && attempt->resumes && (!is_tunnelled(lane->link) || lane->link->is_missed);
}

static void on_review(struct shard *shard, struct alarm *alarm) {
    struct lane *lane = CONTAINER_OF(alarm, struct lane, path.review);
    struct path *path = &lane->path;
    if (has_closed_tunnel(lane->link)) {
        link_abandon(shard, lane->link, "the tunnel was closed");
    }
    if (has_closed_tunnel(path->tunnelled) || (is_stalled(shard, path->tunnelled) && is_unanswered(path->tunnelled))) {
        link_abandon(shard, path->tunnelled, "the relay does not reach the peer");
    }
    if (resumes_in_vain(lane)) {
        link_abandon(shard, path->direct, "the tunnel has failed");
    }
    if (needs_tunnel_attempt(shard, lane)) {
        dial_through_relay(shard, lane);
    }
    if (is_tunnelled(lane->link) && is_failing(shard, lane->link) && shard_now(shard).ns < path->held_until.ns) {
        path->held_until = shard_now(shard);
        dial_directly(shard, lane);
    }
    path->has_just_failed = false;
}

void path_init(struct lane *lane) {
    lane->path = (struct path){.redial.ring = on_redial, .review.ring = on_review, .backoff_ms = REDIAL_LEAST_MS};
}

void path_review_soon(struct shard *shard, struct lane *lane) {
    timers_schedule(&shard->timers, &lane->path.review.timer, shard_now(shard));
}

void path_tick(struct shard *shard, struct link *link, uint64_t silence_ns) {
    struct lane *lane = link->lane;
    ENSURE(link == lane->link || link == lane->path.direct || link == lane->path.tunnelled);
    if (link != lane->link) {
        if (is_stalled(shard, link)) {
            path_review_soon(shard, lane);
        }
        return;
    }
    link->is_missed = silence_ns > patience_ns(shard, lane->peer);
    if (!is_failing(shard, link)) {
        lane->path.tunnel_attempts = 0;
    } else if (lane->dialed_here || lane->path.direct != NULL) {
        path_review_soon(shard, lane);
    }
    if (link->is_missed && !lane->dialed_here && buffer_size(&link->output) < LINK_OUTPUT_MOST) {
        const struct instant last_sent = link->last_sent; /* WANTED must not put off the next ping */
        link_wake(shard, link);
        link->last_sent = last_sent;
        message_encode_tunnel(&link->output, &(struct message_tunnel){.verb = TUNNEL_WANTED});
    }
}

void path_on_wanted(struct shard *shard, struct link *link) {
    ENSURE(link == link->lane->link);
    link->wanted_at = shard_now(shard);
    path_review_soon(shard, link->lane);
}

/* ---- links that come and go ---- */

void path_stop(struct shard *shard, struct lane *lane, const char *why) {
    struct path *path = &lane->path;
    ENSURE(!lane->dialed_here);
    timers_cancel(&shard->timers, &path->redial.timer);
    if (path->tunnelled != NULL) {
        link_abandon(shard, path->tunnelled, why);
    }
    if (path->direct != NULL && path->direct->state != LINK_DIALING) { /* a dial ends when it is connected */
        link_abandon(shard, path->direct, why);
    }
}

/* A peer that has answered HELLO and then refused the link would refuse a tunnel too. */
void path_remove(struct shard *shard, struct link *link) {
    struct lane *lane = link->lane;
    struct path *path = &lane->path;
    if (link == path->tunnelled) {
        path->tunnelled = NULL;
        path->has_just_failed |= is_unanswered(link) && shard_now(shard).ns >= path->next_tunnel_attempt.ns;
    } else if (link == path->direct) {
        path->direct = NULL;
        path->has_just_failed |= is_unanswered(link);
        if (link->resumes && is_tunnelled(lane->link) && lane->link->tunnel->last_offset != UINT64_MAX) {
            tunnel_close(shard, lane->link->tunnel); /* its stream has nowhere to continue */
        }
        schedule_direct_attempt(shard, lane);
    } else {
        ENSURE(link == lane->link);
        lane->link = NULL;
        path->has_just_failed |= link->state == LINK_UP;
        schedule_direct_attempt(shard, lane);
    }
    path_review_soon(shard, lane);
}

static enum path_choice give_up(struct shard *shard, struct link *attempt) {
    link_abandon(shard, attempt, "another connection is in use");
    return PATH_LINK_GONE;
}

enum path_choice path_choose(struct shard *shard, struct link *attempt) {
    struct lane *lane = attempt->lane;
    struct path *path = &lane->path;
    ENSURE(attempt->state == LINK_GREETING && (attempt == path->direct || attempt == path->tunnelled));
    const struct link *rival = attempt == path->direct ? path->tunnelled : path->direct;
    if (rival != NULL && rival->state == LINK_GREETING) {
        return give_up(shard, attempt);
    }
    if (lane->link == NULL || (is_up(lane->link) && is_failing(shard, lane->link))) {
        return PATH_GREETS;
    }
    if (attempt != path->direct || !is_tunnelled(lane->link) || is_held(shard, lane) ||
        !link_matches_certificate(attempt) || !node_id_equal(attempt->hello.node, lane->peer->id)) {
        return give_up(shard, attempt);
    }
    attempt->resumes = true;
    link_wake(shard, attempt);
    message_encode_tunnel(&attempt->output,
                          &(struct message_tunnel){.verb = TUNNEL_RESUME, .name = lane->link->tunnel->name});
    return PATH_RESUMES;
}

void path_adopt(struct shard *shard, struct lane *lane, struct link *link) {
    struct path *path = &lane->path;
    ENSURE(link->state == LINK_GREETING && link != lane->link);
    if (path->direct != NULL && path->direct != link && path->direct->resumes) {
        link_abandon(shard, path->direct, "replaced by a newer connection");
    }
    if (lane->link != NULL) {
        link_abandon(shard, lane->link, "replaced by a newer connection");
    }
    path->direct = path->direct == link ? NULL : path->direct;
    path->tunnelled = path->tunnelled == link ? NULL : path->tunnelled;
    lane->link = link;
    link->lane = lane;
}

static void on_direct_path(struct shard *shard, struct lane *lane) {
    struct path *path = &lane->path;
    ENSURE(is_up(lane->link) && lane->link->tunnel == NULL);
    path->dials = 0;
    if (path->is_relayed) {
        path->is_relayed = false;
        path->returned = shard_now(shard);
        shard_trace_peer(shard, TRACE_LINK_DIRECT, lane->peer->member, NULL);
    }
}

static void on_tunnelled_path(struct shard *shard, struct lane *lane) {
    struct path *path = &lane->path;
    ENSURE(is_tunnelled(lane->link));
    if (!path->is_relayed) {
        const bool is_flapping = path->returned.ns != 0 && !shard_has_elapsed(shard, path->returned, STABLE_MS);
        path->hold_ms =
            is_flapping ? (uint32_t)min_u64(2 * (uint64_t)path->hold_ms, PATH_HOLD_MS_MAX) : PATH_HOLD_MS_MIN;
        path->held_until = instant_after_ms(shard_now(shard), path->hold_ms);
        path->is_relayed = true;
    }
    shard_trace_peer(shard, TRACE_LINK_RELAYED, lane->peer->member, addresses_peer(shard, lane->link->tunnel->relay));
    schedule_direct_attempt(shard, lane);
}

void path_on_link_up(struct shard *shard, struct lane *lane) {
    lane->path.backoff_ms = REDIAL_LEAST_MS;
    lane->path.tunnel_attempts = 0;
    lane->path.next_tunnel_attempt = (struct instant){0};
    timers_cancel(&shard->timers, &lane->path.redial.timer);
    if (lane->link->tunnel == NULL) {
        on_direct_path(shard, lane);
    } else {
        on_tunnelled_path(shard, lane);
    }
}

/* ---- the return to the direct path ---- */

/* Both streams have ended in the tunnel, so the direct attempt continues them. The lane's generation stays. */
static void resume(struct shard *shard, struct lane *lane) {
    struct link *direct = lane->path.direct;
    struct link *tunnelled = lane->link;
    ENSURE(direct->resumes && is_tunnelled(tunnelled));
    ENSURE(tunnelled->tunnel->has_sent_finish && tunnelled->tunnel->has_received_finish);
    lane->path.direct = NULL;
    link_take_over(shard, direct, tunnelled);
    path_on_link_up(shard, lane);
}

static struct lane *lane_to_resume(struct shard *shard, const struct link *link, struct tunnel_name name) {
    struct member_index member;
    if (link_is_dialed(link) || link->tunnel != NULL || !link_matches_certificate(link) ||
        link->hello.shard_index >= LIMIT_SHARDS || !ring_find_member(shard->ring, link->hello.node, &member)) {
        return NULL;
    }
    struct lane *lane = peer_of(shard, member)->lanes[link->hello.is_bulk ? 1 : 0][link->hello.shard_index];
    if (lane == NULL || lane->dialed_here || lane->path.direct != NULL || !is_tunnelled(lane->link)) {
        return NULL;
    }
    const struct tunnel *tunnel = lane->link->tunnel;
    const bool is_named = tunnel->name.run == name.run && tunnel->name.number == name.number;
    return is_named && tunnel->state == TUNNEL_STATE_OPEN && tunnel->last_offset == UINT64_MAX ? lane : NULL;
}

static bool take_resume(struct shard *shard, struct link *link, struct tunnel_name name) {
    struct lane *lane = lane_to_resume(shard, link, name);
    if (lane == NULL) {
        return false;
    }
    link->lane = lane;
    link->resumes = true;
    lane->path.direct = link;
    tunnel_finish(shard, lane->link->tunnel);
    return true;
}

static bool take_resumed(struct shard *shard, struct link *link) {
    struct lane *lane = link->lane;
    if (!link->resumes || !lane->dialed_here || !is_tunnelled(lane->link) || !lane->link->tunnel->has_sent_finish) {
        return false;
    }
    resume(shard, lane);
    return true;
}

bool path_take_resumption(struct shard *shard, struct link *link, const struct frame *frame) {
    ENSURE(link->state == LINK_GREETING);
    struct message_tunnel message;
    const bool is_taken = frame->kind == MESSAGE_TUNNEL && message_decode_tunnel(frame->body, &message) &&
                          (message.verb == TUNNEL_RESUME ? take_resume(shard, link, message.name)
                                                         : message.verb == TUNNEL_RESUMED && take_resumed(shard, link));
    if (!is_taken) {
        link_abandon(shard, link, "there is no tunnel to continue");
    }
    return is_taken;
}

/* A tunnel's backlog may take longer than a handshake may. */
void path_on_tunnel_moved(const struct shard *shard, const struct link *link) {
    struct link *direct = is_up(link) ? link->lane->path.direct : NULL;
    if (direct != NULL && direct->resumes) {
        direct->since = shard_now(shard);
    }
}

void path_on_finish(struct shard *shard, struct link *link) {
    struct tunnel *tunnel = link->tunnel;
    struct lane *lane = link->lane;
    ENSURE(tunnel->state == TUNNEL_STATE_OPEN && tunnel->has_received_finish);
    struct link *direct = is_up(link) ? lane->path.direct : NULL;
    const bool is_expected = direct != NULL && direct->resumes && !link_has_partial_message(link);
    if (is_expected && lane->dialed_here && tunnel->last_offset == UINT64_MAX) {
        tunnel_finish(shard, tunnel);
    } else if (is_expected && !lane->dialed_here && tunnel->has_sent_finish) {
        link_wake(shard, direct);
        message_encode_tunnel(&direct->output, &(struct message_tunnel){.verb = TUNNEL_RESUMED});
        resume(shard, lane);
    } else {
        tunnel_close(shard, tunnel);
    }
}

/* ---- for those who look ---- */

bool peer_find_relay(const struct shard *shard, struct member_index member, struct member_index *ret_relay) {
    for (uint32_t place = 0; place < 2 * peer_shard_count(shard, member); place++) {
        const struct lane *lane = shard->peers[member.value].lanes[place % 2][place / 2];
        if (lane != NULL && is_tunnelled(lane->link) && !lane->link->silent) {
            *ret_relay = lane->link->tunnel->relay;
            return true;
        }
    }
    return false;
}
