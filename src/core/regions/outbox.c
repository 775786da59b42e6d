#include "regions/outbox.h"

#include "base/numbers.h"
#include "links/progress.h"
#include "regions/shipping_state.h"
#include "replica/unsynced_batches.h"
#include "wire/operation.h"

enum {
    /* A shipment and its receipt cost several system calls, which local clients would feel at one for each write. */
    GATHER_MS = 20,
    SOON_MS = 2,
    SHIPMENT_BYTES = 32 * 1024,
    OPEN_SHIPMENTS_MAX = 32,
    /* The window grows while receipts are prompt, so a narrow link gets a short queue and a wide one is filled. */
    WINDOW_BYTES_MIN = 128 * 1024,
    WINDOW_BYTES_MAX = 8 * 1024 * 1024,
    PROMPT_MS = 1000,
    /* Pieces yield to other traffic: their windows can shrink to one piece, and do so as soon as a queue builds up on
     * the link. Their receipts do not wait for a disk, so the quickest one shows the link's own delay. */
    PIECES_WINDOW_BYTES_FIRST = 4 * OPERATION_PIECE_BYTES,
    QUEUEING_MS_MAX = 100,
    QUICKEST_PERIOD_MS = 15 * 1000,
    /* An operation is also read, and then run at its receiver, so more than a window must be in progress. */
    ROOM_BYTES_MIN = 1024 * 1024,
    ROOM_WINDOWS = 4,
    TIMEOUT_MS = 4000,
    PIECES_TIMEOUT_MS_MAX = 60 * 1000,
    SLOWEST_BYTES_PER_MS = 16,
    RETRY_MS = 200,
    RESENDS_MAX = 16,
    RESERVE_DIVISOR = 4,
    FETCHING_MAX = 256, /* a header is small, so the window does not limit the elements that it stands for */
};

struct entry {
    struct list_node node;   /* in a queue, in a shipment or in `delayed` */
    struct list_node by_age; /* in `writes` or `objects` */
    struct outbox_queue *queue;
    struct blob puts; /* or a piece */
    struct partition partition;
    uint32_t retries;
    uint64_t sync;      /* of an object, or 0 */
    uint64_t operation; /* of a piece */
    struct instant since;
    struct instant retry_at;
};

struct shipment {
    struct list_node node;
    struct list entries;
    uint64_t id;
    struct member_index receiver;
    struct partition partition; /* of the first entry; all entries are for the same shard of the receiver */
    size_t bytes;
    struct instant sent_at;
};

static alarm_handler on_alarm;

static struct shipment *shipment_of(struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct shipment, node);
}

static enum outbox_class class_of_write(struct view puts) {
    struct message_put put;
    for (struct reader reader = reader_of(puts); group_next_put(&reader, &put);) {
        if (put.request != 0) {
            return OUTBOX_AWAITED;
        }
    }
    return OUTBOX_WRITES;
}

static size_t first_window(const struct outbox_queue *queue) {
    return queue->has_pieces ? PIECES_WINDOW_BYTES_FIRST : WINDOW_BYTES_MIN;
}

static size_t smallest_window(const struct outbox_queue *queue) {
    return queue->has_pieces ? OPERATION_PIECE_BYTES : WINDOW_BYTES_MIN;
}

void outbox_init(struct outbox *outbox) {
    for (struct outbox_queue *queue = outbox->queues; queue < outbox->queues + OUTBOX_CLASSES; queue++) {
        list_init(&queue->queued);
        list_init(&queue->shipments);
        queue->has_pieces = queue >= &outbox->queues[OUTBOX_SHORT_OPERATIONS];
        queue->window_bytes = first_window(queue);
    }
    outbox->quickest_ms[0] = outbox->quickest_ms[1] = UINT32_MAX;
    list_init(&outbox->writes);
    list_init(&outbox->objects);
    list_init(&outbox->delayed);
    pool_init(&outbox->entries, sizeof(struct entry), 256);
    pool_init(&outbox->shipments, sizeof(struct shipment), 32);
    outbox->alarm.ring = on_alarm;
}

void outbox_release(struct outbox *outbox) {
    pool_release(&outbox->entries);
    pool_release(&outbox->shipments);
}

