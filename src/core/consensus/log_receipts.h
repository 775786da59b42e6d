/* The receipts in a partition's log (log.h), which make a request id take effect at most once.
 *
 * An *origin* is one shard of one process, and numbers its requests in ascending order. Its *horizon* covers the
 * numbers whose receipts the log may have dropped. An origin that the log does not list has the log's floor.
 *
 *     new --an entry has its receipt--> kept --its origin has closed it, or it is old--> behind the horizon
 *
 * The receipt of a commit can be *pinned*, and then outlasts its age (transactions/commit/prepared.h).
 *
 * Invariant: an id that has had a receipt still has it, or is up to its origin's horizon. Horizons only grow. */
#ifndef GRAMME_CORE_CONSENSUS_LOG_RECEIPTS_H
#define GRAMME_CORE_CONSENSUS_LOG_RECEIPTS_H

#include "base/blobs.h"
#include "base/list.h"
#include "base/map.h"
#include "wire/log/log_format.h"

/* What all logs of a shard share. */
struct log_memory {
    struct blobs *blobs;
    struct map origins; /* by partition and origin */
    size_t receipt_bytes;
    size_t entry_bytes;
};

struct log_receipts {
    struct log_memory *memory;
    struct partition partition;
    struct list origins;
    uint32_t origin_count;
    size_t bytes;
};

struct log_origin {
    struct map_node node;
    struct list_node link;
    struct partition partition;
    struct attempt_id name; /* its number is the index of its shard */
    uint64_t horizon;
    struct list receipts; /* by ascending number */
    struct instant used;  /* when it last got a receipt at this replica */
};

/* It is at the start of its own memory, which ends with the bytes of its views. */
struct log_receipt {
    struct list_node link;
    struct blob memory;
    struct attempt_id id;
    struct view body;
    struct view pin;      /* the `partitions` of its prepared entry; or empty */
    struct instant since; /* when this replica got it, or last asked whether it is still needed */
};

void log_receipts_init(struct log_receipts *receipts, struct log_memory *memory, struct partition partition);
void log_receipts_clear(struct log_receipts *receipts);

/* NULL if there is none. */
struct log_receipt *log_receipts_find(const struct log_receipts *receipts, struct attempt_id id);
uint64_t log_receipts_horizon(const struct log_receipts *receipts, uint64_t floor, struct attempt_id id);

/* Prefetches one step of the way to the receipts of the id's origin (lookahead.h). An id of all zeros has none. */
enum receipts_step { RECEIPTS_BUCKET, RECEIPTS_ORIGIN, RECEIPTS_OLDEST };
void log_receipts_prefetch(const struct log_memory *memory, struct partition partition, struct attempt_id id,
                           enum receipts_step step);

/* ---- for the log's changes. `floor` is the log's. ---- */

/* Does nothing if the id has a receipt, or is up to the horizon and gets no pin. */
void log_receipts_add(struct log_receipts *receipts, uint64_t floor, struct attempt_id id, struct view body,
                      struct view pin, struct instant now);
/* Drops the receipts of the id's origin that have lower numbers than `lowest_open`, even pinned ones. */
void log_receipts_close_below(struct log_receipts *receipts, uint64_t floor, struct attempt_id id,
                              uint64_t lowest_open);
/* Drops the origin's receipts up to that id, except pinned ones. */
void log_receipts_forget(struct log_receipts *receipts, uint64_t floor, struct attempt_id id);
void log_receipts_unpin(struct log_receipts *receipts, struct attempt_id id);
/* Returns the horizon of the id's origin, which the floor must cover from now on. Returns 0 if the origin stays. */
uint64_t log_receipts_drop_origin(struct log_receipts *receipts, struct attempt_id id);

void log_receipts_encode(const struct log_receipts *receipts, struct buffer *image);
/* Takes a HORIZON or a RECEIPT. */
void log_receipts_load(struct log_receipts *receipts, uint64_t floor, const struct log_item *item, struct instant now);

#endif
