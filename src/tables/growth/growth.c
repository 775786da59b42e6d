#include "tables/growth/growth.h"

#include "base/numbers.h"
#include "items/text.h"
#include "ring/regional_key.h"
#include "tables/recovery/history.h"
#include "tables/jobs.h"
#include "tables/growth/pivot.h"
#include "tables/recovery/rebuild.h"
#include "tables/space.h"

enum { SAMPLED_ROWS = 4, SAMPLED_BYTES = 4096 };
/* A large or busy bucket splits until each shard of the region could lead a few such ranges. A huge one always does. */
enum { LARGE_BYTES = 8 * 1024 * 1024, HUGE_BYTES = 1024 * 1024 * 1024, LARGE_PER_SHARD = 8 };
/* A bucket that is costly to copy may stay twice as wide, or every join would make the table copy half of its items. */
enum { COSTLY_BYTES = 64 * 1024 * 1024, COSTLY_PER_SHARD = 4 };
enum { BUSY_RUNS = 500 * SWEEP_MS / 1000, BUSY_SWEEPS = 4, BUSY_PER_SHARD = 16 };
/* A node that leads too much of an index, as after a join, splits narrower ranges too, and so gives some away. */
enum { OVERLOADED_PERCENT = 115, OVERLOADED_FACTOR = 4 };

/* ---- sizes ---- */

struct measurement {
    const struct table *table;
    const struct table_index *index;
    const struct submission *reads;
    struct bucket_size **sizes; /* for each read */
};

static uint32_t percent_before(struct view name, uint64_t first, uint64_t end) {
    if (name.size > 0 && name.data[0] != ROW_ITEM) {
        return name.data[0] > ROW_ITEM ? 100 : 0;
    }
    const uint64_t hash = row_hash(name);
    return hash > first && hash < end ? (uint32_t)(100 * (hash - first) / (end - first)) : 0;
}

static uint32_t copied_percent(const struct table *table, struct bucket_range range, struct bucket_state state) {
    if (state.split.id != 0) {
        return percent_before(state.copied_until, state.split.pivot, range.end);
    }
    if (table->origin.stage == SNAPSHOT_REWINDING && state.built_until.size > 0) {
        const uint64_t done_us = row_number(state.built_until, 1) - table->origin.time_us;
        const uint64_t all_us = table->created_ms * US_PER_MS - table->origin.time_us;
        return done_us < all_us ? (uint32_t)(100 * done_us / all_us) : 99;
    }
    return state.built_version >= table->rebuilt_in ? 100 : percent_before(state.built_until, range.first, range.end);
}

/* A local index stores whole items, but has the size of its projection. */
static void take_bytes(const struct measurement *measurement, struct row_page sample, const struct bucket_state *state,
                       struct bucket_size *size, struct arena *scratch) {
    const struct table_index *index = measurement->index;
    uint64_t stored = 0;
    uint64_t projected = 0;
    for (uint32_t i = 0; i < sample.count; i++) {
        const struct attribute item = item_of_row(sample.rows[i].value);
        stored += attribute_item_size(item);
        projected += attribute_item_size(item_in_index(measurement->table, index, item, scratch));
    }
    const uint64_t estimate = projected * sample.total / max_u64(sample.count, 1);
    size->is_counted = tally_has_total(&state->tally);
    if (!size->is_counted || (index->kind == INDEX_LOCAL && index->projection == PROJECTS_KEYS)) {
        size->bytes = estimate;
    } else if (index->kind != INDEX_LOCAL) {
        size->bytes = state->tally.total.bytes[TALLY_ITEMS];
    } else if (index->id <= LOCAL_INDEXES_MAX && stored > 0) {
        size->bytes = (uint64_t)((double)state->tally.total.bytes[index->id] * (double)projected / (double)stored);
    }
}

