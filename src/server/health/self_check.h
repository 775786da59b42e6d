/* Makes this node's health report (wire/health/health_report.h) once a second. Nothing in the report affects the
 * readiness probe or `wait-healthy`, because a rolling restart is how an operator fixes many of the findings. */
#ifndef GRAMME_SERVER_HEALTH_SELF_CHECK_H
#define GRAMME_SERVER_HEALTH_SELF_CHECK_H

#include "base/figure.h"

struct finding;
struct loop;
struct node;
struct self_check;
struct start_settings;

/* Borrows the node and `start`. The node's store must be open. */
struct self_check *self_check_new(struct node *node, const struct start_settings *start);
void self_check_free(struct self_check *check); /* accepts NULL */

/* The checks that may wait for a disk. Call several times a second, from the main thread. */
void self_check_poll(struct self_check *check);
/* Call on every loop's thread, each HOUSEKEEPING_MS. */
void self_check_tick(struct self_check *check, struct loop *loop);
/* The ailments (admin/ailments.h) of a replica that make it unsafe to stop this node, or 0. Any thread may call it. */
uint8_t self_check_stop_obstacle(const struct self_check *check);
/* How long this node has seen the finding (server/health/onsets.h). Any thread may call it. */
uint64_t self_check_finding_age_ms(struct self_check *check, const struct finding *finding);
/* Lists the use of the disk. Any thread may call it. */
void self_check_list(struct self_check *check, bool has_snapshots, const struct figure_list *list);

#endif
