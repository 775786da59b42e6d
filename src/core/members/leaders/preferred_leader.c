#include "members/leaders/preferred_leader.h"

#include "links/lane.h"
#include "links/speed.h"
#include "shared/shard_state.h"

enum {
    CLAIM_LASTS_MS = 4 * CLAIM_WINDOW_MS,
    REPORTED_REQUESTS_MIN = 16, /* fewer wait for more, so that a trickle of requests causes few messages */
};

void preferred_leader_init(struct shard *shard) {
    shard->preferred_leader = ARENA_ZEROED(&shard->permanent, struct preferred_leader, 1);
    shard->preferred_leader->claims_until =
        ARENA_ZEROED(&shard->permanent, struct instant, shard_member_capacity(shard));
    shard->preferred_leader->window_began = shard_now(shard);
}

/* ---- the order ---- */

bool preferred_leader_claims(const struct shard *shard, struct member_index member) {
    return shard->preferred_leader->claims_until[member.value].ns != 0;
}

/* Both sides of a network partition can have a claimant. All nodes then prefer the same one, until the other yields. */
uint32_t preferred_leader_place(const struct shard *shard, const struct ring *ring, struct partition partition,
                                uint32_t rank) {
    if (shard->preferred_leader->claimants == 0) {
        return rank;
    }
    const struct member_index *replicas = ring_preference(ring, partition);
    const uint32_t count = ring_replica_count(ring);
    ENSURE(rank < count);
    for (uint32_t place = 0; place < count; place++) {
        if (preferred_leader_claims(shard, replicas[place])) {
            return rank == 0 ? place : rank <= place ? rank - 1 : rank;
        }
    }
    return rank;
}

struct member_index preferred_leader_member(const struct shard *shard, struct partition partition, uint32_t rank) {
    return ring_preference(shard->ring, partition)[preferred_leader_place(shard, shard->ring, partition, rank)];
}

/* ---- claims ---- */

static void note_claim(struct shard *shard, struct message_claim claim) {
    struct preferred_leader *state = shard->preferred_leader;
    if (claim.claims != preferred_leader_claims(shard, claim.member)) {
        ENSURE(claim.claims || state->claimants > 0);
        state->claimants = claim.claims ? state->claimants + 1 : state->claimants - 1;
        state->changes++;
    }
    state->claims_until[claim.member.value] =
        claim.claims ? instant_after_ms(shard_now(shard), CLAIM_LASTS_MS) : (struct instant){0};
}

static void note_claim_in_all_shards(struct shard *shard, struct message_claim claim) {
    note_claim(shard, claim);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_claim(mail_output(shard, index), claim);
    }
}

void preferred_leader_on_claim(struct shard *shard, const struct source *source, struct view body) {
    struct message_claim claim;
    if (!message_decode_claim(body, &claim)) {
        return;
    }
    if (source->lane == NULL) {
        note_claim(shard, claim);
    } else if (shard_is_first(shard)) {
        note_claim_in_all_shards(shard, (struct message_claim){source->lane->peer->member, claim.claims});
    }
}

/* Other regions hear it too, because a request that goes to the wrong replica costs them a long round trip. */
static void announce_claim(struct shard *shard) {
    const struct message_claim claim = {shard->self, shard->preferred_leader->claim.is_active};
    note_claim_in_all_shards(shard, claim);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        struct buffer *output = member_index_equal(member, shard->self) ? NULL : lane_first_output(shard, member);
        if (output != NULL) {
            message_encode_claim(output, claim);
        }
    }
}

static void drop_old_claims(struct shard *shard) {
    const struct preferred_leader *state = shard->preferred_leader;
    for (uint16_t index = 0; state->claimants > 0 && index < shard_member_capacity(shard); index++) {
        if (state->claims_until[index].ns != 0 && state->claims_until[index].ns <= shard_now(shard).ns) {
            note_claim(shard, (struct message_claim){.member = {index}});
        }
    }
}

/* ---- counting ---- */

