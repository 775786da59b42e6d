#include "tracking/watchers.h"

#include "base/mutant.h"
#include "consensus/acceptor.h"
#include "replica/key_version.h"
#include "replica/replica.h"
#include "tracking/expiries.h"
#include "tracking/transport.h"

enum { FREED_PER_TICK = 32768, EXPIRIES_PER_STEP = 16384 };

struct watcher {
    struct map_node node;
    struct list_node closed;
    struct shard_address tracker;
    uint64_t stream;
    uint64_t sent;
    uint64_t received;
    struct instant heard_at;
    struct list watches;
    struct list prefixes;
    uint64_t last_report;
    bool has_redirects;
};

/* It has only the hash of its key. A collision costs a needless invalidation. */
struct watch {
    struct map_node node;
    struct list_node link;
    struct list_node of_partition; /* or in the list of ending watches */
    struct watcher *watcher;
    uint64_t id;
    uint64_t version;
};

struct watched_prefix {
    struct prefix_subscription subscription;
    struct list_node link;
    struct watcher *watcher;
};

static parked_handler on_loaded;

static struct tracking_watchers *watchers_of(const struct shard *shard) {
    return &shard->tracking->watchers;
}

static struct watcher *each_watcher(const struct shard *shard, struct map_cursor *cursor) {
    return ITEM_OF(map_each(&watchers_of(shard)->by_stream, cursor), struct watcher, node);
}

static void survey_members(struct shard *shard) {
    struct tracking_watchers *watchers = watchers_of(shard);
    watchers->reachable = 0;
    watchers->clock_lag_ms = 0;
    watchers->fastest_clock_ms = clocks_fastest_offset_ms(shard);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (peer_is_alive(shard, member)) {
            const int64_t lag_ms = -peer_of(shard, member)->wall_offset_ms;
            watchers->reachable += ring_is_local(shard->ring, member) ? 1 : 0;
            watchers->clock_lag_ms =
                lag_ms > (int64_t)watchers->clock_lag_ms ? (uint64_t)lag_ms : watchers->clock_lag_ms;
        }
    }
}

void watchers_init(struct shard *shard) {
    struct tracking_watchers *watchers = watchers_of(shard);
    map_init(&watchers->by_stream, 0);
    map_init(&watchers->watches, 0);
    list_init(&watchers->closed);
    list_init(&watchers->ending);
    watchers->by_partition = ARENA_ARRAY(&shard->permanent, struct list, ring_partition_count(shard->ring));
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        list_init(&watchers->by_partition[i]);
    }
    prefix_table_init(&watchers->prefixes);
    tracking_expiries_init(&shard->tracking->expiries);
    pool_init(&watchers->pool, sizeof(struct watcher), 16);
    pool_init(&watchers->watch_pool, sizeof(struct watch), 256);
    pool_init(&watchers->prefix_pool, sizeof(struct watched_prefix), 16);
    survey_members(shard);
}

void watchers_release(struct shard *shard) {
    struct tracking_watchers *watchers = watchers_of(shard);
    map_release(&watchers->by_stream);
    map_release(&watchers->watches);
    prefix_table_release(&watchers->prefixes);
    tracking_expiries_release(&shard->tracking->expiries);
    pool_release(&watchers->pool);
    pool_release(&watchers->watch_pool);
    pool_release(&watchers->prefix_pool);
}

static void send_to(struct shard *shard, struct watcher *watcher, struct message_tracking message) {
    message.from = transport_own_address(shard);
    message.to = watcher->tracker;
    message.stream = watcher->stream;
    message.number = watcher->sent++;
    if (!list_node_linked(&watcher->closed)) {
        transport_send(shard, &message);
    }
}

/* ---- watches ---- */

static void free_watch(struct shard *shard, struct watch *watch) {
    map_remove(&watchers_of(shard)->watches, &watch->node);
    list_remove(&watch->link);
    list_remove(&watch->of_partition);
    pool_give(&watchers_of(shard)->watch_pool, watch);
}

