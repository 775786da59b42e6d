/* Keeps the keys of an atomic batch from leaving this node one by one before the batch is durable. Another node could
 * otherwise copy one key, and a crash here could lose the only copy of the others.
 *
 * A message with such a key's data is encoded at once, and sent when the disk has the batch. Its receiver sees only a
 * slow network, and a key that is written without pause cannot keep the message waiting. If the disk fails instead, the
 * message is dropped, and so is every later one with that key.
 *
 * Keys are known by their hashes, so a collision at worst holds back a message needlessly.
 *
 * Invariant: another node gets a part of a batch only after some node has all of it as durably as its keyspaces ask. */
#ifndef GRAMME_CORE_REPLICA_UNSYNCED_BATCHES_H
#define GRAMME_CORE_REPLICA_UNSYNCED_BATCHES_H

#include "base/list.h"
#include "base/map.h"
#include "links/lane.h"
#include "shared/storage.h"

struct unsynced_batches {
    struct map by_id;
    struct map by_key;
    struct list all;
    uint64_t added;
    size_t held_bytes; /* of all messages that wait */
};

void unsynced_batches_init(struct shard *shard);
void unsynced_batches_release(struct shard *shard);

/* These keys were written together in this step. `id` comes from the shard's `next_request`. */
void unsynced_batches_add(struct shard *shard, uint64_t id, const struct view *keys, uint32_t count);
/* W nodes have the batch, so nothing more needs to wait for this node's disk. The id may be unknown. */
void unsynced_batches_on_quorum(struct shard *shard, uint64_t id);

bool unsynced_batches_have(const struct shard *shard, struct view key);
/* Of two keys that travel in one message, the one that must wait longer. */
struct view unsynced_batches_later_key(const struct shard *shard, struct view one, struct view other);
/* Returns FOUND if the key's data may leave, PENDING if the caller must park on the key, or ERROR if it never may. */
enum storage_status unsynced_batches_await(struct shard *shard, struct view key);

/* Use these in place of lane_output() and source_output() for every message with a key's data. They also return NULL if
 * the key's batch has failed, or if too many messages wait. */
struct buffer *key_lane_output(struct shard *shard, struct view key, struct member_index member,
                               struct partition partition, size_t bytes);
struct buffer *key_source_output(struct shard *shard, struct view key, const struct source *source, size_t bytes);

/* Like key_source_output(), for a catch-up, which could split even a write to one key. The answer also waits for all
 * writes to the key's tree. */
struct buffer *tree_source_output(struct shard *shard, struct view key, const struct source *source, size_t bytes);

#endif
