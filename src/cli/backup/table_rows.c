#include "cli/backup/table_rows.h"

#include "items/text.h"
#include "cli/restore/shown_key.h"
#include "orset/keys.h"
#include "ring/database.h"
#include "ring/slot.h"
#include "server/system/clock.h"
#include "tables/recovery/rebuild.h"

/* Returns 0 if no manifest has a valid number. */
static uint32_t partition_count(const struct backup_reader *reader) {
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        const uint64_t count = manifest_number(buffer_view(&backup_reader_folder(reader, i)->manifest), "partitions");
        if (count >= PARTITION_COUNT_LEAST && count <= PARTITION_COUNT_MOST && (count & (count - 1)) == 0) {
            return (uint32_t)count;
        }
    }
    return 0;
}

void backup_rows_open(struct backup_rows *rows, struct backup_reader *reader, struct backup_coverage *coverage,
                      struct view key) {
    const uint32_t partitions = partition_count(reader);
    *rows = (struct backup_rows){.status = ROWS_UNREADABLE};
    if (partitions == 0) {
        return;
    }
    rows->key = backup_reader_find(reader, partition_of_slot(slot_of_key(key), partitions),
                                   arena_copy(&rows->arena, key), &rows->arena);
    if (coverage != NULL) {
        backup_coverage_check_key(coverage, &rows->key);
    }
    const struct shown_key shown = shown_key_open(reader, &rows->key, (struct wall_time){unix_time_ms()}, &rows->arena);
    rows->status = shown.collection == NULL && shown.value != NULL ? ROWS_DELETED : ROWS_READABLE;
    rows->collection = shown.collection;
    if (rows->collection != NULL) {
        /* A renewed element has one version, with the bytes that clients see. Its actor and time do not matter here. */
        restore_collection_renew(rows->collection, 1, (struct hybrid_time){1});
    }
}

void backup_rows_close(struct backup_rows *rows) {
    if (rows->collection != NULL) {
        restore_collection_close(rows->collection);
    }
    arena_release(&rows->arena);
}

bool backup_rows_next(struct backup_rows *rows, struct row *ret_row) {
    while (rows->collection != NULL && rows->status == ROWS_READABLE) {
        if (rows->piece < rows->step.piece_count && rows->entry < rows->step.pieces[rows->piece].count) {
            const struct piece_entry *entry = &rows->step.pieces[rows->piece].entries[rows->entry++];
            *ret_row = (struct row){.name = element_key_name(entry->key), .value = entry->cell.versions[0].bytes};
            rows->expires_at = entry->cell.versions[0].expires_at;
            return true;
        }
        rows->entry = 0;
        if (rows->piece < rows->step.piece_count) {
            rows->piece++;
        } else if (rows->steps_read < restore_collection_steps(rows->collection)) {
            rows->steps_read++;
            rows->piece = 0;
            rows->status = restore_collection_next(rows->collection, &rows->step) ? ROWS_READABLE : ROWS_UNREADABLE;
        } else {
            break;
        }
    }
    return false;
}

static bool has_tables_keyspace(const struct keyspace_table *keyspaces) {
    return keyspaces != NULL && key_is_internal(keyspace_prefix(keyspace_of_name(keyspaces, internal_key_mark())));
}

/* The definition of the backup's source, with the backup's buckets. */
static struct table *table_of_backup(const struct table *backup, struct arena *arena) {
    struct table *table = table_decode(backup->backup.definition, arena);
    if (table != NULL) {
        table->name = FORMAT(arena, "%.%", client_name(table->name), view_from(backup->name, BACKUP_PREFIX.size));
        table->indexes[0] = *table_primary(backup);
        if (table_has_tag(backup, INCOMPLETE_TAG) || table_follows_loss(backup)) {
            table_add_tag(table, INCOMPLETE_TAG, arena);
        }
    }
    return table;
}

struct table_list {
    struct backup_table *all;
    size_t count;
};

struct listing {
    struct backup_reader *reader;
    struct backup_coverage *coverage;
    struct restore_report *report;
    struct arena *arena;
    struct backup_regions regions;
    struct table_list tables;
    struct table_list backups;
};

static void table_list_add(struct table_list *list, const struct backup_table *table, struct arena *arena) {
    list->all = arena_grow(arena, list->all, list->count, sizeof(*list->all));
    list->all[list->count++] = *table;
}

static void add_source(struct backup_table *table, const struct table *source, struct arena *arena) {
    table->sources = arena_grow(arena, table->sources, table->source_count, sizeof(*table->sources));
    table->sources[table->source_count++] = *source;
}

/* A regional replica does not know which indexes are younger than some of its items, so all are built afterwards. */
static void add_table(struct listing *listing, struct table_list *list, const struct table *source, struct view name) {
    struct backup_table table = {.definition = *source, .was_global = table_is_global(source)};
    struct table_index *indexes = ARENA_ARRAY(listing->arena, struct table_index, source->index_count);
    for (uint32_t i = 0; i < source->index_count; i++) {
        indexes[i] = source->indexes[i];
        if (indexes[i].kind == INDEX_GLOBAL && region_of_name(source->name).size > 0) {
            indexes[i].added_in = 1;
        }
    }
    table.definition.name = name;
    table.definition.indexes = indexes;
    table.definition.replicas = (struct replica_set){0};
    add_source(&table, source, listing->arena);
    table_list_add(list, &table, listing->arena);
}

