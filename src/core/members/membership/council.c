#include "members/membership/council.h"

#include "links/lane.h"
#include "members/tables/cluster_table.h"
#include "members/membership/roster.h"
#include "members/membership/rules.h"
#include "shared/shard_state.h"

enum { ENTRY_EVENTS_MOST = LIMIT_MEMBERS, ENTRY_BYTES_MOST = 64 * 1024 };
/* A voter waits this long for the outcome of an entry that it has accepted. Voters of higher rank wait longer, so that
 * they do not all propose at once. */
enum { OUTCOME_MS = 2000, OUTCOME_MS_PER_RANK = 500 };

static void finish_open_vote(struct shard *shard);

static write_handler on_durable;

/* ---- what Paxos reports ---- */

static void on_chosen(struct paxos_host *host, uint64_t version, struct view entry) {
    struct shard *shard = host->shard;
    ENSURE(version == roster_version(shard));
    bool follows = roster_chosen(shard, entry);
    ENSURE(follows); /* whoever proposed it had tried it */
}

static void answer(struct shard *shard, enum outcome outcome, const char *detail) {
    struct council *council = shard->council;
    bool is_asked = council->is_asked;
    council->is_proposing = false;
    council->is_asked = false;
    blob_give(&shard->blobs, &council->entry);
    if (is_asked) {
        origin_answer_outcome(shard, &council->origin, outcome, detail);
    }
}

/* The log can have advanced by several entries at once, if other members have finished the vote. */
static bool was_chosen(struct shard *shard) {
    const uint64_t version = shard->council->entry_version;
    struct membership log = shard->roster->log;
    struct buffer chosen = {0};
    while (log.count > 0 && log.events[log.count - 1].lamport > version) {
        log.count--;
    }
    membership_encode(&chosen, &log, version - 1);
    bool is_same = view_equal(buffer_view(&chosen), blob_view(&shard->council->entry));
    buffer_release(&chosen);
    return is_same;
}

static void on_proposal_ended(struct paxos_host *host) {
    struct shard *shard = host->shard;
    if (!shard->council->is_proposing) {
        return;
    }
    if (was_chosen(shard)) {
        answer(shard, OUTCOME_DONE, "");
    } else {
        answer(shard, OUTCOME_REFUSED,
               "BUSY another membership change was committed first; nothing was done. Review the plan again");
    }
}

static void on_peer_behind(struct paxos_host *host, struct member_index peer, uint64_t version) {
    struct shard *shard = host->shard;
    struct buffer *output = lane_first_output(shard, peer);
    if (output != NULL) {
        roster_tell(shard, output, version);
    }
}

static bool has_reported(const struct paxos_host *host, struct member_index member) {
    return member_set_has(&host->shard->council->heard, member);
}

static void encode(const struct paxos_host *host, struct buffer *output, const struct consensus_word *word) {
    (void)host;
    message_encode_consensus(output, word);
}

static const struct paxos_subject membership_log = {
    .promise_record = STORAGE_MEMBERSHIP_PROMISE,
    .on_durable = on_durable,
    .seed = UINT64_C(0x636f756e63696c),
    .encode = encode,
    .on_chosen = on_chosen,
    .on_peer_behind = on_peer_behind,
    .on_proposal_ended = on_proposal_ended,
    .has_reported = has_reported,
};

/* ---- life ---- */

static void advance(struct shard *shard) {
    struct member_index voters[LIMIT_MEMBERS];
    uint32_t count = 0;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        if (ring_is_voter(shard->ring, (struct member_index){index})) {
            voters[count++] = (struct member_index){index};
        }
    }
    shard->council->open_since = (struct instant){0};
    shard->council->is_being_chosen = false;
    shard->council->barrier = (struct vote_barrier){0};
    paxos_host_advance(&shard->council->paxos, roster_version(shard), voters, count);
}

bool council_has_forgotten(const struct shard_options *options) {
    struct consensus_state kept;
    return !options->log_is_kept ||
           (consensus_state_read(options->promise, &kept) && kept.version == COUNCIL_ABSTAINS_FROM_ALL);
}

