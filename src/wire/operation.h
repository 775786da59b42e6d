/* An operation is what a front end or a module asks of the core, usually about one key. It has exactly one result
 * (result.h). Both keep their form between shards and between nodes.
 *
 * A header that only passes operations on declares the struct instead, so that a change here rebuilds few files. */
#ifndef GRAMME_WIRE_OPERATION_H
#define GRAMME_WIRE_OPERATION_H

#include "base/codec.h"
#include "wire/events/key_event.h"
#include "wire/operations/attempt.h"
#include "wire/result.h"

/* These numbers are never sent. operation.c has each kind's traits and its encoding. */
enum operation_kind {
    OPERATION_NONE,
    /* Reads of a key. R replicas are asked, and their copies merged. */
    OPERATION_READ,          /* the object; or the siblings of one field, which `value` names behind the sized key */
    OPERATION_READ_WHOLE,    /* the object with all elements of its collection */
    OPERATION_QUERY,         /* `value` is a command on a collection (types/type_call.h); the result is its reply */
    OPERATION_WAIT_FOR_ITEM, /* a QUERY that sleeps while its reply is 0; or without one a report (queues/waits.h) */
    OPERATION_COMBINE,       /* `value` is a recipe (types/recipe.h); only within a transaction */
    /* Writes of a key. */
    OPERATION_PUT,       /* a string or a tombstone */
    OPERATION_SPLICE,    /* writes `value` into the string */
    OPERATION_INCREMENT, /* adds to this actor's counter (version/counter.h) */
    OPERATION_EDIT,      /* `value` says how to change the string (wire/operations/edit.h) */
    OPERATION_UPDATE,    /* like QUERY, for a command that writes */
    OPERATION_STORE,     /* replaces the key with the outcome of the recipe in `value`; never sent */
    OPERATION_PROGRAM,   /* `value` is a transaction (core/api.h) */
    OPERATION_LOCK,      /* locks and reads the key for a transaction (coordinator/locks/locks.h) */
    OPERATION_UPKEEP,    /* one step of the writes that a collection part owes (orset/write.h) */
    OPERATION_INSTALL,   /* within a transaction: `value` installs a transfer's tree */
    OPERATION_EXPIRE,    /* sets the expiry time */
    OPERATION_RESTORE,   /* merges `value`, an encoded object of another cluster */
    OPERATION_MERGE,     /* `value` is the delta of a redo record, and `context` its epoch and perhaps its lock */
    /* `value` is for the front ends of the key's coordinator (core/api.h). The core neither reads nor locks the key. */
    OPERATION_CALL,
    /* Requests to the one node that `target` names. wire/transactions/ has the formats of their values. */
    OPERATION_INSPECT,       /* its own record of the key */
    OPERATION_READ_NODES,    /* `value` asks for tree nodes (coordinator/locks/node_reads.h) */
    OPERATION_TRANSFER_STEP, /* `value` is a step of a transfer or a renewal of locks */
    OPERATION_SETTLE,        /* `value` commits or releases locks; `key` is one of their keys */
    OPERATION_REDO,          /* `value` is a piece of a redo record or its id (wire/transactions/redo_message.h) */
    OPERATION_COMMIT_STEP,   /* `value` prepares, commits or aborts; `key` as for a SETTLE */
    /* Requests without a key. */
    OPERATION_ASK_LEADER, /* `value` is a question to a partition's leader (wire/transactions/commit_message.h) */
    OPERATION_FLUSH,      /* of all databases, or of those that have a bit in the two bytes of `value` */
    OPERATION_KEYSPACES,  /* `value` changes the keyspaces (members/settings/keyspaces.h) */
    OPERATION_MEMBERS,    /* `value` is a question about the members, or a change (admin/operator.h) */
    OPERATION_TABLE,      /* `value` changes a cluster table */
    OPERATION_WAIT,       /* `value` asks for the remote copies of writes (wire/operations/wait_message.h) */
    OPERATION_LIST,       /* `value` asks for keys, or asks all threads (queries/list_operation.h) */
    OPERATION_THREAD,     /* `value` is a question to one shard of this node (wire/operations/thread_question.h) */
    /* `value` is a series of messages (wire/events/publish_message.h). The result is their number of subscribers, a
     * u32. It is never sent to another node. */
    OPERATION_PUBLISH,
    OPERATION_KIND_COUNT
};

