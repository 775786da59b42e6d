#include "replica/due.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "links/clocks.h"
#include "links/lane.h"
#include "replica/collections/partial_expiry.h"
#include "shared/shard_state.h"
#include "shared/summary.h"

enum {
    RUN_TAGS = 1 << 16,
    DUE_UNSEEN = 1, /* a due time that means: read the segment to find out what it holds */
    /* The pause between two counts of a partition grows with the bytes that the first one read, so that more expiries
     * share each scan. */
    COUNT_PAUSE_MS = 1000,
    COUNT_BYTES_PER_PAUSE_MS = 32,
    /* Each pass that purges nothing lengthens the pause before the next one. */
    PURGE_PAUSE_STEP_MS = 1000,
    PURGE_PAUSE_MS_MAX = 5 * 60000,
    CLOCK_SLACK_MS = 500, /* an expired key is due this much later, so that slower clocks agree */
    /* Between two passes that free values, so that keys share messages. */
    FREE_PAUSE_MS = 5000,
    LISTED_BYTES_MAX = 32 * 1024 * 1024,
};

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
    return part != NULL && ((part->flags & PART_MAY_FORGET) != 0 || part->kind == VALUE_TOMBSTONE);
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
    return now_ms(shard) + (at_ms > wall_ms + DUE_EXPIRED_MS ? at_ms - wall_ms + CLOCK_SLACK_MS : DUE_EXPIRED_MS);
}

bool due_may_free(const struct object *object) {
    bool has_bytes = object->collection != NULL;
    for (uint32_t i = 0; i < object->value_count; i++) {
        has_bytes = has_bytes || (object->values[i].type == VALUE_STRING && object->values[i].expiry.at.ms != 0);
    }
    return has_bytes;
}

/* The monotonic time at which to free what expires at that wall time. */
static uint64_t free_ms_after(const struct shard *shard, uint64_t expiry_ms) {
    const uint64_t wall_ms = shard_wall(shard).ms;
    return now_ms(shard) + max_u64(expiry_ms + DUE_MARGIN_MS + CLOCK_SLACK_MS, wall_ms + 1) - wall_ms;
}

/* `expired_ms` is the key's expiry time if that has been counted, and otherwise 0. */
static uint64_t free_ms_of(const struct shard *shard, const struct object *object, uint64_t expired_ms) {
    uint64_t at_ms = due_sooner_ms(expired_ms, partial_expiry_of(object).ms);
    if (object->collection != NULL) {
        at_ms = due_part_has_expired(object) ? 1 : due_sooner_ms(at_ms, object->collection->field_expiries.first.ms);
    }
    return at_ms != 0 ? free_ms_after(shard, at_ms) : 0;
}

/* Expiries up to this time are included in the partition's count, for a key at that place. */
static uint64_t counted_ms_at(const struct due *due, struct partition partition, uint64_t place) {
    const struct due_pass *pass = &due->passes[DUE_REAPER];
    bool is_passed = pass->counting_ms != 0 && pass->partition.value == partition.value &&
                     (place < pass->cursor || pass->skips[hash_tree_segment(place)]);
    return is_passed ? pass->counting_ms : due->partitions[partition.value].counted_ms;
}

/* A key with a TTL is first due to be counted, and the pass that counts it sets the time of its purge. */
static struct due_time time_for(struct shard *shard, const struct object *object, uint64_t counted_ms,
                                uint32_t prunable_min) {
    struct due_time time = {.oldest_ms = tombstone_ms(object)};
    uint64_t expires_at_ms = object_life(object).expires_at_ms;
    uint64_t at_ms = reapable_ms(object);
    time.expiry_ms = expires_at_ms > counted_ms ? expires_at_ms : 0;
    time.free_ms = free_ms_of(shard, object, time.expiry_ms == 0 ? expires_at_ms : 0);
    if (at_ms == 1) {
        time.at_ms = now_ms(shard) + DUE_TOMBSTONES_MS;
        time.prunes = true;
    } else if (has_prunable(shard, object, prunable_min) || due_fold(shard, object).latest != NULL) {
        time.at_ms = now_ms(shard) + shard->options.prune_pause_ms;
        time.prunes = true;
    } else if (time.expiry_ms == 0 && (at_ms != 0 || expires_at_ms != 0)) {
        time.at_ms = pass_ms(shard, at_ms);
    }
    if (due_part_has_expired(object)) {
        time.at_ms = due_sooner_ms(time.at_ms, now_ms(shard) + DUE_TOMBSTONES_MS);
    }
    if (partial_expiry_of(object).ms != 0) {
        time.at_ms = due_sooner_ms(time.at_ms, pass_ms(shard, partial_expiry_of(object).ms));
    }
    if (reclaimable_ms(object) != 0) {
        time.at_ms = due_sooner_ms(time.at_ms, pass_ms(shard, reclaimable_ms(object)));
    }
    return time;
}

