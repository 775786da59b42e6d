#include "routing/relay_leases.h"

#include "base/ensure.h"
#include "coordinator/coordinator.h"
#include "coordinator/write_leases.h"
#include "handover/router_choice.h"
#include "links/lane.h"
#include "links/progress.h"
#include "replica/replica.h"
#include "routing/relay_state.h"
#include "routing/router.h"
#include "wire/lease_message.h"

#include <string.h>

enum { LOOK_AGAIN_MS = 10 };

/* Which copies of the latest try are durable. This replica's copy is UNFIT if it does not count. */
enum known_copies { COPY_HERE = 1 << 0, COPY_AT_COORDINATOR = 1 << 1, COPY_UNFIT = 1 << 2 };

static bool is_future(const struct shard *shard, struct instant instant) {
    return shard_now(shard).ns < instant.ns;
}

static bool is_success(const struct result *result) {
    return result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED;
}

/* ---- tries ---- */

void relay_use_leases(struct shard *shard, struct relay *relay) {
    const uint64_t deadline_ms = max_u64(relay->operation.deadline_ms, WRITE_LEASE_MS);
    relay->is_leased = true;
    relay->lease.limit =
        instant_after_ms(relay->operation.first_try.ns != 0 ? relay->operation.first_try : relay->began,
                         DEADLINES_MOST * deadline_ms + progress_pace_ms(shard->load.bytes) + relay->distance_ms);
}

/* The longest deadline for a request that must end by the write's limit, however much progress it makes. */
static uint32_t deadline_within_limit_ms(const struct shard *shard, const struct relay *relay) {
    const uint64_t left_ns = is_future(shard, relay->lease.limit) ? relay->lease.limit.ns - shard_now(shard).ns : 0;
    return (uint32_t)(left_ns / NS_PER_MS / DEADLINES_MOST);
}

static struct instant end_of_lease(const struct shard *shard, const struct relay *relay, uint32_t lease_ms) {
    return instant_after_ms(shard_now(shard), (uint64_t)lease_ms + WRITE_LEASE_MARGIN_MS + relay->distance_ms);
}

void relay_grant_lease(struct shard *shard, struct relay *relay, struct operation *sent) {
    struct relay_lease *lease = &relay->lease;
    ENSURE(!is_future(shard, lease->end) && !lease->is_last);
    sent->stamp_ms = (uint32_t)min_u64(write_lease_ms(shard, relay->bytes.size), sent->deadline_ms);
    lease->sent = shard_now(shard);
    lease->deadline = instant_after_ms(lease->sent, (uint64_t)sent->deadline_ms + relay->distance_ms);
    lease->end = end_of_lease(shard, relay, sent->stamp_ms);
    lease->copies = 0;
    lease->is_renewed = false;
}

static bool may_coordinate_here(const struct shard *shard, const struct relay *relay) {
    const struct member_index *replicas = ring_preference(relay->ring, relay->partition);
    uint64_t others = 0;
    for (uint32_t place = 0; place < ring_replica_count(relay->ring); place++) {
        others |= member_index_equal(replicas[place], shard->self) ? 0 : UINT64_C(1) << place;
    }
    return ring_is_owner(shard->ring, relay->partition, shard->self) &&
           router_choose_owner(shard, relay->ring, &relay->operation, relay->partition, others) >= 0;
}

static void on_own_result(struct shard *shard, uint64_t id, const struct result *result) {
    relay_take_leased_result(shard, relay_find(shard, id), shard->self, result);
}

/* A failed coordinator may have used up a short deadline, and that must not fail the write. */
void relay_make_last_try(struct shard *shard, struct relay *relay) {
    static const struct requester requester = {.answer = on_own_result, .traits = REQUESTER_SERVES_CLIENT};
    ENSURE(!is_future(shard, relay->lease.end) && !relay->lease.is_last);
    if (!ring_is_owner(shard->ring, relay->partition, shard->self) &&
        !router_may_stand_in(shard, &relay->operation, relay->partition)) {
        relay_try(shard, relay); /* this node is a replica only in the relay's older ring */
        return;
    }
    const struct origin origin = origin_of(&requester, relay->id);
    struct operation operation = relay->operation;
    const uint64_t wanted_ms = max_u64(relay_left_ms(shard, relay), (operation.deadline_ms + 1) / 2);
    operation.deadline_ms =
        (uint32_t)min_u64(min_u64(wanted_ms, operation.deadline_ms), deadline_within_limit_ms(shard, relay));
    shard->router->retried += relay->tries > 0 ? 1 : 0;
    relay->target = shard->self;
    relay->lease.is_last = relay->lease.is_running_here = true;
    relay->counts = false; /* the request counts instead */
    load_ended(shard, relay->bytes.size);
    timers_cancel(&shard->timers, &relay->alarm.timer);
    coordinator_begin(shard, &operation, &origin, relay->partition);
}

