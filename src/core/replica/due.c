#include "replica/due.h"

#include "base/mutant.h"
#include "links/clocks.h"
#include "links/lane.h"
#include "replica/partial_expiry.h"
#include "ring/page.h"
#include "shared/shard_state.h"
#include "shared/summary.h"

enum {
    RUN_TAGS = 1 << 16,
    DUE_UNSEEN = 1, /* a due time that means: read the segment to find out what it holds */
    /* The pause between two counts of a partition grows with the bytes that the first one read, so that more expiries
     * share each scan. */
    COUNT_PAUSE_MS = 1000,
    COUNT_BYTES_PER_PAUSE_MS = 32,
};

static uint64_t sooner_ms(uint64_t a, uint64_t b) {
    return a == 0 || (b != 0 && b < a) ? b : a;
}

static bool is_reached(uint64_t due_ms, uint64_t until_ms) {
    return due_ms != 0 && due_ms <= until_ms;
}

/* ---- when an object is due ---- */

uint32_t due_next_prunable(const struct shard *shard, const struct object *object, uint32_t from) {
    uint32_t place = from;
    while (place < object->context.vector_count &&
           !(actor_has_ended(shard->due->runs, object->context.vector[place].actor) &&
             object_may_prune(object, object->context.vector[place]))) {
        place++;
    }
    return place;
}

bool due_part_has_expired(const struct object *object) {
    return object->collection != NULL && (object->collection->flags & PART_HAS_EXPIRED) != 0;
}

/* When all that the object holds is deleted or surely expired; 0: never, by itself. Of a collection whose last elements
 * were removed one beside the other nothing may be left, not even a tombstone. */
static uint64_t reapable_ms(const struct object *object) {
    uint64_t at_ms = object_is_absent(object) ? 0 : 1;
    if (object->collection != NULL && object->collection->kind != VALUE_TOMBSTONE) {
        uint64_t end_ms = part_end(object->collection).ms;
        at_ms = end_ms != 0 ? end_ms + DUE_MARGIN_MS : 0;
    }
    if (due_part_has_expired(object) && (object->collection->flags & PART_IS_UNTIDY) != 0) {
        return 0; /* some of the hidden elements may be about to become visible */
    }
    for (uint32_t index = 0; at_ms != 0 && index < object->value_count; index++) {
        const struct value *value = &object->values[index];
        if (value->type == VALUE_TOMBSTONE) {
            continue;
        }
        uint64_t value_ms = value->expiry.at.ms == 0 ? 0 : value->expiry.at.ms + DUE_MARGIN_MS;
        at_ms = value_ms == 0 || value_ms > at_ms ? value_ms : at_ms;
    }
    return at_ms;
}

static uint64_t now_ms(const struct shard *shard) {
    return shard_now(shard).ns / NS_PER_MS;
}

bool due_needs_conversion(const struct object *object) {
    return object_awaits_pages(object) || object_has_element_counters(object);
}

static bool has_prunable(const struct shard *shard, const struct object *object, uint32_t wanted) {
    uint32_t from = 0;
    for (; wanted > 0 && from + wanted <= object->context.vector_count; wanted--) {
        from = due_next_prunable(shard, object, from) + 1;
    }
    return wanted == 0 && from <= object->context.vector_count;
}

struct fold due_fold(const struct shard *shard, const struct object *object) {
    const struct fold fold = fold_find(object, shard->due->runs);
    const bool is_wanted = fold.latest != NULL && value_is_live(fold.latest, shard_wall(shard));
    return is_wanted ? fold : (struct fold){0};
}

bool due_part_may_forget(const struct object *object) {
    const struct collection_part *part = object->collection;
    return part != NULL && ((part->flags & PART_MAY_FORGET) != 0 || object->is_split || part->kind == VALUE_TOMBSTONE);
}

static uint64_t part_due_ms(const struct shard *shard, const struct object *object) {
    return due_part_may_forget(object) ? now_ms(shard) + shard->options.prune_pause_ms : 0;
}

/* When a bare tombstone was made; 0: it is none. */
static uint64_t tombstone_ms(const struct object *object) {
    return reapable_ms(object) == 1 ? hybrid_time_wall(object_greatest_time(object)).ms : 0;
}

/* Every time of it lies behind this clock: once nobody remembers it, what is stamped here must still be later. (An
 * owner that was not told to reap would hide it, else, or under `lww` drop it.) */
