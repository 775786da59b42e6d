/* The monitor: what a node tells by HTTP, to people and to programs that watch it. Nothing is ever changed by it.
 *
 *      /              a page that says whether clients are served, and shows the cluster (server/monitor/page)
 *      /state.json    what the page polls; /ring.json who owns what
 *      /metrics       for Prometheus
 *      /health/live   the process runs; /health/ready it takes clients and has caught up. For anybody
 *      /health/serving  it is ready, and not isolated from the other members. For anybody
 *
 * A thread of its own answers, a few visitors at a time: the oldest who says nothing gives way to the newest. Shards
 * are asked through server/monitor/watch.h and wait for nobody. Who may see what: server/monitor/admission.h. */
#ifndef GRAMME_SERVER_MONITOR_MONITOR_H
#define GRAMME_SERVER_MONITOR_MONITOR_H

struct monitor;
struct node;

/* From the node's first moment on: while it reads its data there is little to tell, but that. NULL: nobody is to be
 * told anything, or can be; a reason is logged. */
struct monitor *monitor_begin(struct node *node);
/* Before the loops are released. NULL: nothing. */
void monitor_end(struct monitor *monitor);

#endif