/* ---- the times of segments ---- */

static const struct due_time unseen = {.at_ms = DUE_UNSEEN, .expiry_ms = DUE_UNSEEN, .prunes = true};

/* Monotonic times mean nothing after a restart, so a segment that waits for a purge is then read at once. */
static uint32_t saved_form(struct due_time time) {
    uint64_t expiry_s = time.expiry_ms / 1000;
    if (time.at_ms != 0 || time.purging > 0 || (time.expiry_ms != 0 && expiry_s == 0)) {
        return SUMMARY_DUE_NOW;
    }
    return expiry_s < UINT32_MAX ? (uint32_t)expiry_s : UINT32_MAX;
}

static struct due_time with_listed(const struct due_partition *state, uint32_t segment) {
    struct due_time time = state->segments[segment];
    if (state->lists[segment] != NULL) {
        due_time_bring_forward(&time, state->lists[segment]->earliest);
    }
    return time;
}

static void save_segments(struct shard *shard, struct partition partition, uint32_t first, uint32_t count) {
    const struct due_partition *state = &shard->due->partitions[partition.value];
    uint32_t saved[HASH_TREE_SEGMENTS];
    for (uint32_t i = 0; i < count; i++) {
        saved[i] = saved_form(state->is_first ? with_listed(state, first + i) : unseen);
    }
    summary_log_due(shard->options.storage.summary_entries, partition, first, saved, count);
}

/* `saved` is the segment's saved form from before a change. */
static void save_if_changed(struct shard *shard, struct partition partition, uint32_t segment, uint32_t saved) {
    if (saved != saved_form(with_listed(&shard->due->partitions[partition.value], segment))) {
        save_segments(shard, partition, segment, 1);
    }
}

/* A pass may have scanned the segment already, and must not forget this when it ends. */
static void make_due(struct due *due, struct partition partition, uint32_t segment, struct due_time time) {
    struct due_partition *state = &due->partitions[partition.value];
    due_time_bring_forward(&state->earliest, time);
    due_time_bring_forward(&state->segments[segment], time);
    for (uint32_t reader = 0; reader < DUE_READERS; reader++) {
        if (partition.value == due->passes[reader].partition.value) {
            due_time_bring_forward(&due->passes[reader].found[segment], time);
        }
    }
}

static void clear_lists(struct due *due, struct due_partition *state) {
    for (uint32_t segment = 0; state->lists != NULL && segment < HASH_TREE_SEGMENTS; segment++) {
        due_keys_clear(&state->lists[segment], &due->listed_bytes);
    }
}

static void reset_partition(struct shard *shard, struct partition partition, bool is_first) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    clear_lists(shard->due, state);
    *state = (struct due_partition){.is_first = is_first,
                                    .stands_in = state->stands_in,
                                    .lists = state->lists,
                                    .segments = state->segments,
                                    .expired = state->expired};
    pass->counting_ms = pass->partition.value == partition.value ? 0 : pass->counting_ms;
    if (!is_first) {
        return;
    }
    if (state->segments == NULL) {
        state->segments = ARENA_ARRAY(&shard->permanent, struct due_time, HASH_TREE_SEGMENTS);
        state->lists = ARENA_ZEROED(&shard->permanent, struct due_keys *, HASH_TREE_SEGMENTS);
        state->expired = ARENA_ARRAY(&shard->permanent, struct key_count, DATABASE_COUNT);
    }
    memset(state->segments, 0, sizeof(*state->segments) * HASH_TREE_SEGMENTS);
    memset(state->expired, 0, sizeof(*state->expired) * DATABASE_COUNT);
}

