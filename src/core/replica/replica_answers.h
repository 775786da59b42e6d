/* Answers the writes, reads and proofs that other nodes send to this replica. */
#ifndef GRAMME_CORE_REPLICA_REPLICA_ANSWERS_H
#define GRAMME_CORE_REPLICA_REPLICA_ANSWERS_H

#include "replica/collections/catch_ups.h"
#include "replica/replica.h"

void replica_on_put(struct shard *shard, const struct source *source, struct view body);
void replica_on_parked_put(struct shard *shard, const struct source *source, struct view body);
/* Takes several writes in one step, once the disk has read all their keys. */
void replica_on_group(struct shard *shard, const struct source *source, struct view body);
/* Takes one decoded write, which is borrowed until this returns. */
void replica_put(struct shard *shard, const struct source *source, const struct message_put *put);
/* Whether storing the merge needs more room than the copy takes now. */
bool replica_merge_grows(const struct copy *copy, const struct collection_merge *merge);
/* Follows a stored merge. A large collection's header, or a delta that was too much for one step, leaves the rest to a
 * catch-up. A complete merge may be what a catch-up was waiting for. */
void replica_catch_up_after(struct shard *shard, struct partition partition, struct view key, struct member_index from,
                            const struct collection_merge *merge, enum catch_up_urgency urgency);
void replica_on_read(struct shard *shard, const struct source *source, struct view body);
void replica_compare(struct shard *shard, const struct source *source, struct view body);

/* Lets the store fetch a record into the CPU's cache. A loop over keys calls this REPLICA_PREFETCHED_KEYS ahead. */
enum { REPLICA_PREFETCHED_KEYS = 4 };
void replica_prefetch(struct shard *shard, struct partition partition, struct view key);
/* Tells the store about the key of a message that will probably be handled soon. */
void replica_expect(struct shard *shard, const struct frame *frame);

/* Sends a whole frame once everything written so far is fsynced. */
void replica_answer_durably(struct shard *shard, const struct source *source, struct view answer);
/* Answers the node that waits for that write. If a request of this shard waits instead, it returns the write, and the
 * caller notifies the request and calls waiting_write_free(). */
struct waiting_write *replica_on_storage_written(struct shard *shard, uint64_t token, enum storage_status status);
/* Like replica_load(), but leaves large values on the disk if `incoming` replaces them. */
enum storage_status replica_load_for_merge(struct shard *shard, struct partition partition, struct view key,
                                           const struct object *incoming, struct copy *ret_copy);

#endif
