#include "expiry/expiry_queue.h"

#include "base/heap.h"
#include "base/mutant.h"
#include "base/numbers.h"
#include "links/lane.h"
#include "links/notifications.h"
#include "replica/collections/collections.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"
#include "version/freed.h"

enum {
    INDEX_BYTES_PER_ENTRY = 96,         /* its share of the map and of two heaps, which grow by doubling */
    OVERDUE_EXCESS_BYTES = 1024 * 1024, /* by which entries that cannot be pushed out may exceed the budget */
    REFILL_LEAD_MS = 10 * 60000,
    SCAN_BYTES = 1024 * 1024,
    SCAN_RETRY_MS = 1000,
};

void expiry_queue_start(struct shard *shard) {
    const uint32_t partitions = ring_partition_count(shard->ring);
    struct expiry_queue *queue = heap_take_zeroed(sizeof(*queue) + partitions * sizeof(*queue->partitions));
    blobs_init(&queue->memory);
    map_init(&queue->entries, 64);
    queue->limit = UINT64_MAX;
    for (uint32_t index = 0; index < partitions; index++) {
        queue->partitions[index].taken = expiry_position_after(shard_wall(shard));
        queue->partitions[index].inherited = queue->partitions[index].taken;
    }
    shard->expiry_queue = queue;
}

void expiry_queue_stop(struct shard *shard) {
    struct expiry_queue *queue = shard->expiry_queue;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        timers_release(&queue->partitions[index].entries);
    }
    timers_release(&queue->latest);
    map_release(&queue->entries);
    blobs_release(&queue->memory);
    heap_give(queue);
    shard->expiry_queue = NULL;
}

/* ---- entries ---- */

/* A key, and what the queue knows about it. */
struct lookup {
    struct partition partition;
    struct view key;
    uint64_t hash;
    struct expiry_entry *entry; /* or NULL */
    uint64_t taken_ms;          /* its expiries up to this time are at or before `taken` */
    uint64_t announced_ms;      /* its expiries after this time are pending */
};

static uint64_t tie_breaker(uint64_t hash) {
    return hash >> (64 - EXPIRY_HASH_BITS);
}

static struct lookup look_up(const struct shard *shard, struct partition partition, struct view key) {
    const struct expiry_queue *queue = shard->expiry_queue;
    struct lookup found = {.partition = partition, .key = key, .hash = trees_place(shard, key)};
    found.taken_ms = expiry_position_ms(queue->partitions[partition.value].taken - tie_breaker(found.hash));
    found.announced_ms = found.taken_ms;
    MAP_FOR_EACH_MATCH (struct expiry_entry, entry, node, &queue->entries, found.hash) {
        if (view_equal(expiry_entry_key(entry), key)) {
            found.entry = entry;
            found.announced_ms = min_u64(found.taken_ms, expiry_position_ms(entry->earliest.due.ns) - 1);
        }
    }
    return found;
}

static void end_check(struct expiry_entry *entry) {
    if (entry->check != NULL) {
        *entry->check = NULL;
        entry->check = NULL;
    }
}

void expiry_queue_remove(struct shard *shard, struct expiry_entry *entry) {
    struct expiry_queue *queue = shard->expiry_queue;
    struct blob memory = blob_lying_at(entry, sizeof(*entry) + entry->key_bytes);
    end_check(entry);
    timers_cancel(&queue->partitions[entry->partition.value].entries, &entry->earliest);
    timers_cancel(&queue->latest, &entry->latest);
    map_remove(&queue->entries, &entry->node);
    queue->bytes -= memory.size + (size_t)INDEX_BYTES_PER_ENTRY;
    blob_give(&queue->memory, &memory);
}

void expiry_queue_put_back(struct shard *shard, struct expiry_entry *entry) {
    struct expiry_queue *queue = shard->expiry_queue;
    const struct instant position = entry->earliest.due;
    end_check(entry);
    timers_schedule(&queue->partitions[entry->partition.value].entries, &entry->earliest, position);
    if (position.ns > queue->partitions[entry->partition.value].taken) {
        timers_schedule(&queue->latest, &entry->latest, (struct instant){UINT64_MAX - position.ns});
    }
}

