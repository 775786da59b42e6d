/* Shows who causes the node's load (front/usage/ranking.h) on the status page and in the metrics.
 *
 * A visitor sees the names that the slow log could show too: clients and users with SLOW_NAMES, and keys with
 * SLOW_ARGUMENTS. Keys and addresses never become labels, because each new one would leave a series in Prometheus. */
#ifndef GRAMME_SERVER_MONITOR_LOAD_H
#define GRAMME_SERVER_MONITOR_LOAD_H

#include "http/json.h"
#include "server/monitor/state.h"

void load_write_state(const struct overview *overview, enum slow_detail detail, struct json *json);
void load_write_metrics(const struct overview *overview, enum slow_detail detail, struct buffer *text);

#endif
