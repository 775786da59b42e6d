/* `gramme backup --to`. */
#include "base/numbers.h"
#include "cli/archive/upload.h"
#include "cli/backup/actions.h"
#include "cli/backup/announcement.h"
#include "cli/backup/coverage.h"
#include "cli/backup/history.h"
#include "cli/backup/node_copy.h"
#include "cli/backup/repository.h"
#include "cli/backup/retention.h"
#include "cli/dynamodb/export_files.h"
#include "cli/login.h"
#include "cli/remote/remote.h"
#include "cli/cluster/troubles.h"
#include "cli/units.h"
#include "server/storage/backup.h"
#include "server/system/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

struct collector {
    struct job *job;
    const struct backup_options *options;
    struct arena arena;
    struct view cluster_id;
    struct node_copy *copies; /* of all members, the chosen ones first */
    size_t member_count;
    size_t count; /* of those that are copied */
    enum member_scope scope;
    struct repository repository;
    struct restore_report report;
    json_t *removed;
    bool has_lost_data; /* older backups may have the only copy of it */
    int64_t cut_at_ms;  /* monotonic */
    struct archive archive;
    struct upload upload;
    bool is_archived;
};

static bool has_member(const struct collector *collector, struct node_id id) {
    for (size_t i = 0; i < collector->member_count; i++) {
        if (node_id_equal(collector->copies[i].cut.id, id)) {
            return true;
        }
    }
    return false;
}

static void add_members(struct collector *collector, struct view members, enum member_scope scope,
                        struct view asked_node) {
    char *text = memcpy(arena_take(&collector->arena, members.size), members.data, members.size);
    for (const char *line; (line = information_next_member_in(&text, scope)) != NULL;) {
        struct node_copy copy = {.node = information_field(line, "id"), .timeout_s = collector->job->timeout_s};
        if (node_id_from_text(copy.node.text, &copy.cut.id) && !has_member(collector, copy.cut.id) &&
            address_parse(information_field(line, "address").text, &copy.address)) {
            copy.route =
                view_equal(asked_node, view_of_string(copy.node.text)) ? collector->options->address : copy.address;
            collector->copies = arena_grow(&collector->arena, collector->copies, collector->member_count, sizeof(copy));
            collector->copies[collector->member_count++] = copy;
        }
    }
}

static bool find_members(struct collector *collector) {
    const struct address *address = &collector->options->address;
    struct job *job = collector->job;
    const struct resp_reply *ids;
    struct client client;
    client_init(&client);
    const char *text = login_connect(&client, address, REMOTE_CONNECT_MS)
                           ? information_ask(&client, "members", REMOTE_REPLY_MS)
                           : NULL;
    const struct view members = arena_copy(&collector->arena, view_of(text, text != NULL ? strlen(text) + 1 : 0));
    if (text == NULL || !client_ask(&client, WORDS(VIEW("CONFIG"), VIEW("GET"), VIEW("*-id")), REMOTE_REPLY_MS, &ids)) {
        job_fail(job, "%s", client.error);
        job->exit_code = EXIT_CODE_UNREACHABLE;
    } else if (reply_is_error(ids)) {
        job_fail(job, "%s %s", address->text, trouble_of_error(ids->text).text);
    } else {
        collector->cluster_id = arena_copy(&collector->arena, reply_field(ids, "cluster-id")->text);
        add_members(collector, members, collector->scope, reply_field(ids, "node-id")->text);
        collector->count = collector->member_count;
        add_members(collector, members, MEMBERS_ALL, reply_field(ids, "node-id")->text);
    }
    client_release(&client);
    return collector->count > 0 ||
           job_fail(job, "%s reports no members; check that it is a Gramme node", address->text);
}

/* With two clusters in one repository, a restore could take the backup of one for that of the other. */
static bool check_cluster(struct collector *collector) {
    const struct repository *repository = &collector->repository;
    struct manifest_values ids = {0};
    for (size_t i = repository->count; i > 0 && ids.count == 0; i--) {
        ids = history_read_manifests(&repository->backups[i - 1], "cluster-id", &collector->arena);
    }
    return ids.count == 0 || manifest_values_have(ids, collector->cluster_id) ||
           job_fail(collector->job, "%s has the backups of another cluster; choose another folder", repository->path);
}

