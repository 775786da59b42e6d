#include "tracking/streams.h"

#include "base/mutant.h"
#include "coordinator/regions/region_choice.h"
#include "links/progress.h"
#include "links/lane.h"
#include "tracking/changes.h"
#include "tracking/transport.h"
#include "wire/operation.h"

/* A stream's id ends in its destination: an address, and one of these bits unless it is for watches. A replica resets
 * subscriptions more often than watches, so they do not share a stream. */
enum { FOR_REDIRECTS = 1 << 16, FOR_PREFIXES = 1 << 17, DESTINATION_BITS = 18 };

enum subscription_state {
    UNSUBSCRIBED,
    SUBSCRIBING_LATE, /* clients have been caching without this stream, so its confirmation flushes them */
    SUBSCRIBED,
};

struct stream {
    struct map_node node;
    uint64_t id;
    uint64_t sent;
    uint64_t received;
    uint64_t watches;
    enum subscription_state subscription;
    uint64_t requested; /* the tickets of the last SUBSCRIBE or FIND, of the last PING and of the last PONG */
    uint64_t pinged;
    uint64_t confirmed;
    struct instant pinged_at;
    struct instant answered_at;
};

void tracking_streams_init(struct shard *shard) {
    struct tracking_streams *streams = &shard->tracking->streams;
    map_init(&streams->by_destination, 0);
    pool_init(&streams->pool, sizeof(struct stream), 16);
    /* Other nodes may still have the streams of this node's last incarnation. */
    streams->last_serial =
        hash64(view_of(&shard->options.run, sizeof(shard->options.run)), 0) >> (DESTINATION_BITS + 1);
}

void tracking_streams_release(struct shard *shard) {
    map_release(&shard->tracking->streams.by_destination);
    pool_release(&shard->tracking->streams.pool);
}

/* ---- one stream ---- */

static struct stream *stream_of(struct map_node *node) {
    return node != NULL ? CONTAINER_OF(node, struct stream, node) : NULL;
}

static struct stream *each_stream(const struct shard *shard, struct map_cursor *cursor) {
    return stream_of(map_each(&shard->tracking->streams.by_destination, cursor));
}

static struct shard_address address_of(const struct stream *stream) {
    return (struct shard_address){(uint16_t)stream->id};
}

static struct stream *find_by_destination(const struct shard *shard, uint32_t destination) {
    return stream_of(map_first(&shard->tracking->streams.by_destination, destination));
}

static struct stream *find_by_id(const struct shard *shard, uint64_t id) {
    struct stream *stream = find_by_destination(shard, (uint32_t)(id % (1U << DESTINATION_BITS)));
    return stream != NULL && stream->id == id ? stream : NULL;
}

/* NULL if the destination is unreachable. */
static struct stream *open_stream(struct shard *shard, uint32_t destination) {
    struct tracking_streams *streams = &shard->tracking->streams;
    if (!transport_reaches(shard, (struct shard_address){(uint16_t)destination})) {
        return NULL;
    }
    struct stream *stream = find_by_destination(shard, destination);
    if (stream == NULL) {
        stream = pool_take(&streams->pool);
        stream->id = ++streams->last_serial << DESTINATION_BITS | destination;
        stream->pinged_at = shard_now(shard);
        stream->answered_at = shard_now(shard);
        map_insert(&streams->by_destination, &stream->node, destination);
    }
    return stream;
}

static void send_on(struct shard *shard, struct stream *stream, struct message_tracking message) {
    message.from = transport_own_address(shard);
    message.to = address_of(stream);
    message.stream = stream->id;
    message.number = stream->sent++;
    transport_send(shard, &message);
}

static void request(struct shard *shard, struct stream *stream, struct message_tracking message) {
    stream->requested = ++shard->tracking->last_ticket;
    send_on(shard, stream, message);
}

static void ping(struct shard *shard, struct stream *stream) {
    stream->pinged = shard->tracking->last_ticket;
    stream->pinged_at = shard_now(shard);
    send_on(shard, stream, (struct message_tracking){.verb = TRACKING_PING, .id = stream->pinged});
}

static void close_stream(struct shard *shard, struct stream *stream, bool has_failed) {
    send_on(shard, stream, (struct message_tracking){.verb = TRACKING_CLOSE, .value = has_failed ? 1 : 0});
    map_remove(&shard->tracking->streams.by_destination, &stream->node);
    pool_give(&shard->tracking->streams.pool, stream);
}

static void fail(struct shard *shard, struct stream *stream) {
    const struct stream failed = *stream;
    shard->tracking->streams.failures++;
    close_stream(shard, stream, true);
    if ((failed.id & FOR_REDIRECTS) != 0) {
        shard->listeners.cache->redirect_lost(shard->listeners.cache->self, address_of(&failed), 0);
    } else if (failed.subscription == SUBSCRIBED) {
        caches_flush(shard, FLUSH_SUBSCRIBERS);
    } else if (failed.watches > 0) {
        shard->listeners.cache->stream_failed(shard->listeners.cache->self, failed.id);
        tracking_note_lost_watches(shard);
    }
}

