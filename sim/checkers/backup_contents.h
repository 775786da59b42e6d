/* The snapshots of a simulated backup, which are merged as `gramme restore` merges them. */
#ifndef GRAMME_SIM_CHECKERS_BACKUP_CONTENTS_H
#define GRAMME_SIM_CHECKERS_BACKUP_CONTENTS_H

#include "sim/world/cluster.h"
#include "types/collection.h"

/* Starts as zero. */
struct backup_contents {
    struct buffer copies; /* for each: the sized key, and the sized object with all its elements */
    struct floors flushes;
    bool is_damaged;
};

void backup_contents_clear(struct backup_contents *contents);
/* Syncs the node's disk, as a snapshot does, and adds its copies and hints of the keys with that prefix. */
void backup_contents_add_node(struct backup_contents *contents, struct node *node, struct view prefix);
/* The sum of all numbers, hash values and scores in the keys with that prefix. */
int64_t backup_contents_sum(const struct backup_contents *contents, struct view prefix, struct arena *arena);
struct item_list backup_contents_rows(const struct backup_contents *contents, struct view key, struct arena *arena);
/* Whether the collection lacks a write that precedes one that it has. A backup is no snapshot, so that can happen to
 * writes that overlap it. */
bool backup_contents_has_gap(const struct backup_contents *contents, struct view key, struct arena *arena);

#endif
