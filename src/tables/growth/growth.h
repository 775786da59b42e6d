/* Measures buckets, and decides which one splits next, and where its child goes. */
#ifndef GRAMME_TABLES_GROWTH_GROWTH_H
#define GRAMME_TABLES_GROWTH_GROWTH_H

#include "tables/tables.h"

#define BUCKETS_TAG     VIEW("gramme:buckets")
#define SPLIT_BYTES_TAG VIEW("gramme:split-bytes")

struct bucket_size {
    struct view key;
    struct bucket_range range;
    uint64_t items;
    uint64_t bytes; /* of the items; estimated from a few of them unless it `is_counted` */
    uint64_t history_bytes;
    uint64_t log_bytes; /* tally_log_bytes() */
    bool is_counted;
    bool needs_count;
    bool has_several_hashes; /* among its items */
    uint32_t copied_percent; /* of the items that a split or a backfill is copying from it */
};

/* Reads one replica of each bucket. With `runs`, the load of one sweep period, it reads only those that this shard
 * coordinates or keeps busy. Any other bucket, and any that fails, counts as empty. */
struct bucket_size *buckets_measure(struct task *task, const struct table *table, const struct table_index *index,
                                    const uint32_t *runs);

/* A *layout* is `auto` or a number of fixed buckets, as in BUCKETS_TAG. */
struct view table_layout(const struct table *table, struct arena *arena);
/* For a table that has yet to be created. Returns false, and changes nothing, if the layout is invalid. */
bool table_set_layout(struct table *table, struct view layout);
/* A restored table gets no tags, except the one that has stopped the growth of its source. */
void growth_inherit_stop(struct table *table, const struct table *source, struct arena *arena);

/* Whether a change of the tags can make buckets split. */
bool growth_has_new_rules(const struct table *old, const struct table *new);

/* A table runs one split at a time. A bucket that is only large defers to those of the most overloaded node. */
enum split_need { SPLIT_UNNEEDED, SPLIT_DEFERRED, SPLIT_USEFUL, SPLIT_URGENT };

struct split_candidate {
    uint32_t index;
    struct bucket_range range;
    enum split_need need; /* SPLIT_UNNEEDED: there is no candidate */
    bool is_busy;
};

/* A read runs no program, so it counts at the shard that sends it. */
void growth_count_read(struct tables *tables, struct view key);
/* Call it before each sweep. It drops the load of buckets that have not been busy for long. Buckets never merge, and
 * the writes of several are batched less well, so a burst is not worth a split. */
void growth_ignore_bursts(struct program_notes *notes);
/* Keeps the widest of the measured buckets with the greatest need. */
void growth_consider(const struct tables *tables, struct task *task, const struct table *table, uint32_t index,
                     const struct bucket_size *sizes, const uint32_t *runs, struct split_candidate *best);
/* Whether the candidate's turn has come. */
bool growth_may_plan(const struct tables *tables, struct task *task, const struct table *table,
                     const struct split_candidate *candidate);
/* Finds the pivot, records the split in the catalogue and starts it. `version` is the one that has been measured. */
void growth_plan(struct tables *tables, struct task *task, struct view name, uint64_t version,
                 const struct split_candidate *candidate);
/* Cancels the table's plan, which has run out of disk space. Returns whether it has. */
bool growth_yield(struct tables *tables, struct task *task, const struct table *table);
/* Cancels the table's plan if its child has a bad replica and another place has none. Returns whether it has. */
bool growth_cancel_if_misplaced(struct tables *tables, struct task *task, const struct table *table);

#endif
