/* Decides whether this node should lead all its partitions, because the clients of its region use it. This is pure;
 * members/leaders/preferred_leader.h feeds it one *window* after another, and announces the result.
 *
 *     no claim --it gets over two thirds of the requests, in four windows in a row--> claims
 *         ^                                                                             |
 *         +---- at most half, in four in a row; a quiet minute; unfit; or saturated ----+
 *
 * Quiet windows interrupt no such series, so a load that comes in bursts counts too.
 *
 * A saturated node can do no more, but forwarding a cheap request costs it as much as serving it. Only a trial shows
 * which is better, so the node gives up its claim and compares the rates. It claims again if the rate has fallen. If
 * that happens right away, spreading the leaders was no help, and the node bears its saturation from then on. */
#ifndef GRAMME_CORE_MEMBERS_LEADERS_LEADER_CLAIM_H
#define GRAMME_CORE_MEMBERS_LEADERS_LEADER_CLAIM_H

#include <stdint.h>

enum {
    CLAIM_WINDOW_MS = 500,
    CLAIM_REQUESTS_MIN = 250, /* a window in which the whole region has fewer is *quiet* */
};

struct claim_window {
    uint64_t own;       /* requests of this node's clients */
    uint64_t avoidable; /* those of them that this node forwards only while it has no claim */
    uint64_t others;    /* requests of the clients of the region's other members */
    bool is_saturated;  /* one of this node's shards was busy all the time */
    bool is_fit;
};

enum claim_change { CLAIM_UNCHANGED, CLAIM_BEGUN, CLAIM_OUTNUMBERED, CLAIM_QUIET, CLAIM_UNFIT, CLAIM_SATURATED };

struct leader_claim {
    bool is_active;
    uint32_t evidence;
    uint32_t saturated_windows;  /* in a row */
    uint64_t saturated_requests; /* in those */
    uint64_t capacity;           /* the requests of a window when saturation last ended a claim; 0: forgotten */
    uint32_t capacity_age;       /* in windows */
    uint64_t spread_requests;    /* of a window in the trial that has led to this claim; 0: there was none */
};

enum claim_change leader_claim_observe(struct leader_claim *claim, const struct claim_window *window);

#endif
