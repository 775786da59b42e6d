/* Staged trees: large collections that a transaction is building at this replica, to replace a key in one step
 * (transactions/execution/transfer.h). Their nodes are in the store, but no key's record has their headers, so no read,
 * repair or backup sees them.
 *
 *     GROWING --the last append--> COMPLETE, or DURABLE if it is for a log --the key is stored with it--> installed
 *
 * A GROWING or COMPLETE tree is discarded when its lease ends, or the replica loses data of the partition. A DURABLE
 * one is discarded two garbage-collection epochs after its lease has ended.
 *
 * A crash leaves nothing of a tree that is not DURABLE but nodes for the sweep (repair/purge/node_sweep.h). A log entry
 * may name a DURABLE tree, whose header is in a record among the partition's nodes (wire/transactions/staged_record.h).
 *
 * Invariants:
 * - A write that installs a staged tree is applied with the complete tree, or not at all, unless every replica has lost
 *   the tree (coordinator/log/tree_search.h).
 * - A DURABLE tree stays for as long as a log has an entry that names it, or can get one. Such an entry, and the locks
 *   that come before it, hold back their garbage-collection epoch, and the last append was sent under those locks. */
#ifndef GRAMME_CORE_REPLICA_COLLECTIONS_STAGING_H
#define GRAMME_CORE_REPLICA_COLLECTIONS_STAGING_H

#include "replica/collections/collections.h"
#include "wire/transactions/transfer_message.h"

/* Names the records of durable trees. The generation of a tree is odd. */
enum { STAGING_GENERATION = 2 };

void staging_beat(struct shard *shard);
/* The epoch that must pass before the unused durable trees can be discarded, or 0. */
uint64_t staging_wanted_epoch(const struct shard *shard);

/* Whether the partition's durable trees are in memory. If not, this begins to read them. */
bool staging_load(struct shard *shard, struct partition partition);
/* Whether the tree would outlast a crash. */
bool staging_has_durably(const struct shard *shard, struct view key, uint64_t id);
/* Does nothing if there is no such tree. */
void staging_discard(struct shard *shard, uint64_t id);
/* No replica has the tree, so the write that names it may clear the key without it. */
void staging_give_up(struct shard *shard, struct view key, uint64_t id);

/* Returns false if the caller must park on the key. The outcome is DONE, also for a repeated request; BUSY while the
 * disk is behind; UNCHANGED if earlier elements are missing here; or REFUSED. */
bool staging_append(struct shard *shard, struct view key, const struct append_request *append,
                    struct result *ret_result);
/* The disk has written an append. */
void staging_on_written(struct shard *shard, uint64_t id);

/* The delta that clears a key also names the staged tree that takes its place. */
struct object staging_name_in_delta(const struct object *delta, uint64_t id, struct arena *arena);
/* The id of the tree that the object names in that way, or 0. */
uint64_t staging_named_by(const struct object *incoming);

/* Replaces the object's part, which that delta has cleared, with the staged tree, and stores nothing. Up to
 * `kept_bytes_max` of cells that the delta has left move to the new tree. Returns FOUND, PENDING, or ERROR if that is
 * not possible. */
enum storage_status staging_install(struct collection_access *access, uint64_t id, size_t kept_bytes_max,
                                    struct object *object);
/* A key's record has been stored with nodes of that generation. */
void staging_on_stored(struct shard *shard, uint64_t generation);
/* Appends the generation of each staged tree, as a uint64_t. */
void staging_list_generations(const struct shard *shard, struct buffer *generations);
/* Appends each staged tree of the key, as a struct collection_part that is valid until the next step. */
void staging_list_parts(const struct shard *shard, struct view key, struct buffer *parts);
/* Sets the entry of each partition that has a staged tree. */
void staging_mark_partitions(const struct shard *shard, bool *has_staged);

#endif