static bool is_first_replica(const struct shard *shard, struct partition partition) {
    return shard_of_partition(shard, partition) == shard->options.shard_index &&
           (member_index_equal(ring_preference(shard->ring, partition)[0], shard->self) ||
            (shard->due->partitions[partition.value].stands_in && ring_is_owner(shard->ring, partition, shard->self)));
}

void due_look_again(struct shard *shard, struct partition partition) {
    bool is_first = is_first_replica(shard, partition);
    reset_partition(shard, partition, is_first);
    for (uint32_t segment = 0; is_first && segment < HASH_TREE_SEGMENTS; segment++) {
        make_due(shard->due, partition, segment, unseen);
    }
    save_segments(shard, partition, 0, HASH_TREE_SEGMENTS);
}

void due_stand_in(struct shard *shard, struct partition partition, bool stands_in) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    state->stands_in = stands_in;
    if (is_first_replica(shard, partition) != state->is_first) {
        due_look_again(shard, partition);
    }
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
        make_due(shard->due, partition, segment, summary->due[segment] == SUMMARY_DUE_NOW ? unseen : time);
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

void due_release(struct shard *shard) {
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        clear_lists(shard->due, &shard->due->partitions[index]);
    }
    ENSURE(shard->due->listed_bytes == 0);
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
        due->partitions[index].failed_purges = 0;
        due->partitions[index].next_purge_ms = 0;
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
            make_due(shard->due, partition, segment, (struct due_time){.at_ms = now_ms(shard)});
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
            due->retry_ms = due_sooner_ms(due->retry_ms, due->partitions[index].retry_ms);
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

/* ---- the times of keys ---- */

struct located_key {
    struct partition partition;
    uint64_t place;
    struct view key;
};

static struct due_key *find_listed(const struct due *due, struct located_key at) {
    const struct due_partition *state = &due->partitions[at.partition.value];
    return state->is_first ? due_keys_find(state->lists[hash_tree_segment(at.place)], at.place, at.key) : NULL;
}

/* The fuller the lists are, the sooner a key must be due, so that long TTLs leave room for deletions. */
static bool deserves_listing(const struct shard *shard, struct due_time time, bool is_listed) {
    enum { MINUTE_MS = 60000, QUARTERS = 4 };
    static const uint64_t horizons_ms[QUARTERS] = {UINT64_MAX, UINT64_C(60) * MINUTE_MS, UINT64_C(5) * MINUTE_MS,
                                                   DUE_TOMBSTONES_MS};
    const uint64_t wall_ms = shard_wall(shard).ms;
    const uint64_t expiry_ms = time.expiry_ms == 0 ? 0 : now_ms(shard) + max_u64(time.expiry_ms, wall_ms) - wall_ms;
    const uint64_t at_ms = due_sooner_ms(expiry_ms, shard->due->free_retry_ms != 0 ? time.free_ms : time.at_ms);
    const uint64_t room = min_u64(shard->load.budget.expiry_queue_bytes, LISTED_BYTES_MAX);
    const uint64_t quarter = (shard->due->listed_bytes + 1) * QUARTERS / (room + 1);
    const uint64_t wait_ms = max_u64(at_ms, now_ms(shard)) - now_ms(shard);
    return at_ms != 0 &&
           ((is_listed && wait_ms <= horizons_ms[2]) || (quarter < QUARTERS && wait_ms <= horizons_ms[quarter]));
}

/* Replaces the times of a key, whose entry is `listed` or NULL. Returns the entry, or NULL if the times have gone to
 * the segment. */
