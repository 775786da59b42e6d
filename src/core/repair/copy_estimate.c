#include "repair/copy_estimate.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "repair/filling.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

#define UNMEASURED UINT64_MAX

enum {
    SAMPLE_EACH_MS = 500,
    WINDOW_MS_MIN = 1500, /* the first batches arrive at once, whatever the rate limit is */
    WINDOW_MS = 10000,
    PARTITIONS_PER_TICK = 32,
    OPEN_SCANS_MAX = 4 * PARTITIONS_PER_TICK,
    SAMPLE_RECORDS_MAX = 64,
    SAMPLE_RECORDS_MIN = 16, /* the positions of fewer say little */
    KEY_SAMPLE_BYTES = 32 * 1024,
    FEW_KEYS_SAMPLE_BYTES = 512 * 1024,
    NODE_SAMPLE_BYTES = 128 * 1024,
    TRUSTED_BATCHES = 8, /* a pull that has received so many is a better sample than the source's */
    FRACTION_BITS = 24,
};

/* What a whole range has, if its part below that place has `bytes`. */
static uint64_t extrapolate(uint64_t bytes, uint64_t place) {
    return (min_u64(bytes, UINT64_MAX >> FRACTION_BITS) << FRACTION_BITS) / ((place >> (64 - FRACTION_BITS)) + 1);
}

/* The part of a range's bytes that lies from that place on. */
static uint64_t part_from(uint64_t bytes, uint64_t place) {
    const uint64_t fraction = ~place >> (64 - FRACTION_BITS);
    const uint64_t low_bytes = bytes & ((UINT64_C(1) << FRACTION_BITS) - 1);
    return (bytes >> FRACTION_BITS) * fraction + (low_bytes * fraction >> FRACTION_BITS);
}

/* ---- at the source ---- */

static uint64_t size_of_range(const struct shard *shard, struct partition range, const struct scan_page *page) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < page->count; i++) {
        bytes += page->records[i].key.size + page->records[i].record.size;
    }
    if (page->is_end || page->count == 0) {
        return bytes;
    }
    const uint64_t record_bytes = bytes / page->count;
    const struct hash_tree *tree = storage_holds_keys(range) ? trees_known(shard, range) : NULL;
    if (page->count < SAMPLE_RECORDS_MIN && tree != NULL) {
        return max_u64(bytes, record_bytes * trees_all_keys(tree));
    }
    /* The page ends at its last record, which would bias the result if that record counted. */
    return max_u64(bytes, extrapolate(bytes - record_bytes, page->next_hash));
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    const struct partition range = {(uint16_t)page->id};
    const struct member_index peer = {(uint16_t)(page->id >> 16)};
    shard->copy_estimate->open_scans--;
    struct buffer *output = page->status == STORAGE_FOUND && filling_may_serve(shard, range, peer)
                                ? lane_output(shard, peer, storage_keys_of(range), 0)
                                : NULL;
    if (output != NULL) {
        message_encode_size(output, &(struct message_size){range, size_of_range(shard, range, page)});
    }
}

/* One large value would be taken for all of a partition's few keys, so such a partition is read whole if possible. */
static size_t sample_bytes_of(const struct shard *shard, struct partition range) {
    if (storage_holds_nodes(range)) {
        return NODE_SAMPLE_BYTES;
    }
    const struct hash_tree *tree = trees_known(shard, range);
    return tree != NULL && trees_all_keys(tree) <= SAMPLE_RECORDS_MAX ? FEW_KEYS_SAMPLE_BYTES : KEY_SAMPLE_BYTES;
}

void copy_estimate_on_measure(struct shard *shard, const struct source *source, struct view body) {
    struct partition range;
    if (source->lane == NULL || !message_decode_measure(body, &range) ||
        shard->copy_estimate->open_scans == OPEN_SCANS_MAX ||
        !filling_may_serve(shard, range, source->lane->peer->member)) {
        return;
    }
    const struct scan_range sample = {.family = STORAGE_OBJECTS,
                                      .partition = range,
                                      .last = UINT64_MAX,
                                      .records_max = SAMPLE_RECORDS_MAX,
                                      .bytes_max = sample_bytes_of(shard, range)};
    const uint64_t id = (uint64_t)source->lane->peer->member.value << 16 | range.value;
    shard->copy_estimate->open_scans += scan_begin(shard, &sample, on_scanned, id) ? 1 : 0;
}

/* ---- measuring ---- */

void copy_estimate_init(struct shard *shard) {
    struct copy_estimate *estimate = shard->copy_estimate;
    estimate->range_bytes =
        arena_take_zeroed(&shard->permanent, ring_partition_count(shard->ring) * sizeof(*estimate->range_bytes));
}

/* Returns whether it has asked. */
static bool ask_for_sizes(struct shard *shard, struct partition partition) {
    const uint64_t *bytes = shard->copy_estimate->range_bytes[partition.value];
    struct member_index source;
    if (!filling_is_wanted(shard, partition) ||
        (bytes[RANGE_OF_NODES] != UNMEASURED && bytes[RANGE_OF_KEYS] != UNMEASURED) ||
        !filling_choose_source(shard, partition, &source)) {
        return false;
    }
    struct buffer *output = lane_output(shard, source, partition, 0);
    if (output != NULL) {
        message_encode_measure(output, storage_nodes_of(partition));
        message_encode_measure(output, partition);
    }
    return output != NULL;
}

