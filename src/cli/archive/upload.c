#include "cli/archive/upload.h"

#include "base/numbers.h"
#include "cli/archive/folder_size.h"
#include "cli/archive/retention.h"
#include "cli/dynamodb/export_files.h"
#include "cli/units.h"
#include "server/clock.h"

enum { LOCK_WAIT_S_MAX = 120, LOCK_PAUSE_MS = 3000, IDS_PER_FORGET = 1000 };

static void take_status(void *self, struct view line) {
    upload_status_read(&((struct upload *)self)->status, line);
}

static uint64_t show_progress(void *self) {
    const struct upload *upload = self;
    job_progress(upload->archive->job, "%s of %s archived", units_of_bytes(upload->status.done_bytes).text,
                 units_of_bytes(upload->backup.bytes).text);
    return upload->status.done_bytes;
}

/* With a parent, restic reads only the new files. A new hard link changes a file's ctime, but not its contents. */
static enum restic_status save_snapshot(struct upload *upload) {
    const struct archived_backups earlier = upload->earlier;
    const struct time_text time = time_text_as("%F %T", upload->backup.summary.time_s);
    struct buffer tags = {0};
    snapshot_write_tags(&tags, &upload->backup);
    buffer_append_byte(&tags, '\0');
    const char *parent =
        earlier.count == 0 ? "--force"
                           : arena_printf(&upload->archive->arena, "--parent=%s", earlier.items[earlier.count - 1].id);
    const struct restic_command command = {
        .arguments = RESTIC_ARGUMENTS("backup", "--json", "--ignore-ctime", parent, "--host", upload->backup.cluster,
                                      "--time", time.text, "--tag", (const char *)buffer_view(&tags).data, "."),
        .folder = upload->folder,
        .on_line = take_status,
        .progress = show_progress,
        .self = upload,
    };
    const enum restic_status status = restic_run(upload->archive, &command);
    buffer_release(&tags);
    return status;
}

/* Another cluster that shares the archive locks it while it prunes. */
static enum restic_status save_when_unlocked(struct upload *upload) {
    struct job *job = upload->archive->job;
    const int64_t deadline_ms = clock_now_ms() + (int64_t)min_u64(job->timeout_s, LOCK_WAIT_S_MAX) * 1000;
    enum restic_status status;
    while ((status = save_snapshot(upload)) == RESTIC_LOCKED && clock_now_ms() + LOCK_PAUSE_MS < deadline_ms) {
        job_notify(job, "waiting: another restic has locked the archive");
        job_sleep(job, LOCK_PAUSE_MS);
    }
    return status;
}

/* restic saves a snapshot even if it could not read some files. */
static void withdraw_snapshot(struct upload *upload) {
    const char *id = upload->status.snapshot;
    if (restic_run(upload->archive, &(struct restic_command){.arguments = RESTIC_ARGUMENTS("forget", id)}) !=
        RESTIC_DONE) {
        command_complain(upload->archive->job->command,
                         "snapshot %s may lack files, and could not be removed; run 'restic forget %s'", id, id);
    }
}

/* The lock of a killed upload hinders no later one, but it would make the operator's `restic check` fail. */
static void clean_up_after_failure(struct upload *upload) {
    const struct archived_backups earlier = upload->earlier;
    if (upload->previous_s > (earlier.count > 0 ? earlier.items[earlier.count - 1].summary.time_s : 0)) {
        (void)restic_remove_stale_locks(upload->archive);
    }
}

bool upload_run(struct upload *upload) {
    struct archive *archive = upload->archive;
    const struct folder_size size = folder_size_of(upload->folder);
    archive->trusts_cache = true;
    upload->backup.files = size.files;
    upload->backup.bytes = size.bytes;
    const bool is_saved =
        archive_read(archive, upload->backup.cluster, &upload->earlier) && save_when_unlocked(upload) == RESTIC_DONE;
    const bool has_snapshot = upload->status.snapshot[0] != '\0';
    if (is_saved && has_snapshot) {
        clean_up_after_failure(upload);
        return true;
    }
    archive->problem = is_saved ? "restic has reported no snapshot; use restic 0.14 or later" : archive->problem;
    archive_fail(archive, "upload to");
    if (has_snapshot) {
        withdraw_snapshot(upload);
    }
    return false;
}

/* ---- retention ---- */

/* The rest of a longer list is left to the next run. */
static enum restic_status forget(struct upload *upload, const enum retention_verdict *verdicts) {
    const char **arguments = ARENA_ZEROED(&upload->archive->arena, const char *, IDS_PER_FORGET + 3);
    size_t count = 0;
    arguments[0] = "restic";
    arguments[1] = "forget";
    for (size_t i = 0; i < upload->earlier.count && count < IDS_PER_FORGET; i++) {
        if (verdicts[i] == RETENTION_REMOVE) {
            arguments[2 + count++] = upload->earlier.items[i].id;
        }
    }
    const enum restic_status status =
        count > 0 ? restic_run(upload->archive, &(struct restic_command){.arguments = arguments}) : RESTIC_DONE;
    upload->removed = status == RESTIC_DONE ? count : 0;
    return status;
}

static void report_spared(const struct upload *upload, const enum retention_verdict *verdicts,
                          struct restore_report *report) {
    if (upload->backup.summary.has_lost_data) {
        (void)restore_report_add(report, FINDING_NOTE, "data-lost",
                                 "the cluster reports lost data, so --archive-days removes nothing until you run "
                                 "'gramme cluster acknowledge-loss'");
    }
    for (size_t i = 0; i < upload->earlier.count; i++) {
        if (verdicts[i] == RETENTION_BEFORE_REBUILD) {
            restore_report_item(report, FINDING_NOTE, "cluster-rebuilt", json_stringn(upload->earlier.items[i].id, 8),
                                "--archive-days leaves these snapshots for you to remove with 'restic forget', because "
                                "every node has got a new data folder since");
        }
    }
}

void upload_remove_old(struct upload *upload, uint32_t days, struct restore_report *report) {
    struct archive *archive = upload->archive;
    const struct backup_summary *earlier = archive_summaries(archive, upload->earlier);
    const struct backup_summary *newest = &upload->backup.summary;
    const enum retention_verdict *verdicts =
        retention_judge(earlier, upload->earlier.count, newest, days, &archive->arena);
    report_spared(upload, verdicts, report);
    enum restic_status status = forget(upload, verdicts);
    if (status == RESTIC_DONE && retention_prunes(earlier, upload->earlier.count, newest)) {
        status = restic_run(archive,
                            &(struct restic_command){.arguments = RESTIC_ARGUMENTS("prune"), .may_be_silent = true});
    }
    if (status == RESTIC_LOCKED) {
        (void)restore_report_add(
            report, FINDING_NOTE, "archive-locked",
            "another restic is using the archive, so a later run will free the space of old backups");
    } else if (status == RESTIC_FAILED) {
        archive_fail(archive, "remove old backups from");
    }
}
