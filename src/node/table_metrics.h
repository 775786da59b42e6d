/* DynamoDB requests, errors and latency by table and operation, with a bounded number of series.
 *
 * Each shard counts its own requests, and moves the counts to the node's totals when the metrics are read. The bound
 * therefore holds for the whole node, and a total never falls because one shard has dropped a series. At the bound, a
 * new series replaces one that has been idle for long. If there is none, it counts for the table "(other)". */
#ifndef GRAMME_NODE_TABLE_METRICS_H
#define GRAMME_NODE_TABLE_METRICS_H

#include "base/list.h"
#include "base/map.h"
#include "core/api.h"
#include "dynamodb/service.h"

enum { TABLE_SERIES_MAX = 256, TABLE_SERIES_IDLE_MS = 10 * 60 * 1000 };

struct table_series; /* table_series.h */

struct table_metrics {
    struct map series;
    struct list by_use; /* the least recently used first */
};

/* The metrics must not move afterwards. */
void table_metrics_init(struct table_metrics *metrics);
void table_metrics_release(struct table_metrics *metrics);
/* Counts the call once for each of its tables, or for the table "(none)" if none of them is known to exist. */
void table_metrics_count(struct table_metrics *metrics, const struct call_report *report, struct instant now);
/* Adds the counts of `from` to `to`, and resets them. */
void table_metrics_move(struct table_metrics *to, struct table_metrics *from);
/* Takes NULL for the first series, and returns NULL after the last. */
struct table_series *table_metrics_next(const struct table_metrics *metrics, const struct table_series *series);

#endif
