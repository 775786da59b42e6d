#include "wire/regions/region_message.h"

#include "base/numbers.h"
#include "wire/frame.h"

void group_add_put(struct buffer *group, const struct message_put *put) {
    size_t at = buffer_size(group);
    write_u32(group, 0);
    message_add_put(group, put);
    uint32_t size = htole32((uint32_t)(buffer_size(group) - at - sizeof(size)));
    memcpy(group->data + group->begin + at, &size, sizeof(size));
}

bool group_next_put(struct reader *group, struct message_put *ret_put) {
    if (group->failed || reader_left(group) == 0) {
        return false;
    }
    struct view body = read_bytes(group, read_u32(group));
    group->failed = group->failed || !message_decode_put(body, ret_put);
    return !group->failed;
}

/* ---- shipments ---- */

void shipment_add_group(struct buffer *groups, struct view group) {
    write_u32(groups, (uint32_t)group.size);
    write_bytes(groups, group);
}

bool shipment_next_group(struct reader *groups, struct view *ret_group) {
    if (reader_left(groups) == 0) {
        return false;
    }
    *ret_group = read_bytes(groups, read_u32(groups));
    return !groups->failed;
}

static bool encode_compressed(struct buffer *buffer, uint8_t kind, uint64_t id, struct view contents,
                              struct compressor *compressor) {
    size_t begun = frame_begin(buffer, kind);
    write_varint(buffer, id);
    compress_write(compressor, buffer, contents);
    return frame_end(buffer, begun);
}

bool message_encode_shipment(struct buffer *buffer, const struct message_shipment *message,
                             struct compressor *compressor) {
    return encode_compressed(buffer, MESSAGE_SHIPMENT, message->id, message->groups, compressor);
}

/* Returns 0 for a malformed group. */
static uint32_t count_puts(struct view group) {
    struct reader reader = reader_of(group);
    struct message_put put;
    struct partition partition = {0};
    uint32_t count = 0;
    while (group_next_put(&reader, &put)) {
        if (count++ > 0 && put.partition.value != partition.value) {
            return 0;
        }
        partition = put.partition;
    }
    return reader.failed ? 0 : count;
}

bool message_decode_shipment(struct view body, struct compressor *compressor, struct buffer *room,
                             struct message_shipment *ret_message) {
    struct reader reader = reader_of(body);
    struct view group;
    *ret_message = (struct message_shipment){.id = read_varint(&reader)};
    if (!compress_read(compressor, &reader, room, &ret_message->groups)) {
        return false;
    }
    for (reader = reader_of(ret_message->groups); shipment_next_group(&reader, &group);) {
        uint32_t count = count_puts(group);
        ret_message->put_count += count;
        if (count == 0 || ret_message->put_count > SHIPMENT_PUTS_MAX) {
            return false;
        }
    }
    return !reader.failed && ret_message->put_count > 0;
}

void message_encode_receipt(struct buffer *buffer, const struct message_receipt *message) {
    size_t begun = frame_begin(buffer, MESSAGE_RECEIPT);
    write_varint(buffer, message->id);
    frame_end_with(buffer, begun, message->copies);
}

bool message_decode_receipt(struct view body, struct message_receipt *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->id = read_varint(&reader);
    ret_message->copies = read_bytes(&reader, reader_left(&reader));
    for (size_t i = 0; i < ret_message->copies.size; i++) {
        if (ret_message->copies.data[i] > LIMIT_REPLICAS && ret_message->copies.data[i] != RECEIPT_RETRY) {
            return false;
        }
    }
    return !reader.failed;
}

/* ---- shipped operations ---- */

void operation_piece_write(struct buffer *buffer, const struct operation_piece *piece) {
    write_varint(buffer, piece->operation);
    write_varint(buffer, piece->operation_bytes);
    write_varint(buffer, piece->index);
    write_bytes(buffer, piece->bytes);
}

bool operation_piece_next(struct reader *pieces, struct operation_piece *ret_piece) {
    struct view encoded;
    if (!shipment_next_group(pieces, &encoded)) {
        return false;
    }
    struct reader reader = reader_of(encoded);
    const uint64_t operation = read_varint(&reader);
    const uint64_t size = read_varint(&reader);
    const uint64_t index = read_varint(&reader);
    const struct view bytes = read_bytes(&reader, reader_left(&reader));
    reader_require(pieces, !reader.failed && size <= SHIPPED_OPERATION_BYTES_MAX &&
                               index < operation_piece_count(size) &&
                               bytes.size == min_u64(size - index * OPERATION_PIECE_BYTES, OPERATION_PIECE_BYTES));
    *ret_piece = (struct operation_piece){operation, size, (uint32_t)index, bytes};
    return !pieces->failed;
}

bool message_encode_pieces(struct buffer *buffer, const struct message_pieces *message, struct compressor *compressor) {
    return encode_compressed(buffer, MESSAGE_PIECES, message->id, message->pieces, compressor);
}

