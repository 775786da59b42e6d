#include "cli/archive/snapshot.h"

#include "base/text/decimal.h"
#include "base/text/time_text.h"

#include <jansson.h>
#include <stdlib.h>

#define FORMAT_TAG  "gramme-archive="
#define STORE_TAG   "store="
#define FLUSHES_TAG "flushes="
#define TABLES_TAG  "tables="
#define LOSS_TAG    "lost-data"

enum { FORMAT = 1, SNAPSHOT_ID_DIGITS = 64, SHORT_ID_DIGITS = 8, CLUSTER_ID_DIGITS = 32 };

static void write_number(struct buffer *tags, const char *prefix, uint64_t number) {
    buffer_append_string(tags, prefix);
    text_append_number(tags, number);
}

static void write_text(struct buffer *tags, const char *prefix, struct view text) {
    if (text.size > 0) {
        buffer_append_string(tags, prefix);
        buffer_append_view(tags, text);
    }
}

void snapshot_write_tags(struct buffer *tags, const struct archived_backup *backup) {
    write_number(tags, FORMAT_TAG, FORMAT);
    write_number(tags, ",cut-ms=", (uint64_t)backup->summary.cut_ms);
    write_number(tags, ",nodes=", backup->nodes);
    write_number(tags, ",members=", backup->members);
    write_number(tags, ",records=", backup->records);
    write_number(tags, ",files=", backup->files);
    write_number(tags, ",bytes=", backup->bytes);
    for (size_t i = 0; i < backup->summary.stores.count; i++) {
        buffer_append_string(tags, "," STORE_TAG);
        buffer_append_view(tags, backup->summary.stores.items[i]);
    }
    write_text(tags, "," FLUSHES_TAG, backup->summary.flushes);
    write_text(tags, "," TABLES_TAG, backup->summary.tables);
    buffer_append_string(tags, backup->summary.has_lost_data ? "," LOSS_TAG : "");
}

static json_t *parse_json(struct view text) {
    return text.size > 0 ? json_loadb((const char *)text.data, text.size, 0, NULL) : NULL;
}

/* Empty unless the value is a string. */
static struct view text_of(const json_t *value) {
    return json_is_string(value) ? view_of(json_string_value(value), json_string_length(value)) : VIEW("");
}

static uint64_t number_of(const json_t *object, const char *name) {
    const json_int_t number = json_integer_value(json_object_get(object, name));
    return number > 0 ? (uint64_t)number : 0;
}

/* An id becomes an argument of restic, so it must never look like an option. */
static bool is_id(struct view text, size_t digits_min, size_t digits_max) {
    bool is_hexadecimal = text.size >= digits_min && text.size <= digits_max;
    for (size_t i = 0; is_hexadecimal && i < text.size; i++) {
        is_hexadecimal = (text.data[i] >= '0' && text.data[i] <= '9') || (text.data[i] >= 'a' && text.data[i] <= 'f');
    }
    return is_hexadecimal;
}

bool restic_is_id(struct view line) {
    return is_id(line, SNAPSHOT_ID_DIGITS, SNAPSHOT_ID_DIGITS);
}

static uint64_t tag_number(const json_t *tags, struct view prefix) {
    for (size_t i = 0; i < json_array_size(tags); i++) {
        const struct view tag = text_of(json_array_get(tags, i));
        uint64_t number;
        if (view_starts_with(tag, prefix) && view_to_uint64(view_from(tag, prefix.size), &number)) {
            return number <= INT64_MAX ? number : 0;
        }
    }
    return 0;
}

static void read_history(const json_t *tags, struct arena *arena, struct backup_summary *summary) {
    summary->stores.items = ARENA_ARRAY(arena, struct view, json_array_size(tags));
    for (size_t i = 0; i < json_array_size(tags); i++) {
        const struct view tag = text_of(json_array_get(tags, i));
        if (view_starts_with(tag, VIEW(STORE_TAG))) {
            summary->stores.items[summary->stores.count++] = arena_copy(arena, view_from(tag, strlen(STORE_TAG)));
        } else if (view_starts_with(tag, VIEW(FLUSHES_TAG))) {
            summary->flushes = arena_copy(arena, view_from(tag, strlen(FLUSHES_TAG)));
        } else if (view_starts_with(tag, VIEW(TABLES_TAG))) {
            summary->tables = arena_copy(arena, view_from(tag, strlen(TABLES_TAG)));
        }
        summary->has_lost_data = summary->has_lost_data || view_equal(tag, VIEW(LOSS_TAG));
    }
}

static const char *keep_string(struct arena *arena, struct view text) {
    return (const char *)arena_copy(arena, view_of(text.data, text.size + 1)).data;
}

