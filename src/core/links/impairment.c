#include "links/impairment.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "links/lane.h"
#include "links/progress.h"
#include "shared/shard_state.h"
#include "wire/links/impaired_message.h"

enum {
    HISTORY_S = 10,
    SYMPTOM_S_MIN = 3, /* one stall of under a second can fall into two seconds */
    LAST_TWO_SECONDS = 0x3,
    ANNOUNCEMENT_LASTS_MS = 2000,
    DEADLINE_MS_MIN = 1000,
    FSYNCS_PER_DEADLINE = 5,      /* a transaction needs about that many in series */
    ROUND_TRIPS_PER_DEADLINE = 8, /* a write needs seven if it waits for the lock of a transaction */
    SEVERE_FACTOR = 4,            /* a symptom that is so many times worse fails requests already */
    PACE_MS_MAX = 2000,           /* writes pile up before a hung disk, and must not excuse it for ever */
    COMMON_WAIT_MS_MAX = 3000,    /* nor must the hung disks of other members */
};

/* ---- symptoms ---- */

static uint64_t slow_ms(const struct shard *shard, uint32_t steps) {
    return (shard->options.deadline_ms > DEADLINE_MS_MIN ? shard->options.deadline_ms : DEADLINE_MS_MIN) / steps;
}

static bool disk_stalls(struct shard *shard, uint32_t factor) {
    const uint64_t stall_ms = shard->impairment->speed.disk_stall_ms;
    const uint64_t patience_ms =
        factor * slow_ms(shard, FSYNCS_PER_DEADLINE) + min_u64(progress_pace_ms(shard->progress->bytes), PACE_MS_MAX);
    return stall_ms > patience_ms &&
           stall_ms > min_u64(SPEED_FACTOR * speed_peers_disk_wait_ms(shard), COMMON_WAIT_MS_MAX);
}

static const struct link *link_to(const struct shard *shard, const struct peer *peer) {
    const struct lane *lane = peer->lanes[0][peer_shard_of(shard, peer->member, lanes_path(shard))];
    return lane != NULL && lane->link != NULL && lane->link->state == LINK_UP ? lane->link : NULL;
}

/* A peer that has sent other messages since a ping was due is running, so the ping or its answer is in a queue. */
static bool ping_is_overdue(const struct link *link, uint64_t limit_ms) {
    return link != NULL && link->pong_due_since.ns != 0 &&
           link->last_heard.ns > instant_after_ms(link->pong_due_since, limit_ms).ns;
}

/* A slow round trip counts until the next one ends, which can take longer still. */
static bool link_is_slow(const struct shard *shard, const struct peer *peer, uint64_t excused_ms) {
    const struct link *link = link_to(shard, peer);
    const uint64_t limit_ms = slow_ms(shard, ROUND_TRIPS_PER_DEADLINE) + excused_ms;
    const uint64_t counts_until_ns = instant_after_ms(peer->echoed, LOCAL_PROBE_MS).ns + 2 * peer->echo_ns;
    return (link != NULL && peer->echo_ns > limit_ms * NS_PER_MS && shard_now(shard).ns < counts_until_ns) ||
           ping_is_overdue(link, limit_ms);
}

/* One slow link does not show which of its ends is at fault. */
static bool links_are_slow(const struct shard *shard, uint32_t factor) {
    const uint64_t excess_ms = (factor - 1) * slow_ms(shard, ROUND_TRIPS_PER_DEADLINE);
    uint32_t slow = 0;
    uint32_t fast = 0;
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (ring_is_local(shard->ring, peer->member)) {
            const bool is_slow = link_is_slow(shard, peer, excess_ms + speed_backlog_ms(shard, peer->member));
            slow += is_slow ? 1 : 0;
            fast += !is_slow && peer_is_heard(shard, peer) ? 1 : 0;
        }
    }
    return slow > 1 && slow > fast;
}

/* Returns NULL if there is none. */
static const char *find_symptom(struct shard *shard) {
    if (load_disk_is_full(&shard->load) || shard->load.memory_is_short) {
        return load_disk_is_full(&shard->load) ? "its disk is full" : "its memory is full";
    }
    if (MUTANT(FAULT_UNANNOUNCED)) {
        return NULL;
    }
    if (shard->has_failed_store) {
        return "its disk has failed";
    }
    return disk_stalls(shard, 1) ? "its disk is slow or hangs" : links_are_slow(shard, 1) ? "its links are slow" : NULL;
}

