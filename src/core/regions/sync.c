#include "regions/sync.h"

#include "regions/shipping_state.h"
#include "replica/hints/hint_record.h"
#include "replica/cache/horizons.h"
#include "replica/cache/missed_evictions.h"
#include "replica/replica.h"
#include "replica/sync/sync_walk.h"
#include "replica/sync/trees.h"

enum {
    SILENCE_MS_MAX = 4000,
    ANSWER_MS_MAX = 30000,
    ON_ITS_WAY_MS = 2000,
    REMEMBERED_BYTES_MAX = 64 * 1024,
};

/* In the states up to LISTING, the target owes an answer. */
enum sync_state { COMPARING, LISTING, AWAITING_SCAN, SCANNING, SHIPPING, AWAITING_LEASE };

struct sync {
    struct map_node by_id;
    struct list_node node;
    struct destination *to;
    struct sync_plan plan;
    enum sync_state state;
    uint32_t next_target;
    uint32_t targets_done;  /* a bit for each */
    uint32_t fewest_copies; /* of any object that was shipped */

    struct member_index target;
    struct sync_walk walk;
    /* The entries of the objects that were shipped. A replica that has merged one with a newer write does not list it,
     * so it would cross again for each target. */
    struct buffer shipped;
    size_t shipped_sorted_bytes; /* of those for the earlier targets */
    uint32_t in_flight;
    uint16_t questions; /* the low bits of a question's id, so that a repeated answer is ignored */
    struct instant asked_at;
};

enum { QUESTION_BITS = 16 };

static alarm_handler on_alarm;

static struct sync *sync_of(struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct sync, node);
}

static struct sync *find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->shipping->syncs.by_id, id), struct sync, by_id);
}

static void continue_after(struct shard *shard, uint64_t ns) {
    struct timer *timer = &shard->shipping->syncs.alarm.timer;
    if (!timer_is_scheduled(timer)) {
        timers_schedule(&shard->timers, timer, instant_after_ns(shard_now(shard), ns + 1));
    }
}

void syncs_init(struct syncs *syncs) {
    map_init(&syncs->by_id, 0);
    list_init(&syncs->all);
    pool_init(&syncs->pool, sizeof(struct sync), 32);
    syncs->alarm.ring = on_alarm;
}

void syncs_release(struct syncs *syncs) {
    for (struct sync *sync; (sync = sync_of(list_take_first(&syncs->all))) != NULL;) {
        buffer_release(&sync->shipped);
    }
    map_release(&syncs->by_id);
    pool_release(&syncs->pool);
}

/* ---- one sync ---- */

const struct hash_tree *sync_tree(const struct shard *shard, struct partition partition, enum sync_purpose purpose) {
    bool has_role = replica_role(shard, partition) == (purpose == SYNC_FOR_HANDOFF ? ROLE_FORMER : ROLE_HOLDER);
    return has_role && !shard->has_failed_store ? trees_known(shard, partition) : NULL;
}

/* A routine or refill sync covers no unshipped write, so it does not look for evicted ones. */
static struct hybrid_time horizon_for(const struct shard *shard, enum sync_purpose purpose) {
    return purpose == SYNC_FOR_ROUTINE || purpose == SYNC_FOR_REFILL ? (struct hybrid_time){0}
                                                                     : shard->horizons->greatest;
}

bool sync_can_scan(const struct shard *shard, const struct sync_plan *plan) {
    if (plan->family == STORAGE_HINTS) {
        return replica_role(shard, plan->partition) == ROLE_FALLBACK && !shard->has_failed_store;
    }
    return sync_tree(shard, plan->partition, plan->purpose) != NULL;
}

bool sync_has_nothing_to_ship(const struct shard *shard, const struct sync_plan *plan) {
    return plan->family == STORAGE_OBJECTS && horizon_for(shard, plan->purpose).value == 0 &&
           digest_equal(sync_root(sync_tree(shard, plan->partition, plan->purpose)), (struct digest){0});
}

