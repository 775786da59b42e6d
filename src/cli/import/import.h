/* What the ways of importing share: their options, and the rules for writing to the target. An export to a server is
 * an import with Gramme as its source.
 *
 * An import refuses a target that has a key of the same name as one of the source, unless it comes from an unfinished
 * import of that source. A marker (copy/marker.h) tells which those are. */
#ifndef GRAMME_CLI_IMPORT_IMPORT_H
#define GRAMME_CLI_IMPORT_IMPORT_H

#include "cli/copy/copier.h"

enum import_goal { GOAL_CHECK, GOAL_VERIFY, GOAL_COPY, GOAL_FOLLOW };

/* How many passes may find differences that nothing explains, before the import gives up. */
enum { IMPORT_REPAIRS_MAX = 5 };

struct import {
    struct job job;
    enum import_goal goal;
    bool replaces;
    bool uses_notifications;
    bool is_quick;
    bool trusts_replica;
    bool copies_users;
    bool resumes; /* an interrupted import of the same source */
    struct key_scope scope;
    struct marker marker;
    struct address target_address;
    struct remote target;
    struct copier copier;
    struct pass pass; /* the current or last one */
    /* If set, it replaces the marker key. It is called with `true` before the first write, and `false` at the end. */
    void (*set_marker)(void *self, bool is_unfinished);
    void *self;
    bool target_had_keys; /* that the import may have to overwrite or delete */
    uint64_t collisions;
    uint64_t settled_doubts; /* how many of the target's writes in doubt can no longer take effect */
};

/* Starts with the goal GOAL_CHECK, the default node, and all keys. */
struct import *import_new(const struct command *command, const char *target_name);
void import_free(struct import *import);
bool import_writes(const struct import *import);
/* Connects to Gramme as the target, unless the goal needs none. */
bool import_open_target(struct import *import);
/* Looks for a marker and for keys in the open target, if the goal writes. `marker_key` is as for marker_init(). */
bool import_begin(struct import *import, const char *marker_key, const char *source_name);
/* If so, pass the names of all keys of the source to import_find_collisions(), and then call
 * import_expect_no_collisions(), before the first write. */
bool import_may_collide(const struct import *import);
/* Names those of the keys that the target has. Returns job_ok(). */
bool import_find_collisions(struct import *import, uint64_t database, const struct view *keys, size_t count);
bool import_expect_no_collisions(struct import *import);
/* Clients may have written to the target since the interruption, so a loss needs consent. */
void import_announce_resumption(struct import *import);
/* Recommends `redis-mode single` on standard error, if the goal writes and the target looks like a cluster. Call it
 * after import_begin(), unless the source is known to be a cluster too. */
void import_advise_mode(struct import *import);
/* Sets the marker if the goal writes. Call it just before the first write. */
void import_mark(struct import *import);
/* Whether a write whose outcome is unknown may still take effect. */
bool import_has_doubts(const struct import *import);
/* Waits until all members are healthy, and every write in doubt is either visible or lost. */
bool import_settle(struct import *import);
/* Calls `run_pass` until the goal is reached, with `pass` prepared each time, and prints the result. Not for
 * GOAL_FOLLOW. */
void import_run_passes(struct import *import, bool (*run_pass)(void *self), void *self);
/* Removes the marker, unless the job has failed. Returns job_ok(). */
bool import_unmark(struct import *import);

#endif
