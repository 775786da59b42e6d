#include "links/notifications.h"

#include "links/gateway.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum { MESSAGE_BYTES = 32 * 1024, UNSENT_BYTES_MAX = 64 * 1024 * 1024 };

/* ---- sending ---- */

static bool send_by(struct shard *shard, struct member_index member, struct partition partition,
                    const struct message_events *message) {
    struct buffer *output = lane_output(shard, member, partition, 0);
    if (output == NULL || buffer_size(output) > UNSENT_BYTES_MAX) {
        return false;
    }
    message_encode_events(output, message);
    return true;
}

static void send_to_region(struct shard *shard, struct region region, struct partition way,
                           struct message_events message) {
    struct member_index gateway;
    message.scope = SCOPE_REGION;
    bool is_sent = gateway_find(shard, region, &gateway) && send_by(shard, gateway, way, &message);
    shard->notifications->dropped += !is_sent && ring_region_state(shard->ring, region) != REGION_EMPTY ? 1 : 0;
}

static void send_to_nodes(struct shard *shard, struct partition way, struct message_events message) {
    message.scope = SCOPE_NODE;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (ring_is_awaited(shard->ring, member) && ring_is_local(shard->ring, member) &&
            !member_index_equal(member, shard->self) && !send_by(shard, member, way, &message)) {
            shard->notifications->dropped++;
        }
    }
}

static void send_to_shards(struct shard *shard, struct message_events message) {
    message.scope = SCOPE_SHARD;
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        if (index != shard->options.shard_index) {
            message_encode_events(mail_output(shard, index), &message);
        }
    }
}

static void spread(struct shard *shard, const struct message_events *message) {
    const struct partition way = lanes_path(shard);
    const uint8_t regions = message->scope == SCOPE_CLUSTER ? ring_region_count(shard->ring) : 0;
    for (struct region region = {0}; region.value < regions; region.value++) {
        if (region.value != ring_home(shard->ring).value) {
            send_to_region(shard, region, way, *message);
        }
    }
    if (message->scope >= SCOPE_REGION) {
        send_to_nodes(shard, way, *message);
    }
    if (message->scope >= SCOPE_NODE) {
        send_to_shards(shard, *message);
    }
    NOTIFY_LISTENERS(shard, on_key_events, message->records, message->channels)
}

void notifications_receive(struct shard *shard, const struct source *source, struct view body) {
    (void)source;
    struct message_events message;
    if (message_decode_events(body, &message)) {
        spread(shard, &message);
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
        spread(shard, &message);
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
        } else if (is_local || !send_by(shard, coordinator, partition, &message)) {
            spread(shard, &message);
        }
    }
}

/* A region that is being added or removed coordinates no keys, so the first region that does serves its subscribers. */
static void send_to_idle_regions(struct shard *shard, const struct message_events *message) {
    const struct region home = ring_home(shard->ring);
    for (struct region region = {0}; region.value < home.value; region.value++) {
        if (ring_region_state(shard->ring, region) == REGION_SERVING) {
            return;
        }
    }
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (region.value != home.value && ring_region_state(shard->ring, region) != REGION_SERVING) {
            send_to_region(shard, region, lanes_path(shard), *message);
        }
    }
}

void notifications_publish_in_region(struct shard *shard, enum key_event event, struct view key) {
    struct buffer encoded = {0};
    event_records_add(&encoded, shard->notify_flags, &(struct key_events){1, {(uint8_t)event}}, key);
    struct view records = buffer_view(&encoded);
    if (records.size > 0) {
        const struct message_events message = take_message(shard, SCOPE_REGION, &records);
        send_to_idle_regions(shard, &message);
        spread(shard, &message);
    }
    buffer_release(&encoded);
}

void notifications_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_keyspace_events"), shard->notifications->raised);
    figure_count(list, VIEW("gramme_keyspace_events_dropped"), shard->notifications->dropped);
}
