/* The messages of GRAMME.SNAPSHOT, by which `gramme backup --to` updates its copy of a node's store.
 *
 * The client cuts the records of its previous copy into small *ranges*, and sends the end and the digest of each. The
 * node answers with a *page*: for each range either "unchanged", or all records that it has there. Both sides compare
 * records and not files, so a compaction causes no traffic. docs/internals/storage.md has the byte layouts.
 *
 * Invariant: a page describes every record from the request's first key up to `reached`, and carries their digest. */
#ifndef GRAMME_STORE_SNAPSHOT_PAGE_H
#define GRAMME_STORE_SNAPSHOT_PAGE_H

#include "base/codec.h"
#include "base/compression/compress.h"
#include "store/leaf.h"

/* The values are sent. */
enum snapshot_verb { SNAPSHOT_OPEN = 1, SNAPSHOT_READ = 2, SNAPSHOT_MORE = 3, SNAPSHOT_CLOSE = 4 };

struct snapshot_request {
    enum snapshot_verb verb;
    uint64_t id; /* of the snapshot; the client draws it */
    enum leaf_family family;
    struct view from;
    struct view ranges; /* each starts at the end of the one before it */
};

void snapshot_request_encode(struct buffer *buffer, const struct snapshot_request *request);
bool snapshot_request_decode(struct view bytes, struct snapshot_request *ret_request);
void snapshot_range_encode(struct buffer *ranges, struct view end, uint64_t digest);

/* The digest of several records is the sum of theirs. */
static inline uint64_t snapshot_record_digest(struct view key, struct view value) {
    return hash64(value, hash64(key, 0));
}

/* ---- the node ---- */

/* Only `page` must be initialised. */
struct page_writer {
    struct buffer *page;
    struct reader ranges;
    struct view end;        /* of the current range */
    uint64_t wanted_digest; /* the client's for that range */
    uint64_t range_digest;
    size_t range_offset; /* in the page */
    uint64_t page_digest;
    size_t read_bytes;
};

void page_writer_begin(struct page_writer *writer, struct view ranges);
/* Takes the records in order. Returns false if it has finished the page without this record. */
bool page_writer_add(struct page_writer *writer, struct view key, struct view value);
/* Finishes the page when there are no more records. */
void page_writer_end(struct page_writer *writer);
/* Moves the start of the page into a reply. A page with a large record takes several replies. */
void snapshot_piece_encode(struct buffer *reply, struct buffer *page, struct compressor *compressor);

/* ---- the client ---- */

/* Appends the reply's part of the page. Returns false if the reply is malformed. */
bool snapshot_piece_decode(struct view reply, struct compressor *compressor, struct buffer *page, bool *ret_has_more);

/* The values are sent. */
enum page_item_kind {
    PAGE_ITEM_RECORD = 1,
    PAGE_ITEM_UNCHANGED = 2, /* ends a range whose records were left out */
    PAGE_ITEM_CHANGED = 3,   /* ends a range whose records were sent */
    PAGE_ITEM_END = 4,
};

struct page_item {
    enum page_item_kind kind;
    struct view key; /* END: `reached`, where the next request must start */
    struct view value;
    uint64_t digest; /* END */
};

bool page_item_read(struct reader *page, struct page_item *ret_item);

#endif
