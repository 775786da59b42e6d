/* Makes a temporary backup of a table, and scans its segments concurrently, each into a data file of its own. The
 * summary is written last, so an export without one is unfinished. */
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/item_reads.h"
#include "cli/dynamodb/transfer.h"
#include "cli/random_number.h"
#include "dynamodb/request/item_json.h"
#include "dynamodb/transport/dates.h"
#include "items/text.h"
#include "server/clock.h"
#include "server/folder.h"

#include <errno.h>
#include <inttypes.h>
#include <time.h>

struct segment {
    const char *name; /* of its file, within the export's folder */
    gzFile file;
    uint64_t item_count;
};

struct table_export {
    struct remote *remote;
    struct job *job;
    const struct json_value *description;
    uint64_t began_ms;
    uint64_t time_s;        /* 0: the present */
    struct view backup_arn; /* empty: it reads the live table */
    const char *id;
    const char *folder;
    struct segment segments[SCAN_SEGMENTS];
    uint64_t item_count;
    uint64_t item_bytes;
    struct arena arena;
};

static const char *path_of(struct table_export *export, const char *name) {
    return arena_printf(&export->arena, "%s/%s", export->folder, name);
}

static bool check_written(struct table_export *export, bool is_written, const char *name) {
    const int error = errno;
    return is_written || job_fail(export->job, "cannot write %s: %s", path_of(export, name), strerror(error));
}

/* ---- the snapshot ---- */

static struct table_request ask_about_backup(struct table_export *export, const char *operation) {
    struct buffer body = {0};
    struct json json = request_begin(&body, "BackupArn", export->backup_arn);
    return table_request_run(export->remote, operation, request_end(&json, &export->arena), &export->arena);
}

/* A user who may only read, or a cluster that is full or runs release 0.4.0, can still export the live table. */
static bool take_snapshot(struct table_export *export) {
    enum { KEEP_DAYS = 2, PAUSE_MS_MAX = 1000 };
    struct buffer body = {0};
    struct json json = request_begin(&body, "TableName", member_text(export->description, "TableName"));
    json_text(&json, VIEW("BackupName"), VIEW("gramme-export"));
    json_number(&json, VIEW("GrammeKeepDays"), KEEP_DAYS);
    if (export->time_s != 0) {
        json_number(&json, VIEW("GrammeDateTime"), export->time_s);
    }
    struct table_request request =
        table_request_run(export->remote, "CreateBackup", request_end(&json, &export->arena), &export->arena);
    export->backup_arn = member_text(member(request.reply, "BackupDetails"), "BackupArn");
    for (int64_t pause_ms = 100; request.reply != NULL; pause_ms += pause_ms < PAUSE_MS_MAX ? 100 : 0) {
        job_sleep(export->job, pause_ms);
        request = ask_about_backup(export, "DescribeBackup");
        const struct json_value *backup = member(request.reply, "BackupDescription");
        if (view_equal(member_text(member(backup, "BackupDetails"), "BackupStatus"), VIEW("AVAILABLE"))) {
            return true;
        }
        job_progress(export->job, "taking a snapshot: %" PRIu64 " items copied",
                     text_number(member_text(member(backup, "SourceTableDetails"), "ItemCount")));
    }
    export->backup_arn = VIEW("");
    if (export->time_s != 0 || !job_ok(export->job)) {
        return table_request_expect(&request, export->job, &export->arena);
    }
    job_print(export->job, "warning: this export is a snapshot only if no client writes meanwhile, because %s",
              table_request_problem(&request, &export->arena));
    return true;
}

/* The deletion has a job of its own, because it must follow a failed export too, and must not fail a finished one. */
static void delete_snapshot(struct table_export *export) {
    enum { TIMEOUT_S = 10 };
    struct job job = {.command = export->job->command, .timeout_s = TIMEOUT_S};
    export->remote->job = &job;
    if (export->backup_arn.size > 0 && ask_about_backup(export, "DeleteBackup").reply == NULL) {
        job_print(export->job, "the temporary backup %s stays for two days, unless you delete it",
                  arena_string(&export->arena, export->backup_arn));
    }
    export->remote->job = export->job;
}

/* ---- data files ---- */

static void write_page(struct table_export *export, struct segment *segment, struct items page) {
    struct buffer lines = {0};
    for (size_t i = 0; i < page.count; i++) {
        const struct attribute item = page.all[i];
        buffer_append_view(&lines, VIEW("{\"Item\":"));
        json_item(&(struct json){.output = &lines}, JSON_NO_NAME, item);
        buffer_append_view(&lines, VIEW("}\n"));
        segment->item_count++;
        export->item_count++;
        export->item_bytes += attribute_item_size(item);
    }
    const struct view text = buffer_view(&lines);
    if (text.size > 0) {
        (void)check_written(export, gzfwrite(text.data, 1, text.size, segment->file) == text.size, segment->name);
    }
    buffer_release(&lines);
}

static bool write_data_files(struct table_export *export) {
    struct table_scan scan = {.remote = export->remote,
                              .table = member_text(export->description, "TableName"),
                              .backup_arn = export->backup_arn};
    for (size_t i = 0; i < SCAN_SEGMENTS && job_ok(export->job); i++) {
        struct segment *segment = &export->segments[i];
        segment->name = arena_printf(&export->arena, "data/segment-%zu.json.gz", i);
        segment->file = gzopen(path_of(export, segment->name), "wbxe3");
        (void)check_written(export, segment->file != NULL, segment->name);
    }
    while (table_scan_next(&scan)) {
        for (size_t i = 0; i < SCAN_SEGMENTS; i++) {
            write_page(export, &export->segments[i], scan.pages[i]);
        }
        const uint64_t estimate = text_number(member_text(export->description, "ItemCount"));
        job_progress(export->job, "%" PRIu64 " of about %" PRIu64 " items exported", export->item_count,
                     estimate > export->item_count ? estimate : export->item_count);
    }
    for (struct segment *segment = export->segments; segment < export->segments + SCAN_SEGMENTS; segment++) {
        (void)check_written(export, segment->file == NULL || gzclose(segment->file) == Z_OK, segment->name);
    }
    arena_release(&scan.arena);
    return job_ok(export->job) && check_written(export, folder_sync(path_of(export, "data")), "data");
}

