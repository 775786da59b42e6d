/* The few records about the node itself, in the leaf's metadata family, sealed like all records (store/seal.h):
 *
 *      "clean"             present only after a clean stop; the next start removes it: the number of the stop
 *      "clock" | shard     the bound that the shard's hybrid clock promised not to pass
 *      "fence" | shard     the greatest fence that the shard has put on what it sent (replica/label.h)
 *      "proto" | shard     the cluster version (members/membership/cluster_version.h)
 *      "keysp" | shard     the table of keyspaces that the shard writes under; version 0 is the configured one
 *                          (members/settings/keyspaces.h)
 *      "flush" | shard     the floor of the last flush of all databases (members/settings/flush.h)
 *      "floor" | shard     the greater ones of single databases (version/floors.h)
 *      "evict" | shard     the greatest eviction horizon; "hrzns" | shard has their list (replica/cache/horizons.h)
 *      "peers" | shard     what other members told of their stores (members/gossip/witness.h)
 *      "quiet" | shard     when the shard's last incident ended (shared/incidents.h)
 *      "doubt" | shard     present while the shard may lack data (ring/doubt.h)
 *      "cause" | shard     beside a doubt of all data: its enum refill_cause, one byte. Without it the cause is damage
 *      "data loss"         the latest loss of all replicas, and the latest that was acknowledged
 * (members/gossip/data_loss.h) "unsynced"          the run that wrote it (8 bytes), and the keys that were in doubt
 * when that run began, as a table of keyspaces (ring/unsynced_keys.h) "tree+" | shard     the shard's last note in the
 * summary log (store/summary_log.h) "tree" | partition  a Merkle tree that release 0.2.0 saved; a start deletes it
 *      "identity"          whose data this is: format, node, cluster
 *      "collections"       unused; releases 0.4.0 to 0.6.0 wrote it into a new store
 *      "migrating"         present while `gramme migrate` has not finished (server/storage/old_data.h)
 *      "membership"        the membership log, as the node's first shard knows it, and more
 * (members/membership/roster.h) "promise"           what the node promised as an acceptor (members/paxos/consensus.h)
 *      "exclusion"         the members that the last forced removal was about (admin/forced_removal.h)
 *      "users"             the table of users, once it was changed (members/tables/users.h)
 *      "users promise"     as "promise", of that table
 *      "setting table", "setting promise", "function table", "function promise"    likewise
 * (members/tables/cluster_table.h) "rolled back"       present once others have said so of this store
 * (members/gossip/witness.h) "runs"              the processes that ran on this store (version/lineage.h)
 *
 * A shard and a partition are 2 bytes, big-endian; the clock's bound, the fence and the number of a stop 8,
 * little-endian. A damaged record keeps the node from starting, unless its key begins with "tree". */
#ifndef GRAMME_STORE_METADATA_H
#define GRAMME_STORE_METADATA_H

#include "shared/storage.h"
#include "store/seal.h"

enum { METADATA_SHARD_KEY_BYTES = 7 };

/* The first shard's doubt. A start merges the doubts of all shards, so an engine adds its own losses to this one. */
#define METADATA_DOUBT_KEY VIEW("doubt\0\0")

/* Writes the key of a shard's record with one of the five-letter names above, and returns it. */
struct view metadata_shard_key(uint8_t to[METADATA_SHARD_KEY_BYTES], const char name[6], uint32_t shard_index);

static inline struct view metadata_membership_key(enum storage_membership which) {
    const struct view keys[STORAGE_MEMBERSHIP_COUNT] = {
        VIEW("membership"),      VIEW("promise"),        VIEW("data loss"),        VIEW("exclusion"),
        VIEW("rolled back"),     VIEW("users"),          VIEW("users promise"),    VIEW("setting table"),
        VIEW("setting promise"), VIEW("function table"), VIEW("function promise"),
    };
    return keys[which];
}

/* Appends the new value of METADATA_DOUBT_KEY. `stored` is its present value, and is empty if it has none. */
void metadata_widen_doubt(struct view stored, const struct doubt *loss, struct buffer *sealed);

struct leaf_batch;
struct leaf_port;
struct store_birth;

void metadata_put(struct leaf_batch *batch, struct view key, struct view record);

/* Reads the metadata of a copy of a store, such as a backup, and changes nothing. The doubts are those that the store
 * had when it was copied, and `keyspaces.count` is 0 if it recorded none. Returns false if the metadata is damaged or
 * absent. The caller releases the birth. */
bool store_read_metadata(struct leaf_port *port, struct store_birth *ret_birth);

#endif
