/* A marker is a key in the target that exists while a copy is unfinished. It is the only state that outlives the
 * process. docs/internals/import.md has its formats.
 *
 * Invariant: unless `owns_all` is set, a key's record (own_keys.h) is in the marker before the key is written. */
#ifndef GRAMME_CLI_COPY_MARKER_H
#define GRAMME_CLI_COPY_MARKER_H

#include "cli/copy/key_scope.h"
#include "cli/copy/own_keys.h"

struct marker {
    struct remote *target;
    char key[64];
    struct buffer name;    /* of the source and the scope */
    struct buffer history; /* import/source_history.h */
    bool owns_all;         /* any key in the scope may be an outdated copy, so `own` has only rebuilt keys */
    struct own_keys own;
    bool is_current;  /* the stored marker has this format and this `owns_all` */
    uint64_t records; /* that it has */
};

/* `base_key` is IMPORT_MARKER_KEY or EXPORT_MARKER_KEY. */
void marker_init(struct marker *marker, struct remote *target, const char *base_key, struct view source_name,
                 const struct key_scope *scope);
void marker_release(struct marker *marker);
/* Returns whether an unfinished copy of that source and scope has left a marker, and takes over its contents. */
bool marker_load(struct marker *marker);
void marker_own_all(struct marker *marker);
/* Creates the marker, or stores a new `history`. */
void marker_store(struct marker *marker);
/* Stores the unsaved records of `own`. Returns job_ok(). */
bool marker_save_keys(struct marker *marker);
void marker_remove(struct marker *marker);

#endif
