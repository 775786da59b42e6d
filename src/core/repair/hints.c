#include "repair/hints.h"

#include "base/mutant.h"
#include "links/sending_scans.h"
#include "replica/label.h"
#include "replica/replica_answers.h"
#include "replica/collections/tree_nodes.h"
#include "replica/unsynced_batches.h"
#include "ring/regional_key.h"
#include "shared/shard_state.h"

struct hint_delivery {
    struct map_node node;
    struct list_node under_way;
    uint64_t id;
    struct instant sent;
    struct member_index owner;
    struct partition partition;
    struct blob key;
    struct digest digest; /* of the whole object as it was sent */
    bool is_answered;     /* waits for this node's own copy */
    bool is_old;          /* a later epoch than its own had begun when it was sent */
    bool is_deferred;     /* replica/hints/deferred_hints.h */
    bool is_absorbed;     /* brought to this node itself */
};

static parked_handler on_loaded;
static scan_handler on_scanned;

void hints_init(struct shard *shard) {
    struct hints *hints = shard->hints;
    hints->refused_until = ARENA_ZEROED(&shard->permanent, struct instant, shard_member_capacity(shard));
    hints->defers = ARENA_ZEROED(&shard->permanent, bool, shard_member_capacity(shard));
    map_init(&hints->deliveries, HINT_DELIVERIES_MOST);
    list_init(&hints->under_way);
    pool_init(&hints->delivery_pool, sizeof(struct hint_delivery), HINT_DELIVERIES_MOST);
}

void hints_release(struct shard *shard) {
    map_release(&shard->hints->deliveries);
    pool_release(&shard->hints->delivery_pool);
}

/* ---- deliveries ---- */

static void delivery_end(struct shard *shard, struct hint_delivery *delivery) {
    map_remove(&shard->hints->deliveries, &delivery->node);
    list_remove(&delivery->under_way);
    blob_give(&shard->blobs, &delivery->key);
    pool_give(&shard->hints->delivery_pool, delivery);
}

static struct hint_delivery *delivery_find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->hints->deliveries, id), struct hint_delivery, node);
}

static bool is_under_way(const struct shard *shard, struct view key, struct member_index owner) {
    const struct list *list = &shard->hints->under_way;
    LIST_FOR_EACH (const struct hint_delivery, delivery, under_way, list) {
        if (member_index_equal(delivery->owner, owner) && view_equal(blob_view(&delivery->key), key)) {
            return true;
        }
    }
    return false;
}

static bool may_send_to(const struct shard *shard, struct member_index owner, struct partition partition) {
    return peer_is_reachable(shard, owner, partition) &&
           shard_now(shard).ns >= shard->hints->refused_until[owner.value].ns;
}

static bool must_be_deferred(const struct shard *shard, struct member_index owner, struct partition partition,
                             uint64_t label) {
    const struct hints *hints = shard->hints;
    return hints->defers[owner.value] && label < hints->epoch && shard_now(shard).ns >= hints->defer_all_at.ns &&
           peer_is_reachable(shard, owner, partition);
}

static struct hint_delivery *begin_delivery(struct shard *shard, struct partition partition, struct view key,
                                            struct member_index to) {
    struct hints *hints = shard->hints;
    struct hint_delivery *delivery = pool_take(&hints->delivery_pool);
    *delivery = (struct hint_delivery){
        .id = shard->next_request++,
        .sent = shard_now(shard),
        .owner = to,
        .partition = partition,
        .key = blob_copy(&shard->blobs, key),
    };
    map_insert(&hints->deliveries, &delivery->node, delivery->id);
    list_push_back(&hints->under_way, &delivery->under_way);
    return delivery;
}

static struct message_put handoff_of(const struct shard *shard, const struct hint_delivery *delivery, struct view key,
                                     struct view object) {
    struct message_put put = replica_put_message(shard, shard->ring, delivery->partition, key, object);
    put.request = delivery->id << 2 | HINT_WIRE_ROUND;
    put.flags = PUT_HANDOFF;
    return put;
}

