#include "regions/shipping.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "regions/inbox.h"
#include "regions/shipping_state.h"
#include "regions/sync_schedule.h"
#include "replica/collections/catch_ups.h"
#include "ring/regional_key.h"

/* ---- life ---- */

static void turn_on(struct shard *shard) {
    struct shipping *shipping = ARENA_ZEROED(&shard->permanent, struct shipping, 1);
    shard->shipping = shipping;
    shipping->neighbour_lost_at = shard_now(shard);
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        shipping->destinations[i].region.value = (uint8_t)i;
        outbox_init(&shipping->destinations[i].outbox);
    }
    shipping->inbox = ARENA_ARRAY(&shard->permanent, struct inbox, 1);
    *shipping->inbox = (struct inbox){0};
    inbox_init(shipping->inbox);
    shipped_operations_init(&shipping->operations);
    syncs_init(&shipping->syncs);
    sync_target_init(shard);
}

void shipping_sync_all(struct shard *shard) {
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        unshipped_mark_all(shard, to, shard_now(shard));
    }
}

/* A region that is gone may have shipped a write to this one and not to the others. */
static void forget_destination(struct shard *shard, struct destination *gone) {
    syncs_fail(shard, gone, NULL);
    outbox_clear(shard, gone);
    gone->is_active = false;
    shipping_sync_all(shard);
}

void shipping_adopt(struct shard *shard) {
    if (ring_region_count(shard->ring) == 1) {
        return;
    }
    if (!shipping_is_on(shard)) {
        turn_on(shard);
    }
    for (uint8_t i = 0; i < ring_region_count(shard->ring); i++) {
        struct destination *to = &shard->shipping->destinations[i];
        bool is_active =
            i != ring_home(shard->ring).value && ring_region_state(shard->ring, to->region) != REGION_EMPTY;
        if (is_active && !to->is_active) {
            unshipped_begin(shard, to);
            sync_schedule_begin(shard, to);
        } else if (!is_active && to->is_active) {
            forget_destination(shard, to);
        } else if (is_active) {
            sync_schedule_forget_handoffs(shard, to);
            for (struct partition each = {0}; each.value < (uint16_t)ring_partition_count(shard->ring); each.value++) {
                refill_source_forget(to, each);
            }
        }
        to->is_active = is_active;
    }
}

void shipping_release(struct shard *shard) {
    struct shipping *shipping = shard->shipping;
    if (shipping == NULL) {
        return;
    }
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        outbox_release(&shipping->destinations[i].outbox);
    }
    buffer_release(&shipping->batch);
    inbox_release(shipping->inbox);
    shipped_operations_release(&shipping->operations);
    syncs_release(&shipping->syncs);
    compressor_release(&shipping->compressor);
    buffer_release(&shipping->groups);
}

/* ---- events ---- */

void shipping_add_puts(struct shard *shard, const struct message_put *puts, size_t count, struct instant since) {
    struct buffer *batch = &shard->shipping->batch;
    for (size_t i = 0; i < count; i++) {
        ENSURE(puts[i].partition.value == puts[0].partition.value);
        if (!key_is_regional(puts[i].key)) {
            group_add_put(batch, &puts[i]);
        }
        if (buffer_size(batch) > 0 && (i + 1 == count || MUTANT(SHIPMENT_SPLITS_BATCH))) {
            for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
                outbox_add_write(shard, to, puts[i].partition, buffer_view(batch), since);
            }
            buffer_clear(batch);
        }
    }
    buffer_shrink(batch, BULK_BYTES);
}

void shipping_add_operation(struct shard *shard, struct region region, const struct operation *operation,
                            const struct origin *origin) {
    struct destination *to = &shard->shipping->destinations[region.value];
    if (to->is_active) {
        outbox_add_operation(shard, to, operation, origin);
    } else {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
    }
}

struct shipping_room core_shipping_room(const struct shard *shard, struct region region) {
    const size_t budget = shard->load.budget.outbox_bytes;
    return shipping_is_on(shard) && shard->shipping->destinations[region.value].is_active
               ? outbox_room_for_operations(&shard->shipping->destinations[region.value].outbox, budget)
               : (struct shipping_room){budget, budget};
}

bool shipping_hand_off(struct shard *shard, struct partition partition, struct region region) {
    struct destination *to = &shard->shipping->destinations[region.value];
    return to->is_active && sync_schedule_hand_off(shard, to, partition);
}

void shipping_tick(struct shard *shard, bool all_know_ring) {
    if (!shipping_is_on(shard)) {
        return;
    }
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        outbox_tick(shard, to);
        unshipped_tick(shard, to);
    }
    inbox_tick(shard);
    shipped_operations_tick(shard, &shard->shipping->operations);
    syncs_tick(shard);
    sync_schedule_tick(shard, all_know_ring);
    unshipped_report(shard, shard->up.oldest_unshipped_entry(shard));
}

