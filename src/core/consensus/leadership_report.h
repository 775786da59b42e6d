/* Reports this replica's part in leading a partition (wire/log/leadership.h). It starts no election. */
#ifndef GRAMME_CORE_CONSENSUS_LEADERSHIP_REPORT_H
#define GRAMME_CORE_CONSENSUS_LEADERSHIP_REPORT_H

#include "shared/origin.h"

void leadership_report(struct shard *shard, struct partition partition, const struct origin *origin);

#endif
