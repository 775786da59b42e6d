/* What the background jobs of tables/tables.h do. tables.c decides when they run. */
#ifndef GRAMME_TABLES_JOBS_H
#define GRAMME_TABLES_JOBS_H

#include "tables/programs.h"
#include "tables/tables.h"

enum job_progress { JOB_IS_DONE, JOB_HAS_MORE, JOB_HAS_FAILED };

/* One step of a bucket's upkeep, and the delivery that follows from it. `delivered` is kept for the next step. */
enum job_progress upkeep_step(struct tables *tables, struct task *task, const struct table *table, uint32_t bucket,
                              struct outbox_mark *delivered);
void sweep_tables(struct tables *tables, struct task *task);

#endif
