#include "handover/claims.h"

#include "base/numbers.h"
#include "handover/lock_breaks.h"
#include "links/lane.h"

enum {
    REPEAT_MS_MIN = 10,
    REPEAT_DOUBLINGS_MAX = 6,
    /* These are fractions of `deadline-ms`, which leave a request that has waited the time to succeed. */
    ANSWER_DIVISOR = 2,
    TURN_DIVISOR = 4,
    DISPUTE_MS = 200,
};

/* ---- the other replicas ---- */

static struct rival *find_rival(const struct claim *claim, struct member_index member) {
    RIVALS_FOR_EACH (rival, claim) {
        if (member_index_equal(rival->member, member)) {
            return rival;
        }
    }
    return NULL;
}

static bool is_rival(const struct shard *shard, const struct claim *claim, struct member_index member) {
    return claim->is_held && !member_index_equal(member, shard->self) && ring_is_local(shard->ring, member) &&
           ring_is_awaited(shard->ring, member) && ring_is_holder(shard->ring, claim->partition, member);
}

static void add_rivals(const struct shard *shard, struct claim *claim, const struct member_index *members,
                       uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (is_rival(shard, claim, members[i]) && find_rival(claim, members[i]) == NULL) {
            ENSURE(claim->rival_count < claim->rival_capacity);
            claim->rivals[claim->rival_count++] = (struct rival){.member = members[i]};
        }
    }
}

void claim_follow_ring(struct shard *shard, struct claim *claim) {
    uint32_t other_count;
    const struct member_index *others = ring_other_owners(shard->ring, claim->partition, &other_count);
    const uint32_t count = ring_replica_count(shard->ring);
    struct rival *before = claim->rivals;
    const uint32_t before_count = claim->rival_count;
    if (count + other_count > claim->rival_capacity) {
        claim->rival_capacity = count + other_count;
        claim->rivals = ARENA_ARRAY(&shard->permanent, struct rival, claim->rival_capacity);
    }
    claim->is_held = ring_is_holder(shard->ring, claim->partition, shard->self);
    claim->rival_count = 0;
    for (uint32_t i = 0; i < before_count; i++) {
        if (is_rival(shard, claim, before[i].member)) {
            claim->rivals[claim->rival_count++] = before[i];
        } else {
            blob_give(&shard->blobs, &before[i].busy_keys);
        }
    }
    add_rivals(shard, claim, ring_preference(shard->ring, claim->partition), count);
    add_rivals(shard, claim, others, other_count);
    if (!claim->is_held) {
        claim_yield(shard, claim);
    }
}

/* A rival that loses its connection stops waiting for this node's busy keys. */
static void follow_connection(struct shard *shard, struct claim *claim, struct rival *rival) {
    const struct peer *peer = peer_of(shard, rival->member);
    const bool is_connected = peer_still_answers(shard, rival->member, claim->partition);
    if (is_connected == rival->is_connected && peer->run == rival->run) {
        return;
    }
    if (rival->state != CLAIM_NONE && claim->may_be_busy) {
        lock_breaks_add_partition(shard, claim->partition);
    }
    blob_give(&shard->blobs, &rival->busy_keys);
    *rival = (struct rival){.member = rival->member,
                            .expected_since = rival->expected_since,
                            .run = peer->run,
                            .is_connected = is_connected,
                            .must_see = shard->handovers->next_number};
}

static bool is_expected(const struct shard *shard, const struct rival *rival, uint32_t for_ms) {
    return rival->expected_since.ns != 0 && !shard_has_elapsed(shard, rival->expected_since, for_ms);
}

/* A replica that has stayed knows better who is down, so it coordinates until all connections can be back. */
static bool misses_rival(const struct shard *shard, const struct claim *claim) {
    bool misses_one = false;
    bool reaches_one = false;
    RIVALS_FOR_EACH (rival, claim) {
        misses_one = misses_one || (!rival->is_connected && is_expected(shard, rival, RELINK_MS));
        reaches_one = reaches_one || rival->is_connected;
    }
    return misses_one && reaches_one;
}

/* A node that has returned gives each rival as long to connect as a connected one may be silent. */
static bool is_awaited(const struct shard *shard, const struct rival *rival) {
    return !rival->is_overdue && (rival->is_connected || is_expected(shard, rival, SILENCE_MS));
}

bool claim_knows_rivals(const struct shard *shard, const struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        if (rival->number == 0 && is_awaited(shard, rival)) {
            return false;
        }
    }
    return true;
}

const struct rival *claim_find_writer(const struct claim *claim, struct view key) {
    RIVALS_FOR_EACH (rival, claim) {
        if (!rival->is_overdue && busy_keys_have(blob_view(&rival->busy_keys), key)) {
            return rival;
        }
    }
    return NULL;
}

/* ---- this node's state ---- */

static void report_change(const struct shard *shard, struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        rival->must_see = shard->handovers->next_number;
        rival->repeat_at = (struct instant){0};
        rival->repeats = 0;
    }
}