static void fire(struct shard *shard, struct watch *watch) {
    send_to(shard, watch->watcher,
            (struct message_tracking){.verb = TRACKING_CHANGED, .id = watch->id, .value = watch->node.hash});
    free_watch(shard, watch);
}

/* Fires the key's watches, except those on the object's version. NULL fires them all. */
static void fire_outdated(struct shard *shard, struct view key, const struct object *object) {
    struct map_node *node = map_first(&watchers_of(shard)->watches, tracked_key_hash(key));
    const uint64_t version = node != NULL && object != NULL ? key_version(object, floor_of_key(&shard->floor, key)) : 0;
    while (node != NULL) {
        struct watch *watch = CONTAINER_OF(node, struct watch, node);
        node = map_next(node);
        if (object == NULL || watch->version != version) {
            fire(shard, watch);
        }
    }
}

static bool serves_reads(const struct shard *shard, struct partition partition) {
    return replica_role(shard, partition) == ROLE_HOLDER && !replica_is_filling(shard, partition);
}

/* Compares the key's watches with its copy. */
static void watchers_check_key(struct shard *shard, struct view key) {
    const struct partition partition = ring_partition_of_key(shard->ring, key);
    enum storage_status status = STORAGE_ERROR;
    struct copy copy;
    if (serves_reads(shard, partition) && shard_can_watch(shard)) {
        status = replica_load_head(shard, partition, key, &copy) ? STORAGE_FOUND
                                                                 : replica_load_to_read(shard, partition, key, &copy);
    }
    if (status == STORAGE_PENDING) {
        replica_park(shard, key, on_loaded, 0);
    } else {
        fire_outdated(shard, key, status == STORAGE_FOUND || status == STORAGE_ABSENT ? &copy.object : NULL);
    }
}

/* Another node may be reading from the other replicas, whose writes would not arrive here. */
static bool is_cut_off(const struct shard *shard, const struct watcher *watcher, struct view key) {
    return !transport_is_own_node(shard, watcher->tracker) && ring_replica_count(shard->ring) > 1 &&
           transport_count_replicas(shard, key) < 2;
}

static void add_watch(struct shard *shard, struct watcher *watcher, const struct message_tracking *message) {
    struct tracking_watchers *watchers = watchers_of(shard);
    struct watch *watch = pool_take(&watchers->watch_pool);
    *watch = (struct watch){.watcher = watcher, .id = message->id, .version = message->value};
    list_push_back(&watcher->watches, &watch->link);
    list_push_back(&watchers->by_partition[ring_partition_of_key(shard->ring, message->bytes).value],
                   &watch->of_partition);
    map_insert(&watchers->watches, &watch->node, tracked_key_hash(message->bytes));
    if (is_cut_off(shard, watcher, message->bytes)) {
        fire(shard, watch);
    } else if (watchers->watches.size * sizeof(*watch) > shard->load.budget.tracking_bytes) {
        fire(shard, CONTAINER_OF(list_first(&watcher->watches), struct watch, link));
    }
    if (!MUTANT(WATCH_IS_UNCHECKED)) {
        watchers_check_key(shard, message->bytes);
    }
}

static void cancel_watch(struct shard *shard, const struct watcher *watcher, const struct message_tracking *message) {
    MAP_FOR_EACH_MATCH (struct watch, watch, node, &watchers_of(shard)->watches, message->value) {
        if (watch->watcher == watcher && watch->id == message->id) {
            free_watch(shard, watch);
            return;
        }
    }
}

static void end_watches(struct shard *shard, struct partition partition) {
    struct tracking_watchers *watchers = watchers_of(shard);
    list_append(&watchers->ending, &watchers->by_partition[partition.value]);
    tracking_note_lost_watches(shard);
}

bool watchers_fire_ending(struct shard *shard, uint32_t count) {
    const struct list *ending = &watchers_of(shard)->ending;
    for (; count > 0 && !list_empty(ending); count--) {
        fire(shard, CONTAINER_OF(list_first(ending), struct watch, of_partition));
    }
    return !list_empty(ending);
}

