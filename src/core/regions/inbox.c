#include "regions/inbox.h"

#include "queues/waits.h"
#include "base/mutant.h"
#include "regions/shipping_state.h"
#include "replica/label.h"
#include "replica/replica_answers.h"

enum { ANSWER_MS = 1500, SLOWEST_BYTES_PER_MS = 4096 };

/* One PUT of a shipment. The masks have a bit for each of `replicas`. */
struct put_progress {
    struct region_replicas replicas;
    uint16_t awaited;
    uint16_t stored;
    bool is_fetching;
    bool ends_group;
    struct blob key; /* only if a client is blocked on the key */
};

struct delivery {
    struct map_node by_id;
    struct list_node node;
    struct source sender;
    uint64_t shipment;
    struct blob puts; /* struct put_progress */
    uint32_t put_count;
    uint32_t awaited;
    struct instant until;
};

static struct put_progress *puts_of(const struct delivery *delivery) {
    return (struct put_progress *)(void *)delivery->puts.data;
}

void inbox_init(struct inbox *inbox) {
    map_init(&inbox->by_id, 0);
    list_init(&inbox->all);
    pool_init(&inbox->pool, sizeof(struct delivery), 32);
}

void inbox_release(struct inbox *inbox) {
    map_release(&inbox->by_id);
    pool_release(&inbox->pool);
    buffer_release(&inbox->unpacked);
    buffer_release(&inbox->group);
}

/* ---- the receipt ---- */

static void send_receipt(struct shard *shard, const struct delivery *delivery) {
    uint8_t *copies = arena_take(&shard->scratch, delivery->put_count);
    size_t groups = 0;
    unsigned stored = UINT16_MAX;
    bool is_fetching = false;
    for (const struct put_progress *put = puts_of(delivery); put < puts_of(delivery) + delivery->put_count; put++) {
        stored &= MUTANT(RECEIPT_BEFORE_DURABLE) ? put->stored | put->awaited : put->stored;
        is_fetching = is_fetching || put->is_fetching;
        if (put->ends_group) {
            copies[groups++] =
                (uint8_t)(is_fetching ? RECEIPT_RETRY : region_replicas_count_copies(&put->replicas, stored));
            stored = UINT16_MAX;
            is_fetching = false;
        }
    }
    struct buffer *output = source_output(shard, &delivery->sender, 0);
    if (output != NULL) {
        message_encode_receipt(output, &(struct message_receipt){delivery->shipment, view_of(copies, groups)});
    }
}

static void finish(struct shard *shard, struct delivery *delivery) {
    struct inbox *inbox = shard->shipping->inbox;
    map_remove(&inbox->by_id, &delivery->by_id);
    list_remove(&delivery->node);
    send_receipt(shard, delivery);
    for (struct put_progress *put = puts_of(delivery); put < puts_of(delivery) + delivery->put_count; put++) {
        if (put->key.size > 0) {
            waits_wake(shard, blob_view(&put->key), UINT32_MAX);
            blob_give(&shard->blobs, &put->key);
        }
    }
    blob_give(&shard->blobs, &delivery->puts);
    pool_give(&inbox->pool, delivery);
}

static void note_answer(struct delivery *delivery, struct put_progress *put, struct member_index from,
                        enum answer_status status) {
    for (unsigned place = 0; place < put->replicas.count; place++) {
        uint16_t bit = (uint16_t)(1U << place);
        if ((put->awaited & bit) != 0 && member_index_equal(put->replicas.members[place], from)) {
            put->awaited ^= bit;
            put->stored |= status == ANSWER_STORED ? bit : 0;
            put->is_fetching = put->is_fetching || status == ANSWER_OTHER;
            delivery->awaited--;
        }
    }
}

void inbox_on_put_answer(struct shard *shard, struct member_index from, uint64_t request, enum answer_status status) {
    struct map_node *node =
        map_first(&shard->shipping->inbox->by_id, (request ^ SHIPPING_WIRE_ID_BIT) / SHIPMENT_PUTS_MAX);
    struct delivery *delivery = node == NULL ? NULL : CONTAINER_OF(node, struct delivery, by_id);
    if (delivery != NULL && request % SHIPMENT_PUTS_MAX < delivery->put_count) {
        note_answer(delivery, &puts_of(delivery)[request % SHIPMENT_PUTS_MAX], from, status);
        if (delivery->awaited == 0) {
            finish(shard, delivery);
        }
    }
}

/* The next tick sends the receipts that are complete. */
void inbox_peer_lost(struct shard *shard, struct member_index member) {
    struct list *all = &shard->shipping->inbox->all;
    LIST_FOR_EACH (struct delivery, delivery, node, all) {
        for (uint32_t i = 0; i < delivery->put_count; i++) {
            note_answer(delivery, &puts_of(delivery)[i], member, ANSWER_FAILED);
        }
    }
}

void inbox_tick(struct shard *shard) {
    struct list *all = &shard->shipping->inbox->all;
    for (struct list_node *node = list_first(all); node != NULL;) {
        struct delivery *delivery = CONTAINER_OF(node, struct delivery, node);
        node = list_next(all, node);
        if (delivery->awaited == 0 || shard_now(shard).ns >= delivery->until.ns) {
            finish(shard, delivery);
            node = list_first(all); /* a client that was woken can have finished other deliveries */
        }
    }
}

