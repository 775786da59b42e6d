/* The one place that judges the cluster's health. `gramme cluster check`, `status`, the status page and the metric
 * behind the alerts all show this list.
 *
 * Each node gossips what only it can know (wire/health/health_report.h), so any node can answer for every member that
 * it hears from. The report of an unreachable member may be long out of date, and is ignored. */
#ifndef GRAMME_CORE_ADMIN_FINDINGS_H
#define GRAMME_CORE_ADMIN_FINDINGS_H

#include "wire/health/finding.h"

struct shard;

/* First shard only. Each finding is valid during the call of `visit`. Absent members come first, because they are the
 * usual cause of the other findings. */
void findings_each(const struct shard *shard, void (*visit)(void *context, const struct finding *finding),
                   void *context);

#endif
