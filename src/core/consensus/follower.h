/* A replica takes the sections of a partition's leader (leader.h), and reports how far it is.
 *
 *     a section --+--> its term is less than the promise: OUTDATED
 *                 +--> it does not continue the log: GAP, and the leader sends the whole log
 *                 +--> its changes are added --the turn's log record is durable--> reported as durable
 *                      its committed entries are merged --a later log record is durable--> reported as merged
 *
 * Unsynced changes (leader.h) are reported as written when their log record is, and as durable after the next tick.
 *
 * A leader's own replica reports in the same way, without a message.
 *
 * Invariants:
 * - A follower adds only the next changes of its log's term, or takes a whole log that is later.
 * - It merges only by the commit index of its log's own term.
 * - A position is reported as durable or merged only when it is durable. */
#ifndef GRAMME_CORE_CONSENSUS_FOLLOWER_H
#define GRAMME_CORE_CONSENSUS_FOLLOWER_H

#include "shared/origin.h"

void follower_on_append(struct shard *shard, const struct source *source, struct view body);
/* Writes the turn's log record, if it needs one. The reports follow when that is durable, which may be at once. */
void follower_store_and_report(struct shard *shard);

#endif
