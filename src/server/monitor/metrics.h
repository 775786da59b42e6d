/* /metrics: all figures of the node, the sum over its shards, in Prometheus' text format (http/exposition.h). */
#ifndef GRAMME_SERVER_MONITOR_METRICS_H
#define GRAMME_SERVER_MONITOR_METRICS_H

#include "server/monitor/state.h"

/* `overview`: NULL while the node reads its data, and there is little to tell. */
void metrics_write(const struct node *node, const struct overview *overview, enum slow_detail slow_detail,
                   struct buffer *text);

#endif
