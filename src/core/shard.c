#include "core/shard.h"

#include "consensus/logs.h"
#include "consensus/open_logs.h"
#include "consensus/merging.h"
#include "consensus/vote_copies.h"
#include "coordinator/coordinator.h"
#include "coordinator/log/attempts.h"
#include "members/membership/cluster_version.h"
#include "members/settings/absence.h"
#include "members/settings/keyspace_switch.h"
#include "members/leaders/preferred_leader.h"
#include "queues/woken_clients.h"
#include "repair/copy_estimate.h"
#include "repair/equalizing.h"
#include "replica/change_times.h"
#include "eviction/eviction.h"
#include "expiry/expiry_announcer.h"
#include "coordinator/regions/region_choice.h"
#include "routing/read_batch.h"
#include "routing/relay.h"
#include "routing/resending.h"
#include "routing/router.h"
#include "coordinator/regions/write_scope.h"
#include "core/health.h"
#include "links/addresses.h"
#include "links/detection.h"
#include "links/lane.h"
#include "links/leaving.h"
#include "links/notifications.h"
#include "links/progress.h"
#include "links/room_claims.h"
#include "members/membership/advance.h"
#include "members/membership/council.h"
#include "members/gossip/data_loss.h"
#include "members/leaders/entry_node.h"
#include "members/settings/everyone.h"
#include "members/settings/flush.h"
#include "admin/forced_removal.h"
#include "members/settings/keyspaces.h"
#include "members/gossip/member_records.h"
#include "members/membership/roster.h"
#include "admin/stage.h"
#include "members/tables/users.h"
#include "members/gossip/witness.h"
#include "regions/shipping.h"
#include "replica/absences.h"
#include "replica/collections/collection_steps.h"
#include "expiry/expiry_queue.h"
#include "replica/redo_log.h"
#include "replica/collections/staging.h"
#include "shared/incidents.h"
#include "transactions/commit/commit_ids.h"
#include "transactions/commit/leader_answers.h"
#include "transactions/commit/prepared.h"
#include "transactions/commit/redo.h"
#include "queries/listing.h"
#include "queries/publish.h"
#include "queries/remote_copies.h"
#include "queues/waits.h"
#include "repair/exchange.h"
#include "repair/farewell.h"
#include "repair/purge/fence.h"
#include "repair/filling.h"
#include "repair/purge/flush_sweep.h"
#include "repair/purge/node_sweep.h"
#include "replica/collections/catch_ups.h"
#include "replica/collections/collection_work.h"
#include "replica/collections/tree_nodes.h"
#include "repair/hints.h"
#include "repair/moves.h"
#include "repair/readiness.h"
#include "repair/purge/reaper.h"
#include "repair/recovery.h"
#include "replica/due.h"
#include "replica/hints/hint_count.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/label.h"
#include "replica/collections/long_tasks.h"
#include "replica/sync/missed_writes.h"
#include "replica/replica.h"
#include "replica/sync/sync_answers.h"
#include "replica/sync/trees.h"
#include "replica/unsynced_batches.h"
#include "shared/cleanup.h"
#include "shared/shard_state.h"
#include "tracking/tracking.h"
#include "tracking/watchers.h"
#include "transactions/commit/settle.h"
#include "transactions/commit/commit_pause.h"
#include "transactions/execution/runners.h"
#include "transactions/execution/single_key.h"
#include "transactions/transaction_queue.h"
#include "transactions/transactions.h"
#include "core/steps.h"
#include "links/impairment.h"

/* ---- what modules below ask for ---- */

static void peer_lost(struct shard *shard, struct member_index member) {
    shipping_peer_lost(shard, member);
    hints_peer_lost(shard, member);
    watchers_on_peer_lost(shard, member);
    equalizing_peer_lost(shard, member);
    missed_writes_peer_lost(shard, member);
    read_batches_peer_lost(shard);
    coordinator_peer_lost(shard, member);
    router_peer_lost(shard, member);
    publish_peer_lost(shard, member);
    notifications_peer_lost(shard, member);
    redo_log_peer_lost(shard, member);
    redos_tick(shard);
    entry_node_update(shard);
}

static void partition_lost(struct shard *shard, struct partition partition) {
    leader_depose(shard, partition);
    vote_copies_lost(shard, partition);
    equalizing_reset(shard);
    exchange_on_lost(shard);
    watchers_on_partition_lost(shard, partition);
    moves_lost(shard, partition);
    shipping_partition_lost(shard, partition);
    recovery_partition_lost(shard, partition);
    if (shard->expiry_queue != NULL) {
        expiry_queue_lost(shard, partition);
    }
}

static void update_leaders(struct shard *shard) {
    equalizing_reset(shard);
    logs_adopt(shard);
    vote_copies_adopt(shard);
}

