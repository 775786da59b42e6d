/* The messages by which replicas prove, confirm and carry out a purge. reaper.h explains the steps, and reaper.c finds
 * the keys that are due. */
#ifndef GRAMME_CORE_REPAIR_PURGE_PURGE_PROTOCOL_H
#define GRAMME_CORE_REPAIR_PURGE_PURGE_PROTOCOL_H

#include "repair/purge/reaper.h"

struct keyspace;

/* Changes whenever this replica may have lost what it knew of the partition. */
uint64_t purge_ground(const struct shard *shard, struct partition partition);
bool purge_may_prove(const struct shard *shard, const struct keyspace *keyspace, struct partition partition);
/* Whether this replica is the one that starts the key's purges. */
bool purge_is_driver(const struct shard *shard, struct partition partition, struct view key);

/* Collects a key for the next proof, which purge_begin_proof() starts. */
void purge_propose(struct shard *shard, struct partition partition, struct view key, enum proof_aim aim,
                   struct digest what, struct hybrid_time time);
void purge_begin_proof(struct shard *shard, struct partition partition, enum proof_aim aim, bool is_regional);
/* At each tick, for each purge in progress. It may free the candidates. */
void purge_settle(struct shard *shard, struct candidates *candidates);
/* For candidates whose epoch has passed. */
void purge_confirm(struct shard *shard, struct candidates *candidates);
/* Takes every message of wire/repair/fence_message.h except FENCE. */
void purge_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

#endif