static struct due_key *set_times(struct shard *shard, struct located_key at, struct due_key *listed,
                                 struct due_time time) {
    struct due *due = shard->due;
    struct due_partition *state = &due->partitions[at.partition.value];
    const uint32_t segment = hash_tree_segment(at.place);
    const uint32_t saved = saved_form(with_listed(state, segment));
    if (deserves_listing(shard, time, listed != NULL)) {
        listed = listed != NULL ? listed : due_keys_add(&state->lists[segment], at.place, at.key, &due->listed_bytes);
    } else if (listed != NULL) {
        listed->time = (struct due_time){0};
        listed = NULL;
        due_keys_tidy(&state->lists[segment], &due->listed_bytes);
    }
    if (listed != NULL) {
        listed->time = time;
        due_time_bring_forward(&state->lists[segment]->earliest, time);
        due_time_bring_forward(&state->earliest, time);
    } else {
        make_due(due, at.partition, segment, time);
    }
    save_if_changed(shard, at.partition, segment, saved);
    return listed;
}

static void note_size(struct due_key *listed, const struct object *object) {
    const size_t part_bytes = object->collection != NULL ? object->collection->bytes.size : 0;
    listed->value_bytes = (uint32_t)min_u64(object_value_bytes(object) + part_bytes, UINT32_MAX);
}

/* ---- writes ---- */

/* The write may still fail, so only due_changed() changes the expiry of a listed key. */
static void note_write(struct shard *shard, struct located_key at, const struct object *object, struct due_time time) {
    struct due_key *listed = find_listed(shard->due, at);
    const struct due_time old = listed != NULL ? listed->time : (struct due_time){0};
    due_time_bring_forward(&time, (struct due_time){.at_ms = old.at_ms,
                                                    .free_ms = time.free_ms != 0 ? old.free_ms : 0,
                                                    .expiry_ms = old.expiry_ms,
                                                    .prunes = old.prunes});
    listed = set_times(shard, at, listed, time);
    if (listed != NULL) {
        listed->time.expiry_ms = old.expiry_ms;
        note_size(listed, object);
    }
}

static bool is_plain_string(const struct object *object) {
    return object->value_count == 1 && object->values[0].type == VALUE_STRING && object->values[0].expiry.at.ms == 0 &&
           object->collection == NULL && object->context.vector_count < DUE_PRUNABLE_ENTRIES;
}

void due_stored(struct shard *shard, struct partition partition, uint64_t place, struct view key,
                const struct object *object) {
    struct due *due = shard->due;
    if (!due->partitions[partition.value].is_first || is_plain_string(object)) {
        return;
    }
    struct due_time time = time_for(shard, object, counted_ms_at(due, partition, place), DUE_PRUNABLE_ENTRIES);
    time.at_ms = due_sooner_ms(time.at_ms, part_due_ms(shard, object));
    if (due_time_is_set(time)) {
        note_write(shard, (struct located_key){partition, place, key}, object, time);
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
        const struct located_key at = {partition, place, key};
        struct due_key *listed = find_listed(shard->due, at);
        if (listed != NULL) {
            struct due_time time = listed->time;
            time.expiry_ms = change->is.expires_at_ms > counted_ms ? change->is.expires_at_ms : 0;
            (void)set_times(shard, at, listed, time);
        }
    }
}

/* ---- passes ---- */

static bool is_time_to_count(const struct shard *shard, const struct due_partition *state) {
    return is_reached(state->earliest.expiry_ms, shard_wall(shard).ms) && now_ms(shard) >= state->next_count_ms;
}

uint64_t due_overdue_ms(const struct shard *shard, struct partition partition) {
    const struct due_partition *state = &shard->due->partitions[partition.value];
    const uint64_t due_ms = max_u64(state->earliest.at_ms, state->next_purge_ms);
    return state->earliest.at_ms > DUE_UNSEEN && due_ms < now_ms(shard) ? now_ms(shard) - due_ms : 0;
}

bool due_is_due(const struct shard *shard, struct partition partition, bool may_purge) {
    const struct due_partition *state = &shard->due->partitions[partition.value];
    const bool purges = may_purge && now_ms(shard) >= state->next_purge_ms;
    const bool frees = shard->due->free_retry_ms != 0 && now_ms(shard) >= state->next_free_ms;
    return is_reached(state->earliest.at_ms, purges ? now_ms(shard) : DUE_UNSEEN) ||
           (frees && is_reached(state->earliest.free_ms, now_ms(shard))) || is_time_to_count(shard, state);
}