static bool fails_requests(struct shard *shard) {
    return load_disk_is_full(&shard->load) || shard->load.memory_is_short || shard->has_failed_store ||
           disk_stalls(shard, SEVERE_FACTOR) || links_are_slow(shard, SEVERE_FACTOR);
}

/* After its own start, a shard meets all processes for the first time, however old they are. */
static bool has_just_started(const struct shard *shard, const struct peer *peer) {
    return peer->process_since.ns > instant_after_ms(shard->started, RELINK_MS).ns &&
           !shard_has_elapsed(shard, peer->process_since, RELINK_MS);
}

/* This holds before the peer counts as unreachable, and until its connection is closed. */
static bool has_fallen_quiet(const struct shard *shard, const struct peer *peer) {
    const struct link *link = link_to(shard, peer);
    return link != NULL && shard_has_elapsed(shard, link->last_heard, SILENCE_MS);
}

bool impairment_suspects_peer(const struct shard *shard) {
    if (shard->options.is_never_impaired) {
        return false;
    }
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (ring_is_local(shard->ring, peer->member) && ring_is_awaited(shard->ring, peer->member) &&
            !member_index_equal(peer->member, shard->self) &&
            (peer_is_impaired(shard, peer->member) || has_just_started(shard, peer) || has_fallen_quiet(shard, peer) ||
             link_is_slow(shard, peer, speed_backlog_ms(shard, peer->member)))) {
            return true;
        }
    }
    return speed_suspects_disk_of_peer(shard);
}

/* ---- announcements ---- */

void impairment_forget(struct shard *shard, struct peer *peer) {
    if (peer->impaired_until.ns != 0) {
        peer->impaired_until.ns = 0;
        shard_trace_peer(shard, TRACE_RECOVERED, peer->member, NULL);
    }
}

/* On a slow link, the next announcement may still be on its way. */
static void on_recovery(struct shard *shard, struct alarm *alarm) {
    struct instant next = {UINT64_MAX};
    for (struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (peer->impaired_until.ns != 0 && peer->impaired_until.ns <= shard_now(shard).ns &&
            link_is_slow(shard, peer, 0)) {
            peer->impaired_until = instant_after_ms(shard_now(shard), HEARTBEAT_MS);
        }
        if (peer->impaired_until.ns > shard_now(shard).ns) {
            next = peer->impaired_until.ns < next.ns ? peer->impaired_until : next;
        } else {
            impairment_forget(shard, peer);
        }
    }
    if (next.ns != UINT64_MAX) {
        timers_schedule(&shard->timers, &alarm->timer, next);
    }
}

static void mark_impaired(struct shard *shard, struct peer *peer, uint32_t lasts_ms, const char *symptom) {
    struct alarm *recovery = &shard->impairment->recovery;
    const bool is_news = peer->impaired_until.ns == 0;
    const struct instant until = instant_after_ms(shard_now(shard), lasts_ms);
    peer->impaired_until = until.ns > peer->impaired_until.ns ? until : peer->impaired_until;
    if (!timer_is_scheduled(&recovery->timer) || recovery->timer.due.ns > peer->impaired_until.ns) {
        recovery->ring = on_recovery;
        timers_schedule(&shard->timers, &recovery->timer, peer->impaired_until);
    }
    if (is_news) {
        shard_trace_peer(shard, TRACE_IMPAIRED, peer->member, symptom);
    }
}

enum slowness impairment_slowness(const struct shard *shard) {
    const bool has_fault = shard_now(shard).ns < shard->impairment->own_fault_until.ns;
    return peer_is_impaired(shard, shard->self) && !has_fault ? shard->impairment->slowness : SLOWNESS_NONE;
}

void impairment_greet(struct shard *shard, struct link *link) {
    const uint64_t until_ns = peer_of(shard, shard->self)->impaired_until.ns;
    if (until_ns > shard_now(shard).ns && !link->lane->is_bulk &&
        ring_is_local(shard->ring, link->lane->peer->member) && buffer_size(&link->output) < LINK_OUTPUT_MOST) {
        link_wake(shard, link);
        const uint16_t lasts_ms = (uint16_t)((until_ns - shard_now(shard).ns) / NS_PER_MS);
        message_encode_impaired(&link->output, (struct message_impaired){lasts_ms, impairment_slowness(shard)});
    }
}

/* Several shards may have the symptom, but one announcement in a tick is enough. Returns false if there has been one.
 */
