/* DynamoDB Streams. tables/streams/shards.h says what a shard is. */
#include "base/text/base64url.h"
#include "base/numbers.h"
#include "base/sort.h"
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/stream_lookup.h"
#include "dynamodb/operations/table_fields.h"
#include "items/number.h"
#include "items/text.h"
#include "tables/bucket.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/records.h"
#include "tables/streams/shards.h"

enum { LISTED_MAX = 100, RECORDS_MAX = 1000, RECORDS_BYTES = 1024 * 1024, ITERATOR_LIFE_MS = 15 * 60 * 1000 };
enum { NUMBER_DIGITS = 20, BUCKET_DIGITS = 8, ITERATOR_BYTES_MAX = 2048 };

/* The sequences of a shard have no gaps, so a missing one has been trimmed. */
struct iterator {
    struct view table_name; /* as it is stored, so that it names one replica */
    uint64_t stream_began_ms;
    uint64_t bucket;
    uint64_t sequence; /* of the next record. 0 also stands for the oldest one that is left */
    uint64_t issued_ms;
    uint64_t opened_ms; /* these two are those of its shard, and are left out for a root */
    uint64_t first_sequence;
};

#define STILL_OPEN UINT64_MAX

struct listed_shard {
    struct view id;
    struct view parent_id; /* empty for a root */
    uint32_t bucket;
    struct stream_shard start;
    uint64_t end_sequence; /* or STILL_OPEN */
};

struct shard_list {
    struct listed_shard *all;
    size_t count;
};

/* A read of a shard. */
struct shard_page {
    struct row_page records;
    uint64_t next_record;
    uint64_t version; /* of the bucket's schema */
    bool is_closed;
};

/* ---- names ---- */

static struct view shard_id(uint64_t opened_ms, uint64_t bucket, struct arena *arena) {
    return FORMAT(arena, "shardId-%-%", text_of_digits(arena, opened_ms, NUMBER_DIGITS),
                  text_of_digits(arena, bucket, BUCKET_DIGITS));
}

/* Leading zeros would be lost in clients that compare these as numbers. */
static struct view sequence_number(uint64_t bucket, uint64_t sequence, struct arena *arena) {
    return FORMAT(arena, "1%", text_of_digits(arena, sequence * BUCKETS_MAX + bucket, NUMBER_DIGITS));
}

/* Reads the last digits. The caller must check that the number gives the same text again. */
static uint64_t trailing_number(struct view text, size_t digits) {
    uint64_t number = 0;
    for (size_t i = text.size > digits ? text.size - digits : 0; i < text.size; i++) {
        number = 10 * number + (uint8_t)(text.data[i] - '0');
    }
    return number;
}

static void write_iterator(struct api_call *call, struct view name, const struct iterator *iterator) {
    struct buffer bytes = {0};
    write_sized(&bytes, iterator->table_name);
    write_varint(&bytes, iterator->stream_began_ms);
    write_varint(&bytes, iterator->bucket);
    write_varint(&bytes, iterator->sequence);
    write_varint(&bytes, task_moment(&call->task).wall.ms);
    if (iterator->first_sequence != 0) {
        write_varint(&bytes, iterator->opened_ms);
        write_varint(&bytes, iterator->first_sequence);
    }
    json_text(&call->output, name, base64_encode(arena_adopt(call->arena, &bytes), call->arena));
}

static bool read_iterator(struct api_call *call, struct iterator *ret_iterator) {
    struct view bytes;
    const bool is_base64 = base64_decode(
        field_string(fields_of(call), "ShardIterator", REQUIRED, BETWEEN(1, ITERATOR_BYTES_MAX)), call->arena, &bytes);
    struct reader reader = reader_of(is_base64 ? bytes : VIEW(""));
    ret_iterator->table_name = read_sized(&reader);
    ret_iterator->stream_began_ms = read_varint(&reader);
    ret_iterator->bucket = read_varint(&reader);
    ret_iterator->sequence = read_varint(&reader);
    ret_iterator->issued_ms = read_varint(&reader);
    const bool is_root = reader_left(&reader) == 0;
    ret_iterator->opened_ms = is_root ? ret_iterator->stream_began_ms : read_varint(&reader);
    ret_iterator->first_sequence = is_root ? 0 : read_varint(&reader);
    if (!reader_finished(&reader) || ret_iterator->table_name.size == 0) {
        return api_check(call, VIEW("Invalid ShardIterator"));
    }
    return ret_iterator->issued_ms + ITERATOR_LIFE_MS >= task_moment(&call->task).wall.ms ||
           api_fail(call, API_EXPIRED_ITERATOR,
                    VIEW("The iterator is more than 15 minutes old; get a new one with GetShardIterator"));
}

