#include "members/leaders/leader_claim.h"

#include "base/numbers.h"

enum {
    /* A quiet window takes one point of evidence away, and any other counts this much. */
    WINDOW_WEIGHT = 30,
    EVIDENCE_MAX = 4 * WINDOW_WEIGHT,
    SATURATED_WINDOWS_MAX = 6,
    TRIAL_WINDOWS = 20,
    CAPACITY_WINDOWS = 10 * 60 * 1000 / CLAIM_WINDOW_MS, /* the clients may have changed their requests by then */
    /* A pause ends a load. The next one may have cheaper requests, as an application has after an import. */
    QUIET_WINDOW_AGE = CAPACITY_WINDOWS / 4,
};

static bool is_quiet(const struct claim_window *window) {
    return window->own + window->others < CLAIM_REQUESTS_MIN;
}

/* A claim can make the others forward all their requests. Cluster clients already use each key's first replica, so they
 * would lose by it, even if one node gets most of their requests. */
static bool deserves_claim(const struct leader_claim *claim, const struct claim_window *window) {
    return window->own > 2 * window->others && window->avoidable > CLAIM_REQUESTS_MIN + window->others &&
           (claim->capacity == 0 || 5 * window->own < 4 * claim->capacity);
}

static bool keeps_claim(const struct claim_window *window) {
    return window->own > window->others && 2 * window->avoidable > CLAIM_REQUESTS_MIN + window->others;
}

static enum claim_change observe_without_claim(struct leader_claim *claim, const struct claim_window *window) {
    if (is_quiet(window)) {
        claim->evidence -= claim->evidence > 0 ? 1 : 0;
        return CLAIM_UNCHANGED;
    }
    claim->evidence = deserves_claim(claim, window) ? claim->evidence + WINDOW_WEIGHT : 0;
    if (claim->evidence < EVIDENCE_MAX) {
        return CLAIM_UNCHANGED;
    }
    const bool ends_trial = claim->capacity != 0 && claim->capacity_age <= TRIAL_WINDOWS;
    *claim = (struct leader_claim){
        .is_active = true, .evidence = EVIDENCE_MAX, .spread_requests = ends_trial ? window->own : 0};
    return CLAIM_BEGUN;
}

static enum claim_change observe_with_claim(struct leader_claim *claim, const struct claim_window *window) {
    if (window->is_saturated && !is_quiet(window) &&
        (claim->spread_requests == 0 || window->own < claim->spread_requests)) {
        claim->saturated_windows++;
        claim->saturated_requests += window->own;
    } else {
        claim->saturated_windows = 0;
        claim->saturated_requests = 0;
    }
    if (claim->saturated_windows == SATURATED_WINDOWS_MAX) {
        *claim = (struct leader_claim){.capacity = claim->saturated_requests / SATURATED_WINDOWS_MAX};
        return CLAIM_SATURATED;
    }
    if (keeps_claim(window) && !is_quiet(window)) {
        claim->evidence = EVIDENCE_MAX;
        return CLAIM_UNCHANGED;
    }
    claim->evidence -= (uint32_t)min_u64(claim->evidence, is_quiet(window) ? 1 : WINDOW_WEIGHT);
    if (claim->evidence > 0) {
        return CLAIM_UNCHANGED;
    }
    *claim = (struct leader_claim){0};
    return is_quiet(window) ? CLAIM_QUIET : CLAIM_OUTNUMBERED;
}

enum claim_change leader_claim_observe(struct leader_claim *claim, const struct claim_window *window) {
    const bool was_active = claim->is_active;
    if (claim->capacity != 0) {
        claim->capacity_age += is_quiet(window) ? QUIET_WINDOW_AGE : 1;
        claim->capacity = claim->capacity_age > CAPACITY_WINDOWS ? 0 : claim->capacity;
    }
    if (!window->is_fit) {
        *claim = (struct leader_claim){.capacity = claim->capacity, .capacity_age = claim->capacity_age};
        return was_active ? CLAIM_UNFIT : CLAIM_UNCHANGED;
    }
    return was_active ? observe_with_claim(claim, window) : observe_without_claim(claim, window);
}
