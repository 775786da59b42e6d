/* The file `summaries` has the part of the summary log (store/summary_log.h) whose WAL segments are gone. Each flush
 * appends its segment's notes, and the file is compacted when it has grown by half.
 *
 * No error here is fatal. The next start notices that the log is incomplete, and reads the data instead. */
#ifndef GRAMME_ROCKSDB_SUMMARY_FILE_H
#define GRAMME_ROCKSDB_SUMMARY_FILE_H

#include "rocksdb/wal/journal.h"

struct summary_file {
    size_t bytes;           /* up to the end of its last valid piece */
    size_t compacted_bytes; /* of its first piece */
    uint64_t last_seed;     /* of the last WAL segment that it includes */
};

/* Appends the whole log, from the file and from the WAL. No flush may be running. */
void summary_file_open(struct summary_file *file, const struct journal *journal, struct buffer *log);
/* Must be called before the oldest segment is deleted. Repeating the call changes nothing, even after a crash. */
void summary_file_append(struct summary_file *file, const char *folder, const struct journal_volume *volume);

#endif