static void take_sample(void *self, const struct submission *read, const struct result *result, struct arena *scratch) {
    const struct measurement *measurement = self;
    struct bucket_size *size = measurement->sizes[read - measurement->reads];
    struct row_page pages[3];
    if (!rows_decode(result->object, scratch, pages, 3)) {
        return;
    }
    const struct bucket_state state = bucket_state_decode(row_page_value(pages[2]));
    const bool is_primary = measurement->index->kind == INDEX_PRIMARY;
    const bool needs_digest = is_primary && table_needs_digests(measurement->table);
    const bool may_copy = is_primary || state.split.id != 0;
    size->copied_percent = may_copy ? copied_percent(measurement->table, size->range, state) : 100;
    size->items = pages[0].total;
    size->history_bytes = is_primary ? state.history.bytes : 0;
    size->log_bytes = tally_log_bytes(&state);
    size->needs_count =
        (size->items > 0 || state.next_record > 0 || needs_digest) && tally_needs_count(&state.tally, needs_digest);
    size->has_several_hashes =
        pages[0].count > 0 && pages[1].count > 0 && row_hash(pages[0].rows[0].name) < row_hash(pages[1].rows[0].name);
    take_bytes(measurement, pages[0], &state, size, scratch);
}

struct bucket_size *buckets_measure(struct task *task, const struct table *table, const struct table_index *index,
                                    const uint32_t *runs) {
    const uint32_t bucket_count = directory_count(table, index);
    struct bucket_size *sizes = ARENA_ARRAY(task->arena, struct bucket_size, bucket_count);
    struct submission *reads = ARENA_ARRAY(task->arena, struct submission, bucket_count);
    struct measurement measurement = {table, index, reads,
                                      ARENA_ARRAY(task->arena, struct bucket_size *, bucket_count)};
    const struct view first = row_prefix_of_hash(index, 0, task->arena);
    size_t count = 0;
    for (uint32_t bucket = 0; bucket < bucket_count; bucket++) {
        struct bucket_size *size = &sizes[bucket];
        *size = (struct bucket_size){.key = bucket_key(table, index, bucket, task->arena)};
        if (runs != NULL && runs[load_slot(size->key)] <= BUSY_RUNS &&
            !sweep_covers(task->scheduler->core, size->key)) {
            continue;
        }
        size->range = directory_range(table, index, bucket);
        const struct view end = row_prefix_of_hash(index, size->range.end, task->arena);
        const struct row_range ranges[] = {
            {.first = first, .end = end, .count_max = SAMPLED_ROWS, .bytes_max = SAMPLED_BYTES},
            {.first = first, .end = end, .is_backwards = true, .count_max = 1, .bytes_max = 1},
            row_named(STATE_ROW)};
        measurement.sizes[count] = size;
        reads[count++].operation = rows_read_operation(size->key, rows_query(ranges, 3, task->arena), false);
    }
    task_visit_reads(task, reads, count, &(struct read_visitor){&measurement, take_sample});
    return sizes;
}

/* ---- when ---- */

static bool may_split(const struct table *table) {
    const struct attribute tag = attribute_get(table->tags, BUCKETS_TAG);
    return table->grows && (!attribute_exists(tag) || view_equal(tag.bytes, VIEW("auto")));
}

struct view table_layout(const struct table *table, struct arena *arena) {
    return may_split(table) ? VIEW("auto") : text_of_integer(arena, table_buckets(table));
}

bool table_set_layout(struct table *table, struct view layout) {
    const bool grows = view_equal(layout, VIEW("auto"));
    uint64_t count = 1;
    if (!grows && (!view_to_uint64(layout, &count) || count < 1 || count > BUCKETS_MAX)) {
        return false;
    }
    table->grows = grows;
    table->bucket_count = (uint32_t)count;
    return true;
}

void growth_inherit_stop(struct table *table, const struct table *source, struct arena *arena) {
    if (source->grows && !may_split(source)) {
        table->tags = attribute_map_with(table->tags, BUCKETS_TAG, attribute_get(source->tags, BUCKETS_TAG), arena);
    }
}

bool growth_has_new_rules(const struct table *old, const struct table *new) {
    return may_split(new) && (!may_split(old) || !attribute_equal(attribute_get(old->tags, SPLIT_BYTES_TAG),
                                                                  attribute_get(new->tags, SPLIT_BYTES_TAG)));
}

static uint64_t width_of(struct bucket_range range) {
    return range.end - range.first;
}

static uint16_t usual_leader(const struct ring *ring, struct view key) {
    return ring_preference(ring, ring_partition_of_key(ring, key))[0].value;
}

