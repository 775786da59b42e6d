#include "sim/world/self_checks.h"

#include "links/impairment.h"
#include "links/link_health.h"
#include "members/membership/advance.h"
#include "members/gossip/member_records.h"
#include "members/gossip/troubles.h"

enum { SLOW_FSYNC_MS = 200 };

static uint64_t machine_troubles(const struct node *node) {
    return (node_has_failed(node) ? TROUBLE_STORAGE_FAILED : 0U) |
           (node->disk_space.level >= SPACE_FULL ? TROUBLE_STORAGE_FULL : 0U) |
           (node->memory_is_short ? TROUBLE_MEMORY_SHORT : 0U) |
           (node->disk_delay_ns >= SLOW_FSYNC_MS * NS_PER_MS ? TROUBLE_DISK_SLOW : 0U);
}

void self_checks_run(struct self_checks *checks, struct node *node) {
    struct trend_sample sample = {.at_ms = node->cluster->world->now.ns / NS_PER_MS};
    struct health_report report = {0};
    if (!node->is_up || node->is_paused) {
        return;
    }
    if (checks->run != node->run) {
        *checks = (struct self_checks){.run = node->run};
    }
    for (uint32_t index = 0; index < node->shard_count; index++) {
        uint64_t vitals[VITAL_COUNT];
        shard_vitals(node->shards[index].shard, vitals);
        for (size_t i = 0; i < VITAL_COUNT; i++) {
            sample.vitals[i] += vitals[i];
        }
    }
    struct shard *first = node->shards[0].shard;
    sample.has_slow_cpu = impairment_slowness(first) == SLOWNESS_CPU;
    sample.is_catching_up = sample.vitals[VITAL_CATCHING_UP] > 0;
    troubles_tell(first,
                  machine_troubles(node) | (impairment_slowness(first) == SLOWNESS_DISK ? TROUBLE_DISK_SLOW : 0U));
    trends_check(&checks->trends, &sample, &report);
    link_health_check(first, &report);
    records_set_health(first, &report);
    advance_report_soon(first);
}
