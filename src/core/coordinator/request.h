/* A request is one operation on one key at its coordinator. It has a deadline, and ends with exactly one answer.
 *
 * Every write is read (read.h), applied (batch.h) and then committed in one of two ways.
 *
 *     QUEUED --> THROTTLED or DEFERRED (only under load)
 *        |             |
 *        +------<------+
 *        |
 *        +--> READING --+--> a read is answered       a long one is COMPUTING first (long_reads.h)
 *        |              +--> LOCKING --> LOCKED       for a transaction (locks.h)
 *        |              v
 *        +---------> APPLYING                         a sloppy GRAMME.PUT skips READING
 *                       |
 *                       +--> nothing to write: answered, at a leader after CONFIRMING
 *                       +--> AGREEING --a majority has the log's entry--> answered (agreement.h)
 *                       +--> COMMITTING --W nodes have the sloppy write--> answered (commit.h)
 *
 * Within a state, a request may also wait for something local, such as the disk. `wait` says for what.
 *
 * Invariants:
 * - Until a write is sent, a failure means that nothing was written. After that, the only failure is INDOUBT.
 * - A sloppy write is sent only if W nodes are reachable, and PW of them are replicas.
 * - It is DONE when W distinct nodes have made it durable.
 * - Requests that read a key before they write it run in their order of arrival (key_lock.h).
 * - A request keeps the ring that it began with. */
#ifndef GRAMME_CORE_COORDINATOR_REQUEST_H
#define GRAMME_CORE_COORDINATOR_REQUEST_H

#include "apply/apply.h"
#include "consensus/leader.h"
#include "coordinator/coordinator_state.h"
#include "coordinator/quorums/quorum.h"
#include "coordinator/regions/write_scope.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

/* A value of this size or more is large. */
enum { LARGE_VALUE_BYTES = 1024 * 1024 };

enum request_state {
    REQUEST_QUEUED,    /* behind the holder of its key's lock */
    REQUEST_THROTTLED, /* its value is large, and too many large values are being written */
    REQUEST_DEFERRED,  /* this step has used up its memory (shared/load.h) */
    REQUEST_READING,
    REQUEST_COMPUTING, /* the reply to a long read (long_reads.h) */
    REQUEST_LOCKING,   /* it has read, but cannot grant the lock yet */
    REQUEST_LOCKED,
    REQUEST_APPLYING,
    REQUEST_COMMITTING,
    REQUEST_AGREEING,
    REQUEST_CONFIRMING,
};

enum request_wait {
    WAIT_NONE,
    WAIT_DISK,           /* for the key's copy */
    WAIT_DISK_FOR_HINTS, /* for the key's copy, to send it to a fallback */
    WAIT_TIMESTAMP,      /* until a version can be assigned (versioning.h) */
};

enum write_mode {
    WRITE_ALONE,
    WRITE_SHARED, /* requests that are queued for the key are written with it */
    WRITE_UNREAD, /* its read failed, and it is a write that is correct without one */
};

/* A write of very many elements is applied by a long task (long_writes.h). */
enum write_length {
    WRITE_SHORT,
    WRITE_LONG_IN_TASK,
    WRITE_LONG, /* it has no task at the moment */
};

/* A PARTIAL copy has a collection part that lacks writes. Like an absence, it counts only at a replica that is in sync.
 */
enum own_copy { OWN_COPY_LOADING, OWN_COPY_ABSENT, OWN_COPY_PARTIAL, OWN_COPY_PRESENT };

struct request_read {
    uint8_t attempt;     /* counts restarts, modulo READ_ATTEMPTS_TOLD_APART */
    uint64_t first_late; /* requests with this id or a greater one arrived after the read began */
    enum own_copy own;
    struct instant began;
    struct digest own_digest;
    struct blob own_object; /* a GET keeps a small copy, which is cheaper than loading it again */
    bool has_merged;        /* another node's object was merged into this node's copy */
    uint8_t primary_copies; /* that the quorum had when the read ended */
    bool is_overdue;        /* the hedging timer has fired */
    uint8_t failed_tasks;   /* long_reads.h */
    struct long_task *task; /* COMPUTING */
    uint64_t sole_holder;   /* with regions: this node's sole_holder_bit(), if fewer than W nodes had what it read */
};

/* The version that was assigned to a write, and the key's local actor before and after it. */
struct request_version {
    struct stamp stamp;
    struct local_actor before;
    struct local_actor after;
};

static inline bool local_actor_equal(const struct local_actor *a, const struct local_actor *b) {
    return a->run == b->run && a->actor == b->actor && a->n == b->n;
}

