#include "base/hashing/hash.h"
#include "base/heap.h"
#include "cli/dynamodb/files/item_records.h"
#include "cli/dynamodb/files/overwrite_guard.h"
#include "cli/dynamodb/files/text_reader.h"
#include "cli/dynamodb/import_plan.h"
#include "cli/dynamodb/item_reads.h"
#include "cli/dynamodb/transfer.h"
#include "dynamodb/request/item_json.h"
#include "server/system/clock.h"
#include "tables/layout.h"

#include <inttypes.h>
#include <sys/stat.h>

enum { REMEMBERED_KEYS = 1 << 20 };

/* The requests for other tables that a file has. */
struct other_requests {
    uint64_t count;
    struct view first_table;
    bool have_several_tables;
};

struct table_import {
    struct job *job;
    struct table table;
    struct import_plan plan;
    struct item_writer writer;
    struct kept_items kept;
    struct overwrite_guard guard;
    bool only_checks;
    uint64_t puts;
    uint64_t deletions;
    uint64_t repeated_keys;
    struct digest *recent_keys; /* a key displaces an earlier one in the same place */
    bool has_skipped_requests;
    const char *incomplete_scan; /* the last file that ends before the last page of its scan, or NULL */
    bool has_complete_scan;
    struct arena arena; /* of one record */
};

struct file_import {
    struct table_import *import;
    const struct data_file *file;
    struct record_reader records;
    uint64_t changes;
    struct other_requests others;
    enum record_kind last_page; /* RECORD_NOTHING if the file has no pages */
};

static void show_progress(struct table_import *import) {
    const uint64_t done = import->only_checks ? import->puts + import->deletions : import->writer.written;
    const char *verb = import->only_checks ? "checked" : "imported";
    if (import->plan.item_count > 0) {
        job_progress(import->job, "%" PRIu64 " of %" PRIu64 " items %s", done, import->plan.item_count, verb);
    } else {
        job_progress(import->job, "%" PRIu64 " items %s", done, verb);
    }
}

static void check_refusal(struct table_import *import) {
    if (import->writer.refusal != NULL) {
        job_fail(import->job, "%s", import->writer.refusal);
    }
}

static bool fail_at(const struct file_import *reading, struct text_place place, struct view problem) {
    struct arena *arena = &reading->import->arena;
    return job_fail(reading->import->job, "%s, line %" PRIu64 "%s: %s", reading->file->path, place.line,
                    place.column > 1 ? arena_printf(arena, ", column %" PRIu64, place.column) : "",
                    arena_string(arena, problem));
}

static bool repeats_key(struct table_import *import, struct attribute item) {
    const struct digest key = hash128(row_of_item(&import->table, table_primary(&import->table), item, &import->arena));
    struct digest *place = &import->recent_keys[key.low % REMEMBERED_KEYS];
    const bool repeats = digest_equal(*place, key);
    *place = key;
    return repeats;
}

static struct attribute old_item_of(struct table_import *import, const struct item_record *record) {
    struct item_reader reader = {.arena = &import->arena};
    const struct attribute item =
        import->guard.compares && record->old_item != NULL ? item_from_json(&reader, record->old_item) : NO_ATTRIBUTE;
    return reader.problem.size == 0 ? item : NO_ATTRIBUTE;
}

static void take_change(struct file_import *reading, const struct item_record *record, struct text_place place) {
    struct table_import *import = reading->import;
    const struct guarded_change change = {.kind = record->kind == RECORD_PUT ? CHANGE_PUT : CHANGE_DELETE,
                                          .item = record->item,
                                          .old_item = old_item_of(import, record),
                                          .repeats_key = repeats_key(import, record->item)};
    if (change.kind == CHANGE_PUT && change.repeats_key) {
        import->repeated_keys += reading->file->is_listed ? 0 : 1;
        if (reading->file->is_of_full_export) {
            (void)fail_at(reading, place, VIEW("the item would overwrite another item of the export; " KEY_ADVICE));
            return;
        }
    }
    if (!import->only_checks && !overwrite_guard_add(&import->guard, change)) {
        check_refusal(import);
    }
    reading->changes++;
    import->puts += change.kind == CHANGE_PUT ? 1 : 0;
    import->deletions += change.kind == CHANGE_DELETE ? 1 : 0;
    show_progress(import);
}

static void count_other_request(struct other_requests *others, struct view table, struct arena *arena) {
    if (others->count++ == 0) {
        others->first_table = arena_copy(arena, table);
    }
    others->have_several_tables |= !view_equal(table, others->first_table);
}

static bool take_piece(void *self, const struct json_piece *piece) {
    struct file_import *reading = self;
    struct table_import *import = reading->import;
    struct item_record record;
    const struct view problem = item_record_read(&reading->records, piece, &import->arena, &record);
    if (problem.size > 0) {
        return fail_at(reading, piece->place, problem);
    }
    if (record.kind == RECORD_PUT || record.kind == RECORD_DELETION) {
        take_change(reading, &record, piece->place);
    } else if (record.kind == RECORD_OF_OTHER_TABLE) {
        count_other_request(&reading->others, piece->list->name, &import->plan.arena);
    } else if (record.kind != RECORD_NOTHING) {
        reading->last_page = record.kind;
    }
    arena_reset(&import->arena);
    return job_ok(import->job);
}