static void deliver(struct shard *shard, struct partition partition, struct view key, struct view object,
                    struct member_index owner) {
    struct buffer *output = key_lane_output(shard, key, owner, partition, object.size);
    if (output == NULL) {
        return;
    }
    struct hint_delivery *delivery = begin_delivery(shard, partition, key, owner);
    delivery->digest = hash128(object);
    delivery->is_old = object_bytes_mark(object) < shard->label->now;
    struct message_put put = handoff_of(shard, delivery, key, object);
    message_encode_put(output, &put);
}

static void trace_hint(struct shard *shard, enum trace_kind kind, struct view key, struct member_index owner,
                       const struct object *object) {
    if (shard_traces_keys(shard)) {
        shard_trace(shard,
                    &(struct trace_record){.kind = kind, .key = key, .peer = owner, .object = object, .is_hint = true});
    }
}

/* Of a partition that this node holds now: as if it came over a link. No other hint of the key comes meanwhile, since
 * what is sent to a holder is taken for its own. */
static void absorb(struct shard *shard, struct partition partition, struct view key, struct view object) {
    struct hint_delivery *delivery = begin_delivery(shard, partition, key, shard->self);
    delivery->is_absorbed = true;
    struct message_put put = handoff_of(shard, delivery, key, object);
    put.fence = object_bytes_mark(object); /* it came as a hint, though an owner's store has it now */
    struct source self = {.shard = shard->options.shard_index};
    replica_put(shard, &self, &put);
}

void hints_on_absorbed(struct shard *shard, uint64_t request, enum answer_status status) {
    struct storage *storage = &shard->options.storage;
    struct hint_delivery *delivery = delivery_find(shard, request >> 2);
    if (delivery == NULL || !delivery->is_absorbed) {
        return;
    }
    if (status == ANSWER_STORED) {
        shard->hints->delivered++;
        replica_forget_parsed(shard, blob_view(&delivery->key));
        tree_nodes_note_orphans(shard, delivery->partition);
        enum storage_status removed = storage->remove(storage->self, STORAGE_HINTS, delivery->partition,
                                                      blob_view(&delivery->key), DURABILITY_INTERVAL, 0);
        if (removed != STORAGE_ERROR) {
            hint_count_dropped(shard, delivery->partition);
            trace_hint(shard, TRACE_HINT_GONE, blob_view(&delivery->key), shard->self, NULL);
        }
    }
    delivery_end(shard, delivery);
}

/* The owner has what was sent: it leaves the set, and the last one takes the hint along. */
static void strike_off(struct shard *shard, const struct hint_delivery *delivery, struct copy *copy) {
    struct storage *storage = &shard->options.storage;
    struct view key = blob_view(&delivery->key);
    trace_hint(shard, TRACE_HINT_HOME, key, delivery->owner, &copy->object);
    hint_owners_remove(&copy->hint_for, ring_member(shard->ring, delivery->owner)->id);
    shard->hints->delivered++;
    if (copy->hint_for.count > 0) {
        replica_write(shard, delivery->partition, key, copy, &copy->object, 0);
        return;
    }
    replica_forget_parsed(shard, key);
    collections_note_dropped(shard, delivery->partition, &copy->object);
    /* A read that this node coordinates keeps its answers in the hint, so it must start again. */
    shard->replica->losses[delivery->partition.value]++;
    /* Unsynced: a hint that comes back after a crash is delivered once more. */
    enum storage_status status =
        storage->remove(storage->self, STORAGE_HINTS, delivery->partition, key, DURABILITY_INTERVAL, 0);
    if (status != STORAGE_ERROR) {
        hint_count_dropped(shard, delivery->partition);
        shard->hint_count->handed_off++;
        trace_hint(shard, TRACE_HINT_GONE, key, delivery->owner, NULL);
    }
}

static void move_to_next_epoch(struct shard *shard, const struct hint_delivery *delivery, struct copy *copy) {
    struct object moved = copy->object;
    moved.mark++;
    ENSURE(moved.mark <= shard->label->now);
    replica_write(shard, delivery->partition, blob_view(&delivery->key), copy, &moved, 0);
}

