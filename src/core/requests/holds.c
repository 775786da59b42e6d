#include "requests/holds.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "links/progress.h"
#include "members/flush.h"
#include "requests/coordinator.h"
#include "requests/reservations.h"
#include "ring/page.h"
#include "shared/shard_state.h"
#include "wire/group_message.h"

void holds_init(struct shard *shard) {
    list_init(&shard->holds->behind_puts);
}

/* ---- giving ---- */

/* A SET that stamps once more would do so over what the transaction writes, though that has seen its first stamp. */
static bool has_put_under_way(const struct shard *shard, const struct request *hold) {
    const struct list *active = &shard->coordinator->active;
    for (const struct list_node *node = list_first(active); node != NULL; node = list_next(active, node)) {
        const struct request *request = CONTAINER_OF(node, struct request, active);
        if (request->state == REQUEST_STORING && view_equal(request->operation.key, hold->operation.key)) {
            return true;
        }
    }
    return false;
}

void holds_put_ended(struct shard *shard, struct view key) {
    struct list *behind = &shard->holds->behind_puts;
    struct list_node *next;
    for (struct list_node *node = list_first(behind); node != NULL; node = next) {
        struct request *request = CONTAINER_OF(node, struct request, waiting);
        next = list_next(behind, node);
        if (view_equal(request->operation.key, key)) {
            list_remove(node);
            request_begin_reading(shard, request);
            return; /* one holds the key */
        }
    }
}

static struct hybrid_time oldest_of(const struct object *object, struct hybrid_time stamp) {
    struct hybrid_time oldest = stamp;
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct hybrid_time time = object->values[i].time;
        oldest = time.value < oldest.value ? time : oldest;
    }
    return oldest;
}

/* False: the request goes on when there is a time to stamp with. */
static bool take_stamp(struct shard *shard, struct request *request, struct copy *copy) {
    struct held *held = &request->held;
    const struct context nothing = context_empty();
    if (!request_make_stamp(shard, request, copy, copy->object.context.greatest, &held->stamp)) {
        return false;
    }
    held->before = copy->record.local;
    request_begin_sums_again(shard, request->operation.key, copy);
    held->stamp.dot = request_next_dot(shard, request, copy, &nothing, &held->local);
    held->since = shard_now(shard);
    held->oldest = oldest_of(&copy->object, held->stamp.time);
    held->was_first = router_is_first(shard, request->partition);
    return true;
}

static void lock(struct shard *shard, struct request *request, size_t bytes) {
    request->state = REQUEST_HELD;
    request->held.locked_bytes = bytes;
    list_remove(&request->active);
    list_push_back(&shard->coordinator->locked, &request->active);
    shard->load.locks++;
    shard->load.locked_bytes += bytes;
}

void holds_unlock(struct shard *shard, struct request *request) {
    list_remove(&request->active);
    list_push_back(&shard->coordinator->active, &request->active);
    shard->load.locks--;
    shard->load.locked_bytes -= request->held.locked_bytes;
    request->held.locked_bytes = 0;
}

void request_hold(struct shard *shard, struct request *request, const struct copy *copy) {
    struct copy own = *copy;
    size_t bytes = copy->record.object_bytes.size + HOLD_OVERHEAD_BYTES;
    if (!source_is_heard(&request->origin.source)) {
        /* The key would be held for nothing. Whoever stood still for a moment begins anew. */
        request_finish_outcome(shard, request, OUTCOME_UNCHANGED, "");
        return;
    }
    if (has_put_under_way(shard, request)) {
        request->state = REQUEST_QUEUED;
        list_push_back(&shard->holds->behind_puts, &request->waiting);
        return;
    }
    if (shard->load.locks > 0 && shard->load.locked_bytes + bytes > shard->load.budget.locked_bytes) {
        request_finish_outcome(shard, request, OUTCOME_BUSY, "");
        return;
    }
    request->state = REQUEST_QUEUED; /* as long as it has no stamp */
    if (!take_stamp(shard, request, &own)) {
        return;
    }
    struct held_message message = {
        .hold = request->id,
        .holder = ring_member(shard->ring, shard->self)->id,
        .stamp = request->held.stamp,
        .object = copy->record.object_bytes,
    };
    /* With a page those of its list: an item may have been offered since the root was held. */
    message.reserved_count = reservations_of(shard, page_owner(request->operation.key), &message.reserved);
    struct buffer encoded;
    buffer_init(&encoded);
    held_message_encode(&encoded, &message);
    blob_give(&shard->blobs, &request->before);
    request->before = blob_copy(&shard->blobs, buffer_view(&encoded));
    buffer_release(&encoded);
    lock(shard, request, bytes);
    timers_cancel(&shard->timers, &request->hedge.timer);
    shard->holds->given++;
    /* Whoever asked may settle before this returns. */
    struct origin origin = request->origin;
    struct result result = {.outcome = OUTCOME_DONE,
                            .object = arena_copy(&shard->scratch, blob_view(&request->before))};
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    router_answer(shard, &origin, &result);
    coordinator_pass_reads(shard, key);
}

void holds_resume(struct shard *shard, struct request *request) {
    if (request->held.group != 0) {
        groups_resume(shard, request->held.group);
    } else {
        request_begin_reading(shard, request); /* there is a time for its stamp now */
    }
}

/* ---- taking back ---- */

void holds_on_deadline(struct shard *shard, struct request *request) {
    if (request->held.group != 0) {
        groups_on_deadline(shard, request->held.group);
    } else {
        request_leave(shard, request);
    }
}

void holds_peer_lost(struct shard *shard, struct member_index member) {
    struct coordinator *coordinator = shard->coordinator;
    uint64_t *ids = ARENA_ARRAY(&shard->scratch, uint64_t, coordinator->requests.size);
    size_t count = 0;
    for (struct list_node *node = list_first(&coordinator->locked); node != NULL;
         node = list_next(&coordinator->locked, node)) {
        const struct request *request = CONTAINER_OF(node, struct request, active);
        const struct lane *lane = request->origin.source.lane;
        if (lane != NULL && member_index_equal(lane->peer->member, member) &&
            !peer_still_answers(shard, member, request->partition)) {
            ids[count++] = request->id;
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, ids[i]);
        if (request != NULL && request->state == REQUEST_HELD) {
            request_leave(shard, request);
        }
    }
}

static bool was_flushed(const struct shard *shard, const struct request *request) {
    uint64_t floor = floor_of_key(&shard->floor, request->operation.key).value;
    return floor != 0 && floor >= request->held.oldest.value;
}

/* Another may have held the key since, or something of what was read is gone for good. */
bool hold_is_over(const struct shard *shard, const struct request *request) {
    const struct held *held = &request->held;
    bool has_slept =
        shard->progress->back.ns > held->since.ns || (progress_is_late(shard) && shard_now(shard).ns > held->since.ns);
    bool was_replaced = held->was_first && !router_is_first(shard, request->partition);
    bool is_over = has_slept || was_replaced || shard->is_leaving || request_lost_ground(shard, request) ||
                   was_flushed(shard, request);
    return is_over && !MUTANT(HOLD_OUTLIVES_ITSELF);
}
