/* The messages between regions. A body that decodes has only values that its receiver can use, and encoding it gives a
 * body that decodes and encodes to itself. Each input is tried as every kind of message. */
#include "base/ensure.h"
#include "wire/regions/region_message.h"
#include "wire/regions/region_report.h"

/* Appends the message as a frame, unless the body is malformed. */
typedef void recode(struct view body, struct buffer *encoded);

/* The inbox takes memory for `put_count` PUTs, and sends a whole group to the replicas of one partition. */
static void check_groups(const struct message_shipment *message) {
    uint32_t count = 0;
    struct view group;
    for (struct reader groups = reader_of(message->groups); shipment_next_group(&groups, &group);) {
        struct reader puts = reader_of(group);
        struct message_put first;
        struct message_put put;
        bool has_first = group_next_put(&puts, &first);
        for (count++; has_first && group_next_put(&puts, &put); count++) {
            ENSURE(put.partition.value == first.partition.value);
        }
        ENSURE(has_first && reader_finished(&puts));
    }
    ENSURE(count == message->put_count && count > 0 && count <= SHIPMENT_PUTS_MAX);
}

static void recode_shipment(struct view body, struct buffer *encoded) {
    struct message_shipment message;
    struct compressor compressor = {0};
    struct buffer room = {0};
    if (message_decode_shipment(body, &compressor, &room, &message)) {
        check_groups(&message);
        (void)message_encode_shipment(encoded, &message, &compressor);
    }
    ENSURE(buffer_size(&room) <= COMPRESS_BYTES_MOST);
    buffer_release(&room);
    compressor_release(&compressor);
}

static void recode_receipt(struct view body, struct buffer *encoded) {
    struct message_receipt message;
    if (message_decode_receipt(body, &message)) {
        for (size_t i = 0; i < message.copies.size; i++) {
            ENSURE(message.copies.data[i] <= LIMIT_REPLICAS || message.copies.data[i] == RECEIPT_RETRY);
        }
        message_encode_receipt(encoded, &message);
    }
}

static void recode_pieces(struct view body, struct buffer *encoded) {
    struct message_pieces message;
    struct operation_piece piece;
    struct compressor compressor = {0};
    struct buffer room = {0};
    if (message_decode_pieces(body, &compressor, &room, &message)) {
        for (struct reader pieces = reader_of(message.pieces); operation_piece_next(&pieces, &piece);) {
            ENSURE((size_t)piece.index * OPERATION_PIECE_BYTES + piece.bytes.size <= piece.operation_bytes);
        }
        (void)message_encode_pieces(encoded, &message, &compressor);
    }
    buffer_release(&room);
    compressor_release(&compressor);
}

static void recode_shipped_result(struct view body, struct buffer *encoded) {
    struct message_shipped_result message;
    if (message_decode_shipped_result(body, &message)) {
        message_encode_shipped_result(encoded, &message);
    }
}

static void recode_sync(struct view body, struct buffer *encoded) {
    struct message_sync message;
    if (message_decode_sync(body, &message)) {
        ENSURE(message.first_place <= message.last_place);
        message_encode_sync(encoded, &message);
    }
}

static void recode_sync_answer(struct view body, struct buffer *encoded) {
    struct message_sync_answer message;
    if (message_decode_sync_answer(body, &message)) {
        ENSURE(message.hashes.size % sizeof(uint64_t) == 0);
        struct evictable_key listed;
        for (struct reader list = reader_of(message.evictable); evictable_key_next(&list, &listed);) {
            ENSURE(listed.key.size + sizeof(listed.born) < message.evictable.size);
        }
        message_encode_sync_answer(encoded, &message);
    }
}

static void recode_unshipped(struct view body, struct buffer *encoded) {
    struct message_unshipped message;
    if (message_decode_unshipped(body, &message)) {
        ENSURE(message.partition.value < PARTITION_COUNT_MOST);
        message_encode_unshipped(encoded, &message);
    }
}

static void recode_report(struct view body, struct buffer *encoded) {
    struct region_report report;
    if (message_decode_region_report(body, &report)) {
        message_encode_region_report(encoded, &report, LIMIT_REGIONS);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    enum { INPUT_BYTES_MAX = 64 * 1024 }; /* so that each message is one frame */
    static recode *const kinds[] = {recode_shipment,  recode_receipt, recode_sync,   recode_sync_answer,
                                    recode_unshipped, recode_report,  recode_pieces, recode_shipped_result};
    for (size_t i = 0; size <= INPUT_BYTES_MAX && i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct buffer once = {0};
        struct buffer twice = {0};
        struct frame frame;
        kinds[i](view_of(data, size), &once);
        struct view bytes = buffer_view(&once);
        if (frame_peek(&bytes, &frame)) {
            kinds[i](frame.body, &twice);
        }
        ENSURE(view_equal(buffer_view(&once), buffer_view(&twice)));
        buffer_release(&once);
        buffer_release(&twice);
    }
    return 0;
}