/* ---- shards ---- */

static void add_shard(struct shard_list *list, uint32_t bucket, struct stream_shard start, struct arena *arena) {
    const uint64_t parent = start.parent_bucket == SAME_BUCKET ? bucket : start.parent_bucket;
    if (list->count > 0 && list->all[list->count - 1].bucket == bucket) {
        list->all[list->count - 1].end_sequence = start.first_sequence - 1;
    }
    list->all = arena_grow(arena, list->all, list->count, sizeof(*list->all));
    list->all[list->count++] = (struct listed_shard){
        .id = shard_id(start.opened_ms, bucket, arena),
        .parent_id = start.parent_opened_ms != 0 ? shard_id(start.parent_opened_ms, parent, arena) : VIEW(""),
        .bucket = bucket,
        .start = start,
        .end_sequence = STILL_OPEN};
}

static int compare_shards(const void *a, const void *b) {
    return view_compare(((const struct listed_shard *)a)->id, ((const struct listed_shard *)b)->id);
}

/* The shards of some buckets, with parents before their children. A split meanwhile makes the call run again, so a
 * closed shard is never listed with only one of its two children. */
static struct shard_list list_shards(struct api_call *call, const struct found_stream *stream, const uint32_t *buckets,
                                     uint32_t count) {
    const struct table *table = stream->table;
    const uint64_t began_ms = stream->entry.began_ms;
    const struct row_range ranges[] = {shard_rows(began_ms, 0, BUCKET_SHARDS_MAX, call->arena), row_named(STATE_ROW)};
    const struct view query = rows_query(ranges, 2, call->arena);
    const uint32_t read_count = table->grows ? count : 0;
    struct submission *reads = ARENA_ARRAY(call->arena, struct submission, read_count);
    struct shard_list list = {0};
    for (uint32_t i = 0; i < read_count; i++) {
        reads[i].operation =
            rows_read_operation(bucket_key(table, table->indexes, buckets[i], call->arena), query, true);
    }
    task_submit(&call->task, reads, read_count);
    for (uint32_t i = 0; i < count; i++) {
        struct row_page pages[2] = {0};
        if (i < read_count) {
            const uint64_t last_hash = directory_range(table, table->indexes, buckets[i]).end - 1;
            /* The buckets of a table that is being deleted may belong to its heir already. */
            const struct result result = table->is_deleting
                                             ? rows_take_result(&reads[i].result, call->arena, pages, 2)
                                             : call_take_rows(call, table, last_hash, &reads[i], pages, 2);
            if (!api_check_result(call, &result)) {
                return (struct shard_list){0};
            }
        }
        const struct stream_shard oldest = shard_of_row(pages[0].count > 0 ? pages[0].rows[0] : (struct row){0});
        if (pages[0].count == 0 || (oldest.parent_bucket == SAME_BUCKET && oldest.parent_opened_ms == began_ms)) {
            add_shard(&list, buckets[i], (struct stream_shard){.opened_ms = began_ms}, call->arena);
        }
        for (uint32_t row = 0; row < pages[0].count; row++) {
            add_shard(&list, buckets[i], shard_of_row(pages[0].rows[row]), call->arena);
        }
    }
    list.all = sort_stable(list.all, list.count, sizeof(*list.all), compare_shards, call->arena);
    return list;
}

static uint32_t stream_buckets(const struct found_stream *stream) {
    return (uint32_t)min_u64(stream->entry.bucket_count, table_buckets(stream->table));
}

