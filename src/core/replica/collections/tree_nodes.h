/* The records of collections' tree nodes. A record's key is its collection's generation and its own id.
 *
 * A command may need several nodes from the disk, one level after the other, and runs again after each. The store's
 * buffer could drop one node before the next has arrived, so nodes that were waited for stay here while they are used.
 */
#ifndef GRAMME_CORE_REPLICA_COLLECTIONS_TREE_NODES_H
#define GRAMME_CORE_REPLICA_COLLECTIONS_TREE_NODES_H

#include "base/codec.h"
#include "base/identity.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "replica/collections/tree_snapshots.h"
#include "shared/storage.h"
#include "tree/forest.h"

struct shard;

struct tree_nodes {
    struct map pins;   /* struct pin by generation and id */
    struct map owners; /* struct pin_owner by generation */
    struct pool pin_pool;
    struct pool owner_pool;
    bool *has_orphans;     /* by partition: a header with nodes may have been deleted (repair/purge/node_sweep.h) */
    uint32_t orphaned;     /* partitions */
    bool notes_births;     /* the node sweep is running, and must spare the generations that begin meanwhile */
    struct buffer born;    /* uint64_t */
    struct list staged;    /* trees that no record names yet (staging.h) */
    bool *may_have_staged; /* by partition: an earlier process may have left durable trees, which are not loaded */
    struct tree_snapshots snapshots;
    uint64_t reads, waits, writes, installs;
};

/* Whose nodes. */
struct node_owner {
    struct partition partition;
    struct view key;
    uint64_t generation;
};

void tree_nodes_init(struct shard *shard);
void tree_nodes_release(struct shard *shard);
void tree_nodes_beat(struct shard *shard);

uint64_t tree_nodes_new_generation(struct shard *shard);
/* Makes a sweep that has already begun spare the generation. */
void tree_nodes_note_birth(struct shard *shard, uint64_t generation);
/* After FOREST_WAITING, whatever is parked on the owner's key runs again once all its nodes have arrived. */
enum forest_status tree_nodes_load(struct shard *shard, struct node_owner owner, struct tree_node_id id,
                                   struct view *ret_node);
/* How many nodes with neighbouring ids to load besides the missing ones, for a command that has waited so many times.
 * One that still misses nodes after more rounds than a tree has levels is walking along the leaves. The count is
 * lower if the nodes so far were large. */
size_t tree_nodes_read_ahead(uint32_t rounds, size_t largest_bytes);
/* While `keeps` is set, the generation's nodes that were waited for stay in memory even if no command uses them. */
void tree_nodes_keep(struct shard *shard, uint64_t generation, bool keeps);
/* Keeps those nodes for a short time, because a command that has loaded them is now waiting for another key. */
void tree_nodes_hold(struct shard *shard, uint64_t generation);
/* Whether nodes that were asked for by that time may still be on their way from the disk. */
bool tree_nodes_are_reading(const struct shard *shard, uint64_t generation, struct instant asked);
/* In the same turn as the header, which must have been accepted. */
void tree_nodes_store(struct shard *shard, struct node_owner owner, const struct forest_change *changes, uint32_t count,
                      enum durability durability);
/* For the scrub. It passes over the store's buffer, unless a command has just waited for the node, and reads nothing
 * ahead. */
enum forest_status tree_nodes_load_from_disk(struct shard *shard, struct node_owner owner, struct tree_node_id id,
                                             struct view *ret_node);
/* For a node that is damaged, or whose header is gone. */
void tree_nodes_delete_record(struct shard *shard, struct partition partition, struct view key);
/* The store has read a record of a partition of nodes. */
void tree_nodes_on_read(struct shard *shard, struct view record_key);

enum { TREE_NODE_KEY_BYTES_MAX = 8 + VARINT_BYTES_MOST };

struct view tree_nodes_record_key(uint64_t generation, struct tree_node_id id, uint8_t key[TREE_NODE_KEY_BYTES_MAX]);
/* 0 if that is not the key of a node. */
uint64_t tree_nodes_generation_of(struct view record_key);
void tree_nodes_note_orphans(struct shard *shard, struct partition partition);

#endif