static bool clock_is_beyond(const struct shard *shard, const struct object *object) {
    return object_greatest_time(object).value <= shard_time(shard).value;
}

struct wall_time due_last_expiry(const struct object *object) {
    return (struct wall_time){reapable_ms(object) > DUE_MARGIN_MS ? reapable_ms(object) - DUE_MARGIN_MS : 0};
}

void due_pass_timestamp(struct shard *shard, const struct object *object) {
    const struct hybrid_time time = object_greatest_time(object);
    if (is_reached(reapable_ms(object), shard_wall(shard).ms) &&
        clock_is_far_behind(&shard->clock, shard_wall(shard), time)) {
        (void)clocks_pass(shard, time);
    }
}

bool due_is_reapable(const struct shard *shard, const struct object *object) {
    uint64_t at_ms = reapable_ms(object);
    return at_ms != 0 && at_ms <= shard_wall(shard).ms && clock_is_beyond(shard, object);
}

/* When the first of a hash's fields may be reclaimed; 0: never, or the whole key will soon be purged anyway. */
static uint64_t reclaimable_ms(const struct object *object) {
    if (object->collection == NULL || object->collection->field_expiries.first.ms == 0 || MUTANT(EXPIRED_FIELDS_STAY)) {
        return 0;
    }
    uint64_t at_ms = object->collection->field_expiries.first.ms + DUE_MARGIN_MS;
    return is_reached(reapable_ms(object), at_ms + DUE_EXPIRED_MS) ? 0 : at_ms;
}

bool due_has_fields_to_reclaim(const struct shard *shard, const struct object *object) {
    return is_reached(reclaimable_ms(object), shard_wall(shard).ms);
}

/* The monotonic time of the pass for something that may go at that wall time. */
static uint64_t pass_ms(const struct shard *shard, uint64_t at_ms) {
    uint64_t wall_ms = shard_wall(shard).ms;
    return now_ms(shard) + (at_ms > wall_ms + DUE_EXPIRED_MS ? at_ms - wall_ms : DUE_EXPIRED_MS);
}

/* Expiries up to this time are included in the partition's count, for a key at that place. */
static uint64_t counted_ms_at(const struct due *due, struct partition partition, uint64_t place) {
    const struct due_pass *pass = &due->passes[DUE_REAPER];
    bool is_passed = pass->counting_ms != 0 && pass->partition.value == partition.value &&
                     (place < pass->cursor || pass->skips[hash_tree_segment(place)]);
    return is_passed ? pass->counting_ms : due->partitions[partition.value].counted_ms;
}

/* A key with a TTL is first due to be counted, and the pass that counts it sets the time of its purge. */
static struct due_time time_for(struct shard *shard, struct view key, const struct object *object, uint64_t counted_ms,
                                uint32_t prunable_min) {
    struct due_time time = {.oldest_ms = tombstone_ms(object)};
    uint64_t expires_at_ms = object_life(object).expires_at_ms;
    uint64_t at_ms = reapable_ms(object);
    bool is_old_format = due_needs_conversion(object) || page_is(key);
    time.expiry_ms = expires_at_ms > counted_ms ? expires_at_ms : 0;
    if (at_ms == 1 || is_old_format) {
        time.at_ms = now_ms(shard) + DUE_TOMBSTONES_MS;
        time.prunes = true;
    } else if (has_prunable(shard, object, prunable_min) || due_fold(shard, object).latest != NULL) {
        time.at_ms = now_ms(shard) + shard->options.prune_pause_ms;
        time.prunes = true;
    } else if (time.expiry_ms == 0 && (at_ms != 0 || expires_at_ms != 0)) {
        time.at_ms = pass_ms(shard, at_ms);
    }
    if (due_part_has_expired(object)) {
        time.at_ms = sooner_ms(time.at_ms, now_ms(shard) + DUE_TOMBSTONES_MS);
    }
    if (partial_expiry_of(object).ms != 0) {
        time.at_ms = sooner_ms(time.at_ms, pass_ms(shard, partial_expiry_of(object).ms));
    }
    if (reclaimable_ms(object) != 0) {
        time.at_ms = sooner_ms(time.at_ms, pass_ms(shard, reclaimable_ms(object)));
    }
    return time;
}

/* ---- the times of segments ---- */

