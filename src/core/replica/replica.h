/* The replica: this shard's own copies; of a partition that this node does not own, its hints. It answers other
 * coordinators' puts and reads, and gives the coordinators of this shard the object of a key. What storage cannot
 * answer at once is parked and run again when the answer is there; per key, in the order of arrival, so that nothing
 * that changes a key comes between its read and its write. */
#ifndef GRAMME_CORE_REPLICA_REPLICA_H
#define GRAMME_CORE_REPLICA_REPLICA_H

#include "base/blobs.h"
#include "base/figure.h"
#include "base/pool.h"
#include "links/lane.h"
#include "replica/heads.h"
#include "replica/hints/hint_record.h"
#include "replica/parking.h"
#include "version/object_codec.h"

struct fold;

/* What a partition is to this shard. */
enum replica_role {
    ROLE_FALLBACK, /* it may keep hints of it */
    ROLE_HOLDER,   /* this node is an owner, in the placement that reads ask or in the other */
    ROLE_FORMER,   /* it was one, and holds what it held until the owners have it (repair/farewell.h) */
    ROLE_NONE,     /* another shard's */
};

enum { TREE_WRITE_COUNTERS = 4096 };

struct replica {
    enum replica_role *roles; /* by partition */
    uint32_t held;            /* partitions of which it is a holder */
    uint32_t former;
    bool former_is_closed; /* everybody has drained the end of the move: these take and tell nothing any more */
    bool *is_filling;      /* by partition: an owner to come, that holds less than reads need */
    struct pool write_pool;
    bool *is_lost;    /* by partition: lacks some of what it held, until it has met all other owners again */
    uint32_t *losses; /* by partition: how often it lost something in this run: what was read before is not known now */
    uint64_t *refreshed;      /* by partition: the round of exchange in which its disk was last written from memory */
    uint32_t *new_cache_keys; /* by partition: how often a key of a cache was stored that this replica lacked */
    bool *lists_only_early_keys; /* by partition: a second sync is running (missed_evictions.h) */
    uint64_t puts, reads, refusals, damaged, ingested;
    uint32_t tree_writes[TREE_WRITE_COUNTERS]; /* by hash of key */
};

void replica_init(struct shard *shard);
void replica_release(struct shard *shard);

/* A key's copy as it is now. Object and record are borrowed until the key is written or the step ends. */
struct copy {
    struct record record;
    struct object object;
    struct hint_owners hint_for; /* a hint: who is still to have it */
    struct view stored;  /* the encoded object as it lies there: more than `object` has, where a flush is under way */
    bool is_flushed;     /* it is more */
    struct key_life was; /* of what is stored */
    bool is_head;        /* the values' bytes are left out, of the object and of `stored`: */
    struct head_facts facts; /* known of such a one alone */
    uint64_t writer;         /* for NOLOOP: the tracking client whose write alone replaces it, or 0 */
};

/* Storage is to have something else under that key: what was kept of it, decoded, is no use. */
void replica_forget_parsed(struct shard *shard, struct view key);

/* What stands for an object when copies are compared: of a large one its outline (version/object.h), with the values'
 * hashes in place of their bytes, so that comparing megabytes costs what comparing bytes does. Its data is the object's
 * own if that is not large. */
struct view replica_compared(struct shard *shard, struct view object_bytes);
struct digest replica_digest(struct shard *shard, struct view object_bytes);

/* FOUND, ABSENT (an empty copy), PENDING or ERROR (unreadable for now, or undecodable). A damaged copy is discarded and
 * then ABSENT. */
enum storage_status replica_load(struct shard *shard, struct partition partition, struct view key,
                                 struct copy *ret_copy);

/* Like replica_load(), for a caller that will not change the copy. It loads a frozen key too. */
enum storage_status replica_load_to_read(struct shard *shard, struct partition partition, struct view key,
                                         struct copy *ret_copy);

/* The copy of a key of which that is at hand, without its values' bytes: for who will replace or leave them. False:
 * replica_load() is needed. */
bool replica_load_head(struct shard *shard, struct partition partition, struct view key, struct copy *ret_copy);

/* The encoded object alone, as it lies there, and decoded only if a flush may have taken some of it; empty unless
 * FOUND. A damaged copy is discarded, and DAMAGED. */
enum storage_status replica_load_bytes(struct shard *shard, struct partition partition, struct view key,
                                       struct view *ret_object);

/* Like replica_load_bytes(), but it has no effects and ignores flushes. Returns false unless the record is in memory
 * and intact, or is known to be absent. */
bool replica_peek(struct shard *shard, struct partition partition, struct view key, struct view *ret_object);

/* The ring changed from that version: roles follow. `was_filled`: by partition, that this owner to come had all that
 * reads need in the phase that ends. */
void replica_adopt(struct shard *shard, uint64_t before, const bool *was_filled);
enum replica_role replica_role(const struct shard *shard, struct partition partition);
bool replica_is_filling(const struct shard *shard, struct partition partition);
uint32_t replica_former_count(const struct shard *shard);
/* All that a former owner held is with the owners, and deleted here. */
void replica_leave(struct shard *shard, struct partition partition);

/* Objects of the partitions that this node holds or held; hints of all others. */
enum storage_family replica_family(const struct shard *shard, struct partition partition);

/* Writes an object over the copy just loaded, with the local actor and the owners of a hint that `copy` has. With a
 * request that is not 0, coordinator_on_stored() follows once it is as durable as the keyspace asks, unless FOUND says
 * that it is so already. */
enum storage_status replica_write(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, const struct object *object, uint64_t request);

/* The encoded object that the last of these writes has written, as long as nothing else is written. */
struct view replica_written(const struct shard *shard, struct partition partition);

