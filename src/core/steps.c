/* The steps of a shard, and which module takes what: time, sessions, messages, answers of storage (core/shard.h). */
#include "base/mutant.h"
#include "coordinator/coordinator.h"
#include "coordinator/delegation.h"
#include "coordinator/eviction.h"
#include "coordinator/expiry_announcer.h"
#include "coordinator/large_reads.h"
#include "coordinator/node_reads.h"
#include "coordinator/read_batch.h"
#include "coordinator/router.h"
#include "core/health.h"
#include "core/shard.h"
#include "core/steps.h"
#include "links/detection.h"
#include "links/lane.h"
#include "links/notifications.h"
#include "links/progress.h"
#include "members/advance.h"
#include "members/auto_join.h"
#include "members/clock_bound.h"
#include "members/cluster_table.h"
#include "members/council.h"
#include "members/data_loss.h"
#include "members/everyone.h"
#include "members/flush.h"
#include "members/forced_removal.h"
#include "members/keyspaces.h"
#include "members/member_records.h"
#include "members/region_reports.h"
#include "members/roster.h"
#include "members/stage.h"
#include "members/witness.h"
#include "queries/listing.h"
#include "queries/publish.h"
#include "queries/remote_copies.h"
#include "queues/item_leases.h"
#include "queues/waits.h"
#include "regions/shipping.h"
#include "repair/exchange.h"
#include "repair/farewell.h"
#include "repair/fence.h"
#include "repair/filling.h"
#include "repair/flush_sweep.h"
#include "repair/hints.h"
#include "repair/moves.h"
#include "repair/node_sweep.h"
#include "repair/readiness.h"
#include "repair/reaper.h"
#include "repair/recovery.h"
#include "replica/cache_scan.h"
#include "replica/cache_usage.h"
#include "replica/catch_ups.h"
#include "replica/collection_steps.h"
#include "replica/label.h"
#include "replica/long_tasks.h"
#include "replica/redo_log.h"
#include "replica/replica.h"
#include "replica/replica_answers.h"
#include "replica/staging.h"
#include "replica/tree_nodes.h"
#include "replica/trees.h"
#include "replica/unsynced_batches.h"
#include "shared/shard_state.h"
#include "shared/token.h"
#include "tracking/tracking.h"
#include "tracking/watchers.h"
#include "transactions/redo.h"
#include "transactions/transactions.h"
#include "upgrade/conversion.h"
#include "wire/catch_up_message.h"
#include "wire/eviction_message.h"
#include "wire/fence_message.h"
#include "wire/handover_message.h"
#include "wire/lease_message.h"
#include "wire/publish_message.h"
#include "wire/removal_message.h"
#include "wire/stage_message.h"
#include "wire/witness_message.h"

/* ---- time ---- */

/* One long reply must not keep its memory for good. */
enum { KEPT_ENCODED_BYTES = 4 * 1024 * 1024 };

static uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static uint64_t oldest_label(const struct shard *shard) {
    return least(coordinator_oldest_label(shard), least(transactions_oldest_label(shard), redos_oldest_label(shard)));
}

static void shard_beat(struct shard *shard) {
    roster_beat(shard);
    council_beat(shard);
    forced_removal_tick(shard);
    stage_beat(shard);
    auto_join_tick(shard);
    moves_beat(shard, coordinator_oldest_version(shard));
    data_loss_beat(shard);
    advance_beat(shard);
    records_beat(shard);
    farewell_beat(shard);
    lanes_heartbeat(shard);
    load_beat(shard);
    hints_beat(shard);
    trees_beat(shard);
    filling_beat(shard);
    recovery_beat(shard); /* first, so that peers hear of a loss before the next comparison */
    exchange_beat(shard);
    if (shipping_is_on(shard)) {
        shipping_tick(shard, coordinator_oldest_proposal(shard), advance_all_have_drained(shard));
        shard_report_shipping(shard);
    }
    readiness_update(shard);
    detection_beat(shard);
    redo_log_tick(shard);
    redos_tick(shard);
    uint64_t watched_epoch = listeners_oldest_epoch(shard, shard->label->now);
    fence_beat(shard, least(least(oldest_label(shard), watched_epoch), shipping_oldest_epoch(shard)));
    reaper_beat(shard);
    cache_scan_continue(shard);
    eviction_tick(shard);
    expiry_announcer_tick(shard);
    conversions_beat(shard);
    delegation_tick(shard);
    coordinator_tick(shard);
    item_leases_tick(shard, router_route);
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
    listeners_tick(shard);
    clock_bound_keep(shard);
    buffer_clear(&shard->encoded);
    buffer_shrink(&shard->encoded, KEPT_ENCODED_BYTES);
    if (lanes_clock_is_off(shard)) {
        shard_trace_peer(shard, TRACE_CLOCK_OFF, shard->self, NULL);
    }
    timers_schedule(&shard->timers, &shard->heartbeat.timer, instant_after_ms(shard_now(shard), HEARTBEAT_MS));
}

