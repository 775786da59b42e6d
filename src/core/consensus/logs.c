#include "consensus/logs.h"

#include "base/numbers.h"
#include "consensus/election.h"
#include "consensus/expiry_time.h"
#include "consensus/follower.h"
#include "consensus/leader.h"
#include "consensus/lease.h"
#include "consensus/log_store.h"
#include "consensus/merging.h"
#include "consensus/open_logs.h"
#include "consensus/pre_vote.h"
#include "consensus/stream.h"
#include "links/lane.h"
#include "links/progress.h"
#include "members/leaders/preferred_leader.h"
#include "shared/shard_state.h"

enum { RECEIPT_MS = 10000, SWEEP_MS = 1000, KEPT_BUFFER_BYTES = 64 * 1024 };
/* A log with more origins than this drops those that it has not heard from for that long. */
enum { KEPT_ORIGINS = 32, IDLE_ORIGIN_MS = 60000 };
enum { ELECTIONS_ON_DEMAND = 8, ELECTIONS_AHEAD_PER_TICK = 64 };

static void on_run(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    acceptors_schedule(shard);
    logs_run(shard);
}

static void on_deferral_over(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    leaders_release_deferred(shard);
}

void logs_init(struct shard *shard, const struct leader_host *host) {
    struct acceptors *acceptors = shard->acceptors;
    acceptors->memory.blobs = &shard->blobs;
    acceptors->run.ring = on_run;
    acceptors->oldest_epoch = UINT64_MAX;
    map_init(&acceptors->memory.origins, 0);
    list_init(&acceptors->open);
    list_init(&acceptors->mergeable);
    list_init(&acceptors->unreported);
    list_init(&acceptors->unreported_idle);
    shard->leaders->host = host;
    shard->leaders->check.ring = leaders_check_progress;
    shard->leaders->deferral.ring = on_deferral_over;
    list_init(&shard->leaders->ready);
    list_init(&shard->leaders->deferred);
    list_init(&shard->leaders->busy);
    list_init(&shard->leaders->retiring);
    log_store_init(shard);
    streams_init(shard);
    leases_init(shard);
}

void logs_release(struct shard *shard) {
    struct leader *leader;
    for (uint32_t i = 0; (leader = terms_next(shard, &i)) != NULL;) {
        voters_release(&leader->voters);
        buffer_release(&leader->changes);
    }
    buffer_release(&shard->leaders->change);
    buffer_release(&shard->acceptors->image);
    map_release(&shard->acceptors->memory.origins);
    log_store_release(shard);
    streams_release(shard);
}

/* ---- fitness ---- */

static void hand_over_if_unfit(struct shard *shard, struct leader *leader) {
    if (leader->role < LEADER_RESIGNS && !pre_vote_may_stand(shard, leader->partition)) {
        term_hand_over(shard, leader);
    }
}

void logs_adopt(struct shard *shard) {
    struct leader *leader;
    shard->acceptors->adopted_at = shard_now(shard);
    log_store_adopt(shard);
    for (uint32_t i = 0; (leader = terms_next(shard, &i)) != NULL;) {
        hand_over_if_unfit(shard, leader);
        if (leader->role >= LEADER_OPENS && leader->role <= LEADER_SERVES) {
            leader_adopt_ring(shard, leader);
        }
    }
}

void logs_leave(struct shard *shard, struct partition partition) {
    struct leader *leader = leader_find(shard, partition);
    if (leader != NULL) {
        term_end(shard, leader);
    }
    log_store_remove(shard, partition);
}

void logs_check_leader(struct shard *shard, struct partition partition) {
    struct leader *leader = leader_find(shard, partition);
    if (leader_serves(shard, partition)) {
        hand_over_if_unfit(shard, leader);
    }
    if (leader_serves(shard, partition) && expiry_time_needs_rewind(shard, &leader_log(leader)->head)) {
        term_resign(shard, leader);
    }
}

/* ---- the end of a turn ---- */