static void drop_latest(struct shard *shard) {
    struct expiry_queue *queue = shard->expiry_queue;
    while (queue->bytes > shard->load.budget.expiry_queue_bytes && queue->latest.size > 1) {
        struct timer *latest = timers_expire(&queue->latest, (struct instant){UINT64_MAX});
        struct expiry_entry *entry = CONTAINER_OF(latest, struct expiry_entry, latest);
        queue->limit = min_u64(queue->limit, entry->earliest.due.ns - 1);
        expiry_queue_remove(shard, entry);
    }
}

/* Replaces the key's entry; 0 only removes it. No scan would find an expiry up to `taken`, so its entry pushes out
 * the others and is never pushed out itself. */
static void set_entry(struct shard *shard, const struct lookup *found, uint64_t at_ms, size_t record_bytes) {
    struct expiry_queue *queue = shard->expiry_queue;
    const uint64_t position =
        min_u64(at_ms, expiry_position_ms(UINT64_MAX)) << EXPIRY_HASH_BITS | tie_breaker(found->hash);
    if (found->entry != NULL && found->entry->earliest.due.ns == position) {
        return;
    }
    if (found->entry != NULL) {
        expiry_queue_remove(shard, found->entry);
    }
    if (at_ms == 0 || (position > queue->limit && at_ms > found->taken_ms)) {
        return;
    }
    if (at_ms <= found->taken_ms && queue->bytes > shard->load.budget.expiry_queue_bytes + OVERDUE_EXCESS_BYTES) {
        notifications_report_loss(shard, SCOPE_REGION);
        return;
    }
    const struct blob memory = blob_take(&queue->memory, sizeof(struct expiry_entry) + found->key.size);
    struct expiry_entry *entry = (void *)memory.data;
    *entry = (struct expiry_entry){.earliest = {.due = {position}},
                                   .record_bytes = (uint32_t)record_bytes,
                                   .key_bytes = (uint32_t)found->key.size,
                                   .partition = found->partition,
                                   .is_exact = at_ms > found->taken_ms + 1};
    view_store(entry->key, found->key);
    map_insert(&queue->entries, &entry->node, found->hash);
    queue->bytes += memory.size + (size_t)INDEX_BYTES_PER_ENTRY;
    expiry_queue_put_back(shard, entry);
    drop_latest(shard);
}

size_t expiry_queue_discard(struct shard *shard, struct partition partition, uint64_t position, size_t count_max) {
    struct timers *entries = &shard->expiry_queue->partitions[partition.value].entries;
    struct timer *next;
    size_t count = 0;
    for (; count < count_max && (next = timers_expire(entries, (struct instant){position})) != NULL; count++) {
        expiry_queue_remove(shard, CONTAINER_OF(next, struct expiry_entry, earliest));
    }
    return count;
}

/* ---- expiries ---- */

static uint64_t end_ms(const struct object *object) {
    return object_life(object).expires_at_ms;
}

static uint64_t written_ms(const struct object *object) {
    return hybrid_time_wall(object_greatest_time(object)).ms;
}

static struct field_expiries field_expiries_of(const struct object *object) {
    return object->collection != NULL ? object->collection->field_expiries : (struct field_expiries){{0}, {0}};
}

static bool ends_with_fields(const struct object *object) {
    return object->collection != NULL && part_fields_end(object->collection).ms == end_ms(object);
}

/* A string can remain as a sibling of a later delete. Clients saw the key go then, so it does not expire as well. A
 * timestamp can run ahead, but a delete that has arrived is not later than the present. */
static bool was_deleted_in_time(const struct shard *shard, const struct object *object) {
    const struct value *latest = object_latest(object);
    return object->collection == NULL && latest != NULL && latest->type == VALUE_TOMBSTONE &&
           min_u64(written_ms(object), shard_wall(shard).ms) < end_ms(object);
}

/* 0 if there is none. Without `trees`, the time of a field can be too early, and its check then finds nothing. */
static uint64_t next_expiry_ms(struct shard *shard, const struct object *object, uint64_t after_ms,
                               struct part_env *trees) {
    const struct wall_time end = {end_ms(object)};
    const struct wall_time after = {after_ms};
    return expiry_is_due(end, after) || was_deleted_in_time(shard, object)
               ? 0
               : expiry_sooner(end, part_next_field_expiry(object, after, trees, &shard->scratch)).ms;
}

static void announce_end(struct shard *shard, struct view key, const struct object *object) {
    if (was_deleted_in_time(shard, object)) {
        return;
    }
    if (ends_with_fields(object)) {
        notifications_publish_in_region(shard, KEY_EVENT_HEXPIRED, key);
    }
    notifications_publish_in_region(shard, ends_with_fields(object) ? KEY_EVENT_DEL : KEY_EVENT_EXPIRED, key);
}