static void find_previous(const struct repository *repository, struct node_copy *copy) {
    for (size_t i = repository->count; i > 0; i--) {
        const struct backup_path folder = backup_path(repository->backups[i - 1].path, copy->node.text);
        if (access(backup_path(folder.text, BACKUP_MANIFEST).text, F_OK) == 0) {
            copy->previous = folder;
            return;
        }
    }
}

static uint64_t copied_bytes(const struct collector *collector) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < collector->count; i++) {
        bytes += collector->copies[i].copied_bytes;
    }
    return bytes;
}

static enum cut_verdict open_snapshots(struct collector *collector) {
    const struct cut_plan plan = {
        .job = collector->job,
        .nodes = ARENA_ARRAY(&collector->arena, struct cut_node *, collector->count),
        .count = collector->count,
        .command = VIEW("GRAMME.SNAPSHOT"),
        .copies_all_regions = collector->scope == MEMBERS_ALL,
    };
    for (size_t i = 0; i < collector->count; i++) {
        plan.nodes[i] = &collector->copies[i].cut;
    }
    return cut_take(&plan);
}

/* Returns when the threads of the copies from `first` on are ready for the cut. */
static void prepare_copies(struct collector *collector, const struct stored_backup *backup, size_t first,
                           pthread_barrier_t *start) {
    pthread_barrier_init(start, NULL, (unsigned)(collector->count - first) + 1);
    for (size_t i = first; i < collector->count; i++) {
        struct node_copy *copy = &collector->copies[i];
        copy->folder = backup_path(backup->path, copy->node.text);
        copy->start = start;
        if (!collector->options->is_full) {
            find_previous(&collector->repository, copy);
        }
        int error = pthread_create(&copy->thread, NULL, node_copy_run, copy);
        ENSURE(error == 0);
    }
    (void)pthread_barrier_wait(start);
}

static void include_all_regions(struct collector *collector) {
    collector->scope = MEMBERS_ALL;
    collector->count = collector->member_count;
    (void)restore_report_add(
        &collector->report, FINDING_NOTE, "all-regions",
        "the writes of another region did not arrive in time, so the backup needs the nodes of all regions");
}

static void copy_nodes(struct collector *collector, struct stored_backup *backup) {
    enum { POLL_MS = 20 };
    const size_t chosen_count = collector->count;
    pthread_barrier_t start_of_chosen;
    pthread_barrier_t start_of_others;
    prepare_copies(collector, backup, 0, &start_of_chosen);
    enum cut_verdict verdict = open_snapshots(collector);
    if (verdict == CUT_REGION_BEHIND) {
        include_all_regions(collector);
    }
    prepare_copies(collector, backup, chosen_count, &start_of_others);
    verdict = verdict == CUT_REGION_BEHIND ? open_snapshots(collector) : verdict;
    cut_explain(&collector->report, verdict);
    const uint64_t cut_ms = unix_time_ms();
    collector->cut_at_ms = clock_now_ms();
    /* A name from before the cut would hide that the backup has later writes. */
    backup->time_s = (int64_t)max_u64((uint64_t)backup->time_s, cut_ms / 1000);
    for (size_t i = 0; i < collector->count; i++) {
        collector->copies[i].cut_ms = cut_ms;
        collector->copies[i].marks = cut_marks(verdict, collector->scope == MEMBERS_ALL);
    }
    (void)pthread_barrier_wait(&start_of_chosen);
    (void)pthread_barrier_wait(&start_of_others);
    for (size_t i = 0; i < collector->count; i++) {
        while (pthread_tryjoin_np(collector->copies[i].thread, NULL) != 0) {
            if (isatty(STDERR_FILENO) != 0) {
                job_progress(collector->job, "%.1f MiB copied", mebibytes(copied_bytes(collector)));
            }
            job_sleep(collector->job, POLL_MS);
        }
    }
    pthread_barrier_destroy(&start_of_chosen);
    pthread_barrier_destroy(&start_of_others);
}