static bool ask(struct shard *shard, struct sync *sync, enum sync_question question) {
    const struct hash_tree *tree = sync_tree(shard, sync->plan.partition, sync->plan.purpose);
    struct buffer *output = tree != NULL ? lane_output(shard, sync->target, sync->plan.partition, 0) : NULL;
    sync->asked_at = shard_now(shard);
    if (output == NULL) {
        return false;
    }
    const struct message_sync message = {
        .id = sync->by_id.hash << QUESTION_BITS | ++sync->questions,
        .partition = sync->plan.partition,
        .question = question,
        .flags = (uint8_t)((sync->plan.purpose == SYNC_FOR_ROUTINE ? SYNC_IS_ROUTINE : 0) |
                           (sync->plan.insists ? SYNC_INSISTS : 0)),
        .root = sync_root(tree),
        .first_place = sync->walk.place,
        .last_place = sync->walk.last_place,
        .horizon = horizon_for(shard, sync->plan.purpose),
    };
    message_encode_sync(output, &message);
    return true;
}

static void record_outcome(struct shard *shard, struct destination *to, const struct sync_plan *plan, uint32_t copies) {
    struct sync_partition *partition = &to->schedule.partitions[plan->partition.value];
    if (copies > 0 && plan->family == STORAGE_HINTS) {
        unshipped_data_lost(shard, to, plan->partition); /* for the hints that were delivered before the scan */
    }
    unshipped_settle(&to->unshipped, plan->partition, copies > 0);
    partition->is_running = false;
    if (partition->handoff == HANDOFF_RUNNING) {
        partition->handoff = copies > 0 ? HANDOFF_DONE : HANDOFF_WANTED;
    }
    partition->not_before = instant_after_ms(shard_now(shard), copies > 0 ? 0 : SYNC_RETRY_MS);
    if (plan->purpose == SYNC_FOR_REFILL) {
        refill_source_sync_ended(shard, to, plan->partition, copies > 0);
    } else if (copies > 0 && plan->purpose == SYNC_FOR_ROUTINE) {
        partition->is_routine_due = false;
    } else if (copies > 0) {
        to->confirmed_at[copies] = shard_now(shard);
    }
    shard->shipping->syncs_done += copies > 0 ? 1 : 0;
    to->schedule.running--;
}

/* With no copies, the sync has failed. */
static void end(struct shard *shard, struct sync *sync, uint32_t copies) {
    struct syncs *syncs = &shard->shipping->syncs;
    record_outcome(shard, sync->to, &sync->plan, copies);
    map_remove(&syncs->by_id, &sync->by_id);
    list_remove(&sync->node);
    sync_walk_release(shard, &sync->walk);
    buffer_release(&sync->shipped);
    pool_give(&syncs->pool, sync);
    continue_after(shard, 0);
}

static void fail(struct shard *shard, struct sync *sync) {
    (void)ask(shard, sync, SYNC_END_LEASE);
    end(shard, sync, 0);
}

static bool needs_all_targets(const struct shard *shard, const struct sync *sync) {
    return sync->plan.purpose == SYNC_FOR_HANDOFF || sync->plan.purpose == SYNC_FOR_REFILL ||
           (sync->plan.purpose == SYNC_FOR_MARK && ring_region_state(shard->ring, sync->to->region) == REGION_FILLING);
}

/* Any replica may lead, and then reads only its own copy. */
static uint32_t targets_wanted(const struct sync *sync) {
    return sync->plan.purpose == SYNC_FOR_ROUTINE ? 1 : sync->plan.targets.current;
}

static uint32_t copies_at_targets(const struct sync *sync) {
    return region_replicas_count_copies(&sync->plan.targets, sync->targets_done);
}

static void note_target_done(struct sync *sync) {
    sync->targets_done |= 1U << (sync->next_target - 1);
}

