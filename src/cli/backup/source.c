#include "cli/backup/source.h"

#include "cli/backup/deletions.h"
#include "cli/backup/history.h"
#include "cli/dynamodb/export_files.h"
#include "server/system/clock.h"

enum { AHEAD_S_MAX = 3600 };

bool source_options_read(const struct command *command, const struct option *options, struct source_options *source) {
    const char *time = options[SOURCE_OPTION_AT].value;
    const char *cluster = options[SOURCE_OPTION_CLUSTER].value;
    const char *problem =
        time != NULL ? time_text_parse(view_of_string(time), (int64_t)unix_time_ms(), &source->time) : NULL;
    source->has_time = time != NULL;
    source->cluster = cluster != NULL ? cluster : "";
    for (size_t i = 0; i < source->folder_count; i++) {
        if (!option_is_local(command, source->folders[i], ARCHIVE_ADVICE)) {
            return false;
        }
    }
    if (problem != NULL) {
        command_usage_error(command, "--at '%s' %s", time, problem);
    } else if (source->archive == NULL && source->folder_count == 0) {
        command_usage_error(command, "FOLDER is missing");
    } else if (cluster != NULL && (source->archive == NULL || cluster[0] == '\0')) {
        command_usage_error(command, "--cluster-id needs an id, and can only be used with --archive");
    } else if ((source->archive != NULL || source->has_time) && source->folder_count > 1) {
        command_usage_error(command, "--archive and --at take one FOLDER; put a time with spaces in quotes");
    } else {
        return true;
    }
    return false;
}

/* Scheduled backups go on after a mistake, so the newest one may already lack what the user is looking for. */
static const char *find_deletion(const struct backup_summary *backups, size_t chosen, struct arena *arena) {
    for (size_t i = chosen; i-- > 0;) {
        const char *deletion = deletion_text(deletion_after(backups, chosen + 1, i), arena);
        if (deletion != NULL) {
            return arena_printf(arena, "this backup was taken after %s; to bring that data back, add --at %s", deletion,
                                time_text_of(backups[i].time_s).text);
        }
    }
    return NULL;
}

/* Returns `count` after a failure. `repository` is NULL for an archive. */
static size_t choose(struct backup_source *source, const struct source_options *options,
                     const struct backup_summary *backups, size_t count, const struct repository *repository,
                     struct job *job) {
    const char *place = repository != NULL ? repository->path : options->archive->shown;
    const struct written_time *at = options->has_time ? &options->time : NULL;
    const size_t chosen = summaries_choose(backups, count, at);
    size_t oldest = 0;
    while (oldest < count && !backups[oldest].is_complete) {
        oldest++;
    }
    if (oldest == count) {
        job_fail(job, "%s has no complete backup; 'gramme backup --list' shows what it has", place);
    } else if (chosen == count) {
        job_fail(job, "%s has no complete backup from %s or earlier; its oldest is from %s", place,
                 time_text_of(options->time.ms / 1000).text, time_text_of(backups[oldest].time_s).text);
    } else {
        const size_t rebuild = summaries_find_rebuild(backups, chosen, &source->folders.arena);
        source->was_chosen = true;
        source->time_s = backups[chosen].time_s;
        source->is_named = summary_is_named(&backups[chosen], at);
        source->has_older = oldest < chosen;
        source->after_deletion = at == NULL ? find_deletion(backups, chosen, &source->folders.arena) : NULL;
        if (rebuild != chosen) {
            source->before_rebuild = arena_printf(&source->folders.arena, "%s",
                                                  repository != NULL ? repository->backups[rebuild].path
                                                                     : time_text_of(backups[rebuild].time_s).text);
        }
    }
    return chosen;
}

static void announce(const struct backup_source *source, const struct source_options *options, struct job *job) {
    if (options->has_time) {
        command_complain(job->command, "using the newest complete backup up to %s, which is from %s: %s",
                         time_text_of(options->time.ms / 1000).text, time_text_of(source->time_s).text, source->name);
    } else if (options->archive != NULL) {
        command_complain(job->command, "using the newest complete backup, which is from %s: %s",
                         time_text_of(source->time_s).text, source->name);
    }
}

/* ---- in an archive ---- */

static bool has_one_cluster(struct archive *archive, struct archived_backups backups, const char *wanted) {
    if (backups.count == 0 && wanted[0] != '\0') {
        return job_fail(archive->job,
                        "%s has no backup of a cluster with the id %s; 'gramme backup --list' shows the ids",
                        archive->address->shown, wanted);
    }
    for (size_t i = 1; i < backups.count; i++) {
        if (strcmp(backups.items[i].cluster, backups.items[0].cluster) != 0) {
            return job_fail(archive->job,
                            "%s has the backups of several clusters, such as %s and %s; choose one with --cluster-id",
                            archive->address->shown, backups.items[0].cluster, backups.items[i].cluster);
        }
    }
    return true;
}