enum operation_flag {
    OPERATION_PLAIN = 1 << 0,       /* PUT: replaces all that its coordinator has, instead of what `context` names */
    OPERATION_TOMBSTONE = 1 << 1,   /* PUT: deletes */
    OPERATION_IF_ABSENT = 1 << 2,   /* PUT, STORE, RESTORE */
    OPERATION_IF_PRESENT = 1 << 3,  /* PUT */
    OPERATION_RETURN_OLD = 1 << 4,  /* the result has the object as it was, which must be a string */
    OPERATION_KEEP_EXPIRY = 1 << 5, /* the new string keeps the old one's expiry time */
    OPERATION_GIVES_WAY = 1 << 6,   /* a delete that loses to every concurrent write */
    OPERATION_AT_FIRST = 1 << 7,    /* a read that must go to the key's coordinator */
    /* A step of a blocked client that others may be waiting for (queues/held_replies.h, woken_clients.h). */
    OPERATION_FOR_MOVE = 1 << 8,
    /* PROGRAM, LOCK: the transaction only adds or replaces values, so it goes on if fewer than R copies can be read. */
    OPERATION_MAY_SKIP_READ = 1 << 10,
    /* PROGRAM, LOCK: `maxmemory` does not stop the transaction's writes. For an internal key, see load_makes_room(). */
    OPERATION_ALLOWS_OOM = 1 << 11,
    /* Its origin has found that the key's partition can have no leader (routing/sloppy.h). */
    OPERATION_WITHOUT_MAJORITY = 1 << 12,
    /* The following are never sent. Each shard sets them from the key's keyspace (coordinator/consistency.h). */
    OPERATION_NEEDS_LEADER = 1 << 14,
    OPERATION_SLOPPY = 1 << 15,       /* its write goes to any W nodes, and not into the log */
    OPERATION_LINEARIZABLE = 1 << 16, /* it needs a leader, and is never sloppy */
};

enum { OPERATION_PATH_FLAGS = OPERATION_NEEDS_LEADER | OPERATION_SLOPPY | OPERATION_LINEARIZABLE };

/* What an EXPIRE, or a PUT that deletes, requires of the key's expiry time. */
enum ttl_condition {
    TTL_IF_NONE = 1 << 0,
    TTL_IF_SOME = 1 << 1,
    TTL_IF_LATER = 1 << 2, /* the new time is later than the key's */
    TTL_IF_EARLIER = 1 << 3,
};

/* The result of an OPERATION_WAIT_FOR_ITEM is one of these as a RESP integer, or any other reply of its command. */
enum wait_reply {
    WAIT_OVER = 0,
    WAIT_WOKEN = 1,          /* the key may have an element */
    WAIT_WOKEN_FOR_MOVE = 2, /* likewise, and the client must report when its move is done (queues/held_replies.h) */
    WAIT_WOKEN_FIRST = 3,    /* likewise, and the client must report when it is done (queues/woken_clients.h) */
    WAIT_OVER_IN_PLACE = 4,  /* the client keeps its place, and must ask again or pass its turn on */
};

enum publish_mode {
    PUBLISH_DELIVERED, /* it ends when every subscriber's shard has the messages */
    PUBLISH_SEQUENCED, /* it ends when the messages have their place among all others, and counts only some */
    PUBLISH_COUNTED,   /* it delivers nothing */
};

enum redo_verb {
    REDO_STORE,
    REDO_DROP,
};

#define OPERATION_AT_END UINT32_MAX

/* Of a PROGRAM, a STORE or a CONVERT. A PROGRAM without any runs in its key's batch, for as long as it can. */
struct transaction_options {
    bool on_keys; /* it begins as a transaction, because it may use other keys */
    /* With either of these it runs in the shard that it was submitted to, so no other node gives up waiting for it. */
    bool in_steps;      /* it may take many steps (transactions/execution/transfer.h) */
    bool may_fall_back; /* if it exceeds a limit, its sender runs it in parts */
    bool is_impatient;  /* it fails soon if replicas are missing, because its sender can do without it */
    /* These two belong to transactions/execution/snapshots.h, and are never sent. */
    bool reads_snapshot;
    uint8_t failed_snapshots; /* from SNAPSHOT_TRIES_MAX on, it takes locks */
    /* These two belong to transactions/transaction_queue.h, and are never sent. */
    bool is_throttled; /* it waits while its shard has many keys locked, and its deadline begins only when it runs */
    struct transaction_group *group;
};

enum { SNAPSHOT_TRIES_MAX = 2 };

