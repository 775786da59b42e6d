#include "failover/witnessing.h"

#include "base/map.h"
#include "failover/attempts.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum { HEDGE_MS = 20 };

/* LOST: the connection has closed before the answer. */
enum witness_state { NOT_ASKED, ASKED, LOST, HAS_REFUSED, HAS_OTHER_COPY };

struct witnessing {
    struct map_node node; /* its hash is the proposal's id */
    struct alarm alarm;
    struct witnessing_job job;
    struct blob receipts;
    enum witness_state states[WITNESSES_MAX];
    struct member_index members[WITNESSES_MAX]; /* of the witnesses that were asked */
    uint32_t generations[WITNESSES_MAX];        /* of the lanes to them, at that time */
    struct instant began;
    bool is_forced; /* its condition has been dropped */
};

struct witnessings {
    struct map by_id;
    struct pool pool;
};

void witnessings_init(struct shard *shard) {
    shard->witnessings = ARENA_ZEROED(&shard->permanent, struct witnessings, 1);
    map_init(&shard->witnessings->by_id, 64);
    pool_init(&shard->witnessings->pool, sizeof(struct witnessing), 64);
}

void witnessings_release(struct shard *shard) {
    map_release(&shard->witnessings->by_id);
    pool_release(&shard->witnessings->pool);
}

void witnessing_cancel(struct shard *shard, struct witnessing *witnessing) {
    map_remove(&shard->witnessings->by_id, &witnessing->node);
    timers_cancel(&shard->timers, &witnessing->alarm.timer);
    blob_give(&shard->blobs, &witnessing->receipts);
    pool_give(&shard->witnessings->pool, witnessing);
}

static void end(struct shard *shard, struct witnessing *witnessing, enum witness_verdict verdict) {
    const struct witnessing_host *host = witnessing->job.host;
    void *owner = witnessing->job.owner;
    witnessing_cancel(shard, witnessing);
    host->ended(shard, owner, verdict);
}

/* A key's delegate can be a witness of the attempt that it coordinates (routing/delegation.h). */
static bool find_witness(const struct shard *shard, uint64_t process, struct partition partition,
                         struct member_index *ret_member) {
    return process != shard->attempts->process && process_find_member(shard, process, ret_member) &&
           peer_is_reachable(shard, *ret_member, partition);
}

bool witnessing_is_possible(const struct shard *shard, const struct attempt *attempt, struct partition partition) {
    struct member_index member;
    return find_witness(shard, attempt->witnesses[0], partition, &member) ||
           find_witness(shard, attempt->witnesses[1], partition, &member);
}

static uint32_t lane_generation(const struct shard *shard, struct member_index member, struct partition partition) {
    const struct lane *lane = shard->peers[member.value].lanes[0][peer_shard_of(shard, member, partition)];
    return lane != NULL ? lane->generation : 0;
}

static bool ask(struct shard *shard, struct witnessing *witnessing, uint32_t index) {
    const struct witnessing_job *job = &witnessing->job;
    struct member_index *member = &witnessing->members[index];
    struct proposal proposal = {.id = witnessing->node.hash,
                                .receipts = job->receipts,
                                .witness = job->attempt.witnesses[index],
                                .partition = job->partition};
    if (!find_witness(shard, proposal.witness, job->partition, member) ||
        !job->host->send(shard, job->owner, *member, &proposal, job->is_conditional && !witnessing->is_forced)) {
        return false;
    }
    witnessing->states[index] = ASKED;
    witnessing->generations[index] = lane_generation(shard, *member, job->partition);
    return true;
}

static bool any_is(const struct witnessing *witnessing, enum witness_state state) {
    return witnessing->states[0] == state || witnessing->states[1] == state;
}

static enum witness_verdict refusal_of(const struct witnessing *witnessing) {
    if (any_is(witnessing, HAS_REFUSED)) {
        return WITNESS_REFUSED;
    }
    return witnessing->job.is_conditional ? WITNESS_DIFFERS : WITNESS_NOT_ASKED;
}