static void on_alarm_of_waiting_client(struct shard *shard, struct alarm *alarm) {
    if (alarm->kind == ALARM_LISTING) {
        listing_on_late(shard, alarm);
    } else if (alarm->kind == ALARM_EVICTION) {
        eviction_on_alarm(shard);
    } else if (alarm->kind == ALARM_MEMORY) {
        large_reads_on_alarm(shard);
    } else if (alarm->kind == ALARM_EXPIRY) {
        expiry_announcer_on_alarm(shard);
    } else if (alarm->kind == ALARM_WAIT) {
        waits_on_alarm(shard, alarm);
    } else if (alarm->kind == ALARM_RELAY) {
        router_on_alarm(shard, alarm);
    } else if (alarm->kind == ALARM_WRITE_LINE) {
        write_lines_on_alarm(shard, alarm);
    } else if (alarm->kind == ALARM_TRACKING) {
        tracking_settle(shard);
    } else if (alarm->kind == ALARM_HELD_REPLIES) {
        held_replies_on_alarm(shard, alarm);
    } else {
        remote_copies_on_alarm(shard, alarm);
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    switch (alarm->kind) {
    case ALARM_HEARTBEAT:
        shard_beat(shard);
        break;
    case ALARM_REDIAL:
        lane_dial(shard, CONTAINER_OF(alarm, struct lane, redial));
        break;
    case ALARM_REQUEST_DEADLINE:
    case ALARM_REQUEST_HEDGE:
    case ALARM_DEFERRED_REQUESTS:
    case ALARM_READ_BATCH:
    case ALARM_HANDOVER:
    case ALARM_SCOPED_REPLY:
        coordinator_on_alarm(shard, alarm);
        break;
    case ALARM_EVERYONE:
        everyone_on_deadline(shard);
        break;
    case ALARM_FILLING:
        filling_on_rest(shard, alarm);
        break;
    case ALARM_FILLING_SERVED:
        filling_serve(shard);
        break;
    case ALARM_FAREWELL:
        farewell_on_rest(shard);
        break;
    case ALARM_REAPER:
        reaper_on_rest(shard);
        break;
    case ALARM_EVICTION:
    case ALARM_MEMORY:
    case ALARM_LISTING:
    case ALARM_EXPIRY:
    case ALARM_WAIT:
    case ALARM_HELD_REPLIES:
    case ALARM_TRACKING:
    case ALARM_RELAY:
    case ALARM_WRITE_LINE:
    case ALARM_REMOTE_COPIES:
        on_alarm_of_waiting_client(shard, alarm);
        break;
    case ALARM_TRANSACTION:
    case ALARM_LOCK_LEASES:
        transactions_on_alarm(shard, alarm);
        break;
    case ALARM_REDO:
        redos_tick(shard);
        break;
    case ALARM_CONVERSION:
        conversions_on_alarm(shard);
        break;
    case ALARM_CATCH_UP:
        catch_ups_on_alarm(shard, alarm);
        break;
    case ALARM_COLLECTION_STEP:
        collection_steps_on_alarm(shard);
        break;
    case ALARM_LONG_TASK:
        long_tasks_on_alarm(shard);
        break;
    case ALARM_SHIPPING:
        shipping_on_alarm(shard, alarm);
        break;
    case ALARM_LATER:
        lanes_on_later(shard);
        break;
    }
}

void shard_tick(struct shard *shard, struct moment moment) {
    struct timer *timer;
    shard_step_begin(shard, moment);
    while ((timer = timers_expire(&shard->timers, moment.now)) != NULL) {
        on_alarm(shard, CONTAINER_OF(timer, struct alarm, timer));
    }
}

struct instant shard_next_deadline(const struct shard *shard) {
    struct instant due;
    bool has_timer = timers_next(&shard->timers, &due);
    ENSURE(has_timer); /* the heartbeat */
    return due;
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

static void receive_of_repair(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    switch (kind) {
    case MESSAGE_FAREWELL:
    case MESSAGE_FAREWELL_ANSWER:
        farewell_receive(shard, source, kind, body);
        break;
    case MESSAGE_CATCH_UP:
    case MESSAGE_CATCH_UP_ANSWER:
        catch_ups_receive(shard, source, kind, body);
        break;
    case MESSAGE_FILL:
    case MESSAGE_PARCEL:
        filling_receive(shard, source, kind, body);
        break;
    case MESSAGE_REPLICA_STATES:
    case MESSAGE_PARTITIONS_LOST:
    case MESSAGE_REFILL:
    case MESSAGE_REFILLED:
        recovery_receive(shard, source, kind, body);
        break;
    default:
        break; /* a later protocol's; its sender does without an answer */
    }
}

static void receive_of_members(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    switch (kind) {
    case MESSAGE_MEMBERSHIP:
        roster_receive(shard, source, body);
        break;
    case MESSAGE_KEYSPACES:
        keyspaces_receive(shard, body);
        break;
    case MESSAGE_REPORT:
        advance_receive(shard, source, body);
        break;
    case MESSAGE_GOSSIP_SUMMARY:
    case MESSAGE_GOSSIP_DIGEST:
    case MESSAGE_GOSSIP_RECORDS:
    case MESSAGE_GOSSIP_WANT:
    case MESSAGE_ADDRESSES:
        records_receive(shard, source, kind, body);
        break;
    case MESSAGE_EXCLUSION:
        forced_removal_receive(shard, source, body);
        break;
    case MESSAGE_STAGE:
    case MESSAGE_SEEKER:
        stage_receive(shard, source, kind, body);
        break;
    case MESSAGE_CONSENSUS_PREPARE:
    case MESSAGE_CONSENSUS_PROMISE:
    case MESSAGE_CONSENSUS_ACCEPT:
    case MESSAGE_CONSENSUS_ACCEPTED:
    case MESSAGE_CONSENSUS_REFUSED:
    case MESSAGE_CONSENSUS_ABSTAINS:
    case MESSAGE_CONSENSUS_BEHIND:
        council_receive(shard, source, kind, body);
        break;
    case MESSAGE_CONSENSUS_PREPARE + CONSENSUS_OF_TABLE:
    case MESSAGE_CONSENSUS_PROMISE + CONSENSUS_OF_TABLE:
    case MESSAGE_CONSENSUS_ACCEPT + CONSENSUS_OF_TABLE:
    case MESSAGE_CONSENSUS_ACCEPTED + CONSENSUS_OF_TABLE:
    case MESSAGE_CONSENSUS_REFUSED + CONSENSUS_OF_TABLE:
    case MESSAGE_CONSENSUS_ABSTAINS + CONSENSUS_OF_TABLE:
    case MESSAGE_CONSENSUS_BEHIND + CONSENSUS_OF_TABLE:
    case MESSAGE_TABLE:
    case MESSAGE_TABLE_PROGRESS:
    case MESSAGE_OF_TABLE:
        cluster_tables_receive(shard, source, kind, body);
        break;
    case MESSAGE_PUBLISH:
    case MESSAGE_PUBLISHED:
    case MESSAGE_SHOWN:
        publish_receive(shard, source, kind, body);
        break;
    case MESSAGE_BOUND:
    case MESSAGE_STORES_BEFORE:
        witness_receive(shard, source, kind, body);
        break;
    default:
        receive_of_repair(shard, source, kind, body);
        break;
    }
}

static void receive_of_keys(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    switch (kind) {
    case MESSAGE_HANDED_OVER:
        coordinator_on_handed_over(shard, source, body);
        break;
    case MESSAGE_RENEW_LEASE:
        write_lines_on_renewal(shard, source, body);
        break;
    case MESSAGE_LEASE_RENEWED:
        coordinator_on_lease_renewed(shard, source, body);
        break;
    case MESSAGE_EVICTED:
        eviction_on_notice(shard, body);
        break;
    case MESSAGE_SHIPMENT:
    case MESSAGE_RECEIPT:
    case MESSAGE_SYNC:
    case MESSAGE_SYNC_ANSWER:
    case MESSAGE_UNSHIPPED:
        shipping_receive(shard, source, kind, body);
        break;
    case MESSAGE_REGION_REPORT:
        region_reports_receive(shard, source, body);
        break;
    case MESSAGE_TRACKING:
        tracking_receive(shard, body);
        break;
    case MESSAGE_EVENTS:
        notifications_receive(shard, body);
        break;
    case MESSAGE_EXPIRY_PROGRESS:
        expiry_announcer_on_progress(shard, body);
        break;
    case MESSAGE_USED:
        cache_usage_on_message(shard, body);
        break;
    default:
        receive_of_members(shard, source, kind, body);
        break;
    }
}

/* A request's, or that of a hint, or of a former owner's record, which was brought home. */
static void take_put_answer(struct shard *shard, const struct source *source, struct view body) {
    struct message_put_answer answer;
    if (source->lane == NULL || !message_decode_put_answer(body, &answer)) {
        return;
    }
    if ((answer.request & SHIPPING_WIRE_ID_BIT) != 0) {
        shipping_on_put_answer(shard, source->lane->peer->member, answer.request, answer.status);
    } else if (wire_id_is_delivery(answer.request)) {
        hints_on_answer(shard, source, &answer);
    } else {
        coordinator_on_put_answer(shard, source, &answer);
    }
}

void shard_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    switch (kind) {
    case MESSAGE_PUT:
        replica_on_put(shard, source, body);
        break;
    case MESSAGE_GROUP:
        replica_on_group(shard, source, body);
        break;
    case MESSAGE_PUT_ANSWER:
        take_put_answer(shard, source, body);
        break;
    case MESSAGE_READ:
        replica_on_read(shard, source, body);
        break;
    case MESSAGE_READ_ANSWER:
        coordinator_on_read_answer(shard, source, body);
        break;
    case MESSAGE_COMPARE:
        replica_on_compare(shard, source, body);
        break;
    case MESSAGE_COMPARED:
        read_batches_on_answer(shard, source, body);
        break;
    case MESSAGE_OPERATION:
        router_on_operation(shard, source, body);
        break;
    case MESSAGE_RESULT:
        router_on_result(shard, source, body);
        break;
    case MESSAGE_STILL_WORKING:
        router_on_still_working(shard, source, body);
        break;
    case MESSAGE_SUMMARY:
    case MESSAGE_SUMMARY_ANSWER:
    case MESSAGE_ALL_SAME:
    case MESSAGE_ROOTS:
    case MESSAGE_SAME:
    case MESSAGE_TREE:
    case MESSAGE_KEYS:
    case MESSAGE_WANT:
        exchange_on_message(shard, source, kind, body);
        break;
    case MESSAGE_PROBE:
    case MESSAGE_PROBE_ACK:
    case MESSAGE_PROBE_ASK:
    case MESSAGE_PROBE_NACK:
    case MESSAGE_VERDICTS:
        detection_receive(shard, source, kind, body);
        break;
    case MESSAGE_FENCE:
        fence_receive(shard, source, body);
        break;
    case MESSAGE_PROVE:
    case MESSAGE_PROVEN:
    case MESSAGE_CONFIRM:
    case MESSAGE_CONFIRMED:
    case MESSAGE_REAP:
        reaper_receive(shard, source, kind, body);
        break;
    case MESSAGE_QUESTION:
    case MESSAGE_REPLY:
        everyone_receive(shard, source, kind, body);
        break;
    default:
        receive_of_keys(shard, source, kind, body);
        break;
    }
}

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
        shard_receive(shard, &source, frame.kind, frame.body);
    }
}

