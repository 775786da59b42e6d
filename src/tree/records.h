/* The inside of a forest, private to this layer: a table of the records that it has loaded, created or deleted. */
#ifndef GRAMME_TREE_RECORDS_H
#define GRAMME_TREE_RECORDS_H

#include "tree/node.h"

struct forest_record {
    struct tree_node node;      /* first, so that a node leads to its record */
    struct view stored;         /* what the source returned; empty if the record was not loaded */
    enum forest_status status;  /* of the load */
    struct forest_record *next; /* in order of first use */
};

struct forest {
    struct forest_source source;
    struct forest_limits limits;
    struct forest_state state;
    uint64_t stored_last_id; /* records with higher ids are not in the store yet */
    struct arena *arena;
    enum forest_status status;
    size_t loaded_bytes;
    size_t reshapes; /* counts the nodes that were created or deleted */

    struct forest_record **slots; /* a hash table by id, with linear probing */
    size_t slot_count;            /* a power of two */
    size_t record_count;
    struct forest_record *first;
    struct forest_record **last_link;

    struct key_buffer scratch_key; /* for measuring a leaf */
};

/* Asks the source for a record, unless the forest already has an answer. A failure is only noted in the record's
 * status; it does not make the forest incomplete. A deleted record has no bytes. */
struct forest_record *forest_load(struct forest *forest, struct tree_node_id id);
/* The pointer's node if it is in memory and matches the pointer, or else NULL. For work that may be skipped. */
struct tree_node *forest_try_load(struct forest *forest, struct view pointer, uint32_t level);
/* Gives an edited node the version that follows the stored one, and returns that version for the node's pointer. The
 * node must not be a root. */
uint16_t forest_set_version(struct forest *forest, struct tree_node *node);
/* Makes the forest incomplete because the record is FOREST_WAITING or FOREST_UNREADABLE. */
void forest_require(struct forest *forest, struct forest_record *record);
/* A node with a new id and no bytes. */
struct tree_node *forest_create(struct forest *forest);
/* Deletes a record without loading it. */
void forest_delete(struct forest *forest, struct tree_node_id id);

#endif
