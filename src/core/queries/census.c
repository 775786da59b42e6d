#include "queries/census.h"

#include "base/mutant.h"
#include "coordinator/regions/region_choice.h"
#include "links/impairment.h"
#include "links/lane.h"
#include "queries/census_plan.h"
#include "queries/gathering.h"
#include "queries/listing.h"
#include "replica/sync/trees.h"
#include "ring/slot.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"
#include "wire/operation.h"

/* The token of a read is the id of its census, and the key's place among the unclear ones. */
enum { READS_AT_ONCE = 64 };

struct census {
    struct gathering gathering;
    struct census_plan plan;
    uint8_t database;
    uint32_t most;
    struct blob pattern; /* empty for all keys */
    struct position from;
    uint32_t end;          /* the first partition that is not wanted */
    struct buffer unclear; /* the sized keys that are being read, because their latest copies have gaps */
    struct buffer read;    /* share entries of the keys that have been read */
    bool has_failed_read;
};

static void release(struct shard *shard, struct gathering *gathering) {
    struct census *census = CONTAINER_OF(gathering, struct census, gathering);
    census_plan_release(shard, &census->plan);
    blob_give(&shard->blobs, &census->pattern);
    buffer_release(&census->unclear);
    buffer_release(&census->read);
}

/* ---- cursors ---- */

/* Of the bits of a place so many have room beside the partition. */
static uint32_t place_bits(const struct shard *shard) {
    return LISTING_CURSOR_BITS - (uint32_t)__builtin_ctz(ring_partition_count(shard->ring));
}

static struct position position_of_cursor(const struct shard *shard, uint64_t cursor) {
    uint32_t bits = place_bits(shard);
    uint64_t partition = cursor >> bits;
    uint32_t partitions = ring_partition_count(shard->ring);
    return (struct position){.partition = partition < partitions ? (uint32_t)partition : partitions,
                             .place = partition < partitions ? cursor << (64 - bits) : 0};
}

/* 0, the beginning, is also what comes behind the end. */
static uint64_t cursor_of_position(const struct shard *shard, struct position at) {
    uint32_t bits = place_bits(shard);
    bool is_end = at.partition >= ring_partition_count(shard->ring);
    return is_end ? 0 : (uint64_t)at.partition << bits | at.place >> (64 - bits);
}

/* The last position before it, or itself, that a cursor names. */
static struct position named_position(const struct shard *shard, struct position at) {
    uint32_t lower = 64 - place_bits(shard);
    return (struct position){at.partition, at.place >> lower << lower};
}

/* ---- counts ---- */

/* The median of n counts is the one with (n - 1) / 2 others above it, so lower ones need not be kept. */
enum { GREATEST_COUNTS = (LIMIT_REPLICAS + 1) / 2 };

struct partition_counts {
    uint32_t greatest[GREATEST_COUNTS]; /* in descending order; a replica without keys sends no count */
    uint32_t expired;                   /* only the first replica counts these */
    uint32_t live;                      /* at that replica */
};

static void take_count(struct partition_counts *counts, struct share_count count) {
    uint32_t keys = count.keys;
    for (size_t i = 0; keys > 0 && i < GREATEST_COUNTS; i++) {
        const uint32_t other = counts->greatest[i];
        counts->greatest[i] = keys > other ? keys : other;
        keys = keys > other ? other : keys;
    }
    if (count.expired > 0 && count.expired <= count.keys) {
        counts->expired = count.expired;
        counts->live = count.keys - count.expired;
    }
}

/* Takes the median, or the greater of two: the odd replica lacks writes or deletions that the others have. They may
 * have purged the expired keys already, and then those must not be subtracted again. */
static uint64_t live_count(const struct partition_counts *counts, uint32_t replicas) {
    const uint32_t stored = replicas > 0 ? counts->greatest[(replicas - 1) / 2] : 0;
    return stored >= counts->live + counts->expired ? stored - counts->expired : min_u64(stored, counts->live);
}

