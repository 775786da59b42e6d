#include "handover/release_0_5.h"

#include "handover/lock_breaks.h"
#include "links/lane.h"
#include "wire/partition_message.h"

struct old_handover {
    struct member_index first;
    struct member_index former;
    struct instant until; /* of the latest announced change */
    bool is_handed_over;
};

bool release_0_5_runs_at(const struct shard *shard, struct member_index member) {
    const uint16_t version = shard->peers[member.value].version;
    return version != 0 && version < PROTOCOL_WITH_CLAIMS;
}

bool release_0_5_coordinates(const struct shard *shard, struct partition partition) {
    return shard->handovers->old != NULL && release_0_5_runs_at(shard, shard->handovers->old[partition.value].first);
}

static bool has_old_member(const struct shard *shard) {
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (release_0_5_runs_at(shard, member) && ring_is_awaited(shard->ring, member)) {
            return true;
        }
    }
    return false;
}

void release_0_5_follow(struct shard *shard, enum change_kind kind,
                        void (*yield)(struct shard *shard, struct claim *claim)) {
    struct handovers *handovers = shard->handovers;
    const uint32_t count = ring_partition_count(shard->ring);
    const bool is_new = handovers->old == NULL;
    if (!has_old_member(shard)) {
        handovers->old = NULL;
        return;
    }
    if (is_new) {
        handovers->old = ARENA_ZEROED(&shard->permanent, struct old_handover, count);
    }
    for (struct partition partition = {0}; partition.value < count; partition.value++) {
        /* When the first old member connects, this node may have been coordinating in its place. */
        struct old_handover *old = &handovers->old[partition.value];
        const struct member_index former = is_new ? shard->self : old->first;
        bool is_served;
        const struct member_index first = lanes_primary(shard, partition, &is_served);
        if (!is_new && member_index_equal(first, former)) {
            continue;
        }
        *old = (struct old_handover){.first = first, .former = former};
        if (!release_0_5_runs_at(shard, first) && !release_0_5_runs_at(shard, former)) {
            continue;
        }
        lock_breaks_add_partition(shard, partition);
        if (kind == CHANGE_ANNOUNCED && ring_is_local(shard->ring, first) && ring_is_local(shard->ring, former)) {
            old->until = instant_after_ms(shard_now(shard), shard->options.deadline_ms / 2);
        }
        if (claim_of(shard, partition) != NULL) {
            yield(shard, claim_of(shard, partition));
        }
    }
}

static struct old_handover *find(const struct shard *shard, struct partition partition) {
    struct old_handover *all = shard->handovers->old;
    return all != NULL && shard_now(shard).ns < all[partition.value].until.ns ? &all[partition.value] : NULL;
}

void release_0_5_send(struct shard *shard, const struct claim *claim) {
    struct old_handover *old = find(shard, claim->partition);
    if (old == NULL || old->is_handed_over || !member_index_equal(old->former, shard->self) || claim->may_be_busy) {
        return;
    }
    struct buffer *output = lane_output(shard, old->first, claim->partition, 0);
    if (output != NULL) {
        message_encode_partition(output, MESSAGE_HANDED_OVER, claim->partition);
    }
    old->is_handed_over = true;
}

void release_0_5_receive(struct shard *shard, struct partition partition, struct member_index from) {
    struct old_handover *old = find(shard, partition);
    if (old != NULL && member_index_equal(old->former, from)) {
        old->is_handed_over = true;
    }
}

bool release_0_5_is_awaited(const struct shard *shard, struct partition partition) {
    const struct old_handover *old = find(shard, partition);
    return old != NULL && !old->is_handed_over && member_index_equal(old->first, shard->self) &&
           peer_still_answers(shard, old->former, partition);
}

bool release_0_5_refuses(const struct shard *shard, struct partition partition) {
    const struct old_handover *old = find(shard, partition);
    return old != NULL && !member_index_equal(old->first, shard->self);
}