/* For each member. */
static uint64_t *hashes_led(const struct ring *ring, const struct table *table, const struct table_index *index,
                            struct arena *arena) {
    const size_t members = ring_member_count(ring);
    uint64_t *led = memset(ARENA_ARRAY(arena, uint64_t, members), 0, members * sizeof(*led));
    for (uint32_t bucket = 0; bucket < directory_count(table, index); bucket++) {
        led[usual_leader(ring, bucket_key(table, index, bucket, arena))] +=
            width_of(directory_range(table, index, bucket));
    }
    return led;
}

/* The share of the key's leader is its share of the partitions, which follows its weight. */
static uint64_t percent_of_share(const struct ring *ring, const uint64_t *led, struct view key) {
    const struct member_index leader = {usual_leader(ring, key)};
    return 100 * led[leader.value] * ring_partition_count(ring) / (HASHES * ring_first_owned_count(ring, leader));
}

static uint64_t shards_of_region(const struct shard *core) {
    return ring_preference_length(core_cluster(core).ring) * core_facts(core).shard_count;
}

static uint64_t weight_of(const struct bucket_size *size) {
    return size->bytes + size->log_bytes;
}

static uint64_t hash_of_bucket(const struct bucket_size *size) {
    return hash64(size->key, size->range.end);
}

/* The bucket's own slot, or else the oldest one. */
static size_t pivot_slot(const struct tables *tables, const struct bucket_size *size) {
    const uint64_t hash = hash_of_bucket(size);
    size_t oldest = 0;
    for (size_t slot = 0; slot < KNOWN_PIVOT_SLOTS; slot++) {
        if (tables->pivots[slot].bucket_hash == hash) {
            return slot;
        }
        oldest = tables->pivots[slot].until.ns < tables->pivots[oldest].until.ns ? slot : oldest;
    }
    return oldest;
}

/* A search reads much of the bucket, so its result is kept. Returns NULL if there is no result, if it has expired, or
 * if the bucket's size has changed much. */
static const struct known_pivot *find_known_pivot(const struct tables *tables, const struct bucket_size *size) {
    enum { CHANGE_DIVISOR = 8 };
    const struct known_pivot *known = &tables->pivots[pivot_slot(tables, size)];
    const uint64_t change = max_u64(known->bytes, weight_of(size)) - min_u64(known->bytes, weight_of(size));
    const bool is_valid = known->bucket_hash == hash_of_bucket(size) && change <= known->bytes / CHANGE_DIVISOR &&
                          core_moment(tables->scheduler.core).now.ns < known->until.ns;
    return is_valid ? known : NULL;
}

/* An estimate can be far too high, so a bucket waits until it is counted. */
static bool may_split_by_size(const struct tables *tables, const struct bucket_size *size) {
    const struct known_pivot *known = find_known_pivot(tables, size);
    return (size->has_several_hashes || size->log_bytes > 0) && (known == NULL || known->pivot != 0) &&
           size->is_counted;
}

/* The percentages are those of the bucket's leader, and of the node that leads most. */
static struct split_candidate need_of(const struct tables *tables, const struct table *table,
                                      const struct bucket_size *size, uint32_t runs, uint64_t percent,
                                      uint64_t percent_max) {
    const uint64_t factor = percent > OVERLOADED_PERCENT ? OVERLOADED_FACTOR : 1;
    const uint64_t per_shard = HASHES / (width_of(size->range) * shards_of_region(tables->scheduler.core) * factor);
    const bool is_busy = per_shard < BUSY_PER_SHARD && runs > BUSY_RUNS && size->has_several_hashes;
    const bool is_wide = per_shard < (size->bytes > COSTLY_BYTES ? COSTLY_PER_SHARD : LARGE_PER_SHARD);
    const uint64_t bytes = may_split_by_size(tables, size) ? weight_of(size) : 0;
    uint64_t tagged;
    const bool is_tagged = view_to_uint64(attribute_get(table->tags, SPLIT_BYTES_TAG).bytes, &tagged);
    struct split_candidate candidate = {.range = size->range, .is_busy = is_busy};
    if (is_busy || bytes > (is_tagged ? tagged : HUGE_BYTES)) {
        candidate.need = SPLIT_URGENT;
    } else if (!is_tagged && is_wide && bytes > LARGE_BYTES) {
        candidate.need = percent < percent_max && percent_max > OVERLOADED_PERCENT ? SPLIT_DEFERRED : SPLIT_USEFUL;
    }
    return candidate;
}