struct request_write {
    enum write_mode mode;
    enum write_length length;
    struct instant task_began;
    uint32_t task_ms; /* how long its tasks have taken; `begun` has moved on by as much */
    bool is_sent;     /* to the replicas, or in an entry of the log */
    struct request_version version;
    struct dot dot;            /* zero if the write made none */
    uint32_t arrivals;         /* how many blocked clients to wake */
    struct list followers;     /* the other requests of its batch */
    struct blob computed;      /* the new value, if the operation did not bring it */
    struct blob whole;         /* what any node can merge, if the replicas got less or the key has a collection part */
    uint64_t base_fingerprint; /* of the collection part that it was applied to */
    struct write_receipts receipts;
    struct wall_time renewal_deadline; /* shared/renewals.h */
    bool has_no_op;                    /* no_ops.h */
};

struct request_lock {
    struct instant since;
    struct hybrid_time oldest; /* of the values that were read and the version; a flush that reaches it ends the lock */
    size_t bytes;              /* counted against the budget while it is LOCKED */
    bool may_be_in_record;     /* a redo record may have a delta with the version that it was granted with */
    bool is_merged;            /* this node's copy has the transaction's delta */
    uint64_t visit;            /* the last commit step that has named it */
    bool awaits_unlocked_write; /* LOCKING */
    bool was_renewed;           /* for a long transaction (locks.h) */
};

/* What a request knows about the evictions of its key (lifetimes.h). */
struct request_lifetime {
    struct hybrid_time horizon; /* the greatest that another replica has reported */
    bool is_unpinned;           /* the object that was written */
};

/* What the request will answer if its write succeeds. */
struct request_reply {
    enum outcome outcome; /* DONE or UNCHANGED */
    enum reason reason;
    struct blob object;
    struct blob context;
};

/* See request_events.h. */
struct request_events {
    struct blob records;
    bool follow_expiry; /* the write replaces a key that had expired */
};

/* How far a request at a leader is. */
enum agreement_phase {
    AGREEMENT_NONE,     /* its answer needs no confirmation, because it has not looked at the key */
    AGREEMENT_STARTED,  /* its answer must be confirmed */
    AGREEMENT_PROPOSED, /* its answer depends on its entry */
    AGREEMENT_CONFIRMING,
};

struct request_agreement {
    enum agreement_phase phase;
    struct open_attempt *attempt; /* of a client of this node; or NULL */
    struct wall_time judged_at;   /* PROPOSED: when it was applied */
    uint64_t index;               /* PROPOSED: of the change that has added its entry */
    size_t bytes;                 /* of that change */
    struct blob result;           /* CONFIRMING: encoded */
    bool has_receipt;             /* CONFIRMING: `result` is the body of an earlier copy's receipt instead */
    bool awaits_copies;           /* its entry is merged here, and W nodes must have it (extra_copies.h) */
    bool needs_no_lock;           /* it only waits for W nodes */
    bool is_part;                 /* see agreement_hold_for_transaction() */
};

struct request {
    struct map_node node;    /* in coordinator.requests */
    struct list_node active; /* in coordinator.active or coordinator.locked */
    struct list_node by_age;
    struct list_node in_partition;
    struct waiter waiter; /* for an event, in a queue, or among the followers of a batch */
    struct alarm deadline;
    struct alarm hedge;
    uint64_t id;
    enum request_state state;
    enum request_wait wait;

    struct origin origin;
    struct operation operation; /* its views point into `bytes` */
    struct blob bytes;
    struct partition partition;
    struct ring *ring; /* retained */
    const struct keyspace *keyspace;
    struct instant begun; /* reset when a THROTTLED or DEFERRED request starts */
    uint32_t queued_us;
    uint32_t work_us;             /* for its result */
    struct instant version_until; /* no version is assigned from then on */
    uint64_t epoch;               /* the garbage-collection epoch when it began */
    uint32_t losses;              /* the replica's count of losses when the request or its read began */
    bool holds_key;
    bool was_queued;
    bool has_yielded;   /* to woken clients, and lost its place in the queue (queues/woken_clients.h) */
    size_t large_bytes; /* its share of coordinator.large_bytes */

    struct request_read read;
    struct request_write write;
    struct request_lock lock;
    struct request_lifetime lifetime;
    struct request_reply reply;
    struct request_events events;
    struct request_agreement agreement;
    struct quorum quorum; /* last, because it ends in an array that is not initialised */
};

/* Registers a QUEUED request and starts its deadline. */
struct request *request_new(struct shard *shard, const struct operation *operation, const struct origin *origin,
                            struct partition partition);
/* Only lifecycle.c calls this, because other requests may be waiting for this one. */
void request_free(struct shard *shard, struct request *request);
/* NULL if the request has ended. */
struct request *request_find(const struct shard *shard, uint64_t id);
/* Linked by `in_partition`, in their order of arrival. */
static inline struct list *requests_of_partition(const struct shard *shard, struct partition partition) {
    return &shard->coordinator->by_partition[partition.value];
}

