#include "tracking/changes.h"

#include "tracking/transport.h"

enum { REPORT_WAIT_MS = 50, WAITING_BYTES_MAX = 8 * 1024 * 1024 };

struct change {
    struct map_node node;
    struct list_node write; /* unless it is an expiry */
    struct timer timer;
    struct blob key;
    uint64_t ticket;
    uint64_t version; /* of the first report */
    uint64_t writer;
    uint32_t awaited; /* reports */
    bool has_several_versions;
};

void tracking_changes_init(struct tracking_changes *changes) {
    map_init(&changes->by_key, 0);
    list_init(&changes->writes);
    timers_init(&changes->timers);
    pool_init(&changes->pool, sizeof(struct change), 64);
}

void tracking_changes_release(struct tracking_changes *changes) {
    map_release(&changes->by_key);
    timers_release(&changes->timers);
    pool_release(&changes->pool);
}

/* Finds a change of the same key and kind, or adds one. */
static struct change *change_for(struct shard *shard, const struct message_tracking *report) {
    struct tracking_changes *changes = &shard->tracking->changes;
    const uint64_t hash = hash64(report->bytes, report->verb);
    MAP_FOR_EACH_MATCH (struct change, change, node, &changes->by_key, hash) {
        if (view_equal(blob_view(&change->key), report->bytes)) {
            return change;
        }
    }
    struct change *change = pool_take(&changes->pool);
    change->key = blob_copy(&shard->blobs, report->bytes);
    changes->bytes += sizeof(*change) + change->key.size;
    map_insert(&changes->by_key, &change->node, hash);
    timers_schedule(&changes->timers, &change->timer, instant_after_ms(shard_now(shard), REPORT_WAIT_MS));
    return change;
}

static void add_write(struct shard *shard, const struct message_tracking *report) {
    struct tracking_changes *changes = &shard->tracking->changes;
    struct change *change = change_for(shard, report);
    if (!list_node_linked(&change->write)) {
        list_push_back(&changes->writes, &change->write);
        change->ticket = ++shard->tracking->last_ticket;
        change->version = report->value;
    }
    change->has_several_versions = change->has_several_versions || report->value != change->version;
    change->writer = report->id != 0 ? report->id : change->writer;
    change->awaited = change->awaited > 0 ? change->awaited : transport_count_replicas(shard, report->bytes);
    if (change->awaited == 0 || --change->awaited == 0) {
        timers_schedule(&changes->timers, &change->timer, shard_now(shard));
    }
}

static void send_change(struct shard *shard, struct timer *timer) {
    struct tracking_changes *changes = &shard->tracking->changes;
    struct change *change = CONTAINER_OF(timer, struct change, timer);
    shard->listeners.cache->broadcast(shard->listeners.cache->self, blob_view(&change->key),
                                      change->has_several_versions ? 0 : change->writer);
    list_remove_if_linked(&change->write);
    changes->bytes -= sizeof(*change) + change->key.size;
    map_remove(&changes->by_key, &change->node);
    blob_give(&shard->blobs, &change->key);
    pool_give(&changes->pool, change);
}

/* Any number of nodes may report an expiry, so it always waits for the whole time. */
void tracking_changes_add(struct shard *shard, const struct message_tracking *report) {
    if (shard->tracking->changes.bytes >= WAITING_BYTES_MAX) {
        shard->listeners.cache->broadcast(shard->listeners.cache->self, report->bytes, 0);
    } else if (report->verb == TRACKING_STORED) {
        add_write(shard, report);
    } else {
        (void)change_for(shard, report);
    }
}

void tracking_changes_send_due(struct shard *shard) {
    struct timers *timers = &shard->tracking->changes.timers;
    struct timer *timer;
    struct instant next;
    while ((timer = timers_expire(timers, shard_now(shard))) != NULL) {
        send_change(shard, timer);
    }
    if (timers_next(timers, &next)) {
        transport_wake_at(shard, next);
    }
}

uint64_t tracking_changes_oldest(const struct shard *shard) {
    struct list_node *oldest = list_first(&shard->tracking->changes.writes);
    return oldest != NULL ? CONTAINER_OF(oldest, struct change, write)->ticket : UINT64_MAX;
}