/* Only a command that found the key alive can give one of its values another TTL, or keep a collection alive without
 * adding to it. */
static bool was_renewed(const struct object *before, const struct object *after) {
    if (before->collection != NULL && after->collection != NULL && after->collection->kind != VALUE_TOMBSTONE &&
        after->collection->added.value == before->collection->added.value &&
        after->collection->expires_at.ms != before->collection->expires_at.ms && after->value_count == 0) {
        return true;
    }
    const struct value *old = object_latest(before);
    const struct value *kept = old != NULL ? object_find(after, old->dot) : NULL;
    return kept != NULL && kept->expiry.at.ms != old->expiry.at.ms;
}

/* A replica empties an expired collection when it loads it. A DEL would have added a tombstone. */
static bool was_emptied(const struct object *before, const struct object *after) {
    const struct value *latest = object_latest(after);
    return after->collection != NULL && !object_is_key(after) &&
           (latest == NULL || object_find(before, latest->dot) != NULL);
}

static bool was_freed(const struct object *after, uint64_t at_ms) {
    const struct value *latest = object_latest(after);
    return latest != NULL && value_is_freed(latest) && latest->expiry.at.ms == at_ms;
}

/* A renewal or a delete that was made in time may arrive after the expiry. Its timestamp shows that, unless this
 * replica has been out of touch and gets it only together with later writes. */
static bool was_replaced_after_expiry(const struct shard *shard, struct partition partition,
                                      const struct object *before, const struct object *after, uint64_t at_ms) {
    const bool was_in_touch = shard->expiry_queue->partitions[partition.value].in_touch.ms <= at_ms &&
                              shard_now(shard).ns < instant_after_ms(shard->last_heartbeat, SILENCE_MS).ns;
    /* The timestamps of a node that has just restarted run ahead, and it may not have connected to this one yet. */
    const bool may_run_ahead = written_ms(after) > shard_wall(shard).ms && !lanes_reach_all(shard);
    return object_is_absent(after) || was_freed(after, at_ms) ||
           (written_ms(after) >= at_ms && !was_renewed(before, after) &&
            ((was_in_touch && !may_run_ahead) || was_emptied(before, after)));
}

/* Whether the write has replaced an expired field whose check is pending, and would now find nothing. */
static bool replaces_expired_field(struct shard *shard, const struct lookup *found, const struct object *before,
                                   const struct object *after) {
    const struct field_expiries old = field_expiries_of(before);
    if (found->entry == NULL) {
        return false;
    }
    const struct wall_time at = {expiry_position_ms(found->entry->earliest.due.ns)};
    const bool is_of_field =
        at.ms == old.first.ms || (found->entry->is_exact && at.ms > old.first.ms && at.ms <= old.last.ms);
    return is_of_field && expiry_is_due(at, shard_wall(shard)) &&
           !expiry_is_due((struct wall_time){end_ms(before)}, at) &&
           !expiry_is_due((struct wall_time){next_expiry_ms(shard, after, found->announced_ms, NULL)}, at) &&
           was_replaced_after_expiry(shard, found->partition, before, after, at.ms);
}

/* An expiry time that the write has set, or 0. */
static uint64_t new_expiry_ms(const struct object *before, const struct object *after) {
    const struct field_expiries old = field_expiries_of(before);
    const struct field_expiries fields = field_expiries_of(after);
    struct wall_time time = {end_ms(after) != end_ms(before) && !ends_with_fields(after) ? end_ms(after) : 0};
    if (old.first.ms == 0 || fields.first.ms < old.first.ms) {
        time = expiry_sooner(time, fields.first);
    }
    return (fields.last.ms > old.last.ms ? expiry_sooner(time, fields.last) : time).ms;
}