/* Replicas that are catching up count only where no other has answered. */
static uint64_t count_keys(struct shard *shard, const struct census *census, const struct census_round *round) {
    const uint32_t partitions = round->reached.partition - census->plan.first;
    ENSURE(partitions <= census->plan.window);
    struct partition_counts *counts = ARENA_ZEROED(&shard->scratch, struct partition_counts, partitions + 1);
    struct reader answers = reader_of(buffer_view(&census->gathering.answers));
    for (struct share share; share_next(&answers, &share);) {
        struct reader entries = reader_of(share.entries);
        for (struct share_count count; share_next_count(&entries, &count);) {
            const uint32_t bit = count.partition - census->plan.first;
            if (bit < partitions && (bitmap_has(share.sure, bit) || tally_count(round->sure, bit) == 0)) {
                take_count(&counts[bit], count);
            }
        }
    }
    uint64_t sum = 0;
    for (uint32_t bit = 0; bit < partitions; bit++) {
        if (counts[bit].greatest[0] > 0) {
            const uint32_t sure = tally_count(round->sure, bit);
            sum += live_count(&counts[bit], sure > 0 ? sure : tally_count(round->told, bit));
        }
    }
    return sum;
}

/* ---- keys ---- */

/* One key, as the latest copy has it. */
struct found {
    struct map_node node;
    struct share_key latest;
};

static bool is_better(const struct share_key *key, const struct share_key *other) {
    if (key->time != other->time) {
        return key->time > other->time;
    }
    return key->has_gaps != other->has_gaps ? other->has_gaps : key->is_shown;
}

static void take_key(struct shard *shard, struct map *keys, const struct share_key *key) {
    uint64_t hash = hash64(key->key, 0);
    MAP_FOR_EACH_MATCH (struct found, found, node, keys, hash) {
        if (view_equal(found->latest.key, key->key)) {
            found->latest = is_better(key, &found->latest) ? *key : found->latest;
            return;
        }
    }
    struct found *found = ARENA_ARRAY(&shard->scratch, struct found, 1);
    found->latest = *key;
    map_insert(keys, &found->node, hash);
}

/* A listing waits for no other region. Outside a key's home, it can miss the key's latest writes anyway. */
static bool is_read_in_region(const struct shard *shard, const struct census *census, struct view key) {
    const struct ring *ring = region_choose(shard, &(struct operation){.kind = OPERATION_READ, .key = key});
    return region_serving(ring).value == region_serving(census->plan.ring).value;
}

/* Appends those that lie before the place that all have reached; returns how many. The keys that need a read go to
 * `unclear` instead. */
static uint64_t merge_keys(struct shard *shard, struct census *census, struct position reached, struct buffer *merged) {
    struct map keys;
    struct reader answers = reader_of(buffer_view(&census->gathering.answers));
    struct share share;
    uint64_t count = 0;
    map_init(&keys, 64);
    while (share_next(&answers, &share)) {
        struct reader entries = reader_of(share.entries);
        struct share_key key;
        while (share_next_key(&entries, &key)) {
            struct position at = {ring_partition_of_key(census->plan.ring, key.key).value, trees_place(shard, key.key)};
            if (position_is_before(at, reached) || MUTANT(CENSUS_TELLS_BEYOND)) {
                take_key(shard, &keys, &key);
            }
        }
    }
    struct reader read = reader_of(buffer_view(&census->read));
    for (struct share_key key; share_next_key(&read, &key);) {
        take_key(shard, &keys, &key);
    }
    buffer_clear(&census->unclear);
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&keys, &cursor)) != NULL;) {
        const struct found *found = CONTAINER_OF(node, struct found, node);
        if (found->latest.has_gaps && is_read_in_region(shard, census, found->latest.key)) {
            write_sized(&census->unclear, found->latest.key);
        } else if (found->latest.is_shown) {
            listing_write_key(merged, found->latest.kind, found->latest.key);
            count++;
        }
    }
    map_release(&keys);
    return count;
}