static const struct due_time unseen = {.at_ms = DUE_UNSEEN, .expiry_ms = DUE_UNSEEN, .prunes = true};

static void bring_forward(struct due_time *time, struct due_time other) {
    time->at_ms = sooner_ms(time->at_ms, other.at_ms);
    time->oldest_ms = sooner_ms(time->oldest_ms, other.oldest_ms);
    time->expiry_ms = sooner_ms(time->expiry_ms, other.expiry_ms);
    time->prunes = time->prunes || other.prunes;
}

/* Monotonic times mean nothing after a restart, so a segment that waits for a purge is then read at once. */
static uint32_t saved_form(struct due_time time) {
    uint64_t expiry_s = time.expiry_ms / 1000;
    if (time.at_ms != 0 || time.purging > 0 || (time.expiry_ms != 0 && expiry_s == 0)) {
        return SUMMARY_DUE_NOW;
    }
    return expiry_s < UINT32_MAX ? (uint32_t)expiry_s : UINT32_MAX;
}

static void save_segments(struct shard *shard, struct partition partition, uint32_t first, uint32_t count) {
    const struct due_partition *state = &shard->due->partitions[partition.value];
    uint32_t saved[HASH_TREE_SEGMENTS];
    for (uint32_t i = 0; i < count; i++) {
        saved[i] = saved_form(state->is_first ? state->segments[first + i] : unseen);
    }
    summary_log_due(shard->options.storage.summary_entries, partition, first, saved, count);
}

/* Returns whether the segment must be saved. A pass may have read it already, and must not forget this when it ends. */
static bool make_due(struct due *due, struct partition partition, uint32_t segment, struct due_time time) {
    struct due_partition *state = &due->partitions[partition.value];
    uint32_t saved = saved_form(state->segments[segment]);
    bring_forward(&state->earliest, time);
    bring_forward(&state->segments[segment], time);
    for (uint32_t reader = 0; reader < DUE_READERS; reader++) {
        if (partition.value == due->passes[reader].partition.value) {
            bring_forward(&due->passes[reader].found[segment], time);
        }
    }
    return saved != saved_form(state->segments[segment]);
}

static void reset_partition(struct shard *shard, struct partition partition, bool is_first) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    *state = (struct due_partition){.is_first = is_first, .segments = state->segments, .expired = state->expired};
    pass->counting_ms = pass->partition.value == partition.value ? 0 : pass->counting_ms;
    if (!is_first) {
        return;
    }
    if (state->segments == NULL) {
        state->segments = ARENA_ARRAY(&shard->permanent, struct due_time, HASH_TREE_SEGMENTS);
        state->expired = ARENA_ARRAY(&shard->permanent, struct key_count, DATABASE_COUNT);
    }
    memset(state->segments, 0, sizeof(*state->segments) * HASH_TREE_SEGMENTS);
    memset(state->expired, 0, sizeof(*state->expired) * DATABASE_COUNT);
}

static bool is_first_replica(const struct shard *shard, struct partition partition) {
    return shard_of_partition(shard, partition) == shard->options.shard_index &&
           member_index_equal(ring_preference(shard->ring, partition)[0], shard->self);
}

void due_look_again(struct shard *shard, struct partition partition) {
    bool is_first = is_first_replica(shard, partition);
    reset_partition(shard, partition, is_first);
    for (uint32_t segment = 0; is_first && segment < HASH_TREE_SEGMENTS; segment++) {
        (void)make_due(shard->due, partition, segment, unseen);
    }
    save_segments(shard, partition, 0, HASH_TREE_SEGMENTS);
}

static void load_partition(struct shard *shard, struct partition partition) {
    const struct summary *summary = summaries_find(shard->options.summaries, partition);
    if (summary == NULL || !is_first_replica(shard, partition)) {
        due_look_again(shard, partition);
        return;
    }
    reset_partition(shard, partition, true);
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        struct due_time time = {.expiry_ms = summary->due[segment] * UINT64_C(1000)};
        (void)make_due(shard->due, partition, segment, summary->due[segment] == SUMMARY_DUE_NOW ? unseen : time);
    }
}