static void keyspaces_changed(struct shard *shard) {
    update_leaders(shard);
    eviction_follow_table(shard);
}

/* Requests under way go on by the ring that they began with. */
static void adopt(struct shard *shard, struct ring *ring) {
    struct ring *before = shard->ring;
    shard->ring = ring;
    region_rings_clear(shard);
    shard_trace_peer(shard, TRACE_MEMBERSHIP, shard->self, NULL);
    replica_adopt(shard, ring_version(before), shard->moves->is_filled);
    update_leaders(shard);
    missed_writes_adopt(shard);
    exchange_adopt(shard);
    filling_adopt(shard);
    moves_adopt(shard);
    recovery_adopt(shard, before);
    advance_adopt(shard);
    farewell_adopt(shard);
    hint_count_adopt(shard);
    shipping_adopt(shard);
    remote_copies_adopt(shard, before);
    records_adopt(shard);
    lanes_adopt(shard);
    watchers_on_new_ring(shard);
    detection_adopt(shard);
    due_runs_changed(shard);
    roster_tell_all(shard);
    forced_removal_adopt(shard);
    fence_adopt(shard);
    council_adopt(shard);
    cluster_tables_adopt_ring(shard);
    ring_free(before);
}

/* ---- life ---- */

#define ALLOCATE(module) shard->module = arena_take_zeroed(&shard->permanent, sizeof(*shard->module))

static void allocate_cluster_modules(struct shard *shard) {
    ALLOCATE(roster);
    ALLOCATE(council);
    ALLOCATE(records);
    ALLOCATE(entry_election);
    ALLOCATE(everyone);
    ALLOCATE(absence);
    ALLOCATE(stage);
    ALLOCATE(flush);
    ALLOCATE(keyspaces);
    ALLOCATE(keyspace_switch);
    ALLOCATE(tables);
    ALLOCATE(users);
    ALLOCATE(witness);
    ALLOCATE(cluster_version);
    ALLOCATE(data_loss);
    ALLOCATE(forced_removal);
    ALLOCATE(addresses);
    ALLOCATE(detection);
    ALLOCATE(progress);
    ALLOCATE(impairment);
}

static void allocate_data_modules(struct shard *shard) {
    ALLOCATE(replica);
    ALLOCATE(heads);
    ALLOCATE(label);
    ALLOCATE(hint_count);
    ALLOCATE(redo_log);
    ALLOCATE(due);
    ALLOCATE(horizons);
    ALLOCATE(absences);
    ALLOCATE(change_times);
    ALLOCATE(cache_index);
    ALLOCATE(eviction);
    ALLOCATE(informed);
    ALLOCATE(missed_writes);
    ALLOCATE(trees);
    ALLOCATE(sync_answers);
    ALLOCATE(hints);
    ALLOCATE(exchange);
    ALLOCATE(flush_sweep);
    ALLOCATE(tree_nodes);
    ALLOCATE(catch_ups);
    ALLOCATE(collection_work);
    ALLOCATE(long_tasks);
    ALLOCATE(unsynced_batches);
    ALLOCATE(node_sweep);
    ALLOCATE(filling);
    ALLOCATE(copy_estimate);
    ALLOCATE(farewell);
    ALLOCATE(moves);
    ALLOCATE(recovery);
    ALLOCATE(readiness);
    ALLOCATE(advance);
    ALLOCATE(fence);
    ALLOCATE(reaper);
    ALLOCATE(equalizing);
    ALLOCATE(acceptors);
    ALLOCATE(vote_copies);
    ALLOCATE(leaders);
    ALLOCATE(participants);
    ALLOCATE(router);
    ALLOCATE(coordinator);
    ALLOCATE(waits);
    ALLOCATE(held_replies);
    ALLOCATE(woken_clients);
    ALLOCATE(runners);
    ALLOCATE(settlements);
    ALLOCATE(transactions);
    ALLOCATE(transaction_queue);
    ALLOCATE(redos);
    ALLOCATE(listing);
    ALLOCATE(publish);
    ALLOCATE(notifications);
    ALLOCATE(region_rings);
    ALLOCATE(scoped_replies);
    ALLOCATE(remote_copies);
    ALLOCATE(parking);
}

#undef ALLOCATE

static void absorbed(struct shard *shard, uint64_t request, enum answer_status status) {
    if ((request & SHIPPING_WIRE_ID_BIT) != 0) {
        shipping_on_put_answer(shard, shard->self, request, status);
    } else {
        hints_on_absorbed(shard, request, status);
    }
}

