/* How the journal (rocksdb/wal/journal.h) lies in its files.
 *
 *      head     32 bytes    "GRAMMEJ" and the format's number, the generation's number, a seed, XXH3-64 of these
 *      frame    32 bytes    XXH3-64 of the body, its length (4), flags (4), synced (8), XXH3-64 of these
 *               the body    a leaf_batch's entries; in format 2 also patches (rocksdb/wal/patch_chain.h)
 *      frame    ...
 *
 * All numbers are little-endian. The seed is random and goes into every checksum of the file, so that nobody can write
 * a value that passes for a frame when the one around it is damaged. It stands in the file's name too. */
#ifndef GRAMME_ROCKSDB_WAL_JOURNAL_FRAME_H
#define GRAMME_ROCKSDB_WAL_JOURNAL_FRAME_H

#include "base/view.h"

enum { JOURNAL_FORMAT = 2, JOURNAL_HEAD_BYTES = 32, JOURNAL_FRAME_BYTES = 32 };

struct journal_head {
    uint64_t number;
    uint64_t seed;
};

void journal_head_write(uint8_t to[JOURNAL_HEAD_BYTES], const struct journal_head *head);
/* The format that the file tells, with a checksum that is right; 0: its head is damaged. */
unsigned journal_head_format(struct view file);

struct journal_frame {
    size_t at; /* of the header, in the file */
    struct view body;
    uint64_t synced;      /* bytes of this file that were synced when the frame was written */
    bool follows_synced;  /* all older files were synced by then */
    bool is_body_damaged; /* the header tells its length, and the bytes are not those that were written */
    bool is_cut_short;    /* the file ends within the body */
};

/* Writes the header in front of a body that is there already, behind room for it. */
void journal_frame_seal(uint8_t *frame, const struct journal_frame *what, uint64_t seed);
/* The frame whose header stands at the position; false when none does. */
bool journal_frame_read(struct view file, size_t at, uint64_t seed, struct journal_frame *ret_frame);
/* The first one whose header is whole, at the position or behind it. */
bool journal_frame_find(struct view file, size_t from, uint64_t seed, struct journal_frame *ret_frame);

#endif
