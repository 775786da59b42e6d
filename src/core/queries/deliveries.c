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

/* ---- subscribers ---- */

/* Returns the number of this shard's subscribers of messages. */
static uint32_t deliver_here(struct shard *shard, const struct message_publication *publication) {
    if (publication->kind == PUBLICATION_LOSS) {
        const uint64_t now_ms = shard_now(shard).ns / NS_PER_MS;
        const struct instant lost_at = {shard_now(shard).ns - min_u64(publication->age_ms, now_ms) * NS_PER_MS};
        NOTIFY_LISTENERS(shard, on_feed_loss, publication->feed, lost_at)
        return 0;
    }
    if (publication->feed == FEED_EVENTS) {
        NOTIFY_LISTENERS(shard, on_key_events, publication->contents, publication->channels)
        return 0;
    }
    struct reader series = reader_of(publication->contents);
    struct message_publish message;
    uint32_t count = 0;
    while (published_read(&series, &message)) {
        LISTENERS_FOR_EACH (shard, on_published) {
            count += listener->on_published(listener->self, &message, publication->kind == PUBLICATION_COUNTS);
        }
    }
    return count;
}

/* The other shards answer with the id, unless it is 0. */
static uint32_t deliver_to_all_shards(struct shard *shard, struct message_publication publication, uint64_t id) {
    publication.position.number = id;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_publication(mail_output(shard, index), MESSAGE_PUBLICATION, &publication);
    }
    return deliver_here(shard, &publication);
}

void deliveries_on_mail(struct shard *shard, const struct message_publication *message) {
    const struct feed_position *position = &message->position;
    const struct message_subscribers answer = {position->run, position->number, deliver_here(shard, message)};
    if (position->number != 0) {
        message_encode_subscribers(mail_output(shard, 0), &answer);
    }
}

/* ---- positions ---- */

static struct feed_cursor *cursor_of(struct shard *shard, struct deliveries *deliveries, enum feed_kind feed,
                                     struct member_index origin) {
    if (deliveries->cursors[feed] == NULL) {
        deliveries->cursors[feed] = ARENA_ZEROED(&shard->permanent, struct feed_cursor, shard_member_capacity(shard));
    }
    return &deliveries->cursors[feed][origin.value];
}

/* A sequencer that was paused can pass on a publication from before its origin's restart. */
static bool is_of_ended_run(const struct shard *shard, const struct feed_cursor *cursor, uint64_t run,
                            struct member_index origin) {
    const uint64_t known_run =
        member_index_equal(origin, shard->self) ? shard->options.run : shard->peers[origin.value].run;
    return run == cursor->previous_run && run != cursor->run && run != known_run;
}

/* Returns false for a probe, a duplicate, and a publication that must wait for an earlier one to be sent again. */
static bool advance_cursor(struct shard *shard, struct feed_cursor *cursor, enum feed_kind feed,
                           const struct feed_position *position) {
    if (cursor->run != position->run) {
        *cursor = (struct feed_cursor){.run = position->run, .previous_run = cursor->run};
    }
    if (cursor->number < position->settled) {
        cursor->number = position->settled;
        const struct message_publication loss = {
            .feed = feed, .kind = PUBLICATION_LOSS, .age_ms = position->settled_age_ms};
        (void)deliver_to_all_shards(shard, loss, 0);
    }
    const bool is_next = position->number == cursor->number + 1;
    cursor->number += is_next ? 1 : 0;
    return is_next;
}

/* Another gateway may have published later ones of that region already. A publication from before this node's start may
 * have reached its subscribers through their previous connections. */
static bool is_news(struct shard *shard, struct deliveries *deliveries, const struct message_publication *message) {
    struct member_index origin;
    struct feed_position remote = message->remote;
    remote.settled_age_ms += message->age_ms; /* the gateway has kept it for so long */
    if (remote.run != 0 && ring_find_member(shard->ring, remote.origin, &origin) &&
        !advance_cursor(shard, cursor_of(shard, deliveries, message->feed, origin), message->feed, &remote)) {
        return false;
    }
    return message->age_ms <= (shard_now(shard).ns - shard->started.ns) / NS_PER_MS;
}

void deliveries_begin(struct shard *shard, struct deliveries *deliveries, const struct message_publication *message) {
    const struct feed_position *position = &message->position;
    struct member_index origin;
    if (!ring_find_member(shard->ring, position->origin, &origin)) {
        return; /* the new member will send it again */
    }
    struct feed_cursor *cursor = cursor_of(shard, deliveries, message->feed, origin);
    if (is_of_ended_run(shard, cursor, position->run, origin)) {
        return;
    }
    const bool is_next = advance_cursor(shard, cursor, message->feed, position);
    const bool wants_answer = is_next && message->feed == FEED_MESSAGES;
    cursor->owes_receipt |= !wants_answer && !member_index_equal(origin, shard->self);
    const bool delivers = is_next && is_news(shard, deliveries, message);
    const uint64_t id = delivers && wants_answer && shard->options.shard_count > 1 ? shard->next_request++ + 1 : 0;
    const struct message_subscribers answer = {position->run, position->number,
                                               delivers ? deliver_to_all_shards(shard, *message, id) : 0};
    if (id != 0) {
        struct delivery *delivery = pool_take(&deliveries->pool);
        *delivery = (struct delivery){.origin = origin, .answer = answer, .awaited = shard->options.shard_count - 1};
        map_insert(&deliveries->open, &delivery->node, id);
    } else if (wants_answer) {
        deliveries->on_delivered(shard, origin, &answer);
    }
}

/* ---- answers ---- */

void deliveries_tick(struct shard *shard, struct deliveries *deliveries) {
    for (enum feed_kind feed = 0; feed < FEED_KINDS; feed++) {
        const size_t members = deliveries->cursors[feed] != NULL ? ring_member_count(shard->ring) : 0;
        for (struct member_index member = {0}; member.value < (uint16_t)members; member.value++) {
            struct feed_cursor *cursor = &deliveries->cursors[feed][member.value];
            struct buffer *output = cursor->owes_receipt ? lane_first_output(shard, member) : NULL;
            if (output != NULL) {
                cursor->owes_receipt = false;
                message_encode_feed_receipt(output, &(struct message_feed_receipt){feed, cursor->run, cursor->number});
            }
        }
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