static bool announce(struct shard *shard, enum slowness slowness, const char *symptom) {
    struct impairment *impairment = shard->impairment;
    const bool is_worse = slowness == SLOWNESS_NONE && impairment->slowness != SLOWNESS_NONE;
    if (!is_worse && !shard_has_elapsed(shard, impairment->announced, HEARTBEAT_MS / 2)) {
        return false;
    }
    impairment->announced = shard_now(shard);
    impairment->slowness = slowness;
    if (slowness == SLOWNESS_NONE) {
        impairment->own_fault_until = instant_after_ms(shard_now(shard), ANNOUNCEMENT_LASTS_MS);
    }
    mark_impaired(shard, peer_of(shard, shard->self), ANNOUNCEMENT_LASTS_MS, symptom);
    for (struct list_node *node = list_first(&shard->lanes); node != NULL; node = list_next(&shard->lanes, node)) {
        struct link *link = CONTAINER_OF(node, struct lane, all)->link;
        /* A peer that is silent here may still hear this node. */
        if (link != NULL && link->state == LINK_UP) {
            impairment_greet(shard, link);
        }
    }
    return true;
}

void impairment_receive(struct shard *shard, const struct source *source, struct view body) {
    const struct message_impaired message = message_decode_impaired(body);
    if (source->lane == NULL) {
        (void)announce(shard, message.slowness, NULL);
        return;
    }
    if (message.slowness == SLOWNESS_NONE) {
        shard->impairment->peer_fault_until = instant_after_ms(shard_now(shard), ANNOUNCEMENT_LASTS_MS);
    }
    mark_impaired(shard, source->lane->peer, message.lasts_ms, NULL);
}

static void announce_from_all_shards(struct shard *shard, enum slowness slowness, const char *symptom) {
    if (!announce(shard, slowness, symptom)) {
        return;
    }
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        if (index != shard->options.shard_index) {
            message_encode_impaired(mail_output(shard, index),
                                    (struct message_impaired){ANNOUNCEMENT_LASTS_MS, slowness});
        }
    }
}

/* A congested node's own announcement can wait behind its other messages for many seconds. A link that takes a whole
 * deadline fails requests in any case, so the nodes lose nothing if they disagree about it. A pause is no congestion.
 */
static void mark_congested_peers(struct shard *shard) {
    for (struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (ring_is_local(shard->ring, peer->member) && peer_is_heard(shard, peer) &&
            ping_is_overdue(link_to(shard, peer),
                            slow_ms(shard, 1) + peer->pause_ns / NS_PER_MS + speed_backlog_ms(shard, peer->member)) &&
            !links_are_slow(shard, 1) && !MUTANT(FAULT_UNANNOUNCED)) {
            mark_impaired(shard, peer, 2 * HEARTBEAT_MS, NULL);
        }
    }
}

static void observe(struct impairment *impairment, uint64_t second, const char *symptom) {
    const uint64_t passed_s = second - impairment->second;
    impairment->second = second;
    impairment->history = passed_s < HISTORY_S ? (impairment->history << passed_s) % (1U << HISTORY_S) : 0;
    if (symptom != NULL) {
        impairment->history |= 1;
        impairment->symptom = symptom;
    }
}

void impairment_tick(struct shard *shard) {
    struct impairment *impairment = shard->impairment;
    const bool may_yield = ring_replica_count(shard->ring) >= 3 && !shard->options.is_never_impaired;
    speed_tick(shard, may_yield && shard_now(shard).ns >= impairment->own_fault_until.ns);
    if (!may_yield) {
        impairment->history = 0;
        impairment->speed.probes_disk = false;
        return;
    }
    mark_congested_peers(shard);
    observe(impairment, shard_now(shard).ns / NS_PER_S, find_symptom(shard));
    const bool is_lasting = __builtin_popcount(impairment->history) >= SYMPTOM_S_MIN;
    const enum slowness slowness = impairment->speed.slowness.verdict;
    if ((impairment->history & LAST_TWO_SECONDS) != 0 && (is_lasting || fails_requests(shard))) {
        announce_from_all_shards(shard, SLOWNESS_NONE, impairment->symptom);
    } else if (slowness != SLOWNESS_NONE && shard_now(shard).ns >= impairment->peer_fault_until.ns) {
        announce_from_all_shards(shard, slowness,
                                 slowness == SLOWNESS_CPU
                                     ? "it computes several times more slowly than the other members"
                                     : "its fsyncs take several times as long as those of the other members");
    }
}

bool impairment_probes_disk(const struct shard *shard) {
    const bool is_in_doubt =
        (shard->impairment->history & LAST_TWO_SECONDS) != 0 || shard->impairment->speed.probes_disk;
    return is_in_doubt && !load_disk_is_full(&shard->load) && !shard->load.memory_is_short;
}
