/* What a leader does about a committed write whose staged tree it lacks (replica/collections/staging.h), as when it was
 * down during the transfer. It asks all replicas of the partition.
 *
 * - If another has the tree, the leader steps aside, because that replica can lead at once. It may not be fit to, so
 *   the leader also has it install the tree, and gets the key by anti-entropy.
 * - If all answer and none has the tree, it is lost, and the write only clears its key.
 *
 * A tree is lost only with the disks of a majority. The partition would otherwise never have a leader again. */
#ifndef GRAMME_CORE_COORDINATOR_LOG_TREE_SEARCH_H
#define GRAMME_CORE_COORDINATOR_LOG_TREE_SEARCH_H

#include "shared/origin.h"
#include "wire/log/log_format.h"
#include "wire/transactions/transfer_message.h"

/* The leader has failed to merge the write. Does nothing unless that names a tree. A failed merge is repeated at each
 * tick, and so is a search that has had no result. */
void tree_search_begin(struct shard *shard, struct partition partition, const struct log_write *write);
/* Answers a leader. Returns false if the caller must park on the key. */
bool tree_search_answer(struct shard *shard, struct view key, const struct find_request *find,
                        struct result *ret_result);

#endif