/* ---- watches ---- */

static struct stream *open_to_replica(struct shard *shard, struct member_index replica, struct partition partition) {
    return open_stream(shard, transport_address(shard, replica, peer_shard_of(shard, replica, partition)).value);
}

/* Any replica will do. This node costs no messages, and the key's coordinator has most writes first. */
uint64_t core_watch(struct shard *shard, struct view key, uint64_t watch, uint64_t version) {
    const struct ring *ring = region_choose(shard, &(struct operation){.kind = OPERATION_READ, .key = key});
    const struct partition partition = ring_partition_of_key(ring, key);
    const struct member_index *replicas = ring_preference(ring, partition);
    struct stream *stream = NULL;
    for (uint32_t i = 0; stream == NULL && shard_can_watch(shard) && i < ring_replica_count(ring); i++) {
        stream = member_index_equal(replicas[i], shard->self) ? open_to_replica(shard, shard->self, partition) : NULL;
    }
    for (uint32_t i = 0; stream == NULL && i < ring_replica_count(ring); i++) {
        stream = member_index_equal(replicas[i], shard->self) ? NULL : open_to_replica(shard, replicas[i], partition);
    }
    if (stream == NULL) {
        return 0;
    }
    stream->watches++;
    send_on(shard, stream,
            (struct message_tracking){.verb = TRACKING_WATCH, .id = watch, .value = version, .bytes = key});
    return stream->id;
}

void core_unwatch(struct shard *shard, uint64_t id, uint64_t key_hash, uint64_t watch) {
    struct stream *stream = find_by_id(shard, id);
    if (stream != NULL) {
        stream->watches--;
        send_on(shard, stream, (struct message_tracking){.verb = TRACKING_UNWATCH, .id = watch, .value = key_hash});
    }
}

/* ---- prefixes ---- */

/* A failover can begin and end between two ticks, and its reads can be answered after it has ended. */
static uint32_t regions_asked_recently(const struct shard *shard) {
    const uint64_t answer_ms = deadline_usual_end_ms(shard);
    uint32_t regions = 0;
    for (uint32_t region = 0; region < LIMIT_REGIONS; region++) {
        const struct instant asked_at = shard->region_rings->asked_at[region];
        regions |=
            asked_at.ns != 0 && shard_now(shard).ns < instant_after_ms(asked_at, answer_ms).ns ? 1U << region : 0;
    }
    return regions;
}

/* A bit for each region that may serve this node's reads. */
static uint32_t regions_read(const struct shard *shard) {
    const struct keyspace_table *table = shard->options.keyspaces;
    uint32_t regions = 1U << region_serving(shard->ring).value | regions_asked_recently(shard);
    regions |= 1U << region_serving(region_choose_for_scan(shard)).value;
    for (size_t i = 0; i < table->count; i++) {
        const struct view name = view_of_string(table->keyspaces[i].regions.home);
        struct region home;
        regions |= name.size > 0 && ring_find_region(shard->ring, name, &home) ? 1U << home.value : 0;
    }
    return regions;
}

static bool is_in_regions(const struct shard *shard, struct member_index member, uint32_t regions) {
    return (regions & 1U << ring_region_of(shard->ring, member).value) != 0;
}

static void send_all_prefixes(struct shard *shard, struct stream *stream) {
    struct map_cursor cursor = {0};
    struct map_node *node;
    while ((node = map_each(&caches_prefixes(shard)->prefixes, &cursor)) != NULL) {
        const struct view prefix = CONTAINER_OF(node, struct prefix, node)->text;
        request(shard, stream, (struct message_tracking){.verb = TRACKING_SUBSCRIBE, .bytes = prefix});
    }
    ping(shard, stream);
}

static void subscribe_where_missing(struct shard *shard, uint32_t regions, enum subscription_state state) {
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        const uint32_t shards = is_in_regions(shard, member, regions) ? peer_shard_count(shard, member) : 0;
        for (uint32_t index = 0; index < shards; index++) {
            struct stream *stream = open_stream(shard, transport_address(shard, member, index).value | FOR_PREFIXES);
            if (stream != NULL && stream->subscription == UNSUBSCRIBED) {
                stream->subscription = state;
                send_all_prefixes(shard, stream);
            }
        }
    }
}

void tracking_streams_subscribe(struct shard *shard, struct view prefix) {
    struct map_cursor cursor = {0};
    struct stream *stream;
    while ((stream = each_stream(shard, &cursor)) != NULL) {
        if (stream->subscription != UNSUBSCRIBED) {
            request(shard, stream, (struct message_tracking){.verb = TRACKING_SUBSCRIBE, .bytes = prefix});
        }
    }
    if (caches_prefixes(shard)->prefixes.size == 1) {
        subscribe_where_missing(shard, regions_read(shard), SUBSCRIBED);
    }
}

void core_unsubscribe(struct shard *shard, struct view prefix) {
    const bool is_last = caches_prefixes(shard)->prefixes.size == 1;
    struct map_cursor cursor = {0};
    struct stream *stream;
    while ((stream = each_stream(shard, &cursor)) != NULL) {
        if (stream->subscription != UNSUBSCRIBED) {
            send_on(shard, stream, (struct message_tracking){.verb = TRACKING_UNSUBSCRIBE, .bytes = prefix});
            stream->subscription = is_last ? UNSUBSCRIBED : stream->subscription;
        }
    }
}

