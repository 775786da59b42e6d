#include "members/gossip/region_reports.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "members/gossip/member_records.h"
#include "shared/shard_state.h"

enum {
    SAMPLE_MS = 500,
    LOCAL_VALID_MS = 3000,
    REMOTE_REPEAT_MS = 10000,
    REMOTE_VALID_MS = 15000,
    RATE_SAMPLES = 8,
    RATE_NOISE_BYTES_PER_S = 2000,
};

struct dated_report {
    struct region_report report;
    struct instant at; /* 0: there is none */
    struct member_index sender;
};

struct region_reports {
    struct dated_report samples[RATE_SAMPLES]; /* this shard's latest, as a circular buffer */
    uint32_t newest;
    uint64_t table_lag_ms[LIMIT_REGIONS]; /* as this shard's tables last reported it */
    /* First shard only. */
    struct dated_report shards[LIMIT_SHARDS];
    struct dated_report *neighbours[LIMIT_MEMBERS]; /* by member; NULL before its first report */
    struct dated_report regions[LIMIT_REGIONS];     /* this node's own region has the total that was last sent */
    uint32_t reachable_when_sent;
};

static uint64_t age_ms(const struct shard *shard, const struct dated_report *dated) {
    return dated == NULL || dated->at.ns == 0 ? UINT64_MAX : (shard_now(shard).ns - dated->at.ns) / NS_PER_MS;
}

static bool is_reachable(const struct shard *shard, struct member_index member) {
    return ring_is_awaited(shard->ring, member) &&
           (member_index_equal(member, shard->self) || peer_is_alive(shard, member));
}

struct region_members region_members_of(const struct shard *shard, struct region region) {
    struct region_members members = {0};
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_region_of(shard->ring, member).value == region.value) {
            members.present++;
            members.awaited += ring_is_awaited(shard->ring, member) ? 1 : 0;
            members.reachable += is_reachable(shard, member) ? 1 : 0;
        }
    }
    return members;
}

bool region_is_whole(const struct shard *shard) {
    struct region_members members = region_members_of(shard, ring_home(shard->ring));
    return members.reachable == members.awaited;
}

/* ---- adding up ---- */

static void add_report(const struct shard *shard, struct region_report *total, const struct dated_report *dated) {
    bool is_valid = age_ms(shard, dated) < LOCAL_VALID_MS;
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        struct region_figures part = is_valid ? dated->report.of[i] : (struct region_figures){.unknown_ms = 1};
        struct region_figures *sum = &total->of[i];
        sum->lag_ms = max_u64(sum->lag_ms, part.lag_ms);
        sum->unknown_ms = max_u64(sum->unknown_ms, part.unknown_ms);
        sum->round_trip_us = sum->round_trip_us != 0 ? sum->round_trip_us : part.round_trip_us;
        sum->backlog_bytes += part.backlog_bytes;
        sum->received_bytes_per_s += part.received_bytes_per_s;
    }
}

static struct region_report node_total(const struct shard *shard) {
    struct region_report total = {0};
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        add_report(shard, &total, &shard->records->regions->shards[index]);
    }
    return total;
}

/* The other replicas take over an unreachable neighbour's backlog, unless all that stored a write are unreachable. */
static bool may_miss_writes(const struct shard *shard) {
    const struct keyspace_table *table = shard->options.keyspaces;
    struct region_members members = region_members_of(shard, ring_home(shard->ring));
    uint32_t copies = ring_replica_count(shard->ring);
    for (size_t i = 0; i < table->count; i++) {
        copies = table->keyspaces[i].write_quorum < copies ? table->keyspaces[i].write_quorum : copies;
    }
    return members.awaited - members.reachable >= copies;
}

static struct region_report region_total(const struct shard *shard) {
    struct region_report total = node_total(shard);
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        const struct dated_report *dated = shard->records->regions->neighbours[member.value];
        /* The last report of a neighbour that has just failed counts until the others have taken over. */
        if (ring_is_local(shard->ring, member) && !member_index_equal(member, shard->self) &&
            (is_reachable(shard, member) || age_ms(shard, dated) < LOCAL_VALID_MS)) {
            add_report(shard, &total, dated);
        }
    }
    if (may_miss_writes(shard)) {
        add_report(shard, &total, NULL);
    }
    return total;
}

/* ---- sending ---- */

