/* Items can be deleted on full disks, but a deletion takes space before a compaction frees any: it rewrites nodes of
 * the bucket's tree, and a stream with old images and the history each store a copy of the item. Deletions therefore
 * use the disks' last reserve (base/load/disk_space.h). They are paced, so that compactions keep up, and they pause
 * while the engine still has room to work. Tables can be deleted even then, and so can large items of which no copy is
 * kept.
 *
 * The sender marks a program that only deletes with OPERATION_ALLOWS_OOM. If the program is refused for lack of space,
 * task_submit() repeats it until the task's deadline. */
#ifndef GRAMME_TABLES_DELETION_SPACE_H
#define GRAMME_TABLES_DELETION_SPACE_H

#include "base/load/copy_space.h"
#include "tables/bucket.h"

struct deletion_size {
    uint32_t rows; /* that are removed in scattered places */
    uint64_t removed_bytes;
    uint64_t added_bytes;
};

/* How many copies of an item its deletion stores. */
uint32_t deletion_copies(const struct table *table);
/* How many items one step of background work may delete in the bucket now; at least 1. */
size_t deletion_space_items_max(const struct bucket *bucket);
/* Returns whether the program may make such a change of the bucket now, and counts it if so. */
bool deletion_space_take(const struct bucket *bucket, struct copy_pace *pace, struct deletion_size size);
void deletion_space_refuse(const struct program_call *call);
/* For a bucket whose changes delete items. Returns false if it has refused the program. */
bool deletion_space_admit(const struct bucket *bucket, struct copy_pace *pace);

#endif
