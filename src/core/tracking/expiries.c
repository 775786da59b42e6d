#include "tracking/expiries.h"

#include "links/lane.h"
#include "replica/key_version.h"
#include "tracking/transport.h"

struct expiring_key {
    struct map_node node;
    struct timer timer; /* in wall-clock milliseconds */
    struct blob name;
};

void tracking_expiries_init(struct tracking_expiries *expiries) {
    map_init(&expiries->by_key, 0);
    timers_init(&expiries->timers);
    pool_init(&expiries->pool, sizeof(struct expiring_key), 256);
    blobs_init(&expiries->names);
}

void tracking_expiries_release(struct tracking_expiries *expiries) {
    map_release(&expiries->by_key);
    timers_release(&expiries->timers);
    pool_release(&expiries->pool);
    blobs_release(&expiries->names);
}

static size_t bytes_of(const struct tracking_expiries *expiries) {
    return expiries->names.bytes_in_use + expiries->by_key.size * sizeof(struct expiring_key);
}

static struct expiring_key *find(const struct tracking_expiries *expiries, struct view name) {
    MAP_FOR_EACH_MATCH (struct expiring_key, key, node, &expiries->by_key, hash64(name, 0)) {
        if (view_equal(blob_view(&key->name), name)) {
            return key;
        }
    }
    return NULL;
}

static void forget(struct tracking_expiries *expiries, struct expiring_key *key) {
    timers_cancel(&expiries->timers, &key->timer);
    map_remove(&expiries->by_key, &key->node);
    blob_give(&expiries->names, &key->name);
    pool_give(&expiries->pool, key);
}

static void report_after(struct tracking_expiries *expiries, struct view name, uint64_t ms) {
    struct expiring_key *key = find(expiries, name);
    if (key == NULL) {
        key = pool_take(&expiries->pool);
        key->name = blob_copy(&expiries->names, name);
        map_insert(&expiries->by_key, &key->node, hash64(name, 0));
    } else if (key->timer.due.ns <= ms + 1) {
        return;
    }
    timers_schedule(&expiries->timers, &key->timer, (struct instant){ms + 1});
}

static uint64_t next_expiry_ms(struct shard *shard, const struct object *object, uint64_t from_ms) {
    return key_access_of(object, (struct hybrid_time){0}, (struct wall_time){from_ms}, &shard->scratch).next_expiry_ms;
}

/* The client's node may still show what has expired here, until its own clock has passed the expiry. */
void tracking_expiries_on_read(struct shard *shard, struct view key, const struct object *object) {
    const uint64_t now_ms = shard_wall(shard).ms;
    const uint64_t lag_ms = shard->tracking->watchers.clock_lag_ms + CLOCK_MARGIN_MS;
    const uint64_t expiry_ms = next_expiry_ms(shard, object, now_ms > lag_ms ? now_ms - lag_ms : 1);
    if (expiry_ms != 0) {
        report_after(&shard->tracking->expiries, key, expiry_ms < now_ms ? expiry_ms + lag_ms : expiry_ms);
    }
}

/* Keys that nobody has read leave half of the memory to those that somebody has. */
void tracking_expiries_on_write(struct shard *shard, struct view key, const struct object *object, bool is_cached) {
    struct tracking_expiries *expiries = &shard->tracking->expiries;
    struct expiring_key *known = find(expiries, key);
    const uint64_t expiry_ms =
        object != NULL ? next_expiry_ms(shard, object, shard_wall(shard).ms - CLOCK_MARGIN_MS) : 0;
    if (known != NULL) {
        forget(expiries, known);
    }
    if (expiry_ms != 0 && (is_cached || bytes_of(expiries) < shard->load.budget.tracking_bytes / 2)) {
        report_after(expiries, key, expiry_ms);
    }
}

bool tracking_expiries_take(struct shard *shard, struct view *ret_key) {
    struct tracking_expiries *expiries = &shard->tracking->expiries;
    const uint64_t now_ms = shard_wall(shard).ms;
    const bool is_full = bytes_of(expiries) > shard->load.budget.tracking_bytes;
    struct timer *due = timers_expire(&expiries->timers, (struct instant){is_full ? UINT64_MAX : now_ms});
    struct instant next;
    if (due != NULL) {
        struct expiring_key *key = CONTAINER_OF(due, struct expiring_key, timer);
        *ret_key = arena_copy(&shard->scratch, blob_view(&key->name));
        forget(expiries, key);
    } else if (timers_next(&expiries->timers, &next) && next.ns - now_ms <= HEARTBEAT_MS) {
        transport_wake_at(shard, instant_after_ms(shard_now(shard), next.ns - now_ms));
    }
    return due != NULL;
}