/* ---- storage ---- */

/* What waited for a key, and may wait for it again: storage answers at once during this step. Only if the partition's
 * role has changed since it was asked, the other family is being asked now, and its answer comes in a step of its own.
 */
static void run_parked(struct shard *shard, const struct parked *parked) {
    struct view body = blob_view(&parked->body);
    switch (parked->kind) {
    case PARKED_REQUEST:
        coordinator_on_loaded(shard, parked->request);
        break;
    case PARKED_PUT:
        replica_on_put(shard, &parked->source, body);
        break;
    case PARKED_GROUP:
        replica_on_group(shard, &parked->source, body);
        break;
    case PARKED_READ:
        replica_on_read(shard, &parked->source, body);
        break;
    case PARKED_COMPARE:
        replica_on_compare(shard, &parked->source, body);
        break;
    case PARKED_ANSWER:
        coordinator_on_read_answer(shard, &parked->source, body);
        break;
    case PARKED_DELIVERY:
        hints_resume(shard, parked->request);
        break;
    case PARKED_WORK:
        collection_steps_resume(shard, blob_view(&parked->key), (enum work_kind)parked->request);
        break;
    case PARKED_CATCH_UP:
        catch_ups_resume(shard, parked->request);
        break;
    case PARKED_CATCH_UP_REQUEST:
        catch_ups_receive(shard, &parked->source, MESSAGE_CATCH_UP, body);
        break;
    case PARKED_NODE_READ:
        node_reads_resume(shard, body);
        break;
    case PARKED_EXPIRY_CHECK:
        expiry_announcer_on_loaded(shard, parked->request);
        break;
    case PARKED_WATCH:
        watchers_check_key(shard, blob_view(&parked->key));
        break;
    case PARKED_VICTIM:
        eviction_on_loaded(shard, blob_view(&parked->key));
        break;
    case PARKED_EVICTION_NOTICE:
        eviction_on_notice(shard, body);
        break;
    case PARKED_PROOF:
        reaper_receive(shard, &parked->source, parked->message, body);
        break;
    }
}

