/* A transfer follows a recipe (types/recipe.h) that is too large for one step, while its transaction has all keys
 * locked. It works in rounds of bounded size. Each round extends the locks, reads the next slices of the sources from
 * their lock holders, and appends the next chunk of the result to a staged tree at each replica of the destination
 * (replica/collections/staging.h). The transaction then runs once more, and commits a small delta that names that tree.
 *
 *     transfer_new() --> RUNNING --> FINISHED --the commit finds a lock broken--+
 *                         | ^ |                                                 |
 *                         | | +----> LOST_LOCKS ---------------------------------+--> transfer_resume()
 *                         | +---------------------- no source has changed -------------------+
 *                         +--------> FAILED
 *
 * Invariants:
 * - No key changes before the commit, so a transfer that does not finish has written nothing.
 * - All slices of a source come from the version that is locked at the commit. A RENAME therefore deletes exactly the
 *   elements that it has copied.
 * - FINISHED with a staged tree means that W replicas have all of it, and that the destination's lock holder is one.
 *   For a commit through the logs, they are also a majority, and have it durably. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_TRANSFER_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_TRANSFER_H

#include "shared/origin.h"
#include "wire/operation.h"
#include "wire/transactions/group_message.h"

struct transfer;

struct transfer_lock {
    struct view key; /* borrowed for as long as the transfer lives */
    struct held_message held;
    struct object object;
};

enum transfer_state { TRANSFER_RUNNING, TRANSFER_FINISHED, TRANSFER_LOST_LOCKS, TRANSFER_FAILED };

/* Whether enough replicas of the key are reachable. A fallback node cannot take the place of one. */
bool transfer_is_possible(const struct shard *shard, struct view key);

/* `write` has the destination and the recipe, and all their keys are among the locks. Answers go to `of_transfers`,
 * with tokens from which transfer_id_of() gives back `id`. `is_logged`: the locks allow a commit through the logs. */
struct transfer *transfer_new(struct shard *shard, uint64_t id, const struct operation *write,
                              const struct transfer_lock *locks, uint32_t lock_count, struct wall_time now,
                              bool is_logged);
void transfer_free(struct transfer *transfer);
/* The same keys have been locked again. Returns false if the work so far is of no use, because a source has changed, a
 * flush has happened, another process has locked the destination, the commit will be of the other kind, or too few
 * replicas have the staged tree. */
bool transfer_resume(struct shard *shard, struct transfer *transfer, const struct transfer_lock *locks,
                     struct wall_time now, bool is_logged);

/* Each of these two returns true if the round has all its answers. Call transfer_end_round() then. */
bool transfer_begin_round(struct shard *shard, struct transfer *transfer);
bool transfer_take_answer(struct shard *shard, struct transfer *transfer, uint64_t token, const struct result *result);
uint64_t transfer_id_of(uint64_t token);
/* This may take long, so the next round must begin in a later step. */
enum transfer_state transfer_end_round(struct shard *shard, struct transfer *transfer);

/* When the next round should begin. */
struct instant transfer_next_round(const struct shard *shard, const struct transfer *transfer);
/* Its transaction may go on until then. Every round that makes progress moves this on. */
struct instant transfer_deadline(const struct transfer *transfer);
/* FAILED: the error. Nothing was written. */
struct result transfer_refusal(const struct transfer *transfer);
/* FINISHED: the write of the destination, or an OPERATION_NONE. */
struct operation transfer_write(const struct transfer *transfer, struct arena *arena);
/* FINISHED: a dot that the destination has only if the staged tree was installed. Its `n` is 0 if there is no tree. */
struct dot transfer_staged_dot(const struct transfer *transfer);
/* FINISHED: the reply of a recipe that is a command, in scratch memory. It is empty for other recipes. */
struct view transfer_reply(struct shard *shard, const struct transfer *transfer);

#endif
