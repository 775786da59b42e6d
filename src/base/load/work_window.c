#include "base/load/work_window.h"

#include "base/numbers.h"

enum {
    TIGHT_MS = 100,
    FLOOR_MIN_NS = 50000,
    TIME_MAX_NS = 1000000000, /* for the window, and for one measurement */
    BACKLOG_MAX_NS = 250000000,
    DELAYS_WITHOUT_GROWTH = 3,
    UNUSED_DIVISOR = 8,
    BUSY_PERCENT = 75,
};

struct window_limits {
    uint64_t delay_ns;
    uint64_t floor_ns;
};

/* The usual limits leave batches as large as without a window. The tight limits cost a bulk load about a quarter of its
 * speed. */
static const struct window_limits usual_limits = {.delay_ns = 4000000, .floor_ns = WINDOW_FIRST_NS};
static const struct window_limits tight_limits = {.delay_ns = 700000, .floor_ns = 400000};

void work_window_init(struct work_window *window, struct instant now) {
    *window = (struct work_window){.size_ns = WINDOW_FIRST_NS, .began = now};
}

void work_window_count_turn(struct work_window *window, uint64_t work_ns, uint64_t took_ns, bool has_backlog) {
    work_ns += window->backlog_ns;
    window->backlog_ns = has_backlog ? min_u64(work_ns, BACKLOG_MAX_NS) : 0;
    window->busy_ns += took_ns;
    window->turn_products += (min_u64(work_ns, TIME_MAX_NS) / NS_PER_US) * (min_u64(took_ns, TIME_MAX_NS) / NS_PER_US);
}

void work_window_hear_delay(struct work_window *window, uint64_t delay_ns) {
    window->peer_delay_ns = max_u64(window->peer_delay_ns, min_u64(delay_ns, TIME_MAX_NS));
}

void work_window_tighten(struct work_window *window, struct instant now) {
    window->tight_until = instant_after_ms(now, TIGHT_MS);
}

/* Background work lengthens turns too, and must not shut the clients out. The floor gives way only to a delay that
 * shows the expected costs to be far too low, or many shards to be sending to one. Their floors add up there, so the
 * floor falls with the square of the delay. */
static uint64_t floor_ns(struct window_limits limits, uint64_t delay_ns) {
    const uint64_t severe_ns = max_u64(delay_ns, WINDOW_SEVERE_DELAY_NS);
    return max_u64(limits.floor_ns * WINDOW_SEVERE_DELAY_NS / severe_ns * WINDOW_SEVERE_DELAY_NS / severe_ns,
                   FLOOR_MIN_NS);
}

static uint64_t next_size_ns(const struct work_window *window, struct window_limits limits, uint64_t delay_ns,
                             struct instant now) {
    const uint64_t size_ns = window->size_ns;
    if (delay_ns > limits.delay_ns) {
        return max_u64(size_ns * limits.delay_ns / delay_ns,
                       min_u64(floor_ns(limits, delay_ns), size_ns + size_ns / 2));
    }
    /* A peer that is in the middle of a long turn reports nothing. */
    if (now.ns < window->grows_from.ns) {
        return size_ns;
    }
    if (window->has_held_back || size_ns < WINDOW_FIRST_NS) {
        return min_u64(size_ns + size_ns / 2, TIME_MAX_NS);
    }
    return max_u64(size_ns - size_ns / UNUSED_DIVISOR, WINDOW_FIRST_NS);
}

/* A slow fsync completes many commands at once, which makes a long turn on a shard that has time to spare. */
static uint64_t measured_delay_ns(const struct work_window *window, struct window_limits limits, uint64_t elapsed_ns) {
    const uint64_t delay_ns = window->turn_products / (elapsed_ns / NS_PER_US) * NS_PER_US;
    const bool is_busy = window->busy_ns >= elapsed_ns / 100 * BUSY_PERCENT;
    return is_busy || delay_ns > WINDOW_SEVERE_DELAY_NS
               ? delay_ns
               : min_u64(delay_ns, min_u64(limits.delay_ns, WINDOW_REPORTED_DELAY_NS));
}

void work_window_update(struct work_window *window, struct instant now, struct window_bound bound) {
    const uint64_t elapsed_ns = now.ns - window->began.ns;
    if (elapsed_ns < WINDOW_INTERVAL_NS) {
        return;
    }
    const struct window_limits limits = now.ns < window->tight_until.ns ? tight_limits : usual_limits;
    const uint64_t own_delay_ns = measured_delay_ns(window, limits, elapsed_ns);
    const uint64_t delay_ns = max_u64(own_delay_ns, window->peer_delay_ns);
    const uint64_t finished_ns = min_u64(window->finished_ns, TIME_MAX_NS);
    const uint64_t size_max_ns = max_u64(finished_ns, max_u64(bound.first_ns, FLOOR_MIN_NS));
    *window =
        (struct work_window){.size_ns = min_u64(next_size_ns(window, limits, delay_ns, now), size_max_ns),
                             .finished_ns = finished_ns * bound.latency_ns / (bound.latency_ns + elapsed_ns),
                             .backlog_ns = window->backlog_ns,
                             .delay_ns = own_delay_ns,
                             .tight_until = window->tight_until,
                             .grows_from.ns = max_u64(window->grows_from.ns, now.ns + DELAYS_WITHOUT_GROWTH * delay_ns),
                             .began = now};
}
