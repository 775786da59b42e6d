/* The program that does one step of a bucket's background work. Every step is idempotent, so two nodes may run it for
 * one bucket.
 *
 *     text  = sized schema, varint delivered sequence, varint delivered offset, u8 scope, [varint time], [built until]
 *     reply = u8 status, u8 has more, varint expired items, sized state */
#include "tables/programs.h"

#include "base/numbers.h"
#include "items/text.h"
#include "tables/deletion_space.h"
#include "tables/recovery/history.h"
#include "tables/recovery/local_repair.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/records.h"
#include "tables/streams/remnant.h"
#include "tables/streams/shards.h"
#include "tables/stamps.h"
#include "tables/tokens.h"

enum { STEP_ROWS = 256, STEP_BYTES = 1024 * 1024 };
enum { STEP_EXPIRIES_MIN = 32, STEP_EXPIRIES_MAX = 1024 };
/* As in DynamoDB, an older time is taken for a mistake, and the item stays. */
enum { EXPIRY_AGE_MAX_S = 5 * 365 * 24 * 60 * 60 };

/* ---- for the sender ---- */

struct operation upkeep_operation(const struct table *table, uint32_t bucket, const struct upkeep_request *request,
                                  struct arena *arena) {
    const struct view key = bucket_key(table, table_primary(table), bucket, arena);
    struct buffer text = {0};
    write_sized(&text, table_encode_schema(table, arena));
    write_varint(&text, request->delivered.sequence);
    write_varint(&text, request->delivered.offset);
    write_u8(&text, (uint8_t)request->scope);
    if (request->scope == UPKEEP_RAISES_TIME) {
        write_varint(&text, request->time_us);
    }
    write_bytes(&text, request->built_until);
    struct operation operation = program_operation(PROGRAM_UPKEEP, arena_adopt(arena, &text), &key, 1, arena);
    /* Only the steps of a copy wait for space. Full disks need the others to delete, or to recover from a loss. */
    operation.flags |=
        request->scope == UPKEEP_BUILDS || request->scope == UPKEEP_RAISES_TIME ? 0U : OPERATION_ALLOWS_OOM;
    return operation;
}

bool upkeep_take_reply(struct view reply, struct upkeep_reply *ret_reply) {
    struct reader reader = reader_of(reply);
    (void)read_u8(&reader);
    *ret_reply = (struct upkeep_reply){.has_more = read_u8(&reader) != 0};
    ret_reply->expired = (uint32_t)read_varint(&reader);
    ret_reply->state = bucket_state_decode(read_sized(&reader));
    return reader_finished(&reader);
}

/* ---- what is due ---- */

/* All expiry rows are due once the TTL is turned off, because they are of no use any more. */
static uint64_t expiry_due_ms(const struct table *table, struct row row) {
    const uint64_t seconds = row_number(row.name, 0);
    return table->ttl_attribute.size == 0 ? 0 : seconds < UINT64_MAX / 1000 ? (seconds + 1) * 1000 : UINT64_MAX;
}

static uint64_t record_due_ms(struct row row) {
    return stream_record_decode(row.value).time_ms + STREAM_KEEPS_MS + 1;
}

struct view upkeep_probe(struct arena *arena) {
    const struct row_range ranges[] = {row_named(STATE_ROW), rows_of_kind(ROW_EXPIRY, 1, arena),
                                       rows_of_kind(ROW_RECORD, 1, arena), rows_of_kind(ROW_HISTORY, 1, arena),
                                       rows_of_kind(ROW_TOKEN, 1, arena)};
    return rows_query(ranges, 5, arena);
}

struct upkeep_outlook upkeep_take_probe(const struct table *table, struct view reply, struct wall_time now,
                                        struct arena *arena) {
    struct row_page pages[5];
    if (!rows_decode(reply, arena, pages, 5)) {
        return (struct upkeep_outlook){0};
    }
    const struct bucket_state state = bucket_state_decode(row_page_value(pages[0]));
    const uint64_t expiry_ms = pages[1].count > 0 ? expiry_due_ms(table, pages[1].rows[0]) : UINT64_MAX;
    const uint64_t record_ms = pages[2].count > 0 ? record_due_ms(pages[2].rows[0]) : UINT64_MAX;
    const uint64_t history_ms = pages[3].count > 0 ? history_due_ms(table, pages[3].rows[0]) : UINT64_MAX;
    const uint64_t token_ms = pages[4].count > 0 ? token_entry_due_ms(pages[4].rows[0]) : UINT64_MAX;
    struct upkeep_outlook outlook = {.outbox_head = state.outbox_head.sequence,
                                     .outbox_tail = state.outbox_tail.sequence};
    if (outlook.outbox_head == outlook.outbox_tail && !stamps_are_due(table, &state) &&
        !history_has_new_gap(&state.history, now.ms * US_PER_MS)) {
        outlook.due_ms = min_u64(min_u64(expiry_ms, record_ms), min_u64(history_ms, token_ms));
    }
    if (state.shard_closes_ms != 0 && state.shard_closes_ms < outlook.due_ms) {
        outlook.due_ms = state.shard_closes_ms;
    }
    return outlook;
}

