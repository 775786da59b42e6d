#include "repair/sync_source.h"

#include "links/lane.h"
#include "links/sending_scans.h"
#include "members/membership/roster.h"
#include "repair/recovery.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/cache/missed_evictions.h"
#include "replica/replica.h"
#include "replica/sync/sync_walk.h"
#include "replica/sync/trees.h"
#include "replica/unsynced_batches.h"
#include "shared/shard_state.h"

enum {
    SILENCE_MS_MAX = 2000,      /* while no sync gets any answer */
    STANDSTILL_MS_MAX = 10000,  /* an answer can queue behind those of the other syncs */
    SLOW_FETCHES_MAX = 6,       /* each doubles that time for a fetch, up to about ten minutes */
    UNSTORED_OBJECTS_MAX = 256, /* a sync with that many scans no further */
    /* Clients' writes wait behind these in the link and at the target's disk, where even a small object costs a read.
     */
    UNANSWERED_BYTES_MAX = 2 * 1024 * 1024,
    OBJECT_OVERHEAD_BYTES = 2048,
    RESENT_PER_TICK = 16,
    FEW_SEGMENTS = 8,
};

/* In the states up to LISTING, the target owes an answer. */
enum sync_state { COMPARING, LISTING, AWAITING_SCAN, SCANNING, STORING };

/* What the target will conclude from a sync depends on these, so they must hold from its beginning to its end. */
struct standing {
    uint32_t losses;
    enum replica_state state;
    bool is_withheld;
};

struct sync {
    struct map_node by_id; /* the id changes with each question, so that a repeated answer finds nothing */
    struct map_node by_target;
    struct list_node node;
    struct sync_order order;
    enum sync_state state;
    struct sync_walk walk;
    struct standing standing;
    struct list objects;
    uint32_t object_count;
    uint32_t header_count; /* among those objects */
    struct instant progress_at;
    bool lists_cache_keys;
    bool has_other_keys; /* the target has cache keys that this replica lacks */
    bool was_refused;
};

/* The syncs of a partition that have timed out during a fetch, since the last one to that target succeeded. */
struct slow_fetches {
    struct member_index target;
    uint32_t count;
};

struct sent_object {
    struct map_node by_id;
    struct list_node node;
    struct sync *sync;
    size_t unanswered_bytes;
    struct blob put; /* of a collection, to be sent again */
    struct instant sent_at;
    bool is_fetching; /* the target has said so since the PUT was last sent */
};

static scan_handler on_scanned;

static struct sync *sync_of(struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct sync, node);
}

static struct sent_object *object_of(struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct sent_object, node);
}

static struct sync *find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->sync_sources->by_id, id), struct sync, by_id);
}

static void spend(struct shard *shard, const struct sync *sync, uint64_t bytes) {
    struct sync_sources *sources = shard->sync_sources;
    sync->order.counts->bytes += bytes;
    sources->bytes_left -= bytes < sources->bytes_left ? bytes : sources->bytes_left;
}

void sync_sources_init(struct shard *shard) {
    struct sync_sources *sources = ARENA_ARRAY(&shard->permanent, struct sync_sources, 1);
    shard->sync_sources = memset(sources, 0, sizeof(*sources));
    map_init(&sources->by_id, 0);
    map_init(&sources->by_target, 0);
    map_init(&sources->objects, 0);
    sources->unanswered_bytes = ARENA_ZEROED(&shard->permanent, uint64_t, shard_member_capacity(shard));
    sources->slow_fetches = ARENA_ZEROED(&shard->permanent, struct slow_fetches, ring_partition_count(shard->ring));
    list_init(&sources->all);
    pool_init(&sources->pool, sizeof(struct sync), 16);
    pool_init(&sources->object_pool, sizeof(struct sent_object), 64);
}

void sync_sources_release(struct shard *shard) {
    struct sync_sources *sources = shard->sync_sources;
    sync_sources_clear(shard);
    map_release(&sources->by_id);
    map_release(&sources->by_target);
    map_release(&sources->objects);
    pool_release(&sources->pool);
    pool_release(&sources->object_pool);
}