void due_init(struct shard *shard) {
    struct due *due = shard->due;
    uint32_t partitions = ring_partition_count(shard->ring);
    due->partitions = ARENA_ZEROED(&shard->permanent, struct due_partition, partitions);
    due->runs = ARENA_ARRAY(&shard->permanent, uint64_t, RUN_TAGS / 64);
    for (uint32_t index = 0; index < partitions; index++) {
        if (shard_of_partition(shard, (struct partition){(uint16_t)index}) == shard->options.shard_index) {
            load_partition(shard, (struct partition){(uint16_t)index});
        }
    }
    due_runs_changed(shard);
}

/* The incarnation of a member that has not connected yet is 0. Nothing is pruned until all members are reachable. */
static void add_run(struct due *due, uint64_t run) {
    uint16_t tag = lanes_run_tag(run);
    due->runs[tag / 64] |= run == 0 ? 0 : UINT64_C(1) << (tag % 64);
}

void due_runs_changed(struct shard *shard) {
    struct due *due = shard->due;
    memset(due->runs, 0, RUN_TAGS / 8);
    add_run(due, shard->options.run);
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        bool is_present = ring_is_present(shard->ring, (struct member_index){(uint16_t)index});
        add_run(due, is_present ? shard->peers[index].run : 0);
    }
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (is_first_replica(shard, partition) != due->partitions[index].is_first) {
            due_look_again(shard, partition);
        }
    }
}

static void retry_purges(struct shard *shard, struct partition partition) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    state->retry_ms = 0;
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (state->segments[segment].purging > 0) {
            (void)make_due(shard->due, partition, segment, (struct due_time){.at_ms = now_ms(shard)});
            state->segments[segment].purging = 0;
        }
    }
}

void due_tick(struct shard *shard) {
    struct due *due = shard->due;
    if (is_reached(due->retry_ms, now_ms(shard))) {
        due->retry_ms = 0;
        for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
            if (is_reached(due->partitions[index].retry_ms, now_ms(shard))) {
                retry_purges(shard, (struct partition){(uint16_t)index});
            }
            due->retry_ms = sooner_ms(due->retry_ms, due->partitions[index].retry_ms);
        }
    }
    bool was_set_back = due->counted_ms_max > shard_wall(shard).ms + DUE_MARGIN_MS;
    for (uint32_t index = 0; was_set_back && index < ring_partition_count(shard->ring); index++) {
        if (due->partitions[index].is_first) {
            due_look_again(shard, (struct partition){(uint16_t)index});
        }
    }
    due->counted_ms_max = was_set_back ? 0 : due->counted_ms_max;
}

/* ---- writes ---- */

void due_stored(struct shard *shard, struct partition partition, uint64_t place, struct view key,
                const struct object *object) {
    struct due *due = shard->due;
    if (!due->partitions[partition.value].is_first) {
        return;
    }
    struct due_time time = time_for(shard, key, object, counted_ms_at(due, partition, place), DUE_PRUNABLE_ENTRIES);
    time.at_ms = sooner_ms(time.at_ms, part_due_ms(shard, object));
    if ((time.at_ms != 0 || time.expiry_ms != 0) && make_due(due, partition, hash_tree_segment(place), time)) {
        save_segments(shard, partition, hash_tree_segment(place), 1);
    }
}

static bool has_expired(struct key_life life, struct wall_time now) {
    return life.is_key && life.expires_at_ms != 0 && life.expires_at_ms <= now.ms;
}

void due_replaced(struct shard *shard, struct partition partition, struct key_life was, struct key_life is) {
    struct wall_time now = shard_wall(shard);
    if (has_expired(was, now) && !has_expired(is, now) && lanes_is_primary(shard, partition)) {
        shard->due->expired++;
    }
}

static struct key_life if_expired(struct key_life life, uint64_t by_ms) {
    return has_expired(life, (struct wall_time){by_ms}) ? life : (struct key_life){.is_key = false};
}

static void count_expired(struct due_partition *state, struct view key, struct key_life was, struct key_life is) {
    if (state->is_first && (was.is_key || is.is_key)) {
        key_count_add(&state->expired[database_of_key(key)], key_count_change(key, was, is));
    }
}

void due_changed(struct shard *shard, struct partition partition, uint64_t place, struct view key,
                 const struct tree_change *change) {
    if ((change->was.expires_at_ms != 0 || change->is.expires_at_ms != 0) && !MUTANT(EXPIRED_COUNT_FROZEN)) {
        uint64_t counted_ms = counted_ms_at(shard->due, partition, place);
        count_expired(&shard->due->partitions[partition.value], key, if_expired(change->was, counted_ms),
                      if_expired(change->is, counted_ms));
    }
}

