#include "queries/commit_polls.h"

#include "coordinator/regions/region_choice.h"
#include "links/lane.h"
#include "regions/shipping.h"
#include "replica/hints/hint_count.h"
#include "shared/shard_state.h"

enum { PAUSE_DEADLINES = 2, PAUSE_MS_MAX = 10000 };

static uint32_t pause_ms(const struct shard *shard) {
    const uint32_t ms = PAUSE_DEADLINES * shard->options.deadline_ms;
    return ms < PAUSE_MS_MAX ? ms : PAUSE_MS_MAX;
}

static uint32_t lag_ms(const struct shard *shard, struct region region) {
    const struct instant since = shipping_progress_to(shard, region).unshipped_since;
    if (since.ns == UNSHIPPED_SINCE_UNKNOWN) {
        return UINT32_MAX;
    }
    const uint64_t ms = since.ns < shard_now(shard).ns ? (shard_now(shard).ns - since.ns) / NS_PER_MS : 0;
    return since.ns == 0 ? 0 : ms < UINT32_MAX ? (uint32_t)ms + 1 : UINT32_MAX;
}

static bool owes_hints(const struct shard *shard) {
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        const struct hint_partition *hints = &shard->hint_count->partitions[partition.value];
        for (uint32_t i = 0; hints->held > 0 && i < ring_replica_count(shard->ring); i++) {
            if ((hints->wanted >> i & 1) != 0 && peer_is_alive(shard, ring_preference(shard->ring, partition)[i])) {
                return true;
            }
        }
    }
    return shard->hint_count->uncounted > 0;
}

static uint64_t member_digest(const struct shard *shard, struct member_index member) {
    return hash64(view_of(ring_member(shard->ring, member)->id.bytes, sizeof(struct node_id)), 0);
}

static uint64_t heard_neighbours(const struct shard *shard) {
    uint64_t digest = 0;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (member_index_equal(member, shard->self) ||
            (ring_is_local(shard->ring, member) && peer_is_heard(shard, &shard->peers[member.value]))) {
            digest ^= member_digest(shard, member);
        }
    }
    return digest;
}

struct view commit_polls_add_region(struct shard *shard, struct view question) {
    uint8_t *bytes = arena_take(&shard->scratch, question.size + 1);
    memcpy(bytes, question.data, question.size);
    bytes[question.size] = region_serving(shard->ring).value;
    return view_of(bytes, question.size + 1);
}

void commit_polls_report(struct shard *shard, struct view question, struct buffer *answer) {
    struct commit_poll poll;
    if (!commit_poll_decode(question, &poll) || poll.region >= LIMIT_REGIONS) {
        return;
    }
    const struct commit_report report = {
        .node = ring_member(shard->ring, shard->self)->id,
        .shard_count = (uint8_t)shard->options.shard_count,
        .activity = shard->up.poll_commits(shard, poll.verb, pause_ms(shard)),
        .lag_ms = lag_ms(shard, (struct region){poll.region}),
        .owes_hints = owes_hints(shard),
        .neighbours = heard_neighbours(shard),
    };
    commit_report_encode(answer, &report);
}

/* ---- summing up ---- */

struct member_reports {
    uint32_t count;
    uint32_t expected;
};

struct polled_region {
    uint32_t silent;   /* the members that have not answered */
    uint64_t answered; /* a digest of the others */
};

static bool serves_client(const struct shard *shard, struct member_index member) {
    return ring_region_of(shard->ring, member).value == region_serving(shard->ring).value;
}

static void add_reports(const struct shard *shard, struct view reports, struct commit_summary *summary,
                        struct member_reports *members) {
    for (struct reader reader = reader_of(reports); reader_left(&reader) > 0 && !reader.failed;) {
        struct commit_report report;
        struct member_index member;
        if (commit_report_decode(read_sized(&reader), &report) && ring_find_member(shard->ring, report.node, &member)) {
            members[member.value].count++;
            members[member.value].expected = report.shard_count;
            commit_activity_add(serves_client(shard, member) ? &summary->local : &summary->remote, report.activity);
            summary->lag_ms = report.lag_ms > summary->lag_ms ? report.lag_ms : summary->lag_ms;
            summary->owes_hints |= report.owes_hints;
        }
    }
}

static uint32_t smallest_write_quorum(const struct shard *shard, struct region region) {
    const struct keyspace_table *table = shard->options.keyspaces;
    uint32_t quorum = ring_replica_count(region_ring(shard, region));
    for (size_t i = 0; i < table->count; i++) {
        quorum = table->keyspaces[i].write_quorum < quorum ? table->keyspaces[i].write_quorum : quorum;
    }
    return quorum;
}

static void add_silent_member(const struct shard *shard, struct member_index member, struct commit_summary *summary,
                              struct polled_region regions[LIMIT_REGIONS]) {
    const struct region region = ring_region_of(shard->ring, member);
    if (ring_region_state(shard->ring, region) == REGION_SERVING &&
        ++regions[region.value].silent >= smallest_write_quorum(shard, region)) {
        summary->lacks_local_quorum |= serves_client(shard, member);
        summary->lacks_remote_quorum |= !serves_client(shard, member);
    }
}

/* The neighbours of a silent member report its unshipped writes only once they have lost contact with it too. */
static bool is_lag_known(const struct shard *shard, struct view reports,
                         const struct polled_region regions[LIMIT_REGIONS]) {
    for (struct reader reader = reader_of(reports); reader_left(&reader) > 0 && !reader.failed;) {
        struct commit_report report;
        struct member_index member;
        if (commit_report_decode(read_sized(&reader), &report) && ring_find_member(shard->ring, report.node, &member)) {
            const struct polled_region *region = &regions[ring_region_of(shard->ring, member).value];
            if (!serves_client(shard, member) && region->silent > 0 && report.neighbours != region->answered) {
                return false;
            }
        }
    }
    return true;
}

struct view commit_polls_summarize(struct shard *shard, struct view reports) {
    const size_t count = ring_member_count(shard->ring);
    struct member_reports *members = ARENA_ARRAY(&shard->scratch, struct member_reports, count);
    struct node_id *nodes = ARENA_ARRAY(&shard->scratch, struct node_id, count);
    struct commit_summary summary = {.pause_ms = pause_ms(shard), .has_other_regions = shipping_is_on(shard)};
    struct polled_region regions[LIMIT_REGIONS] = {0};
    size_t answered = 0;
    memset(members, 0, count * sizeof(*members));
    add_reports(shard, reports, &summary, members);
    for (struct member_index member = {0}; member.value < (uint16_t)count; member.value++) {
        const struct member_reports found = members[member.value];
        if (found.count > 0 && found.count == found.expected) {
            nodes[answered++] = ring_member(shard->ring, member)->id;
            regions[ring_region_of(shard->ring, member).value].answered ^= member_digest(shard, member);
        } else if (ring_is_awaited(shard->ring, member)) {
            add_silent_member(shard, member, &summary, regions);
        }
    }
    summary.lag_ms = is_lag_known(shard, reports, regions) ? summary.lag_ms : UINT32_MAX;
    summary.nodes = view_of(nodes, answered * sizeof(*nodes));
    buffer_clear(&shard->encoded);
    commit_summary_encode(&shard->encoded, &summary);
    return arena_copy(&shard->scratch, buffer_view(&shard->encoded));
}
