#include "repair/region_refill.h"

#include "links/lane.h"
#include "replica/replica.h"
#include "ring/regions.h"
#include "shared/shard_state.h"
#include "wire/regions/region_message.h"

enum { PAUSE_MS_MIN = 1000, PAUSE_MS_MAX = 8000 };

/* The threshold is W, because every write is on that many replicas. It is at least 2, or one failed disk would stop a
 * region that has a keyspace with W=1. It is at most a majority, because a sync visits no more. */
uint32_t region_loss_threshold(const struct shard *shard, uint32_t replicas) {
    const struct keyspace_table *table = shard->options.keyspaces;
    uint32_t threshold = replicas / 2 + 1;
    for (size_t i = 0; i < table->count && threshold > 2; i++) {
        const uint32_t copies = table->keyspaces[i].write_quorum > 2 ? table->keyspaces[i].write_quorum : 2;
        threshold = copies < threshold ? copies : threshold;
    }
    return threshold;
}

void region_refill_begin(struct shard *shard, struct region_refill *refill) {
    *refill = (struct region_refill){.id = rng_next(&shard->rng) | 1, .pause_ms = PAUSE_MS_MIN};
}

static bool is_source(const struct shard *shard, struct region region) {
    return region.value != ring_home(shard->ring).value && ring_region_state(shard->ring, region) == REGION_SERVING;
}

static void ask_region(struct shard *shard, struct region_refill *refill, struct partition partition,
                       struct region region) {
    const struct region_replicas replicas = ring_region_replicas(shard->ring, region, partition);
    const struct message_refill request = {.id = refill->id, .partition = partition};
    for (uint32_t place = 0; place < replicas.current; place++) {
        const struct member_index member = replicas.members[place];
        struct buffer *output =
            (refill->answered[region.value] >> place & 1) == 0 ? lane_output(shard, member, partition, 0) : NULL;
        if (output != NULL) {
            message_encode_refill(output, MESSAGE_REFILL, &request);
        }
    }
}

static bool has_answered(const struct shard *shard, const struct region_refill *refill, struct partition partition,
                         struct region region) {
    const struct region_replicas replicas = ring_region_replicas(shard->ring, region, partition);
    const uint8_t answered = refill->answered[region.value];
    for (uint32_t place = 0; place < replicas.current; place++) {
        if ((answered >> place & 1) == 0 && peer_is_reachable(shard, replicas.members[place], partition)) {
            return false;
        }
    }
    const uint32_t count = ring_region_configured_replicas(shard->ring, region);
    return (uint32_t)__builtin_popcount(answered) == replicas.current ||
           (uint32_t)__builtin_popcount(refill->intact[region.value]) + region_loss_threshold(shard, count) > count;
}

enum refill_outcome region_refill_continue(struct shard *shard, struct region_refill *refill,
                                           struct partition partition) {
    ENSURE(refill->id != 0);
    const bool is_due = shard_now(shard).ns >= refill->ask_at.ns;
    bool is_pending = false;
    bool has_copy = false;
    if (is_due) {
        refill->ask_at = instant_after_ms(shard_now(shard), refill->pause_ms);
        refill->pause_ms *= refill->pause_ms < PAUSE_MS_MAX ? 2 : 1;
    }
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (!is_source(shard, region)) {
            continue;
        }
        if (is_due) {
            ask_region(shard, refill, partition, region);
        }
        is_pending = is_pending || !has_answered(shard, refill, partition, region);
        has_copy = has_copy || refill->intact[region.value] != 0;
    }
    return is_pending ? REFILL_PENDING : has_copy ? REFILL_FOUND_COPY : REFILL_FOUND_NO_COPY;
}

void region_refill_on_answer(const struct shard *shard, struct region_refill *refill, struct member_index from,
                             const struct message_refill *answer) {
    const struct region region = ring_region_of(shard->ring, from);
    const struct region_replicas replicas = ring_region_replicas(shard->ring, region, answer->partition);
    for (uint32_t place = 0; refill->id == answer->id && place < replicas.current; place++) {
        const uint8_t bit = member_index_equal(replicas.members[place], from) ? (uint8_t)(1U << place) : 0;
        refill->answered[region.value] |= bit;
        refill->intact[region.value] |= answer->is_lost ? 0 : bit;
    }
}

/* The member may have refilled a lost replica that has already answered, and then lost its own disk. */
void region_refill_on_link_up(struct region_refill *refill) {
    memcpy(refill->answered, refill->intact, sizeof(refill->answered));
    refill->ask_at = (struct instant){0};
    refill->pause_ms = PAUSE_MS_MIN;
}

static bool is_shared(const struct shard *shard, const struct lane *lane, struct partition partition) {
    const struct member_index peer = lane->peer->member;
    const struct region_replicas replicas =
        ring_region_replicas(shard->ring, ring_region_of(shard->ring, peer), partition);
    bool is_replica = false;
    for (uint32_t place = 0; place < replicas.current; place++) {
        is_replica = is_replica || member_index_equal(replicas.members[place], peer);
    }
    return is_replica && replica_role(shard, partition) == ROLE_HOLDER &&
           peer_shard_of(shard, peer, partition) == lane->peer_shard;
}

void region_refill_revoke_receipts(struct shard *shard, struct lane *lane) {
    struct message_unshipped message = {.sent = shard_now(shard), .has_partition = true};
    message.age_ns[ring_home(shard->ring).value] = UNSHIPPED_AGE_UNKNOWN;
    link_wake(shard, lane->link);
    for (; message.partition.value < (uint16_t)ring_partition_count(shard->ring); message.partition.value++) {
        if (is_shared(shard, lane, message.partition)) {
            message_encode_unshipped(&lane->link->output, &message);
        }
    }
}