/* Opens the backup as a restore would. It stays partial if it has nothing to restore. */
static enum backup_state judge(struct collector *collector, const struct stored_backup *backup) {
    char error[BACKUP_ERROR_SIZE] = "no node could be copied";
    struct node_folders folders = {0};
    enum backup_state state = BACKUP_PARTIAL;
    node_folders_of_backup(&folders, backup->path);
    struct backup_reader *reader =
        folders.count > 0 ? backup_reader_open(folders.paths, folders.count, &collector->report, error) : NULL;
    if (reader != NULL) {
        backup_coverage_free(backup_coverage_new(reader, &collector->report, collector->scope));
        collector->has_lost_data = history_reports_lost_data(reader);
        backup_reader_close(reader);
        if (history_record(&collector->repository, &folders, collector->job)) {
            state = restore_report_is_complete(&collector->report) ? BACKUP_COMPLETE : BACKUP_INCOMPLETE;
        }
    } else {
        (void)restore_report_add(&collector->report, FINDING_MISSING, "nodes", "%s", error);
    }
    node_folders_release(&folders);
    return state;
}

static void remove_unless_read(struct collector *collector, struct stored_backup *backup) {
    const char *path = backup->path;
    struct node_folders folders = {0};
    node_folders_of_backup(&folders, path);
    if (!node_folders_lock(&folders, FOLDERS_FOR_REMOVAL)) {
        restore_report_item(&collector->report, FINDING_NOTE, "backup-in-use", report_string(path),
                            "--keep leaves these backups to a later run, because another command is reading them");
    } else if (repository_remove(&collector->repository, backup, collector->job)) {
        json_array_append_new(collector->removed, report_string(path));
    }
    node_folders_release(&folders);
}

static void remove_old_backups(struct collector *collector) {
    struct repository *repository = &collector->repository;
    struct arena *arena = &collector->arena;
    struct backup_summary *summaries = history_summarize_all(repository, arena);
    struct stored_backup **backups = ARENA_ARRAY(arena, struct stored_backup *, repository->count);
    size_t count = 0;
    if (collector->has_lost_data) {
        (void)restore_report_add(
            &collector->report, FINDING_NOTE, "data-lost",
            "the cluster reports lost data, so --keep removes nothing until you run 'gramme cluster acknowledge-loss'");
        return;
    }
    for (size_t i = 0; i < repository->count; i++) {
        if ((summaries[i].stores.count > 0 && repository->backups[i].state != BACKUP_PARTIAL) ||
            i == repository->count - 1) {
            summaries[count] = summaries[i];
            backups[count++] = &repository->backups[i];
        }
    }
    const enum retention_verdict *verdicts = retention_by_count(
        summaries, count, collector->options->keep, history_has_plausible_time(backups[count - 1], arena), arena);
    for (size_t i = count; i-- > 0;) {
        if (verdicts[i] == RETENTION_BEFORE_REBUILD) {
            restore_report_item(&collector->report, FINDING_NOTE, "cluster-rebuilt", report_string(backups[i]->path),
                                "--keep leaves these backups for you to delete, because "
                                "every node has got a new data folder since");
        } else if (verdicts[i] == RETENTION_BEFORE_DELETION) {
            restore_report_item(&collector->report, FINDING_NOTE, "before-deletion", report_string(backups[i]->path),
                                "--keep spares these backups for now, because each is the last before a flush or a "
                                "table's deletion");
        } else if (verdicts[i] == RETENTION_REMOVE) {
            remove_unless_read(collector, backups[i]);
        }
    }
}

static void archive_backup(struct collector *collector, const struct stored_backup *backup) {
    struct archived_backup archived = {
        .cluster = arena_printf(&collector->arena, "%.*s", (int)collector->cluster_id.size,
                                (const char *)collector->cluster_id.data),
        .summary = history_summarize(backup, &collector->arena),
        .members = collector->member_count,
    };
    archived.summary.has_lost_data = collector->has_lost_data;
    for (const struct node_copy *copy = collector->copies; copy < collector->copies + collector->count; copy++) {
        archived.nodes += copy->error[0] == '\0' ? 1 : 0;
        archived.records += copy->error[0] == '\0' ? copy->totals.records : 0;
    }
    collector->job->hides_progress = isatty(STDERR_FILENO) == 0 && collector->options->json;
    collector->archive = (struct archive){
        .job = collector->job, .address = collector->options->archive, .backup_folder = collector->repository.path};
    collector->upload = (struct upload){.archive = &collector->archive, .folder = backup->path, .backup = archived};
    collector->is_archived = upload_run(&collector->upload);
}

