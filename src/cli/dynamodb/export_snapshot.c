#include "cli/dynamodb/export_snapshot.h"

#include "base/numbers.h"
#include "cli/stop_signals.h"
#include "server/system/clock.h"

#include <inttypes.h>

enum { LEASE_S_MIN = 10, LEASE_S_MAX = 600, RENEWALS_PER_LEASE = 4, ATTEMPTS_MAX = 2 };

/* The lease grows with the work that its loss would waste. The first backup may have been lost because of a stall or a
 * wrong clock, so the second has the longest lease from the start. */
static void write_lease(struct export_snapshot *snapshot, struct json *json) {
    const uint64_t age_s = (uint64_t)(clock_now_ms() - snapshot->began_ms) / 1000;
    const uint64_t lease_s = snapshot->attempts > 1 ? LEASE_S_MAX : min_u64(LEASE_S_MIN + age_s, LEASE_S_MAX);
    json_number(json, VIEW("GrammeLeaseSeconds"), lease_s);
    snapshot->renews_ms = clock_now_ms() + (int64_t)lease_s * 1000 / RENEWALS_PER_LEASE;
}

static struct table_request describe(struct export_snapshot *snapshot, struct arena *arena) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "BackupArn", snapshot->arn);
    if (clock_now_ms() >= snapshot->renews_ms) {
        write_lease(snapshot, &json);
    }
    return table_request_run(snapshot->remote, "DescribeBackup", request_end(&json, arena), arena);
}

/* Only a backup that expires can have a lease, which then replaces the given days. */
static struct table_request create(struct export_snapshot *snapshot) {
    enum { KEEP_DAYS = 2 };
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", snapshot->table);
    json_text(&json, VIEW("BackupName"), EXPORT_BACKUP_NAME);
    json_number(&json, VIEW("GrammeKeepDays"), KEEP_DAYS);
    if (snapshot->time_s != 0) {
        json_number(&json, VIEW("GrammeDateTime"), snapshot->time_s);
    }
    snapshot->attempts++;
    snapshot->began_ms = clock_now_ms();
    write_lease(snapshot, &json);
    return table_request_run(snapshot->remote, "CreateBackup", request_end(&json, &snapshot->arena), &snapshot->arena);
}

static bool goes_on(struct job *job) {
    return stop_signals_have_come() ? job_fail(job, "the export was interrupted; run it again") : job_ok(job);
}

/* Returns the last request, which has a reply if the backup is available or the job has been interrupted. */
static struct table_request create_and_await(struct export_snapshot *snapshot) {
    enum { PAUSE_MS_STEP = 100, PAUSE_MS_MAX = 1000 };
    struct job *job = snapshot->remote->job;
    struct table_request request = create(snapshot);
    snapshot->arn = member_text(member(request.reply, "BackupDetails"), "BackupArn");
    for (int64_t pause_ms = PAUSE_MS_STEP; request.reply != NULL && goes_on(job); pause_ms += PAUSE_MS_STEP) {
        job_sleep(job, pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX);
        request = describe(snapshot, &snapshot->arena);
        const struct json_value *backup = member(request.reply, "BackupDescription");
        const struct view status = member_text(member(backup, "BackupDetails"), "BackupStatus");
        if (view_equal(status, VIEW("INCOMPLETE"))) {
            (void)job_fail(job, "the cluster has lost data during the export; run it again");
        }
        if (view_equal(status, VIEW("AVAILABLE"))) {
            break;
        }
        job_progress(job, "taking a snapshot: %" PRIu64 " items copied",
                     text_number(member_text(member(backup, "SourceTableDetails"), "ItemCount")));
    }
    return request;
}

/* A user who may only read, or a cluster that lacks space, can still export the live table. */
bool export_snapshot_take(struct export_snapshot *snapshot) {
    struct job *job = snapshot->remote->job;
    const char *problem = "the cluster has deleted the temporary backup twice, as it does when disk space runs low";
    while (snapshot->attempts < ATTEMPTS_MAX) {
        const struct table_request request = create_and_await(snapshot);
        if (request.reply != NULL || !job_ok(job)) {
            return job_ok(job);
        }
        if (!table_request_failed_with(&request, "BackupNotFoundException")) {
            problem = table_request_problem(&request, &snapshot->arena);
            break;
        }
    }
    snapshot->arn = VIEW("");
    if (snapshot->time_s != 0) {
        return job_fail(job, "%s", problem);
    }
    job_print(job, "warning: this export is a snapshot only if no client writes meanwhile, because %s", problem);
    return true;
}

/* The next read finds out if the backup has gone. */
void export_snapshot_hold(struct export_snapshot *snapshot) {
    if (goes_on(snapshot->remote->job) && snapshot->arn.size > 0 && clock_now_ms() >= snapshot->renews_ms) {
        struct arena arena = {0};
        (void)describe(snapshot, &arena);
        arena_release(&arena);
    }
}

/* The deletion has a job of its own, because it must follow a failed export too, and must not fail a finished one. */
void export_snapshot_release(struct export_snapshot *snapshot) {
    enum { TIMEOUT_S = 10 };
    struct remote *remote = snapshot->remote;
    struct job *export = remote->job;
    if (snapshot->arn.size > 0) {
        struct job deletion = {.command = export->command, .timeout_s = TIMEOUT_S};
        struct buffer body = {0};
        struct json json = request_begin(&body, "BackupArn", snapshot->arn);
        remote->job = &deletion;
        const struct table_request request =
            table_request_run(remote, "DeleteBackup", request_end(&json, &snapshot->arena), &snapshot->arena);
        remote->job = export;
        if (request.reply == NULL && !table_request_failed_with(&request, "BackupNotFoundException")) {
            job_print(export, "the temporary backup %s stays until it expires, unless you delete it",
                      arena_string(&snapshot->arena, snapshot->arn));
        }
    }
    arena_release(&snapshot->arena);
}
