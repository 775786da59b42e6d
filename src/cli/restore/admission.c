#include "cli/restore/admission.h"

#include "base/numbers.h"
#include "cli/backup/table_rows.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/requests.h"
#include "cli/remote/topology.h"
#include "cli/restore/shown_key.h"
#include "cli/units.h"
#include "ring/database.h"
#include "rocksdb/backup/files.h"
#include "server/system/clock.h"

enum { BATCH_KEYS = 256 };

struct key_size {
    uint64_t bytes;
    uint64_t length; /* bytes of a string, or elements of a collection */
    bool is_staged;  /* it is built under another name, and then copied (staging.h) */
};

/* Asks for the present lengths of some keys of one database. */
struct length_batch {
    struct pipeline pipeline;
    struct key_size sizes[BATCH_KEYS];
};

/* It has a reader and a report of its own, so that the restore does not report any damage twice. */
struct estimate {
    struct restore_run *run;
    struct backup_reader *reader;
    struct restore_report report;
    struct remote remote;
    struct length_batch batches[DATABASE_COUNT];
    struct copy_sample sample; /* of all keys, or of one table */
    uint64_t plain_bytes;      /* likewise */
    uint64_t staged_bytes;     /* the most that one key needs for a moment, beside those */
    /* Disk space for one replica. The restore needs the peak of their difference. */
    uint64_t added_bytes;
    uint64_t freed_bytes;
    uint64_t peak_bytes;
};

static uint64_t measure_row(struct estimate *estimate, struct view name, struct view value) {
    copy_sample_add(&estimate->sample, name);
    copy_sample_add(&estimate->sample, value);
    job_progress(&estimate->run->job, "measuring the backup");
    return COPY_RECORD_BYTES + name.size + value.size;
}

static void end_sample(struct estimate *estimate) {
    copy_sample_finish(&estimate->sample);
    estimate->added_bytes += copy_sample_disk_bytes(&estimate->sample, estimate->plain_bytes);
    estimate->peak_bytes =
        max_u64(estimate->peak_bytes, estimate->added_bytes - min_u64(estimate->added_bytes, estimate->freed_bytes));
    estimate->sample = (struct copy_sample){0};
    estimate->plain_bytes = 0;
}

/* ---- keys ---- */

/* A key that exists is kept, or frees its own space as it is replaced. A user who may not read gets no such credit. */
static void count_growth(struct estimate *estimate, struct length_batch *batch) {
    (void)remote_run(&estimate->remote, &batch->pipeline);
    for (size_t i = 0; i < batch->pipeline.count; i++) {
        const struct resp_reply *reply = batch->pipeline.requests[i].reply;
        const struct key_size size = batch->sizes[i];
        const uint64_t length = reply_is_error(reply) ? 0 : (uint64_t)reply->integer;
        if ((length > 0 || reply_has_code(reply, "WRONGTYPE")) && !estimate->run->options.replaces) {
            continue;
        }
        const uint64_t replaced = length < size.length ? size.bytes / size.length * length : size.bytes;
        estimate->plain_bytes += size.bytes - replaced;
        estimate->staged_bytes = max_u64(estimate->staged_bytes, size.is_staged ? size.bytes + replaced : 0);
    }
    pipeline_clear(&batch->pipeline);
}

static uint64_t measure_collection(struct estimate *estimate, struct restore_collection *collection) {
    struct backup_rows rows = {.collection = collection};
    uint64_t bytes = 0;
    restore_collection_renew(collection, 1, (struct hybrid_time){1});
    for (struct row row; backup_rows_next(&rows, &row);) {
        bytes += measure_row(estimate, row.name, row.value);
    }
    return bytes;
}

static void measure_key(struct estimate *estimate, struct view stored, const struct shown_key *shown) {
    struct length_batch *batch = &estimate->batches[database_of_key(stored)];
    struct key_size *size = &batch->sizes[batch->pipeline.count];
    struct view command = VIEW("STRLEN");
    if (shown->collection != NULL) {
        const struct collection_facts facts = restore_collection_facts(shown->collection);
        *size = (struct key_size){stored.size + measure_collection(estimate, shown->collection), facts.length,
                                  estimate->run->rewrites && restore_collection_steps(shown->collection) > 1};
        command = collection_length_command(facts.kind);
    } else {
        *size = (struct key_size){measure_row(estimate, stored, shown->value->bytes), shown->value->bytes.size, false};
    }
    batch->pipeline.database = database_of_key(stored);
    pipeline_request(&batch->pipeline, REQUEST_READ, VIEW(""));
    pipeline_command(&batch->pipeline, WORDS(command, database_strip(stored)));
    if (batch->pipeline.count == BATCH_KEYS) {
        count_growth(estimate, batch);
    }
}

static void measure_keys(struct estimate *estimate) {
    struct arena arena = {0};
    for (struct backup_key key; job_ok(&estimate->run->job) && backup_reader_next(estimate->reader, &key);) {
        if (restore_selects_key(&estimate->run->options, key.name)) {
            struct shown_key shown = shown_key_open(estimate->reader, &key, (struct wall_time){unix_time_ms()}, &arena);
            if (shown.collection != NULL || shown.value != NULL) {
                measure_key(estimate, key.name, &shown);
            }
            shown_key_close(&shown);
            arena_reset(&arena);
        }
    }
    for (size_t i = 0; i < DATABASE_COUNT; i++) {
        count_growth(estimate, &estimate->batches[i]);
        pipeline_release(&estimate->batches[i].pipeline);
    }
    arena_release(&arena);
    estimate->peak_bytes = copy_sample_disk_bytes(&estimate->sample, estimate->plain_bytes + estimate->staged_bytes);
    end_sample(estimate);
}

/* ---- tables ---- */