static void measure_some(struct shard *shard) {
    struct copy_estimate *estimate = shard->copy_estimate;
    for (uint32_t asked = 0; asked < PARTITIONS_PER_TICK && shard_now(shard).ns >= estimate->next_pass.ns;) {
        asked += ask_for_sizes(shard, (struct partition){(uint16_t)estimate->next_partition}) ? 1 : 0;
        if (++estimate->next_partition == ring_partition_count(shard->ring)) {
            estimate->next_partition = 0;
            estimate->next_pass = instant_after_ms(shard_now(shard), FILLING_PATIENCE_MS);
        }
    }
}

void copy_estimate_on_size(struct shard *shard, const struct source *source, struct view body) {
    struct message_size size;
    if (source->lane == NULL || !message_decode_size(body, &size)) {
        return;
    }
    const struct partition partition = storage_keys_of(size.range);
    if (partition.value < ring_partition_count(shard->ring)) {
        const int range = storage_holds_nodes(size.range) ? RANGE_OF_NODES : RANGE_OF_KEYS;
        shard->copy_estimate->range_bytes[partition.value][range] = min_u64(size.bytes, UINT64_MAX >> FRACTION_BITS);
    }
}

/* ---- estimating ---- */

/* Returns UNMEASURED if the size is not known yet. */
static uint64_t bytes_left_in(const struct shard *shard, struct partition partition, int range) {
    const uint64_t bytes = shard->copy_estimate->range_bytes[partition.value][range];
    const enum pull_phase phase = range == RANGE_OF_NODES ? PULL_NODES : PULL_KEYS;
    const struct pull *pull = filling_pull_of(shard, partition);
    if (pull == NULL || pull->phase < phase) {
        return bytes;
    }
    if (pull->phase > phase) {
        return 0;
    }
    if (pull->range_batches >= TRUSTED_BATCHES) {
        return part_from(extrapolate(pull->range_bytes, pull->place), pull->place);
    }
    return bytes == UNMEASURED ? bytes : part_from(bytes, pull->place);
}

/* The measured ranges stand for the others. Returns false while they are less than a quarter of all. */
static bool estimate_bytes_left(const struct shard *shard, uint64_t *ret_bytes) {
    uint64_t bytes = 0;
    uint32_t ranges = 0;
    uint32_t measured = 0;
    for (struct partition at = {0}; at.value < ring_partition_count(shard->ring); at.value++) {
        for (int range = 0; range < RANGES_PER_PARTITION && filling_is_wanted(shard, at); range++) {
            const uint64_t left = bytes_left_in(shard, at, range);
            ranges++;
            measured += left != UNMEASURED ? 1 : 0;
            bytes += left != UNMEASURED ? min_u64(left, UINT64_MAX >> FRACTION_BITS) : 0;
        }
    }
    if (measured == 0 || 4 * measured < ranges) {
        return false;
    }
    *ret_bytes = bytes + bytes / measured * (ranges - measured);
    return true;
}

static void take_sample(struct shard *shard, uint64_t elapsed_ms) {
    struct copy_estimate *estimate = shard->copy_estimate;
    const unsigned fading = estimate->window_ms >= WINDOW_MS ? 1 : 0;
    estimate->window_bytes =
        (estimate->window_bytes >> fading) + shard->filling->bytes_received - estimate->sampled_bytes;
    estimate->window_ms = (estimate->window_ms >> fading) + elapsed_ms;
    estimate->sampled_bytes = shard->filling->bytes_received;
    estimate->sampled_at = shard_now(shard);

    const uint64_t bytes_per_s = estimate->window_bytes * 1000 / estimate->window_ms;
    uint64_t bytes;
    estimate->ms_left = estimate->window_ms >= WINDOW_MS_MIN && bytes_per_s > 0 && estimate_bytes_left(shard, &bytes)
                            ? (uint32_t)min_u64(bytes * 1000 / bytes_per_s + 1, UINT32_MAX)
                            : 0;
}

static void begin_estimate(struct shard *shard) {
    struct copy_estimate *estimate = shard->copy_estimate;
    *estimate = (struct copy_estimate){.is_running = true,
                                       .ring_version = ring_version(shard->ring),
                                       .range_bytes = estimate->range_bytes,
                                       .next_pass = instant_after_ms(shard_now(shard), SAMPLE_EACH_MS),
                                       .sampled_bytes = shard->filling->bytes_received,
                                       .sampled_at = shard_now(shard),
                                       .open_scans = estimate->open_scans};
    memset(estimate->range_bytes, 0xff, ring_partition_count(shard->ring) * sizeof(*estimate->range_bytes));
}

void copy_estimate_tick(struct shard *shard) {
    struct copy_estimate *estimate = shard->copy_estimate;
    if (filling_is_idle(shard->filling) || shard->filling->bytes_received == 0) {
        estimate->is_running = false;
        estimate->ms_left = 0;
        return;
    }
    if (!estimate->is_running || estimate->ring_version != ring_version(shard->ring) ||
        estimate->sampled_bytes > shard->filling->bytes_received) {
        begin_estimate(shard);
    }
    measure_some(shard);
    const uint64_t elapsed_ms = (shard_now(shard).ns - estimate->sampled_at.ns) / NS_PER_MS;
    if (elapsed_ms >= SAMPLE_EACH_MS) {
        take_sample(shard, elapsed_ms);
    }
}