bool logs_have_work(const struct shard *shard) {
    return timer_is_scheduled(&shard->acceptors->run.timer);
}

static void continue_merges(struct shard *shard) {
    struct list mergeable;
    list_init(&mergeable);
    list_append(&mergeable, &shard->acceptors->mergeable);
    LIST_DRAIN (struct acceptor, acceptor, mergeable, &mergeable) {
        merging_advance(shard, acceptor);
        struct leader *leader = leader_find(shard, acceptor->partition);
        if (leader_owns_log(leader)) {
            leader_advance(shard, leader);
        } else {
            (void)merging_drop_retired(shard, acceptor);
        }
    }
}

static void run_leaders(struct shard *shard) {
    struct list ready;
    list_init(&ready);
    list_append(&ready, &shard->leaders->ready);
    LIST_DRAIN (struct leader, leader, ready, &ready) {
        if (leader->role == LEADER_ENDS) {
            term_finish(shard, leader);
        } else if (leader->role == LEADER_PRE_VOTES && leader->round.id == 0) {
            election_begin(shard, leader);
        } else if (leader_owns_log(leader)) {
            leader_run(shard, leader);
        }
    }
    streams_flush(shard);
}

void logs_run(struct shard *shard) {
    struct acceptors *acceptors = shard->acceptors;
    if (!logs_have_work(shard)) {
        return;
    }
    continue_merges(shard);
    if (log_store_needs_flush(shard)) {
        leaders_release_deferred(shard);
    }
    run_leaders(shard);
    follower_store_and_report(shard);
    if (list_empty(&acceptors->mergeable) && list_empty(&shard->leaders->ready) && !log_store_needs_flush(shard)) {
        timers_cancel(&shard->timers, &acceptors->run.timer);
    }
}

/* ---- ticks ---- */

uint64_t logs_receipt_lifetime_ms(const struct shard *shard) {
    return max_u64(RECEIPT_MS, (uint64_t)(DEADLINES_MAX + 2) * shard->options.deadline_ms);
}

static bool is_crowded(const struct shard *shard) {
    return shard->acceptors->memory.receipt_bytes > shard->load.budget.receipt_bytes / 2;
}

/* Returns the latest id of the origin's first run of old receipts, or one with the number 0. */
static struct attempt_id last_old_receipt(const struct shard *shard, const struct log_origin *origin) {
    const uint64_t lifetime_ms =
        is_crowded(shard) ? 2 * (uint64_t)shard->options.deadline_ms : logs_receipt_lifetime_ms(shard);
    struct attempt_id last = {0};
    LIST_FOR_EACH (const struct log_receipt, receipt, link, &origin->receipts) {
        if (receipt->pin.size == 0 && !shard_has_elapsed(shard, receipt->since, lifetime_ms)) {
            break;
        }
        last = receipt->pin.size == 0 ? receipt->id : last;
    }
    return last;
}

static void forget_old_receipts(struct shard *shard, struct leader *leader) {
    const struct log_receipts *receipts = &leader_log(leader)->receipts;
    LIST_FOR_EACH_SAFE (const struct log_origin, origin, link, &receipts->origins) {
        const struct attempt_id last = last_old_receipt(shard, origin);
        if (last.number != 0) {
            (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_FORGET, .id = last});
        } else if (receipts->origin_count > KEPT_ORIGINS && list_empty(&origin->receipts) &&
                   shard_has_elapsed(shard, origin->used, max_u64(IDLE_ORIGIN_MS, logs_receipt_lifetime_ms(shard)))) {
            (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_DROP_ORIGIN, .id = origin->name});
        }
    }
}

/* Only a leader drops receipts, so those of idle partitions could use up the budget of all others. */
static void wake_idle_logs(struct shard *shard, void (*wake_leader)(struct shard *shard, struct partition partition)) {
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        const struct acceptor *acceptor = &shard->acceptors->of[i];
        if (acceptor->log.receipts.bytes > 0 && !leader_serves(shard, acceptor->partition) &&
            (acceptor->served_at.ns == 0 ||
             shard_has_elapsed(shard, acceptor->served_at, logs_receipt_lifetime_ms(shard)))) {
            wake_leader(shard, acceptor->partition);
        }
    }
}