void council_log_is_to_be_kept(struct shard *shard) {
    struct council *council = shard->council;
    if (council->paxos.is_wiped && !council->abstention_is_kept) {
        paxos_host_store_abstention(&council->paxos, COUNCIL_ABSTAINS_FROM_ALL);
        council->abstention_is_kept = true;
    }
}

static void try_rejoin(struct shard *shard) {
    struct council *council = shard->council;
    struct paxos_host *paxos = &council->paxos;
    if (paxos->is_wiped && paxos_host_all_have_reported(paxos) && vote_barrier_advance(&council->barrier, paxos) &&
        !cluster_tables_await_first_version(shard)) {
        const bool is_in_progress = council->is_being_chosen || council->barrier.has_found_entry;
        (void)paxos_host_try_rejoin(paxos, roster_version(shard), is_in_progress);
        paxos_host_store_abstention(paxos, paxos->machine.abstain_below);
    }
    shard->tables->is_store_new = council->paxos.is_wiped;
}

void council_init(struct shard *shard) {
    struct council *council = shard->council;
    if (!shard_is_first(shard)) {
        return;
    }
    bool has_forgotten = council_has_forgotten(&shard->options);
    paxos_host_init(&council->paxos, shard, &membership_log, has_forgotten ? (struct view){0} : shard->options.promise);
    shard->options.promise = (struct view){0}; /* lent for the start alone */
    if (has_forgotten) {
        council->paxos.is_wiped = true;
        council->abstention_is_kept = shard->options.log_is_kept;
    }
    advance(shard);
    try_rejoin(shard);
}

void council_release(struct shard *shard) {
    if (shard_is_first(shard)) {
        paxos_host_release(&shard->council->paxos);
    }
}

void council_adopt(struct shard *shard) {
    if (shard_is_first(shard)) {
        advance(shard);
    }
}

void council_beat(struct shard *shard) {
    struct council *council = shard->council;
    if (!shard_is_first(shard)) {
        return;
    }
    try_rejoin(shard); /* members may have been excused */
    paxos_host_try_resume(&council->paxos);
    consensus_tick(&council->paxos.machine, shard_now(shard));
    paxos_host_finish_writes(&council->paxos);
    if (council->is_proposing && shard_now(shard).ns >= council->until.ns) {
        consensus_withdraw(&council->paxos.machine);
        answer(shard, OUTCOME_INDOUBT,
               "INDOUBT a majority of the members did not answer in time; the change may still take effect. Check "
               "'gramme cluster status' before you retry");
    }
    finish_open_vote(shard);
}

/* ---- words ---- */

bool council_is_agreeing(const struct shard *shard) {
    return shard_is_first(shard) && consensus_is_under_way(&shard->council->paxos.machine);
}

void council_greeted(struct shard *shard, struct member_index member, const struct message_hello *hello,
                     bool is_new_run) {
    struct council *council = shard->council;
    if (!shard_is_first(shard)) {
        return;
    }
    if (is_new_run) {
        consensus_forget(&council->paxos.machine, member);
        member_set_remove(&council->heard, member);
    }
    if (hello->shard_index != 0) {
        return;
    }
    /* The peer's log is not newer, or the handshake would have waited for it. */
    council->is_being_chosen |= hello->is_agreeing && hello->membership == roster_version(shard);
    member_set_add(&council->heard, member);
}

void council_link_up(struct shard *shard) {
    if (shard_is_first(shard)) {
        try_rejoin(shard);
    }
}

void council_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct council *council = shard->council;
    struct consensus_word word;
    if (!shard_is_first(shard) || source->lane == NULL || !message_decode_consensus(kind, body, &word)) {
        return;
    }
    paxos_host_receive(&council->paxos, source, &word);
    if (council->paxos.is_wiped) {
        vote_barrier_receive(&council->barrier, &council->paxos, source->lane->peer->member, &word);
        try_rejoin(shard);
    }
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    paxos_host_on_durable(&shard->council->paxos, id, is_durable);
}

/* ---- proposals ---- */

