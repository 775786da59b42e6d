#include "regions/shipped_operations.h"

#include "links/lane.h"
#include "links/progress.h"
#include "wire/operation.h"

enum {
    RESULT_GRACE_MS = 4000, /* beyond the operation's deadline */
    ABANDONED_MS = 60 * 1000,
};

struct sent_operation {
    struct map_node by_id;
    struct list_node node;
    struct origin origin;
    struct member_index receiver;
    uint32_t pieces_left;
    uint32_t deadline_ms;
    bool has_failed;
    struct instant arrived_at; /* of the latest piece */
};

struct received_operation {
    /* These two are linked only while it is arriving. */
    struct map_node in_map;
    struct list_node node;
    struct shipped_operations *operations;
    struct source sender;
    uint64_t id;
    size_t size;
    struct blob bytes; /* the operation, and then a byte for each piece that says whether it has come */
    uint32_t pieces_left;
    struct instant heard_at;
};

void shipped_operations_init(struct shipped_operations *operations) {
    map_init(&operations->sent, 0);
    map_init(&operations->arriving, 0);
    list_init(&operations->all_sent);
    list_init(&operations->all_arriving);
    pool_init(&operations->sent_pool, sizeof(struct sent_operation), 32);
    pool_init(&operations->received_pool, sizeof(struct received_operation), 32);
}

void shipped_operations_release(struct shipped_operations *operations) {
    map_release(&operations->sent);
    map_release(&operations->arriving);
    pool_release(&operations->sent_pool);
    pool_release(&operations->received_pool);
    buffer_release(&operations->unpacked);
}

/* ---- the sender ---- */

static struct sent_operation *find_sent(const struct shipped_operations *operations, uint64_t id) {
    return ITEM_OF(map_first(&operations->sent, id), struct sent_operation, by_id);
}

uint64_t shipped_operations_add(struct shard *shard, struct shipped_operations *operations, const struct origin *origin,
                                struct member_index receiver, uint32_t piece_count, uint32_t deadline_ms) {
    struct sent_operation *sent = pool_take(&operations->sent_pool);
    *sent = (struct sent_operation){
        .origin = *origin, .receiver = receiver, .pieces_left = piece_count, .deadline_ms = deadline_ms};
    map_insert(&operations->sent, &sent->by_id, shard->next_request++);
    list_push_back(&operations->all_sent, &sent->node);
    return sent->by_id.hash;
}

bool shipped_operations_find_receiver(const struct shipped_operations *operations, uint64_t id,
                                      struct member_index *ret_receiver) {
    const struct sent_operation *sent = find_sent(operations, id);
    if (sent == NULL || sent->has_failed) {
        return false;
    }
    *ret_receiver = sent->receiver;
    return true;
}

void shipped_operations_on_piece_ended(const struct shard *shard, struct shipped_operations *operations, uint64_t id,
                                       bool has_arrived) {
    struct sent_operation *sent = find_sent(operations, id);
    if (sent != NULL) {
        sent->pieces_left--;
        sent->has_failed |= !has_arrived;
        sent->arrived_at = shard_now(shard);
    }
}

void shipped_operations_peer_lost(struct shipped_operations *operations, struct member_index member) {
    LIST_FOR_EACH (struct sent_operation, sent, node, &operations->all_sent) {
        sent->has_failed |= member_index_equal(sent->receiver, member);
    }
}

static void finish_sent(struct shard *shard, struct shipped_operations *operations, struct sent_operation *sent,
                        const struct result *result) {
    const struct origin origin = sent->origin;
    map_remove(&operations->sent, &sent->by_id);
    list_remove(&sent->node);
    pool_give(&operations->sent_pool, sent);
    origin_answer(shard, &origin, result);
}

void shipped_operations_on_result(struct shard *shard, struct shipped_operations *operations, struct member_index from,
                                  struct view body) {
    struct message_shipped_result message;
    struct sent_operation *sent =
        message_decode_shipped_result(body, &message) ? find_sent(operations, message.operation) : NULL;
    if (sent != NULL && member_index_equal(sent->receiver, from)) {
        finish_sent(shard, operations, sent, &message.result);
    }
}

/* ---- the receiver ---- */

/* The caller takes over the bytes. */
static struct blob end_arrival(struct received_operation *received) {
    map_remove(&received->operations->arriving, &received->in_map);
    list_remove(&received->node);
    return received->bytes;
}

static void send_result(struct shard *shard, uint64_t token, const struct result *result) {
    struct received_operation *received = (struct received_operation *)(uintptr_t)token;
    struct buffer *output = source_output(shard, &received->sender, result->object.size);
    if (output != NULL) {
        message_encode_shipped_result(output, &(struct message_shipped_result){received->id, *result});
    }
    pool_give(&received->operations->received_pool, received);
}