/* ---- ending ---- */

static void set_unanswered(struct shard *shard, struct sent_object *object, size_t bytes) {
    uint64_t *total = &shard->sync_sources->unanswered_bytes[object->sync->order.target.value];
    ENSURE(*total >= object->unanswered_bytes);
    *total = *total - object->unanswered_bytes + bytes;
    object->unanswered_bytes = bytes;
}

static void forget_object(struct shard *shard, struct sent_object *object) {
    set_unanswered(shard, object, 0);
    object->sync->object_count--;
    object->sync->header_count -= object->put.size > 0 ? 1 : 0;
    map_remove(&shard->sync_sources->objects, &object->by_id);
    list_remove(&object->node);
    blob_give(&shard->blobs, &object->put);
    pool_give(&shard->sync_sources->object_pool, object);
}

static void drop(struct shard *shard, struct sync *sync) {
    struct sync_sources *sources = shard->sync_sources;
    while (sync->object_count > 0) {
        forget_object(shard, object_of(list_first(&sync->objects)));
    }
    map_remove(&sources->by_id, &sync->by_id);
    map_remove(&sources->by_target, &sync->by_target);
    list_remove(&sync->node);
    sync_walk_release(shard, &sync->walk);
    pool_give(&sources->pool, sync);
}

void sync_sources_clear(struct shard *shard) {
    while (!list_empty(&shard->sync_sources->all)) {
        drop(shard, sync_of(list_first(&shard->sync_sources->all)));
    }
}

static struct standing standing_of(const struct shard *shard, struct partition partition) {
    return (struct standing){shard->replica->losses[partition.value], recovery_state_of(shard, partition, shard->self),
                             informed_is_withheld(shard, partition)};
}

static bool can_go_on(const struct shard *shard, const struct sync *sync) {
    const struct standing now = standing_of(shard, sync->order.partition);
    return !shard->has_failed_store && trees_known(shard, sync->order.partition) != NULL &&
           now.losses == sync->standing.losses && now.is_withheld == sync->standing.is_withheld &&
           now.state == sync->standing.state;
}

static void end(struct shard *shard, struct sync *sync, enum sync_outcome outcome) {
    const struct sync_order order = sync->order;
    outcome = can_go_on(shard, sync) ? outcome : SYNC_FAILED;
    drop(shard, sync);
    order.on_end(shard, &order, outcome);
}

static struct slow_fetches *slow_fetches_of(const struct shard *shard, const struct sync *sync) {
    return &shard->sync_sources->slow_fetches[sync->order.partition.value];
}

static void end_if_stored(struct shard *shard, struct sync *sync) {
    if (sync->state != STORING || sync->object_count > 0) {
        return;
    }
    const bool began_to_evict = !sync->lists_cache_keys && shard->horizons->greatest.value != 0;
    if (sync->was_refused) {
        end(shard, sync, SYNC_FAILED);
    } else {
        struct slow_fetches *slow = slow_fetches_of(shard, sync);
        slow->count = member_index_equal(slow->target, sync->order.target) ? 0 : slow->count;
        end(shard, sync, sync->has_other_keys || began_to_evict ? SYNC_DELIVERED_OTHER_KEYS : SYNC_DELIVERED);
    }
}

/* ---- asking ---- */

static void ask(struct shard *shard, struct sync *sync, enum sync_question question) {
    struct sync_sources *sources = shard->sync_sources;
    const struct partition partition = sync->order.partition;
    struct buffer *output = can_go_on(shard, sync) ? lane_output(shard, sync->order.target, partition, 0) : NULL;
    if (output == NULL) {
        end(shard, sync, SYNC_FAILED);
        return;
    }
    map_remove(&sources->by_id, &sync->by_id);
    map_insert(&sources->by_id, &sync->by_id, shard->next_request++);
    sync->state = question == SYNC_COMPARE ? COMPARING : LISTING;
    const size_t before = buffer_size(output);
    message_encode_sync(output, &(struct message_sync){
                                    .id = sync->by_id.hash,
                                    .partition = partition,
                                    .question = question,
                                    .flags = (uint8_t)((sync->lists_cache_keys ? SYNC_LISTS_CACHE_KEYS : 0) |
                                                       (sync->order.is_handoff ? SYNC_IS_HANDOFF : 0)),
                                    .version = roster_version(shard),
                                    .root = trees_known(shard, partition)->sum,
                                    .first_place = sync->walk.place,
                                    .last_place = sync->walk.last_place,
                                });
    spend(shard, sync, buffer_size(output) - before);
}