static struct view entry_of(struct shard *shard, const struct membership_event *events, size_t count) {
    struct membership log = {0};
    for (size_t index = 0; index < count; index++) {
        struct membership_event event = events[index];
        rules_complete_event(shard, &event);
        event.lamport = roster_version(shard) + 1;
        event.issuer = ring_member(shard->ring, shard->self)->id;
        if (!membership_has_subject(event.kind)) {
            event.member.id = event.issuer;
        }
        (void)membership_add(&log, &event);
    }
    buffer_clear(&shard->encoded);
    membership_encode(&shard->encoded, &log, 0);
    membership_release(&log);
    return buffer_view(&shard->encoded);
}

/* NULL, or why it was not begun. */
static const char *begin(struct shard *shard, struct view entry) {
    struct council *council = shard->council;
    const char *problem = NULL;
    if (council->is_proposing || council->suspended_version == roster_version(shard)) {
        return "the members are voting on another membership change; nothing was done. Retry shortly";
    }
    struct ring *ring = roster_try(shard, entry, &problem);
    ring_free(ring);
    if (ring == NULL || entry.size > ENTRY_BYTES_MOST) {
        return ring == NULL ? problem : "the membership change is larger than 64 KiB; commit fewer changes at a time";
    }
    council->entry = blob_copy(&shard->blobs, entry);
    council->entry_version = roster_version(shard) + 1;
    council->is_proposing = true;
    council->is_asked = false;
    council->until = instant_after_ms(shard_now(shard), 10000);
    if (!consensus_propose(&council->paxos.machine, blob_view(&council->entry), shard_now(shard))) {
        council->is_proposing = false;
        blob_give(&shard->blobs, &council->entry);
        return "the members are voting on another membership change; nothing was done. Retry shortly";
    }
    paxos_host_finish_writes(&council->paxos);
    return NULL;
}

bool council_propose(struct shard *shard, const struct membership_event *events, size_t count) {
    return begin(shard, entry_of(shard, events, count)) == NULL;
}

void council_suspend(struct shard *shard) {
    shard->council->suspended_version = roster_version(shard);
    if (shard->council->is_proposing) {
        consensus_withdraw(&shard->council->paxos.machine);
        answer(shard, OUTCOME_INDOUBT,
               "INDOUBT lost members are being removed; check 'gramme cluster status' before you retry");
    }
}

/* Only the proposer learns that its entry was chosen, and it can crash before it has stored or sent the result. The
 * change would then stay hidden until the next proposal, although the operator was told that it succeeded. */
static void finish_open_vote(struct shard *shard) {
    struct council *council = shard->council;
    const struct consensus_acceptor *acceptor = &council->paxos.machine.acceptor;
    if (council->is_proposing || acceptor->accepted.counter == 0 || acceptor->version != roster_version(shard)) {
        council->open_since = (struct instant){0};
        return;
    }
    if (council->open_since.ns == 0) {
        council->open_since = shard_now(shard);
    }
    uint64_t wait_ms = OUTCOME_MS + (uint64_t)ring_rank(shard->ring, shard->self) * OUTCOME_MS_PER_RANK;
    if (shard_now(shard).ns >= instant_after_ms(council->open_since, wait_ms).ns) {
        council->open_since = (struct instant){0};
        (void)begin(shard, blob_view(&acceptor->entry));
    }
}

void council_asked(struct shard *shard, struct view events, uint32_t deadline_ms, const struct origin *origin) {
    struct council *council = shard->council;
    struct membership asked = {0};
    const char *problem = "the membership change is malformed, or this version does not support it";
    if (membership_decode(events, &asked) && asked.count > 0 && asked.count <= ENTRY_EVENTS_MOST) {
        problem = rules_problem(shard, &asked);
    }
    if (problem == NULL) {
        problem = begin(shard, entry_of(shard, asked.events, asked.count));
    }
    membership_release(&asked);
    if (problem != NULL) {
        origin_answer_problem(shard, origin, problem);
    } else if (council->is_proposing) {
        council->is_asked = true;
        council->origin = *origin;
        council->until = instant_after_ms(shard_now(shard), deadline_ms);
    } else {
        origin_answer_outcome(shard, origin, OUTCOME_DONE, ""); /* chosen at once: there is one voter */
    }
}
