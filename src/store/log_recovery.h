/* At a start, moves the sections of the log records to the ends of their partitions' vote records, and deletes the log
 * records (wire/log/vote_record.h). Each shard then finds all of a partition's log in one record, however many shards
 * have written the store before. */
#ifndef GRAMME_STORE_LOG_RECOVERY_H
#define GRAMME_STORE_LOG_RECOVERY_H

#include "store/leaf.h"

/* Adds its writes to `changes`, which the caller submits as one batch. `has_older_data` marks each vote record as such.
 * A damaged log record could have had changes of any partition, and sets `ret_has_damage`. */
enum leaf_status log_recovery_run(struct leaf_port *port, struct leaf_batch *changes, bool has_older_data,
                                  bool *ret_has_damage);

#endif
