/* Keeps the results of clients' reads within the node's memory budget (docs/internals/memory.md). A result that does
 * not fit, here or on the way to its client, is dropped. The client's shard learns only its size, and repeats the read
 * later (core/api.h). */
#ifndef GRAMME_CORE_COORDINATOR_READS_LARGE_READS_H
#define GRAMME_CORE_COORDINATOR_READS_LARGE_READS_H

#include "shared/origin.h"

bool large_reads_may_postpone(const struct shard *shard, const struct operation *operation,
                              const struct origin *origin);
/* BUSY, with the size as a varint in `context`. */
struct result large_reads_postponement(struct shard *shard, size_t bytes);
/* The size that a postponement reports, or 0 for any other result. */
size_t large_reads_postponed_bytes(const struct result *result);
/* Returns true if the read or write (large_writes.h) has been postponed. The caller must then not answer the origin. */
bool large_reads_intercept(struct shard *shard, const struct operation *operation, const struct origin *origin,
                           const struct result *result);
/* Whether a result may join that many bytes of others in one of the shard's queues. One that exceeds the whole share
 * for results in transit never may, and needs a claim (links/room_claims.h). */
bool large_reads_fit_in_transit(const struct shard *shard, size_t queued_bytes, size_t bytes);
/* A result has been sent to another shard of this node, or has arrived from one. */
void large_reads_mail_sent(const struct shard *shard, const struct result *result);
void large_reads_mail_received(const struct shard *shard, const struct result *result);

#endif
