/* Partition handoff: how a former replica gives up a partition. It begins once every member has drained the end of the
 * move, so that nothing is written here any more. Each partition goes through these states:
 *
 *      UNPROVEN --> SYNCING: a sync (sync_source.h) to each replica that reads ask --all succeed--> PROVEN
 *         ^             | one fails
 *         +-------- FAILING, until the others have ended
 *
 * All syncs begin at once, because the replicas go on taking writes: the later a tree is compared, the more of its
 * segments differ and must be read. The shard then deletes one PROVEN partition at a time.
 *
 * After any failure a partition starts again, with less to send. Release 0.3.0 has no such syncs, so if a replica runs
 * it, the shard proves one partition at a time, in the states ASKING and BRINGING:
 *
 *      former replica                                      each replica
 *      FAREWELL: the tree's root                     --->
 *                                                    <---  ANSWER: the same, fsynced; or all segments, fsynced
 *      all objects of the segments that differ       --->
 *                                                    <---  stored, fsynced
 *
 * Invariant: a copy is deleted only when all replicas that reads ask, except those declared dead, have fsynced the same
 * data or newer. */
#ifndef GRAMME_CORE_REPAIR_FAREWELL_H
#define GRAMME_CORE_REPAIR_FAREWELL_H

#include "base/figure.h"
#include "repair/sync_source.h"
#include "ring/ring.h"
#include "shared/alarm.h"
#include "shared/hash_tree.h"
#include "shared/storage.h"
#include "wire/farewell_message.h"
#include "wire/message.h"

struct shard;
struct source;

enum {
    FAREWELL_PATIENCE_MS = 3000, /* for all answers of one step; then it begins anew */
    FAREWELL_PAUSE_MS = 300,     /* before it does */
    FAREWELL_SCAN_BYTES = 1024 * 1024,
    FAREWELL_ASKS_A_BEAT = 64,
    FAREWELL_OBJECTS_MOST = 512, /* brought at once; more than fit, which may lie in memory, begin anew */
};

enum farewell_state { FAREWELL_IDLE, FAREWELL_ASKING, FAREWELL_BRINGING, FAREWELL_DELETING };

enum handoff_state { HANDOFF_UNPROVEN, HANDOFF_SYNCING, HANDOFF_FAILING, HANDOFF_PROVEN };

struct handoff {
    enum handoff_state state; /* FAILING: one sync has failed, and others are still running */
    uint32_t syncs;           /* that are running */
    uint64_t premises;        /* a hash of this copy and of the replicas' incarnations, when the syncs began */
    struct instant retry_at;
};

/* An object on its way to an owner. */
struct farewell_object {
    uint64_t id;
    struct member_index owner;
    bool is_stored;
};

struct farewell {
    struct handoff *handoffs; /* by partition */
    enum farewell_state state;
    struct partition partition;
    uint64_t attempt;
    struct digest root;   /* as it was told */
    struct instant until; /* of the step, or of the pause */
    struct instant step_began;
    struct alarm rest;  /* between two steps */
    uint32_t asks_left; /* in this heartbeat */
    uint32_t missing;   /* answers */
    bool has_failed;    /* one was a refusal */
    bool is_scanning;
    uint64_t next_hash;
    uint64_t runs[LIMIT_REPLICAS];     /* of the owners' processes that answered: what they said is theirs alone */
    uint8_t answered;                  /* bit i: the i-th owner has an entry in `runs` */
    uint8_t lacks[HASH_TREE_SEGMENTS]; /* by segment: bit i: the i-th owner has something else */
    struct farewell_object *under_way; /* of one scan; ids ascend */
    uint32_t under_way_count;
    uint64_t brought, bytes; /* objects, and all that was sent: for those who look */
    struct sync_counts synced;
};

void farewell_init(struct shard *shard);
void farewell_adopt(struct shard *shard);
void farewell_beat(struct shard *shard);
void farewell_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
/* An owner's answer to an object that was brought. */
void farewell_on_answer(struct shard *shard, struct member_index from, uint64_t id, enum answer_status status);

/* For people and for monitoring. */
void farewell_figures(const struct shard *shard, const struct figure_list *list);

#endif
