#include "sim/features/table_backups.h"

#include "items/number.h"
#include "ring/database.h"
#include "sim/features/table_model.h"
#include "tables/bucket.h"

enum { PERIOD_MS_MAX = 1500, GAP_MS_MAX = 30 };

static struct view find_row(struct item_list rows, struct view name) {
    for (uint32_t i = 0; i < rows.count; i++) {
        if (view_equal(rows.items[i]->name, name)) {
            return rows.items[i]->bytes;
        }
    }
    return VIEW("");
}

static int64_t integer_of(struct view item, struct view name) {
    const struct attribute number = attribute_get(item_of_row(item), name);
    uint8_t digits[NUMBER_TEXT_BYTES_MAX];
    int64_t integer = 0;
    return attribute_exists(number) && view_to_int64(number_text(number.bytes, digits), &integer) ? integer : 0;
}

bool bucket_has_true_tally(struct item_list rows) {
    const struct bucket_state state = bucket_state_decode(find_row(rows, STATE_ROW));
    const struct tally *tally = &state.tally;
    struct tally sums = {
        .stage = TALLY_CURRENT, .has_digest = tally->has_digest, .total.grain_bits = tally->total.grain_bits};
    for (uint32_t i = 0; i < rows.count; i++) {
        if (!hash_has_moved(&state, row_hash(rows.items[i]->name))) {
            tally_note(&sums, rows.items[i]->name, VIEW(""), rows.items[i]->bytes);
        }
    }
    return tally->stage != TALLY_CURRENT ||
           (memcmp(sums.total.bytes, tally->total.bytes, sizeof(sums.total.bytes)) == 0 &&
            sums.total.digest == tally->total.digest);
}

/* A tally counts all earlier writes, even those in a gap. That does no harm, because a restore reads only the items. */
static enum tally_verdict check_tallies(const struct backup_contents *contents, const struct table *table,
                                        struct arena *arena) {
    enum tally_verdict verdict = TALLIES_RIGHT;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        for (uint32_t bucket = 0; index->kind != INDEX_LOCAL && bucket < directory_count(table, index); bucket++) {
            const struct view key = bucket_key(table, index, bucket, arena);
            if (bucket_has_true_tally(backup_contents_rows(contents, key, arena))) {
                continue;
            }
            if (!backup_contents_has_gap(contents, key, arena)) {
                return TALLIES_WRONG;
            }
            verdict = TALLIES_EXCUSED;
        }
    }
    return verdict;
}

struct table_in_backup table_backup_inspect(const struct backup_contents *contents, struct view name,
                                            struct arena *arena) {
    const struct view definition =
        find_row(backup_contents_rows(contents, catalogue_key(VIEW(""), arena), arena), name);
    const struct table *table = table_decode(definition, arena);
    struct table_in_backup found = {.format = definition.size > 0 ? definition.data[0] : 0};
    for (uint32_t bucket = 0; table != NULL && bucket < table_buckets(table); bucket++) {
        const struct item_list rows =
            backup_contents_rows(contents, bucket_key(table, table->indexes, bucket, arena), arena);
        for (uint32_t i = 0; i < rows.count; i++) {
            found.items +=
                row_is_own_item(rows.items[i]->name, directory_range(table, table->indexes, bucket).end) ? 1 : 0;
        }
        found.rows += rows.count;
    }
    found.tallies = table != NULL ? check_tallies(contents, table, arena) : TALLIES_RIGHT;
    return found;
}

/* Returns a violation, or NULL. */
static const char *check_table(const struct table_backups *backups, struct arena *arena) {
    const struct backup_contents *contents = &backups->backup.contents;
    const struct item_list catalogue = backup_contents_rows(contents, catalogue_key(VIEW(""), arena), arena);
    const struct table *table = table_decode(find_row(catalogue, backups->table_name), arena);
    uint32_t constants = 0;
    int64_t total = 0;
    for (uint32_t bucket = 0; table != NULL && bucket < table_buckets(table); bucket++) {
        const uint64_t end = directory_range(table, table_primary(table), bucket).end;
        const struct item_list rows =
            backup_contents_rows(contents, bucket_key(table, table_primary(table), bucket, arena), arena);
        const struct bucket_state state = bucket_state_decode(find_row(rows, STATE_ROW));
        if (hash_has_moved(&state, end - 1)) {
            return "dynamodb: a backup has only a part of a hand-over";
        }
        for (uint32_t i = 0; i < rows.count; i++) {
            const struct item *row = rows.items[i];
            if (row_is_own_item(row->name, end)) {
                const int64_t item = integer_of(row->bytes, VIEW("sk"));
                constants += item >= TABLE_FIRST_CONSTANT ? 1 : 0;
                total += item < TABLE_ACCOUNTS ? integer_of(row->bytes, VIEW("n")) : 0;
            }
        }
    }
    if (constants != TABLE_ITEMS - TABLE_FIRST_CONSTANT) {
        return "dynamodb: a backup does not have each unchanged item once";
    }
    if (total != 0) {
        return "dynamodb: the accounts have lost their total in a backup";
    }
    const enum tally_verdict tallies = check_tallies(contents, table, arena);
    backups->run->result->excuses.granted[EXCUSE_BACKUP_GAP] += tallies == TALLIES_EXCUSED ? 1 : 0;
    return tallies == TALLIES_WRONG ? "dynamodb: a bucket's tally differs from its rows" : NULL;
}

static void on_next(struct world *world, struct world_event *event) {
    struct table_backups *backups = CONTAINER_OF(event, struct table_backups, next);
    struct feature_run *run = backups->run;
    struct sim_backup *backup = &backups->backup;
    struct node *asked = &run->cluster.nodes[rng_below(&run->rng, run->cluster.node_count)];
    if (backup->cut.state == CUT_DONE) {
        if (sim_backup_is_whole(backup)) {
            world_trace(world, "a backup is checked after %u pauses", backup->cut.attempt);
            feature_run_fail(run, check_table(backups, &world->scratch));
        }
        sim_backup_release(backup);
    }
    if (backup->plan.asked == NULL && node_takes_part(asked)) {
        const uint32_t gap_ms = (uint32_t)rng_below(&run->rng, GAP_MS_MAX);
        const bool copies_all_regions = !run->options->has_regions || rng_below(&run->rng, 2) == 0;
        sim_backup_start(backup, (struct sim_backup_plan){asked, internal_key_mark(), gap_ms, copies_all_regions});
    }
    world_schedule(world, event, 1 + rng_below(&run->rng, PERIOD_MS_MAX * NS_PER_MS));
}

void table_backups_start(struct table_backups *backups, struct feature_run *run, struct view table_name) {
    *backups = (struct table_backups){.run = run, .table_name = table_name, .next.happen = on_next};
    world_schedule(&run->world, &backups->next, NS_PER_S);
}

void table_backups_stop(struct table_backups *backups) {
    if (backups->run != NULL) {
        world_cancel(&backups->run->world, &backups->next);
        sim_backup_release(&backups->backup);
    }
}