static struct shard_calls calls_up(void) {
    return (struct shard_calls){.send_result = router_send_result,
                                .log_writes_key = open_logs_write_key,
                                .log_outruns_only_store = open_log_outruns_only_store,
                                .log_bytes = logs_entry_bytes,
                                .absorbed = absorbed,
                                .partition_lost = partition_lost,
                                .peer_lost = peer_lost,
                                .serve = shard_dispatch,
                                .compare_soon = exchange_compare_soon,
                                .route = router_route,
                                .route_again = router_route_again,
                                .resend = resending_take_over,
                                .merged = merging_on_answer,
                                .pass_expiries = leader_answers_pass_expiries,
                                .apply_script = single_key_apply,
                                .scripts_ended = single_key_end_batch,
                                .poll_commits = commit_pause_poll,
                                .shipped = write_scope_on_receipt,
                                .record_dropped = catch_ups_abandon,
                                .storing = watchers_on_store,
                                .reading = watchers_on_read,
                                .generation_stored = staging_on_stored,
                                .is_key_held = coordinator_key_is_held,
                                .log_may_be_ahead = open_log_may_be_ahead,
                                .write_upkeep = coordinator_write_upkeep,
                                .flushed = trees_note_flush,
                                .keyspaces_changed = keyspaces_changed,
                                .switch_has_reached = equalizing_has_reached,
                                .depose_member = leader_answers_depose,
                                .oldest_unshipped_entry = open_logs_oldest_unshipped,
                                .expiry_changed = expiry_queue_changed,
                                .adopt = adopt};
}

static void requests_init(struct shard *shard) {
    attempts_init(shard);
    router_init(shard);
    coordinator_init(shard);
    read_batches_init(shard);
    write_scope_init(shard);
    remote_copies_init(shard);
    waits_init(shard);
    held_replies_init(shard->held_replies);
    transactions_init(shard);
    transaction_queue_init(shard);
    redos_init(shard);
    leader_answers_init(shard);
    commit_ids_init(shard);
}

static void stored_data_init(struct shard *shard) {
    incidents_init(shard);
    heads_init(shard);
    cleanup_init(shard);
    tree_nodes_init(shard);
    catch_ups_init(shard);
    collection_work_init(shard);
    shard->collection_work->alarm.ring = collection_steps_on_alarm;
    long_tasks_init(shard);
    unsynced_batches_init(shard);
    absences_init(shard->absences);
    replica_init(shard);
    hint_count_init(shard);
    hints_init(shard);
    trees_init(shard);
    sync_answers_init(shard);
    horizons_init(shard);
    cache_index_init(shard);
    eviction_init(shard);
    redo_log_init(shard);
}

static void catch_up_init(struct shard *shard) {
    missed_writes_init(shard);
    data_loss_init(shard);
    forced_removal_init(shard);
    recovery_init(shard);
    update_leaders(shard);
    shipping_adopt(shard);
    readiness_update(shard);
}

struct shard *shard_new(const struct shard_options *options, struct moment moment) {
    /* The shard lies in its own permanent arena: its first allocation, and its last release. */
    struct arena permanent = {0};
    struct shard *shard = arena_take_zeroed(&permanent, sizeof(*shard));
    shard->permanent = permanent;
    allocate_cluster_modules(shard);
    allocate_data_modules(shard);
    ENSURE(options->run != 0 && options->shard_index < options->shard_count);
    shard->options = *options;
    shard->ring = ring_seen_from(options->ring, ring_region_of(options->ring, options->self));
    shard->self = options->self;
    shard->up = calls_up();
    shard->moment = moment;
    shard->machine_wall = moment.wall;
    shard->started = moment.now;
    shard->last_heartbeat = moment.now;
    shard->scratch.on_growth = options->driver.make_room;
    shard->scratch.observer = options->driver.self;
    blobs_init(&shard->blobs);
    rng_init(&shard->rng, options->seed);
    shard->run_tag = lanes_run_tag(options->run);
    timers_init(&shard->timers);
    clock_init(&shard->clock, options->clock_floor);
    shard->next_request = 1;
    shard->slow_us = UINT64_MAX;
    cluster_version_init(shard);
    roster_init(shard);
    load_init(shard);
    witness_init(shard);
    council_init(shard);
    addresses_init(shard);
    records_init(shard);
    entry_node_init(shard);
    preferred_leader_init(shard);
    lanes_init(shard);
    room_claims_init(shard);
    speed_init(shard);
    requests_init(shard);
    stored_data_init(shard);
    informed_init(shard);
    exchange_init(shard);
    filling_init(shard);
    copy_estimate_init(shard);
    advance_init(shard);
    moves_init(shard);
    farewell_init(shard);
    listing_init(shard);
    publish_init(shard);
    detection_init(shard);
    label_init(shard);
    fence_init(shard);
    due_init(shard);
    reaper_init(shard);
    everyone_init(shard);
    flush_init(shard);
    keyspaces_init(shard);
    users_init(shard);
    stage_init(shard);
    catch_up_init(shard);
    shard->options.summaries = NULL;
    cluster_tables_init_opaque(shard);
    shard->heartbeat.ring = shard_beat;
    timers_schedule(&shard->timers, &shard->heartbeat.timer, moment.now);
    return shard;
}