void sync_source_start(struct shard *shard, const struct sync_order *order) {
    struct sync_sources *sources = shard->sync_sources;
    const uint64_t name = (uint64_t)order->target.value << 16 | order->partition.value;
    struct map_node *running = map_first(&sources->by_target, name);
    if (running != NULL && CONTAINER_OF(running, struct sync, by_target)->order.id == order->id) {
        CONTAINER_OF(running, struct sync, by_target)->order.asker = order->asker; /* the link may be a new one */
        return;
    }
    if (running != NULL) {
        drop(shard, CONTAINER_OF(running, struct sync, by_target));
    }
    struct sync *sync = pool_take(&sources->pool);
    *sync = (struct sync){
        .order = *order,
        .standing = standing_of(shard, order->partition),
        .progress_at = shard_now(shard),
        .lists_cache_keys = !order->is_handoff && shard->horizons->greatest.value != 0,
    };
    sync_walk_init(&sync->walk, order->partition, TREE_ALL_KEYS);
    list_init(&sync->objects);
    map_insert(&sources->by_id, &sync->by_id, shard->next_request++);
    map_insert(&sources->by_target, &sync->by_target, name);
    list_push_back(&sources->all, &sync->node);
    ask(shard, sync, SYNC_COMPARE);
}

static void take_step(struct shard *shard, struct sync *sync, enum sync_step step) {
    sync->progress_at = shard_now(shard);
    if (step == SYNC_STEP_LIST) {
        ask(shard, sync, SYNC_LIST);
    } else {
        sync->state = step == SYNC_STEP_SCAN ? AWAITING_SCAN : STORING;
        end_if_stored(shard, sync);
    }
}

static bool is_ready_to_scan(const struct sync *sync) {
    return sync->state == AWAITING_SCAN && sync->object_count < UNSTORED_OBJECTS_MAX;
}

/* A store that refuses the scan has failed, so the next tick ends the sync. */
static void scan_next(struct shard *shard) {
    struct sync_sources *sources = shard->sync_sources;
    for (struct sync *sync = sync_of(list_first(&sources->all));
         sync != NULL && sources->bytes_left > 0 && sources->scan_count < load_share(shard, SYNC_SCANS_MAX);
         sync = sync_of(list_next(&sources->all, &sync->node))) {
        if (is_ready_to_scan(sync) && sources->unanswered_bytes[sync->order.target.value] < UNANSWERED_BYTES_MAX) {
            const struct scan_range range = sync_walk_range(shard, &sync->walk, STORAGE_OBJECTS);
            sources->scan_count += sending_scan_begin(shard, &range, on_scanned, sync->by_id.hash) ? 1 : 0;
            sync->state = SCANNING;
        }
    }
}

/* Clients soon write to every segment of an empty replica, so its number of keys counts too. Only a replica that reads
 * ask serves a bootstrap. */
static bool should_bootstrap(const struct shard *shard, const struct sync *sync) {
    const struct hash_tree *tree = trees_known(shard, sync->order.partition);
    uint32_t lacking = 0;
    uint32_t occupied = 0;
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (tree->segments[segment].low != 0) {
            occupied++;
            lacking += segment_set_has(&sync->walk.occupied, segment) ? 0 : 1;
        }
    }
    const uint64_t keys = sync->order.bootstrap_keys;
    return ((lacking > FEW_SEGMENTS && lacking * 2 >= occupied) || (keys != 0 && trees_all_keys(tree) >= keys)) &&
           ring_is_owner(shard->ring, sync->order.partition, shard->self);
}

