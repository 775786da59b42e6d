/* A consumer group's cursor: which entries the group has delivered. docs/internals/consumer-groups.md has the design.
 *
 * A last delivered id is not enough, because an entry can arrive late, with a smaller id. A cursor is therefore a list
 * of *passes*. A pass has an id and a set of dots, and covers the entries up to that id that were added with one of
 * those dots. There is usually one pass.
 *
 * Invariant: every entry that a loaded cursor covers has been acknowledged, is pending at this replica, or was passed
 * over at a client's request. */
#ifndef GRAMME_TYPES_STREAMS_STREAM_CURSOR_H
#define GRAMME_TYPES_STREAMS_STREAM_CURSOR_H

#include "orset/dot_set.h"
#include "types/streams/stream_layout.h"

enum { ENTRIES_READ_UNKNOWN = -1, CURSOR_CHECKPOINTS = 2 };

struct cursor_pass {
    struct stream_id last;
    struct dot_set dots;
};

/* An earlier moment. It limits how far the cursor must go back if only later writes are lost. */
struct cursor_checkpoint {
    uint64_t taken_ms; /* 0: none */
    struct dot_set applied;
    struct stream_id lowest; /* of the entries delivered since */
};

struct stream_cursor {
    uint64_t identity;      /* XGROUP CREATE and SETID draw a new one */
    uint64_t created_ms;    /* by XGROUP CREATE; 0 after SETID */
    struct stream_id start; /* the group was told to skip every id up to this one */
    int64_t entries_read;   /* as Redis counts them, for XINFO */
    /* The cursor was merged or rewound, or another writer has changed the stream since it was stored. */
    bool is_outdated;
    bool lacks_writes; /* it was rewound, because this replica lacks writes that its writer had */

    /* The rest is private. */
    struct cursor_pass *passes; /* ascending; the dots of each include those of the next */
    uint32_t pass_count;
    struct cursor_checkpoint checkpoints[CURSOR_CHECKPOINTS]; /* the newest first */
    struct dot written;                                       /* n = 0 if there are siblings */
    struct hybrid_time written_time;
};

/* Merges the siblings of the record. A malformed one counts as a cursor that has delivered nothing. */
struct stream_cursor stream_cursor_load(const struct collection *elements, const struct item *record);

struct cursor_move {
    struct stream_id reached;        /* every entry that this replica has up to here is now covered */
    struct stream_id first;          /* of the entries delivered by this write, or STREAM_ID_MAX */
    struct stream_id oldest_pending; /* after this write, or STREAM_ID_MAX */
    struct wall_time now;
};

/* The record's bytes after the move. */
struct view stream_cursor_encode(const struct stream_cursor *cursor, const struct collection *elements,
                                 const struct cursor_move *move);
/* The record's bytes for a copy of the stream, in which every element gets a new dot. */
struct view stream_cursor_encode_copy(const struct stream_cursor *cursor, struct stream_id position,
                                      struct arena *arena);

/* Limits on one delivery. They are constants, because a transaction's replay must deliver the same entries. */
enum { DELIVERY_ENTRIES_MAX = 10000, DELIVERY_BYTES_MAX = 4 * 1024 * 1024 };

struct undelivered {
    /* In order of id. An id that was used on both sides of a network partition occurs once for each of its values. */
    struct item *entries;
    uint32_t count;
    size_t bytes;
    struct stream_id reached; /* there are no others up to here */
    bool has_late;
    bool is_paused; /* the search for late entries has done enough for one step */
};

struct undelivered stream_cursor_next(const struct stream_cursor *cursor, const struct stream *stream, int64_t limit);
/* Call this before encoding the move of a delivery. A move covers only the writes that the replica has applied in full,
 * but an unfinished catch-up can bring entries of other writes. */
void stream_cursor_cover(struct stream_cursor *cursor, const struct collection *elements,
                         const struct undelivered *delivered);

/* Whether the group has delivered every value of this id, or was told to skip it. The entry need not exist. */
bool stream_cursor_has_passed(const struct stream_cursor *cursor, const struct stream *stream, struct stream_id id);
/* The greatest id that the group has delivered or was told to skip. */
struct stream_id stream_cursor_top(const struct stream_cursor *cursor);
/* The id up to which the cursor covers every entry. It is below the top while late entries wait. */
struct stream_id stream_cursor_position(const struct stream_cursor *cursor, const struct stream *stream);

#endif
