#include "shared/shard_state.h"

void shard_trace(struct shard *shard, const struct trace_record *record) {
    if (shard->options.driver.trace != NULL) {
        shard->options.driver.trace(shard->options.driver.self, record);
    }
}

void shard_trace_peer(struct shard *shard, enum trace_kind kind, struct member_index peer, const char *text) {
    shard_trace(shard, &(struct trace_record){.kind = kind, .peer = peer, .text = text});
}

static struct wall_time corrected_wall(const struct median_clock *median, struct moment moment) {
    const int64_t now_ms = (int64_t)(moment.now.ns / NS_PER_MS);
    const int64_t offset_ms = (int64_t)moment.wall.ms - now_ms;
    if (median->source == MEDIAN_UNKNOWN ||
        (offset_ms >= median->slow_below_ms && offset_ms <= median->fast_above_ms)) {
        return moment.wall;
    }
    const int64_t wall_ms = now_ms + (offset_ms < median->slow_below_ms ? median->if_slow_ms : median->if_fast_ms);
    return (struct wall_time){wall_ms > 0 ? (uint64_t)wall_ms : 0};
}

void shard_step_begin(struct shard *shard, struct moment moment) {
    ENSURE(moment.now.ns >= shard->moment.now.ns);
    shard->machine_wall = moment.wall;
    shard->moment = (struct moment){.now = moment.now, .wall = corrected_wall(&shard->median_clock, moment)};
    arena_reset(&shard->scratch);
    buffer_release_if_large(&shard->encoded);
    buffer_release_if_large(&shard->record);
}
