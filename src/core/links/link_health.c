#include "links/link_health.h"

#include "wire/resp/text.h"
#include "links/addresses.h"
#include "links/detection.h"
#include "links/impairment.h"
#include "links/path.h"
#include "shared/shard_state.h"

enum { DOWN_CHECKS_MIN = 2, SLOW_MS_MIN = 100, DEADLINE_DIVISOR = 10 };

static void observe(const struct shard *shard, struct peer *peer, uint64_t slow_ms) {
    struct peer_health *health = &peer->health;
    if (!peer_first_is_up(shard, peer->member)) {
        health->slow = (struct symptom){0};
    } else if (health->round_trips > 0) {
        (void)symptom_observe(&health->slow, SYMPTOM_SHORT,
                              health->round_trips_ns / health->round_trips >= slow_ms * NS_PER_MS);
    }
    health->round_trips = 0;
    health->round_trips_ns = 0;
    struct member_index relay;
    const bool is_direct = peer_is_alive(shard, peer->member) && !peer_find_relay(shard, peer->member, &relay);
    health->down_checks = is_direct ? 0 : health->down_checks + 1;
}

/* A very slow link yields few measurements, so its symptom takes long to rise. */
static bool explains_impairment(const struct shard *shard, const struct peer *peer, uint64_t slow_ms) {
    return peer_is_impaired(shard, shard->self) && impairment_slowness(shard) == SLOWNESS_NONE &&
           ring_is_local(shard->ring, peer->member) && peer->echo_ns >= slow_ms * NS_PER_MS;
}

void link_health_check(struct shard *shard, struct health_report *report) {
    uint64_t slow_ms = shard->options.deadline_ms / DEADLINE_DIVISOR;
    slow_ms = slow_ms < SLOW_MS_MIN ? SLOW_MS_MIN : slow_ms;
    struct health_report dead = {0}; /* added last, so that stopped nodes cannot crowd out a broken link */
    struct buffer limit = {0};
    text_append_number(&limit, slow_ms);
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct peer *peer = &shard->peers[index];
        if (index == shard->self.value || !ring_is_awaited(shard->ring, peer->member)) {
            continue;
        }
        const uint64_t limit_ms = slow_ms + speed_backlog_ms(shard, peer->member);
        /* No request waits for another region, and a link that cannot keep up shows as lag. */
        observe(shard, peer, ring_is_local(shard->ring, peer->member) ? limit_ms : UINT32_MAX);
        if (peer->health.down_checks >= DOWN_CHECKS_MIN) {
            bool is_dead = detection_verdict(shard, peer->member).verdict == VERDICT_DEAD;
            struct member_index relay;
            const char *through = peer_find_relay(shard, peer->member, &relay) ? addresses_client(shard, relay) : "";
            health_report_add(is_dead ? &dead : report,
                              (struct health_entry){FINDING_LINK_DOWN, peer->id, view_of_string(through)});
        } else if (peer->health.slow.is_raised || explains_impairment(shard, peer, limit_ms)) {
            health_report_add(report, (struct health_entry){FINDING_LINK_SLOW, peer->id, buffer_view(&limit)});
        }
    }
    health_report_add_all(report, &dead);
    buffer_release(&limit);
}
