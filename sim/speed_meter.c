#include "sim/speed_meter.h"

#include "links/speed.h"
#include "sim/cluster.h"

enum { UNIT_NS = 1000 };

/* Work takes no virtual time. */
static uint64_t busy_ns(void *self) {
    (void)self;
    return 0;
}

static uint64_t fsync_ns(void *self) {
    const struct sim_shard *shard = self;
    return shard->node->last_sync_ns;
}

static struct cpu_times cpu_times(void *self) {
    (void)self;
    return (struct cpu_times){.unit_ns = UNIT_NS};
}

void sim_speed_meter_attach(struct sim_shard *shard) {
    shard->node->last_sync_ns = 0;
    speed_set_meter(shard->shard, (struct speed_meter){shard, busy_ns, fsync_ns, cpu_times});
}
