/* Makes a temporary backup of a table, and scans its segments concurrently, each into a data file of its own. The
 * summary is written last, so an export without one is unfinished. */
#include "base/text/time_text.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/export_snapshot.h"
#include "cli/dynamodb/item_reads.h"
#include "cli/dynamodb/transfer.h"
#include "cli/random_number.h"
#include "cli/stop_signals.h"
#include "dynamodb/request/item_json.h"
#include "items/text.h"
#include "server/system/clock.h"
#include "server/storage/folder.h"

#include <errno.h>
#include <inttypes.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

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
    struct export_snapshot snapshot;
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

/* Returns false if the job has failed, or the snapshot has gone before its last page. */
static bool scan_into_files(struct table_export *export) {
    struct table_scan scan = {.remote = export->remote,
                              .table = member_text(export->description, "TableName"),
                              .backup_arn = export->snapshot.arn};
    export->item_count = export->item_bytes = 0;
    for (size_t i = 0; i < SCAN_SEGMENTS && job_ok(export->job); i++) {
        struct segment *segment = &export->segments[i];
        *segment = (struct segment){.name = arena_printf(&export->arena, "data/segment-%zu.json.gz", i)};
        (void)unlink(path_of(export, segment->name));
        segment->file = gzopen(path_of(export, segment->name), "wbxe3");
        (void)check_written(export, segment->file != NULL, segment->name);
    }
    while (table_scan_next(&scan)) {
        for (size_t i = 0; i < SCAN_SEGMENTS; i++) {
            write_page(export, &export->segments[i], scan.pages[i]);
        }
        export_snapshot_hold(&export->snapshot);
        const uint64_t estimate = text_number(member_text(export->description, "ItemCount"));
        job_progress(export->job, "%" PRIu64 " of about %" PRIu64 " items exported", export->item_count,
                     estimate > export->item_count ? estimate : export->item_count);
    }
    for (struct segment *segment = export->segments; segment < export->segments + SCAN_SEGMENTS; segment++) {
        (void)check_written(export, segment->file == NULL || gzclose(segment->file) == Z_OK, segment->name);
        segment->file = NULL;
    }
    arena_release(&scan.arena);
    return job_ok(export->job) && !scan.has_lost_backup;
}

static bool write_data_files(struct table_export *export) {
    while (export_snapshot_take(&export->snapshot) && !scan_into_files(export) && job_ok(export->job)) {
        job_print(export->job, "the cluster has deleted the temporary backup, so the export starts again");
        export->began_ms = unix_time_ms();
    }
    return job_ok(export->job) && check_written(export, folder_sync(path_of(export, "data")), "data");
}

/* ---- manifests ---- */

static struct view s3_key(struct table_export *export, const char *name) {
    return view_of_string(arena_printf(&export->arena, "AWSDynamoDB/%s/%s", export->id, name));
}

static struct view iso_time(uint64_t ms, struct arena *arena) {
    return arena_copy(arena, view_of_string(time_text_of_ms(ms).text));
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
              iso_time(export->snapshot.time_s != 0 ? export->snapshot.time_s * 1000 : export->began_ms, arena));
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
           write_data_files(export) && write_file_list(export) && write_summary(export) &&
           check_written(export, folder_sync_parent(path_of(export, "data")) && folder_sync_parent(export->folder), "");
}

void table_export(struct remote *remote, const char *table, const char *folder, uint64_t time_s) {
    struct table_export export = {.remote = remote, .job = remote->job, .began_ms = unix_time_ms()};
    const int64_t began_ms = clock_now_ms();
    export.id = arena_printf(&export.arena, "%014" PRIu64 "-%08" PRIx32, export.began_ms, (uint32_t)random_number());
    export.folder = arena_printf(&export.arena, "%s/AWSDynamoDB/%s", folder, export.id);
    export.description = table_describe(remote, view_of_string(table), "", &export.arena);
    export.snapshot = (struct export_snapshot){
        .remote = remote, .table = member_text(export.description, "TableName"), .time_s = time_s};
    stop_signals_defer();
    if (export.description != NULL && write_export(&export)) {
        job_print(export.job, "%" PRIu64 " item%s of %s written to %s, in %.1f s", export.item_count,
                  plural(export.item_count), table, export.folder, (double)(clock_now_ms() - began_ms) / 1000);
    } else if (export.description != NULL) {
        folder_remove(export.folder);
    }
    export_snapshot_release(&export.snapshot);
    arena_release(&export.arena);
    stop_signals_deliver();
}
