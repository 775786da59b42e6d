#include "links/gateway.h"

#include "links/lane.h"
#include "shared/shard_state.h"

bool gateway_find(struct shard *shard, struct region region, struct member_index *ret_gateway) {
    struct member_index *gateway = &shard->gateways[region.value];
    const size_t members = region.value == ring_home(shard->ring).value ? 0 : ring_member_count(shard->ring);
    for (size_t step = 0; step < members; step++) {
        if (ring_region_of(shard->ring, *gateway).value == region.value && peer_is_alive(shard, *gateway)) {
            *ret_gateway = *gateway;
            return true;
        }
        gateway->value = (uint16_t)((gateway->value + 1U) % members);
    }
    return false;
}