/* ---- manifests ---- */

static struct view s3_key(struct table_export *export, const char *name) {
    return view_of_string(arena_printf(&export->arena, "AWSDynamoDB/%s/%s", export->id, name));
}

static struct view iso_time(uint64_t ms, struct arena *arena) {
    return FORMAT(arena, "%Z", text_of_time(ms, arena));
}

/* Releases the text. */
static bool write_manifest(struct table_export *export, const char *stem, struct buffer *text) {
    const char *name = arena_printf(&export->arena, "%s.json", stem);
    const char *checksum = arena_printf(&export->arena, "%s.checksum", stem);
    const struct view contents = arena_adopt(&export->arena, text);
    struct file_md5 md5 = {0};
    return job_ok(export->job) && check_written(export, folder_write_file(path_of(export, name), contents), name) &&
           file_md5(export->job, path_of(export, name), &export->arena, &md5) &&
           check_written(export, folder_write_file(path_of(export, checksum), md5.hex), checksum);
}

static bool write_file_list(struct table_export *export) {
    struct buffer text = {0};
    struct file_md5 md5 = {0};
    for (const struct segment *segment = export->segments;
         segment < export->segments + SCAN_SEGMENTS &&
         file_md5(export->job, path_of(export, segment->name), &export->arena, &md5);
         segment++) {
        struct json json = {.output = &text};
        json_begin(&json, JSON_NO_NAME, '{');
        json_number(&json, VIEW("itemCount"), segment->item_count);
        json_text(&json, VIEW("md5Checksum"), md5.base64);
        json_text(&json, VIEW("etag"), md5.hex);
        json_text(&json, VIEW("dataFileS3Key"), s3_key(export, segment->name));
        json_end(&json, '}');
        buffer_append_byte(&text, '\n');
    }
    return write_manifest(export, EXPORT_FILE_LIST, &text);
}

static bool write_summary(struct table_export *export) {
    const struct view arn = member_text(export->description, "TableArn");
    struct arena *arena = &export->arena;
    struct buffer text = {0};
    struct json json = {.output = &text};
    json_begin(&json, JSON_NO_NAME, '{');
    json_text(&json, VIEW("version"), VIEW("2020-06-30"));
    json_text(&json, VIEW("exportArn"), FORMAT(arena, "%/export/%", arn, view_of_string(export->id)));
    json_text(&json, VIEW("startTime"), iso_time(export->began_ms, arena));
    json_text(&json, VIEW("endTime"), iso_time(unix_time_ms(), arena));
    json_text(&json, VIEW("tableArn"), arn);
    json_text(&json, VIEW("tableId"), member_text(export->description, "TableId"));
    json_text(&json, VIEW("exportTime"),
              iso_time(export->time_s != 0 ? export->time_s * 1000 : export->began_ms, arena));
    json_text(&json, VIEW("s3Bucket"), VIEW(""));
    json_as_is(&json, VIEW("s3Prefix"), VIEW("null"));
    json_as_is(&json, VIEW("s3SseAlgorithm"), VIEW("null"));
    json_as_is(&json, VIEW("s3SseKmsKeyId"), VIEW("null"));
    json_text(&json, VIEW("manifestFilesS3Key"), s3_key(export, EXPORT_FILE_LIST ".json"));
    json_number(&json, VIEW("billedSizeBytes"), export->item_bytes);
    json_number(&json, VIEW("itemCount"), export->item_count);
    json_text(&json, VIEW("outputFormat"), VIEW("DYNAMODB_JSON"));
    json_text(&json, VIEW("exportType"), VIEW("FULL_EXPORT"));
    json_end(&json, '}');
    buffer_append_byte(&text, '\n');
    return write_manifest(export, EXPORT_SUMMARY, &text);
}

static bool write_export(struct table_export *export) {
    return check_written(export, folder_make(path_of(export, "data")), "data") &&
           check_written(export, folder_write_file(path_of(export, EXPORT_STARTED), VIEW("")), EXPORT_STARTED) &&
           take_snapshot(export) && write_data_files(export) && write_file_list(export) && write_summary(export) &&
           check_written(export, folder_sync_parent(path_of(export, "data")) && folder_sync_parent(export->folder), "");
}

void table_export(struct remote *remote, const char *table, const char *folder, uint64_t time_s) {
    struct table_export export = {.remote = remote, .job = remote->job, .began_ms = unix_time_ms(), .time_s = time_s};
    const int64_t began_ms = clock_now_ms();
    export.id = arena_printf(&export.arena, "%014" PRIu64 "-%08" PRIx32, export.began_ms, (uint32_t)random_number());
    export.folder = arena_printf(&export.arena, "%s/AWSDynamoDB/%s", folder, export.id);
    export.description = table_describe(remote, view_of_string(table), "", &export.arena);
    if (export.description != NULL && write_export(&export)) {
        job_print(export.job, "%" PRIu64 " item%s of %s written to %s, in %.1f s", export.item_count,
                  plural(export.item_count), table, export.folder, (double)(clock_now_ms() - began_ms) / 1000);
    } else if (export.description != NULL) {
        folder_remove(export.folder);
    }
    delete_snapshot(&export);
    arena_release(&export.arena);
}
