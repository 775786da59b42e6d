#include "consensus/election.h"

#include "base/numbers.h"
#include "consensus/expiry_time.h"
#include "consensus/leader.h"
#include "consensus/lease.h"
#include "consensus/log_store.h"
#include "consensus/pre_vote.h"
#include "consensus/vote_copies.h"
#include "links/lane.h"
#include "links/progress.h"
#include "members/leaders/preferred_leader.h"
#include "replica/replica_answers.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

enum { CHECK_MS = 20, ASK_AGAIN_MS = 200 /* also before a pre-vote stops waiting */ };
/* A leader that resigns needs a round trip and an fsync for its last entries. */
enum { RESIGNATION_MS = 40 };

/* The token of the candidate's own promise has the partition in its low bits, and the ballot's id above them. */
enum { TOKEN_PARTITION_BITS = 14, TOKEN_ROUND_BITS = COMPLETION_ID_BITS - TOKEN_PARTITION_BITS };
static_assert(PARTITION_COUNT_MOST == 1 << TOKEN_PARTITION_BITS, "a token has room for any partition");

static alarm_handler on_alarm;
static write_handler on_own_promise;

/* ---- a candidate's ballots ---- */

/* A leader that is shutting down takes no new requests, but a candidate must wait until it has resigned. */
static void ask(struct shard *shard, struct leader *leader, uint32_t voters) {
    const struct leader_ballot ballot = {.kind = leader->role == LEADER_ELECTS ? BALLOT_ELECT : BALLOT_PRE_VOTE,
                                         .partition = leader->partition,
                                         .id = leader->round.id,
                                         .placement_mark = ring_placement_mark(leader->voters.ring, leader->partition),
                                         .wants_root = leader->role == LEADER_PRE_VOTES,
                                         .term = leader->term};
    leader->round.asked_at = shard_now(shard);
    for (voters &= ~voter_bit(leader->voters.own_place); voters != 0; voters &= voters - 1) {
        const uint32_t place = (uint32_t)__builtin_ctz(voters);
        struct buffer *output = lane_output(shard, leader->voters.members[place], leader->partition, 0);
        leader->round.asked &= ~voter_bit(place);
        if (output != NULL) {
            leader->round.asked |= voter_bit(place);
            ballot_encode(output, &ballot);
        }
    }
}

/* Returns false if the candidate gives up instead. */
static bool begin_round(struct shard *shard, struct leader *leader) {
    if (!pre_vote_may_stand(shard, leader->partition)) {
        term_end(shard, leader);
        return false;
    }
    timers_cancel(&shard->timers, &leader->round.alarm.timer);
    voters_release(&leader->voters);
    voters_init(&leader->voters, shard, leader->partition);
    if (!voters_have_majority(&leader->voters, voters_that_answer(&leader->voters, shard, leader->partition), 0)) {
        term_end_without_majority(shard, leader);
        return false;
    }
    const struct hash_tree *tree = trees_known(shard, leader->partition);
    leader->out_of_sync = 0;
    leader->round = (struct ballot_round){.id = shard->next_request++,
                                          .began = shard_now(shard),
                                          .awaits_all = acceptor_may_lack_unsynced(shard, leader->acceptor),
                                          .root = tree != NULL ? tree->sum : (struct digest){0},
                                          .alarm.ring = on_alarm};
    timers_schedule(&shard->timers, &leader->round.alarm.timer, instant_after_ms(shard_now(shard), CHECK_MS));
    return true;
}

static void advance(struct shard *shard, struct leader *leader);

void election_begin(struct shard *shard, struct leader *leader) {
    ENSURE(leader->role == LEADER_PRE_VOTES && leader->round.id == 0);
    if (begin_round(shard, leader)) {
        leader->round.granted = voter_bit(leader->voters.own_place);
        ask(shard, leader, voters_all(&leader->voters));
        advance(shard, leader);
    }
}

/* A replica may keep the log of an earlier time at which the cluster had leaders, and which others have since lost.
 * The version of the table of keyspaces has grown since then, so it keeps new terms above that log. */
