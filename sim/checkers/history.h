/* What the clients of a run asked and were told: one record per operation, one id per value ever written. The checkers
 * read this and the trace, and nothing of the code they check. */
#ifndef GRAMME_SIM_CHECKERS_HISTORY_H
#define GRAMME_SIM_CHECKERS_HISTORY_H

#include "sim/checkers/element_log.h"
#include "sim/checkers/excuses.h"
#include "sim/world/network.h"
#include "version/object.h"

enum operation_name {
    OP_SET,            /* plain SET */
    OP_PUT,            /* GRAMME.PUT, with or without a context */
    OP_DELETE,         /* DEL */
    OP_DELETE_CONTEXT, /* GRAMME.DEL */
    OP_GET,
    OP_READ, /* GRAMME.GET */
    OP_SET_IF_ABSENT,
    OP_EXPIRE,
    OP_PERSIST,
    OP_FORGERY,        /* GRAMME.PUT with a context that was tampered with */
    OP_FLUSH,          /* FLUSHALL; its key is none of what it does */
    OP_FLUSH_DATABASE, /* FLUSHDB, in the database of its key */
    OP_KEYSPACE,       /* GRAMME.KEYSPACE SET of a prefix that no key has; the same */
    OP_ADD,            /* INCRBY of the operation's id, so that what a counter grew by tells whose addition it was */
    OP_COUNT,          /* GET of a counter */
    OP_NUMBER,         /* SET of the operation's id as a number, on which additions count on */
    OP_LIST, /* a whole scan, from cursor 0 to cursor 0, by way of several nodes; its key is none of what it does */
    OP_FIELD_SET, /* HSET, SADD, ZADD; the next five likewise */
    OP_FIELD_REMOVE,
    OP_FIELD_ADD, /* HINCRBY or ZINCRBY of the operation's id, as ADD */
    OP_FIELD_GET,
    OP_COLLECTION_READ, /* of all */
    OP_COLLECTION_COUNT,
    OP_PAIR_ADD,  /* a transaction that adds the operation's id to both counters of a pair */
    OP_PAIR_READ, /* one that reads both */
    OP_COUNT_UP,  /* WATCH, GET, and behind them a SET of one more; its key names the one that changes */
    OP_LOCK,      /* SET NX */
    OP_UNLOCK,    /* a script that compares, and deletes */
    OP_PUSH,
    OP_POP,            /* LPOP, RPOP */
    OP_AWAIT_ITEM,     /* BLPOP, BRPOP of two lists */
    OP_MOVE,           /* LMOVE, BLMOVE */
    OP_DISCARD,        /* LREM of an item that the client has moved */
    OP_QUEUE_READ,     /* LRANGE of all */
    OP_SCENARIO_WRITE, /* sim/clients/scenarios.h */
    OP_SCENARIO_READ,
    OP_BALANCES, /* a read of accounts (sim/clients/bank.h) */
    OP_WAIT,     /* for the earlier writes of its connection */
    OP_NAMES
};

enum op_outcome { OP_PENDING, OP_OK, OP_FAILED, OP_IN_DOUBT };

/* What a key holds under names: here all of these are its fields, the members of a set too. The first ones are set, the
 * others hold numbers, which are set and added to. */
enum collection_kind { COLLECTION_NONE, COLLECTION_HASH, COLLECTION_SET, COLLECTION_SORTED_SET, COLLECTION_KINDS };
enum { FIELDS_SET = 4, FIELDS = 6 };

enum {
    OPERATION_KEYS_MAX = 6,
    /* How long a write in doubt may take to reach a replica, unless a pause or a network partition holds it up. */
    LANDING_MS = 2000,
};

/* Stands for a value that is there, but does not say which operation wrote it. */
#define ID_UNKNOWN UINT32_MAX

/* What decides whether an element had expired, and which of two concurrent writes has the later timestamp. */
struct op_clocks {
    uint64_t slowest_ms; /* the least wall clock of any node while the operation ran */
    uint64_t fastest_ms; /* the greatest that any node's clock, or a timestamp of the key, had reached by its end */
    uint64_t latest_stamp_ms; /* the greatest timestamp of the key at its end */
};

