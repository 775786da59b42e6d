#include "cli/backup/history.h"

#include "base/hashing/hash.h"
#include "cli/backup/deletions.h"
#include "cli/backup/retention.h"
#include "cli/backup/table_rows.h"
#include "rocksdb/small_file.h"
#include "server/storage/backup.h"
#include "wire/members/member_record.h"

#include <stdlib.h>

static struct manifest_values read_whole_manifests(const struct stored_backup *backup, struct arena *arena) {
    struct node_folders folders = {0};
    node_folders_of_backup(&folders, backup->path);
    struct manifest_values manifests = {ARENA_ARRAY(arena, struct view, folders.count), folders.count};
    for (size_t i = 0; i < folders.count; i++) {
        struct buffer manifest = {0};
        (void)small_file_read(folders.paths[i], BACKUP_MANIFEST, &manifest);
        manifests.items[i] = arena_copy(arena, buffer_view(&manifest));
        buffer_release(&manifest);
    }
    node_folders_release(&folders);
    return manifests;
}

static struct manifest_values values_of(struct manifest_values manifests, const char *name, struct arena *arena) {
    struct manifest_values values = {ARENA_ARRAY(arena, struct view, manifests.count), manifests.count};
    for (size_t i = 0; i < manifests.count; i++) {
        values.items[i] = arena_copy(arena, manifest_value(manifests.items[i], name));
    }
    return values;
}

struct manifest_values history_read_manifests(const struct stored_backup *backup, const char *name,
                                              struct arena *arena) {
    struct arena scratch = {0};
    const struct manifest_values values = values_of(read_whole_manifests(backup, &scratch), name, arena);
    arena_release(&scratch);
    return values;
}

/* Releases up to 0.5.0 did not record the time of the cut, and named a backup when it began. */
struct backup_summary history_summarize(const struct stored_backup *backup, struct arena *arena) {
    struct arena scratch = {0};
    const struct manifest_values manifests = read_whole_manifests(backup, &scratch);
    const struct view first = manifests.count > 0 ? manifests.items[0] : VIEW("");
    struct backup_summary summary = {
        .time_s = backup->time_s,
        .stores = values_of(manifests, "store", arena),
        .is_complete = backup->state == BACKUP_COMPLETE,
        .flushes = arena_copy(arena, manifest_value(first, "flushes")),
        .tables = arena_copy(arena, manifest_value(first, "tables")),
        .series_end_s = (int64_t)(manifest_number(first, "series-end") & INT64_MAX),
    };
    if (!view_to_int64(manifest_value(first, "cut-ms"), &summary.cut_ms)) {
        summary.cut_ms = backup->time_s * 1000 + 999;
    }
    arena_release(&scratch);
    return summary;
}

struct backup_summary *history_summarize_all(const struct repository *repository, struct arena *arena) {
    struct backup_summary *summaries = ARENA_ARRAY(arena, struct backup_summary, repository->count + 1);
    for (size_t i = 0; i < repository->count; i++) {
        summaries[i] = history_summarize(&repository->backups[i], arena);
    }
    return summaries;
}

static void add_flushes(struct buffer *lines, const struct backup_reader *reader) {
    struct floors flushes = {0};
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        (void)floors_raise(&flushes, &backup_reader_folder(reader, i)->metadata.flush_floor);
    }
    buffer_append_string(lines, "flushes ");
    deletions_write_flushes(lines, &flushes);
    buffer_append_byte(lines, '\n');
}

/* A table that cannot be read counts as deleted, which spares the backup before this one. */
static void add_tables(struct buffer *lines, struct backup_reader *reader, struct restore_report *report,
                       struct arena *arena) {
    const struct backup_tables tables = backup_read_tables(reader, NULL, report, arena);
    struct listed_table *listed = ARENA_ARRAY(arena, struct listed_table, tables.count + 1);
    for (size_t i = 0; i < tables.count; i++) {
        const struct backup_table *table = &tables.all[i];
        listed[i] = (struct listed_table){table->definition.created_ms / 1000,
                                          (uint32_t)hash64(table->definition.name, table_identity(&table->sources[0]))};
    }
    buffer_append_string(lines, "tables ");
    deletions_write_tables(lines, listed, tables.count);
    buffer_append_byte(lines, '\n');
}

static void add_series(struct buffer *lines, const struct repository *repository, struct arena *arena) {
    struct backup_summary previous = {0};
    for (size_t i = repository->count - 1; i > 0 && previous.stores.count == 0; i--) {
        if (repository->backups[i - 1].state == BACKUP_COMPLETE) {
            previous = history_summarize(&repository->backups[i - 1], arena);
        }
    }
    const int64_t time_s = repository->backups[repository->count - 1].time_s;
    manifest_add_number(lines, "series-end",
                        (uint64_t)retention_series_end(previous.stores.count > 0 ? &previous : NULL, time_s));
}

static bool append_to_manifests(const struct backup_reader *reader, struct view lines, struct job *job) {
    struct buffer manifest = {0};
    int error = 0;
    for (size_t i = 0; i < backup_reader_count(reader) && error == 0; i++) {
        const struct backup_folder *folder = backup_reader_folder(reader, i);
        buffer_set(&manifest, buffer_view(&folder->manifest));
        buffer_append_view(&manifest, lines);
        error = small_file_replace(folder->path, BACKUP_MANIFEST, buffer_view(&manifest));
        if (error != 0) {
            job_fail(job, "cannot write to %s: %s", folder->path, strerrordesc_np(error));
        }
    }
    buffer_release(&manifest);
    return error == 0;
}

/* It has a reader of its own, because damage in one node's list of tables must not make the backup incomplete. */
bool history_record(const struct repository *repository, const struct node_folders *folders, struct job *job) {
    char error[BACKUP_ERROR_SIZE];
    struct arena arena = {0};
    struct buffer lines = {0};
    struct restore_report ignored;
    restore_report_init(&ignored);
    struct backup_reader *reader = backup_reader_open(folders->paths, folders->count, &ignored, error);
    bool is_recorded = false;
    if (reader != NULL) {
        add_flushes(&lines, reader);
        add_tables(&lines, reader, &ignored, &arena);
        add_series(&lines, repository, &arena);
        is_recorded = append_to_manifests(reader, buffer_view(&lines), job);
        backup_reader_close(reader);
    } else {
        job_fail(job, "%s", error);
    }
    restore_report_release(&ignored);
    buffer_release(&lines);
    arena_release(&arena);
    return is_recorded;
}

bool history_has_plausible_time(const struct stored_backup *backup, struct arena *arena) {
    enum { DIFFERENCE_S_MAX = 3600 };
    const struct manifest_values times = history_read_manifests(backup, "time", arena);
    for (size_t i = 0; i < times.count; i++) {
        struct written_time time;
        if (time_text_parse(times.items[i], 0, &time) == NULL &&
            llabs(time.ms / 1000 - backup->time_s) <= DIFFERENCE_S_MAX) {
            return true;
        }
    }
    return false;
}

bool history_reports_lost_data(const struct backup_reader *reader) {
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        struct reader record = reader_of(buffer_view(&backup_reader_folder(reader, i)->metadata.data_loss));
        struct loss_report loss;
        if (reader_left(&record) > 0 && loss_report_decode(&record, &loss) && loss_report_is_open(loss)) {
            return true;
        }
    }
    return false;
}
