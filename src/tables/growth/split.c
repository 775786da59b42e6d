#include "tables/growth/split.h"

#include "base/mutant.h"
#include "items/text.h"
#include "ring/regional_key.h"
#include "tables/streams/shards.h"

enum { STEP_BYTES_MAX = 4 * 1024 * 1024, STEP_ROWS_MAX = 2048, DIRTY_FACTOR = 2 };

/* The rows between these two names are those that have a hash. */
#define FIRST_HASHED VIEW("E")
#define HASHED_END   VIEW("M")

static size_t key_count_of(enum split_command command) {
    return command == SPLIT_PRUNE ? 1 : command == SPLIT_HAND_OVER ? 3 : 2;
}

struct operation split_operation(const struct split_step *step, struct arena *arena) {
    const struct view keys[] = {step->parent_key, step->child_key,
                                catalogue_key(regional_key_region(step->parent_key), arena)};
    struct buffer text = {0};
    write_u8(&text, (uint8_t)step->command);
    split_write(&text, step->split);
    write_sized(&text, step->argument);
    struct operation operation =
        program_operation(PROGRAM_SPLIT, arena_adopt(arena, &text), keys, key_count_of(step->command), arena);
    /* The later steps lead to the removal of the parent's rows, so a full disk must not stop them. */
    operation.flags |= split_command_copies(step->command) ? 0U : OPERATION_ALLOWS_OOM;
    return operation;
}

/* ---- rows ---- */

/* Clients wait for a step, so it is small. It must still take more than they write between two steps. */
static uint32_t step_bytes(const struct bucket *parent) {
    const uint64_t bytes = SPLIT_STEP_BYTES + parent->state.written_bytes;
    return bytes < STEP_BYTES_MAX ? (uint32_t)bytes : STEP_BYTES_MAX;
}

static uint32_t step_rows(const struct bucket *parent) {
    const uint32_t rows = step_bytes(parent) / SPLIT_ROW_BYTES;
    return rows < STEP_ROWS_MAX ? rows : STEP_ROWS_MAX;
}

/* A scan can skip to the pivot among the rows that are in the order of their hashes. */
static struct view next_candidate(struct view name, uint32_t pivot, struct arena *arena) {
    if (name.size < 2 || name.data[0] < ROW_STAMP || name.data[0] == ROW_TOKEN || row_hash(name) >= pivot) {
        return row_after(name, arena);
    }
    const struct table_index index = {.kind = name.data[0] == ROW_LOCAL ? INDEX_LOCAL : INDEX_PRIMARY,
                                      .id = name.data[1]};
    const struct view prefix = row_prefix_of_hash(&index, pivot, arena);
    return name.data[0] == ROW_STAMP ? row_of_stamp(prefix, arena) : prefix;
}

/* Returns where the next page begins. */
static struct view copy_page(struct bucket *parent, struct bucket *child, uint32_t pivot, struct view first) {
    const struct row_range range = {
        .first = first, .end = HASHED_END, .count_max = step_rows(parent), .bytes_max = step_bytes(parent)};
    const struct row_page page = bucket_read_page(parent, range);
    for (uint32_t i = 0; i < page.count; i++) {
        const uint32_t hash = row_hash(page.rows[i].name);
        if (hash >= pivot && !hash_has_moved(&parent->state, hash)) {
            rows_add_change(&child->changes, page.rows[i].name, page.rows[i].value);
        }
    }
    return page.count < page.total ? next_candidate(page.rows[page.count - 1].name, pivot, parent->call->memory)
                                   : HASHED_END;
}

