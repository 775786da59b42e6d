#include "tables/bucket.h"

#include "items/number.h"
#include "items/text.h"
#include "tables/recovery/history.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/records.h"
#include "tables/streams/shards.h"
#include "tables/stamps.h"
#include "wire/operation.h"

enum { OUTBOX_BYTES_MAX = 64 * 1024 * 1024, WRITE_UNIT_BYTES = 1024 };
enum { FLAG_BACKUP = 1, FLAG_EMPTIED = 2 };

/* ---- rows ---- */

void program_refuse_malformed(const struct program_call *call) {
    (void)execution_refuse(call->execution, REASON_NONE,
                           VIEW("ERR internal error: a request for a table is malformed"));
}

static void refuse_after(const struct program_call *call, const struct result *result) {
    (void)execution_refuse(call->execution, result->reason,
                           result->outcome == OUTCOME_DONE ? result->object : result->detail);
}

enum bucket_status program_read_rows(const struct program_call *call, struct view key, const struct row_range *ranges,
                                     struct row_page *ret_pages, size_t count) {
    const struct operation query = {
        .kind = OPERATION_QUERY, .key = key, .value = rows_query(ranges, count, call->memory)};
    const struct result result = execution_apply(call->execution, &query);
    if (result.reason == REASON_WRONG_TYPE) {
        return BUCKET_GONE;
    }
    if (result.outcome != OUTCOME_DONE ||
        !rows_decode(arena_copy(call->memory, result.object), call->memory, ret_pages, count)) {
        refuse_after(call, &result);
        return BUCKET_BROKEN;
    }
    return BUCKET_DONE;
}

void program_write_rows(const struct program_call *call, struct view key, struct buffer *changes) {
    if (buffer_size(changes) > 0) {
        const struct operation update = {
            .kind = OPERATION_UPDATE, .key = key, .value = rows_update(buffer_view(changes), call->memory)};
        const struct result result = execution_apply(call->execution, &update);
        if (!view_equal(result.object, VIEW("+"))) {
            refuse_after(call, &result);
        }
    }
    buffer_release(changes);
}

struct row_page bucket_read_page(const struct bucket *bucket, struct row_range range) {
    struct row_page page;
    return program_read_rows(bucket->call, bucket->key, &range, &page, 1) == BUCKET_DONE ? page : (struct row_page){0};
}

struct view bucket_peek_row(const struct bucket *bucket, struct view name) {
    const struct program_call *call = bucket->call;
    const struct row_range range = row_named(name);
    const struct operation query = {
        .kind = OPERATION_QUERY, .key = bucket->key, .value = rows_query(&range, 1, call->memory)};
    const struct result result = execution_apply(call->execution, &query);
    struct row_page page;
    if (result.outcome != OUTCOME_DONE || !rows_decode(result.object, call->memory, &page, 1)) {
        refuse_after(call, &result);
        return VIEW("");
    }
    return row_page_value(page);
}

void bucket_change_row(struct bucket *bucket, struct view name, struct view old, struct view new) {
    rows_add_change(&bucket->changes, name, new);
    tally_note(&bucket->state.tally, name, old, new);
}

size_t bucket_read_some(const struct bucket *bucket, const struct row_range *names, struct row_page *ret_items,
                        size_t count, size_t bytes_max) {
    enum { ITEMS_PER_READ = 4 };
    size_t done = 0;
    for (size_t bytes = 0; done < count && bytes < bytes_max;) {
        const size_t end = count - done < ITEMS_PER_READ ? count : done + ITEMS_PER_READ;
        if (program_read_rows(bucket->call, bucket->key, names + done, ret_items + done, end - done) != BUCKET_DONE) {
            return 0;
        }
        for (; done < end; done++) {
            bytes += row_page_value(ret_items[done]).size;
        }
    }
    return done;
}

/* ---- the state ---- */

struct bucket_state bucket_state_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct bucket_state state = {0};
    state.version = read_varint(&reader);
    state.built_version = read_varint(&reader);
    state.built_until = read_sized(&reader);
    state.next_record = read_varint(&reader);
    state.outbox_head.sequence = read_varint(&reader);
    state.outbox_head.offset = read_varint(&reader);
    state.outbox_tail.sequence = read_varint(&reader);
    state.outbox_tail.offset = read_varint(&reader);
    if (reader_left(&reader) > 0) {
        state.neighbour = split_read(&reader);
        state.split = split_read(&reader);
        state.copied_until = read_sized(&reader);
        state.written_bytes = read_varint(&reader);
        state.held_until = read_varint(&reader);
        state.shard_closes_ms = read_varint(&reader);
    }
    if (reader_left(&reader) > 0) {
        state.history.epoch = read_varint(&reader);
        state.history.time_us = read_varint(&reader);
        state.history.complete_from_us = read_varint(&reader);
        state.history.bytes = read_varint(&reader);
        const uint8_t flags = read_u8(&reader);
        state.is_backup = (flags & FLAG_BACKUP) != 0;
        state.is_emptied = (flags & FLAG_EMPTIED) != 0;
        state.history.gap.from_us = read_varint(&reader);
        state.history.gap.until_us = read_varint(&reader);
    }
    if (reader_left(&reader) > 0) {
        state.tally = tally_read(&reader);
    }
    if (reader_left(&reader) > 0) {
        state.stamps = bucket_stamps_read(&reader);
    }
    return state;
}