void expiry_queue_changed(struct shard *shard, struct partition partition, struct view key, const struct object *before,
                          struct view encoded) {
    const struct expiry_partition *state = &shard->expiry_queue->partitions[partition.value];
    struct object after = object_empty();
    if (!state->is_announcer || (encoded.size > 0 && !object_decode(encoded, &shard->scratch, &after))) {
        return;
    }
    const struct lookup found = look_up(shard, partition, key);
    const uint64_t old_ms = end_ms(before);
    const uint64_t new_ms = new_expiry_ms(before, &after);
    const bool was_pending = old_ms > (MUTANT(EXPIRY_REPEATED) ? 0 : found.announced_ms);
    uint64_t from_ms = found.announced_ms;
    if (was_pending && end_ms(&after) != old_ms && old_ms <= shard_wall(shard).ms &&
        was_replaced_after_expiry(shard, partition, before, &after, old_ms)) {
        announce_end(shard, key, before);
        from_ms = old_ms;
    } else if (replaces_expired_field(shard, &found, before, &after)) {
        notifications_publish_in_region(shard, KEY_EVENT_HEXPIRED, key);
    }
    /* A key can arrive after its expiry: with a short TTL, from another region, or while this replica catches up. No
     * other replica has announced it if it was written or has expired since this one took over. */
    if (new_ms != 0 && (new_ms > expiry_position_ms(state->inherited) || written_ms(&after) >= state->in_touch.ms)) {
        from_ms = min_u64(from_ms, new_ms - 1);
    }
    set_entry(shard, &found, next_expiry_ms(shard, &after, from_ms, NULL), encoded.size);
}

void expiry_queue_lost(struct shard *shard, struct partition partition) {
    struct expiry_partition *state = &shard->expiry_queue->partitions[partition.value];
    state->inherited = state->taken;
    state->in_touch = state->in_touch.ms > shard_wall(shard).ms ? state->in_touch : shard_wall(shard);
}

bool expiry_queue_take(struct shard *shard, struct partition partition, struct expiry_entry **check) {
    struct expiry_queue *queue = shard->expiry_queue;
    struct expiry_partition *state = &queue->partitions[partition.value];
    const uint64_t known = min_u64(state->complete, queue->limit);
    uint64_t reached = min_u64(known > state->taken ? known : state->taken, expiry_position_after(shard_wall(shard)));
    struct timer *due = timers_expire(&state->entries, (struct instant){reached});
    if (due != NULL) {
        *check = CONTAINER_OF(due, struct expiry_entry, earliest);
        (*check)->check = check;
        timers_cancel(&queue->latest, &(*check)->latest);
        reached = due->due.ns;
    } else if (state->entries.size == 0) {
        timers_release(&state->entries);
    }
    state->taken = reached > state->taken ? reached : state->taken;
    return due != NULL;
}

/* Reading an expired collection empties it, which counts as a write at its expiry time. The queue sees that write
 * unless the key was read in its home region. */
static void announce_checked(struct shard *shard, const struct lookup *found, const struct object *object,
                             uint64_t first_ms) {
    const bool is_due = first_ms != 0 && first_ms <= found->taken_ms;
    if (is_due && expiry_is_due((struct wall_time){end_ms(object)}, (struct wall_time){found->taken_ms})) {
        announce_end(shard, found->key, object);
    } else if (is_due) {
        notifications_publish_in_region(shard, KEY_EVENT_HEXPIRED, found->key);
    } else if (!object_is_key(object) && object->collection != NULL && written_ms(object) > found->announced_ms) {
        notifications_publish_in_region(shard, KEY_EVENT_EXPIRED, found->key);
    }
}

/* The header has the first and the last expiry of the fields. Only the tree has the times between. */
static bool needs_expiry_tree(const struct lookup *found, const struct object *object) {
    const struct field_expiries fields = field_expiries_of(object);
    return fields.first.ms <= found->taken_ms && fields.first.ms < fields.last.ms;
}

enum storage_status expiry_queue_confirm(struct shard *shard, struct expiry_entry *entry, const struct object *object) {
    struct lookup found = look_up(shard, entry->partition, arena_copy(&shard->scratch, expiry_entry_key(entry)));
    const size_t record_bytes = entry->record_bytes;
    struct part_env *trees = NULL;
    struct copy copy;
    if (object == NULL || needs_expiry_tree(&found, object)) {
        const enum storage_status status = replica_load_to_read(shard, found.partition, found.key, &copy);
        if (status != STORAGE_FOUND) {
            return status;
        }
        object = &copy.object;
        trees = &collections_access(shard, found.partition, found.key)->env;
    }
    const uint64_t first_ms = next_expiry_ms(shard, object, found.announced_ms, trees);
    const uint64_t next_ms = next_expiry_ms(shard, object, found.taken_ms, trees);
    if (trees != NULL && trees->failed != NULL) {
        return orset_status(trees->failed) == FOREST_WAITING ? STORAGE_PENDING : STORAGE_ERROR;
    }
    announce_checked(shard, &found, object, first_ms);
    expiry_queue_remove(shard, entry);
    found.entry = NULL;
    set_entry(shard, &found, next_ms, record_bytes);
    return STORAGE_FOUND;
}

