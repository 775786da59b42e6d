#include "queries/publish.h"

#include "links/lane.h"
#include "links/notifications.h"
#include "links/progress.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

enum publication_state { PUBLICATION_WAITING, PUBLICATION_SEQUENCED, PUBLICATION_DIRECT };

struct publication {
    struct list_node link;
    struct map_node node;
    enum publication_state state;
    enum publish_mode mode;
    struct origin origin;
    const struct feed_entry *entry;
    uint32_t subscribers;
    uint32_t awaited_count;
    uint64_t awaited[LIMIT_MEMBERS / 64]; /* a bit for each member that has not answered */
};

static const struct partition of_first_shard = {0};
static const struct origin nobody = {.kind = ORIGIN_NOBODY};

static alarm_handler on_overdue;
static delivery_handler on_delivered;
static void publish_events(struct shard *shard, const struct message_events *events);

void publish_init(struct shard *shard) {
    struct publish *publish = shard->publish;
    feed_init(&publish->feeds[FEED_MESSAGES], FEED_MESSAGES);
    feed_init(&publish->feeds[FEED_EVENTS], FEED_EVENTS);
    shard->notifications->publish = publish_events;
    list_init(&publish->publications);
    map_init(&publish->by_number, 0);
    pool_init(&publish->pool, sizeof(struct publication), 32);
    publish->overdue.ring = on_overdue;
    deliveries_init(&publish->deliveries, on_delivered);
}

void publish_release(struct shard *shard) {
    feed_release(&shard->publish->feeds[FEED_MESSAGES]);
    feed_release(&shard->publish->feeds[FEED_EVENTS]);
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

static bool answers(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) ||
           (feed_is_neighbour(shard, member) && peer_is_reachable(shard, member, of_first_shard));
}

/* The publication may have been answered when this returns. */
static void broadcast(struct shard *shard, const struct message_publication *message) {
    feed_broadcast(shard, &shard->publish->feeds[message->feed], message);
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
    struct feed *feed = &shard->publish->feeds[FEED_MESSAGES];
    const struct message_publication message = feed_send(shard, feed, publication->entry);
    if (publication->state == PUBLICATION_DIRECT || member_index_equal(sequencer, shard->self)) {
        broadcast(shard, &message);
        return;
    }
    struct buffer *output = feed_output(shard, feed, sequencer);
    if (output != NULL) {
        message_encode_publication(output, MESSAGE_TO_SEQUENCE, &message);
    }
}

/* ---- keyspace events ---- */

static void publish_events_in_region(struct shard *shard, const struct message_publication *events) {
    struct feed *feed = &shard->publish->feeds[FEED_EVENTS];
    const struct feed_entry *entry = feed_add(shard, feed, events);
    struct message_publication message = feed_send(shard, feed, entry);
    message.contents = events->contents; /* the entry may be gone before the listeners are done */
    feed_broadcast(shard, feed, &message);
    feed_let_go(shard, feed, entry);
    deliveries_begin(shard, &shard->publish->deliveries, &message);
}

/* A region that is being added or removed coordinates no keys, so the first region that does serves its subscribers. */
static bool announces_for(const struct shard *shard, struct region other) {
    for (struct region region = {0}; region.value < ring_home(shard->ring).value; region.value++) {
        if (ring_region_state(shard->ring, region) == REGION_SERVING) {
            return false;
        }
    }
    return ring_region_state(shard->ring, other) != REGION_SERVING;
}

static void publish_events(struct shard *shard, const struct message_events *events) {
    const struct message_publication message = {.kind =
                                                    events->records.size > 0 ? PUBLICATION_DELIVERS : PUBLICATION_LOSS,
                                                .channels = events->channels,
                                                .contents = events->records};
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (events->scope == SCOPE_CLUSTER || announces_for(shard, region)) {
            feed_send_to_region(shard, &shard->publish->feeds[FEED_EVENTS], region, &message);
        }
    }
    publish_events_in_region(shard, &message);
}