/* A sync that needs all targets ends at the first one that it misses. If it went on, two senders could hold leases at
 * different targets, and both would ship the partition. */
static void visit_next_target(struct shard *shard, struct sync *sync) {
    const bool needs_all = needs_all_targets(shard, sync);
    while (copies_at_targets(sync) < targets_wanted(sync) && sync->next_target < sync->plan.targets.count &&
           (!needs_all || sync->targets_done == (1U << sync->next_target) - 1)) {
        sync->target = sync->plan.targets.members[sync->next_target++];
        sync->state = COMPARING;
        if (peer_is_reachable(shard, sync->target, sync->plan.partition) && ask(shard, sync, SYNC_COMPARE)) {
            return;
        }
    }
    uint32_t needed = needs_all ? sync->plan.targets.current : 1;
    const uint32_t visited = copies_at_targets(sync);
    uint32_t copies = visited < sync->fewest_copies ? visited : sync->fewest_copies;
    if (copies >= needed && sync->plan.purpose == SYNC_FOR_MARK &&
        !unshipped_accept_copies(shard, sync->to, sync->plan.partition, copies,
                                 unshipped_since(&sync->to->unshipped, sync->plan.partition))) {
        needed = copies + 1;
    }
    sync->to->schedule.partitions[sync->plan.partition.value].was_declined = visited < needed;
    end(shard, sync, copies < needed ? 0 : copies);
}

static void finish_target_if_shipped(struct shard *shard, struct sync *sync) {
    if (sync->state == SHIPPING && sync->in_flight == 0 && sync->plan.family == STORAGE_HINTS) {
        end(shard, sync, sync->fewest_copies);
    } else if (sync->state == SHIPPING && sync->in_flight == 0) {
        (void)ask(shard, sync, SYNC_END_LEASE);
        note_target_done(sync);
        visit_next_target(shard, sync);
    }
}

static void take_step(struct shard *shard, struct sync *sync, enum sync_step step) {
    if (step == SYNC_STEP_DONE) {
        sync->state = SHIPPING;
        finish_target_if_shipped(shard, sync);
    } else if (step == SYNC_STEP_SCAN) {
        sync->state = AWAITING_SCAN;
        continue_after(shard, 0);
    } else if (ask(shard, sync, SYNC_LIST)) {
        sync->state = LISTING;
    } else {
        fail(shard, sync);
    }
}

static void take_segments(struct shard *shard, struct sync *sync, struct view hashes) {
    const bool has_evicted = horizon_for(shard, sync->plan.purpose).value != 0;
    sync->shipped_sorted_bytes = buffer_size(&sync->shipped);
    sync_entries_sort(shard, sync->shipped.data, sync->shipped_sorted_bytes);
    take_step(shard, sync, sync_walk_begin(shard, &sync->walk, hashes, &sync->plan.wanted, has_evicted));
}

void syncs_on_answer(struct shard *shard, struct member_index from, struct view body) {
    struct message_sync_answer answer;
    struct sync *sync = message_decode_sync_answer(body, &answer) ? find(shard, answer.id >> QUESTION_BITS) : NULL;
    if (sync == NULL || (uint16_t)answer.id != sync->questions || sync->state > LISTING ||
        !member_index_equal(sync->target, from)) {
        return;
    }
    bool is_comparing = sync->state == COMPARING && sync_tree(shard, sync->plan.partition, sync->plan.purpose) != NULL;
    shard->shipping->syncs.answered_at = shard_now(shard);
    if (is_comparing && (answer.verdict == SYNC_SAME || answer.verdict == SYNC_DECLINED)) {
        if (answer.verdict == SYNC_SAME) {
            note_target_done(sync);
        }
        visit_next_target(shard, sync);
    } else if (is_comparing && answer.verdict == SYNC_BUSY && sync->targets_done != 0) {
        sync->state = AWAITING_LEASE; /* two senders that started again could keep meeting at the same target */
    } else if (is_comparing && answer.verdict == SYNC_SEGMENTS) {
        take_segments(shard, sync, answer.hashes);
    } else if (sync->state == LISTING && sync_walk_take_list(shard, &sync->walk, &answer)) {
        take_step(shard, sync, SYNC_STEP_SCAN);
    } else {
        end(shard, sync, 0);
    }
}

