/* Scans of a store: bounded runs of records in the order of their places, as they are when the answer is handed out.
 *
 *      asked --> under way in the leaf --> overlaid with the buffer: answered
 *                    ^            |
 *                    +------------+ a key in its range was changed meanwhile, and may have left the buffer since
 *
 * Above a synchronous leaf there is nothing to overlay; the answer comes with the next event all the same. */
#ifndef GRAMME_STORE_SCAN_H
#define GRAMME_STORE_SCAN_H

#include "shared/storage.h"
#include "store/object_buffer.h"

struct scans {
    struct leaf_port *port;
    struct object_buffer *objects;
    struct record_cache *cache;
    struct list waiting; /* struct scan */
    uint64_t next_id;
    struct leaf_run direct; /* what the answer borrows from */
    struct buffer records;  /* struct storage_scanned */
    bool is_locked[PARTITION_COUNT_MOST];
};

void scans_init(struct scans *scans, struct leaf_port *port, struct object_buffer *objects, struct record_cache *cache);
void scans_release(struct scans *scans);

void scans_begin(struct scans *scans, enum leaf_family family, const struct scan_range *range, struct view pattern,
                 uint64_t token);
static inline bool scans_are_waiting(const struct scans *scans) {
    return !list_empty(&scans->waiting);
}
/* A record is about to change, or to be no dirty one any more. */
void scans_disturb(struct scans *scans, const struct record_name *name);
/* No scan of a partition's keys is answered while it is locked (store/bulk.h). */
void scans_set_locked(struct scans *scans, struct partition partition, bool is_locked);
/* The leaf's completion. False when the scan was disturbed and asked again. The result is valid until the next call. */
bool scans_complete(struct scans *scans, const struct leaf_completion *completion, struct scan_page *ret_page);
/* Above a synchronous leaf: does the next one that waits. */
bool scans_direct(struct scans *scans, struct scan_page *ret_page);

#endif