static void measure_bucket(struct estimate *estimate, struct view key) {
    struct backup_rows rows;
    backup_rows_open(&rows, estimate->reader, NULL, key);
    for (struct row row; backup_rows_next(&rows, &row);) {
        if (row.name.size > 0 && (row.name.data[0] == ROW_ITEM || row.name.data[0] == ROW_LOCAL)) {
            estimate->plain_bytes += measure_row(estimate, row.name, row.value);
        }
    }
    backup_rows_close(&rows);
}

/* The replicas of a global table differ only by their latest writes, so one stands for all. */
static void measure_table(struct estimate *estimate, const struct backup_table *found, struct arena *arena) {
    const struct table *table = &found->sources[0];
    const struct restore_options *options = &estimate->run->options;
    struct buffer body = {0};
    struct json json =
        request_begin(&body, "TableName", options->new_name.size > 0 ? options->new_name : found->definition.name);
    json_bool(&json, VIEW("GrammeFreedBytes"), true);
    const struct json_value *existing =
        member(table_request_run(&estimate->remote, "DescribeTable", request_end(&json, arena), arena).reply, "Table");
    if (existing != NULL && !options->replaces && !view_equal(member_text(existing, "TableStatus"), VIEW("DELETING"))) {
        return;
    }
    estimate->freed_bytes += text_number(member_text(existing, "GrammeFreedBytes"));
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        const bool has_buckets = index->kind == INDEX_PRIMARY || index_is_live_global(index);
        for (uint32_t bucket = 0; has_buckets && bucket < directory_count(table, index); bucket++) {
            measure_bucket(estimate, bucket_key(table, index, bucket, arena));
        }
    }
    end_sample(estimate);
}

static void measure_tables(struct estimate *estimate, struct arena *arena) {
    const struct restore_options *options = &estimate->run->options;
    const struct backup_tables tables = backup_read_tables(estimate->reader, NULL, &estimate->report, arena);
    for (size_t i = 0; i < tables.count + tables.backup_count && job_ok(&estimate->run->job); i++) {
        if (restore_is_filtered(options) ? view_equal(tables.all[i].definition.name, options->table)
                                         : i < tables.count) {
            measure_table(estimate, &tables.all[i], arena);
        }
    }
}

/* ---- the whole restore ---- */

static uint64_t estimate_needed_bytes(struct restore_run *run, struct arena *arena) {
    struct estimate *estimate = arena_take_zeroed(arena, sizeof(*estimate));
    const size_t count = backup_reader_count(run->reader);
    const char **paths = ARENA_ARRAY(arena, const char *, count);
    char error[BACKUP_ERROR_SIZE] = "";
    for (size_t i = 0; i < count; i++) {
        paths[i] = backup_reader_folder(run->reader, i)->path;
    }
    estimate->run = run;
    restore_report_init(&estimate->report);
    estimate->reader = backup_reader_open(paths, count, &estimate->report, error);
    if (estimate->reader == NULL) {
        job_fail(&run->job, "%s", error);
    } else {
        if (remote_open_gramme(&estimate->remote, &run->job, &run->options.address) && run->options.table.size == 0) {
            measure_keys(estimate);
        }
        measure_tables(estimate, arena);
        remote_close(&estimate->remote);
        backup_reader_close(estimate->reader);
    }
    restore_report_release(&estimate->report);
    return estimate->peak_bytes;
}

/* An estimate reads the whole backup, so it is only made if the room is in doubt. The backup's files are compressed,
 * which the cluster's newest files are not. */
static bool surely_fits(const struct restore_run *run, struct arena *arena) {
    enum { EXPANSION = 4, MARGIN_BYTES = 256 * 1024 * 1024 };
    uint64_t bytes = 0;
    for (size_t i = 0; i < backup_reader_count(run->reader); i++) {
        bytes += files_measure(arena_printf(arena, "%s/db", backup_reader_folder(run->reader, i)->path)).bytes;
    }
    return EXPANSION * bytes + MARGIN_BYTES < run->sender.room.bytes;
}

/* A restore often follows a flush or a deletion whose space is still coming back, so this waits while the room grows.
 */
static bool await_room_for(struct restore_run *run, uint64_t bytes) {
    enum { PATIENCE_S = 20, PAUSE_MS = 250 };
    const struct restore_room *room = &run->sender.room;
    uint64_t largest = 0;
    int64_t gives_up_ms = 0;
    for (restore_room_refresh(&run->sender); room->bytes <= bytes; restore_room_refresh(&run->sender)) {
        if (gives_up_ms == 0) {
            job_notify(&run->job, "waiting: %s lacks the disk space for this restore", room->member.text);
        }
        if (gives_up_ms == 0 || room->bytes > largest) {
            largest = room->bytes;
            gives_up_ms = clock_now_ms() + (int64_t)min_u64(PATIENCE_S, run->job.timeout_s) * 1000;
        } else if (clock_now_ms() >= gives_up_ms) {
            return false;
        }
        job_sleep(&run->job, PAUSE_MS);
    }
    return true;
}

bool restore_admit(struct restore_run *run) {
    struct arena arena = {0};
    restore_room_refresh(&run->sender);
    const uint64_t bytes = surely_fits(run, &arena) ? 0 : estimate_needed_bytes(run, &arena);
    arena_release(&arena);
    if (!job_ok(&run->job) || await_room_for(run, bytes)) {
        return job_ok(&run->job);
    }
    (void)restore_report_add(&run->report, FINDING_MISSING, "no-space",
                             "nothing was changed, because the restore adds about %s, and the disk space of %s leaves "
                             "room for %s; free or add space, restore less, or pass --ignore-space",
                             units_of_bytes(bytes).text, run->sender.room.member.text,
                             units_of_bytes(run->sender.room.bytes).text);
    return false;
}