struct operation {
    enum operation_kind kind;
    uint32_t flags;
    uint8_t read_quorum;          /* 0: the keyspace's */
    uint8_t write_quorum;         /* 0: the keyspace's */
    uint8_t primary_read_quorum;  /* at least so many of the R are replicas; the keyspace may ask for more */
    uint8_t primary_write_quorum; /* likewise of the W */
    bool awaits_all_regions;      /* whatever the keyspace's write-scope is; only in a cluster with regions */
    bool may_postpone;            /* only in a message: see coordinator/reads/large_reads.h */
    uint8_t event;                /* a label for its keyspace events (wire/events/key_event.h); 0 while they are off */
    uint8_t ttl_conditions;
    uint32_t deadline_ms;   /* what is left of it */
    uint32_t stamp_ms;      /* what is left of the time in which a write may get its version; 0: until the deadline */
    uint64_t expires_at_ms; /* PUT, EXPIRE; 0: never */
    struct view key;
    struct view value;
    struct view context; /* of a write that is not PLAIN: encoded (version/object_codec.h); empty: it follows nothing */
    struct node_id target;
    /* The id of a client that uses CLIENT TRACKING, or 0. The result then says which versions were read: that of a read
     * before its context, and that of a program before its reply (wire/events/tracking_message.h). */
    uint64_t client;
    /* A Bloom filter of the parts of a linearizable key, as its sender defines them. A PROGRAM and its LOCKs change
     * only parts whose bits they have, and a QUERY has the bits of the one part that it reads. 0: the whole key. */
    uint64_t footprint;
    struct attempt attempt; /* a tagged field of the message */
    /* These three belong to core/shared/deadline.h, and are 0 during a first try. */
    struct instant first_try; /* when that began */
    uint32_t limit_ms;        /* from then to the request's end */
    uint8_t retries;          /* after a pause; never sent */
    /* Only the member that is named after the kind is valid. */
    union {
        /* Also of an INSTALL. The largest member is first, so that an initializer that names none clears them all. */
        struct {
            uint64_t arrival_ms; /* see operation_arrival_ms() */
            /* Unless this is 0, the elements get the earliest possible timestamp from then on, so that they lose to a
             * client's concurrent write. It excludes `arrival_ms`. */
            uint64_t backdated_to;
        } update;
        struct {
            bool is_watch;     /* it begins a WATCH, and has AT_FIRST */
            bool omits_string; /* `context` may name the part to keep (string_range.h); never with `is_watch` */
        } read;
        struct {
            uint32_t bytes_max; /* a larger collection is answered with its header; 0: with an error */
        } read_whole;
        struct {
            uint32_t timeout_ms; /* 0: it does not sleep, but the next sleeper is woken if there is an item */
            uint32_t waited_ms;  /* since the client first blocked, and at least 1 */
            int64_t waiter;      /* tells the clients of one node apart; each sleeps once on a key */
        } wait_for_item;
        struct {
            uint32_t offset; /* a gap is filled with zeros; or OPERATION_AT_END */
        } splice;
        struct {
            int64_t addend;
        } increment;
        struct transaction_options transaction;
        struct {
            int64_t age;       /* of the transaction: a smaller one is older */
            uint32_t lease_ms; /* coordinator/locks/locks.h; 0: none */
            bool may_wait;     /* for any other transaction, because it holds no lock */
        } lock;
        struct {
            /* Of a PUT or an EXPIRE that a leader serves: unless this is 0, the leader adds it to its own time, and
             * ignores `expires_at_ms`. */
            uint64_t duration_ms;
        } ttl;
        struct {
            /* Fields that had expired by then are removed. With GIVES_WAY, the key's other expiries up to then become
             * final too, and the key's timestamp hardly grows (consensus/expiry_time.h). */
            uint64_t reclaims_until_ms;
        } upkeep;
        struct {
            /* It reads the key under its lock first. The result is RESTORE_KEY_IS_DELETED if the key's history could
             * hide the object, and UNCHANGED if merging could double a list or a counter. */
            bool is_checked;
            /* With `is_checked`: the result is UNCHANGED unless the key has elements that are as old as the object. */
            bool is_later_step;
        } restore;
        struct {
            uint64_t locked_at; /* the timestamp of the key's lock */
        } merge;
        struct {
            uint32_t cell_bytes;   /* of a collection part's first cells, which come in the result's context */
            bool wants_leadership; /* instead of the record (wire/log/leadership.h) */
            bool asks_majority;    /* the result is DONE if the node finds none for the partition (routing/sloppy.h) */
        } inspect;
        struct {
            bool is_decided; /* the changes are in a redo record */
            bool is_written; /* it only unlocks, and W nodes have each delta of the record */
        } settle;
        struct {
            uint32_t partition; /* another node may send any number */
            uint8_t region_bit; /* of the region that it goes to; 0: the sender's own */
        } ask_leader;
        struct {
            uint32_t verb; /* of enum redo_verb */
        } redo;
        struct {
            uint32_t id; /* wire/members/table_id.h; another node may send any number */
        } table;
        struct {
            uint32_t index;
        } thread;
        struct {
            uint32_t mode; /* of enum publish_mode */
        } publish;
    };
};

/* ---- traits ---- */

enum operation_place {
    PLACE_COORDINATOR, /* of its key */
    PLACE_TARGET,
    PLACE_FIRST_SHARD, /* of this node */
    PLACE_THREAD,      /* the shard that it names */
    PLACE_HERE,
};