/* ---- the run ---- */

/* Removes some of the entries that were left behind when the outbox skipped ahead. Returns whether there are more. */
static bool remove_abandoned_entries(struct bucket *bucket) {
    const uint64_t first = first_sequence_of_version(bucket->state.version);
    struct row_range range = rows_of_kind(ROW_OUTBOX, STEP_ROWS, bucket->call->memory);
    range.end = row_numbered(ROW_OUTBOX, first, VIEW(""), bucket->call->memory);
    const struct row_page page = first > 0 ? bucket_read_page(bucket, range) : (struct row_page){0};
    for (uint32_t i = 0; i < page.count; i++) {
        rows_add_change(&bucket->changes, page.rows[i].name, VIEW(""));
    }
    return page.count < page.total;
}

/* A slower backfill must not set the position back. */
static void note_built(struct bucket *bucket, struct view until) {
    struct bucket_state *state = &bucket->state;
    if (state->built_version >= bucket->table->rebuilt_in) {
        return;
    }
    if (until.size > 0) {
        state->built_until = view_compare(until, state->built_until) > 0 ? until : state->built_until;
    } else if (remove_abandoned_entries(bucket)) {
        state->built_until = rows_of_kind(ROW_ITEM, 0, bucket->call->memory).end;
    } else {
        state->built_until = until;
        state->built_version = state->version;
    }
}

static void expire_item(struct bucket *bucket, struct view name, struct attribute item) {
    bool marks_expiry = true;
    if (table_is_global(bucket->table)) {
        const struct item_stamp stamp = stamps_read(bucket, name, item.bytes);
        marks_expiry = stamp_marks_expiry(bucket->table, &stamp);
        stamps_add_write(bucket, name, item, NO_ATTRIBUTE, true);
    }
    bucket_change_item(bucket, item, NO_ATTRIBUTE, marks_expiry, NULL);
}

/* A row may be left from an earlier TTL attribute, so the item must still lead to it. Returns the deleted items. */
static uint32_t expire_items(struct bucket *bucket, uint32_t count_max, struct copy_pace *pace) {
    const struct program_call *call = bucket->call;
    const struct row_page page = bucket_read_page(bucket, rows_of_kind(ROW_EXPIRY, count_max, call->memory));
    struct row_range *names = ARENA_ARRAY(call->memory, struct row_range, page.count);
    struct row_page *items = ARENA_ARRAY(call->memory, struct row_page, page.count);
    size_t count = 0;
    for (; count < page.count && expiry_due_ms(bucket->table, page.rows[count]) <= call->wall.ms; count++) {
        names[count] = row_named(row_item_name(page.rows[count].name));
    }
    count = bucket_read_some(bucket, names, items, min_u64(count, deletion_space_items_max(bucket)), STEP_BYTES);
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += row_page_value(items[i]).size;
    }
    const struct deletion_size size = {(uint32_t)count, bytes, bytes * deletion_copies(bucket->table)};
    if (!deletion_space_take(bucket, pace, size)) {
        bucket->awaits_space = true;
        return 0;
    }
    uint32_t expired = 0;
    for (size_t i = 0; i < count; i++) {
        const struct attribute item = item_of_row(row_page_value(items[i]));
        const struct view row = page.rows[i].name;
        const bool has_moved = hash_has_moved(&bucket->state, row_hash(row));
        if (!has_moved && view_equal(expiry_row_of_item(bucket->table, item, call->memory), row) &&
            row_number(row, 0) + EXPIRY_AGE_MAX_S >= call->wall.ms / 1000) {
            expire_item(bucket, names[i].first, item);
            expired++;
        } else {
            rows_add_change(&bucket->changes, row, VIEW(""));
        }
    }
    return expired;
}

static void trim_stream(struct bucket *bucket) {
    const struct row_page page = bucket_read_page(bucket, rows_of_kind(ROW_RECORD, STEP_ROWS, bucket->call->memory));
    for (uint32_t i = 0; i < page.count && record_due_ms(page.rows[i]) <= bucket->call->wall.ms; i++) {
        bucket_change_row(bucket, page.rows[i].name, page.rows[i].value, VIEW(""));
    }
}

/* How many items a step may delete. The next one waits for their delivery, so expiry cannot fill the outbox. */
static uint32_t expiry_room(const struct bucket *bucket, uint64_t credit) {
    return (uint32_t)max_u64(STEP_EXPIRIES_MIN, bucket_is_throttled(bucket) ? 0 : min_u64(credit, STEP_EXPIRIES_MAX));
}

