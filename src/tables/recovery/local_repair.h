/* Repairs the local indexes of a table after a lost majority (rebuild.h). A bucket can then have rows of different
 * ages, so an index row can be missing, outdated, or left from a deleted item. Each step reads some rows under the
 * bucket's lock, and makes the index rows agree with the items. Clients go on writing meanwhile. */
#ifndef GRAMME_TABLES_RECOVERY_LOCAL_REPAIR_H
#define GRAMME_TABLES_RECOVERY_LOCAL_REPAIR_H

#include "tables/tables.h"

/* Checks some rows from that name on, or from the start if it is empty. Returns the next name, or an empty one. */
struct view local_repair_step(struct bucket *bucket, struct view first);
/* Runs the steps of all buckets, unless the table needs none. */
struct result local_repair_table(struct task *task, const struct table *table);

#endif
