#include "cli/dynamodb/import_plan.h"
#include "cli/dynamodb/item_writer.h"
#include "cli/dynamodb/transfer.h"
#include "dynamodb/request/item_json.h"
#include "items/text.h"
#include "server/clock.h"
#include "tables/layout.h"
#include "base/hash.h"
#include "base/heap.h"

#include <inttypes.h>

#define KEY_ADVICE "create the table with the keys of the exported one"

enum { REMEMBERED_KEYS = 1 << 20 };

struct table_import {
    struct job *job;
    struct table table;
    struct import_plan plan;
    struct item_writer writer;
    bool only_checks;
    uint64_t puts;
    uint64_t deletions;
    uint64_t repeated_keys;
    struct digest *recent_keys; /* a key displaces an earlier one in the same place */
    struct arena arena;         /* of one line */
};

struct record {
    enum item_change_kind kind;
    struct attribute item;
};

/* A second item would be dropped, and a misspelt NewImage would turn the record into a deletion. */
static struct view ambiguity_of(const struct json_value *json, const struct json_value *image, struct arena *arena) {
    for (const struct json_value *field = json->first; field != NULL; field = field->next) {
        const bool is_image = view_equal(field->name, VIEW("Item")) || view_equal(field->name, VIEW("NewImage"));
        const bool fits_deletion =
            field == member(json, "Keys") || field == member(json, "OldImage") || field == member(json, "Metadata");
        if (field->kind == JSON_IS_OBJECT && field != image && (is_image || (image == NULL && !fits_deletion))) {
            return FORMAT(arena, "unexpected %; a line has one \"Item\", or \"Keys\" and at most one \"NewImage\"",
                          view_of_string(quote(field->name).text));
        }
    }
    return VIEW("");
}

/* An item that is older than a global index can have an unsuitable value under that index's key. */
static struct view put_problem(const struct table *table, struct attribute item, struct arena *arena) {
    const struct view problem = item_problem(table, item, NO_ATTRIBUTE, arena);
    return problem.size > 0 && item_problem(table, item, item, arena).size == 0
               ? FORMAT(arena,
                        "%; if the item is older than this index, delete the index, and add it again after the import",
                        problem)
               : problem;
}

/* A full export has `Item`. An incremental one has `Keys`, and `NewImage` unless the item was deleted. Returns what is
 * wrong with the line, or an empty text. The cluster checks the same, but could not say which line is at fault. */
static struct view read_record(struct table_import *import, struct view line, struct record *ret_record) {
    struct item_reader reader = {.arena = &import->arena};
    const struct json_value *json = NULL;
    const char *problem = json_value_parse(line, SIZE_MAX, &import->arena, &json);
    if (problem != NULL) {
        return FORMAT(&import->arena, "not one JSON object (%)", view_of_string(problem));
    }
    const struct json_value *image = member(json, member(json, "Keys") != NULL ? "NewImage" : "Item");
    const struct json_value *attributes = image != NULL ? image : member(json, "Keys");
    if (attributes == NULL || attributes->kind != JSON_IS_OBJECT) {
        return VIEW("expected {\"Item\": {...}}, or a record of an incremental export with \"Keys\"");
    }
    const struct view ambiguity = ambiguity_of(json, image, &import->arena);
    if (ambiguity.size > 0) {
        return ambiguity;
    }
    if (member(json, "Keys") != NULL && member(json, "Keys")->count > table_primary(&import->table)->key_count) {
        return VIEW("\"Keys\" has more attributes than the table's key; " KEY_ADVICE);
    }
    *ret_record = (struct record){.kind = image != NULL ? CHANGE_PUT : CHANGE_DELETE,
                                  .item = item_from_json(&reader, attributes)};
    if (reader.problem.size > 0) {
        return reader.is_malformed
                   ? FORMAT(&import->arena, "not DynamoDB JSON, such as {\"id\": {\"N\": \"7\"}} (%)", reader.problem)
                   : reader.problem;
    }
    return image != NULL ? put_problem(&import->table, ret_record->item, &import->arena)
                         : key_problem(&import->table, table_primary(&import->table), ret_record->item, &import->arena);
}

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

static bool repeats_key(struct table_import *import, struct attribute item) {
    const struct digest key = hash128(row_of_item(&import->table, table_primary(&import->table), item, &import->arena));
    struct digest *place = &import->recent_keys[key.low % REMEMBERED_KEYS];
    const bool repeats = digest_equal(*place, key);
    *place = key;
    return repeats;
}

static void import_line(struct table_import *import, const struct data_file *file, const struct line_reader *reader,
                        struct view line) {
    struct record record = {0};
    struct view problem = read_record(import, line, &record);
    if (problem.size == 0 && record.kind == CHANGE_PUT && repeats_key(import, record.item)) {
        import->repeated_keys += file->is_listed ? 0 : 1;
        if (file->is_of_full_export) {
            problem = VIEW("the item would overwrite another item of the export; " KEY_ADVICE);
        }
    }
    if (problem.size > 0) {
        job_fail(import->job, "%s, line %" PRIu64 ": %s", reader->path, reader->number,
                 arena_string(&import->arena, problem));
        return;
    }
    if (!import->only_checks && !item_writer_add(&import->writer, record.kind, record.item)) {
        check_refusal(import);
    }
    import->puts += record.kind == CHANGE_PUT ? 1 : 0;
    import->deletions += record.kind == CHANGE_DELETE ? 1 : 0;
    show_progress(import);
}

static void import_file(struct table_import *import, const struct data_file *file) {
    struct line_reader reader;
    uint64_t count = 0;
    (void)line_reader_open(&reader, import->job, file->path);
    for (struct view line; line_reader_next(&reader, &line); count++) {
        import_line(import, file, &reader, line);
        arena_reset(&import->arena);
    }
    line_reader_close(&reader);
    if (file->is_listed && count != file->item_count) {
        job_fail(import->job, "%s has %" PRIu64 " items, but its manifest lists %" PRIu64, file->path, count,
                 file->item_count);
    } else if (!file->is_listed && count == 0 && job_ok(import->job)) {
        command_complain(import->job->command, "%s has no items", file->path);
    }
}

static void print_result(struct table_import *import, int64_t began_ms) {
    const char *name = arena_string(&import->arena, import->table.name);
    const uint64_t records = import->puts + import->deletions;
    if (import->repeated_keys > 0) {
        job_print(import->job, "warning: at least %" PRIu64 " item%s had the key of an earlier one; the last one wins",
                  import->repeated_keys, plural(import->repeated_keys));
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
}

void table_import(struct remote *remote, const char *table, const char *source, bool only_checks) {
    const int64_t began_ms = clock_now_ms();
    struct table_import import = {.job = remote->job, .only_checks = only_checks};
    const struct json_value *description =
        table_describe(remote, view_of_string(table),
                       "; create it first, because an export does not define keys or indexes", &import.plan.arena);
    if (description != NULL && import_plan_make(&import.plan, import.job, source)) {
        import.table = table_of_description(description, &import.plan.arena);
        import.recent_keys = heap_take_zeroed(REMEMBERED_KEYS * sizeof(*import.recent_keys));
        import.writer = (struct item_writer){.remote = remote, .table = &import.table};
        for (size_t i = 0; i < import.plan.count && job_ok(import.job); i++) {
            import_file(&import, &import.plan.files[i]);
        }
        (void)item_writer_flush(&import.writer);
        check_refusal(&import);
        print_result(&import, began_ms);
        heap_give(import.recent_keys);
    }
    item_writer_release(&import.writer);
    arena_release(&import.plan.arena);
    arena_release(&import.arena);
}