bool shard_wake(struct shard *shard, struct view key) {
    struct list ready;
    struct list_node *node;
    replica_unpark(shard, key, &ready);
    while ((node = list_take_first(&ready)) != NULL) {
        struct parked *parked = CONTAINER_OF(node, struct parked, ready);
        run_parked(shard, parked);
        replica_parked_free(shard, parked);
    }
    return replica_is_awaited(shard, key);
}

void shard_storage_read(struct shard *shard, struct partition partition, struct view key, enum storage_status status,
                        struct moment moment) {
    (void)status; /* asked again in this step, storage answers the same */
    shard_step_begin(shard, moment);
    progress_disk_read(shard);
    if (storage_holds_nodes(partition)) {
        tree_nodes_on_read(shard, key);
        return;
    }
    (void)shard_wake(shard, key);
}

void shard_storage_scanned(struct shard *shard, uint64_t token, enum storage_status status,
                           const struct storage_scanned *records, uint32_t count, bool is_end, uint64_t next_hash,
                           struct moment moment) {
    shard_step_begin(shard, moment);
    switch (scan_token_owner(token)) {
    case SCAN_HINTS:
        hints_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_TREES:
        trees_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_FAREWELL:
        farewell_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_REAPER:
        reaper_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_FLUSH:
        flush_sweep_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_FILLING:
        filling_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_LISTING:
        listing_on_scanned(shard, token_number(token), status, records, count, is_end, next_hash);
        break;
    case SCAN_NODE_SWEEP:
        node_sweep_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_CACHE_INDEX:
        cache_scan_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_SHIPPING:
        shipping_on_scanned(shard, token, status, records, count, is_end, next_hash);
        break;
    case SCAN_EXPIRY:
        expiry_announcer_on_scanned(shard, token, status, records, count, is_end, next_hash);
        break;
    case SCAN_REDO:
        redo_log_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    case SCAN_EXCHANGE:
        exchange_on_scanned(shard, status, records, count, is_end, next_hash);
        break;
    }
}

