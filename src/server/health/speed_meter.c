#include "server/health/speed_meter.h"

#include "base/ensure.h"
#include "base/numbers.h"
#include "links/speed.h"
#include "server/system/clock.h"
#include "server/loop/loop.h"
#include "server/storage/node_leaf.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Members compare the times of their units, so a change of the unit needs a new protocol version. */
enum { UNIT_STEPS = 2048, UNIT_TRIES = 3 };

static uint64_t busy_ns(void *self) {
    struct loop *loop = self;
    return uv_hrtime() - uv_metrics_idle_time(&loop->uv);
}

static uint64_t fsync_ns(void *self) {
    const struct loop *loop = self;
    return node_leaf_sync_delay_ns(loop->node->leaf);
}

/* The second number of the file (Linux, Documentation/scheduler/sched-stats.rst). */
static uint64_t runnable_ns(void) {
    char text[96] = {0};
    const int file = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return 0;
    }
    const char *space = read(file, text, sizeof(text) - 1) > 0 ? strchr(text, ' ') : NULL;
    (void)close(file);
    return space != NULL ? strtoull(space, NULL, 10) : 0;
}

/* Each step needs the one before it and no memory, so the time depends on neither the load nor the caches. The fastest
 * try is one that was not interrupted. */
static uint64_t unit_ns(void) {
    uint64_t fastest_ns = UINT64_MAX;
    for (int i = 0; i < UNIT_TRIES; i++) {
        const uint64_t began_ns = uv_hrtime();
        uint64_t value = began_ns;
        for (int step = 0; step < UNIT_STEPS; step++) {
            value = value * value + 1;
        }
        const volatile uint64_t result = value; /* or the compiler would remove the loop */
        (void)result;
        fastest_ns = min_u64(fastest_ns, uv_hrtime() - began_ns);
    }
    return max_u64(fastest_ns, UNIT_STEPS / 2); /* a coarse clock must not make the processor look fast */
}

static struct cpu_times cpu_times(void *self) {
    (void)self;
    return (struct cpu_times){.thread_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID),
                              .runnable_ns = runnable_ns(),
                              .process_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID),
                              .unit_ns = unit_ns()};
}

/* With this option, libuv looks for events before it blocks, and counts only the blocking as idle. */
void speed_meter_attach(struct loop *loop) {
    const int status = uv_loop_configure(&loop->uv, UV_METRICS_IDLE_TIME);
    ENSURE(status == 0);
    speed_set_meter(loop->shard, (struct speed_meter){loop, busy_ns, fsync_ns, cpu_times});
}
