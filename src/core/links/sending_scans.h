/* Scans whose records are sent to other replicas, as for anti-entropy, hinted handoff and bootstraps. Their windows
 * limit small records, but each scan can meet a record of many megabytes. Such a page is dropped, and read again once
 * the replicas have room for it (room_claims.h). To the caller, that is only a slow scan. */
#ifndef GRAMME_CORE_LINKS_SENDING_SCANS_H
#define GRAMME_CORE_LINKS_SENDING_SCANS_H

#include "shared/completions.h"

/* Like scan_begin(). The handler must send the records before it returns. */
bool sending_scan_begin(struct shard *shard, const struct scan_range *range, scan_handler *on_scanned, uint64_t id);

#endif
