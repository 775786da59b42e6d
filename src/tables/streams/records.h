/* The two kinds of rows that log the changes of a bucket's items. Each is written atomically with its change. */
#ifndef GRAMME_TABLES_STREAMS_RECORDS_H
#define GRAMME_TABLES_STREAMS_RECORDS_H

#include "items/attribute.h"

/* ---- stream records ---- */

enum { STREAM_KEEPS_MS = 24 * 60 * 60 * 1000 };

/* The values are stored. */
enum item_event { ITEM_INSERTED, ITEM_MODIFIED, ITEM_REMOVED, ITEM_EXPIRED };

struct stream_record {
    enum item_event event;
    uint64_t time_ms;
    struct attribute keys;
    struct attribute old_image; /* missing if there is none, or the stream does not show it */
    struct attribute new_image;
};

struct view stream_record_encode(const struct stream_record *record, struct arena *arena);
struct stream_record stream_record_decode(struct view bytes);

/* ---- outbox entries: what one change does to the global indexes ---- */

struct index_change {
    uint64_t index_id;
    struct view row;
    bool removes; /* otherwise the row gets the projection of the entry's item */
};

struct outbox_entry {
    uint64_t end_offset;   /* the bytes of all entries that the outbox has ever had, up to and including this one */
    struct attribute item; /* at least the attributes that the rows need */
    struct view changes;
};

void index_change_write(struct buffer *changes, const struct index_change *change);
/* Returns false at the end. */
bool index_change_read(struct reader *changes, struct index_change *ret_change);
struct view outbox_entry_encode(const struct outbox_entry *entry, struct arena *arena);
struct outbox_entry outbox_entry_decode(struct view bytes);

#endif
