#include "repair/purge/flush_sweep.h"

#include "replica/replica.h"
#include "replica/collections/tree_nodes.h"
#include "shared/cleanup.h"
#include "shared/shard_state.h"

static scan_handler on_scanned;

static bool needs_sweep(const struct shard *shard, struct partition partition) {
    return shard_of_partition(shard, partition) == shard->options.shard_index && cleanup_is_pending(shard, partition);
}

static void scan_on(struct shard *shard) {
    struct flush_sweep *sweep = shard->flush_sweep;
    uint32_t partitions = ring_partition_count(shard->ring);
    if (sweep->rises != shard->floor.rises) {
        *sweep = (struct flush_sweep){.rises = shard->floor.rises, .scans_left = sweep->scans_left};
    }
    while (sweep->sweeping < partitions && !needs_sweep(shard, (struct partition){(uint16_t)sweep->sweeping})) {
        sweep->sweeping++;
    }
    if (sweep->sweeping == partitions) {
        shard->floor.is_swept = true;
        return;
    }
    struct partition partition = {(uint16_t)sweep->sweeping};
    sweep->scans_left--;
    const struct scan_range range = {replica_family(shard, partition), partition,       sweep->next_hash, UINT64_MAX,
                                     shard->options.scan_records,      FLUSH_SCAN_BYTES};
    sweep->is_scanning = scan_begin(shard, &range, on_scanned, 0);
}

void flush_sweep_beat(struct shard *shard) {
    struct flush_sweep *sweep = shard->flush_sweep;
    sweep->scans_left = load_share(shard, FLUSH_SCANS_A_BEAT);
    if (floor_is_mixed(&shard->floor) && !sweep->is_scanning) {
        scan_on(shard);
    }
}

/* Those that go, in this step: the views of the others stay as they are. */
static bool sweep_record(struct shard *shard, struct partition partition, const struct storage_scanned *scanned) {
    if (scanned->status != STORAGE_FOUND) {
        return true; /* damaged: the scrub sees to it */
    }
    struct view key = arena_copy(&shard->scratch, scanned->key);
    return replica_drop_flushed(shard, replica_family(shard, partition), partition, key, scanned->record);
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct flush_sweep *sweep = shard->flush_sweep;
    struct partition partition = {(uint16_t)sweep->sweeping};
    sweep->is_scanning = false;
    if (page->status == STORAGE_ERROR || sweep->rises != shard->floor.rises) {
        return; /* the next beat goes on */
    }
    for (uint32_t index = 0; index < page->count; index++) {
        if (!sweep_record(shard, partition, &page->records[index])) {
            return; /* the store takes nothing just now: the same again */
        }
    }
    if (page->is_end) {
        tree_nodes_note_orphans(shard, partition);
    }
    sweep->next_hash = page->is_end ? 0 : page->next_hash;
    sweep->sweeping += page->is_end ? 1 : 0;
    if (sweep->scans_left > 0) {
        scan_on(shard);
    }
}
