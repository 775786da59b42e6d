#include "links/speed_verdict.h"

#include "base/numbers.h"

enum {
    KEEPING_FACTOR = 2,
    BUSY_PERCENT_MIN = 50, /* a thread with more time to spare builds up no queue */
    CPU_WINDOWS = 4,
    DISK_WINDOWS = 8, /* longer than a flush of a table, and than idle peers need to measure their disks */
    RECOVERY_WINDOWS = 4,
    HOLD_MS_MIN = 10000,
    HOLD_MS_MAX = 300000,
    HOLD_GROWTH = 4,
    RELAPSE_MS = 60000,
};

/* With equal CPU limits, or on a shared host, only the busiest node is kept from running. A peer with a similar
 * processor must therefore have shown that it can get clearly more done. */
static bool has_more_capacity(const struct speed_report *peer, const struct speed_report *own) {
    return (uint64_t)peer->unit_cpu_ns * SPEED_FACTOR <= own->unit_cpu_ns ||
           (uint64_t)peer->units_per_s * 2 >= (uint64_t)own->units_per_s * 3;
}

static bool cpu_is_slow(const struct speed_comparison *comparison, bool was_slow) {
    const uint64_t factor = was_slow ? KEEPING_FACTOR : SPEED_FACTOR;
    size_t measured = 0;
    size_t faster = 0;
    for (size_t i = 0; i < comparison->peer_count; i++) {
        const struct speed_report *peer = &comparison->peers[i];
        if (peer->unit_ns != 0) {
            const bool is_faster = peer->unit_ns * factor <= comparison->own.unit_ns;
            measured++;
            faster += is_faster && (was_slow || has_more_capacity(peer, &comparison->own)) ? 1 : 0;
        }
    }
    return 2 * faster > measured && (was_slow || (faster > 1 && comparison->busy_percent >= BUSY_PERCENT_MIN));
}

/* The writes of a hot key load at least two other disks, however many members are idle. */
uint32_t speed_common_disk_wait_ms(const struct speed_report *peers, size_t count) {
    uint64_t longest = 0;
    uint64_t second = 0;
    for (size_t i = 0; i < count; i++) {
        second = max_u64(second, min_u64(longest, peers[i].disk_wait_ms));
        longest = max_u64(longest, peers[i].disk_wait_ms);
    }
    return (uint32_t)(count > 2 ? second : longest);
}

/* This disk's best time is compared with the worst times of the others, so noise does not count against it. */
static bool disk_is_slow(const struct speed_comparison *comparison, bool was_slow) {
    const uint64_t common_ms = speed_common_disk_wait_ms(comparison->peers, comparison->peer_count);
    const uint64_t limit_ms = max_u64(comparison->fsync_ms_min, common_ms * SPEED_FACTOR);
    return was_slow ? (uint64_t)comparison->own.fsync_ms * SPEED_FACTOR >= limit_ms * KEEPING_FACTOR
                    : comparison->peer_count > 1 && comparison->own.fsync_ms >= limit_ms;
}

enum slowness speed_judge(const struct speed_comparison *comparison, enum slowness present) {
    if (cpu_is_slow(comparison, present == SLOWNESS_CPU)) {
        return SLOWNESS_CPU;
    }
    return disk_is_slow(comparison, present == SLOWNESS_DISK) ? SLOWNESS_DISK : SLOWNESS_NONE;
}

void lasting_slowness_observe(struct lasting_slowness *lasting, enum slowness window, struct instant now) {
    static const uint32_t needed[] = {
        [SLOWNESS_NONE] = RECOVERY_WINDOWS, [SLOWNESS_CPU] = CPU_WINDOWS, [SLOWNESS_DISK] = DISK_WINDOWS};
    lasting->streak = window == lasting->latest ? lasting->streak + 1 : 1;
    lasting->latest = window;
    if (window == lasting->verdict || lasting->streak < needed[window]) {
        return;
    }
    if (lasting->verdict == SLOWNESS_NONE) {
        const bool is_relapse = lasting->hold_ms != 0 && now.ns < instant_after_ms(lasting->changed, RELAPSE_MS).ns;
        lasting->hold_ms =
            is_relapse ? (uint32_t)min_u64((uint64_t)lasting->hold_ms * HOLD_GROWTH, HOLD_MS_MAX) : HOLD_MS_MIN;
    } else if (now.ns < instant_after_ms(lasting->changed, lasting->hold_ms).ns) {
        return;
    }
    lasting->verdict = window;
    lasting->changed = now;
}
