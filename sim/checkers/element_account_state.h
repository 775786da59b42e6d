/* What the files of sim/checkers/element_account.h share. */
#ifndef GRAMME_SIM_CHECKERS_ELEMENT_ACCOUNT_STATE_H
#define GRAMME_SIM_CHECKERS_ELEMENT_ACCOUNT_STATE_H

#include "sim/checkers/element_account.h"

enum { CAUSES_MAX = 4 };

#define ANY_ELEMENT UINT32_MAX

/* A removal does not say which client asked for it. These are the operations that were under way and could have. */
struct causes {
    uint32_t operations[CAUSES_MAX];
    uint32_t count; /* may exceed the array */
};

/* What a coordinator stored or proposed at once. */
struct write_record {
    struct dot_set dots;
    struct dot_set part_dots; /* those that only the part has */
    struct instant made;
    uint32_t node;
    bool is_only_proposed; /* no store has had it, and its attempt may be void */
    struct write_record *next_proposed;
    /* A void attempt can be proposed after its command has ended. That is a violation only if it is stored. */
    struct version_record *removed_without_cause;
};

static inline bool write_has_happened(const struct write_record *write) {
    return !write->is_only_proposed;
}

struct removal_record {
    struct removal_record *next;
    const struct write_record *write;
    struct causes causes;
    /* The coordinator had seen the version removed already. Its write may or may not have been about that element. */
    bool is_given_up; /* its write was lost, and a stable point has kept the version */
    bool is_repeated;
};

struct version_record {
    struct map_node node;
    const struct element_key *key;
    const struct write_record *write;
    struct held_version held; /* without its bytes and resets */
    uint64_t hash;
    uint32_t id;
    uint32_t element;     /* its number in the key's element log, or ANY_ELEMENT for a string */
    struct causes causes; /* of a member of a set, which has no id */
    struct removal_record *removals;
    uint32_t holders;
    uint64_t mark; /* the latest record that had it */
    bool has_twin; /* a SET that was repeated, or a list item that moved back */
    bool has_expired;
    bool is_purged;
    bool is_given_up; /* no replica had it at a stable point */
};

struct version_list {
    struct version_record **items;
    uint32_t count;
    uint32_t capacity;
};

struct increment {
    const struct write_record *write;
    uint32_t id;
    uint32_t field;
    struct dot dot;
    struct hybrid_time time;
    struct dot_set seen;      /* the dots of the part that its coordinator had applied */
    struct instant stable_at; /* when it was first among the key's stable dots; 0: never */
};

/* A write that set or removed fields, and what its coordinator had seen. */
struct reset_record {
    const struct write_record *write;
    uint32_t field; /* ANY_ELEMENT: all of them */
    uint32_t increment_count;
    struct causes causes;
    struct dot_set part_dots;
    struct dot_set partial;
};

struct element_key {
    struct key_record *described;
    struct version_list versions;
    struct version_list open;                     /* those that nothing has removed, or that some node holds */
    struct version_list held[2 * SIM_NODES_MOST]; /* of each node: its own copy, and its hint */
    struct write_record *latest[SIM_NODES_MOST];  /* each node's last write, until its next record */
    struct write_record *only_proposed;           /* a list */
    struct write_record *proposed[SIM_NODES_MOST];
    struct dot_set assigned;
    /* Of the last leader that has prepared a staged tree. Its entry lacks the tree's dots, and another replica may be
     * the first to store them. */
    uint64_t staging_run;
    struct dot_set recorded;         /* merged from a redo record before their lock holder had written them */
    struct wall_time passed;         /* the latest deadline that any copy has found due */
    struct wall_time expired_before; /* the latest that any copy has recorded */
    struct dot_set stable;           /* every replica had these when it purged or forgot something */
    uint64_t records;
    /* It is an account of the bank, or a write could not be read because its node was rolled back to a
     * damaged tree. */
    bool is_unfollowed;
    struct increment *increments;
    uint32_t increment_count;
    struct reset_record *resets;
    uint32_t reset_count;
    struct instant last_set[FIELDS];
    uint64_t shown[FIELDS]; /* at the end */
};

struct element_key *element_key_of(const struct element_account *elements, const struct key_record *key);
void element_violate(const struct element_account *elements, const struct element_key *key, const char *promise,
                     const struct version_record *version, const char *what);
uint64_t element_flush_floor(const struct element_account *elements, const struct element_key *key);
/* Copies the runs, so that the set lasts for the whole run. */
struct dot_set element_keep_dots(struct element_account *elements, struct dot_set dots);

/* The operations under way that replace or remove the element. `includes_increments` also counts those that add to it.
 */
struct causes causes_find(const struct element_account *elements, const struct element_key *key, uint32_t element,
                          bool includes_increments);
/* Whichever of them it was, its client had an acknowledgement before that time. */
bool causes_are_acknowledged(const struct history *history, const struct causes *causes, struct instant before);

/* ---- increments.c ---- */

/* One command on a hash, a set or a sorted set, or a SET or DEL of its key. */
void increments_note_command(struct element_account *elements, struct element_key *key,
                             const struct write_record *write, const struct trace_record *record);
/* Reports it if an increment of that write belongs to the same command as another that has happened. */
void increments_check_once(struct element_account *elements, struct element_key *key, const struct write_record *write);
void increments_note_stable(struct element_key *key, struct instant now);
void increments_check_sum(const struct element_account *elements, const struct element_key *key, uint32_t field,
                          uint64_t sum);

#endif
