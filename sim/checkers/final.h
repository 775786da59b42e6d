/* What must hold when everything has healed: G5 (owners equal byte for byte), G17 (sequences of plain SETs leave one
 * value, the last), expiry as last set, and the causal account of every key (G1, G2, G4). Reads the disks, not the
 * nodes. */
#ifndef GRAMME_SIM_CHECKERS_FINAL_H
#define GRAMME_SIM_CHECKERS_FINAL_H

#include "sim/world/cluster.h"
#include "sim/checkers/element_account.h"
#include "version/object.h"

/* Every object on the node's disk, hints among them. */
void final_each_object(struct node *node, struct arena *arena,
                       void (*visit)(void *self, struct node *node, bool is_hint, struct view key,
                                     const struct object *object),
                       void *self);

/* How many nodes would still hold the value, or something that follows it, if all crashed now (G14): owners and
 * fallbacks, and owners alone: those that reads ask. `regions` has a bit for each region to look at; 0 means all. */
struct durable_copies {
    uint32_t all;
    uint32_t owners;
};
struct durable_copies final_durable_copies(struct cluster *cluster, uint32_t regions, struct account *account,
                                           struct view key, uint32_t value_id);

/* The nodes whose logs have the key's delta with that greatest time. */
struct durable_copies final_logged_copies(struct cluster *cluster, uint32_t regions, struct view key,
                                          struct hybrid_time time);
/* Like final_durable_copies(), for one dot. */
struct durable_copies final_durable_copies_of_dot(struct cluster *cluster, uint32_t regions, struct view key,
                                                  struct dot dot);

/* The node's own copy of the key after a crash; absent if it would have none. */
struct object final_durable_object(struct cluster *cluster, const struct node *node, struct view key);
/* False if the node would have a hint of the key after a crash, but not all its tree nodes. */
bool final_hint_is_intact(struct cluster *cluster, const struct node *node, struct view key);

struct tree_owner {
    uint64_t generation;
    struct view key;
};

struct tree_owners {
    struct tree_owner *all;
    size_t count;
};

/* The collections on the node's disk. They are valid until the disk changes or the world's next event. */
struct tree_owners final_tree_owners(struct node *node);
/* The key whose tree has the node of that record; empty if there is none. */
struct view final_owner_of_node(struct tree_owners owners, struct view record_key);

/* The node would hold the value of one of the keys after a crash, and not that of the other. */
bool final_has_half(struct cluster *cluster, struct account *account, const struct node *node, struct view first,
                    struct view second, uint32_t value_id);

/* After a crash of all, the owner would hold or cover every value of the object: a hint may leave (G9). */
bool final_is_home(struct cluster *cluster, const struct node *owner, struct view key, const struct object *object);

/* `is_agreed` has an entry for each key. An entry stays true only if all owners durably hold the same records of the
 * key, and no other node holds a record or a hint of it. */
void final_keep_agreed(struct cluster *cluster, const struct history *history, bool *is_agreed);
/* The contents of a key whose replicas have equal records, without what flushes have deleted. They come from the first
 * replica that has lost no tree node of the key, and live in scratch memory. */
struct contents final_contents_of(struct cluster *cluster, const struct account *account, const struct key_record *key);

/* Whether all keys have converged, and nothing is left that a purge or a sweep could remove now. */
bool final_is_tidy(struct cluster *cluster, const struct account *account);

/* Writes the first violation found and fails the world; nothing when all holds. */
void final_check(struct cluster *cluster, struct history *history, struct element_account *elements, char *violation,
                 size_t violation_bytes);

/* Whether all replicas of the key, in all regions, have what this node has. */
bool final_replicas_agree(struct cluster *cluster, struct node *node, struct view key);

#endif
