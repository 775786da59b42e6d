/* `gramme backup --verify` reads everything that a restore would. Unlike a restore, it fails for any damage, even if
 * other replicas make up for it. */
#include "cli/backup/actions.h"
#include "cli/backup/coverage.h"
#include "cli/backup/repository.h"
#include "cli/backup/table_rows.h"
#include "cli/restore/shown_key.h"
#include "ring/database.h"
#include "server/system/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static uint64_t count_live_keys(struct job *job, struct backup_reader *reader, struct restore_report *report) {
    struct backup_coverage *coverage = backup_coverage_new(reader, report, MEMBERS_LOCAL);
    const struct wall_time now = {unix_time_ms()};
    struct arena arena = {0};
    uint64_t count = 0;
    for (struct backup_key key; backup_reader_next(reader, &key); arena_reset(&arena)) {
        backup_coverage_check_key(coverage, &key);
        struct shown_key shown = shown_key_open(reader, &key, now, &arena);
        count += (shown.collection != NULL || shown.value != NULL) && !key_is_internal(key.name) ? 1 : 0;
        shown_key_close(&shown);
        job_progress(job, "%" PRIu64 " keys verified", count);
    }
    arena_release(&arena);
    backup_coverage_free(coverage);
    return count;
}

/* count_live_keys() has already looked for damage in their buckets. */
static size_t count_tables(struct backup_reader *reader, struct restore_report *report) {
    struct arena arena = {0};
    const size_t count = backup_read_tables(reader, NULL, report, &arena).count;
    arena_release(&arena);
    return count;
}

static void verify(struct job *job, struct backup_reader *reader, struct restore_report *report, const char *path,
                   bool json) {
    backup_reader_check_digests(reader);
    uint64_t keys = count_live_keys(job, reader, report);
    size_t tables = count_tables(reader, report);
    struct backup_reading read = backup_reader_figures(reader);
    if (read.damaged > 0) {
        (void)restore_report_add(report, FINDING_MISSING, "damaged-records", "%" PRIu64 " record%s cannot be read",
                                 read.damaged, plural(read.damaged));
    }
    bool is_complete = restore_report_is_complete(report);
    size_t nodes = backup_reader_count(reader);
    if (json) {
        restore_report_print_json(report,
                                  json_pack("{s:b, s:o, s:I, s:I, s:I, s:I}", "complete", is_complete, "path",
                                            report_string(path), "nodes", (json_int_t)nodes, "keys", (json_int_t)keys,
                                            "tables", (json_int_t)tables, "damaged", (json_int_t)read.damaged));
    } else {
        char and_tables[64] = "";
        if (tables > 0) {
            (void)snprintf(and_tables, sizeof(and_tables), " and %zu DynamoDB table%s", tables, plural(tables));
        }
        job_print(job, "%s: %" PRIu64 " key%s%s from %zu node%s%s", path, keys, plural(keys), and_tables, nodes,
                  plural(nodes), is_complete ? "; complete and intact" : "");
    }
    restore_report_print(report, job->command);
    if (!is_complete) {
        job_fail(job, "the backup is damaged or incomplete; take a new one");
    }
}

void backup_verify(struct job *job, const struct source_options *options, bool json) {
    char error[BACKUP_ERROR_SIZE];
    struct backup_source source = {0};
    struct restore_report report;
    restore_report_init(&report);
    job->hides_progress = isatty(STDERR_FILENO) == 0;
    if (backup_source_find(&source, options, job)) {
        struct backup_reader *reader = backup_reader_open(source.folders.paths, source.folders.count, &report, error);
        if (reader == NULL) {
            job_fail(job, "%s", error);
        } else {
            backup_source_check_archive(&source, &report);
            verify(job, reader, &report, source.name, json);
            backup_reader_close(reader);
        }
    }
    restore_report_release(&report);
    backup_source_release(&source, false);
}
