#include "queries/feed.h"

#include "links/gateway.h"
#include "links/lane.h"
#include "links/progress.h"
#include "shared/shard_state.h"

void feed_init(struct feed *feed, enum feed_kind kind) {
    feed->kind = kind;
    list_init(&feed->entries);
    pool_init(&feed->pool, sizeof(struct feed_entry), 32);
}

void feed_release(struct feed *feed) {
    pool_release(&feed->pool);
}

static uint64_t age_ms(const struct shard *shard, struct instant instant) {
    return (shard_now(shard).ns - instant.ns) / NS_PER_MS;
}

static struct feed_position position_of(const struct shard *shard, uint64_t number, uint64_t settled,
                                        struct instant settled_added_at) {
    return (struct feed_position){.origin = ring_member(shard->ring, shard->self)->id,
                                  .run = shard->options.run,
                                  .number = number,
                                  .settled = settled,
                                  .settled_age_ms = settled > 0 ? age_ms(shard, settled_added_at) : 0};
}

bool feed_is_neighbour(const struct shard *shard, struct member_index member) {
    return ring_is_awaited(shard->ring, member) && ring_is_local(shard->ring, member) &&
           !member_index_equal(member, shard->self);
}

/* Messages of any size take the bulk channel, so that they keep their order and delay no request. Events are short. */
struct buffer *feed_output(struct shard *shard, const struct feed *feed, struct member_index member) {
    struct buffer *output =
        lane_output(shard, member, (struct partition){0}, feed->kind == FEED_MESSAGES ? BULK_BYTES : 0);
    return output != NULL && buffer_size(output) <= FEED_UNSENT_BYTES_MAX ? output : NULL;
}

/* ---- entries ---- */

struct feed_entry *feed_add(struct shard *shard, struct feed *feed, const struct message_publication *publication) {
    if (feed->members == NULL) {
        feed->members = ARENA_ZEROED(&shard->permanent, struct feed_member, shard_member_capacity(shard));
    }
    struct feed_entry *entry = pool_take(&feed->pool);
    *entry = (struct feed_entry){.number = ++feed->added,
                                 .added_at = shard_now(shard),
                                 .kind = publication->kind,
                                 .channels = publication->channels,
                                 .remote = publication->remote,
                                 .contents = blob_copy(&shard->blobs, publication->contents)};
    list_push_back(&feed->entries, &entry->link);
    return entry;
}

struct message_publication feed_send(const struct shard *shard, struct feed *feed, const struct feed_entry *entry) {
    ENSURE(entry->number <= feed->sent + 1);
    feed->sent = max_u64(feed->sent, entry->number);
    return (struct message_publication){.feed = feed->kind,
                                        .kind = entry->kind,
                                        .position =
                                            position_of(shard, entry->number, feed->settled, feed->settled_added_at),
                                        .remote = entry->remote,
                                        .age_ms = age_ms(shard, entry->added_at),
                                        .channels = entry->channels,
                                        .contents = blob_view(&entry->contents)};
}

static uint64_t received_by_all(const struct shard *shard, const struct feed *feed) {
    uint64_t number = feed->released;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (feed_is_neighbour(shard, member)) {
            number = min_u64(number, feed->members[member.value].received);
        }
    }
    return number;
}

static void settle(struct shard *shard, struct feed *feed) {
    const uint64_t received = received_by_all(shard, feed);
    while (feed->settled < feed->released) {
        struct feed_entry *entry = CONTAINER_OF(list_first(&feed->entries), struct feed_entry, link);
        if (entry->number > received && feed->kept_bytes <= FEED_KEPT_BYTES_MAX &&
            !shard_has_elapsed(shard, entry->added_at, FEED_KEPT_MS)) {
            return;
        }
        feed->settled = entry->number;
        feed->settled_added_at = entry->added_at;
        feed->kept_bytes -= feed_entry_bytes(entry);
        list_remove(&entry->link);
        blob_give(&shard->blobs, &entry->contents);
        pool_give(&feed->pool, entry);
    }
}

void feed_let_go(struct shard *shard, struct feed *feed, const struct feed_entry *entry) {
    ENSURE(entry->number == feed->released + 1 && entry->number <= feed->sent);
    feed->released = entry->number;
    feed->kept_bytes += feed_entry_bytes(entry);
    settle(shard, feed);
}

/* ---- this region ---- */