void growth_count_read(struct tables *tables, struct view key) {
    if (++tables->notes.runs[load_slot(key)] > BUSY_RUNS) {
        sweep_note_change(&tables->schedule, key);
    }
}

void growth_ignore_bursts(struct program_notes *notes) {
    for (size_t slot = 0; slot < LOAD_SLOTS; slot++) {
        uint8_t *sweeps = &notes->busy_sweeps[slot];
        if (notes->runs[slot] <= BUSY_RUNS) {
            *sweeps = 0;
        } else if (*sweeps + 1 < BUSY_SWEEPS) {
            ++*sweeps;
            notes->runs[slot] = 0;
        }
    }
}

void growth_consider(const struct tables *tables, struct task *task, const struct table *table, uint32_t index,
                     const struct bucket_size *sizes, const uint32_t *runs, struct split_candidate *best) {
    const uint32_t count = directory_count(table, &table->indexes[index]);
    if (count == BUCKETS_MAX || !may_split(table)) {
        return;
    }
    const struct shard *core = task->scheduler->core;
    const struct ring *ring = core_cluster(core).ring;
    const uint64_t *led = hashes_led(ring, table, &table->indexes[index], task->arena);
    uint64_t percent_max = 0;
    for (const struct bucket_size *size = sizes; size < sizes + count; size++) {
        const uint64_t percent = percent_of_share(ring, led, size->key);
        percent_max = percent > percent_max ? percent : percent_max;
    }
    for (const struct bucket_size *size = sizes; size < sizes + count; size++) {
        if (width_of(size->range) == 0) {
            continue; /* another shard measures it */
        }
        const uint64_t percent = percent_of_share(ring, led, size->key);
        const struct split_candidate one =
            need_of(tables, table, size, runs[load_slot(size->key)], percent, percent_max);
        const bool is_wider = width_of(one.range) > width_of(best->range);
        if (one.need != SPLIT_UNNEEDED && (one.need > best->need || (one.need == best->need && is_wider))) {
            *best = one;
            best->index = index;
        }
    }
}

/* ---- where ---- */

/* A split waits for all replicas of its child, and the table's other splits wait for that one. */
static bool has_bad_replica(const struct shard *core, const struct table *table, struct view key) {
    const struct ring *ring = core_cluster(core).ring;
    struct member_index replicas[ALL_REPLICAS_MAX];
    const uint32_t count = ring_key_replicas(ring, key, replicas);
    bool has_bad = space_room_of_key(core, key) == 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct member_view replica = core_member(core, replicas[i]);
        has_bad |= ring_is_awaited(ring, replicas[i]) && (!replica.is_reachable || replica.is_impaired) &&
                   !table_can_do_without(core, table, replicas[i]);
    }
    return has_bad;
}

/* The id decides the child's slot. Of some random ones, this takes the one whose node leads least for its share. */
static struct split place_child(struct task *task, const struct table *table) {
    enum { DRAWS_PER_MEMBER = 4, BAD_REPLICA_PERCENT = 1000000 };
    const struct table_index *index = &table->indexes[table->plan_index];
    const struct ring *ring = core_cluster(task->scheduler->core).ring;
    const uint32_t pivot = table->plan.pivot;
    uint64_t *led = hashes_led(ring, table, index, task->arena);
    led[usual_leader(ring, split_parent_key(table, task->arena))] -= directory_find(table, index, pivot).end - pivot;
    struct split best = {0};
    uint64_t lowest = UINT64_MAX;
    for (size_t draw = 0; draw < DRAWS_PER_MEMBER * ring_member_count(ring); draw++) {
        const struct split split = {BUCKETS_MAX + (core_random(task->scheduler->core) >> 2), pivot};
        const struct view key = child_key(table, index, split, task->arena);
        const bool is_bad = has_bad_replica(task->scheduler->core, table, key) ||
                            table_predates_loss_of(task->scheduler->core, table, key);
        const uint64_t percent = percent_of_share(ring, led, key) + (is_bad ? BAD_REPLICA_PERCENT : 0);
        if (percent < lowest) {
            best = split;
            lowest = percent;
        }
    }
    return best;
}