/* ---- redirections ---- */

bool tracking_streams_find_client(struct shard *shard, uint64_t client) {
    struct stream *stream = open_stream(shard, client_id_address(client).value | FOR_REDIRECTS);
    if (stream != NULL) {
        request(shard, stream, (struct message_tracking){.verb = TRACKING_FIND, .id = client});
    }
    return stream != NULL;
}

void core_redirect(struct shard *shard, uint64_t client, struct view keys) {
    struct stream *stream = find_by_destination(shard, client_id_address(client).value | FOR_REDIRECTS);
    ENSURE(stream != NULL); /* its failure would have broken the redirection */
    send_on(shard, stream, (struct message_tracking){.verb = TRACKING_DELIVER, .id = client, .bytes = keys});
}

/* ---- confirmations ---- */

void tracking_streams_ask_for_confirmation(struct shard *shard) {
    struct map_cursor cursor = {0};
    struct stream *stream;
    while ((stream = each_stream(shard, &cursor)) != NULL) {
        if (stream->pinged < stream->requested) {
            ping(shard, stream);
        }
    }
}

uint64_t tracking_streams_oldest(const struct shard *shard) {
    uint64_t oldest = UINT64_MAX;
    struct map_cursor cursor = {0};
    const struct stream *stream;
    while ((stream = each_stream(shard, &cursor)) != NULL) {
        if (stream->confirmed < stream->requested && stream->confirmed < oldest &&
            stream->subscription != SUBSCRIBING_LATE) {
            oldest = stream->confirmed + 1;
        }
    }
    return oldest;
}

static void take_pong(struct shard *shard, struct stream *stream, uint64_t ticket) {
    stream->answered_at = shard_now(shard);
    stream->confirmed = ticket;
    if (stream->subscription == SUBSCRIBING_LATE && ticket >= stream->requested) {
        stream->subscription = SUBSCRIBED;
        caches_flush(shard, FLUSH_SUBSCRIBERS);
    }
}

void tracking_streams_receive(struct shard *shard, const struct message_tracking *message) {
    struct stream *stream = find_by_id(shard, message->stream);
    if (stream == NULL) {
        return;
    }
    if (message->verb == TRACKING_RESET || (message->number != stream->received++ && !MUTANT(TRACKING_IGNORES_GAP))) {
        fail(shard, stream);
    } else if (message->verb == TRACKING_CHANGED) {
        stream->watches -=
            shard->listeners.cache->key_changed(shard->listeners.cache->self, message->value, message->id) ? 1 : 0;
    } else if (message->verb == TRACKING_GONE) {
        shard->listeners.cache->redirect_lost(shard->listeners.cache->self, message->from, message->id);
    } else if (message->verb == TRACKING_PONG) {
        take_pong(shard, stream, message->id);
    } else {
        tracking_changes_add(shard, message);
    }
}

/* ---- time ---- */

/* A broken redirection costs the application more than a flush, so it outlasts a short pause of the peer. */
static bool has_failed(const struct shard *shard, const struct stream *stream, uint32_t regions) {
    const struct shard_address address = address_of(stream);
    struct member_index member;
    return !transport_find_member(shard, address, &member) ||
           transport_is_silent(shard, address, stream->answered_at, STREAM_SILENCE_MS) ||
           ((stream->id & FOR_REDIRECTS) == 0 && !transport_reaches(shard, address)) ||
           (stream->subscription != UNSUBSCRIBED && !is_in_regions(shard, member, regions));
}

static bool is_needed(const struct shard *shard, const struct stream *stream) {
    return (stream->id & FOR_REDIRECTS) != 0 ? shard->listeners.cache->has_redirects(shard->listeners.cache->self)
                                             : stream->watches > 0 || stream->subscription != UNSUBSCRIBED;
}

void tracking_streams_tick(struct shard *shard) {
    const uint32_t regions = caches_prefixes(shard) != NULL ? regions_read(shard) : 0;
    struct map_cursor cursor = {0};
    struct stream *stream;
    while ((stream = each_stream(shard, &cursor)) != NULL) {
        const bool is_due = shard_now(shard).ns >= instant_after_ms(stream->pinged_at, STREAM_PING_MS).ns;
        if (has_failed(shard, stream, regions)) {
            fail(shard, stream);
        } else if (is_due && is_needed(shard, stream)) {
            ping(shard, stream);
        } else if (is_due) {
            close_stream(shard, stream, false);
        }
    }
    /* Clients may have read from a region whose subscription was never confirmed. */
    if (regions != 0 && (shard->tracking->streams.subscribed_regions & ~regions) != 0) {
        caches_flush(shard, FLUSH_SUBSCRIBERS);
    }
    shard->tracking->streams.subscribed_regions = regions;
    subscribe_where_missing(shard, regions, SUBSCRIBING_LATE);
}