/* A collection that is written without pause would never be repaired, since its writes carry only deltas. */
static bool is_on_its_way(struct shard *shard, struct view bytes) {
    struct object object;
    if (object_bytes_have_collection(bytes) || !object_decode(bytes, &shard->scratch, &object)) {
        return false;
    }
    int64_t age_ms = (int64_t)shard_wall(shard).ms - (int64_t)hybrid_time_wall(object_greatest_time(&object)).ms;
    return age_ms > -ON_ITS_WAY_MS && age_ms < ON_ITS_WAY_MS;
}

static void ship(struct shard *shard, struct sync *sync, struct view key, struct view object) {
    struct message_put put = replica_put_message(shard, shard->ring, sync->plan.partition, key, object);
    put.flags = sync->plan.purpose == SYNC_FOR_HANDOFF ? PUT_HANDOFF : 0;
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_SYNCED, .key = key, .peer = sync->target});
    }
    outbox_add_object(shard, sync->to, &put, sync->by_id.hash);
    sync->in_flight++;
    shard->shipping->objects_synced++;
}

static void ship_hint(struct shard *shard, struct sync *sync, const struct storage_scanned *scanned) {
    struct hint_owners owners;
    struct record record;
    if (scanned->status == STORAGE_FOUND && !key_is_regional(scanned->key) &&
        hint_record_decode(scanned->record, &owners, &record)) {
        ship(shard, sync, scanned->key, record.object_bytes);
    }
}

static void ship_unlisted(struct shard *shard, void *self, struct view key, struct view object, uint64_t entry) {
    struct sync *sync = self;
    if (!sync_entries_have(view_of(sync->shipped.data, sync->shipped_sorted_bytes), entry) &&
        (sync->plan.purpose != SYNC_FOR_ROUTINE || !is_on_its_way(shard, object))) {
        ship(shard, sync, key, object);
        if (buffer_size(&sync->shipped) < REMEMBERED_BYTES_MAX) {
            write_u64(&sync->shipped, entry);
        }
    }
}

static void ship_eviction(struct shard *shard, void *self, const struct evictable_key *listed) {
    struct sync *sync = self;
    struct view placeholder = missed_evictions_placeholder(shard, sync->plan.partition, listed);
    if (placeholder.size > 0) {
        ship(shard, sync, listed->key, placeholder);
    }
}