/* The call fails if there is none. */
static struct listed_shard find_shard(struct api_call *call, const struct found_stream *stream, struct view id) {
    const uint64_t bucket = trailing_number(id, BUCKET_DIGITS);
    const struct shard_list list = bucket < stream_buckets(stream)
                                       ? list_shards(call, stream, &(uint32_t){(uint32_t)bucket}, 1)
                                       : (struct shard_list){0};
    for (size_t i = 0; i < list.count; i++) {
        if (view_equal(list.all[i].id, id)) {
            return list.all[i];
        }
    }
    (void)api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE ": Shard does not exist"));
    return (struct listed_shard){0};
}

/* The children of a shard are in its own bucket, or in a later one that has taken a part of that bucket's range. An
 * empty id stands for all shards. */
static struct shard_list list_possible_children(struct api_call *call, const struct found_stream *stream,
                                                struct view id) {
    const struct table *table = stream->table;
    const uint32_t parent = id.size > 0 ? find_shard(call, stream, id).bucket : 0;
    const uint32_t first = directory_origin(table, table->indexes, parent).pivot;
    uint32_t *buckets = ARENA_ARRAY(call->arena, uint32_t, table_buckets(table));
    uint32_t count = 0;
    uint64_t end = HASHES;
    for (uint32_t bucket = 0; bucket < stream_buckets(stream); bucket++) {
        const uint32_t pivot = directory_origin(table, table->indexes, bucket).pivot;
        end = pivot > first && pivot < end ? pivot : end;
        if (id.size == 0 || bucket == parent || (bucket > parent && pivot == end)) {
            buckets[count++] = bucket;
        }
    }
    return list_shards(call, stream, buckets, count);
}

static bool stream_has_ended(const struct found_stream *stream) {
    const struct table *table = stream->table;
    return !stream_is_enabled(stream) &&
           (!table_is_changing(table) || table_is_backup(table) || stream->entry.began_ms != table->stream.began_ms);
}

/* ---- describing ---- */

static void write_shard(struct api_call *call, const struct found_stream *stream, const struct listed_shard *shard) {
    json_begin(&call->output, JSON_NO_NAME, '{');
    json_text(&call->output, VIEW("ShardId"), shard->id);
    if (shard->parent_id.size > 0) {
        json_text(&call->output, VIEW("ParentShardId"), shard->parent_id);
    }
    json_begin(&call->output, VIEW("SequenceNumberRange"), '{');
    json_text(&call->output, VIEW("StartingSequenceNumber"),
              sequence_number(shard->bucket, shard->start.first_sequence, call->arena));
    if (shard->end_sequence != STILL_OPEN || stream_has_ended(stream)) {
        const uint64_t end = shard->end_sequence != STILL_OPEN ? shard->end_sequence : UINT64_MAX / BUCKETS_MAX - 1;
        json_text(&call->output, VIEW("EndingSequenceNumber"), sequence_number(shard->bucket, end, call->arena));
    }
    json_end(&call->output, '}');
    json_end(&call->output, '}');
}

