#include "queries/publish.h"

#include "links/gateway.h"
#include "links/lane.h"
#include "links/progress.h"
#include "shared/shard_state.h"

enum publication_state { PUBLICATION_WAITING, PUBLICATION_SEQUENCED, PUBLICATION_DIRECT };

struct publication {
    struct list_node link;
    struct map_node node;
    enum publication_state state;
    enum publish_mode mode;
    struct origin origin;
    uint64_t number;
    struct blob series;
    uint32_t subscribers;
    uint32_t awaited_count;
    uint64_t awaited[LIMIT_MEMBERS / 64]; /* a bit for each member that has not answered */
};

static const struct partition of_first_shard = {0};

static alarm_handler on_overdue;
static delivery_handler on_delivered;

void publish_init(struct shard *shard) {
    struct publish *publish = shard->publish;
    list_init(&publish->publications);
    map_init(&publish->by_number, 0);
    pool_init(&publish->pool, sizeof(struct publication), 32);
    publish->overdue.ring = on_overdue;
    deliveries_init(&publish->deliveries, on_delivered);
}

void publish_release(struct shard *shard) {
    map_release(&shard->publish->by_number);
    pool_release(&shard->publish->pool);
    deliveries_release(&shard->publish->deliveries);
}

static struct publication *publication_of(struct list_node *node) {
    return node != NULL ? CONTAINER_OF(node, struct publication, link) : NULL;
}

static struct publication *find_publication(const struct publish *publish, uint64_t number) {
    return ITEM_OF(map_first(&publish->by_number, number), struct publication, node);
}

static struct publication *first_publication(const struct publish *publish) {
    return publication_of(list_first(&publish->publications));
}

static struct publication *next_publication(const struct publish *publish, const struct publication *publication) {
    return publication_of(list_next(&publish->publications, &publication->link));
}

/* ---- sending ---- */

/* Messages of any size take the bulk channel, so that they keep their order and delay no request. */
static struct buffer *output_to(struct shard *shard, struct member_index member) {
    struct buffer *output = lane_output(shard, member, of_first_shard, BULK_BYTES);
    bool is_full = output != NULL && buffer_size(output) > PUBLISH_BYTES_MAX;
    shard->publish->dropped += output == NULL || is_full ? 1 : 0;
    return is_full ? NULL : output;
}

static void send_unordered(struct shard *shard, struct member_index member, struct view series) {
    struct message_publish message;
    for (struct reader reader = reader_of(series); published_read(&reader, &message);) {
        struct buffer *output = output_to(shard, member);
        if (output != NULL) {
            message_encode_publish(output, MESSAGE_PUBLISH, &message);
        }
    }
}

static void send_to_other_regions(struct shard *shard, struct view series) {
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct member_index gateway;
        if (gateway_find(shard, region, &gateway)) {
            send_unordered(shard, gateway, series);
        } else if (region.value != ring_home(shard->ring).value) {
            shard->publish->dropped += ring_region_state(shard->ring, region) != REGION_EMPTY ? 1 : 0;
        }
    }
}

static bool is_neighbour(const struct shard *shard, struct member_index member) {
    return ring_is_awaited(shard->ring, member) && ring_is_local(shard->ring, member) &&
           !member_index_equal(member, shard->self);
}

static bool answers(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) ||
           (is_neighbour(shard, member) && peer_is_reachable(shard, member, of_first_shard));
}

/* The publication may have ended when this returns. */
static void broadcast(struct shard *shard, const struct message_publication *message) {
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        struct buffer *output = is_neighbour(shard, member) ? output_to(shard, member) : NULL;
        if (output != NULL) {
            message_encode_publication(output, MESSAGE_PUBLICATION, message);
        }
    }
    deliveries_begin(shard, &shard->publish->deliveries, message);
}

static struct member_index find_sequencer(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        if (answers(shard, ring_nth_by_id(shard->ring, nth))) {
            return ring_nth_by_id(shard->ring, nth);
        }
    }
    return shard->self;
}

static void send(struct shard *shard, const struct publication *publication) {
    const struct member_index sequencer = shard->publish->sequencer;
    const struct message_publication message = {.origin = ring_member(shard->ring, shard->self)->id,
                                                .run = shard->options.run,
                                                .number = publication->number,
                                                .only_counts = publication->mode == PUBLISH_COUNTED,
                                                .series = blob_view(&publication->series)};
    if (publication->state == PUBLICATION_DIRECT || member_index_equal(sequencer, shard->self)) {
        broadcast(shard, &message);
        return;
    }
    struct buffer *output = lane_output(shard, sequencer, of_first_shard, BULK_BYTES);
    if (output != NULL) {
        message_encode_publication(output, MESSAGE_TO_SEQUENCE, &message);
    }
}

