/* Applies the rules of base/load/copy_space.h to tables. The *targets* of a table are the buckets that its unfinished
 * copies write to, and the disks that count are those of their replicas in every region (core_copy_room()).
 *
 * The expiry rows of a new TTL are not a copy. They are how that table frees space, so they must not wait for any. */
#ifndef GRAMME_TABLES_SPACE_H
#define GRAMME_TABLES_SPACE_H

#include "tables/tables.h"

/* Whether a disk is full that the quorums cannot do without. */
bool space_refuses_clients(const struct shard *core);
/* The smallest room among the replicas of a bucket. */
uint64_t space_room_of_key(const struct shard *core, struct view key);
/* Finds a member that has a target of the table, and no room. */
bool space_find_low_member(struct task *task, const struct table *table, struct member_index *ret_member);
/* Whether the snapshot cannot go on until somebody frees space. */
bool space_is_lacking(struct task *task, const struct table *table);
/* Waits until the copy may write that much to the bucket. Returns false if it must yield, and then sets the task's
 * `lacks_space`, or if the task's time is over. */
bool space_take(struct task *task, struct view key, uint64_t bytes);

/* Takes a definition that has yet to be stored, and the table that has its items. Returns an error message unless its
 * copies fit beside what those of other tables still need. */
struct view space_admit(struct tables *tables, struct task *task, const struct table *table,
                        const struct table *source);
/* An estimate of what deleting the table would free, for one replica. */
uint64_t space_freed_by_deletion(struct task *task, const struct table *table);

#endif
