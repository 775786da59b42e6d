#include "server/loop/turn_meter.h"

#include "base/numbers.h"
#include "base/load/work_window.h"
#include "server/system/clock.h"

#include <uv.h>

/* Admitting less would not shorten a turn during which another program had the CPU, so only CPU time counts as work.
 * Reading it takes a system call, so it is read once a millisecond, which is enough to judge every long turn. */
void turn_meter_end(struct turn_meter *meter, struct shard *shard) {
    if (meter->began.ns == 0) {
        return;
    }
    const uint64_t now_ns = uv_hrtime();
    const uint64_t took_ns = now_ns - meter->began.ns;
    const bool goes_on = meter->has_unread_input && took_ns < WINDOW_INTERVAL_NS;
    const bool has_backlog = meter->has_backlog;
    meter->has_unread_input = meter->has_backlog = false;
    if (goes_on) {
        return;
    }
    uint64_t work_ns = took_ns;
    if (now_ns - meter->sampled_at.ns >= NS_PER_MS) {
        const uint64_t cpu_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);
        work_ns = min_u64(took_ns, cpu_ns - meter->sampled_cpu_ns);
        meter->sampled_at.ns = now_ns;
        meter->sampled_cpu_ns = cpu_ns;
    }
    meter->began.ns = 0;
    shard_report_turn(shard, work_ns, took_ns, has_backlog);
}
