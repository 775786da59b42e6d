/* What the background jobs of tables/tables.h do. tables.c decides when they run. */
#ifndef GRAMME_TABLES_JOBS_H
#define GRAMME_TABLES_JOBS_H

#include "tables/programs.h"
#include "tables/tables.h"

/* Runs one request at each bucket, or UPKEEP_ADOPTS if there are none. Returns OUTCOME_UNCHANGED if a later change has
 * overtaken the table's version. */
struct result upkeep_everywhere(struct task *task, const struct table *table, const struct upkeep_request *requests,
                                struct bucket_state *ret_states);
/* Takes the states of buckets that have adopted the schema, and returns whether it has finished. The states then have
 * the outboxes from after the scan. */
bool backfill_table(struct tables *tables, struct task *task, const struct table *table, struct bucket_state *states);

/* Gives the buckets current tallies, and overwrites the array. Returns false after a failure. */
bool buckets_count(struct task *task, const struct table *table, const struct table_index *index, uint32_t *buckets,
                   size_t count);
/* Counts those of the table's buckets that need it, and that this shard coordinates. */
void table_count_buckets(struct tables *tables, struct task *task, struct view name);

/* A string in place of a bucket removes its rows, and refuses all commands on them. */
struct result remove_bucket_keys(struct task *task, const struct view *keys, size_t count);

/* Returns OUTCOME_UNCHANGED if a bucket that the table was created with has been removed or emptied, and else
 * OUTCOME_DONE or a failure. Only the table's deletion removes such a bucket. */
struct result table_probe_removal(struct task *task, const struct table *table);
/* Waits until this node must have heard of any loss that has happened so far. Returns false if the shard stops. */
bool await_news_of_losses(struct task *task);

/* A region with its own replica of a global table does not depend on its copy of the original, so the home need not
 * wait for that while the region is unreachable. */
bool table_can_do_without(const struct shard *core, const struct table *table, struct member_index member);

enum awaited_replicas { AWAIT_ALL, AWAIT_REACHABLE };
/* Waits until those replicas of a bucket are equal, in every region that stores it. Returns false if that takes too
 * long. `table` is NULL for a key that all regions store. */
bool await_replicas(struct task *task, const struct table *table, struct view key, enum awaited_replicas awaited);

struct view split_parent_key(const struct table *table, struct arena *arena);
/* Finishes or cancels the table's plan. If it succeeds, the table is as the catalogue has it. */
struct result split_finish(struct tables *tables, struct task *task, struct table *table);
/* After a lost majority, a hand-over counts if either the catalogue or the parent remembers it. Tells the other one. */
struct result splits_recover(struct tables *tables, struct task *task, struct table *table);

#endif