void api_describe_stream(struct api_call *call) {
    static const char *const filter_types[] = {"CHILD_SHARDS", NULL};
    const struct fields filter = field_object(fields_of(call), "ShardFilter", OPTIONAL);
    const bool has_type = field_choice(filter, "Type", OPTIONAL, filter_types) >= 0;
    const struct view parent = field_string(filter, "ShardId", has_type ? REQUIRED : OPTIONAL, AT_LEAST(1));
    const uint64_t limit =
        (uint64_t)field_integer(fields_of(call), "Limit", OPTIONAL, BETWEEN(1, LISTED_MAX), LISTED_MAX);
    const struct view after = field_string(fields_of(call), "ExclusiveStartShardId", OPTIONAL, AT_LEAST(1));
    const struct found_stream stream = stream_of_arn(call);
    if (stream.table == NULL) {
        return;
    }
    const struct shard_list list = list_possible_children(call, &stream, parent);
    size_t count = 0;
    for (size_t i = 0; i < list.count; i++) {
        if (view_compare(list.all[i].id, after) > 0 &&
            (parent.size == 0 || view_equal(list.all[i].parent_id, parent))) {
            list.all[count++] = list.all[i];
        }
    }
    struct json *output = &call->output;
    json_begin(output, VIEW("StreamDescription"), '{');
    write_stream_names(call, &stream);
    json_text(output, VIEW("StreamStatus"),
              stream_is_enabled(&stream) && !stream.table->is_deleting ? VIEW("ENABLED")
              : stream_has_ended(&stream)                              ? VIEW("DISABLED")
                                                                       : VIEW("DISABLING"));
    json_text(output, VIEW("StreamViewType"), view_of_string(stream_view_names[stream.entry.view]));
    write_time(call, VIEW("CreationRequestDateTime"), stream.entry.began_ms);
    write_key_schema(output, table_primary(stream.table));
    json_begin(output, VIEW("Shards"), '[');
    for (size_t i = 0; i < count && i < limit; i++) {
        write_shard(call, &stream, &list.all[i]);
    }
    json_end(output, ']');
    if (limit > 0 && limit < count) {
        json_text(output, VIEW("LastEvaluatedShardId"), list.all[limit - 1].id);
    }
    json_end(output, '}');
}

/* ---- reading ---- */

/* The read must be linearizable: a reader that has moved on would never see a record that a stale copy lacked. */
static bool read_shard(struct api_call *call, const struct table *table, const struct iterator *iterator,
                       uint32_t count, struct shard_page *ret_page) {
    const uint64_t first =
        iterator->sequence > iterator->first_sequence ? iterator->sequence : iterator->first_sequence;
    const struct row_range ranges[] = {{.first = row_of_pair(ROW_RECORD, iterator->stream_began_ms, first, call->arena),
                                        .end = row_of_pair(ROW_RECORD, iterator->stream_began_ms + 1, 0, call->arena),
                                        .count_max = count,
                                        .bytes_max = RECORDS_BYTES},
                                       row_named(STATE_ROW),
                                       shard_rows(iterator->stream_began_ms, iterator->opened_ms, 1, call->arena)};
    const struct view key = bucket_key(table, table_primary(table), (uint32_t)iterator->bucket, call->arena);
    struct submission read = {.operation = rows_read_operation(key, rows_query(ranges, 3, call->arena), true)};
    struct row_page pages[3];
    task_submit(&call->task, &read, 1);
    const struct result result = rows_take_result(&read.result, call->arena, pages, 3);
    if (!api_check_result(call, &result)) {
        return false;
    }
    const struct bucket_state state = bucket_state_decode(row_page_value(pages[1]));
    const bool is_closed = pages[2].count > 0;
    const uint64_t end = is_closed ? shard_of_row(pages[2].rows[0]).first_sequence - 1 : state.next_record;
    while (is_closed && pages[0].count > 0 && row_number(pages[0].rows[pages[0].count - 1].name, 1) >= end) {
        pages[0].total = --pages[0].count;
    }
    *ret_page = (struct shard_page){pages[0], end, state.version, is_closed};
    return true;
}

/* If no record is left, the bucket's next number shows whether there were any, unless a later stream has raised it. */
static bool check_not_trimmed(struct api_call *call, const struct table *table, const struct iterator *iterator,
                              const struct shard_page *page) {
    const struct row_page records = page->records;
    const bool is_latest = iterator->stream_began_ms == table->stream.began_ms && page->version <= table->version;
    const uint64_t next = records.count > 0 ? row_number(records.rows[0].name, 1) : is_latest ? page->next_record : 0;
    return iterator->sequence == 0 || next <= iterator->sequence ||
           api_fail(call, API_TRIMMED_DATA,
                    VIEW("The records at this position are more than 24 hours old, and have been trimmed"));
}

