#include "tracking/transport.h"

#include "links/lane.h"

enum { OUTPUT_BYTES_MAX = 32 * 1024 * 1024 };

bool transport_reaches(const struct shard *shard, struct shard_address address) {
    struct member_index member;
    if (!transport_find_member(shard, address, &member) ||
        address.value % LIMIT_SHARDS >= peer_shard_count(shard, member)) {
        return false;
    }
    return member_index_equal(member, shard->self) || peer_is_reachable(shard, member, shard->tracking->path);
}

uint32_t transport_count_replicas(const struct shard *shard, struct view key) {
    const struct member_index *replicas = ring_preference(shard->ring, ring_partition_of_key(shard->ring, key));
    uint32_t count = 0;
    for (uint32_t i = 0; i < ring_replica_count(shard->ring); i++) {
        count += peer_is_alive(shard, replicas[i]) ? 1 : 0;
    }
    return count;
}

bool transport_is_silent(const struct shard *shard, struct shard_address address, struct instant heard, uint32_t ms) {
    return !transport_is_own_node(shard, address) && shard_now(shard).ns > instant_after_ms(heard, ms).ns;
}

void transport_wake_at(struct shard *shard, struct instant due) {
    struct timer *timer = &shard->tracking->alarm.timer;
    if (!timer_is_scheduled(timer) || due.ns < timer->due.ns) {
        timers_schedule(&shard->timers, timer, due);
    }
}

static struct buffer *output_to(struct shard *shard, struct shard_address address) {
    struct member_index member;
    const uint32_t index = address.value % LIMIT_SHARDS;
    if (transport_is_own_node(shard, address)) {
        return index < shard->options.shard_count ? mail_output(shard, index) : NULL;
    }
    if (!transport_find_member(shard, address, &member)) {
        return NULL;
    }
    struct buffer *output = lane_output_even_silent(shard, member, shard->tracking->path);
    return output != NULL && buffer_size(output) < OUTPUT_BYTES_MAX ? output : NULL;
}

void transport_send(struct shard *shard, const struct message_tracking *message) {
    if (shard->tracking->is_stopped) {
        return;
    }
    if (message->to.value == transport_own_address(shard).value) {
        tracking_message_write(&shard->tracking->loopback, message);
        transport_wake_at(shard, shard_now(shard));
        return;
    }
    struct buffer *output = output_to(shard, message->to);
    if (output != NULL) {
        message_encode_tracking(output, message);
    }
}
