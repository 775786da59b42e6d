/* What a client asks of one key, and what becomes of it: the form in which an operation passes from a session to its
 * coordinator, over a queue between shards or a link between nodes. */
#ifndef GRAMME_WIRE_OPERATION_H
#define GRAMME_WIRE_OPERATION_H

#include "base/codec.h"
#include "wire/key_event.h"
#include "wire/key_filter.h"
#include "wire/reason.h"

enum operation_kind {
    OPERATION_READ = 1,    /* R replicas, merged */
    OPERATION_PUT = 2,     /* a value, or a tombstone */
    OPERATION_EXPIRE = 3,  /* sets the expiry register of what is there */
    OPERATION_INSPECT = 4, /* one replica's own record, not coordinated; `target` says whose */
    OPERATION_FLUSH = 5, /* everything, everywhere (members/flush.h), or of the databases that `value` names, a bit for
                            each in two bytes; has no key */
    OPERATION_KEYSPACES = 6, /* `value` is a change of the table of keyspaces (members/keyspaces.h); has no key */
    OPERATION_MEMBERS = 7,   /* `value` is a question or a change (members/operator.h); has no key */
    OPERATION_RESTORE = 8,   /* `value` is an encoded object of another cluster: merged with what is there */
    OPERATION_LIST = 9,      /* `value` asks this node for its keys (queries/listing.h); has no key */
    OPERATION_THREAD = 10,   /* `value` asks a thread of this node, `offset` says which (front/threads.h); no key */
    OPERATION_SETTLE = 11, /* `value` says what became of keys that `target` holds (wire/group_message.h); `key` is one
                              of them */
    OPERATION_TABLE = 12,  /* `value` changes the cluster table that `offset` names (wire/table_id.h); has no key */
    /* See transactions/redo.h. REDO: `target` stores or drops a redo record, as `offset` says
     * (wire/redo_message.h). MERGE: `value` is the delta of an entry, `addend` the timestamp of its lock, and `context`
     * the record's epoch. */
    OPERATION_REDO = 13,
    OPERATION_MERGE = 14,
    OPERATION_WAIT = 15, /* `value` asks for the remote copies of writes (wire/wait_message.h); never sent */
};

