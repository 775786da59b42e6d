/* A *copy* stores again what clients have written: a backup, a restore, the backfill of an index, or a split. It must
 * never cost clients their disk. It may therefore use only a disk's *room*, the space before SPACE_LOW (disk_space.h).
 *
 *     1. It is admitted only if an estimate of its size fits into the room of every disk that it writes to.
 *     2. It slows down as the room shrinks, because the room is only known as it was a moment ago.
 *     3. It yields when no room is left: it is cancelled if it can be made again, and pauses otherwise.
 *
 * The last two rules protect clients even if the estimate was wrong, or two copies were admitted at once.
 *
 * Only a majority of each partition's replicas needs that room, because quorums hide the others from clients. A copy
 * still fills no disk of the minority: it stops shortly before SPACE_FULL there. If such a disk is full already, it has
 * nothing left to lose, and counts as unreachable. */
#ifndef GRAMME_BASE_LOAD_COPY_SPACE_H
#define GRAMME_BASE_LOAD_COPY_SPACE_H

#include "base/compression/compress.h"
#include "base/load/disk_space.h"

/* The room of a measured disk that belongs to the minority. */
uint64_t copy_minority_room(const struct disk_space *space);

/* About what the store adds to a row or a key. */
enum { COPY_RECORD_BYTES = 24 };

/* Finds out how well some data compresses. It starts as zero. */
struct copy_sample {
    struct compressor compressor;
    struct buffer block;
    uint64_t blocks;
    uint64_t plain_bytes;
    uint64_t compressed_bytes;
};

void copy_sample_add(struct copy_sample *sample, struct view bytes);
/* The room that `bytes` of data like the sample's take, including the reserves that grow with the data. */
uint64_t copy_sample_disk_bytes(const struct copy_sample *sample, uint64_t bytes);
/* The sample can still be used for estimates. */
void copy_sample_finish(struct copy_sample *sample);

/* It starts as zero. */
struct copy_pace {
    uint64_t ends_ms; /* the present interval */
    uint64_t bytes;   /* written in it */
};

/* Returns whether the copy may write that much now, and counts the bytes if so. */
bool copy_pace_take(struct copy_pace *pace, uint64_t now_ms, uint64_t room, uint64_t bytes);

#endif
