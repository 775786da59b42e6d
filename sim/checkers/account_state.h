/* Between the account's own files: what it knows of each key. */
#ifndef GRAMME_SIM_CHECKERS_ACCOUNT_STATE_H
#define GRAMME_SIM_CHECKERS_ACCOUNT_STATE_H

#include "sim/checkers/account.h"

/* One dot: a write event of a key. */
struct stamp_record {
    struct map_node node;
    struct dot dot;
    uint32_t value_id; /* 0: a tombstone */
    uint32_t made_by;  /* node */
    struct digest hash;
    struct hybrid_time time;
    uint32_t *replaces; /* stamps of the key, by index */
    uint32_t replaces_count;
    uint32_t held_by;    /* how many nodes hold it as a value now */
    struct instant left; /* when the last node dropped it */
    struct instant made;
    uint32_t index;
    bool is_reaped;  /* a tombstone that some owner let go: what it replaced is rightly gone */
    bool is_buried;  /* a value that such a tombstone covers, or of a pruned actor: nobody may ever hold it again */
    bool is_pruned;  /* its actor's entry went from some vector: from then on no context tells that it was seen */
    bool is_reached; /* check_final */
    bool is_addition;
    bool is_only_proposed;            /* no store has had it, and its attempt may be void */
    bool is_only_merged;              /* from a redo record; its lock holder may yet write it too */
    uint64_t sum;                     /* of an addition: all that its actor had added by then */
    struct stamp_record *folded_into; /* of an addition: the counter that has absorbed its sum, or NULL */
    struct digest folded_hashes[4];   /* of the latest sums that folds have stored under this dot */
    uint32_t fold_count;
    uint32_t *resets; /* additions that its writer had seen, and replaced; by index */
    uint32_t reset_count;
};

struct held {
    uint32_t *stamps;
    uint32_t count;
};

struct account_key {
    struct map_node node;
    char name[KEY_NAME_SIZE];
    struct map by_dot;
    struct stamp_record **stamps;
    size_t count;
    size_t capacity;
    struct held held[2 * SIM_NODES_MOST]; /* by place: of each node its own copy, and its hint */
    uint32_t only_proposed;               /* how many stamps are */
    struct held draft;                    /* of the batch that is being proposed; it does not count in `held_by` */
    struct buffer drafts;                 /* struct drafted_sum, the latest last */
    uint64_t additions;                   /* at the end: what those that count come to */
    bool is_forgotten[SIM_NODES_MOST]; /* its record vanished there once: what it holds is not surely what it wrote */
    const struct key_record *described;
};

void account_violate(struct account *account, const char *format, const char *promise, const struct account_key *key,
                     struct dot dot, uint32_t value_id);
struct account_key *account_key_of(struct account *account, struct view name); /* which is added if it isn't there */
struct account_key *account_key_find(const struct account *account, struct view name);
struct stamp_record *stamp_find(const struct account_key *key, struct dot dot);
struct stamp_record *stamp_add(struct account_key *key, struct dot dot, const struct value *value, struct instant now);
/* That one rightly takes the place of the other. */
void stamp_replaces(struct stamp_record *stamp, uint32_t other);

/* Of the key's database: the greatest floor that any shard kept, as an integer. */
uint64_t account_floor(const struct account *account, const struct account_key *key);

/* account_counters.c. A stamp of a counter's key: whose addition it is, or which additions it replaces. */
void counter_stamped(struct account *account, struct account_key *key, struct stamp_record *stamp,
                     const struct object *object);
void addition_replaces(struct account_key *key, struct stamp_record *stamp, const struct held *own,
                       const struct object *object);
/* The delta of a redo record is being merged. Its lock holder may never have assigned its dot. */
void counter_recorded(struct account *account, struct account_key *key, struct stamp_record *stamp,
                      const struct object *delta);
/* Reports it if another stored addition belongs to the same command. */
void counter_check_added_once(struct account *account, const struct account_key *key, const struct stamp_record *stamp);
/* The node has folded the counters that it `held`. The final sum shows whether it has done so correctly. */
void counter_folded(struct account *account, struct account_key *key, const struct held *held,
                    const struct trace_record *record);
bool counter_is_known_fold(const struct stamp_record *stamp, const struct value *value);
/* Transactions that commit as a group write only the last of their sums. The account learns the others from drafts. */
void counter_drafted(struct account_key *key, struct dot dot, const struct object *object);
/* Adds the increments of the group that ends with `last`, except that one. Returns the latest, or NULL if none is new.
 */
const struct stamp_record *counter_add_group(struct account *account, struct account_key *key, uint32_t node,
                                             struct dot last);
void counter_check_final(struct account *account, struct account_key *key, const struct object *object,
                         struct hybrid_time flushed);

#endif
