/* Finds the peers that this node cannot reach directly, or reaches only slowly. The result is for operators and
 * steers no request. */
#ifndef GRAMME_CORE_LINKS_LINK_HEALTH_H
#define GRAMME_CORE_LINKS_LINK_HEALTH_H

#include "wire/health/health_report.h"

struct shard;

/* Call about once a second, on the first shard. */
void link_health_check(struct shard *shard, struct health_report *report);

#endif
