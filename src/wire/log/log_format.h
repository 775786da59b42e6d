/* A partition's log (consensus/log.h) and its changes, as replicas store and send them. docs/internals/consensus.md has
 * the layouts. All decoders borrow from their input. */
#ifndef GRAMME_WIRE_LOG_LOG_FORMAT_H
#define GRAMME_WIRE_LOG_LOG_FORMAT_H

#include "base/codec.h"
#include "version/clock.h"
#include "wire/log/receipt.h"

/* ---- terms ---- */

/* Decoders refuse a greater term or index, so that counting on from one cannot overflow. */
#define LOG_COUNTER_MAX (UINT64_C(1) << 62)

/* All zeros is less than every term of a leader. */
struct term {
    uint64_t counter;
    struct node_id node;
    uint64_t run;
};

/* All terms that begin under that version of the table of keyspaces have greater counters. */
static inline uint64_t term_counter_floor(uint64_t keyspaces_version) {
    return keyspaces_version << 32;
}

int term_compare(const struct term *a, const struct term *b);
void term_write(struct buffer *buffer, const struct term *term);
struct term term_read(struct reader *reader);

/* ---- changes ---- */

/* The values are stored and sent. */
enum log_change_kind {
    LOG_WRITE = 1,   /* adds receipts, and an entry unless it has no writes */
    LOG_PREPARE,     /* adds a prepared entry, whose writes and receipts count only after a LOG_COMMIT */
    LOG_COMMIT,      /* the outcome of a prepared entry */
    LOG_ABORT,       /* likewise; without such an entry, it keeps one from being added */
    LOG_UNPIN,       /* no other partition needs the receipt of that commit any more */
    LOG_FORGET,      /* raises the horizon of the id's origin to the id */
    LOG_DROP_ORIGIN, /* that has no receipts, and raises the log's floor to its horizon */
    LOG_TIME,        /* raises the log's time */
};

struct log_change {
    enum log_change_kind kind;
    bool is_of_transaction;    /* WRITE: on several keys */
    struct attempt_id id;      /* all but WRITE and TIME */
    uint64_t lowest_open;      /* PREPARE: as in a receipt */
    uint64_t epoch;            /* WRITE, PREPARE: the garbage-collection epoch in which its keys were read */
    struct hybrid_time latest; /* WRITE, PREPARE: of its writes */
    struct wall_time time;     /* TIME */
    struct view partitions;    /* PREPARE: a u16 for the first partition, and in that partition one for each other */
    struct view receipts;      /* WRITE, PREPARE (wire/log/receipt.h) */
    struct view writes;        /* WRITE, PREPARE */
};

struct log_write {
    struct view key;
    struct view delta; /* an encoded object that any replica can merge; empty if a prepared entry only locks the key */
};

/* The writes come last, so the caller may add more of them. */
void log_change_write(struct buffer *buffer, const struct log_change *change);
/* Checks the framing of the receipts and writes, but not their contents. */
bool log_change_decode(struct view bytes, struct log_change *ret_change);
void log_write_add(struct buffer *buffer, const struct log_write *write);
/* Returns false after the last write, or at a malformed one. */
bool log_write_read(struct reader *writes, struct log_write *ret_write);

static inline size_t partition_list_count(struct view partitions) {
    return partitions.size / sizeof(uint16_t);
}

static inline struct partition partition_list_at(struct view partitions, size_t index) {
    struct reader reader = reader_of(view_slice(partitions, index * sizeof(uint16_t), sizeof(uint16_t)));
    return (struct partition){read_u16(&reader)};
}

/* The body of a receipt for a try at a commit is one of these bytes. */
enum commit_receipt { COMMIT_RECEIPT_COMMITTED = 1, COMMIT_RECEIPT_ABORTED = 2 };

struct view commit_receipt_body(enum commit_receipt receipt);

/* ---- whole logs ---- */

enum { REWINDS_MAX = 8 };

/* The log's time was set back (consensus/expiry_time.h). */
struct rewind {
    struct wall_time from;
    struct hybrid_time written_until; /* earlier writes have no later timestamp, and later writes no earlier one */
};

struct log_head {
    struct term term;
    uint64_t index;            /* of its last change */
    struct wall_time time;     /* whatever was due by then has expired for good */
    struct hybrid_time latest; /* of all writes that the partition's leaders have appended */
    uint64_t floor;            /* the horizon of every origin that the log does not list */
    uint8_t rewind_count;
    struct rewind rewinds[REWINDS_MAX]; /* the oldest is first, and has the greatest time */
};

/* Whether the log with head `a` replaces the one with `b`. */
bool log_head_is_later(const struct log_head *a, const struct log_head *b);

/* The items of one origin stand together: its horizon first, and then its receipts by ascending number. */
enum log_item_kind {
    LOG_ITEM_HORIZON = 1,
    LOG_ITEM_RECEIPT,
    LOG_ITEM_ENTRY,    /* by ascending index. If its change is a LOG_PREPARE, its transaction has committed */
    LOG_ITEM_PREPARED, /* its transaction is undecided */
};

struct log_item {
    enum log_item_kind kind;
    struct attempt_id id; /* HORIZON, RECEIPT */
    uint64_t horizon;     /* HORIZON */
    uint64_t index;       /* ENTRY, PREPARED */
    struct view bytes;    /* the body of a receipt, or the encoded change of an entry */
    struct view pin;      /* RECEIPT: the `partitions` of its prepared entry, for as long as it is pinned */
};

/* An *image* is a head, followed by items. */
struct log_image {
    struct log_head head;
    struct view items;
};

void log_head_write(struct buffer *buffer, const struct log_head *head);
void log_item_add(struct buffer *buffer, const struct log_item *item);
/* Checks the items and their changes too. */
bool log_image_decode(struct view bytes, struct log_image *ret_image);
/* Returns false after the last item, or at a malformed one. */
bool log_item_read(struct reader *items, struct log_item *ret_item);

#endif
