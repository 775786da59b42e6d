/* Keyspaces: the keys with a given prefix, with their quorums, conflict rule and durability. The longest prefix that
 * matches wins; the empty prefix is the default keyspace and always there. */
#ifndef GRAMME_RING_KEYSPACE_H
#define GRAMME_RING_KEYSPACE_H

#include "base/buffer.h"
#include "base/hashing/hash.h"
#include "base/limits.h"
#include "base/view.h"
#include "ring/region_options.h"

enum durability {
    DURABILITY_SYNC,     /* acknowledged means fsynced on W nodes */
    DURABILITY_INTERVAL, /* acknowledged means handed to the operating system; fsync each second */
    DURABILITY_NONE,     /* acknowledged means in memory */
};

enum conflict_rule { CONFLICT_SIBLINGS, CONFLICT_LWW };

/* The values are stored and sent. */
enum consistency { CONSISTENCY_EVENTUAL, CONSISTENCY_LINEARIZABLE };

/* The values are stored and sent. */
enum eviction_policy {
    EVICT_NOTHING,
    EVICT_ALLKEYS_LRU,
    EVICT_ALLKEYS_LFU,
    EVICT_ALLKEYS_RANDOM,
    EVICT_VOLATILE_LRU,
    EVICT_VOLATILE_LFU,
    EVICT_VOLATILE_RANDOM,
    EVICT_VOLATILE_TTL,
};

/* Whether the policy evicts only keys that have a TTL. */
static inline bool policy_is_volatile(enum eviction_policy policy) {
    return policy >= EVICT_VOLATILE_LRU;
}

/* The words that settings, commands and replies use, by enum value. All lists end with NULL. */
extern const char *const consistency_names[];
extern const char *const conflict_names[];
extern const char *const durability_names[];
extern const char *const policy_names[];

enum { KEYSPACE_PREFIX_SIZE = 128 };

struct keyspace {
    uint8_t prefix[KEYSPACE_PREFIX_SIZE];
    uint8_t prefix_bytes;
    uint8_t read_quorum;          /* R as configured; the effective one is min(R, n) */
    uint8_t write_quorum;         /* W */
    uint8_t primary_read_quorum;  /* PR: so many of the R are owners; 0: fallbacks count as they come */
    uint8_t primary_write_quorum; /* PW, likewise of the W; R and W themselves make strict quorums */
    bool is_read_quorum_fixed;    /* it was set to a number, and does not follow N (ring/default_quorums.h) */
    bool is_write_quorum_fixed;
    enum conflict_rule conflict;
    enum durability durability;
    enum eviction_policy policy;
    uint64_t max_bytes; /* `maxmemory`: the budget of its keys on each node; 0: none */
    struct region_options regions;
    enum consistency consistency; /* a linearizable keyspace uses majorities instead of the four quorums */
    bool is_switching;            /* its keys answer BUSY, because its consistency or its home is about to change */
};

static inline uint8_t majority_of(uint32_t replicas) {
    return (uint8_t)(replicas / 2 + 1);
}

static inline bool keyspace_is_linearizable(const struct keyspace *keyspace) {
    return keyspace->consistency == CONSISTENCY_LINEARIZABLE;
}

#define LINEARIZABLE_QUORUM_ERROR                                                                                      \
    "ERR a linearizable keyspace always uses a majority of the replicas; leave its quorums as they are, or use "       \
    "consistency eventual"

/* NULL, or the whole error if the keyspace's other settings do not suit its consistency. */
const char *keyspace_consistency_problem(const struct keyspace *keyspace);
/* Resets the settings that a linearizable keyspace must not inherit from the default one. */
void keyspace_make_linearizable(struct keyspace *keyspace);

static inline bool keyspace_is_cache(const struct keyspace *keyspace) {
    return keyspace->policy != EVICT_NOTHING;
}

/* Whether a switch of the key's keyspace stops the key. A regional key keeps its home, so it is served meanwhile. */
bool keyspace_switches_key(const struct keyspace *keyspace, struct view key);

static inline bool keyspace_limits_memory(const struct keyspace *keyspace) {
    return keyspace_is_cache(keyspace) || keyspace->max_bytes != 0;
}

struct keyspace_table {
    uint64_t version; /* 0: as configured; each change by command makes the next (members/settings/keyspaces.h) */
    struct keyspace keyspaces[LIMIT_KEYSPACES]; /* [0] is the default, prefix empty */
    size_t count;
    uint8_t replicas; /* the N that the default quorums are a majority of; 0: the one that the cluster began with */
};

/* The table with the default keyspace alone: R=2 W=2 siblings sync. */
void keyspace_table_init(struct keyspace_table *table);
/* False when the table is full, the prefix is too long or there already. */
bool keyspace_table_add(struct keyspace_table *table, const struct keyspace *keyspace);
/* Whether a keyspace is linearizable or switching. */
bool keyspace_table_has_linearizable(const struct keyspace_table *table);
struct view keyspace_prefix(const struct keyspace *keyspace);
/* `key` is a stored key, which may name a database or a page; `name` is a key as a client writes it. */
const struct keyspace *keyspace_of_key(const struct keyspace_table *table, struct view key);
const struct keyspace *keyspace_of_name(const struct keyspace_table *table, struct view name);
/* Independent of the order in which keyspaces were added, of the version, and of which quorums are fixed. Peers of one
 * version refuse a link on a mismatch. */
struct digest keyspace_table_digest(const struct keyspace_table *table);

void keyspace_table_encode(struct buffer *buffer, const struct keyspace_table *table);
/* The whole of `bytes`. False: malformed, and *ret_table is untouched. */
bool keyspace_table_decode(struct view bytes, struct keyspace_table *ret_table);

enum { KEYSPACE_UNCHANGED = 0xff, KEYSPACE_MAJORITY = 0xfe /* in place of R or W: the default */ };
#define KEYSPACE_MAJORITY_NAME   "majority"
#define KEYSPACE_BYTES_UNCHANGED UINT64_MAX

/* What a command asks of one keyspace: what it doesn't say stays, or is as in the default one where it is new. A
 * new keyspace does not inherit `maxmemory` or its policy. If the default keyspace or the one that has had its keys is
 * linearizable, it inherits from the latter, so that their consistency changes only on request. */
struct keyspace_change {
    bool removes;
    struct keyspace keyspace; /* numbers and choices: KEYSPACE_UNCHANGED where they aren't said */
    uint8_t region_options;   /* a bit for each one that it sets */
};

/* A change of the default keyspace that changes nothing yet. */
struct keyspace_change keyspace_change_none(void);
void keyspace_change_encode(struct buffer *buffer, const struct keyspace_change *change);
bool keyspace_change_decode(struct view bytes, struct keyspace_change *ret_change);
/* NULL, or the whole error: then the table may be half changed. `replicas`: N, above which no quorum may be. The
 * default quorums become a majority of `table->replicas`. */
const char *keyspace_table_change(struct keyspace_table *table, const struct keyspace_change *change,
                                  uint32_t replicas);
/* Compares the keyspaces that have the prefix's keys before and after a change. Returns whether those keys need a
 * switch (members/settings/keyspace_switch.h), and then sets the table for its duration. */
bool keyspace_table_plan_switch(const struct keyspace_table *before, const struct keyspace_table *after,
                                struct view prefix, struct keyspace_table *ret_during);

#endif
