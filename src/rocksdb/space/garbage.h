/* Estimates how many bytes of each file are garbage. A record is garbage if a read of its key would not return it.
 *
 * Each new file is sampled once, at offsets that are spread over its bytes. A file never changes and garbage stays
 * garbage, so it is enough to remember the sampled keys that were live, and to look them up again when they
 * are written. The estimate thus costs a client's write nothing, needs no state on disk, and does not depend on what
 * the records mean. */
#ifndef GRAMME_ROCKSDB_SPACE_GARBAGE_H
#define GRAMME_ROCKSDB_SPACE_GARBAGE_H

#include "rocksdb/wal/generation.h"
#include "rocksdb/space/store_files.h"

#include <pthread.h>

struct family_samples {
    struct file_samples *files; /* sorted by number */
    size_t count;
};

struct garbage {
    pthread_mutex_t mutex; /* never held during a read of the disk */
    struct family_samples families[LEAF_FAMILY_COUNT];
};

void garbage_init(struct garbage *garbage);
void garbage_release(struct garbage *garbage);

/* Takes a new list of a family's files. Only one thread calls this and garbage_survey(). */
void garbage_set_files(struct garbage *garbage, const struct store_files *files);
/* Samples new files, and looks up the sampled keys that were written, until `deadline`. Returns whether there were any.
 */
bool garbage_survey(struct rocksdb_leaf *leaf, enum leaf_family family, struct instant deadline);
/* Sets the `garbage_bytes` of the files, and returns their sum. A file that is not sampled yet has none. */
uint64_t garbage_estimate(struct garbage *garbage, struct store_files *files);

/* Every change to the tables that replaces records must be followed by one of these three calls. */
void garbage_note_flushed(struct garbage *garbage, const struct generation *memtable);
void garbage_note_dropped(struct garbage *garbage, struct view from, struct view to); /* objects in [from, to) */
void garbage_note_emptied(struct garbage *garbage, enum leaf_family family, struct file_id id);

/* Counts the records that a flush of the memtable will replace. If that flush may have begun, only deletions count,
 * because a sample could be one of the memtable's own records. */
void garbage_note_unflushed(struct garbage *garbage, const struct generation *memtable, bool may_have_begun);
/* The file should have been deleted by a compaction. After a few such notes, its garbage no longer counts. */
void garbage_note_survivor(struct garbage *garbage, enum leaf_family family, struct file_id id);

#endif