/* A time in the future would make all other backups look old. */
static void remove_old_archived(struct collector *collector, const struct stored_backup *backup) {
    if (history_has_plausible_time(backup, &collector->arena)) {
        upload_remove_old(&collector->upload, collector->options->archive_days, &collector->report);
    } else {
        (void)restore_report_add(&collector->report, FINDING_NOTE, "wrong-time",
                                 "--archive-days removes nothing, because the backup's time is over an hour off from "
                                 "the nodes' clocks; correct the clock, and delete local backups from the future");
    }
}

static void finish_complete_backup(struct collector *collector, const struct stored_backup *backup) {
    const struct backup_options *options = collector->options;
    enum backup_outcome outcome = BACKUP_OUTCOME_LOCAL;
    if (options->archive != NULL) {
        archive_backup(collector, backup);
        outcome = collector->is_archived ? BACKUP_OUTCOME_ARCHIVED : BACKUP_OUTCOME_NOT_ARCHIVED;
    }
    backup_announce(collector->job, &options->address, VIEW("GRAMME.SNAPSHOT"), outcome, collector->cut_at_ms);
    if (outcome != BACKUP_OUTCOME_NOT_ARCHIVED && options->keep > 0) {
        remove_old_backups(collector);
    }
    if (collector->is_archived && options->archive_days > 0) {
        remove_old_archived(collector, backup);
    }
}

static bool has_succeeded(const struct collector *collector, const struct stored_backup *backup) {
    return backup->state == BACKUP_COMPLETE && (collector->options->archive == NULL || collector->is_archived);
}

static void print_nodes(struct collector *collector) {
    for (size_t i = 0; i < collector->count; i++) {
        const struct node_copy *copy = &collector->copies[i];
        if (copy->error[0] != '\0') {
            command_complain(collector->job->command, "the backup of %s failed: %s", copy->address.text, copy->error);
        } else if (!collector->options->json) {
            job_print(collector->job, "%-21s  %" PRIu64 " records, %.1f MiB copied", copy->address.text,
                      copy->totals.records, mebibytes(copy->copied_bytes));
        }
        if (copy->previous_is_damaged) {
            (void)restore_report_add(
                &collector->report, FINDING_NOTE, "previous-backup-damaged",
                "%s cannot be read, so that node was copied in full; check the earlier backups with --verify",
                copy->previous.text);
        }
    }
}

static json_t *describe(const struct collector *collector, const struct stored_backup *backup) {
    json_t *nodes = json_array();
    for (size_t i = 0; i < collector->count; i++) {
        const struct node_copy *copy = &collector->copies[i];
        json_array_append_new(nodes,
                              json_pack("{s:o, s:s, s:b, s:I, s:I, s:o}", "address", report_string(copy->address.text),
                                        "node", copy->node.text, "made", copy->error[0] == '\0', "records",
                                        (json_int_t)copy->totals.records, "copied_bytes",
                                        (json_int_t)copy->copied_bytes, "why", report_string(copy->error)));
    }
    json_t *result =
        json_pack("{s:b, s:o, s:I, s:o, s:O}", "complete", has_succeeded(collector, backup), "path",
                  backup->state == BACKUP_PARTIAL ? json_null() : report_string(backup->path), "copied_bytes",
                  (json_int_t)copied_bytes(collector), "backups", nodes, "removed", collector->removed);
    if (collector->is_archived) {
        const struct upload *upload = &collector->upload;
        json_object_set_new(result, "archive",
                            json_pack("{s:s, s:I, s:I, s:I}", "snapshot", upload->status.snapshot, "time",
                                      (json_int_t)backup->time_s, "added_bytes", (json_int_t)upload->status.added_bytes,
                                      "removed", (json_int_t)upload->removed));
    }
    return result;
}