enum operation_flag {
    OPERATION_PLAIN = 1 << 0,       /* PUT: replaces all that its coordinator has; else it follows `context` alone */
    OPERATION_TOMBSTONE = 1 << 1,   /* PUT: deletes */
    OPERATION_IF_ABSENT = 1 << 2,   /* PUT: SET NX. RESTORE: GRAMME.RESTORE NX */
    OPERATION_IF_PRESENT = 1 << 3,  /* PUT: SET XX; DEL */
    OPERATION_RETURN_OLD = 1 << 4,  /* PUT: SET GET; the object before */
    OPERATION_KEEP_EXPIRY = 1 << 5, /* PUT: SET KEEPTTL */
    OPERATION_SPLICE = 1 << 6, /* PUT without PLAIN: APPEND, SETRANGE: into the value before; follows what was read */
    OPERATION_ADD = 1 << 11,   /* PUT without PLAIN: INCR; `addend` to this actor's counter (version/counter.h) */
    OPERATION_EDIT =
        1 << 12, /* PUT without PLAIN: SETBIT, INCRBYFLOAT; as SPLICE, and `value` says how (wire/edit.h) */
    OPERATION_GIVES_WAY = 1 << 13, /* PUT that deletes what `context` names: whatever else was written is shown rather
                                      than this */
    OPERATION_ON_TYPE = 1 << 14, /* READ, or PUT without PLAIN: `value` is a command on a collection, with its arguments
                                    (types/type_call.h); the answer's object is its reply */
    OPERATION_WAITS = 1 << 15,  /* READ with ON_TYPE that tells 0: it is answered when the key gets an element, or after
                                   `offset` milliseconds (queues/waits.h). `addend` says who waits, of those that come
                                   from one node: once on each key. After 0 of them nobody waits, but the next who does
                                   is woken if there is an element */
    OPERATION_SCRIPT = 1 << 16, /* PUT without PLAIN: `value` is a script (wire/script_message.h); the answer's object
                                   is its reply */
    OPERATION_HOLD =
        1 << 17, /* PUT without PLAIN: reads the key and holds it, for a transaction (coordinator/locks.h) that
                    is as old as `addend` says; with `offset` it has nothing else, and may wait for anybody */
    OPERATION_ON_KEYS = 1 << 18,  /* with SCRIPT: it has several keys */
    OPERATION_WHOLE = 1 << 19,    /* READ: of a large collection all elements, and not only that it is there */
    OPERATION_AT_FIRST = 1 << 20, /* READ: of a large collection what only the first owner in reach is sure of */
    OPERATION_ON_CLOCK =
        1 << 21, /* INSPECT: the clock of the key's shard there is to pass the time in `addend`; the answer's object is
                    its own time. UNCHANGED: it has, but would not after a restart yet. */
    OPERATION_SETS_FLOOR = 1 << 22, /* PLAIN PUT of a large collection's root: all elements of before it are deleted */
    /* With WAITS: the client will move the item to another list. PUT: a step of a woken client, which the reply to a
     * push is waiting for. See queues/held_replies.h. */
    OPERATION_FOR_MOVE = 1 << 23,
    /* With SCRIPT or HOLD: the transaction only adds or replaces values. Like a plain SET, it goes on if fewer than R
     * copies can be read. Only an INSPECT has ON_CLOCK, so the two share a bit. */
    OPERATION_MAY_SKIP_READ = OPERATION_ON_CLOCK,
    /* With ON_KEYS: an EXEC that its session can also run command by command (front/batches.h). It runs in the
     * session's own shard, so it is never sent anywhere, and no lost message leaves a read in doubt. */
    OPERATION_MAY_FALL_BACK = 1 << 24,
    /* INSPECT: `value` asks for tree nodes (coordinator/node_reads.h). */
    OPERATION_OF_NODES = 1 << 25,
    /* With SCRIPT or HOLD: the script has the flag allow-oom, so `maxmemory` does not stop its writes. Only an INSPECT
     * has OF_NODES, so the two share a bit. */
    OPERATION_ALLOWS_OOM = OPERATION_OF_NODES,
    /* PUT: moves the counters of the key's elements into its collection part (upgrade/conversion.h). With ON_KEYS it
     * is a transaction of its own. It is sent only as a change in a SETTLE. */
    OPERATION_CONVERTS = 1 << 26,
    /* PUT: one step of the writes that this replica's collection part owes (orset/write.h). Never sent. */
    OPERATION_UPKEEP = 1 << 27,
    /* The key's coordinator has forwarded it, so it is not forwarded again (coordinator/delegation.h). */
    OPERATION_DELEGATED = 1 << 28,
    /* With ON_KEYS: the transaction may take many steps (transactions/transfer.h). It runs in the session's own shard,
     * so that no other node gives up waiting for it. INSPECT: `value` is one of those steps. A change in a SETTLE:
     * `value` installs their result (wire/transfer_message.h). */
    OPERATION_IN_STEPS = 1 << 29,
    /* PUT, or READ in a script: `value` is a recipe (types/recipe.h). Never sent. */
    OPERATION_BY_RECIPE = 1 << 30,
};

/* EXPIRE, and a PUT that deletes because the time is past (`expires_at_ms` is 0 then): what is shown must have no
 * expiry, have one, have an earlier one, or a later one or none. */
enum operation_expiry_flag {
    OPERATION_EXPIRY_NONE = 1 << 7,
    OPERATION_EXPIRY_SOME = 1 << 8,
    OPERATION_EXPIRY_LATER = 1 << 9, /* EXPIRE GT: than the present one */
    OPERATION_EXPIRY_EARLIER = 1 << 10,
};

/* Flags of a PUT that reads before it writes. */
enum {
    OPERATION_READS = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT | OPERATION_RETURN_OLD | OPERATION_KEEP_EXPIRY |
                      OPERATION_SPLICE | OPERATION_ADD | OPERATION_EDIT | OPERATION_ON_TYPE | OPERATION_SCRIPT |
                      OPERATION_HOLD | OPERATION_CONVERTS | OPERATION_UPKEEP
};

#define OPERATION_AT_END UINT32_MAX

struct operation {
    enum operation_kind kind;
    uint32_t flags;
    uint8_t read_quorum;          /* 0: the keyspace's */
    uint8_t write_quorum;         /* 0: the keyspace's */
    uint8_t primary_read_quorum;  /* at least so many of the R are owners; the keyspace may ask more */
    uint8_t primary_write_quorum; /* the same of the W */
    bool awaits_all_regions;      /* whatever the keyspace's write-scope is; only in a cluster with regions */
    uint8_t event;                /* a label for keyspace notifications (front/notifications.h); 0 while they are off */
    uint32_t deadline_ms;         /* what is left of it */
    uint32_t stamp_ms;      /* PUT: what is left of the time in which it may be stamped; 0: as long as the deadline */
    uint64_t expires_at_ms; /* PUT, EXPIRE: 0 never (EXPIRE: persist) */
    int64_t addend;         /* ADD, WAITS, HOLD */
    uint32_t
        offset; /* SPLICE: of `value` in the value before, zeros between; or OPERATION_AT_END. THREAD, WAITS, HOLD */
    struct view key;
    struct view value;     /* PUT; READ: of which element, behind the sized key, if it has a page of its own */
    struct view context;   /* PUT without PLAIN: encoded context (version/object_codec.h); empty: follows nothing */
    struct node_id target; /* INSPECT, SETTLE, REDO */
    /* The id of a client that uses CLIENT TRACKING, or 0. The result then says which versions were read: that of a READ
     * before its context, and that of a script before its reply (wire/tracking_message.h). */
    uint64_t client;
};

