#include "tables/streams/shards.h"

#include "base/mutant.h"
#include "tables/streams/records.h"

enum { SHARD_OPEN_MS = 4 * 60 * 60 * 1000, SHARD_KEPT_MS = 2 * STREAM_KEEPS_MS };

struct row_range shard_rows(uint64_t stream_began_ms, uint64_t after_ms, uint32_t count_max, struct arena *arena) {
    struct row_range range = rows_of_kind(ROW_SHARD, count_max, arena);
    range.first = row_of_pair(ROW_SHARD, stream_began_ms, after_ms + 1, arena);
    range.end = row_of_pair(ROW_SHARD, stream_began_ms + 1, 0, arena);
    return range;
}

struct stream_shard shard_of_row(struct row row) {
    struct reader value = reader_of(row.value);
    struct stream_shard shard = {.opened_ms = row_number(row.name, 1)};
    shard.first_sequence = read_varint(&value);
    shard.parent_opened_ms = read_varint(&value);
    shard.parent_bucket = read_varint(&value);
    return shard;
}

static void open_shard(struct bucket *bucket, struct stream_shard shard) {
    struct arena *arena = bucket->call->memory;
    struct buffer value = {0};
    write_varint(&value, shard.first_sequence);
    write_varint(&value, shard.parent_opened_ms);
    write_varint(&value, shard.parent_bucket);
    rows_add_change(&bucket->changes, row_of_pair(ROW_SHARD, bucket->table->stream.began_ms, shard.opened_ms, arena),
                    arena_adopt(arena, &value));
    bucket->state.next_record = shard.first_sequence;
    bucket->state.shard_closes_ms = 0;
}

/* Removes the rows of shards that closed long ago, and returns the successor of the open one. */
static struct stream_shard close_shard(struct bucket *bucket) {
    const uint64_t now_ms = bucket->call->wall.ms;
    const uint64_t began_ms = bucket->table->stream.began_ms;
    const struct row_page page =
        bucket_read_page(bucket, rows_of_kind(ROW_SHARD, BUCKET_SHARDS_MAX, bucket->call->memory));
    for (uint32_t i = 1; i < page.count && shard_of_row(page.rows[i]).opened_ms + SHARD_KEPT_MS < now_ms; i++) {
        rows_add_change(&bucket->changes, page.rows[i - 1].name, VIEW(""));
    }
    const struct view last = page.count > 0 ? page.rows[page.count - 1].name : VIEW("");
    const uint64_t opened_ms = row_number(last, 0) == began_ms ? row_number(last, 1) : began_ms;
    return (struct stream_shard){.opened_ms = now_ms > opened_ms ? now_ms : opened_ms + 1,
                                 .first_sequence = bucket->state.next_record + 1,
                                 .parent_opened_ms = opened_ms,
                                 .parent_bucket = SAME_BUCKET};
}

void shards_close_if_due(struct bucket *bucket) {
    const struct table_stream *stream = &bucket->table->stream;
    if (!stream->is_enabled || bucket->state.shard_closes_ms < stream->began_ms + SHARD_OPEN_MS) {
        bucket->state.shard_closes_ms = 0; /* it may be left from an earlier stream */
    } else if (bucket->state.shard_closes_ms <= bucket->call->wall.ms) {
        open_shard(bucket, close_shard(bucket));
    }
}

void shards_before_record(struct bucket *bucket) {
    const uint64_t now_ms = bucket->call->wall.ms;
    const uint64_t began_ms = bucket->table->stream.began_ms;
    shards_close_if_due(bucket);
    if (bucket->state.shard_closes_ms == 0) {
        bucket->state.shard_closes_ms = (now_ms > began_ms ? now_ms : began_ms) + SHARD_OPEN_MS;
    }
}

void shards_split(struct bucket *parent, uint32_t parent_number, struct bucket *child) {
    struct stream_shard shard = close_shard(parent);
    open_shard(parent, shard);
    shard.parent_bucket = parent_number;
    shard.first_sequence = MUTANT(CHILD_RESTARTS_SEQUENCE) ? 1 : shard.first_sequence;
    open_shard(child, shard);
}
