/* Looks at write-ahead logs before RocksDB reads them. It stops without a word where a length near the end of a log is
 * wrong, and refuses the whole database for most other damage. So batches that are damaged are taken out first, and
 * what follows them stays.
 *
 * The log is a run of blocks of 32 KiB, each filled with fragments: masked CRC-32C of what follows the length (4
 * bytes), length (2), type (1: whole, 2: first, 3: middle, 4: last), bytes; a fragment never crosses a block, and a
 * rest of a block too short for a header is zeros (RocksDB's "Write Ahead Log File Format"). */
#ifndef GRAMME_ROCKSDB_LOG_TAIL_H
#define GRAMME_ROCKSDB_LOG_TAIL_H

#include "base/buffer.h"

#include <stdio.h>

enum log_state {
    LOG_WHOLE,     /* every fragment is right, up to the end or to zeros that last to the end */
    LOG_TORN_TAIL, /* nothing begins after the first wrong fragment: only the last batch isn't whole */
    LOG_DAMAGED,   /* a batch begins after the first wrong fragment: it was written after what is damaged now */
};

/* `ret_wrong`: where the first wrong fragment begins, or the end. */
enum log_state log_examine(struct view log, size_t *ret_wrong);

struct log_salvage {
    uint64_t kept;       /* batches */
    uint64_t gaps;       /* places between them where something is missing */
    uint64_t lost_bytes; /* between the first and the last byte of the log */
};

/* Writes the batches that are whole to another log, in their order. False when it can't be written. */
bool log_salvage(struct view log, FILE *to, struct log_salvage *ret_salvage);

/* Appends a record to a whole log in memory. RocksDB's MANIFEST has this format too. */
void log_append(struct buffer *log, struct view record);

#endif
