/* Runs the steps of a split (split.h), as a part of the table's change job. */
#include "tables/jobs.h"

#include "ring/regional_key.h"
#include "tables/growth/growth.h"
#include "tables/space.h"
#include "tables/growth/split.h"
#include "version/object_codec.h"

static const struct result done = {.outcome = OUTCOME_DONE};
static const struct result outdated = {.outcome = OUTCOME_UNCHANGED};
static const struct result postponed = {.outcome = OUTCOME_BUSY};

/* Repeats the step until its work is done. Returns OUTCOME_UNCHANGED if it is outdated, or if `steps_max` were too few.
 */
static struct result run_steps(struct task *task, struct split_step step, uint32_t steps_max) {
    struct arena *lasting = task->arena;
    struct arena of_step = {0};
    enum outcome outcome = OUTCOME_UNCHANGED;
    for (uint32_t i = 0; i < steps_max && outcome == OUTCOME_UNCHANGED; i++) {
        task->arena = &of_step;
        arena_reset(task->arena);
        struct submission submission = {.operation = split_operation(&step, task->arena)};
        task_renew(task);
        if (step.command == SPLIT_COPY && !space_take(task, step.child_key, SPLIT_STEP_BYTES)) {
            outcome = OUTCOME_BUSY;
            break;
        }
        task_submit(task, &submission, 1);
        const struct view reply = submission.result.object;
        if (submission.result.outcome != OUTCOME_DONE) {
            outcome = OUTCOME_BUSY;
        } else if (program_status(reply) != BUCKET_DONE) {
            break;
        } else if (reply.size == 1) {
            outcome = OUTCOME_DONE;
        }
    }
    task->arena = lasting;
    arena_release(&of_step);
    return (struct result){.outcome = outcome};
}

static struct result read_state(struct task *task, struct view key, struct bucket_state *ret_state) {
    const struct row_range range = row_named(STATE_ROW);
    struct submission read = {.operation = rows_read_operation(key, rows_query(&range, 1, task->arena), true)};
    struct row_page page = {0};
    task_renew(task);
    task_submit(task, &read, 1);
    const struct result result = rows_take_result(&read.result, task->arena, &page, 1);
    *ret_state = bucket_state_decode(result.outcome == OUTCOME_DONE ? row_page_value(page) : VIEW(""));
    return result;
}

/* An exhausted disk refuses what the other replicas have stored, so its member answers but never becomes equal. */
static bool can_catch_up(const struct shard *core, struct member_index member) {
    const struct member_view replica = core_member(core, member);
    return replica.is_reachable && !replica.is_disk_exhausted;
}

bool table_can_do_without(const struct shard *core, const struct table *table, struct member_index member) {
    if (table == NULL || !table_is_global(table)) {
        return false;
    }
    const struct ring *ring = core_cluster(core).ring;
    const struct view region = view_of_string(ring_region_name(ring, ring_region_of(ring, member)));
    const struct table_replica *replica = replica_set_find(&table->replicas, region);
    return replica != NULL && replica != table_own_replica(table) && replica->phase == REPLICA_ACTIVE &&
           !region_is_reachable(core, region);
}

static bool replicas_are_equal(struct task *task, const struct table *table, struct view key,
                               enum awaited_replicas awaited) {
    const struct ring *ring = core_cluster(task->scheduler->core).ring;
    struct member_index members[ALL_REPLICAS_MAX];
    const uint32_t member_count = ring_key_replicas(ring, key, members);
    struct submission *copies = ARENA_ARRAY(task->arena, struct submission, member_count);
    size_t count = 0;
    for (uint32_t i = 0; i < member_count; i++) {
        if (ring_is_awaited(ring, members[i]) && !table_can_do_without(task->scheduler->core, table, members[i]) &&
            (awaited == AWAIT_ALL || can_catch_up(task->scheduler->core, members[i]))) {
            copies[count++].operation =
                (struct operation){.kind = OPERATION_INSPECT, .key = key, .target = ring_member(ring, members[i])->id};
        }
    }
    task_submit(task, copies, count);
    for (size_t i = 0; i < count; i++) {
        if (copies[i].result.outcome != OUTCOME_DONE ||
            !view_equal(object_bytes_shared(copies[i].result.object), object_bytes_shared(copies[0].result.object))) {
            return false;
        }
    }
    return true;
}

/* A replica without the copy would lack old items, for eventually consistent reads and after the loss of a region. The
 * consistent read waits until the bucket's leader has stored the last step. */
bool await_replicas(struct task *task, const struct table *table, struct view key, enum awaited_replicas awaited) {
    struct bucket_state unused;
    bool goes_on = read_state(task, key, &unused).outcome == OUTCOME_DONE;
    while (goes_on && !replicas_are_equal(task, table, key, awaited)) {
        goes_on = task_sleep(task);
    }
    return goes_on;
}

/* A long copy returns now and then, to see whether the table has changed. Only the parent's coordinator goes on, or the
 * child's replicas might never be found equal. Another shard's single step wakes the sweeps of an idle coordinator. */
static struct result copy_and_hand_over(struct tables *tables, struct task *task, const struct table *table,
                                        struct split_step step) {
    enum { STEPS_PER_TURN = 128, LAST_STEPS = 16 };
    const bool coordinates = sweep_covers(task->scheduler->core, step.parent_key);
    const struct result result = run_steps(task, step, coordinates ? STEPS_PER_TURN : 1);
    if (task->lacks_space) {
        return growth_yield(tables, task, table) ? outdated : postponed;
    }
    if (!coordinates || result.outcome == OUTCOME_UNCHANGED) {
        return coordinates ? outdated : postponed;
    }
    if (result.outcome != OUTCOME_DONE || !await_replicas(task, table, step.child_key, AWAIT_ALL)) {
        return growth_cancel_if_misplaced(tables, task, table) ? outdated : postponed;
    }
    ENSURE(!table_is_changing(table));
    step.command = SPLIT_HAND_OVER;
    step.argument = table_encode(table, task->arena);
    return run_steps(task, step, LAST_STEPS);
}

