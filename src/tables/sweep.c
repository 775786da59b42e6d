/* Finds the work that no request has started: expired items, old stream records, and whatever a failed node has left.
 * It probes only the buckets that this shard coordinates, by reading its own copies. */
#include "tables/jobs.h"

#include "tables/rebuild.h"

enum { TABLES_PER_PAGE = 64 };

static bool coordinates(const struct shard *core, struct view key) {
    return core_coordinates(core, ring_partition_of_key(core_cluster(core).ring, key));
}

static bool may_have_upkeep(const struct table *table) {
    bool has_global_index = false;
    for (uint32_t i = 1; i < table->index_count; i++) {
        has_global_index = has_global_index || table->indexes[i].kind == INDEX_GLOBAL;
    }
    return !table->is_deleting && (has_global_index || table->version > 1 || table->stream.is_enabled);
}

struct probing {
    const struct table *table;
    const struct submission *probes;
    bool *is_due; /* for each probe */
    uint64_t backlog;
};

static void take_probe(void *self, const struct submission *probe, const struct result *result, struct arena *scratch) {
    struct probing *probing = self;
    probing->is_due[probe - probing->probes] =
        upkeep_is_due(probing->table, result->object, task_moment(probe->task).wall, scratch, &probing->backlog);
}

/* Returns the number of outbox entries. */
static uint64_t sweep_buckets(struct tables *tables, struct task *task, const struct table *table) {
    struct submission *probes = ARENA_ARRAY(task->arena, struct submission, table->bucket_count);
    uint32_t *buckets = ARENA_ARRAY(task->arena, uint32_t, table->bucket_count);
    const struct view probe = upkeep_probe(task->arena);
    struct probing probing = {
        .table = table, .probes = probes, .is_due = ARENA_ARRAY(task->arena, bool, table->bucket_count)};
    size_t count = 0;
    for (uint32_t bucket = 0; bucket < table->bucket_count; bucket++) {
        const struct view key = bucket_key(table, table_primary(table), bucket, task->arena);
        if (coordinates(task->scheduler->core, key)) {
            buckets[count] = bucket;
            probing.is_due[count] = false;
            probes[count++].operation = rows_read_operation(key, probe, false);
        }
    }
    task_visit_reads(task, probes, count, &(struct read_visitor){&probing, take_probe});
    for (size_t i = 0; i < count; i++) {
        if (probing.is_due[i]) {
            tables_start_upkeep(tables, table, buckets[i]);
        }
    }
    return probing.backlog;
}

void sweep_tables(struct tables *tables, struct task *task) {
    const struct shard *core = task->scheduler->core;
    struct buffer after = {0};
    uint64_t backlog = 0;
    for (bool goes_on = !catalogue_is_homed_elsewhere(core); goes_on; arena_reset(task->arena)) {
        struct row_page page;
        goes_on = catalogue_list(task, buffer_view(&after), TABLES_PER_PAGE, false, &page).outcome == OUTCOME_DONE &&
                  page.count > 0 && page.count < page.total;
        for (uint32_t i = 0; i < page.count; i++) {
            const struct table *table = table_decode(page.rows[i].value, task->arena);
            if (table != NULL && (table_is_changing(table) || table_needs_rebuild(core, table)) &&
                coordinates(core, catalogue_key(task->arena))) {
                tables_start_change(tables, table->name);
            }
            backlog += table != NULL && may_have_upkeep(table) ? sweep_buckets(tables, task, table) : 0;
            buffer_clear(&after);
            buffer_append_view(&after, page.rows[i].name);
        }
    }
    tables->counts.backlog = backlog;
    buffer_release(&after);
}