static void run(struct shard *shard, struct received_operation *received) {
    static const struct requester requester = {.answer = send_result};
    const struct origin origin = origin_of(&requester, (uintptr_t)received);
    struct blob bytes = end_arrival(received);
    struct reader reader = reader_of(view_of(bytes.data, received->size));
    struct operation operation;
    if (operation_decode(&reader, &operation) && operation.kind == OPERATION_PROGRAM) {
        shard->up.route(shard, &operation, &origin);
    } else {
        origin_answer_problem(shard, &origin, "the other region cannot read this request; nothing was done");
    }
    blob_give(&shard->blobs, &bytes);
}

static struct received_operation *find_or_add_arriving(struct shard *shard, struct shipped_operations *operations,
                                                       const struct source *source,
                                                       const struct operation_piece *piece) {
    const uint64_t name[] = {source->lane->peer->run, source->lane->peer->member.value, source->lane->peer_shard,
                             piece->operation, piece->operation_bytes};
    const uint64_t hash = hash64(view_of(name, sizeof(name)), 0);
    MAP_FOR_EACH_MATCH (struct received_operation, received, in_map, &operations->arriving, hash) {
        if (received->id == piece->operation && received->size == piece->operation_bytes) {
            return received;
        }
    }
    const uint32_t count = operation_piece_count(piece->operation_bytes);
    struct received_operation *received = pool_take(&operations->received_pool);
    *received = (struct received_operation){.operations = operations,
                                            .id = piece->operation,
                                            .size = piece->operation_bytes,
                                            .bytes = blob_take(&shard->blobs, piece->operation_bytes + count),
                                            .pieces_left = count};
    memset(received->bytes.data + received->size, 0, count);
    map_insert(&operations->arriving, &received->in_map, hash);
    list_push_back(&operations->all_arriving, &received->node);
    return received;
}

/* Pieces take the small connection while the bulk one is down, so they can come in any order. */
static void take_piece(struct shard *shard, struct shipped_operations *operations, const struct source *source,
                       const struct operation_piece *piece) {
    struct received_operation *received = find_or_add_arriving(shard, operations, source, piece);
    uint8_t *has_come = &received->bytes.data[received->size + piece->index];
    view_store(received->bytes.data + (size_t)piece->index * OPERATION_PIECE_BYTES, piece->bytes);
    received->sender = *source;
    received->heard_at = shard_now(shard);
    received->pieces_left -= *has_come == 0 ? 1 : 0;
    *has_come = 1;
    if (received->pieces_left == 0) {
        run(shard, received);
    }
}

void shipped_operations_on_pieces(struct shard *shard, struct shipped_operations *operations,
                                  struct compressor *compressor, const struct source *source, struct view body) {
    struct message_pieces message;
    struct operation_piece piece;
    if (!message_decode_pieces(body, compressor, &operations->unpacked, &message)) {
        return;
    }
    struct buffer *output = source_output(shard, source, 0);
    if (output != NULL) {
        const struct view copies =
            view_of(memset(arena_take(&shard->scratch, message.count), 1, message.count), message.count);
        message_encode_receipt(output, &(struct message_receipt){message.id, copies});
    }
    for (struct reader pieces = reader_of(message.pieces); operation_piece_next(&pieces, &piece);) {
        take_piece(shard, operations, source, &piece);
    }
}

/* ---- time ---- */

/* A result can wait behind the receiver's long messages. Giving it up would make its origin send much more again. */
static bool is_overdue(struct shard *shard, const struct sent_operation *sent) {
    const bool is_link_busy = progress_peer_is_sending(shard, peer_of(shard, sent->receiver), RESULT_GRACE_MS);
    return sent->pieces_left == 0 &&
           shard_has_elapsed(shard, sent->arrived_at,
                             sent->deadline_ms + (is_link_busy ? ABANDONED_MS : RESULT_GRACE_MS));
}

void shipped_operations_tick(struct shard *shard, struct shipped_operations *operations) {
    LIST_FOR_EACH_SAFE (struct received_operation, received, node, &operations->all_arriving) {
        if (shard_has_elapsed(shard, received->heard_at, ABANDONED_MS)) {
            struct blob bytes = end_arrival(received);
            blob_give(&shard->blobs, &bytes);
            pool_give(&operations->received_pool, received);
        }
    }
    /* An origin that is answered can add operations, but end none. */
    LIST_FOR_EACH_SAFE (struct sent_operation, sent, node, &operations->all_sent) {
        if (sent->has_failed || is_overdue(shard, sent)) {
            finish_sent(shard, operations, sent, &(struct result){.outcome = OUTCOME_INDOUBT});
        }
    }
}
