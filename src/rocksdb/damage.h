/* Notes of what is damaged in the folder of a database, and the repair of the write-ahead logs that 0.1.0 wrote.
 *
 *      found while the node serves        at the next start, before any client is served
 *      a table or large value: noted ---> repaired (rocksdb/repair.h); each loss is noted
 *                                         a log: damaged batches are taken out, and the loss is noted
 *                                    ---> the store's doubt becomes durable; only then the notes are deleted
 *
 * The doubt (ring/doubt.h) marks the partitions of the lost key ranges as catching up, and the other replicas refill
 * them. A loss that is noted without a range, as release 0.5.0 notes all, applies to every partition.
 *
 * The notes are the file "damaged" in the folder, with one line for each finding or loss. A loss is noted before
 * anything is changed, so it is still reported if the process dies in between. */
#ifndef GRAMME_ROCKSDB_DAMAGE_H
#define GRAMME_ROCKSDB_DAMAGE_H

#include "base/buffer.h"
#include "ring/doubt.h"
#include "store/leaf.h"

enum { DAMAGE_FILE_BYTES = 24, DAMAGE_KEY_BYTES = 16 };

/* A block of a table file. */
struct damaged_block {
    char file[DAMAGE_FILE_BYTES]; /* "000123.sst"; empty: not known, as of a large value's bytes */
    uint64_t offset;
    uint64_t bytes; /* without what follows each block: how it is compressed, and a checksum */
};

/* Where reading met it. */
struct damage {
    struct damaged_block block;
    bool has_key;                  /* false: a compaction met it */
    enum leaf_family family;       /* with a key */
    uint8_t key[DAMAGE_KEY_BYTES]; /* at or before the damage: how a key there begins */
    size_t key_bytes;
};

/* Whether RocksDB's error says that the contents of a file are wrong, rather than that a system call failed. */
bool damage_is_corruption(const char *error);
/* What RocksDB's sentence tells of it; false when the sentence is of something else. */
bool damage_parse(const char *error, struct damaged_block *ret_block);

/* Makes it durable that there is something to mend. False when that can't be written. */
bool damage_note(const char *path, const struct damage *damage);
/* The same of a log. */
bool damage_note_log(const char *path, const char *name);
/* Notes that records are lost. The description is one line for the operator; it may be empty if a later note has the
 * details. Returns false, with errno, if the note cannot be written. */
bool damage_note_loss(const char *path, const char *description);
/* As damage_note_loss(), if only objects or hints with keys in [from, to) are lost. */
bool damage_note_lost_range(const char *path, struct view from, struct view to, const char *description);
bool damage_is_noted(const char *path);
/* The line at `position`, which begins with 0, and moves on; false at the end. Lines of logs are passed over. */
bool damage_next(struct view notes, size_t *position, struct damage *ret_damage);
void damage_read_notes(const char *path, struct buffer *notes);
/* Appends a line for each loss in the notes, including those of an earlier start that was interrupted. `report` already
 * has the lines about logs that this start has repaired. Widens `doubt` by those losses. */
void damage_report_losses(struct view notes, struct buffer *report, struct doubt *doubt);
void damage_forget(const char *path);

/* Logs that are damaged lose what is damaged, and a torn end; what they were stays beside them, as "NAME.damaged". Adds
 * a line for each to the report. False, with a sentence, when that can't be done. */
bool damage_mend_logs(const char *path, struct buffer *report, bool *ret_is_torn, char *ret_text, size_t text_bytes);

#endif
