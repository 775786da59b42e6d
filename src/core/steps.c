/* The steps of a shard, apart from those of its links (core/shard.h). */
#include "base/numbers.h"
#include "coordinator/coordinator.h"
#include "consensus/log_store.h"
#include "consensus/logs.h"
#include "consensus/vote_copies.h"
#include "coordinator/log/attempts.h"
#include "links/member_space.h"
#include "eviction/eviction.h"
#include "expiry/expiry_announcer.h"
#include "members/leaders/preferred_leader.h"
#include "routing/read_batch.h"
#include "routing/router.h"
#include "core/health.h"
#include "core/shard.h"
#include "core/steps.h"
#include "links/detection.h"
#include "links/lane.h"
#include "links/notifications.h"
#include "links/progress.h"
#include "links/room_claims.h"
#include "links/room_queue.h"
#include "members/membership/cluster_version.h"
#include "members/membership/advance.h"
#include "admin/auto_join.h"
#include "members/clock_bound.h"
#include "members/tables/cluster_table.h"
#include "members/membership/council.h"
#include "members/gossip/data_loss.h"
#include "members/leaders/entry_node.h"
#include "members/settings/everyone.h"
#include "members/settings/flush.h"
#include "admin/forced_removal.h"
#include "members/settings/keyspaces.h"
#include "members/gossip/member_records.h"
#include "members/rate_limits.h"
#include "members/membership/roster.h"
#include "admin/stage.h"
#include "members/gossip/witness.h"
#include "queries/publish.h"
#include "regions/shipping.h"
#include "repair/copy_estimate.h"
#include "repair/exchange.h"
#include "repair/farewell.h"
#include "repair/purge/fence.h"
#include "repair/filling.h"
#include "repair/purge/flush_sweep.h"
#include "repair/hints.h"
#include "repair/moves.h"
#include "repair/purge/node_sweep.h"
#include "repair/readiness.h"
#include "repair/purge/reaper.h"
#include "repair/recovery.h"
#include "eviction/cache_scan.h"
#include "replica/label.h"
#include "replica/collections/long_tasks.h"
#include "replica/replica.h"
#include "replica/replica_answers.h"
#include "replica/collections/staging.h"
#include "replica/collections/tree_nodes.h"
#include "replica/sync/missed_writes.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"
#include "tracking/tracking.h"
#include "transactions/commit/leader_answers.h"
#include "transactions/commit/prepared.h"
#include "transactions/commit/redo.h"
#include "transactions/transactions.h"
#include "links/impairment.h"

/* ---- time ---- */

static uint64_t oldest_label(struct shard *shard) {
    return min_u64(min_u64(coordinator_oldest_label(shard), attempts_oldest_epoch(shard)),
                   min_u64(transactions_oldest_label(shard), redos_oldest_label(shard)));
}

static void tick_leaders(struct shard *shard) {
    logs_tick(shard, leader_answers_wake);
    const enum copies_news news = vote_copies_tick(shard);
    if (news == COPIES_BEGUN) {
        exchange_ask_anew(shard);
    } else if (news == COPIES_COMPLETE) {
        exchange_hurry(shard);
    }
    prepared_tick(shard);
}

void shard_beat(struct shard *shard, struct alarm *alarm) {
    cluster_version_tick(shard);
    roster_beat(shard);
    council_beat(shard);
    forced_removal_tick(shard);
    stage_beat(shard);
    auto_join_tick(shard);
    moves_beat(shard, min_u64(coordinator_oldest_version(shard), logs_oldest_ring_version(shard)));
    data_loss_beat(shard);
    advance_beat(shard);
    records_beat(shard);
    farewell_beat(shard);
    missed_writes_tick(shard);
    progress_tick(shard);
    lanes_heartbeat(shard);
    progress_announce(shard);
    impairment_tick(shard);
    member_space_tick(shard);
    room_claims_tick(shard);
    load_beat(shard);
    hints_beat(shard);
    trees_beat(shard);
    filling_beat(shard);
    copy_estimate_tick(shard);
    recovery_beat(shard); /* first, so that peers hear of a loss before the next comparison */
    tick_leaders(shard);
    exchange_beat(shard);
    if (shipping_is_on(shard)) {
        shipping_tick(shard, advance_all_have_drained(shard));
        shard_report_shipping(shard);
    }
    readiness_update(shard);
    detection_beat(shard);
    entry_node_tick(shard, shard->readiness->state == READINESS_READY);
    preferred_leader_tick(shard, shard->entry_election->own.fitness == FITNESS_READY);
    redos_tick(shard);
    uint64_t watched_epoch = listeners_oldest_epoch(shard, shard->label->now);
    fence_beat(shard, min_u64(min_u64(oldest_label(shard), watched_epoch), shipping_oldest_epoch(shard)));
    reaper_beat(shard);
    cache_scan_continue(shard);
    eviction_tick(shard);
    expiry_announcer_tick(shard);
    attempts_tick(shard);
    coordinator_tick(shard);
    everyone_tick(shard);
    flush_beat(shard);
    flush_sweep_beat(shard);
    tree_nodes_beat(shard);
    staging_beat(shard);
    long_tasks_tick(shard);
    node_sweep_beat(shard);
    keyspaces_beat(shard);
    cluster_tables_tick(shard);
    witness_beat(shard);
    tracking_tick(shard);
    notifications_tick(shard);
    publish_tick(shard);
    rate_limits_tick(shard);
    LISTENERS_FOR_EACH (shard, on_tick) {
        listener->on_tick(listener->self);
    }
    clock_bound_tick(shard);
    if (lanes_clock_is_off(shard)) {
        shard_trace_peer(shard, TRACE_CLOCK_OFF, shard->self, NULL);
    }
    timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), HEARTBEAT_MS));
}