static void ship_page(struct shard *shard, struct sync *sync, const struct scan_page *page) {
    if (sync->plan.family == STORAGE_OBJECTS) {
        sync_walk_compare(shard, &sync->walk, page, &(struct sync_visitor){sync, ship_unlisted, ship_eviction});
        return;
    }
    for (uint32_t i = 0; i < page->count; i++) {
        ship_hint(shard, sync, &page->records[i]);
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *result) {
    const uint64_t id = result->id;
    struct syncs *syncs = &shard->shipping->syncs;
    struct sync *sync = find(shard, id);
    timers_cancel(&shard->timers, &syncs->alarm.timer);
    continue_after(shard, load_rest_ns(shard, LOAD_REGION_SYNC, shard_now(shard).ns - syncs->scan_began.ns));
    syncs->scan_began = (struct instant){0};
    if (sync == NULL) {
        return;
    }
    if (sync_can_scan(shard, &sync->plan)) {
        ship_page(shard, sync, result);
    }
    if (result->status != STORAGE_FOUND || !sync_can_scan(shard, &sync->plan)) {
        fail(shard, sync);
    } else {
        take_step(shard, sync, sync_walk_advance(shard, &sync->walk, result));
    }
}

void syncs_on_shipped(struct shard *shard, uint64_t id, uint32_t copies) {
    struct sync *sync = find(shard, id);
    continue_after(shard, 0);
    if (sync != NULL) {
        /* The sync goes on after a refusal, so that one object cannot hold back the rest of its partition. */
        sync->fewest_copies = copies < sync->fewest_copies ? copies : sync->fewest_copies;
        sync->in_flight--;
        finish_target_if_shipped(shard, sync);
    }
}

/* ---- all syncs ---- */

void sync_start(struct shard *shard, struct destination *to, const struct sync_plan *plan) {
    struct syncs *syncs = &shard->shipping->syncs;
    struct sync *sync = pool_take(&syncs->pool);
    *sync = (struct sync){.to = to, .plan = *plan, .fewest_copies = LIMIT_REPLICAS};
    sync_walk_init(&sync->walk, plan->partition, TREE_WITHOUT_REGIONAL_KEYS);
    map_insert(&syncs->by_id, &sync->by_id, shard->next_request++);
    list_push_back(&syncs->all, &sync->node);
    if (plan->family == STORAGE_HINTS) {
        sync->target = shard->self;
        take_step(shard, sync, SYNC_STEP_SCAN);
    } else {
        visit_next_target(shard, sync);
    }
}

static void syncs_continue(struct shard *shard) {
    struct syncs *syncs = &shard->shipping->syncs;
    struct sync *sync = syncs->scan_began.ns == 0 ? sync_of(list_first(&syncs->all)) : NULL;
    while (sync != NULL && (sync->state != AWAITING_SCAN || !outbox_wants_objects(&sync->to->outbox))) {
        sync = sync_of(list_next(&syncs->all, &sync->node));
    }
    if (sync == NULL) {
        return;
    }
    const struct scan_range range = sync_walk_range(shard, &sync->walk, sync->plan.family);
    if (scan_begin(shard, &range, on_scanned, sync->by_id.hash)) {
        sync->state = SCANNING;
        syncs->scan_began = shard_now(shard);
    } else {
        fail(shard, sync);
    }
}

/* An answer can queue behind those of the other syncs. */
static bool is_unanswered(const struct shard *shard, const struct sync *sync) {
    bool is_silent = shard_has_elapsed(shard, shard->shipping->syncs.answered_at, SILENCE_MS_MAX);
    return sync->state <= LISTING &&
           shard_has_elapsed(shard, sync->asked_at, is_silent ? SILENCE_MS_MAX : ANSWER_MS_MAX);
}

void syncs_tick(struct shard *shard) {
    struct list *all = &shard->shipping->syncs.all;
    LIST_FOR_EACH_SAFE (struct sync, sync, node, all) {
        if (is_unanswered(shard, sync) && sync->state == COMPARING) {
            /* Starting again would meet the same target first, so one stalled disk would block the whole region. */
            (void)ask(shard, sync, SYNC_END_LEASE);
            visit_next_target(shard, sync);
        } else if (is_unanswered(shard, sync)) {
            fail(shard, sync);
        } else if (sync->state == AWAITING_LEASE && shard_has_elapsed(shard, sync->asked_at, SYNC_RETRY_MS)) {
            sync->next_target--;
            visit_next_target(shard, sync);
        } else if (sync->state > LISTING && shard_has_elapsed(shard, sync->asked_at, SYNC_LEASE_MS / 3)) {
            (void)ask(shard, sync, SYNC_KEEP_LEASE);
        }
    }
}

void syncs_fail(struct shard *shard, const struct destination *to, const struct member_index *target) {
    struct list *all = &shard->shipping->syncs.all;
    LIST_FOR_EACH_SAFE (struct sync, sync, node, all) {
        if (sync->to == to && (target == NULL || member_index_equal(sync->target, *target))) {
            fail(shard, sync);
        }
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    syncs_continue(shard);
}