enum outcome {
    OUTCOME_DONE = 0,
    OUTCOME_UNCHANGED = 1,  /* a condition did not hold (NX, XX, EXPIRE of an absent key): nothing was done */
    OUTCOME_NOREPLICAS = 2, /* too few candidates; nothing stamped */
    OUTCOME_INDOUBT = 3,    /* may have landed */
    OUTCOME_NOQUORUM = 4,   /* R not met */
    OUTCOME_BUSY = 5,       /* load shed; nothing done */
    OUTCOME_REFUSED = 6     /* certainly not done, for the reason in `detail` (a whole error line, with its prefix) */
};

struct result {
    enum outcome outcome;
    enum reason reason; /* of the error in `detail`, or of the reply of a command on a collection */
    uint8_t regions;  /* a bit for each region that has coordinated a part of it; 0: only that of the answering node */
    bool has_written; /* for an operation with a `client`: it has certainly changed its key */
    uint64_t absent_since; /* of a WATCH or a HOLD: a timestamp from replica/absences.h, or 0 */
    /* Only in a cluster with regions (coordinator/no_ops.h): */
    struct key_filter no_ops;
    uint64_t sole_holders; /* the nodes that may have the only copy of what was read, by sole_holder_bit() */
    struct view object;    /* encoded. LIST: the answer. READ, EXPIRE: merged; PUT with a condition or RETURN_OLD: the
                              object before. Empty: absent. EDIT: what it tells */
    struct view context;   /* PUT without PLAIN: the encoded context to give the client */
    struct view detail; /* of a slow one that was DONE or UNCHANGED: where its time went (coordinator/participants.h) */
};

static inline struct result result_refused(enum reason reason, struct view error) {
    return (struct result){.outcome = OUTCOME_REFUSED, .reason = reason, .detail = error};
}

/* Nodes that share a bit make WAIT count less, never more. */
uint64_t sole_holder_bit(struct node_id node);

/* Evicts a pinned key (coordinator/eviction.h). With EXPIRY_SOME, the key must have a TTL. No client's command has all
 * of these flags. */
enum { OPERATION_EVICTS = OPERATION_TOMBSTONE | OPERATION_IF_PRESENT | OPERATION_GIVES_WAY };

static inline bool operation_evicts(const struct operation *operation) {
    return (operation->flags & OPERATION_EVICTS) == OPERATION_EVICTS;
}

static inline bool operation_writes_key(const struct operation *operation) {
    return operation->kind == OPERATION_PUT || operation->kind == OPERATION_EXPIRE ||
           operation->kind == OPERATION_RESTORE;
}

/* The `offset` of a READ with AT_FIRST that begins a WATCH. From PROTOCOL_WITH_ABSENT_WATCHES on. */
enum { OPERATION_OFFSET_WATCH = 1 };

static inline bool operation_is_watch(const struct operation *operation) {
    return operation->kind == OPERATION_READ && operation->offset == OPERATION_OFFSET_WATCH &&
           (operation->flags & (OPERATION_AT_FIRST | OPERATION_WHOLE | OPERATION_ON_TYPE)) == OPERATION_AT_FIRST;
}

/* When a blocking command reached its node, or 0. If the collection has had an addition since, the client may have left
 * before that. The command then writes nothing, and its result has REASON_NEW_ITEMS. Its reply is 1, unless it only
 * leases an item. From PROTOCOL_WITH_REASONS on. */
static inline uint64_t operation_arrival_ms(const struct operation *operation) {
    const uint32_t flags = operation->flags & ~(uint32_t)OPERATION_DELEGATED;
    return operation->kind == OPERATION_PUT && flags == OPERATION_ON_TYPE ? (uint64_t)operation->addend : 0;
}

/* Whether it goes to the node that `target` names, and to no other. */
static inline bool operation_has_target(const struct operation *operation) {
    return operation->kind == OPERATION_INSPECT || operation->kind == OPERATION_SETTLE ||
           operation->kind == OPERATION_REDO;
}

void operation_encode(struct buffer *buffer, const struct operation *operation);
bool operation_decode(struct reader *reader, struct operation *ret_operation);
void result_encode(struct buffer *buffer, const struct result *result);
bool result_decode(struct reader *reader, struct result *ret_result);

#endif
