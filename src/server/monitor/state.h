/* What the page shows, as JSON: /state.json, which it polls, and /ring.json, which it asks for anew when `ring` of
 * the first has changed. Numbers are those of INFO, by its names; the page makes rates and percentiles of them. */
#ifndef GRAMME_SERVER_MONITOR_STATE_H
#define GRAMME_SERVER_MONITOR_STATE_H

#include "server/monitor/overview.h"

/* How much of other clients' slow commands a visitor may see. */
enum slow_detail { SLOW_HIDDEN, SLOW_NAMES, SLOW_ARGUMENTS };

/* `overview`: NULL while the node reads its data. */
void state_write(const struct node *node, const struct overview *overview, enum slow_detail slow_detail,
                 struct buffer *text);

/* { ring, members: [id], owners: [[place among the members] by partition] } */
void state_write_ring(const struct overview *overview, struct buffer *text);

#endif