/* The shortest one says most about the link, and least about the load on a node. */
static uint64_t round_trip_us(const struct shard *shard, struct region region) {
    uint64_t shortest = 0;
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_region_of(shard->ring, member).value == region.value && is_reachable(shard, member)) {
            uint64_t us = peer_round_trip_ns(shard, member) / 1000;
            shortest = us != 0 && (shortest == 0 || us < shortest) ? us : shortest;
        }
    }
    return shortest;
}

static const struct dated_report *take_sample(struct shard *shard, const struct region_report *progress) {
    struct region_reports *reports = shard->records->regions;
    const struct dated_report *previous = &reports->samples[reports->newest];
    reports->newest = (reports->newest + 1) % RATE_SAMPLES;
    struct dated_report *oldest = &reports->samples[reports->newest];
    const struct dated_report *base = oldest->at.ns != 0 ? oldest : previous;
    struct dated_report sample = {*progress, shard_now(shard), shard->self};
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct region_figures *figures = &sample.report.of[region.value];
        if (region.value == ring_home(shard->ring).value) {
            continue;
        }
        figures->lag_ms = max_u64(figures->lag_ms, reports->table_lag_ms[region.value]);
        if (ring_region_state(shard->ring, region) != REGION_SERVING) {
            reports->table_lag_ms[region.value] = 0; /* another region may get its index */
        }
        if (figures->unknown_ms != 0 && previous->report.of[region.value].unknown_ms != 0) {
            figures->unknown_ms = previous->report.of[region.value].unknown_ms + age_ms(shard, previous);
        }
        uint64_t earlier_bytes = base->report.of[region.value].received_bytes;
        figures->round_trip_us = round_trip_us(shard, region);
        figures->received_bytes = lanes_bytes_received_from(shard, region);
        figures->received_bytes_per_s =
            (max_u64(figures->received_bytes, earlier_bytes) - earlier_bytes) * 1000 / age_ms(shard, base);
    }
    *oldest = sample;
    return oldest;
}

static void send_report(struct shard *shard, const struct region_report *report, bool to_neighbours) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        bool is_addressee = ring_is_local(shard->ring, member) == to_neighbours && is_reachable(shard, member) &&
                            !member_index_equal(member, shard->self);
        struct buffer *output = is_addressee ? lane_first_output(shard, member) : NULL;
        if (output != NULL) {
            message_encode_region_report(output, report, ring_region_count(shard->ring));
        }
    }
}

static bool speaks_for_region(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_is_local(shard->ring, member) && is_reachable(shard, member)) {
            return member_index_equal(member, shard->self);
        }
    }
    return false;
}

static bool differs_noticeably(const struct region_figures *a, const struct region_figures *b) {
    return a->lag_ms != b->lag_ms || a->unknown_ms != b->unknown_ms || a->backlog_bytes != b->backlog_bytes ||
           (a->round_trip_us == 0) != (b->round_trip_us == 0) ||
           a->received_bytes_per_s > b->received_bytes_per_s + RATE_NOISE_BYTES_PER_S ||
           b->received_bytes_per_s > a->received_bytes_per_s + RATE_NOISE_BYTES_PER_S;
}

static void send_to_other_regions(struct shard *shard) {
    struct region_reports *reports = shard->records->regions;
    struct dated_report *sent = &reports->regions[ring_home(shard->ring).value];
    const struct region_report total = region_total(shard);
    uint32_t reachable = lanes_reachable_members(shard);
    bool is_due = age_ms(shard, sent) >= REMOTE_REPEAT_MS || reachable != reports->reachable_when_sent;
    for (size_t i = 0; i < ring_region_count(shard->ring); i++) {
        is_due = is_due || differs_noticeably(&total.of[i], &sent->report.of[i]);
    }
    if (is_due) {
        *sent = (struct dated_report){total, shard_now(shard), shard->self};
        reports->reachable_when_sent = reachable;
        send_report(shard, &total, false);
    }
}

static struct region_reports *get_reports(struct shard *shard) {
    if (shard->records->regions == NULL) {
        shard->records->regions = ARENA_ZEROED(&shard->permanent, struct region_reports, 1);
    }
    return shard->records->regions;
}

void core_set_table_lag(struct shard *shard, struct view region, uint64_t lag_ms) {
    struct region to;
    if (ring_region_count(shard->ring) > 1 && ring_find_region(shard->ring, region, &to)) {
        get_reports(shard)->table_lag_ms[to.value] = lag_ms;
    }
}