struct view bucket_state_encode(const struct bucket_state *state, struct arena *arena) {
    struct buffer bytes = {0};
    write_varint(&bytes, state->version);
    write_varint(&bytes, state->built_version);
    write_sized(&bytes, state->built_until);
    write_varint(&bytes, state->next_record);
    write_varint(&bytes, state->outbox_head.sequence);
    write_varint(&bytes, state->outbox_head.offset);
    write_varint(&bytes, state->outbox_tail.sequence);
    write_varint(&bytes, state->outbox_tail.offset);
    const bool has_tally = state->stamps.resync != 0 || !tally_is_empty(&state->tally);
    const bool has_history = has_tally || state->history.epoch != 0 || state->history.bytes != 0 || state->is_backup;
    if (has_history || state->neighbour.pivot != 0 || state->split.id != 0 || state->held_until != 0 ||
        state->shard_closes_ms != 0) {
        split_write(&bytes, state->neighbour);
        split_write(&bytes, state->split);
        write_sized(&bytes, state->copied_until);
        write_varint(&bytes, state->written_bytes);
        write_varint(&bytes, state->held_until);
        write_varint(&bytes, state->shard_closes_ms);
    }
    if (has_history) {
        write_varint(&bytes, state->history.epoch);
        write_varint(&bytes, state->history.time_us);
        write_varint(&bytes, state->history.complete_from_us);
        write_varint(&bytes, state->history.bytes);
        write_u8(&bytes, (uint8_t)((state->is_backup ? FLAG_BACKUP : 0) | (state->is_emptied ? FLAG_EMPTIED : 0)));
        write_varint(&bytes, state->history.gap.from_us);
        write_varint(&bytes, state->history.gap.until_us);
    }
    if (has_tally) {
        tally_write(&bytes, &state->tally);
    }
    if (state->stamps.resync != 0) {
        bucket_stamps_write(&bytes, &state->stamps);
    }
    return arena_adopt(arena, &bytes);
}

/* The bucket may have forgotten sequence numbers that indexes and stream readers remember, so it continues above all
 * that it can have used. The abandoned outbox entries are for replaced indexes, and may have gaps. */
static void skip_lost_sequences(struct bucket_state *state, uint64_t first) {
    state->next_record = first > state->next_record ? first : state->next_record;
    state->held_until = first >= state->held_until ? 0 : state->held_until;
    if (first >= state->outbox_tail.sequence) {
        state->outbox_tail.sequence = first;
        state->outbox_head = state->outbox_tail;
    }
}

enum bucket_status bucket_open(struct bucket *bucket, const struct program_call *call, const struct table *table,
                               struct view key, const struct row_range *ranges, struct row_page *ret_pages,
                               size_t count) {
    struct row_range *all_ranges = ARENA_ARRAY(call->memory, struct row_range, count + 1);
    struct row_page *pages = ARENA_ARRAY(call->memory, struct row_page, count + 1);
    *bucket = (struct bucket){.call = call, .table = table, .key = key};
    for (size_t i = 0; i < count; i++) {
        all_ranges[i] = ranges[i];
    }
    all_ranges[count] = row_named(STATE_ROW);
    const enum bucket_status status = program_read_rows(call, key, all_ranges, pages, count + 1);
    if (status != BUCKET_DONE) {
        return status;
    }
    for (size_t i = 0; i < count; i++) {
        ret_pages[i] = pages[i];
    }
    bucket->state = bucket_state_decode(row_page_value(pages[count]));
    bucket->stored_state = bucket_state_encode(&bucket->state, call->memory);
    if (table == NULL) {
        return BUCKET_DONE;
    }
    /* After a lost majority, a deleted table can return with a later version than its remnant has. */
    if (bucket->state.is_emptied && !table_is_backup(table)) {
        return BUCKET_GONE;
    }
    if (table->version < bucket->state.version) {
        if (bucket->state.is_backup && !table_is_backup(table)) {
            return BUCKET_GONE;
        }
        return BUCKET_OLD_SCHEMA;
    }
    if (table->rebuilt_in > bucket->state.version) {
        bucket->state.built_until = (struct view){0};
    }
    skip_lost_sequences(&bucket->state, first_sequence_of_version(table->version));
    history_follow_schema(bucket);
    stamps_follow_schema(bucket);
    if (loss_ms_of_version(table->version) > loss_ms_of_version(bucket->state.version)) {
        tally_begin_proof(bucket, loss_ms_of_version(table->version));
    }
    bucket->state.version = table->version;
    bucket->state.is_backup = table_is_backup(table);
    bucket->state.tally.has_digest &= tally_may_keep_digest(&bucket->state);
    history_pick_time(bucket);
    return BUCKET_DONE;
}

