#include "shared/cleanup.h"

#include "shared/shard_state.h"
#include "shared/summary.h"

static uint64_t current_mark(const struct shard *shard) {
    return hash64(view_of(&shard->floor.of, sizeof(shard->floor.of)), 0) | 1;
}

void cleanup_init(struct shard *shard) {
    uint32_t partitions = ring_partition_count(shard->ring);
    shard->floor.of = shard->options.flush_floor;
    shard->floor.is_any = floors_greatest(&shard->floor.of).value != 0;
    shard->cleanup_marks = ARENA_ARRAY(&shard->permanent, uint64_t, partitions);
    for (uint32_t index = 0; index < partitions; index++) {
        const struct summary *summary = summaries_find(shard->options.summaries, (struct partition){(uint16_t)index});
        shard->cleanup_marks[index] = summary == NULL ? 0 : summary->cleanup_mark;
    }
}

bool cleanup_is_pending(const struct shard *shard, struct partition partition) {
    return shard->cleanup_marks[partition.value] != current_mark(shard);
}

static void set_mark(struct shard *shard, struct partition partition, uint64_t mark) {
    if (shard->cleanup_marks[partition.value] != mark) {
        shard->cleanup_marks[partition.value] = mark;
        summary_log_cleanup(shard->options.storage.summary_entries, partition, mark);
    }
}

void cleanup_note_pending(struct shard *shard, struct partition partition) {
    set_mark(shard, partition, 0);
}

void cleanup_note_done(struct shard *shard, struct partition partition) {
    set_mark(shard, partition, current_mark(shard));
}
