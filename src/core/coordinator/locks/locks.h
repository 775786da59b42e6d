/* Keys that are locked for a transaction, at their coordinator. OPERATION_LOCK takes the key's lock and reads the key,
 * like any conditional write. It is then answered with the object, but the request lives on and keeps the lock:
 *
 *     READING --> LOCKING --answered--> LOCKED --OPERATION_SETTLE with changes--> APPLYING (settle.h)
 *                                          |
 *                                          +--> unlocked: a SETTLE without changes, or the deadline
 *
 * If the deadline passes, the transaction's node becomes unreachable, or a decided SETTLE fails, the key's delta may
 * still arrive from a redo record (merge_write.h). The lock then lingers until the delta arrives, so that the next
 * transaction is likely to read it. It waits for at most 300 ms.
 *
 * The answer includes the version that the transaction's writes will have. A SET that another replica coordinates in
 * the meantime, because of a failure, is therefore later and wins, as if the transaction had run before it. */
#ifndef GRAMME_CORE_COORDINATOR_LOCKS_LOCKS_H
#define GRAMME_CORE_COORDINATOR_LOCKS_LOCKS_H

#include "coordinator/request.h"

/* Roughly the memory that a locked key needs besides its object. */
enum { LOCK_OVERHEAD_BYTES = 2048 };
/* The lease of a short transaction whose commit is slow. Its locks do not count as long. */
enum { SLOW_COMMIT_DEADLINES = 2 };

/* Answers an OPERATION_LOCK whose read has ended with this copy. The request keeps its answer in reply.object. */
void locks_grant(struct shard *shard, struct request *request, const struct copy *copy);
/* The request with that id if it has locked that key, or NULL. */
struct request *locks_find(const struct shard *shard, uint64_t id, struct view key);
/* The key's lock if it was granted with that timestamp, or NULL. */
struct request *locks_find_granted(const struct shard *shard, struct view key, struct hybrid_time locked_at);
/* Ends the key's lock if it was granted with that timestamp. */
void locks_release_granted(struct shard *shard, struct view key, struct hybrid_time locked_at);
/* Keeps the lock of a long transaction for `lease_ms` from now. */
void locks_extend(struct shard *shard, struct request *request, uint32_t lease_ms);
/* Keeps the locks with these varint ids for `lease_ms` from now. Returns false if one has ended or is broken. */
bool locks_renew(struct shard *shard, struct view ids, uint32_t lease_ms);
/* At the deadline of a request. Returns true if it stays, because it is a lock with a longer lease
 * (transactions/lock_leases.h), or one that now lingers. */
bool locks_outlast_deadline(struct shard *shard, struct request *request);
/* The lock ends soon, or when its delta arrives. The request may have failed to write the delta of a SETTLE. */
void locks_linger(struct shard *shard, struct request *request);
/* The lock ends without a write here, but its dots may be written from a redo record. */
void locks_give_up_dots(struct shard *shard, const struct request *request);
/* The request leaves the LOCKED state, to be written or to end. */
void locks_end(struct shard *shard, struct request *request);
/* Whether the transaction may no longer write the key. Its term has ended, or a flush or a lost record has
 * removed some of what was read. */
bool locks_is_broken(const struct shard *shard, const struct request *request);
/* A write of the key that this shard coordinated has ended. */
void locks_on_write_ended(struct shard *shard, struct view key);
void locks_peer_lost(struct shard *shard, struct member_index member);

#endif
