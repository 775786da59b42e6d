#include "members/clock_bound.h"

#include "members/settings/flush.h"
#include "members/gossip/witness.h"
#include "shared/shard_state.h"
#include "links/clocks.h"
#include "links/impairment.h"

/* A restart begins at the bound, so a lease is also how far a crash may move a clock ahead. */
enum { CLOCK_LEASE_MS = 10000 };

static write_handler on_durable;

static void bound_is_kept(struct shard *shard, struct hybrid_time bound) {
    clock_extend(&shard->clock, bound);
    flush_clock_extended(shard);
    witness_tell_all(shard);
}

/* A bound can never be taken back, and a machine often boots with a wrong clock. */
static bool doubts_wall_clock(const struct shard *shard) {
    const uint64_t bound_ms = hybrid_time_wall(shard->clock.bound).ms;
    return bound_ms != 0 && shard_wall(shard).ms > bound_ms + CLOCK_SKEW_LIMIT_MS && clocks_await_peers(shard);
}

static void store_bound(struct shard *shard, struct hybrid_time bound) {
    struct storage *storage = &shard->options.storage;
    shard->bound_wanted_at = shard_now(shard);
    shard->bound_wanted = bound;
    switch (storage->remember_clock(storage->self, bound, write_token(shard, on_durable, 0))) {
    case STORAGE_FOUND:
        bound_is_kept(shard, bound);
        break;
    case STORAGE_PENDING:
        shard->bound_pending = true;
        break;
    case STORAGE_ABSENT:
    case STORAGE_DAMAGED:
    case STORAGE_ERROR:
        break; /* the store has stopped, and says so itself */
    }
}

void clock_bound_keep(struct shard *shard) {
    struct hybrid_time bound;
    if (!shard->bound_pending && !doubts_wall_clock(shard) &&
        clock_wants_bound(&shard->clock, shard_wall(shard), CLOCK_LEASE_MS, &bound)) {
        store_bound(shard, bound);
    }
}

void clock_bound_tick(struct shard *shard) {
    clock_bound_keep(shard);
    if (!shard->bound_pending && impairment_probes_disk(shard)) {
        store_bound(shard, shard->clock.bound);
    }
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)id;
    shard->bound_pending = false;
    if (is_durable && shard->bound_wanted.value > shard->clock.bound.value) {
        bound_is_kept(shard, shard->bound_wanted);
        shard_wake_for_versions(shard);
    }
}
