#include "links/long_link.h"

#include "links/detection.h"
#include "shared/shard_state.h"

enum {
    WATCHED_MS = 600, /* with the margin, below the failure detector's period */
    IDLE_MS = 30000,  /* keeps firewalls from forgetting the connection */
    MARGIN_MS = 250,  /* the accepting end waits longer, so that usually only one end pings */
    IN_USE_MS = 2000,
    MEASURE_MS = 5000,
};

static bool is_watched(const struct shard *shard, const struct link *link) {
    const struct lane *lane = link->lane;
    return (shard_is_first(shard) && lane->peer_shard == 0 && !lane->is_bulk) || link->silent ||
           shard_now(shard).ns < instant_after_ms(link->used_at, IN_USE_MS).ns ||
           detection_verdict(shard, lane->peer->member).verdict != VERDICT_ALIVE;
}

bool long_link_needs_ping(const struct shard *shard, const struct link *link) {
    uint64_t now = shard_now(shard).ns;
    bool watches = is_watched(shard, link);
    uint64_t quiet_ms = (uint64_t)(watches ? WATCHED_MS : IDLE_MS) + (link->lane->dialed_here ? 0 : MARGIN_MS);
    bool measures = (link->lane->peer->round_trip_ns == 0 && !link->lane->is_bulk) ||
                    (watches && now >= instant_after_ms(link->probe_at, MEASURE_MS).ns);
    return now >= instant_after_ms(link->last_sent, quiet_ms).ns || (link->pings_open == 0 && measures) ||
           (link->pinged_at.ns == 0 && now >= instant_after_ms(link->last_heard, quiet_ms).ns);
}

uint64_t long_link_silence_ns(const struct shard *shard, const struct link *link) {
    uint64_t since = link->pinged_at.ns > link->last_heard.ns ? link->pinged_at.ns : link->last_heard.ns;
    uint64_t due = since + link->lane->peer->round_trip_ns;
    return link->pinged_at.ns != 0 && shard_now(shard).ns > due ? shard_now(shard).ns - due : 0;
}
