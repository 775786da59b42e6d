/* How much work a shard's clients may have started and not finished, in nanoseconds of expected CPU time. Started work
 * waits in queues that are not fair and where deadlines run, so the window should be just wide enough to keep the
 * shards busy. docs/internals/scheduling.md explains the rules.
 *
 * The sign of a congested processor is a shard's *delay*: the work in the turn that a message meets on average. Waiting
 * for a disk, a lock or another region leaves the turns short, so it widens the window. That stops at the amount of
 * work which finishes within a given latency, because more would only queue (Little's law). */
#ifndef GRAMME_BASE_LOAD_WORK_WINDOW_H
#define GRAMME_BASE_LOAD_WORK_WINDOW_H

#include "base/identity.h"

enum {
    WINDOW_INTERVAL_NS = 25000000,
    WINDOW_FIRST_NS = 4000000,
    WINDOW_REPORTED_DELAY_NS = 2000000, /* results report only longer delays */
    WINDOW_SEVERE_DELAY_NS = 10000000,
};

/* The window holds no more work than finishes within `latency_ns`, but can always hold `first_ns`. */
struct window_bound {
    uint64_t latency_ns;
    uint64_t first_ns;
};

struct work_window {
    uint64_t size_ns;
    uint64_t delay_ns;    /* of this shard */
    uint64_t finished_ns; /* the work that has finished within about the last latency; older work fades */
    uint64_t backlog_ns;  /* the work of the latest turns that have left requests unread */
    struct instant grows_from;
    struct instant tight_until;
    /* The rest describes the present interval. */
    struct instant began;
    uint64_t busy_ns;
    uint64_t turn_products; /* the sum of each turn's work times its duration, both in microseconds */
    uint64_t peer_delay_ns; /* the longest that a result has reported */
    bool has_held_back;     /* a command had to wait for the window, although the shard had time */
};

void work_window_init(struct work_window *window, struct instant now);
/* `has_backlog`: the turn has left requests unread. They wait for the next turn too, so its work counts again there. */
void work_window_count_turn(struct work_window *window, uint64_t work_ns, uint64_t took_ns, bool has_backlog);
void work_window_hear_delay(struct work_window *window, uint64_t delay_ns);
/* A cheap command has passed expensive ones. For a moment, its latency counts more than the size of their batches. */
void work_window_tighten(struct work_window *window, struct instant now);
/* Resizes the window if the interval is over. */
void work_window_update(struct work_window *window, struct instant now, struct window_bound bound);

#endif