/* ---- entries ---- */

/* The partition's coordinator in that region, among the nodes that the connections for `path` reach. */
static bool choose_receiver(const struct shard *shard, const struct destination *to, struct partition partition,
                            struct partition path, struct member_index *ret_receiver) {
    const struct region_replicas replicas = ring_region_replicas(shard->ring, to->region, partition);
    for (uint32_t i = 0; i < replicas.current; i++) {
        if (peer_is_reachable(shard, replicas.members[i], path)) {
            *ret_receiver = replicas.members[i];
            return true;
        }
    }
    return false;
}

/* A write goes to the key's coordinator, so that it can wake the clients that wait for the key. */
static bool find_receiver(const struct shard *shard, const struct destination *to, const struct entry *entry,
                          struct member_index *ret_receiver) {
    return entry->queue->has_pieces
               ? shipped_operations_find_receiver(&shard->shipping->operations, entry->operation, ret_receiver)
               : choose_receiver(shard, to, entry->partition, entry->partition, ret_receiver);
}

static void send_within(struct shard *shard, struct outbox *outbox, uint64_t ms) {
    const struct instant at = instant_after_ms(shard_now(shard), ms);
    if (!timer_is_scheduled(&outbox->alarm.timer) || at.ns < outbox->send_at.ns) {
        outbox->send_at = at;
        timers_schedule(&shard->timers, &outbox->alarm.timer, at);
    }
}

static void plan_sending(struct shard *shard, struct outbox *outbox, const struct outbox_queue *queue) {
    bool gathers = queue == &outbox->queues[OUTBOX_WRITES] && queue->bytes < queue->sent_bytes + SHIPMENT_BYTES;
    send_within(shard, outbox, gathers ? GATHER_MS : SOON_MS);
}

void outbox_hurry(struct shard *shard, struct outbox *outbox) {
    if (!list_empty(&outbox->queues[OUTBOX_WRITES].queued)) {
        send_within(shard, outbox, SOON_MS);
    }
}

static struct entry *add_entry(struct shard *shard, struct destination *to, struct partition partition,
                               struct view puts, struct outbox_queue *queue) {
    struct entry *entry = pool_take(&to->outbox.entries);
    *entry = (struct entry){.puts = blob_copy(&shard->blobs, puts), .partition = partition, .queue = queue};
    entry->queue->bytes += puts.size;
    list_push_back(&entry->queue->queued, &entry->node);
    plan_sending(shard, &to->outbox, queue);
    return entry;
}

/* Both queues of writes share one budget, and each can exceed it by one write. A part is reserved for awaited writes,
 * so that a backlog of the others does not make them fail. */
static bool has_room(const struct shard *shard, const struct outbox *outbox, const struct outbox_queue *queue) {
    const size_t budget = shard->load.budget.outbox_bytes;
    const size_t reserve = budget / RESERVE_DIVISOR;
    const bool is_within_budget = outbox->queues[OUTBOX_AWAITED].bytes + outbox->queues[OUTBOX_WRITES].bytes < budget;
    return queue == &outbox->queues[OUTBOX_AWAITED] ? is_within_budget || queue->bytes < reserve
                                                    : is_within_budget && queue->bytes < budget - reserve;
}

void outbox_add_write(struct shard *shard, struct destination *to, struct partition partition, struct view puts,
                      struct instant since) {
    struct outbox *outbox = &to->outbox;
    struct outbox_queue *queue = &outbox->queues[class_of_write(puts)];
    struct member_index receiver;
    if (!has_room(shard, outbox, queue) || !choose_receiver(shard, to, partition, partition, &receiver)) {
        unshipped_mark_puts(shard, to, puts, since);
        return;
    }
    struct entry *entry = add_entry(shard, to, partition, puts, queue);
    struct list_node *before = outbox->writes.head.previous;
    entry->since = since;
    while (before != &outbox->writes.head && CONTAINER_OF(before, struct entry, by_age)->since.ns > since.ns) {
        before = before->previous;
    }
    list_insert_after(before, &entry->by_age);
}

