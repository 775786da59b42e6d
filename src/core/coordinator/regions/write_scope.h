/* `write-scope all-regions`: the reply to a write waits until W replicas of every serving region have stored it.
 *
 * The request itself ends at its local quorum and unlocks its key, so a hot key is not limited to one write for each
 * round trip. Only its reply is held:
 *
 *      local quorum --> held --a receipt with W copies from every region--> the reply
 *                         +----a receipt with fewer copies, or no more time--> INDOUBT
 *
 * The reply waits for one deadline. But if a replica has failed and its region still has W, the write is shipped again
 * to another one, so the reply waits until the request's end (shared/deadline.h).
 *
 * A pop gets its reply in either case. Its item has certainly left this region's copy, so an error would lose it. */
#ifndef GRAMME_CORE_COORDINATOR_REGIONS_WRITE_SCOPE_H
#define GRAMME_CORE_COORDINATOR_REGIONS_WRITE_SCOPE_H

#include "base/map.h"
#include "base/pool.h"
#include "ring/regions.h"
#include "shared/origin.h"

#define WRITE_SCOPE_REFUSAL                                                                                            \
    "NOREPLICAS write-scope is all-regions, and too few replicas of another region are reachable; nothing was done"

struct request;

/* What the other regions have reported about the latest round of a write. */
struct write_receipts {
    uint64_t put; /* the request id that was shipped; 0: no receipts are awaited */
    uint8_t copies[LIMIT_REGIONS];
};

struct scoped_replies {
    struct map by_put;
    struct pool pool;
};

void write_scope_init(struct shard *shard);
void write_scope_release(struct shard *shard);

bool write_scope_is_all_regions(const struct shard *shard, const struct operation *operation);
/* Whether the write must wait for a region in which fewer than W of the key's replicas are reachable. */
bool write_scope_is_unreachable(const struct shard *shard, const struct operation *operation);
/* The round trips between regions that a try in `region` takes, including those for its scope. */
uint32_t write_scope_distance_ms(const struct shard *shard, const struct operation *operation, struct region region,
                                 struct partition partition);
/* For a write that is shipped now. Moves its end if the receipts could not arrive before that. */
void write_scope_allow_for_distance(const struct shard *shard, struct operation *operation, struct instant began);

/* Takes the result of a request that has succeeded locally, and answers in a later step. For a no-op (no_ops.h), it
 * ships the key's copy first. */
void write_scope_hold(struct shard *shard, const struct request *request, const struct result *result);
void write_scope_on_receipt(struct shard *shard, uint64_t put, struct region region, uint32_t copies);

#endif