/* ---- passes ---- */

static bool is_time_to_count(const struct shard *shard, const struct due_partition *state) {
    return is_reached(state->earliest.expiry_ms, shard_wall(shard).ms) && now_ms(shard) >= state->next_count_ms;
}

bool due_is_due(const struct shard *shard, struct partition partition, bool may_purge) {
    const struct due_partition *state = &shard->due->partitions[partition.value];
    return is_reached(state->earliest.at_ms, may_purge ? now_ms(shard) : DUE_UNSEEN) || is_time_to_count(shard, state);
}

void due_begin_pass(struct shard *shard, enum due_reader reader, struct partition partition) {
    shard->due->passes[reader] = (struct due_pass){.partition = partition};
}

void due_narrow_pass(struct shard *shard, bool may_purge, uint32_t gap_max) {
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    const struct due_partition *state = &shard->due->partitions[pass->partition.value];
    uint64_t until_ms = may_purge ? now_ms(shard) + DUE_TOMBSTONES_MS : DUE_UNSEEN;
    uint32_t gap_start = 0; /* 0 until a segment is due */
    pass->purges = may_purge;
    if (is_time_to_count(shard, state)) {
        pass->counting_ms = shard_wall(shard).ms > state->counted_ms ? shard_wall(shard).ms : state->counted_ms;
    }
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        pass->skips[segment] = !is_reached(state->segments[segment].at_ms, until_ms) &&
                               !is_reached(state->segments[segment].expiry_ms, pass->counting_ms);
        if (pass->skips[segment]) {
            continue;
        }
        if (gap_start > 0 && segment - gap_start <= gap_max) {
            memset(&pass->skips[gap_start], 0, (segment - gap_start) * sizeof(*pass->skips));
        }
        gap_start = segment + 1;
    }
}

bool due_next_range(const struct shard *shard, uint32_t segment, uint64_t *ret_first, uint64_t *ret_last) {
    const bool *skips = shard->due->passes[DUE_REAPER].skips;
    while (segment < HASH_TREE_SEGMENTS && skips[segment]) {
        segment++;
    }
    if (segment == HASH_TREE_SEGMENTS) {
        return false;
    }
    *ret_first = hash_tree_first_place(segment);
    while (segment + 1 < HASH_TREE_SEGMENTS && !skips[segment + 1]) {
        segment++;
    }
    *ret_last = hash_tree_last_place(segment);
    return true;
}

/* A mass expiry reads most segments, and must not turn into a prune of every key that was written before a restart. */
static uint32_t prunable_min_of(const struct due *due, enum due_reader reader, uint64_t place,
                                const struct object *object) {
    const struct due_partition *state = &due->partitions[due->passes[reader].partition.value];
    bool prunes = reader == DUE_TREES || state->segments[hash_tree_segment(place)].prunes;
    return prunes || due_part_may_forget(object) ? 1 : DUE_PRUNABLE_ENTRIES;
}

bool due_should_prune(const struct shard *shard, uint64_t place, const struct object *object) {
    return has_prunable(shard, object, prunable_min_of(shard->due, DUE_REAPER, place, object));
}

void due_expired_key_purged(struct shard *shard, struct partition partition, uint64_t place) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    uint32_t segment = hash_tree_segment(place);
    if (state->is_first && state->segments[segment].purging > 0 && --state->segments[segment].purging == 0) {
        save_segments(shard, partition, segment, 1);
    }
}

void due_found(struct shard *shard, enum due_reader reader, uint64_t place, struct view key,
               const struct object *object) {
    struct due_pass *pass = &shard->due->passes[reader];
    struct due_partition *state = &shard->due->partitions[pass->partition.value];
    if (!state->is_first) {
        return;
    }
    if (pass->counting_ms != 0) {
        struct key_life life = object_life(object);
        count_expired(state, key, if_expired(life, state->counted_ms), if_expired(life, pass->counting_ms));
    }
    pass->cursor = place + 1;
    struct due_time time = time_for(shard, key, object, counted_ms_at(shard->due, pass->partition, place),
                                    prunable_min_of(shard->due, reader, place, object));
    if (pass->purges && object_is_key(object) && due_is_reapable(shard, object)) {
        if (state->segments[hash_tree_segment(place)].purging++ == 0) {
            save_segments(shard, pass->partition, hash_tree_segment(place), 1);
        }
        state->retry_ms = sooner_ms(state->retry_ms, now_ms(shard) + DUE_EXPIRED_MS);
        shard->due->retry_ms = sooner_ms(shard->due->retry_ms, state->retry_ms);
        time.at_ms = time.prunes ? time.at_ms : 0;
    }
    time.at_ms = sooner_ms(time.at_ms, reader == DUE_TREES ? part_due_ms(shard, object) : 0);
    if (!pass->purges && (due_needs_conversion(object) || page_is(key))) {
        time.at_ms = now_ms(shard); /* this pass starts no conversion, and clients may be waiting for one */
    }
    bring_forward(&pass->found[hash_tree_segment(place)], time);
}