struct op_record {
    enum operation_name name;
    enum op_outcome outcome;
    uint32_t client;
    uint32_t key;
    uint32_t keys[OPERATION_KEYS_MAX]; /* all that it uses, `key` first */
    uint32_t extra_read; /* one more than a key that its transaction also locks, and whose value is not checked; or 0 */
    uint32_t key_count;
    uint32_t value_id; /* 0: writes no value */
    uint32_t *shown;   /* ids that the context it carried was shown with */
    uint32_t shown_count;
    struct instant asked; /* when the reading of those began */
    uint32_t *read;       /* ids that it read */
    uint32_t read_count;
    struct instant start;
    struct instant end;
    uint32_t node;
    uint64_t added;   /* COUNT: the sum of the additions to its key that had been acknowledged when it began */
    uint8_t fields;   /* of a collection, those that it is about: a bit for each */
    bool removes;     /* UNLOCK: it deleted the lock; a write of markers: it is a DEL */
    uint64_t number;  /* COUNT_UP: what it wrote; DISCARD: the id of the item */
    bool is_rotation; /* MOVE: the destination is the source list, so the move is atomic */
    bool is_at_right; /* of a list */
    const char
        *suspect; /* how its reply breaks isolation, to be judged at the end (sim/checkers/isolation.h); or NULL */
    struct instant suspect_since; /* the start of the earliest operation that takes part in that */
    struct op_clocks clocks;
    const char *text;       /* what it does, if its name does not say */
    bool is_repeated;       /* a second coordinator stamped it too, and the first may apply it late */
    uint32_t regions;       /* a bit for each region whose replicas it has used */
    bool is_in_lost_region; /* it had not certainly left a region that was destroyed */
    bool has_left_region;   /* as WAIT or `write-scope all-regions` has confirmed */
    bool is_excused;
    bool is_outside_log;     /* one of its keys had a sloppy request or a redo record while it ran, after a fault */
    bool may_be_from_record; /* a redo record was merged into its keys while it ran, after a fault */
    bool is_half_done;       /* a write in doubt that was found on some of its keys only */
};

enum { KEY_NAME_SIZE = 40 };

/* Keys that transactions alone write. */
enum key_part {
    PART_NONE,
    PART_PAIR,   /* one of two counters that are only raised together */
    PART_NUMBER, /* is counted up behind WATCH */
    PART_LOCK,
    PART_QUEUE, /* a list: items are pushed, popped, and moved on */
    PART_SCENARIO,
    PART_ACCOUNT, /* sim/clients/bank.h */
    PART_MARKER,
    PART_GROUP_STREAM, /* sim/clients/groups.h */
};

enum scenario {
    SCENARIO_EXPIRY,
    SCENARIO_BUNDLE,
    SCENARIO_SMOVE,
    SCENARIO_RENAME,
    SCENARIO_STREAM,
    SCENARIO_IDLE,
    SCENARIO_GROWTH,
    SCENARIO_KINDS,
};

enum { QUEUE_KEYS = 3 };

/* A key's latest prepared entry in one region. */
struct prepared_delta {
    struct instant at;
    struct hybrid_time time; /* the greatest of its delta, until a leader begins to merge that; then 0 */
};

struct key_record {
    char name[KEY_NAME_SIZE]; /* as it is stored (ring/database.h) */
    uint16_t partition;
    bool is_lww;
    bool is_durable;   /* `sync` */
    bool is_solo;      /* one client alone writes it, with plain SETs */
    uint32_t owner;    /* that client */
    uint32_t last_set; /* solo: id of the last SET that was acknowledged; 0: deleted or never */
    uint8_t siblings;  /* solo: the fields that may have several values, a bit for each; a string is field 0 */
    struct excuse_windows windows;
    uint32_t writes_pending;
    struct instant locked_remotely; /* when a node last asked another region for its lock */
    uint32_t regions;               /* a bit for each region that has used it; 0 in a run without regions */
    bool has_home;                  /* `home-region r0` */
    bool awaits_all_regions;        /* `write-scope all-regions` */
    uint32_t recent_regions;        /* those that have used it since it last converged */
    uint32_t writing_regions;       /* those of them that have written it */
    bool has_late_expiry;           /* a node has recorded its expiry after the final check */
    uint32_t stalled_disks;         /* the nodes that have written it; convergence.c keeps those with a hung disk */
    struct instant may_land_until;  /* a write in doubt may reach a replica until then */
    bool is_counter;                /* numbers are added to it */
    bool is_pure;                   /* and nothing else is done to it but reading */
    uint64_t added;                 /* by additions that were acknowledged */
    uint64_t begun;                 /* by additions that were begun and have not certainly failed */
    bool has_expiry;                /* solo: as the last acknowledged EXPIRE or PERSIST left it */
    bool had_expiry;                /* solo: a replica that has missed writes may still have a TTL */
    bool may_inherit_expiry;        /* solo: an addition without a read quorum may have kept that TTL */
    enum key_part part;
    struct instant unread; /* a write of it went on though too few owners could be read, the last time */
    /* A transaction that commits through the logs can be answered before any store has its delta. */
    struct prepared_delta prepared[SIM_REGIONS_MAX];
    struct instant merged_at;    /* the last time that a leader began to merge a prepared delta */
    struct instant merged_since; /* when that delta was prepared */
    struct instant mended;       /* by a hint or a read, at some owner, the last time */
    uint32_t twin;               /* of a pair: the other counter. What was added stands at the first of them */
    bool is_apart;               /* the keys of its pair or scenario lie in different slots */
    int64_t difference;          /* first of a pair: its lead over the second, which half-written transactions left */
    uint32_t holder;             /* of a lock: the client that knows that it has it, and one more; 0: nobody */
    struct instant locked;       /* when the holder asked for the lock */
    enum collection_kind collection;
    bool is_mixed; /* and sometimes it is a string: plain SETs are among the writes */
    enum scenario scenario;
    uint32_t scenario_first; /* the first key of this copy of the scenario's keys */
    enum value_type type;    /* of a scenario's key */
    struct element_log log;  /* of collections, and of scenarios' keys */
    /* Of a collection; solo: as the last acknowledged write left them. Then `last_set` is an id of which something is
     * there. */
    uint32_t string;           /* id; 0: it is none */
    uint32_t fields[FIELDS];   /* ids; 0: not there */
    uint64_t sums[FIELDS];     /* of those that hold numbers */
    uint64_t added_to[FIELDS]; /* the part of that which was added, not set */
    uint64_t unseen[FIELDS];   /* added before the field was set unread: it may count on top, or some of it */
    uint64_t offered[FIELDS];  /* whoever did it: all that was set or added and has not certainly failed */
};