bool message_decode_pieces(struct view body, struct compressor *compressor, struct buffer *room,
                           struct message_pieces *ret_message) {
    struct reader reader = reader_of(body);
    struct operation_piece piece;
    *ret_message = (struct message_pieces){.id = read_varint(&reader)};
    if (!compress_read(compressor, &reader, room, &ret_message->pieces)) {
        return false;
    }
    for (reader = reader_of(ret_message->pieces); operation_piece_next(&reader, &piece);) {
        ret_message->count++;
    }
    return !reader.failed && ret_message->count > 0;
}

void message_encode_shipped_result(struct buffer *buffer, const struct message_shipped_result *message) {
    size_t begun = frame_begin(buffer, MESSAGE_SHIPPED_RESULT);
    write_varint(buffer, message->operation);
    result_encode(buffer, &message->result);
    frame_end(buffer, begun);
}

bool message_decode_shipped_result(struct view body, struct message_shipped_result *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->operation = read_varint(&reader);
    return result_decode(&reader, &ret_message->result) && reader_finished(&reader);
}

/* ---- syncs ---- */

void message_encode_sync(struct buffer *buffer, const struct message_sync *message) {
    size_t begun = frame_begin(buffer, MESSAGE_SYNC);
    write_varint(buffer, message->id);
    write_u16(buffer, message->partition.value);
    write_u8(buffer, (uint8_t)message->question);
    write_u8(buffer, message->flags);
    if (message->question == SYNC_COMPARE) {
        write_digest(buffer, message->root);
        if ((message->flags & SYNC_IS_HANDOFF) != 0) {
            write_varint(buffer, message->version);
        }
    } else if (message->question == SYNC_LIST) {
        write_u64(buffer, message->first_place);
        write_u64(buffer, message->last_place);
        write_varint(buffer, message->horizon.value);
    }
    frame_end(buffer, begun);
}

bool message_decode_sync(struct view body, struct message_sync *ret_message) {
    struct reader reader = reader_of(body);
    *ret_message = (struct message_sync){.id = read_varint(&reader)};
    ret_message->partition.value = read_u16(&reader);
    uint8_t question = read_u8(&reader);
    ret_message->question = (enum sync_question)question;
    ret_message->flags = read_u8(&reader);
    if (question == SYNC_COMPARE) {
        ret_message->root = read_digest(&reader);
        ret_message->version = (ret_message->flags & SYNC_IS_HANDOFF) != 0 ? read_varint(&reader) : 0;
    } else if (question == SYNC_LIST) {
        ret_message->first_place = read_u64(&reader);
        ret_message->last_place = read_u64(&reader);
        ret_message->horizon.value = read_varint(&reader);
    }
    return reader_finished(&reader) && question <= SYNC_END_LEASE &&
           ret_message->first_place <= ret_message->last_place;
}

void evictable_key_add(struct buffer *list, const struct evictable_key *listed) {
    write_sized(list, listed->key);
    write_u64(list, listed->born.value);
}

bool evictable_key_next(struct reader *list, struct evictable_key *ret_listed) {
    if (reader_left(list) == 0) {
        return false;
    }
    ret_listed->key = read_sized(list);
    ret_listed->born.value = read_u64(list);
    return !list->failed && ret_listed->key.size <= LIMIT_KEY_BYTES;
}

void message_encode_sync_answer(struct buffer *buffer, const struct message_sync_answer *message) {
    size_t begun = frame_begin(buffer, MESSAGE_SYNC_ANSWER);
    write_varint(buffer, message->id);
    write_u8(buffer, (uint8_t)message->verdict);
    write_u64(buffer, message->last_place);
    write_sized(buffer, message->evictable);
    frame_end_with(buffer, begun, message->hashes);
}

bool message_decode_sync_answer(struct view body, struct message_sync_answer *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->id = read_varint(&reader);
    uint8_t verdict = read_u8(&reader);
    ret_message->verdict = (enum sync_verdict)verdict;
    ret_message->last_place = read_u64(&reader);
    ret_message->evictable = read_sized(&reader);
    ret_message->hashes = read_bytes(&reader, reader_left(&reader));
    return !reader.failed && verdict <= SYNC_DECLINED && ret_message->hashes.size % sizeof(uint64_t) == 0;
}

/* ---- reports ---- */

void message_encode_unshipped(struct buffer *buffer, const struct message_unshipped *message) {
    size_t begun = frame_begin(buffer, MESSAGE_UNSHIPPED);
    write_u64(buffer, message->sent.ns);
    write_varint(buffer, message->has_partition ? message->partition.value + 1U : 0);
    write_u8(buffer, message->is_confirmation ? 1 : 0);
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        write_varint(buffer, message->age_ns[i]);
    }
    frame_end(buffer, begun);
}

bool message_decode_unshipped(struct view body, struct message_unshipped *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->sent.ns = read_u64(&reader);
    uint64_t partition = read_varint(&reader);
    ret_message->has_partition = partition > 0;
    ret_message->is_confirmation = read_u8(&reader) != 0;
    ret_message->partition.value = (uint16_t)(partition > 0 ? partition - 1 : 0);
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        ret_message->age_ns[i] = read_varint(&reader);
    }
    return reader_finished(&reader) && partition <= PARTITION_COUNT_MOST;
}
