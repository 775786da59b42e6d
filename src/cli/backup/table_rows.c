#include "cli/backup/table_rows.h"

#include "cli/restore/shown_key.h"
#include "orset/keys.h"
#include "ring/database.h"
#include "ring/slot.h"
#include "server/clock.h"

static enum rows_status read_collection(struct restore_collection *collection, row_handler *handle, void *self) {
    /* A renewed element has one version, with the bytes that clients see. Its actor and time do not matter here. */
    restore_collection_renew(collection, 1, (struct hybrid_time){1});
    for (uint32_t step = 0; step < restore_collection_steps(collection); step++) {
        struct update update;
        if (!restore_collection_next(collection, &update)) {
            return ROWS_UNREADABLE;
        }
        for (uint32_t piece = 0; piece < update.piece_count; piece++) {
            for (uint64_t i = 0; i < update.pieces[piece].count; i++) {
                const struct piece_entry *entry = &update.pieces[piece].entries[i];
                const struct row row = {.name = element_key_name(entry->key), .value = entry->cell.versions[0].bytes};
                if (!handle(self, row)) {
                    return ROWS_STOPPED;
                }
            }
        }
    }
    return ROWS_READ;
}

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

enum rows_status backup_read_rows(struct backup_reader *reader, struct backup_coverage *coverage, struct view key,
                                  row_handler *handle, void *self) {
    const uint32_t partitions = partition_count(reader);
    struct arena arena = {0};
    if (partitions == 0) {
        return ROWS_UNREADABLE;
    }
    const struct backup_key found =
        backup_reader_find(reader, partition_of_slot(slot_of_key(key), partitions), key, &arena);
    if (coverage != NULL) {
        backup_coverage_check_key(coverage, &found);
    }
    struct shown_key shown = shown_key_open(reader, &found, (struct wall_time){unix_time_ms()}, &arena);
    enum rows_status status = shown.collection == NULL && shown.value != NULL ? ROWS_DELETED : ROWS_READ;
    if (shown.collection != NULL && handle != NULL) {
        status = read_collection(shown.collection, handle, self);
    }
    shown_key_close(&shown);
    arena_release(&arena);
    return status;
}

struct listing {
    struct backup_tables tables;
    struct restore_report *report;
    struct arena *arena;
};

static bool add_table(void *self, struct row row) {
    struct listing *listing = self;
    struct backup_tables *tables = &listing->tables;
    const struct table *table = table_decode(arena_copy(listing->arena, row.value), listing->arena);
    if (table == NULL) {
        finding_add_item(restore_report_add(listing->report, FINDING_MISSING, "unreadable-tables",
                                            "this release cannot read the definition of a DynamoDB table"),
                         finding_text(row.name));
    } else if (!table->is_deleting) {
        tables->all = arena_grow(listing->arena, tables->all, tables->count, sizeof(*tables->all));
        tables->all[tables->count++] = *table;
    }
    return true;
}

static bool has_tables_keyspace(const struct keyspace_table *keyspaces) {
    return keyspaces != NULL && key_is_internal(keyspace_prefix(keyspace_of_name(keyspaces, internal_key_mark())));
}

struct backup_tables backup_read_tables(struct backup_reader *reader, struct backup_coverage *coverage,
                                        struct restore_report *report, struct arena *arena) {
    struct listing listing = {.report = report, .arena = arena};
    if (backup_read_rows(reader, coverage, catalogue_key(arena), add_table, &listing) != ROWS_READ &&
        has_tables_keyspace(backup_reader_keyspaces(reader))) {
        (void)restore_report_add(report, FINDING_MISSING, "unreadable-tables",
                                 "the list of DynamoDB tables cannot be read");
    }
    return listing.tables;
}