static void enter(struct shard *shard, struct claim *claim, enum claim_state state) {
    ENSURE(claim->state != CLAIM_NONE || state == CLAIM_ASKING);
    if (claim_state_serves(state)) {
        claim->may_be_busy = true;
        blob_give(&shard->blobs, &claim->busy_keys);
    } else if (claim_state_serves(claim->state)) {
        claim->stopped = shard->handovers->next_number;
    }
    if (state == CLAIM_ASKING) {
        claim->asked = shard->handovers->next_number;
    }
    claim->state = state;
    claim->since = shard_now(shard);
    report_change(shard, claim);
}

/* Two nodes that both get writes would otherwise outbid each other before either has begun one. */
static bool awaits_its_turn(const struct shard *shard, const struct rival *rival) {
    return (rival->state == CLAIM_ASKING || rival->state == CLAIM_DRAINING) && !rival->is_overdue &&
           !shard_has_elapsed(shard, rival->claimed_at, shard->options.deadline_ms / TURN_DIVISOR);
}

void claim_ask(struct shard *shard, struct claim *claim) {
    bool may_ask = claim->state == CLAIM_NONE && claim->is_held;
    RIVALS_FOR_EACH (rival, claim) {
        may_ask = may_ask && !awaits_its_turn(shard, rival);
    }
    if (may_ask) {
        claim->ticket = ++claim->greatest_ticket;
        enter(shard, claim, CLAIM_ASKING);
    }
}

void claim_resume(struct shard *shard, struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        rival->expected_since = rival->is_connected ? shard_now(shard) : rival->expected_since;
    }
    report_change(shard, claim);
    if (claim->state != CLAIM_NONE) {
        enter(shard, claim, CLAIM_ASKING);
    }
}

void claim_return(struct shard *shard, struct claim *claim) {
    claim_resume(shard, claim);
    RIVALS_FOR_EACH (rival, claim) {
        rival->expected_since = shard_now(shard);
    }
}

void claim_yield(struct shard *shard, struct claim *claim) {
    /* A write that waits for a long lock would otherwise take turn after turn, and hold up the other keys. */
    if (claim->state == CLAIM_DRAINING) {
        claim->rests_until = instant_after_ms(shard_now(shard), shard->options.deadline_ms / TURN_DIVISOR);
    }
    if (claim->state != CLAIM_NONE) {
        claim->must_wake = true;
        enter(shard, claim, CLAIM_NONE);
    }
}

void claim_set_busy_keys(struct shard *shard, struct claim *claim, struct view busy_keys) {
    ENSURE(!claim_state_serves(claim->state));
    claim->may_be_busy = busy_keys.size > 0;
    if (!view_equal(busy_keys, blob_view(&claim->busy_keys))) {
        blob_give(&shard->blobs, &claim->busy_keys);
        claim->busy_keys = blob_copy(&shard->blobs, busy_keys);
        report_change(shard, claim);
    }
}

/* Returns whether the claim needs no more answers. A rival that has not yielded in time counts as unreachable. */
static bool collect_answers(struct shard *shard, struct claim *claim) {
    const bool is_late = shard_has_elapsed(shard, claim->since, shard->options.deadline_ms / ANSWER_DIVISOR);
    bool has_all = true;
    RIVALS_FOR_EACH (rival, claim) {
        if (is_awaited(shard, rival) && (rival->seen < claim->asked || rival->state != CLAIM_NONE)) {
            rival->is_overdue = is_late;
            has_all = has_all && is_late;
            if (is_late && rival->seen < claim->asked) {
                shard_trace(shard, &(struct trace_record){.kind = TRACE_CLAIM_OVERDUE,
                                                          .peer = rival->member,
                                                          .dot.n = claim->partition.value});
            }
        }
    }
    return has_all;
}

static bool has_busy_rival(const struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        if (!rival->is_overdue && rival->busy_keys.size > 0) {
            return true;
        }
    }
    return false;
}

/* ---- reads ---- */

static bool can_be_read(const struct shard *shard, struct partition partition, struct member_index member) {
    return ring_is_owner(shard->ring, partition, member) && peer_is_reachable(shard, member, partition) &&
           !peer_yields(shard, member, partition);
}

/* A read must hear from every node that may be writing its key (coordinator/commit_waits.h). No node writes before this
 * one has answered its claim, so this node knows them all. While there are several, or one that reads do not ask, a
 * handover is about to end that, and reads wait for it. During a network partition it may never come. */
static void find_coordinator(const struct shard *shard, struct claim *claim) {
    uint32_t count = claim->state != CLAIM_NONE ? 1 : 0;
    bool knows_all = true;
    claim->coordinator = shard->self;
    RIVALS_FOR_EACH (rival, claim) {
        knows_all = knows_all && (rival->number != 0 || !is_expected(shard, rival, SILENCE_MS));
        if (rival->state != CLAIM_NONE && !rival->is_overdue) {
            claim->coordinator = rival->member;
            count++;
        }
    }
    const bool is_clear = count == 1 && can_be_read(shard, claim->partition, claim->coordinator);
    claim->has_coordinator = is_clear;
    if (knows_all && (is_clear || count == 0)) {
        claim->disputed_until = (struct instant){0};
    } else if (claim->disputed_until.ns == 0) {
        claim->disputed_until = instant_after_ms(shard_now(shard), DISPUTE_MS);
    }
}

