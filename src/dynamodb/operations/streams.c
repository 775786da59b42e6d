/* DynamoDB Streams. Each bucket of a table is one shard of its stream, for as long as the stream exists. */
#include "dynamodb/operations/operations.h"
#include "dynamodb/operations/table_fields.h"
#include "items/number.h"
#include "items/text.h"
#include "tables/bucket.h"
#include "tables/rebuild.h"
#include "tables/records.h"

enum { LISTED_MAX = 100, RECORDS_MAX = 1000, RECORDS_BYTES = 1024 * 1024, ITERATOR_LIFE_MS = 15 * 60 * 1000 };
enum { NUMBER_DIGITS = 20, BUCKET_DIGITS = 8, ITERATOR_BYTES_MAX = 2048 };

/* The sequences of a bucket have no gaps, so a missing one has been trimmed. */
struct iterator {
    struct view table_name;
    uint64_t stream_began_ms;
    uint64_t bucket;
    uint64_t sequence; /* of the next record. 0 also stands for the oldest one that is left */
    uint64_t issued_ms;
};

/* ---- names ---- */

static struct view shard_id(const struct table *table, uint64_t bucket, struct arena *arena) {
    return FORMAT(arena, "shardId-%-%", text_of_digits(arena, table->stream.began_ms, NUMBER_DIGITS),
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
    if (!reader_finished(&reader) || ret_iterator->table_name.size == 0) {
        return api_check(call, VIEW("Invalid ShardIterator"));
    }
    return ret_iterator->issued_ms + ITERATOR_LIFE_MS >= task_moment(&call->task).wall.ms ||
           api_fail(call, API_EXPIRED_ITERATOR,
                    VIEW("The iterator is more than 15 minutes old; get a new one with GetShardIterator"));
}

static const struct table *read_stream_arn(struct api_call *call) {
    const struct view arn = field_string(fields_of(call), "StreamArn", REQUIRED, AT_LEAST(1));
    struct view rest;
    const struct view name = arn_table_name(arn, &rest);
    if (name.size == 0 || !view_starts_with(rest, VIEW("/stream/"))) {
        (void)api_check(call, VIEW("Invalid StreamArn"));
    }
    const struct table *table = call_latest_table(call, name);
    if (table != NULL && (table->stream.began_ms == 0 ||
                          !view_equal(rest, FORMAT(call->arena, "/stream/%", stream_label(table, call->arena))))) {
        (void)api_fail(call, API_NOT_FOUND, FORMAT(call->arena, NOT_FOUND_MESSAGE ": Stream: % not found", arn));
        return NULL;
    }
    return table;
}

static uint64_t bucket_of_shard(struct api_call *call, const struct table *table, struct view shard) {
    const uint64_t bucket = trailing_number(shard, BUCKET_DIGITS);
    if (bucket >= table->bucket_count || !view_equal(shard, shard_id(table, bucket, call->arena))) {
        (void)api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE ": Shard does not exist"));
    }
    return bucket;
}

static bool stream_has_ended(const struct table *table) {
    return !table->stream.is_enabled && !table_is_changing(table);
}

/* ---- describing ---- */

static void write_stream_names(struct api_call *call, const struct table *table) {
    json_text(&call->output, VIEW("StreamArn"), stream_arn(call, table));
    json_text(&call->output, VIEW("StreamLabel"), stream_label(table, call->arena));
    json_text(&call->output, VIEW("TableName"), table->name);
}

/* Returns the last table that it has listed, if it has stopped at the limit. */
static const struct table *list_streams(struct api_call *call, struct view after, int64_t limit) {
    for (bool goes_on = true; goes_on;) {
        struct row_page page;
        const struct result result = catalogue_list(&call->task, after, LISTED_MAX, true, &page);
        goes_on = api_check_result(call, &result) && page.count > 0 && page.count < page.total;
        for (uint32_t i = 0; result.outcome == OUTCOME_DONE && i < page.count; i++) {
            const struct table *table = table_decode(page.rows[i].value, call->arena);
            after = page.rows[i].name;
            if (table == NULL || table->stream.began_ms == 0) {
                continue;
            }
            json_begin(&call->output, JSON_NO_NAME, '{');
            write_stream_names(call, table);
            json_end(&call->output, '}');
            if (--limit == 0) {
                return table;
            }
        }
    }
    return NULL;
}

