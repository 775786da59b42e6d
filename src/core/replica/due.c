#include "replica/due.h"

#include "links/lane.h"
#include "replica/collection_parts.h"
#include "ring/page.h"
#include "shared/shard_state.h"

enum {
    RUN_TAGS = 1 << 16,
    DUE_UNSEEN = 1, /* at once: the partition has not been looked through since the start, or since it changed unseen */
};

static bool is_first_owner(const struct shard *shard, uint32_t index) {
    struct partition partition = {(uint16_t)index};
    return shard_of_partition(shard, partition) == shard->options.shard_index &&
           member_index_equal(ring_preference(shard->ring, partition)[0], shard->self);
}

void due_init(struct shard *shard) {
    struct due *due = shard->due;
    uint32_t partitions = ring_partition_count(shard->ring);
    due->partitions = ARENA_ARRAY(&shard->permanent, struct due_partition, partitions);
    memset(due->partitions, 0, sizeof(*due->partitions) * partitions);
    due->runs = ARENA_ARRAY(&shard->permanent, uint64_t, RUN_TAGS / 64);
    due_runs_changed(shard);
}

static uint64_t sooner_ms(uint64_t a, uint64_t b) {
    return a == 0 || (b != 0 && b < a) ? b : a;
}

/* 0: of a member that was not met yet; nothing is looked for before all are in reach. */
static void add_run(struct due *due, uint64_t run) {
    uint16_t tag = lanes_run_tag(run);
    due->runs[tag / 64] |= run == 0 ? 0 : UINT64_C(1) << (tag % 64);
}

void due_runs_changed(struct shard *shard) {
    struct due *due = shard->due;
    memset(due->runs, 0, RUN_TAGS / 8);
    add_run(due, shard->options.run);
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        bool is_present = ring_is_present(shard->ring, (struct member_index){index});
        add_run(due, is_present ? shard->peers[index].run : 0); /* who has left issues nothing any more */
    }
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        due_look_again(shard, (struct partition){(uint16_t)index});
    }
}

/* The next entry, from that place on, that is to be pruned; the count of entries when there is none. */
uint32_t due_next_prunable(const struct shard *shard, const struct object *object, uint32_t from) {
    uint32_t place = from;
    while (place < object->context.vector_count &&
           !(actor_has_ended(shard->due->runs, object->context.vector[place].actor) &&
             object_may_prune(object, object->context.vector[place]))) {
        place++;
    }
    return place;
}

/* When all that the object holds is deleted or surely expired; 0: never, by itself. Of a collection whose last elements
 * were removed one beside the other nothing may be left, not even a tombstone. */