/* ---- prefixes ---- */

static void add_prefix(struct shard *shard, struct watcher *watcher, struct view text) {
    struct watched_prefix *prefix = pool_take(&watchers_of(shard)->prefix_pool);
    prefix->watcher = watcher;
    list_push_back(&watcher->prefixes, &prefix->link);
    prefix_table_add(&watchers_of(shard)->prefixes, &prefix->subscription, text);
    shard->has_prefix_watchers = true;
}

static void free_prefix(struct shard *shard, struct watched_prefix *prefix) {
    list_remove(&prefix->link);
    prefix_table_remove(&watchers_of(shard)->prefixes, &prefix->subscription);
    pool_give(&watchers_of(shard)->prefix_pool, prefix);
}

static void cancel_prefix(struct shard *shard, const struct watcher *watcher, struct view text) {
    const struct prefix *shared = prefix_table_find(&watchers_of(shard)->prefixes, text);
    for (struct list_node *node = shared != NULL ? list_first(&shared->subscriptions) : NULL; node != NULL;
         node = list_next(&shared->subscriptions, node)) {
        struct watched_prefix *prefix = CONTAINER_OF(node, struct watched_prefix, subscription.link);
        if (prefix->watcher == watcher) {
            free_prefix(shard, prefix);
            return;
        }
    }
}

/* A tracker gets one report, however many of its prefixes match. */
static void report(struct shard *shard, struct message_tracking message) {
    struct tracking_watchers *watchers = watchers_of(shard);
    struct prefix_subscription *match = NULL;
    watchers->last_report++;
    while ((match = prefix_table_match(&watchers->prefixes, database_strip(message.bytes), match)) != NULL) {
        struct watcher *watcher = CONTAINER_OF(match, struct watched_prefix, subscription)->watcher;
        if (watcher->last_report != watchers->last_report) {
            watcher->last_report = watchers->last_report;
            send_to(shard, watcher, message);
        }
    }
}

static void report_write(struct shard *shard, struct view key, const struct copy *copy, const struct object *object) {
    const struct hybrid_time flushed_until = floor_of_key(&shard->floor, key);
    const uint64_t version = object != NULL ? key_version(object, flushed_until) : 0;
    struct object before = object_empty();
    const bool is_readable = copy->stored.size == 0 || object_decode(copy->stored, &shard->scratch, &before);
    if (!is_readable || key_version(&before, flushed_until) != version) {
        report(shard,
               (struct message_tracking){.verb = TRACKING_STORED, .id = copy->writer, .value = version, .bytes = key});
        tracking_expiries_on_write(shard, key, object, copy->writer != 0);
    }
}

static bool is_under_prefix(const struct shard *shard, struct view key) {
    return shard->has_prefix_watchers && !key_is_internal(key) &&
           prefix_table_match(&watchers_of(shard)->prefixes, database_strip(key), NULL) != NULL;
}

void watchers_on_store(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                       const struct object *object) {
    fire_outdated(shard, key, object);
    if (is_under_prefix(shard, key) && !replica_is_filling(shard, partition)) {
        report_write(shard, key, copy, object);
    }
}

void watchers_on_read(struct shard *shard, struct view key, struct view object_bytes) {
    struct object object;
    if (object_bytes.size > 0 && is_under_prefix(shard, key) && object_decode(object_bytes, &shard->scratch, &object)) {
        tracking_expiries_on_read(shard, key, &object);
    }
}

void watchers_report_expiries(struct shard *shard) {
    struct view key;
    for (uint32_t count = 0; count < EXPIRIES_PER_STEP && tracking_expiries_take(shard, &key); count++) {
        report(shard, (struct message_tracking){.verb = TRACKING_EXPIRED, .bytes = key});
    }
}

/* ---- streams ---- */

