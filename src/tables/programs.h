/* The programs (core/api.h) that read and change tables. Each runs at the leader of its bucket, or as a transaction if
 * it has several keys. This header has both ends of each: how to ask for it, and how to read its reply. The first byte
 * of a reply is an `enum bucket_status`. Operations and decoded replies are in the arena. */
#ifndef GRAMME_TABLES_PROGRAMS_H
#define GRAMME_TABLES_PROGRAMS_H

#include "base/load/copy_space.h"
#include "items/expression.h"
#include "tables/indexes/outbox.h"
#include "wire/operation.h"

enum table_program {
    PROGRAM_ACTIONS = 8,
    PROGRAM_UPKEEP,
    PROGRAM_DELIVERY,
    PROGRAM_SWAP,
    PROGRAM_COPY,
    PROGRAM_SPLIT,
    PROGRAM_COUNT,
    PROGRAM_EXCHANGE /* of global/exchange.h */
};

enum { LOAD_SLOTS = 1024 };
enum { CREDIT_PER_EXPIRY = 3 }; /* enough to catch up, although the credit is halved before it is used */

/* What a shard's programs remember about the buckets that it leads. */
struct program_notes {
    struct delivered_marks marks;
    uint32_t
        runs[LOAD_SLOTS]; /* since the last sweep. A bucket that shares its slot may split earlier than it needs to */
    uint8_t busy_sweeps[LOAD_SLOTS]; /* in a row */
    /* How many items may still expire at full speed. Writes of items with a TTL add to it, and each sweep halves it.
     * Expiry thus keeps up with the clients, but a mass expiry of old items does not slow them down. */
    uint64_t expiry_credit;
    struct copy_pace deletion_pace; /* of deletion_space.h */
    bool limits_stored_bytes;       /* dynamodb-strict-transaction-size */
};

static inline size_t load_slot(struct view bucket_key) {
    return hash64(bucket_key, 0) % LOAD_SLOTS;
}

/* Every shard must register it. */
struct program table_programs(struct program_notes *notes);

/* The first key leads. */
struct operation program_operation(enum table_program program, struct view text, const struct view *keys,
                                   size_t key_count, struct arena *arena);

static inline enum bucket_status program_status(struct view reply) {
    return reply.size > 0 && reply.data[0] < BUCKET_BROKEN ? (enum bucket_status)reply.data[0] : BUCKET_BROKEN;
}

/* ---- actions: they all take effect, or none does (actions.c) ---- */

/* DynamoDB's limits on a transaction. */
enum { ACTIONS_MAX = 100, ACTIONS_BYTES_MAX = 4 * 1024 * 1024 };

#define ACTIONS_TOO_LARGE "Transaction request cannot be larger than 4 MB"

/* The values of these two are sent. */
enum action_kind { ACTION_PUT, ACTION_UPDATE, ACTION_DELETE, ACTION_CHECK, ACTION_GET };
enum action_verdict { ACTION_SUCCEEDS, ACTION_FAILS_CONDITION, ACTION_IS_INVALID };

struct action_result {
    enum action_verdict verdict;
    struct view problem;  /* ACTION_IS_INVALID */
    struct attribute old; /* these two only if they were wanted */
    struct attribute new;
    size_t size;                 /* of the larger one */
    uint32_t units[INDEXES_MAX]; /* the write units of each secondary index */
    uint64_t outbox_end;         /* the sequence after its outbox entry; 0: it has changed no global index */
};

/* No two actions of one program may name the same item. */
struct action {
    enum action_kind kind;
    struct table *table;
    struct attribute item; /* only a PUT has more than the key */
    struct expression *condition;
    struct expression *update;
    bool wants_old;
    bool wants_new;
    bool keeps_existing; /* if the item exists, the action succeeds and changes nothing */
    struct action_result result;
};

/* `token` makes the program idempotent for ten minutes, unless it is empty. */
struct operation actions_operation(struct action *const *actions, size_t count, struct view token, struct arena *arena);
/* How many more copies of an item a write of the table can store. */
uint32_t actions_derived_rows(const struct table *table);
/* For BUCKET_DONE and BUCKET_REJECTED. Returns false if the reply is malformed. */
bool actions_take_reply(struct action *const *actions, size_t count, struct view reply);
/* Items that do not fit into memory are refused with REASON_LIMIT. With `limits_stored_bytes`, so are those that exceed
 * ACTIONS_BYTES_MAX together, as they are stored or as they would be. */