/* Whether another request is writing its key without the key's lock, as a sloppy GRAMME.PUT does. */
bool request_meets_unlocked_write(const struct shard *shard, const struct request *request);
/* Whether such a write of a cache's key is in progress. */
bool request_is_setting(const struct shard *shard, struct view key);
/* Restarts the request's time, with these limits. `version_ms` 0: until the deadline. */
void request_set_deadline(struct shard *shard, struct request *request, uint32_t deadline_ms, uint32_t version_ms);
/* Makes the deadline's alarm ring soon, to see whether the request is still making progress. */
void request_schedule_progress_check(struct shard *shard, struct request *request);
/* What is left of a time limit that began with the request. A limit of 0 means none, so an expired one becomes 1. */
uint32_t request_left_ms(const struct shard *shard, const struct request *request, uint32_t limit_ms);
/* The request's operation with the rest of its time, for the request or relay that takes it over. */
struct operation request_remaining_operation(const struct shard *shard, const struct request *request);
/* When the request ends, however much progress it makes (shared/deadline.h). */
struct instant request_ends_at(const struct shard *shard, const struct request *request);
/* Makes the request use the replicas of another ring. */
void request_set_ring(struct request *request, struct ring *ring);

enum { WIRE_ATTEMPT_SHIFT = 2, WIRE_ID_SHIFT = 6 };
enum { READ_ATTEMPTS_TOLD_APART = 1 << (WIRE_ID_SHIFT - WIRE_ATTEMPT_SHIFT) };

/* The id in messages includes the read attempt and the phase, so that an answer to an earlier one is ignored. */
static inline uint64_t request_wire_id(const struct request *request) {
    return request->id << WIRE_ID_SHIFT | (uint64_t)request->read.attempt << WIRE_ATTEMPT_SHIFT |
           (request->write.is_sent ? 1 : 0);
}
struct request *request_find_by_wire_id(const struct shard *shard, uint64_t wire_id);

/* Whether the operation has any of these flags. */
static inline bool request_has(const struct request *request, uint32_t flags) {
    return (request->operation.flags & flags) != 0;
}

static inline bool request_is_linearizable(const struct request *request) {
    return operation_is_linearizable(&request->operation);
}

static inline bool request_needs_leader(const struct request *request) {
    return operation_needs_leader(&request->operation);
}

/* The time by which the request judges what has expired. */
struct wall_time request_wall(const struct shard *shard, const struct request *request);

static inline bool request_reads_before_writing(const struct request *request) {
    return operation_reads_first(&request->operation);
}

static inline bool request_is_writing(const struct request *request) {
    return request->state == REQUEST_APPLYING || request->state == REQUEST_COMMITTING;
}

static inline struct result request_kept_reply(const struct request *request) {
    const struct request_reply *reply = &request->reply;
    return (struct result){.outcome = reply->outcome,
                           .reason = reply->reason,
                           .object = blob_view(&reply->object),
                           .context = blob_view(&reply->context)};
}

/* The tracking client that the request's write belongs to, unless other requests share it. Otherwise 0. */
static inline uint64_t request_sole_client(const struct request *request) {
    return request->operation.client != 0 && list_empty(&request->write.followers) ? request->operation.client : 0;
}

/* Whether this node coordinates as a fallback, so that its copy of the key is a hint. */
static inline bool request_writes_hint(const struct shard *shard, const struct request *request) {
    return replica_family(shard, request->partition) == STORAGE_HINTS;
}

static inline bool request_replica_is_in_sync(const struct shard *shard, const struct request *request) {
    return replica_is_informed(shard, request->keyspace, request->partition);
}

/* Whether this node has lost records of the partition since the request or its read began. What the request merged or
 * wrote here may then be gone. */
static inline bool request_lost_data(const struct shard *shard, const struct request *request) {
    return request->losses != shard->replica->losses[request->partition.value];
}

/* Uses the keyspace's present rule, not the one that the request began with: after a change from last-write-wins to
 * siblings, the old rule would drop values that were written under the new one. */
static inline enum conflict_rule request_conflict_rule(const struct shard *shard, const struct request *request) {
    return keyspace_of_key(shard->options.keyspaces, request->operation.key)->conflict;
}

/* Waits for the disk to read the key, after replica_load() has returned PENDING. */
void request_await_disk(struct shard *shard, struct request *request, enum request_wait wait);
void request_await_timestamp(struct shard *shard, struct request *request);

/* Replaces the blob's contents with a copy of the bytes. */
void request_keep(struct shard *shard, struct blob *blob, struct view bytes);
void request_keep_context(struct shard *shard, struct blob *blob, const struct context *context);
/* Decodes into scratch memory. No bytes are the empty context. */
bool request_decode_context(struct shard *shard, struct view bytes, struct context *ret_context);
/* Emits a trace record about the request's key, if the driver wants those. */
void request_trace(struct shard *shard, const struct request *request, struct trace_record record);
/* A linearizable request is about to use this object, so whatever has expired in it must stay expired. */
void request_rely_on(struct shard *shard, const struct request *request, const struct object *object);

#endif
