/* Between the account's own files: what it knows of each key. */
#ifndef GRAMME_SIM_ACCOUNT_STATE_H
#define GRAMME_SIM_ACCOUNT_STATE_H

#include "sim/account.h"

enum { FOLLOWERS_KEPT = 8 };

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
    bool is_again;   /* of a SET that is about to be stamped again: several may be, of one node on one key */
    bool is_reaped;  /* a tombstone that some owner let go: what it replaced is rightly gone */
    bool is_buried;  /* a value that such a tombstone covers, or of a pruned actor: nobody may ever hold it again */
    bool is_pruned;  /* its actor's entry went from some vector: from then on no context tells that it was seen */
    bool is_reached; /* check_final */
    bool is_addition;
    uint64_t sum;     /* of an addition: all that its actor had added by then */
    uint32_t *resets; /* additions that its writer had seen, and replaced; by index */
    uint32_t reset_count;
    uint8_t field;                      /* of a collection, 1 for the first; 0: the event is none of a field */
    bool is_removal;                    /* of a field: an event without a value, or with a tombstone */
    struct instant acknowledged;        /* of a removal, and of a set: since when its client knows */
    uint32_t followers[FOLLOWERS_KEPT]; /* stamps that replaced this one, but for additions; by index */
    uint32_t follower_count;
    bool is_followed; /* by whatever stamp */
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
    uint64_t additions;                   /* at the end: what those that count come to */
    bool is_forgotten[SIM_NODES_MOST]; /* its record vanished there once: what it holds is not surely what it wrote */
    const struct key_record *described;
    uint64_t shown[FIELDS]; /* of a collection, at the end: what a reader must be shown */
};

void account_violate(struct account *account, const char *format, const char *promise, const struct account_key *key,
                     struct dot dot, uint32_t value_id);
struct account_key *account_key_of(struct account *account, struct view name); /* which is added if it isn't there */
struct account_key *account_key_find(const struct account *account, struct view name);
/* That one rightly takes the place of the other. */
void stamp_replaces(struct account_key *key, struct stamp_record *stamp, uint32_t other);

/* Of the key's database: the greatest floor that any shard kept, as an integer. */
uint64_t account_floor(const struct account *account, const struct account_key *key);

/* account_counters.c. A stamp of a counter's key: whose addition it is, or which additions it replaces. */
void counter_stamped(struct account *account, struct account_key *key, struct stamp_record *stamp,
                     const struct object *object);
/* The latest stamp, of a counter of the key or of a field. */
void addition_stamped(struct account *account, struct account_key *key, struct stamp_record *stamp,
                      const struct value *value);
/* The latest stamp replaces the additions that the object has seen: those to its field, or all. */
void additions_reset(struct account_key *key, struct stamp_record *stamp, const struct object *object);
/* Every addition to the key (0) or the field that the object has seen, but for those that were replaced by who had seen
 * them, or flushed. */
uint64_t additions_that_count(struct account *account, const struct account_key *key, const struct object *object,
                              uint8_t field);
void addition_replaces(struct account_key *key, struct stamp_record *stamp, const struct held *own,
                       const struct object *object);
void counter_check_final(struct account *account, struct account_key *key, const struct object *object);

/* account_elements.c. The latest stamp is that of a change to a field; `own`: what its coordinator held before. */
void field_stamped(struct account *account, struct account_key *key, struct stamp_record *stamp,
                   const struct element_change *change, const struct held *own, const struct object *object);
/* The same of a list: a removal took away all that its coordinator knows of and has no more. (Who was given it is
 * judged apart: queues.h.) */
void item_stamped(struct account_key *key, struct stamp_record *stamp, bool is_removal, const struct held *own,
                  const struct object *object);
/* No value of a field lies beside a write that had seen and replaced it. */
void fields_check_held(struct account *account, struct account_key *key, const struct object *object);
/* After what can be reached has been marked. */
void fields_check_final(struct account *account, struct account_key *key, const struct object *object);

#endif
