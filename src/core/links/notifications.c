#include "links/notifications.h"

#include "links/lane.h"
#include "shared/shard_state.h"

enum { MESSAGE_BYTES = 32 * 1024, LOSS_REPORT_MS = 1000 };

/* ---- sending ---- */

static void publish(struct shard *shard, const struct message_events *message) {
    if (shard_is_first(shard)) {
        shard->notifications->publish(shard, message);
    } else {
        message_encode_events(mail_output(shard, 0), message);
    }
}

static bool forward(struct shard *shard, struct member_index member, struct partition partition,
                    const struct message_events *message) {
    struct notifications *notifications = shard->notifications;
    struct buffer *output = lane_output(shard, member, partition, 0);
    if (output == NULL) {
        return false;
    }
    if (notifications->forwardings == NULL) {
        notifications->forwardings = ARENA_ZEROED(&shard->permanent, struct forwarding, shard_member_capacity(shard));
    }
    notifications->forwardings[member.value].last_at = shard_now(shard);
    message_encode_events(output, message);
    return true;
}

void notifications_receive(struct shard *shard, const struct source *source, struct view body) {
    (void)source;
    struct message_events message;
    if (message_decode_events(body, &message)) {
        publish(shard, &message);
    }
}

/* ---- raising ---- */

/* Takes as many records as one message should have. */
static struct message_events take_message(struct shard *shard, enum event_scope scope, struct view *records) {
    struct reader reader = reader_of(*records);
    struct event_record record;
    while (reader.position < MESSAGE_BYTES && event_records_next(&reader, &record)) {
        shard->notifications->raised++;
    }
    ENSURE(!reader.failed);
    const struct view taken = view_slice(*records, 0, reader.position);
    *records = view_slice(*records, taken.size, records->size - taken.size);
    return (struct message_events){scope, shard->notify_flags & NOTIFY_CHANNELS, taken};
}

void notifications_publish(struct shard *shard, struct view records) {
    while (records.size > 0) {
        const struct message_events message = take_message(shard, SCOPE_CLUSTER, &records);
        publish(shard, &message);
    }
}

void notifications_publish_at_coordinator(struct shard *shard, struct partition partition, struct view records) {
    bool is_served;
    const struct member_index coordinator = lanes_primary(shard, partition, &is_served);
    const bool is_local = member_index_equal(coordinator, shard->self);
    const uint32_t index = shard_of_partition(shard, partition);
    while (records.size > 0) {
        const struct message_events message = take_message(shard, SCOPE_CLUSTER, &records);
        if (is_local && index != shard->options.shard_index) {
            message_encode_events(mail_output(shard, index), &message);
        } else if (is_local || !forward(shard, coordinator, partition, &message)) {
            publish(shard, &message);
        }
    }
}

void notifications_publish_in_region(struct shard *shard, enum key_event event, struct view key) {
    struct buffer encoded = {0};
    event_records_add(&encoded, shard->notify_flags, &(struct key_events){1, {(uint8_t)event}}, key);
    struct view records = buffer_view(&encoded);
    if (records.size > 0) {
        const struct message_events message = take_message(shard, SCOPE_REGION, &records);
        publish(shard, &message);
    }
    buffer_release(&encoded);
}

/* ---- losses ---- */

void notifications_report_loss(struct shard *shard, enum event_scope scope) {
    struct notifications *notifications = shard->notifications;
    notifications->loss_scope = notifications->has_loss && scope == SCOPE_REGION ? notifications->loss_scope : scope;
    notifications->has_loss = true;
    notifications->dropped++;
}

void notifications_peer_lost(struct shard *shard, struct member_index member) {
    if (shard->notifications->forwardings == NULL) {
        return;
    }
    struct forwarding *forwarding = &shard->notifications->forwardings[member.value];
    if (forwarding->last_at.ns != 0 && !shard_has_elapsed(shard, forwarding->last_at, ABANDON_MS)) {
        forwarding->doubted_run = peer_of(shard, member)->run;
        forwarding->doubted_at = shard_now(shard);
    }
    forwarding->last_at.ns = 0;
}

/* A crash takes the last events of a node with it in any case, and disconnects nobody. */
static void resolve_doubts(struct shard *shard) {
    struct forwarding *forwardings = shard->notifications->forwardings;
    const size_t members = forwardings != NULL ? ring_member_count(shard->ring) : 0;
    for (struct member_index member = {0}; member.value < (uint16_t)members; member.value++) {
        struct forwarding *forwarding = &forwardings[member.value];
        const struct peer *peer = peer_of(shard, member);
        if (forwarding->doubted_run == 0 || !peer_is_alive(shard, member) ||
            !shard_has_elapsed(shard, forwarding->doubted_at, SILENCE_MOST_MS)) {
            continue;
        }
        if (forwarding->doubted_run == peer->run) {
            notifications_report_loss(shard, SCOPE_CLUSTER);
        }
        forwarding->doubted_run = 0;
    }
}

void notifications_tick(struct shard *shard) {
    struct notifications *notifications = shard->notifications;
    resolve_doubts(shard);
    if (notifications->has_loss && shard_has_elapsed(shard, notifications->loss_reported_at, LOSS_REPORT_MS)) {
        notifications->has_loss = false;
        notifications->loss_reported_at = shard_now(shard);
        publish(shard, &(struct message_events){.scope = notifications->loss_scope});
    }
}

void notifications_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_keyspace_events"), shard->notifications->raised);
    figure_count(list, VIEW("gramme_keyspace_events_dropped"), shard->notifications->dropped);
}
