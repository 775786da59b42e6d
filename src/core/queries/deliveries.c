#include "queries/deliveries.h"

#include "links/lane.h"
#include "shared/shard_state.h"

struct delivery {
    struct map_node node;
    struct member_index origin;
    struct message_subscribers answer;
    uint32_t awaited; /* shards */
};

void deliveries_init(struct deliveries *deliveries, delivery_handler *on_delivered) {
    deliveries->on_delivered = on_delivered;
    map_init(&deliveries->open, 0);
    pool_init(&deliveries->pool, sizeof(struct delivery), 64);
}

void deliveries_release(struct deliveries *deliveries) {
    map_release(&deliveries->open);
    pool_release(&deliveries->pool);
}

/* Returns the number of this shard's subscribers. */
static uint32_t deliver_here(struct shard *shard, const struct message_publication *publication) {
    struct reader series = reader_of(publication->series);
    struct message_publish message;
    uint32_t count = 0;
    while (published_read(&series, &message)) {
        LISTENERS_FOR_EACH (shard, on_published) {
            count += listener->on_published(listener->self, &message, publication->only_counts);
        }
    }
    return count;
}

/* Returns false for a duplicate. */
static bool note_number(struct shard *shard, struct deliveries *deliveries, struct member_index origin,
                        const struct message_publication *message) {
    if (deliveries->last == NULL) {
        deliveries->last = ARENA_ZEROED(&shard->permanent, struct last_delivery, shard_member_capacity(shard));
    }
    struct last_delivery *last = &deliveries->last[origin.value];
    if (last->run == message->run && last->number >= message->number) {
        return false;
    }
    *last = (struct last_delivery){message->run, message->number};
    return true;
}

void deliveries_begin(struct shard *shard, struct deliveries *deliveries, const struct message_publication *message) {
    struct member_index origin = shard->self;
    const bool wants_answer = message->number != 0 && ring_find_member(shard->ring, message->origin, &origin);
    if (wants_answer && !note_number(shard, deliveries, origin, message)) {
        return;
    }
    struct message_publication mail = *message;
    mail.number = wants_answer ? shard->next_request++ + 1 : 0;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_publication(mail_output(shard, index), MESSAGE_PUBLICATION, &mail);
    }
    const struct message_subscribers answer = {message->run, message->number, deliver_here(shard, message)};
    if (wants_answer && shard->options.shard_count == 1) {
        deliveries->on_delivered(shard, origin, &answer);
    } else if (wants_answer) {
        struct delivery *delivery = pool_take(&deliveries->pool);
        *delivery = (struct delivery){.origin = origin, .answer = answer, .awaited = shard->options.shard_count - 1};
        map_insert(&deliveries->open, &delivery->node, mail.number);
    }
}

void deliveries_on_mail(struct shard *shard, const struct message_publication *message) {
    const struct message_subscribers answer = {message->run, message->number, deliver_here(shard, message)};
    if (message->number != 0) {
        message_encode_subscribers(mail_output(shard, 0), &answer);
    }
}

void deliveries_on_count(struct shard *shard, struct deliveries *deliveries,
                         const struct message_subscribers *message) {
    struct map_node *node = map_first(&deliveries->open, message->number);
    ENSURE(node != NULL);
    struct delivery *delivery = CONTAINER_OF(node, struct delivery, node);
    delivery->answer.count += message->count;
    if (--delivery->awaited == 0) {
        const struct delivery ended = *delivery;
        map_remove(&deliveries->open, node);
        pool_give(&deliveries->pool, delivery);
        deliveries->on_delivered(shard, ended.origin, &ended.answer);
    }
}