/* The field is in seconds, and may have a fraction and an exponent. */
static uint64_t read_timestamp_ms(struct api_call *call, enum presence presence) {
    enum { CLOCK_SKEW_MS = 1000 };
    const struct json_value *json = field_of_kind(fields_of(call), "Timestamp", presence, JSON_IS_NUMBER);
    uint8_t digits[NUMBER_TEXT_BYTES_MAX];
    struct view number;
    uint64_t ms = 0;
    if (json != NULL &&
        (presence == OPTIONAL || number_parse(json->text, call->arena, &number) != NULL ||
         number_parse(FORMAT(call->arena, "%e3", number_text(number, digits)), call->arena, &number) != NULL ||
         !number_to_count(number, &ms) || ms > task_moment(&call->task).wall.ms + CLOCK_SKEW_MS)) {
        (void)api_check(call, VIEW("Timestamp must be in the past, and needs the ShardIteratorType AT_TIMESTAMP"));
    }
    return ms;
}

/* Moves the iterator from the oldest record to the first one that is not older than the time, by binary search. */
static void seek_time(struct api_call *call, const struct table *table, uint64_t time_ms, struct iterator *iterator) {
    struct iterator probe = *iterator;
    struct shard_page page;
    for (uint64_t end = UINT64_MAX; iterator->sequence < end && read_shard(call, table, &probe, 1, &page);) {
        if (page.records.count > 0 && stream_record_decode(page.records.rows[0].value).time_ms < time_ms) {
            iterator->sequence = row_number(page.records.rows[0].name, 1) + 1;
            end = end < page.next_record ? end : page.next_record;
        } else {
            end = probe.sequence;
        }
        probe.sequence = (iterator->sequence + end) / 2;
    }
}

void api_get_shard_iterator(struct api_call *call) {
    enum { AFTER_NUMBER, LATEST, AT_NUMBER, TRIM_HORIZON, AT_TIME };
    static const char *const types[] = {"AFTER_SEQUENCE_NUMBER", "LATEST",       "AT_SEQUENCE_NUMBER",
                                        "TRIM_HORIZON",          "AT_TIMESTAMP", NULL};
    const struct view shard = field_string(fields_of(call), "ShardId", REQUIRED, AT_LEAST(1));
    const int type = field_choice(fields_of(call), "ShardIteratorType", REQUIRED, types);
    const struct view number = field_string(fields_of(call), "SequenceNumber", OPTIONAL, AT_LEAST(1));
    const uint64_t time_ms = read_timestamp_ms(call, type == AT_TIME ? REQUIRED : OPTIONAL);
    const struct found_stream stream = stream_of_arn(call);
    const struct table *table = stream.table;
    if (table == NULL) {
        return;
    }
    const struct listed_shard found = find_shard(call, &stream, shard);
    struct iterator iterator = {.table_name = stream.table_name,
                                .stream_began_ms = stream.entry.began_ms,
                                .bucket = found.bucket,
                                .opened_ms = found.start.opened_ms,
                                .first_sequence = found.start.first_sequence};
    if (type == AT_NUMBER || type == AFTER_NUMBER) {
        const uint64_t sequence = trailing_number(number, NUMBER_DIGITS) / BUCKETS_MAX;
        (void)api_check(call, sequence >= iterator.first_sequence &&
                                      view_equal(number, sequence_number(iterator.bucket, sequence, call->arena))
                                  ? VIEW("")
                                  : VIEW("This ShardIteratorType needs a SequenceNumber of the shard"));
        iterator.sequence = sequence + (type == AFTER_NUMBER ? 1 : 0);
    }
    if (!call_is_valid(call)) {
        return;
    }
    struct shard_page page;
    if (type == AT_TIME) {
        seek_time(call, table, time_ms, &iterator);
    } else if (type != TRIM_HORIZON && read_shard(call, table, &iterator, 1, &page) &&
               check_not_trimmed(call, table, &iterator, &page) && type == LATEST) {
        /* A bucket without records may still give its next numbers to the table's previous stream. */
        iterator.sequence = page.records.count > 0 ? page.next_record : 0;
    }
    write_iterator(call, VIEW("ShardIterator"), &iterator);
}

