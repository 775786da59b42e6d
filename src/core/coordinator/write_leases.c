#include "coordinator/write_leases.h"

#include "coordinator/commit.h"
#include "coordinator/early_reply.h"
#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/moving_queues.h"
#include "handover/router_choice.h"
#include "links/lane.h"
#include "links/progress.h"
#include "wire/lease_message.h"

enum { RENEW_AFTER_MS = 30 };
static_assert((int)EARLY_REPLY_MS_MAX <= (int)RENEW_AFTER_MS, "a renewed lease is never returned");

/* A lease detects failures, so it grows with the failure-detection timeout. */
uint32_t write_lease_ms(const struct shard *shard, size_t bytes) {
    uint32_t extra_ms = shard->options.extra_silence_ms / 2;
    uint32_t extra_ms_max = shard->options.deadline_ms / 4;
    return WRITE_LEASE_MS + (extra_ms < extra_ms_max ? extra_ms : extra_ms_max) + (uint32_t)progress_pace_ms(bytes);
}

static bool is_renewable(const struct request *request) {
    return request->origin.source.lane != NULL && operation_is_repeatable_write(&request->operation) &&
           !request_has(request, OPERATION_DELEGATED);
}

bool write_lease_is_held(const struct shard *shard, const struct request *request) {
    return is_renewable(request) && shard_now(shard).ns < request->version_until.ns;
}

static void ask_for(struct shard *shard, const struct request *request, uint32_t lease_ms) {
    const struct source *sender = &request->origin.source;
    struct buffer *output = source_is_heard(sender) ? source_output(shard, sender, 0) : NULL;
    if (output == NULL) {
        return;
    }
    const struct message_lease lease = {
        .operation = request->origin.token, .request = request->id, .since = shard_now(shard), .lease_ms = lease_ms};
    message_encode_lease(output, MESSAGE_RENEW_LEASE, &lease);
}

static void ask_to_renew(struct shard *shard, const struct request *request) {
    const uint32_t round_trip_ms = (uint32_t)(request->origin.source.lane->peer->round_trip_ns / NS_PER_MS);
    ask_for(shard, request, write_lease_ms(shard, request->bytes.size) + round_trip_ms);
}

/* A SET asks in every tick in any case. */
void write_leases_ask_for_deadline(struct shard *shard, const struct request *request) {
    if (request->origin.source.lane != NULL && !is_renewable(request)) {
        ask_for(shard, request, request->operation.deadline_ms);
    }
}

/* If this waited for the next tick, the answer from another region could arrive after the first lease. */
void write_leases_on_queued(struct shard *shard, const struct request *request) {
    if (is_renewable(request) && !ring_is_local(shard->ring, request->origin.source.lane->peer->member)) {
        ask_to_renew(shard, request);
    }
}

/* Whether the request waits for something that another coordinator might not have to wait for. */
static bool is_stalled(const struct shard *shard, const struct request *request) {
    if (request->state == REQUEST_LOCKED) {
        return request->origin.kind == ORIGIN_NOBODY; /* the lock has outlived its transaction */
    }
    if (request->wait == WAIT_NONE || request->write.length != WRITE_SHORT) {
        return quorum_outstanding(&request->quorum).late > 0;
    }
    return !progress_disk_reads(shard, WRITE_LEASE_MS) && !progress_disk_moves(shard, WRITE_LEASE_MS);
}

static bool has_unreachable_neighbour(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_is_local(shard->ring, member) && ring_is_awaited(shard->ring, member) &&
            !peer_is_alive(shard, member)) {
            return true;
        }
    }
    return false;
}

/* A transaction that holds the key may itself be waiting for any other node. */
static bool is_behind_failure(const struct shard *shard, const struct request *queued) {
    const struct request *holder = key_lock_holder(shard, queued->operation.key);
    return holder != NULL &&
           (is_stalled(shard, holder) || (holder->state == REQUEST_LOCKED && has_unreachable_neighbour(shard)));
}

static bool is_older(const struct shard *shard, const struct request *request, uint32_t than_ms) {
    return shard_now(shard).ns + request->queued_us * NS_PER_US >= instant_after_ms(request->begun, than_ms).ns;
}

/* A SET that is queued behind a failure is refused, so that its sender can try another node at once. A request that
 * ends may end others, so this collects their ids first. */
void write_leases_tick(struct shard *shard) {
    const struct list *active = &shard->coordinator->active;
    uint64_t *refused = NULL;
    size_t count = 0;
    LIST_FOR_EACH (const struct request, request, active, active) {
        if (!is_renewable(request) || !is_older(shard, request, RENEW_AFTER_MS)) {
            continue;
        }
        if (request->state == REQUEST_QUEUED && is_older(shard, request, write_lease_ms(shard, 0)) &&
            is_behind_failure(shard, request)) {
            refused = arena_grow(&shard->scratch, refused, count, sizeof(*refused));
            refused[count++] = request->id;
        } else if (!is_stalled(shard, request)) {
            ask_to_renew(shard, request);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, refused[i]);
        if (request != NULL && request->state == REQUEST_QUEUED) {
            request_fail(shard, request);
        }
    }
}

void write_leases_on_renewed(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease lease;
    struct request *request = message_decode_lease(body, &lease) ? request_find(shard, lease.request) : NULL;
    if (request == NULL || source->lane == NULL || request->origin.source.lane == NULL ||
        lease.since.ns > shard_now(shard).ns || request->origin.source.lane->peer != source->lane->peer ||
        request->origin.token != lease.operation) {
        return;
    }
    struct instant until = instant_after_ms(lease.since, lease.lease_ms);
    if (until.ns > request->version_until.ns) {
        request->version_until = until;
    }
    moving_queues_on_renewed(shard, request, lease.since);
    if (request->write.early_reply == EARLY_REPLY_ALLOWED) {
        request->write.early_reply = EARLY_REPLY_NONE;
        commit_advance(shard, request);
    }
}