/* The owner's answer, once this node's own copy is at hand. */
static void delivery_settle(struct shard *shard, struct hint_delivery *delivery) {
    struct copy copy;
    if (replica_family(shard, delivery->partition) != STORAGE_HINTS) {
        delivery_end(shard, delivery); /* this node holds the partition now: the hint becomes its own data */
        return;
    }
    if (shard_now(shard).ns < shard->hint_count->kept_until.ns) {
        delivery_end(shard, delivery); /* a later sweep delivers it again */
        return;
    }
    switch (replica_load(shard, delivery->partition, blob_view(&delivery->key), &copy)) {
    case STORAGE_PENDING:
        delivery->is_answered = true;
        replica_park(shard, blob_view(&delivery->key), on_loaded, delivery->id);
        return;
    case STORAGE_FOUND:
        if (!digest_equal(hash128(copy.record.object_bytes), delivery->digest)) {
            shard->hints->retried++; /* it grew since it was sent */
        } else if (delivery->is_deferred) {
            move_to_next_epoch(shard, delivery, &copy);
        } else {
            strike_off(shard, delivery, &copy);
        }
        break;
    case STORAGE_ABSENT: /* another delivery took it along */
    case STORAGE_DAMAGED:
    case STORAGE_ERROR:
        break;
    }
    delivery_end(shard, delivery);
}

static void sweep_on(struct shard *shard);

void hints_on_answer(struct shard *shard, const struct source *source, const struct message_put_answer *answer) {
    struct hint_delivery *delivery = delivery_find(shard, answer->request >> 2);
    if (delivery == NULL || delivery->is_answered || !member_index_equal(delivery->owner, source->lane->peer->member)) {
        return;
    }
    delivery->is_deferred = answer->status == ANSWER_DEFERRED;
    /* ANSWER_OTHER: the replica is fetching a large collection, and a later sweep asks again. */
    if (answer->status != ANSWER_STORED && answer->status != ANSWER_OTHER) {
        shard->hints->refused++;
        shard->hints->refused_until[delivery->owner.value] = instant_after_ms(shard_now(shard), HINT_REFUSED_MS);
        shard->hints->defers[delivery->owner.value] = delivery->is_deferred;
    }
    if (answer->status == ANSWER_STORED || (delivery->is_deferred && delivery->is_old)) {
        delivery_settle(shard, delivery);
    } else {
        delivery_end(shard, delivery);
    }
    sweep_on(shard);
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    const uint64_t id = parked->id;
    struct hint_delivery *delivery = delivery_find(shard, id);
    if (delivery != NULL) {
        delivery_settle(shard, delivery);
    }
}

void hints_peer_lost(struct shard *shard, struct member_index member) {
    struct list *list = &shard->hints->under_way;
    LIST_FOR_EACH_SAFE (struct hint_delivery, delivery, under_way, list) {
        if (member_index_equal(delivery->owner, member) && !delivery->is_answered &&
            !peer_still_answers(shard, member, delivery->partition)) {
            delivery_end(shard, delivery);
        }
    }
}

static void give_up_old(struct shard *shard) {
    struct list *list = &shard->hints->under_way;
    struct list_node *node;
    while ((node = list_first(list)) != NULL) {
        struct hint_delivery *delivery = CONTAINER_OF(node, struct hint_delivery, under_way);
        if (delivery->is_answered || shard_now(shard).ns < delivery->sent.ns + HINT_DELIVERY_MS * NS_PER_MS) {
            return;
        }
        delivery_end(shard, delivery);
    }
}

/* ---- the sweep ---- */

static bool is_worth_a_sweep(const struct shard *shard, uint32_t index) {
    const struct hint_partition *at = &shard->hint_count->partitions[index];
    struct partition partition = {(uint16_t)index};
    const struct member_index *list = ring_preference(shard->ring, partition);
    enum replica_role role = replica_role(shard, partition);
    if (!at->is_counted || (at->may_be_old && lanes_reach_all(shard)) || (role == ROLE_HOLDER && at->held > 0)) {
        return true;
    }
    for (uint32_t place = 0; at->held > 0 && place < ring_replica_count(shard->ring); place++) {
        if ((at->wanted >> place & 1) != 0 && may_send_to(shard, list[place], partition)) {
            return true;
        }
    }
    return false;
}

