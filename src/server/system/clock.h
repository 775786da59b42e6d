/* The system's clocks. The monotonic one is for deadlines, and the time since 1970 is for expiry times. */
#ifndef GRAMME_SERVER_SYSTEM_CLOCK_H
#define GRAMME_SERVER_SYSTEM_CLOCK_H

#include <stdint.h>
#include <time.h>

static inline uint64_t clock_ns(clockid_t clock) {
    struct timespec now = {0};
    (void)clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static inline int64_t clock_now_ms(void) {
    return (int64_t)(clock_ns(CLOCK_MONOTONIC) / 1000000);
}

static inline uint64_t unix_time_ms(void) {
    return clock_ns(CLOCK_REALTIME) / 1000000;
}

#endif