static void retry(struct shard *shard, struct relay *relay) {
    if (relay->lease.end.ns != 0) {
        relay->operation.flags |= OPERATION_TIMED_OUT;
        relay->lease.prefers_self = true;
    }
    if (relay_takes_later_ring(shard, relay)) {
        relay->tries = 1;
    }
    if ((relay->lease.prefers_self || relay_left_ms(shard, relay) <= relay->distance_ms) &&
        may_coordinate_here(shard, relay)) {
        relay_make_last_try(shard, relay);
    } else {
        relay_try(shard, relay);
    }
}

/* After a pause of this thread, the answer may be in a socket that has not been read yet. */
static bool may_have_unread_answer(const struct shard *shard, const struct relay *relay) {
    return relay->open != 0 && (progress_is_late(shard) || progress_is_back(shard->progress, shard_now(shard))) &&
           is_future(shard, relay->deadline);
}

void relay_advance_leased(struct shard *shard, struct relay *relay) {
    const struct relay_lease *lease = &relay->lease;
    struct result success;
    if (lease->is_running_here) {
        return;
    }
    if (is_future(shard, lease->end)) {
        timers_schedule(&shard->timers, &relay->alarm.timer, lease->end);
    } else if (lease->success.size > 0) {
        memcpy(&success, lease->success.data, sizeof(success));
        relay_finish(shard, relay, &success);
    } else if (may_have_unread_answer(shard, relay)) {
        timers_schedule(&shard->timers, &relay->alarm.timer, instant_after_ms(shard_now(shard), LOOK_AGAIN_MS));
    } else if (!lease->is_last && deadline_within_limit_ms(shard, relay) > relay->operation.deadline_ms / 4) {
        retry(shard, relay);
    } else if (relay->open != 0 && is_future(shard, relay->deadline)) {
        timers_schedule(&shard->timers, &relay->alarm.timer, relay->deadline);
    } else {
        relay_give_up(shard, relay);
    }
}

/* ---- results ---- */

/* BUSY for a locked key or a high load is final, because a write at another node would ignore its locks. So is INDOUBT
 * from a coordinator that has worked on the write until its deadline, because the replicas have then had their time.
 * An earlier one may only mean that a renewal of the lease came too late for the second round. */
static bool is_failure_of_node(const struct shard *shard, const struct relay *relay, const struct result *result) {
    const bool is_early = instant_after_ms(shard_now(shard), WRITE_LEASE_MARGIN_MS).ns < relay->lease.deadline.ns;
    return result->outcome == OUTCOME_NOREPLICAS ||
           (result->outcome == OUTCOME_INDOUBT && (!relay->lease.is_renewed || is_early)) ||
           result->reason == REASON_DISK_FULL || result->reason == REASON_STORE_FAILED;
}

/* Returns whether the failure of the latest try leaves no node that may do better. */
static bool is_final(const struct shard *shard, struct relay *relay, const struct result *result) {
    if (relay->lease.is_last || is_failure_of_node(shard, relay, result)) {
        return relay->lease.is_last;
    }
    relay->lease.prefers_self =
        result->reason == REASON_MEMORY_FULL && !shard->load.memory_is_short && may_coordinate_here(shard, relay);
    return !relay->lease.prefers_self;
}

/* A repeatable write returns no object and no context. */
static void keep_success(struct shard *shard, struct relay *relay, struct result result) {
    result.object = result.context = result.detail = (struct view){0};
    blob_give(&shard->blobs, &relay->lease.success);
    relay->lease.success = blob_copy(&shard->blobs, view_of(&result, sizeof(result)));
}

