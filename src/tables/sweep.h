/* Finds the work that no request has started: expired items, old stream records, and whatever a failed node has left.
 * A shard probes the buckets that it coordinates, and remembers when each table next has work. Only a write can bring
 * that time forward, so an idle table is not probed, and a shard with only idle tables does not sweep at all.
 *
 * Tables share a fixed number of slots by their ids. A table that shares its slot is merely probed more often.
 *
 * Invariant: between sweeps, no bucket in `is_coordinator` has work in this replica before the time of its slot. */
#ifndef GRAMME_TABLES_SWEEP_H
#define GRAMME_TABLES_SWEEP_H

#include "tables/task.h"

struct tables;

enum { SWEEP_MS = 5000, SWEEP_SLOTS = 1024 };

/* All zeros means that every table is due. */
struct sweep_schedule {
    uint64_t due_ms[SWEEP_SLOTS];
    /* These are what the last sweep has seen. */
    struct wall_time wall;
    bool is_coordinator[PARTITION_COUNT_MOST];
    bool is_home;
    uint64_t loss_revision; /* core_loss_revision() */
};

/* What a sweep has measured of a bucket that its shard coordinates. */
struct bucket_report {
    struct view table;
    struct view index; /* empty for the table itself */
    uint64_t bucket;
    uint64_t items;
    uint64_t bytes;
    uint64_t copied_percent;
};

/* Returns false after the last one. */
bool bucket_report_read(struct reader *reports, struct bucket_report *ret_report);

/* The next sweep after that time must list the tables. */
void sweep_list_by(struct sweep_schedule *schedule, uint64_t due_ms);
/* This replica has stored a change of a bucket or of the catalogue. */
void sweep_note_change(struct sweep_schedule *schedule, struct view key);
/* Whether this shard coordinates the key now, in the region that writes it. */
bool sweep_covers(const struct shard *core, struct view key);
void sweep_tables(struct tables *tables, struct task *task);

#endif
