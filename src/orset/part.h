/* A collection as a part of its key's object (version/object.h).
 *
 * A part is an immutable value, like the rest of an object. Each command opens a view on it and commits the view into a
 * new part, which carries the nodes that are not stored yet and the ranges for its delta. A script can therefore go
 * back to an earlier part at no cost. Committing from an earlier part invalidates the later ones.
 *
 * Releases before 0.3.0 stored elements as values of the object. They move into the part when the
 * object gets one. They keep their dots, so replicas can convert at different times and still merge. */
#ifndef GRAMME_ORSET_PART_H
#define GRAMME_ORSET_PART_H

#include "orset/write.h"

struct part_env {
    /* Loads a stored node, like a forest_source. */
    enum forest_status (*load)(void *self, uint64_t generation, struct tree_node_id id, struct view *ret_node);
    void *self;
    struct forest_limits limits;
    struct hybrid_time floor;
    size_t step_bytes;
    bool is_linearizable; /* each write has seen all earlier ones */
    /* A view that was not complete, for the owner of the environment to look at; NULL at first. */
    const struct orset *failed;
};

/* Opens the object's part, or makes one from its values. NULL if the part is not a valid header. */
struct orset *part_open(const struct object *object, struct part_env *env, struct arena *arena);
/* Notes the view in the environment if it is not complete. */
bool part_is_complete(const struct orset *set, struct part_env *env);
/* The object with the complete view as its part. */
struct object part_commit(const struct object *object, struct orset *set);
/* Likewise after a write that has ended with that delta. */
struct object part_commit_write(const struct object *object, const struct orset_write *write,
                                const struct update *delta);

/* What another node's object says about the collection, as an update. A header with nodes gives only a summary. An
 * object without a part counts as one piece over all keys. False if the part is malformed. */
bool part_as_update(const struct object *object, struct arena *arena, struct update *ret_update);
/* The object for other replicas: its part becomes the delta of all writes since it was stored. False if a node is not
 * in memory. */
bool part_delta(const struct object *object, struct part_env *env, struct arena *arena, struct object *ret_delta);
/* The object with an update as its part. */
struct object part_of_update(const struct object *object, const struct update *update, struct arena *arena);

/* Its elements, including any that have expired; 0 for NULL. */
uint64_t part_count(const struct collection_part *part);

/* The first time after `after` at which a field expires; 0: none does. It reads the tree only if a stored field had
 * expired by then. If that needs a node which is not in memory, the result is the lower bound `after` + 1, and the
 * view is noted in `env`. Without an environment, only the header is in memory. */
struct wall_time part_next_field_expiry(const struct object *object, struct wall_time after, struct part_env *env,
                                        struct arena *arena);

/* The records to write or delete when the part is stored. */
const struct forest_change *part_node_changes(const struct collection_part *part, struct arena *arena,
                                              uint32_t *ret_count);
/* The bytes of those records. */
size_t part_changed_bytes(const struct collection_part *part);
/* Copies the changes of `from` to the arena, for a copy of the part that was encoded and decoded. */
const struct collection_part *part_with_changes_of(const struct collection_part *part,
                                                   const struct collection_part *from, struct arena *arena);

/* The visible elements as the values of an object, for commands that read a whole collection at another node. False if
 * they would take more than `bytes_max`. */
bool part_expand(struct orset *set, struct wall_time now, size_t bytes_max, struct object *ret_object);

#endif