/* ---- the origin of messages ---- */

static bool is_awaited(const struct publication *publication, struct member_index member) {
    return (publication->awaited[member.value / 64] >> member.value % 64 & 1) != 0;
}

static void stop_awaiting(struct publication *publication, struct member_index member) {
    publication->awaited_count -= is_awaited(publication, member) ? 1 : 0;
    publication->awaited[member.value / 64] &= ~(UINT64_C(1) << member.value % 64);
}

static void sequence(struct shard *shard, struct publication *publication) {
    publication->state = PUBLICATION_SEQUENCED;
    shard->publish->sent_bytes += feed_entry_bytes(publication->entry);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (answers(shard, member)) {
            publication->awaited[member.value / 64] |= UINT64_C(1) << member.value % 64;
            publication->awaited_count++;
        }
    }
    send(shard, publication);
}

static void send_waiting(struct shard *shard) {
    struct publish *publish = shard->publish;
    const struct feed *feed = &publish->feeds[FEED_MESSAGES];
    while (feed->sent < feed->added && publish->sent_bytes < PUBLISH_WINDOW_BYTES) {
        const struct publication *previous = find_publication(publish, feed->sent);
        const struct member_index sequencer = find_sequencer(shard);
        if (previous != NULL &&
            (previous->state != PUBLICATION_SEQUENCED || !member_index_equal(sequencer, publish->sequencer))) {
            return;
        }
        publish->sequencer = sequencer;
        sequence(shard, find_publication(publish, feed->sent + 1));
    }
}

static void restart_alarm(struct shard *shard) {
    struct publish *publish = shard->publish;
    const uint64_t patience_ms = FEED_PATIENCE_MS + progress_pace_ms(publish->sent_bytes);
    timers_schedule(&shard->timers, &publish->overdue.timer, instant_after_ms(shard_now(shard), patience_ms));
}

static void answer(struct shard *shard, struct publication *publication) {
    const struct origin origin = publication->origin;
    const uint32_t count = htole32(publication->subscribers);
    publication->origin = nobody;
    origin_answer(shard, &origin, &(struct result){.outcome = OUTCOME_DONE, .object = view_of(&count, sizeof(count))});
}

static void end(struct shard *shard, struct publication *publication) {
    struct publish *publish = shard->publish;
    answer(shard, publication);
    list_remove(&publication->link);
    map_remove(&publish->by_number, &publication->node);
    publish->bytes -= feed_entry_bytes(publication->entry);
    publish->sent_bytes -= feed_entry_bytes(publication->entry);
    feed_let_go(shard, &publish->feeds[FEED_MESSAGES], publication->entry);
    pool_give(&publish->pool, publication);
}

/* Ends the publications that await nobody, and sends those that have waited for that. An answer can begin another
 * publication, which leaves the rest to this loop. */
static void advance(struct shard *shard) {
    struct publish *publish = shard->publish;
    struct publication *first;
    bool has_ended_one = false;
    if (publish->is_advancing) {
        return;
    }
    publish->is_advancing = true;
    send_waiting(shard);
    while ((first = first_publication(publish)) != NULL && first->awaited_count == 0) {
        end(shard, first);
        has_ended_one = true;
        send_waiting(shard);
    }
    publish->is_advancing = false;
    if (first == NULL) {
        timers_cancel(&shard->timers, &publish->overdue.timer);
    } else if (has_ended_one || !timer_is_scheduled(&publish->overdue.timer)) {
        restart_alarm(shard);
    }
}

static void begin(struct shard *shard, const struct message_publication *message, enum publish_mode mode,
                  const struct origin *origin) {
    struct publish *publish = shard->publish;
    struct publication *publication = pool_take(&publish->pool);
    *publication = (struct publication){
        .mode = mode, .origin = *origin, .entry = feed_add(shard, &publish->feeds[FEED_MESSAGES], message)};
    publish->bytes += feed_entry_bytes(publication->entry);
    list_push_back(&publish->publications, &publication->link);
    map_insert(&publish->by_number, &publication->node, publication->entry->number);
    advance(shard);
}