static struct file_import read_file(struct table_import *import, const struct data_file *file, struct view table_name) {
    struct file_import reading = {
        .import = import, .file = file, .records = {.table = &import->table, .name_in_file = table_name}};
    struct json_stream *stream = json_stream_new(take_piece, &reading);
    struct text_reader reader;
    bool goes_on = text_reader_open(&reader, import->job, file->path);
    for (struct view text; goes_on && text_reader_next_part(&reader, &text);) {
        goes_on = json_stream_feed(stream, text);
    }
    if (job_ok(import->job) && !(goes_on && json_stream_finish(stream))) {
        struct text_place place;
        const struct view problem = json_stream_problem(stream, &place);
        (void)fail_at(&reading, place, problem);
    }
    text_reader_close(&reader);
    json_stream_free(stream);
    return reading;
}

/* Like a scan of a table with another name, a single file of requests for one table can only be meant for this one.
 * That is known only at the file's end, and a pipe cannot be read again. */
static bool is_for_renamed_table(const struct file_import *reading) {
    struct stat status;
    return reading->import->plan.count == 1 && reading->changes == 0 && reading->others.count > 0 &&
           !reading->others.have_several_tables && stat(reading->file->path, &status) == 0 && S_ISREG(status.st_mode);
}

static void import_file(struct table_import *import, const struct data_file *file) {
    struct job *job = import->job;
    struct file_import reading = read_file(import, file, import->table.name);
    if (job_ok(job) && is_for_renamed_table(&reading)) {
        job_print(job, "note: the requests in %s are for the table %s", file->path,
                  quote(reading.others.first_table).text);
        reading = read_file(import, file, reading.others.first_table);
    }
    if (!job_ok(job)) {
        return;
    }
    import->has_skipped_requests |= reading.others.count > 0;
    import->has_complete_scan |= reading.last_page == RECORD_LAST_PAGE_END;
    import->incomplete_scan = reading.last_page == RECORD_PAGE_END ? file->path : import->incomplete_scan;
    if (file->is_listed && reading.changes != file->item_count) {
        job_fail(job, "%s has %" PRIu64 " items, but its manifest lists %" PRIu64, file->path, reading.changes,
                 file->item_count);
    } else if (reading.others.count > 0) {
        command_complain(job->command, "%s: leaving out %" PRIu64 " request%s for the table %s%s", file->path,
                         reading.others.count, plural(reading.others.count), quote(reading.others.first_table).text,
                         reading.others.have_several_tables ? " and others" : "");
    } else if (!file->is_listed && reading.changes == 0) {
        command_complain(job->command, "%s has no items", file->path);
    }
}

/* The names of files do not say which page follows which, so one last page may complete all others. */
static void report_incomplete_scan(struct table_import *import) {
    if (import->has_complete_scan) {
        job_print(import->job,
                  "warning: %s ends with a LastEvaluatedKey or NextToken, so it is incomplete unless another file has "
                  "its next page",
                  import->incomplete_scan);
    } else {
        job_fail(import->job,
                 "%s is incomplete: its last page has a LastEvaluatedKey or NextToken, so the source may have more "
                 "items. Import the following pages too, or scan again without --max-items, --limit and --no-paginate",
                 import->incomplete_scan);
    }
}

static void print_result(struct table_import *import, int64_t began_ms) {
    const char *name = arena_string(&import->arena, import->table.name);
    const uint64_t records = import->puts + import->deletions;
    if (import->repeated_keys > 0) {
        job_print(import->job, "warning: at least %" PRIu64 " item%s had the key of an earlier one; the last one wins",
                  import->repeated_keys, plural(import->repeated_keys));
    }
    if (records == 0 && import->has_skipped_requests) {
        job_fail(import->job, "no request is for the table %s, so nothing was imported; check --table", name);
    }
    if (!job_ok(import->job)) {
        if (import->writer.written > 0) {
            command_complain(import->job->command, "the table has a part of the items; it is safe to import again");
        }
    } else if (import->only_checks) {
        job_print(import->job, "%" PRIu64 " item%s can be imported into %s", records, plural(records), name);
    } else {
        job_print(import->job, "%" PRIu64 " item%s written to %s and %" PRIu64 " deleted, in %.1f s", import->puts,
                  plural(import->puts), name, import->deletions, (double)(clock_now_ms() - began_ms) / 1000);
    }
    if (job_ok(import->job) && import->incomplete_scan != NULL) {
        report_incomplete_scan(import);
    }
}

void table_import(struct remote *remote, struct losses *losses, const char *table, const char *source,
                  bool only_checks) {
    const int64_t began_ms = clock_now_ms();
    struct table_import import = {.job = remote->job,
                                  .only_checks = only_checks,
                                  .writer = {.remote = remote, .table = &import.table},
                                  .kept = {.job = remote->job, .losses = losses, .table = table},
                                  .guard = {.writer = &import.writer, .kept = &import.kept}};
    import.job->unit = "item";
    losses->need_consent = true;
    const struct json_value *description =
        table_describe(remote, view_of_string(table),
                       "; create it first, because an export does not define keys or indexes", &import.plan.arena);
    if (description != NULL && import_plan_make(&import.plan, import.job, source)) {
        import.table = table_of_description(description, &import.plan.arena);
        import.recent_keys = heap_take_zeroed(REMEMBERED_KEYS * sizeof(*import.recent_keys));
        import.guard.compares = !only_checks && !losses->are_wanted && table_has_items(remote, import.table.name);
        for (size_t i = 0; i < import.plan.count && job_ok(import.job); i++) {
            import_file(&import, &import.plan.files[i]);
        }
        (void)overwrite_guard_flush(&import.guard);
        check_refusal(&import);
        losses_report(losses, import.job);
        print_result(&import, began_ms);
        heap_give(import.recent_keys);
    }
    overwrite_guard_release(&import.guard);
    kept_items_release(&import.kept);
    item_writer_release(&import.writer);
    arena_release(&import.plan.arena);
    arena_release(&import.arena);
}
