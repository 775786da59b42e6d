#include "routing/relay_deadlines.h"

#include "coordinator/long_reads.h"
#include "coordinator/rerouting.h"
#include "links/lane.h"
#include "routing/relay_state.h"
#include "routing/router.h"
#include "wire/abandoned_message.h"
#include "wire/lease_message.h"

void router_ask_for_time(struct shard *shard, const struct origin *origin, uint32_t extra_ms) {
    struct buffer *output = origin->kind == ORIGIN_MESSAGE ? source_output(shard, &origin->source, 0) : NULL;
    if (output != NULL) {
        message_encode_still_working(output, origin->token, extra_ms);
    }
}

void router_send_still_working(struct shard *shard, const struct origin *origin) {
    router_ask_for_time(shard, origin, 0);
}

static void relay_renew(struct shard *shard, struct relay *relay, uint64_t extra_ms) {
    struct instant renewed =
        instant_after_ms(shard_now(shard), extra_ms + relay->operation.deadline_ms + relay->distance_ms);
    if (renewed.ns > relay->deadline.ns) {
        relay->deadline = renewed;
        timers_schedule(&shard->timers, &relay->alarm.timer, renewed);
    }
}

void router_on_still_working(struct shard *shard, const struct source *source, struct view body) {
    uint64_t id;
    uint32_t extra_ms;
    struct relay *relay = message_decode_still_working(body, &id, &extra_ms) ? relay_find(shard, id) : NULL;
    if (relay == NULL || relay->by_mail != (source->lane == NULL)) {
        return;
    }
    relay_renew(shard, relay, extra_ms);
    if (relay->deadline.ns > rerouting_limit(shard, &relay->operation).ns) {
        relay->operation.first_try =
            (struct instant){0}; /* long work has no such limit, and sending again needs time */
    }
    router_ask_for_time(shard, &relay->origin, extra_ms);
    if (relay->operation.kind == OPERATION_QUERY && long_read_is_abandoned(&relay->origin)) {
        struct buffer *output = source_output(shard, source, 0);
        if (output != NULL) {
            message_encode_abandoned(output, id);
        }
    }
}

static bool renew_for_queue(struct shard *shard, struct relay *relay, const struct lane *lane,
                            const struct message_lease *lease) {
    if (relay_open_try(relay, lane->peer->member) == 0 || lease->lease_ms > relay->operation.deadline_ms ||
        !rerouting_allows_waiting(shard, &relay->operation, &relay->origin, relay->began)) {
        return false;
    }
    relay_renew(shard, relay, 0);
    router_send_still_working(shard, &relay->origin);
    return true;
}

void relay_on_lease_renewal(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease lease;
    struct relay *relay = message_decode_lease(body, &lease) ? relay_find(shard, lease.operation) : NULL;
    if (relay == NULL || source->lane == NULL) {
        return;
    }
    struct buffer *output =
        renew_for_queue(shard, relay, source->lane, &lease) ? source_output(shard, source, 0) : NULL;
    if (output != NULL) {
        message_encode_lease(output, MESSAGE_LEASE_RENEWED, &lease);
    }
}