void feed_broadcast(struct shard *shard, struct feed *feed, const struct message_publication *publication) {
    const bool is_own = publication->position.run == shard->options.run && feed->members != NULL &&
                        node_id_equal(publication->position.origin, ring_member(shard->ring, shard->self)->id);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (!feed_is_neighbour(shard, member) ||
            (is_own && feed->members[member.value].received >= publication->position.number)) {
            continue;
        }
        struct buffer *output = feed_output(shard, feed, member);
        if (output != NULL) {
            message_encode_publication(output, MESSAGE_PUBLICATION, publication);
        } else {
            feed->skipped++;
        }
    }
}

static void extend_patience(const struct shard *shard, struct feed_member *state, size_t sent_bytes) {
    const struct instant until = instant_after_ms(shard_now(shard), FEED_PATIENCE_MS + progress_pace_ms(sent_bytes));
    state->patient_until.ns = max_u64(state->patient_until.ns, until.ns);
}

void feed_take_receipt(struct shard *shard, struct feed *feed, struct member_index member, uint64_t number) {
    if (feed->members != NULL && number <= feed->sent) {
        struct feed_member *state = &feed->members[member.value];
        if (number > state->received) {
            extend_patience(shard, state, 0);
        }
        state->received = number;
    }
}

static bool is_overdue(const struct shard *shard, const struct feed *feed, const struct feed_member *state) {
    if (state->received >= feed->released || shard_now(shard).ns < state->patient_until.ns) {
        return false;
    }
    if (state->received < feed->settled) {
        return true;
    }
    LIST_FOR_EACH (const struct feed_entry, entry, link, &feed->entries) {
        if (entry->number > state->received) {
            return shard_has_elapsed(shard, entry->added_at, FEED_PATIENCE_MS + progress_pace_ms(entry->contents.size));
        }
    }
    return false;
}

/* The member has dropped all that came after the first publication that it lacks. */
static void send_again(struct shard *shard, struct feed *feed, struct member_index member) {
    struct feed_member *state = &feed->members[member.value];
    struct buffer *output = feed_output(shard, feed, member);
    if (output == NULL || buffer_size(output) >= BULK_BYTES) {
        return; /* the first copies may still be waiting there */
    }
    const struct message_publication probe = {.feed = feed->kind,
                                              .position = position_of(shard, 0, feed->settled, feed->settled_added_at)};
    message_encode_publication(output, MESSAGE_PUBLICATION, &probe);
    LIST_FOR_EACH (const struct feed_entry, entry, link, &feed->entries) {
        if (entry->number > state->received && entry->number <= feed->sent) {
            const struct message_publication publication = feed_send(shard, feed, entry);
            message_encode_publication(output, MESSAGE_PUBLICATION, &publication);
        }
    }
    extend_patience(shard, state, buffer_size(output));
}

/* ---- other regions ---- */

static bool send_to_gateway(struct shard *shard, struct feed *feed, struct region region, uint64_t number,
                            struct message_publication publication) {
    const struct feed_region *state = &feed->regions[region.value];
    struct member_index gateway;
    struct buffer *output = gateway_find(shard, region, &gateway) ? feed_output(shard, feed, gateway) : NULL;
    if (output != NULL) {
        publication.feed = feed->kind;
        publication.position = position_of(shard, number, state->number, state->published_at);
        message_encode_publication(output, MESSAGE_TO_GATEWAY, &publication);
    }
    return output != NULL;
}

void feed_send_to_region(struct shard *shard, struct feed *feed, struct region region,
                         const struct message_publication *publication) {
    struct feed_region *state = &feed->regions[region.value];
    if (region.value == ring_home(shard->ring).value || ring_region_state(shard->ring, region) == REGION_EMPTY) {
        return;
    }
    state->needs_probe = !send_to_gateway(shard, feed, region, state->number + 1, *publication);
    state->number++;
    state->published_at = shard_now(shard);
    feed->skipped += state->needs_probe ? 1 : 0;
}

/* The member may have been the gateway, and have had publications that it had not passed on. */
void feed_peer_lost(const struct shard *shard, struct feed *feed, struct member_index member) {
    struct feed_region *state = &feed->regions[ring_region_of(shard->ring, member).value];
    state->needs_probe = state->number > 0;
}

void feed_tick(struct shard *shard, struct feed *feed) {
    if (feed->members == NULL) {
        return;
    }
    settle(shard, feed);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (feed_is_neighbour(shard, member) && peer_first_is_reachable(shard, member) &&
            is_overdue(shard, feed, &feed->members[member.value])) {
            send_again(shard, feed, member);
        }
    }
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        struct feed_region *state = &feed->regions[region.value];
        state->needs_probe =
            state->needs_probe && !send_to_gateway(shard, feed, region, 0, (struct message_publication){0});
    }
}