static void close_watcher(struct shard *shard, struct watcher *watcher, bool has_failed) {
    while (!list_empty(&watcher->prefixes)) {
        free_prefix(shard, CONTAINER_OF(list_first(&watcher->prefixes), struct watched_prefix, link));
    }
    if (has_failed && watcher->has_redirects) {
        caches_flush(shard, FLUSH_REDIRECT_TARGETS);
    }
    map_remove(&watchers_of(shard)->by_stream, &watcher->node);
    list_push_back(&watchers_of(shard)->closed, &watcher->closed);
}

static void reset(struct shard *shard, struct watcher *watcher) {
    send_to(shard, watcher, (struct message_tracking){.verb = TRACKING_RESET});
    close_watcher(shard, watcher, true);
}

void watchers_reset(struct shard *shard) {
    struct map_cursor cursor = {0};
    struct watcher *watcher;
    while ((watcher = each_watcher(shard, &cursor)) != NULL) {
        if (!list_empty(&watcher->watches) || !list_empty(&watcher->prefixes)) {
            reset(shard, watcher);
        }
    }
}

static void reset_subscriptions(struct shard *shard) {
    struct map_cursor cursor = {0};
    struct watcher *watcher;
    while ((watcher = each_watcher(shard, &cursor)) != NULL) {
        if (!list_empty(&watcher->prefixes)) {
            reset(shard, watcher);
        }
    }
}

/* This replica may miss writes if the peer has been their coordinator, or if it reaches no other replica now. */
static bool depends_on_peer(const struct shard *shard, struct partition partition, struct member_index peer) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    bool is_replica = false;
    uint32_t reachable = 0;
    if (acceptor != NULL && node_id_equal(acceptor->promise.node, ring_member(shard->ring, peer)->id)) {
        return true;
    }
    for (uint32_t i = 0; i < ring_replica_count(shard->ring); i++) {
        if (!member_index_equal(replicas[i], peer)) {
            reachable += peer_is_alive(shard, replicas[i]) ? 1 : 0;
        } else if (reachable == 0) {
            return true;
        } else {
            is_replica = true;
        }
    }
    return is_replica && reachable < 2;
}

void watchers_on_peer_lost(struct shard *shard, struct member_index member) {
    if (shard->tracking == NULL || !ring_is_local(shard->ring, member)) {
        return;
    }
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        const struct partition partition = {(uint16_t)i};
        if (!list_empty(&watchers_of(shard)->by_partition[i]) && depends_on_peer(shard, partition, member)) {
            end_watches(shard, partition);
        }
    }
    reset_subscriptions(shard);
    survey_members(shard);
}

void watchers_on_partition_lost(struct shard *shard, struct partition partition) {
    if (shard->tracking != NULL) {
        end_watches(shard, partition);
        reset_subscriptions(shard);
    }
}

void watchers_on_new_ring(struct shard *shard) {
    if (shard->tracking == NULL) {
        return;
    }
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        if (!serves_reads(shard, (struct partition){(uint16_t)i})) {
            end_watches(shard, (struct partition){(uint16_t)i});
        }
    }
    reset_subscriptions(shard);
}

/* An unknown stream gets a new watcher, which is reset at once unless this is the stream's first message. */
static struct watcher *watcher_for(struct shard *shard, const struct message_tracking *message) {
    struct tracking_watchers *watchers = watchers_of(shard);
    const uint64_t hash = hash64(view_of(&message->stream, sizeof(message->stream)), message->from.value);
    MAP_FOR_EACH_MATCH (struct watcher, known, node, &watchers->by_stream, hash) {
        if (known->stream == message->stream && known->tracker.value == message->from.value) {
            return known;
        }
    }
    struct watcher *watcher = pool_take(&watchers->pool);
    watcher->tracker = message->from;
    watcher->stream = message->stream;
    list_init(&watcher->watches);
    list_init(&watcher->prefixes);
    map_insert(&watchers->by_stream, &watcher->node, hash);
    shard->has_watchers = true;
    return watcher;
}

