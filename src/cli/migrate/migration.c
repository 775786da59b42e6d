#include "cli/migrate/migration.h"

#include "base/sort.h"
#include "cli/migrate/converted_key.h"
#include "cli/migrate/redo_records.h"
#include "cli/random_number.h"
#include "cli/restore/pages.h"
#include "server/storage/old_data.h"
#include "store/metadata.h"
#include "store/summary_log.h"

#include <inttypes.h>

/* A record that needs a migration, and the key that it belongs to. */
struct old_record {
    struct view key;
    struct view name;
};

struct migration {
    struct data_folders *folders;
    struct restore_report *report;
    const struct old_record *records; /* sorted by key */
    size_t count;
    struct redo_records redo;
    struct arena arena;
};

static int compare_keys(const void *a, const void *b) {
    return view_compare(((const struct old_record *)a)->key, ((const struct old_record *)b)->key);
}

static void list_records(struct migration *migration) {
    const struct data_folders *folders = migration->folders;
    struct old_record *records = ARENA_ARRAY(&migration->arena, struct old_record, folders->old_name_count);
    for (size_t i = 0; i < folders->old_name_count; i++) {
        records[i] = (struct old_record){page_owner(folders->old_names[i]), folders->old_names[i]};
    }
    migration->count = folders->old_name_count;
    migration->records = sort_stable(records, migration->count, sizeof(*records), compare_keys, &migration->arena);
}

/* The position after the last record of the same key. */
static size_t end_of_key(const struct migration *migration, size_t first) {
    size_t end = first + 1;
    while (end < migration->count && view_equal(migration->records[end].key, migration->records[first].key)) {
        end++;
    }
    return end;
}

/* ---- marks ---- */

/* This also makes all earlier writes durable. The note with a wrong checksum makes the next start rebuild the folder's
 * summaries, which the migration does not maintain. */
static void mark_all(struct data_folders *folders) {
    for (size_t i = 0; i < folders->count; i++) {
        uint64_t checksum = random_number();
        summary_log_put(&folders->batch, 0, &checksum, VIEW(""));
        metadata_put(&folders->batch, OLD_DATA_MIGRATING_KEY, VIEW(""));
        data_folders_write(folders, i, DURABILITY_SYNC);
    }
}

static void mark_format(struct data_folders *folders) {
    for (size_t i = 0; i < folders->count && job_ok(folders->job); i++) {
        char reason[ROCKSDB_LEAF_TEXT_BYTES];
        if (!rocksdb_leaf_mark_format(folders->stores[i].leaf, reason)) {
            data_folders_fail(folders, i, reason);
        }
    }
}

static void unmark_all(struct data_folders *folders) {
    for (size_t i = 0; i < folders->count; i++) {
        leaf_batch_delete(&folders->batch, LEAF_METADATA, OLD_DATA_MIGRATING_KEY);
        data_folders_write(folders, i, DURABILITY_SYNC);
    }
}

/* ---- converting ---- */

static void report_damage(struct migration *migration, struct view key) {
    restore_report_item(migration->report, FINDING_MISSING, "damaged-keys", finding_key(key),
                        "these keys have lost elements, because every copy of one of their records is damaged");
}

/* Adds the page's place to the buffer if no walk from the root reaches it. */
static void check_page(struct migration *migration, struct partition partition, const struct old_record *record,
                       struct buffer *orphans) {
    struct backup_reader *reader = migration->folders->reader;
    struct arena arena = {0};
    const struct backup_key page = backup_reader_find(reader, partition, record->name, &arena);
    if (page.intact_copies == 0) {
        report_damage(migration, record->key);
    }
    if (restore_pages_is_orphan(reader, &page, &arena)) {
        struct page_place place;
        (void)page_root(record->name, &place);
        buffer_append(orphans, &place, sizeof(place));
    }
    arena_release(&arena);
}

static void convert_key(struct migration *migration, size_t first, size_t end) {
    struct data_folders *folders = migration->folders;
    const struct view name = migration->records[first].key;
    const struct partition partition = ring_partition_of_key(folders->ring, name);
    struct arena arena = {0};
    struct buffer orphans = {0};
    for (size_t i = first; i < end; i++) {
        if (page_is(migration->records[i].name)) {
            check_page(migration, partition, &migration->records[i], &orphans);
        }
    }
    struct backup_key key = backup_reader_find(folders->reader, partition, name, &arena);
    redo_records_add_copies(&migration->redo, folders->reader, &key, &arena);
    const struct page_places places = {(const void *)buffer_view(&orphans).data,
                                       buffer_size(&orphans) / sizeof(struct page_place)};
    converted_key_write(folders, &key, places, &arena);
    buffer_release(&orphans);
    arena_release(&arena);
}

static uint64_t convert_all(struct migration *migration) {
    struct job *job = migration->folders->job;
    uint64_t keys = 0;
    for (size_t first = 0, end = 0; first < migration->count && job_ok(job); first = end) {
        end = end_of_key(migration, first);
        convert_key(migration, first, end);
        job_progress(job, "%" PRIu64 " keys converted", ++keys);
    }
    return keys;
}

/* ---- cleaning ---- */

static void clean_folder(struct migration *migration, size_t folder) {
    enum { BATCH_BYTES = 1024 * 1024 };
    struct data_folders *folders = migration->folders;
    for (size_t i = 0; i < migration->count; i++) {
        const struct old_record *record = &migration->records[i];
        const struct partition partition = ring_partition_of_key(folders->ring, record->key);
        if (i == 0 || !view_equal(record->key, migration->records[i - 1].key)) {
            data_folders_put(folders, LEAF_HINTS, partition, record->key, VIEW(""));
        }
        if (page_is(record->name)) {
            data_folders_put(folders, LEAF_HINTS, partition, record->name, VIEW(""));
            data_folders_put(folders, LEAF_OBJECTS, partition, record->name, VIEW(""));
        }
        if (buffer_size(&folders->batch.entries) >= BATCH_BYTES) {
            data_folders_write(folders, folder, DURABILITY_INTERVAL);
        }
    }
    redo_records_rewrite(&migration->redo, folders, folder);
    data_folders_write(folders, folder, DURABILITY_INTERVAL);
}

uint64_t migration_run(struct data_folders *folders, struct restore_report *report) {
    struct migration migration = {.folders = folders, .report = report};
    uint64_t keys = 0;
    list_records(&migration);
    redo_records_load(&migration.redo, folders);
    if (migration.count > 0) {
        mark_all(folders);
        mark_format(folders);
        keys = convert_all(&migration);
        mark_all(folders);
    }
    for (size_t i = 0; i < folders->count; i++) {
        clean_folder(&migration, i);
    }
    if (migration.count > 0) {
        mark_all(folders);
    }
    unmark_all(folders);
    redo_records_release(&migration.redo);
    arena_release(&migration.arena);
    return keys;
}