void outbox_add_object(struct shard *shard, struct destination *to, const struct message_put *put, uint64_t sync) {
    buffer_clear(&shard->shipping->groups);
    group_add_put(&shard->shipping->groups, put);
    struct entry *entry =
        add_entry(shard, to, put->partition, buffer_view(&shard->shipping->groups), &to->outbox.queues[OUTBOX_SYNCS]);
    entry->sync = sync;
    list_push_back(&to->outbox.objects, &entry->by_age);
}

bool outbox_wants_objects(const struct outbox *outbox) {
    return outbox->queues[OUTBOX_SYNCS].bytes < outbox->queues[OUTBOX_SYNCS].window_bytes &&
           outbox->fetching < FETCHING_MAX;
}

static void add_piece(struct shard *shard, struct destination *to, const struct operation_piece *piece) {
    struct outbox_queue *queue =
        &to->outbox.queues[piece->operation_bytes <= OPERATION_PIECE_BYTES ? OUTBOX_SHORT_OPERATIONS
                                                                           : OUTBOX_LONG_OPERATIONS];
    buffer_clear(&shard->shipping->groups);
    operation_piece_write(&shard->shipping->groups, piece);
    add_entry(shard, to, lanes_path(shard), buffer_view(&shard->shipping->groups), queue)->operation = piece->operation;
}

/* This shard may have no connection to the shard that has the key there, so the receiver passes the operation on. */
void outbox_add_operation(struct shard *shard, struct destination *to, const struct operation *operation,
                          const struct origin *origin) {
    struct member_index receiver;
    if (!choose_receiver(shard, to, ring_partition_of_key(shard->ring, operation->key), lanes_path(shard), &receiver)) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
        return;
    }
    struct buffer encoded = {0};
    operation_encode(&encoded, operation);
    ENSURE(buffer_size(&encoded) <= SHIPPED_OPERATION_BYTES_MAX);
    const uint32_t count = operation_piece_count(buffer_size(&encoded));
    struct operation_piece piece = {.operation = shipped_operations_add(shard, &shard->shipping->operations, origin,
                                                                        receiver, count, operation->deadline_ms),
                                    .operation_bytes = buffer_size(&encoded)};
    for (; piece.index < count; piece.index++) {
        const struct view rest = view_from(buffer_view(&encoded), (size_t)piece.index * OPERATION_PIECE_BYTES);
        piece.bytes = view_truncated(rest, OPERATION_PIECE_BYTES);
        add_piece(shard, to, &piece);
    }
    buffer_release(&encoded);
}

struct shipping_room outbox_room_for_operations(const struct outbox *outbox, size_t budget) {
    const size_t of_short = ROOM_WINDOWS * outbox->queues[OUTBOX_SHORT_OPERATIONS].window_bytes;
    const size_t of_long = ROOM_WINDOWS * outbox->queues[OUTBOX_LONG_OPERATIONS].window_bytes;
    return (struct shipping_room){.total_bytes = min_u64(ROOM_BYTES_MIN + of_short + of_long, budget),
                                  .operation_bytes = of_long};
}

struct instant outbox_oldest(const struct outbox *outbox) {
    struct list_node *first = list_first(&outbox->writes);
    return first == NULL ? (struct instant){0} : CONTAINER_OF(first, struct entry, by_age)->since;
}

uint64_t outbox_sync_epoch(const struct outbox *outbox) {
    struct list_node *first = list_first(&outbox->objects);
    struct reader puts =
        reader_of(first != NULL ? blob_view(&CONTAINER_OF(first, struct entry, by_age)->puts) : VIEW(""));
    struct message_put put;
    return group_next_put(&puts, &put) ? put.fence : UINT64_MAX;
}

static void confirm_write(struct shard *shard, struct destination *to, const struct entry *entry, uint32_t copies) {
    struct message_put put;
    to->confirmed_at[copies] = shard_now(shard);
    if (!unshipped_accept_copies(shard, to, entry->partition, copies, entry->since)) {
        unshipped_mark_puts(shard, to, blob_view(&entry->puts), entry->since);
    }
    for (struct reader puts = reader_of(blob_view(&entry->puts)); group_next_put(&puts, &put);) {
        shard->shipping->writes_shipped++;
        if (put.request != 0) {
            shard->up.shipped(shard, put.request, to->region, copies);
        }
    }
}