/* ---- passing writes on ---- */

/* Gives the PUTs ids of this shard, and leaves them in the inbox's `group`. Returns their partition. */
static struct partition renumber(struct shard *shard, struct delivery *delivery, struct view group) {
    struct buffer *renumbered = &shard->shipping->inbox->group;
    struct message_put put = {0};
    buffer_clear(renumbered);
    for (struct reader puts = reader_of(group); group_next_put(&puts, &put); delivery->put_count++) {
        struct put_progress *progress = &puts_of(delivery)[delivery->put_count];
        *progress = (struct put_progress){.ends_group = reader_left(&puts) == 0};
        if (waits_has_any(shard, put.key)) {
            progress->key = blob_copy(&shard->blobs, put.key);
        }
        put.request = SHIPPING_WIRE_ID_BIT | (delivery->by_id.hash * SHIPMENT_PUTS_MAX + delivery->put_count);
        put.flags &= PUT_HANDOFF;
        put.fence = MUTANT(SHIPMENT_GETS_NEW_EPOCH) ? shard->label->now : put.fence;
        group_add_put(renumbered, &put);
    }
    return put.partition;
}

static void await_replica(struct delivery *delivery, uint32_t first_put, const struct region_replicas *replicas,
                          uint32_t place) {
    for (uint32_t i = first_put; i < delivery->put_count; i++) {
        puts_of(delivery)[i].replicas = *replicas;
        puts_of(delivery)[i].awaited |= (uint16_t)(1U << place);
        delivery->awaited++;
    }
}

/* A write can wait in an outbox or on a link until after its key's purge, and would then bring back a deleted value.
 * The receiver checks for all replicas, because one that has just started would accept any epoch. */
static bool may_predate_purge(const struct shard *shard, struct view group) {
    struct message_put put;
    for (struct reader puts = reader_of(group); group_next_put(&puts, &put);) {
        if (put.fence < label_oldest_safe(shard)) {
            return true;
        }
    }
    return false;
}

static void deliver_group(struct shard *shard, struct delivery *delivery, struct view group) {
    uint32_t first_put = delivery->put_count;
    struct partition partition = renumber(shard, delivery, group);
    struct view body = buffer_view(&shard->shipping->inbox->group);
    if (partition.value >= ring_partition_count(shard->ring) || may_predate_purge(shard, body)) {
        return;
    }
    const struct region_replicas replicas = ring_region_replicas(shard->ring, ring_home(shard->ring), partition);
    bool is_single = delivery->put_count == first_put + 1;
    body = is_single ? view_slice(body, sizeof(uint32_t), body.size - sizeof(uint32_t)) : body;
    for (uint32_t place = 0; place < replicas.count; place++) {
        struct member_index replica = replicas.members[place];
        bool is_self = member_index_equal(replica, shard->self);
        struct buffer *output = !is_self && peer_is_reachable(shard, replica, partition)
                                    ? lane_output(shard, replica, partition, body.size)
                                    : NULL;
        if (is_self || output != NULL) {
            await_replica(delivery, first_put, &replicas, place);
        }
        if (output != NULL) {
            frame_end_with(output, frame_begin(output, is_single ? MESSAGE_PUT : MESSAGE_GROUP), body);
        } else if (is_self) {
            struct source source = delivery->sender;
            source.is_shipment = true;
            (is_single ? replica_on_put : replica_on_group)(shard, &source, body);
        }
    }
}

void inbox_receive(struct shard *shard, const struct source *source, struct view body) {
    struct inbox *inbox = shard->shipping->inbox;
    struct message_shipment shipment;
    struct view group;
    if (!message_decode_shipment(body, &shard->shipping->compressor, &inbox->unpacked, &shipment)) {
        return;
    }
    struct delivery *delivery = pool_take(&inbox->pool);
    *delivery = (struct delivery){
        .sender = *source,
        .shipment = shipment.id,
        .puts = blob_take(&shard->blobs, shipment.put_count * sizeof(struct put_progress)),
        .awaited = 1, /* so that an answer within this step cannot finish the delivery */
        .until = instant_after_ms(shard_now(shard), ANSWER_MS + shipment.groups.size / SLOWEST_BYTES_PER_MS),
    };
    map_insert(&inbox->by_id, &delivery->by_id, shard->next_request++ % (SHIPPING_WIRE_ID_BIT / SHIPMENT_PUTS_MAX));
    list_push_back(&inbox->all, &delivery->node);
    for (struct reader groups = reader_of(shipment.groups); shipment_next_group(&groups, &group);) {
        deliver_group(shard, delivery, group);
    }
    buffer_clear(&inbox->group);
    buffer_shrink(&inbox->group, COMPRESS_BYTES_MOST);
    if (--delivery->awaited == 0 || MUTANT(RECEIPT_BEFORE_DURABLE)) {
        finish(shard, delivery);
    }
}