void shard_stop(struct shard *shard) {
    timers_stop(&shard->timers);
    room_claims_stop(shard);
    transactions_release(shard);
    long_tasks_release(shard);
    tracking_stop(shard);
}

void shard_free(struct shard *shard) {
    room_claims_release(shard);
    tracking_release(shard);
    lanes_release(shard);
    router_release(shard);
    attempts_release(shard);
    coordinator_release(shard);
    read_batches_release(shard);
    write_scope_release(shard);
    remote_copies_release(shard);
    region_rings_clear(shard);
    waits_release(shard);
    held_replies_release(shard->held_replies);
    transaction_queue_release(shard);
    logs_release(shard);
    redos_release(shard);
    redo_log_release(shard);
    replica_release(shard);
    heads_release(shard);
    horizons_release(shard);
    absences_release(shard->absences);
    cache_index_release(shard);
    expiry_announcer_release(shard);
    tree_nodes_release(shard);
    catch_ups_release(shard);
    unsynced_batches_release(shard);
    collection_work_release(shard);
    node_sweep_release(shard);
    hints_release(shard);
    shipping_release(shard);
    sync_answers_release(shard);
    exchange_release(shard);
    filling_release(shard);
    listing_release(shard);
    publish_release(shard);
    reaper_release(shard);
    due_release(shard);
    flush_release(shard);
    everyone_release(shard);
    council_release(shard);
    cluster_tables_release(shard);
    rate_limiter_release(&shard->users->limiter);
    records_release(shard);
    addresses_release(shard);
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        frame_reader_release(&shard->mailboxes[index].reader);
        buffer_release(&shard->mailboxes[index].output);
    }
    run_queue_release(&shard->load.queue);
    timers_release(&shard->timers);
    blobs_release(&shard->blobs);
    buffer_release(&shard->encoded);
    buffer_release(&shard->record);
    arena_release(&shard->scratch);
    stage_release(shard);
    roster_release(shard);
    ring_free(shard->ring);
    struct arena permanent = shard->permanent;
    arena_release(&permanent);
}

void shard_leave(struct shard *shard, struct moment moment) {
    shard_step_begin(shard, moment);
    leaving_begin(shard);
    logs_adopt(shard);
    entry_node_update(shard);
}

uint32_t shard_requests_under_way(const struct shard *shard) {
    return shard->load.requests;
}

bool shard_has_left(const struct shard *shard) {
    return shard->is_leaving && shard->load.requests == 0 && shard->parking->parked.size == 0 &&
           shard->progress->answers_owed == 0 && shard->held_replies->groups.size == 0 &&
           list_empty(&shard->transactions->all) && list_empty(&shard->transaction_queue->waiting) &&
           leaving_is_heard(shard);
}

void shard_memory_short(struct shard *shard, bool is_short) {
    shard->load.memory_is_short = is_short;
}

void shard_disk_space(struct shard *shard, struct disk_space space) {
    shard->load.disk = space;
}

/* ---- for those who look ---- */

uint32_t shard_awaited_members(const struct shard *shard) {
    return lanes_awaited_members(shard);
}

uint64_t shard_membership_version(const struct shard *shard) {
    return ring_version(shard->ring);
}

struct ring *shard_ring(const struct shard *shard) {
    return shard->ring;
}

const char *shard_peer_address(const struct shard *shard, struct member_index member) {
    return addresses_peer(shard, member);
}

enum shard_standing shard_standing(const struct shard *shard) {
    if (ring_is_excused(shard->ring, shard->self) || shard->forced_removal->is_expelled) {
        return SHARD_IS_DEAD;
    }
    return ring_is_present(shard->ring, shard->self) ? SHARD_IS_MEMBER : SHARD_HAS_LEFT;
}

bool shard_is_rolled_back(const struct shard *shard) {
    return shard->is_rolled_back;
}

const struct keyspace_table *shard_keyspaces(const struct shard *shard) {
    return shard->options.keyspaces;
}

bool shard_lets_clients_in(const struct shard *shard) {
    return users_let_in(shard);
}

uint64_t shard_users_version(const struct shard *shard) {
    return shard->users->table->version;
}

bool shard_is_ready(const struct shard *shard) {
    /* A restart begins at its old bound, which may lie ahead of civil time: nothing can be stamped before the next one.
     */
    uint64_t bound = shard->clock.bound.value;
    bool has_bound = bound > hybrid_time_of_wall(shard_wall(shard)).value && bound > shard->clock.last.value + 1;
    return has_bound && users_are_known(shard) && (lanes_reach_all(shard) || shard_can_serve_its_region(shard));
}
