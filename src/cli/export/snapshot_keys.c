#include "cli/export/snapshot_keys.h"

#include "cli/backup/actions.h"
#include "cli/backup/coverage.h"
#include "cli/dynamodb/export_files.h"
#include "cli/restore/shown_key.h"
#include "cli/restore/staging.h"
#include "ring/database.h"
#include "server/system/clock.h"
#include "server/storage/folder.h"
#include "types/redis_payload.h"
#include "version/shown.h"

#define LIVE_ADVICE "With --live, the export takes no snapshot"

struct snapshot_key {
    struct job *job;
    struct view name;
    struct shown_key shown;
    struct wall_time now;
    struct arena *arena;
};

static enum pages_status visit_key(void *self, struct rdb_visitor visitor) {
    struct snapshot_key *key = self;
    const struct value *value = key->shown.value;
    bool is_readable = true;
    bool is_visited;
    if (key->shown.collection != NULL) {
        is_visited = restore_collection_visit(key->shown.collection, visitor, &is_readable);
    } else if (value_is_element(value)) {
        is_visited =
            redis_value_visit(collection_of(&key->shown.values, value_kind(value), key->now, key->arena), visitor);
    } else {
        is_visited = visitor.element(visitor.self,
                                     &(struct rdb_element){.kind = RDB_STRING, .strings = &value->bytes, .count = 1});
    }
    if (!is_readable) {
        job_fail(key->job, "cannot read %s from the snapshot", quote(key->name).text);
    }
    return is_visited ? PAGES_READ : PAGES_INTERRUPTED;
}

static void write_key(struct rdb_file *file, uint32_t database, struct snapshot_key *key) {
    struct value_source source = {.visit = visit_key, .self = key, .key = key->name};
    if (key->shown.collection != NULL) {
        source.expires_at_ms = restore_collection_facts(key->shown.collection).expires_at.ms;
    } else if (key->shown.value != NULL) {
        source.expires_at_ms = key->shown.value->expiry.at.ms;
        rdb_file_note_siblings(file, database, key->name,
                               object_siblings(&key->shown.values, key->now, key->arena).value_count);
    } else {
        return;
    }
    rdb_file_add_value(file, database, &source);
}

static void write_keys(struct rdb_file *file, struct backup_reader *reader, struct backup_coverage *coverage) {
    const struct wall_time now = {unix_time_ms()};
    struct arena arena = {0};
    for (struct backup_key stored; job_ok(file->job) && backup_reader_next(reader, &stored); arena_reset(&arena)) {
        const uint8_t database = database_of_key(stored.name);
        struct snapshot_key key = {.job = file->job, .name = database_strip(stored.name), .now = now, .arena = &arena};
        job_tick(file->job);
        if (key_is_internal(stored.name) || staging_owns_key(stored.name) ||
            !key_selection_has(&file->options->scope.source, database, key.name)) {
            continue;
        }
        backup_coverage_check_key(coverage, &stored);
        key.shown = shown_key_open(reader, &stored, now, &arena);
        write_key(file, database, &key);
        shown_key_close(&key.shown);
    }
    arena_release(&arena);
}

static bool refuse(struct job *job, const struct restore_report *report, const char *problem) {
    restore_report_print(report, job->command);
    return job_fail(job, "%s. " LIVE_ADVICE, problem);
}

/* Returns false as snapshot_keys_export() does. */
static bool read_backup(struct rdb_file *file, const char *folder, const struct temporary_backup *backup,
                        struct restore_report *report) {
    char error[BACKUP_ERROR_SIZE] = "no node could be copied";
    struct node_folders folders = {0};
    node_folders_of_backup(&folders, folder);
    struct backup_reader *reader =
        folders.count > 0 ? backup_reader_open(folders.paths, folders.count, report, error) : NULL;
    struct backup_coverage *coverage = reader != NULL ? backup_coverage_new(reader, report, backup->scope) : NULL;
    const bool is_complete = reader != NULL && restore_report_is_complete(report);
    const bool is_impossible = !is_complete && backup->lacks_access;
    if (is_impossible) {
        job_notify(file->job, "warning: the file is no snapshot, so it can have a part of a transaction: %s",
                   backup->problem);
    } else if (!is_complete) {
        refuse(file->job, report,
               backup->problem[0] != '\0' ? backup->problem
               : reader == NULL           ? error
                                          : "the snapshot is incomplete");
    } else {
        write_keys(file, reader, coverage);
        if (restore_report_is_complete(report)) {
            restore_report_print(report, file->job->command);
        } else {
            refuse(file->job, report, "the snapshot is damaged");
        }
    }
    if (reader != NULL) {
        backup_coverage_free(coverage);
        backup_reader_close(reader);
    }
    node_folders_release(&folders);
    return !is_impossible;
}

bool snapshot_keys_export(const struct address *address, struct rdb_file *file) {
    struct arena arena = {0};
    struct restore_report report;
    struct temporary_backup backup;
    const char *folder = arena_printf(&arena, "%s.snapshot", file->output.path);
    void (*on_tick)(void *self) = file->job->on_tick;
    restore_report_init(&report);
    (void)folder_remove(folder); /* of an interrupted export */
    file->job->on_tick = NULL;
    const bool is_copied = backup_collect_temporary(file->job, address, folder, &report, &backup);
    file->job->on_tick = on_tick;
    const bool is_possible = !is_copied || read_backup(file, folder, &backup, &report);
    (void)folder_remove(folder);
    restore_report_release(&report);
    arena_release(&arena);
    return is_possible;
}
