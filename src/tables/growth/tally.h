/* A bucket's *tally*: the bytes of its rows, and a digest of its items and history. The tally is part of the bucket's
 * state row, so every write changes it atomically with the rows.
 *
 *     NONE --> COUNTING --> CURRENT --it needs a digest, or another grain--> RECOUNTING --> CURRENT
 *                              +------a lost majority--------------------> PROVING -----> CURRENT
 *
 * A count reads the rows in the order of their names while clients write. A split leads back to NONE, and so does a
 * loss for which no proof is possible.
 *
 * Changing the state row would add a quarter to the cost of a plain write. A large bucket therefore rounds each item's
 * size to a multiple of its *grain*, up or down by the hash of the item's name. Most writes then change no sum, and the
 * sum is within a few percent of the truth. An item is always rounded the same way, so no error accumulates.
 *
 * After a lost majority (rebuild.h), a bucket can be the copy of a replica that was catching up, with rows of different
 * ages. Counting such a bucket again gives another digest than its state row has. A bucket that gives the same digest
 * is *proven*: it is exactly as it was at some earlier time. Only histories and backups need a proof, so other tables
 * keep no digest. A bucket with a digest rounds nothing.
 *
 * Invariant: `total` has the sums of all rows from RECOUNTING on, and `counted` has those of the rows before
 * `counted_until` during a count. */
#ifndef GRAMME_TABLES_GROWTH_TALLY_H
#define GRAMME_TABLES_GROWTH_TALLY_H

#include "tables/layout.h"

/* The recorded time of a loss can be this much later than the first write that followed the loss. */
enum { LOSS_NEWS_MS = 10 * 1000 };

/* The kinds between TALLY_ITEMS and TALLY_HISTORY are the local indexes, by their numbers. */
enum tally_kind { TALLY_ITEMS, TALLY_HISTORY = 1 + LOCAL_INDEXES_MAX, TALLY_STREAM, TALLY_KINDS };

/* The values are stored. */
enum tally_stage { TALLY_NONE, TALLY_COUNTING, TALLY_RECOUNTING, TALLY_PROVING, TALLY_CURRENT };

struct row_sums {
    uint64_t bytes[TALLY_KINDS]; /* an item counts with its size in DynamoDB */
    uint64_t digest;
    uint8_t grain_bits; /* the grain is 2 to this power */
};

struct tally {
    enum tally_stage stage;
    bool has_digest;
    bool is_proven;           /* for the loss at `checked_loss_ms` */
    uint64_t checked_loss_ms; /* the last loss for which a proof was attempted */
    uint64_t counted_ms;      /* when the last count ended, unless it was a successful proof */
    uint64_t range_end;       /* the bucket's, when it was counted */
    /* The bytes that are older than the last split. No further split would reduce them. */
    uint64_t inherited_history_bytes;
    uint64_t inherited_stream_bytes;
    struct row_sums total;
    struct row_sums counted;
    struct view counted_until;
};

struct count_request {
    uint64_t range_end; /* by the sender's directory */
    bool needs_digest;
};

struct bucket;
struct bucket_state;

bool tally_is_empty(const struct tally *tally);
void tally_write(struct buffer *buffer, const struct tally *tally);
struct tally tally_read(struct reader *reader);

static inline bool tally_has_total(const struct tally *tally) {
    return tally->stage >= TALLY_RECOUNTING;
}

static inline bool table_needs_digests(const struct table *table) {
    return table->recovery_days > 0 || table_is_backup(table);
}

/* By the latest schema that the bucket has seen. A count that wants a digest may have an older one. */
bool tally_may_keep_digest(const struct bucket_state *state);
bool tally_needs_count(const struct tally *tally, bool needs_digest);

/* The bytes of the history and the stream that a split would spread, as new rows replace them. */
uint64_t tally_log_bytes(const struct bucket_state *state);

/* Every change of an item, an index row, a history row or a stream record needs this. Either value may be empty. */
void tally_note(struct tally *tally, struct view name, struct view old, struct view new);
/* Calls tally_note() for the changes of a global index, whose program has not read the old rows. */
void tally_note_changes(struct bucket *bucket);
/* The bucket's range has changed. */
void tally_forget(struct bucket_state *state);

/* The bucket is about to take its first schema after a loss. */
void tally_begin_proof(struct bucket *bucket, uint64_t loss_ms);
/* Counts some more rows, and begins a count if one is needed. Returns whether none is needed any more. */
bool tally_count_some(struct bucket *bucket, struct count_request request);

#endif
