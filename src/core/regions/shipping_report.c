#include "regions/shipping_report.h"

#include "regions/shipping_state.h"
#include "wire/operations/wait_message.h"

enum { RECOUNT_PERIOD_MS = 3000 };

static uint64_t process_of(const struct shard *shard, struct member_index member) {
    const struct node_id *id = &ring_member(shard->ring, member)->id;
    uint64_t run = member_index_equal(member, shard->self) ? shard->options.run : shard->peers[member.value].run;
    return hash64(view_of(id->bytes, sizeof(id->bytes)), run);
}

static uint64_t heard_neighbours(const struct shard *shard) {
    uint64_t processes = process_of(shard, shard->self);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (ring_is_local(shard->ring, member) && peer_is_heard(shard, &shard->peers[member.value])) {
            processes ^= process_of(shard, member);
        }
    }
    return processes;
}

static bool is_in_full_recount(const struct destination *to) {
    return to->unshipped.oldest.ns != 0 && to->unshipped.oldest.ns <= to->full_recount_began.ns &&
           to->recounted_until.ns < to->full_recount_began.ns;
}

/* A neighbour that was lost may have known of a write with only one remote copy. */
static struct shipped_to_region report_on(const struct shard *shard, struct destination *to) {
    struct shipped_to_region report = {.unshipped_since = shipping_progress_to(shard, to->region).unshipped_since};
    if (!is_in_full_recount(to)) {
        to->recounted_until = to->full_recount_began;
    }
    report.confirmed_at[0] = to->confirmed_at[0];
    if (!to->is_active) {
        report.unshipped_since.ns = UNSHIPPED_SINCE_UNKNOWN;
    }
    for (size_t copies = 1; copies < LIMIT_REPLICAS; copies++) {
        struct instant at = to->confirmed_at[copies];
        at = copies == 1 && shard->shipping->neighbour_lost_at.ns > at.ns ? shard->shipping->neighbour_lost_at : at;
        report.confirmed_at[copies].ns = at.ns >= to->recounted_until.ns ? at.ns : 0;
    }
    return report;
}

/* How many replicas of every partition are certainly reachable. */
static uint32_t reachable_replicas(const struct shard *shard, struct region region) {
    uint32_t replicas = ring_region_replicas(shard->ring, region, (struct partition){0}).current;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        bool is_missing = ring_is_awaited(shard->ring, member) && !peer_is_alive(shard, member);
        replicas -= replicas > 0 && is_missing && ring_region_of(shard->ring, member).value == region.value ? 1 : 0;
    }
    return replicas;
}

static void recount_if_useful(struct shard *shard, struct destination *to, const struct shipped_to_region *report) {
    if (is_in_full_recount(to) ||
        (to->full_recount_began.ns != 0 && !shard_has_elapsed(shard, to->full_recount_began, RECOUNT_PERIOD_MS))) {
        return;
    }
    for (uint32_t copies = reachable_replicas(shard, to->region); copies > 1; copies--) {
        if (report->confirmed_at[copies - 1].ns != 0) {
            to->recount_began = to->full_recount_began = shard_now(shard);
            unshipped_mark_all(shard, to, shard_now(shard));
            return;
        }
    }
}

void shipping_report_write(struct shard *shard, struct view question, struct buffer *answer) {
    struct shipping_poll poll;
    if (!shipping_is_on(shard) || !shipping_poll_decode(question, &poll)) {
        return;
    }
    struct shipping_report report = {
        .node = ring_member(shard->ring, shard->self)->id,
        .process = process_of(shard, shard->self),
        .neighbours = heard_neighbours(shard),
        .shard_count = (uint8_t)shard->options.shard_count,
        .region_count = ring_region_count(shard->ring),
        .now = shard_now(shard),
        .neighbour_lost_at = shard->shipping->neighbour_lost_at,
    };
    for (size_t i = 0; i < report.region_count; i++) {
        struct destination *to = &shard->shipping->destinations[i];
        outbox_hurry(shard, &to->outbox);
        if (!key_filter_is_empty(poll.recounted_keys) && to->is_active) {
            to->recount_began = poll.needs_all_replicas ? shard_now(shard) : to->recount_began;
            unshipped_mark_keys(shard, to, poll.recounted_keys, shard_now(shard));
        }
        report.to[i] = report_on(shard, to);
        if (poll.wants_full_recount && to->is_active) {
            recount_if_useful(shard, to, &report.to[i]);
        }
    }
    shipping_report_encode(answer, &report);
}
