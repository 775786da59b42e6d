#include "members/clock_bound.h"

#include "members/flush.h"
#include "members/witness.h"
#include "shared/shard_state.h"

/* A restart begins at the bound, so a lease is also how far a crash may move a clock ahead. */
enum { CLOCK_LEASE_MS = 10000 };

static write_handler on_durable;

static void bound_is_kept(struct shard *shard, struct hybrid_time bound) {
    clock_extend(&shard->clock, bound);
    flush_clock_extended(shard);
    witness_tell_all(shard);
}

void clock_bound_keep(struct shard *shard) {
    struct storage *storage = &shard->options.storage;
    struct hybrid_time bound;
    if (shard->bound_pending || !clock_wants_bound(&shard->clock, shard_wall(shard), CLOCK_LEASE_MS, &bound)) {
        return;
    }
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

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)id;
    shard->bound_pending = false;
    if (is_durable) {
        bound_is_kept(shard, shard->bound_wanted);
        shard->up.stamp_again(shard);
    }
}
