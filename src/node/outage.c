#include "node/outage.h"

bool outage_tick(struct outage_watch *outage, const struct shard *core) {
    if (core_may_serve_keys(core)) {
        *outage = (struct outage_watch){.has_served = true};
    } else if (outage->has_served && outage->ticks < OUTAGE_TICKS) {
        outage->ticks++;
        outage->declared_at = core_moment(core).now;
    }
    return outage->ticks == OUTAGE_TICKS;
}