static bool read_snapshot(const json_t *snapshot, struct arena *arena, struct archived_backup *ret_backup) {
    const json_t *tags = json_object_get(snapshot, "tags");
    const json_t *saved = json_object_get(snapshot, "summary"); /* from restic 0.17 on */
    const struct view id = text_of(json_object_get(snapshot, "id"));
    const struct view cluster = text_of(json_object_get(snapshot, "hostname"));
    struct written_time time;
    if (!restic_is_id(id) || !is_id(cluster, CLUSTER_ID_DIGITS, CLUSTER_ID_DIGITS) ||
        time_text_parse(text_of(json_object_get(snapshot, "time")), 0, &time) != NULL) {
        return false;
    }
    *ret_backup = (struct archived_backup){
        .id = keep_string(arena, id),
        .cluster = keep_string(arena, cluster),
        .summary = {.time_s = time.ms / 1000, .cut_ms = (int64_t)tag_number(tags, VIEW("cut-ms="))},
        .nodes = tag_number(tags, VIEW("nodes=")),
        .members = tag_number(tags, VIEW("members=")),
        .records = tag_number(tags, VIEW("records=")),
        .files = tag_number(tags, VIEW("files=")),
        .bytes = tag_number(tags, VIEW("bytes=")),
    };
    read_history(tags, arena, &ret_backup->summary);
    ret_backup->summary.is_complete = ret_backup->files > 0 && ret_backup->summary.cut_ms > 0 &&
                                      (saved == NULL || number_of(saved, "total_files_processed") == ret_backup->files);
    return true;
}

static int by_time(const void *left, const void *right) {
    const struct archived_backup *a = left;
    const struct archived_backup *b = right;
    if (a->summary.time_s != b->summary.time_s) {
        return a->summary.time_s < b->summary.time_s ? -1 : 1;
    }
    if (a->summary.cut_ms != b->summary.cut_ms) {
        return a->summary.cut_ms < b->summary.cut_ms ? -1 : 1;
    }
    return strcmp(a->id, b->id);
}

bool snapshots_parse(struct view output, struct arena *arena, struct archived_backups *ret_backups) {
    json_t *list = parse_json(output);
    const bool is_list = json_is_array(list);
    struct archived_backups backups = {.items = ARENA_ARRAY(arena, struct archived_backup, json_array_size(list) + 1)};
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *snapshot = json_array_get(list, i);
        const uint64_t format = tag_number(json_object_get(snapshot, "tags"), VIEW(FORMAT_TAG));
        backups.newer_formats += format > FORMAT ? 1 : 0;
        backups.count += format == FORMAT && read_snapshot(snapshot, arena, &backups.items[backups.count]) ? 1 : 0;
    }
    qsort(backups.items, backups.count, sizeof(*backups.items), by_time);
    json_decref(list);
    *ret_backups = backups;
    return is_list;
}

void upload_status_read(struct upload_status *status, struct view line) {
    json_t *message = parse_json(line);
    const struct view type = text_of(json_object_get(message, "message_type"));
    const struct view id = text_of(json_object_get(message, "snapshot_id"));
    if (view_equal(type, VIEW("status"))) {
        status->done_bytes = number_of(message, "bytes_done");
    } else if (view_equal(type, VIEW("summary")) && is_id(id, SHORT_ID_DIGITS, SNAPSHOT_ID_DIGITS)) {
        status->added_bytes = number_of(message, "data_added");
        *view_store(status->snapshot, id) = '\0';
    }
    json_decref(message);
}

bool restic_lock_parse(struct view output, struct arena *arena, struct restic_lock *ret_lock) {
    json_t *lock = parse_json(output);
    struct written_time time;
    const bool is_lock = time_text_parse(text_of(json_object_get(lock, "time")), 0, &time) == NULL;
    if (is_lock) {
        *ret_lock = (struct restic_lock){.host = keep_string(arena, text_of(json_object_get(lock, "hostname"))),
                                         .pid = number_of(lock, "pid"),
                                         .time_ms = time.ms,
                                         .is_exclusive = json_is_true(json_object_get(lock, "exclusive"))};
    }
    json_decref(lock);
    return is_lock;
}

static void append_printable(struct buffer *message, struct view text) {
    for (size_t i = 0; i < text.size; i++) {
        buffer_append_byte(message, text.data[i] < ' ' || text.data[i] == 0x7f ? ' ' : text.data[i]);
    }
}

void restic_message_read(struct buffer *message, struct view line) {
    json_t *object = parse_json(line);
    const struct view text = text_of(json_object_get(object, "message"));
    append_printable(message, view_trimmed(text.size > 0 ? text : line));
    json_decref(object);
}