static void write_record(struct api_call *call, const struct found_stream *stream, uint64_t bucket, struct row row) {
    static const char *const events[] = {"INSERT", "MODIFY", "REMOVE", "REMOVE"};
    const struct stream_record record = stream_record_decode(row.value);
    const struct view number = sequence_number(bucket, row_number(row.name, 1), call->arena);
    struct json *output = &call->output;
    json_begin(output, JSON_NO_NAME, '{');
    json_text(output, VIEW("eventID"),
              FORMAT(call->arena, "%%", text_of_digits(call->arena, table_primary(stream->table)->id, 11), number));
    json_text(output, VIEW("eventName"), view_of_string(events[record.event]));
    json_text(output, VIEW("eventVersion"), VIEW("1.1"));
    json_text(output, VIEW("eventSource"), VIEW("aws:dynamodb"));
    json_text(output, VIEW("awsRegion"), call_region(call));
    if (record.event == ITEM_EXPIRED) {
        json_as_is(output, VIEW("userIdentity"),
                   VIEW("{\"Type\":\"Service\",\"PrincipalId\":\"dynamodb.amazonaws.com\"}"));
    }
    json_begin(output, VIEW("dynamodb"), '{');
    json_number(output, VIEW("ApproximateCreationDateTime"), record.time_ms / 1000);
    json_item(output, VIEW("Keys"), record.keys);
    if (attribute_exists(record.new_image)) {
        json_item(output, VIEW("NewImage"), record.new_image);
    }
    if (attribute_exists(record.old_image)) {
        json_item(output, VIEW("OldImage"), record.old_image);
    }
    json_text(output, VIEW("SequenceNumber"), number);
    json_number(output, VIEW("SizeBytes"),
                attribute_item_size(record.keys) + attribute_item_size(record.new_image) +
                    attribute_item_size(record.old_image));
    json_text(output, VIEW("StreamViewType"), view_of_string(stream_view_names[stream->entry.view]));
    json_end(output, '}');
    json_end(output, '}');
}

/* A shard has ended once it is closed or its bucket has a schema without the stream, and all its records have been
 * read. A stream that was replaced after a loss ends with an error instead, because its reader may have missed records.
 */
void api_get_records(struct api_call *call) {
    const int64_t limit = field_integer(fields_of(call), "Limit", OPTIONAL, BETWEEN(1, RECORDS_MAX), RECORDS_MAX);
    struct iterator iterator;
    struct shard_page page;
    if (!read_iterator(call, &iterator)) {
        return;
    }
    struct found_stream stream = stream_of_iterator(call, iterator.table_name, iterator.stream_began_ms);
    if (stream.table != NULL && iterator.bucket >= table_buckets(stream.table)) {
        (void)api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE));
    }
    if (!call_is_valid(call) || stream.table == NULL ||
        !read_shard(call, stream.table, &iterator, (uint32_t)limit, &page)) {
        return;
    }
    if (page.version > stream.table->version) {
        catalogue_forget(&call->tables->catalogue, iterator.table_name);
        stream = stream_of_iterator(call, iterator.table_name, iterator.stream_began_ms);
    }
    const struct table *table = stream.table;
    if (table == NULL || !check_not_trimmed(call, table, &iterator, &page)) {
        return;
    }
    json_begin(&call->output, VIEW("Records"), '[');
    for (uint32_t i = 0; i < page.records.count; i++) {
        write_record(call, &stream, iterator.bucket, page.records.rows[i]);
        iterator.sequence = row_number(page.records.rows[i].name, 1) + 1;
    }
    json_end(&call->output, ']');
    const bool predates_loss = iterator.stream_began_ms < loss_ms_of_version(table->version);
    if (((stream_is_enabled(&stream) || page.version < table->version) && !page.is_closed) ||
        page.records.count < page.records.total || (predates_loss && page.records.count > 0)) {
        write_iterator(call, VIEW("NextShardIterator"), &iterator);
    } else if (predates_loss) {
        (void)api_fail(call, API_TRIMMED_DATA,
                       VIEW("The cluster has lost data, so this stream may not match the table. Scan the table, and "
                            "continue with its LatestStreamArn"));
    }
}
