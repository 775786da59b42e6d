/* `--follow` of an import or an export, for any kind of source. See docs/internals/import.md.
 *
 *      ATTACHING -> COPYING -> FOLLOWING --the operator--> DRAINING --no more writes--> COMPARING --equal--> DONE
 *                                                             ^                            |
 *                                                             +--a write or a difference---+
 *
 * A gap in the changes leads from any state back to ATTACHING. DONE means that one whole pass, which began after all
 * writes in doubt had settled, found no difference, and that neither the source nor its primary took a write during
 * that pass. */
#ifndef GRAMME_CLI_FOLLOW_CUT_OVER_H
#define GRAMME_CLI_FOLLOW_CUT_OVER_H

#include "cli/import/import.h"

enum follow_state { ATTACHING, COPYING, FOLLOWING, DRAINING, COMPARING, DONE };

struct source_status {
    uint64_t writes;   /* by clients, so far */
    size_t waiting;    /* changed keys that have not been applied */
    int64_t behind_ms; /* how much older than the last round its changes were */
    const char *gap;   /* why changes may have been missed, or NULL */
    bool saw_fault;    /* so --quick must compare */
};

struct followed_source {
    int64_t round_ms;
    void (*attach)(void *self); /* starts to collect changes, and clears the gap */
    void (*poll)(void *self);   /* may be NULL; see the job's `on_tick` */
    bool (*pass)(void *self);   /* runs the import's pass; returns false if it stopped early */
    bool (*apply)(void *self);  /* applies the changes so far; returns false if it could not */
    bool (*await)(void *self);  /* waits for changes that the source may report late */
    struct source_status (*status)(void *self);
};

/* Set the first three fields, and leave the rest zero. */
struct follower {
    struct import *import;
    const struct followed_source *source;
    void *self;
    struct job *job;
    enum follow_state state;
    uint32_t copy_count;   /* how often COPYING has begun */
    int64_t current_at_ms; /* when the last complete round began */
    uint64_t writes_seen;  /* the source's `writes` at `written_at_ms` */
    int64_t written_at_ms;
    int unexplained_passes;
};

void follower_run(struct follower *follower);
/* A pass asks this after each page. */
bool follower_continues_pass(const struct follower *follower);

#endif