enum operation_trait {
    TRAIT_READS_KEY = 1 << 0,
    TRAIT_WRITES_KEY = 1 << 1,
    TRAIT_WRITES_VALUE = 1 << 2, /* what it writes gets a new version, unlike an expiry time or a restored object */
    TRAIT_READS_FIRST = 1 << 3,  /* a write that reads R copies under the key's lock, whatever its flags */
    TRAIT_HAS_EFFECT = 1 << 4,   /* if its result is lost, it is in doubt */
    TRAIT_COMMAND = 1 << 5,      /* `value` is a command on a collection */
    TRAIT_RECIPE = 1 << 6,
    TRAIT_TRANSACTION = 1 << 7, /* it has `transaction` */
    TRAIT_SLEEPS = 1 << 8,      /* it may wait until its deadline, and is no load meanwhile */
    TRAIT_INSPECTS = 1 << 9,    /* it works on its target's own state, without a quorum */
};

struct operation_kind_row {
    uint16_t traits;
    uint8_t place;
    uint8_t wire_kind;
    uint32_t wire_flags; /* that tell it from the other kinds with its `wire_kind` */
};

extern const struct operation_kind_row operation_kinds[OPERATION_KIND_COUNT];

/* Whether its kind has any of these traits. */
static inline bool operation_is(const struct operation *operation, unsigned traits) {
    return (operation_kinds[operation->kind].traits & traits) != 0;
}

static inline enum operation_place operation_place(const struct operation *operation) {
    return (enum operation_place)operation_kinds[operation->kind].place;
}

static inline bool operation_is_read(const struct operation *operation) {
    return operation_is(operation, TRAIT_READS_KEY);
}

static inline bool operation_writes_key(const struct operation *operation) {
    return operation_is(operation, TRAIT_WRITES_KEY);
}

static inline bool operation_is_write(const struct operation *operation) {
    return operation_is(operation, TRAIT_HAS_EFFECT);
}

static inline bool operation_is_linearizable(const struct operation *operation) {
    return (operation->flags & OPERATION_LINEARIZABLE) != 0;
}

static inline bool operation_needs_leader(const struct operation *operation) {
    return (operation->flags & OPERATION_NEEDS_LEADER) != 0;
}

static inline bool operation_is_sloppy(const struct operation *operation) {
    return (operation->flags & OPERATION_SLOPPY) != 0;
}

/* Whether it is a write that reads the key under its lock first. */
static inline bool operation_reads_first(const struct operation *operation) {
    enum { READS = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT | OPERATION_RETURN_OLD | OPERATION_KEEP_EXPIRY };
    return operation_is(operation, TRAIT_READS_FIRST) || (operation->flags & READS) != 0 ||
           (operation->kind == OPERATION_RESTORE && operation->restore.is_checked) ||
           (operation_needs_leader(operation) && operation_writes_key(operation)) ||
           (operation_is_sloppy(operation) && (operation->flags & OPERATION_PLAIN) != 0);
}

/* A read with these quorums asks one replica that is in sync, and needs no leader even if its key is linearizable. */
static inline bool operation_reads_one_replica(const struct operation *operation) {
    return operation_is_read(operation) && operation->read_quorum == 1 && operation->primary_read_quorum == 1;
}

/* All false for the other kinds. */
static inline struct transaction_options operation_transaction(const struct operation *operation) {
    return operation_is(operation, TRAIT_TRANSACTION) ? operation->transaction : (struct transaction_options){0};
}

/* Evicts a pinned key (eviction/eviction.h). With TTL_IF_SOME, the key must have a TTL. No client's command has all of
 * these flags. */
enum { OPERATION_EVICTS = OPERATION_TOMBSTONE | OPERATION_IF_PRESENT | OPERATION_GIVES_WAY };

static inline bool operation_evicts(const struct operation *operation) {
    return (operation->flags & OPERATION_EVICTS) == OPERATION_EVICTS;
}

/* `began` is when the present try began. */
static inline struct instant operation_first_try(const struct operation *operation, struct instant began) {
    return operation->first_try.ns != 0 ? operation->first_try : began;
}

static inline bool operation_is_watch(const struct operation *operation) {
    return operation->kind == OPERATION_READ && operation->read.is_watch;
}

/* When a blocking command reached its node, or 0. If the collection has had an addition since, the client may have left
 * before that. The command then writes nothing, and its result has REASON_NEW_ITEMS. Its reply is 1, unless it only
 * leases an item. */
static inline uint64_t operation_arrival_ms(const struct operation *operation) {
    const bool has_arrival = operation->kind == OPERATION_UPDATE && (operation->flags & OPERATION_FOR_MOVE) == 0;
    return has_arrival ? operation->update.arrival_ms : 0;
}

/* ---- encoding ---- */

void operation_encode(struct buffer *buffer, const struct operation *operation);
bool operation_decode(struct reader *reader, struct operation *ret_operation);

#endif
