#include "replica/hints/deferred_hints.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "replica/hints/hint_count.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"
#include "wire/repair/fence_message.h"

static uint8_t *entry_of(const struct shard *shard, struct view key) {
    return &shard->deferred_hints->epochs[trees_place(shard, key) % sizeof(shard->deferred_hints->epochs)];
}

/* The switch of a keyspace also waits for epochs, and asks for no confirmation. */
bool deferred_hints_add(struct shard *shard, const struct source *source, const struct message_put *put) {
    if (disk_space_takes_handoffs(&shard->load.disk) || source->lane == NULL || source->is_shipment ||
        source->is_from_log || !wire_id_is_delivery(put->request) ||
        !ring_is_owner(shard->ring, put->partition, shard->self) ||
        keyspace_of_key(shard->options.keyspaces, put->key)->is_switching) {
        return false;
    }
    if (shard->deferred_hints == NULL) {
        shard->deferred_hints = ARENA_ZEROED(&shard->permanent, struct deferred_hints, 1);
    }
    shard->deferred_hints->latest_epoch = max_u64(shard->deferred_hints->latest_epoch, put->fence + 1);
    *entry_of(shard, put->key) = (uint8_t)shard->deferred_hints->latest_epoch;
    return true;
}

bool deferred_hints_have(const struct shard *shard, struct view key, uint64_t epoch) {
    const struct deferred_hints *deferred = shard->deferred_hints;
    return deferred != NULL && deferred->latest_epoch >= epoch &&
           (uint8_t)(deferred->latest_epoch - *entry_of(shard, key)) <= deferred->latest_epoch - epoch;
}