static void download_chosen(struct backup_source *source, const struct source_options *options, struct archive *archive,
                            struct archived_backups backups) {
    const size_t chosen =
        choose(source, options, archive_summaries(archive, backups), backups.count, NULL, archive->job);
    if (chosen == backups.count) {
        return;
    }
    const struct archived_backup *backup = &backups.items[chosen];
    /* One upload with a wrong clock would otherwise hide all later ones. */
    if (!options->has_time && source->has_older &&
        backup->summary.time_s > (int64_t)unix_time_ms() / 1000 + AHEAD_S_MAX) {
        job_fail(archive->job, "the newest backup in %s is dated %s, which is in the future; choose one with --at",
                 options->archive->shown, time_text_of(backup->summary.time_s).text);
        return;
    }
    source->name = arena_printf(&source->folders.arena, "snapshot %.8s in %s", backup->id, options->archive->shown);
    announce(source, options, archive->job);
    const char *parent = options->folder_count > 0 ? options->folders[0] : NULL;
    if (!(options->reuses_download && download_reuse(&source->download, archive->job, backup, parent)) &&
        download_run(&source->download, archive, backup, parent)) {
        download_offer(&source->download, backup, parent);
    }
    if (job_ok(archive->job)) {
        (void)node_folders_find(&source->folders, (const char *[]){source->download.path.text}, 1, archive->job);
    }
}

static void find_in_archive(struct backup_source *source, const struct source_options *options, struct job *job) {
    struct archive archive = {.job = job, .address = options->archive};
    struct archived_backups backups;
    if (!archive_read(&archive, options->cluster, &backups)) {
        archive_fail(&archive, "read");
    } else if (has_one_cluster(&archive, backups, options->cluster)) {
        download_chosen(source, options, &archive, backups);
    }
    source->unreadable_snapshots = archive.unreadable_snapshots;
    arena_release(&archive.arena);
}

/* ---- in folders ---- */

static void find_in_repository(struct backup_source *source, const struct source_options *options,
                               struct repository *repository, struct job *job) {
    const struct backup_summary *backups = history_summarize_all(repository, &repository->arena);
    const size_t chosen = choose(source, options, backups, repository->count, repository, job);
    if (chosen < repository->count) {
        source->name = arena_printf(&source->folders.arena, "%s", repository->backups[chosen].path);
        announce(source, options, job);
        (void)node_folders_find(&source->folders, &source->name, 1, job);
    }
}

static void find_in_folders(struct backup_source *source, const struct source_options *options, struct job *job) {
    struct repository repository = {.lock = -1};
    source->name = options->folders[0];
    if (options->folder_count == 1 && !node_folder_has_manifest(source->name) &&
        !repository_read(&repository, source->name, job)) {
        return;
    }
    if (repository.count > 0) {
        find_in_repository(source, options, &repository, job);
    } else if (options->has_time) {
        job_fail(job, "%s has no backups to choose from; with --at, name the folder that you gave to --to",
                 source->name);
    } else {
        (void)node_folders_find(&source->folders, options->folders, options->folder_count, job);
    }
    repository_release(&repository);
}

bool backup_source_find(struct backup_source *source, const struct source_options *options, struct job *job) {
    if (options->archive != NULL) {
        find_in_archive(source, options, job);
    } else {
        find_in_folders(source, options, job);
        if (job_ok(job) && !node_folders_lock(&source->folders, FOLDERS_FOR_READING)) {
            job_fail(job, "%s is being removed by 'gramme backup --keep'; choose another backup", source->name);
        }
    }
    return job_ok(job);
}

void backup_source_check_archive(const struct backup_source *source, struct restore_report *report) {
    if (source->unreadable_snapshots > 0 && !source->is_named) {
        (void)restore_report_add(report, FINDING_MISSING, "unreadable-snapshots",
                                 "the archive has a damaged snapshot, which may be a newer backup; run 'restic check', "
                                 "or give this backup's exact time to --at");
    }
}

void backup_source_check_history(const struct backup_source *source, const struct backup_reader *reader,
                                 struct restore_report *report) {
    if (!source->was_chosen || source->is_named) {
        return;
    }
    if (source->after_deletion != NULL) {
        (void)restore_report_add(report, FINDING_NOTE, "after-deletion", "%s", source->after_deletion);
    }
    if (source->before_rebuild != NULL) {
        (void)restore_report_add(report, FINDING_MISSING, "older-backup",
                                 "every node has got a new data folder since %.600s, so this backup may lack "
                                 "its keys; name the backup that you want, or give its exact time to --at",
                                 source->before_rebuild);
    } else if (source->has_older && history_reports_lost_data(reader)) {
        (void)restore_report_add(report, FINDING_MISSING, "older-backup",
                                 "the cluster reported lost data when this backup was taken; name one from before "
                                 "that loss, which 'gramme backup --list' shows");
    }
}

void backup_source_release(struct backup_source *source, bool keeps_download) {
    download_release(&source->download, keeps_download);
    node_folders_release(&source->folders);
}