/* The entry is in no queue or shipment. With no copies, it is given up. */
static void end_entry(struct shard *shard, struct destination *to, struct entry *entry, uint32_t copies) {
    entry->queue->bytes -= entry->puts.size;
    to->outbox.fetching -= entry->sync != 0 && entry->retries > 0 ? 1 : 0;
    list_remove_if_linked(&entry->by_age);
    if (entry->queue->has_pieces) {
        shipped_operations_on_piece_ended(shard, &shard->shipping->operations, entry->operation, copies > 0);
    } else if (entry->sync != 0) {
        syncs_on_shipped(shard, entry->sync, copies);
    } else if (copies > 0) {
        confirm_write(shard, to, entry, copies);
    } else {
        unshipped_mark_puts(shard, to, blob_view(&entry->puts), entry->since);
    }
    blob_give(&shard->blobs, &entry->puts);
    pool_give(&to->outbox.entries, entry);
}

static void give_up(struct shard *shard, struct destination *to, struct list *entries) {
    LIST_DRAIN (struct entry, entry, node, entries) {
        end_entry(shard, to, entry, 0);
    }
}

/* ---- sending ---- */

/* Gives up the entries that the shipment still has. */
static void end_shipment(struct shard *shard, struct destination *to, struct outbox_queue *queue,
                         struct shipment *shipment) {
    give_up(shard, to, &shipment->entries);
    queue->sent_bytes -= shipment->bytes;
    list_remove(&shipment->node);
    pool_give(&to->outbox.shipments, shipment);
    if (!list_empty(&queue->queued)) {
        plan_sending(shard, &to->outbox, queue);
    }
}

static bool encode_shipment(struct shipping *shipping, const struct outbox_queue *queue, uint64_t id,
                            struct buffer *output) {
    const struct view contents = buffer_view(&shipping->groups);
    struct compressor *compressor = &shipping->compressor;
    return queue->has_pieces
               ? message_encode_pieces(output, &(struct message_pieces){.id = id, .pieces = contents}, compressor)
               : message_encode_shipment(output, &(struct message_shipment){.id = id, .groups = contents}, compressor);
}

static void send_shipment(struct shard *shard, struct destination *to, struct outbox_queue *queue,
                          struct shipment *shipment) {
    struct shipping *shipping = shard->shipping;
    struct list *entries = &shipment->entries;
    struct view latest = VIEW("");
    struct message_put put;
    buffer_clear(&shipping->groups);
    LIST_FOR_EACH (const struct entry, entry, node, entries) {
        struct reader puts = reader_of(blob_view(&entry->puts));
        shipment_add_group(&shipping->groups, blob_view(&entry->puts));
        while (!queue->has_pieces && shard->unsynced_batches->by_key.size > 0 && group_next_put(&puts, &put)) {
            latest = unsynced_batches_later_key(shard, latest, put.key);
        }
    }
    size_t bytes = shipment->bytes + (queue >= &to->outbox.queues[OUTBOX_SYNCS] ? BULK_BYTES : 0);
    struct buffer *output = key_lane_output(shard, latest, shipment->receiver, shipment->partition, bytes);
    size_t before = output != NULL ? buffer_size(output) : 0;
    if (output != NULL && encode_shipment(shipping, queue, shipment->id, output)) {
        shipping->bytes_sent += buffer_size(output) - before;
    } else {
        end_shipment(shard, to, queue, shipment);
    }
    buffer_clear(&shipping->groups);
    buffer_shrink(&shipping->groups, COMPRESS_BYTES_MOST);
}

static struct shipment *open_shipment(struct shard *shard, struct destination *to, struct outbox_queue *queue,
                                      struct member_index receiver, struct partition partition) {
    struct shipment *shipment = pool_take(&to->outbox.shipments);
    *shipment = (struct shipment){
        .id = shard->next_request++, .receiver = receiver, .partition = partition, .sent_at = shard_now(shard)};
    list_init(&shipment->entries);
    list_push_back(&queue->shipments, &shipment->node);
    return shipment;
}

