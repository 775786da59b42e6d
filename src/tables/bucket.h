/* One bucket of a table, as a program sees it while it holds the bucket's lock.
 *
 * Invariant: a change of an item, and the rows that follow from it by the bucket's version of the schema, are written
 * by one command. A bucket refuses a program whose schema is older than one that it has seen. */
#ifndef GRAMME_TABLES_BUCKET_H
#define GRAMME_TABLES_BUCKET_H

#include "core/api.h"
#include "tables/growth/tally.h"

/* The first byte of every program's reply. The values are sent. */
enum bucket_status {
    BUCKET_DONE,
    BUCKET_GONE,       /* its table or index was deleted */
    BUCKET_OLD_SCHEMA, /* the sender must read the catalogue again */
    BUCKET_THROTTLED,  /* its outbox is full */
    BUCKET_REJECTED,   /* an action has failed, or the row of a swap had another value */
    BUCKET_REPEATED,   /* the transaction's token was used for the same actions */
    BUCKET_TOKEN_MISMATCH,
    BUCKET_BROKEN, /* the program has been refused, and this status is never sent */
};

enum { SPLIT_ROW_BYTES = 512 };

/* A place in an outbox. */
struct outbox_mark {
    uint64_t sequence;
    uint64_t offset; /* in bytes */
};

/* The times strictly between these two cannot be restored (history.h). Both are 0 if there are none. */
struct history_gap {
    uint64_t from_us;
    uint64_t until_us;
};

/* See history.h. The times are 0 while the epoch is. */
struct bucket_history {
    uint64_t epoch;
    uint64_t time_us; /* every further write has a later time */
    uint64_t complete_from_us;
    uint64_t bytes; /* of the rows of all epochs */
    struct history_gap gap;
};

/* See stamps.h. All of it is 0 unless the bucket may have the rows of a global table. */
struct bucket_stamps {
    uint64_t resync; /* these two are those of its schema's replica set. The first stays until the rows are gone */
    uint64_t revision;
    uint64_t sequence; /* of its last change row */
    uint64_t floor_us; /* the latest time of a purged tombstone */
    uint64_t epoch;
    uint64_t purge_before; /* the tombstones of earlier epochs are due; 0: none are */
};

/* A bucket without a state row has zeros here. */
struct bucket_state {
    uint64_t version;
    uint64_t built_version;  /* all items have the rows that this version of the schema needs */
    struct view built_until; /* while more rows are built: the name of the next item, or empty at the start */
    uint64_t next_record;
    struct outbox_mark outbox_head;
    struct outbox_mark outbox_tail;
    /* The rest is stored only if it is used, which takes a table that grows or has history, or a tally. */
    struct split neighbour;   /* the bucket with the next range, if a split has made that boundary */
    struct split split;       /* for which its rows are being copied */
    struct view copied_until; /* the name of the next row to copy */
    uint64_t written_bytes;   /* since the last step of that copy; a small row counts as SPLIT_ROW_BYTES */
    uint64_t held_until;      /* it delivers nothing until its parent's outbox has come that far; 0: it delivers */
    uint64_t shard_closes_ms; /* 0: its open stream shard has no record */
    struct bucket_history history;
    bool is_backup;  /* it may have belonged to a deleted table, whose readers must not find the items */
    bool is_emptied; /* it is a remnant's (remnant.h), and has begun to remove the items */
    struct tally tally;
    struct bucket_stamps stamps;
};

static inline bool hash_has_moved(const struct bucket_state *state, uint64_t hash) {
    return state->neighbour.pivot != 0 && hash >= state->neighbour.pivot;
}

struct view bucket_state_encode(const struct bucket_state *state, struct arena *arena);
struct bucket_state bucket_state_decode(struct view bytes);

struct bucket {
    const struct program_call *call;
    const struct table *table;
    struct view key;
    struct bucket_state state;
    struct view stored_state;
    struct buffer changes;
    uint64_t change_us;     /* the time of these changes; 0: it keeps no history */
    uint32_t new_expiries;  /* the expiry rows that these changes add */
    uint32_t deleted_items; /* by these changes */
    uint64_t deleted_bytes; /* of those items */
    bool awaits_space;      /* items are due to expire, but must wait for disk space (deletion_space.h) */
};

/* For any internal key that holds rows. */
enum bucket_status program_read_rows(const struct program_call *call, struct view key, const struct row_range *ranges,
                                     struct row_page *ret_pages, size_t count);
/* Releases the changes. A failure refuses the program, which undoes its other writes. */
void program_write_rows(const struct program_call *call, struct view key, struct buffer *changes);
void program_refuse_malformed(const struct program_call *call);

/* Reads the state along with the ranges, and takes the table's version unless the table is NULL. Call bucket_close()
 * whatever it returns. */
enum bucket_status bucket_open(struct bucket *bucket, const struct program_call *call, const struct table *table,
                               struct view key, const struct row_range *ranges, struct row_page *ret_pages,
                               size_t count);
void bucket_close(struct bucket *bucket, bool writes);
/* After a failure the program has been refused, and the page is empty. */
struct row_page bucket_read_page(const struct bucket *bucket, struct row_range range);
/* The value of one row, or an empty one. It takes no lasting memory, and is valid until the next read or write. */
struct view bucket_peek_row(const struct bucket *bucket, struct view name);
/* Stops early after about `bytes_max`. Returns how many it has read, or 0 after a failure. */
size_t bucket_read_some(const struct bucket *bucket, const struct row_range *names, struct row_page *ret_items,
                        size_t count, size_t bytes_max);

static inline bool bucket_has_outbox(const struct bucket *bucket) {
    return bucket->state.outbox_head.sequence < bucket->state.outbox_tail.sequence;
}

/* Adds a change, and notes it in the tally. `old` is the row's present value. Either value may be empty. */
void bucket_change_row(struct bucket *bucket, struct view name, struct view old, struct view new);

bool bucket_is_throttled(const struct bucket *bucket);
/* Likewise, but a program that only deletes has more room, since full disks may be why the outbox is long. */
bool bucket_refuses_writes(const struct bucket *bucket);
/* Either item may be missing. Adds to `units` the write units of each index, unless it is NULL.
 * `marks_expiry` is for the stream's record. */
void bucket_change_item(struct bucket *bucket, struct attribute old, struct attribute new, bool marks_expiry,
                        uint32_t *units);
/* Empty if the item does not expire. */
struct view expiry_row_of_item(const struct table *table, struct attribute item, struct arena *arena);

#endif