/* Each slice is a step of its own, so that its scratch memory is freed. */
static void run_flows(struct shard *shard, struct moment moment) {
    struct run_queue *queue = &shard->load.queue;
    for (bool goes_on = run_queue_deadline(queue).ns != UINT64_MAX; goes_on;) {
        shard_begin_client_step(shard, moment);
        goes_on = run_queue_run_next(queue);
        shard_end_client_step(shard);
    }
}

void shard_tick(struct shard *shard, struct moment moment) {
    struct timer *timer;
    shard_step_begin(shard, moment);
    while ((timer = timers_expire(&shard->timers, moment.now)) != NULL) {
        struct alarm *alarm = CONTAINER_OF(timer, struct alarm, timer);
        alarm->ring(shard, alarm);
    }
    run_flows(shard, moment);
}

/* A timer would store the log record too, but a server's timers are up to a millisecond late. */
bool shard_awaits_end_of_turn(const struct shard *shard) {
    return !list_empty(&shard->leaders->ready) || log_store_needs_flush(shard) ||
           timer_is_scheduled(&shard->listeners.turn_end.timer) ||
           (shard_has_ready_work(shard) && run_queue_has_time(&shard->load.queue));
}

bool shard_may_delay_writes(const struct shard *shard) {
    return shard->acceptors->has_merged;
}

bool shard_has_ready_work(const struct shard *shard) {
    return run_queue_has_work(&shard->load.queue);
}

bool shard_link_has_requests(const struct link *link) {
    return link->lane != NULL && !link->lane->is_bulk;
}

void shard_report_turn(struct shard *shard, uint64_t work_ns, uint64_t took_ns, bool has_backlog) {
    run_queue_count_turn(&shard->load.queue, work_ns, took_ns, has_backlog);
}

/* Ticks count the backlog too, which is soon enough while there are no large writes. */
void shard_report_output_sent(struct shard *shard) {
    const struct memory_budget *budget = shard->load.budget.shared;
    if (budget != NULL && (memory_budget_used(budget, MEMORY_FOR_WRITES) > 0 || room_queue_has_backlog(shard))) {
        room_queue_count_backlog(shard);
    }
}

void shard_end_turn(struct shard *shard, struct moment moment) {
    run_flows(shard, moment);
    shard_step_begin(shard, moment);
    listeners_end_turn(shard);
    logs_run(shard);
    tracking_end_step(shard);
}

struct instant shard_next_deadline(const struct shard *shard) {
    struct instant due;
    bool has_timer = timers_next(&shard->timers, &due);
    ENSURE(has_timer); /* the heartbeat */
    return (struct instant){min_u64(due.ns, run_queue_deadline(&shard->load.queue).ns)};
}

/* ---- front ends ---- */

void shard_begin_step(struct shard *shard, struct moment moment) {
    shard_step_begin(shard, moment);
}

void shard_begin_client_step(struct shard *shard, struct moment moment) {
    shard_step_begin(shard, moment);
    read_batches_gather(shard);
}

void shard_end_client_step(struct shard *shard) {
    read_batches_start(shard);
    tracking_end_step(shard);
}

/* ---- messages ---- */

struct buffer *shard_mail_output(struct shard *shard, uint32_t to_shard) {
    shard->mailboxes[to_shard].awake = false;
    return &shard->mailboxes[to_shard].output;
}

void shard_mail_input(struct shard *shard, uint32_t from_shard, struct view bytes, struct moment moment) {
    struct source source = {.shard = from_shard};
    struct frame frame;
    read_batches_gather(shard);
    for (;;) {
        shard_step_begin(shard, moment);
        enum frame_status status = frame_reader_next(&shard->mailboxes[from_shard].reader, &bytes, &frame);
        ENSURE(status != FRAME_CORRUPT); /* it never left this process */
        if (status == FRAME_MORE) {
            read_batches_start(shard);
            tracking_end_step(shard);
            return;
        }
        shard_receive(shard, &source, &frame);
    }
}

/* ---- storage ---- */

void shard_storage_read(struct shard *shard, struct partition partition, struct view key, enum storage_status status,
                        struct moment moment) {
    (void)status; /* asked again in this step, storage answers the same */
    shard_step_begin(shard, moment);
    progress_disk_read(shard);
    if (!storage_holds_nodes(partition)) {
        (void)replica_wake(shard, key);
    } else if (tree_nodes_generation_of(key) == STAGING_GENERATION) {
        (void)staging_load(shard, storage_keys_of(partition));
    } else {
        tree_nodes_on_read(shard, key);
    }
}

void shard_storage_scanned(struct shard *shard, const struct scan_page *page, struct moment moment) {
    shard_step_begin(shard, moment);
    scan_complete(shard, *page);
}

void shard_storage_written(struct shard *shard, uint64_t token, enum storage_status status, struct moment moment) {
    shard_step_begin(shard, moment);
    if (token_has_handler(token)) {
        write_complete(shard, token, status == STORAGE_FOUND);
        return;
    }
    struct waiting_write *own = replica_on_storage_written(shard, token, status);
    if (own != NULL) {
        coordinator_on_stored(shard, own->request, status == STORAGE_FOUND);
        waiting_write_free(shard, own);
    }
}