static bool goes_to(const struct shard *shard, const struct shipment *shipment, struct member_index receiver,
                    struct partition partition) {
    return member_index_equal(shipment->receiver, receiver) &&
           peer_shard_of(shard, receiver, shipment->partition) == peer_shard_of(shard, receiver, partition);
}

static void send_queue(struct shard *shard, struct destination *to, struct outbox_queue *queue) {
    struct shipment *open[OPEN_SHIPMENTS_MAX];
    size_t count = 0;
    while (queue->sent_bytes < queue->window_bytes && !list_empty(&queue->queued)) {
        struct entry *entry = ITEM_OF(list_take_first(&queue->queued), struct entry, node);
        struct member_index receiver;
        if (!find_receiver(shard, to, entry, &receiver)) {
            end_entry(shard, to, entry, 0);
            continue;
        }
        size_t at = 0;
        while (at < count && !goes_to(shard, open[at], receiver, entry->partition)) {
            at++;
        }
        if (at == count) {
            open[count++] = open_shipment(shard, to, queue, receiver, entry->partition);
        }
        list_push_back(&open[at]->entries, &entry->node);
        open[at]->bytes += entry->puts.size;
        queue->sent_bytes += entry->puts.size;
        if (open[at]->bytes >= SHIPMENT_BYTES || count == OPEN_SHIPMENTS_MAX) {
            send_shipment(shard, to, queue, open[at]);
            open[at] = open[--count];
        }
    }
    for (size_t i = 0; i < count; i++) {
        send_shipment(shard, to, queue, open[i]);
    }
}

static void outbox_send(struct shard *shard, struct destination *to) {
    for (struct outbox_queue *queue = to->outbox.queues; queue < to->outbox.queues + OUTBOX_CLASSES; queue++) {
        send_queue(shard, to, queue);
    }
}

/* ---- receipts and failures ---- */

/* Returns the link's own delay. Old measurements are forgotten, because the route can change. */
static uint32_t measure_delay(const struct shard *shard, struct outbox *outbox, const struct shipment *shipment) {
    uint32_t *quickest = outbox->quickest_ms;
    if (shard_has_elapsed(shard, outbox->period_began, QUICKEST_PERIOD_MS)) {
        outbox->period_began = shard_now(shard);
        quickest[1] = quickest[0];
        quickest[0] = UINT32_MAX;
    }
    quickest[0] = (uint32_t)min_u64(quickest[0], (shard_now(shard).ns - shipment->sent_at.ns) / NS_PER_MS);
    return (uint32_t)min_u64(quickest[0], quickest[1]);
}

static void adapt_window(const struct shard *shard, struct outbox *outbox, struct outbox_queue *queue,
                         const struct shipment *shipment) {
    const uint64_t prompt_ms = queue->has_pieces ? measure_delay(shard, outbox, shipment) + QUEUEING_MS_MAX : PROMPT_MS;
    size_t window = queue->window_bytes;
    if (shard_has_elapsed(shard, shipment->sent_at, prompt_ms)) {
        window -= shipment->bytes < window ? shipment->bytes / 2 : window;
    } else if (4 * queue->bytes >= window) {
        window += shipment->bytes;
    }
    queue->window_bytes = min_u64(max_u64(window, smallest_window(queue)), WINDOW_BYTES_MAX);
}

static void take_receipt(struct shard *shard, struct destination *to, struct outbox_queue *queue,
                         struct shipment *shipment, struct view copies) {
    adapt_window(shard, &to->outbox, queue, shipment);
    if (&shipment->node == list_first(&queue->shipments)) {
        queue->receipt_at = shard_now(shard);
    }
    for (size_t i = 0; i < copies.size && !list_empty(&shipment->entries); i++) {
        struct entry *entry = ITEM_OF(list_take_first(&shipment->entries), struct entry, node);
        if (copies.data[i] == RECEIPT_RETRY && entry->retries++ < RESENDS_MAX) {
            to->outbox.fetching += entry->sync != 0 && entry->retries == 1 ? 1 : 0;
            entry->retry_at = instant_after_ms(shard_now(shard), (uint64_t)RETRY_MS * entry->retries);
            list_push_back(&to->outbox.delayed, &entry->node);
        } else {
            end_entry(shard, to, entry, copies.data[i] == RECEIPT_RETRY ? 0 : copies.data[i]);
        }
    }
    end_shipment(shard, to, queue, shipment);
}

