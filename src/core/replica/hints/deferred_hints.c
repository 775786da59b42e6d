#include "replica/hints/deferred_hints.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "replica/due.h"
#include "replica/hints/hint_count.h"
#include "replica/sync/trees.h"
#include "ring/page.h"
#include "shared/shard_state.h"
#include "wire/fence_message.h"

static uint8_t *entry_of(const struct shard *shard, struct view key) {
    return &shard->deferred_hints->epochs[trees_place(shard, key) % sizeof(shard->deferred_hints->epochs)];
}

/* The switch of a keyspace and the conversion of old data also wait for epochs, and ask for no confirmation. */
static bool only_purges_wait_for(const struct shard *shard, struct view key, const struct object *stored,
                                 const struct object *hint) {
    return !keyspace_of_key(shard->options.keyspaces, key)->is_switching && !page_is(key) &&
           !due_needs_conversion(stored) && !due_needs_conversion(hint);
}

bool deferred_hints_add(struct shard *shard, const struct source *source, const struct message_put *put,
                        const struct object *stored, const struct object *hint) {
    if (disk_space_takes_handoffs(&shard->load.disk) || source->lane == NULL || source->is_shipment ||
        !wire_id_is_delivery(put->request) || !ring_is_owner(shard->ring, put->partition, shard->self) ||
        !only_purges_wait_for(shard, put->key, stored, hint)) {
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