void due_begin_pass(struct shard *shard, enum due_reader reader, struct partition partition) {
    shard->due->passes[reader] = (struct due_pass){.partition = partition};
}

/* A tombstone can be purged before its time, and so share the messages of others. */
static bool is_worth_reading(const struct shard *shard, const struct due_pass *pass, struct due_time time) {
    return (pass->purges && is_reached(time.at_ms, now_ms(shard) + (time.prunes ? DUE_TOMBSTONES_MS : 0))) ||
           (pass->frees && is_reached(time.free_ms, now_ms(shard)));
}

/* Counts the expiries in the list of a segment that the pass does not scan, and marks the keys that it must read. */
static void select_listed(struct shard *shard, struct due_pass *pass, uint32_t segment) {
    struct due_partition *state = &shard->due->partitions[pass->partition.value];
    struct due_keys *list = state->lists[segment];
    if (list == NULL ||
        (!is_reached(list->earliest.expiry_ms, pass->counting_ms) && !is_worth_reading(shard, pass, list->earliest))) {
        return;
    }
    for (struct due_key *listed = NULL; (listed = due_keys_next(list, listed)) != NULL;) {
        const uint64_t expiry_ms = listed->time.expiry_ms;
        if (is_reached(expiry_ms, pass->counting_ms)) {
            const struct key_life life = {.is_key = true, .expires_at_ms = expiry_ms};
            count_expired(state, due_key_name(listed), if_expired(life, state->counted_ms), life);
            listed->time.expiry_ms = 0;
            due_time_bring_forward(&listed->time, (struct due_time){.at_ms = free_ms_after(shard, expiry_ms),
                                                                    .free_ms = free_ms_after(shard, expiry_ms)});
        }
        listed->is_wanted = is_worth_reading(shard, pass, listed->time);
    }
    segment_set_add(&pass->selected, segment);
}

void due_narrow_pass(struct shard *shard, bool may_purge, uint32_t gap_max) {
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    const struct due_partition *state = &shard->due->partitions[pass->partition.value];
    pass->purges = may_purge && now_ms(shard) >= state->next_purge_ms;
    pass->frees = shard->due->free_retry_ms != 0;
    uint64_t until_ms = pass->purges ? now_ms(shard) + DUE_TOMBSTONES_MS : DUE_UNSEEN;
    uint32_t gap_start = 0; /* 0 until a segment is due */
    if (is_time_to_count(shard, state)) {
        pass->counting_ms = shard_wall(shard).ms > state->counted_ms ? shard_wall(shard).ms : state->counted_ms;
    }
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        pass->skips[segment] = !is_reached(state->segments[segment].at_ms, until_ms) &&
                               !is_worth_reading(shard, pass, state->segments[segment]) &&
                               !is_reached(state->segments[segment].expiry_ms, pass->counting_ms);
        if (pass->skips[segment]) {
            continue;
        }
        if (gap_start > 0 && segment - gap_start <= gap_max) {
            memset(&pass->skips[gap_start], 0, (segment - gap_start) * sizeof(*pass->skips));
        }
        gap_start = segment + 1;
    }
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (pass->skips[segment]) {
            select_listed(shard, pass, segment);
        }
    }
}

