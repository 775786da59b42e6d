#include "regions/refill_source.h"

#include "regions/shipping_state.h"

void refill_source_request(struct shard *shard, struct member_index from, const struct message_refill *request,
                           bool is_lost) {
    const struct region region = ring_region_of(shard->ring, from);
    if (!shipping_is_on(shard) || !shard->shipping->destinations[region.value].is_active) {
        return;
    }
    struct refill_requests *requests =
        &shard->shipping->destinations[region.value].schedule.partitions[request->partition.value].refills;
    const struct region_replicas replicas = ring_region_replicas(shard->ring, region, request->partition);
    for (uint32_t place = 0; place < replicas.current; place++) {
        const uint8_t bit = (uint8_t)(1U << place);
        const bool is_repeated = (requests->syncing & bit) != 0 && requests->ids[place] == request->id;
        if (member_index_equal(replicas.members[place], from) && !is_repeated) {
            /* A running sync may have begun before this replica got its own data back. */
            requests->is_lost = is_lost || (requests->is_lost && requests->syncing != 0);
            requests->ids[place] = request->id;
            requests->waiting |= bit;
            requests->syncing &= (uint8_t)~bit;
        }
    }
}

void refill_source_sync_began(struct refill_requests *requests) {
    ENSURE(requests->syncing == 0 && requests->waiting != 0);
    requests->syncing = requests->waiting;
    requests->waiting = 0;
    requests->should_yield = true;
}

void refill_source_sync_ended(struct shard *shard, struct destination *to, struct partition partition,
                              bool has_succeeded) {
    struct refill_requests *requests = &to->schedule.partitions[partition.value].refills;
    const struct region_replicas replicas = ring_region_replicas(shard->ring, to->region, partition);
    for (uint32_t place = 0; has_succeeded && place < replicas.current; place++) {
        struct buffer *output =
            (requests->syncing >> place & 1) != 0 ? lane_output(shard, replicas.members[place], partition, 0) : NULL;
        if (output != NULL) {
            message_encode_refill(output, MESSAGE_REFILLED,
                                  &(struct message_refill){requests->ids[place], partition, requests->is_lost});
        }
    }
    requests->waiting |= has_succeeded ? 0 : requests->syncing;
    requests->syncing = 0;
}

void refill_source_forget(struct destination *to, struct partition partition) {
    to->schedule.partitions[partition.value].refills = (struct refill_requests){0};
}
