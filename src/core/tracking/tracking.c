#include "tracking/tracking.h"

#include "links/lane.h"
#include "tracking/changes.h"
#include "tracking/streams.h"
#include "tracking/transport.h"
#include "tracking/watchers.h"

enum { KEPT_LOOPBACK_BYTES = 64 * 1024 };

struct sync {
    uint64_t token;
    uint64_t ticket;
};

static struct shard *started(struct shard *shard) {
    if (shard->tracking == NULL) {
        shard->tracking = ARENA_ARRAY(&shard->permanent, struct tracking, 1);
        *shard->tracking = (struct tracking){.alarm.kind = ALARM_TRACKING, .flushes_seen = shard->floor.rises};
        shard->tracking->path = lanes_path(shard);
        tracking_streams_init(shard);
        tracking_changes_init(&shard->tracking->changes);
        watchers_init(shard);
    }
    return shard;
}

void tracking_stop(struct shard *shard) {
    if (shard->tracking != NULL) {
        shard->tracking->is_stopped = true;
    }
}

void tracking_release(struct shard *shard) {
    if (shard->tracking != NULL) {
        tracking_streams_release(shard);
        tracking_changes_release(&shard->tracking->changes);
        watchers_release(shard);
        buffer_release(&shard->tracking->loopback);
        buffer_release(&shard->tracking->syncs);
    }
}

/* ---- the front's port ---- */

static uint64_t port_watch(void *self, struct view key, uint64_t watch, uint64_t version) {
    return tracking_streams_watch(self, key, watch, version);
}

static void port_unwatch(void *self, uint64_t stream, uint64_t key_hash, uint64_t watch) {
    tracking_streams_unwatch(self, stream, key_hash, watch);
}

static void port_subscribe(void *self, struct view prefix) {
    tracking_streams_subscribe(started(self), prefix);
}

static void port_unsubscribe(void *self, struct view prefix) {
    tracking_streams_unsubscribe(self, prefix);
}

static bool port_find_client(void *self, uint64_t client) {
    return tracking_streams_find_client(started(self), client);
}

static void port_redirect(void *self, uint64_t client, struct view keys) {
    tracking_streams_redirect(self, client, keys);
}

static void port_sync(void *self, uint64_t token) {
    struct shard *shard = started(self);
    buffer_append(&shard->tracking->syncs, &(struct sync){.token = token}, sizeof(struct sync));
    shard->tracking->new_syncs++;
    tracking_streams_ask_for_confirmation(shard);
    transport_wake_at(shard, shard_now(shard));
}

const struct tracking_port *tracking_port(void) {
    static const struct tracking_port port = {
        .watch = port_watch,
        .unwatch = port_unwatch,
        .subscribe = port_subscribe,
        .unsubscribe = port_unsubscribe,
        .find_client = port_find_client,
        .redirect = port_redirect,
        .sync = port_sync,
    };
    return &port;
}

/* ---- messages ---- */

static void dispatch(struct shard *shard, const struct message_tracking *message) {
    if (tracking_is_for_tracker(message->verb)) {
        tracking_streams_receive(shard, message);
    } else {
        watchers_receive(shard, message);
    }
}

void tracking_receive(struct shard *shard, struct view body) {
    struct message_tracking message;
    if (!message_decode_tracking(body, &message) || !transport_is_own_node(shard, message.to)) {
        return;
    }
    if (message.to.value == transport_own_address(shard).value) {
        dispatch(started(shard), &message);
    } else {
        transport_send(started(shard), &message);
    }
}

/* Handling a message can add to the loopback buffer, so the messages are moved out of it first. */
static void deliver_loopback(struct shard *shard) {
    struct buffer *loopback = &shard->tracking->loopback;
    struct message_tracking message;
    while (buffer_size(loopback) > 0) {
        struct reader messages = reader_of(arena_copy(&shard->scratch, buffer_view(loopback)));
        buffer_clear(loopback);
        buffer_shrink(loopback, KEPT_LOOPBACK_BYTES);
        while (tracking_message_read(&messages, &message)) {
            dispatch(shard, &message);
        }
    }
}

/* ---- settling ---- */

static struct sync *sync_at(const struct tracking *tracking, size_t index) {
    return (struct sync *)(void *)(tracking->syncs.data + tracking->syncs.begin) + index;
}

/* A sync gets its ticket only here, so that it also waits for the reports that were still in the loopback buffer. */
static void complete_syncs(struct shard *shard) {
    struct tracking *tracking = shard->tracking;
    size_t count = buffer_size(&tracking->syncs) / sizeof(struct sync);
    for (; tracking->new_syncs > 0; tracking->new_syncs--) {
        sync_at(tracking, count - tracking->new_syncs)->ticket = tracking->last_ticket;
    }
    const uint64_t oldest_request = count > 0 ? tracking_streams_oldest(shard) : 0;
    const uint64_t oldest_change = tracking_changes_oldest(shard);
    for (; count > 0; count--) {
        const struct sync first = *sync_at(tracking, 0);
        if (first.ticket >= oldest_request || first.ticket >= oldest_change) {
            return;
        }
        buffer_consume(&tracking->syncs, sizeof(first));
        front_complete(shard->front, first.token, &(struct result){.outcome = OUTCOME_DONE}, shard_now(shard),
                       shard_wall(shard), &shard->scratch);
    }
}

void tracking_settle(struct shard *shard) {
    struct tracking *tracking = shard->tracking;
    if (tracking->flushes_seen != shard->floor.rises) {
        tracking->flushes_seen = shard->floor.rises;
        front_flush_caches(shard->front, FLUSH_ALL_TRACKING);
        watchers_reset(shard);
    }
    timers_cancel(&shard->timers, &tracking->alarm.timer);
    watchers_report_expiries(shard);
    do {
        deliver_loopback(shard);
        tracking_changes_send_due(shard);
        complete_syncs(shard);
        front_send_invalidations(shard->front);
    } while (buffer_size(&tracking->loopback) > 0);
}

void tracking_tick(struct shard *shard) {
    if (shard->tracking != NULL) {
        watchers_tick(shard);
        tracking_streams_tick(shard);
        front_tracking_tick(shard->front, shard_wall(shard));
        tracking_settle(shard);
    }
}

void tracking_figures(const struct shard *shard, const struct figure_list *list) {
    const struct tracking *tracking = shard->tracking;
    figure_level(list, VIEW("gramme_tracking_watches"), tracking != NULL ? tracking->watchers.watches.size : 0);
    figure_count(list, VIEW("gramme_tracking_resets"), tracking != NULL ? tracking->streams.failures : 0);
}
