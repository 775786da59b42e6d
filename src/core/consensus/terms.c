#include "consensus/terms.h"

#include "consensus/merging.h"
#include "consensus/pre_vote.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum { REST_MS = 50, STEP_ASIDE_MS = 3000, COMPARE_MS = 1000 };

struct leader *leader_find(const struct shard *shard, struct partition partition) {
    return shard->leaders->of != NULL ? shard->leaders->of[partition.value] : NULL;
}

static struct leader *find_or_add(struct shard *shard, struct partition partition) {
    struct leaders *leaders = shard->leaders;
    if (leaders->of == NULL) {
        const uint32_t count = ring_partition_count(shard->ring);
        leaders->of = ARENA_ZEROED(&shard->permanent, struct leader *, count);
    }
    if (leaders->of[partition.value] == NULL) {
        struct leader *leader = ARENA_ZEROED(&shard->permanent, struct leader, 1);
        leader->partition = partition;
        leader->acceptor = &shard->acceptors->of[partition.value];
        list_init(&leader->awaiting_term);
        list_init(&leader->awaiting_commit);
        list_init(&leader->awaiting_confirmation);
        leaders->of[partition.value] = leader;
    }
    return leaders->of[partition.value];
}

struct leader *terms_next(const struct shard *shard, uint32_t *index) {
    struct leader *const *all = shard->leaders->of;
    while (all != NULL && *index < ring_partition_count(shard->ring)) {
        struct leader *leader = all[(*index)++];
        if (leader != NULL && leader->role != LEADER_FOLLOWS) {
            return leader;
        }
    }
    return NULL;
}

bool leader_serves(const struct shard *shard, struct partition partition) {
    const struct leader *leader = leader_find(shard, partition);
    return leader != NULL && leader->role == LEADER_SERVES;
}

bool leader_may_serve(const struct shard *shard, struct partition partition) {
    const struct leader *leader = leader_find(shard, partition);
    if (leader != NULL && leader->role != LEADER_FOLLOWS) {
        return leader->role <= LEADER_SERVES;
    }
    return (leader == NULL || leader->rests_until.ns <= shard_now(shard).ns) && pre_vote_may_stand(shard, partition);
}

bool leader_is_current(const struct shard *shard, struct partition partition) {
    return leader_serves(shard, partition) && leader_find(shard, partition)->is_current;
}

void term_set_role(struct shard *shard, struct leader *leader, enum leader_role role) {
    ENSURE(role == LEADER_ENDS || role == (leader->role == LEADER_ENDS ? LEADER_FOLLOWS : leader->role + 1));
    shard->leaders->serving -= leader->role == LEADER_SERVES ? 1 : 0;
    shard->leaders->serving += role == LEADER_SERVES ? 1 : 0;
    leader->role = role;
}

void term_set_current(struct shard *shard, struct leader *leader, bool is_current) {
    shard->leaders->current += (uint32_t)is_current - (uint32_t)leader->is_current;
    leader->is_current = is_current;
}

void term_compare_stores(struct shard *shard, struct leader *leader) {
    if (leader->compares_at.ns <= shard_now(shard).ns) {
        leader->compares_at = instant_after_ms(shard_now(shard), COMPARE_MS);
        shard->up.compare_soon(shard, leader->partition);
    }
}

void term_schedule(struct shard *shard, struct leader *leader) {
    if (!list_node_linked(&leader->ready)) {
        list_push_back(&shard->leaders->ready, &leader->ready);
    }
    acceptors_schedule(shard);
}

void term_send_notice(struct shard *shard, struct member_index to, struct partition partition, enum ballot_kind kind) {
    struct buffer *output = lane_output(shard, to, partition, 0);
    if (output != NULL) {
        ballot_encode(output, &(struct leader_ballot){.kind = kind, .partition = partition});
    }
}

/* ---- beginning ---- */