static void print_success(const struct collector *collector, const struct stored_backup *backup) {
    const struct upload *upload = &collector->upload;
    struct job *job = collector->job;
    for (size_t i = 0; i < json_array_size(collector->removed); i++) {
        job_print(job, "removed %s", json_string_value(json_array_get(collector->removed, i)));
    }
    if (upload->removed > 0) {
        job_print(job, "removed %zu old backup%s from the archive", upload->removed, plural(upload->removed));
    }
    if (collector->is_archived) {
        job_print(job, "archived: snapshot %.8s in %s, %s added", upload->status.snapshot,
                  collector->options->archive->shown, units_of_bytes(upload->status.added_bytes).text);
    }
    job_print(job, "complete: %s", backup->path);
}

static void print_result(struct collector *collector, const struct stored_backup *backup) {
    struct job *job = collector->job;
    print_nodes(collector);
    restore_report_print(&collector->report, job->command);
    if (collector->options->json) {
        restore_report_print_json(&collector->report, describe(collector, backup));
    } else if (has_succeeded(collector, backup)) {
        print_success(collector, backup);
    }
    if (backup->state == BACKUP_INCOMPLETE) {
        job_fail(job, "the backup is incomplete; what could be copied is in %s", backup->path);
    } else if (backup->state == BACKUP_PARTIAL) {
        job_fail(job, "no backup was made");
    } else if (!has_succeeded(collector, backup)) {
        command_complain(job->command, "the backup was not archived; it exists only in %s", backup->path);
    }
}

static void make_backup(struct collector *collector) {
    struct repository *repository = &collector->repository;
    struct stored_backup *backup = repository_add(repository, collector->job);
    if (backup == NULL) {
        return;
    }
    copy_nodes(collector, backup);
    enum backup_state state = judge(collector, backup);
    if (state == BACKUP_PARTIAL) {
        (void)repository_remove(repository, backup, collector->job);
    } else if (repository_set_state(repository, backup, state, collector->job) && state == BACKUP_COMPLETE) {
        finish_complete_backup(collector, backup);
    }
    print_result(collector, backup);
}

void backup_collect(struct job *job, const struct backup_options *options) {
    struct collector collector = {.job = job, .options = options, .scope = options->scope, .removed = json_array()};
    restore_report_init(&collector.report);
    backup_allow_many_files();
    if (find_members(&collector)) {
        if (repository_lock(&collector.repository, options->folder, job) && check_cluster(&collector)) {
            make_backup(&collector);
        }
        repository_release(&collector.repository);
    }
    json_decref(collector.removed);
    restore_report_release(&collector.report);
    arena_release(&collector.archive.arena);
    arena_release(&collector.arena);
}

bool backup_collect_temporary(struct job *job, const struct address *address, const char *folder,
                              struct restore_report *report, struct temporary_backup *ret_backup) {
    const struct backup_options options = {.address = *address, .is_full = true};
    struct collector collector = {.job = job, .options = &options, .scope = MEMBERS_LOCAL, .report = *report};
    *ret_backup = (struct temporary_backup){0};
    backup_allow_many_files();
    if (mkdir(folder, S_IRWXU) != 0) {
        return job_fail(job, "cannot create %s: %s", folder, strerror(errno));
    }
    if (find_members(&collector)) {
        for (size_t i = 0; i < collector.member_count; i++) {
            collector.copies[i].omits_attachments = true;
        }
        copy_nodes(&collector, &(struct stored_backup){.path = folder});
    }
    for (const struct node_copy *copy = collector.copies; copy != NULL && copy < collector.copies + collector.count;
         copy++) {
        ret_backup->lacks_access |= copy->cut.state != CUT_NODE_READY;
        if (copy->error[0] != '\0') {
            (void)snprintf(ret_backup->problem, sizeof(ret_backup->problem), "cannot copy %s: %.600s",
                           copy->address.text, copy->error);
        }
    }
    ret_backup->scope = collector.scope;
    *report = collector.report;
    arena_release(&collector.arena);
    return job_ok(job);
}