static struct upkeep_reply work(struct bucket *bucket, uint32_t room, struct copy_pace *pace, struct row_page expiries,
                                struct row_page records) {
    const struct wall_time now = bucket->call->wall;
    /* A held outbox would fill up, and further steps could do nothing. */
    const bool has_expiries =
        bucket->state.held_until == 0 && expiries.count > 0 && expiry_due_ms(bucket->table, expiries.rows[0]) <= now.ms;
    const bool has_old_records = records.count > 0 && record_due_ms(records.rows[0]) <= now.ms;
    struct upkeep_reply reply = {.has_more = has_expiries || has_old_records};
    if (has_expiries && room > 0) {
        reply.expired = expire_items(bucket, room, pace);
    }
    shards_close_if_due(bucket);
    if (has_old_records) {
        trim_stream(bucket);
    }
    return reply;
}

/* Returns whether it has removed any entry. After a lost majority, either mark can lie beyond the tail. */
static bool take_delivered(struct bucket *bucket, const struct upkeep_request *request, struct delivered_marks *marks) {
    const struct outbox_mark candidates[] = {request->delivered, delivered_marks_get(marks, bucket->key)};
    struct outbox_mark delivered = bucket->state.outbox_head;
    for (size_t i = 0; i < sizeof(candidates) / sizeof(candidates[0]); i++) {
        const uint64_t sequence = candidates[i].sequence;
        const bool is_better = sequence > delivered.sequence && sequence <= bucket->state.outbox_tail.sequence;
        delivered = is_better ? candidates[i] : delivered;
    }
    delivered_marks_set(marks, bucket->key, delivered);
    const bool trims = delivered.sequence > bucket->state.outbox_head.sequence;
    outbox_trim(bucket, delivered);
    return trims;
}

void upkeep_run(const struct program_call *call, struct program_notes *notes) {
    struct reader reader = reader_of(call->message->text);
    const struct table *table = table_decode(read_sized(&reader), call->memory);
    struct upkeep_request request;
    request.delivered.sequence = read_varint(&reader);
    request.delivered.offset = read_varint(&reader);
    request.scope = (enum upkeep_scope)read_u8(&reader);
    request.time_us = request.scope == UPKEEP_RAISES_TIME ? read_varint(&reader) : 0;
    request.built_until = read_bytes(&reader, reader_left(&reader));
    if (table == NULL || !reader_finished(&reader)) {
        program_refuse_malformed(call);
        return;
    }
    const struct row_range ranges[] = {rows_of_kind(ROW_EXPIRY, 1, call->memory),
                                       rows_of_kind(ROW_RECORD, 1, call->memory)};
    struct row_page pages[2];
    struct bucket bucket;
    struct upkeep_reply reply = {0};
    const enum bucket_status status = bucket_open(&bucket, call, table, call->operation->key, ranges, pages, 2);
    if (status == BUCKET_DONE && (request.scope == UPKEEP_ALL || request.scope == UPKEEP_TRIMS)) {
        const bool has_trimmed = take_delivered(&bucket, &request, &notes->marks);
        reply = work(&bucket, request.scope == UPKEEP_ALL ? expiry_room(&bucket, notes->expiry_credit) : 0,
                     &notes->deletion_pace, pages[0], pages[1]);
        notes->expiry_credit -= min_u64(notes->expiry_credit, reply.expired);
        reply.has_more |= bucket.state.history.bytes > 0 && history_trim(&bucket);
        reply.has_more |= token_entries_trim(&bucket);
        /* A step that has expired items leaves the stamps alone, because it would read outdated ones. */
        if (reply.expired == 0 && stamps_are_due(table, &bucket.state)) {
            stamps_trim(&bucket);
        }
        reply.has_more |= stamps_are_due(table, &bucket.state);
        /* Trimming must go on, because it frees space. */
        if (bucket.awaits_space && !has_trimmed && buffer_size(&bucket.changes) == 0) {
            deletion_space_refuse(call);
        }
    } else if (status == BUCKET_DONE && request.scope == UPKEEP_BUILDS) {
        note_built(&bucket, request.built_until);
    } else if (status == BUCKET_DONE && request.scope == UPKEEP_REPAIRS) {
        request.built_until = local_repair_step(&bucket, request.built_until);
    } else if (status == BUCKET_DONE && request.scope == UPKEEP_EMPTIES && table_is_backup(table)) {
        reply.has_more = remnant_empty_some(&bucket);
    } else if (request.time_us > bucket.state.history.time_us) {
        bucket.state.history.time_us = request.time_us;
    }
    bucket_close(&bucket, status == BUCKET_DONE);
    bucket.state.built_until = request.scope == UPKEEP_REPAIRS ? request.built_until : bucket.state.built_until;
    write_u8(call->reply, (uint8_t)status);
    write_u8(call->reply, reply.has_more ? 1 : 0);
    write_varint(call->reply, reply.expired);
    write_sized(call->reply, bucket_state_encode(&bucket.state, call->memory));
}