/* The result of a read overrides all copies of its key. */
static void on_read(struct shard *shard, uint64_t token, const struct result *result) {
    struct census *census = gathering_find(shard, token / READS_AT_ONCE);
    struct reader keys = reader_of(buffer_view(&census->unclear));
    for (uint64_t place = 0; place < token % READS_AT_ONCE; place++) {
        (void)read_sized(&keys);
    }
    struct object object = object_empty();
    if (result->outcome == OUTCOME_DONE &&
        (result->object.size == 0 || object_decode(result->object, &shard->scratch, &object))) {
        struct share_key entry = listing_describe(shard, read_sized(&keys), &object);
        entry.time = UINT64_MAX;
        entry.has_gaps = false;
        share_write_key(&census->read, &entry);
    } else {
        census->has_failed_read = true;
    }
    gathering_end_hold(shard, &census->gathering);
}

static void read_unclear_keys(struct shard *shard, struct census *census) {
    static const struct requester key_reader = {.answer = on_read, .traits = REQUESTER_IS_UNCOUNTED};
    struct gathering *gathering = &census->gathering;
    struct operation read = {.kind = OPERATION_READ, .deadline_ms = gathering_left_ms(shard, gathering)};
    if (census->has_failed_read || read.deadline_ms == 0) {
        gathering_refuse(
            shard, gathering, OUTCOME_REFUSED,
            "BUSY listing the keys failed because the replicas of a collection are catching up; retry shortly");
        return;
    }
    struct reader keys = reader_of(buffer_view(&census->unclear));
    gathering_hold(gathering);
    for (uint32_t place = 0; place < READS_AT_ONCE && reader_left(&keys) > 0; place++) {
        const struct origin origin = origin_of(&key_reader, gathering->id * READS_AT_ONCE + place);
        read.key = read_sized(&keys);
        gathering_hold(gathering);
        router_route(shard, &read, &origin);
    }
    gathering_end_hold(shard, gathering);
}

/* ---- rounds ---- */

static void combine_answers(struct shard *shard, struct census *census, const struct census_round *round) {
    struct listing_answer answer = {0};
    const struct position reached = named_position(shard, round->reached);
    if (!position_is_before(census->from, reached)) {
        gathering_refuse(shard, &census->gathering, OUTCOME_REFUSED,
                         "BUSY listing the keys timed out because the disks of some nodes are slow; retry shortly");
        return;
    }
    answer.cursor = reached.partition < census->end ? cursor_of_position(shard, reached) : 0;
    if (census->plan.question == SHARE_COUNT) {
        answer.count = count_keys(shard, census, round);
    } else {
        buffer_clear(&shard->listing->question);
        answer.count = merge_keys(shard, census, reached, &shard->listing->question);
        answer.keys = buffer_view(&shard->listing->question);
        /* The window was chosen to have that many keys, and the shares name only those that match. */
        answer.count = census->pattern.size > 0 ? max_u64(answer.count, census->most) : answer.count;
    }
    if (buffer_size(&census->unclear) > 0) {
        read_unclear_keys(shard, census);
    } else {
        gathering_finish_listing(shard, &census->gathering, &answer);
    }
}

static void refuse_short(struct shard *shard, struct census *census) {
    const struct ring *ring = census->plan.ring;
    bool has_missing = false;
    for (size_t index = 0; index < ring_member_count(ring); index++) {
        struct member_index member = {(uint16_t)index};
        bool is_awaited =
            ring_is_awaited(ring, member) && ring_region_of(ring, member).value == region_serving(ring).value;
        has_missing = has_missing || (is_awaited && !peer_is_alive(shard, member));
    }
    if (census->gathering.was_busy) {
        gathering_refuse(shard, &census->gathering, OUTCOME_BUSY, "");
    } else if (has_missing) {
        gathering_refuse(shard, &census->gathering, OUTCOME_NOQUORUM, "");
    } else {
        gathering_refuse(shard, &census->gathering, OUTCOME_REFUSED,
                         "NOQUORUM some nodes are still catching up and may lack keys; retry shortly");
    }
}