static uint64_t reapable_ms(const struct object *object) {
    uint64_t at_ms = object_is_absent(object) ? 0 : 1;
    struct value collection;
    if (object_collection_value(object, &collection)) {
        bool expires = collection.expiry.at.ms != 0 && (object->collection->flags & PART_OUTLIVES_TTL) == 0;
        at_ms = expires ? collection.expiry.at.ms + DUE_MARGIN_MS : 0;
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

/* When a partition with that object in it is to be looked through next, monotonic; 0: never for its sake. */
static uint64_t due_ms_for(struct shard *shard, struct view key, const struct object *object) {
    if ((due_needs_conversion(object) || page_is(key)) && collections_use_trees(shard)) {
        return now_ms(shard) + DUE_TOMBSTONES_MS;
    }
    uint64_t at_ms = reapable_ms(object);
    uint64_t wall_ms = shard_wall(shard).ms;
    uint64_t wait_ms = at_ms > wall_ms ? at_ms - wall_ms : 0;
    if (at_ms == 1) {
        return now_ms(shard) + DUE_TOMBSTONES_MS;
    }
    if (due_next_prunable(shard, object, 0) < object->context.vector_count) {
        return now_ms(shard) + shard->options.prune_pause_ms;
    }
    return at_ms == 0 ? 0 : now_ms(shard) + (wait_ms > DUE_EXPIRED_MS ? wait_ms : DUE_EXPIRED_MS);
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

bool due_is_reapable(const struct shard *shard, const struct object *object) {
    uint64_t at_ms = reapable_ms(object);
    return at_ms != 0 && at_ms <= shard_wall(shard).ms && clock_is_beyond(shard, object);
}

static void bring_forward(struct due_time *time, struct due_time other) {
    time->at_ms = sooner_ms(time->at_ms, other.at_ms);
    time->oldest_ms = sooner_ms(time->oldest_ms, other.oldest_ms);
}

static uint32_t segment_of(const struct shard *shard, struct view key) {
    return hash_tree_segment(hash64(key, shard->options.place_seed));
}

static struct due_time *segments_of(struct shard *shard, struct partition partition) {
    struct due_partition *state = &shard->due->partitions[partition.value];
    if (state->segments == NULL) {
        state->segments = ARENA_ARRAY(&shard->permanent, struct due_time, HASH_TREE_SEGMENTS);
        memset(state->segments, 0, sizeof(*state->segments) * HASH_TREE_SEGMENTS);
    }
    return state->segments;
}

/* A pass may have read the segment already, and must not forget this when it ends. */
static void make_due(struct shard *shard, struct partition partition, uint32_t segment, struct due_time time) {
    struct due *due = shard->due;
    bring_forward(&due->partitions[partition.value].earliest, time);
    bring_forward(&segments_of(shard, partition)[segment], time);
    for (uint32_t reader = 0; reader < DUE_READERS; reader++) {
        if (partition.value == due->passes[reader].partition.value) {
            bring_forward(&due->passes[reader].found[segment], time);
        }
    }
}

void due_stored(struct shard *shard, struct partition partition, struct view key, const struct object *object) {
    uint64_t due_ms = is_first_owner(shard, partition.value)
                          ? sooner_ms(due_ms_for(shard, key, object), part_due_ms(shard, object))
                          : 0;
    if (due_ms != 0) {
        make_due(shard, partition, segment_of(shard, key), (struct due_time){due_ms, tombstone_ms(object)});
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

void due_look_again(struct shard *shard, struct partition partition) {
    if (!is_first_owner(shard, partition.value)) {
        shard->due->partitions[partition.value].earliest = (struct due_time){0};
        return;
    }
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        make_due(shard, partition, segment, (struct due_time){.at_ms = DUE_UNSEEN});
    }
}

/* ---- the pass over a partition ---- */

uint64_t due_until_ms(const struct shard *shard, bool may_reap) {
    return may_reap ? now_ms(shard) : DUE_UNSEEN;
}

void due_begin_pass(struct shard *shard, enum due_reader reader, struct partition partition) {
    shard->due->passes[reader] = (struct due_pass){.partition = partition};
}

void due_narrow_pass(struct shard *shard, uint64_t until_ms, uint32_t gap_max) {
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    const struct due_time *segments = segments_of(shard, pass->partition);
    uint32_t gap_start = 0; /* 0 until a segment is due */
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        pass->skips[segment] = segments[segment].at_ms == 0 || segments[segment].at_ms > until_ms + DUE_TOMBSTONES_MS;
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

static void note_found(struct shard *shard, enum due_reader reader, struct view key, struct due_time time) {
    if (time.at_ms != 0) {
        bring_forward(&shard->due->passes[reader].found[segment_of(shard, key)], time);
    }
}

void due_found(struct shard *shard, enum due_reader reader, struct view key, const struct object *object) {
    uint64_t at_ms = sooner_ms(due_ms_for(shard, key, object), reader == DUE_TREES ? part_due_ms(shard, object) : 0);
    note_found(shard, reader, key, (struct due_time){at_ms, tombstone_ms(object)});
}

void due_found_part(struct shard *shard, struct view key, const struct object *object) {
    note_found(shard, DUE_REAPER, key, (struct due_time){.at_ms = part_due_ms(shard, object)});
}

void due_end_pass(struct shard *shard, enum due_reader reader) {
    const struct due_pass *pass = &shard->due->passes[reader];
    struct due_time *earliest = &shard->due->partitions[pass->partition.value].earliest;
    *earliest = (struct due_time){0};
    if (!is_first_owner(shard, pass->partition.value)) {
        return;
    }
    struct due_time *segments = segments_of(shard, pass->partition);
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        segments[segment] = pass->skips[segment] ? segments[segment] : pass->found[segment];
        bring_forward(earliest, segments[segment]);
    }
}

/* ---- for those who look ---- */

uint32_t due_partitions(const struct shard *shard) {
    uint32_t count = 0;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        count += shard->due->partitions[index].earliest.at_ms != 0 ? 1 : 0;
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
