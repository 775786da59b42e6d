/* Keys that are held for a transaction (transactions.h). HOLD is an operation like SET NX: the first owner in reach
 * holds the key and reads it; then it answers, and the key stays held:
 *
 *      READING --answer: the key as it was read--> HELD --SETTLE, with changes--> STORING
 *                                                   |
 *                                                   +-- SETTLE without, asker out of reach, deadline: let go
 *
 * The answer has the stamp of what will be written: so a SET that comes through another owner meanwhile is later, and
 * wins, as if the transaction had been done before it. SETTLE brings the operations that changed the copy. They are
 * done again here, on what was given away, with the same outcome, and that is merged with what others wrote.
 *
 * Keys of one partition come in one SETTLE, a group (holds_groups.c). They are stamped and written here in one step,
 * and every other owner takes them in one (bundle.h). Then each is a request of its own, and the group is answered when
 * all are: a group that does not say "in doubt" is written as a whole, or not at all.
 *
 * What holds: nothing is written once the hold is over, this node has slept or is not the first owner any more (another
 * may have held the key since), a flush or a loss took something of what was read, or a flush would take some of what
 * is written and leave the rest. */
#ifndef GRAMME_CORE_REQUESTS_HOLDS_H
#define GRAMME_CORE_REQUESTS_HOLDS_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "requests/workspace.h"
#include "shared/origin.h"
#include "version/object_codec.h"

struct request;

/* What a locked key costs besides its bytes, roughly. */
enum { HOLD_OVERHEAD_BYTES = 2048 };

/* Of a request that is HELD, and then STORING as one of a group. */
struct held {
    struct instant since;
    struct hybrid_time oldest; /* of what was read and of the stamp: a flush that takes it ends the hold */
    struct stamp stamp;        /* of the first write */
    struct local_actor before; /* of this node's record, ... */
    struct local_actor local;  /* ... and with that write */
    bool was_first;            /* router_is_first() */
    uint64_t group;            /* 0: it is in none */
    size_t locked_bytes;       /* that it counts for while it is HELD */
};

struct holds {
    struct list behind_puts; /* struct request: to be read again when a SET under way is over */
    uint64_t given;
};

void holds_init(struct shard *shard);

/* ---- for the coordinator ---- */

/* The request is HELD no longer: it is written, or ends. */
void holds_unlock(struct shard *shard, struct request *request);
/* What kept the request from its stamp, or its group from being written, is over. */
void holds_resume(struct shard *shard, struct request *request);
/* The time of one that is HELD, or of its group, is over. */
void holds_on_deadline(struct shard *shard, struct request *request);
void holds_peer_lost(struct shard *shard, struct member_index member);
/* A write of the key that this shard coordinated is over. */
void holds_put_ended(struct shard *shard, struct view key);

/* ---- groups ---- */

struct groups {
    struct map map;
    struct pool pool;
    struct workspace workspace; /* for replaying a transaction's operations */
    uint64_t written;
};

void groups_init(struct shard *shard);
void groups_release(struct shard *shard);

/* OPERATION_SETTLE, at the holder. UNCHANGED: a hold was over, and nothing was written. */
void groups_settle(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* A key of the group is written, or is not. */
void groups_answered(struct shard *shard, uint64_t id, const struct result *result);
/* What kept it from being written is over. */
void groups_resume(struct shard *shard, uint64_t id);
void groups_on_deadline(struct shard *shard, uint64_t id);

/* It can't be settled any more. */
bool hold_is_over(const struct shard *shard, const struct request *request);

#endif
