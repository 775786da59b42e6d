#include "consensus/round.h"

#include "links/lane.h"
#include "links/speed.h"
#include "shared/shard_state.h"

struct voter *round_find(struct round *round, struct member_index member) {
    for (uint32_t i = 0; i < round->count; i++) {
        if (member_index_equal(round->voters[i].member, member)) {
            return &round->voters[i];
        }
    }
    return NULL;
}

static struct voter *add_voter(struct round *round, struct member_index member) {
    struct voter *voter = round_find(round, member);
    if (voter == NULL) {
        voter = &round->voters[round->count++];
        *voter = (struct voter){.member = member};
    }
    return voter;
}

void round_begin(struct shard *shard, struct round *round, struct partition partition, enum ballot_kind kind) {
    ENSURE(round->id == 0);
    round->id = shard->next_request++;
    round->kind = kind;
    round->ring = ring_retain(shard->ring);
    round->began = shard_now(shard);
    round->wants_roots = false;
    round->count = 0;
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    for (uint32_t i = 0; i < ring_replica_count(shard->ring); i++) {
        add_voter(round, replicas[i])->is_read = true;
    }
    uint32_t other_count;
    const struct member_index *others = ring_other_owners(shard->ring, partition, &other_count);
    for (uint32_t i = 0; i < other_count; i++) {
        add_voter(round, others[i])->is_other = true;
    }
}

void round_end(struct round *round) {
    if (round->id != 0) {
        ring_free(round->ring);
        round->id = 0;
    }
}

/* ---- counting ---- */

enum counted { COUNT_GRANTED, COUNT_ASKED, COUNT_POSSIBLE };

static bool may_answer(const struct shard *shard, const struct voter *voter, struct partition partition) {
    return voter->state == VOTER_ASKED &&
           (member_index_equal(voter->member, shard->self) || peer_still_answers(shard, voter->member, partition));
}

static bool has_majority(const struct shard *shard, const struct round *round, struct partition partition,
                         enum counted counted) {
    uint32_t read_count = 0;
    uint32_t other_count = 0;
    uint32_t read_votes = 0;
    uint32_t other_votes = 0;
    for (uint32_t i = 0; i < round->count; i++) {
        const struct voter *voter = &round->voters[i];
        const bool is_expected = (counted >= COUNT_ASKED && may_answer(shard, voter, partition)) ||
                                 (counted == COUNT_POSSIBLE && voter->state == VOTER_IDLE &&
                                  peer_is_reachable(shard, voter->member, partition));
        const bool has_granted = voter->state == VOTER_GRANTED;
        read_count += voter->is_read ? 1 : 0;
        other_count += voter->is_other ? 1 : 0;
        read_votes += voter->is_read && (is_expected || (has_granted && voter->is_in_sync)) ? 1 : 0;
        other_votes += voter->is_other && (is_expected || has_granted) ? 1 : 0;
    }
    return 2 * read_votes > read_count && (other_count == 0 || 2 * other_votes > other_count);
}

enum round_verdict round_judge(const struct shard *shard, const struct round *round, struct partition partition) {
    if (has_majority(shard, round, partition, COUNT_GRANTED)) {
        return ROUND_WON;
    }
    return has_majority(shard, round, partition, COUNT_POSSIBLE) ? ROUND_OPEN : ROUND_LOST;
}

bool round_awaits_votes(const struct shard *shard, const struct round *round, struct partition partition) {
    for (uint32_t i = 0; i < round->count; i++) {
        if (may_answer(shard, &round->voters[i], partition)) {
            return true;
        }
    }
    return false;
}

/* ---- asking ---- */

/* A leader that is shutting down takes no new requests, but a candidate must wait until it has resigned. */
static void send(struct shard *shard, struct voter *voter, const struct leader_ballot *ballot) {
    const bool asks_leaver =
        ballot->kind == BALLOT_PRE_VOTE && peer_still_answers(shard, voter->member, ballot->partition);
    const size_t bytes = ballot->kind == BALLOT_ACCEPT ? ballot->list.intents.size : 0;
    struct buffer *output = asks_leaver ? lane_output_even_silent(shard, voter->member, ballot->partition)
                                        : lane_output(shard, voter->member, ballot->partition, bytes);
    voter->state = output != NULL ? VOTER_ASKED : VOTER_FAILED;
    voter->asked_at = shard_now(shard);
    if (output != NULL) {
        ballot_encode(output, ballot);
    }
}

static bool stores(const struct round *round) {
    return round->kind == BALLOT_ELECT || round->kind == BALLOT_ACCEPT;
}

/* A voter answers a storing round only after an fsync. The voter reports that time itself, so the estimate
 * also follows a voter that no round asks. */
static uint64_t expected_vote_ns(struct shard *shard, const struct round *round, struct member_index member) {
    return peer_of(shard, member)->latency_p95_ns + (stores(round) ? speed_fsync_ms(shard, member) * NS_PER_MS : 0);
}

/* Of equally fast voters, this prefers one whose connection has output in this turn anyway. */
static struct voter *fastest_idle(struct shard *shard, struct round *round, struct partition partition) {
    struct voter *best = NULL;
    uint64_t best_cost = UINT64_MAX;
    for (uint32_t i = 0; i < round->count; i++) {
        struct voter *voter = &round->voters[i];
        if (voter->state != VOTER_IDLE) {
            continue;
        }
        const uint64_t latency = expected_vote_ns(shard, round, voter->member) / (NS_PER_MS / 2);
        const uint64_t cost = peer_is_impaired(shard, voter->member)
                                  ? UINT32_MAX
                                  : 2 * latency + (lane_is_awake(shard, voter->member, partition) ? 0 : 1);
        if (cost < best_cost) {
            best = voter;
            best_cost = cost;
        }
    }
    return best;
}

/* The majority need not include the leader, whose own disk may be the slowest. */
static bool outruns_leader(struct shard *shard, const struct round *round, const struct voter *voter) {
    return stores(round) && 2 * expected_vote_ns(shard, round, voter->member) < speed_own_fsync_ms(shard) * NS_PER_MS;
}

void round_ask(struct shard *shard, struct round *round, const struct leader_ballot *ballot, bool asks_all) {
    struct voter *voter;
    while ((voter = fastest_idle(shard, round, ballot->partition)) != NULL &&
           (asks_all || !has_majority(shard, round, ballot->partition, COUNT_ASKED) ||
            outruns_leader(shard, round, voter))) {
        send(shard, voter, ballot);
    }
}

void round_ask_again(struct shard *shard, struct round *round, const struct leader_ballot *ballot,
                     uint64_t patience_ms) {
    for (uint32_t i = 0; i < round->count; i++) {
        struct voter *voter = &round->voters[i];
        if (!member_index_equal(voter->member, shard->self) && may_answer(shard, voter, ballot->partition) &&
            instant_after_ms(voter->asked_at, patience_ms).ns <= shard_now(shard).ns) {
            send(shard, voter, ballot);
        }
    }
}