void actions_run(const struct program_call *call, struct program_notes *notes);

/* ---- upkeep: one step of a bucket's background work (upkeep.c) ---- */

/* The values are sent. */
enum upkeep_scope {
    UPKEEP_ALL,
    UPKEEP_ADOPTS,      /* the bucket takes the schema's version, and does nothing else */
    UPKEEP_TRIMS,       /* it deletes no expired items */
    UPKEEP_BUILDS,      /* it only records the progress of a backfill */
    UPKEEP_RAISES_TIME, /* it only raises the time of its history */
    UPKEEP_REPAIRS,     /* a step of local_repair.h, from `built_until`. The reply's state has the next name there */
    UPKEEP_EMPTIES,     /* a step of remnant.h */
};

struct upkeep_request {
    struct outbox_mark delivered; /* the entries before it are removed */
    enum upkeep_scope scope;
    struct view built_until; /* UPKEEP_BUILDS: the first item that has not been copied; empty if all have */
    uint64_t time_us;        /* UPKEEP_RAISES_TIME */
};

struct upkeep_reply {
    bool has_more;    /* there is work left besides the outbox */
    uint32_t expired; /* items that this step has deleted */
    struct bucket_state state;
};

struct operation upkeep_operation(const struct table *table, uint32_t bucket, const struct upkeep_request *request,
                                  struct arena *arena);
bool upkeep_take_reply(struct view reply, struct upkeep_reply *ret_reply);
void upkeep_run(const struct program_call *call, struct program_notes *notes);

struct upkeep_outlook {
    uint64_t due_ms; /* when the bucket next has work unless it is written; UINT64_MAX: never */
    uint64_t outbox_head;
    uint64_t outbox_tail;
};

/* A plain read of a bucket, and its reply. */
struct view upkeep_probe(struct arena *arena);
struct upkeep_outlook upkeep_take_probe(const struct table *table, struct view reply, struct wall_time now,
                                        struct arena *arena);

/* ---- delivery of outbox entries to a bucket of a global index (programs.c) ---- */

/* A delivery must have all changes for its target, from the source's first undelivered entry up to some other. The
 * target ignores those that it has had before, so a late repetition cannot bring back an old row. If any row has moved
 * to another bucket, the target takes none, and replies BUCKET_OLD_SCHEMA. */
void delivery_add(struct buffer *changes, uint64_t sequence, struct view row, struct view value);
struct operation delivery_operation(struct view target_key, uint32_t source_bucket, struct view changes,
                                    struct arena *arena);

/* ---- the target of a copy (programs.c), as copy.h describes it ---- */

/* The values are sent, and the last two are stored. */
enum copy_command { COPY_ROWS, COPY_OPEN, COPY_CLOSE };

/* A target takes each pass at most once, in this order. Only a snapshot uses more than the first. The values are
 * stored. */
enum copy_pass {
    COPY_PASS_FIRST,
    COPY_PASS_UNDO, /* a value is a big-endian u64 time and then the row, if any. The earliest time of a name wins */
    COPY_PASS_LAST,
};

/* The rows are encoded as changes (types/rows.h). An unopened target answers them with BUCKET_REJECTED. */
struct operation copy_operation(struct view target_key, enum copy_pass pass, enum copy_command command,
                                struct view rows, struct arena *arena);

/* Whether a closed target has more markers to drop, or a bucket more rows to count or to remove. */
static inline bool program_reply_has_more(struct view reply) {
    return reply.size > 1 && reply.data[1] != 0;
}

/* ---- one step of a count (programs.c), as tally.h describes it ---- */

struct operation count_operation(struct view key, struct count_request request, struct arena *arena);

/* ---- compare and swap of rows (programs.c) ---- */

/* An empty value stands for no row. */
struct row_swap {
    struct view name;
    struct view expected;
    struct view value;
};

/* All rows change, or none does. */
enum bucket_status program_swap_rows(const struct program_call *call, struct view key, const struct row_swap *swaps,
                                     size_t count);
struct operation swap_operation(struct view key, const struct row_swap *swaps, size_t count, struct arena *arena);

#endif