static void take_segments(struct shard *shard, struct sync *sync, struct view hashes) {
    const enum sync_step step = sync_walk_begin(shard, &sync->walk, hashes, NULL, sync->lists_cache_keys);
    if (should_bootstrap(shard, sync)) {
        end(shard, sync, SYNC_NEEDS_BOOTSTRAP);
    } else {
        take_step(shard, sync, step);
    }
}

void sync_sources_on_answer(struct shard *shard, struct member_index from, struct view body) {
    struct message_sync_answer answer;
    struct sync *sync = message_decode_sync_answer(body, &answer) ? find(shard, answer.id) : NULL;
    if (sync == NULL || sync->state > LISTING || !member_index_equal(sync->order.target, from)) {
        return;
    }
    shard->sync_sources->answered_at = shard_now(shard);
    spend(shard, sync, body.size);
    if (sync->state == COMPARING && answer.verdict == SYNC_SAME) {
        end(shard, sync, SYNC_FOUND_EQUAL);
    } else if (sync->state == COMPARING && answer.verdict == SYNC_SEGMENTS && can_go_on(shard, sync)) {
        take_segments(shard, sync, answer.hashes);
    } else if (sync->state == LISTING && sync_walk_take_list(shard, &sync->walk, &answer)) {
        take_step(shard, sync, SYNC_STEP_SCAN);
    } else {
        end(shard, sync, SYNC_FAILED);
    }
    scan_next(shard);
}

/* ---- objects ---- */

static bool send_put(struct shard *shard, const struct sync *sync, const struct message_put *put) {
    struct buffer *output = key_lane_output(shard, put->key, sync->order.target, put->partition, put->object.size);
    if (output == NULL) {
        return false;
    }
    const size_t before = buffer_size(output);
    message_encode_put(output, put);
    spend(shard, sync, buffer_size(output) - before);
    return true;
}

static void send_object(struct shard *shard, struct sync *sync, struct view key, struct view bytes) {
    struct sync_sources *sources = shard->sync_sources;
    struct message_put put = replica_put_message(shard, shard->ring, sync->order.partition, key, bytes);
    put.request = SYNC_WIRE_ID_BIT | shard->next_request++;
    put.flags = sync->order.is_handoff ? PUT_HANDOFF : PUT_REPAIR;
    if (!send_put(shard, sync, &put)) {
        sync->was_refused = true;
        return;
    }
    struct sent_object *object = pool_take(&sources->object_pool);
    *object = (struct sent_object){.sync = sync, .sent_at = shard_now(shard)};
    set_unanswered(shard, object, bytes.size + OBJECT_OVERHEAD_BYTES);
    if (object_bytes_have_collection(bytes)) {
        struct buffer encoded = {0};
        message_add_put(&encoded, &put);
        object->put = blob_copy(&shard->blobs, buffer_view(&encoded));
        buffer_release(&encoded);
        sync->header_count++;
    }
    map_insert(&sources->objects, &object->by_id, put.request);
    list_push_back(&sync->objects, &object->node);
    sync->object_count++;
    sync->order.counts->objects_sent++;
}

static void send_unlisted(struct shard *shard, void *self, struct view key, struct view object, uint64_t entry) {
    (void)entry;
    send_object(shard, self, key, object);
}

