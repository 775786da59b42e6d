/* When a request ends, and when it is tried again.
 *
 * A request consists of *tries*, and has two times. Both belong to its *origin*, the node of its client.
 *
 *     first try                                                                          end
 *     |--- deadline ---|  pause  |--- deadline ---|--- renewed ---|    . . .    |--------|
 *
 * The **deadline** is how long a try may stand still: `deadline-ms`, plus the time that its bytes and its round trips
 * to other regions take. A coordinator assigns no version after the deadline that it was sent, whatever happens later.
 * So a write cannot take effect after its client has had an answer.
 *
 * The **end** is DEADLINES_MAX deadlines after the first try began. No try begins or is renewed after it, and a
 * request that stands still is answered by then. A table's write, or a transaction on several keys, has a first try of
 * four deadlines, and so ends three deadlines later.
 *
 * Only the origin moves these times, when it hears of progress:
 *
 * - *Waiting* for something that advances renews the deadline, up to the end. Examples are a key's queue, a slow disk
 *   (links/progress.h), a saturated shard, a receipt from another region, and a node that has just started.
 * - *Work* on the request, such as a long script, renews the deadline and moves the end by as much. So does waiting for
 *   a long write of its key.
 * - *Distance* that does not fit before the end moves it too, within DISTANCE_MS_MIN.
 *
 * A coordinator has two ways to ask for that. It reports progress, if the request needs no version any more. Otherwise
 * it returns the request with a reason (coordinator/deadlines/key_queues.h).
 *
 * A try that has done nothing is tried again if the table in deadline.c says so for its reason, and the end leaves
 * room. A write whose result is missing is sent again with its id (routing/resending.h).
 *
 * A client can wait longer than that, because these waits have limits of their own and do not count towards the end:
 *
 * - Before the first try, for a turn in the run queue: five seconds, or one deadline if that is longer. A pipeline
 *   waits without a limit (base/load/run_queue.h).
 * - For memory, before the first try or after a result has proved too large: 30 deadlines for each such wait
 *   (front/scheduling/reservations.h), or five for a table's task (tables/task.h). The request then starts again.
 * - For the answer of another shard of the same node: deadline_mail_ms(), which is 24 deadlines. */
#ifndef GRAMME_CORE_SHARED_DEADLINE_H
#define GRAMME_CORE_SHARED_DEADLINE_H

#include "base/identity.h"
#include "wire/result.h"

struct shard;

enum {
    DEADLINES_MAX = 8,
    /* A try at a saturated shard fails after so many deadlines, which leaves time for another. */
    SATURATED_DEADLINES = 3,
    /* Round trips to other regions may move the end to this long after the first deadline, so that a short deadline
     * does not make a distant region unusable. It covers the two round trips of a forwarded write to all regions. */
    DISTANCE_MS_MIN = 2000,
    /* A disk, and a link between nodes, take at least so many bytes in a millisecond. */
    PROGRESS_PACE_BYTES = 4 * 1024,
};

enum progress_kind { PROGRESS_WAITING, PROGRESS_WORK };

/* How long that many bytes may take. A large record shows no progress until all of it has arrived. */
static inline uint64_t progress_pace_ms(size_t bytes) {
    return bytes / PROGRESS_PACE_BYTES;
}

/* ---- times. `began` is when the present try began. ---- */

struct instant deadline_end(const struct shard *shard, const struct operation *operation, struct instant began);
/* Writes the end into the operation, which can then be passed on with a part of its deadline. */
void deadline_keep_end(const struct shard *shard, struct operation *operation, struct instant began);
/* Moves the end by the time that was spent on work. */
void deadline_add_work(const struct shard *shard, struct operation *operation, struct instant began, uint64_t work_ms);
/* For a try whose round trips to other regions take it until `wanted`. Returns how long it may really go on. */
struct instant deadline_add_distance(const struct shard *shard, struct operation *operation, struct instant began,
                                     struct instant wanted);
/* Whether a try that begins after `pause_ms` has time for a deadline and its answer. */
bool deadline_has_room(const struct shard *shard, const struct operation *operation, struct instant began,
                       uint32_t pause_ms, uint32_t distance_ms);
/* If it has, this gives the operation a whole deadline, or as much as the end allows, and returns true. */
bool deadline_renew(const struct shard *shard, struct operation *operation, struct instant began, uint32_t pause_ms,
                    uint32_t distance_ms);
/* The part of those round trips between regions that a deadline allows for. */
uint32_t deadline_distance_ms(const struct shard *shard, uint64_t round_trips_ms);
/* What a write gets after a long task, for the other replicas to merge it in tasks of their own. */
static inline uint64_t deadline_merge_ms(uint64_t task_ms) {
    return DEADLINES_MAX * task_ms;
}
/* The end of an ordinary request whose times are never moved, after its first try began. */
uint64_t deadline_usual_end_ms(const struct shard *shard);
/* The age at which an operation from another shard of this process is refused. It may have queued behind megabytes. */
uint64_t deadline_mail_age_ms(const struct operation *operation);
/* Another shard of this process always answers. It may take a whole request's time to read the operation, another to
 * find room for it, and a third to run it. This is how long its sender waits after the deadline. */
uint64_t deadline_mail_ms(const struct operation *operation);

/* ---- retries ---- */

enum retry {
    RETRY_NEVER,
    /* At once and within the same deadline, at the next replica or with a new id (routing/router.h). */
    RETRY_REDIRECTED,
    /* At once and with a new deadline, at the node that has forwarded the transaction (transactions/lock_leases.h). */
    RETRY_AT_SENDER,
    /* At once, and in its old place in the key's queue. */
    RETRY_IN_QUEUE,
    RETRY_BEHIND_WORK,
    /* The remaining ones come after RETRY_PAUSE_MS, at most RETRIES_MAX times, and only if the key has a healthy quorum
     * (coordinator/deadlines/retries.h). By then, a node that has gone bad has handed its partitions over. */
    RETRY_WITHOUT_NODE,
    RETRY_AFTER_LOAD,
    /* Only if the origin sees a saturated shard, or a sign that another node is going bad. */
    RETRY_IF_DISTURBED,
};

enum { RETRY_PAUSE_MS = 200, RETRIES_MAX = 5 };

enum retry retry_of(const struct result *result);

#endif