static void take_written(struct shard *shard, uint64_t token, enum storage_status status) {
    struct waiting_write *own = replica_on_storage_written(shard, token, status);
    if (own != NULL) {
        coordinator_on_stored(shard, own->request, own->round, status == STORAGE_FOUND);
        waiting_write_free(shard, own);
    }
}

void shard_storage_written(struct shard *shard, uint64_t token, enum storage_status status, struct moment moment) {
    bool is_durable = status == STORAGE_FOUND;
    shard_step_begin(shard, moment);
    switch (write_token_owner(token)) {
    case WRITE_REPLICA:
        take_written(shard, token, status);
        break;
    case WRITE_CLOCK_BOUND:
        clock_bound_on_durable(shard, is_durable);
        if (is_durable) {
            coordinator_retry_versions(shard);
        }
        break;
    case WRITE_LABEL:
        label_on_durable(shard, is_durable);
        break;
    case WRITE_FENCE:
        fence_on_drain_durable(shard, is_durable);
        break;
    case WRITE_FLUSH:
        flush_on_durable(shard, is_durable);
        break;
    case WRITE_KEYSPACES:
        keyspaces_on_durable(shard, is_durable);
        break;
    case WRITE_ROSTER:
        roster_on_durable(shard, is_durable);
        break;
    case WRITE_EXCLUSION:
        forced_removal_on_durable(shard, token, is_durable);
        break;
    case WRITE_COUNCIL:
        council_on_durable(shard, token, is_durable);
        break;
    case WRITE_TABLE:
        cluster_tables_on_durable(shard, token, is_durable);
        break;
    case WRITE_TABLE_PROMISE:
        table_changes_on_durable(shard, token, is_durable);
        break;
    case WRITE_MOVES:
        moves_on_durable(shard, token, is_durable);
        break;
    case WRITE_REDO:
        redo_log_on_written(shard, token, is_durable);
        break;
    case WRITE_ATOMIC_BATCH:
        unsynced_batches_on_written(shard, token, is_durable);
        break;
    case WRITE_FILLING:
        filling_on_durable(shard, token);
        break;
    }
}