static void ask_replicas(struct shard *shard, struct census *census, const struct census_round *round) {
    struct share_ask ask = {.question = census->plan.question,
                            .database = census->database,
                            .most = census->most,
                            .first = (uint16_t)census->from.partition,
                            .place = census->from.place,
                            .text = blob_view(&census->pattern)};
    gathering_hold(&census->gathering);
    for (uint32_t i = 0; i < round->question_count; i++) {
        ask.asked = round->questions[i].asked;
        ask.compared = round->questions[i].compared;
        gathering_ask(shard, &census->gathering, round->questions[i].member, &ask);
    }
    gathering_end_hold(shard, &census->gathering);
}

/* Asks the replicas that are still needed, or combines the answers if there are none. */
static void advance(struct shard *shard, struct gathering *gathering) {
    struct census *census = CONTAINER_OF(gathering, struct census, gathering);
    const struct view answers = buffer_view(&gathering->answers);
    const struct census_round round = census_plan_round(shard, &census->plan, answers);
    if (!round.is_short && !round.recalls_verifiers) {
        combine_answers(shard, census, &round);
        return;
    }
    if (round.recalls_verifiers || (answers.size > 0 && impairment_suspects_peer(shard))) {
        /* A verifier has had no time to scan yet. A bad node may have used up the deadline, and must not fail the
         * listing. Each replica is asked for its keys only once. */
        gathering->deadline.ns =
            max_u64(gathering->deadline.ns, instant_after_ms(shard_now(shard), shard->options.deadline_ms).ns);
    }
    if (round.question_count == 0 || shard_now(shard).ns >= gathering->deadline.ns) {
        refuse_short(shard, census);
    } else {
        ask_replicas(shard, census, &round);
    }
}

/* So many partitions that what is wanted should be in them, as far as this shard's own tell. */
static uint32_t window_of(const struct shard *shard, const struct census *census) {
    const struct position from = census->from;
    const uint64_t wanted = (uint64_t)census->most * (census->pattern.size > 0 ? STORAGE_SKIPS_PER_RECORD : 1);
    uint64_t known = 0;
    uint64_t keys = 0;
    for (uint32_t index = from.partition; index < census->end; index++) {
        uint64_t of_partition;
        known += trees_count_keys(shard, (struct partition){(uint16_t)index}, census->database, &of_partition) ? 1 : 0;
        keys += of_partition;
        const uint32_t window = index + 1 - from.partition;
        if (known > 0 && keys * window >= wanted * known) {
            return window;
        }
    }
    return census->end - from.partition;
}

void census_begin(struct shard *shard, const struct listing_ask *ask, uint32_t deadline_ms,
                  const struct origin *origin) {
    static const struct gathering_kind kind = {
        .answer_here = listing_begin_share, .conclude = advance, .release = release};
    const uint32_t partitions = ring_partition_count(shard->ring);
    struct census *census = gathering_new(shard, &kind, sizeof(*census), origin, deadline_ms);
    census->database = ask->database;
    census->most = ask->question == LISTING_RANDOM ? 1 : ask->most;
    census->pattern = blob_copy(&shard->blobs, ask->text);
    census->from = position_of_cursor(shard, ask->cursor);
    census->end = partitions;
    if (ask->question == LISTING_RANDOM) {
        census->from.partition = (uint32_t)(ask->cursor % partitions);
        census->from.place = hash64(view_of(&ask->cursor, sizeof(ask->cursor)), 0);
    } else if (ask->question == LISTING_SLOT) {
        census->from.partition = partition_of_slot(ask->slot, partitions).value;
        census->end = census->from.partition + 1;
    }
    if (census->from.partition == census->end) { /* no scan has returned this cursor */
        gathering_finish_listing(shard, &census->gathering, &(struct listing_answer){0});
        return;
    }
    const bool counts = ask->question == LISTING_COUNT;
    census_plan_init(shard, &census->plan, counts ? SHARE_COUNT : SHARE_KEYS, census->from.partition,
                     counts ? census->end - census->from.partition : window_of(shard, census));
    advance(shard, &census->gathering);
}