/* A silent witness may still answer. A tunnel can replace a lost connection between two calls. */
static void note_lost_witnesses(const struct shard *shard, struct witnessing *witnessing) {
    const struct partition partition = witnessing->job.partition;
    for (uint32_t i = 0; i < WITNESSES_MAX; i++) {
        if (witnessing->states[i] != ASKED) {
            continue;
        }
        const struct member_index member = witnessing->members[i];
        const bool is_replaced = lane_generation(shard, member, partition) != witnessing->generations[i];
        if (is_replaced || !peer_still_answers(shard, member, partition)) {
            witnessing->states[i] = !is_replaced && peer_is_silent(shard, member, partition) ? ASKED : LOST;
            witnessing->is_forced = true;
        }
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct witnessing *witnessing = CONTAINER_OF(alarm, struct witnessing, alarm);
    note_lost_witnesses(shard, witnessing);
    /* A witness behind a narrow link is neither lost nor silent. */
    witnessing->is_forced |=
        any_is(witnessing, ASKED) && shard_has_elapsed(shard, witnessing->began, shard->options.deadline_ms / 2);
    for (uint32_t i = 0; i < WITNESSES_MAX; i++) {
        if (witnessing->states[i] == NOT_ASKED || (witnessing->states[i] == HAS_OTHER_COPY && witnessing->is_forced)) {
            (void)ask(shard, witnessing, i);
        }
    }
    if (!any_is(witnessing, ASKED) && !any_is(witnessing, LOST)) {
        end(shard, witnessing, refusal_of(witnessing));
    } else if (!any_is(witnessing, ASKED) || shard_now(shard).ns >= witnessing->job.until.ns) {
        end(shard, witnessing, WITNESS_IN_DOUBT);
    } else {
        timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), HEDGE_MS));
    }
}

static uint32_t first_choice(const struct shard *shard, const struct witnessing_job *job) {
    const uint32_t index = job->preferred != 0 && job->attempt.witnesses[1] == job->preferred ? 1 : 0;
    struct member_index member;
    return process_find_member(shard, job->attempt.witnesses[index], &member) && !peer_is_impaired(shard, member)
               ? index
               : 1 - index;
}

struct witnessing *witnessing_begin(struct shard *shard, const struct witnessing_job *job) {
    struct witnessing *witnessing = pool_take(&shard->witnessings->pool);
    const uint32_t first = first_choice(shard, job);
    witnessing->job = *job;
    witnessing->began = shard_now(shard);
    witnessing->receipts = blob_copy(&shard->blobs, job->receipts);
    witnessing->job.receipts = blob_view(&witnessing->receipts);
    witnessing->alarm.ring = on_alarm;
    map_insert(&shard->witnessings->by_id, &witnessing->node, shard->next_request++);
    const bool is_sent = ask(shard, witnessing, first) || ask(shard, witnessing, 1 - first);
    timers_schedule(&shard->timers, &witnessing->alarm.timer,
                    instant_after_ms(shard_now(shard), is_sent ? HEDGE_MS : 1));
    return witnessing;
}

/* Once the condition has been dropped, DIFFERS may be a duplicate of the answer to the first proposal. */
static enum witness_state state_after(const struct witnessing *witnessing, enum proposal_answer answer) {
    return answer == PROPOSAL_REFUSED ? HAS_REFUSED : witnessing->is_forced ? ASKED : HAS_OTHER_COPY;
}

void witnessing_on_answer(struct shard *shard, const struct source *source, struct view body) {
    uint64_t id;
    enum proposal_answer answer;
    if (source->lane == NULL || !message_decode_proposal_answer(body, &id, &answer)) {
        return;
    }
    struct witnessing *witnessing = ITEM_OF(map_first(&shard->witnessings->by_id, id), struct witnessing, node);
    if (witnessing == NULL) {
        return;
    }
    if (answer == PROPOSAL_ACCEPTED) {
        end(shard, witnessing, WITNESS_ACCEPTED);
        return;
    }
    for (uint32_t i = 0; i < WITNESSES_MAX; i++) {
        if (witnessing->states[i] == ASKED && member_index_equal(witnessing->members[i], source->lane->peer->member)) {
            witnessing->states[i] = state_after(witnessing, answer);
            if (witnessing->states[i] == ASKED) {
                (void)ask(shard, witnessing, i);
            }
        }
    }
    if (!any_is(witnessing, ASKED) && !any_is(witnessing, LOST)) {
        end(shard, witnessing, refusal_of(witnessing));
    }
}