/* Stores the copy after it was merged with what another node answered to a read. Returns FOUND or ERROR. A fallback
 * keeps it for the owner `hint_for`. */
enum storage_status replica_store_merged(struct shard *shard, struct partition partition, struct view key,
                                         struct copy *copy, const struct object *merged, struct node_id hint_for);

/* An absence or a copy here may be taken for all that was acknowledged. It may not in a new or wiped store, nor after a
 * record was lost, nor, in a keyspace that is not `sync`, after an unclean stop, until this replica has got all that
 * every other one had at some time since (informed.h). (Amnesia: Riak's kv679 began with an absence believed.) Without
 * a keyspace, the question is about writes that were fsynced. */
bool replica_is_informed(const struct shard *shard, const struct keyspace *keyspace, struct partition partition);

/* Partitions that this shard owns and may lack data of, in one keyspace or another. */
uint32_t replica_uninformed_count(const struct shard *shard);

/* Some of what this owner held of the partition is gone: from now on it is uninformed, durably, until it was filled. */
void replica_lost(struct shard *shard, struct partition partition);

/* Writes what memory has of a partition, because the disk has something else. */
void replica_write_again(struct shard *shard, struct partition partition);

/* Gives up a record of that family whose bytes are not what was written: kept, it could be neither served nor merged
 * with, and what the others have could not come back. An owner knows from now on that it lacks something, a fallback
 * counts. False: the store takes no writes, and the record stays. */
bool replica_discard(struct shard *shard, enum storage_family family, struct partition partition, struct view key);

/* Lets the copy just loaded go, or an entry of its vector: see reaper.h. False: the store has failed. */
bool replica_reap(struct shard *shard, struct partition partition, struct view key, const struct copy *copy);
bool replica_prune(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                   struct dot entry);

/* Folds the counters of the copy just loaded (version/fold.h). Returns false if the store has failed. */
bool replica_fold(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                  const struct fold *fold);

/* Of a record as it lies in the store, and is in no tree's way: drops it when nothing of it is above the floor of a
 * flush, writes it without what is below. False: the store takes no writes just now. */
bool replica_drop_flushed(struct shard *shard, enum storage_family family, struct partition partition, struct view key,
                          struct view record);

/* The encoded object of a scanned record. False if the record is damaged or flushed. */
bool replica_scanned_object(const struct shard *shard, const struct storage_scanned *scanned, struct view *ret_object);
/* A PUT of what this node's store has, with the label that it bears, for whoever goes by that ring. Whoever sends it
 * says what it is for. */
struct message_put replica_put_message(const struct shard *shard, const struct ring *ring, struct partition partition,
                                       struct view key, struct view object);

/* Does all that the write of a new key does, except for writing it. */
void replica_note_ingested(struct shard *shard, struct partition partition, struct view key, struct view record);

/* For people and for monitoring. */
void replica_figures(const struct shard *shard, const struct figure_list *list);

/* ---- for who takes the answers of storage (core/steps.c) ---- */

/* A write on its way to the disk, and what is owed when it is there: an answer to a coordinator elsewhere, or a word to
 * one of ours. Its address is the token of the write. */
struct waiting_write {
    bool is_own;
    bool is_staged; /* `request` is the id of a staged tree (staging.h) */
    bool is_proof;  /* `kept` is the whole answer, owed when it is durable */
    struct source source;
    uint64_t request;
    size_t bytes; /* of the record */
    struct blob kept;
    uint32_t *tree_writes; /* the counter that includes this write, or NULL */
};

void waiting_write_free(struct shard *shard, struct waiting_write *waiting);

/* ---- eviction (horizons.h) ---- */

/* The horizon that applies if this replica lacks the key. */
struct hybrid_time replica_horizon(const struct shard *shard, struct partition partition, struct view key);
/* The lifetime that the object gets if this replica stores it over the copy. */
struct lifetime replica_lifetime_of(const struct shard *shard, struct partition partition, struct view key,
                                    const struct copy *copy, const struct object *object);

/* Removes the copy just loaded, and raises the key's horizon to cover it and to at least `horizon`. It answers like
 * replica_store(). */
enum storage_status replica_evict(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, struct hybrid_time horizon, enum durability durability,
                                  struct waiting_write *waiting);
/* Also notifies the other replicas, and does not wait for the disk. False if the store takes no writes. */
bool replica_evict_everywhere(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                              struct hybrid_time horizon);

/* ---- between the replica's own files ---- */

struct waiting_write *waiting_write_new(struct shard *shard, uint64_t request);
/* A record of that family as it lies in storage; false when it is none. */
bool replica_copy_open(enum storage_family family, struct view bytes, struct copy *copy);
/* Writes the object over the copy; `waiting` (or NULL) is the token. If the object's lifetime is over, this evicts the
 * key instead (horizons.h). */
enum storage_status replica_store(struct shard *shard, struct partition partition, struct view key,
                                  const struct copy *copy, const struct object *object, enum durability durability,
                                  struct waiting_write *waiting);
enum durability replica_durability(const struct shard *shard, struct view key);
/* Counts the writes to the key's tree that are not durable, including failed ones. Several keys can share a counter. */
uint32_t *replica_unsynced_tree_writes(const struct shard *shard, struct view key);
/* `is_repair`: it was merged with what another owner answered to a read, or sent by exchange. */
void replica_trace_stored(struct shard *shard, struct view key, const struct object *object, bool is_repair);
/* The object after merging; false when the copy has everything already. The caller asks whether it context_fits(). */
bool replica_merged(struct shard *shard, struct view key, const struct copy *copy, const struct object *incoming,
                    struct object *ret_merged);

#endif