void shipping_peer_lost(struct shard *shard, struct member_index member) {
    if (!shipping_is_on(shard)) {
        return;
    }
    struct destination *to = &shard->shipping->destinations[ring_region_of(shard->ring, member).value];
    if (ring_is_local(shard->ring, member)) {
        shard->shipping->neighbour_lost_at = shard_now(shard);
        unshipped_inherit(shard, member);
        inbox_peer_lost(shard, member);
    } else if (to->is_active) {
        shipped_operations_peer_lost(&shard->shipping->operations, member);
        outbox_peer_lost(shard, to, member);
        sync_schedule_peer_lost(shard, to, member);
        catch_ups_peer_lost(shard, member);
    }
}

void shipping_partition_lost(struct shard *shard, struct partition partition) {
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        unshipped_data_lost(shard, to, partition);
        refill_source_forget(to, partition);
    }
}

void shipping_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (!shipping_is_on(shard) || source->lane == NULL) {
        return;
    }
    struct member_index from = source->lane->peer->member;
    switch (kind) {
    case MESSAGE_SHIPMENT:
        inbox_receive(shard, source, body);
        break;
    case MESSAGE_RECEIPT:
        outbox_on_receipt(shard, &shard->shipping->destinations[ring_region_of(shard->ring, from).value], from, body);
        break;
    case MESSAGE_PIECES:
        shipped_operations_on_pieces(shard, &shard->shipping->operations, &shard->shipping->compressor, source, body);
        break;
    case MESSAGE_SHIPPED_RESULT:
        shipped_operations_on_result(shard, &shard->shipping->operations, from, body);
        break;
    case MESSAGE_SYNC:
        sync_target_receive(shard, source, body);
        break;
    case MESSAGE_SYNC_ANSWER:
        syncs_on_answer(shard, from, body);
        break;
    default:
        unshipped_receive(shard, source->lane, body);
        break;
    }
}

void shipping_on_put_answer(struct shard *shard, struct member_index from, uint64_t request,
                            enum answer_status status) {
    if (shipping_is_on(shard)) {
        inbox_on_put_answer(shard, from, request, status);
    }
}

/* ---- progress ---- */

struct shipping_progress shipping_progress_to(const struct shard *shard, struct region region) {
    const struct destination *to = shipping_is_on(shard) ? &shard->shipping->destinations[region.value] : NULL;
    if (to == NULL || !to->is_active) {
        return (struct shipping_progress){0};
    }
    return (struct shipping_progress){
        .unshipped_since = earliest(destination_unshipped_since(to), shard->up.oldest_unshipped_entry(shard)),
        .backlog_bytes =
            to->outbox.queues[OUTBOX_AWAITED].bytes + to->outbox.queues[OUTBOX_WRITES].bytes + to->unshipped.bytes,
    };
}

bool shipping_is_done_until(const struct shard *shard, struct instant until) {
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        const struct instant since = shipping_progress_to(shard, to->region).unshipped_since;
        if (since.ns != 0 && since.ns <= until.ns) {
            return false;
        }
    }
    return true;
}

bool shipping_lags_less(const struct shard *shard, uint64_t ms) {
    const uint64_t now_ns = shard_now(shard).ns;
    return now_ns > ms * NS_PER_MS && shipping_is_done_until(shard, (struct instant){now_ns - ms * NS_PER_MS});
}

uint32_t shipping_partitions_to_fill(const struct shard *shard) {
    uint32_t count = 0;
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        if (ring_region_state(shard->ring, to->region) == REGION_FILLING &&
            to->unshipped.oldest.ns == UNSHIPPED_SINCE_UNKNOWN) {
            count += to->unshipped.count;
        }
    }
    return count;
}

bool shipping_has_backlog(const struct shard *shard) {
    bool has_backlog = false;
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        has_backlog = has_backlog || shipping_progress_to(shard, to->region).unshipped_since.ns != 0;
    }
    return has_backlog;
}

uint64_t shipping_oldest_epoch(const struct shard *shard) {
    uint64_t oldest = catch_ups_oldest_remote_epoch(shard);
    for (struct destination *to = NULL; (to = next_destination(shard, to)) != NULL;) {
        uint64_t epoch = outbox_sync_epoch(&to->outbox);
        oldest = epoch < oldest ? epoch : oldest;
    }
    return oldest;
}

void shipping_figures(const struct shard *shard, const struct figure_list *list) {
    const struct shipping *shipping = shard->shipping;
    bool is_on = shipping_is_on(shard);
    figure_count(list, VIEW("gramme_region_writes_shipped"), is_on ? shipping->writes_shipped : 0);
    figure_count(list, VIEW("gramme_region_writes_deferred"), is_on ? shipping->writes_deferred : 0);
    figure_count(list, VIEW("gramme_region_objects_synced"), is_on ? shipping->objects_synced : 0);
    figure_count(list, VIEW("gramme_region_syncs"), is_on ? shipping->syncs_done : 0);
    figure_count(list, VIEW("gramme_region_shipment_bytes"), is_on ? shipping->bytes_sent : 0);
}
