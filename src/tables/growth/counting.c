/* Runs the steps that count the rows of buckets (tally.h). */
#include "tables/jobs.h"

#include "tables/growth/growth.h"

/* Moves the buckets that need further steps to the front, and returns their number. */
static size_t run_steps(struct task *task, const struct table *table, const struct table_index *index,
                        uint32_t *buckets, size_t count, bool *has_failed) {
    struct submission *steps = ARENA_ARRAY(task->arena, struct submission, count);
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        const struct count_request request = {directory_range(table, index, buckets[i]).end,
                                              index->kind == INDEX_PRIMARY && table_needs_digests(table)};
        steps[i].operation = count_operation(bucket_key(table, index, buckets[i], task->arena), request, task->arena);
    }
    task_renew(task);
    task_submit(task, steps, count);
    for (size_t i = 0; i < count; i++) {
        const struct result *result = &steps[i].result;
        if (result->outcome != OUTCOME_DONE || program_status(result->object) != BUCKET_DONE) {
            *has_failed = true;
        } else if (program_reply_has_more(result->object)) {
            buckets[left++] = buckets[i];
        }
    }
    return left;
}

bool buckets_count(struct task *task, const struct table *table, const struct table_index *index, uint32_t *buckets,
                   size_t count) {
    enum { BUCKETS_AT_ONCE = 4 };
    struct arena *lasting = task->arena;
    struct arena of_step = {0};
    bool has_failed = false;
    task->arena = &of_step;
    while (count > 0 && !has_failed) {
        const size_t taken = count < BUCKETS_AT_ONCE ? count : BUCKETS_AT_ONCE;
        count -= taken;
        count += run_steps(task, table, index, buckets + count, taken, &has_failed);
        arena_reset(&of_step);
    }
    task->arena = lasting;
    arena_release(&of_step);
    return !has_failed;
}

/* A copy adds rows without counting them, so the buckets of a table that is changing have to wait. */
void table_count_buckets(struct tables *tables, struct task *task, struct view name) {
    struct table *table = NULL;
    (void)catalogue_read(&tables->catalogue, task, name, &table);
    for (uint32_t i = 0; table != NULL && !table_is_changing(table) && i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];
        if (index->kind == INDEX_LOCAL) {
            continue;
        }
        const struct bucket_size *sizes = buckets_measure(task, table, index, tables->notes.runs);
        uint32_t *buckets = ARENA_ARRAY(task->arena, uint32_t, directory_count(table, index));
        size_t count = 0;
        for (const struct bucket_size *size = sizes; size < sizes + directory_count(table, index); size++) {
            if (size->needs_count && sweep_covers(task->scheduler->core, size->key)) {
                buckets[count++] = size->range.bucket;
            }
        }
        (void)buckets_count(task, table, index, buckets, count);
    }
}