static void elect(struct shard *shard, struct leader *leader) {
    struct acceptor *acceptor = leader->acceptor;
    term_set_role(shard, leader, LEADER_ELECTS);
    if (!begin_round(shard, leader)) {
        return;
    }
    leader->greatest_counter = 1 + max_u64(max_u64(acceptor->promise.counter, leader->greatest_counter),
                                           term_counter_floor(shard->options.keyspaces->version));
    leader->term =
        (struct term){leader->greatest_counter, ring_member(shard->ring, shard->self)->id, shard->options.run};
    acceptor->promise = leader->term;
    acceptor->served_at = shard_now(shard);
    leases_note_holders(shard, &leader->round, leases_note_vote(shard, leader->partition));
    const uint64_t id =
        (leader->round.id << TOKEN_PARTITION_BITS | leader->partition.value) % (UINT64_C(1) << COMPLETION_ID_BITS);
    const enum storage_status status = log_store_write_vote(shard, acceptor, write_token(shard, on_own_promise, id));
    if (status == STORAGE_ERROR) {
        term_end(shard, leader);
        return;
    }
    *(status == STORAGE_FOUND ? &leader->round.granted : &leader->round.asked) = voter_bit(leader->voters.own_place);
    ask(shard, leader, voters_all(&leader->voters));
    advance(shard, leader);
}

/* The candidate's own replica has taken the greatest of the logs that came with the promises. */
static void open_term(struct shard *shard, struct leader *leader) {
    struct log_head head = leader->acceptor->log.head;
    leader->round.id = 0;
    timers_cancel(&shard->timers, &leader->round.alarm.timer);
    if (!pre_vote_may_stand(shard, leader->partition) || term_compare(&head.term, &leader->term) >= 0 ||
        head.index >= LOG_COUNTER_MAX) {
        term_end(shard, leader);
        return;
    }
    head.term = leader->term;
    head.index++;
    if (expiry_time_needs_rewind(shard, &head)) {
        expiry_time_rewind(shard, &head);
    }
    leader_open(shard, leader, &head);
}

static void advance(struct shard *shard, struct leader *leader) {
    struct ballot_round *round = &leader->round;
    const uint32_t awaited = round->asked & voters_that_answer(&leader->voters, shard, leader->partition);
    const bool is_pre_vote = leader->role == LEADER_PRE_VOTES;
    const bool waits = (is_pre_vote || round->awaits_all) && awaited != 0 &&
                       !shard_has_elapsed(shard, round->began, is_pre_vote ? ASK_AGAIN_MS : shard->options.deadline_ms);
    ENSURE(round->id != 0 && (is_pre_vote || leader->role == LEADER_ELECTS));
    if (is_pre_vote && pre_vote_is_declined(shard, leader, waits)) {
        /* Its requests would otherwise go on to a third replica, which could win the partition in between. */
        if (shard_now(shard).ns >= round->resignation_due.ns) {
            term_end(shard, leader);
        }
    } else if (waits || leases_delay_opening(shard, round)) {
        return;
    } else if (voters_have_majority(&leader->voters, round->granted, leader->out_of_sync)) {
        if (!is_pre_vote) {
            open_term(shard, leader);
        } else if (log_store_has_room_for_vote(shard, leader->acceptor, NULL)) {
            elect(shard, leader);
        }
    } else if (!voters_have_majority(&leader->voters, round->granted | awaited, leader->out_of_sync)) {
        term_end_without_majority(shard, leader);
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct leader *leader = CONTAINER_OF(alarm, struct leader, round.alarm);
    const uint64_t pace_ms = progress_pace_ms(leader->acceptor->log.entry_bytes);
    if (leader->round.id == 0) {
        return;
    }
    if (shard_has_elapsed(shard, leader->round.began,
                          (uint64_t)TERM_PATIENCE_DEADLINES * shard->options.deadline_ms + pace_ms)) {
        term_end(shard, leader);
        return;
    }
    if (shard_has_elapsed(shard, leader->round.asked_at, ASK_AGAIN_MS + pace_ms)) {
        ask(shard, leader, leader->round.asked);
    }
    timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), CHECK_MS));
    advance(shard, leader);
}

/* ---- their votes ---- */

static void on_own_promise(struct shard *shard, uint64_t id, bool is_durable) {
    struct leader *leader = leader_find(shard, (struct partition){(uint16_t)(id % PARTITION_COUNT_MOST)});
    if (!is_durable) {
        shard_note_failed_store(shard);
    }
    if (leader->round.id != 0 && leader->round.id % (UINT64_C(1) << TOKEN_ROUND_BITS) == id >> TOKEN_PARTITION_BITS) {
        leader->round.asked &= ~voter_bit(leader->voters.own_place);
        leader->round.granted |= is_durable ? voter_bit(leader->voters.own_place) : 0;
        advance(shard, leader);
    }
}

/* A vote follows its sender's earlier writes on the same connection, as a ballot does, so roots match under load too.
 */