static void send_eviction(struct shard *shard, void *self, const struct evictable_key *listed) {
    struct sync *sync = self;
    const struct view placeholder = missed_evictions_placeholder(shard, sync->order.partition, listed);
    if (placeholder.size > 0) {
        send_object(shard, sync, listed->key, placeholder);
    } else {
        sync->has_other_keys = true;
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct sync_sources *sources = shard->sync_sources;
    struct sync *sync = find(shard, page->id);
    sources->scan_count--;
    sources->scanned_at = shard_now(shard);
    if (sync != NULL && can_go_on(shard, sync)) {
        sync->order.counts->keys_compared += page->count;
        sync_walk_compare(shard, &sync->walk, page, &(struct sync_visitor){sync, send_unlisted, send_eviction});
    }
    if (sync != NULL && page->status == STORAGE_FOUND && can_go_on(shard, sync)) {
        take_step(shard, sync, sync_walk_advance(shard, &sync->walk, page));
    } else if (sync != NULL) {
        end(shard, sync, SYNC_FAILED);
    }
    scan_next(shard);
}

void sync_sources_on_put_answer(struct shard *shard, struct member_index from,
                                const struct message_put_answer *answer) {
    struct map_node *node = map_first(&shard->sync_sources->objects, answer->request);
    struct sent_object *object = node == NULL ? NULL : CONTAINER_OF(node, struct sent_object, by_id);
    if (object == NULL || !member_index_equal(object->sync->order.target, from)) {
        return;
    }
    struct sync *sync = object->sync;
    const bool is_fetching = answer->status == ANSWER_OTHER && object->put.size > 0;
    shard->sync_sources->answered_at = shard_now(shard);
    if (is_fetching) {
        object->is_fetching = true;
        set_unanswered(shard, object, 0);
        return;
    }
    /* The sync goes on after a refusal, so that one object cannot hold back the rest of its partition. */
    if (answer->status != ANSWER_STORED && !is_fetching) {
        sync->was_refused = true;
    }
    sync->progress_at = shard_now(shard);
    forget_object(shard, object);
    end_if_stored(shard, sync);
    scan_next(shard);
}

/* Each PUT keeps its garbage-collection epoch, because its key may have been purged since it was read. A catch-up
 * begins for each header in turn, so the oldest ones are the first to end. */
static void resend_headers(struct shard *shard, struct sync *sync) {
    uint32_t count = 0;
    for (struct sent_object *object = object_of(list_first(&sync->objects)); object != NULL && count < RESENT_PER_TICK;
         object = object_of(list_next(&sync->objects, &object->node))) {
        struct message_put put;
        const bool is_due = object->is_fetching || shard_has_elapsed(shard, object->sent_at, SILENCE_MS_MAX);
        if (is_due && object->put.size > 0 && message_decode_put(blob_view(&object->put), &put)) {
            object->is_fetching = !send_put(shard, sync, &put);
            object->sent_at = shard_now(shard);
            count++;
        }
    }
}

/* ---- time ---- */

/* The target may be silent meanwhile, because a header waits behind the writes of its key. */
static bool awaits_fetch(const struct sync *sync) {
    return sync->state >= AWAITING_SCAN && sync->header_count > 0 && sync->header_count == sync->object_count;
}

static bool has_stalled(const struct shard *shard, const struct sync *sync) {
    const struct sync_sources *sources = shard->sync_sources;
    if (sync->state == SCANNING || is_ready_to_scan(sync)) {
        return shard_has_elapsed(shard, sync->progress_at, STANDSTILL_MS_MAX) &&
               shard_has_elapsed(shard, sources->scanned_at, STANDSTILL_MS_MAX);
    }
    if (awaits_fetch(sync)) {
        const uint64_t limit_ms = (uint64_t)STANDSTILL_MS_MAX << slow_fetches_of(shard, sync)->count;
        return shard_has_elapsed(shard, sync->progress_at, limit_ms);
    }
    const bool is_silent = shard_has_elapsed(shard, sources->answered_at, SILENCE_MS_MAX);
    return shard_has_elapsed(shard, sync->progress_at, is_silent ? SILENCE_MS_MAX : STANDSTILL_MS_MAX);
}

void sync_sources_tick(struct shard *shard, uint64_t bytes) {
    struct sync_sources *sources = shard->sync_sources;
    sources->bytes_left = bytes;
    LIST_FOR_EACH_SAFE (struct sync, sync, node, &sources->all) {
        if (!can_go_on(shard, sync) || !peer_is_reachable(shard, sync->order.target, sync->order.partition)) {
            end(shard, sync, SYNC_FAILED);
        } else if (has_stalled(shard, sync)) {
            struct slow_fetches *slow = slow_fetches_of(shard, sync);
            if (awaits_fetch(sync) && slow->count < SLOW_FETCHES_MAX) {
                *slow = (struct slow_fetches){sync->order.target, slow->count + 1};
            }
            end(shard, sync, SYNC_FAILED);
        } else {
            resend_headers(shard, sync);
        }
    }
    scan_next(shard);
}