void due_found_part(struct shard *shard, uint64_t place, const struct object *object) {
    bring_forward(&shard->due->passes[DUE_REAPER].found[hash_tree_segment(place)],
                  (struct due_time){.at_ms = part_due_ms(shard, object)});
}

void due_advance_pass(struct shard *shard, uint64_t place, size_t bytes) {
    shard->due->passes[DUE_REAPER].cursor = place;
    shard->due->passes[DUE_REAPER].bytes += bytes;
}

/* Returns whether the segment must be saved. A pass that purges nothing must not postpone a purge. */
static bool take_found(struct due_time *time, struct due_time found, bool purges) {
    uint32_t saved = saved_form(*time);
    if (!purges && time->at_ms > DUE_UNSEEN) {
        found.at_ms = sooner_ms(found.at_ms, time->at_ms);
    }
    found.purging = time->purging;
    *time = found;
    return saved != saved_form(found);
}

void due_end_pass(struct shard *shard, enum due_reader reader) {
    struct due_pass *pass = &shard->due->passes[reader];
    struct due_partition *state = &shard->due->partitions[pass->partition.value];
    uint32_t unsaved = 0; /* segments just before the current one */
    if (!state->is_first) {
        return;
    }
    if (pass->counting_ms != 0) {
        state->counted_ms = pass->counting_ms;
        state->next_count_ms =
            now_ms(shard) + sooner_ms(COUNT_PAUSE_MS + pass->bytes / COUNT_BYTES_PER_PAUSE_MS, DUE_EXPIRED_MS);
        if (state->counted_ms > shard->due->counted_ms_max) {
            shard->due->counted_ms_max = state->counted_ms;
        }
        pass->counting_ms = 0;
    }
    state->earliest = (struct due_time){0};
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (!pass->skips[segment] && take_found(&state->segments[segment], pass->found[segment], pass->purges)) {
            unsaved++;
        } else if (unsaved > 0) {
            save_segments(shard, pass->partition, segment - unsaved, unsaved);
            unsaved = 0;
        }
        bring_forward(&state->earliest, state->segments[segment]);
    }
    if (unsaved > 0) {
        save_segments(shard, pass->partition, HASH_TREE_SEGMENTS - unsaved, unsaved);
    }
}

/* ---- metrics ---- */

/* If the clock has been set back, some of the counted keys may be alive again. */
struct key_count due_expired_keys(const struct shard *shard, struct partition partition, uint8_t database) {
    const struct due_partition *state = &shard->due->partitions[partition.value];
    return state->is_first && state->counted_ms <= shard_wall(shard).ms ? state->expired[database]
                                                                        : (struct key_count){0};
}

uint32_t due_partitions(const struct shard *shard) {
    uint32_t count = 0;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct due_time earliest = shard->due->partitions[index].earliest;
        count += earliest.at_ms != 0 || earliest.expiry_ms != 0 ? 1 : 0;
    }
    return count;
}

uint64_t due_oldest_ms(const struct shard *shard) {
    uint64_t oldest_ms = 0;
    uint64_t wall_ms = shard_wall(shard).ms;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        oldest_ms = sooner_ms(oldest_ms, shard->due->partitions[index].earliest.oldest_ms);
    }
    return oldest_ms == 0 || oldest_ms > wall_ms ? 0 : wall_ms - oldest_ms;
}

void due_figures(const struct shard *shard, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_tombstone_partitions"), due_partitions(shard));
    figure_most(list, VIEW("gramme_tombstones_oldest_ms"), due_oldest_ms(shard));
}