void region_reports_tick(struct shard *shard, const struct region_report *progress) {
    struct region_reports *reports = get_reports(shard);
    if (age_ms(shard, &reports->samples[reports->newest]) < SAMPLE_MS) {
        return;
    }
    const struct dated_report *sample = take_sample(shard, progress);
    if (!shard_is_first(shard)) {
        message_encode_region_report(mail_output(shard, 0), &sample->report, ring_region_count(shard->ring));
        return;
    }
    reports->shards[0] = *sample;
    const struct region_report total = node_total(shard);
    send_report(shard, &total, true);
    if (speaks_for_region(shard)) {
        send_to_other_regions(shard);
    }
}

void region_reports_receive(struct shard *shard, const struct source *source, struct view body) {
    struct dated_report dated = {.at = shard_now(shard)};
    if (!shard_is_first(shard) || !message_decode_region_report(body, &dated.report)) {
        return;
    }
    struct region_reports *reports = get_reports(shard);
    if (source->lane == NULL) {
        reports->shards[source->shard] = dated;
        return;
    }
    dated.sender = source->lane->peer->member;
    if (ring_is_local(shard->ring, dated.sender)) {
        struct dated_report **kept = &reports->neighbours[dated.sender.value];
        *kept = *kept != NULL ? *kept : ARENA_ARRAY(&shard->permanent, struct dated_report, 1);
        **kept = dated;
    } else {
        reports->regions[ring_region_of(shard->ring, dated.sender).value] = dated;
    }
}

/* ---- reading ---- */

static uint64_t known_if(bool is_known, uint64_t value) {
    return is_known ? value : REGION_FIGURE_UNKNOWN;
}

static bool is_current(const struct shard *shard, const struct dated_report *dated) {
    return age_ms(shard, dated) < REMOTE_VALID_MS && is_reachable(shard, dated->sender);
}

/* The sending region knows the lag and the backlog, and the receiving one counts the traffic. */
static struct region_link link_between(const struct shard *shard, const struct dated_report *totals, struct region from,
                                       struct region to) {
    const struct region_figures *sender = &totals[from.value].report.of[to.value];
    const struct region_figures *receiver = &totals[to.value].report.of[from.value];
    bool has_sender = is_current(shard, &totals[from.value]);
    /* A region that is being added lacks writes of any age. */
    bool has_lag = has_sender && sender->unknown_ms == 0 && ring_region_state(shard->ring, to) == REGION_SERVING;
    return (struct region_link){
        .from = from,
        .to = to,
        .round_trip_us = known_if(has_sender && sender->round_trip_us != 0, sender->round_trip_us),
        .lag_ms = known_if(has_lag, sender->lag_ms),
        .backlog_bytes = known_if(has_lag, sender->backlog_bytes),
        .bytes_per_s = known_if(is_current(shard, &totals[to.value]), receiver->received_bytes_per_s),
        .last_lag_ms = known_if(totals[from.value].at.ns != 0 && sender->unknown_ms == 0, sender->lag_ms),
        .lag_unknown_ms = has_sender ? sender->unknown_ms : 0,
    };
}

struct region_links region_links_of(const struct shard *shard) {
    struct region_links links = {.count = 0};
    struct dated_report totals[LIMIT_REGIONS] = {0};
    if (shard->records->regions != NULL) {
        memcpy(totals, shard->records->regions->regions, sizeof(totals));
        totals[ring_home(shard->ring).value] =
            (struct dated_report){region_total(shard), shard_now(shard), shard->self};
    }
    for (struct region from = {0}; from.value < ring_region_count(shard->ring); from.value++) {
        for (struct region to = {0}; to.value < ring_region_count(shard->ring); to.value++) {
            if (from.value != to.value && ring_region_state(shard->ring, from) != REGION_EMPTY &&
                ring_region_state(shard->ring, to) != REGION_EMPTY) {
                links.items[links.count++] = link_between(shard, totals, from, to);
            }
        }
    }
    return links;
}

uint64_t region_bytes_received(const struct shard *shard, struct region region) {
    uint64_t bytes = 0;
    for (uint32_t index = 0; shard->records->regions != NULL && index < shard->options.shard_count; index++) {
        bytes += shard->records->regions->shards[index].report.of[region.value].received_bytes;
    }
    return bytes;
}
