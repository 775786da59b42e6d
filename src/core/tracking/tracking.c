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

static alarm_handler on_alarm;

static struct shard *started(struct shard *shard) {
    if (shard->tracking == NULL) {
        shard->tracking = ARENA_ARRAY(&shard->permanent, struct tracking, 1);
        *shard->tracking = (struct tracking){.alarm.ring = on_alarm, .flushes_seen = shard->floor.rises};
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

/* ---- core/api.h ---- */

void core_set_cache_listener(struct shard *shard, const struct cache_listener *listener) {
    ENSURE(shard->listeners.cache == NULL);
    shard->listeners.cache = listener;
}

void core_subscribe(struct shard *shard, struct view prefix) {
    tracking_streams_subscribe(started(shard), prefix);
}

bool core_find_client(struct shard *shard, uint64_t client) {
    return tracking_streams_find_client(started(shard), client);
}

void core_sync_caches(struct shard *shard, uint64_t token) {
    (void)started(shard);
    buffer_append(&shard->tracking->syncs, &(struct sync){.token = token}, sizeof(struct sync));
    shard->tracking->new_syncs++;
    tracking_streams_ask_for_confirmation(shard);
    transport_wake_at(shard, shard_now(shard));
}

/* ---- messages ---- */

static void dispatch(struct shard *shard, const struct message_tracking *message) {
    if (tracking_is_for_tracker(message->verb)) {
        tracking_streams_receive(shard, message);
    } else {
        watchers_receive(shard, message);
    }
}

void tracking_receive(struct shard *shard, const struct source *source, struct view body) {
    (void)source;
    struct message_tracking message;
    if (shard->listeners.cache == NULL || !message_decode_tracking(body, &message) ||
        !transport_is_own_node(shard, message.to)) {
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
        shard->listeners.cache->synced(shard->listeners.cache->self, first.token);
    }
}

/* The pauses let the invalidations leave, or a client's queue would overflow and turn into a flush. */
static void end_lost_watches(struct shard *shard) {
    enum { BATCH_KEYS = 1024, BATCH_PAUSE_MS = 1 };
    struct instant *next = &shard->tracking->next_batch_at;
    if (next->ns != 0 && next->ns <= shard_now(shard).ns) {
        const bool has_ending = watchers_fire_ending(shard, BATCH_KEYS);
        const bool has_lost = shard->listeners.cache->invalidate_lost(shard->listeners.cache->self, BATCH_KEYS);
        *next = has_ending || has_lost ? instant_after_ms(shard_now(shard), BATCH_PAUSE_MS) : (struct instant){0};
    }
    if (next->ns != 0) {
        transport_wake_at(shard, *next);
    }
}

void tracking_settle(struct shard *shard) {
    struct tracking *tracking = shard->tracking;
    if (tracking->flushes_seen != shard->floor.rises) {
        tracking->flushes_seen = shard->floor.rises;
        caches_flush(shard, FLUSH_ALL_TRACKING);
        watchers_reset(shard);
    }
    timers_cancel(&shard->timers, &tracking->alarm.timer);
    watchers_report_expiries(shard);
    end_lost_watches(shard);
    do {
        deliver_loopback(shard);
        tracking_changes_send_due(shard);
        complete_syncs(shard);
        shard->listeners.cache->send(shard->listeners.cache->self);
    } while (buffer_size(&tracking->loopback) > 0);
}

void tracking_tick(struct shard *shard) {
    if (shard->tracking != NULL) {
        watchers_tick(shard);
        tracking_streams_tick(shard);
        shard->listeners.cache->tick(shard->listeners.cache->self);
        tracking_settle(shard);
    }
}

void tracking_figures(const struct shard *shard, const struct figure_list *list) {
    const struct tracking *tracking = shard->tracking;
    figure_level(list, VIEW("gramme_tracking_watches"), tracking != NULL ? tracking->watchers.watches.size : 0);
    figure_count(list, VIEW("gramme_tracking_resets"), tracking != NULL ? tracking->streams.failures : 0);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    tracking_settle(shard);
}
