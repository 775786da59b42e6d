#include "links/keepalive.h"

#include "links/detection.h"
#include "shared/shard_state.h"

enum {
    REMOTE_PING_MS = 600,     /* with the margin, below the failure detector's period */
    ACCEPTOR_MARGIN_MS = 250, /* the accepting end waits longer, so that usually only one end pings */
    REMOTE_PROBE_MS = 5000,
    PINGS_AFTER_USE = 3,
};

static bool is_local(const struct shard *shard, const struct link *link) {
    return ring_is_local(shard->ring, link->lane->peer->member);
}

static uint64_t ping_period_ms(const struct shard *shard, const struct link *link) {
    return is_local(shard, link) ? HEARTBEAT_MS : REMOTE_PING_MS;
}

static bool is_first(const struct shard *shard, const struct link *link) {
    return shard_is_first(shard) && link->lane->peer_shard == 0 && !link->lane->is_bulk;
}

static bool is_watched(const struct shard *shard, const struct link *link) {
    const struct lane *lane = link->lane;
    if (is_first(shard, link) || link->silent || link->pinged_at.ns != 0 ||
        !shard_has_elapsed(shard, link->used_at, PINGS_AFTER_USE * ping_period_ms(shard, link))) {
        return true;
    }
    const int64_t offset_ms = lane->peer->wall_offset_ms;
    return detection_misses(shard, lane->peer->member) || offset_ms > CLOCK_SKEW_LIMIT_MS ||
           offset_ms < -CLOCK_SKEW_LIMIT_MS;
}

uint64_t keepalive_unheard_ns(const struct shard *shard, const struct link *link) {
    const bool has_stopped =
        link->unheard_at.ns == 0 || shard_has_elapsed(shard, link->unheard_at, KEEPALIVE_MISSED_MS);
    return has_stopped ? 0 : link->unheard_at.ns - link->unheard_since.ns;
}

void keepalive_on_unheard(const struct shard *shard, struct link *link) {
    if (link->unheard_at.ns == 0 || shard_has_elapsed(shard, link->unheard_at, KEEPALIVE_MISSED_MS)) {
        link->unheard_since = shard_now(shard);
    }
    link->unheard_at = shard_now(shard);
}

uint64_t keepalive_tick(const struct shard *shard, struct link *link) {
    const uint64_t now = shard_now(shard).ns;
    if (!is_watched(shard, link)) {
        link->last_heard = shard_now(shard); /* the peer owes nothing */
    }
    if (is_local(shard, link)) {
        return now - link->last_heard.ns;
    }
    const uint64_t since = link->pinged_at.ns > link->last_heard.ns ? link->pinged_at.ns : link->last_heard.ns;
    const uint64_t due = since + link->lane->peer->round_trip_ns;
    return link->pinged_at.ns != 0 && now > due ? now - due : 0;
}

bool keepalive_needs_ping(const struct shard *shard, const struct link *link) {
    const uint64_t margin_ms = link->lane->dialed_here ? 0 : ACCEPTOR_MARGIN_MS;
    if (!is_local(shard, link) && link->lane->peer->round_trip_ns == 0 && !link->lane->is_bulk &&
        link->pings_open == 0) {
        return true; /* its silence depends on the round trip */
    }
    if (!is_watched(shard, link)) {
        return shard_has_elapsed(shard, link->last_sent, KEEPALIVE_IDLE_MS + margin_ms);
    }
    const uint64_t quiet_ms = ping_period_ms(shard, link) + (is_local(shard, link) ? 0 : margin_ms);
    const bool peer_will_ping = is_first(shard, link) && is_local(shard, link); /* it may not watch other links */
    return shard_has_elapsed(shard, link->last_sent, quiet_ms) ||
           (!peer_will_ping && link->pinged_at.ns == 0 && shard_has_elapsed(shard, link->last_heard, quiet_ms)) ||
           ((link->pings_open == 0 || !link->silent) &&
            shard_has_elapsed(shard, link->probe_at, is_local(shard, link) ? 0 : REMOTE_PROBE_MS));
}

bool keepalive_is_overdue(const struct shard *shard, struct member_index member) {
    const struct peer *peer = &shard->peers[member.value];
    for (uint32_t place = 0; place < 2 * LIMIT_SHARDS; place++) {
        const struct lane *lane = peer->lanes[place / LIMIT_SHARDS][place % LIMIT_SHARDS];
        const struct link *link = lane != NULL ? lane->link : NULL;
        if (link != NULL && link->pinged_at.ns != 0 && shard_now(shard).ns > link->pinged_at.ns + peer->round_trip_ns) {
            return true;
        }
    }
    return false;
}

bool keepalive_misses(const struct shard *shard, struct member_index member) {
    if (!peer_first_is_reachable(shard, member)) {
        return true;
    }
    const struct link *link = shard->peers[member.value].lanes[0][0]->link;
    if (link->tunnel != NULL && !shard_has_elapsed(shard, link->since, KEEPALIVE_MISSED_MS)) {
        return true; /* the idle connections are probably cut too, and should change their path before they are used */
    }
    return is_local(shard, link) ? shard_has_elapsed(shard, link->last_heard, KEEPALIVE_MISSED_MS) : link->is_missed;
}

void keepalive_on_missed(struct shard *shard, struct member_index member) {
    const uint64_t missed_ns = KEEPALIVE_MISSED_MS * NS_PER_MS;
    for (uint32_t place = 0; place < 2 * LIMIT_SHARDS; place++) {
        const struct lane *lane = peer_of(shard, member)->lanes[place / LIMIT_SHARDS][place % LIMIT_SHARDS];
        struct link *link = lane != NULL ? lane->link : NULL;
        if (link != NULL && link->state == LINK_UP && !is_watched(shard, link) && shard_now(shard).ns > missed_ns) {
            link->last_heard.ns = shard_now(shard).ns - missed_ns;
            link_ping(shard, link);
        }
    }
}