static void ask_later_leader_to_resign(struct shard *shard, struct leader *leader, struct member_index from,
                                       const struct vote *vote) {
    const struct hash_tree *tree = trees_known(shard, leader->partition);
    if (tree == NULL || !vote->has_root || !node_id_equal(vote->promise.node, ring_member(shard->ring, from)->id) ||
        !pre_vote_precedes(shard, leader->partition, shard->self, from)) {
        return;
    }
    if (digest_equal(vote->root, leader->round.root) || digest_equal(vote->root, tree->sum)) {
        term_send_notice(shard, from, leader->partition, BALLOT_RESIGN);
        leader->round.resignation_due = instant_after_ms(shard_now(shard), RESIGNATION_MS);
    } else {
        term_compare_stores(shard, leader);
    }
}

static void take_vote(struct shard *shard, struct leader *leader, uint32_t place, const struct vote *vote) {
    struct ballot_round *round = &leader->round;
    if (vote->has_promise) {
        leader->greatest_counter = max_u64(leader->greatest_counter, vote->promise.counter);
    }
    if (vote->kind == VOTE_OUTDATED) {
        term_end(shard, leader);
        return;
    }
    round->asked &= ~voter_bit(place);
    round->granted |= vote->kind == VOTE_GRANTED ? voter_bit(place) : 0;
    round->awaits_all |= vote->may_lack_unsynced;
    leases_note_holders(shard, round, vote->lease_holders);
    leader->out_of_sync |= vote->is_in_sync ? 0 : voter_bit(place);
    if (vote->kind == VOTE_DECLINED) {
        round->declined |= voter_bit(place);
        round->declined_for[place] = vote->promise.node;
        ask_later_leader_to_resign(shard, leader, leader->voters.members[place], vote);
    }
    if (leader->role == LEADER_ELECTS) {
        vote_copies_take_log(shard, leader->acceptor, vote->log);
    }
    advance(shard, leader);
}

void election_on_vote(struct shard *shard, const struct source *source, struct view body) {
    struct vote vote;
    uint32_t place;
    if (source->lane == NULL || !vote_decode(body, &vote) || acceptor_of(shard, vote.partition) == NULL) {
        return;
    }
    const struct member_index from = source->lane->peer->member;
    struct leader *leader = leader_find(shard, vote.partition);
    progress_peer_moved(shard, source->lane->peer);
    if (!vote_copies_take(shard, from, &vote) && leader != NULL && leader->round.id != 0 &&
        leader->round.id == vote.id && voters_find(&leader->voters, from, &place) &&
        (leader->round.asked & voter_bit(place)) != 0) {
        take_vote(shard, leader, place, &vote);
    }
}

/* ---- other replicas' ballots ---- */

/* A leader that declines also checks that it still leads, or an idle one could decline for ever. Of two candidates, the
 * less preferred one gives way, and so does one that has no room for its own vote. */
static void answer_pre_vote(struct shard *shard, struct member_index candidate, struct vote *vote) {
    struct leader *leader = leader_find(shard, vote->partition);
    const enum leader_role role = leader != NULL ? leader->role : LEADER_FOLLOWS;
    if (role == LEADER_PRE_VOTES && (pre_vote_precedes(shard, vote->partition, candidate, shard->self) ||
                                     !log_store_has_room_for_vote(shard, leader->acceptor, NULL))) {
        term_end(shard, leader);
    } else if (role != LEADER_FOLLOWS && role != LEADER_ENDS) {
        vote->kind = VOTE_DECLINED;
        vote->promise.node = ring_member(shard->ring, shard->self)->id;
    } else if (pre_vote_protects_leader(shard, vote->partition, candidate)) {
        vote->kind = VOTE_DECLINED;
    }
    if (role == LEADER_SERVES && !pre_vote_may_stand(shard, vote->partition)) {
        term_hand_over(shard, leader);
    } else if (role == LEADER_SERVES) {
        leader_await_confirmation(shard, leader, NULL);
        leader->news |= NEWS_FOR_ALL;
    }
}

/* A ballot that comes twice is stored twice, because its first write may not be durable yet. */
static enum vote_kind promise(struct shard *shard, struct acceptor *acceptor, const struct term *term) {
    if (term_compare(term, &acceptor->promise) < 0) {
        return VOTE_OUTDATED;
    }
    acceptor->promise = *term;
    acceptor->served_at = shard_now(shard);
    term_end_if_outdated(shard, leader_find(shard, acceptor->partition));
    return log_store_write_vote(shard, acceptor, 0) != STORAGE_ERROR ? VOTE_GRANTED : VOTE_ABSTAINS;
}

