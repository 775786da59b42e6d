/* One shard's part in the tables of the DynamoDB API: its tasks, its cache of the catalogue, and its background work.
 *
 * These kinds of job run in the background. Each step of them is idempotent, so it does no harm if several shards run
 * the same job, and any shard can take over from one that has failed.
 *
 *     call     for a bucket that clients have written: waits until its outbox is delivered (delivery.h)
 *     trim     of a bucket: removes its delivered entries, and its old stream records and history
 *     upkeep   a trim that also has the rest of the outbox delivered
 *     bulk     upkeep that also deletes expired items. Only one runs at a time, because no client paces that work
 *     change   of a table: brings a new schema or the deletion to all buckets, backfills new rows, and then records
 *              that in the catalogue. It also runs the splits of buckets
 *     count    of the rows in the buckets of a table that have no current tally
 *     plan     of a split: finds its pivot, and records it in the catalogue
 *     refresh  of a cached definition, while throughput limits are enforced
 *     sweep    every few seconds: starts the others for the buckets and the catalogue that this shard coordinates */
#ifndef GRAMME_TABLES_TABLES_H
#define GRAMME_TABLES_TABLES_H

#include "tables/catalogue.h"
#include "tables/indexes/delivery.h"
#include "tables/programs.h"
#include "tables/sweep.h"

struct split_candidate;

enum { STORED_NAME_BYTES_MAX = 255 + REGION_NAME_SIZE };
enum { PAUSE_LOG_SLOTS = 64, KNOWN_PIVOT_SLOTS = 64 };

/* The result of pivot_find(). */
struct known_pivot {
    uint64_t bucket_hash; /* of its key and its range */
    uint64_t bytes;       /* that the bucket had then */
    struct instant until;
    uint32_t pivot;
};

struct table_counts {
    uint64_t delivered; /* outbox entries */
    uint64_t expired;   /* items */
    uint64_t splits;    /* handed over */
    uint64_t backlog;   /* the undelivered outbox entries that the last sweep has seen */
};

struct job_queue {
    struct list waiting;
    uint32_t running;
    uint32_t running_max;
};

/* How global/global.h hears of what the tables do. */
struct tables_observer {
    void (*on_tick)(struct tables *tables);
    void (*on_rows_stored)(struct tables *tables, struct view key);
    /* A sweep has listed a global table. If it `is_due`, its buckets or their coordinators may have changed. */
    void (*on_swept)(struct tables *tables, struct task *task, const struct table *table, bool is_due);
};

/* Of the search for stray buckets (strays.h). Losses are known by their times. */
struct stray_progress {
    uint64_t done_loss_ms;
    uint64_t failed_loss_ms;
    uint64_t pause_ms; /* after the last failure for that loss */
    struct instant next_attempt;
};

struct tables {
    struct scheduler scheduler;
    struct catalogue catalogue;
    struct program programs;
    struct program_notes notes;
    struct delivery_queue deliveries;
    struct map jobs; /* running or queued */
    struct job_queue upkeeps;
    struct job_queue bulk_upkeeps;
    size_t batch_bytes; /* reserved by backfills */
    struct instant next_sweep;
    struct sweep_schedule schedule;
    struct table_counts counts;
    struct buffer bucket_reports;    /* in the order in which sweeps list the tables */
    uint64_t full_sweeps;            /* that have listed every table */
    struct stray_progress strays[2]; /* of the shared catalogue, and of the region's */
    bool new_tables_grow;
    struct known_pivot pivots[KNOWN_PIVOT_SLOTS];
    struct instant next_split;                      /* after one has run out of space */
    struct instant next_pause_log[PAUSE_LOG_SLOTS]; /* by a table's id */
    /* The owner sets these. */
    struct tables_observer observer;
    void (*log_discard)(struct tables *tables, struct view name, const char *reason);
    void (*log_pause)(struct tables *tables, struct view name);
};

struct written_bucket {
    const struct table *table;
    uint32_t bucket;
    uint64_t outbox_end; /* the sequence after the write's entry */
};

/* Registers the programs and a listener, so it must not move. Release it after shard_stop(). */
void tables_attach(struct tables *tables, struct shard *core);
void tables_detach(struct tables *tables);

/* Has the bucket's upkeep run soon, even if it is running now. */
void tables_start_upkeep(struct tables *tables, const struct table *table, uint32_t bucket);
void tables_start_trim(struct tables *tables, const struct table *table, uint32_t bucket);
/* Has the bucket's outbox delivered, without waiting for that. */
void tables_start_delivery(struct tables *tables, const struct table *table, uint32_t bucket);
/* Has the task's writes delivered, and waits for that if it is quick. A client then finds its writes in the global
 * indexes while all is well, as applications that were tested against an emulator expect. */
void tables_deliver(struct tables *tables, struct task *task, const struct written_bucket *buckets, size_t count);
void tables_start_change(struct tables *tables, struct view name);
void tables_start_strays(struct tables *tables, struct view region);
void tables_start_count(struct tables *tables, struct view name);
/* Only a task may call it. */
void tables_start_plan(struct tables *tables, const struct table *table, const struct split_candidate *candidate);
/* Reads the definition again in the background, unless the cached one is recent. No bucket notices an outdated
 * throughput, because that is not part of the schema. */
void tables_refresh_definition(struct tables *tables, struct view name);

/* Brings the table's schema to all its buckets. Writes that begin afterwards follow it, whichever node takes them. */
struct result tables_publish_schema(struct task *task, const struct table *table);
/* Clears a plain table's `ending_ttl` once all buckets have its schema, and stores the table. A review does that for a
 * global table. Returns OUTCOME_UNCHANGED if the table is outdated. */
struct result tables_end_ttl(struct tables *tables, struct task *task, struct table *table);
/* Finishes the change that the catalogue has for the table, if any. It may take long. */
struct result tables_finish_change(struct tables *tables, struct task *task, struct view name);

#endif