/* ---- the origin ---- */

static bool is_awaited(const struct publication *publication, struct member_index member) {
    return (publication->awaited[member.value / 64] >> member.value % 64 & 1) != 0;
}

static void stop_awaiting(struct publication *publication, struct member_index member) {
    publication->awaited_count -= is_awaited(publication, member) ? 1 : 0;
    publication->awaited[member.value / 64] &= ~(UINT64_C(1) << member.value % 64);
}

static void sequence(struct shard *shard, struct publication *publication) {
    publication->state = PUBLICATION_SEQUENCED;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (answers(shard, member)) {
            publication->awaited[member.value / 64] |= UINT64_C(1) << member.value % 64;
            publication->awaited_count++;
        }
    }
    send(shard, publication);
}

static void restart_alarm(struct shard *shard) {
    struct publish *publish = shard->publish;
    const uint64_t patience_ms = PUBLISH_PATIENCE_MS + progress_pace_ms(publish->bytes);
    timers_schedule(&shard->timers, &publish->overdue.timer, instant_after_ms(shard_now(shard), patience_ms));
}

static void answer(struct shard *shard, struct publication *publication) {
    const struct origin origin = publication->origin;
    const uint32_t count = htole32(publication->subscribers);
    publication->origin = (struct origin){.kind = ORIGIN_NOBODY};
    origin_answer(shard, &origin, &(struct result){.outcome = OUTCOME_DONE, .object = view_of(&count, sizeof(count))});
}

/* Ends the publications that await nobody, and sends those that have waited for that. An answer can begin another
 * publication, which leaves the rest to this loop. */
static void advance(struct shard *shard) {
    struct publish *publish = shard->publish;
    struct publication *first;
    if (publish->is_advancing) {
        return;
    }
    publish->is_advancing = true;
    while ((first = first_publication(publish)) != NULL && first->awaited_count == 0) {
        restart_alarm(shard);
        if (first->state == PUBLICATION_WAITING) {
            publish->sequencer = find_sequencer(shard);
            for (struct publication *next = first; next != NULL; next = next_publication(publish, next)) {
                sequence(shard, next);
            }
            continue;
        }
        answer(shard, first);
        list_remove(&first->link);
        map_remove(&publish->by_number, &first->node);
        publish->bytes -= sizeof(*first) + first->series.size;
        blob_give(&shard->blobs, &first->series);
        pool_give(&publish->pool, first);
    }
    publish->is_advancing = false;
    if (first == NULL) {
        timers_cancel(&shard->timers, &publish->overdue.timer);
    }
}

static void begin(struct shard *shard, struct view series, enum publish_mode mode, const struct origin *origin) {
    struct publish *publish = shard->publish;
    const struct publication *last = find_publication(publish, publish->last_number);
    struct publication *publication = pool_take(&publish->pool);
    *publication = (struct publication){
        .mode = mode, .origin = *origin, .number = ++publish->last_number, .series = blob_copy(&shard->blobs, series)};
    publish->bytes += sizeof(*publication) + series.size;
    list_push_back(&publish->publications, &publication->link);
    map_insert(&publish->by_number, &publication->node, publication->number);
    if (last != NULL && last->state == PUBLICATION_SEQUENCED && !publish->is_advancing &&
        member_index_equal(publish->sequencer, find_sequencer(shard))) {
        publish->is_advancing = true;
        sequence(shard, publication);
        publish->is_advancing = false;
    }
    advance(shard);
}

void publish_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    const enum publish_mode mode = (enum publish_mode)operation->publish.mode;
    struct message_publish message;
    if (mode != PUBLISH_COUNTED) {
        for (struct reader reader = reader_of(operation->value); published_read(&reader, &message);) {
            shard->publish->spread++;
        }
        send_to_other_regions(shard, operation->value);
    }
    begin(shard, operation->value, mode, origin);
}