static bool store_change(struct tables *tables, struct task *task, const struct table *old, const struct table *new) {
    const struct view before = table_encode(old, task->arena);
    const struct view after = table_encode(new, task->arena);
    return catalogue_swap(&tables->catalogue, task, old->name, before, after).outcome == OUTCOME_DONE;
}

/* A deferred split still gets a turn now and then, because the busiest node may have no bucket that can split. */
bool growth_may_plan(const struct tables *tables, struct task *task, const struct table *table,
                     const struct split_candidate *candidate) {
    enum { SWEEPS_PER_TURN = 4 }; /* for all shards together */
    struct shard *core = task->scheduler->core;
    return table->plan.id == 0 && !table_is_changing(table) && task_moment(task).now.ns >= tables->next_split.ns &&
           (candidate->need != SPLIT_DEFERRED || core_random(core) % (SWEEPS_PER_TURN * shards_of_region(core)) == 0);
}

/* Returns 0 if the bucket has no pivot, or cannot be read. */
static uint32_t pivot_of(struct tables *tables, struct task *task, const struct table *table,
                         const struct split_candidate *candidate) {
    enum { KNOWN_MS = 6 * 60 * 60 * 1000 };
    const struct bucket_size *size =
        &buckets_measure(task, table, &table->indexes[candidate->index], NULL)[candidate->range.bucket];
    const struct known_pivot *known = find_known_pivot(tables, size);
    uint32_t pivot = known != NULL ? known->pivot : 0;
    if (pivot == 0 && pivot_find(task, table, size, candidate->is_busy, &pivot)) {
        tables->pivots[pivot_slot(tables, size)] = (struct known_pivot){
            hash_of_bucket(size), weight_of(size), instant_after_ms(task_moment(task).now, KNOWN_MS), pivot};
    }
    return pivot;
}

static bool is_still_candidate(const struct table *table, uint64_t version, const struct split_candidate *candidate) {
    if (table == NULL || table->version != version || table->plan.id != 0 || table_is_changing(table) ||
        table->snapshot_count > 0 || !may_split(table) || candidate->index >= table->index_count) {
        return false;
    }
    const struct table_index *index = &table->indexes[candidate->index];
    const struct bucket_range range = directory_find(table, index, candidate->range.first);
    return index->kind != INDEX_LOCAL && directory_count(table, index) < BUCKETS_MAX &&
           range.bucket == candidate->range.bucket && range.end == candidate->range.end;
}

void growth_plan(struct tables *tables, struct task *task, struct view name, uint64_t version,
                 const struct split_candidate *candidate) {
    struct table *table = NULL;
    (void)catalogue_read(&tables->catalogue, task, name, &table);
    const uint32_t pivot = is_still_candidate(table, version, candidate) ? pivot_of(tables, task, table, candidate) : 0;
    if (pivot == 0) {
        return;
    }
    task_renew(task);
    struct table planned = *table;
    planned.plan.pivot = pivot;
    planned.plan_index = candidate->index;
    planned.plan = place_child(task, &planned);
    if (space_admit(tables, task, &planned, table).size == 0 && store_change(tables, task, table, &planned)) {
        tables_start_change(tables, table->name);
    }
}

/* Any change cancels the plan, and a sweep then makes a new one. */
static bool cancel_plan(struct tables *tables, struct task *task, const struct table *table) {
    struct table changed = *table;
    changed.version++;
    task_renew(task);
    return store_change(tables, task, table, &changed);
}

/* If the split was larger than its estimate, the space that it frees would admit it again at once. */
bool growth_yield(struct tables *tables, struct task *task, const struct table *table) {
    enum { REST_MS = 60 * 1000 };
    tables->next_split = instant_after_ms(task_moment(task).now, REST_MS);
    return cancel_plan(tables, task, table);
}

bool growth_cancel_if_misplaced(struct tables *tables, struct task *task, const struct table *table) {
    const struct table_index *index = &table->indexes[table->plan_index];
    return has_bad_replica(task->scheduler->core, table, child_key(table, index, table->plan, task->arena)) &&
           !has_bad_replica(task->scheduler->core, table,
                            child_key(table, index, place_child(task, table), task->arena)) &&
           cancel_plan(tables, task, table);
}
