/* The shards of a stream. A shard is a stretch of one bucket's records. In a table that grows, it closes when the
 * bucket splits, or four hours after its first record.
 *
 * A bucket that is older than the stream begins with a *root* shard, which opens with the stream and has no row. Every
 * other shard has a row, and opens later than its parent. The sequence just before its first one is never used, and
 * stands for the end of its parent. */
#ifndef GRAMME_TABLES_STREAMS_SHARDS_H
#define GRAMME_TABLES_STREAMS_SHARDS_H

#include "tables/bucket.h"

/* A row is kept for two days after its shard has closed, and a range can be halved only so often. */
enum { BUCKET_SHARDS_MAX = 256 };

struct stream_shard {
    uint64_t opened_ms;
    uint64_t first_sequence;
    uint64_t parent_opened_ms; /* 0: it is a root */
    uint64_t parent_bucket;    /* SAME_BUCKET, or a number */
};

enum { SAME_BUCKET = BUCKETS_MAX };

/* The rows of the stream's shards that have opened after that time. */
struct row_range shard_rows(uint64_t stream_began_ms, uint64_t after_ms, uint32_t count_max, struct arena *arena);
struct stream_shard shard_of_row(struct row row);

void shards_close_if_due(struct bucket *bucket);
void shards_before_record(struct bucket *bucket);
/* Closes the parent's shard, and opens one in each bucket. */
void shards_split(struct bucket *parent, uint32_t parent_number, struct bucket *child);

#endif