static uint32_t bucket_at(const struct table *table, uint32_t hash) {
    return directory_find(table, &table->indexes[table->plan_index], hash).bucket;
}

struct view split_parent_key(const struct table *table, struct arena *arena) {
    return bucket_key(table, &table->indexes[table->plan_index], bucket_at(table, table->plan.pivot - 1), arena);
}

static struct result release_child(struct tables *tables, struct task *task, const struct table *table,
                                   struct split_step step) {
    enum { ATTEMPTS = 8 };
    struct result result = outdated;
    step.command = SPLIT_RELEASE;
    for (uint32_t i = 0; i < ATTEMPTS && result.outcome == OUTCOME_UNCHANGED && (i < 2 || task_sleep(task)); i++) {
        tables_start_upkeep(tables, table, bucket_at(table, step.split.pivot - 1));
        result = run_steps(task, step, 1);
    }
    tables_start_upkeep(tables, table, bucket_at(table, step.split.pivot));
    return result.outcome == OUTCOME_DONE ? done : postponed;
}

/* Cancelling is safe, because a hand-over needs a definition that is not changing, and a change outlasts the plan. */
struct result split_finish(struct tables *tables, struct task *task, struct table *table) {
    struct table_index *index = &table->indexes[table->plan_index];
    struct split_step step = {.command = SPLIT_COPY,
                              .split = table->plan,
                              .parent_key = split_parent_key(table, task->arena),
                              .child_key = child_key(table, index, table->plan, task->arena)};
    struct result result = done;
    if (directory_find(table, index, step.split.pivot).first != step.split.pivot) {
        if (table_is_changing(table)) {
            result = remove_bucket_keys(task, &step.child_key, 1);
            step.split.pivot = 0;
        } else {
            result = copy_and_hand_over(tables, task, table, step);
            tables->counts.splits += result.outcome == OUTCOME_DONE ? 1 : 0;
            (void)directory_add(table, index, step.split, task->arena);
        }
    }
    if (result.outcome == OUTCOME_DONE && step.split.pivot != 0 && index->kind == INDEX_PRIMARY) {
        result = release_child(tables, task, table, step);
    }
    step.command = SPLIT_PRUNE;
    result = result.outcome == OUTCOME_DONE ? run_steps(task, step, UINT32_MAX) : result;
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    const struct view before = table_encode(table, task->arena);
    table->plan = (struct split){0};
    table->plan_index = 0;
    result = catalogue_swap(&tables->catalogue, task, table->name, before, table_encode(table, task->arena));
    /* The next sweep can then split either bucket again. It also repeats a count that has failed. */
    if (result.outcome == OUTCOME_DONE && !table_is_changing(table)) {
        uint32_t buckets[] = {directory_find(table, index, step.split.pivot - 1).bucket,
                              directory_find(table, index, step.split.pivot).bucket};
        (void)buckets_count(task, table, index, buckets, 2);
    }
    return result;
}

static bool knows_split(const struct table *table, uint64_t id) {
    bool knows = table->plan.id == id;
    for (uint32_t bucket = table->bucket_count; bucket < table_buckets(table); bucket++) {
        knows = knows || directory_origin(table, table->indexes, bucket).id == id;
    }
    return knows;
}

/* The swap proves that the table was changing during the reads, so no copy that they have found can still finish. */
struct result splits_recover(struct tables *tables, struct task *task, struct table *table) {
    const struct view before = table_encode(table, task->arena);
    uint64_t *copies = ARENA_ARRAY(task->arena, uint64_t, BUCKETS_MAX);
    struct result result = done;
    for (uint32_t bucket = 0; bucket < table_buckets(table) && result.outcome == OUTCOME_DONE; bucket++) {
        struct bucket_state state;
        result = read_state(task, bucket_key(table, table->indexes, bucket, task->arena), &state);
        copies[bucket] = state.split.id;
        table->grows |= directory_add(table, table->indexes, state.neighbour, task->arena) || state.split.id != 0;
    }
    if (result.outcome != OUTCOME_DONE || !table->grows) {
        return result;
    }
    result = catalogue_swap(&tables->catalogue, task, table->name, before, table_encode(table, task->arena));
    for (uint32_t bucket = 0; bucket < table_buckets(table) && result.outcome == OUTCOME_DONE; bucket++) {
        const uint64_t end = directory_range(table, table->indexes, bucket).end % HASHES;
        struct split_step step = {.command = SPLIT_PRUNE,
                                  .split.id = copies[bucket],
                                  .parent_key = bucket_key(table, table->indexes, bucket, task->arena)};
        if (step.split.id != 0 && !knows_split(table, step.split.id)) {
            const struct view child = child_key(table, table->indexes, step.split, task->arena);
            result = remove_bucket_keys(task, &child, 1);
        }
        result = step.split.id != 0 && result.outcome == OUTCOME_DONE ? run_steps(task, step, UINT32_MAX) : result;
        step.split = directory_origin(table, table->indexes, directory_find(table, table->indexes, end).bucket);
        result = result.outcome == OUTCOME_DONE ? run_steps(task, step, UINT32_MAX) : result;
    }
    return result;
}