void term_stand(struct shard *shard, struct partition partition) {
    struct leader *leader = find_or_add(shard, partition);
    if (leader->role == LEADER_FOLLOWS) {
        term_set_role(shard, leader, LEADER_PRE_VOTES);
        term_schedule(shard, leader);
    }
}

void leader_await_term(struct shard *shard, struct partition partition, struct waiter *waiter) {
    term_stand(shard, partition);
    struct leader *leader = leader_find(shard, partition);
    ENSURE(leader->role < LEADER_SERVES);
    list_push_back(&leader->awaiting_term, &waiter->link);
}

/* ---- ending ---- */

void term_end(struct shard *shard, struct leader *leader) {
    if (leader->role != LEADER_FOLLOWS && leader->role != LEADER_ENDS) {
        shard->leaders->failed_elections += leader->role < LEADER_RECOVERS ? 1 : 0;
        term_set_role(shard, leader, LEADER_ENDS);
        leader->round.id = 0;
        term_schedule(shard, leader);
    }
}

void term_end_without_majority(struct shard *shard, struct leader *leader) {
    leader->outvoted_at = shard_now(shard);
    term_end(shard, leader);
}

bool term_has_unfinished_writes(const struct leader *leader) {
    return leader_awaits_majority(leader) || merging_position(leader->acceptor) < leader->commit;
}

void term_resign(struct shard *shard, struct leader *leader) {
    if (leader->role == LEADER_SERVES && term_has_unfinished_writes(leader)) {
        term_set_role(shard, leader, LEADER_RESIGNS);
    } else if (leader->role != LEADER_RESIGNS) {
        term_end(shard, leader);
    }
}

void term_hand_over(struct shard *shard, struct leader *leader) {
    if (leader->role == LEADER_SERVES) {
        leader->has_successor = pre_vote_find_successor(shard, leader->partition, &leader->successor);
    }
    term_resign(shard, leader);
}

void term_end_if_outdated(struct shard *shard, struct leader *leader) {
    if (leader != NULL && leader->role > LEADER_PRE_VOTES &&
        (leader->acceptor->state != ACCEPTOR_READY || term_compare(&leader->acceptor->promise, &leader->term) > 0)) {
        term_end(shard, leader);
    }
}

void leader_depose(struct shard *shard, struct partition partition) {
    struct leader *leader = leader_find(shard, partition);
    if (leader != NULL) {
        term_end(shard, leader);
    }
}

void leader_step_aside(struct shard *shard, struct partition partition) {
    struct leader *leader = leader_find(shard, partition);
    if (leader != NULL && leader->role != LEADER_FOLLOWS) {
        leader->rests_until = instant_after_ms(shard_now(shard), STEP_ASIDE_MS);
        term_hand_over(shard, leader);
    }
}

/* The rest keeps the requests that are routed again from coming straight back. */
void term_finish(struct shard *shard, struct leader *leader) {
    const struct instant rested = instant_after_ms(shard_now(shard), REST_MS);
    ENSURE(leader->role == LEADER_ENDS);
    if (leader->has_successor) {
        term_send_notice(shard, leader->successor, leader->partition, BALLOT_TAKE_OVER);
    }
    timers_cancel(&shard->timers, &leader->round.alarm.timer);
    list_remove_if_linked(&leader->busy);
    list_remove_if_linked(&leader->retiring);
    term_set_current(shard, leader, false);
    waiters_wake(shard, &leader->awaiting_commit, false);
    waiters_wake(shard, &leader->awaiting_confirmation, false);
    waiters_wake(shard, &leader->awaiting_term, false);
    shard->leaders->host->end_term(shard, leader);
    ENSURE(list_empty(&leader->awaiting_commit) && list_empty(&leader->awaiting_confirmation) &&
           list_empty(&leader->awaiting_term));
    voters_release(&leader->voters);
    buffer_release(&leader->changes);
    leader->rests_until = leader->rests_until.ns > rested.ns ? leader->rests_until : rested;
    leader->has_successor = false;
    term_set_role(shard, leader, LEADER_FOLLOWS);
}
