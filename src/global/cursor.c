#include "global/cursor.h"

#include "base/numbers.h"

struct view cursor_encode(const struct replica_cursor *cursor, struct arena *arena) {
    struct buffer bytes = {0};
    write_varint(&bytes, cursor->resync);
    write_varint(&bytes, cursor->sequence);
    write_varint(&bytes, cursor->epoch);
    write_sized(&bytes, cursor->scanned_until);
    return arena_adopt(arena, &bytes);
}

struct replica_cursor cursor_decode(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct replica_cursor cursor = {.resync = read_varint(&reader)};
    cursor.sequence = read_varint(&reader);
    cursor.epoch = read_varint(&reader);
    cursor.scanned_until = read_sized(&reader);
    return reader_finished(&reader) ? cursor : (struct replica_cursor){0};
}

struct replica_cursor cursor_merge(uint64_t resync, struct replica_cursor a, struct replica_cursor b) {
    a = a.resync == resync ? a : (struct replica_cursor){0};
    b = b.resync == resync ? b : (struct replica_cursor){0};
    return (struct replica_cursor){
        .resync = resync,
        .sequence = max_u64(a.sequence, b.sequence),
        .scanned_until = view_compare(a.scanned_until, b.scanned_until) > 0 ? a.scanned_until : b.scanned_until,
        .epoch = max_u64(a.epoch, b.epoch)};
}

/* Returns the number of replicas if the row belongs to none of them. */
static uint32_t place_of_row(const struct replica_set *set, struct row row) {
    uint32_t place = 0;
    while (place < set->count && set->members[place].id != row_number(row.name, 0)) {
        place++;
    }
    return place;
}

struct bucket_cursors cursors_read(const struct bucket *bucket) {
    const struct replica_set *set = &bucket->table->replicas;
    struct bucket_cursors cursors = {
        .rows = bucket_read_page(bucket, rows_of_kind(ROW_CURSOR, BUCKETS_MAX, bucket->call->memory))};
    for (uint32_t i = 0; i < cursors.rows.count; i++) {
        const uint32_t place = place_of_row(set, cursors.rows.rows[i]);
        const struct replica_cursor cursor = cursor_decode(cursors.rows.rows[i].value);
        if (place < set->count && cursor.resync == set->resync) {
            cursors.of[place] = cursor;
        }
    }
    return cursors;
}

/* A replica that is only planned needs no change rows, because it begins with a resync. */
static bool trim_changes(struct bucket *bucket, const struct bucket_cursors *cursors) {
    const struct replica_set *set = &bucket->table->replicas;
    uint64_t shipped = bucket->state.stamps.sequence;
    for (uint32_t place = 0; place < set->count; place++) {
        if (&set->members[place] != table_own_replica(bucket->table) && set->members[place].phase != REPLICA_PLANNED) {
            shipped = min_u64(shipped, cursors->of[place].sequence);
        }
    }
    struct row_range range = rows_of_kind(ROW_CHANGE, 0, bucket->call->memory);
    range.end = row_numbered(ROW_CHANGE, shipped + 1, VIEW(""), bucket->call->memory);
    const uint32_t count = bucket_read_page(bucket, range).total;
    if (count > 0) {
        rows_add_removal(&bucket->changes, range.first, range.end);
    }
    return count > ROWS_REMOVED_MAX;
}

bool cursors_store(struct bucket *bucket, struct bucket_cursors *cursors, uint32_t place,
                   struct replica_cursor cursor) {
    const struct replica_set *set = &bucket->table->replicas;
    struct arena *arena = bucket->call->memory;
    const struct view encoded = cursor_encode(&cursor, arena);
    const bool has_changed = !view_equal(encoded, cursor_encode(&cursors->of[place], arena));
    cursors->of[place] = cursor;
    ENSURE(buffer_size(&bucket->changes) == 0);
    const bool has_more = trim_changes(bucket, cursors);
    for (uint32_t i = 0; i < cursors->rows.count; i++) {
        if (place_of_row(set, cursors->rows.rows[i]) == set->count) {
            rows_add_change(&bucket->changes, cursors->rows.rows[i].name, VIEW(""));
        }
    }
    if (has_changed) {
        rows_add_change(&bucket->changes, row_numbered(ROW_CURSOR, set->members[place].id, VIEW(""), arena), encoded);
    }
    return has_more;
}
