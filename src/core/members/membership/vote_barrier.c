#include "members/membership/vote_barrier.h"

#include "links/lane.h"
#include "shared/shard_state.h"

/* Each raise can defeat a running proposal, so the time between two of them doubles. */
enum { RETRY_MS = 100, DOUBLINGS_MAX = 6 };

static bool must_promise(const struct shard *shard, struct member_index member) {
    return !member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member);
}

/* The first ballot is below that of every proposal, so it disturbs none. */
static void begin_attempt(struct vote_barrier *barrier, const struct paxos_host *host) {
    if (barrier->ballot.counter == 0) {
        barrier->ballot.counter = 1;
    } else if (barrier->is_refused) {
        barrier->ballot.counter = host->machine.counter + 1;
        barrier->is_refused = false;
        barrier->raises += barrier->raises < DOUBLINGS_MAX ? 1 : 0;
        member_set_clear(&barrier->promised);
    }
    ENSURE(ballot_is_barrier(barrier->ballot));
    member_set_clear(&barrier->asked);
    barrier->retry_at = instant_after_ms(shard_now(host->shard), (uint64_t)RETRY_MS << barrier->raises);
}

static void ask(struct vote_barrier *barrier, const struct paxos_host *host, struct member_index member) {
    struct buffer *output = member_set_has(&barrier->asked, member) ? NULL : lane_first_output(host->shard, member);
    if (output != NULL) {
        const struct consensus_word word = {
            .kind = MESSAGE_CONSENSUS_PREPARE, .version = host->machine.version, .ballot = barrier->ballot};
        host->subject->encode(host, output, &word);
        member_set_add(&barrier->asked, member);
    }
}

bool vote_barrier_advance(struct vote_barrier *barrier, const struct paxos_host *host) {
    struct shard *shard = host->shard;
    bool is_complete = true;
    ENSURE(host->is_wiped && host->machine.abstain_below > host->machine.version);
    if (shard_now(shard).ns >= barrier->retry_at.ns) {
        begin_attempt(barrier, host);
    }
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (must_promise(shard, member) && !member_set_has(&barrier->promised, member)) {
            ask(barrier, host, member);
            is_complete = false;
        }
    }
    return is_complete;
}

void vote_barrier_receive(struct vote_barrier *barrier, const struct paxos_host *host, struct member_index from,
                          const struct consensus_word *word) {
    if (barrier->ballot.counter == 0 || word->version != host->machine.version) {
        return;
    }
    const int order = ballot_compare(word->ballot, barrier->ballot);
    if (word->kind == MESSAGE_CONSENSUS_REFUSED && order > 0 && !member_set_has(&barrier->promised, from)) {
        barrier->is_refused = true;
    } else if ((word->kind == MESSAGE_CONSENSUS_PROMISE || word->kind == MESSAGE_CONSENSUS_ABSTAINS) && order == 0) {
        member_set_add(&barrier->promised, from);
        barrier->has_found_entry = barrier->has_found_entry || word->accepted.counter != 0;
    }
}