static struct vote vote_on(struct shard *shard, struct member_index candidate, const struct leader_ballot *ballot) {
    struct acceptor *acceptor = acceptor_of(shard, ballot->partition);
    struct vote vote = {.kind = VOTE_ABSTAINS, .partition = ballot->partition, .id = ballot->id};
    if (!acceptor_may_vote(shard, ballot->partition, ballot->placement_mark)) {
        return vote;
    }
    const struct hash_tree *tree = ballot->wants_root ? trees_known(shard, ballot->partition) : NULL;
    vote.kind = ballot->kind == BALLOT_ELECT ? promise(shard, acceptor, &ballot->term) : VOTE_GRANTED;
    vote.is_in_sync = acceptor_is_in_sync(shard, ballot->partition);
    vote.may_lack_unsynced = acceptor_may_lack_unsynced(shard, acceptor);
    vote.has_promise = true;
    vote.promise = acceptor->promise;
    vote.has_root = tree != NULL;
    vote.root = tree != NULL ? tree->sum : (struct digest){0};
    if (ballot->kind == BALLOT_PRE_VOTE) {
        answer_pre_vote(shard, candidate, &vote);
    } else if (vote.kind == VOTE_GRANTED) {
        vote.log = acceptor_image(shard, acceptor);
        vote.lease_holders = leases_note_vote(shard, ballot->partition);
    }
    return vote;
}

/* A ballot that gets no answer is repeated. */
static void answer_ballot(struct shard *shard, const struct source *source, const struct leader_ballot *ballot) {
    if (ballot->kind != BALLOT_PRE_VOTE && !log_store_has_room_for_vote(shard, acceptor_of(shard, ballot->partition),
                                                                        source_output(shard, source, BULK_BYTES))) {
        return;
    }
    const struct vote vote = vote_on(shard, source->lane->peer->member, ballot);
    if (vote.kind == VOTE_GRANTED && ballot->kind == BALLOT_ELECT) {
        shard_trace_peer(shard, TRACE_VOTED, source->lane->peer->member, NULL);
        buffer_clear(&shard->encoded);
        vote_encode(&shard->encoded, &vote);
        buffer_release_if_large(&shard->acceptors->image);
        replica_answer_durably(shard, source, buffer_view(&shard->encoded));
        buffer_release_if_large(&shard->encoded);
        return;
    }
    struct buffer *output = source_output(shard, source, vote.log.size);
    if (output != NULL) {
        vote_encode(output, &vote);
    }
}

/* An election copies the log several times at every replica, and nothing has claimed room for that. A replica that
 * wants to take over asks again with its next request. */
static bool has_costly_log(const struct shard *shard, const struct leader *leader) {
    const struct memory_budget *budget = shard->load.budget.shared;
    return budget != NULL && leader->acceptor->log.entry_bytes > budget->transit_bytes;
}

/* A candidate that has not heard of this node's claim would otherwise take the partition again and again. */
static void resign_for(struct shard *shard, struct partition partition, struct member_index candidate) {
    struct leader *leader = leader_find(shard, partition);
    if (leader_serves(shard, partition) && !has_costly_log(shard, leader) &&
        !(preferred_leader_claims(shard, shard->self) && pre_vote_precedes(shard, partition, shard->self, candidate))) {
        leader->has_successor = true;
        leader->successor = candidate;
        term_resign(shard, leader);
    }
}

/* A candidate that has waited for this notice asks for pre-votes again. */
static void take_over(struct shard *shard, struct partition partition) {
    term_stand(shard, partition);
    struct leader *leader = leader_find(shard, partition);
    if (leader->role == LEADER_PRE_VOTES && leader->round.id != 0) {
        leader->round.id = 0;
        term_schedule(shard, leader);
    }
}

void election_on_ballot(struct shard *shard, const struct source *source, struct view body) {
    struct leader_ballot ballot;
    const struct lane *lane = source->lane;
    if (lane == NULL || (lane->link != NULL && lane->link->run != lane->peer->run) || !ballot_decode(body, &ballot) ||
        ballot.partition.value >= ring_partition_count(shard->ring)) {
        return;
    }
    if (ballot.kind == BALLOT_RESIGN) {
        resign_for(shard, ballot.partition, lane->peer->member);
    } else if (ballot.kind == BALLOT_TAKE_OVER && pre_vote_may_stand(shard, ballot.partition)) {
        take_over(shard, ballot.partition);
    } else if (ballot.kind != BALLOT_TAKE_OVER) {
        answer_ballot(shard, source, &ballot);
    }
}