const struct due_key *due_next_key(struct shard *shard) {
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    const struct due_partition *state = &shard->due->partitions[pass->partition.value];
    for (; pass->next_list < HASH_TREE_SEGMENTS; pass->next_list++) {
        struct due_keys *list =
            segment_set_has(&pass->selected, pass->next_list) ? state->lists[pass->next_list] : NULL;
        for (struct due_key *listed = NULL; (listed = due_keys_next(list, listed)) != NULL;) {
            if (listed->is_wanted) {
                listed->is_wanted = false;
                /* These times hold if the read fails. */
                listed->time.at_ms = max_u64(listed->time.at_ms, now_ms(shard) + DUE_TOMBSTONES_MS);
                listed->time.free_ms = now_ms(shard) + DUE_EXPIRED_MS;
                return listed;
            }
        }
    }
    return NULL;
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
static uint32_t prunable_min_of(const struct due *due, enum due_reader reader, struct located_key at,
                                const struct object *object) {
    const struct due_key *listed = find_listed(due, at);
    bool prunes = reader == DUE_TREES || (listed != NULL && listed->time.prunes) ||
                  due->partitions[at.partition.value].segments[hash_tree_segment(at.place)].prunes;
    return prunes || due_part_may_forget(object) ? 1 : DUE_PRUNABLE_ENTRIES;
}

bool due_should_prune(const struct shard *shard, uint64_t place, struct view key, const struct object *object) {
    const struct located_key at = {shard->due->passes[DUE_REAPER].partition, place, key};
    return has_prunable(shard, object, prunable_min_of(shard->due, DUE_REAPER, at, object));
}

void due_purged(struct shard *shard, struct partition partition, uint64_t place, struct view key, bool had_expired) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    const struct located_key at = {partition, place, key};
    struct due_key *listed = find_listed(shard->due, at);
    uint32_t segment = hash_tree_segment(place);
    state->failed_purges = 0;
    state->next_purge_ms = 0;
    if (listed != NULL) {
        (void)set_times(shard, at, listed, (struct due_time){0});
    } else if (had_expired && state->is_first && state->segments[segment].purging > 0 &&
               --state->segments[segment].purging == 0) {
        save_segments(shard, partition, segment, 1);
    }
}

/* When to read an object again. A pass must not postpone work that it does not do itself. */
static struct due_time time_after_reading(struct shard *shard, enum due_reader reader, struct located_key at,
                                          const struct object *object, const struct due_key *listed) {
    struct due *due = shard->due;
    struct due_pass *pass = &due->passes[reader];
    struct due_time time =
        time_for(shard, object, counted_ms_at(due, at.partition, at.place), prunable_min_of(due, reader, at, object));
    due->read_keys += reader == DUE_REAPER ? 1 : 0;
    pass->has_found_reapable = pass->has_found_reapable || (pass->purges && due_is_reapable(shard, object));
    time.at_ms = due_sooner_ms(time.at_ms, reader == DUE_TREES ? part_due_ms(shard, object) : 0);
    if (!pass->purges && listed != NULL && time.at_ms != 0) {
        time.at_ms = due_sooner_ms(time.at_ms, listed->time.at_ms);
    }
    if (pass->frees && time.free_ms != 0) {
        const bool is_attempt = time.free_ms <= now_ms(shard) + 1;
        time.free_ms = max_u64(time.free_ms, now_ms(shard) + (is_attempt ? due->free_retry_ms : DUE_EXPIRED_MS));
        /* A key that can never be freed is read only once, to report that. */
        time.free_ms = is_attempt && !due_may_free(object) ? 0 : time.free_ms;
    }
    return time;
}

void due_found_key(struct shard *shard, uint64_t place, struct view key, const struct object *object) {
    const struct located_key at = {shard->due->passes[DUE_REAPER].partition, place, key};
    struct due_key *listed = find_listed(shard->due, at);
    if (listed != NULL) {
        struct due_time time = time_after_reading(shard, DUE_REAPER, at, object, listed);
        time.expiry_ms = listed->time.expiry_ms; /* the object lacks what a flush has left in the store */
        (void)set_times(shard, at, listed, time);
    }
}

/* The segment is scanned again only if one of its expired keys is still stored after a while. */
static void expect_purge(struct shard *shard, struct partition partition, uint32_t segment) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    if (state->segments[segment].purging++ == 0) {
        save_segments(shard, partition, segment, 1);
    }
    state->retry_ms = due_sooner_ms(state->retry_ms, now_ms(shard) + DUE_EXPIRED_MS);
    shard->due->retry_ms = due_sooner_ms(shard->due->retry_ms, state->retry_ms);
}