/* The next partition worth it, from the one behind the last; false when there is none. */
static bool choose_partition(struct shard *shard) {
    struct hints *hints = shard->hints;
    uint32_t partitions = ring_partition_count(shard->ring);
    for (uint32_t step = 1; step <= partitions; step++) {
        uint32_t index = (hints->sweeping + step) % partitions;
        if (is_worth_a_sweep(shard, index)) {
            hints->sweeping = index;
            hints->next_hash = 0;
            hints->found = hint_count_begin_sweep(shard, (struct partition){(uint16_t)index});
            hints->is_midway = true;
            hints->sweeps_left--;
            return true;
        }
    }
    return false;
}

static void sweep_on(struct shard *shard) {
    struct hints *hints = shard->hints;
    bool is_idle = hint_count_is_none(shard);
    if (hints->is_scanning || is_idle || hints->deliveries.size >= load_share(shard, HINT_DELIVERIES_MOST / 2) ||
        (!hints->is_midway && (hints->sweeps_left == 0 || !choose_partition(shard)))) {
        return;
    }
    struct partition partition = {(uint16_t)hints->sweeping};
    const struct scan_range range = {
        STORAGE_HINTS, partition, hints->next_hash, UINT64_MAX, shard->options.scan_records, HINT_SCAN_BYTES};
    hints->is_scanning = sending_scan_begin(shard, &range, on_scanned, 0);
}

/* Each epoch sends and rewrites all deferred hints, so the pause grows by a millisecond for each hint. */
static void pace_deferrals(struct shard *shard) {
    struct hints *hints = shard->hints;
    if (hints->epoch != shard->hint_count->expected) {
        hints->epoch = shard->hint_count->expected;
        hints->defer_all_at = instant_after_ms(shard_now(shard), HINT_DEFER_MS + shard->hint_count->held);
    }
}

void hints_beat(struct shard *shard) {
    pace_deferrals(shard);
    hint_count_beat(shard);
    shard->hints->sweeps_left = HINT_SWEEPS_A_BEAT;
    give_up_old(shard);
    sweep_on(shard);
}

static bool is_owner_still(const struct shard *shard, struct partition partition, struct node_id id) {
    struct member_index member;
    return ring_find_member(shard->ring, id, &member) && ring_is_awaited(shard->ring, member) &&
           ring_is_owner(shard->ring, partition, member);
}

/* Those who are no owners any more, or were declared dead, do not get it; then all who are do. */
static bool readdress(struct shard *shard, struct partition partition, struct view key, const struct record *opened,
                      const struct hint_owners *owners) {
    struct storage *storage = &shard->options.storage;
    struct hint_owners now = {0};
    struct object object;
    bool all_are = true;
    for (uint32_t index = 0; index < owners->count; index++) {
        all_are = all_are && is_owner_still(shard, partition, owners->ids[index]);
    }
    if (all_are || MUTANT(HINT_FOR_NOBODY) || !object_decode(opened->object_bytes, &shard->scratch, &object)) {
        return false;
    }
    const struct member_index *list = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        struct node_id id = ring_member(shard->ring, list[place])->id;
        if (is_owner_still(shard, partition, id)) {
            (void)hint_owners_add(&now, id);
        }
    }
    if (now.count == 0) {
        return false; /* all owners were declared dead: the next ring has others */
    }
    replica_forget_parsed(shard, key);
    buffer_clear(&shard->record);
    hint_record_encode(&shard->record, &now, &opened->local, &object);
    enum storage_status status = storage->write(storage->self, STORAGE_HINTS, partition, key,
                                                buffer_view(&shard->record), DURABILITY_INTERVAL, 0);
    shard->hint_count->partitions[partition.value].changes++;
    return status != STORAGE_ERROR;
}

