#include "tables/recovery/local_repair.h"

#include "tables/jobs.h"
#include "tables/recovery/rebuild.h"

enum { STEP_ROWS = 256, STEP_BYTES = 256 * 1024 };

static void add_index_rows(struct bucket *bucket, struct view item) {
    const struct table *table = bucket->table;
    for (uint32_t i = 1; i < table->index_count && table->indexes[i].kind == INDEX_LOCAL; i++) {
        const struct view name = row_of_item(table, &table->indexes[i], item_of_row(item), bucket->call->memory);
        const struct view stored = name.size > 0 ? bucket_peek_row(bucket, name) : item;
        if (!view_equal(stored, item)) {
            bucket_change_row(bucket, name, stored, item);
        }
    }
}

/* An index row has the whole item, and so its primary key. */
static void remove_if_outdated(struct bucket *bucket, struct row row) {
    const struct table *table = bucket->table;
    struct arena *arena = bucket->call->memory;
    const struct view item_name = row_of_item(table, table_primary(table), item_of_row(row.value), arena);
    const struct attribute item = item_of_row(item_name.size > 0 ? bucket_peek_row(bucket, item_name) : VIEW(""));
    bool is_wanted = false;
    for (uint32_t i = 1; i < table->index_count && table->indexes[i].kind == INDEX_LOCAL; i++) {
        is_wanted |= view_equal(row_of_item(table, &table->indexes[i], item, arena), row.name);
    }
    if (!is_wanted) {
        bucket_change_row(bucket, row.name, row.value, VIEW(""));
    }
}

struct view local_repair_step(struct bucket *bucket, struct view first) {
    struct arena *arena = bucket->call->memory;
    const struct row_range range = {.first = first.size > 0 ? first : rows_of_kind(ROW_ITEM, 0, arena).first,
                                    .end = rows_of_kind(ROW_LOCAL, 0, arena).end,
                                    .count_max = STEP_ROWS,
                                    .bytes_max = STEP_BYTES};
    const struct row_page page = bucket_read_page(bucket, range);
    for (const struct row *row = page.rows; row < page.rows + page.count; row++) {
        if (hash_has_moved(&bucket->state, row_hash(row->name))) {
            continue;
        }
        if (row->name.data[0] == ROW_ITEM) {
            add_index_rows(bucket, row->value);
        } else if (row->name.data[0] == ROW_LOCAL) {
            remove_if_outdated(bucket, *row);
        }
    }
    return page.count > 0 && page.count < page.total ? row_after(page.rows[page.count - 1].name, arena) : VIEW("");
}

static enum outcome repair_bucket(struct task *task, const struct table *table, uint32_t bucket) {
    struct buffer next = {0};
    enum outcome outcome = OUTCOME_DONE;
    do {
        const struct upkeep_request request = {.scope = UPKEEP_REPAIRS, .built_until = buffer_view(&next)};
        struct upkeep_reply reply;
        arena_reset(task->arena);
        struct submission step = {.operation = upkeep_operation(table, bucket, &request, task->arena)};
        task_renew(task);
        task_submit(task, &step, 1);
        if (step.result.outcome != OUTCOME_DONE) {
            outcome = OUTCOME_BUSY;
        } else if (program_status(step.result.object) != BUCKET_DONE ||
                   !upkeep_take_reply(step.result.object, &reply)) {
            outcome = OUTCOME_UNCHANGED;
        } else {
            buffer_set(&next, reply.state.built_until);
        }
    } while (outcome == OUTCOME_DONE && buffer_size(&next) > 0);
    buffer_release(&next);
    return outcome;
}

struct result local_repair_table(struct task *task, const struct table *table) {
    const bool is_needed = table_follows_loss(table) && table->index_count > 1 && table->indexes[1].kind == INDEX_LOCAL;
    struct arena *lasting = task->arena;
    struct arena of_step = {0};
    enum outcome outcome = OUTCOME_DONE;
    task->arena = &of_step;
    for (uint32_t bucket = 0; is_needed && bucket < table_buckets(table) && outcome == OUTCOME_DONE; bucket++) {
        outcome = repair_bucket(task, table, bucket);
    }
    task->arena = lasting;
    arena_release(&of_step);
    return (struct result){.outcome = outcome};
}
