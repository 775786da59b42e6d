/* Decides whether this node can be stopped without costing a partition its quorum.
 *
 * A replica has three duties: it answers reads, it takes writes, and it does both without faults that delay them. A
 * stop is safe if, for each duty that this node still performs, enough other replicas of each of its partitions perform
 * it too. A sick node may therefore be stopped when a healthy one may not, and nodes whose disks are all full can be
 * restarted one at a time. */
#ifndef GRAMME_CORE_ADMIN_STOP_CHECK_H
#define GRAMME_CORE_ADMIN_STOP_CHECK_H

#include "base/buffer.h"
#include "ring/keyspace.h"
#include "ring/ring.h"

struct shard;

struct stop_verdict {
    uint32_t partitions;        /* that would lack a quorum; 0 if the stop is safe */
    struct member_index member; /* another replica of one of them, which cannot stand in for this node */
    uint8_t ailments;           /* that member's reasons (admin/ailments.h); 0 if the stop is safe */
    /* Some quorum needs every replica. Waiting cannot help, so the check only asks that all other replicas work. */
    bool needs_all_replicas;
};

/* `ailments` has an entry for each member of the ring. */
struct stop_verdict stop_check_judge(const struct ring *ring, const struct keyspace_table *keyspaces,
                                     struct member_index self, const uint8_t *ailments);
/* First shard only. */
struct stop_verdict stop_check(const struct shard *shard);
/* Appends why the stop is not safe, or a warning about a safe one, or nothing. */
void stop_check_explain(const struct shard *shard, struct stop_verdict verdict, struct buffer *text);

#endif