/* ---- scans ---- */

void expiry_queue_rescan(struct shard *shard, struct partition partition) {
    struct expiry_queue *queue = shard->expiry_queue;
    queue->partitions[partition.value].complete = 0;
    if (queue->scan.partition.value == partition.value) {
        queue->scan.state = EXPIRY_SCAN_IDLE;
    }
}

static bool has_no_keys(const struct shard *shard, struct partition partition) {
    const struct hash_tree *tree = trees_known(shard, partition);
    return tree != NULL && digest_equal(tree->sum, (struct digest){0, 0});
}

static bool choose_partition(struct shard *shard) {
    struct expiry_queue *queue = shard->expiry_queue;
    const uint32_t partitions = ring_partition_count(shard->ring);
    for (uint32_t step = 1; step <= partitions; step++) {
        const struct partition partition = {(uint16_t)((queue->scan.partition.value + step) % partitions)};
        struct expiry_partition *state = &queue->partitions[partition.value];
        if (!state->is_announcer || state->complete == UINT64_MAX || state->paused_until.ns > shard_now(shard).ns) {
            continue;
        }
        if (!has_no_keys(shard, partition)) {
            queue->scan = (struct expiry_scan){.state = EXPIRY_SCAN_READY, .partition = partition};
            return true;
        }
        state->complete = UINT64_MAX;
    }
    return false;
}

/* A refill reads every partition, so it waits until it can add half a queue. */
static bool begin_refill(struct shard *shard) {
    struct expiry_queue *queue = shard->expiry_queue;
    bool has_room = queue->bytes <= shard->load.budget.expiry_queue_bytes / 2;
    if (!has_room || expiry_position_ms(queue->limit) > shard_wall(shard).ms + REFILL_LEAD_MS) {
        return false;
    }
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        queue->partitions[index].complete = min_u64(queue->partitions[index].complete, queue->limit);
    }
    queue->limit = UINT64_MAX;
    return true;
}

void expiry_queue_scan(struct shard *shard, scan_handler *on_scanned) {
    struct expiry_scan *scan = &shard->expiry_queue->scan;
    if (scan->state == EXPIRY_SCAN_IDLE && !choose_partition(shard) && begin_refill(shard)) {
        (void)choose_partition(shard);
    }
    if (scan->state != EXPIRY_SCAN_READY) {
        return;
    }
    scan->token = shard->next_request++;
    const struct scan_range range = {STORAGE_OBJECTS, scan->partition,          scan->next_hash,
                                     UINT64_MAX,      load_scan_records(shard), SCAN_BYTES};
    if (scan_begin(shard, &range, on_scanned, scan->token)) {
        scan->state = EXPIRY_SCAN_READING;
    }
}

static void add_scanned(struct shard *shard, struct partition partition, const struct storage_scanned *scanned) {
    struct view encoded;
    struct object object;
    if (replica_scanned_object(shard, scanned, &encoded) && object_decode(encoded, &shard->scratch, &object) &&
        next_expiry_ms(shard, &object, 0, NULL) != 0) {
        const struct lookup found = look_up(shard, partition, scanned->key);
        set_entry(shard, &found, next_expiry_ms(shard, &object, found.announced_ms, NULL), encoded.size);
    }
}

void expiry_queue_on_scanned(struct shard *shard, const struct scan_page *page) {
    struct expiry_scan *scan = &shard->expiry_queue->scan;
    struct expiry_partition *state = &shard->expiry_queue->partitions[scan->partition.value];
    if (scan->state != EXPIRY_SCAN_READING || scan->token != page->id) {
        return;
    }
    if (page->status == STORAGE_ERROR) {
        scan->state = EXPIRY_SCAN_IDLE;
        state->paused_until = instant_after_ms(shard_now(shard), SCAN_RETRY_MS);
        return;
    }
    for (uint32_t i = 0; i < page->count; i++) {
        add_scanned(shard, scan->partition, &page->records[i]);
    }
    scan->state = page->is_end ? EXPIRY_SCAN_IDLE : EXPIRY_SCAN_READY;
    scan->next_hash = page->next_hash;
    state->complete = page->is_end ? UINT64_MAX : state->complete;
}