void claim_update(struct shard *shard, struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        follow_connection(shard, claim, rival);
    }
    const bool serves = claim->state == CLAIM_ASKING ? collect_answers(shard, claim) : claim->state != CLAIM_NONE;
    const bool is_draining = has_busy_rival(claim);
    const enum claim_state serving = is_draining ? CLAIM_DRAINING : CLAIM_SERVING;
    if (serves && claim->state != serving) {
        enter(shard, claim, serving);
    }
    find_coordinator(shard, claim);
    claim->misses_rival = misses_rival(shard, claim);
    claim->is_calm = !is_draining && shard_now(shard).ns >= claim->disputed_until.ns;
    claim->is_open = claim->state == CLAIM_SERVING && list_empty(&claim->queue);
}

/* ---- reports ---- */

static bool is_outbid(const struct shard *shard, const struct claim *claim, const struct rival *rival) {
    const int order =
        node_id_compare(ring_member(shard->ring, rival->member)->id, ring_member(shard->ring, shard->self)->id);
    return rival->state != CLAIM_NONE && (rival->ticket != claim->ticket ? rival->ticket > claim->ticket : order > 0);
}

static void keep_report(struct shard *shard, struct rival *rival, const struct claim_report *report) {
    rival->claimed_at = report->ticket != rival->ticket ? shard_now(shard) : rival->claimed_at;
    rival->expected_since.ns = report->seen >= rival->must_see ? 0 : rival->expected_since.ns;
    rival->number = report->number;
    rival->seen = report->seen;
    rival->ticket = report->ticket;
    rival->state = report->state;
    rival->awaits_answer = rival->awaits_answer || report->wants_answer;
    blob_give(&shard->blobs, &rival->busy_keys);
    rival->busy_keys = blob_copy(&shard->blobs, report->busy_keys);
    /* Behind slow links, it would miss the next claim too. */
    rival->is_overdue = rival->is_overdue && peer_is_impaired(shard, rival->member);
}

void claim_receive(struct shard *shard, struct claim *claim, struct member_index from,
                   const struct claim_report *report) {
    struct rival *rival = find_rival(claim, from);
    if (rival == NULL) {
        return;
    }
    follow_connection(shard, claim, rival);
    if (!rival->is_connected || report->number <= rival->number) {
        return;
    }
    const bool may_have_pushed = claim_state_serves(rival->state) || rival->busy_keys.size > 0;
    claim->must_wake = claim->must_wake || may_have_pushed;
    keep_report(shard, rival, report);
    claim->greatest_ticket = max_u64(claim->greatest_ticket, report->ticket);
    const bool went_ahead = claim_state_serves(rival->state) && claim->may_be_busy &&
                            (claim_state_serves(claim->state) || rival->seen < claim->stopped);
    if (went_ahead) {
        lock_breaks_add_partition(shard, claim->partition);
    }
    if (is_outbid(shard, claim, rival)) {
        claim_yield(shard, claim);
    } else if (went_ahead && claim_state_serves(claim->state)) {
        enter(shard, claim, CLAIM_ASKING);
    }
}

static uint64_t next_report_ns(const struct rival *rival) {
    if (rival->awaits_answer) {
        return 0;
    }
    return rival->is_connected && rival->seen < rival->must_see ? rival->repeat_at.ns : UINT64_MAX;
}

struct instant claim_next_report(const struct claim *claim) {
    struct instant next = {UINT64_MAX};
    RIVALS_FOR_EACH (rival, claim) {
        next.ns = min_u64(next.ns, next_report_ns(rival));
    }
    return next;
}

void claim_send(struct shard *shard, struct claim *claim) {
    RIVALS_FOR_EACH (rival, claim) {
        if (next_report_ns(rival) > shard_now(shard).ns) {
            continue;
        }
        const bool wants_answer = rival->seen < rival->must_see && rival->repeat_at.ns <= shard_now(shard).ns;
        struct buffer *output = lane_output(shard, rival->member, claim->partition, 0);
        if (output != NULL) {
            message_encode_claim(output, &(struct claim_report){.partition = claim->partition,
                                                                .state = claim->state,
                                                                .wants_answer = wants_answer,
                                                                .ticket = claim->ticket,
                                                                .number = shard->handovers->next_number++,
                                                                .seen = rival->number,
                                                                .busy_keys = blob_view(&claim->busy_keys)});
        }
        rival->awaits_answer = false;
        if (wants_answer) {
            const uint64_t wait_ms = (uint64_t)REPEAT_MS_MIN << min_u64(rival->repeats++, REPEAT_DOUBLINGS_MAX);
            rival->repeat_at.ns =
                instant_after_ms(shard_now(shard), wait_ms).ns + peer_round_trip_ns(shard, rival->member);
        }
    }
}
