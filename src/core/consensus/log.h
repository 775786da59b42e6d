/* One replica's log of a partition: the writes that the stores may still lack, the prepared entries of transactions,
 * and the receipts of recent requests (log_receipts.h). It is a state machine. The leader and its followers apply the
 * same changes (wire/log/log_format.h) in the same order, and each change raises the index by one.
 *
 *     LOG_WRITE ----------------------------> an entry --committed--> merged --a majority has merged it--> retired
 *                                                ^
 *     LOG_PREPARE --> a prepared entry --LOG_COMMIT
 *                           +------------LOG_ABORT--> removed
 *
 * Invariants:
 * - Two logs with the same term and index are equal, except that either may have retired more entries.
 * - The entries are in the order of their indexes, none of which exceeds the log's. */
#ifndef GRAMME_CORE_CONSENSUS_LOG_H
#define GRAMME_CORE_CONSENSUS_LOG_H

#include "consensus/log_receipts.h"
#include "wire/operations/attempt.h"

/* A log is sent in one message, and stored in one record. */
enum {
    LOG_CHANGE_BYTES_MAX = 50 * 1024 * 1024, /* above the siblings that one key may have */
    LOG_ENTRY_BYTES_MAX = 56 * 1024 * 1024,
    LOG_FOLLOWER_BYTES_MAX = 64 * 1024 * 1024, /* a follower retires its entries later than the leader */
};

/* How far this replica is with an entry's writes (merging.h). */
struct entry_merge {
    size_t offset;    /* of the first write that has not been started in this pass */
    uint32_t running; /* they keep the entry allocated, even if it leaves its log */
    bool has_failed;  /* in this pass */
    bool is_certain;  /* its transaction has committed, so the leader need not wait for the commit index */
};

/* It is at the start of its own memory, which ends with `bytes`. */
struct log_entry {
    struct list_node link;
    struct blob memory;
    struct partition partition;
    uint64_t index;           /* of the change that has added it, or of its LOG_COMMIT */
    uint64_t first_index;     /* of the change that has added it */
    struct view bytes;        /* that change, encoded */
    struct log_change change; /* its views point into `bytes` */
    struct instant since;     /* when this replica got it */
    bool is_inherited;        /* it came with a whole log, and may be much older */
    bool is_unsynced;         /* prepared, at its leader: neither it nor its outcome needs an fsync */
    struct instant due;       /* when the leader asks for its outcome, or gives up merging it; or 0 */
    struct entry_merge merge;
};

struct partition_log {
    struct log_head head;
    struct list entries;
    struct list prepared;
    struct log_entry *merged_until; /* it and all entries before it are merged; or NULL */
    size_t entry_bytes;             /* of both lists */
    struct log_receipts receipts;
};

void partition_log_init(struct partition_log *log, struct log_memory *memory, struct partition partition);
/* Applies the next change, which was decoded from `bytes`. */
void partition_log_apply(struct partition_log *log, const struct log_change *change, struct view bytes,
                         struct instant now);
void partition_log_replace(struct partition_log *log, const struct log_image *image, struct instant now);
/* Appends the log's image. */
void partition_log_encode(const struct partition_log *log, struct buffer *image);

/* Removes the entry. It is freed by this call, or by log_entry_end_merge(). */
void partition_log_drop(struct partition_log *log, struct log_entry *entry);
/* One of its running merges has ended. Returns false if the entry has left its log, and must not be used any more. */
bool log_entry_end_merge(struct log_memory *memory, struct log_entry *entry);

static inline bool partition_log_has_entries(const struct partition_log *log) {
    return log->entry_bytes > 0;
}

static inline bool log_entry_is_merged(const struct log_entry *entry) {
    return entry->merge.offset == entry->change.writes.size && entry->merge.running == 0 && !entry->merge.has_failed;
}

/* Visits the entries, and then the prepared ones. Returns the first if `previous` is NULL, and NULL after the last. */
struct log_entry *partition_log_next(const struct partition_log *log, const struct log_entry *previous);
/* With weak durability, a busy partition keeps thousands of merged entries until the next fsync. This notes the merged
 * ones at the front, so that partition_log_first_unmerged() need not pass them again. */
void partition_log_skip_merged(struct partition_log *log);
/* NULL if all entries are merged. Prepared entries do not count. */
struct log_entry *partition_log_first_unmerged(const struct partition_log *log);
/* NULL if the log has no undecided entry with that id. */
struct log_entry *partition_log_find_prepared(const struct partition_log *log, struct attempt_id id);
/* Whether an undecided entry has a receipt with that id. */
bool partition_log_prepares_receipt(const struct partition_log *log, struct attempt_id id);
size_t partition_log_count(const struct partition_log *log);
/* UINT64_MAX if it has no entry. */
uint64_t partition_log_oldest_epoch(const struct partition_log *log);

#endif