void relay_take_leased_result(struct shard *shard, struct relay *relay, struct member_index from,
                              const struct result *result) {
    const bool is_own = member_index_equal(from, shard->self);
    const bool is_latest = member_index_equal(from, relay->target) && (is_own || relay->lease.end.ns != 0);
    const uint64_t try = relay_open_try(relay, from);
    if (try == 0 && !is_own) {
        return;
    }
    relay_close(shard, relay, try);
    relay->is_uncertain |= result->outcome == OUTCOME_INDOUBT;
    relay->met_full_disk |= result->reason == REASON_DISK_FULL;
    if (is_latest) {
        relay->lease.end = (struct instant){0};
        relay->lease.is_running_here = false;
        relay->lease.is_last = is_success(result) || is_final(shard, relay, result);
    }
    const bool is_whole_answer = relay->lease.is_last && relay->open == 0 && relay->lease.success.size == 0 &&
                                 (!relay->is_uncertain || result->outcome == OUTCOME_INDOUBT);
    if (is_latest && (is_success(result) || is_whole_answer)) {
        shard->router->in_doubt += result->outcome == OUTCOME_INDOUBT && !is_own ? 1 : 0;
        relay_finish(shard, relay, result);
        return;
    }
    if (is_success(result)) {
        keep_success(shard, relay, *result);
    }
    relay_advance_leased(shard, relay);
}

void relay_lose_leased_try(struct shard *shard, struct relay *relay, struct member_index member) {
    const uint64_t try = relay_open_try(relay, member);
    if (try != 0) {
        relay_close(shard, relay, try);
        relay->is_uncertain = true;
        relay_advance_leased(shard, relay);
    }
}

/* ---- news of the latest try ---- */

/* The relay whose latest try is open at that node and still matters, or NULL. */
static struct relay *find_try(const struct shard *shard, const struct source *source, uint64_t id) {
    struct relay *relay = relay_find(shard, id);
    const bool is_open = relay != NULL && relay->is_leased && source->lane != NULL && relay->lease.success.size == 0 &&
                         member_index_equal(source->lane->peer->member, relay->target) &&
                         relay_open_try(relay, relay->target) != 0;
    return is_open ? relay : NULL;
}

/* A coordinator whose lease has been renewed may write again, so only its result ends the try. */
static void add_copy(struct shard *shard, struct relay *relay, enum known_copies copy) {
    relay->lease.copies |= (uint8_t)copy;
    if (relay->lease.copies == (COPY_HERE | COPY_AT_COORDINATOR) && !relay->lease.is_renewed) {
        relay_finish(shard, relay, &(struct result){.outcome = OUTCOME_DONE});
    }
}

void relay_on_lease_returned(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease lease;
    struct relay *relay = message_decode_lease(body, &lease) ? find_try(shard, source, lease.operation) : NULL;
    if (relay != NULL) {
        add_copy(shard, relay, COPY_AT_COORDINATOR);
    }
}

/* Only the first answer decides, because a duplicate of the PUT can find the siblings replaced by a second round. A
 * slow write waits for its result, which tells SLOWLOG where the time went. */
bool relay_count_own_copy(struct shard *shard, const struct waiting_write *stored) {
    struct relay *relay = find_try(shard, &stored->source, stored->operation);
    if (relay == NULL || (relay->lease.copies & (COPY_HERE | COPY_UNFIT)) != 0) {
        return false;
    }
    const bool is_enough = stored->informed && stored->kept.size == 0;
    if (!is_enough || relay->lease.is_renewed || relay->ring != shard->ring ||
        (shard_now(shard).ns - relay->lease.sent.ns) / NS_PER_US >= shard->slow_us) {
        relay->lease.copies |= COPY_UNFIT;
        return false;
    }
    struct source coordinator = stored->source;
    coordinator.is_patient = true;
    struct buffer *output = source_output(shard, &coordinator, 0);
    if (output != NULL) {
        message_encode_put_answer(output, &(struct message_put_answer){
                                              .request = stored->request, .status = ANSWER_COUNTED, .informed = true});
    }
    add_copy(shard, relay, COPY_HERE);
    return true;
}

void relay_renew_lease(struct shard *shard, const struct source *source, const struct message_lease *lease) {
    struct relay *relay = find_try(shard, source, lease->operation);
    if (relay == NULL) {
        return;
    }
    const struct instant end = end_of_lease(shard, relay, lease->lease_ms);
    struct buffer *output = end.ns <= relay->lease.limit.ns ? source_output(shard, source, 0) : NULL;
    if (output == NULL) {
        return;
    }
    message_encode_lease(output, MESSAGE_LEASE_RENEWED, lease);
    relay->lease.is_renewed = true;
    relay->lease.end.ns = max_u64(relay->lease.end.ns, end.ns);
    const struct instant after_retry = instant_after_ms(relay->lease.end, WRITE_LEASE_MS);
    relay->deadline.ns = max_u64(relay->deadline.ns, min_u64(after_retry.ns, relay->lease.limit.ns));
    relay_advance_leased(shard, relay);
}