/* A name that a client can give to a table. */
static struct view name_with_region(struct view stored, struct arena *arena) {
    const struct view region = region_of_name(stored);
    return region.size > 0 ? FORMAT(arena, "%.%", client_name(stored), region) : stored;
}

/* A replica that has never served has nothing that the others lack. The shared catalogue may have forgotten the table,
 * or have another of that name. */
static void add_replica(struct listing *listing, const struct table *replica) {
    const struct table_replica *own = table_is_global(replica) ? table_own_replica(replica) : NULL;
    const struct view name = client_name(replica->name);
    struct backup_table *table = NULL;
    for (size_t i = 0; i < listing->tables.count; i++) {
        table = view_equal(listing->tables.all[i].definition.name, name) ? &listing->tables.all[i] : table;
    }
    if (own == NULL || !own->has_served) {
        return;
    }
    if (table == NULL) {
        add_table(listing, &listing->tables, replica, name);
    } else if (table_identity(&table->sources[0]) != table_identity(replica)) {
        add_table(listing, &listing->backups, replica, name_with_region(replica->name, listing->arena));
    } else {
        const bool suffices = listing->regions.count == 1 && own->phase == REPLICA_ACTIVE;
        table->source_count = suffices ? 0 : table->source_count;
        table->was_global = true;
        add_source(table, replica, listing->arena);
    }
}

static void add_live_table(struct listing *listing, const struct table *table) {
    if (region_of_name(table->name).size > 0) {
        add_replica(listing, table);
    } else {
        add_table(listing, &listing->tables, table, table->name);
    }
}

/* A deleted table still has its buckets while a copy needs them, or if they are about to become a backup. In the first
 * case the copy is unfinished, so the table may have the only complete set of items, and is restored like any other. */
static void add_definition(struct listing *listing, const struct table *stored, const struct table *table) {
    struct arena *arena = listing->arena;
    const struct view name = name_with_region(table->name, arena);
    const bool is_backup = table_is_backup(stored);
    if (table_needs_source(stored)) {
        if (!stored->is_deleting && !table_is_export(stored)) {
            restore_report_item(listing->report, FINDING_NOTE, "unfinished-copies",
                                finding_text(FORMAT(arena, "% (from %)", name, stored->origin.table_name)),
                                "these tables and on-demand backups were still being copied, so the backup has only "
                                "their sources");
        }
    } else if (!stored->is_deleting && is_backup) {
        add_table(listing, &listing->backups, table, name);
    } else if (!stored->is_deleting) {
        add_live_table(listing, table);
    } else if (!is_backup && stored->snapshot_count > 0 && region_of_name(table->name).size == 0) {
        restore_report_item(listing->report, FINDING_NOTE, "deleted-sources", finding_text(name),
                            "these tables had been deleted, but count as tables because their copies were unfinished");
        add_live_table(listing, table);
    } else if (!is_backup && (stored->recovery_days > 0 || stored->snapshot_count > 0)) {
        add_table(listing, &listing->backups, table, FORMAT(arena, "%.deleted", name));
    }
}

/* Returns false if the catalogue cannot be read. */
static bool read_catalogue(struct listing *listing, struct backup_region region) {
    struct arena *arena = listing->arena;
    const size_t first_backup = listing->backups.count;
    struct backup_rows rows;
    backup_rows_open(&rows, listing->reader, listing->coverage, catalogue_key(region.name, arena));
    for (struct row row; backup_rows_next(&rows, &row);) {
        const struct table *stored = table_decode(arena_copy(arena, row.value), arena);
        if (stored != NULL && table_is_remnant(stored)) {
            continue;
        }
        const struct table *table = stored != NULL && table_is_backup(stored) ? table_of_backup(stored, arena) : stored;
        if (table == NULL) {
            finding_add_item(restore_report_add(listing->report, FINDING_MISSING, "unreadable-tables",
                                                "this release cannot read the definition of a DynamoDB table"),
                             finding_text(row.name));
        } else {
            add_definition(listing, stored, table);
        }
    }
    for (size_t i = first_backup; region.lacks_nodes && i < listing->backups.count; i++) {
        table_add_tag(&listing->backups.all[i].definition, INCOMPLETE_TAG, arena);
    }
    const bool is_readable = rows.status == ROWS_READABLE;
    backup_rows_close(&rows);
    return is_readable;
}

struct backup_tables backup_read_tables(struct backup_reader *reader, struct backup_coverage *coverage,
                                        struct restore_report *report, struct arena *arena) {
    struct listing listing = {.reader = reader,
                              .coverage = coverage,
                              .report = report,
                              .arena = arena,
                              .regions = backup_regions_of(reader, arena)};
    bool is_readable = read_catalogue(&listing, (struct backup_region){0});
    for (size_t i = 0; i < listing.regions.count; i++) {
        is_readable &= read_catalogue(&listing, listing.regions.all[i]);
    }
    if (!is_readable && has_tables_keyspace(backup_reader_keyspaces(reader))) {
        (void)restore_report_add(report, FINDING_MISSING, "unreadable-tables",
                                 "the list of DynamoDB tables cannot be read");
    }
    const size_t count = listing.tables.count;
    for (size_t i = 0; i < listing.backups.count; i++) {
        table_list_add(&listing.tables, &listing.backups.all[i], arena);
    }
    return (struct backup_tables){.all = listing.tables.all, .count = count, .backup_count = listing.backups.count};
}