static void take_answer(struct shard *shard, struct member_index from, const struct message_subscribers *message) {
    struct publication *publication = find_publication(shard->publish, message->number);
    if (publication == NULL || message->run != shard->options.run || !is_awaited(publication, from)) {
        return;
    }
    publication->subscribers += message->count;
    stop_awaiting(publication, from);
    if (publication->mode == PUBLISH_SEQUENCED && member_index_equal(from, shard->self)) {
        const bool was_advancing = shard->publish->is_advancing;
        shard->publish->is_advancing = true;
        answer(shard, publication);
        shard->publish->is_advancing = was_advancing;
    }
    advance(shard);
}

static void on_delivered(struct shard *shard, struct member_index origin, const struct message_subscribers *count) {
    if (member_index_equal(origin, shard->self)) {
        take_answer(shard, origin, count);
        return;
    }
    struct buffer *output = lane_output(shard, origin, of_first_shard, 0);
    if (output != NULL) {
        message_encode_subscribers(output, count);
    }
}

/* ---- failures ---- */

static void send_directly(struct shard *shard) {
    struct publish *publish = shard->publish;
    publish->is_advancing = true;
    for (struct publication *next = first_publication(publish); next != NULL && next->state == PUBLICATION_SEQUENCED;
         next = next_publication(publish, next)) {
        next->state = PUBLICATION_DIRECT;
        send(shard, next);
    }
    publish->is_advancing = false;
    restart_alarm(shard);
}

static void on_overdue(struct shard *shard, struct alarm *alarm) {
    struct publish *publish = CONTAINER_OF(alarm, struct publish, overdue);
    for (struct publication *next = first_publication(publish); next != NULL && next->state == PUBLICATION_DIRECT;
         next = next_publication(publish, next)) {
        memset(next->awaited, 0, sizeof(next->awaited));
        next->awaited_count = 0;
    }
    send_directly(shard);
    advance(shard);
}

void publish_peer_lost(struct shard *shard, struct member_index member) {
    struct publish *publish = shard->publish;
    if (list_empty(&publish->publications) || peer_still_answers(shard, member, of_first_shard)) {
        return;
    }
    for (struct publication *next = first_publication(publish); next != NULL; next = next_publication(publish, next)) {
        stop_awaiting(next, member);
    }
    if (member_index_equal(member, publish->sequencer)) {
        send_directly(shard);
    }
    advance(shard);
}

/* ---- messages ---- */

void publish_on_unordered(struct shard *shard, const struct source *source, struct view body) {
    struct message_publish message;
    if (source->lane == NULL || !shard_is_first(shard) || !message_decode_publish(body, &message)) {
        return;
    }
    if (shard->publish->bytes <= PUBLISH_BYTES_MAX) {
        begin(shard, body, PUBLISH_DELIVERED, &(struct origin){.kind = ORIGIN_NOBODY});
    } else {
        shard->publish->dropped++;
    }
}

void publish_on_sequencing(struct shard *shard, const struct source *source, struct view body) {
    struct message_publication message;
    if (source->lane != NULL && shard_is_first(shard) && message_decode_publication(body, &message)) {
        broadcast(shard, &message);
    }
}

void publish_on_publication(struct shard *shard, const struct source *source, struct view body) {
    struct message_publication message;
    if (!message_decode_publication(body, &message)) {
        return;
    }
    if (source->lane == NULL) {
        deliveries_on_mail(shard, &message);
    } else if (shard_is_first(shard)) {
        deliveries_begin(shard, &shard->publish->deliveries, &message);
    }
}

void publish_on_subscribers(struct shard *shard, const struct source *source, struct view body) {
    struct message_subscribers message;
    if (!message_decode_subscribers(body, &message)) {
        return;
    }
    if (source->lane == NULL) {
        deliveries_on_count(shard, &shard->publish->deliveries, &message);
    } else {
        take_answer(shard, source->lane->peer->member, &message);
    }
}

/* ---- notes between shards ---- */

void core_send_note(struct shard *shard, uint32_t to_shard, struct view note) {
    message_encode_publish(mail_output(shard, to_shard), MESSAGE_SHOWN, &(struct message_publish){.payload = note});
}

void publish_on_note(struct shard *shard, const struct source *source, struct view body) {
    struct message_publish message;
    if (source->lane == NULL && message_decode_publish(body, &message)) {
        NOTIFY_LISTENERS(shard, on_note, source->shard, message.payload)
    }
}

void publish_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_published"), shard->publish->spread);
    figure_count(list, VIEW("gramme_publish_dropped"), shard->publish->dropped);
}