/* An election takes three round trips and two fsyncs, for which one client after another would wait. A shard whose keys
 * are in wide use therefore goes through its other partitions once, and their elections share messages and fsyncs. It
 * also does so when the preferred leaders have changed, because a batched read starts no election. */
static void elect_ahead(struct shard *shard) {
    struct leaders *leaders = shard->leaders;
    if (leaders->claim_changes != shard->preferred_leader->changes) {
        leaders->claim_changes = shard->preferred_leader->changes;
        leaders->next_ahead = 0;
    }
    const bool is_wanted = leaders->elections >= ELECTIONS_ON_DEMAND || leaders->claim_changes > 0;
    for (uint32_t begun = 0;
         is_wanted && begun < ELECTIONS_AHEAD_PER_TICK && leaders->next_ahead < ring_partition_count(shard->ring);) {
        const struct partition partition = {(uint16_t)leaders->next_ahead++};
        if (member_index_equal(preferred_leader_member(shard, partition, 0), shard->self) &&
            !leader_serves(shard, partition) && leader_may_serve(shard, partition)) {
            term_stand(shard, partition);
            begun++;
        }
    }
}

static void tick_leaders(struct shard *shard, bool sweeps) {
    const bool may_be_unfit = peer_is_impaired(shard, shard->self) || shard->log_store->is_stalled ||
                              ring_phase(shard->ring) == RING_SETTLING;
    struct leader *leader;
    for (uint32_t i = 0; (sweeps || may_be_unfit) && (leader = terms_next(shard, &i)) != NULL;) {
        if (may_be_unfit) {
            hand_over_if_unfit(shard, leader);
        }
        if (sweeps && leader->role == LEADER_SERVES) {
            forget_old_receipts(shard, leader);
        }
    }
}

/* A leader that cannot merge a write would keep its key locked for ever, so another replica must lead. An entry that
 * a follower keeps that long cannot be retired without it, so the follower gets the write by anti-entropy. */
static void retry_failed_merges(struct shard *shard, bool sweeps) {
    if (!shard->acceptors->has_failed_merges) {
        return;
    }
    shard->acceptors->has_failed_merges = false;
    LIST_FOR_EACH (struct acceptor, acceptor, open, &shard->acceptors->open) {
        const bool is_overdue = merging_retry(shard, acceptor);
        if (is_overdue && leader_owns_log(leader_find(shard, acceptor->partition))) {
            leader_step_aside(shard, acceptor->partition);
        } else if (is_overdue && sweeps) {
            shard->up.compare_soon(shard, acceptor->partition);
        }
    }
}

/* Waking a leader can change the list of open logs. */
static void wake_lingering_logs(struct shard *shard,
                                void (*wake_leader)(struct shard *shard, struct partition partition)) {
    struct acceptors *acceptors = shard->acceptors;
    if (shard_now(shard).ns < acceptors->first_lingering.ns) {
        return;
    }
    size_t count;
    const struct partition *partitions = open_logs_find(shard, &count);
    acceptors->first_lingering.ns = UINT64_MAX;
    for (size_t i = 0; i < count; i++) {
        struct acceptor *acceptor = &acceptors->of[partitions[i].value];
        if (acceptor->lingers_from.ns <= shard_now(shard).ns) {
            acceptor_note_activity(shard, acceptor);
            if (acceptor->state == ACCEPTOR_SALVAGING) {
                merging_continue_later(shard, acceptor);
            } else {
                wake_leader(shard, acceptor->partition);
            }
        } else {
            acceptors->first_lingering.ns = min_u64(acceptors->first_lingering.ns, acceptor->lingers_from.ns);
        }
    }
}

