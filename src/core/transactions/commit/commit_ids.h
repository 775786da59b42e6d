/* The ids of this shard's tries at a commit (one_round.h). They have an origin of their own, apart from the shard's
 * other requests, because closing one also ends its pins (prepared.h).
 *
 * A commit whose outcome some partition may lack can never be closed. The shard then *abandons* the origin and takes a
 * new one, so that later commits are closed as usual. The leaders unpin the old origin's receipts by asking each other.
 */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_IDS_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_COMMIT_IDS_H

#include "base/blobs.h"
#include "base/list.h"
#include "shared/origin.h"
#include "wire/operations/attempt.h"

/* It is at the start of its own memory. */
struct commit_id {
    struct blob memory;
    struct list_node link; /* until its origin is abandoned */
    struct attempt_id id;
    uint64_t lowest_open;
    uint32_t awaited; /* see commit_id_expect() */
};

void commit_ids_init(struct shard *shard);
struct commit_id *commit_id_open(struct shard *shard);
/* Returns the origin for a step with the outcome. The id stays open until that is answered. */
struct origin commit_id_expect(struct commit_id *id);
/* The caller needs the id no more. `is_in_doubt`: a partition may have prepared, and gets no outcome from it. */
void commit_id_release(struct shard *shard, struct commit_id *id, bool is_in_doubt);

#endif
