/* The commit phase. A leader appends a draft to its log (agreement.h). A sloppy write, or a delta that needs more
 * copies, is stored at this node and sent to the other replicas, and waits until W nodes have made it durable.
 *
 * For each replica that is unreachable or refuses, the next reachable node of the preference list stores a hint
 * (Dynamo, section 4.6). Replicas that the request need not wait for get the write a moment later, together with other
 * messages (links/lane.h).
 *
 * The replicas get the whole object, with two exceptions for large ones:
 * - A change to a collection is sent as a delta, with the digest of the object that it applies to. A replica that has a
 *   different object asks for the whole.
 * - A new sibling is sent without the other siblings. Any replica can merge that.
 *
 * A collection part (orset/part.h) is always sent as the pieces that changed, which any node can merge too. */
#ifndef GRAMME_CORE_COORDINATOR_QUORUMS_COMMIT_H
#define GRAMME_CORE_COORDINATOR_QUORUMS_COMMIT_H

#include "coordinator/request.h"

#define UNREADABLE_COPY_ERROR "IOERR this node cannot read its copy of the key; nothing was written"

/* The separate writes of a batch, for the simulator's checkers. It stays empty unless the shard traces keys. */
struct write_log {
    struct logged_write *writes;
    uint32_t count;
};

void write_log_init(struct shard *shard, struct write_log *log, uint32_t capacity);
/* `object` is the draft after the effect, which was written with that dot. */
void write_log_add(struct shard *shard, struct write_log *log, struct dot dot, const struct object *object,
                   const struct effect *effect);

bool commit_has_room_to_grow(const struct shard *shard, const struct request *request);
/* Why this node has no room for the key to grow. */
struct result commit_growth_refusal(const struct shard *shard, const struct request *request);
/* Whether a write needs more room. */
bool commit_grows(struct shard *shard, const struct object *before, const struct object *after);
/* Whether there is room for the object in place of the copy. A write that frees space always fits. */
bool commit_fits(struct shard *shard, const struct request *request, const struct copy *copy,
                 const struct object *object);

/* Commits a draft that was made from the copy in this step, with the request's version. `effect` is the one that the
 * version was assigned to, or NULL for a series. The request must have passed participants_suffice_to_write(). */
void commit_draft(struct shard *shard, struct request *request, struct copy *copy, struct draft *draft,
                  const struct effect *effect, const struct write_log *log);
/* Likewise for a delta that has its version already. `merged` is the copy with that delta. Returns false if the
 * request has failed. Otherwise the caller goes on with commit_advance(). */
bool commit_merged(struct shard *shard, struct request *request, struct copy *copy, const struct object *merged,
                   const struct object *delta);
/* Ends the round if its outcome is known. */
void commit_advance(struct shard *shard, struct request *request);
/* Sends the write to fallbacks for the participants that have failed or are late. */
void commit_replace_missing(struct shard *shard, struct request *request);

void commit_on_answer(struct shard *shard, struct peer *peer, const struct message_put_answer *answer);
/* This node's own write is durable, or has failed. */
void commit_on_stored(struct shard *shard, struct request *request, bool is_durable);

/* Sends the delta of the request's committed entry to a fallback node for each unreachable replica, and does not wait.
 */
void commit_send_hints(struct shard *shard, struct request *request, struct view delta);

#endif
