#include "cli/archive/upload.h"

#include "base/numbers.h"
#include "cli/archive/folder_size.h"
#include "cli/archive/local_state.h"
#include "cli/archive/locks.h"
#include "cli/backup/retention.h"
#include "cli/dynamodb/export_files.h"
#include "cli/units.h"
#include "server/system/clock.h"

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
        .takes_lock = true,
    };
    locks_remove_own_dead(upload->archive);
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

/* restic exits with 0 if it cannot read a snapshot, and restic 0.17 and 0.18 also if the store refuses to remove one.
 * So only the store's list shows what is gone. */
static enum restic_status forget(struct archive *archive, struct restic_ids ids, size_t *ret_removed) {
    const char **arguments = ARENA_ZEROED(&archive->arena, const char *, ids.count + 3);
    struct restic_ids remaining;
    arguments[0] = "restic";
    arguments[1] = "forget";
    for (size_t i = 0; i < ids.count; i++) {
        arguments[2 + i] = ids.items[i];
    }
    *ret_removed = 0;
    const enum restic_status status =
        restic_run(archive, &(struct restic_command){.arguments = arguments, .takes_lock = true});
    if (status == RESTIC_LOCKED) {
        return status;
    }
    if (!archive_list(archive, "snapshots", &remaining)) {
        return RESTIC_FAILED;
    }
    for (size_t i = 0; i < ids.count; i++) {
        *ret_removed += restic_ids_have(remaining, ids.items[i]) ? 0 : 1;
    }
    if (status == RESTIC_DONE && *ret_removed < ids.count) {
        archive->problem =
            arena_printf(&archive->arena, "%zu of %zu snapshots are still there; check that the store allows deletions",
                         ids.count - *ret_removed, ids.count);
        return RESTIC_FAILED;
    }
    return status;
}

/* restic saves a snapshot even if it could not read some files. */
static void withdraw_snapshot(struct upload *upload) {
    const char *id = upload->status.snapshot;
    size_t removed;
    (void)forget(upload->archive, (struct restic_ids){&id, 1}, &removed);
    if (removed == 0) {
        command_complain(upload->archive->job->command,
                         "snapshot %s may lack files, and could not be removed; run 'restic forget %s'", id, id);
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
static enum restic_status forget_old(struct upload *upload, const enum retention_verdict *verdicts) {
    struct restic_ids ids = {.items = ARENA_ARRAY(&upload->archive->arena, const char *, IDS_PER_FORGET)};
    for (size_t i = 0; i < upload->earlier.count && ids.count < IDS_PER_FORGET; i++) {
        if (verdicts[i] == RETENTION_REMOVE) {
            ids.items[ids.count++] = upload->earlier.items[i].id;
        }
    }
    return ids.count > 0 ? forget(upload->archive, ids, &upload->removed) : RESTIC_DONE;
}

/* restic 0.14 ignores a lock that it cannot read, such as another user's in a local folder. */
static enum restic_status prune(struct archive *archive, struct restore_report *report) {
    const struct restic_command command = {
        .arguments = RESTIC_ARGUMENTS("prune"), .may_be_silent = true, .takes_lock = true};
    struct restic_ids locks;
    if (!archive_list(archive, "locks", &locks)) {
        return RESTIC_FAILED;
    }
    if (locks.count > 0) {
        return RESTIC_LOCKED;
    }
    if (locks_were_just_removed(archive)) {
        (void)restore_report_add(report, FINDING_NOTE, "prune-postponed",
                                 "the lock of a killed run was just removed, so a later run will free the space of old "
                                 "backups");
        return RESTIC_DONE;
    }
    const enum restic_status status = restic_run(archive, &command);
    if (status == RESTIC_DONE) {
        archive_mark_clear(archive, ARCHIVE_MARK_PRUNE_DUE);
    }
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
        } else if (verdicts[i] == RETENTION_BEFORE_DELETION) {
            restore_report_item(report, FINDING_NOTE, "before-deletion", json_stringn(upload->earlier.items[i].id, 8),
                                "--archive-days spares these snapshots for now, because each is the last before a "
                                "flush or a table's deletion");
        }
    }
}

void upload_remove_old(struct upload *upload, uint32_t days, struct restore_report *report) {
    struct archive *archive = upload->archive;
    const size_t count = upload->earlier.count + 1;
    struct backup_summary *backups = archive_summaries(archive, upload->earlier);
    backups[count - 1] = upload->backup.summary;
    const enum retention_verdict *verdicts = retention_by_days(backups, count, days, &archive->arena);
    report_spared(upload, verdicts, report);
    /* The mark lets the next run make up for a prune that fails or finds the archive locked. */
    const bool is_first_of_day = retention_prunes(backups, count);
    if (is_first_of_day) {
        archive_mark_set(archive, ARCHIVE_MARK_PRUNE_DUE);
    }
    enum restic_status status = forget_old(upload, verdicts);
    if (status == RESTIC_DONE && !upload->backup.summary.has_lost_data &&
        (is_first_of_day || archive_mark_time(archive, ARCHIVE_MARK_PRUNE_DUE) != 0)) {
        status = prune(archive, report);
    }
    if (status == RESTIC_LOCKED) {
        (void)restore_report_add(report, FINDING_NOTE, "archive-locked",
                                 "another restic has locked the archive, so a later run will free the space of old "
                                 "backups; if none is running on any machine, run 'restic unlock'");
    } else if (status == RESTIC_FAILED) {
        archive_fail(archive, "remove old backups from");
    }
}