void logs_tick(struct shard *shard, void (*wake_leader)(struct shard *shard, struct partition partition)) {
    shard->acceptors->has_merged = false;
    log_store_tick(shard);
    const bool sweeps = shard_now(shard).ns >= shard->leaders->sweeps_at.ns;
    if (sweeps) {
        shard->leaders->sweeps_at = instant_after_ms(shard_now(shard), SWEEP_MS);
    }
    if (sweeps && is_crowded(shard)) {
        wake_idle_logs(shard, wake_leader);
    }
    tick_leaders(shard, sweeps);
    elect_ahead(shard);
    leaders_check_retirement(shard);
    retry_failed_merges(shard, sweeps);
    wake_lingering_logs(shard, wake_leader);
    expiry_time_tick(shard, wake_leader);
    acceptors_release_idle_reports(shard);
    if (!list_empty(&shard->acceptors->unreported)) {
        log_store_ask_for_sync(shard);
    }
    buffer_clear(&shard->acceptors->image);
    buffer_shrink(&shard->acceptors->image, KEPT_BUFFER_BYTES);
    buffer_clear(&shard->leaders->change);
    buffer_shrink(&shard->leaders->change, KEPT_BUFFER_BYTES);
}

/* ---- questions ---- */

/* A replica that has lost data may have forgotten a promise. One whose log is older than its promise has seen an
 * election that may not have replaced the member's log. */
bool logs_may_follow(const struct shard *shard, struct partition partition, struct member_index member) {
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    return acceptor == NULL || !acceptor_is_in_sync(shard, partition) ||
           node_id_equal(acceptor->promise.node, ring_member(shard->ring, member)->id) ||
           term_compare(&acceptor->promise, &acceptor->log.head.term) != 0;
}

static bool has_entry_of_earlier_ring(const struct shard *shard, const struct partition_log *log) {
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(log, entry)) != NULL;) {
        if (entry->is_inherited || entry->since.ns <= shard->acceptors->adopted_at.ns) {
            return true;
        }
    }
    return false;
}

bool logs_have_earlier_writes(const struct shard *shard) {
    const struct acceptors *acceptors = shard->acceptors;
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &acceptors->open) {
        if (open_log_is_orphaned(shard, acceptor->partition) || has_entry_of_earlier_ring(shard, &acceptor->log)) {
            return true;
        }
    }
    return acceptors->wanted + acceptors->loading > 0;
}

/* At rest no phase waits for the answer. */
uint64_t logs_oldest_ring_version(const struct shard *shard) {
    uint64_t oldest = ring_version(shard->ring);
    const struct leader *leader;
    for (uint32_t i = 0; ring_phase(shard->ring) != RING_REST && (leader = terms_next(shard, &i)) != NULL;) {
        oldest = leader->voters.ring != NULL ? min_u64(oldest, ring_version(leader->voters.ring)) : oldest;
    }
    return oldest;
}

size_t logs_entry_bytes(const struct shard *shard) {
    return shard->acceptors->memory.entry_bytes;
}

void logs_figures(const struct shard *shard, const struct figure_list *list) {
    const struct leaders *leaders = shard->leaders;
    uint64_t entries = 0;
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        entries += leader_owns_log(leader_find(shard, acceptor->partition)) ? partition_log_count(&acceptor->log) : 0;
    }
    figure_level(list, VIEW("gramme_partitions_led"), leaders->serving);
    figure_level(list, VIEW("gramme_current_leaders"), leaders->current);
    figure_level(list, VIEW("gramme_receipt_bytes"), shard->acceptors->memory.receipt_bytes);
    figure_level(list, VIEW("gramme_intents"), entries);
    figure_level(list, VIEW("gramme_log_bytes"), logs_entry_bytes(shard));
    figure_count(list, VIEW("gramme_elections"), leaders->elections);
    figure_count(list, VIEW("gramme_failed_elections"), leaders->failed_elections);
    figure_count(list, VIEW("gramme_accept_rounds"), leaders->appends);
    figure_count(list, VIEW("gramme_confirm_rounds"), leaders->confirms);
}
