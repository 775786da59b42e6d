/* Starts and ends requests. The diagram of their states is in request.h.
 *
 * Ending a request frees it, answers its origin, and starts the requests that waited for it, all within the call. The
 * caller must not touch the request afterwards. The same goes for every function that advances a request, such as
 * read_begin() or commit_draft(), since any of them may end it. */
#ifndef GRAMME_CORE_COORDINATOR_LIFECYCLE_H
#define GRAMME_CORE_COORDINATOR_LIFECYCLE_H

#include "coordinator/request.h"

struct key_lock;

/* Starts a request that need not queue for its key, unless load makes it THROTTLED or DEFERRED. */
void request_enter(struct shard *shard, struct request *request);
/* `lock` is the result of key_lock_blocking(). */
void request_queue_or_enter(struct shard *shard, struct request *request, struct key_lock *lock);
/* For a request that has waited for something else than its key. A lock that would risk a deadlock is refused. */
void request_queue_again(struct shard *shard, struct request *request);
/* Starts as many DEFERRED requests as this step has memory for. */
void request_start_deferred(struct shard *shard);
/* Releases the key's lock early, if the request holds it. Queued requests may begin before this returns. */
void request_unlock(struct shard *shard, struct request *request);
/* A transaction has locked the key. Starts the queued reads, which need not wait for it. */
void request_start_passing_reads(struct shard *shard, struct view key);
/* A read in the queue of its key has waited for commit_wait_ms(). */
void request_end_commit_wait(struct shard *shard, struct request *request);
/* Answers an OPERATION_INSPECT with this node's copy of the key, after waiting for the disk if necessary. */
void request_inspect(struct shard *shard, struct request *request);
/* Whether the client's own node coordinates. No other node has then been promised a time by which the request ends. */
bool request_is_local(const struct request *request);

/* Ends the request and its followers. If it succeeded, each follower gets its own reply. */
void request_finish(struct shard *shard, struct request *request, const struct result *result);
void request_finish_with(struct shard *shard, struct request *request, enum outcome outcome, const char *error);
/* Ends the request with the reply that it kept when it was applied. */
void request_succeed(struct shard *shard, struct request *request);
/* Ends a request that cannot reach its quorum: with INDOUBT if its write was sent, else NOQUORUM or NOREPLICAS. */
void request_fail(struct shard *shard, struct request *request);
/* Like request_fail(), for a request that depends on writes which this region may have lost (replica/sync/informed.h).
 */
void request_fail_withheld(struct shard *shard, struct request *request);
/* Ends the request with the error, or with INDOUBT if its write was already sent. */
void request_refuse(struct shard *shard, struct request *request, struct view error);
void request_refuse_because(struct shard *shard, struct request *request, enum reason reason, struct view error);
/* Ends a request at a leader that has written nothing, so that another leader can serve it. */
void request_redirect(struct shard *shard, struct request *request);
/* Answers the request and its followers with INDOUBT. The request lives on without an origin. */
void request_disown(struct shard *shard, struct request *request);
/* Ends a request that has written nothing, without an answer. Another module has answered it or will do so. */
void request_leave(struct shard *shard, struct request *request);
void request_finish_followers(struct shard *shard, struct request *leader, const struct result *result);
/* Ends a write that has to wait for memory (large_writes.h). */
void request_finish_postponed(struct shard *shard, struct request *request, size_t bytes);
/* The request's entry is merged here, and only its reply has to wait (extra_copies.h). Later writes of the key go on.
 */
void request_await_copies(struct shard *shard, struct request *request);

#endif