void due_found(struct shard *shard, enum due_reader reader, uint64_t place, struct view key,
               const struct object *object) {
    struct due_pass *pass = &shard->due->passes[reader];
    struct due_partition *state = &shard->due->partitions[pass->partition.value];
    const struct located_key at = {pass->partition, place, key};
    if (!state->is_first) {
        return;
    }
    if (pass->counting_ms != 0) {
        struct key_life life = object_life(object);
        count_expired(state, key, if_expired(life, state->counted_ms), if_expired(life, pass->counting_ms));
    }
    pass->cursor = place + 1;
    struct due_key *listed = find_listed(shard->due, at);
    struct due_time time = time_after_reading(shard, reader, at, object, listed);
    if (listed == NULL && pass->purges && object_is_key(object) && due_is_reapable(shard, object)) {
        expect_purge(shard, at.partition, hash_tree_segment(place));
        time.at_ms = time.prunes ? time.at_ms : 0;
        due_time_bring_forward(&pass->found[hash_tree_segment(place)], time);
    } else if (listed != NULL || due_time_is_set(time)) {
        listed = set_times(shard, at, listed, time);
    }
    if (listed != NULL) {
        note_size(listed, object);
    }
}

void due_found_part(struct shard *shard, uint64_t place, struct view key, const struct object *object) {
    const struct located_key at = {shard->due->passes[DUE_REAPER].partition, place, key};
    if (shard->due->partitions[at.partition.value].is_first) {
        struct due_key *listed = find_listed(shard->due, at);
        struct due_time time = listed != NULL ? listed->time : (struct due_time){0};
        time.at_ms = due_sooner_ms(time.at_ms, part_due_ms(shard, object));
        (void)set_times(shard, at, listed, time);
    }
}

void due_advance_pass(struct shard *shard, uint64_t place, size_t bytes) {
    shard->due->passes[DUE_REAPER].cursor = place;
    shard->due->passes[DUE_REAPER].bytes += bytes;
}

/* Returns whether the segment must be saved. A pass that purges nothing must not postpone a purge. */
static bool take_found(struct due *due, const struct due_pass *pass, uint32_t segment) {
    struct due_partition *state = &due->partitions[pass->partition.value];
    if (pass->skips[segment] && !segment_set_has(&pass->selected, segment)) {
        return false;
    }
    const uint32_t saved = saved_form(with_listed(state, segment));
    if (!pass->skips[segment]) {
        struct due_time *time = &state->segments[segment];
        struct due_time found = pass->found[segment];
        if (!pass->purges && time->at_ms > DUE_UNSEEN) {
            found.at_ms = due_sooner_ms(found.at_ms, time->at_ms);
        }
        found.purging = time->purging;
        *time = found;
    }
    due_keys_tidy(&state->lists[segment], &due->listed_bytes);
    return saved != saved_form(with_listed(state, segment));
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
            now_ms(shard) + due_sooner_ms(COUNT_PAUSE_MS + pass->bytes / COUNT_BYTES_PER_PAUSE_MS, DUE_EXPIRED_MS);
        if (state->counted_ms > shard->due->counted_ms_max) {
            shard->due->counted_ms_max = state->counted_ms;
        }
        pass->counting_ms = 0;
    }
    if (pass->has_found_reapable) {
        const uint64_t pause_ms = (uint64_t)state->failed_purges++ * PURGE_PAUSE_STEP_MS;
        state->next_purge_ms = now_ms(shard) + min_u64(pause_ms, PURGE_PAUSE_MS_MAX);
    }
    state->next_free_ms = pass->frees ? now_ms(shard) + FREE_PAUSE_MS : state->next_free_ms;
    state->earliest = (struct due_time){0};
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (take_found(shard->due, pass, segment)) {
            unsaved++;
        } else if (unsaved > 0) {
            save_segments(shard, pass->partition, segment - unsaved, unsaved);
            unsaved = 0;
        }
        due_time_bring_forward(&state->earliest, with_listed(state, segment));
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
        oldest_ms = due_sooner_ms(oldest_ms, shard->due->partitions[index].earliest.oldest_ms);
    }
    return oldest_ms == 0 || oldest_ms > wall_ms ? 0 : wall_ms - oldest_ms;
}

void due_figures(const struct shard *shard, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_tombstone_partitions"), due_partitions(shard));
    figure_most(list, VIEW("gramme_tombstones_oldest_ms"), due_oldest_ms(shard));
    figure_count(list, VIEW("gramme_purge_keys_read"), shard->due->read_keys);
    figure_level(list, VIEW("gramme_purge_index_bytes"), shard->due->listed_bytes);
}