void publish_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    const enum publish_mode mode = (enum publish_mode)operation->publish.mode;
    const struct message_publication publication = {
        .kind = mode == PUBLISH_COUNTED ? PUBLICATION_COUNTS : PUBLICATION_DELIVERS, .contents = operation->value};
    struct message_publish message;
    if (mode != PUBLISH_COUNTED) {
        for (struct reader reader = reader_of(operation->value); published_read(&reader, &message);) {
            shard->publish->spread++;
        }
        for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
            feed_send_to_region(shard, &shard->publish->feeds[FEED_MESSAGES], region, &publication);
        }
    }
    begin(shard, &publication, mode, origin);
}

static void take_answer(struct shard *shard, struct member_index from, const struct message_subscribers *message) {
    struct feed *feed = &shard->publish->feeds[FEED_MESSAGES];
    if (message->run != shard->options.run || feed->members == NULL) {
        return;
    }
    feed_take_receipt(shard, feed, from, max_u64(message->number, feed->members[from.value].received));
    struct publication *publication = find_publication(shard->publish, message->number);
    if (publication == NULL || !is_awaited(publication, from)) {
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
    feed_peer_lost(shard, &publish->feeds[FEED_MESSAGES], member);
    feed_peer_lost(shard, &publish->feeds[FEED_EVENTS], member);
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

void publish_tick(struct shard *shard) {
    struct publish *publish = shard->publish;
    if (publish->has_dropped) {
        publish->has_dropped = false;
        begin(shard, &(struct message_publication){.kind = PUBLICATION_LOSS}, PUBLISH_DELIVERED, &nobody);
    }
    deliveries_tick(shard, &publish->deliveries);
    feed_tick(shard, &publish->feeds[FEED_MESSAGES]);
    feed_tick(shard, &publish->feeds[FEED_EVENTS]);
}

/* ---- messages ---- */

void publish_on_remote(struct shard *shard, const struct source *source, struct view body) {
    struct message_publication message;
    if (source->lane == NULL || !shard_is_first(shard) || !message_decode_publication(body, &message)) {
        return;
    }
    message.remote = message.position;
    if (message.feed == FEED_EVENTS) {
        publish_events_in_region(shard, &message);
    } else if (shard->publish->bytes <= PUBLISH_BACKLOG_BYTES_MAX) {
        begin(shard, &message, PUBLISH_DELIVERED, &nobody);
    } else {
        shard->publish->has_dropped = true;
        shard->publish->feeds[FEED_MESSAGES].skipped++;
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

void publish_on_receipt(struct shard *shard, const struct source *source, struct view body) {
    struct message_feed_receipt receipt;
    if (source->lane != NULL && message_decode_feed_receipt(body, &receipt) && receipt.run == shard->options.run) {
        feed_take_receipt(shard, &shard->publish->feeds[receipt.feed], source->lane->peer->member, receipt.number);
    }
}

/* ---- notes between shards ---- */

void core_send_note(struct shard *shard, uint32_t to_shard, struct view note) {
    struct buffer *output = mail_output(shard, to_shard);
    const size_t frame = frame_begin(output, MESSAGE_SHOWN);
    write_bytes(output, note);
    frame_end(output, frame);
}

void publish_on_note(struct shard *shard, const struct source *source, struct view body) {
    if (source->lane == NULL) {
        NOTIFY_LISTENERS(shard, on_note, source->shard, body)
    }
}

void publish_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_published"), shard->publish->spread);
    figure_count(list, VIEW("gramme_publish_dropped"), shard->publish->feeds[FEED_MESSAGES].skipped);
}