static void serve_redirect(struct shard *shard, struct watcher *watcher, const struct message_tracking *message) {
    const bool is_found =
        message->verb == TRACKING_FIND
            ? shard->listeners.cache->accept_redirect(shard->listeners.cache->self, message->id)
            : shard->listeners.cache->deliver(shard->listeners.cache->self, message->id, message->bytes);
    watcher->has_redirects = true;
    if (!is_found) {
        send_to(shard, watcher, (struct message_tracking){.verb = TRACKING_GONE, .id = message->id});
    }
}

static void free_closed(struct shard *shard, uint32_t count) {
    struct tracking_watchers *watchers = watchers_of(shard);
    for (; count > 0 && !list_empty(&watchers->closed); count--) {
        struct watcher *watcher = CONTAINER_OF(list_first(&watchers->closed), struct watcher, closed);
        if (list_empty(&watcher->watches)) {
            list_remove(&watcher->closed);
            pool_give(&watchers->pool, watcher);
        } else {
            free_watch(shard, CONTAINER_OF(list_first(&watcher->watches), struct watch, link));
        }
    }
}

void watchers_receive(struct shard *shard, const struct message_tracking *message) {
    free_closed(shard, 2); /* as much as one message can add */
    struct watcher *watcher = watcher_for(shard, message);
    const bool has_gap = message->number != watcher->received++ && !MUTANT(TRACKING_IGNORES_GAP);
    watcher->heard_at = shard_now(shard);
    if (message->verb == TRACKING_CLOSE) {
        close_watcher(shard, watcher, has_gap || message->value != 0);
    } else if (has_gap) {
        reset(shard, watcher);
    } else if (message->verb == TRACKING_WATCH) {
        add_watch(shard, watcher, message);
    } else if (message->verb == TRACKING_UNWATCH) {
        cancel_watch(shard, watcher, message);
    } else if (message->verb == TRACKING_SUBSCRIBE) {
        add_prefix(shard, watcher, message->bytes);
    } else if (message->verb == TRACKING_UNSUBSCRIBE) {
        cancel_prefix(shard, watcher, message->bytes);
    } else if (message->verb == TRACKING_PING) {
        send_to(shard, watcher, (struct message_tracking){.verb = TRACKING_PONG, .id = message->id});
    } else {
        serve_redirect(shard, watcher, message);
    }
}

/* A BCAST client may have read from a fallback node while a member was unreachable, or may have seen an expired key on
 * a clock that has just been set back. Nothing would report that. And any client may have cached that a key
 * has expired, by a clock that was ahead. */
void watchers_tick(struct shard *shard) {
    struct tracking_watchers *watchers = watchers_of(shard);
    const uint32_t reachable_before = watchers->reachable;
    const uint64_t lag_before_ms = watchers->clock_lag_ms;
    const int64_t fastest_before_ms = watchers->fastest_clock_ms;
    struct map_cursor cursor = {0};
    struct watcher *watcher;
    survey_members(shard);
    const bool was_set_back = watchers->fastest_clock_ms < fastest_before_ms - CLOCK_MARGIN_MS;
    const bool doubts_reads =
        watchers->reachable > reachable_before || watchers->clock_lag_ms > lag_before_ms + CLOCK_MARGIN_MS;
    while ((watcher = each_watcher(shard, &cursor)) != NULL) {
        if (was_set_back || transport_is_silent(shard, watcher->tracker, watcher->heard_at, WATCHER_SILENCE_MS) ||
            (doubts_reads && !list_empty(&watcher->prefixes)) ||
            (!shard_can_watch(shard) && !list_empty(&watcher->watches))) {
            reset(shard, watcher);
        }
    }
    free_closed(shard, FREED_PER_TICK);
    shard->has_watchers = watchers->by_stream.size > 0;
    shard->has_prefix_watchers = watchers->prefixes.prefixes.size > 0;
    if (!shard->has_prefix_watchers && shard->tracking->expiries.by_key.size > 0) {
        tracking_expiries_release(&shard->tracking->expiries);
        tracking_expiries_init(&shard->tracking->expiries);
    }
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    watchers_check_key(shard, blob_view(&parked->key));
}