/* Only removes the marks if the child is NULL. Returns whether none are left. */
static bool take_dirty_rows(struct bucket *parent, struct bucket *child) {
    struct arena *arena = parent->call->memory;
    const uint32_t bytes_max = DIRTY_FACTOR * step_bytes(parent);
    const struct row_page marks =
        bucket_read_page(parent, rows_of_kind(ROW_DIRTY, DIRTY_FACTOR * step_rows(parent), arena));
    struct row_range *names = ARENA_ARRAY(arena, struct row_range, marks.count);
    struct row_page *rows = ARENA_ARRAY(arena, struct row_page, marks.count);
    for (uint32_t i = 0; i < marks.count; i++) {
        names[i] = row_named(view_slice(marks.rows[i].name, 1, marks.rows[i].name.size - 1));
    }
    const size_t count = child != NULL ? bucket_read_some(parent, names, rows, marks.count, bytes_max) : marks.count;
    for (size_t i = 0; i < count; i++) {
        rows_add_change(&parent->changes, marks.rows[i].name, VIEW(""));
        if (child != NULL) {
            rows_add_change(&child->changes, names[i].first, row_page_value(rows[i]));
        }
    }
    return count == marks.total;
}

/* ---- the commands ---- */

/* Returns whether the child has all rows now. */
static bool copy_rows(struct bucket *parent, struct bucket *child, struct split split) {
    struct bucket_state *state = &parent->state;
    ENSURE(!hash_has_moved(state, split.pivot));
    if (state->split.id != split.id) {
        state->split = (struct split){0};
        if (!take_dirty_rows(parent, NULL)) { /* of a split that the catalogue has lost */
            return false;
        }
        state->split = split;
        state->copied_until = FIRST_HASHED;
        child->state.neighbour = state->neighbour;
    } else if (!take_dirty_rows(parent, child)) {
        return false;
    }
    state->copied_until = copy_page(parent, child, split.pivot, state->copied_until);
    state->written_bytes = 0;
    return view_equal(state->copied_until, HASHED_END);
}

static void inherit_rows(const struct bucket *parent, struct bucket *child, enum row_kind kind) {
    const struct row_page page = bucket_read_page(parent, rows_of_kind(kind, BUCKETS_MAX, parent->call->memory));
    for (uint32_t i = 0; i < page.count; i++) {
        rows_add_change(&child->changes, page.rows[i].name, page.rows[i].value);
    }
}

static void inherit_state(const struct bucket *parent, struct bucket *child) {
    inherit_rows(parent, child, ROW_DELIVERED);
    if (parent->state.stamps.resync != 0) {
        inherit_rows(parent, child, ROW_CURSOR);
    }
    child->state.stamps = parent->state.stamps;
    child->state.version = parent->state.version;
    child->state.history = parent->state.history;
    child->state.history.bytes = 0; /* the parent keeps the rows */
    child->state.tally.checked_loss_ms = parent->state.tally.checked_loss_ms;
    child->state.built_version = parent->state.built_version;
    if (bucket_has_outbox(parent)) {
        child->state.held_until = parent->state.outbox_tail.sequence;
    }
}

static enum bucket_status hand_over(struct bucket *parent, struct bucket *child, struct view definition) {
    struct arena *arena = parent->call->memory;
    const struct split split = parent->state.split;
    ENSURE(view_equal(parent->state.copied_until, HASHED_END));
    struct table *table = table_decode(definition, arena);
    if (table == NULL || !directory_add(table, &table->indexes[table->plan_index], split, arena)) {
        return BUCKET_REJECTED;
    }
    tally_forget(&parent->state);
    inherit_state(parent, child);
    if (table->plan_index == 0 && table->stream.is_enabled && !MUTANT(SHARD_STAYS_OPEN)) {
        parent->table = child->table = table;
        shards_split(parent, directory_find(table, table_primary(table), split.pivot - 1).bucket, child);
    }
    parent->state.neighbour = split;
    parent->state.split = (struct split){0};
    return program_swap_rows(parent->call, catalogue_key(regional_key_region(parent->key), arena),
                             &(struct row_swap){table->name, definition, table_encode(table, arena)}, 1);
}

/* Returns whether the child may deliver. After a lost majority, the parent may never reach the sequence. */
static bool release(const struct bucket *parent, struct bucket *child) {
    if (!bucket_has_outbox(parent) || parent->state.outbox_head.sequence >= child->state.held_until) {
        child->state.held_until = 0;
    }
    return child->state.held_until == 0;
}

