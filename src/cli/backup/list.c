/* `gramme backup --list`, which reads only the manifests, or the tags of an archive. */
#include "cli/backup/actions.h"
#include "cli/backup/deletions.h"
#include "cli/backup/history.h"
#include "cli/backup/repository.h"
#include "cli/dynamodb/export_files.h"
#include "cli/restore/report.h"
#include "cli/units.h"
#include "rocksdb/small_file.h"
#include "server/storage/backup.h"

#include <inttypes.h>
#include <stdio.h>

struct overview {
    size_t nodes;
    uint64_t members;
    uint64_t records;
    uint64_t copied_bytes;
};

static struct overview overview_of(const struct stored_backup *backup) {
    struct node_folders folders = {0};
    node_folders_of_backup(&folders, backup->path);
    struct overview overview = {.nodes = folders.count};
    for (size_t i = 0; i < folders.count; i++) {
        struct buffer manifest = {0};
        (void)small_file_read(folders.paths[i], BACKUP_MANIFEST, &manifest);
        overview.members = manifest_number(buffer_view(&manifest), "members");
        overview.records += manifest_number(buffer_view(&manifest), "records");
        overview.copied_bytes += manifest_number(buffer_view(&manifest), "copied-bytes");
        buffer_release(&manifest);
    }
    node_folders_release(&folders);
    return overview;
}

static void finish_rows(json_t *rows, bool json) {
    if (json) {
        (void)json_dumpf(rows, stdout, JSON_COMPACT);
        putchar('\n');
    }
    json_decref(rows);
}

/* Adds to the row what was deleted after the backup, and returns the same for its line. */
static const char *mark_deletion(json_t *row, struct deletion deletion, struct arena *arena) {
    const char *text = deletion_text(deletion, arena);
    if (text == NULL) {
        return "";
    }
    json_object_set_new(row, "last_before", json_string(text));
    return arena_printf(arena, ", the last before %s", text);
}

void backup_list(struct job *job, const char *folder, bool json) {
    static const char *const states[] = {
        [BACKUP_COMPLETE] = "complete", [BACKUP_INCOMPLETE] = "incomplete", [BACKUP_PARTIAL] = "partial"};
    struct repository repository;
    json_t *rows = json_array();
    if (repository_read(&repository, folder, job) && repository.count == 0) {
        job_fail(job, "%s has no backups; name the folder that you gave to --to", folder);
    }
    const struct backup_summary *summaries = history_summarize_all(&repository, &repository.arena);
    for (size_t i = 0; i < repository.count; i++) {
        const struct stored_backup *backup = &repository.backups[i];
        const struct overview overview = overview_of(backup);
        json_array_append_new(
            rows, json_pack("{s:o, s:s, s:I, s:I, s:I, s:I, s:I}", "path", report_string(backup->path), "state",
                            states[backup->state], "time", (json_int_t)backup->time_s, "nodes",
                            (json_int_t)overview.nodes, "members", (json_int_t)overview.members, "records",
                            (json_int_t)overview.records, "copied_bytes", (json_int_t)overview.copied_bytes));
        const char *mark =
            mark_deletion(json_array_get(rows, i), deletion_after(summaries, repository.count, i), &repository.arena);
        if (!json) {
            job_print(job, "%s  %s, %zu of %" PRIu64 " nodes, %" PRIu64 " records, %.1f MiB copied%s", backup->path,
                      states[backup->state], overview.nodes, overview.members, overview.records,
                      mebibytes(overview.copied_bytes), mark);
        }
    }
    finish_rows(rows, json);
    repository_release(&repository);
}

/* An archive can have the backups of several clusters. */
static struct deletion deletion_after_archived(struct archived_backups backups, size_t index) {
    for (size_t i = index + 1; i < backups.count; i++) {
        const struct archived_backup *next = &backups.items[i];
        if (next->summary.is_complete && strcmp(next->cluster, backups.items[index].cluster) == 0) {
            return deletion_after((struct backup_summary[]){backups.items[index].summary, next->summary}, 2, 0);
        }
    }
    return (struct deletion){0};
}

static json_t *describe_archived(struct archive *archive, struct archived_backups backups, size_t index, bool json) {
    const struct archived_backup *backup = &backups.items[index];
    const char *state = backup->summary.is_complete ? "complete" : "incomplete";
    json_t *row = json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:b}", "snapshot", backup->id, "cluster_id",
                            backup->cluster, "state", state, "time", (json_int_t)backup->summary.time_s, "nodes",
                            (json_int_t)backup->nodes, "members", (json_int_t)backup->members, "records",
                            (json_int_t)backup->records, "bytes", (json_int_t)backup->bytes, "lost_data",
                            backup->summary.has_lost_data);
    const char *mark = mark_deletion(row, deletion_after_archived(backups, index), &archive->arena);
    if (!json) {
        job_print(archive->job,
                  "%s  %s, %" PRIu64 " of %" PRIu64 " nodes, %" PRIu64 " records, %s, snapshot %.8s, cluster %s%s%s",
                  time_text_of(backup->summary.time_s).text, state, backup->nodes, backup->members, backup->records,
                  units_of_bytes(backup->bytes).text, backup->id, backup->cluster,
                  backup->summary.has_lost_data ? ", reports lost data" : "", mark);
    }
    return row;
}

void backup_list_archive(struct job *job, const struct source_options *options, bool json) {
    struct archive archive = {.job = job, .address = options->archive};
    struct archived_backups backups = {0};
    json_t *rows = json_array();
    if (!archive_read(&archive, options->cluster, &backups)) {
        archive_fail(&archive, "read");
    } else if (backups.count == 0) {
        job_fail(job, "%s has no backups%s", options->archive->shown,
                 options->cluster[0] != '\0' ? " of that cluster" : "");
    }
    for (size_t i = 0; i < backups.count; i++) {
        json_array_append_new(rows, describe_archived(&archive, backups, i, json));
    }
    finish_rows(rows, json);
    arena_release(&archive.arena);
}
