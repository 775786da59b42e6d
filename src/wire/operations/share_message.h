/* What one node asks another of the partitions that both know, so that a client that knows one address is told of the
 * whole cluster (queries/census.h): the value of an OPERATION_LIST that goes over a link, and the object of its
 * result.
 *
 * The answer to a share_ask is a row of sized shares, one of each shard that was asked. */
#ifndef GRAMME_WIRE_OPERATIONS_SHARE_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_SHARE_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"
#include "version/object.h"

/* The first byte; those of struct listing_ask are others. */
enum share_question {
    SHARE_KEYS = 16,    /* which there are, from the place on */
    SHARE_COUNT = 17,   /* how many, of whole partitions */
    SHARE_THREADS = 18, /* `text` is a question to each thread (front/threads.h), and so are the answers */
};

struct share_ask {
    enum share_question question;
    uint8_t database;
    uint32_t most;     /* KEYS: enough */
    uint16_t first;    /* partition: bit 0 of `asked`, and of the bitmaps that answer */
    uint64_t place;    /* in that one, from where on */
    struct view asked; /* bitmap of partitions */
    struct view
        compared;     /* KEYS: bitmap of those for which a Merkle root will do, because another replica lists them */
    struct view text; /* KEYS: as in struct listing_ask */
};

/* A place among all keys: they are in the order of their partitions, and within one in that of their places. */
struct position {
    uint32_t partition; /* the number of partitions: the end */
    uint64_t place;
};

struct share {
    struct position reached; /* all that lies before it is told */
    struct view told;        /* bitmap: partitions of which this one told what it has, be it in part */
    struct view sure;        /* the same, of those where that is all that it should have */
    struct view entries;     /* KEYS: share_key, COUNT: share_count, again and again */
    struct view roots;       /* KEYS: a series of share_root */
    struct node_id author;
};

/* The Merkle root of a replica that is in sync. If the share also tells the partition, the root is from before the
 * scan, so the keys are at least as recent. */
struct share_root {
    uint16_t partition;
    uint64_t root; /* its low half, and never 0 */
};

/* Of a copy that may be gone meanwhile, or at another owner: the latest word on a key says whether there is one. */
struct share_key {
    uint64_t time;
    bool is_shown;
    enum value_type kind; /* then */
    struct view key;
    bool has_gaps; /* the copy is a collection that lacks some of the writes before `time` */
};

/* A partition that is told and has no keys needs no count. */
struct share_count {
    uint16_t partition;
    uint32_t keys;
    uint32_t expired; /* so many of the keys */
};

void share_ask_encode(struct buffer *buffer, const struct share_ask *ask);
bool share_ask_decode(struct view bytes, struct share_ask *ret_ask);

/* Appends a sized share. */
void share_encode(struct buffer *buffer, const struct share *share);
/* The next one of an answer; false after the last, or where it cannot be read: then the reader has failed. */
bool share_next(struct reader *answer, struct share *ret_share);

void share_write_key(struct buffer *entries, const struct share_key *key);
bool share_next_key(struct reader *entries, struct share_key *ret_key);
void share_write_root(struct buffer *roots, struct share_root root);
bool share_next_root(struct reader *roots, struct share_root *ret_root);

/* DBSIZE passes a count for each replica of each partition through these. */
static inline void share_write_count(struct buffer *entries, struct share_count count) {
    write_u16(entries, count.partition);
    write_u64(entries, (uint64_t)count.expired << 32 | count.keys);
}

static inline bool share_next_count(struct reader *entries, struct share_count *ret_count) {
    if (reader_left(entries) == 0) {
        return false;
    }
    const uint16_t partition = read_u16(entries);
    const uint64_t counts = read_u64(entries);
    *ret_count = (struct share_count){partition, (uint32_t)counts, (uint32_t)(counts >> 32)};
    return !entries->failed;
}

/* ---- bitmaps ---- */

static inline size_t bitmap_bytes(uint32_t bits) {
    return (bits + 7) / 8;
}

static inline bool bitmap_has(struct view bitmap, uint32_t bit) {
    return bit / 8 < bitmap.size && (bitmap.data[bit / 8] >> (bit % 8) & 1) != 0;
}

static inline void bitmap_add(uint8_t *bitmap, uint32_t bit) {
    bitmap[bit / 8] |= (uint8_t)(1 << (bit % 8));
}

#endif