void outbox_on_receipt(struct shard *shard, struct destination *to, struct member_index from, struct view body) {
    struct message_receipt receipt;
    if (!message_decode_receipt(body, &receipt)) {
        return;
    }
    for (struct outbox_queue *queue = to->outbox.queues; queue < to->outbox.queues + OUTBOX_CLASSES; queue++) {
        struct shipment *shipment = shipment_of(list_first(&queue->shipments));
        while (shipment != NULL && shipment->id < receipt.id) {
            shipment = shipment_of(list_next(&queue->shipments, &shipment->node));
        }
        if (shipment != NULL && shipment->id == receipt.id && member_index_equal(shipment->receiver, from)) {
            take_receipt(shard, to, queue, shipment, receipt.copies);
        }
    }
}

void outbox_peer_lost(struct shard *shard, struct destination *to, struct member_index member) {
    for (struct outbox_queue *queue = to->outbox.queues; queue < to->outbox.queues + OUTBOX_CLASSES; queue++) {
        if (queue->has_pieces) { /* the link may come back narrower */
            queue->window_bytes = min_u64(queue->window_bytes, first_window(queue));
        }
        LIST_FOR_EACH_SAFE (struct shipment, shipment, node, &queue->shipments) {
            if (member_index_equal(shipment->receiver, member)) {
                list_append(&queue->queued, &shipment->entries);
                end_shipment(shard, to, queue, shipment);
            }
        }
    }
}

/* A receipt can wait behind the receiver's long messages, and a piece that is given up costs its whole operation. */
static bool may_await_receipt(struct shard *shard, const struct outbox_queue *queue, const struct shipment *first) {
    return queue->has_pieces && !shard_has_elapsed(shard, first->sent_at, PIECES_TIMEOUT_MS_MAX) &&
           progress_peer_is_sending(shard, peer_of(shard, first->receiver), TIMEOUT_MS);
}

/* On a narrow link a shipment waits behind the earlier ones, so its time runs from their last receipt. */
static bool is_overdue(struct shard *shard, const struct outbox_queue *queue, const struct shipment *first) {
    uint64_t allowed_ms = TIMEOUT_MS + first->bytes / SLOWEST_BYTES_PER_MS;
    return shard_has_elapsed(shard, first->sent_at, allowed_ms) &&
           shard_has_elapsed(shard, queue->receipt_at, allowed_ms) && !may_await_receipt(shard, queue, first);
}

void outbox_tick(struct shard *shard, struct destination *to) {
    struct outbox *outbox = &to->outbox;
    for (struct outbox_queue *queue = outbox->queues; queue < outbox->queues + OUTBOX_CLASSES; queue++) {
        struct shipment *first;
        while ((first = shipment_of(list_first(&queue->shipments))) != NULL && is_overdue(shard, queue, first)) {
            queue->window_bytes = smallest_window(queue);
            end_shipment(shard, to, queue, first);
        }
    }
    LIST_FOR_EACH_SAFE (struct entry, entry, node, &outbox->delayed) {
        if (shard_now(shard).ns >= entry->retry_at.ns) {
            list_remove(&entry->node);
            list_push_back(&entry->queue->queued, &entry->node);
            send_within(shard, outbox, SOON_MS);
        }
    }
}

void outbox_clear(struct shard *shard, struct destination *to) {
    for (struct outbox_queue *queue = to->outbox.queues; queue < to->outbox.queues + OUTBOX_CLASSES; queue++) {
        give_up(shard, to, &queue->queued);
        while (!list_empty(&queue->shipments)) {
            end_shipment(shard, to, queue, shipment_of(list_first(&queue->shipments)));
        }
    }
    give_up(shard, to, &to->outbox.delayed);
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    outbox_send(shard, CONTAINER_OF(alarm, struct destination, outbox.alarm));
}