struct history {
    struct op_record *operations;
    size_t count;
    size_t capacity;
    uint32_t *writer_of;  /* [value id] -> operation */
    uint32_t value_count; /* ids are 1..value_count */
    size_t value_capacity;
    struct key_record *keys;
    uint32_t key_count;
    uint32_t *key_table; /* open addressing by the hash of a name: a key's index plus one; 0: free */
    uint32_t key_table_size;
    uint32_t flushes_pending;
    struct instant last_fault;                                   /* sim/faults/recent_faults.h */
    struct instant last_silence[SIM_NODES_MOST][SIM_NODES_MOST]; /* likewise, by listener and speaker */
    uint64_t outcomes[OP_NAMES][4];
    uint64_t granted[EXCUSE_KINDS];
};

void history_init(struct history *history);
void history_release(struct history *history);
uint32_t history_add_key(struct history *history, const struct key_record *key);
/* Call it once, when all keys have their final names; history_find_key() needs it. */
void history_index_keys(struct history *history);
struct key_record *history_find_key(const struct history *history, struct view name);
/* Of the lists that items are pushed to; key_count: there are none. */
uint32_t history_first_queue(const struct history *history);
/* Begins an operation; a write of a value gets a new id. Returns its index: records move as the history grows. */
size_t history_begin(struct history *history, enum operation_name name, uint32_t client, uint32_t key,
                     struct instant now);
/* The operation uses this key too. */
void history_add_operation_key(struct history *history, size_t operation, uint32_t key);
/* A write that is on no disk may still reach a replica until then. */
void history_note_landing(struct key_record *key, struct instant until);
/* A write may have been applied, or may still be, without its client knowing. */
void history_note_doubt(struct key_record *key, struct instant since, struct instant now);
void history_end(struct history *history, size_t operation, enum op_outcome outcome, struct instant now);
void history_set_shown(struct history *history, size_t operation, const uint32_t *ids, uint32_t count,
                       struct instant asked);
void history_add_read(struct history *history, size_t operation, uint32_t id);
/* For an operation that has not ended, a time that never comes. */
struct instant operation_end(const struct op_record *operation);
bool operation_writes_value(enum operation_name name);
bool operation_writes_its_keys(enum operation_name name);
bool operation_is_flush(enum operation_name name);
/* Of one key, and changes nothing. */
bool operation_only_reads(enum operation_name name);
/* The command, where it is one. */
const char *operation_text(const struct history *history, const struct op_record *operation);
/* The operation uses the key. */
bool operation_is_on(const struct history *history, const struct op_record *operation, const struct key_record *key);

/* True if sim/checkers/account.h follows the key; sim/checkers/element_account.h follows the others. */
bool key_has_causal_account(const struct key_record *key);
/* The operation that reads all of the key by the command of its type. */
enum operation_name key_read_operation(const struct key_record *key);

struct view field_name(uint32_t field);
/* FIELDS: there is none of that name. */
uint32_t field_of_name(struct view name);

/* Values carry their id in front: "id:123:" and then filler. 0: no such text. */
uint32_t value_id_of(struct view bytes);
/* The number after the first colon, as in "field:7:"; 0 if there is none. */
uint32_t number_in_text(struct view text);
/* What a read shows of a field whose collection one client alone writes: a number, an id, of members of a set 1; 0: it
 * is not there. */
uint64_t key_shows(const struct key_record *key, uint32_t field);
/* The excuse for a field of a solo key that shows something else than key_shows() since that time. */
enum excuse key_excuse_for(const struct key_record *key, uint32_t field, uint64_t shown, struct instant since);

#endif
