/* Declares members dead without a majority, when an operator says that they are lost for good. All other members, the
 * *survivors*, must take part.
 *
 * The lost members may have chosen log entries that no survivor knows, and may come back at any moment. So the
 * survivors first *exclude* them: they close all connections with them, and stop proposing entries. An exclusion
 * belongs to one version of the log, survives restarts, and can only grow.
 *
 *     NONE --an operator or a survivor names lost members--> PREPARING <--more members are named--+
 *       ^                                                        |                                |
 *       |                                      it is durable, and all shards apply it             |
 *       |                                                        v                                |
 *       +--the log advances (from any state)---------------- ANNOUNCED ---------------------------+
 *
 * When all survivors have announced the same exclusion, each appends the entry that declares those members dead. The
 * entry depends only on the log and the exclusion, so all append the same one. If a survivor learns another entry
 * before it has excluded anyone, that entry spreads instead, and the operator has to start again.
 *
 * Invariant (models/force.pml): if the logs of two nodes diverge, one of them has declared the other dead. */
#ifndef GRAMME_CORE_ADMIN_FORCED_REMOVAL_H
#define GRAMME_CORE_ADMIN_FORCED_REMOVAL_H

#include "shared/member_set.h"

struct message_hello;
struct shard;
struct source;

struct forced_removal {
    struct member_set excluded;
    uint32_t count;   /* of `excluded`. The set only grows, so its size identifies it */
    bool is_expelled; /* a node whose log has diverged from this one has declared this node dead */
    /* First shard only. */
    uint32_t durable_count;
    uint32_t shard_counts[LIMIT_SHARDS]; /* what the other shards have confirmed */
    uint64_t write_number;               /* identifies the write of the current exclusion */
    bool is_writing;
    struct member_set agreed; /* survivors that have announced the current exclusion */
};

void forced_removal_init(struct shard *shard);
void forced_removal_tick(struct shard *shard);
/* The log has advanced, which ends the exclusion. */
void forced_removal_adopt(struct shard *shard);
/* MESSAGE_EXCLUSION, from a survivor or from another shard. */
void forced_removal_receive(struct shard *shard, const struct source *source, struct view body);

/* First shard: starts to declare the subjects of these EXCUSE events dead. Returns NULL, or the reason for refusing. */
const char *forced_removal_begin(struct shard *shard, struct view events);
bool forced_removal_is_pending(const struct shard *shard);
/* Whether the node must be ignored. That includes unknown nodes, which the lost members may have let join. */
bool forced_removal_excludes(const struct shard *shard, struct node_id node);

/* A member that was declared dead normally learns that from the log. Returns whether the sender of this handshake
 * cannot, because its log has diverged. It is sent MESSAGE_EXPELLED instead. */
bool forced_removal_must_expel(const struct shard *shard, const struct message_hello *hello);

#endif