void api_list_streams(struct api_call *call) {
    const struct fields fields = fields_of(call);
    const int64_t limit = field_integer(fields, "Limit", OPTIONAL, BETWEEN(1, LISTED_MAX), LISTED_MAX);
    struct view rest;
    const struct view after =
        arn_table_name(field_string(fields, "ExclusiveStartStreamArn", OPTIONAL, AT_LEAST(1)), &rest);
    const struct table *last = NULL;
    json_begin(&call->output, VIEW("Streams"), '[');
    if (field_is_present(fields, "TableName")) {
        const struct table *table = call_latest_table(call, field_table_name(fields));
        if (table != NULL && table->stream.began_ms != 0 && after.size == 0) {
            json_begin(&call->output, JSON_NO_NAME, '{');
            write_stream_names(call, table);
            json_end(&call->output, '}');
        }
    } else if (call_is_valid(call) && call_may(call, call->operation->access, VIEW(""))) {
        last = list_streams(call, after, limit);
    }
    json_end(&call->output, ']');
    if (last != NULL) {
        json_text(&call->output, VIEW("LastEvaluatedStreamArn"), stream_arn(call, last));
    }
}

static void write_shard(struct api_call *call, const struct table *table, uint64_t bucket) {
    json_begin(&call->output, JSON_NO_NAME, '{');
    json_text(&call->output, VIEW("ShardId"), shard_id(table, bucket, call->arena));
    json_begin(&call->output, VIEW("SequenceNumberRange"), '{');
    json_text(&call->output, VIEW("StartingSequenceNumber"), sequence_number(bucket, 0, call->arena));
    if (stream_has_ended(table)) {
        json_text(&call->output, VIEW("EndingSequenceNumber"),
                  sequence_number(bucket, UINT64_MAX / BUCKETS_MAX - 1, call->arena));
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
    const struct table *table = read_stream_arn(call);
    if (table == NULL) {
        return;
    }
    uint64_t first = after.size > 0 ? trailing_number(after, BUCKET_DIGITS) + 1 : 0;
    if (parent.size > 0) { /* no shard has children */
        (void)bucket_of_shard(call, table, parent);
        first = table->bucket_count;
    }
    struct json *output = &call->output;
    json_begin(output, VIEW("StreamDescription"), '{');
    write_stream_names(call, table);
    json_text(output, VIEW("StreamStatus"),
              table->stream.is_enabled  ? VIEW("ENABLED")
              : stream_has_ended(table) ? VIEW("DISABLED")
                                        : VIEW("DISABLING"));
    json_text(output, VIEW("StreamViewType"), view_of_string(stream_view_names[table->stream.view]));
    write_time(call, VIEW("CreationRequestDateTime"), table->stream.began_ms);
    write_key_schema(output, table_primary(table));
    json_begin(output, VIEW("Shards"), '[');
    for (uint64_t bucket = first; bucket < first + limit && bucket < table->bucket_count; bucket++) {
        write_shard(call, table, bucket);
    }
    json_end(output, ']');
    if (first + limit < table->bucket_count) {
        json_text(output, VIEW("LastEvaluatedShardId"), shard_id(table, first + limit - 1, call->arena));
    }
    json_end(output, '}');
}

/* ---- reading ---- */

/* The read must be linearizable: a reader that has moved on would never see a record that a stale copy lacked. */
static bool read_shard(struct api_call *call, const struct table *table, const struct iterator *iterator,
                       uint32_t count, struct row_page *ret_records, struct bucket_state *ret_state) {
    const struct row_range ranges[] = {
        {.first = row_of_record(iterator->stream_began_ms, iterator->sequence, call->arena),
         .end = row_of_record(iterator->stream_began_ms + 1, 0, call->arena),
         .count_max = count,
         .bytes_max = RECORDS_BYTES},
        row_named(STATE_ROW)};
    const struct view key = bucket_key(table, table_primary(table), (uint32_t)iterator->bucket, call->arena);
    struct submission read = {.operation = rows_read_operation(key, rows_query(ranges, 2, call->arena), true)};
    struct row_page pages[2];
    task_submit(&call->task, &read, 1);
    const struct result result = rows_take_result(&read.result, call->arena, pages, 2);
    if (!api_check_result(call, &result)) {
        return false;
    }
    *ret_records = pages[0];
    *ret_state = bucket_state_decode(row_page_value(pages[1]));
    return true;
}

/* If no record is left, the bucket's next number shows whether there were any, unless a later stream has raised it. */
static bool check_not_trimmed(struct api_call *call, const struct table *table, const struct iterator *iterator,
                              struct row_page records, const struct bucket_state *state) {
    const bool is_latest = iterator->stream_began_ms == table->stream.began_ms && state->version <= table->version;
    const uint64_t next = records.count > 0 ? row_number(records.rows[0].name, 1) : is_latest ? state->next_record : 0;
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
    struct row_page records;
    struct bucket_state state;
    for (uint64_t end = UINT64_MAX; iterator->sequence < end && read_shard(call, table, &probe, 1, &records, &state);) {
        if (records.count > 0 && stream_record_decode(records.rows[0].value).time_ms < time_ms) {
            iterator->sequence = row_number(records.rows[0].name, 1) + 1;
            end = end < state.next_record ? end : state.next_record;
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
    const struct table *table = read_stream_arn(call);
    if (table == NULL) {
        return;
    }
    struct iterator iterator = {.table_name = table->name,
                                .stream_began_ms = table->stream.began_ms,
                                .bucket = bucket_of_shard(call, table, shard)};
    if (type == AT_NUMBER || type == AFTER_NUMBER) {
        const uint64_t sequence = trailing_number(number, NUMBER_DIGITS) / BUCKETS_MAX;
        (void)api_check(call, view_equal(number, sequence_number(iterator.bucket, sequence, call->arena))
                                  ? VIEW("")
                                  : VIEW("This ShardIteratorType needs a SequenceNumber of the shard"));
        iterator.sequence = sequence + (type == AFTER_NUMBER ? 1 : 0);
    }
    if (!call_is_valid(call)) {
        return;
    }
    struct row_page records;
    struct bucket_state state;
    if (type == AT_TIME) {
        seek_time(call, table, time_ms, &iterator);
    } else if (type != TRIM_HORIZON && read_shard(call, table, &iterator, 1, &records, &state) &&
               check_not_trimmed(call, table, &iterator, records, &state) && type == LATEST) {
        /* A bucket without records may still give its next numbers to the table's previous stream. */
        iterator.sequence = records.count > 0 ? state.next_record : 0;
    }
    write_iterator(call, VIEW("ShardIterator"), &iterator);
}

static void write_record(struct api_call *call, const struct table *table, uint64_t bucket, struct row row) {
    static const char *const events[] = {"INSERT", "MODIFY", "REMOVE", "REMOVE"};
    const struct stream_record record = stream_record_decode(row.value);
    const struct view number = sequence_number(bucket, row_number(row.name, 1), call->arena);
    struct json *output = &call->output;
    json_begin(output, JSON_NO_NAME, '{');
    json_text(output, VIEW("eventID"),
              FORMAT(call->arena, "%%", text_of_digits(call->arena, table_primary(table)->id, 11), number));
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
    json_text(output, VIEW("StreamViewType"), view_of_string(stream_view_names[table->stream.view]));
    json_end(output, '}');
    json_end(output, '}');
}

/* A shard has ended once its bucket has a schema without the stream, and all its records have been read. A stream that
 * was replaced after a loss ends with an error instead, because its reader may have missed records. */
void api_get_records(struct api_call *call) {
    const int64_t limit = field_integer(fields_of(call), "Limit", OPTIONAL, BETWEEN(1, RECORDS_MAX), RECORDS_MAX);
    struct iterator iterator;
    struct row_page records;
    struct bucket_state state;
    const struct table *table = read_iterator(call, &iterator) ? call_table(call, iterator.table_name) : NULL;
    if (table != NULL && (iterator.bucket >= table->bucket_count || iterator.stream_began_ms > table->stream.began_ms ||
                          iterator.stream_began_ms < table->created_ms)) {
        (void)api_fail(call, API_NOT_FOUND, VIEW(NOT_FOUND_MESSAGE));
    }
    if (!call_is_valid(call) || table == NULL ||
        !read_shard(call, table, &iterator, (uint32_t)limit, &records, &state) ||
        (state.version > table->version && (table = call_latest_table(call, iterator.table_name)) == NULL) ||
        !check_not_trimmed(call, table, &iterator, records, &state)) {
        return;
    }
    json_begin(&call->output, VIEW("Records"), '[');
    for (uint32_t i = 0; i < records.count; i++) {
        write_record(call, table, iterator.bucket, records.rows[i]);
        iterator.sequence = row_number(records.rows[i].name, 1) + 1;
    }
    json_end(&call->output, ']');
    const bool is_current = table->stream.is_enabled && table->stream.began_ms == iterator.stream_began_ms;
    const bool predates_loss = iterator.stream_began_ms < loss_ms_of_version(table->version);
    if (is_current || state.version < table->version || records.count < records.total ||
        (predates_loss && records.count > 0)) {
        write_iterator(call, VIEW("NextShardIterator"), &iterator);
    } else if (predates_loss) {
        (void)api_fail(call, API_TRIMMED_DATA,
                       VIEW("The cluster has lost data, so this stream may not match the table. Scan the table, and "
                            "continue with its LatestStreamArn"));
    }
}