static void mark_dirty_rows(struct bucket *bucket) {
    const uint8_t kind = ROW_DIRTY;
    struct buffer marks = {0};
    for (struct reader changes = reader_of(buffer_view(&bucket->changes)); reader_left(&changes) > 0;) {
        const struct view name = read_sized(&changes);
        const size_t bytes = read_sized(&changes).size;
        if (row_hash(name) != 0) {
            bucket->state.written_bytes += bytes > SPLIT_ROW_BYTES ? bytes : SPLIT_ROW_BYTES;
        }
        if (row_hash(name) >= bucket->state.split.pivot && view_compare(name, bucket->state.copied_until) < 0) {
            rows_add_change(&marks, FORMAT(bucket->call->memory, "%%", view_of(&kind, 1), name), ROW_PRESENT);
        }
    }
    write_bytes(&bucket->changes, buffer_view(&marks));
    buffer_release(&marks);
}

void bucket_close(struct bucket *bucket, bool writes) {
    if (bucket->state.split.id != 0) {
        mark_dirty_rows(bucket);
    }
    const struct view state = bucket_state_encode(&bucket->state, bucket->call->memory);
    if (!writes) {
        buffer_clear(&bucket->changes);
    } else if (!view_equal(state, bucket->stored_state)) {
        rows_add_change(&bucket->changes, STATE_ROW, state);
    }
    program_write_rows(bucket->call, bucket->key, &bucket->changes);
}

static uint64_t outbox_bytes(const struct bucket *bucket) {
    return bucket->state.outbox_tail.offset - bucket->state.outbox_head.offset;
}

bool bucket_is_throttled(const struct bucket *bucket) {
    return outbox_bytes(bucket) > OUTBOX_BYTES_MAX;
}

bool bucket_refuses_writes(const struct bucket *bucket) {
    const bool only_deletes = (bucket->call->operation->flags & OPERATION_ALLOWS_OOM) != 0;
    return only_deletes ? outbox_bytes(bucket) > 2 * (uint64_t)OUTBOX_BYTES_MAX : bucket_is_throttled(bucket);
}

/* ---- the rows that follow from an item ---- */

/* Either name may be empty. */
static void move_row(struct bucket *bucket, struct view from, struct view to, struct view value) {
    if (from.size > 0 && !view_equal(from, to)) {
        rows_add_change(&bucket->changes, from, VIEW(""));
    }
    if (to.size > 0) {
        rows_add_change(&bucket->changes, to, value);
    }
}

struct view expiry_row_of_item(const struct table *table, struct attribute item, struct arena *arena) {
    const struct attribute time =
        table->ttl_attribute.size > 0 ? attribute_get(item, table->ttl_attribute) : NO_ATTRIBUTE;
    uint64_t seconds;
    if (time.type != ATTRIBUTE_NUMBER || !number_to_count(time.bytes, &seconds)) {
        return VIEW("");
    }
    return row_numbered(ROW_EXPIRY, seconds, row_of_item(table, table_primary(table), item, arena), arena);
}

static uint32_t write_units(struct attribute item) {
    return (uint32_t)((attribute_item_size(item) + WRITE_UNIT_BYTES - 1) / WRITE_UNIT_BYTES);
}

/* What one change of an item does to the global indexes. */
struct outbox_draft {
    struct buffer changes;
    const struct table_index *put_indexes[INDEXES_MAX]; /* that get a row */
    size_t put_count;
};