void preferred_leader_count(struct shard *shard, struct partition partition) {
    struct request_counts *counts = &shard->preferred_leader->counts;
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    counts->requests++;
    for (uint32_t place = ring_replica_count(shard->ring); place > 1; place--) {
        counts->avoidable += member_index_equal(replicas[place - 1], shard->self) ? 1 : 0;
    }
}

void preferred_leader_on_requests(struct shard *shard, const struct source *source, struct view body) {
    struct preferred_leader *state = shard->preferred_leader;
    struct request_counts counts;
    if (!shard_is_first(shard) || !message_decode_requests(body, &counts)) {
        return;
    }
    if (source->lane != NULL) {
        state->others_requests += counts.requests;
        return;
    }
    state->counts.requests += counts.requests;
    state->counts.avoidable += counts.avoidable;
    state->counts.is_saturated |= counts.is_saturated;
}

static void report_to_region(struct shard *shard) {
    const struct request_counts counts = {.requests = shard->preferred_leader->unreported_requests};
    shard->preferred_leader->unreported_requests = 0;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        const bool is_told = !member_index_equal(member, shard->self) && ring_is_local(shard->ring, member);
        struct buffer *output = is_told ? lane_first_output(shard, member) : NULL;
        if (output != NULL) {
            message_encode_requests(output, &counts);
        }
    }
}

/* ---- deciding ---- */

static const char *const change_texts[] = {
    [CLAIM_OUTNUMBERED] = "most requests go to other nodes, or to their keys' first replicas",
    [CLAIM_QUIET] = "the clients send few requests",
    [CLAIM_UNFIT] = "this node is impaired, stopping or cut off, or keyspace events are on",
    [CLAIM_SATURATED] = "this node is saturated",
};

/* The others have dropped the claim of a node that was paused. */
static void end_window(struct shard *shard, bool is_fit) {
    struct preferred_leader *state = shard->preferred_leader;
    const struct claim_window window = {.own = state->counts.requests,
                                        .avoidable = state->counts.avoidable,
                                        .others = state->others_requests,
                                        .is_saturated = state->counts.is_saturated,
                                        .is_fit = is_fit && shard->notify_flags == 0 &&
                                                  shard->options.ordering != ORDERING_STRICT &&
                                                  !shard_has_elapsed(shard, state->window_began, CLAIM_LASTS_MS)};
    state->window_began = shard_now(shard);
    state->counts = (struct request_counts){0};
    state->others_requests = 0;
    state->unreported_requests += window.own;
    if (state->unreported_requests >= REPORTED_REQUESTS_MIN) {
        report_to_region(shard);
    }
    const enum claim_change change = leader_claim_observe(&state->claim, &window);
    if (change != CLAIM_UNCHANGED) {
        shard_trace_peer(shard, change == CLAIM_BEGUN ? TRACE_CLAIMED : TRACE_CLAIM_ENDED, shard->self,
                         change_texts[change]);
    }
    if (change != CLAIM_UNCHANGED || state->claim.is_active) {
        announce_claim(shard);
    }
}

void preferred_leader_tick(struct shard *shard, bool is_fit) {
    struct preferred_leader *state = shard->preferred_leader;
    drop_old_claims(shard);
    state->counts.is_saturated |= speed_busy_ms(shard) >= CLAIM_WINDOW_MS;
    if (shard_is_first(shard)) {
        if (shard_has_elapsed(shard, state->window_began, CLAIM_WINDOW_MS)) {
            end_window(shard, is_fit);
        }
    } else if (state->counts.requests >= REPORTED_REQUESTS_MIN || state->counts.is_saturated) {
        message_encode_requests(mail_output(shard, 0), &state->counts);
        state->counts = (struct request_counts){0};
    }
}

void preferred_leader_figures(const struct shard *shard, const struct figure_list *list) {
    figure_most(list, VIEW("gramme_preferred_leader"), preferred_leader_claims(shard, shard->self) ? 1 : 0);
}
