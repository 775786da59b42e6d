#include "queries/publish.h"

#include "links/gateway.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/publish_message.h"

/* By the bulk link, whatever its size, so that it keeps its order and nothing that waits for an answer waits behind it.
 * NULL: that link is not up, or has so much to send that this would only add to it. */
static struct buffer *output_to(struct shard *shard, struct member_index member) {
    const struct partition of_first_shard = {0};
    struct buffer *output = lane_output(shard, member, of_first_shard, BULK_BYTES);
    bool is_full = output != NULL && buffer_size(output) > PUBLISH_OUTPUT_MOST;
    shard->publish->dropped += output == NULL || is_full ? 1 : 0;
    return is_full ? NULL : output;
}

static void tell_other_regions(struct shard *shard, const struct message_publish *message) {
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct member_index gateway;
        struct buffer *output = NULL;
        if (gateway_find(shard, region, &gateway)) {
            output = output_to(shard, gateway);
        } else if (region.value != ring_home(shard->ring).value) {
            shard->publish->dropped += ring_region_state(shard->ring, region) != REGION_EMPTY ? 1 : 0;
        }
        if (output != NULL) {
            message_encode_publish(output, MESSAGE_PUBLISH, message);
        }
    }
}

static void tell_neighbours(struct shard *shard, const struct message_publish *message) {
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index member = {(uint16_t)index};
        bool is_other = ring_is_awaited(shard->ring, member) && !member_index_equal(member, shard->self);
        struct buffer *output = is_other && ring_is_local(shard->ring, member) ? output_to(shard, member) : NULL;
        if (output != NULL) {
            message_encode_publish(output, MESSAGE_PUBLISH, message);
        }
    }
}

/* The other shards of this node, but the one that knows. */
static void tell_shards(struct shard *shard, const struct message_publish *message, uint32_t knows) {
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        if (index != shard->options.shard_index && index != knows) {
            message_encode_publish(mail_output(shard, index), MESSAGE_PUBLISHED, message);
        }
    }
}

void core_publish(struct shard *shard, bool is_sharded, struct view channel, struct view payload) {
    struct message_publish message = {.is_sharded = is_sharded, .channel = channel, .payload = payload};
    shard->publish->spread++;
    if (shard_is_first(shard)) {
        tell_other_regions(shard, &message);
        tell_neighbours(shard, &message);
        tell_shards(shard, &message, 0);
    } else {
        message_encode_publish(mail_output(shard, 0), MESSAGE_PUBLISH, &message);
    }
}

void core_send_note(struct shard *shard, uint32_t to_shard, struct view note) {
    message_encode_publish(mail_output(shard, to_shard), MESSAGE_SHOWN, &(struct message_publish){.payload = note});
}

void publish_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct message_publish message;
    bool is_mail = source->lane == NULL;
    if (!message_decode_publish(body, &message) || (kind != MESSAGE_PUBLISH && !is_mail)) {
        return;
    }
    if (kind == MESSAGE_SHOWN) {
        NOTIFY_LISTENERS(shard, on_note, source->shard, message.payload)
        return;
    }
    NOTIFY_LISTENERS(shard, on_published, message.is_sharded, message.channel, message.payload)
    if (kind == MESSAGE_PUBLISH && shard_is_first(shard)) {
        if (is_mail) {
            tell_other_regions(shard, &message);
        }
        if (is_mail || !ring_is_local(shard->ring, source->lane->peer->member)) {
            tell_neighbours(shard, &message);
        }
        tell_shards(shard, &message, is_mail ? source->shard : 0);
    }
}

void publish_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_published"), shard->publish->spread);
    figure_count(list, VIEW("gramme_publish_dropped"), shard->publish->dropped);
}