/* Returns whether there were any. Every removal comes with the state, because a replica may have missed the hand-over.
 */
static bool remove_moved(struct bucket *parent, struct view first, struct view end) {
    if (bucket_read_page(parent, (struct row_range){.first = first, .end = end}).total == 0) {
        return false;
    }
    rows_add_removal(&parent->changes, first, end);
    parent->stored_state = VIEW("");
    return true;
}

/* Returns whether it is done. Moved rows that are not in the order of their hashes stay until they are due, because
 * finding them would take a scan of all. */
static bool prune(struct bucket *parent, struct split split) {
    struct arena *arena = parent->call->memory;
    struct bucket_state *state = &parent->state;
    if (state->split.id == split.id) {
        state->split = (struct split){0};
        state->written_bytes = 0;
    }
    if (split.pivot != 0 && !hash_has_moved(state, split.pivot)) {
        state->neighbour = split;
        /* The bucket has missed a hand-over, unless it was created with this range, as the buckets of a snapshot are.
         */
        if (!tally_has_total(&state->tally) || state->tally.range_end > split.pivot) {
            tally_forget(state);
        }
    }
    for (uint32_t id = 0; split.pivot != 0 && id <= LOCAL_INDEXES_MAX; id++) {
        const struct table_index index = {.kind = id == 0 ? INDEX_PRIMARY : INDEX_LOCAL, .id = id};
        const struct view first = row_prefix_of_hash(&index, split.pivot, arena);
        const struct view end = row_prefix_of_hash(&index, HASHES, arena);
        const bool has_stamps = id == 0 && state->stamps.resync != 0;
        if (remove_moved(parent, first, end) ||
            (has_stamps && remove_moved(parent, row_of_stamp(first, arena), row_of_stamp(end, arena)))) {
            return false;
        }
    }
    return state->split.id != 0 || take_dirty_rows(parent, NULL);
}

static enum bucket_status run_step(const struct split_step *step, struct bucket *parent, struct bucket *child,
                                   bool *has_more) {
    if (step->command == SPLIT_PRUNE) {
        *has_more = !prune(parent, step->split);
    } else if (step->command == SPLIT_RELEASE) {
        *has_more = !release(parent, child);
    } else if (hash_has_moved(&parent->state, step->split.pivot)) {
        return BUCKET_REJECTED;
    } else if (!copy_rows(parent, child, step->split)) {
        *has_more = true;
    } else if (step->command == SPLIT_HAND_OVER) {
        return hand_over(parent, child, step->argument);
    }
    return BUCKET_DONE;
}

void split_run(const struct program_call *call) {
    const struct script_message *message = call->message;
    struct reader reader = reader_of(message->text);
    struct split_step step = {.command = (enum split_command)read_u8(&reader)};
    step.split = split_read(&reader);
    step.argument = read_sized(&reader);
    if (!reader_finished(&reader) || step.command > SPLIT_PRUNE || message->key_count != key_count_of(step.command)) {
        program_refuse_malformed(call);
        return;
    }
    struct bucket parent;
    struct bucket child = {.call = call};
    bool has_more = false;
    enum bucket_status status = bucket_open(&parent, call, NULL, message->keys[0], NULL, NULL, 0);
    if (status == BUCKET_DONE && step.command != SPLIT_PRUNE) {
        status = bucket_open(&child, call, NULL, message->keys[1], NULL, NULL, 0);
    }
    status = status == BUCKET_DONE ? run_step(&step, &parent, &child, &has_more) : status;
    bucket_close(&parent, status == BUCKET_DONE);
    bucket_close(&child, status == BUCKET_DONE && step.command != SPLIT_PRUNE);
    write_u8(call->reply, (uint8_t)status);
    write_bytes(call->reply, has_more ? VIEW("+") : VIEW(""));
}