/* The replicas of another region take the place of a region that is being removed, but not for its regional keys. */
static void drop_regional_hint(struct shard *shard, struct partition partition, struct view scanned_key) {
    struct storage *storage = &shard->options.storage;
    const struct view key = arena_copy(&shard->scratch, scanned_key);
    replica_forget_parsed(shard, key);
    tree_nodes_note_orphans(shard, partition);
    if (storage->remove(storage->self, STORAGE_HINTS, partition, key, DURABILITY_INTERVAL, 0) != STORAGE_ERROR) {
        hint_count_dropped(shard, partition);
    }
}

static void sweep_record(struct shard *shard, struct partition partition, const struct storage_scanned *record) {
    struct hint_owners owners;
    struct record opened;
    shard->hints->found.count++;
    if (record->status != STORAGE_FOUND || !hint_record_decode(record->record, &owners, &opened)) {
        shard->hints->found.has_old = true;
        return; /* of another build: kept for it, and no fence passes meanwhile */
    }
    if (!floor_leaves_bytes(shard, record->key, opened.object_bytes)) {
        /* The flush's own sweep looks through what this node is to hold: it passes over a hint of a partition that is
         * to be this node's own, and may not come to be. (Found by a seed.) One that is being absorbed goes then. */
        shard->hints->found.has_old = true;
        if (!is_under_way(shard, record->key, shard->self)) {
            struct view key = arena_copy(&shard->scratch, record->key);
            (void)replica_drop_flushed(shard, STORAGE_HINTS, partition, key, record->record);
        }
        return;
    }
    uint64_t label = object_bytes_mark(opened.object_bytes);
    shard->hints->found.has_old = shard->hints->found.has_old || label < shard->hints->found.below;
    label_hear_from_afar(shard, label);
    enum replica_role role = replica_role(shard, partition);
    if (role != ROLE_FALLBACK) {
        if (role == ROLE_HOLDER && !is_under_way(shard, record->key, shard->self)) {
            absorb(shard, partition, record->key, opened.object_bytes);
        }
        return;
    }
    if (key_is_regional(record->key) && !ring_serves_regional_key(shard->ring, record->key)) {
        drop_regional_hint(shard, partition, record->key);
        return;
    }
    if (readdress(shard, partition, record->key, &opened, &owners)) {
        shard->hints->found.wanted = UINT8_MAX; /* to be looked at again: what was scanned is not there any more */
        return;
    }
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint8_t wanted = hint_count_wanted_by(shard, partition, &owners);
    shard->hints->found.wanted |= wanted;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        bool is_wanted = (wanted >> place & 1) != 0;
        if (is_wanted &&
            (may_send_to(shard, list[place], partition) || must_be_deferred(shard, list[place], partition, label)) &&
            !is_under_way(shard, record->key, list[place])) {
            deliver(shard, partition, record->key, opened.object_bytes, list[place]);
        }
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct hints *hints = shard->hints;
    struct partition partition = {(uint16_t)hints->sweeping};
    hints->is_scanning = false;
    if (page->status == STORAGE_ERROR) {
        hints->is_midway = false; /* the store says itself that it failed; the next beat begins anew */
        return;
    }
    for (uint32_t index = 0; index < page->count; index++) {
        if (page->records[index].status == STORAGE_DAMAGED) {
            shard->hints->found.count++;
            replica_discard(shard, STORAGE_HINTS, partition, arena_copy(&shard->scratch, page->records[index].key));
        } else {
            sweep_record(shard, partition, &page->records[index]);
        }
    }
    hints->next_hash = page->next_hash;
    if (page->is_end) {
        hints->is_midway = false;
        hint_count_swept(shard, partition, &hints->found);
    }
    sweep_on(shard);
}

/* ---- for those who look ---- */

void hints_figures(const struct shard *shard, const struct figure_list *list) {
    const struct hints *hints = shard->hints;
    figure_level(list, VIEW("gramme_hints_under_way"), hints->deliveries.size);
    figure_count(list, VIEW("gramme_hints_delivered"), hints->delivered);
    figure_count(list, VIEW("gramme_hints_refused"), hints->refused);
    figure_count(list, VIEW("gramme_hints_grown_under_way"), hints->retried);
}