/* Returns the write units of the index. */
static uint32_t change_index(struct bucket *bucket, const struct table_index *index, struct attribute old,
                             struct attribute new, struct outbox_draft *draft) {
    const struct table *table = bucket->table;
    struct arena *arena = bucket->call->memory;
    const struct view from = row_of_item(table, index, old, arena);
    const struct view to = row_of_item(table, index, new, arena);
    const struct attribute before = from.size > 0 ? item_in_index(table, index, old, arena) : NO_ATTRIBUTE;
    const struct attribute after = to.size > 0 ? item_in_index(table, index, new, arena) : NO_ATTRIBUTE;
    const bool removes = from.size > 0 && !view_equal(from, to);
    const bool puts = to.size > 0 && !attribute_equal(before, after);
    if (index->kind == INDEX_LOCAL) {
        move_row(bucket, from, to, new.bytes);
        tally_note(&bucket->state.tally, from, old.bytes, VIEW(""));
        tally_note(&bucket->state.tally, to, VIEW(""), new.bytes);
    }
    if (index->kind == INDEX_GLOBAL && removes) {
        index_change_write(&draft->changes, &(struct index_change){index->id, from, true});
    }
    if (index->kind == INDEX_GLOBAL && puts) {
        index_change_write(&draft->changes, &(struct index_change){index->id, to, false});
        draft->put_indexes[draft->put_count++] = index;
    }
    return (removes ? write_units(before) : 0) + (puts ? write_units(after) : 0);
}

static void add_to_outbox(struct bucket *bucket, struct outbox_draft *draft, struct attribute item) {
    struct arena *arena = bucket->call->memory;
    struct outbox_mark *tail = &bucket->state.outbox_tail;
    struct outbox_entry entry = {.item = NO_ATTRIBUTE, .changes = arena_adopt(arena, &draft->changes)};
    if (draft->put_count > 0) {
        entry.item = item_in_indexes(bucket->table, draft->put_indexes, draft->put_count, item, arena);
    }
    if (entry.changes.size > 0) {
        tail->offset += entry.changes.size + entry.item.bytes.size;
        entry.end_offset = tail->offset;
        rows_add_change(&bucket->changes, row_numbered(ROW_OUTBOX, tail->sequence++, VIEW(""), arena),
                        outbox_entry_encode(&entry, arena));
    }
}

static void add_to_stream(struct bucket *bucket, struct attribute old, struct attribute new, bool marks_expiry) {
    const struct table *table = bucket->table;
    struct arena *arena = bucket->call->memory;
    const enum stream_view view = table->stream.view;
    const struct stream_record record = {
        .event = marks_expiry             ? ITEM_EXPIRED
                 : !attribute_exists(new) ? ITEM_REMOVED
                 : attribute_exists(old)  ? ITEM_MODIFIED
                                          : ITEM_INSERTED,
        .time_ms = bucket->call->wall.ms,
        .keys = item_keys(table, table_primary(table), attribute_exists(new) ? new : old, arena),
        .old_image = view == STREAM_BOTH_IMAGES || view == STREAM_OLD_IMAGE ? old : NO_ATTRIBUTE,
        .new_image = view == STREAM_BOTH_IMAGES || view == STREAM_NEW_IMAGE ? new : NO_ATTRIBUTE,
    };
    if (table->grows) {
        shards_before_record(bucket);
    }
    /* For a reader, 0 stands for the oldest record that is left, so it could not tell if record 0 was trimmed. */
    bucket->state.next_record += bucket->state.next_record == 0 ? 1 : 0;
    bucket_change_row(bucket, row_of_pair(ROW_RECORD, table->stream.began_ms, bucket->state.next_record++, arena),
                      VIEW(""), stream_record_encode(&record, arena));
}

void bucket_change_item(struct bucket *bucket, struct attribute old, struct attribute new, bool marks_expiry,
                        uint32_t *units) {
    const struct table *table = bucket->table;
    struct outbox_draft draft = {0};
    if (attribute_equal(old, new)) {
        return;
    }
    const struct view row =
        row_of_item(table, table_primary(table), attribute_exists(new) ? new : old, bucket->call->memory);
    ENSURE(table->version == bucket->state.version && !hash_has_moved(&bucket->state, row_hash(row)));
    ENSURE((bucket->change_us != 0) == (table->history_epoch != 0));
    bucket_change_row(bucket, row, old.bytes, new.bytes);
    if (!attribute_exists(new)) {
        bucket->deleted_items++;
        bucket->deleted_bytes += old.bytes.size;
    }
    if (bucket->change_us != 0) {
        history_add(bucket, row, old);
    }
    for (uint32_t i = 1; i < table->index_count; i++) {
        const uint32_t used =
            table->indexes[i].deleted_in == 0 ? change_index(bucket, &table->indexes[i], old, new, &draft) : 0;
        if (units != NULL) {
            units[i] += used;
        }
    }
    add_to_outbox(bucket, &draft, new);
    const struct view expired_by = expiry_row_of_item(table, old, bucket->call->memory);
    const struct view expires_by = expiry_row_of_item(table, new, bucket->call->memory);
    if (!view_equal(expired_by, expires_by)) {
        move_row(bucket, expired_by, expires_by, ROW_PRESENT);
        bucket->new_expiries += expires_by.size > 0 ? 1 : 0;
    }
    if (table->stream.is_enabled) {
        add_to_stream(bucket, old, new, marks_expiry);
    }
}
